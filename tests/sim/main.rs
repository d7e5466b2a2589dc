//! The deterministic simulation of the whole system: the shipped binding core and
//! drivers over a simulated ledger with every fault, from one seed, in one thread a seed.
//!
//! `tests/run sim --seeds 20000` runs many seeds, `tests/run sim --seed 7` replays one and prints
//! its course.
// A violated assumption ends the run of a seed by a panic, which is reported with the seed.
#![allow(clippy::unwrap_used, clippy::expect_used, clippy::panic)]

mod actors;
mod bugs;
mod clock;
mod cluster;
mod config;
mod coverage;
mod desk;
mod differential;
mod exhaustive;
mod feed;
mod host;
mod ledger;
mod oracle;
mod pool;
mod run;
mod services;
#[path = "../sketches/mod.rs"]
mod sketches;
mod third_party;
mod trace;
mod world;

use std::process::ExitCode;
use std::time::Duration;

use clap::Parser;
use ipledger_sim::rng;
use run::Job;

/// The runs ask for millions of small things.
#[global_allocator]
static ALLOCATOR: mimalloc::MiMalloc = mimalloc::MiMalloc;

/// Runs the simulation.
#[derive(Parser)]
struct Options {
    /// How many seeds, after those that have failed before: 200, and at most 2000 for each seeded bug.
    #[arg(long)]
    seeds: Option<u64>,
    /// Stop after so many minutes, however many are left, but not before 1,200 runs.
    #[arg(long)]
    minutes: Option<u64>,
    /// The first seed.
    #[arg(long, default_value_t = 0)]
    from: u64,
    /// Only this seed, with its whole course.
    #[arg(long, group = "one")]
    seed: Option<u64>,
    /// Acts and requests a seed.
    #[arg(long, default_value_t = 200)]
    steps: u64,
    /// Threads; each seed is run by one.
    #[arg(long, default_value_t = 2)]
    threads: usize,
    /// Stop after so many failing seeds.
    #[arg(long, default_value_t = 10)]
    failures: usize,
    /// How many scripts to compare with their runs without faults.
    #[arg(long, default_value_t = 20)]
    scripts: u64,
    /// How many crowds.
    #[arg(long, default_value_t = 500)]
    crowds: u64,
    /// How many clusters, with nodes and services.
    #[arg(long, default_value_t = 200)]
    clusters: u64,
    /// Only the cluster of this seed, with its whole course.
    #[arg(long, group = "one")]
    cluster: Option<u64>,
    /// Only the crowd of this seed, with its whole course.
    #[arg(long, group = "one")]
    crowd: Option<u64>,
    /// Only the script of this seed, with its whole course.
    #[arg(long, group = "one")]
    script: Option<u64>,
    /// Compare no two runs. Otherwise a single seed, those that have failed before and every tenth of the others are run twice.
    #[arg(long)]
    once: bool,
    /// Run the seeded bugs instead, all or the one of this name: each has to be caught.
    #[arg(long, num_args = 0..=1)]
    seeded_bugs: Option<Option<String>>,
    /// Put this seeded bug into the one seed or script.
    #[arg(long, requires = "one")]
    with_bug: Option<String>,
    #[command(flatten)]
    exhaustive: exhaustive::Exhaustive,
}

/// What has failed once; it runs first for ever.
const KEPT: &str = include_str!("seeds.txt");

fn main() -> ExitCode {
    let options = Options::parse();
    if let Some(only) = &options.seeded_bugs {
        let well = bugs::run(
            options.threads,
            options.seeds.unwrap_or(5000),
            options.steps,
            only.as_deref(),
        );
        return ExitCode::from(u8::from(!well));
    }
    if let Some(name) = &options.with_bug
        && !bugs::put_in(name)
    {
        return ExitCode::from(u8::from(!bugs::in_copy()));
    }
    if options.exhaustive.exhaustive {
        let well = exhaustive::run(&options.exhaustive, options.threads);
        return ExitCode::from(u8::from(!well));
    }
    let steps = options.steps;
    let seed = options.seed.map(|seed| Job::Seed { seed, steps });
    let crowd = options.crowd.map(|seed| Job::Crowd { seed, steps });
    let script = options.script.map(|seed| Job::Script { seed });
    let cluster = options.cluster.map(|seed| Job::Cluster { seed });
    let one = seed.or(crowd).or(script).or(cluster);
    let well = match one {
        Some(job) => replay(job, options.once),
        None => {
            let mut jobs = match Job::parse_all(KEPT) {
                Ok(jobs) => jobs,
                Err(line) => {
                    eprintln!("tests/sim/seeds.txt: no job is read from `{line}`");
                    return ExitCode::FAILURE;
                }
            };
            let kept = jobs.len();
            let is_compared = |number| !options.once && (number < kept || number % 10 == 0);
            let to = |n: u64| options.from..options.from + n;
            let steps = options.steps;
            jobs.extend(to(options.crowds).map(|seed| Job::Crowd { seed, steps }));
            jobs.extend(to(options.scripts).map(|seed| Job::Script { seed }));
            jobs.extend(to(options.clusters).map(|seed| Job::Cluster { seed }));
            // They come last, so that a time box cuts off plain seeds first.
            let seeds = to(options.seeds.unwrap_or(200));
            jobs.extend(seeds.map(|seed| Job::Seed { seed, steps }));
            let bounds = run::Bounds {
                failures: options.failures,
                time: options.minutes.map(|n| Duration::from_secs(60 * n)),
            };
            run::all(&jobs, options.threads, bounds, is_compared).report()
        }
    };
    ExitCode::from(u8::from(!well))
}

/// One job with its whole course.
fn replay(job: Job, once: bool) -> bool {
    let (result, world) = job.check(once);
    if let Some(world) = world {
        for line in &world.trace.lines {
            println!("{line}");
        }
        println!("{}", world.show());
    }
    match &result {
        Ok(()) => {
            println!("{job}: nothing is wrong\ntest result: ok. 1 passed; 0 failed; 0 ignored")
        }
        Err(what) => {
            println!("{job}: {what}\ntest result: FAILED. 0 passed; 1 failed; 0 ignored");
        }
    }
    result.is_ok()
}

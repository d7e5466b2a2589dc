//! Shows the findings and the plan.

use std::collections::{BTreeMap, BTreeSet};

use ipledger_core::net::IpRange;

use super::classes::Class;
use super::model::{Fault, Findings, Use, shortened};
use super::plan::{Plan, Step};
use crate::cli::exit::{CliError, Exit};
use crate::cli::output::{Terminal, plain_name};
use crate::cli::table::{Row, noted};

/// So many lines of each list are shown without `--verbose`.
const SHOWN: usize = 40;
/// Messages repeat cells, which may be huge.
const MESSAGE_BYTES: usize = 1_000;

/// Tells the findings in the order of the files.
///
/// # Errors
/// There are errors or conflicts among them.
pub(super) fn findings(
    findings: Findings,
    verbose: bool,
    terminal: &mut Terminal,
) -> Result<(), CliError> {
    let exit = if findings.errors.is_empty() {
        Exit::Conflict
    } else {
        Exit::Usage
    };
    let faults = BTreeSet::from_iter(findings.errors.into_iter().chain(findings.conflicts));
    let count = faults.len();
    for line in lines(findings.warnings.into_iter().collect(), verbose) {
        terminal.warn(&line);
    }
    for line in lines(faults, verbose) {
        terminal.error(&CliError::Usage(line));
    }
    if count == 0 {
        return Ok(());
    }
    let problems = counted(count, "problem", "problems");
    let message = format!("{problems} to correct; nothing was written");
    Err(CliError::Ledger(exit, message))
}

fn lines(faults: BTreeSet<Fault>, verbose: bool) -> impl Iterator<Item = String> {
    let mut faults = Vec::from_iter(faults);
    let more = cut(&mut faults, verbose);
    faults
        .into_iter()
        .map(|(at, text)| format!("{at}: {}", shortened(&text, MESSAGE_BYTES)))
        .chain(more)
}

/// Shortens a list, and says so.
fn cut<T>(list: &mut Vec<T>, verbose: bool) -> Option<String> {
    let more = list.len().saturating_sub(SHOWN);
    (more > 0 && !verbose).then(|| {
        list.truncate(SHOWN);
        format!("and {more} more; --verbose shows all")
    })
}

/// The new classes, and the addresses that change.
pub(super) fn tables(plan: &Plan, verbose: bool) -> String {
    let mut taken: BTreeMap<&str, usize> = BTreeMap::new();
    for step in &plan.steps {
        *taken.entry(&step.class).or_default() += 1;
    }
    let classes = plan.classes.iter().map(|(name, class)| {
        let taken = taken.get(name.as_str()).copied().unwrap_or(0);
        class_row(name, class, taken, verbose)
    });
    let steps = plan.steps.iter().filter(|step| !step.is_done());
    let table = |columns: [&str; 2], note, mut rows: Vec<Row>| {
        if rows.is_empty() {
            return String::new();
        }
        let more = cut(&mut rows, verbose).map_or(String::new(), |more| more + "\n");
        format!("{}{more}\n", noted(&columns, note, rows))
    };
    let classes = table(["NEW CLASS", "TAKEN"], "ADDRESSES", classes.collect());
    let steps = steps.map(step_row).collect();
    classes + &table(["ADDRESS", "CLASS"], "BECOMES", steps)
}

fn class_row(name: &str, class: &Class, taken: usize, verbose: bool) -> Row {
    let list = |mut ranges: Vec<IpRange>| {
        let more = cut(&mut ranges, verbose);
        Vec::from_iter(ranges.iter().map(IpRange::to_string).chain(more)).join(", ")
    };
    let note = match list(class.excluded().ranges().collect()).as_str() {
        "" => list(class.listed.clone()),
        excluded => format!("{} without {excluded}", list(class.listed.clone())),
    };
    Row::new([name, &taken.to_string()], &note)
}

fn step_row(step: &Step) -> Row {
    let note = match &step.entry.used {
        Use::Claim(key) => format!("held by {}", plain_name(key)),
        Use::Reserved(key) => format!("reserved for {}", plain_name(key)),
        Use::Outside => format!("in use by {}", step.entry.user()),
    };
    Row::new([&step.entry.ip.to_string(), &step.class], &note)
}

/// The last line.
pub(super) fn summary(plan: &Plan, dry_run: bool) -> String {
    let done = plan.steps.iter().filter(|step| step.is_done()).count();
    let there = format!(
        "the ledger has {} of the files already",
        counted(done, "address", "addresses")
    );
    if done == plan.steps.len() && plan.classes.is_empty() {
        return format!("nothing to do: {there}");
    }
    let what = format!(
        "{}, {} and {}",
        counted(plan.classes.len(), "class", "classes"),
        counted(plan.steps.len() - done, "address", "addresses"),
        counted(plan.claims().len(), "claim", "claims"),
    );
    let there = if done == 0 {
        String::new()
    } else {
        format!("; {there}")
    };
    match dry_run {
        true => format!("would import {what}{there} (dry run)"),
        false => format!("imported {what}{there}"),
    }
}

fn counted(count: usize, one: &str, many: &str) -> String {
    format!("{count} {}", if count == 1 { one } else { many })
}

//! The command line.
//!
//! | question | file |
//! |---|---|
//! | which commands and options are there? | `args.rs` |
//! | what is wrong with my manifest, and in which line? | `manifest.rs`, `lines.rs` |
//! | what does `apply` write? | `apply.rs`, `printed.rs` |
//! | which columns does `ipledger get` show? | `../tables/explained.rs`; for other kinds those of `kubectl`, in the file of the kind |
//! | how are the server's tables laid out? | `columns.rs`, `table.rs` |
//! | which exit code? | `exit.rs` |
//! | how is an address claimed, released, reserved? | `claim.rs`, `release.rs`, `reserve.rs` |
//! | who has an address? | `who.rs`, `holder.rs`, `ranges.rs` |
//! | how is an object edited, or waited for? | `edit.rs`, `wait.rs` |
//! | what does `serve` print? | `serve.rs`, `live.rs` |
//! | how is a ledger saved, moved, measured? | `backup.rs`, `export.rs`, `import.rs`, `bench.rs` |
//! | how do spreadsheets, NetBox, phpIPAM and MetalLB get in? | `inventory.rs` |
//! | where do man pages and completions come from? | `manual.rs` |
//! | what runs against Kubernetes, and what does that need? | `controller.rs`, `crds.rs`, `uninstall.rs` |
//! | how is a server asked? | `client.rs`, `follow.rs` |
//! | who may use a ledger? | `user.rs` |
//! | do servers that are killed ever give an address twice? | `hammer.rs`, `idle_cluster.rs` |

mod apply;
mod args;
mod backup;
mod bench;
mod claim;
mod client;
mod columns;
#[cfg(feature = "kube")]
mod controller;
mod crds;
mod delete;
mod describe;
mod edit;
mod exit;
mod export;
mod folder;
mod follow;
mod gc;
mod get;
mod hammer;
mod holder;
#[cfg(feature = "kube")]
mod idle_cluster;
mod import;
mod inventory;
mod ipam;
mod lines;
mod live;
mod manifest;
mod manual;
mod output;
#[cfg(feature = "etcd")]
mod prefix;
mod printed;
#[cfg(feature = "kube")]
mod provider;
mod ranges;
mod release;
mod reserve;
mod routes;
mod serve;
mod served;
mod table;
mod target;
#[cfg(feature = "kube")]
mod uninstall;
mod user;
mod wait;
mod who;

use std::process::ExitCode;
use std::time::Duration;

use clap::Parser;
use tokio::runtime::Builder;
use tracing_subscriber::EnvFilter;

pub use exit::Exit;

use crate::access::{AccessOptions, OidcOptions};
#[cfg(feature = "kube")]
use crate::kubernetes::{
    ASSOCIATION, BINDING_CORE, COLLECTOR, METALLB_POOL, POOLS, RANGE_DRIVER, Settings,
};
use crate::ledger::Location;
use crate::serve::ServeOptions;
#[cfg(feature = "kube")]
use args::Driver;
use args::{Cli, Command, ImportFrom};
use client::MeantServer;
use exit::CliError;
use output::Terminal;
use reserve::Purpose;
use target::Meant;

/// The namespace of a claim if nobody says which.
const DEFAULT_NAMESPACE: &str = "default";
/// The ledger of `serve` if nobody says which.
const DEFAULT_DB: &str = "./ipledger.db";
/// Who may use a ledger that is in no file.
const DEFAULT_ACCESS: &str = "./ipledger.access";
/// Names another server.
const SERVER_ENV: &str = "IPLEDGER_SERVER";
/// Names what to sign in with.
const KUBECONFIG_ENV: &str = "IPLEDGER_KUBECONFIG";
/// What is logged to standard error, in the form of `RUST_LOG`; `warn` by default.
const LOG_ENV: &str = "IPLEDGER_LOG";

/// Runs the command line of this process.
pub fn main() -> ExitCode {
    let cli = Cli::parse();
    start_log();
    let mut terminal = Terminal::of_process(cli.command.wants_json());
    let only_prints = cli.command.only_prints();
    let mut runtime = match &cli.command {
        #[cfg(feature = "kube")]
        Command::Controller { .. } | Command::Driver { .. } | Command::Agent(_) => {
            Builder::new_multi_thread()
        }
        Command::Serve(_) | Command::Bench { .. } | Command::Hammer(_) => {
            Builder::new_multi_thread()
        }
        _ => Builder::new_current_thread(),
    };
    let result = match runtime.enable_all().build() {
        Ok(runtime) => runtime.block_on(run(cli, &mut terminal)),
        Err(e) => Err(CliError::Output(e)),
    };
    match result {
        Ok(()) => ExitCode::SUCCESS,
        // The reader has seen enough, as in `ipledger get claims | head`.
        Err(CliError::Output(e)) if only_prints && e.kind() == std::io::ErrorKind::BrokenPipe => {
            ExitCode::SUCCESS
        }
        Err(error) => {
            terminal.error(&error);
            ExitCode::from(error.exit() as u8)
        }
    }
}

fn start_log() {
    let wanted = std::env::var(LOG_ENV).unwrap_or_default();
    let (filter, wrong) = match EnvFilter::try_new(&wanted) {
        Ok(filter) if !wanted.is_empty() => (filter, None),
        other => (EnvFilter::new("warn"), other.err()),
    };
    tracing_subscriber::fmt()
        .with_env_filter(filter)
        .with_writer(std::io::stderr)
        .with_ansi(std::io::IsTerminal::is_terminal(&std::io::stderr()))
        .init();
    if let Some(e) = wrong {
        tracing::warn!(
            "{LOG_ENV} is {wanted:?}, which cannot be used ({e}); write for example info"
        );
    }
}

async fn run(cli: Cli, terminal: &mut Terminal) -> Result<(), CliError> {
    let given = |name| std::env::var(name).ok().filter(|value| !value.is_empty());
    let server = MeantServer {
        kubeconfig: cli
            .kubeconfig
            .or_else(|| given(KUBECONFIG_ENV).map(Into::into)),
        context: cli.context,
        server: cli.server.or_else(|| given(SERVER_ENV)),
    };
    let server = server.or_known();
    let client = || server.client();
    let namespace = cli.namespace.clone().or_else(|| server.namespace());
    let namespace = namespace.as_deref().unwrap_or(DEFAULT_NAMESPACE);
    if namespace.is_empty() {
        return Err(CliError::Usage(
            "the namespace is empty; write its name after -n, or leave -n out for `default`"
                .to_owned(),
        ));
    }
    match cli.command {
        Command::Serve(args) => {
            let db = args.db.unwrap_or_else(|| DEFAULT_DB.into());
            let ledger = args.store.location()?.unwrap_or(Location::File(db));
            let beside = || match &ledger {
                Location::File(file) => format!("{}.access", file.display()).into(),
                Location::Etcd(_) => DEFAULT_ACCESS.into(),
            };
            let oidc = args.oidc_issuer.zip(args.oidc_client_id);
            let oidc = oidc.map(|(issuer, audience)| OidcOptions {
                issuer,
                audience,
                claim: args.oidc_claim,
            });
            let access = (!args.insecure_dev).then(|| AccessOptions {
                folder: args.access.unwrap_or_else(beside),
                hosts: args.host,
                oidc,
            });
            let options = ServeOptions {
                access,
                ledger,
                listen: args.listen,
                name: args.name,
                binding: args.binding.into(),
                history: args.keep_history,
            };
            serve::run(options, &args.apply, namespace, terminal).await
        }
        #[cfg(feature = "kube")]
        Command::Controller { binding, args } => {
            let settings = Settings {
                binding: binding.into(),
                ..Settings::default()
            };
            controller::run(&[BINDING_CORE], args, settings, terminal).await
        }
        #[cfg(feature = "kube")]
        Command::Driver { which } => match which {
            Driver::Range(args) => {
                controller::run(&[RANGE_DRIVER], args, Settings::default(), terminal).await
            }
            Driver::Association(args) => {
                let settings = Settings {
                    pin: args.pin,
                    metallb: args.metallb_namespace,
                    ..Settings::default()
                };
                let components = [ASSOCIATION, METALLB_POOL];
                controller::run(&components, args.controller, settings, terminal).await
            }
            Driver::Provider(which) => provider::run(*which, terminal).await,
        },
        #[cfg(feature = "kube")]
        Command::Collector(args) => {
            let settings = Settings {
                in_cluster: true,
                ..Settings::default()
            };
            controller::run(&[COLLECTOR, POOLS], args, settings, terminal).await
        }
        #[cfg(feature = "kube")]
        Command::Agent(args) => controller::agent(args, terminal).await,
        #[cfg(feature = "kube")]
        Command::Uninstall { check: _, cluster } => {
            uninstall::check(cluster.into(), terminal).await
        }
        Command::Init { access } => user::init(&access, terminal),
        Command::User(command) => user::run(&client()?, command, terminal).await,
        Command::Ipam(command) => ipam::run(&client()?, command, terminal).await,
        Command::Gc(args) => gc::run(&client()?, args, terminal).await,
        Command::Get(args) => get::run(&client()?, args, namespace, terminal).await,
        Command::Apply(args) => apply::run(&client()?, &args, namespace, terminal).await,
        Command::Describe(args) => {
            let keys = target::some("describe", &args.kind, &args.names, namespace)?;
            describe::run(&client()?, &keys, terminal).await
        }
        Command::Wait(args) => {
            let keys = target::some("wait", &args.kind, &args.names, namespace)?;
            wait::run(&client()?, &keys, &args.until, args.timeout, terminal).await
        }
        Command::Edit(args) => {
            let key = target::one("edit", &args.kind, args.name, namespace)?;
            edit::run(&client()?, &key, terminal).await
        }
        Command::Create { .. } => Err(CliError::Usage(
            "there is no `create`; to create a class, use `ipledger apply -f FILE`; \
             to create a claim, use `ipledger claim NAME`"
                .to_owned(),
        )),
        Command::Claim(args) => {
            let request = claim::Request::new(args, namespace)?;
            claim::run(&client()?, &request, terminal).await
        }
        Command::Release(args) => {
            let what = args.what.iter().map(|word| target::meant(word, namespace));
            let what: Vec<Meant> = what.collect::<Result<_, CliError>>()?;
            let limit = Duration::from_secs(args.timeout);
            release::run(&client()?, &what, limit, terminal).await
        }
        Command::Reserve(args) => {
            let purpose = match &args.claim {
                Some(claim) => Purpose::Claim(target::claim(claim, namespace)?),
                None => Purpose::outside(args.note)?,
            };
            let class = args.class.as_deref();
            reserve::run(&client()?, args.address, &purpose, class, terminal).await
        }
        Command::Who { what, history } => {
            let meant = target::meant(&what, namespace)?;
            match (history, &meant) {
                (false, _) => who::run(&client()?, &meant, terminal).await,
                (true, Meant::Address(ip) | Meant::Either(ip, _)) => {
                    who::history(&client()?, *ip, terminal).await
                }
                (true, Meant::Claim(_)) => Err(CliError::Usage(
                    "only an IP has a history; `ipledger who CLAIM` names the IPs of a claim"
                        .to_owned(),
                )),
            }
        }
        Command::Delete(args) => delete::run(&client()?, args, namespace, terminal).await,
        Command::Backup { db, to } => backup::back_up(&db, &to, terminal).await,
        Command::Restore { from, to } => backup::recover(&from, &to, terminal).await,
        Command::Export {
            form,
            db,
            store,
            output,
        } => match form {
            Some(form) => export::in_form(&client()?, form, namespace, terminal).await,
            None => {
                let ledger = store.location()?.or(db.map(Location::File));
                export::run(&server, ledger, output.as_deref(), terminal).await
            }
        },
        Command::Import(args) => match args.from {
            None => import::run(args, terminal).await,
            Some(ImportFrom::Inventory(from)) => {
                let (source, args) = from.parts();
                inventory::run(&client()?, source, args, namespace, terminal).await
            }
            #[cfg(feature = "kube")]
            Some(ImportFrom::Services(args)) => {
                import::services::run(args, cli.namespace, terminal).await
            }
            #[cfg(feature = "aws")]
            Some(ImportFrom::Aws(args)) => import::aws::run(*args, terminal).await,
        },
        Command::Bench { what } => bench::run(what, namespace, terminal).await,
        Command::Hammer(args) => hammer::run(args, terminal).await,
        Command::Completions { shell } => manual::completions(shell, terminal),
        Command::Manual { man } => manual::run(man.as_deref(), terminal),
        Command::Crds => crds::run(terminal),
        Command::Policies => crds::policies(terminal),
        Command::Version => terminal.line(&format!("ipledger {}", env!("CARGO_PKG_VERSION"))),
    }
}

#[cfg(test)]
mod tests;

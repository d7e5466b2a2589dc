//! Which commands and options there are.

mod bench;
#[cfg(feature = "kube")]
mod cluster;
mod daily;
mod exchange;
mod hammer;
mod ipam;
mod ledger;
mod objects;
#[cfg(feature = "kube")]
pub(super) mod provider;
mod user;

use std::ops::RangeBounds;
use std::path::PathBuf;

use clap::builder::RangedU64ValueParser;
use clap::{Arg, Args, Parser, Subcommand};

use super::output::{Format, ReportFormat};
pub(super) use bench::{Bench, BindSize, BlocksSize, GcSize, StoreSize};
#[cfg(feature = "kube")]
pub(super) use cluster::{AgentArgs, AssociationArgs, ClusterArgs, ControllerArgs, ServicesArgs};
pub(super) use daily::{ClaimArgs, ReleaseArgs, ReserveArgs};
pub(super) use exchange::{DnsArgs, ExportAs, InventoryArgs, InventoryFrom, dns_name};
pub(super) use hammer::{HammerArgs, HammerSize};
pub(super) use ipam::{AssignArgs, GcArgs, Ipam};
#[cfg(feature = "kube")]
pub(super) use ledger::BindingArgs;
pub(super) use ledger::{ServeArgs, StoreArgs};
pub(super) use objects::{ApplyArgs, DeleteArgs, DescribeArgs, EditArgs, GetArgs, WaitArgs};
pub(super) use user::{CreateUser, UserCommand};

/// Keeps the ledger of IP addresses.
#[derive(Debug, Parser)]
#[command(name = "ipledger", version, about, max_term_width = 100)]
pub(super) struct Cli {
    /// The server to ask [env: IPLEDGER_SERVER] [default: that of the kubeconfig, or your own]
    #[arg(long, global = true, value_name = "URL")]
    pub(super) server: Option<String>,
    /// Where the server is, and what to sign in with [env: IPLEDGER_KUBECONFIG] [default: known for your own servers]
    #[arg(long, global = true, value_name = "FILE")]
    pub(super) kubeconfig: Option<PathBuf>,
    /// A context of that file, instead of its current one
    #[arg(long, global = true, value_name = "NAME", hide = true)]
    pub(super) context: Option<String>,
    /// The namespace for claims that are given without one [default: that of the kubeconfig, or `default`]
    #[arg(short, long, global = true, value_name = "NAME")]
    pub(super) namespace: Option<String>,
    #[command(subcommand)]
    pub(super) command: Command,
}

/// A global option that the help of a command leaves out, because the command hardly ever needs it.
fn unshown(name: &'static str) -> Arg {
    Arg::new(name).long(name).global(true).hide(true)
}

#[derive(Debug, Subcommand)]
pub(super) enum Command {
    /// Run a ledger: API, controllers and the range driver in one process
    #[command(arg(unshown("server")), arg(unshown("kubeconfig")), arg(unshown("namespace").short('n')))]
    Serve(ServeArgs),
    /// Make the certificates for several servers of one ledger, before the first is started
    #[command(arg(unshown("server")), arg(unshown("kubeconfig")), arg(unshown("namespace").short('n')))]
    Init {
        /// The folder to make
        #[arg(long, value_name = "FOLDER", default_value = "./ipledger.access")]
        access: PathBuf,
    },
    /// Say who may use the ledger
    #[command(subcommand, arg(unshown("namespace").short('n')))]
    User(UserCommand),
    /// Ask for an address, and show it
    Claim(ClaimArgs),
    /// Give an address back, or free one that is kept
    Release(ReleaseArgs),
    /// Record an address as taken: for a claim, or by something else on the network
    Reserve(ReserveArgs),
    /// Say who has an address, or which addresses a claim has
    Who {
        /// An IP in any spelling, or a claim as NAME or NAMESPACE/NAME
        #[arg(value_name = "IP|CLAIM")]
        what: String,
        /// Show who had the IP before
        #[arg(long)]
        history: bool,
    },
    /// Assign addresses of blocks to workloads on nodes
    #[command(subcommand, arg(unshown("namespace").short('n')))]
    Ipam(Ipam),
    /// Show which addresses of blocks nobody has any more, or tell what lives on a host
    #[command(arg(unshown("namespace").short('n')))]
    Gc(GcArgs),
    /// Show objects
    Get(GetArgs),
    /// Show objects with everything that explains them
    Describe(DescribeArgs),
    /// Wait until objects have a condition or a phase, or are gone
    Wait(WaitArgs),
    /// Change an object in your editor
    Edit(EditArgs),
    /// Make objects as manifests say
    Apply(ApplyArgs),
    /// Says which commands create something, to those who try this one
    #[command(hide = true)]
    Create {
        /// Whatever is tried
        #[arg(trailing_var_arg = true, allow_hyphen_values = true)]
        words: Vec<String>,
    },
    /// Delete objects
    Delete(DeleteArgs),
    /// Copy a ledger file, which may be in use
    Backup {
        /// The ledger
        #[arg(long, value_name = "FILE", default_value = "./ipledger.db")]
        db: PathBuf,
        /// The new file
        #[arg(long, value_name = "FILE")]
        to: PathBuf,
    },
    /// Make a ledger file from a backup
    Restore {
        /// The backup, or any other copy of a ledger
        #[arg(long, value_name = "FILE")]
        from: PathBuf,
        /// The new ledger
        #[arg(long, value_name = "FILE")]
        to: PathBuf,
    },
    /// Write all objects as lines of JSON; or a spreadsheet, or zone records
    #[command(args_conflicts_with_subcommands = true)]
    Export {
        #[command(subcommand)]
        form: Option<ExportAs>,
        /// The ledger file, instead of a server
        #[arg(long, value_name = "FILE", conflicts_with_all = ["server", "store"])]
        db: Option<PathBuf>,
        #[command(flatten)]
        store: StoreArgs,
        /// The new file; standard output without it
        #[arg(short, long, value_name = "FILE")]
        output: Option<PathBuf>,
    },
    /// Make a ledger from an export, or add the records of another tool; addresses stay with their holders
    #[command(args_conflicts_with_subcommands = true, subcommand_negates_reqs = true)]
    Import(ImportArgs),
    /// Run the binding core against a Kubernetes API
    #[cfg(feature = "kube")]
    Controller {
        #[command(flatten)]
        binding: BindingArgs,
        #[command(flatten)]
        args: ControllerArgs,
    },
    /// Run a driver against a Kubernetes API
    #[cfg(feature = "kube")]
    Driver {
        #[command(subcommand)]
        which: Driver,
    },
    /// Release addresses of blocks that nobody has any more, against a Kubernetes API
    #[cfg(feature = "kube")]
    Collector(ControllerArgs),
    /// Assign addresses to the workloads of this node, against a Kubernetes API
    #[cfg(feature = "kube")]
    Agent(AgentArgs),
    /// Look what would hold up an uninstallation from a Kubernetes cluster
    #[cfg(feature = "kube")]
    Uninstall {
        /// List the objects that hold finalizers; exit code 10 if there are any
        #[arg(long, required = true)]
        check: bool,
        #[command(flatten)]
        cluster: ClusterArgs,
    },
    /// Measure this machine on a throw-away ledger
    Bench {
        #[command(subcommand)]
        what: Bench,
    },
    /// Try to make servers that are killed all the time give an address to two workloads
    ///
    /// They work on a throw-away ledger. The exit code is 10 if anything was wrong.
    #[command(arg(unshown("server")), arg(unshown("namespace").short('n')))]
    Hammer(HammerArgs),
    /// Print the CustomResourceDefinitions for Kubernetes: ipledger crds | kubectl apply -f -
    Crds,
    /// Print who may write which field, as the admission policies that the chart installs
    #[command(hide = true)]
    Policies,
    /// Print the completions for a shell
    Completions {
        /// The shell
        shell: clap_complete::Shell,
    },
    /// Print the reference of all commands
    Manual {
        /// Write it as man pages into this folder instead
        #[arg(long, value_name = "FOLDER")]
        man: Option<PathBuf>,
    },
    /// Show the version of this program
    Version,
}

#[derive(Debug, Args)]
pub(super) struct ImportArgs {
    #[command(subcommand)]
    pub(super) from: Option<ImportFrom>,
    /// The export
    #[arg(required = true)]
    pub(super) file: Option<PathBuf>,
    /// The new ledger file
    #[arg(
        long,
        value_name = "FILE",
        conflicts_with = "store",
        required_unless_present = "store"
    )]
    pub(super) db: Option<PathBuf>,
    #[command(flatten)]
    pub(super) store: StoreArgs,
    /// Only check the file
    #[arg(long)]
    pub(super) dry_run: bool,
    /// Import also what the core will change, because the export is not complete
    #[arg(long)]
    pub(super) accept_changes: bool,
}

#[derive(Debug, Subcommand)]
pub(super) enum ImportFrom {
    /// Adopt the elastic IPs that an AWS account has already; they are never released there
    #[cfg(feature = "aws")]
    Aws(Box<provider::ImportAwsArgs>),
    #[command(flatten)]
    Inventory(InventoryFrom),
    /// Give claims to the Services of a cluster that have addresses already; none gets another one
    #[cfg(feature = "kube")]
    Services(ServicesArgs),
}

#[cfg(feature = "kube")]
#[derive(Debug, Subcommand)]
pub(super) enum Driver {
    /// Hands out addresses of the ranges in the parameters of its classes
    Range(ControllerArgs),
    /// Gives the addresses of claims to Services, one at a time
    Association(AssociationArgs),
    #[command(flatten)]
    Provider(Box<provider::ProviderDriver>),
}

impl Command {
    /// Whether the command does nothing but print, so that nothing is lost when its reader goes.
    pub(super) fn only_prints(&self) -> bool {
        matches!(
            self,
            Command::Who { .. }
                | Command::Get(_)
                | Command::Describe(_)
                | Command::Export { form: Some(_), .. }
                | Command::Completions { .. }
                | Command::Manual { .. }
                | Command::Crds
                | Command::Policies
                | Command::Version
        )
    }

    /// Whether errors and reports are to be JSON.
    pub(super) fn wants_json(&self) -> bool {
        let report = match self {
            Command::Get(args) => return args.output == Format::Json,
            Command::Claim(args) => args.output,
            Command::Release(args) => args.output,
            Command::Reserve(args) => args.output,
            Command::Apply(args) => args.output,
            Command::Delete(args) => args.output,
            Command::Ipam(Ipam::Assign(args)) => args.output,
            _ => ReportFormat::Text,
        };
        report == ReportFormat::Json
    }
}

/// Reads a time to wait, in seconds. A clock cannot count to every number.
fn seconds() -> RangedU64ValueParser {
    clap::value_parser!(u64).range(..=u64::from(u32::MAX))
}

/// Reads a number within these bounds.
fn count(within: impl RangeBounds<u64>) -> RangedU64ValueParser<usize> {
    RangedU64ValueParser::new().range(within)
}

#[cfg(test)]
mod tests {
    use clap::CommandFactory;
    use clap::error::ErrorKind;

    use super::*;
    use crate::ledger::Location;

    #[test]
    fn the_command_line_contradicts_itself_nowhere() {
        Cli::command().debug_assert();
    }

    #[test]
    fn what_is_missing_or_does_not_go_together_is_a_usage_error() {
        for words in [
            "ipledger",
            "ipledger get",
            "ipledger apply",
            "ipledger delete",
            "ipledger delete claim web -f x.yaml",
            "ipledger delete claim web --timeout 5",
            "ipledger claim",
            "ipledger claim web --timeout 5",
            "ipledger claim web --family IPv5",
            "ipledger release",
            "ipledger reserve",
            "ipledger reserve 192.0.2.1 --for web --note printer",
            "ipledger who",
            "ipledger edit",
            "ipledger get claims web -l a=b",
            "ipledger serve --listen nowhere",
            "ipledger backup",
            "ipledger restore --from a.db",
            "ipledger export --db a.db --server http://127.0.0.1:1",
            "ipledger import a.jsonl",
            "ipledger import a.jsonl --db b.db --store etcd://127.0.0.1:1/x",
            "ipledger export --db b.db --store etcd://127.0.0.1:1/x",
            "ipledger export --server http://127.0.0.1:1 --store etcd://127.0.0.1:1/x",
            "ipledger serve --db b.db --store etcd://127.0.0.1:1/x",
            "ipledger serve --store-user u",
            "ipledger serve --name ",
            "ipledger serve --name a\tb",
            "ipledger serve --store etcd://127.0.0.1:1/x --store-cert c.pem",
            "ipledger serve --store etcd://127.0.0.1:1/x --store-password-file p",
            "ipledger delete claim web --wait --timeout 18446744073709551615",
            "ipledger release web --timeout 9223372036854775807",
            "ipledger bench bind --claims 0",
            "ipledger bench bind --claims 1000001",
            "ipledger bench bind --callers 0",
            "ipledger bench bind --callers 1025",
            "ipledger bench store --writers 0",
            "ipledger bench store --writers 1,999999999",
            "ipledger bench store --writes 0",
            "ipledger bench store --writes 999999999",
            "ipledger hammer --nodes 0",
            "ipledger hammer --nodes 10001",
            "ipledger hammer --clients 1025",
            "ipledger hammer --servers 17",
            "ipledger hammer --seconds 3601",
            "ipledger hammer --seed x",
        ] {
            let e = Cli::try_parse_from(words.split(' ')).unwrap_err();
            let help = ErrorKind::DisplayHelpOnMissingArgumentOrSubcommand;
            assert!(e.exit_code() == 2 || e.kind() == help, "{words}: {e}");
        }
    }

    #[test]
    fn a_store_is_named_by_its_url() {
        let location = |url: &str| {
            let words = ["ipledger", "serve", "--store", url];
            match Cli::try_parse_from(words).unwrap().command {
                Command::Serve(args) => args.store.location(),
                other => panic!("{other:?}"),
            }
        };
        let file = location("sqlite:///a/b.db").unwrap();
        assert_eq!(file, Some(Location::File("/a/b.db".into())));
        let etcd = location("etcds://a:1/x").unwrap();
        assert!(matches!(etcd, Some(Location::Etcd(e)) if e.url == "etcds://a:1/x"));
        for bad in ["/a/b.db", "http://a:1/x", "sqlite://", ""] {
            let e = location(bad).unwrap_err().to_string();
            assert!(e.contains("etcd://HOST:PORT"), "{bad}: {e}");
        }
    }

    #[test]
    fn the_help_of_serve_leaves_out_what_it_hardly_needs_and_understands_it_all_the_same() {
        let mut command = Cli::command();
        command.build();
        let serve = command.find_subcommand_mut("serve").unwrap();
        let help = serve.render_help().to_string();
        assert!(help.contains("--listen"), "{help}");
        assert!(
            !help.contains("--server") && !help.contains("--namespace"),
            "{help}"
        );
        for words in ["ipledger serve -n team-a", "ipledger -n team-a serve"] {
            let cli = Cli::try_parse_from(words.split(' ')).unwrap();
            assert_eq!(cli.namespace.as_deref(), Some("team-a"));
        }
        let cli = Cli::try_parse_from(["ipledger", "serve"]).unwrap();
        assert_eq!(cli.namespace, None);
    }

    #[test]
    fn the_documented_commands_are_understood() {
        for words in [
            "ipledger serve --db l.db --listen 127.0.0.1:0 --apply a.yaml --apply b.yaml",
            "ipledger serve --store etcds://a:1,b:1/x --store-ca a --store-cert b --store-key c --name a",
            "ipledger serve --store etcd://a:1/x --store-user u --store-password-file p",
            "ipledger export --store etcd://a:1/x -o a.jsonl",
            "ipledger import a.jsonl --store etcd://a:1/x --dry-run",
            "ipledger bench store --store etcd://a:1/x",
            "ipledger hammer --nodes 150 --clients 32 --servers 3 --seconds 60 --seed 7 --store etcd://a:1/x",
            "ipledger get claims -A -o wide --watch",
            "ipledger get claim web -n team-a -o json",
            "ipledger --server http://127.0.0.1:1 get addresses -l a=b",
            "ipledger apply -f - --dry-run",
            "ipledger apply -f a.yaml -f b.yaml -o json",
            "ipledger delete claim web --wait --timeout 5",
            "ipledger delete -f a.yaml",
            "ipledger delete claims a b c",
            "ipledger claim web --class c --family dual --wait --timeout 5 -o json",
            "ipledger claim web --address 2001:DB8::7",
            "ipledger release web 192.0.2.1 --timeout 5",
            "ipledger reserve ip-192-0-2-1 --for web --class c",
            "ipledger reserve 192.0.2.1 --note printer",
            "ipledger who 192.0.2.1 -n team-a",
            "ipledger edit class standard",
            "ipledger backup --to b.db",
            "ipledger backup --db a.db --to b.db",
            "ipledger restore --from b.db --to c.db",
            "ipledger export",
            "ipledger export --db a.db -o a.jsonl",
            "ipledger import a.jsonl --db b.db --dry-run",
            "ipledger import a.jsonl --db b.db --accept-changes",
            "ipledger describe address 192.0.2.1",
            "ipledger bench bind --claims 10",
            "ipledger bench store --writers 1,64 --writes 100 --dir .",
            "ipledger version",
        ] {
            if let Err(e) = Cli::try_parse_from(words.split(' ')) {
                panic!("{words}: {e}");
            }
        }
    }

    #[cfg(feature = "kube")]
    #[test]
    fn a_controller_is_told_where_it_listens_and_which_lease_it_needs() {
        // As the chart writes it, with what an operator adds.
        let words = "ipledger driver range --listen 192.0.2.7:1 --lease x/y --lease-duration 9s \
                     --listen [::]:8080 --lease a/b --lease-duration 15s";
        match Cli::try_parse_from(words.split_whitespace())
            .unwrap()
            .command
        {
            Command::Driver {
                which: Driver::Range(args),
            } => {
                assert!(args.listen.ip().is_unspecified() && args.listen.is_ipv6());
                assert_eq!(args.lease, Some("a/b".parse().unwrap()));
                assert_eq!(args.lease_duration, std::time::Duration::from_secs(15));
            }
            other => panic!("{other:?}"),
        }
        for words in [
            "controller",
            "agent --node n1 --listen [::1]:1 --context x",
            "uninstall --check --kubeconfig x",
        ] {
            let words = format!("ipledger {words}");
            Cli::try_parse_from(words.split(' ')).unwrap();
        }
        for words in [
            "agent",
            "agent --node ../n1",
            "controller --lease core",
            "controller --lease-duration 15s",
            "controller --lease a/b --lease-duration 100ms",
            "controller --lease a/b --lease-duration 1500ms",
            "controller --lease a/b --lease-duration 2h",
            "uninstall",
        ] {
            let words = format!("ipledger {words}");
            assert!(Cli::try_parse_from(words.split(' ')).is_err(), "{words}");
        }
    }
}

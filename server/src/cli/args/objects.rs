//! The commands for objects of any kind.

use std::path::PathBuf;
use std::time::Duration;

use clap::Args;

use crate::cli::output::{Format, ReportFormat};
use crate::cli::wait::Until;

#[derive(Debug, Args)]
pub(in crate::cli) struct GetArgs {
    /// classes, addresses, claims, pools or any other kind, or KIND/NAME
    pub(in crate::cli) kind: String,
    /// Only these objects; an address may be named by its IP in any spelling
    #[arg(value_name = "NAME")]
    pub(in crate::cli) names: Vec<String>,
    /// Show claims of all namespaces
    #[arg(short = 'A', long)]
    pub(in crate::cli) all_namespaces: bool,
    /// How to print
    #[arg(short, long, value_enum, default_value_t)]
    pub(in crate::cli) output: Format,
    /// Only objects with these labels, for example team=a,tier!=test
    #[arg(short = 'l', long, value_name = "LABELS", conflicts_with = "names")]
    pub(in crate::cli) selector: Option<String>,
    /// Go on printing changes
    #[arg(short, long)]
    pub(in crate::cli) watch: bool,
}

#[derive(Debug, Args)]
pub(in crate::cli) struct DescribeArgs {
    /// class, address or claim, in any form, or KIND/NAME
    pub(in crate::cli) kind: String,
    /// The objects; an address may be named by its IP in any spelling
    #[arg(value_name = "NAME")]
    pub(in crate::cli) names: Vec<String>,
}

#[derive(Debug, Args)]
pub(in crate::cli) struct EditArgs {
    /// class, address or claim, in any form, or KIND/NAME
    pub(in crate::cli) kind: String,
    /// The object; an address may be named by its IP in any spelling
    pub(in crate::cli) name: Option<String>,
}

#[derive(Debug, Args)]
pub(in crate::cli) struct ApplyArgs {
    /// Manifests, - for standard input (may be repeated)
    #[arg(short, long = "filename", value_name = "FILE", required = true)]
    pub(in crate::cli) filename: Vec<PathBuf>,
    /// Only say what would be done
    #[arg(long)]
    pub(in crate::cli) dry_run: bool,
    /// How to report
    #[arg(short, long, value_enum, default_value_t)]
    pub(in crate::cli) output: ReportFormat,
}

#[derive(Debug, Args)]
pub(in crate::cli) struct DeleteArgs {
    /// classes, addresses, claims, pools or any other kind, or KIND/NAME
    #[arg(required_unless_present = "filename", conflicts_with = "filename")]
    pub(in crate::cli) kind: Option<String>,
    /// The objects; an address may be named by its IP in any spelling
    #[arg(value_name = "NAME", conflicts_with = "filename")]
    pub(in crate::cli) names: Vec<String>,
    /// Delete the objects of manifests, - for standard input (may be repeated)
    #[arg(short, long, value_name = "FILE")]
    pub(in crate::cli) filename: Vec<PathBuf>,
    /// Wait until the objects are gone
    #[arg(long)]
    pub(in crate::cli) wait: bool,
    /// How long to wait, in seconds
    #[arg(long, value_name = "SECONDS", value_parser = super::seconds(), default_value_t = 60, requires = "wait")]
    pub(in crate::cli) timeout: u64,
    /// How to report
    #[arg(short, long, value_enum, default_value_t)]
    pub(in crate::cli) output: ReportFormat,
}

#[derive(Debug, Args)]
pub(in crate::cli) struct WaitArgs {
    /// class, address or claim, in any form, or KIND/NAME
    pub(in crate::cli) kind: String,
    /// The objects; an address may be named by its IP in any spelling
    #[arg(value_name = "NAME")]
    pub(in crate::cli) names: Vec<String>,
    /// condition=TYPE, condition=TYPE=False, phase=PHASE, create or delete
    #[arg(long = "for", value_name = "WHAT", default_value = "condition=Bound")]
    pub(in crate::cli) until: Until,
    /// How long to wait for all of them: seconds, or a time such as 5m
    #[arg(long, value_name = "TIME", default_value = "60", value_parser = time)]
    pub(in crate::cli) timeout: Duration,
}

fn time(text: &str) -> Result<Duration, humantime::DurationError> {
    let seconds = text.parse().map(Duration::from_secs);
    seconds.or_else(|_| humantime::parse_duration(text))
}

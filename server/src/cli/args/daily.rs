//! The commands of daily work: they need no manifest.

use clap::Args;
use ipledger_core::api::ClaimFamily;
use ipledger_core::net::{Ip, IpRange};

use crate::cli::output::ReportFormat;
use crate::cli::target::ip;

#[derive(Debug, Args)]
pub(in crate::cli) struct ClaimArgs {
    /// The name of the claim, or NAMESPACE/NAME
    pub(in crate::cli) name: String,
    /// Where the address comes from [default: the default class]
    #[arg(long, value_name = "CLASS")]
    pub(in crate::cli) class: Option<String>,
    /// IPv4, IPv6, or Dual for one of each [default: IPv4]
    #[arg(long, value_parser = family)]
    pub(in crate::cli) family: Option<ClaimFamily>,
    /// Ask for this address
    #[arg(long, value_name = "IP", value_parser = ip)]
    pub(in crate::cli) address: Option<Ip>,
    /// Wait until the claim has its address [default: return after a moment]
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
pub(in crate::cli) struct ReleaseArgs {
    /// A claim as NAME or NAMESPACE/NAME, or an IP in any spelling
    #[arg(value_name = "CLAIM|IP", required = true)]
    pub(in crate::cli) what: Vec<String>,
    /// How long to wait for the controllers, in seconds
    #[arg(long, value_name = "SECONDS", value_parser = super::seconds(), default_value_t = 60)]
    pub(in crate::cli) timeout: u64,
    /// How to report
    #[arg(short, long, value_enum, default_value_t)]
    pub(in crate::cli) output: ReportFormat,
}

#[derive(Debug, Args)]
pub(in crate::cli) struct ReserveArgs {
    /// The address, in any spelling
    #[arg(value_name = "IP", value_parser = one_ip)]
    pub(in crate::cli) address: Ip,
    /// Keep it for the claim of this name, which need not exist yet
    #[arg(long = "for", value_name = "CLAIM", conflicts_with = "note")]
    pub(in crate::cli) claim: Option<String>,
    /// What uses it, for example "printer, room 4"
    #[arg(long, value_name = "TEXT")]
    pub(in crate::cli) note: Option<String>,
    /// The class to record it in [default: the one that has the address in its ranges]
    #[arg(long, value_name = "CLASS")]
    pub(in crate::cli) class: Option<String>,
    /// How to report
    #[arg(short, long, value_enum, default_value_t)]
    pub(in crate::cli) output: ReportFormat,
}

/// As [`ip`], and tells those who write a range how a whole one is kept out.
fn one_ip(text: &str) -> Result<Ip, String> {
    ip(text).map_err(|error| match IpRange::parse(text) {
        Ok(_) => format!(
            "{error}; to keep a whole range from claims, add it to `exclude` with `ipledger edit class NAME`"
        ),
        Err(_) => error.to_string(),
    })
}

fn family(text: &str) -> Result<ClaimFamily, &'static str> {
    match text.to_ascii_lowercase().as_str() {
        "ipv4" | "v4" | "4" => Ok(ClaimFamily::IPv4),
        "ipv6" | "v6" | "6" => Ok(ClaimFamily::IPv6),
        "dual" => Ok(ClaimFamily::Dual),
        _ => Err("write IPv4, IPv6 or Dual"),
    }
}

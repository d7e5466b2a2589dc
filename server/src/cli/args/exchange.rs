//! Imports from other tools, and exports to them.

use std::path::PathBuf;

use clap::{Args, Subcommand, value_parser};
use ipledger_core::net::{IpRange, RangeError};
use ipledger_core::store::rules::check_name;

use crate::cli::inventory::{Column, Source, mapping};

#[derive(Debug, Subcommand)]
pub(in crate::cli) enum InventoryFrom {
    /// Add the networks and addresses of a spreadsheet: CSV, XLSX, XLS or ODS
    Csv(InventoryArgs),
    /// Add the prefixes, ranges and addresses of NetBox: its CSV exports, or responses of its API
    Netbox(InventoryArgs),
    /// Add the subnets and addresses of phpIPAM: its XLS exports, or responses of its API
    Phpipam(InventoryArgs),
    /// Add the pools of MetalLB and the addresses of Services: YAML or JSON
    #[command(mut_args(for_tables_only))]
    Metallb(InventoryArgs),
}

fn for_tables_only(arg: clap::Arg) -> clap::Arg {
    let hide = ["column", "vrf", "blank_is_free"].contains(&arg.get_id().as_str());
    arg.hide(hide)
}

impl InventoryFrom {
    pub(in crate::cli) fn parts(&self) -> (Source, &InventoryArgs) {
        match self {
            InventoryFrom::Csv(args) => (Source::Csv, args),
            InventoryFrom::Netbox(args) => (Source::Netbox, args),
            InventoryFrom::Phpipam(args) => (Source::Phpipam, args),
            InventoryFrom::Metallb(args) => (Source::Metallb, args),
        }
    }
}

#[derive(Debug, Args)]
pub(in crate::cli) struct InventoryArgs {
    /// All files that belong together; - for standard input
    #[arg(value_name = "FILE", required = true)]
    pub(in crate::cli) files: Vec<PathBuf>,
    /// Only check the files and show the plan
    #[arg(long)]
    pub(in crate::cli) dry_run: bool,
    /// The class for addresses that lie in no network; it is made if it is not there
    #[arg(long, value_name = "NAME", value_parser = |name: &str| check_name(name).map(|()| name.to_owned()))]
    pub(in crate::cli) class: Option<String>,
    /// Say what a column holds, such as name=Machine; name= reads no column as the name (may be repeated)
    #[arg(long, value_name = "KIND=TITLE", value_parser = mapping)]
    pub(in crate::cli) column: Vec<(Column, String)>,
    /// Import only this VRF; `global` for rows without one (may be repeated)
    #[arg(long, value_name = "NAME", value_parser = |name: &str| Ok::<_, String>(name.to_lowercase()))]
    pub(in crate::cli) vrf: Vec<String>,
    /// Take rows of a spreadsheet that have nothing but an address for free, not for in use
    #[arg(long)]
    pub(in crate::cli) blank_is_free: bool,
    /// Show the whole plan and all findings, however long
    #[arg(short, long)]
    pub(in crate::cli) verbose: bool,
}

#[derive(Debug, Subcommand)]
pub(in crate::cli) enum ExportAs {
    /// Write the ranges of the classes and all addresses for a spreadsheet
    Csv {
        /// The new file; standard output without it
        #[arg(short, long, value_name = "FILE")]
        output: Option<PathBuf>,
    },
    /// Print zone records for bound claims
    Dns(DnsArgs),
}

#[derive(Debug, Args)]
pub(in crate::cli) struct DnsArgs {
    /// The domain: a claim is called NAME.DOMAIN
    #[arg(long, value_name = "DOMAIN", value_parser = dns_name)]
    pub(in crate::cli) zone: String,
    /// Print the PTR records of this network instead of A and AAAA records
    #[arg(long, value_name = "NETWORK", value_parser = network)]
    pub(in crate::cli) reverse: Option<IpRange>,
    /// How long resolvers may keep a record
    #[arg(long, value_name = "SECONDS", default_value_t = 300, value_parser = value_parser!(i32).range(0..))]
    pub(in crate::cli) ttl: i32,
    /// The claims of all namespaces, as NAME.NAMESPACE.DOMAIN
    #[arg(short = 'A', long)]
    pub(in crate::cli) all_namespaces: bool,
    /// Only claims with these labels, such as dns=public
    #[arg(short = 'l', long, value_name = "LABELS")]
    pub(in crate::cli) selector: Option<String>,
}

/// A domain name in lower case, without its last dot.
pub(in crate::cli) fn dns_name(text: &str) -> Result<String, &'static str> {
    let name = text.strip_suffix('.').unwrap_or(text).to_ascii_lowercase();
    let fits = check_name(&name).is_ok() && name.split('.').all(|label| label.len() <= 63);
    fits.then_some(name)
        .ok_or("write a domain name, such as lab.example.org")
}

fn network(text: &str) -> Result<IpRange, RangeError> {
    IpRange::parse(text).map(|item| item.range)
}

//! The drivers of providers, and `import aws`.

use std::path::PathBuf;
use std::time::Duration;

use clap::{Args, Subcommand};
use reqwest::Url;

use super::ControllerArgs;
use crate::providers::url;

#[derive(Debug, Subcommand)]
pub(in crate::cli) enum ProviderDriver {
    /// Allocates, adopts, attaches and releases elastic IPs of AWS
    #[cfg(feature = "aws")]
    #[command(args_override_self = true)]
    Aws {
        #[command(flatten)]
        account: AwsArgs,
        #[command(flatten)]
        driver: ProviderArgs,
    },
    /// Hands out addresses of prefixes in Nautobot
    #[command(args_override_self = true)]
    Nautobot(RestArgs),
    /// Hands out addresses of prefixes in NetBox
    #[command(args_override_self = true)]
    Netbox(RestArgs),
}

#[derive(Debug, Args)]
pub(in crate::cli) struct ProviderArgs {
    /// Tags the reservations of this ledger: different for each ledger at one provider, and never changed
    #[arg(long, value_name = "NAME", value_parser = cluster_id)]
    pub(in crate::cli) cluster_id: String,
    /// How long the provider may take to carry a request out and show it
    #[arg(long, value_name = "DURATION", default_value = "1m", value_parser = period)]
    pub(in crate::cli) provider_delay: Duration,
    /// How often reservations are compared with the ledger, and a refused call is repeated
    #[arg(long, value_name = "DURATION", default_value = "1m", value_parser = period)]
    pub(in crate::cli) check_interval: Duration,
    /// How long a reservation with this ledger's tags must be unrecorded before it is released
    #[arg(long, value_name = "DURATION", default_value = "10m", value_parser = period)]
    pub(in crate::cli) sweep_grace: Duration,
    /// What one address costs an hour, for the metric of what idle ones cost
    #[arg(long, value_name = "AMOUNT", value_parser = price)]
    pub(in crate::cli) hourly_price: Option<f64>,
    #[command(flatten)]
    pub(in crate::cli) controller: ControllerArgs,
}

#[derive(Debug, Args)]
pub(in crate::cli) struct RestArgs {
    /// Where the IPAM is, such as `https://ipam.example.com`
    #[arg(long, value_parser = url)]
    pub(in crate::cli) url: Url,
    /// A file with its API token
    #[arg(long, value_name = "FILE")]
    pub(in crate::cli) api_token_file: PathBuf,
    #[command(flatten)]
    pub(in crate::cli) driver: ProviderArgs,
}

#[cfg(feature = "aws")]
#[derive(Debug, Args)]
pub(in crate::cli) struct AwsArgs {
    /// The region [default: $AWS_REGION, or that of the profile or the instance]
    #[arg(long, value_name = "NAME")]
    pub(in crate::cli) region: Option<String>,
    /// Where EC2 is, instead of the usual endpoint of the region
    #[arg(long, value_name = "URL", value_parser = url)]
    pub(in crate::cli) endpoint_url: Option<Url>,
}

#[cfg(feature = "aws")]
#[derive(Debug, Args)]
pub(in crate::cli) struct ImportAwsArgs {
    /// Allocation ids or IPs [default: all of the region]
    #[arg(value_name = "ADDRESS")]
    pub(in crate::cli) only: Vec<String>,
    /// The class of the addresses, which is one of the AWS driver
    #[arg(long, value_name = "NAME")]
    pub(in crate::cli) class: String,
    /// The driver's cluster id: also adopt what is tagged with it and not recorded
    #[arg(long, value_name = "NAME", value_parser = cluster_id)]
    pub(in crate::cli) cluster_id: Option<String>,
    /// Only say what would be done
    #[arg(long)]
    pub(in crate::cli) dry_run: bool,
    #[command(flatten)]
    pub(in crate::cli) account: AwsArgs,
    #[command(flatten)]
    pub(in crate::cli) cluster: super::ClusterArgs,
}

fn cluster_id(text: &str) -> Result<String, String> {
    let checked = ipledger_core::store::rules::check_namespace(text);
    checked.map(|()| text.to_owned()).map_err(|_| {
        "write up to 63 lower-case letters, digits and inner dashes, such as prod-eu".to_owned()
    })
}

fn period(text: &str) -> Result<Duration, String> {
    let allowed = Duration::from_millis(100)..=Duration::from_secs(30 * 24 * 3600);
    let period = humantime::parse_duration(text)
        .ok()
        .filter(|period| allowed.contains(period));
    period.ok_or_else(|| "write a duration from 100ms to 30d, such as 1m".to_owned())
}

fn price(text: &str) -> Result<f64, String> {
    let price = text
        .parse()
        .ok()
        .filter(|price: &f64| price.is_sign_positive() && *price < 1e9);
    price.ok_or_else(|| "write a number without a currency, such as 0.005".to_owned())
}

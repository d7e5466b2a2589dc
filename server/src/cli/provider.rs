//! `driver aws`, `driver nautobot` and `driver netbox`.

use std::sync::Arc;

use ipledger_drivers::provider::{Options, Provider};

use super::args::provider::{ProviderArgs, ProviderDriver};
use super::controller;
use super::exit::CliError;
use super::output::Terminal;
use crate::controllers::{Settings, provider_driver};
use crate::providers::ipam::{Dialect, Ipam};

pub(super) async fn run(which: ProviderDriver, terminal: &mut Terminal) -> Result<(), CliError> {
    let (provider, args) = open(which).await.map_err(CliError::Usage)?;
    let options = Options {
        cluster: args.cluster_id,
        delay: args.provider_delay,
        interval: args.check_interval,
        grace: args.sweep_grace,
    };
    let driver = provider_driver(provider, options, args.hourly_price);
    controller::run(&[driver], args.controller, Settings::default(), terminal).await
}

async fn open(which: ProviderDriver) -> Result<(Arc<dyn Provider>, ProviderArgs), String> {
    let (dialect, args) = match which {
        #[cfg(feature = "aws")]
        ProviderDriver::Aws { account, driver } => {
            let ec2 = crate::providers::ec2::Ec2::new(account.region, account.endpoint_url);
            return Ok((Arc::new(ec2.await?), driver));
        }
        ProviderDriver::Nautobot(args) => (Dialect::Nautobot, args),
        ProviderDriver::Netbox(args) => (Dialect::NetBox, args),
    };
    let ipam = Ipam::new(dialect, &args.url, args.api_token_file)?;
    Ok((Arc::new(ipam), args.driver))
}

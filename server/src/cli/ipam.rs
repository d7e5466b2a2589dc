//! `ipledger ipam`: addresses of blocks, for workloads on nodes.

use serde_json::json;

use super::args::{AssignArgs, Ipam};
use super::client::Client;
use super::exit::{CliError, Exit};
use super::output::{Terminal, to_json_line};
use super::routes;
use super::table;
use crate::ipam::{AssignRequest, Assigned, PoolReport, ReleaseRequest, Released, UsageReport};

/// Runs one of the commands.
///
/// # Errors
/// The server refuses or cannot be reached; `check` has found something.
pub(super) async fn run(
    client: &Client,
    command: Ipam,
    terminal: &mut Terminal,
) -> Result<(), CliError> {
    match command {
        Ipam::Assign(args) => assign(client, args, terminal).await,
        Ipam::Release { handle, node, ip } => {
            let request = ReleaseRequest {
                node,
                handle,
                ip,
                ..ReleaseRequest::default()
            };
            let released: Released = client.ipam("release", &request).await?;
            match released.count {
                0 => terminal.line("nothing was held"),
                count if released.ips.is_empty() => {
                    terminal.line(&format!("{count} addresses are given back"))
                }
                _ => released
                    .ips
                    .iter()
                    .try_for_each(|ip| terminal.line(&format!("{ip} is given back"))),
            }
        }
        Ipam::Show { pool, blocks } => {
            let mut report: UsageReport = client.report("usage", &[]).await?;
            if let Some(name) = &pool {
                report.pools.retain(|pool| pool.name == *name);
                report.blocks.retain(|block| block.pool == *name);
                if report.pools.is_empty() {
                    return Err(CliError::Missing(format!(
                        "there is no pool {name}; see `ipledger get ippools`"
                    )));
                }
            }
            terminal.print(&pools(report.pools))?;
            if blocks {
                terminal.line("")?;
                let rows = report.blocks.iter().map(|b| [&b.cidr, &b.node, &b.pool]);
                terminal.print(&table::plain(&["BLOCK", "NODE", "POOL"], rows))?;
            }
            Ok(())
        }
        Ipam::Check => {
            let report: UsageReport = client.report("usage", &[]).await?;
            if report.problems.is_empty() {
                terminal.line("records, blocks, pools and nodes fit together")?;
            }
            let mut all = report.problems.iter().chain(&report.notes);
            all.try_for_each(|line| terminal.line(line))?;
            match report.problems.is_empty() {
                true => Ok(()),
                false => Err(CliError::Reported(Exit::Found)),
            }
        }
        Ipam::Routes { watch: true } => routes::follow(client, terminal).await,
        Ipam::Routes { watch: false } => {
            let report: UsageReport = client.report("usage", &[]).await?;
            let mut blocks = report.blocks.iter();
            blocks.try_for_each(|block| terminal.line(&format!("{} {}", block.cidr, block.node)))
        }
    }
}

async fn assign(
    client: &Client,
    args: AssignArgs,
    terminal: &mut Terminal,
) -> Result<(), CliError> {
    let request = AssignRequest {
        node: args.node.unwrap_or_default(),
        handle: args.handle,
        ipv4: args.ipv4,
        ipv6: args.ipv6,
        ips: args.ip,
        pools: args.pool,
        attributes: args.attr.into_iter().collect(),
    };
    let assigned: Assigned = client.ipam("assign", &request).await?;
    if terminal.json {
        return terminal.print(&to_json_line(&json!(assigned)));
    }
    // They alone stand on standard output, with what `ip addr add` takes.
    for address in &assigned.addresses {
        terminal.line(&format!("{}/{}", address.ip, address.prefix_length))?;
    }
    Ok(())
}

fn pools(pools: Vec<PoolReport>) -> String {
    let columns = [
        "POOL", "CIDR", "SIZE", "USED", "COOLING", "RESERVED", "BLOCKS",
    ];
    let rows = pools.into_iter().map(|pool| {
        let counts = [pool.size, pool.used, pool.cooling, pool.reserved];
        let cells = [pool.name, pool.cidr].into_iter().chain(counts);
        cells.chain([pool.blocks.to_string()])
    });
    table::plain(&columns, rows)
}

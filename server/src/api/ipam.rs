//! `/ipam/v1/`: addresses of blocks, for whoever starts workloads on a node.

use std::collections::BTreeSet;

use axum::extract::State;
use axum::routing::{get, post};
use axum::{Extension, Json, Router};
use ipledger_core::api::{Key, Kind, NodeSpec};
use ipledger_core::blocks::{Assign, Blocks, Place, Refused, Release, Reply, Request, Usage};
use ipledger_core::gc::{Rule, survivors};
use ipledger_core::net::{AddressError, Ip, IpRange};
use ipledger_core::store::{ListOptions, ReadAt, StoreError, StoreExt};

use super::ApiState;
use super::access::Wrote;
use super::body::ObjectBody;
use super::error::{ApiError, Reason};
use super::overlap;
use super::query::Query;
use crate::access::Caller;
use crate::ipam::{
    AssignRequest, Assigned, AssignedAddress, BlockReport, LeakReport, LeaksReport, PoolReport,
    ReleaseRequest, Released, UsageReport, Workload, openapi,
};

/// So many nodes or pods are named in one sentence.
const NAMED: usize = 5;

pub(super) fn router() -> Router<ApiState> {
    Router::new()
        .route("/ipam/v1/assign", post(assign))
        .route("/ipam/v1/release", post(release))
        .route("/ipam/v1/usage", get(usage))
        .merge(leaks_router())
        .route("/ipam/v1/openapi.json", get(async || Json(openapi())))
}

/// What a collector tells.
pub(super) fn leaks_router() -> Router<ApiState> {
    Router::new().route("/ipam/v1/leaks", get(leaks))
}

fn blocks(api: &ApiState) -> Result<&Blocks, ApiError> {
    let missing = || {
        ApiError::new(
            Reason::ServiceUnavailable,
            "this server assigns no addresses of blocks",
        )
    };
    api.blocks.as_deref().ok_or_else(missing)
}

fn ip(text: &str) -> Result<Ip, ApiError> {
    Ip::parse(text).map_err(|e: AddressError| ApiError::bad_request(e.to_string()))
}

/// The node that a request is for. An agent serves its own, which need not be named, and so does a server for a host.
fn node(api: &ApiState, caller: &Caller, named: &str) -> Result<String, ApiError> {
    if let Some(own) = own_node(caller)? {
        if named.is_empty() || named == own {
            return Ok(own.to_owned());
        }
        let message = format!("{} may only ask for node {own}", caller.name());
        return Err(ApiError::forbidden(message));
    }
    match &api.node {
        Some(own) if named.is_empty() || named == own => Ok(own.clone()),
        Some(own) => Err(ApiError::bad_request(format!(
            "this agent serves node {own} alone; ask the one on node {named}"
        ))),
        None if named.is_empty() => Err(ApiError::bad_request("name the node")),
        None => Ok(named.to_owned()),
    }
}

/// The only node that the caller may ask for, if there is but one.
fn own_node(caller: &Caller) -> Result<Option<&str>, ApiError> {
    let message = format!(
        "{} may not assign or release addresses of blocks",
        caller.name()
    );
    caller.node().map_err(|()| ApiError::forbidden(message))
}

/// Some answers name everybody.
fn must_see_all(caller: &Caller) -> Result<(), ApiError> {
    match caller.sees_all() {
        true => Ok(()),
        false => Err(ApiError::forbidden(
            "this is for those who see all namespaces",
        )),
    }
}

async fn assign(
    State(api): State<ApiState>,
    caller: Caller,
    query: Query,
    body: ObjectBody,
) -> Result<(Extension<Wrote>, Json<Assigned>), ApiError> {
    own_node(&caller)?;
    query.must_be_real()?;
    let asked: AssignRequest = body.read()?;
    let node = node(&api, &caller, &asked.node)?;
    let blocks = blocks(&api)?;
    let is_open = asked.ipv4.is_none() && asked.ipv6.is_none() && asked.ips.is_empty();
    let ips: Result<Vec<Ip>, ApiError> = asked.ips.iter().map(|text| ip(text)).collect();
    let request = Assign {
        handle: asked.handle.clone(),
        counts: [
            asked.ipv4.unwrap_or(usize::from(is_open)),
            asked.ipv6.unwrap_or(0),
        ],
        ips: ips?,
        pools: asked.pools,
        attributes: asked.attributes,
    };
    let (ips, sequence, record) = match blocks.ask(&node, Request::Assign(request)).await? {
        Reply::Assigned {
            ips,
            sequence,
            record,
        } => (ips, sequence, record),
        other => return Err(unexpected(&other)),
    };
    let space = blocks.space();
    let address = |ip: &Ip| {
        // Whoever has it keeps it, also if the pool is gone.
        let place = space.place(*ip).unwrap_or(Place {
            pool: String::new(),
            prefix_length: ip.family().bits(),
            gateway: None,
            block: IpRange::from(*ip),
        });
        AssignedAddress {
            ip: ip.to_string(),
            prefix_length: place.prefix_length,
            gateway: place.gateway.map(|gateway| gateway.to_string()),
            block: place.block.to_string(),
            pool: place.pool,
        }
    };
    let wrote = wrote(&node, &asked.handle, &ips);
    let assigned = Assigned {
        node,
        handle: asked.handle,
        record,
        sequence,
        addresses: ips.iter().map(address).collect(),
    };
    Ok((wrote, Json(assigned)))
}

/// For the audit log.
fn wrote(node: &str, handle: &str, ips: &[Ip]) -> Extension<Wrote> {
    let ips: Vec<String> = ips.iter().map(Ip::to_string).collect();
    Extension(Wrote(format!("{node}/{handle} {}", ips.join(" "))))
}

async fn release(
    State(api): State<ApiState>,
    caller: Caller,
    query: Query,
    body: ObjectBody,
) -> Result<(Extension<Wrote>, Json<Released>), ApiError> {
    own_node(&caller)?;
    query.must_be_real()?;
    let mut asked: ReleaseRequest = body.read()?;
    let only = asked.ip.as_deref().map(ip).transpose()?;
    if asked.node.is_none() && asked.handle.is_none() && only.is_none() {
        return Err(ApiError::bad_request(
            "say what to release: a handle, an ip or a node",
        ));
    }
    if api.node.is_some() || own_node(&caller)?.is_some() {
        let named = asked.node.as_deref().unwrap_or_default();
        asked.node = Some(node(&api, &caller, named)?);
    }
    let blocks = blocks(&api)?;
    let (node, handle) = match (&asked.node, &asked.handle, only) {
        (Some(node), None, None) => {
            let key = Key::cluster(Kind::Node, node);
            if api
                .store
                .find::<NodeSpec>(&key, ReadAt::Latest)
                .await?
                .is_some()
            {
                let message = format!("node {node} is there; delete it first, or name a handle");
                return Err(ApiError::new(Reason::Conflict, message));
            }
            let living = survivors(&*api.store, node).await?;
            if !living.is_empty() {
                let message = format!(
                    "{} still live, whatever became of node {node}; release each by its handle if you mean it",
                    living.join(", ")
                );
                return Err(ApiError::new(Reason::Conflict, message));
            }
            return match blocks.ask(node, Request::Vacate).await? {
                Reply::Vacated { ips: count, .. } => {
                    let ips = Vec::new();
                    Ok((wrote(node, "all", &[]), Json(Released { count, ips })))
                }
                other => Err(unexpected(&other)),
            };
        }
        (Some(node), Some(handle), _) => (node.clone(), handle.clone()),
        _ => match holder(&api, &caller, &asked, only).await? {
            Some(holder) => holder,
            None => return Ok((wrote("", "", &[]), Json(Released::default()))),
        },
    };

    let stamp = match (asked.record, asked.sequence) {
        (None, None) => None,
        (Some(record), Some(sequence)) => Some((record, sequence)),
        _ => return Err(ApiError::bad_request("record and sequence go together")),
    };
    let of_whom = handle.clone();
    let request = Release {
        handle,
        ip: only,
        stamp,
    };
    match blocks.ask(&node, Request::Release(request)).await? {
        Reply::Released(ips) => {
            let released = Released {
                count: ips.len(),
                ips: ips.iter().map(Ip::to_string).collect(),
            };
            Ok((wrote(&node, &of_whom, &ips), Json(released)))
        }
        other => Err(unexpected(&other)),
    }
}

/// The node and handle that a request means which names only one of them, or an address.
async fn holder(
    api: &ApiState,
    caller: &Caller,
    asked: &ReleaseRequest,
    only: Option<Ip>,
) -> Result<Option<(String, String)>, ApiError> {
    let _turn = caller.long_answer().await?;
    let usage = Usage::read(&*api.store).await?;
    let meant = usage.held().filter(|(ip, node, handle)| {
        only.is_none_or(|only| only == *ip)
            && asked.node.as_deref().is_none_or(|wanted| wanted == *node)
            && asked
                .handle
                .as_deref()
                .is_none_or(|wanted| wanted == *handle)
    });
    let mut meant: Vec<_> = meant
        .map(|(_, node, handle)| (node.to_owned(), handle.to_owned()))
        .collect();
    meant.dedup();
    if meant.len() > 1 {
        let nodes: Vec<&str> = meant.iter().map(|(node, _)| node.as_str()).collect();
        let nodes = nodes.join(", ");
        let message = format!("several nodes have that handle: {nodes}; name one");
        return Err(ApiError::new(Reason::Conflict, message));
    }
    Ok(meant.pop())
}

async fn usage(State(api): State<ApiState>, caller: Caller) -> Result<Json<UsageReport>, ApiError> {
    // A host routes the blocks of others.
    if own_node(&caller).is_err() {
        must_see_all(&caller)?;
    }
    let _turn = caller.long_answer().await?;
    let usage = Usage::read(&*api.store).await?;
    let problems = problems(&api, &usage).await?;
    let pools = usage.of_pools().into_iter().map(|pool| PoolReport {
        name: pool.name,
        cidr: pool.cidr,
        size: pool.size.to_string(),
        used: pool.used.to_string(),
        cooling: pool.cooling.to_string(),
        reserved: pool.reserved.to_string(),
        blocks: pool.blocks,
    });
    let blocks = usage.blocks.iter().filter_map(|block| {
        Some(BlockReport {
            cidr: block.route()?,
            node: block.spec.holder.clone(),
            pool: block.spec.pool.name.clone(),
        })
    });
    // A single address is routed to the node that borrows it, before the block is to its own.
    let lent = usage.holders.iter().flat_map(|holder| {
        let blocks = holder.spec.blocks.iter();
        blocks.filter_map(|block| {
            Some(BlockReport {
                cidr: block.borrowed_route()?,
                node: holder.metadata.name.clone(),
                pool: block.pool.clone(),
            })
        })
    });
    let lent: Vec<BlockReport> = lent.collect();
    // A block of one address is where that is.
    let elsewhere: BTreeSet<&str> = lent.iter().map(|lent| lent.cidr.as_str()).collect();
    let blocks = blocks.filter(|block| !elsewhere.contains(block.cidr.as_str()));
    let blocks: Vec<BlockReport> = blocks.collect();
    Ok(Json(UsageReport {
        pools: pools.collect(),
        blocks: lent.into_iter().chain(blocks).collect(),
        problems,
        notes: silent(&api)
            .into_iter()
            .chain(strays(&api, &caller))
            .collect(),
    }))
}

/// The first few, and how many more there are.
fn some_of(all: &[String]) -> String {
    match all.split_at_checked(NAMED) {
        Some((named, others @ [_, ..])) => {
            format!("{} and {} others", named.join(", "), others.len())
        }
        _ => all.join(", "),
    }
}

/// The pods that use an address which was not assigned to them, if there are any and this server knows.
fn strays(api: &ApiState, caller: &Caller) -> Option<String> {
    let all = (api.collector)().filter(|_| caller.sees_all())?.strays();
    let shown = |(ip, pod): &(Ip, Key)| format!("{}/{} shows {ip}", pod.namespace, pod.name);
    let all: Vec<String> = all.iter().map(shown).collect();
    (!all.is_empty()).then(|| {
        format!(
            "pods show addresses that are not assigned to them: {}; unless such a pod is ending, restart it, or enter its \
             address with `ipledger ipam assign --ip`",
            some_of(&all)
        )
    })
}

/// The nodes of which nobody tells what lives there, if there are any and this server knows.
fn silent(api: &ApiState) -> Option<String> {
    let all = (api.collector)()?.silent();
    let named = some_of(&all);
    (!all.is_empty()).then(|| {
        format!(
            "nobody tells what lives on {named}: an address there comes back when it is released, or with its node; \
             `ipledger gc --node NODE --valid-file FILE` tells it"
        )
    })
}

async fn leaks(
    State(api): State<ApiState>,
    caller: Caller,
    query: Query,
) -> Result<Json<LeaksReport>, ApiError> {
    must_see_all(&caller)?;
    let collector = (api.collector)().ok_or_else(|| {
        let message =
            "this server releases no addresses now; ask the one that leads, or the collector's";
        ApiError::new(Reason::ServiceUnavailable, message)
    })?;
    let leaks = collector.leaks().into_iter().map(|leak| LeakReport {
        node: leak.node,
        handle: leak.handle,
        ips: leak.ips.iter().map(Ip::to_string).collect(),
        reason: leak.rule.explain().to_owned(),
        released_in_seconds: leak.left.map(|left| left.as_secs()),
        waits_for_list: leak.rule == Rule::NotListed,
    });
    let asked = query.text("ip").map(ip).transpose()?;
    let holder = asked.and_then(|ip| collector.holder_of(ip));
    let node = holder
        .as_ref()
        .map(|(node, _)| node.as_str())
        .or(query.text("node"));
    Ok(Json(LeaksReport {
        uptime_seconds: collector.uptime().as_secs(),
        leaks: leaks.collect(),
        kept: node.map(|node| collector.kept(node)).unwrap_or_default(),
        holder: holder.map(|(node, handle)| Workload { node, handle }),
    }))
}

async fn problems(api: &ApiState, usage: &Usage) -> Result<Vec<String>, ApiError> {
    let mut problems: Vec<String> = usage.problems().iter().map(ToString::to_string).collect();
    if !problems.is_empty() {
        // What was written between the readings of one kind and another fits together the next time.
        let again = Usage::read(&*api.store).await?.problems();
        problems.retain(|problem| again.iter().any(|other| other.to_string() == *problem));
    }
    problems.extend(overlaps(api, usage).await?);
    Ok(problems)
}

/// Pools that share addresses with an older pool, or with a class of the range driver.
async fn overlaps(api: &ApiState, usage: &Usage) -> Result<Vec<String>, StoreError> {
    let mut problems = Vec::new();
    for pool in &usage.pools {
        let mut conditions = pool.status.iter().flat_map(|status| &status.conditions);
        let unused = conditions.find(|condition| condition.reason == "Overlaps");
        problems.extend(
            unused.map(|why| format!("pool {} is not used: {}", pool.metadata.name, why.message)),
        );
    }
    let (store, all) = (&*api.store, ListOptions::default());
    let pools = overlap::Pools::read(store, None).await?;
    for class in store.list(Kind::IPAddressClass, &all).await?.items {
        let found = pools
            .against_blocks(store, &overlap::addresses(&class))
            .await?;
        let name = class.metadata.name;
        problems.extend(
            found.map(|found| {
                format!("class {name} and a pool hand out the same addresses: {found}")
            }),
        );
    }
    Ok(problems)
}

fn unexpected(reply: &Reply) -> ApiError {
    ApiError::internal(format!("the request was answered with {reply:?}"))
}

impl From<Refused> for ApiError {
    fn from(refused: Refused) -> ApiError {
        let reason = match &refused {
            Refused::Store(e) => return e.clone().into(),
            Refused::Invalid(_) => Reason::BadRequest,
            Refused::UnknownNode(_) | Refused::NoPool(_) => Reason::NotFound,
            Refused::HandleInUse { .. } | Refused::Taken { .. } | Refused::Stale { .. } => {
                Reason::Conflict
            }
            Refused::Exhausted { .. } | Refused::RecordFull(_) => Reason::InsufficientStorage,
        };
        ApiError::new(reason, refused.to_string())
    }
}

#[cfg(test)]
mod tests {
    use std::sync::Arc;

    use ipledger_core::store::MemoryStore;

    use super::*;

    #[test]
    fn an_agent_serves_its_own_node_alone() {
        let mut api = ApiState::new(Arc::new(MemoryStore::default()));
        let node = |api: &ApiState, named| node(api, &Caller::Anybody, named);
        assert_eq!(node(&api, "n2").unwrap(), "n2");
        assert!(node(&api, "").is_err());
        api.node = Some("n1".to_owned());
        assert_eq!(node(&api, "").unwrap(), "n1");
        assert_eq!(node(&api, "n1").unwrap(), "n1");
        assert!(node(&api, "n2").is_err());
    }
}

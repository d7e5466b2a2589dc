//! What `/ipam/v1/` takes and answers: the server and the command line share these types, and the OpenAPI document is
//! made from them.

use std::collections::BTreeMap;

use schemars::generate::SchemaSettings;
use schemars::{JsonSchema, Schema};
use serde::{Deserialize, Serialize};
use serde_json::{Value, json};

/// Asks for addresses of blocks: all of them or none. The same request gets the same addresses again.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase", deny_unknown_fields)]
pub struct AssignRequest {
    /// The node on which the workload runs. The agent of a node knows it without.
    #[serde(default, skip_serializing_if = "String::is_empty")]
    pub node: String,
    /// Names the workload on its node, for example by the ID of its container.
    pub handle: String,
    /// How many IPv4 addresses. One, if nothing is asked for.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub ipv4: Option<usize>,
    /// How many IPv6 addresses.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub ipv6: Option<usize>,
    /// These very addresses.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub ips: Vec<String>,
    /// Only from these pools.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub pools: Vec<String>,
    /// What the caller says about the workload, for example pod and namespace.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub attributes: BTreeMap<String, String>,
}

/// What a workload has now.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub struct Assigned {
    /// The node.
    pub node: String,
    /// The handle.
    pub handle: String,

    /// The record that the allocation is in.
    pub record: String,
    /// Its number there. Both together tell it from earlier and later ones under the handle.
    pub sequence: u64,
    /// The addresses, those first that were named.
    pub addresses: Vec<AssignedAddress>,
}

/// An address, with what a workload needs to use it.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub struct AssignedAddress {
    /// The address.
    pub ip: String,
    /// The prefix length of its network.
    pub prefix_length: u8,
    /// The router of its network, if the pool names one.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub gateway: Option<String>,
    /// Its block. The whole block is routed to the node, unless another node has lent the address.
    pub block: String,
    /// Its pool.
    pub pool: String,
}

/// Gives addresses back: those of a handle, one address, or all of a node.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase", deny_unknown_fields)]
pub struct ReleaseRequest {
    /// The node. It is looked for, if only one has that handle or address. An agent knows its own.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub node: Option<String>,
    /// The handle.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub handle: Option<String>,
    /// Only this address.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub ip: Option<String>,
    /// Only if the handle still has the allocation of this record and sequence.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub record: Option<String>,
    /// See `record`.

    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub sequence: Option<u64>,
}

/// What was given back.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub struct Released {
    /// How many addresses. Zero if nothing was held.
    pub count: usize,
    /// The addresses, unless they were all of a node.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub ips: Vec<String>,
}

/// How full the pools are, and what does not fit together.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub struct UsageReport {
    /// The pools by name.
    pub pools: Vec<PoolReport>,
    /// The blocks by range.
    pub blocks: Vec<BlockReport>,
    /// What does not fit together, in sentences.
    pub problems: Vec<String>,
    /// What is as it should be, and good to know.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub notes: Vec<String>,
}

/// The numbers of one pool, as decimal texts: an IPv6 pool has more addresses than JSON numbers can say.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub struct PoolReport {
    /// Its name.
    pub name: String,
    /// Its range.
    pub cidr: String,
    /// How many addresses it has.
    pub size: String,
    /// How many workloads hold.
    pub used: String,
    /// How many were released and may not be given out yet.
    pub cooling: String,
    /// How many are never assigned.
    pub reserved: String,
    /// How many blocks nodes have taken.
    pub blocks: usize,
}

/// A block and the node that it belongs to, which is where it is routed to.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub struct BlockReport {
    /// Its range.
    pub cidr: String,
    /// The node.
    pub node: String,
    /// Its pool.
    pub pool: String,
}

/// The addresses that no living workload has.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub struct LeaksReport {
    /// For how long the collector has looked. What was before that counts for no grace.
    pub uptime_seconds: u64,
    /// One entry for each handle.
    pub leaks: Vec<LeakReport>,
    /// With the parameter `node`: why each other handle on that node is no leak.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub kept: BTreeMap<String, String>,
    /// With the parameter `ip`: who holds that address. `kept` is then about its node.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub holder: Option<Workload>,
}

/// A workload on a node.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct Workload {
    /// The node.
    pub node: String,
    /// The handle.
    pub handle: String,
}

/// Addresses that no living workload has.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub struct LeakReport {
    /// The node.
    pub node: String,
    /// The handle.
    pub handle: String,
    /// The addresses.
    pub ips: Vec<String>,
    /// Why nobody has them.
    pub reason: String,
    /// When they are released; without it they are not.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub released_in_seconds: Option<u64>,
    /// Whether the next list of its host decides then.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub waits_for_list: bool,
}

/// Who had an address, one after the other.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub struct HistoryReport {
    /// Everybody whom the caller may know of, as far back as the ledger remembers.
    pub holders: Vec<HolderReport>,
}

/// Somebody who had an address.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub struct HolderReport {
    /// `claim NAMESPACE/NAME`, or `HANDLE on node NODE`.
    pub holder: String,
    /// Since when.
    pub from: String,
    /// Until when. Without it, the end was not seen, or has not come.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub until: Option<String>,
}

/// The OpenAPI document of these paths.
pub fn openapi() -> Value {
    let mut schemas = SchemaSettings::openapi3().into_generator();
    let operation = |summary: &str, takes: Option<Schema>, gives: Schema| {
        let answers = json!({
            "200": {"description": "Done.", "content": {"application/json": {"schema": gives}}},
            "default": {"description": "Refused: a Status, which says why. 507 if nothing is left."},
        });
        let mut operation = json!({"summary": summary, "responses": answers});
        if let Some(takes) = takes {
            operation["requestBody"] =
                json!({"required": true, "content": {"application/json": {"schema": takes}}});
        }
        operation
    };
    let takes = schemas.subschema_for::<AssignRequest>();
    let gives = schemas.subschema_for::<Assigned>();
    let assign = operation("Assign addresses to a workload.", Some(takes), gives);
    let takes = schemas.subschema_for::<ReleaseRequest>();
    let gives = schemas.subschema_for::<Released>();
    let release = operation("Give addresses back.", Some(takes), gives);
    let gives = schemas.subschema_for::<UsageReport>();
    let usage = operation(
        "How full the pools are, and what does not fit together.",
        None,
        gives,
    );
    let gives = schemas.subschema_for::<LeaksReport>();
    let mut leaks = operation("The addresses that no living workload has.", None, gives);
    leaks["parameters"] = json!([{"name": "node", "in": "query",
        "description": "Also say why the other addresses of this node stay.", "schema": {"type": "string"}},
        {"name": "ip", "in": "query", "description": "Also say who holds this address.", "schema": {"type": "string"}}]);
    let gives = schemas.subschema_for::<HistoryReport>();
    let mut history = operation("Who had an address before; not on Kubernetes.", None, gives);
    history["parameters"] = json!([{"name": "ip", "in": "query", "required": true,
        "description": "The address.", "schema": {"type": "string"}}]);
    json!({
        "openapi": "3.0.3",
        "info": {"title": "ipledger: addresses of blocks", "version": "v1"},
        "paths": {
            "/ipam/v1/assign": {"post": assign},
            "/ipam/v1/release": {"post": release},
            "/ipam/v1/usage": {"get": usage},
            "/ipam/v1/leaks": {"get": leaks},
            "/ipam/v1/history": {"get": history},
        },
        "components": {"schemas": schemas.take_definitions(true)},
    })
}

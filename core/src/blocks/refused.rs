use crate::net::{Family, Ip};
use crate::store::StoreError;

/// Why a request was not carried out. Nothing of it was done.
#[derive(Clone, Debug, PartialEq, thiserror::Error)]
pub enum Refused {
    /// The request cannot be carried out anywhere.
    #[error("{0}")]
    Invalid(String),
    /// The ledger has no such node.
    #[error(
        "there is no node {0}; create its Node object first, so that its addresses can come back when it is deleted"
    )]
    UnknownNode(String),
    /// The handle holds other addresses than the same request would have given it.
    #[error(
        "{handle} holds {} already, and asks for something else now; release it first, or use another handle",
        list(.has)
    )]
    HandleInUse {
        /// The handle.
        handle: String,
        /// What it has.
        has: Vec<Ip>,
    },
    /// Somebody else has the address.
    #[error("{ip} is taken: {by}")]
    Taken {
        /// The address.
        ip: Ip,
        /// Who has it, or why nobody may have it.
        by: String,
    },
    /// No pool has such an address for this node.
    #[error("{0}")]
    NoPool(String),
    /// Nothing is left.
    #[error("no {family} address is left for node {node}: {why}")]
    Exhausted {
        /// The family.
        family: Family,
        /// The node that asked.
        node: String,
        /// The numbers, and what to do.
        why: String,
    },
    /// The allocation that was to be released is not there any more; a later one is.
    #[error("{handle} was assigned anew since (sequence {now}); the later allocation stays")]
    Stale {
        /// The handle.
        handle: String,
        /// The sequence that it has now.
        now: u64,
    },
    /// The record of the node cannot take more.
    #[error(
        "the record of node {0} has no room for more; release addresses, wait until released ones have rested, or use shorter handles and \
         fewer attributes"
    )]
    RecordFull(String),
    /// The store did not do it, or it is not known whether it did. The same request can be made again.
    #[error(transparent)]
    Store(#[from] StoreError),
}

fn list(ips: &[Ip]) -> String {
    let texts: Vec<String> = ips.iter().map(Ip::to_string).collect();
    texts.join(", ")
}

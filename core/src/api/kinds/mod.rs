//! One file a kind, which says all there is to say about it. What the rest of the program does with
//! kinds (definitions for Kubernetes, validation, tables, paths, keys) it reads from there.
//!
//! A new kind is one module here and one line in the list below. (The list does not declare the modules: rustfmt
//! would not find them.)

mod address;
mod block;
mod claim;
mod class;
mod event;
mod history;
mod holder;
mod ipam_config;
mod lease;
mod metallb_pool;
mod namespace;
mod node;
mod pod;
mod pool;
mod reservation;
mod service;
mod user;
mod vm;

use serde_json::Value;

use super::{DecodeError, Definition, Object, Typed};
use crate::store::Revision;

/// The API group of the kinds that block allocation uses.
pub const IPAM_GROUP: &str = "ipam.local.sdn.cozystack.io";

/// Makes everything that goes from kind to kind.
macro_rules! kinds {
    ($($module:ident::$kind:ident,)+) => {
        $(pub use $module::*;)+

        /// A kind of object that a store keeps.
        ///
        /// The order of the variants is the order in which objects are listed in exports: what
        /// others refer to comes first.
        #[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
        pub enum Kind {
            $(#[doc = concat!("See [`", stringify!($kind), "`](type@", stringify!($kind), ").")] $kind,)+
        }

        impl Kind {
            /// Every kind, in order.
            pub const ALL: [Kind; [$(Kind::$kind),+].len()] = [$(Kind::$kind),+];

            /// The `kind` field on the wire, for example `IPAddressClaim`.
            pub const fn name(self) -> &'static str {
                match self { $(Kind::$kind => stringify!($kind),)+ }
            }

            pub(super) fn schema(self) -> Value {
                match self { $(Kind::$kind => $kind::schema(),)+ }
            }

            /// What the kind says about itself.
            pub const fn definition(self) -> &'static Definition {
                match self { $(Kind::$kind => $kind::DEFINITION,)+ }
            }
        }

        impl Typed {
            /// Reads a stored object as the type of its kind.
            ///
            /// # Errors
            /// As [`Resource::from_object`](super::Resource::from_object).
            pub fn decode(object: Object) -> Result<Typed, DecodeError> {
                Ok(match object.kind { $(Kind::$kind => $kind::try_from(object)?.into(),)+ })
            }

            /// Reads an object of this kind from JSON, as it is at this revision.
            ///
            /// # Errors
            /// As [`decode`](Self::decode), told less well.
            pub fn parse(kind: Kind, revision: Revision, json: &[u8]) -> serde_json::Result<Typed> {
                // One check of the whole is quicker than one of each string.
                let json = str::from_utf8(json).map_err(serde::de::Error::custom)?;
                Ok(match kind { $(Kind::$kind => {
                    let mut object: $kind = serde_json::from_str(json)?;
                    object.metadata.resource_version = Some(revision);
                    object.into()
                })+ })
            }
        }
    };
}

kinds! {
    class::IPAddressClass,
    address::IPAddress,
    claim::IPAddressClaim,
    ipam_config::IPAMConfig,
    pool::IPPool,
    reservation::IPReservation,
    block::IPBlock,
    holder::IPHolder,
    namespace::Namespace,
    node::Node,
    pod::Pod,
    vm::VirtualMachineInstance,
    metallb_pool::IPAddressPool,
    service::Service,
    lease::Lease,
    event::Event,
    user::User,
    history::IPHistory,
}

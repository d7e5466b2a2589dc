use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use crate::api::{Definition, Extra, Kind, Resource, ResourceSpec, Timestamp};

/// `User`: a person or program that a standalone server lets in. Only such a server writes and reads users; they are not
/// part of its object API, and are never exported.
pub type User = Resource<UserSpec>;

/// What a user may do, and how the user signs in.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub struct UserSpec {
    /// What the user may do.
    #[serde(default)]
    pub role: Role,
    /// The namespaces in which a viewer, editor or admin has the role; `*` for all.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub namespaces: Vec<String>,
    /// The classes that an editor may draw from; `*` for all.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub classes: Vec<String>,
    /// An editor or admin makes no claim in a namespace that has so many; 0 for no limit.
    #[serde(default)]
    pub max_claims: u32,
    /// The node of a host.
    #[serde(default, skip_serializing_if = "String::is_empty")]
    pub node: String,
    /// What an OpenID issuer calls the user, who signs in there.
    #[serde(default, skip_serializing_if = "String::is_empty")]
    pub subject: String,
    /// The user who has created this one.
    #[serde(default, skip_serializing_if = "String::is_empty")]
    pub created_by: String,
    /// SHA-256 of each token and client certificate that signs the user in, as hexadecimal text. A revoked user has none.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub credentials: Vec<String>,
    /// When they end; never without it.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(with = "Option<String>")]
    pub expires: Option<Timestamp>,
    /// Fields that this version does not know.
    #[serde(flatten)]
    pub extra: Extra,
}

/// What a user of a standalone server may do.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "lowercase")]
pub enum Role {
    /// Sees claims and Services of some namespaces, and all classes and pools; with all namespaces, everything.
    #[default]
    Viewer,
    /// The same, and writes claims and Services there.
    Editor,
    /// The same, and manages users there; with all namespaces, everything.
    Admin,
    /// Provides addresses or gives them to workloads, and writes what the kinds leave to drivers.
    Driver,
    /// Binds, and writes what the kinds leave to the binding core.
    Controller,
    /// Assigns and releases addresses of blocks on one node.
    Host,
    /// Says which nodes and pods there are. The garbage collector believes it.
    Reporter,
}

impl ResourceSpec for UserSpec {
    const KIND: Kind = Kind::User;
    const DEFINITION: Definition = Definition {
        plural: "users",
        short_name: "user",
        offered: false,
        ..Definition::OURS
    };
    type Status = Extra;
}

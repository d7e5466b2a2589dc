//! Annotations, finalizers, condition types and reasons: the words of the public contract
//! and our additions to it.

/// Claim annotation: the driver whose claim this is. Stamped by the core (claim step 6).
pub const PROVISIONER: &str = "local.sdn.cozystack.io/provisioner";
/// Class annotation: `"true"` on the class of claims that name none.
pub const DEFAULT_CLASS: &str = "ipaddressclass.local.sdn.cozystack.io/is-default-class";
/// Finalizer of the core on a claim (claim step 2).
pub const CLAIM_PROTECTION: &str = "local.sdn.cozystack.io/claim-protection";
/// Finalizer of the core on an address (address step 1).
pub const ADDRESS_PROTECTION: &str = "local.sdn.cozystack.io/address-protection";
/// Finalizer on a pool: it stays until its last block is gone.
pub const POOL_PROTECTION: &str = "ipam.local.sdn.cozystack.io/pool-protection";
/// Finalizer of the range driver on the addresses that it has made.
pub const RANGE_FINALIZER: &str = "range.drivers.local.sdn.cozystack.io/teardown";
/// Address annotation, set by an admin: `"true"` keeps a pre-bound address for its claim (rules kept-for-a-name,
/// soft-release).
pub const RESERVED: &str = "local.sdn.cozystack.io/reserved";
/// Address annotation, set by the core with a match: the uid of the claim (rule one-address-a-family).
pub const BOUND_BY_CORE: &str = "local.sdn.cozystack.io/bound-by-core";
/// Address annotation, set by the core on a surplus address: the uid of the claim (rule extras-are-parked).
pub const PARKED_FOR: &str = "local.sdn.cozystack.io/parked-for";
/// What an admin appends to the value of [`PARKED_FOR`] to let that address serve (rule extras-are-parked).
pub const SERVE_SUFFIX: &str = "/serve";
/// Address annotation: the uid of the claim that the address is taken from. Whoever removes or changes
/// the claimRef of an address that a living claim holds says so with it, in the same write.
pub const TAKE_FROM: &str = "local.sdn.cozystack.io/take-from";
/// Address annotation, set by a driver: how long the IP rests after its release, such as `1h`. It is copied from the
/// class when the address is created, so a later edit or deletion of the class changes nothing (rule cool-down).
/// It has the name of the driver that was the first to write it.
pub const REUSE_AFTER: &str = "range.drivers.local.sdn.cozystack.io/reuse-after";
/// Claim annotation, set by a driver: why it cannot serve the claim, as JSON (rule reasons-of-drivers).
pub const PROVISIONING_STATUS: &str = "local.sdn.cozystack.io/provisioning-status";

/// Condition types.
pub mod condition {
    /// Claim: whether its class could be resolved.
    pub const CLASS_RESOLVED: &str = "ClassResolved";
    /// Claim: whether it holds what it asks for. Address: whether a claim holds it, and which.
    pub const BOUND: &str = "Bound";
    /// Claim: a bound address is marked for deletion and waits for this claim.
    pub const ADDRESS_DELETING: &str = "AddressDeleting";
    /// Claim: addresses are kept aside for it, beside those that it has (rule extras-are-parked).
    pub const ADDRESS_PARKED: &str = "AddressParked";
    /// Pool: whether nodes take blocks from it.
    pub const ALLOCATABLE: &str = "Allocatable";
    /// Address: a driver sees that its traffic goes to some machine (rule used-is-not-free).
    pub const IN_USE: &str = "InUse";
    /// Address: whether name and address can be trusted.
    pub const VALID: &str = "Valid";
    /// Address: its claim is gone while a driver's phase stands (rule phases-of-drivers).
    pub const RECLAIMED: &str = "Reclaimed";
}

/// Condition reasons.
pub mod reason {
    /// The class was found.
    pub const RESOLVED: &str = "Resolved";
    /// The named class does not exist.
    pub const CLASS_NOT_FOUND: &str = "ClassNotFound";
    /// The claim names no class and none is the default.
    pub const NO_DEFAULT_CLASS: &str = "NoDefaultClass";
    /// The claim names no class and several are the default.
    pub const MULTIPLE_DEFAULT_CLASSES: &str = "MultipleDefaultClasses";
    /// All that is asked for is held.
    pub const BOUND: &str = "Bound";
    /// The stamped driver has not provided an address yet.
    pub const WAITING_FOR_PROVISIONING: &str = "WaitingForProvisioning";
    /// A Dual claim holds one of its two families.
    pub const PARTIALLY_BOUND: &str = "PartiallyBound";
    /// An address that the claim held is gone or lost.
    pub const ADDRESS_LOST: &str = "AddressLost";
    /// The claim's spec contradicts itself.
    pub const INVALID_SPEC: &str = "InvalidSpec";
    /// `spec.addressName` names no object.
    pub const ADDRESS_NOT_FOUND: &str = "AddressNotFound";
    /// `spec.addressName` names an address of another claim.
    pub const ADDRESS_IN_USE: &str = "AddressInUse";
    /// `spec.addressName` names a released address that nobody has cleared yet.
    pub const ADDRESS_RELEASED: &str = "AddressReleased";
    /// The claim names an address that an older claim waits for.
    pub const ADDRESS_WANTED: &str = "AddressWanted";
    /// The address is marked for deletion.
    pub const ADDRESS_DELETING: &str = "AddressDeleting";
    /// `spec.addressName` names an address of another class than `spec.className`.
    pub const ADDRESS_CLASS_MISMATCH: &str = "AddressClassMismatch";
    /// `spec.addressName` names an address of another family than `spec.family`.
    pub const ADDRESS_FAMILY_MISMATCH: &str = "AddressFamilyMismatch";
    /// `spec.addressName` names an address that is not (yet) fit to be bound.
    pub const ADDRESS_NOT_AVAILABLE: &str = "AddressNotAvailable";
    /// A pre-bound address waits for its claim to be created.
    pub const WAITING_FOR_CLAIM: &str = "WaitingForClaim";
    /// An object's name is not the one that its address gives.
    pub const NAME_MISMATCH: &str = "NameMismatch";
    /// `spec.address` is not an address that ipledger accepts.
    pub const INVALID_ADDRESS: &str = "InvalidAddress";
    /// The address is marked for deletion and waits for its finalizers only.
    pub const DELETING: &str = "Deleting";
    /// The claim of the address was edited and does not ask for it any more.
    pub const NOT_ASKED_FOR: &str = "NotAskedFor";
    /// The address is kept aside for its claim (rule extras-are-parked).
    pub const PARKED: &str = "Parked";
    /// `spec.inUseBy` keeps the address from every claim.
    pub const IN_USE: &str = "InUse";
    /// The claim of the address is gone.
    pub const CLAIM_GONE: &str = "ClaimGone";
    /// The class parameters do not parse (drivers).
    pub const INVALID_PARAMETERS: &str = "InvalidParameters";
    /// Every address of the class and family is taken (drivers).
    pub const POOL_EXHAUSTED: &str = "PoolExhausted";
    /// The class has no range of that family (drivers).
    pub const FAMILY_UNAVAILABLE: &str = "FamilyUnavailable";
    /// A surplus address was parked (event, rule extras-are-parked).
    pub const ADDRESS_PARKED: &str = "AddressParked";
}

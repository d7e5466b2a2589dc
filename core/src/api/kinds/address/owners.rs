//! Who may write which field, annotation and finalizer of an address.

use crate::api::names::condition::{BOUND, RECLAIMED, VALID};
use crate::api::names::{ADDRESS_PROTECTION, BOUND_BY_CORE, PARKED_FOR, RESERVED};
use crate::api::ownership::Creation::{Free, Without};
use crate::api::ownership::Part::{Annotation, Conditions, Field, Finalizer, FinalizersBut};
use crate::api::ownership::Policy;
use crate::api::ownership::Rule::{Cel, CelSays, Owned};
use crate::api::ownership::Writer::{Administrator, Core, Driver, GarbageCollector, Other};

/// What of an address belongs to whom: a driver, which is who may create addresses, creates it and owns its
/// own finalizers; the core writes the claimRef, its marks and its finalizer, and creates nothing; an
/// administrator writes static addresses, and clears what was released. An absent field is the same as its
/// default, whichever of the two a program writes.
///
/// A policy sees the address and not its claim: the claim counts as alive until the address says that it is
/// gone, and an administrator who takes the address from it names its uid. The core need not: it undoes
/// bindings of its own.
pub(super) const POLICIES: &[Policy] = &[
    Policy {
        name: "addresses",
        status: false,
        variables: &[
            (
                "addsNoOwner",
                "object.metadata.?ownerReferences.orValue([]).all(o, oldObject != null && \
                 oldObject.metadata.?ownerReferences.orValue([]).exists(was, was.uid == o.uid))",
            ),
            // Kubernetes takes away its own finalizers, and owner references to what is gone.
            (
                "isGarbageCollection",
                "oldObject != null && variables.addsNoOwner && object.spec == oldObject.spec && \
                 object.metadata.?labels.orValue({}) == oldObject.metadata.?labels.orValue({}) && \
                 object.metadata.?annotations.orValue({}) == oldObject.metadata.?annotations.orValue({}) && \
                 object.metadata.?finalizers.orValue([]).filter(f, f != 'foregroundDeletion' && f != 'orphan') == \
                 oldObject.metadata.?finalizers.orValue([]).filter(f, f != 'foregroundDeletion' && f != 'orphan')",
            ),
            (
                "holder",
                "oldObject == null || oldObject.?status.?phase.orValue('') == 'Released' || \
                 oldObject.?status.?conditions.orValue([]).exists(c, c.type == 'Reclaimed' && c.status == 'True') \
                 ? '' : oldObject.spec.?claimRef.?uid.orValue('')",
            ),
        ],
        rules: &[
            Owned(
                &[Core, Driver, Administrator, GarbageCollector],
                Without,
                &[],
                "addresses are written by drivers, the binding core and administrators alone; ask for one \
                 with an IPAddressClaim",
            ),
            Cel(
                "oldObject != null || variables.isAdministrator || (variables.isDriver && !variables.isCore)",
                "the binding core creates no addresses: drivers and administrators do",
            ),
            Owned(
                &[Core, Administrator],
                Free,
                &[
                    Field("spec.?claimRef.hasValue()", ""),
                    Field("spec.?claimRef.?namespace", "''"),
                    Field("spec.?claimRef.?name", "''"),
                    Field("spec.?claimRef.?uid", "''"),
                ],
                "spec.claimRef of an existing address is written by the binding core alone (an administrator \
                 may clear it); a driver sets it when it creates the address",
            ),
            CelSays(
                "variables.holder == '' || (variables.isCore && !variables.isAdministrator) || \
                 (object.spec.?claimRef.?namespace.orValue('') == oldObject.spec.claimRef.namespace && \
                 object.spec.?claimRef.?name.orValue('') == oldObject.spec.claimRef.name && \
                 object.spec.?claimRef.?uid.orValue('') == variables.holder && \
                 (!variables.isAdministrator || \
                 object.metadata.?annotations[?'local.sdn.cozystack.io/parked-for'].orValue('') != variables.holder || \
                 oldObject.metadata.?annotations[?'local.sdn.cozystack.io/parked-for'].orValue('') == variables.holder)) || \
                 (object.metadata.?annotations[?'local.sdn.cozystack.io/take-from'].orValue('') == variables.holder && \
                 oldObject.metadata.?annotations[?'local.sdn.cozystack.io/take-from'].orValue('') != variables.holder)",
                "'claim ' + oldObject.spec.claimRef.namespace + '/' + oldObject.spec.claimRef.name + ' holds this \
                 address, and this change would take it away; delete the claim to release it, or say that you mean \
                 it with the annotation local.sdn.cozystack.io/take-from: ' + variables.holder + ' in the same write'",
            ),
            Owned(
                &[Administrator],
                Free,
                &[
                    Field("spec.address", ""),
                    Field("spec.?inUseBy", "''"),
                    Field("spec.?className", ""),
                    Field("spec.?reclaimPolicy", "'Retain'"),
                    Field("spec.?source", ""),
                ],
                "only an administrator changes what an existing address says of itself (spec.className, \
                 spec.reclaimPolicy, spec.inUseBy)",
            ),
            Owned(
                &[Core, Administrator],
                Without,
                &[Annotation(BOUND_BY_CORE), Annotation(PARKED_FOR)],
                "the annotations local.sdn.cozystack.io/bound-by-core and local.sdn.cozystack.io/parked-for are \
                 written by the binding core alone (an administrator may let a parked address serve)",
            ),
            Owned(
                &[Core, Administrator],
                Without,
                &[Finalizer(ADDRESS_PROTECTION)],
                "the finalizer local.sdn.cozystack.io/address-protection is added and removed by the binding \
                 core alone",
            ),
            Owned(
                &[Driver, Administrator],
                Without,
                &[FinalizersBut(ADDRESS_PROTECTION)],
                "finalizers of drivers are added and removed by drivers alone",
            ),
            Owned(
                &[Administrator],
                Without,
                &[Annotation(RESERVED)],
                "the annotation local.sdn.cozystack.io/reserved is written by administrators alone; leave it as \
                 it is",
            ),
            Owned(
                &[Administrator, Other],
                Free,
                &[Field("metadata.?ownerReferences", "[]")],
                "the owners of an existing address are not changed by the core or a driver; a driver names them \
                 when it creates the address",
            ),
        ],
    },
    // Conflict and Lost are entered and left by drivers, all other phases are the core's (rule
    // phases-of-drivers). A driver may leave them for any other phase, or for none: the core then puts right
    // what it is. By the conditions of the binding the core knows what a claim was told, so that a driver may
    // not drop them either.
    Policy {
        name: "address-status",
        status: true,
        variables: &[
            ("was", "oldObject.?status.?phase.orValue('')"),
            ("will", "object.?status.?phase.orValue('')"),
        ],
        rules: &[
            Owned(
                &[Core, Driver, Administrator],
                Without,
                &[],
                "the status of an address is written by drivers and the binding core alone",
            ),
            CelSays(
                "variables.was == variables.will || variables.isAdministrator || \
                 (variables.isDriver && (variables.was in ['Conflict', 'Lost'] || variables.will in ['Conflict', 'Lost'])) || \
                 (variables.isCore && !(variables.was in ['Conflict', 'Lost']) && !(variables.will in ['Conflict', 'Lost']))",
                "'phase ' + variables.was + ' -> ' + variables.will + ': Conflict and Lost are entered and left by \
                 drivers alone, all other phases are written by the binding core alone'",
            ),
            Owned(
                &[Driver, Administrator],
                Without,
                &[Field("?status.?associatedTo", "")],
                "status.associatedTo is written by drivers alone",
            ),
            Owned(
                &[Core, Administrator],
                Without,
                &[Conditions(&[BOUND, VALID, RECLAIMED])],
                "the conditions Bound, Valid and Reclaimed are written by the binding core alone; write status \
                 with a patch, or keep the conditions that you have read",
            ),
        ],
    },
];

//! Bugs of the association with Services, which clusters have to find.

use ipledger_sim::Bug;

use super::place;

const PLANNER: &str = "drivers/src/association/planner.rs";
const INTRUDERS: &str = "drivers/src/association/intruders.rs";
const VIEW: &str = "drivers/src/association/view.rs";
const WANTED: &str = "drivers/src/association/wanted.rs";

pub const BUGS: &[Bug] = &[
    Bug {
        name: "SecondServiceServed",
        what: "a Service takes the address of another one (rule one-pin-an-address)",
        caught_by: "",
        places: &[
            place(WANTED, "", "is_among(first, held)", "true"),
            place(
                WANTED,
                "",
                "!address.is_associated() || is_among(address, held)",
                "true",
            ),
        ],
    },
    Bug {
        name: "PinUnread",
        what: "pinned without reading the address again (rule one-pin-an-address)",
        caught_by: "",
        places: &[place(PLANNER, "", "!needs.is_empty()", "false")],
    },
    Bug {
        name: "ClearedWhileAnnounced",
        what: "an address goes while its load balancer has it (rule one-pin-an-address)",
        caught_by: "",
        places: &[
            place(PLANNER, "", "!announces(address)", "true"),
            place(PLANNER, "", "other != service.key()", "false"),
        ],
    },
    Bug {
        name: "WipedIsFree",
        what: "an address whose status was wiped is given to the next Service (rule one-pin-an-address)",
        caught_by: "",
        places: &[
            place(PLANNER, "", "self.wiped(&service, facts)?", "Vec::new()"),
            place(PLANNER, "", "other != service.key()", "false"),
            place(WANTED, "", "is_unfinished(address)", "false"),
        ],
    },
    Bug {
        name: "LoadBalancerNotReleased",
        what: "a load balancer that keeps what nobody asks for is not told to let go (rule kept-under-a-workload)",
        caught_by: "",
        places: &[place(PLANNER, "", "pin.release", "None::<(&str, &str)>")],
    },
    Bug {
        name: "PredecessorsAddress",
        what: "the address of a deleted Service counts for the next one of its name (rule one-pin-an-address)",
        caught_by: "",
        places: &[place(
            WANTED,
            "",
            "workload.uid.is_empty() || workload.uid == service.metadata.uid",
            "true",
        )],
    },
    Bug {
        name: "CopyKeepsAddress",
        what: "a Service that was made from a copy keeps an address that the ledger calls free",
        caught_by: "",
        places: &[place(
            PLANNER,
            "Some(_) => written.is_some()",
            "written.is_some()",
            "false",
        )],
    },
    Bug {
        name: "ForeignKeysRemoved",
        what: "annotations of the tenant go with the pin",
        caught_by: "an annotation of the tenant",
        places: &[place(
            PLANNER,
            "",
            "annotations.remove(&written.key)",
            "{ annotations.retain(|key, _| key == super::CLAIM); annotations.remove(&written.key) }",
        )],
    },
    Bug {
        name: "IntruderUnseen",
        what: "a Service takes traffic on a held address without a claim, and nobody is told",
        caught_by: "no conflict",
        places: &[place(
            INTRUDERS,
            "",
            "Some(service) != owner.as_ref()",
            "false",
        )],
    },
    Bug {
        name: "ConflictForEver",
        what: "an address stays in conflict when the intruder is gone (rule phases-of-drivers)",
        caught_by: "stays in conflict",
        places: &[place(
            INTRUDERS,
            "",
            "status.phase == Some(AddressPhase::Conflict)",
            "false",
        )],
    },
    Bug {
        name: "ForeignClaim",
        what: "a Service gets the address of a claim of another namespace",
        caught_by: "another namespace",
        places: &[place(
            VIEW,
            "",
            "check_name(name).ok()?",
            "if let Some((namespace, name)) = name.split_once('/') { return Some(Key::claim(namespace, name)); }",
        )],
    },
];

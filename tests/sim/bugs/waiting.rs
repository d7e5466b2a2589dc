//! Bugs of who gets what: claims that wait beside free addresses, and addresses that are taken from who has them.

use ipledger_sim::Bug;

use super::place;

const ALLOT: &str = "core/src/allot/mod.rs";
const CACHE: &str = "core/src/binding/cache/mod.rs";
const HELD: &str = "core/src/binding/held.rs";

pub const BUGS: &[Bug] = &[
    Bug {
        name: "WakeUpLost",
        what: "a claim that waits does not hear of a free address",
        caught_by: "waits although",
        places: &[place(CACHE, "", "self.allotment.freed(ip, class);", "")],
    },
    Bug {
        name: "MoveUnheard",
        what: "an address stays given to a claim after it has moved to another class (claim step 7)",
        caught_by: "is not of the class",
        places: &[place(
            CACHE,
            "",
            "self.allotment.class_of(ip) != Some(&a.spec.class_name)",
            "false",
        )],
    },
    Bug {
        name: "YoungestFirst",
        what: "within a namespace, claims are served by name",
        caught_by: "",
        places: &[place(
            ALLOT,
            "age: claim.ask.age.clone(), missing",
            "claim.ask.age.clone()",
            "Default::default()",
        )],
    },
    Bug {
        name: "NoTurns",
        what: "a namespace that was served stays at the head of the line",
        caught_by: "",
        places: &[place(
            ALLOT,
            "",
            "line.served(&key.namespace, self.turn);",
            "",
        )],
    },
    Bug {
        name: "HalvesKept",
        what: "two claims with one half each keep them for ever",
        caught_by: "half of a pair",
        places: &[
            place(ALLOT, "", "can.then(|| oldest.clone())", "None"),
            // So that it comes to one half each.
            place(
                "core/src/allot/line.rs",
                "",
                "self.halves.get(&(Half::Lacked, family)).next()",
                "self.halves.get(&(Half::Lacked, family)).next_back()",
            ),
        ],
    },
    Bug {
        name: "HalfNotLent",
        what: "what a claim cannot use alone is kept from one that could",
        caught_by: "half of a pair",
        places: &[place(
            ALLOT,
            "",
            "matches!(missing.families.each(), [family] if lent(family))",
            "false",
        )],
    },
    Bug {
        name: "InUseOffered",
        what: "an address that something outside the ledger uses is given to a claim",
        caught_by: "",
        places: &[place(HELD, "", "address.spec.in_use_by.is_empty()", "true")],
    },
    Bug {
        name: "AttachedOffered",
        what: "an address that a workload uses is given to a claim",
        caught_by: "",
        places: &[place(HELD, "", "!address.is_associated()", "true")],
    },
    Bug {
        name: "ReleasedInUse",
        what: "the range driver lets an address go that a workload uses",
        caught_by: "",
        places: &[place(
            "drivers/src/kit/teardown.rs",
            "",
            "&status.associated_to",
            "&None::<ipledger_core::api::WorkloadRef>",
        )],
    },
    Bug {
        name: "UnreadableStays",
        what: "an IP whose object nobody could read stays taken after that object is gone",
        caught_by: "",
        places: &[place(
            "core/src/runtime/mirror.rs",
            "",
            "old.is_some() || was_unreadable",
            "old.is_some() || (was_unreadable && false)",
        )],
    },
    Bug {
        name: "VainKept",
        what: "what two drivers have provided for one claim is not taken back",
        caught_by: "in vain",
        places: &[place(
            "drivers/src/kit/surplus.rs",
            "None => self.delete(address).await",
            "self.delete(address).await",
            "Pass::settled()",
        )],
    },
    Bug {
        name: "StatusBelieved",
        what: "a status that contradicts itself decides what a claim has",
        caught_by: "",
        places: &[place(
            "core/src/binding/counts.rs",
            "_ => Past::Unclear, } }",
            "Past::Unclear",
            "Past::Whole",
        )],
    },
    Bug {
        name: "NamedUnheard",
        what: "nobody provides the very address that a claim names",
        caught_by: "",
        places: &[place(
            "core/src/binding/claim.rs",
            "",
            "Ip::from_object_name(name).is_some_and(fits)",
            "(Ip::from_object_name(name).is_some_and(fits) && false)",
        )],
    },
];

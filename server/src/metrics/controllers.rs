//! What the controllers that work here have done, and have to do.

use std::fmt::Write;

use ipledger_core::runtime::ControllerStats;

use super::head;

pub(super) fn series(text: &mut String, controllers: &[(&str, ControllerStats)]) {
    let mut by_controller = |name, kind, help, value: fn(&ControllerStats) -> u64| {
        head(text, name, kind, help);
        for (controller, stats) in controllers {
            let (controller, value) = (controller.replace(' ', "_"), value(stats));
            let _ = writeln!(text, "{name}{{controller=\"{controller}\"}} {value}");
        }
    };
    let name = "ipledger_controller_passes_total";
    let help = "Passes over keys that were finished";
    by_controller(name, "counter", help, |s| s.passes);
    let name = "ipledger_controller_failures_total";
    let help = "Passes that failed and are repeated";
    by_controller(name, "counter", help, |s| s.failures);
    let name = "ipledger_controller_conflicts_total";
    let help = "Passes that lost a race and are repeated";
    by_controller(name, "counter", help, |s| s.conflicts);
    let name = "ipledger_controller_resyncs_total";
    let help = "How often every key was given a pass although nothing had changed";
    by_controller(name, "counter", help, |s| s.resyncs);
    let name = "ipledger_controller_resync_found_work_total";
    let help = "Passes of a resync that wrote: a change went unnoticed";
    by_controller(name, "counter", help, |s| s.resync_found_work);
    let name = "ipledger_controller_queue_length";
    let help = "Keys that are ready for a pass";
    by_controller(name, "gauge", help, |s| s.queue_length as u64);
    let name = "ipledger_controller_idle";
    let help = "1 if nothing is to be done now";
    by_controller(name, "gauge", help, |s| u64::from(s.idle));
    let name = "ipledger_controller_synced";
    let help = "1 once every kind was listed";
    by_controller(name, "gauge", help, |s| u64::from(s.synced));
}

//! What every controller shares, whatever kinds it is about: it follows the store, queues the objects that
//! changes concern, and carries plans out.
//!
//! | question | file |
//! |---|---|
//! | what does a new controller implement? | `object_planner.rs`; `planner.rs` if it needs indexes of its own |
//! | how does it say what is to be written, and what must be read first? | `plan.rs`, `facts.rs` |
//! | in which order does a pass read, wait and write? | `planned_pass.rs`; `executor.rs` does it on a store |
//! | which objects refer to this one? | `index.rs` |
//! | which object is due, and when is it tried again? | `queue.rs`, `engine.rs` |
//! | how are changes followed? | `informer.rs`, with one watch for each kind and process |
//! | what happens when a watch breaks? | `reflector.rs` waits and tries again; `course.rs` says whether to resume or to list again |
//! | how is a stale cache made current? | `progress.rs`; `barriers.rs` lets many passes share one barrier |
//! | who runs all that? | `controller.rs`; anything that is no planner is a `reconciler.rs` |
//! | which of several servers works? | `election.rs` |

mod barriers;
mod clock;
mod controller;
mod course;
mod election;
mod engine;
mod events;
mod executor;
mod facts;
mod index;
mod informer;
mod listing;
mod metered;
mod mirror;
mod object_planner;
mod plan;
mod planned_pass;
mod planner;
mod progress;
mod queue;
mod reconciler;
mod reflector;
#[cfg(test)]
mod tests;
mod timing;

pub use barriers::Barriers;
pub use clock::Clock;
pub use controller::{Controller, ControllerError, ControllerOptions};
pub use course::{Ask, Course};
pub use election::{Election, Term};
pub use engine::{ControllerStats, Engine};
pub use events::{Event, EventKind, EventSink, LogEvents};
pub use executor::Executor;
pub use facts::{Facts, Seen};
pub use index::Index;
pub use informer::{Informer, Observer, Watches};
pub use listing::Listing;
pub use metered::{Durations, MeteredStore, StoreStats};
pub use mirror::{Change, Mirror};
pub use object_planner::{EachObject, ObjectPlanner, View};
pub use plan::{Need, Plan, Write};
pub use planned_pass::{PlannedPass, Request};
pub use planner::{Around, Moment, Planner};
pub use progress::Progress;
pub(crate) use queue::WorkQueue;
pub use reconciler::{Next, Pass, Reconciler};

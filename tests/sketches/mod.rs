//! Two controllers that are not shipped. They show what a controller has to say, and prove that the runtime
//! suits others than binding and ranges: the contract suite runs them on every store, the simulation with
//! every fault.

mod announcer;
mod collector;

pub use announcer::{ADDRESSES, Announcer, WANTED};
pub use collector::Collector;

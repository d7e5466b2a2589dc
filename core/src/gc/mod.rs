//! The garbage collector of blocks: addresses that nobody has any more who lives go back to their node, and blocks that
//! nobody needs go back to their pool.
//!
//! | question | file |
//! |---|---|
//! | who lives, and which addresses does he show? | `workloads.rs` |
//! | what if nobody writes pods? | `live_list.rs` |
//! | is this allocation a leak, and why? | `judge.rs` |
//! | since when is it one, and what is due now? | `patience.rs` |
//! | when does a block go back, also that of a deleted node? | `patience.rs` |
//! | what do the metrics say? | `tally.rs` |
//! | what is proven before anything is released, and in which order? | `collector.rs` |

mod collector;
mod judge;
mod live_list;
mod patience;
mod tally;
mod workloads;

pub use collector::{Collector, survivors};
pub use judge::Rule;
pub use live_list::LiveList;
pub use patience::Leak;
pub use tally::{Tallies, Tally};

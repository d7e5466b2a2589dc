//! The domain of ipledger: what an address, a claim and a class are, how they are bound and
//! reclaimed, and what a store must do. Nothing here performs I/O, reads a clock or draws a
//! random number; those are injected, so that every decision can be replayed.
//!
//! * [`api`]: the kinds, their fields, conditions and names.
//! * [`net`]: address, range and range-set arithmetic.
//! * [`store`]: the `Store` contract, the object rules and the in-memory store.
//! * [`allot`]: who gets which free address.
//! * [`binding`]: the pure plans that bind, maintain and reclaim.
//! * [`blocks`]: how nodes take blocks of addresses and hand them out.
//! * [`gc`]: which of those addresses nobody has any more.
//! * [`history`]: who had an address before.
//! * [`runtime`]: cache, work queue and the loop that carries plans out.
//!
//! | question | file |
//! |---|---|
//! | which fields, defaults, limits and `kubectl get` columns has a kind? | `api/kinds/`, one file each; `mod.rs` says how one is added |
//! | who may write which field? | `api/kinds/*/owners.rs`; `ipledger serve` also protects holders in `server/src/api/held.rs` |
//! | who wakes a waiting claim? | `binding/cache/mod.rs`; for ranges `drivers/src/range/ledger.rs` |
//! | which class does a claim get, and which is the default? | `binding/class.rs` |
//! | who gets a free address first? | `allot/mod.rs` |
//! | which free address is it? | `binding/cache/free.rs`; for ranges `drivers/src/range/decide.rs` |
//! | which of two addresses counts, and what makes a claim `Lost`? | `binding/counts.rs` |
//! | what becomes of an address beside the one that counts? | `binding/surplus.rs` |
//! | which finalizer is removed when? | the table in `docs/rules.md`, which names these files and the others |
//! | when does the finalizer of a claim go, and what becomes of its addresses? | `binding/reclaim.rs` |
//! | when does the finalizer of an address go? | `binding/address.rs`; that of a driver, after the cool-down: `drivers/src/kit/teardown.rs` |
//! | when does the finalizer of an address that a Service has go? | `drivers/src/association/planner.rs` |
//! | where does a cool-down end? | `drivers/src/kit/teardown.rs`; in a block `blocks/desk.rs` |
//! | how does a node get blocks and addresses? | the table in `blocks/mod.rs` |
//! | what does the collector take back, and when? | the table in `gc/mod.rs` |
//! | what if the store refuses a write for good? | `binding/cache/mod.rs`, `refused` |
//! | what is proven before an address is reclaimed? | `runtime/plan.rs`, `Need` |
//! | how is a controller added? | `runtime/object_planner.rs`, and a file and a place in the list `ALL` of `server/src/controllers.rs` |
//! | which controllers does a pod on Kubernetes run? | the list of its command in `server/src/cli/mod.rs` |

pub mod allot;
pub mod api;
pub mod binding;
pub mod blocks;
pub mod gc;
pub mod history;
pub mod net;
pub mod runtime;
pub mod store;

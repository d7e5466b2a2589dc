//! The binding core: binds claims to addresses, maintains both and reclaims.
//!
//! It decides by pure plans. A plan is a function from a *view* (an object, what is known of its neighbours, and
//! which of that was read at `Latest`) to an ordered list of writes. Every prefix of the list leaves the
//! ledger safe, so that a crash after any write is only a delay. A plan over a settled object is
//! empty.
//!
//! The parts are [`claim`] (the steps of a claim, and what to do with surplus addresses),
//! [`address`] (the steps of an address) and [`reclaim`]. The [`Binder`] keeps the views and asks for the plans.

pub mod address;
mod ask;
mod binder;
mod cache;
pub mod claim;
mod class;
mod counts;
mod held;
pub mod reclaim;
mod status;
mod surplus;
#[cfg(test)]
mod tests;
mod view;

pub use ask::ask;
pub use binder::{Binder, BinderOptions};
pub use class::{Resolution, recorded_class, resolve};
pub use held::{has_to_rest, is_given_up, is_half, is_matchable, is_unused, is_valid};
pub use view::{AddressView, ClaimView};

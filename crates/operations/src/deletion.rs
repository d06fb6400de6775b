//! Removes data: the [`erasure`] of users (with `erased_names` and `traces`), the [`retention`] of messages,
//! and deleted `rooms` with their `purge`.

mod erased_names;
pub mod erasure;
pub(crate) mod purge;
pub mod retention;
mod rooms;
mod traces;

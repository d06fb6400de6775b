//! Removes data: the [`erasure`] of users (with `erased_names`), the [`retention`] of messages, and deleted `rooms`.

mod erased_names;
pub mod erasure;
pub mod retention;
mod rooms;

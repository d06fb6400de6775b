//! The presence of all users, replicated to every node. Each node publishes its own users and keeps a copy of everyone
//! else's.
//!
//! This module has no gossip, sockets or clock. The cluster's event loop owns those, and drives two state machines:
//!
//! ```text
//!   user actors ── change ──▶ PresencePublisher ── flush ──▶ values p/000…p/063, p/head ──▶ gossip
//!                               │ ▲                                                           │
//!                         pages │ │ request     (over links)                 values of other nodes
//!                               ▼ │                                                           ▼
//!                          other nodes ◀── SendRequest ── Directory ◀── alive, update, lost, left
//!                                                             │
//!   presence actor ◀── StatusChanged, WentOffline ────────────┘
//! ```
//!
//! Twice per gossip interval, call [`PresencePublisher::flush`], write its values to gossip, and pass the flush to
//! [`Directory::flushed`]. Call [`Directory::poll`] after each event, and at the time that the last poll returned.
//!
//! * Users have no heartbeats of their own. They are online as long as the node that published them is alive.
//! * Each user has one home node, and therefore one record. While the home moves, there can be two. The newer record
//!   wins, by the clocks of the nodes that wrote them. If both are equally new, the more noticeable status wins: do not
//!   disturb, online, away, invisible. When one record is removed, the other applies. A wrong clock can therefore show
//!   a wrong status only while a user moves.
//! * Times of records are in milliseconds since 1970. `now` is in milliseconds of a monotonic clock, which
//!   [`Directory::set_wall_clock`] relates to them.
//!
//! In reading order: `record` (a user's status in 24 bytes), `wire` (formats and their limits), [`PresencePublisher`],
//! `table` (the users of all nodes), `replica` (how much of one node's users is known), [`Directory`].

mod changes;
#[cfg(test)]
mod compatibility;
mod directory;
mod publisher;
mod record;
mod replica;
#[cfg(test)]
mod simulation;
mod table;
mod wire;

pub use directory::{Directory, DirectoryOutput, DirectoryPoll, SyncCounters};
pub use publisher::{HEAD_KEY, PresenceFlush, PresencePublisher, SLOTS, SnapshotPages};
pub use wire::{MAX_PAGE_BYTES, PresenceDecodeError};

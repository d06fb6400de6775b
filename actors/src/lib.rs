//! Rooms, users and their sessions as actors. Runs without sockets, database or cluster: [`environment`] and [`peers`] say
//! what it needs of them.
//!
//! A message passes through the modules in this order:
//!
//! * [`session`]: what a connection is to the actors: an [`Outbox`] to push to, and notices that only it can act on;
//! * [`rooms`]: the handle to all rooms, on whichever node they are;
//! * `room`: the actor of one room, which orders its messages and makes them durable;
//! * `audience`: the sessions of this node that receive a room; encodes each group once and pushes it to every outbox.
//!
//! Beside that way:
//!
//! * `flush_scheduler`: coalesces writes while tasks wait for a processor;
//! * [`changed_rooms`]: which rooms have changed, for work in the background; [`committed`]: their messages, for notifications;
//! * `messages`: what these actors send each other; [`streamed`]: the same for messages that are still being written;
//! * [`imported`]: what an import asks a room to append;
//! * [`users`]: the handle to all connected users; their status, their read marks and who watches them;
//! * `remote`: rooms and users on other nodes; `inbound` handles the messages that come from there;
//! * `start`: starts and stops all of it.
//!
//! ```text
//!   root ─┬─ rooms ───── room …        orders, appends, admits; one owner for each room
//!         ├─ audiences ─ audience …    encodes once, pushes to each outbox
//!         ├─ users ───── user …        sessions and status; ends after 30 idle seconds, a small record stays
//!         ├─ presence                  who watches whom
//!         └─ unread                    heads of rooms that are not open, once a second
//! ```
//!
//! Actors cast messages and never wait for an answer. Each message carries the trace context of what caused it.
//! Modules import each other in one direction only, which `node/tests/repository/modules.rs` checks.

mod admission;
mod audience;
mod backend_cache;
#[cfg(feature = "bench")]
pub mod bench;
mod bot_owners;
pub mod changed_rooms;
mod children;
pub mod committed;
pub mod counters;
pub mod environment;
mod flush_scheduler;
#[cfg(fuzzing)]
pub mod fuzzing;
pub mod imported;
mod inbound;
mod local_sessions;
pub mod message_hooks;
mod messages;
pub mod peers;
mod recent;
mod remote;
mod room;
mod room_counts;
mod room_summary;
pub mod rooms;
pub mod session;
mod start;
pub mod streamed;
#[cfg(test)]
mod test_support;
#[cfg(test)]
mod tests;
mod ticks;
pub mod users;

pub use changed_rooms::ChangedRooms;
pub use environment::{Clock, Environment, Now, SecureRandom};
pub use flush_scheduler::{FlushScheduler, PausedSocket};
pub use inbound::Inbound;
pub use peers::{ClusterHandler, PeerId, Peers};
pub use recent::recent_entries_bytes;
pub use remote::{
    feeds::FeedVersions,
    servers::{ServerReporter, Servers},
};
pub use rooms::Rooms;
pub use session::{FrameEncoder, Notice, Outbox, Session};
pub use start::Actors;
use store::records::groups;
pub use users::Users;

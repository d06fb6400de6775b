//! The Rust SDK of Rookery: for bots, integrations and clients. It knows the protocol and nothing of the server.
//!
//! Begin with [`Client`] and its example; accounts, rooms and everything else that is not live are requests of [`Rest`].
//! It can also record what it received, and check the records of many clients against the log.
//!
//! In reading order:
//!
//! * [`rest`] and [`net`]: requests and WebSockets, plain or over TLS;
//! * [`sign_in`]: second factors and device codes; `credentials`: the tokens of a sign-in; [`session_file`]: the same for several processes;
//! * [`client`]: the handle: open rooms, send, read entries; [`builder`]: sets it up;
//! * [`events`]: what happens to a client; [`error`]: why a wait fails;
//! * [`bot`]: answers each message of a room exactly once;
//! * [`encryption`](mod@crate::encryption): keys, and what a client does in encrypted rooms;
//! * `driver`: the task behind it, which connects and reconnects after a `backoff`;
//! * `state`: the client's decisions, without socket or clock: frames in, frames out; `pacer`: keeps to the server's rates;
//! * [`send_queue`]: unanswered messages of one room: window, resend, renumbering; `inbox`: entries that are not read yet;
//! * [`pending`]: messages that are not stored yet; `queue_file`: keeps them over a restart;
//! * [`timeline`]: the loaded part of a room's log; [`messages`]: the same as people see it;
//! * [`streamed`]: reads and writes messages that grow;
//! * [`files`]: uploads and downloads the files of messages;
//! * [`record`]: what a client sent, was answered and received; [`observe`]: the same as it happens;
//! * [`check`]: compares records with the log.
//!
//! ```text
//!   Client ──send, open──▶ state ◀── frames ── driver ◀──▶ one WebSocket
//!                            │
//!                            ▼
//!                          Record ──┐
//!   another client's Record ────────┼──▶ check ──▶ violations
//!   the room's log ─────────────────┘
//! ```

mod backoff;
pub mod bot;
pub mod builder;
pub mod check;
pub mod client;
mod credentials;
mod driver;
pub mod encryption;
pub mod error;
pub mod events;
pub mod files;
mod inbox;
pub mod messages;
pub mod net;
pub mod observe;
mod pacer;
pub mod pending;
mod queue_file;
pub mod record;
pub mod rest;
pub mod send_queue;
pub mod session_file;
mod shared;
pub mod sign_in;
mod state;
pub mod streamed;
pub mod timeline;

pub use bot::{Bot, BotAnswer, BotMessage};
pub use builder::ClientBuilder;
pub use client::{Client, Position, Settings};
pub use encryption::Encryption;
pub use error::WaitError;
pub use events::{Event, Events};
/// Frames, entries and ids, as this client sends and receives them.
pub use protocol;
pub use record::Record;
pub use rest::Rest;
pub use session_file::SessionFile;

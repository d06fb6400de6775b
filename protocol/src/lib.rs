//! The protocol between clients and servers of Rookery, as types: no sockets, no clocks, no storage. `docs/reference/protocol.md` explains
//! the rules that a client has to follow.
//!
//! In reading order:
//!
//! * [`ids`]: rooms, users, devices, writers;
//! * [`entry`]: entries of a room's log; [`moderation`]: those that only administrators cause; [`mentions`]: whom a message mentions;
//!   [`threads`]: replies beside the room; [`files`]: files in messages; [`markup`]: what their text means;
//!   [`current`]: messages after their edits; [`cards`]: structured messages of bots; [`encryption`]: sealed messages;
//! * [`timeline`]: pages of messages with their edits, reactions and threads; [`streamed`]: messages that are still being written;
//! * [`imported`]: entries that an import has added;
//! * [`client`] and [`server`]: the frames, one enum for each direction; [`view`]: those of a client that lets the server keep its
//!   state;
//! * [`error`] and [`close`]: why a request is refused, and why a connection ends;
//! * [`codec`]: encodes frames as JSON or MessagePack, and decodes them; [`input`]: the rules for reading them;
//! * [`limits`]: all limits that a client can reach.
//!
//! Versions can mix: unknown fields are ignored, and an unknown frame is answered with `unsupported`. Each frame has an example in
//! `protocol/fixtures/`, which the tests of this crate and of the TypeScript SDK read.
//!
//! ```
//! use rookery_protocol::{Body, ClientFrame, Encoding, Kind, RoomId, WriterId, client::Send};
//!
//! let frame = ClientFrame::Send(Send {
//!     room: RoomId::from_u128(1),
//!     writer: WriterId::from_u128(2), // a random number in a real client
//!     n: 1,
//!     kind: Kind::Message,
//!     target: None,
//!     body: Body::text("Hello").unwrap(),
//!     traceparent: None,
//!     seen: None,
//!     is_keyed: false,
//! });
//! let text = String::from_utf8(Encoding::Json.encode_client(&frame)).unwrap();
//! assert!(text.starts_with(r#"{"type":"send","room":"00000000000000000000000000000001""#));
//! ```

pub mod cards;
pub mod client;
pub mod close;
pub mod codec;
pub mod current;
pub mod encryption;
pub mod entry;
pub mod error;
pub mod files;
pub mod ids;
pub mod imported;
pub mod input;
pub mod limits;
pub mod markup;
pub mod mentions;
pub mod moderation;
pub mod server;
pub mod streamed;
pub mod threads;
pub mod timeline;
pub mod unread;
mod value;
pub mod view;

pub use client::ClientFrame;
pub use close::CloseCode;
pub use codec::{DecodeError, Encoding};
pub use entry::{Body, Entry, Kind};
pub use error::ErrorCode;
pub use ids::{
    DeviceId, FileId, Incarnation, InviteId, LeaseId, RoomId, SessionId, StreamedId, UserId, WriterId,
};
pub use server::ServerFrame;

/// Version of the protocol, as in `welcome`. It rises when old clients would misunderstand a frame.
pub const PROTOCOL_VERSION: u32 = 1;

/// Sequence number of an entry in its room. The first entry is 1; as a position, 0 is the beginning of the log. Below 2^53.
pub type Seq = u64;

/// Milliseconds since the Unix epoch, by the server's clock.
pub type Millis = u64;

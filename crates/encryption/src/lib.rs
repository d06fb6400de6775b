//! End-to-end encryption of Rookery's rooms. Clients use it through their SDK: natively, or as WebAssembly. The server uses only
//! [`server`] and [`api`]. `docs/operate/encryption.md` says what it protects against.
//!
//! ```text
//! recovery code ─signs─▶ person's key ─signs─▶ device's keys ─are a member of─▶ MLS group of a room
//!       │                                           │                                │ exports, for each epoch
//!       └────────open────▶ key box ◀─────open───────┘                                ▼
//!                             └─opens─▶ backup of a room ─────────has─────────▶ room key ─opens─▶ messages,
//!                                                                                                 the room key before
//! ```
//!
//! In reading order:
//!
//! | part | modules |
//! |---|---|
//! | what callers see | [`Device`], [`Host`], `status`, [`api`] |
//! | a person | `recovery_code`, `identity`, `key_box`, `contacts` |
//! | a room's group | `roster`, `public_group`, `group`, `known_group`, `removals`, [`server`] |
//! | its history | `room_key`, `keyring`, `message`, `attachments` |
//! | libraries | `bytes`, `crypto`, `provider` |

pub mod api;
mod attachments;
mod bytes;
mod contacts;
mod crypto;
mod device;
mod error;
mod group;
mod host;
mod identity;
mod key_box;
mod keyring;
mod known_group;
mod message;
mod provider;
mod public_group;
mod recovery_code;
mod removals;
mod room_key;
mod roster;
pub mod server;
mod status;

pub use device::Device;
pub use error::Error;
pub use host::{Host, Request};
pub use status::{
    Access, AccountStatus, Draft, Evidence, Opened, PersonStatus, RoomStatus, SignOutProgress, Standing,
};

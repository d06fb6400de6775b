//! Persistent storage: what is stored, and the guarantees of each write. No actors, no sockets.
//!
//! In reading order:
//!
//! * [`records`]: rows, rooms and members as plain values;
//! * [`traits`]: what a database has to provide;
//! * [`rules`]: the rules of the chat on top of these traits, by subject;
//! * [`drivers`]: SQLite, ScyllaDB and memory, which implement the traits.
//!
//! ```text
//!   room actor ──▶ rules::owner ──▶ traits::log ◀── rules::reading ◀── history, catch-up
//!                                        ▲
//!                         drivers: sqlite · scylla · memory
//! ```

mod backoff;
pub mod drivers;
mod error;
mod keyed_lock;
pub mod records;
pub mod rules;
pub mod traits;

pub use error::StoreError;
pub use keyed_lock::KeyedLock;
pub use rules::people::fold::fold;
pub use traits::{
    accounts::Accounts, audit::Audit, documents::Documents, emails::Emails, files::Files,
    inventory::Inventory, log::RoomLog, log_index::LogIndex, marks::Marks, members::Members,
    notifications::Notifications, people::People, preferences::Preferences, threads::Threads,
    updates::Updates,
};

/// Everything that a server needs to store.
pub trait Store:
    RoomLog
    + LogIndex
    + Members
    + Accounts
    + Emails
    + People
    + Preferences
    + Documents
    + Threads
    + Files
    + Marks
    + Notifications
    + Audit
    + Inventory
    + Updates
{
}

impl<T> Store for T where
    T: RoomLog
        + LogIndex
        + Members
        + Accounts
        + Emails
        + People
        + Preferences
        + Documents
        + Threads
        + Files
        + Marks
        + Notifications
        + Audit
        + Inventory
        + Updates
{
}

/// One page of a list. Every listing limits its page size to `1 ..= 1000` items.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Listing<T> {
    /// The items in the list's order.
    pub items: Vec<T>,
    /// The cursor of the next page; `None` on the last one. Only the store that created it can read it. At most 256
    /// bytes of text.
    pub next: Option<String>,
}

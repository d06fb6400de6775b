//! Persistent storage: what is stored, and the guarantees of each write. No actors, no sockets.
//!
//! In reading order:
//!
//! * `records`: rows, rooms and members as plain values;
//! * [`log`]: a room's log as rows in buckets, and the conditional writes that a database must support;
//! * [`owner`]: the single-writer protocol on top: claim, recover, append, retry after unknown outcomes, roll over;
//! * [`retention`]: removes old buckets;
//! * [`erasure`]: removes the content of a user's messages; [`purge`]: that of a deleted room;
//! * [`members`]: rooms and their members, derived from the log;
//! * [`openings`]: how far back a room can be read; [`pins`]: its pinned messages;
//! * [`records::groups`], [`group_names`]: group conversations; [`strangers`]: who knows whom, and limits for the others;
//! * [`reader`]: what a user may read; [`history`]: pages of a log, without [`deleted`] content;
//! * [`readable`]: whether a user may read an entry, and messages as they are now, by way of the [`log_index`];
//! * [`timeline`]: pages of messages with their edits, reactions and threads; [`streamed`]: checkpoints of unfinished messages;
//! * [`paging`]: pages of what somebody may see;
//! * [`accounts`], [`emails`]: accounts and sign-ins; confirmed e-mail addresses, and links in mails;
//! * [`account_policy`]: what an account may do in each state; `account_columns`: how that state is stored;
//! * [`restores`]: the login sessions from before a restore; [`updates`]: finalisation, and conversions of old data;
//! * [`marks`], [`audit`]: read marks and last-seen times; the audit log;
//! * [`people`]: status texts, and reports of messages; [`evidence`]: the files of reports;
//! * [`read_state`]: which messages are unread; [`unread`]: how many; [`preferences`]: what clients keep for a user;
//! * [`log_summary`]: what a server keeps of a log to count unread messages without the database;
//! * [`threads`]: replies beside a room; [`inbox`]: mentions, replies and reactions for a user;
//! * [`files`]: files and pictures;
//! * [`notifications`]: what users want to be notified of, and where; [`notify`]: which messages notify;
//! * [`bots`], [`integrations`]: bots, webhooks, commands and previews, which are stored as [`documents`];
//! * [`kinds`]: who owns each kind of document; [`ownership`]: deletes documents with their owner;
//! * [`encryption`]: the newest commit of an encrypted room, and where its documents are;
//! * `search`: how people find rooms and each other, with [`fold()`], which makes texts comparable;
//! * [`copy`]: copies everything from one store to another, with the [`inventory`] of whole tables;
//! * [`backends`]: the users and rooms of other products; [`feed`]: the journal of their rooms;
//! * [`folder`]: the data folder and its lock; [`metrics`]: response times and errors;
//! * [`memory`], [`sqlite`] and [`scylla`]: the implementations. All pass the suite in `tests/contract`.
//!
//! ```text
//!   room actor ──▶ owner ──▶ RoomLog ◀── reader ◀── history, catch-up
//!                               ▲
//!                     sqlite · scylla · memory
//! ```

mod account_columns;
pub mod account_policy;
pub mod accounts;
pub mod audit;
pub mod backends;
mod backoff;
pub mod bots;
pub mod copy;
pub mod deleted;
pub mod documents;
pub mod emails;
pub mod encryption;
mod enum_names;
pub mod erasure;
mod error;
pub mod evidence;
pub mod feed;
pub mod files;
mod fold;
pub mod folder;
pub mod group_names;
pub mod history;
pub mod inbox;
pub mod integrations;
pub mod inventory;
pub mod kinds;
mod listing;
pub mod log;
pub mod log_index;
pub mod log_summary;
pub mod marks;
pub mod members;
pub mod memory;
pub mod metrics;
pub mod notifications;
pub mod notify;
pub mod openings;
pub mod overview;
pub mod owner;
pub mod ownership;
pub mod paging;
pub mod people;
pub mod pins;
pub mod preferences;
pub mod purge;
pub mod read_state;
pub mod readable;
pub mod reader;
pub mod receipts;
pub mod records;
pub mod restores;
pub mod retention;
pub mod scylla;
mod search;
pub mod shown_files;
pub mod sqlite;
pub mod staff;
pub mod strangers;
pub mod streamed;
pub mod thread_readers;
pub mod threads;
pub mod timeline;
pub mod unread;
pub mod updates;

pub use accounts::Accounts;
pub use audit::Audit;
pub use documents::Documents;
pub use emails::Emails;
pub use error::StoreError;
pub use files::Files;
pub use fold::fold;
pub use inventory::Inventory;
pub use log::RoomLog;
pub use log_index::LogIndex;
pub use marks::Marks;
pub use members::Members;
pub use notifications::Notifications;
pub use people::People;
pub use preferences::Preferences;
pub use threads::Threads;
pub use updates::Updates;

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

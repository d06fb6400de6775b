//! What a database has to provide: the traits that make up a [`Store`](crate::Store), with their records and guarantees.
//!
//! * [`log`]: a room's log as rows in buckets, and its conditional writes; [`log_index`]: finds edits and messages in it;
//! * [`members`]: rooms and their members, derived from the log; [`threads`]: replies beside a room;
//! * [`accounts`], [`emails`]: accounts and sign-ins; confirmed e-mail addresses, and links in mails;
//! * [`marks`], [`audit`]: read marks and last-seen times; the audit log;
//! * [`people`]: status texts, and reports of messages; [`preferences`]: what clients keep for a user;
//! * [`files`]: files and pictures; [`notifications`]: what users want to be notified of, and where;
//! * [`documents`]: JSON records, which need no table of their own; [`kinds`]: who owns each kind of them;
//! * [`inventory`]: whole tables; [`updates`]: finalisation, and conversions of old data;
//! * `listing`, [`paging`]: pages of a list, and of what somebody may see; `enum_names`: how enums are stored.

pub mod accounts;
pub mod audit;
pub mod documents;
pub mod emails;
pub(crate) mod enum_names;
pub mod files;
pub mod inventory;
pub mod kinds;
pub(crate) mod listing;
pub mod log;
pub mod log_index;
pub mod marks;
pub mod members;
pub mod notifications;
pub mod paging;
pub mod people;
pub mod preferences;
pub mod threads;
pub mod updates;

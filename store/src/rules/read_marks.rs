//! What follows from the read marks of users.
//!
//! * [`read_state`]: which messages are unread; [`unread`]: how many;
//! * [`exclusions`]: which of them don't count for one user;
//! * [`item_states`]: inbox items that are new or done whatever the mark says;
//! * [`log_summary`]: what a server keeps of a log to count them without the database;
//! * [`receipts`]: who sees whose read marks.

pub mod exclusions;
pub mod item_states;
pub mod log_summary;
pub mod read_state;
pub mod receipts;
pub mod unread;

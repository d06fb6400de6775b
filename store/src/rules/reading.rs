//! What a user may read of a room, and its messages as they are now.
//!
//! * [`reader`]: the part of the log that a user may read; [`openings`]: how far back that goes; `all_members`: reads a room's members;
//! * [`history`]: pages of a log, without [`deleted`] content;
//! * [`readable`]: single entries and messages; [`timeline`]: pages of messages with their edits, reactions and threads;
//! * [`overview`]: a room in a list of rooms; [`pins`]: its pinned messages;
//! * [`thread_readers`]: the replies and followers of a thread; [`shown_files`]: whether anything shows a file.

mod all_members;
pub mod deleted;
pub mod history;
pub mod openings;
pub mod overview;
pub mod pins;
pub mod readable;
pub mod reader;
pub mod shown_files;
pub mod thread_readers;
pub mod timeline;

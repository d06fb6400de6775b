//! The two exceptions to the rule that whoever joins a room, or writes in it, has read everything before.

use serde_json::Value;

use crate::{Body, Kind, Seq, imported::original_time, threads::ThreadReply};

/// The field of a message that is `false` if its author's read mark stays, as for an automatic reply.
pub const MARK_READ: &str = "mark_read";

/// The field of a `membership` entry that is `true` if earlier messages are unread for the new member.
pub const UNREAD: &str = "unread";

/// Whether an entry moves the read mark of its author. An imported one does not.
pub fn marks_read(kind: &Kind, target: Option<Seq>, body: Option<&Body>) -> bool {
    ThreadReply::is_room_message(kind, target, body)
        && !body.is_some_and(keeps_read_mark)
        && body.and_then(original_time).is_none()
}

/// Whether the body of a message says that its author has read nothing by writing it, in its room or its thread.
pub fn keeps_read_mark(body: &Body) -> bool {
    flag(body, MARK_READ) == Some(false)
}

/// Whether the body of a `membership` entry has [`UNREAD`].
pub fn joins_with_unread(body: &Body) -> bool {
    flag(body, UNREAD) == Some(true)
}

fn flag(body: &Body, name: &str) -> Option<bool> {
    // Most bodies have no such field, and need not be parsed.
    body.as_json().contains(name).then(|| body.parse::<Value>().ok())??[name].as_bool()
}

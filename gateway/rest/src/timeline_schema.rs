//! Copies of [`protocol::timeline`]'s types for the OpenAPI document. A test compares the fields.
#![expect(dead_code, reason = "these types are only described")]

use utoipa::ToSchema;

use crate::{
    schema::{Entry, EntryBody},
    views::Profile,
};

/// A page of messages as they are now. It may be shorter than `limit` although there are more.
#[derive(ToSchema)]
pub(crate) struct Timeline {
    /// The room's id.
    room: String,
    /// Changes when the sequence numbers of a room start anew.
    incarnation: u64,
    /// The page reflects the log up to this entry. Open the room's stream after it.
    head: u64,
    /// The sequence number of the oldest entry that you may read.
    first: u64,
    /// `before` of the previous page; null if there is none.
    #[schema(required)]
    older: Option<u64>,
    /// `after` of the next page; null if there is none.
    #[schema(required)]
    newer: Option<u64>,
    /// Oldest first.
    items: Vec<TimelineItem>,
    /// The messages that replies in the page refer to, unless they are in the page or hidden from you.
    quoted: Vec<TimelineItem>,
    /// In a thread: its first message.
    #[schema(nullable = false)]
    root: Option<TimelineItem>,
    /// In a thread: whether you follow it.
    following: Option<bool>,
    /// In a thread: the last reply that you have read; 0 if none.
    read_seq: Option<u64>,
    /// With `counts`: the joins and leaves that are not among the items, oldest first.
    runs: Option<Vec<MemberRun>>,
    /// With `participants`: who has replied in the threads of the items.
    participants: Option<Vec<ThreadParticipants>>,
    /// The authors and participants, the users whom events are about, and the first three users of each reaction.
    users: Vec<Profile>,
}

/// A message as it is now, or an event. Fields without content are absent.
#[derive(ToSchema)]
pub(crate) struct TimelineItem {
    /// The sequence number in the room.
    seq: u64,
    /// When it was sent, in milliseconds since 1970.
    at: u64,
    /// The id of the user who sent or caused it.
    from: String,
    /// `message` or `reply`; with `events`, also the kinds that the server creates.
    kind: String,
    /// The entry that it replies to.
    target: Option<u64>,
    /// The content after the newest edit.
    #[schema(nullable = false)]
    body: Option<EntryBody>,
    /// Why the content is missing: `deleted` or `erased`.
    masked: Option<String>,
    /// The `writer` that it was sent with. Only its sender sees it.
    writer: Option<String>,
    /// The `n` that it was sent with. Only its sender sees it.
    n: Option<u64>,
    /// When it was edited last, in milliseconds since 1970.
    edited_at: Option<u64>,
    /// The sequence number of that edit.
    edit_seq: Option<u64>,
    /// If it is edited: its body as it was sent, without `text`, `files` and `cards`.
    #[schema(nullable = false)]
    original: Option<EntryBody>,
    /// Its reactions, the oldest first.
    reactions: Option<Vec<Reaction>>,
    /// Whether older reactions are missing, because those of the page exceed 8 MiB.
    reactions_truncated: Option<bool>,
    /// The thread that begins with it.
    #[schema(nullable = false)]
    thread: Option<ThreadSummary>,
    /// Whether it is a thread reply that the room does not show.
    thread_only: Option<bool>,
    /// In an encrypted room: its newest edit and its reactions, for the client to decrypt and apply in order.
    changes: Option<Vec<Entry>>,
}

/// The users who have reacted to a message with one emoji.
#[derive(ToSchema)]
pub(crate) struct Reaction {
    /// The emoji, as the first of the users has written it.
    emoji: String,
    /// The number of users.
    count: u64,
    /// Whether you are among them.
    mine: bool,
    /// In the order of their entries. All of them, except with `counts` or `reactors`.
    users: Vec<Reactor>,
}

/// One user's reaction.
#[derive(ToSchema)]
pub(crate) struct Reactor {
    /// The user's id.
    user: String,
    /// The user's newest entry with this emoji.
    seq: u64,
    /// The emoji, as this user has written it.
    emoji: String,
}

/// Consecutive joins and leaves.
#[derive(ToSchema)]
pub(crate) struct MemberRun {
    /// The first entry.
    seq: u64,
    /// The last entry. No item of the page is between the two.
    last_seq: u64,
    /// The time of the first entry, in milliseconds since 1970.
    at: u64,
    /// The number of joins.
    joined: u64,
    /// The number of leaves.
    left: u64,
    /// Whether an import has added them.
    imported: Option<bool>,
}

/// The undeleted replies in a thread.
#[derive(ToSchema)]
pub(crate) struct ThreadSummary {
    /// The number of replies.
    replies: u64,
    /// The newest reply.
    last_seq: u64,
    /// When that reply was sent, in milliseconds since 1970.
    last_at: u64,
}

/// Who takes part in a thread.
#[derive(ToSchema)]
pub(crate) struct ThreadParticipants {
    /// The first message of the thread.
    root: u64,
    /// The ids of up to 5 authors of its newest 10 undeleted replies, the newest first.
    users: Vec<String>,
}

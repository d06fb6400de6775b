//! The updates of the derived tables that follow from rows of a log.

use protocol::{
    Body, FileId, InviteId, Kind, Millis, Seq, UserId,
    entry::{HistoryAccess, RoomChange, Visibility},
    files::files_of,
    mentions::Mentions,
    unread::keeps_read_mark,
};

use super::{
    inbox::InboxUpdate,
    rooms::{MemberRecord, RoomRecord},
    rows::{AuthorMark, DeletionRecord, Row, WriterMark},
};

/// Updates of the derived tables that follow from an append. All are idempotent upserts, ordered by sequence number.
#[derive(Debug, Clone, Default, PartialEq)]
pub struct DerivedUpdates {
    /// The room, if it changed. Always set together with `members`, for the new `applied_seq`.
    pub room: Option<RoomRecord>,
    /// Changed memberships.
    pub members: Vec<MemberRecord>,
    /// Entries deleted by later ones.
    pub deletions: Vec<DeletionRecord>,
    /// Users whom messages mention.
    pub mentions: Vec<Mention>,
    /// Entries for the inboxes of users.
    pub inbox: Vec<InboxUpdate>,
    /// Replies in threads.
    pub thread_entries: Vec<ThreadEntry>,
    /// Who takes part in threads by these replies.
    pub participants: Vec<Participants>,
    /// The newest entry with a list of pinned messages.
    pub pins: Option<Seq>,
    /// Entries that show files.
    pub file_uses: Vec<FileUse>,
    /// Entries that opened the room to more readers.
    pub openings: Vec<Opening>,
    /// Used invitations with their number of uses after this append.
    pub invites: Vec<(InviteId, u32)>,
    /// New writer marks.
    pub marks: Vec<WriterMark>,
    /// New read marks of authors.
    pub author_marks: Vec<AuthorMark>,
}

impl DerivedUpdates {
    /// Adds the updates of later rows. Only the newest state of each object is kept.
    pub fn merge(&mut self, later: &Self) {
        if later.room.is_some() {
            self.room.clone_from(&later.room);
        }
        replace_by_key(&mut self.members, &later.members, |member| member.user);
        replace_by_key(&mut self.deletions, &later.deletions, |deletion| deletion.target);
        self.mentions.extend_from_slice(&later.mentions);
        // The room's own update of an entry comes first, and needs no lookup.
        let known = self.inbox.last().map(|update| update.seq);
        self.inbox.extend(later.inbox.iter().filter(|update| Some(update.seq) > known).cloned());
        self.thread_entries.extend_from_slice(&later.thread_entries);
        self.participants.extend_from_slice(&later.participants);
        self.pins = self.pins.max(later.pins);
        self.file_uses.extend_from_slice(&later.file_uses);
        replace_by_key(&mut self.openings, &later.openings, |opening| opening.seq);
        replace_by_key(&mut self.invites, &later.invites, |(invite, _)| *invite);
        replace_by_key(&mut self.marks, &later.marks, |mark| mark.writer);
        replace_by_key(&mut self.author_marks, &later.author_marks, |mark| mark.user);
    }

    /// Whether there are no updates but the marks of writers and authors, which every message has.
    pub fn has_only_marks(&self) -> bool {
        let Self {
            room,
            members,
            deletions,
            mentions,
            inbox,
            thread_entries,
            participants,
            pins,
            file_uses,
            openings,
            invites,
            marks: _,
            author_marks: _,
        } = self;
        room.is_none()
            && members.is_empty()
            && deletions.is_empty()
            && mentions.is_empty()
            && inbox.is_empty()
            && thread_entries.is_empty()
            && participants.is_empty()
            && pins.is_none()
            && file_uses.is_empty()
            && openings.is_empty()
            && invites.is_empty()
    }

    /// Removes the updates of rows up to `upto`.
    pub fn discard_upto(&mut self, upto: Seq) {
        self.room.take_if(|room| room.applied_seq <= upto);
        self.members.retain(|member| member.changed_seq > upto);
        self.deletions.retain(|deletion| deletion.by > upto);
        self.mentions.retain(|mention| mention.seq > upto);
        self.inbox.retain(|update| update.seq > upto);
        self.thread_entries.retain(|entry| entry.seq > upto);
        self.participants.retain(|reply| reply.seq > upto);
        self.pins.take_if(|seq| *seq <= upto);
        self.file_uses.retain(|used| used.seq > upto);
        self.openings.retain(|opening| opening.seq > upto);
        self.marks.retain(|mark| mark.seq > upto);
        self.author_marks.retain(|mark| mark.seq > upto);
        if self.members.is_empty() {
            // An invitation's use count only changes when a member joins.
            self.invites.clear();
        }
    }
}

fn replace_by_key<T: Clone, K: PartialEq>(kept: &mut Vec<T>, later: &[T], key: fn(&T) -> K) {
    kept.retain(|old| later.iter().all(|new| key(new) != key(old)));
    kept.extend_from_slice(later);
}

/// A message that counts differently for one user than the totals of its room say.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Mention {
    /// The user, who need not be a member.
    pub user: UserId,
    /// The message.
    pub seq: Seq,
    /// What the message is to the user.
    pub concern: Concern,
}

/// What a message is to one user.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Concern {
    /// It mentions the user by name.
    Mentioned,
    /// The user has written it without moving their read mark. It is not unread for them.
    Author {
        /// Whether it mentions everybody.
        mentions_room: bool,
    },
}

impl Concern {
    /// The value in the tables: absent for a mention, and otherwise whether the user's own message mentions everybody.
    pub fn column(self) -> Option<bool> {
        match self {
            Self::Mentioned => None,
            Self::Author { mentions_room } => Some(mentions_room),
        }
    }

    /// The concern with this value in the tables.
    pub fn from_column(column: Option<bool>) -> Self {
        column.map_or(Self::Mentioned, |mentions_room| Self::Author { mentions_room })
    }
}

impl Mention {
    /// A message that mentions a user by name.
    pub const fn by_name(user: UserId, seq: Seq) -> Self {
        Self { user, seq, concern: Concern::Mentioned }
    }

    /// Those of a row.
    pub fn of(row: &Row) -> Vec<Self> {
        let body = row.body.as_ref().filter(|_| row.is_counted());
        body.map(|body| Self::in_message(row.seq, row.from, &row.kind, body, row.keeps_mark))
            .unwrap_or_default()
    }

    /// Those of a message that its room's totals count. `keeps_mark` is that of its [`Row`].
    pub fn in_message(seq: Seq, author: UserId, kind: &Kind, body: &Body, keeps_mark: bool) -> Vec<Self> {
        let mentions = Mentions::of(kind, body).unwrap_or_default();
        let own = Self { user: author, seq, concern: Concern::Author { mentions_room: mentions.room } };
        let by_name = mentions.by_name(author).map(|user| Self::by_name(user, seq));
        by_name.chain((keeps_mark || keeps_read_mark(body)).then_some(own)).collect()
    }
}

/// A reply in a thread.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub struct ThreadEntry {
    /// The message that began the thread.
    pub root: Seq,
    /// The reply.
    pub seq: Seq,
}

impl ThreadEntry {
    /// The place of a row in a thread.
    pub fn of(row: &Row) -> Option<Self> {
        let reply = protocol::threads::ThreadReply::of(&row.kind, row.target, row.body.as_ref()?)?;
        Some(Self { root: reply.root, seq: row.seq })
    }
}

/// Who takes part in a thread by one reply. Its author and the author of the first message follow the thread, unless they have
/// ended that before. Those whom it mentions follow it, unless they end that afterwards.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Participants {
    /// The message that began the thread.
    pub root: Seq,
    /// The reply.
    pub seq: Seq,
    /// Its time.
    pub at: Millis,
    /// Its author.
    pub author: UserId,
    /// Those whom it mentions by name.
    pub mentioned: Vec<UserId>,
    /// Whether its author has read the thread up to it.
    pub marks_read: bool,
}

impl Participants {
    /// Those of a row, if it is a reply in a thread. An imported reply moves no read mark, and makes nobody follow.
    pub fn of(row: &Row) -> Option<Self> {
        let ThreadEntry { root, seq } = ThreadEntry::of(row).filter(|_| !row.is_imported())?;
        let body = row.body.as_ref()?;
        let mentioned = Mentions::of(&row.kind, body).unwrap_or_default().users;
        let marks_read = !row.keeps_mark && !keeps_read_mark(body);
        Some(Self { root, seq, at: row.at, author: row.from, mentioned, marks_read })
    }
}

/// An entry that shows a file.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub struct FileUse {
    /// The file.
    pub file: FileId,
    /// The entry.
    pub seq: Seq,
}

impl FileUse {
    /// The files that a row shows.
    pub fn of(row: &Row) -> impl Iterator<Item = Self> + use<> {
        let (seq, files) = (row.seq, row.body.as_ref().map(|body| files_of(&row.kind, body)));
        files.into_iter().flatten().map(move |file| Self { file, seq })
    }
}

/// An entry that opened a room to more readers.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Opening {
    /// The entry.
    pub seq: Seq,
    /// To whom.
    pub to: OpenedTo,
}

/// Who can read more than before.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum OpenedTo {
    /// Members, who could read only what came after their joining.
    Members,
    /// Everybody: the room became public.
    Public,
    /// Everybody, and from the first entry on: the room's earlier messages were public in the system that they were imported from.
    PublicWithHistory,
}

/// The field of a room entry that makes it an opening to [`OpenedTo::PublicWithHistory`]. Only an import writes it.
pub const OPENS_HISTORY: &str = "opens_history";

impl OpenedTo {
    /// The number in the tables.
    pub fn code(self) -> i64 {
        match self {
            Self::Members => 0,
            Self::Public => 1,
            Self::PublicWithHistory => 2,
        }
    }

    /// The value with this number. An unknown one is taken for the stricter.
    pub fn from_code(code: i64) -> Self {
        match code {
            1 => Self::Public,
            2 => Self::PublicWithHistory,
            _ => Self::Members,
        }
    }
}

impl Opening {
    /// The opening that the entry `seq` is, if it is one. `room` is the room before it.
    pub fn of(room: &RoomRecord, change: &RoomChange, seq: Seq) -> Option<Self> {
        let to_members =
            room.history == HistoryAccess::SinceJoined && change.history == Some(HistoryAccess::All);
        let to_public =
            room.visibility != Visibility::Public && change.visibility == Some(Visibility::Public);
        let to = match (to_members, to_public) {
            (true, _) => OpenedTo::Members,
            (false, true) => OpenedTo::Public,
            (false, false) => return None,
        };
        Some(Self { seq, to })
    }

    /// The same for an entry with this `body`, which may say more than `change`.
    pub fn in_entry(room: &RoomRecord, change: &RoomChange, body: &Body, seq: Seq) -> Option<Self> {
        if body.parse().is_ok_and(|fields: serde_json::Value| fields[OPENS_HISTORY] == true) {
            return Some(Self { seq, to: OpenedTo::PublicWithHistory });
        }
        Self::of(room, change, seq)
    }
}

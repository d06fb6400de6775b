//! The updates of the derived tables that follow from rows of a log.

use protocol::{
    FileId, InviteId, Millis, Seq, UserId,
    entry::{HistoryAccess, RoomChange, Visibility},
    files::files_of,
    mentions::Mentions,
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

/// A message that mentions a user.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Mention {
    /// The mentioned user, who need not be a member.
    pub user: UserId,
    /// The message.
    pub seq: Seq,
}

impl Mention {
    /// The users whom a row mentions by name.
    pub fn of(row: &Row) -> impl Iterator<Item = Self> + use<> {
        let (seq, author) = (row.seq, row.from);
        let users = row.mentions().into_iter().flat_map(move |mentions| mentions.by_name(author));
        users.map(move |user| Self { user, seq })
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
/// ended that before. Those whom it mentions follow it, unless they end that afterwards. The author of the reply has read it.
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
}

impl Participants {
    /// Those of a row, if it is a reply in a thread. An imported reply moves no read mark, and makes nobody follow.
    pub fn of(row: &Row) -> Option<Self> {
        let ThreadEntry { root, seq } = ThreadEntry::of(row).filter(|_| !row.is_imported())?;
        let mentioned = Mentions::of(&row.kind, row.body.as_ref()?).unwrap_or_default().users;
        Some(Self { root, seq, at: row.at, author: row.from, mentioned })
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
}

impl OpenedTo {
    /// The number in the tables.
    pub fn code(self) -> i64 {
        match self {
            Self::Members => 0,
            Self::Public => 1,
        }
    }

    /// The value with this number. An unknown one is taken for the stricter.
    pub fn from_code(code: i64) -> Self {
        if code == 1 { Self::Public } else { Self::Members }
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
}

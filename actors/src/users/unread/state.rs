//! Which users want to know of which rooms, and how far they have read. All sessions of a user share it.
//!
//! [`reading`]: how users come and go, and what the store says of them. [`deletions`]: which messages don't count any more.

mod deletions;
mod reading;
#[cfg(test)]
mod tests;

use std::collections::{BTreeSet, HashMap, HashSet, hash_map::Entry};

use protocol::{
    ErrorCode, RoomId, Seq, ServerFrame, SessionId, UserId,
    server::{Head, Heads as HeadsFrame, ReadMark},
};
use store::{
    log::{LogCounts, MessageCounts},
    members::MemberState,
    unread::DeletedMessages,
};

use self::reading::{Outdated, Pending};
pub(crate) use self::{
    deletions::DeletionLookup,
    reading::{ConnectAction, ReadingOutcome, UserRooms},
};
use crate::{
    head_update::{HeadUpdate, MAX_MENTIONED},
    session::Session,
};

/// A room of a user.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct UserRoom {
    pub(crate) room: RoomId,
    /// Everything up to here is read.
    pub(crate) mark: Seq,
    pub(crate) log: LogCounts,
    /// Whether the room counts its entries anew when it restarts. All of them count as messages.
    pub(crate) is_ephemeral: bool,
}

/// A user whose unread messages in a room have to be read from the store.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) struct Uncounted {
    pub(crate) user: UserId,
    pub(crate) room: RoomId,
    pub(crate) mark: Seq,
    /// Whether the mark has moved, so that all sessions are told.
    pub(crate) is_new_mark: bool,
}

/// The heads that have changed, by session, and whose messages the store has to count first.
pub(crate) type News = (Vec<(Session, Vec<Head>)>, Vec<Uncounted>);

/// Users who are connected, or away for a moment.
#[derive(Default)]
pub(crate) struct UnreadState {
    users: HashMap<UserId, ConnectedUser>,
    rooms: HashMap<RoomId, RoomHead>,
    news: HashSet<RoomId>,
    /// Rooms whose deleted messages have to be read from the store.
    deletion_lookups: HashSet<RoomId>,
    /// Unread messages that mention a user by name.
    mentions: HashMap<(UserId, RoomId), BTreeSet<Seq>>,
    /// What has changed in this node's rooms since the other nodes were told.
    pub(super) for_others: HashMap<RoomId, HeadUpdate>,
    /// What has changed lately in rooms that nobody here was known to be in.
    unwatched: [HashMap<RoomId, HeadUpdate>; 2],
    outdated: Outdated,
    /// Counts connections and requests to the store, to tell which came first.
    events: u64,
    /// Whether there are no other nodes, of which something could be missed.
    is_alone: bool,
}

#[derive(Default)]
struct ConnectedUser {
    sockets: Vec<UnreadSession>,
    rooms: Vec<WatchedRoom>,
    /// Whether the rooms were read from the store.
    is_known: bool,
    /// The request to the store that is under way.
    pending: Option<Box<Pending>>,
}

struct UnreadSession {
    session: Session,
    /// Rooms that the session has open.
    open: Vec<RoomId>,
    /// When it connected, until it was told of its rooms.
    waits_since: Option<u64>,
}

struct WatchedRoom {
    room: RoomId,
    mark: Seq,
    /// The messages up to `mark`; `None` until the store has counted them.
    read: Option<MessageCounts>,
}

#[derive(Default)]
struct RoomHead {
    head: Seq,
    /// The messages up to `head`, if they are known.
    counts: Option<MessageCounts>,
    /// The deleted messages behind the marks of `users`, and maybe earlier ones.
    deleted: DeletedMessages,
    /// The newest head that came without all its deletions.
    incomplete_at: Seq,
    /// The same when the last lookup began that the store has answered.
    looked_up_at: Seq,
    users: HashSet<UserId>,
    is_ephemeral: bool,
}

/// Unread messages of a user in a room, and those of them that mention the user.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
struct Unread {
    messages: u64,
    mentions: u64,
}

impl RoomHead {
    /// `None` if the store has to count them. `by_name` are those that mention the user by name.
    fn unread(&self, seen: &WatchedRoom, by_name: usize) -> Option<Unread> {
        let entries = self.head.saturating_sub(seen.mark);
        if entries == 0 || self.is_ephemeral {
            return Some(Unread { messages: entries, mentions: 0 });
        }
        let new = self.counts?.since(seen.read?).since(self.deleted.between(seen.mark, self.head));
        let messages = new.messages.min(entries);
        Some(Unread { messages, mentions: (new.room_mentions + by_name as u64).min(messages) })
    }
}

impl UnreadState {
    /// `is_alone`: whether there are no other nodes.
    pub(crate) fn new(is_alone: bool) -> Self {
        Self { is_alone, ..Self::default() }
    }

    /// The rooms of a user. Those whose messages have to be counted follow with the next news.
    fn heads_of(&mut self, user: UserId) -> Vec<Head> {
        let rooms = self.users.get(&user).into_iter().flat_map(|reader| &reader.rooms);
        let (mut heads, mut uncounted) = (Vec::new(), Vec::new());
        for seen in rooms {
            match self.head_of(user, seen) {
                Some(head) => heads.push(head),
                None => uncounted.push(seen.room),
            }
        }
        self.news.extend(uncounted);
        heads
    }

    /// A room as its user is told of it; `None` if the store has to count its messages first.
    fn head_of(&self, user: UserId, seen: &WatchedRoom) -> Option<Head> {
        let room = self.rooms.get(&seen.room)?;
        let Unread { messages, mentions } = self.unread(user, seen)?;
        Some(Head { room: seen.room, head: room.head, unread: messages, mentions })
    }

    fn unread(&self, user: UserId, seen: &WatchedRoom) -> Option<Unread> {
        let room = self.rooms.get(&seen.room)?;
        let by_name = self.mentions.get(&(user, seen.room)).into_iter().flatten();
        room.unread(seen, by_name.filter(|seq| !room.deleted.contains(**seq)).count())
    }

    /// The sessions of a user that know their rooms. The others may know more than this node does.
    pub(crate) fn sessions_of(&self, user: UserId) -> impl Iterator<Item = &Session> {
        let sockets = self.users.get(&user).into_iter().flat_map(|reader| &reader.sockets);
        sockets.filter(|socket| socket.waits_since.is_none()).map(|socket| &socket.session)
    }

    /// One of the user's rooms, if its messages are counted.
    pub(crate) fn head_in(&self, user: UserId, room: RoomId) -> Option<Head> {
        let reader = self.users.get(&user)?;
        self.head_of(user, reader.rooms.iter().find(|seen| seen.room == room)?)
    }

    /// Notes that a message mentions a user by name.
    fn mentioned(&mut self, user: UserId, room: RoomId, seq: Seq) {
        let Some(reader) = self.users.get_mut(&user) else { return };
        if let Some(pending) = &mut reader.pending {
            pending.mentioned(room, seq);
        }
        if reader.see(room).is_some_and(|seen| seq > seen.mark) {
            self.mentions.entry((user, room)).or_default().insert(seq);
        }
    }

    fn unwatch(&mut self, room: RoomId, user: UserId) {
        self.mentions.remove(&(user, room));
        let Some(watched) = self.rooms.get_mut(&room) else { return };
        watched.users.remove(&user);
        if watched.users.is_empty() {
            self.rooms.remove(&room);
        }
    }

    /// Notes the newest entry of a room.
    pub(crate) fn head_changed(&mut self, room: RoomId, update: HeadUpdate) {
        self.note_deletions(room, &update);
        let Some(watched) = self.rooms.get_mut(&room) else {
            self.unwatched[0].entry(room).or_default().merge(update);
            return;
        };
        let HeadUpdate { head, counts, mentioned, .. } = update;
        if head == watched.head && watched.counts.is_some() && mentioned.is_empty() {
            return; // a new owner repeats what the last one has told
        }
        self.news.insert(room);
        if watched.is_ephemeral && head < watched.head {
            // It has restarted, and nobody has read anything of its new incarnation.
            watched.head = head;
            for user in &watched.users {
                if let Some(seen) = self.users.get_mut(user).and_then(|reader| reader.see(room)) {
                    seen.mark = 0;
                }
            }
        } else if head > watched.head || head == watched.head && watched.counts.is_none() {
            (watched.head, watched.counts) = (head, counts);
        }
        for (user, seq) in mentioned {
            self.mentioned(user, room, seq);
        }
    }

    /// Those of these users whose messages still have to be counted.
    pub(crate) fn still_uncounted(&mut self, mut users: Vec<Uncounted>) -> Vec<Uncounted> {
        users.retain(|who| {
            let reader = self.users.get_mut(&who.user);
            reader.and_then(|reader| reader.see(who.room)).is_some_and(|seen| seen.mark == who.mark)
        });
        users
    }

    /// Takes the store's answer about a user; returns what the user's sessions are told, if the mark is still the same.
    pub(crate) fn counted(&mut self, who: Uncounted, log: &LogCounts) -> Option<Head> {
        let Uncounted { user, room, mark, .. } = who;
        if self.note_log(room, log) {
            self.news.insert(room);
        }
        let seen = self.users.get_mut(&user)?.see(room)?;
        if seen.mark != mark {
            return None;
        }
        seen.read = Some(log.read);
        let reader = self.users.get(&user)?;
        self.head_of(user, reader.rooms.iter().find(|seen| seen.room == room)?)
    }

    /// Notes that a session has opened or closed a room.
    pub(crate) fn open(&mut self, user: UserId, session: SessionId, room: RoomId, open: bool) {
        let Some(reader) = self.users.get_mut(&user) else { return };
        // The user may have been removed since.
        let may_open = !reader.is_known || reader.is_in(room);
        if let Some(socket) = reader.sockets.iter_mut().find(|socket| socket.session.id == session) {
            socket.open.retain(|other| *other != room);
            if open && may_open {
                // Most sessions have one room open.
                socket.open.reserve_exact(1);
                socket.open.push(room);
            }
        }
    }

    /// Notes a change of a user's membership; returns what their sessions are told at once.
    pub(crate) fn member(
        &mut self,
        user: UserId,
        room: RoomId,
        state: MemberState,
        head: Seq,
    ) -> Vec<(Session, Told)> {
        if !self.is_alone {
            // Two owners of a room may tell of their changes in any order. The store knows the last one.
            self.outdate_user(user);
        }
        let Some(reader) = self.users.get_mut(&user) else { return Vec::new() };
        if let Some(pending) = &mut reader.pending {
            pending.changed.insert(room);
        }
        let code = match state {
            MemberState::Joined => {
                self.joined(user, room, head);
                return Vec::new();
            }
            MemberState::Invited => {
                let rooms = vec![Head { room, head, unread: 0, mentions: 0 }];
                let frame = Told::Frame(ServerFrame::Heads(HeadsFrame { rooms, threads: Vec::new() }));
                let sessions = reader.sockets.iter().map(|socket| &socket.session);
                return sessions.map(|session| (session.clone(), frame.clone())).collect();
            }
            MemberState::Banned => ErrorCode::Banned,
            MemberState::Left | MemberState::Kicked => ErrorCode::NotAMember,
        };
        // An owner that was cut off may tell late of a removal. Who has read what came after it is back.
        let is_back = |seen: &mut WatchedRoom| !self.is_alone && seen.mark > head;
        let is_ephemeral = self.rooms.get(&room).is_some_and(|watched| watched.is_ephemeral);
        if !is_ephemeral && reader.see(room).is_some_and(is_back) {
            return Vec::new();
        }
        self.removed(user, room, code)
    }

    fn joined(&mut self, user: UserId, room: RoomId, head: Seq) {
        let Some(reader) = self.users.get_mut(&user).filter(|reader| !reader.is_in(room)) else { return };
        let watched = self.rooms.entry(room).or_default();
        watched.users.insert(user);
        let read = watched.counts.filter(|_| watched.head == head);
        reader.rooms.push(WatchedRoom { room, mark: head, read });
        self.news.insert(room);
        self.head_changed(room, HeadUpdate { head, ..HeadUpdate::default() });
    }

    fn removed(&mut self, user: UserId, room: RoomId, code: ErrorCode) -> Vec<(Session, Told)> {
        let Some(reader) = self.users.get_mut(&user).filter(|reader| reader.is_in(room)) else {
            return Vec::new();
        };
        let told = reader.close(room, code);
        self.unwatch(room, user);
        told
    }

    /// A room was deleted; returns what its members are told at once.
    pub(crate) fn room_deleted(&mut self, room: RoomId) -> Vec<(Session, Told)> {
        let pending = self.users.values_mut().filter_map(|reader| reader.pending.as_mut());
        pending.for_each(|pending| _ = pending.changed.insert(room));
        let users =
            self.rooms.get(&room).map_or_else(Vec::new, |watched| watched.users.iter().copied().collect());
        users.into_iter().flat_map(|user| self.removed(user, room, ErrorCode::NotFound)).collect()
    }

    /// Moves a read mark; returns it for the user's sessions, or that the store has to count first.
    pub(crate) fn read(&mut self, user: UserId, room: RoomId, seq: Seq) -> Option<ReadOutcome> {
        let reader = self.users.get_mut(&user)?;
        if let Some(pending) = &mut reader.pending {
            pending.marks.insert(room, seq);
        }
        let watched = self.rooms.get(&room)?;
        let seen = reader.see(room)?;
        // Marks that two nodes have passed on may overtake each other.
        if seq > seen.mark {
            seen.mark = seq;
            seen.read = watched.counts.filter(|_| watched.head == seq);
        }
        let mark = seen.mark;
        let is_counted = watched.unread(seen, 0).is_some() && !watched.lacks_deletions_after(mark);
        let mut has_mentions = false;
        if let Entry::Occupied(mut mentions) = self.mentions.entry((user, room)) {
            let rest = mentions.get_mut().split_off(&(mark + 1));
            has_mentions = !std::mem::replace(mentions.get_mut(), rest).is_empty();
            if mentions.get().is_empty() {
                mentions.remove();
            }
        }
        let frame = is_counted.then(|| self.read_mark(user, room)).flatten();
        Some(ReadOutcome { mark, frame, has_mentions })
    }

    /// A user's read mark as their sessions are told of it.
    pub(crate) fn read_mark(&self, user: UserId, room: RoomId) -> Option<ReadMark> {
        let seen = self.users.get(&user)?.rooms.iter().find(|seen| seen.room == room)?;
        let Head { unread, mentions, .. } = self.head_of(user, seen)?;
        Some(ReadMark { room, seq: seen.mark, unread, mentions })
    }

    /// What has changed since the last time. Rooms that lack deletions follow when the store has answered.
    pub(crate) fn take_news(&mut self) -> News {
        let mut rooms = std::mem::take(&mut self.news);
        rooms.retain(|room| self.rooms.get(room).is_some_and(|watched| !watched.lacks_deletions_after(0)));
        self.news_of(rooms)
    }

    fn news_of(&self, rooms: impl IntoIterator<Item = RoomId>) -> News {
        let mut by_session: HashMap<SessionId, (Session, Vec<Head>)> = HashMap::new();
        let mut uncounted = Vec::new();
        for room in rooms {
            let Some(watched) = self.rooms.get(&room) else { continue };
            for user in &watched.users {
                let Some(reader) = self.users.get(user) else { continue };
                let Some(seen) = reader.rooms.iter().find(|seen| seen.room == room) else { continue };
                let mut told = reader.sockets.iter().filter(|socket| socket.hears_of(room)).peekable();
                if told.peek().is_none() {
                    continue;
                }
                if self.unread(*user, seen).is_none() {
                    uncounted.push(Uncounted { user: *user, room, mark: seen.mark, is_new_mark: false });
                    continue;
                }
                let Some(head) = self.head_of(*user, seen) else { continue };
                for UnreadSession { session, .. } in told {
                    let heads = by_session.entry(session.id).or_insert_with(|| (session.clone(), Vec::new()));
                    heads.1.push(head);
                }
            }
        }
        (by_session.into_values().collect(), uncounted)
    }

    /// The sessions of a user that don't have this room open.
    pub(crate) fn sessions_outside(&self, user: UserId, room: RoomId) -> impl Iterator<Item = &Session> {
        let sockets = self.users.get(&user).into_iter().flat_map(|reader| &reader.sockets);
        sockets.filter(move |socket| socket.hears_of(room)).map(|socket| &socket.session)
    }
}

impl RoomHead {
    /// Takes what the store says. Returns whether this node did not know it: then it is news for all members.
    fn counted(&mut self, log: &LogCounts) -> bool {
        let is_new = log.head > self.head || log.head == self.head && self.counts.is_none();
        if is_new {
            (self.head, self.counts) = (log.head, Some(log.total));
        }
        is_new
    }
}

/// What a session is told.
#[derive(Debug, Clone, PartialEq)]
pub(crate) enum Told {
    Frame(ServerFrame),
    /// The user is not in the room any more.
    Closed(RoomId, ErrorCode),
}

/// What a new read mark leads to.
#[derive(Debug, PartialEq, Eq)]
pub(crate) struct ReadOutcome {
    pub(crate) mark: Seq,
    /// For the user's sessions; `None` if the store has to count the messages first.
    pub(crate) frame: Option<ReadMark>,
    /// Whether some of the read messages mention the user by name.
    pub(crate) has_mentions: bool,
}

impl ConnectedUser {
    /// Removes a room; returns what is told to the sessions that don't have it open. The others learn it from the
    /// audience.
    fn close(&mut self, room: RoomId, code: ErrorCode) -> Vec<(Session, Told)> {
        self.rooms.retain(|seen| seen.room != room);
        let mut told = Vec::new();
        for socket in &mut self.sockets {
            let opened = socket.open.len();
            socket.open.retain(|other| *other != room);
            if socket.open.len() == opened {
                told.push((socket.session.clone(), Told::Closed(room, code)));
            }
        }
        told
    }

    fn is_in(&self, room: RoomId) -> bool {
        self.rooms.iter().any(|seen| seen.room == room)
    }

    fn see(&mut self, room: RoomId) -> Option<&mut WatchedRoom> {
        self.rooms.iter_mut().find(|seen| seen.room == room)
    }
}

impl UnreadSession {
    /// Whether it is told what happens in a room.
    fn hears_of(&self, room: RoomId) -> bool {
        self.waits_since.is_none() && !self.open.contains(&room)
    }
}

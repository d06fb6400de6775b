//! How users come and go, and what the store says of their rooms.
//!
//! In a cluster, a node can miss what happens on others: while a link is down, or while rooms and users move. So it
//! reads the store for each new session, whose client may know more, and again for everybody after such an event
//! ([`UnreadState::outdate`]).

use std::{
    collections::{HashMap, HashSet},
    time::Duration,
};

use protocol::{
    ErrorCode, RoomId, Seq, ServerFrame, SessionId, UserId,
    server::{Head, Heads as HeadsFrame},
};
use tokio::time::Instant;

use super::{HeadUpdate, MAX_MENTIONED, Told, UnreadSession, UnreadState, UserRoom, WatchedRoom};
use crate::session::Session;

/// How long after such an event the store is read: others follow the first one.
const SETTLED: Duration = Duration::from_secs(3);
/// Users whose rooms are read again at once, each second.
const READ_AT_ONCE: usize = 200;
/// How long changes are remembered of rooms that nobody here is known to be in: longer than the store takes to answer.
const MEMORY: Duration = Duration::from_secs(10);

/// What the store says of a user.
#[derive(Debug, Clone, Default)]
pub(crate) struct UserRooms {
    pub(crate) rooms: Vec<UserRoom>,
    /// Whether the user is in no other rooms.
    pub(crate) are_all: bool,
    /// The messages that mention the user by name.
    pub(crate) mentions: Vec<(RoomId, Seq)>,
}

/// A request to the store that is under way, and what has changed since.
pub(super) struct Pending {
    number: u64,
    /// Rooms that the user has joined or left.
    pub(super) changed: HashSet<RoomId>,
    pub(super) marks: HashMap<RoomId, Seq>,
    pub(super) mentions: Vec<(RoomId, Seq)>,
}

/// Users whose rooms have to be read again.
#[derive(Default)]
pub(super) struct Outdated {
    since: Option<Instant>,
    /// All users, after an event that concerns everybody.
    all: Vec<UserId>,
    /// Single ones, who come first.
    single: HashSet<UserId>,
    /// When the memory of unwatched rooms was last cleared.
    forgot_at: Option<Instant>,
}

type Shown = (Option<Head>, Seq);

/// What a new session needs.
#[derive(Debug, PartialEq)]
pub(crate) enum ConnectAction {
    /// The heads of the user's rooms.
    SendHeads(Vec<Head>),
    /// The user's rooms have to be read from the store. The request has this number.
    Read(u64),
    /// They are being read. It gets its heads later.
    Wait,
}

/// What follows from an answer of the store.
#[derive(Debug, Default)]
pub(crate) struct ReadingOutcome {
    pub(crate) told: Vec<(Session, Told)>,
    /// Sessions that are ended because the store has failed.
    pub(crate) ended: Vec<Session>,
    /// The number of the next request, for sessions that connected during this one.
    pub(crate) next: Option<u64>,
}

impl UnreadState {
    /// Adds a session.
    pub(crate) fn connect(&mut self, session: Session) -> ConnectAction {
        let user = session.user;
        self.events += 1;
        let reader = self.users.entry(user).or_default();
        let is_known = reader.is_known && self.is_alone;
        reader.sockets.retain(|socket| socket.session.id != session.id);
        // Most users have one session.
        reader.sockets.reserve_exact(1);
        let waits_since = (!is_known).then_some(self.events);
        reader.sockets.push(UnreadSession { session, open: Vec::new(), waits_since });
        if is_known {
            return ConnectAction::SendHeads(self.heads_of(user));
        }
        self.start_reading(user).map_or(ConnectAction::Wait, ConnectAction::Read)
    }

    /// The number of a new request for the user's rooms; `None` if one is under way.
    fn start_reading(&mut self, user: UserId) -> Option<u64> {
        let reader = self.users.get_mut(&user).filter(|reader| reader.pending.is_none())?;
        self.events += 1;
        let number = self.events;
        let (changed, marks, mentions) = (HashSet::new(), HashMap::new(), Vec::new());
        reader.pending = Some(Box::new(Pending { number, changed, marks, mentions }));
        Some(number)
    }

    /// Takes the store's answer. What has changed since the request is newer.
    pub(crate) fn rooms_read(&mut self, user: UserId, number: u64, found: UserRooms) -> ReadingOutcome {
        let Some(pending) = self.take_pending(user, number) else { return ReadingOutcome::default() };
        let before = self.shown(user);
        let mut told =
            if found.are_all { self.drop_others(user, &found.rooms, &pending) } else { Vec::new() };
        let rooms = found.rooms.into_iter().filter(|found| !pending.changed.contains(&found.room));
        let missed: Vec<_> = rooms.flat_map(|room| self.found(user, room)).collect();
        for (room, seq) in pending.marks {
            self.read(user, room, seq);
        }
        missed.into_iter().for_each(|(room, update)| self.head_changed(room, update));
        for (room, seq) in found.mentions.into_iter().chain(pending.mentions) {
            self.mentioned(user, room, seq);
        }
        told.extend(self.corrections(user, &before));
        let rooms = self.heads_of(user);
        let heads =
            (!rooms.is_empty()).then_some(ServerFrame::Heads(HeadsFrame { rooms, threads: Vec::new() }));
        let is_alone = self.is_alone;
        let Some(reader) = self.users.get_mut(&user) else { return ReadingOutcome::default() };
        reader.is_known = true;
        for socket in &mut reader.sockets {
            if socket.waits_since.take_if(|since| is_alone || *since < number).is_some() {
                told.extend(heads.clone().map(|heads| (socket.session.clone(), Told::Frame(heads))));
            }
        }
        ReadingOutcome { told, ended: Vec::new(), next: self.read_for_others(user) }
    }

    /// The store has failed. Sessions that know nothing of their rooms are ended: their clients connect again.
    pub(crate) fn reading_failed(&mut self, user: UserId, number: u64) -> ReadingOutcome {
        if self.take_pending(user, number).is_none() {
            return ReadingOutcome::default();
        }
        let Some(reader) = self.users.get_mut(&user) else { return ReadingOutcome::default() };
        let is_served = |socket: &mut UnreadSession| {
            socket.waits_since.is_some_and(|since| self.is_alone || since < number)
        };
        let ended = reader.sockets.extract_if(.., is_served).map(|socket| socket.session).collect();
        if reader.sockets.iter().any(|socket| socket.waits_since.is_none()) {
            self.outdated.single.insert(user);
        }
        self.left(user);
        ReadingOutcome { told: Vec::new(), ended, next: self.read_for_others(user) }
    }

    fn take_pending(&mut self, user: UserId, number: u64) -> Option<Pending> {
        let pending = self.users.get_mut(&user)?.pending.take_if(|pending| pending.number == number)?;
        Some(*pending)
    }

    /// Begins a request for sessions that connected after the last one.
    fn read_for_others(&mut self, user: UserId) -> Option<u64> {
        let waits = self.users.get(&user)?.sockets.iter().any(|socket| socket.waits_since.is_some());
        if waits { self.start_reading(user) } else { None }
    }

    /// Removes rooms that the user has left without this node's knowledge.
    fn drop_others(&mut self, user: UserId, found: &[UserRoom], pending: &Pending) -> Vec<(Session, Told)> {
        let found: HashSet<RoomId> = found.iter().map(|found| found.room).collect();
        let known = self.users.get(&user).into_iter().flat_map(|reader| &reader.rooms).map(|seen| seen.room);
        let gone: Vec<_> =
            known.filter(|room| !found.contains(room) && !pending.changed.contains(room)).collect();
        gone.into_iter().flat_map(|room| self.removed(user, room, ErrorCode::NotAMember)).collect()
    }

    /// Adds a room, or what the store knows better. Gives what has happened meanwhile in a room that was not watched.
    fn found(&mut self, user: UserId, found: UserRoom) -> Vec<(RoomId, HeadUpdate)> {
        let UserRoom { room, mark, log, is_ephemeral } = found;
        let is_new = !self.rooms.contains_key(&room);
        self.rooms.entry(room).or_default().is_ephemeral = is_ephemeral;
        if self.note_log(room, &log) && !is_new {
            self.news.insert(room);
        }
        let watched = self.rooms.entry(room).or_default();
        if log.head < watched.incomplete_at {
            // The answer is older than a lookup, which may have begun behind this user's mark.
            self.deletion_lookups.insert(room);
        }
        let Some(reader) = self.users.get_mut(&user) else { return Vec::new() };
        if watched.users.insert(user) {
            reader.rooms.push(WatchedRoom { room, mark, read: Some(log.read) });
        } else {
            self.read(user, room, mark);
            let seen = self.users.get_mut(&user).and_then(|reader| reader.see(room));
            if let Some(seen) = seen.filter(|seen| seen.mark == mark && seen.read.is_none()) {
                seen.read = Some(log.read);
            }
        }
        if !is_new || is_ephemeral {
            return Vec::new();
        }
        let [new, old] = &mut self.unwatched;
        [old, new].into_iter().filter_map(|updates| updates.remove_entry(&room)).collect()
    }

    /// What the user's sessions are shown: head, if it is counted, and read mark of each room.
    fn shown(&self, user: UserId) -> HashMap<RoomId, Shown> {
        let rooms = self.users.get(&user).into_iter().flat_map(|reader| &reader.rooms);
        rooms.map(|seen| (seen.room, (self.head_of(user, seen), seen.mark))).collect()
    }

    /// What sessions are told that were shown something else before.
    fn corrections(&self, user: UserId, before: &HashMap<RoomId, Shown>) -> Vec<(Session, Told)> {
        let mut frames = Vec::new();
        let mut rooms = Vec::new();
        for (room, (head, mark)) in self.shown(user) {
            let (old, old_mark) = before.get(&room).copied().unwrap_or((None, mark));
            if mark != old_mark {
                frames.extend(self.read_mark(user, room).map(ServerFrame::ReadMark));
            }
            rooms.extend(head.filter(|head| old != Some(*head)));
        }
        if !rooms.is_empty() {
            frames.push(ServerFrame::Heads(HeadsFrame { rooms, threads: Vec::new() }));
        }
        let told = |session: &Session| {
            frames.iter().map(|frame| (session.clone(), Told::Frame(frame.clone()))).collect::<Vec<_>>()
        };
        self.sessions_of(user).flat_map(told).collect()
    }

    /// Removes a session.
    pub(crate) fn disconnect(&mut self, user: UserId, session: SessionId) {
        if let Some(reader) = self.users.get_mut(&user) {
            reader.sockets.retain(|socket| socket.session.id != session);
            // A single node sees all changes while a user is away for a moment, so it keeps what it knows.
            if !self.is_alone || !reader.is_known {
                self.left(user);
            }
        }
    }

    /// Drops a user who has left.
    pub(crate) fn left(&mut self, user: UserId) {
        if self.users.get(&user).is_some_and(|reader| reader.sockets.is_empty()) {
            let reader = self.users.remove(&user);
            reader.into_iter().flat_map(|reader| reader.rooms).for_each(|seen| self.unwatch(seen.room, user));
        }
    }

    /// This node may have missed something of any user.
    pub(crate) fn outdate(&mut self, now: Instant) {
        self.outdated.since = Some(now);
    }

    /// Whether this node may have missed something, and has not yet read all users again.
    pub(crate) fn is_outdated(&self) -> bool {
        self.outdated.since.is_some() || !self.outdated.all.is_empty()
    }

    /// This node may have missed something of one user. Nothing has to be done if everybody is read soon.
    pub(crate) fn outdate_user(&mut self, user: UserId) {
        if self.outdated.since.is_none() && self.users.contains_key(&user) {
            self.outdated.single.insert(user);
        }
    }

    /// The users whose rooms are to be read again now, with the numbers of the requests. To be called each second.
    pub(crate) fn read_again(&mut self, now: Instant) -> Vec<(UserId, u64)> {
        let Outdated { since, all, single, forgot_at } = &mut self.outdated;
        if now - *forgot_at.get_or_insert(now) >= MEMORY {
            *forgot_at = Some(now);
            self.unwatched = [HashMap::new(), std::mem::take(&mut self.unwatched[0])];
        }
        if all.is_empty() && since.take_if(|since| now - *since >= SETTLED).is_some() {
            all.extend(self.users.keys());
        }
        let mut batch: Vec<UserId> = single.iter().take(READ_AT_ONCE).copied().collect();
        batch.iter().for_each(|user| _ = single.remove(user));
        batch.extend(all.split_off(all.len().saturating_sub(READ_AT_ONCE - batch.len())));
        let mut requests = Vec::with_capacity(batch.len());
        for user in batch {
            match self.start_reading(user) {
                Some(number) => requests.push((user, number)),
                // The request that is under way may be too old.
                None if self.users.contains_key(&user) => _ = self.outdated.single.insert(user),
                None => {}
            }
        }
        requests
    }
}

impl Pending {
    pub(super) fn mentioned(&mut self, room: RoomId, seq: Seq) {
        if self.mentions.len() < MAX_MENTIONED {
            self.mentions.push((room, seq));
        }
    }
}

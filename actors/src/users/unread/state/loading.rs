//! How users come and go, and how their rooms are loaded.
//!
//! In a cluster, a node can miss what happens on others. So it loads a user's rooms for each new session, whose client may know
//! more, and again for everybody after a link was down or a node has failed ([`UnreadState::outdate`]). While a user's home moves,
//! it can miss only read marks ([`UnreadState::outdate_marks`]).

use std::{
    collections::{HashMap, HashSet},
    time::Duration,
};

use protocol::{ErrorCode, RoomId, Seq, ServerFrame, SessionId, UserId, server::Head};
use tokio::time::Instant;

use super::{Detail, Membership, Output, UnreadSession, UnreadState, WatchedRoom, heads_frame};
use crate::{
    room_counts::{HeadUpdate, RoomCounts},
    session::{FrameClass, Session, StartGuard},
    users::unread::query::{LoadedRoom, LoadedRooms, Query},
};

/// How long after such an event users are loaded again: others follow the first one.
const SETTLED: Duration = Duration::from_secs(3);
/// Users who are loaded again each second, less the loads that are under way.
const RELOADS_AT_ONCE: usize = 200;
/// That number is halved after a second in which a load has failed, at most so often, and doubled after any other. Otherwise the
/// repeats would keep an overloaded database from recovering.
const MAX_HALVINGS: u32 = 5;
/// Users whose read marks are read again at once, each second: as many reads as [`RELOADS_AT_ONCE`].
const MARK_READS_AT_ONCE: usize = 3 * RELOADS_AT_ONCE;
/// How long changes are remembered of rooms that nobody here is known to be in, and longer while a load is that old.
const MEMORY: Duration = Duration::from_secs(10);

/// A query for a user's rooms that is under way, and what has changed since it began. That is newer than its answer.
#[derive(Default)]
pub(super) struct Load {
    number: u64,
    pub(super) joined_or_left: HashSet<RoomId>,
    pub(super) marks: HashMap<RoomId, Seq>,
    pub(super) mentions: Vec<(RoomId, Seq)>,
}

/// Users whose rooms have to be loaded again.
#[derive(Default)]
pub(super) struct Outdated {
    since: Option<Instant>,
    /// All users, after an event that concerns everybody.
    all: Vec<UserId>,
    /// Single ones, who come first.
    single: HashSet<UserId>,
    /// Users of whom only read marks may be missing, since this time.
    marks: HashMap<UserId, Instant>,
    /// When the memory of unwatched rooms was last cleared, and the number of the last event before that.
    forgot_at: Option<(Instant, u64)>,
    /// Whether a load has failed in this second.
    has_failed: bool,
    halvings: u32,
}

impl Outdated {
    /// Whether this node may have missed something of any user, and has not yet loaded them all again.
    pub(super) fn concerns_everybody(&self) -> bool {
        self.since.is_some() || !self.all.is_empty()
    }

    /// How many loads may be under way in the next second.
    fn next_limit(&mut self) -> usize {
        self.halvings = match std::mem::take(&mut self.has_failed) {
            true => MAX_HALVINGS.min(self.halvings + 1),
            false => self.halvings.saturating_sub(1),
        };
        RELOADS_AT_ONCE >> self.halvings
    }
}

/// What a user's sessions are shown of each room: its head with the unread count, if that is known, and the read mark.
type Shown = HashMap<RoomId, (Option<Head>, Seq)>;

impl UnreadState {
    /// Adds a session. It gets the heads of its rooms now, or when they are loaded.
    pub(crate) fn connect(&mut self, session: Session, out: &mut Vec<Output>) {
        let user = session.user;
        self.events += 1;
        let connected = self.users.entry(user).or_default();
        let waits_since = (!connected.is_loaded || !self.is_alone).then_some(self.events);
        connected.sessions.retain(|other| other.session.id != session.id);
        let wants_totals = session.outbox.wants_totals();
        let wants_heads = !(wants_totals && connected.has_many_rooms());
        // Most users have one session.
        connected.sessions.reserve_exact(1);
        connected.sessions.push(UnreadSession {
            session: session.clone(),
            open: Vec::new(),
            detail: Detail::wanted_by(&*session.outbox),
            wants_totals,
            waits_since,
            starting: None,
        });
        if waits_since.is_some() {
            self.start_load(user, out);
            return;
        }
        if wants_heads && let Some(frame) = self.all_heads(user, &HashSet::new()) {
            out.push(Output::Push(session, frame, FrameClass::Answer));
        }
        self.send_first_totals(user, out);
    }

    /// Keeps the guard until the session is told of its rooms.
    pub(crate) fn keep_until_told(&mut self, user: UserId, id: SessionId, starting: StartGuard) {
        let mut sessions = self.users.get_mut(&user).into_iter().flat_map(|it| &mut it.sessions);
        if let Some(session) = sessions.find(|it| it.session.id == id && it.waits_since.is_some()) {
            session.starting = starting;
        }
    }

    /// Removes a session.
    pub(crate) fn disconnect(&mut self, user: UserId, session: SessionId) {
        let Some(connected) = self.users.get_mut(&user) else { return };
        connected.sessions.retain(|other| other.session.id != session);
        // A single node sees all changes while a user is away for a moment, so it keeps what it knows.
        if !self.is_alone || !connected.is_loaded {
            self.left(user);
        }
    }

    /// Drops a user who has no sessions.
    pub(crate) fn left(&mut self, user: UserId) {
        if self.users.get(&user).is_some_and(|connected| connected.sessions.is_empty()) {
            self.totals.forget(user);
            let memberships = self.users.remove(&user).into_iter().flat_map(|gone| gone.memberships);
            memberships.for_each(|membership| self.unwatch(user, membership.room));
        }
    }

    /// The first frame for a session, unless it would be empty. Rooms that lack totals follow with the next news, and
    /// those that are held back with their deletions.
    fn all_heads(&mut self, user: UserId, held_back: &HashSet<RoomId>) -> Option<ServerFrame> {
        let (mut heads, mut later) = (Vec::new(), Vec::new());
        for membership in self.memberships(user).filter(|it| !held_back.contains(&it.room)) {
            match self.count(user, membership) {
                Some(head) => heads.push(head),
                None => later.push(membership.room),
            }
        }
        self.news.extend(later);
        (!heads.is_empty()).then(|| heads_frame(heads))
    }

    /// Asks for the user's rooms, unless a load is under way. Returns whether it did.
    fn start_load(&mut self, user: UserId, out: &mut Vec<Output>) -> bool {
        let Some(connected) = self.users.get_mut(&user).filter(|it| it.load.is_none()) else { return false };
        self.events += 1;
        connected.load = Some(Box::new(Load { number: self.events, ..Load::default() }));
        self.loads.insert(self.events);
        out.push(Output::Query(Query::Rooms { user, number: self.events }));
        true
    }

    /// Takes the answer to a load. Sessions that connected too late for it get another one.
    pub(super) fn load_ended(
        &mut self,
        user: UserId,
        number: u64,
        loaded: Option<LoadedRooms>,
        out: &mut Vec<Output>,
    ) {
        self.loads.remove(&number);
        let Some(connected) = self.users.get_mut(&user) else { return };
        let Some(load) = connected.load.take_if(|load| load.number == number) else { return };
        // It answers the sessions that have waited since before this event.
        let serves_before = if self.is_alone { u64::MAX } else { number };
        let Some(loaded) = loaded else {
            // It is repeated later. Closed sessions would come back at once, and cost the store more.
            self.outdated.single.insert(user);
            self.outdated.has_failed = true;
            return;
        };
        let held_back = self.apply_load(user, *load, loaded, out);
        // The first counts, and then the marks that were set while the sessions waited.
        let frames = Vec::from_iter(self.all_heads(user, &held_back));
        self.serve_waiting(user, serves_before, &frames, out);
        self.tell_kept_marks_of(user, out);
        let mut sessions = self.users.get(&user).into_iter().flat_map(|connected| &connected.sessions);
        if sessions.any(|session| session.waits_since.is_some()) {
            self.start_load(user, out);
        }
    }

    fn serve_waiting(&mut self, user: UserId, before: u64, frames: &[ServerFrame], out: &mut Vec<Output>) {
        let Some(connected) = self.users.get_mut(&user) else { return };
        connected.is_loaded = true;
        let (has_many_rooms, mut has_served) = (connected.has_many_rooms(), false);
        for session in &mut connected.sessions {
            if session.waits_since.take_if(|since| *since < before).is_some() {
                session.starting = None;
                has_served = true;
                if !(session.wants_totals && has_many_rooms) {
                    out.extend(frames.iter().map(|frame| session.push(frame, FrameClass::Answer)));
                }
            }
        }
        if has_served { self.send_first_totals(user, out) } else { self.start_totals(user) }
    }

    /// Takes a user's rooms, then what has changed during the load, and corrects what sessions were shown before. Returns the rooms
    /// whose counts are held back, because messages were deleted there during the load that still have to be looked up.
    fn apply_load(
        &mut self,
        user: UserId,
        load: Load,
        loaded: LoadedRooms,
        out: &mut Vec<Output>,
    ) -> HashSet<RoomId> {
        let before = self.shown(user);
        let heads: Vec<_> = loaded.rooms.iter().map(|loaded| (loaded.room, loaded.log.head)).collect();
        let is_unchanged = |room: &RoomId| !load.joined_or_left.contains(room);
        // The user may have left rooms without this node's knowledge.
        let found: HashSet<RoomId> = loaded.rooms.iter().map(|loaded| loaded.room).collect();
        let known = self.memberships(user).map(|membership| membership.room);
        let gone: Vec<_> = known.filter(|room| !found.contains(room) && is_unchanged(room)).collect();
        gone.into_iter().for_each(|room| self.removed(user, room, ErrorCode::NotAMember, out));
        let rooms = loaded.rooms.into_iter().filter(|loaded| is_unchanged(&loaded.room));
        let missed: Vec<_> = rooms.flat_map(|room| self.add_room(user, room)).collect();
        for (room, seq) in load.marks {
            self.advance_mark(user, room, seq);
        }
        missed.into_iter().for_each(|(room, update)| self.head_changed(room, update));
        for (room, seq) in loaded.mentions.into_iter().chain(load.mentions) {
            self.mentioned(user, room, seq);
        }
        let held_back = heads.into_iter().filter(|(room, head)| self.look_up_again_after(*room, *head));
        let held_back: HashSet<RoomId> = held_back.map(|(room, _)| room).collect();
        self.send_corrections(user, &before, &held_back, out);
        held_back
    }

    /// Adds a room, or what the load knows better. Returns what has happened meanwhile in a room that was not watched.
    fn add_room(&mut self, user: UserId, loaded: LoadedRoom) -> Vec<(RoomId, HeadUpdate)> {
        let LoadedRoom { room, mark, log, is_ephemeral } = loaded;
        let mark = RoomCounts::new(mark, log.read);
        let is_new = !self.rooms.contains_key(&room);
        self.rooms.entry(room).or_insert_with(|| WatchedRoom::after(log.head)).is_ephemeral = is_ephemeral;
        if self.note_log(room, &log) && !is_new {
            self.grown.insert(room);
        }
        let watched = self.rooms.entry(room).or_default();
        let Some(connected) = self.users.get_mut(&user) else { return Vec::new() };
        if watched.members.insert(user) {
            connected.add(Membership { room, mark });
        } else {
            self.advance_mark(user, room, mark.seq);
            if let Some(known) = self.users.get_mut(&user).and_then(|connected| connected.mark_in(room)) {
                known.advance(mark); // adds the totals
            }
        }
        // A join also begins to watch a room, and leaves its earlier updates here.
        let mut updates = self.unwatched.iter().filter_map(|updates| updates.get(&room));
        if is_ephemeral || !is_new && updates.all(|update| update.head.seq <= log.head) {
            return Vec::new();
        }
        let [new, old] = &mut self.unwatched;
        [old, new].into_iter().filter_map(|updates| updates.remove_entry(&room)).collect()
    }

    /// Stops watching a room. A load that is under way may still find it, so the updates since that load began are kept.
    pub(super) fn remove_room(&mut self, room: RoomId) {
        let Some(watched) = self.rooms.remove(&room) else { return };
        if self.loads.first().is_some_and(|oldest| *oldest <= watched.updated_after) {
            let mut update = HeadUpdate::new(watched.head);
            update.deletions.is_incomplete = watched.incomplete_at > 0 || watched.deleted.count() > 0;
            self.unwatched[0].entry(room).or_default().merge(update);
        }
    }

    fn shown(&self, user: UserId) -> Shown {
        self.memberships(user).map(|it| (it.room, (self.count(user, it), it.mark.seq))).collect()
    }

    fn send_corrections(
        &mut self,
        user: UserId,
        before: &Shown,
        held_back: &HashSet<RoomId>,
        out: &mut Vec<Output>,
    ) {
        let (mut frames, mut heads) = (Vec::new(), Vec::new());
        for (room, (head, mark)) in self.shown(user) {
            let (old_head, old_mark) = before.get(&room).copied().unwrap_or((None, mark));
            if mark != old_mark {
                match self.mark_frame(user, room) {
                    Some(frame) => frames.push(frame),
                    None => self.keep_mark(user, room),
                }
            }
            heads.extend(head.filter(|head| old_head != Some(*head) && !held_back.contains(&room)));
        }
        if !heads.is_empty() {
            frames.push(heads_frame(heads));
        }
        for session in self.told_sessions(user) {
            out.extend(frames.iter().map(|frame| session.push(frame, FrameClass::Answer)));
        }
    }

    /// This node may have missed something of any user.
    pub(crate) fn outdate(&mut self, now: Instant) {
        self.outdated.since = Some(now);
    }

    /// This node may have missed something of one user. Nothing has to be done if everybody is loaded soon.
    pub(crate) fn outdate_user(&mut self, user: UserId) {
        if self.outdated.since.is_none() && self.users.contains_key(&user) {
            self.outdated.single.insert(user);
        }
    }

    /// This node may have missed read marks of one user.
    pub(crate) fn outdate_marks(&mut self, user: UserId, now: Instant) {
        if self.users.contains_key(&user) {
            self.outdated.marks.insert(user, now);
        }
    }

    fn read_outdated_marks(&mut self, now: Instant, out: &mut Vec<Output>) {
        let Outdated { since, marks, .. } = &mut self.outdated;
        if since.is_some() {
            return marks.clear(); // everybody is loaded soon
        }
        let due = marks.extract_if(|_, since| now - *since >= SETTLED).take(MARK_READS_AT_ONCE);
        for user in due.map(|(user, _)| user).collect::<Vec<_>>() {
            let rooms: Vec<RoomId> = self.memberships(user).map(|membership| membership.room).collect();
            // Only its owner can read a mark of an ephemeral room, and a load that is under way may be too old.
            let has_ephemeral =
                rooms.iter().any(|room| self.rooms.get(room).is_some_and(|it| it.is_ephemeral));
            if has_ephemeral || self.users.get(&user).is_some_and(|connected| connected.load.is_some()) {
                self.outdate_user(user);
            } else if !rooms.is_empty() {
                out.push(Output::Query(Query::ReadMarks(user, rooms)));
            }
        }
    }

    pub(super) fn read_marks_found(
        &mut self,
        user: UserId,
        marks: Vec<(RoomId, Seq)>,
        out: &mut Vec<Output>,
    ) {
        for (room, seq) in marks {
            if self.membership(user, room).is_some_and(|membership| membership.mark.seq < seq) {
                self.mark_read(user, room, seq, out);
            }
        }
    }

    fn forget_unwatched(&mut self, now: Instant) {
        let (at, event) = *self.outdated.forgot_at.get_or_insert((now, 0));
        if now - at >= MEMORY && self.loads.first().is_none_or(|oldest| *oldest > event) {
            self.outdated.forgot_at = Some((now, self.events));
            self.authors.retain(|(_, room)| self.rooms.contains_key(room));
            self.unwatched = [HashMap::new(), std::mem::take(&mut self.unwatched[0])];
        }
    }

    /// Loads the next outdated users. To be called each second.
    pub(crate) fn reload_outdated(&mut self, now: Instant, out: &mut Vec<Output>) {
        self.read_outdated_marks(now, out);
        self.forget_unwatched(now);
        let under_way = self.users.values().filter(|connected| connected.load.is_some()).count();
        let free = self.outdated.next_limit().saturating_sub(under_way);
        let Outdated { since, all, single, .. } = &mut self.outdated;
        if all.is_empty() && since.take_if(|since| now - *since >= SETTLED).is_some() {
            all.extend(self.users.keys());
        }
        let mut batch: Vec<UserId> = single.iter().take(free).copied().collect();
        batch.iter().for_each(|user| _ = single.remove(user));
        batch.extend(all.split_off(all.len().saturating_sub(free - batch.len())));
        for user in batch {
            // A load that is under way may be too old.
            if !self.start_load(user, out) && self.users.contains_key(&user) {
                self.outdated.single.insert(user);
            }
        }
    }
}

//! The heads of the rooms in which connected users are members, and the read marks of these users. An unread count is the
//! difference of the two.
//!
//! [`loading`]: how users come and go, and get their rooms. [`deletions`]: which messages don't count any more. [`news`]: which
//! sessions get new heads, and when. [`latest`]: the entries that precede heads, and their [`tails`].
//! [`untold_marks`]: read marks that have to wait.
//! [`backlog`]: heads that a session could not take yet. [`totals`]: sums for users in many rooms.
//! [`authors`]: which readers hear of a changed profile.

mod authors;
mod backlog;
mod deletions;
mod latest;
mod loading;
mod news;
mod tails;
#[cfg(test)]
mod tests;
mod totals;
mod untold_marks;

use std::{
    collections::{BTreeSet, HashMap, HashSet, hash_map::Entry},
    sync::Arc,
};

use protocol::{
    ErrorCode, RoomId, Seq, ServerFrame, SessionId, UserId,
    server::{Head, Heads, ReadMark, ThreadHead, Totals},
};
use store::{
    rules::{programs::backends::BackendId, read_marks::unread::DeletedMessages},
    traits::{
        log::LogCounts,
        members::{MemberRecord, MemberState},
    },
};

use self::{
    latest::Fetch,
    loading::{Load, Outdated},
    news::Announced,
    tails::Tails,
    totals::UserTotals,
};
use super::{
    latest_frame::{Detail, LatestFrame},
    query::{Answer, MarkLookup, Query},
};
use crate::{
    room_counts::{HeadUpdate, MAX_MENTIONED, RoomCounts},
    session::{FrameClass, Notice, Session, StartGuard},
};

/// Most news of threads that wait. Beyond that, followers find replies when they list their threads.
const MAX_UNTOLD_THREADS: usize = 10_000;

/// What the actor has to do, in this order.
#[derive(Debug)]
pub(super) enum Output {
    Push(Session, ServerFrame, FrameClass),
    /// Entries, and the heads that announce them unless all of these wait for a lookup.
    PushLatest(Session, Vec<Arc<LatestFrame>>, Option<ServerFrame>),
    PushTotals(Session, Totals),
    /// This user's profile has changed.
    PushChanged(Session, UserId),
    Notify(Session, Notice),
    /// Its answer goes to [`UnreadState::answered`].
    Query(Query),
    /// The user has read the messages up to here that mention them by name.
    DeleteMentions {
        user: UserId,
        room: RoomId,
        upto: Seq,
    },
}

/// Users who are connected, or away for a moment, and their rooms.
#[derive(Default)]
pub(super) struct UnreadState {
    users: HashMap<UserId, ConnectedUser>,
    rooms: HashMap<RoomId, WatchedRoom>,
    /// Rooms of which all sessions have to be told.
    news: HashSet<RoomId>,
    /// Rooms with new entries, for which previews may wait.
    grown: HashSet<RoomId>,
    /// Rooms whose previews wait.
    held: HashSet<RoomId>,
    /// Counts the rounds of news, which are about a second apart.
    round: u64,
    /// Rooms whose new entries are being fetched.
    fetching: HashMap<RoomId, Fetch>,
    tails: Tails,
    /// Rooms whose deleted messages have to be looked up.
    deletion_lookups: HashSet<RoomId>,
    /// News of threads that wait for the user's unread count in their room.
    untold_threads: Vec<(UserId, ThreadHead)>,
    /// Rooms whose read marks some session has not been told: at most those that the user has read during a load.
    untold_marks: HashMap<UserId, BTreeSet<RoomId>>,
    /// Unread messages that mention a user by name.
    mentions: HashMap<(UserId, RoomId), BTreeSet<Seq>>,
    /// What has changed in this node's rooms since the other nodes were told.
    for_others: HashMap<RoomId, HeadUpdate>,
    /// What has changed lately, and before that, in rooms that nobody here was known to be in.
    unwatched: [HashMap<RoomId, HeadUpdate>; 2],
    /// The numbers of the loads that are not answered yet.
    loads: BTreeSet<u64>,
    outdated: Outdated,
    /// Rooms whose heads a session still has to receive: at most those of its user.
    backlog: HashMap<(UserId, SessionId), BTreeSet<RoomId>>,
    totals: UserTotals,
    /// Users whose profiles the readers of a room have asked for.
    authors: BTreeSet<(UserId, RoomId)>,
    /// Counts connections and loads, to tell which came first.
    events: u64,
    /// Whether there are no other nodes, of which something could be missed.
    is_alone: bool,
}

#[derive(Default)]
struct ConnectedUser {
    sessions: Vec<UnreadSession>,
    /// By room id.
    memberships: Vec<Membership>,
    /// Whether the user's rooms were loaded.
    is_loaded: bool,
    /// The load that is under way.
    load: Option<Box<Load>>,
}

struct UnreadSession {
    session: Session,
    /// Rooms that the session has open.
    open: Vec<RoomId>,
    detail: Detail,
    wants_totals: bool,
    /// When it connected, until it was told of its rooms.
    waits_since: Option<u64>,
    /// Kept for as long.
    starting: StartGuard,
}

#[derive(Clone, Copy)]
struct Membership {
    room: RoomId,
    mark: RoomCounts,
}

/// A room with members on this node.
#[derive(Default)]
struct WatchedRoom {
    head: RoomCounts,
    /// The number of the last event before its newest update. Loads up to that number may lack the update.
    updated_after: u64,
    announced: Announced,
    members: HashSet<UserId>,
    /// The deleted messages behind the marks of `members`, and maybe earlier ones.
    deleted: DeletedMessages,
    /// The newest head that came without all its deletions.
    incomplete_at: Seq,
    /// The same when the last lookup began that was answered.
    looked_up_at: Seq,
    /// Whether the room counts its entries anew when it restarts. All of them count as messages.
    is_ephemeral: bool,
}

/// What the state knows.
impl UnreadState {
    /// `is_alone`: whether there are no other nodes.
    pub(super) fn new(is_alone: bool) -> Self {
        Self { is_alone, ..Self::default() }
    }

    /// Takes the answer to an [`Output::Query`].
    pub(super) fn answered(&mut self, answer: Answer, out: &mut Vec<Output>) {
        match answer {
            Answer::Rooms { user, number, loaded } => self.load_ended(user, number, loaded, out),
            Answer::Marks(lookups, Some(logs)) => {
                lookups.iter().zip(logs).for_each(|(lookup, log)| self.mark_found(*lookup, &log, out));
                self.send_awaited_totals(&lookups, out);
            }
            Answer::Marks(mut lookups, None) => {
                lookups.retain(|lookup| self.is_current(lookup));
                look_up_marks(lookups, out);
            }
            Answer::Deletions(lookups, Some(logs)) => self.deletions_found(&lookups, &logs, out),
            Answer::Deletions(lookups, None) => {
                self.deletion_lookups.extend(lookups.iter().map(|lookup| lookup.room));
            }
            Answer::ReadMarks(user, Some(marks)) => self.read_marks_found(user, marks, out),
            Answer::ReadMarks(user, None) => self.outdate_user(user),
            Answer::Latest(answers) => self.latest_found(answers, out),
        }
    }

    /// A room's head with the user's unread count. `None` if the user is no member, or totals are missing.
    fn unread(&self, user: UserId, room: RoomId) -> Option<Head> {
        self.count(user, self.membership(user, room)?)
    }

    fn count(&self, user: UserId, Membership { room, mark }: Membership) -> Option<Head> {
        let WatchedRoom { head, deleted, is_ephemeral, .. } = self.rooms.get(&room)?;
        let (entries, messages) = head.since(mark);
        if entries == 0 || *is_ephemeral {
            return Some(Head { room, head: head.seq, unread: entries, mentions: 0 });
        }
        let left = messages?.since(deleted.between(mark.seq, head.seq));
        let by_name = self.mentions.get(&(user, room)).into_iter().flatten();
        let by_name = by_name.filter(|seq| !deleted.contains(**seq)).count() as u64;
        let unread = left.messages.min(entries);
        Some(Head { room, head: head.seq, unread, mentions: (left.room_mentions + by_name).min(unread) })
    }

    fn memberships(&self, user: UserId) -> impl Iterator<Item = Membership> {
        self.users.get(&user).into_iter().flat_map(|connected| connected.memberships.iter().copied())
    }

    fn membership(&self, user: UserId, room: RoomId) -> Option<Membership> {
        let connected = self.users.get(&user)?;
        Some(connected.memberships[connected.place_of(room).ok()?])
    }

    /// The sessions of a user that were told of their rooms. The others may know more than this node does.
    fn told_sessions(&self, user: UserId) -> impl Iterator<Item = &UnreadSession> {
        let sessions = self.users.get(&user).into_iter().flat_map(|connected| &connected.sessions);
        sessions.filter(|session| session.waits_since.is_none())
    }

    /// Those of them that don't have this room open.
    fn sessions_outside(&self, user: UserId, room: RoomId) -> impl Iterator<Item = &UnreadSession> {
        self.told_sessions(user).filter(move |session| !session.open.contains(&room))
    }
}

/// Heads.
impl UnreadState {
    /// A room of this node has new entries.
    pub(super) fn local_head_changed(&mut self, room: RoomId, update: HeadUpdate) {
        if !self.is_alone {
            self.for_others.entry(room).or_default().merge(update.clone());
        }
        self.head_changed(room, update);
    }

    /// What the other nodes have to be told.
    pub(super) fn take_for_others(&mut self) -> impl Iterator<Item = (RoomId, HeadUpdate)> {
        self.for_others.drain()
    }

    /// A room of another node has new entries.
    pub(super) fn remote_head_changed(&mut self, room: RoomId, mut update: HeadUpdate) {
        let may_lack_some = self.outdated.concerns_everybody();
        update.deletions.is_incomplete |= may_lack_some && self.may_have_deletions(room, update.head);
        self.head_changed(room, update);
    }

    fn head_changed(&mut self, room: RoomId, update: HeadUpdate) {
        if let Some(fetch) = self.fetching.get_mut(&room) {
            return fetch.updates.push(update);
        }
        self.tails.update(room, &update);
        self.note_deletions(room, &update);
        let Some(watched) = self.rooms.get_mut(&room) else {
            self.unwatched[0].entry(room).or_default().merge(update);
            return;
        };
        watched.updated_after = self.events;
        self.totals.room_changed(room);
        let HeadUpdate { head, mentioned, .. } = update;
        if head.seq == watched.head.seq && watched.head.totals.is_some() && mentioned.is_empty() {
            return; // a new owner repeats what the last one has told
        }
        if mentioned.is_empty() { &mut self.grown } else { &mut self.news }.insert(room);
        if watched.is_ephemeral && head.seq < watched.head.seq {
            // It has restarted, and nobody has read anything of its new incarnation.
            watched.head.seq = head.seq;
            for user in &watched.members {
                if let Some(mark) = self.users.get_mut(user).and_then(|connected| connected.mark_in(room)) {
                    mark.seq = 0;
                }
            }
        } else {
            watched.head.advance(head);
        }
        for (user, seq) in mentioned {
            self.mentioned(user, room, seq);
        }
    }

    /// Notes that a message mentions a user by name.
    fn mentioned(&mut self, user: UserId, room: RoomId, seq: Seq) {
        let Some(connected) = self.users.get_mut(&user) else { return };
        if let Some(load) = connected.load.as_mut().filter(|load| load.mentions.len() < MAX_MENTIONED) {
            load.mentions.push((room, seq));
        }
        if connected.mark_in(room).is_some_and(|mark| seq > mark.seq) {
            self.mentions.entry((user, room)).or_default().insert(seq);
        }
    }

    /// Tells these users what is new in a thread.
    pub(super) fn thread(&mut self, users: &[UserId], thread: ThreadHead, out: &mut Vec<Output>) {
        let (room, mut lookups) = (thread.room, Vec::new());
        for &user in users {
            if let Some(Membership { mark, .. }) = self.tell_of_thread(user, thread, out) {
                lookups.push(MarkLookup { user, room, mark: mark.seq, is_new_mark: false });
            }
        }
        look_up_marks(lookups, out);
    }

    /// Clients of release `d61934f` expect a room with its count in each frame. If that count lacks totals, the news waits, and the
    /// membership is returned.
    fn tell_of_thread(
        &mut self,
        user: UserId,
        thread: ThreadHead,
        out: &mut Vec<Output>,
    ) -> Option<Membership> {
        let membership = self.membership(user, thread.room)?;
        let Some(head) = self.count(user, membership) else {
            self.untold_threads
                .extend((self.untold_threads.len() < MAX_UNTOLD_THREADS).then_some((user, thread)));
            return Some(membership);
        };
        let frame = ServerFrame::Heads(Heads { rooms: vec![head], threads: vec![thread] });
        out.extend(self.told_sessions(user).map(|to| to.push(&frame, FrameClass::Ephemeral)));
        None
    }
}

/// Read marks.
impl UnreadState {
    /// A user has read up to this entry. Their sessions are told now, or when the count was looked up.
    pub(super) fn mark_read(&mut self, user: UserId, room: RoomId, seq: Seq, out: &mut Vec<Output>) {
        self.keep_mark_for_load(user, room);
        let Some((mark, had_mentions)) = self.advance_mark(user, room, seq) else { return };
        let knows_deletions =
            self.rooms.get(&room).is_some_and(|watched| !watched.lacks_deletions_after(mark));
        match self.mark_frame(user, room).filter(|_| knows_deletions) {
            Some(frame) => out.extend(self.told_sessions(user).map(|to| to.push(&frame, FrameClass::Answer))),
            None => look_up_marks(vec![MarkLookup { user, room, mark, is_new_mark: true }], out),
        }
        if had_mentions {
            out.push(Output::DeleteMentions { user, room, upto: mark });
        }
    }

    /// Returns where the mark is now, and whether it has passed messages that mention the user by name.
    fn advance_mark(&mut self, user: UserId, room: RoomId, seq: Seq) -> Option<(Seq, bool)> {
        let connected = self.users.get_mut(&user)?;
        if let Some(load) = &mut connected.load {
            load.marks.entry(room).and_modify(|known| *known = seq.max(*known)).or_insert(seq);
        }
        let (head, mark) = (self.rooms.get(&room)?.head, connected.mark_in(room)?);
        self.totals.user_changed(user);
        // Marks that two nodes have passed on may overtake each other.
        if seq > mark.seq {
            *mark = head.at(seq);
        }
        let mut had_mentions = false;
        if let Entry::Occupied(mut mentions) = self.mentions.entry((user, room)) {
            let unread = mentions.get_mut().split_off(&(mark.seq + 1));
            had_mentions = !mentions.insert(unread).is_empty();
            if mentions.get().is_empty() {
                mentions.remove();
            }
        }
        Some((mark.seq, had_mentions))
    }

    /// `None` if the user is no member, or totals are missing.
    fn mark_frame(&self, user: UserId, room: RoomId) -> Option<ServerFrame> {
        let membership = self.membership(user, room)?;
        let Head { unread, mentions, .. } = self.count(user, membership)?;
        Some(ServerFrame::ReadMark(ReadMark { room, seq: membership.mark.seq, unread, mentions }))
    }

    /// Whether the user's mark is still the one that is looked up.
    fn is_current(&self, lookup: &MarkLookup) -> bool {
        self.membership(lookup.user, lookup.room).is_some_and(|membership| membership.mark.seq == lookup.mark)
    }

    fn mark_found(&mut self, lookup: MarkLookup, log: &LogCounts, out: &mut Vec<Output>) {
        let MarkLookup { user, room, mark: seq, is_new_mark } = lookup;
        if let Some(fetch) = self.fetching.get_mut(&room).filter(|fetch| log.head > fetch.upto) {
            return fetch.marks.push((lookup, log.clone()));
        }
        if self.note_log(room, log) {
            self.grown.insert(room);
        }
        let mark = self.users.get_mut(&user).and_then(|connected| connected.mark_in(room));
        let Some(mark) = mark else { return };
        if mark.seq == seq {
            mark.totals = Some(log.read);
        } else if is_new_mark {
            return; // the newer mark has its own frame
        } else if mark.totals.is_none() {
            // That frame has no head, so the sessions still wait for this one.
            return look_up_marks(vec![MarkLookup { mark: mark.seq, ..lookup }], out);
        }
        if is_new_mark {
            let Some(frame) = self.mark_frame(user, room) else { return self.keep_mark(user, room) };
            out.extend(self.told_sessions(user).map(|to| to.push(&frame, FrameClass::Answer)));
        } else if let Some(head) = self.unread(user, room) {
            let frame = heads_frame(vec![head]);
            let outside =
                self.sessions_outside(user, room).filter(|to| !self.awaits_entries(room, to.detail));
            out.extend(outside.map(|to| to.push(&frame, FrameClass::Answer)));
        }
    }
}

/// Who is in which room.
impl UnreadState {
    /// Notes that a session has opened or closed a room.
    pub(super) fn open(&mut self, user: UserId, id: SessionId, room: RoomId, open: bool) {
        let Some(connected) = self.users.get_mut(&user) else { return };
        // The user may have been removed since.
        let may_open = !connected.is_loaded || connected.is_in(room);
        if let Some(session) = connected.sessions.iter_mut().find(|other| other.session.id == id) {
            session.open.retain(|other| *other != room);
            if open && may_open {
                // Most sessions have one room open.
                session.open.reserve_exact(1);
                session.open.push(room);
            }
        }
    }

    /// The entry `head` has changed a user's membership.
    pub(super) fn member(
        &mut self,
        user: UserId,
        room: RoomId,
        state: MemberState,
        head: Seq,
        out: &mut Vec<Output>,
    ) {
        if state == MemberState::Joined
            && head == MemberRecord::FROM_START
            && BackendId::of_room(room).is_some()
        {
            // Only the store knows how much such a member has read before.
            return self.outdate_user(user);
        }
        if !self.is_alone {
            // Two owners of a room may tell of their changes in any order. The store knows the last one.
            self.outdate_user(user);
        }
        let Some(connected) = self.users.get_mut(&user) else { return };
        if let Some(load) = &mut connected.load {
            load.joined_or_left.insert(room);
        }
        let code = match state {
            MemberState::Joined => return self.joined(user, room, head),
            MemberState::Invited => {
                let frame = heads_frame(vec![Head { room, head, unread: 0, mentions: 0 }]);
                return out.extend(connected.sessions.iter().map(|to| to.push(&frame, FrameClass::Answer)));
            }
            MemberState::Banned => ErrorCode::Banned,
            MemberState::Left | MemberState::Kicked => ErrorCode::NotAMember,
        };
        // An owner that was cut off may tell late of a removal. Who has read what came after it is back.
        let is_back = !self.is_alone && connected.mark_in(room).is_some_and(|mark| mark.seq > head);
        if !is_back || self.rooms.get(&room).is_some_and(|watched| watched.is_ephemeral) {
            self.removed(user, room, code, out);
        }
    }

    pub(super) fn room_deleted(&mut self, room: RoomId, out: &mut Vec<Output>) {
        for load in self.users.values_mut().filter_map(|connected| connected.load.as_mut()) {
            load.joined_or_left.insert(room);
        }
        for user in self.rooms.get(&room).map(|watched| watched.members.clone()).unwrap_or_default() {
            self.removed(user, room, ErrorCode::NotFound, out);
        }
    }

    fn joined(&mut self, user: UserId, room: RoomId, head: Seq) {
        let Some(connected) = self.users.get_mut(&user).filter(|it| !it.is_in(room)) else { return };
        let watched = self.rooms.entry(room).or_insert_with(|| WatchedRoom::after(head.saturating_sub(1)));
        watched.members.insert(user);
        connected.add(Membership { room, mark: watched.head.at(head) });
        self.start_totals(user);
        self.news.insert(room);
        self.head_changed(room, HeadUpdate::new(RoomCounts::without_totals(head)));
    }

    /// Tells the sessions that don't have the room open. The others learn it from the audience.
    fn removed(&mut self, user: UserId, room: RoomId, code: ErrorCode, out: &mut Vec<Output>) {
        let Some(connected) = self.users.get_mut(&user).filter(|it| it.is_in(room)) else { return };
        connected.memberships.retain(|membership| membership.room != room);
        for UnreadSession { session, open, .. } in &mut connected.sessions {
            if !open.contains(&room) {
                out.push(Output::Notify(session.clone(), Notice::Removed { room, code }));
            }
            open.retain(|other| *other != room);
        }
        self.unwatch(user, room);
    }

    fn unwatch(&mut self, user: UserId, room: RoomId) {
        self.mentions.remove(&(user, room));
        self.totals.user_changed(user);
        let Some(watched) = self.rooms.get_mut(&room) else { return };
        watched.members.remove(&user);
        if watched.members.is_empty() {
            self.remove_room(room);
        }
    }
}

impl WatchedRoom {
    /// A room whose entries up to this one need not be sent.
    fn after(announced: Seq) -> Self {
        Self { announced: Announced::upto(announced), ..Self::default() }
    }
}

impl ConnectedUser {
    /// Where the membership is, or else where it belongs.
    fn place_of(&self, room: RoomId) -> Result<usize, usize> {
        self.memberships.binary_search_by_key(&room, |membership| membership.room)
    }

    fn add(&mut self, membership: Membership) {
        if let Err(place) = self.place_of(membership.room) {
            self.memberships.insert(place, membership);
        }
    }

    fn has_many_rooms(&self) -> bool {
        self.memberships.len() > Totals::FEW_ROOMS
    }

    fn is_in(&self, room: RoomId) -> bool {
        self.place_of(room).is_ok()
    }

    fn mark_in(&mut self, room: RoomId) -> Option<&mut RoomCounts> {
        let place = self.place_of(room).ok()?;
        Some(&mut self.memberships[place].mark)
    }
}

impl UnreadSession {
    fn push(&self, frame: &ServerFrame, class: FrameClass) -> Output {
        Output::Push(self.session.clone(), frame.clone(), class)
    }
}

fn heads_frame(rooms: Vec<Head>) -> ServerFrame {
    ServerFrame::Heads(Heads { rooms, threads: Vec::new() })
}

fn look_up_marks(lookups: Vec<MarkLookup>, out: &mut Vec<Output>) {
    if !lookups.is_empty() {
        out.push(Output::Query(Query::Marks(lookups)));
    }
}

/// Makes one query of all that look up marks. It counts equal marks once, and asks each node once.
pub(super) fn merge_mark_lookups(out: &mut Vec<Output>) {
    let mut all = Vec::new();
    out.retain_mut(|output| {
        let Output::Query(Query::Marks(lookups)) = output else { return true };
        all.append(lookups);
        false
    });
    look_up_marks(all, out);
}

//! The summaries of the rooms in which connected users are members, and the read marks and mentions of these users. An unread count
//! is a function of the three.
//!
//! * [`room`]: what is known of a room; [`lookups`]: how the rest is asked for;
//! * [`loading`]: how users come and go; [`repairs`]: what is read again after a loss;
//! * [`news`]: which sessions get new heads, and when; [`latest`]: the entries that precede heads, and their [`tails`];
//! * [`owed`]: what a session can't be told yet; [`totals`]: sums for users in many rooms;
//! * [`exclusions`]: messages that don't count for one user;
//! * [`authors`]: which readers hear of a changed profile; [`invitations`]: what invited users are told.

mod authors;
mod exclusions;
mod invitations;
mod latest;
mod loading;
mod lookups;
mod news;
mod owed;
mod repairs;
mod room;
mod tails;
#[cfg(test)]
mod tests;
mod totals;

use std::{
    collections::{BTreeMap, BTreeSet, HashMap, HashSet, hash_map::Entry},
    sync::Arc,
};

use protocol::{
    ErrorCode, RoomId, Seq, ServerFrame, SessionId, UserId,
    server::{Head, Heads, Totals},
};
use store::{
    rules::{
        programs::backends::BackendId,
        read_marks::{exclusions::Exclusions, unread::DeletedMessages},
    },
    traits::members::{MemberRecord, MemberState, Mention},
};

use self::{
    exclusions::{Correction, ExclusionLookups},
    invitations::Invitations,
    loading::Load,
    owed::Owed,
    repairs::Repairs,
    room::WatchedRoom,
    tails::Tails,
    totals::UserTotals,
};
use super::{
    latest_frame::{Detail, LatestFrame},
    lists::Listed,
    query::{Answer, Lookup, Query, Scope},
};
use crate::{
    messages::ReadPosition,
    peers::PeerId,
    remote::RemoteNodes,
    room_counts::{HeadUpdate, MAX_MENTIONED, RoomCounts, unread_for},
    session::{FrameClass, Notice, Session, StartGuard},
};

/// What the actor has to do, in this order.
#[derive(Debug)]
pub(super) enum Output {
    Push(Session, ServerFrame, FrameClass),
    /// Entries, and the heads that announce them unless all of these wait for a lookup.
    PushLatest(Session, Vec<Arc<LatestFrame>>, Option<ServerFrame>),
    Notify(Session, Notice),
    /// Its answer goes to [`UnreadState::answered`].
    Query(Query),
    /// The user has read their mentions up to here.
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
    /// The mentions after each member's read mark.
    mentions: HashMap<(UserId, RoomId), BTreeMap<Seq, Mention>>,
    /// Mentions in rooms that a user's load, or the news of their join, may be about to add.
    early_mentions: HashMap<UserId, Vec<(RoomId, Mention)>>,
    /// The rooms in which a user has no count until a lookup is answered.
    awaited: HashMap<UserId, HashSet<RoomId>>,
    /// Members whose read mark is only that of their join, until a lookup has checked it.
    unchecked_joins: HashSet<(UserId, RoomId)>,
    /// The members whose counts are being looked up, and the lookups that have yet to begin.
    asked: HashSet<(UserId, RoomId)>,
    lookups: Vec<Lookup>,
    owed: HashMap<(UserId, SessionId), Owed>,
    invitations: Invitations,
    repairs: Repairs,
    excluded: ExclusionLookups,
    /// Rooms of which all sessions have to be told.
    news: HashSet<RoomId>,
    /// Rooms with new entries, for which previews may wait.
    grown: HashSet<RoomId>,
    /// Rooms whose previews wait.
    held: HashSet<RoomId>,
    /// Counts the rounds of news, which are about a second apart.
    round: u64,
    tails: Tails,
    totals: UserTotals,
    /// Users whose profiles the readers of a room have asked for.
    authors: BTreeSet<(UserId, RoomId)>,
    /// Counts connections, loads and newly watched rooms, to tell which came first.
    events: u64,
    /// Whether there are no other nodes, of which something could be missed.
    is_alone: bool,
    /// Says on which node a room is placed.
    placement: Option<Arc<RemoteNodes>>,
}

#[derive(Default)]
struct ConnectedUser {
    sessions: Vec<UnreadSession>,
    /// By room id.
    memberships: Vec<Membership>,
    /// `None` if there are none.
    exclusions: Option<Arc<Exclusions>>,
    is_loaded: bool,
    /// The event at which a node failed that may have left changes of this user unannounced; 0 once the sessions are told.
    loss: u64,
    /// The load that is under way.
    load: Option<Box<Load>>,
}

struct UnreadSession {
    session: Session,
    /// Rooms that the session has open.
    open: Vec<RoomId>,
    detail: Detail,
    wants_totals: bool,
    /// Such a session gets the heads of open rooms, too, with read marks, and totals in place of its first heads.
    wants_view: bool,
    /// When it connected, until its user was loaded.
    waits_since: Option<u64>,
    starting: StartGuard,
}

#[derive(Clone, Copy)]
struct Membership {
    room: RoomId,
    mark: RoomCounts,
}

/// What a count lacks.
#[derive(Clone, Copy)]
enum Missing {
    Summary,
    Excluded,
}

/// What the state knows.
impl UnreadState {
    pub(super) fn new(remote: Arc<RemoteNodes>) -> Self {
        Self { is_alone: remote.peers().is_none(), placement: Some(remote), ..Self::default() }
    }

    /// Takes the answer to an [`Output::Query`].
    pub(super) fn answered(&mut self, answer: Answer, out: &mut Vec<Output>) {
        match answer {
            Answer::User { user, number, loaded } => self.load_ended(user, number, loaded, out),
            Answer::Rooms(answers) => self.rooms_found(answers, out),
            Answer::Latest(answers) => self.latest_found(answers, out),
            Answer::Excluded(answers) => self.excluded_found(answers, out),
        }
    }

    /// Begins the queries that the last event has made necessary. Its lookups share one, which asks each node once.
    pub(super) fn begin_queries(&mut self, out: &mut Vec<Output>) {
        if !self.lookups.is_empty() {
            out.push(Output::Query(Query::Rooms(std::mem::take(&mut self.lookups))));
        }
        if !self.excluded.requests.is_empty() {
            out.push(Output::Query(Query::Excluded(std::mem::take(&mut self.excluded.requests))));
        }
        self.begin_repairs(out);
    }

    /// Whether something waits for a later round, or may have to be repaired in one.
    pub(super) fn needs_rounds(&self) -> bool {
        let has_news = [&self.news, &self.grown, &self.held].iter().any(|rooms| !rooms.is_empty());
        !self.is_alone || has_news || !self.owed.is_empty() || self.totals.are_due() || self.repairs.are_due()
    }

    /// A member's count, or what has to be asked for first.
    fn count(&self, user: UserId, membership: Membership) -> Result<Head, Missing> {
        let Membership { room, mark } = membership;
        let is_awaited = self.awaited.get(&user).is_some_and(|rooms| rooms.contains(&room));
        let watched = self.rooms.get(&room).filter(|_| !is_awaited).ok_or(Missing::Summary)?;
        let head = watched.shown_head();
        let (entries, messages) = head.since(mark);
        if entries == 0 || watched.is_ephemeral() {
            return Ok(Head { room, head: head.seq, unread: entries, mentions: 0, read_seq: None });
        }
        let count = |head: RoomCounts, left_out: &DeletedMessages| {
            let mentions = self.mentions.get(&(user, room)).into_iter().flat_map(BTreeMap::values).copied();
            let messages = head.since(mark).1.ok_or(Missing::Summary)?;
            let (unread, mentions) = unread_for(mark.seq, head.seq, messages, left_out, mentions);
            Ok(Head { room, head: head.seq, unread, mentions, read_seq: None })
        };
        if messages.is_none_or(|counts| counts.messages == 0) {
            return count(head, &watched.deleted);
        }
        match self.correction(user, membership, head) {
            Correction::None => count(head, &watched.deleted),
            Correction::Known(head, excluded) => {
                let mut left_out = excluded.clone();
                left_out.merge(&watched.deleted);
                count(head, &left_out)
            }
            Correction::Unknown => Err(Missing::Excluded),
        }
    }

    /// A user's counts without overviews, and the rooms to which they are invited. `None` if a count is missing, or if there are
    /// more than `most`.
    pub(super) fn list(&self, user: UserId, most: usize) -> Option<(Listed, Vec<RoomId>)> {
        let connected = self.users.get(&user).filter(|it| it.is_loaded && it.memberships.len() <= most)?;
        let exclusions = connected.exclusions.as_deref().cloned().unwrap_or_default();
        let mut listed = Listed { exclusions, ..Listed::default() };
        for membership in &connected.memberships {
            let Head { room, head, unread, mentions, .. } = self.count(user, *membership).ok()?;
            listed.positions.insert(room, ReadPosition { head, read: membership.mark.seq, unread, mentions });
        }
        let invitations = self.invitations.get(&user).into_iter().flat_map(BTreeMap::keys);
        Some((listed, invitations.take(most).copied().collect()))
    }

    fn memberships(&self, user: UserId) -> impl Iterator<Item = Membership> {
        self.users.get(&user).into_iter().flat_map(|connected| connected.memberships.iter().copied())
    }

    fn membership(&self, user: UserId, room: RoomId) -> Option<Membership> {
        let connected = self.users.get(&user)?;
        Some(connected.memberships[connected.place_of(room).ok()?])
    }

    fn mark_mut(&mut self, user: UserId, room: RoomId) -> Option<&mut RoomCounts> {
        let connected = self.users.get_mut(&user)?;
        let place = connected.place_of(room).ok()?;
        self.totals.user_changed(user);
        Some(&mut connected.memberships[place].mark)
    }

    fn members_of(&self, room: RoomId) -> Vec<UserId> {
        self.rooms.get(&room).into_iter().flat_map(|watched| &watched.members).copied().collect()
    }

    /// The sessions whose user was loaded for them. The others may know more than this node does.
    fn told_sessions(&self, user: UserId) -> impl Iterator<Item = &UnreadSession> {
        let sessions = self.users.get(&user).into_iter().flat_map(|connected| &connected.sessions);
        sessions.filter(|session| session.waits_since.is_none())
    }

    /// Those of them that don't have this room open.
    fn sessions_outside(&self, user: UserId, room: RoomId) -> impl Iterator<Item = &UnreadSession> {
        self.told_sessions(user).filter(move |session| !session.open.contains(&room))
    }
}

/// Updates.
impl UnreadState {
    /// A room has new entries. `owner` is its node, if that is another one.
    pub(super) fn update(&mut self, room: RoomId, update: HeadUpdate, owner: Option<PeerId>) {
        self.tails.update(room, &update);
        for mention in &update.mentioned {
            if self.add_mention(room, *mention) {
                self.news.insert(room);
            } else if self.users.get(&mention.user).is_some_and(|connected| !connected.is_in(room)) {
                let early = self.early_mentions.entry(mention.user).or_default();
                early.extend((early.len() < MAX_MENTIONED).then_some((room, *mention)));
            }
        }
        let Some(watched) = self.rooms.get_mut(&room) else { return };
        watched.add_owner(owner);
        watched.receive(update.after, update.head.seq);
        if watched.is_ephemeral() && update.head.seq < watched.head.seq {
            self.restart(room);
        }
        if update.deletions.is_incomplete {
            self.repairs.add_room(room, None);
        }
        self.merge(room, update.head, &update.deletions.messages.iter().copied().collect());
        if let Some(fetch) = self.rooms.get_mut(&room).and_then(|watched| watched.fetch.as_mut()) {
            fetch.updates.push(update);
        }
    }

    /// Adds to a room's summary, and notes what sessions have to be told.
    fn merge(&mut self, room: RoomId, head: RoomCounts, deleted: &DeletedMessages) {
        let Some(watched) = self.rooms.get_mut(&room) else { return };
        let known = watched.head.seq;
        let has_deletions = watched.merge(head, deleted);
        if watched.lacks_updates() {
            self.repairs.note_behind(room, watched.head.seq);
        }
        if watched.is_known && (has_deletions || head.seq > known) {
            if has_deletions { &mut self.news } else { &mut self.grown }.insert(room);
            self.totals.room_changed(room);
        }
    }

    /// An ephemeral room has restarted, and nobody has read anything of its new incarnation.
    fn restart(&mut self, room: RoomId) {
        self.rooms.entry(room).and_modify(|watched| watched.head = RoomCounts::default());
        self.grown.insert(room);
        for user in self.members_of(room) {
            self.mark_mut(user, room).into_iter().for_each(|mark| mark.seq = 0);
        }
    }

    /// No update says that an ephemeral room has ended, so its lost messages may still count.
    fn check_for_restart(&mut self, user: UserId, room: RoomId) {
        let ephemeral = self.rooms.get(&room).filter(|watched| watched.is_ephemeral());
        if ephemeral
            .zip(self.membership(user, room))
            .is_some_and(|(watched, it)| it.mark.seq < watched.head.seq)
        {
            self.ask(user, room);
        }
    }

    /// Returns whether it is a member's, unread, and new.
    fn add_mention(&mut self, room: RoomId, mention: Mention) -> bool {
        let Mention { user, seq, .. } = mention;
        let is_unread = self.membership(user, room).is_some_and(|membership| seq > membership.mark.seq);
        let is_new =
            is_unread && self.mentions.entry((user, room)).or_default().insert(seq, mention).is_none();
        if is_new {
            self.totals.user_changed(user);
        }
        is_new
    }

    /// Notes the nodes on which the rooms are placed now.
    pub(super) fn placement_changed(&mut self) {
        let Some(remote) = &self.placement else { return };
        self.rooms.iter_mut().for_each(|(room, watched)| watched.add_owner(remote.next_owner(*room)));
    }

    /// Drops what no room or load has a use for. To be called each second.
    pub(super) fn tidy(&mut self) {
        self.early_mentions.retain(|user, _| self.users.get(user).is_some_and(|it| it.load.is_some()));
        if self.round.is_multiple_of(10) {
            self.authors.retain(|(_, room)| self.rooms.contains_key(room));
        }
    }
}

/// Read marks.
impl UnreadState {
    /// A user has read up to this entry. Their sessions are told now, or when the count was looked up. They are told even if this node
    /// knows the mark: it may have loaded it a moment later than their clients.
    pub(super) fn mark_read(&mut self, user: UserId, room: RoomId, seq: Seq, out: &mut Vec<Output>) {
        let Some(connected) = self.users.get_mut(&user) else { return };
        if let Some(load) = &mut connected.load {
            load.marks.entry(room).and_modify(|known| *known = seq.max(*known)).or_insert(seq);
        }
        self.owe_mark(user, room);
        self.mark_found(user, room, seq, out);
        self.send_owed(user, out);
    }

    /// Moves a member's mark forward. However this node has learnt of that, all the user's sessions are owed the mark.
    fn mark_found(&mut self, user: UserId, room: RoomId, seq: Seq, out: &mut Vec<Output>) {
        let Some(head) = self.rooms.get(&room).map(|watched| watched.head) else { return };
        let Some(mark) = self.mark_mut(user, room).filter(|mark| seq > mark.seq) else {
            return self.check_for_restart(user, room);
        };
        *mark = head.at(seq);
        self.owe_mark(user, room);
        if let Entry::Occupied(mut mentions) = self.mentions.entry((user, room)) {
            let unread = mentions.get_mut().split_off(&(seq + 1));
            if !mentions.insert(unread).is_empty() {
                out.push(Output::DeleteMentions { user, room, upto: seq });
            }
            if mentions.get().is_empty() {
                mentions.remove();
            }
        }
    }
}

/// Who is in which room.
impl UnreadState {
    /// Notes that a session has opened or closed a room.
    pub(super) fn open(&mut self, user: UserId, id: SessionId, room: RoomId, open: bool) {
        // Other clients learn of a restart from `opened`.
        if open && self.told_sessions(user).any(|to| to.session.id == id && to.wants_view) {
            self.check_for_restart(user, room);
        }
        let Some(connected) = self.users.get_mut(&user) else { return };
        // The user may have been removed since.
        let may_open = !connected.is_loaded || connected.is_in(room);
        if let Some(session) = connected.sessions.iter_mut().find(|other| other.session.id == id) {
            session.open.retain(|other| *other != room);
            if open && may_open && !session.wants_view {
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
        let Some(connected) = self.users.get_mut(&user) else { return };
        if state == MemberState::Joined
            && head == MemberRecord::FROM_START
            && BackendId::of_room(room).is_some()
        {
            // Only the store knows how much such a member has read before.
            return self.repairs.add_user(user, Scope::Mentions, true);
        }
        if !self.is_alone {
            // Two owners of a room may tell of their changes in any order. The store knows the last one.
            self.repairs.add_user_later(user, Scope::Memberships);
        }
        if let Some(load) = &mut connected.load {
            load.joined_or_left.insert(room);
        }
        let code = match state {
            MemberState::Joined if connected.is_in(room) => return,
            MemberState::Joined => return self.joined(user, room, head),
            MemberState::Invited => return self.invitation_announced(user, room, head, out),
            MemberState::Banned => ErrorCode::Banned,
            MemberState::Left | MemberState::Kicked => ErrorCode::NotAMember,
        };
        self.end_invitation(user, room);
        // An owner that was cut off may tell late of a removal. Who has read what came after it is back.
        let is_back = !self.is_alone && self.membership(user, room).is_some_and(|it| it.mark.seq > head);
        if !is_back || self.rooms.get(&room).is_some_and(WatchedRoom::is_ephemeral) {
            self.removed(user, room, code, out);
        }
    }

    pub(super) fn room_deleted(&mut self, room: RoomId, out: &mut Vec<Output>) {
        for load in self.users.values_mut().filter_map(|connected| connected.load.as_mut()) {
            load.joined_or_left.insert(room);
        }
        self.rooms.entry(room).and_modify(|watched| watched.is_known = true);
        self.remove_members(room, ErrorCode::NotFound, out);
    }

    /// If no lookup has found the room, no session has heard of it from this node, and none is told.
    fn remove_members(&mut self, room: RoomId, code: ErrorCode, out: &mut Vec<Output>) {
        let is_known = self.rooms.get(&room).is_some_and(|watched| watched.is_known);
        let out = if is_known { out } else { &mut Vec::new() };
        self.members_of(room).into_iter().for_each(|user| self.removed(user, room, code, out));
    }

    fn joined(&mut self, user: UserId, room: RoomId, head: Seq) {
        self.forget_invitation(user, room);
        if !self.is_alone {
            // An owner that was cut off may tell late of a join, when the user has read on and was removed again.
            self.unchecked_joins.insert((user, room));
        }
        // The updates that followed the join may have come before this.
        if !self.watch(user, room, head, head.saturating_sub(1)).is_known || !self.is_alone {
            self.await_summary(user, room);
        }
        for (room, mention) in self.early_mentions.get(&user).cloned().unwrap_or_default() {
            self.add_mention(room, mention);
        }
        self.start_totals(user);
        self.news.insert(room);
    }

    /// Adds a membership of a connected user. If the room is new here, its entries up to `announced` need not be sent.
    fn watch(&mut self, user: UserId, room: RoomId, mark: Seq, announced: Seq) -> &mut WatchedRoom {
        self.events += 1;
        self.totals.user_changed(user);
        let watched = self.rooms.entry(room).or_insert_with(|| WatchedRoom::new(self.events, announced));
        watched.add_owner(self.placement.as_ref().and_then(|remote| remote.next_owner(room)));
        watched.members.insert(user);
        if let Some(connected) = self.users.get_mut(&user)
            && let Err(place) = connected.place_of(room)
        {
            connected.memberships.insert(place, Membership { room, mark: watched.head.at(mark) });
        }
        watched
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
        self.excluded.forget(user, room);
        self.asked.remove(&(user, room));
        self.unchecked_joins.remove(&(user, room));
        self.stop_awaiting(user, room);
        self.totals.user_changed(user);
        if let Entry::Occupied(mut watched) = self.rooms.entry(room) {
            watched.get_mut().members.remove(&user);
            if watched.get().members.is_empty() {
                watched.remove();
            }
        }
    }
}

impl UnreadSession {
    /// A member's count as this session gets it.
    fn head(&self, head: Head, mark: Seq) -> Head {
        Head { read_seq: self.wants_view.then_some(mark), ..head }
    }

    fn gets_totals(&self, has_many_rooms: bool) -> bool {
        self.wants_view || self.wants_totals && has_many_rooms
    }
}

impl ConnectedUser {
    /// Where the membership is, or else where it belongs.
    fn place_of(&self, room: RoomId) -> Result<usize, usize> {
        self.memberships.binary_search_by_key(&room, |membership| membership.room)
    }

    fn has_many_rooms(&self) -> bool {
        self.memberships.len() > Totals::FEW_ROOMS
    }

    fn has_waiting_session(&self) -> bool {
        self.sessions.iter().any(|session| session.waits_since.is_some())
    }

    fn is_in(&self, room: RoomId) -> bool {
        self.place_of(room).is_ok()
    }
}

fn heads_frame(rooms: Vec<Head>) -> ServerFrame {
    ServerFrame::Heads(Heads { rooms, threads: Vec::new() })
}

//! How users come and go. A *load* reads what belongs to a user: memberships, read marks and mentions. The summaries of their rooms
//! are looked up afterwards, when this node already follows their updates.
//!
//! In a cluster, each new session has its user loaded, because its client may know more than this node.

use std::collections::{HashMap, HashSet};

use protocol::{ErrorCode, RoomId, Seq, SessionId, UserId};

use super::{Detail, Output, UnreadSession, UnreadState, exclusions::blocks_frame};
use crate::{
    session::{Session, StartGuard},
    users::unread::query::{LoadedUser, Query, Scope},
};

/// A load that is under way, and what has changed since it began. That is newer than its answer.
pub(super) struct Load {
    number: u64,
    scope: Scope,
    pub(super) joined_or_left: HashSet<RoomId>,
    pub(super) marks: HashMap<RoomId, Seq>,
}

impl UnreadState {
    /// Adds a session. It gets the heads of its rooms as soon as they are known, and keeps the guard until all are.
    pub(crate) fn connect(&mut self, session: Session, starting: StartGuard, out: &mut Vec<Output>) {
        let (user, id, outbox) = (session.user, session.id, &*session.outbox);
        let (detail, wants_totals, wants_view) =
            (Detail::wanted_by(outbox), outbox.wants_totals(), outbox.wants_view());
        self.events += 1;
        let connected = self.users.entry(user).or_default();
        connected.sessions.retain(|other| other.session.id != id);
        // Most users have one session.
        connected.sessions.reserve_exact(1);
        let waits_since = Some(self.events);
        connected.sessions.push(UnreadSession {
            session,
            open: Vec::new(),
            detail,
            wants_totals,
            wants_view,
            waits_since,
            starting,
        });
        if connected.is_loaded && self.is_alone {
            self.serve_waiting(user, u64::MAX, out);
        } else {
            out.extend(self.begin_load(user, Scope::Mentions).map(Output::Query));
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
            self.invitations.remove(&user);
            let memberships = self.users.remove(&user).into_iter().flat_map(|gone| gone.memberships);
            memberships.for_each(|membership| self.unwatch(user, membership.room));
        }
    }

    pub(super) fn is_loading(&self, user: UserId) -> bool {
        self.users.get(&user).is_some_and(|connected| connected.load.is_some())
    }

    /// `None` if a load is under way, or the user has left.
    pub(super) fn begin_load(&mut self, user: UserId, scope: Scope) -> Option<Query> {
        let connected = self.users.get_mut(&user).filter(|connected| connected.load.is_none())?;
        let scope = if connected.has_waiting_session() { Scope::Mentions } else { scope };
        self.events += 1;
        let number = self.events;
        connected.load =
            Some(Box::new(Load { number, scope, joined_or_left: HashSet::new(), marks: HashMap::new() }));
        let rooms =
            connected.memberships.iter().map(|it| it.room).filter(|_| scope == Scope::Marks).collect();
        Some(Query::User { user, number, scope, rooms })
    }

    /// Takes the answer to a load. Sessions that connected too late for it get another one.
    pub(super) fn load_ended(
        &mut self,
        user: UserId,
        number: u64,
        loaded: Option<LoadedUser>,
        out: &mut Vec<Output>,
    ) {
        self.repairs.load_ended(user);
        let Some(connected) = self.users.get_mut(&user) else { return };
        let Some(load) = connected.load.take_if(|load| load.number == number) else { return };
        let Some(loaded) = loaded else {
            // Closed sessions would come back at once, and cost the store more.
            return self.repairs.add_user(user, load.scope, connected.has_waiting_session());
        };
        connected.is_loaded = true;
        self.apply_load(user, *load, loaded, out);
        self.serve_waiting(user, if self.is_alone { u64::MAX } else { number }, out);
        if self.users.get(&user).is_some_and(|connected| connected.has_waiting_session()) {
            out.extend(self.begin_load(user, Scope::Mentions).map(Output::Query));
        }
    }

    fn apply_load(&mut self, user: UserId, load: Load, loaded: LoadedUser, out: &mut Vec<Output>) {
        let is_unchanged = |room: &RoomId| !load.joined_or_left.contains(room);
        let found: HashSet<RoomId> = loaded.rooms.iter().map(|(room, ..)| *room).collect();
        let gone = self
            .memberships(user)
            .map(|it| it.room)
            .filter(|room| !found.contains(room) && is_unchanged(room));
        for room in Vec::from_iter(gone) {
            self.removed(user, room, ErrorCode::NotAMember, out);
        }
        for (room, mark, durability) in loaded.rooms.into_iter().filter(|(room, ..)| is_unchanged(room)) {
            match self.rooms.get(&room).filter(|watched| watched.members.contains(&user)) {
                // Only its owner knows the read mark.
                Some(watched) if watched.is_ephemeral() => self.ask(user, room),
                Some(_) => self.mark_found(user, room, mark, out),
                None if load.scope == Scope::Marks => {}
                None => {
                    let watched = self.watch(user, room, mark, Seq::MAX);
                    watched.durability = watched.durability.or(durability);
                    self.await_summary(user, room);
                    self.owe_head(user, room);
                    if load.scope < Scope::Mentions {
                        self.repairs.add_user(user, Scope::Mentions, false);
                    }
                }
            }
        }
        if load.scope > Scope::Marks && !self.is_alone {
            self.invitations_found(user, loaded.invitations, &load.joined_or_left, out);
        }
        load.marks.into_iter().for_each(|(room, seq)| self.mark_found(user, room, seq, out));
        for (room, mention) in
            loaded.mentions.into_iter().chain(self.early_mentions.remove(&user).into_iter().flatten())
        {
            if self.add_mention(room, mention) {
                self.owe_head(user, room);
            }
        }
        if let Some(exclusions) = loaded.exclusions {
            self.exclusions_found(user, exclusions, out);
        }
        if let Some(connected) = self.users.get_mut(&user).filter(|it| (1..load.number).contains(&it.loss)) {
            connected.loss = 0;
            self.tell_of_unknown_changes(user, out);
        }
    }

    /// Owes their first counts to the sessions that have waited since before this event.
    fn serve_waiting(&mut self, user: UserId, before: u64, out: &mut Vec<Output>) {
        let Some(connected) = self.users.get_mut(&user) else { return };
        let has_many_rooms = connected.has_many_rooms();
        let blocked = connected.exclusions.as_ref().map_or(&[][..], |exclusions| exclusions.blocked());
        let served = connected.sessions.iter_mut().filter_map(|to| {
            to.waits_since.take_if(|since| *since < before)?;
            out.extend((!blocked.is_empty()).then(|| blocks_frame(to, blocked)));
            Some((to.session.id, to.gets_totals(has_many_rooms)))
        });
        let served = Vec::from_iter(served);
        if !served.is_empty() && !self.is_alone {
            let rooms = Vec::from_iter(self.memberships(user).map(|membership| membership.room));
            rooms.into_iter().for_each(|room| self.await_summary(user, room));
        }
        for (session, _) in served.iter().filter(|(_, has_totals_instead)| !has_totals_instead) {
            self.owe_first_heads(user, *session);
        }
        self.release_guards(user);
        self.send_owed(user, out);
        if served.is_empty() { self.start_totals(user) } else { self.send_first_totals(user, out) }
    }

    /// The member has no count until a lookup has found the room's summary.
    pub(super) fn await_summary(&mut self, user: UserId, room: RoomId) {
        self.awaited.entry(user).or_default().insert(room);
        self.ask(user, room);
    }

    pub(super) fn stop_awaiting(&mut self, user: UserId, room: RoomId) {
        if self.awaited.get_mut(&user).is_some_and(|rooms| rooms.remove(&room) && rooms.is_empty()) {
            self.awaited.remove(&user);
            self.release_guards(user);
        }
    }

    fn release_guards(&mut self, user: UserId) {
        let connected = self.users.get_mut(&user).filter(|_| !self.awaited.contains_key(&user));
        let sessions = connected.into_iter().flat_map(|connected| &mut connected.sessions);
        sessions.filter(|to| to.waits_since.is_none()).for_each(|to| to.starting = None);
    }
}

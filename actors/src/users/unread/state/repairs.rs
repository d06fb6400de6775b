//! Reads again what lost announcements would have said. Few repairs run at a time, so new sessions hardly wait for them.
//!
//! A room is looked up if its updates have a gap, or if a failed node may have owned it. That node may also have stored a change of
//! any user, so all of them are read again.

use std::{
    collections::{HashMap, HashSet, VecDeque},
    time::Duration,
};

use protocol::{RoomId, Seq, UserId};
use tokio::time::Instant;

use super::{Output, UnreadState};
use crate::{
    remote::losses::{Loss, SETTLED},
    users::unread::query::{Lookup, Purpose, Query, Scope},
};

/// Repairs that run at the same time.
const AT_ONCE: usize = 8;
/// Repairs that begin in one second.
const PER_SECOND: usize = 500;
/// How long an update may be late. Each node announces its updates once a second, so a new owner may do so before the last one.
const LATE: Duration = Duration::from_millis(2_500);

#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash)]
enum Subject {
    Room(RoomId),
    User(UserId),
}

/// What has to be read of a subject. Requests for the same one are merged.
#[derive(Clone, Copy, Default)]
struct Job {
    /// For a room: when a loss was noticed. Without one, only its deletions are missing.
    lost_at: Option<Instant>,
    /// For a user.
    scope: Option<Scope>,
    is_urgent: bool,
}

/// The queue of repairs. It has at most one for each user and room of this node.
#[derive(Default)]
pub(super) struct Repairs {
    jobs: HashMap<Subject, Job>,
    urgent: VecDeque<Subject>,
    others: VecDeque<Subject>,
    running: HashSet<Subject>,
    begun_this_second: usize,
    /// Rooms that lack updates, each with the head up to which they did at that time.
    behind: HashMap<RoomId, (Seq, Instant)>,
    /// Users who are read when the events of this time have settled.
    delayed: HashMap<UserId, (Scope, Instant)>,
}

impl Repairs {
    pub(super) fn add_room(&mut self, room: RoomId, lost_at: Option<Instant>) {
        self.add(Subject::Room(room), Job { lost_at, scope: None, is_urgent: lost_at.is_none() });
    }

    /// `is_urgent`: a session waits for it.
    pub(super) fn add_user(&mut self, user: UserId, scope: Scope, is_urgent: bool) {
        self.add(Subject::User(user), Job { lost_at: None, scope: Some(scope), is_urgent });
    }

    pub(super) fn add_user_later(&mut self, user: UserId, scope: Scope) {
        let known = self.delayed.entry(user).or_insert((scope, Instant::now()));
        *known = (scope.max(known.0), Instant::now());
    }

    fn add(&mut self, subject: Subject, new: Job) {
        let old = self.jobs.get(&subject).copied();
        let Job { lost_at, scope, is_urgent } = old.unwrap_or_default();
        let job = Job {
            lost_at: lost_at.max(new.lost_at),
            scope: scope.max(new.scope),
            is_urgent: is_urgent || new.is_urgent,
        };
        self.jobs.insert(subject, job);
        if old.is_none_or(|old| old.is_urgent != job.is_urgent) {
            self.enqueue(subject);
        }
    }

    /// Has a job begin that may have waited for an earlier one.
    fn enqueue(&mut self, subject: Subject) {
        match self.jobs.get(&subject) {
            Some(job) if job.is_urgent => self.urgent.push_back(subject),
            Some(_) => self.others.push_back(subject),
            None => {}
        }
    }

    pub(super) fn room_ended(&mut self, lookup: Lookup, is_found: bool) {
        self.running.remove(&Subject::Room(lookup.room));
        self.enqueue(Subject::Room(lookup.room));
        if !is_found {
            self.add_room(lookup.room, if let Purpose::Loss(at) = lookup.purpose { Some(at) } else { None });
        }
    }

    /// Any load of a user has ended.
    pub(super) fn load_ended(&mut self, user: UserId) {
        self.running.remove(&Subject::User(user));
        self.enqueue(Subject::User(user));
    }

    pub(super) fn are_due(&self) -> bool {
        !(self.jobs.is_empty() && self.behind.is_empty() && self.delayed.is_empty())
    }

    pub(super) fn note_behind(&mut self, room: RoomId, head: Seq) {
        self.behind.entry(room).or_insert_with(|| (head, Instant::now()));
    }
}

impl UnreadState {
    /// Announcements are lost.
    pub(crate) fn repair(&mut self, loss: Loss, now: Instant) {
        for (room, watched) in self.rooms.iter().filter(|(_, watched)| !watched.is_ephemeral()) {
            let is_concerned = match loss {
                Loss::Of(peer, heard_at) => watched.owners.contains(&peer) || watched.since.0 >= heard_at,
                Loss::Any => true,
            };
            if is_concerned {
                self.repairs.add_room(*room, Some(now));
            }
        }
        self.events += 1;
        for (user, connected) in &mut self.users {
            connected.loss = self.events;
            self.repairs.add_user(*user, Scope::Exclusions, false);
        }
    }

    /// A user's home did not know of this node, and so has passed no read marks on to it.
    pub(crate) fn home_moved(&mut self, user: UserId) {
        if self.users.contains_key(&user) {
            self.repairs.add_user_later(user, Scope::Marks);
        }
    }

    /// Queues the repairs that are due. To be called each second.
    pub(crate) fn plan_repairs(&mut self, now: Instant) {
        self.repairs.begun_this_second = 0;
        for (user, (scope, _)) in
            Vec::from_iter(self.repairs.delayed.extract_if(|_, (_, at)| now - *at >= SETTLED))
        {
            self.repairs.add_user(user, scope, false);
        }
        for (room, (head, _)) in
            Vec::from_iter(self.repairs.behind.extract_if(|_, (_, at)| now - *at >= LATE))
        {
            match self.rooms.get(&room).filter(|watched| watched.lacks_updates()) {
                Some(watched) if watched.received < head || watched.retries_left.is_some() => {
                    self.repairs.add_room(room, Some(now))
                }
                Some(watched) => self.repairs.note_behind(room, watched.head.seq),
                None => {}
            }
        }
    }

    /// Begins the next repairs.
    pub(super) fn begin_repairs(&mut self, out: &mut Vec<Output>) {
        while self.repairs.running.len() < AT_ONCE
            && self.repairs.begun_this_second < PER_SECOND
            && let Some(subject) = self.repairs.urgent.pop_front().or_else(|| self.repairs.others.pop_front())
        {
            // A query that is under way may be too old. The job is queued again when that has ended.
            let is_loading = matches!(subject, Subject::User(user) if self.is_loading(user));
            if is_loading || self.repairs.running.contains(&subject) {
                continue;
            }
            let Some(job) = self.repairs.jobs.remove(&subject) else { continue };
            let query = match subject {
                Subject::User(user) => job.scope.and_then(|scope| self.begin_load(user, scope)),
                Subject::Room(room) => self.room_repair(room, job.lost_at),
            };
            if let Some(query) = query {
                self.repairs.running.insert(subject);
                self.repairs.begun_this_second += 1;
                out.push(Output::Query(query));
            }
        }
    }

    /// One lookup for all members, from the lowest of their marks.
    fn room_repair(&self, room: RoomId, lost_at: Option<Instant>) -> Option<Query> {
        let members = self.rooms.get(&room).filter(|watched| !watched.is_ephemeral())?.members.iter();
        let lowest = members.filter_map(|user| Some(self.membership(*user, room)?.mark.seq)).min()?;
        Some(Query::Rooms(vec![self.lookup(
            room,
            lowest,
            lost_at.map_or(Purpose::Deletions, Purpose::Loss),
        )?]))
    }
}

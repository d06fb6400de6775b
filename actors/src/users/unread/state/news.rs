//! Decides once a second which sessions are told of which rooms, and makes their frames.
//!
//! Sessions that ask for previews hear of a large room at once if it was quiet, and then only every [`PREVIEW_ROUNDS`]. A mention or a
//! deletion does not wait for that.

use std::collections::{HashMap, HashSet};

use protocol::{RoomId, Seq, SessionId, UserId, server::Head};

use super::{Output, UnreadState, heads_frame};
use crate::{
    room_counts::RoomCounts,
    session::{FrameClass, Session},
    users::unread::latest_frame::{Detail, LatestFrames, NewEntries},
};

const PREVIEW_ROUNDS: u64 = 5;
/// So many entries don't wait either, because the room's owner keeps only a hundred.
const MAX_HELD_ENTRIES: u64 = 40;

/// What the sessions of this node were told of a room.
#[derive(Default)]
pub(super) struct Announced {
    /// The last head for sessions that ask for previews.
    previews: RoomCounts,
    /// The last head for the other sessions.
    others: Seq,
    /// The round from which on the next preview is due.
    next_preview: u64,
    /// What the room's owner has said last.
    pub(super) has_previews: bool,
}

/// The sessions that are told of a room, each kind with the head that it was told last.
#[derive(Clone, Copy)]
pub(super) struct Recipients {
    previews: Option<Seq>,
    others: Option<Seq>,
}

impl Recipients {
    /// `None` if such sessions are not told.
    pub(super) fn after(self, detail: Detail) -> Option<Seq> {
        if detail == Detail::Previews { self.previews } else { self.others }
    }
}

impl Announced {
    pub(super) fn upto(seq: Seq) -> Self {
        Self { previews: RoomCounts::without_totals(seq), others: seq, ..Self::default() }
    }

    pub(super) fn lower_to(&mut self, seq: Seq) {
        *self = Self::upto(self.others.min(seq));
    }

    pub(super) fn to(&self, detail: Detail) -> Seq {
        if detail == Detail::Previews { self.previews.seq } else { self.others }
    }

    fn may_hold(&self, head: RoomCounts, round: u64) -> bool {
        let (entries, messages) = head.since(self.previews);
        let is_ordinary = entries < MAX_HELD_ENTRIES && messages.is_some_and(|new| new.room_mentions == 0);
        self.has_previews && round < self.next_preview && is_ordinary
    }

    fn advance(&mut self, head: RoomCounts, round: u64, is_urgent: bool, has_grown: bool) -> Recipients {
        // An ephemeral room may have begun anew.
        let known = |seq: Seq| if seq <= head.seq { seq } else { 0 };
        let to = Recipients {
            previews: (is_urgent || !self.may_hold(head, round)).then_some(known(self.previews.seq)),
            others: (is_urgent || has_grown).then_some(known(self.others)),
        };
        if to.previews.is_some() {
            (self.previews, self.next_preview) = (head, round + PREVIEW_ROUNDS);
        }
        if to.others.is_some() {
            self.others = head.seq;
        }
        to
    }
}

impl UnreadState {
    /// Sends what has changed since the last time.
    pub(crate) fn send_news(&mut self, out: &mut Vec<Output>) {
        self.round += 1;
        self.catch_up_exclusions();
        let due = self.take_due_rooms();
        self.send_with_entries(due, out);
    }

    /// A room waits while its summary or its last entries are being fetched.
    fn take_due_rooms(&mut self) -> Vec<(RoomId, Recipients)> {
        let waits = |room: &RoomId| self.rooms.get(room).is_some_and(|it| !it.is_known || it.fetch.is_some());
        let take =
            |rooms: &mut HashSet<RoomId>| HashSet::<_>::from_iter(rooms.extract_if(|room| !waits(room)));
        let [news, grown, held] = [&mut self.news, &mut self.grown, &mut self.held].map(take);
        let rooms: HashSet<RoomId> = news.iter().chain(&grown).copied().chain(held).collect();
        let recipients = |room| {
            let watched = self.rooms.get_mut(&room)?;
            let to = watched.announced.advance(
                watched.head,
                self.round,
                news.contains(&room),
                grown.contains(&room),
            );
            self.held.extend(to.previews.is_none().then_some(room));
            to.previews.or(to.others).map(|_| (room, to))
        };
        rooms.into_iter().filter_map(recipients).collect()
    }

    /// Whether such a session is about to get the head of a room, with entries that it does not have yet.
    pub(super) fn awaits_entries(&self, room: RoomId, detail: Detail) -> bool {
        let Some(watched) = self.rooms.get(&room) else { return false };
        let is_fetched = watched.fetch.as_ref().is_some_and(|fetch| fetch.to.after(detail).is_some());
        let is_held = detail == Detail::Previews && self.held.contains(&room);
        let is_listed = is_held || self.news.contains(&room) || self.grown.contains(&room);
        let is_new = watched.announced.to(detail) != watched.head.seq;
        detail != Detail::HeadsOnly && (is_fetched || is_listed && is_new)
    }

    /// Sends one `heads` to each recipient that is outside some of these rooms. Returns those whose count has to be looked up.
    pub(super) fn send_heads(
        &self,
        rooms: Vec<(RoomId, Recipients, Option<&NewEntries>)>,
        out: &mut Vec<Output>,
    ) -> Vec<(UserId, SessionId, RoomId)> {
        let mut by_session: HashMap<SessionId, (&Session, Vec<_>, Vec<Head>)> = HashMap::new();
        let mut uncounted = Vec::new();
        for (room, recipients, new) in rooms {
            let mut frames = new.map(|new| LatestFrames::new(room, new));
            for &user in self.rooms.get(&room).into_iter().flat_map(|watched| &watched.members) {
                let outside = self.sessions_outside(user, room);
                let mut sessions =
                    outside.filter_map(|to| Some((to, recipients.after(to.detail)?))).peekable();
                let Some(membership) = sessions.peek().and_then(|_| self.membership(user, room)) else {
                    continue;
                };
                let (head, blocked) = (self.count(user, membership).ok(), self.blocked_by(user));
                for (to, after) in sessions {
                    let (_, entries, heads) =
                        by_session.entry(to.session.id).or_insert((&to.session, Vec::new(), Vec::new()));
                    entries.extend(
                        frames.as_mut().and_then(|frames| frames.for_reader(user, blocked, after, to.detail)),
                    );
                    heads.extend(head.map(|head| to.head(head, membership.mark.seq)));
                    uncounted.extend(head.is_none().then_some((user, to.session.id, room)));
                }
            }
        }
        for (session, entries, heads) in by_session.into_values() {
            let heads = (!heads.is_empty()).then(|| heads_frame(heads));
            if entries.is_empty() {
                out.extend(heads.map(|heads| Output::Push(session.clone(), heads, FrameClass::Ephemeral)));
            } else {
                out.push(Output::PushLatest(session.clone(), entries, heads));
            }
        }
        uncounted
    }

    pub(super) fn owe_heads(&mut self, uncounted: Vec<(UserId, SessionId, RoomId)>) {
        for (user, session, room) in uncounted {
            self.owe_head_to(user, session, room);
            self.count_or_ask(user, room);
        }
    }
}

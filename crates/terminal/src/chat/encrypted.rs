//! What the screen says about encrypted rooms.

use std::collections::{HashMap, HashSet};

use client::{
    Event,
    encryption::{Access, AccountStatus, EntryState, RoomStatus, Standing},
    messages::ShownMessage,
    timeline::Timeline,
};
use protocol::{
    Entry, Kind, RoomId, Seq, UserId,
    encryption::{COMMIT, CommitEntry},
    entry::MembershipChange,
};

use super::state::ChatState;

/// Stands before the name of an encrypted room, where no name can put it. Two columns wide.
pub(crate) const LOCK: &str = "🔒";
/// Hidden entries never fill the screen: without a limit, the whole log would be loaded.
const HIDDEN: usize = 200;

/// What the client has said about keys.
#[derive(Default)]
pub(crate) struct KeyStatus {
    account: Option<AccountStatus>,
    rooms: HashMap<RoomId, RoomStatus>,
    pub(crate) encrypted: HashSet<RoomId>,
}

impl ChatState {
    pub(crate) fn encryption_event(&mut self, event: Event) {
        match event {
            Event::Encrypted(room) => _ = self.keys.encrypted.insert(room),
            Event::Opened { room, entries } => {
                if let Some(timeline) = self.timelines.get_mut(&room) {
                    timeline.update(&entries);
                }
            }
            Event::AccountStatus(status) => self.keys.account = Some(status),
            Event::RoomStatus(status) => {
                self.meet(status.people.iter().map(|person| person.user));
                self.keys.rooms.insert(status.room, status);
            }
            _ => {}
        }
        self.refresh();
    }

    pub(crate) fn is_encrypted(&self, room: RoomId) -> bool {
        self.keys.encrypted.contains(&room)
    }

    pub(crate) fn state_of(&self, message: &ShownMessage) -> EntryState {
        let timeline = self.current.and_then(|room| self.timelines.get(&room));
        timeline.zip(message.seq).map_or(EntryState::Plain, |(timeline, seq)| timeline.state(seq))
    }

    /// Whether the room has messages that are not shown until their keys arrive.
    fn awaits_keys(&self, room: RoomId) -> bool {
        let waits = |timeline: &Timeline| {
            timeline.entries().any(|entry| timeline.state(entry.seq) == EntryState::Waiting)
        };
        self.is_encrypted(room) && self.timelines.get(&room).is_some_and(waits)
    }

    /// Whether the room's newest message is yet to be shown. Its state is plain between its frame and the next event.
    pub(crate) fn ends_unopened(&self, room: RoomId) -> bool {
        let Some(timeline) = self.timelines.get(&room) else { return false };
        let newest = timeline.entries().rfind(|entry| entry.kind.is_message() && entry.masked.is_none());
        newest.is_some_and(|entry| {
            entry.body.is_none()
                && matches!(timeline.state(entry.seq), EntryState::Waiting | EntryState::Plain)
        })
    }

    /// Whether so many loaded entries have no key that older ones are not worth loading.
    pub(crate) fn hides_many(&self, room: RoomId) -> bool {
        let Some(timeline) = self.timelines.get(&room).filter(|_| self.is_encrypted(room)) else {
            return false;
        };
        timeline.entries().filter(|entry| is_hidden(timeline.state(entry.seq))).count() >= HIDDEN
    }

    /// The one thing that the user should know or do about the keys of the current room.
    pub(crate) fn key_notice(&self) -> Option<String> {
        let room = self.current.filter(|room| self.is_encrypted(*room))?;
        let text = match (self.keys.account.as_ref()?, self.keys.rooms.get(&room)) {
            (AccountStatus::NoKeys, _) => "To read and write here, make your keys: /keys",
            (AccountStatus::Ready { .. }, status) => return self.room_notice(status?),
            _ => "To read and write here, confirm this device: /keys",
        };
        Some(text.to_owned())
    }

    fn room_notice(&self, status: &RoomStatus) -> Option<String> {
        let waiting = status.people.iter().find_map(|person| {
            let name = &self.people.get(&person.user)?.name;
            match person.standing {
                Standing::NewKeys => Some(format!("@{name} has new keys: /trust {name}")),
                Standing::Waiting => Some(format!("@{name} waits to be let in: /trust {name}")),
                _ => None,
            }
        });
        let text = match status.access {
            Access::Waiting | Access::NotEncrypted => "A member has to let you in. If nobody can: /trust",
            Access::Unconfirmed => "Before you write, check who can read here: /trust",
            Access::Ready if waiting.is_none() && self.awaits_keys(status.room) => {
                "More messages appear once another member is online."
            }
            Access::Ready => return waiting,
        };
        Some(text.to_owned())
    }

    /// Lines between the messages of the current room, in the order of their positions.
    pub(crate) fn key_lines(&self) -> Vec<(Seq, String)> {
        let room = self.current.filter(|room| self.is_encrypted(*room) && self.thread.is_none());
        let Some(timeline) = room.and_then(|room| self.timelines.get(&room)) else { return Vec::new() };
        let withheld = timeline.entries().rfind(|entry| timeline.state(entry.seq) == EntryState::Withheld);
        let line = |entry: &Entry| match withheld {
            Some(last) if last.seq == entry.seq => {
                Some("Messages from before you were let in are hidden".to_owned())
            }
            _ => self.commit_line(timeline, entry),
        };
        timeline.entries().filter_map(|entry| Some((entry.seq, line(entry)?))).collect()
    }

    fn commit_line(&self, timeline: &Timeline, entry: &Entry) -> Option<String> {
        let commit: CommitEntry =
            entry.body.as_ref().filter(|_| entry.kind.as_str() == COMMIT)?.parse().ok()?;
        let name = self.name_of(entry.from);
        if commit.started {
            return Some(format!(
                "{name} {} encryption",
                if commit.number == 1 { "switched on" } else { "restarted" }
            ));
        }
        let added = commit.added.iter().filter(|user| !follows_invitation(timeline, entry, **user));
        let added: Vec<&str> =
            added.map(|user| self.people.get(user).map_or("somebody", |one| &one.display_name)).collect();
        (!added.is_empty()).then(|| format!("{name} let {} in", added.join(", ")))
    }
}

/// Whether one line stands for all such messages.
pub(crate) fn is_hidden(state: EntryState) -> bool {
    matches!(state, EntryState::Waiting | EntryState::Withheld)
}

/// Whether the commit's author has just invited this user.
fn follows_invitation(timeline: &Timeline, commit: &Entry, user: UserId) -> bool {
    let before = (1..commit.seq)
        .rev()
        .map_while(|seq| timeline.get(seq).filter(|entry| entry.kind == Kind::Membership));
    let mut bodies = before.filter(|entry| entry.from == commit.from).filter_map(|entry| entry.body.as_ref());
    bodies.any(|body| body.parse().is_ok_and(|change: MembershipChange| change.user == user))
}

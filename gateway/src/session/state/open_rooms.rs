//! The rooms that a session subscribes to: being opened, live, or behind and catching up.

use std::time::Duration;

use actors::rooms::CheckedPosition;
use protocol::{Incarnation, Millis, RoomId, Seq, client::RequestId};

use super::catch_up::CatchUp;
use crate::session::messages::SessionAction;

/// At most [`protocol::limits::OPEN_ROOMS`]; more are refused with `too_many`.
#[derive(Debug, Default)]
pub(super) struct OpenRooms(Vec<OpenRoom>);

#[derive(Debug)]
struct OpenRoom {
    room: RoomId,
    stage: Stage,
}

#[derive(Debug)]
pub(super) enum Stage {
    /// The room was asked and has not answered.
    Opening(Box<OpenAttempt>),
    /// The session gets the room's stream.
    Live,
    /// The session reads the log until it can rejoin the stream.
    Behind(Box<CatchUp>),
}

/// What a room was asked for. The same is asked again while the room is overloaded.
#[derive(Debug)]
pub(super) struct OpenAttempt {
    /// The client's request; absent on a resume.
    pub(super) id: Option<RequestId>,
    pub(super) after: Option<Seq>,
    pub(super) incarnation: Option<Incarnation>,
    /// The check value of `after`, until it is verified. The room is asked only then.
    pub(super) check: Option<Millis>,
    pub(super) retry_at: Option<Duration>,
    /// A request to close the room, which is answered after the room has opened.
    pub(super) close: Option<RequestId>,
}

impl OpenAttempt {
    pub(super) fn ask(&mut self, room: RoomId) -> SessionAction {
        self.retry_at = None;
        match self.unverified() {
            Some(position) => SessionAction::CheckPosition(room, position),
            None => SessionAction::OpenRoom {
                room,
                id: self.id,
                after: self.after,
                incarnation: self.incarnation,
            },
        }
    }

    pub(super) fn unverified(&self) -> Option<CheckedPosition> {
        Some(CheckedPosition { after: self.after?, check: self.check? })
    }
}

impl OpenRooms {
    pub(super) fn len(&self) -> usize {
        self.0.len()
    }

    pub(super) fn all(&self) -> impl Iterator<Item = RoomId> {
        self.0.iter().map(|open| open.room)
    }

    /// Whether the room has let the session subscribe.
    pub(super) fn is_subscribed(&self, room: RoomId) -> bool {
        self.0.iter().any(|open| open.room == room && !matches!(open.stage, Stage::Opening(_)))
    }

    /// Whether the session gets the room's new entries at once.
    pub(super) fn is_live(&self, room: RoomId) -> bool {
        self.0.iter().any(|open| open.room == room && matches!(open.stage, Stage::Live))
    }

    pub(super) fn get(&mut self, room: RoomId) -> Option<&mut Stage> {
        self.0.iter_mut().find(|open| open.room == room).map(|open| &mut open.stage)
    }

    pub(super) fn add(&mut self, room: RoomId, attempt: OpenAttempt) {
        // Most sessions have one room open.
        self.0.reserve_exact(1);
        self.0.push(OpenRoom { room, stage: Stage::Opening(Box::new(attempt)) });
    }

    pub(super) fn remove(&mut self, room: RoomId) {
        self.0.retain(|open| open.room != room);
    }

    /// The catch-up of a room, if it is behind.
    pub(super) fn behind(&mut self, room: RoomId) -> Option<&mut CatchUp> {
        match self.get(room)? {
            Stage::Behind(catch_up) => Some(catch_up),
            Stage::Opening(_) | Stage::Live => None,
        }
    }

    /// The session has caught up and rejoins the stream.
    pub(super) fn go_live(&mut self, room: RoomId) {
        if let Some(stage) = self.get(room) {
            *stage = Stage::Live;
        }
    }

    /// The rooms that are behind, each with the client's position.
    pub(super) fn all_behind(&self) -> impl Iterator<Item = (RoomId, Seq)> {
        self.0.iter().filter_map(|open| match &open.stage {
            Stage::Behind(catch_up) => Some((open.room, catch_up.at())),
            Stage::Opening(_) | Stage::Live => None,
        })
    }

    /// Whether a room is behind.
    pub(super) fn is_any_behind(&self) -> bool {
        self.0.iter().any(|open| matches!(open.stage, Stage::Behind(_)))
    }

    /// The next room whose log is to be read. It then goes behind all others, so that rooms take turns.
    pub(super) fn next_behind(&mut self, now: Duration) -> Option<(RoomId, &CatchUp)> {
        let due = |open: &OpenRoom| matches!(&open.stage, Stage::Behind(catch_up) if catch_up.is_due(now));
        let place = self.0.iter().position(due)?;
        self.0[place..].rotate_left(1);
        match self.0.last()? {
            OpenRoom { room, stage: Stage::Behind(catch_up) } => Some((*room, catch_up)),
            OpenRoom { stage: Stage::Opening(_) | Stage::Live, .. } => None,
        }
    }

    /// When the next retry is due.
    pub(super) fn next_retry(&self) -> Option<Duration> {
        let retries = self.0.iter().filter_map(|open| match &open.stage {
            Stage::Opening(attempt) => attempt.retry_at,
            Stage::Behind(catch_up) => catch_up.retry_at(),
            Stage::Live => None,
        });
        retries.min()
    }

    /// Asks the rooms again whose retry is due.
    pub(super) fn retry(&mut self, now: Duration) -> Vec<SessionAction> {
        let due = self.0.iter_mut().filter_map(|open| match &mut open.stage {
            Stage::Opening(attempt) if attempt.retry_at.is_some_and(|at| at <= now) => {
                Some(attempt.ask(open.room))
            }
            Stage::Opening(_) | Stage::Live | Stage::Behind(_) => None,
        });
        due.collect()
    }
}

//! How a session opens, closes, follows and rejoins rooms.

use std::{collections::BTreeMap, time::Duration};

use actors::{rooms::CheckedPosition, session::Refusal};
use protocol::{
    ErrorCode, Incarnation, Millis, RoomId, Seq,
    client::{Close, Open, RequestId, Resume},
    limits,
    server::Page,
};

use super::{
    SessionState,
    catch_up::CatchUp,
    limited,
    open_rooms::{OpenAttempt, Stage},
};
use crate::session::messages::{Now, SessionAction};

/// When to retry a room that is overloaded, or a page that can't be read, if the refusal does not say.
const RETRY: Duration = Duration::from_secs(1);

/// No room has this incarnation. So its owner answers a position in it with `reset`.
const LOST_INCARNATION: Incarnation = Incarnation(0);

impl SessionState {
    /// Opens the rooms that were open on the client's last connection.
    pub(super) fn resume(&mut self, resume: BTreeMap<RoomId, Resume>) -> Vec<SessionAction> {
        let open = resume.into_iter().filter(|(_, resume)| resume.open);
        let ask = |(room, resume): (RoomId, Resume)| {
            if let Err(refusal) = self.rights().require_room(Some(room)) {
                return SessionAction::closed(room, None, Some(refusal.code));
            }
            if self.rooms.len() >= limits::OPEN_ROOMS {
                return SessionAction::closed(room, None, Some(ErrorCode::TooMany));
            }
            self.ask(room, None, Some(resume.after), resume.incarnation, resume.check)
        };
        open.map(ask).collect()
    }

    pub(super) fn open(&mut self, now: Now, open: Open) -> Vec<SessionAction> {
        let Open { id, room, after, incarnation, check, .. } = open;
        let refuse = |code, message: &str| {
            vec![SessionAction::error(Some(id), Some(room), Refusal::new(code, message))]
        };
        if self.rooms.get(room).is_some() {
            return refuse(ErrorCode::Conflict, "the room is already open");
        }
        if self.rooms.len() >= limits::OPEN_ROOMS {
            return refuse(ErrorCode::TooMany, "too many open rooms");
        }
        match self.opens.take(self.settings.opens, now.uptime) {
            Ok(()) => vec![self.ask(room, Some(id), after, incarnation, check)],
            Err(wait) => limited(Some(id), wait),
        }
    }

    /// Opening a room in the view may be repeated, for more messages or for a thread.
    pub(super) fn open_in_view(&mut self, now: Now, open: Open) -> Vec<SessionAction> {
        let is_open = self.rooms.get(open.room).is_some();
        match is_open.then(|| self.opens.take(self.settings.opens, now.uptime)) {
            Some(Err(wait)) => limited(Some(open.id), wait),
            Some(Ok(())) | None => vec![SessionAction::OpenInView { open, is_open }],
        }
    }

    fn ask(
        &mut self,
        room: RoomId,
        id: Option<RequestId>,
        after: Option<Seq>,
        incarnation: Option<Incarnation>,
        check: Option<Millis>,
    ) -> SessionAction {
        let mut attempt = OpenAttempt { id, after, incarnation, check, retry_at: None, close: None };
        let action = attempt.ask(room);
        self.rooms.add(room, attempt);
        action
    }

    /// Asks the room, now that the check value of the client's position was compared with its log.
    pub(super) fn position_checked(
        &mut self,
        now: Now,
        room: RoomId,
        position: CheckedPosition,
        is_lost: Result<bool, Refusal>,
    ) -> Vec<SessionAction> {
        let attempt = match self.rooms.get(room) {
            Some(Stage::Opening(attempt)) if attempt.unverified() == Some(position) => attempt,
            // Of an earlier opening.
            Some(_) | None => return Vec::new(),
        };
        match is_lost {
            Err(refusal) if refusal.code.is_transient() => return self.open_refused(now, room, refusal),
            Ok(true) => attempt.incarnation = Some(LOST_INCARNATION),
            // Whether the user may open the room is for the room to say.
            Ok(false) | Err(_) => {}
        }
        attempt.check = None;
        vec![attempt.ask(room)]
    }

    /// A room that is still being opened is closed after it has answered, so that the client sees `opened` before
    /// `closed`.
    pub(super) fn close(&mut self, close: Close) -> Vec<SessionAction> {
        let Close { id, room } = close;
        match self.rooms.get(room) {
            Some(Stage::Opening(attempt)) if attempt.retry_at.is_none() => {
                attempt.close = Some(id);
                Vec::new()
            }
            Some(Stage::Opening(_)) | None => {
                self.rooms.remove(room);
                vec![SessionAction::closed(room, Some(id), None)]
            }
            Some(Stage::Live | Stage::Behind(_)) => {
                self.leave(room, SessionAction::closed(room, Some(id), None))
            }
        }
    }

    /// Unsubscribes from the room and tells the client by `closed`.
    fn leave(&mut self, room: RoomId, closed: SessionAction) -> Vec<SessionAction> {
        self.rooms.remove(room);
        vec![SessionAction::LeaveRoom(room), SessionAction::WatchRoom { room, open: false }, closed]
    }

    /// The request to open a room was refused before the room got it.
    pub(super) fn open_refused(&mut self, now: Now, room: RoomId, refusal: Refusal) -> Vec<SessionAction> {
        let Some(Stage::Opening(attempt)) = self.rooms.get(room) else { return Vec::new() };
        let (id, close) = (attempt.id, attempt.close);
        if id.is_none() && close.is_none() && refusal.code.is_transient() {
            let wait = refusal.retry_after_ms.map_or(RETRY, Duration::from_millis);
            attempt.retry_at = Some(now.uptime + wait);
            return Vec::new();
        }
        self.rooms.remove(room);
        let error = id.map(|id| SessionAction::error(Some(id), Some(room), refusal.clone()));
        let mut actions: Vec<SessionAction> = error.into_iter().collect();
        if id.is_none() || close.is_some() {
            actions.push(SessionAction::closed(room, close, Some(refusal.code)));
        }
        actions
    }

    pub(super) fn opened(&mut self, room: RoomId) -> Vec<SessionAction> {
        match self.rooms.get(room) {
            Some(Stage::Opening(attempt)) if attempt.close.is_some() => {
                let closed = SessionAction::closed(room, attempt.close, None);
                self.leave(room, closed)
            }
            Some(stage @ Stage::Opening(_)) => {
                *stage = Stage::Live;
                vec![SessionAction::WatchRoom { room, open: true }]
            }
            Some(Stage::Live | Stage::Behind(_)) => Vec::new(),
            // The room answered after the session had given up on it.
            None => vec![SessionAction::LeaveRoom(room)],
        }
    }

    /// The room's stream goes on without the session, whose client is at `at`.
    pub(super) fn behind(&mut self, room: RoomId, at: Seq, head: Seq) -> Vec<SessionAction> {
        match self.rooms.get(room) {
            Some(stage @ (Stage::Live | Stage::Behind(_))) => {
                *stage = Stage::Behind(Box::new(CatchUp::new(at, head)));
            }
            // Of an earlier opening.
            Some(Stage::Opening(_)) | None => {}
        }
        Vec::new()
    }

    /// The room closed the session's subscription, or refused to open.
    pub(super) fn room_closed(
        &mut self,
        now: Now,
        room: RoomId,
        id: Option<RequestId>,
        code: ErrorCode,
    ) -> Vec<SessionAction> {
        let Some(stage) = self.rooms.get(room) else { return Vec::new() };
        let close = match stage {
            // A resume: the client waits for no answer, so the room may open later.
            Stage::Opening(attempt) if id.is_none() && attempt.close.is_none() && code.is_transient() => {
                attempt.retry_at = Some(now.uptime + RETRY);
                return Vec::new();
            }
            Stage::Opening(attempt) => attempt.close,
            Stage::Live | Stage::Behind(_) => None,
        };
        self.rooms.remove(room);
        // Who was removed has the room open until the list of rooms knows it, too. Otherwise that would say `closed` again.
        let watch = SessionAction::WatchRoom { room, open: false };
        let mut actions = if is_permanent(code) { Vec::new() } else { vec![watch] };
        actions.extend(id.map(|id| {
            SessionAction::error(Some(id), Some(room), Refusal::new(code, "the room can't be opened"))
        }));
        if id.is_none() || close.is_some() {
            actions.push(SessionAction::closed(room, close, Some(code)));
        }
        actions
    }

    /// The user is not in this room any more. If it is open, the end of its stream says so; and if it is being opened, the
    /// user may be in it again.
    pub(super) fn removed(&mut self, room: RoomId, code: ErrorCode) -> Vec<SessionAction> {
        match self.rooms.get(room) {
            Some(_) => Vec::new(),
            None => vec![SessionAction::closed(room, None, Some(code))],
        }
    }

    /// The actor that pushed the room's stream has ended: opens the room again, from where the client is.
    pub(super) fn audience_ended(&mut self, room: RoomId, at: Seq) -> Vec<SessionAction> {
        let Some(stage) = self.rooms.get(room) else { return Vec::new() };
        let after = match stage {
            Stage::Opening(attempt) => return vec![attempt.ask(room)],
            Stage::Live => at,
            Stage::Behind(catch_up) => at.max(catch_up.at()),
        };
        self.rooms.remove(room);
        vec![self.ask(room, None, Some(after), None, None)]
    }

    /// A page after `at` was read to catch up.
    pub(super) fn catch_up_read(
        &mut self,
        now: Now,
        room: RoomId,
        at: Seq,
        read: Result<Page, Refusal>,
    ) -> Vec<SessionAction> {
        let user = self.user;
        // A page after another position belongs to an earlier catch-up.
        let Some(catch_up) = self.rooms.behind(room).filter(|catch_up| catch_up.at() == at) else {
            return Vec::new();
        };
        let page = match read {
            Ok(page) => page,
            Err(refusal) if is_permanent(refusal.code) => {
                self.rooms.remove(room);
                let closed = SessionAction::closed(room, None, Some(refusal.code));
                return vec![SessionAction::LeaveRoom(room), closed];
            }
            Err(refusal) => {
                let wait = refusal.retry_after_ms.map_or(RETRY, Duration::from_millis);
                catch_up.retry_later(now.uptime + wait);
                return Vec::new();
            }
        };
        let frames = catch_up.frames(now.uptime, page, user);
        frames.map(|frames| SessionAction::PushCatchUp { room, frames }).into_iter().collect()
    }

    /// The client has the missed entries up to `at`.
    pub(super) fn caught_up(&mut self, room: RoomId, at: Seq, all: bool) -> Vec<SessionAction> {
        let Some(catch_up) = self.rooms.behind(room) else { return Vec::new() };
        if !catch_up.advance(at, all) {
            return Vec::new();
        }
        let at = catch_up.at();
        self.rooms.go_live(room);
        // The audience brings the newest entries from its memory, where they don't acknowledge the client's own sends:
        // so these are sent again, and the room answers the repeats.
        vec![SessionAction::RejoinRoom { room, at }, SessionAction::Resend(room)]
    }
}

/// Whether reading again will not help.
fn is_permanent(code: ErrorCode) -> bool {
    matches!(code, ErrorCode::NotAMember | ErrorCode::Banned | ErrorCode::NotFound | ErrorCode::Forbidden)
}

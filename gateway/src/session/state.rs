//! What a session knows and decides. It has no socket, no clock and no `await`: frames, notices and time come in,
//! actions go out.
//!
//! In reading order: this file, with frames, limits and deadlines; [`rooms`], over [`open_rooms`] and [`catch_up`];
//! [`requests`], over [`pending_work`]; [`scopes`].

mod catch_up;
mod open_rooms;
mod pending_work;
mod requests;
mod rooms;
mod scopes;
#[cfg(test)]
mod tests;

use std::{sync::Arc, time::Duration};

use actors::{Notice, rooms::Seen, session::Refusal};
use operations::credentials::{Identity, Rights};
use protocol::{
    ClientFrame, CloseCode, DecodeError, DeviceId, ErrorCode, Millis, RoomId, Seq, ServerFrame, SessionId,
    UserId,
    client::{PresenceStatus, RequestId},
    server::Pong,
};

use self::{open_rooms::OpenRooms, pending_work::PendingWork};
use super::messages::{
    Now, SessionAction, SessionInput, SocketEnd, Work, WriteProgress, goodbye_frame, refused_frame,
};
use crate::{SocketSettings, limits::TokenBucket};

/// Characters of a decoder's message that are sent to the client, which may have caused a long one.
const DECODE_ERROR_CHARS: usize = 200;

/// An identified session.
pub(super) struct SessionState {
    settings: Arc<SocketSettings>,
    user: UserId,
    device: DeviceId,
    expires_at: Millis,
    /// Only for bots, so that other sessions stay small.
    rights: Option<Box<Rights>>,
    rooms: OpenRooms,
    pending: PendingWork,
    frames: TokenBucket,
    pings: TokenBucket,
    history: TokenBucket,
    opens: TokenBucket,
    abuse: TokenBucket,
    heard_at: Duration,
    ping_at: Duration,
    ping_every: Duration,
    /// Since when bytes wait and the socket takes none.
    stalled_since: Option<Duration>,
}

impl SessionState {
    pub(super) fn new(
        settings: Arc<SocketSettings>,
        identity: &Identity,
        session: SessionId,
        now: Now,
    ) -> Self {
        // Spread by a tenth either way, so that sessions that connected together are not pinged together.
        let spread = (session.as_u128() % 201) as u32 + 900;
        let ping_every = settings.heartbeat * spread / 1_000;
        Self {
            settings,
            user: identity.user,
            device: identity.device,
            expires_at: identity.expires_at,
            rights: (identity.rights != Rights::default()).then(|| Box::new(identity.rights)),
            rooms: OpenRooms::default(),
            pending: PendingWork::default(),
            frames: TokenBucket::default(),
            pings: TokenBucket::default(),
            history: TokenBucket::default(),
            opens: TokenBucket::default(),
            abuse: TokenBucket::default(),
            heard_at: now.uptime,
            ping_at: now.uptime + ping_every,
            ping_every,
            stalled_since: None,
        }
    }

    pub(super) fn handle(&mut self, now: Now, input: SessionInput) -> Vec<SessionAction> {
        match input {
            SessionInput::Welcomed(resume) => self.resume(resume),
            SessionInput::Frame(frame) => self.frame(now, frame),
            SessionInput::OpenForView(open) => self.open(now, open),
            SessionInput::ControlFrame => self.control_frame(now),
            SessionInput::Notice(notice) => self.notice(now, notice),
            SessionInput::OpenRefused { room, refusal } => self.open_refused(now, room, refusal),
            SessionInput::PositionChecked { room, position, is_lost } => {
                self.position_checked(now, room, position, is_lost)
            }
            SessionInput::WorkDone(result) => self.work_done(now, result),
            SessionInput::CaughtUp { room, at, all } => self.caught_up(room, at, all),
            SessionInput::PageNotPushed(work) => {
                self.pending.retry_first(work);
                Vec::new()
            }
            SessionInput::Tick => self.tick(now),
            SessionInput::Stop(after) => stop(after),
        }
    }

    /// The socket was polled.
    pub(super) fn wrote(&mut self, now: Now, progress: WriteProgress) {
        if !progress.is_blocked {
            self.stalled_since = None;
        } else if progress.written > 0 || self.stalled_since.is_none() {
            self.stalled_since = Some(now.uptime);
        }
        if progress.written > 0 {
            // The socket takes more only after the client has read: a sign of life.
            self.heard_at = now.uptime;
        }
    }

    /// What the session's token allows.
    pub(super) fn rights(&self) -> Rights {
        self.rights.as_deref().copied().unwrap_or_default()
    }

    /// The rooms that are open or being opened.
    pub(super) fn rooms(&self) -> impl Iterator<Item = RoomId> {
        self.rooms.all()
    }

    /// Whether the room has admitted the session, which shows that the user is a member.
    pub(super) fn is_subscribed(&self, room: RoomId) -> bool {
        self.rooms.is_subscribed(room)
    }

    /// What the client has been given of a room, if it does not say what it has shown.
    pub(super) fn seen_by_default(&self, room: RoomId) -> Seen {
        if self.rooms.is_live(room) { Seen::All } else { Seen::Marked }
    }

    /// The rooms that the client reads from the log, each with its position.
    pub(super) fn rooms_behind(&self) -> impl Iterator<Item = (RoomId, Seq)> {
        self.rooms.all_behind()
    }

    /// When [`SessionInput::Tick`] is due, if the oldest unanswered send was last tried at `oldest_send`.
    pub(super) fn next_tick(&self, now: Now, oldest_send: Option<Duration>) -> Duration {
        let until_expiry = self.ends_at().saturating_sub(now.wall);
        let times = [
            Some(self.ping_at),
            Some(self.lost_at()),
            Some(now.uptime + Duration::from_millis(until_expiry)),
            oldest_send.map(|sent_at| sent_at + self.settings.answer_timeout),
            self.stalled_since.map(|since| since + self.settings.write_deadline),
            self.rooms.next_retry(),
            self.pending.reconnect_at(),
        ];
        times.into_iter().flatten().min().unwrap_or(self.ping_at)
    }

    fn lost_at(&self) -> Duration {
        self.heard_at + 2 * self.settings.heartbeat
    }

    fn ends_at(&self) -> Millis {
        // The grace is for a refresh, which the token of a bot never gets.
        let grace = if self.rights.is_some() { Duration::ZERO } else { self.settings.expiry_grace };
        self.expires_at.saturating_add(grace.as_millis() as Millis)
    }

    fn tick(&mut self, now: Now) -> Vec<SessionAction> {
        let stalled =
            self.stalled_since.is_some_and(|since| now.uptime >= since + self.settings.write_deadline);
        if stalled {
            return vec![SessionAction::End(SocketEnd::Reset)];
        }
        if now.uptime >= self.lost_at() {
            return vec![SessionAction::End(SocketEnd::Close(CloseCode::HeartbeatLost))];
        }
        if now.wall >= self.ends_at() {
            return vec![SessionAction::End(SocketEnd::Close(CloseCode::TokenExpired))];
        }
        let mut actions = vec![SessionAction::ResendOverdue];
        if now.uptime >= self.ping_at {
            self.ping_at = now.uptime + self.ping_every;
            actions.extend([SessionAction::Ping, SessionAction::UpdateCounters]);
        }
        self.pending.reconnect_if_due(now.uptime);
        actions.extend(self.rooms.retry(now.uptime));
        actions
    }

    fn control_frame(&mut self, now: Now) -> Vec<SessionAction> {
        self.heard_at = now.uptime;
        let Err(wait) = self.pings.take(self.settings.pings, now.uptime) else { return Vec::new() };
        // What is answered with an error counts as a frame, so that an endless flood ends the session.
        match self.frames.take(self.settings.frames, now.uptime) {
            Ok(()) => limited(None, wait),
            Err(wait) => {
                vec![self.abused(now).unwrap_or_else(|| SessionAction::error(None, None, slow_down(wait)))]
            }
        }
    }

    fn frame(&mut self, now: Now, frame: Result<ClientFrame, DecodeError>) -> Vec<SessionAction> {
        self.heard_at = now.uptime;
        // Refusing such a send for now would reorder it. Their queue paces the client instead.
        let is_paced = matches!(&frame, Ok(frame @ ClientFrame::Send(send)) if send.is_keyed && scopes::refusal(self.rights(), frame).is_none());
        if !is_paced && let Err(wait) = self.frames.take(self.settings.frames, now.uptime) {
            return self.too_often(now, frame, wait);
        }
        match frame {
            Ok(frame) => self.understood(now, frame),
            Err(error) => vec![undecodable(error)],
        }
    }

    fn understood(&mut self, now: Now, frame: ClientFrame) -> Vec<SessionAction> {
        if let Some(refusal) = self.rights.as_deref().and_then(|rights| scopes::refusal(*rights, &frame)) {
            return vec![refusal];
        }
        match frame {
            ClientFrame::Identify(again) => {
                refused(again.id, ErrorCode::Conflict, "already identified".into())
            }
            ClientFrame::Open(open) if open.messages.is_some() || open.thread.is_some() => {
                self.open_in_view(now, open)
            }
            ClientFrame::Open(open) => self.open(now, open),
            ClientFrame::View(request) => vec![SessionAction::ChangeView(request)],
            ClientFrame::Send(send) if send.is_keyed => vec![SessionAction::QueueKeyedSend(Box::new(send))],
            ClientFrame::Close(close) => self.close(close),
            ClientFrame::Send(send) => vec![SessionAction::ForwardSend(Box::new(send))],
            ClientFrame::History(history) => self.history(now, history),
            ClientFrame::Read(read) => self.work(None, Work::Mark(read)),
            ClientFrame::Typing(typing) if self.rooms.is_subscribed(typing.room) => {
                vec![SessionAction::Typing(typing.room)]
            }
            ClientFrame::Typing(_) => Vec::new(),
            ClientFrame::Watch(watch) => self.work(None, Work::Watch(watch.users)),
            ClientFrame::Unwatch(watch) => vec![SessionAction::UnwatchUsers(watch.users)],
            ClientFrame::Status(status) if status.status == PresenceStatus::Offline => {
                refused(None, ErrorCode::Invalid, "offline can't be set: use invisible".into())
            }
            ClientFrame::Status(status) => vec![SessionAction::SetStatus(status.status)],
            ClientFrame::Refresh(refresh) => self.work(Some(refresh.id), Work::Refresh(refresh)),
            ClientFrame::Ping(ping) => self.ping(now, ping.id),
            ClientFrame::Authors(request) => self.authors(request),
            _ => refused(None, ErrorCode::Unsupported, "unknown frame type".into()),
        }
    }

    fn ping(&mut self, now: Now, id: Option<RequestId>) -> Vec<SessionAction> {
        match self.pings.take(self.settings.pings, now.uptime) {
            Ok(()) => vec![SessionAction::SendFrame(ServerFrame::Pong(Pong { id, server_time: now.wall }))],
            Err(wait) => limited(id, wait),
        }
    }

    /// A frame beyond the rate of all frames.
    fn too_often(
        &mut self,
        now: Now,
        frame: Result<ClientFrame, DecodeError>,
        wait: Duration,
    ) -> Vec<SessionAction> {
        let answer = match frame {
            Ok(ClientFrame::Send(send)) => {
                SessionAction::SendFrame(refused_frame(send.room, send.writer, send.n, slow_down(wait)))
            }
            Ok(frame) => SessionAction::error(id_of(&frame), None, slow_down(wait)),
            // Another attempt would not help.
            Err(error) => undecodable(error),
        };
        vec![self.abused(now).unwrap_or(answer)]
    }

    /// Counts a frame beyond the rate of all frames. Too many of them end the session.
    fn abused(&mut self, now: Now) -> Option<SessionAction> {
        let flood = SessionAction::End(SocketEnd::Close(CloseCode::Flood));
        self.abuse.take(self.settings.abuse, now.uptime).is_err().then_some(flood)
    }

    fn notice(&mut self, now: Now, notice: Notice) -> Vec<SessionAction> {
        match notice {
            Notice::Refused { room, writer, n, attempt, refusal } => {
                vec![SessionAction::RefuseSend { room, writer, n, attempt, refusal }]
            }
            Notice::RoomEnded { room } => vec![SessionAction::Resend(room)],
            Notice::Opened { room } => self.opened(room),
            Notice::Behind { room, at, head } => self.behind(room, at, head),
            Notice::RoomClosed { room, id, code } => self.room_closed(now, room, id, code),
            Notice::Removed { room, code } => self.removed(room, code),
            Notice::AudienceEnded { room, at } => self.audience_ended(room, at),
            Notice::UserEnded => {
                self.pending.reconnect();
                Vec::new()
            }
            // The view has taken it.
            Notice::Changed(_) => Vec::new(),
            Notice::End(code) => vec![SessionAction::End(SocketEnd::Close(code))],
        }
    }
}

/// Answers a frame that can't be decoded.
fn undecodable(error: DecodeError) -> SessionAction {
    let short = |text: String| text.chars().take(DECODE_ERROR_CHARS).collect::<String>();
    match error {
        DecodeError::TooLarge => SessionAction::End(SocketEnd::Close(CloseCode::TooLarge)),
        DecodeError::Unsupported { id, kind } => {
            let message = format!("unknown frame type {:?}", short(kind));
            SessionAction::error(id, None, Refusal::new(ErrorCode::Unsupported, message))
        }
        DecodeError::Send { room, writer, n, code, reason } => {
            SessionAction::SendFrame(refused_frame(room, writer, n, Refusal::new(code, short(reason))))
        }
        DecodeError::Invalid { id, reason } => {
            SessionAction::error(id, None, Refusal::new(ErrorCode::Invalid, short(reason)))
        }
    }
}

/// Tells the client when to reconnect, and closes.
fn stop(after: Duration) -> Vec<SessionAction> {
    let code = CloseCode::GoingAway;
    vec![SessionAction::SendFrame(goodbye_frame(code, after)), SessionAction::End(SocketEnd::Close(code))]
}

fn refused(id: Option<RequestId>, code: ErrorCode, message: String) -> Vec<SessionAction> {
    vec![SessionAction::error(id, None, Refusal::new(code, message))]
}

/// Answers a request beyond the rate of its kind.
fn limited(id: Option<RequestId>, wait: Duration) -> Vec<SessionAction> {
    vec![SessionAction::error(id, None, slow_down(wait))]
}

/// Not definite: an earlier connection may have tried the same counter.
fn slow_down(wait: Duration) -> Refusal {
    let refusal =
        Refusal::new(ErrorCode::RateLimited, "too many requests").retry_after(wait.as_millis() as u64 + 1);
    Refusal { definite: false, ..refusal }
}

fn id_of(frame: &ClientFrame) -> Option<RequestId> {
    match frame {
        ClientFrame::Identify(identify) => identify.id,
        ClientFrame::Open(open) => Some(open.id),
        ClientFrame::Close(close) => Some(close.id),
        ClientFrame::History(history) => Some(history.id),
        ClientFrame::Refresh(refresh) => Some(refresh.id),
        ClientFrame::Ping(ping) => ping.id,
        ClientFrame::Authors(request) => Some(request.id),
        _ => None,
    }
}

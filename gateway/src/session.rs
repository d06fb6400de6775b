//! One WebSocket, from `identify` to its close. Each session is a task, not an actor: the actors write to its outbox
//! directly and wake it only for what it has to decide.
//!
//! ```text
//!   unidentified ──identify──▶ waiting ──welcome──▶ active ──▶ closed
//!        │                        │                  ▲ │
//!        └─────── refused ────────┴──▶ closed        │ ▼
//!                                           frames, notices, time ──▶ state ──▶ actions
//! ```
//!
//! In reading order: [`socket`], [`identify`], [`waiting`], [`messages`], [`state`], and this
//! file, which does what the state decides, with [`session_context`], [`sends`], [`send_numbers`], [`keyed_sends`],
//! [`lookups`], [`position_checks`],
//! [`authors`] and [`one_room`].
//! [`registry`] lists all sockets; [`reports`], with `diagnostics`, shows those of one user.

mod authors;
mod diagnostics;
mod gateway_context;
mod identify;
mod keyed_sends;
mod lookups;
mod messages;
mod one_room;
mod position_checks;
mod registry;
pub mod reports;
mod send_numbers;
mod sends;
mod session_context;
mod socket;
mod state;
mod waiting;

use std::{
    collections::BTreeMap,
    future::{Future, poll_fn},
    pin::{Pin, pin},
    sync::Arc,
    task::{Context, Poll},
    time::Duration,
};

use actors::{FrameEncoder, Notice, Session, rooms::OpenRequest, session::Refusal};
use bytes::Bytes;
use futures_util::{FutureExt, future::FusedFuture};
use operations::credentials::{Identity, refusals::refusal_text};
use protocol::{
    CloseCode, Encoding, Millis, PROTOCOL_VERSION, RoomId, ServerFrame, SessionId,
    client::{Identify, Resume},
    limits::Limits,
    server::Welcome,
};
use telemetry::TraceContext;

pub use self::registry::Meter;
use self::{
    diagnostics::Diagnostics,
    identify::{ClosingSocket, IdentifiedSocket, UnidentifiedSocket, refused_end},
    keyed_sends::KeyedSends,
    messages::{Now, SessionAction, SessionInput, SocketEnd, WorkResult, error_frame},
    position_checks::PositionChecks,
    reports::{ClosedSocket, SocketReport},
    send_numbers::SendNumbers,
    session_context::{HomeRegistration, SessionContext, for_users},
    socket::{SessionSocket, SocketEvent},
    state::SessionState,
};
pub(crate) use self::{gateway_context::GatewayContext, registry::SessionRegistry};
use crate::{Frames, limits::AddressPermit, outbox::SocketOutbox, stream::Transport, view::ViewHandle};

/// How often a new session lets other tasks run before it is welcomed, so that the answers of its rooms leave in the
/// same write. One turn is not always enough: the first ends early if a room has answered, while others are still at
/// it.
const YIELDS_BEFORE_WELCOME: usize = 2;

/// A socket after its upgrade.
pub(crate) struct UpgradedSocket {
    pub(crate) transport: Transport,
    /// Bytes that were read behind the request.
    pub(crate) early: Bytes,
    pub(crate) encoding: Encoding,
    /// From the URL; never logged.
    pub(crate) ticket: Option<String>,
    /// Counts against the unidentified sockets that an address may have.
    pub(crate) permit: AddressPermit,
}

/// Serves a socket until it is closed.
pub(crate) fn run(gateway: Arc<GatewayContext>, upgraded: UpgradedSocket) -> impl Future<Output = ()> {
    let UpgradedSocket { transport, early, encoding, ticket, permit } = upgraded;
    let socket = SessionSocket::open(transport, early, encoding, &gateway);
    let registration = gateway.registry.register(socket.outbox());
    // The beginning and the end are boxed: otherwise the task of an idle session would keep the space for them.
    let unidentified = UnidentifiedSocket { socket, ticket, permit };
    let welcoming = Box::pin(async move { welcome(&gateway, unidentified).await });
    async move {
        let welcomed = welcoming.await;
        let (socket, end) = match welcomed {
            Ok(session) => session.run().await,
            Err(closing) => closing,
        };
        Box::pin(socket.close(end)).await;
        drop(registration);
    }
}

/// What an idle session owns: its task, socket, state and outbox.
fn idle_parts() -> [usize; 4] {
    fn output_size<A, B, F: Future>(_: impl Fn(A, B) -> F) -> usize {
        size_of::<F>()
    }
    [output_size(run), size_of::<SessionSocket>(), size_of::<ActiveSession>(), size_of::<SocketOutbox>()]
}

/// Their sum.
fn idle_bytes() -> usize {
    idle_parts().iter().sum()
}

/// Identifies the client, waits for its turn, registers the session with the user's home, and sends `welcome`.
async fn welcome(
    gateway: &Arc<GatewayContext>,
    unidentified: UnidentifiedSocket,
) -> Result<Box<ActiveSession>, ClosingSocket> {
    let mut identified = unidentified.identify(&*gateway.identifier).await?;
    let (place, early) = match identified.wait_for_start(gateway).await {
        Ok(started) => started,
        Err(end) => return Err((identified.socket, end)),
    };
    let IdentifiedSocket { socket, identity, mut request } = identified;
    let outbox = socket.outbox().clone();
    outbox.set_requested_frames(&request);
    let session = Session {
        id: SessionId::from_u128(gateway.random.bits()),
        user: identity.user,
        device: identity.device,
        outbox: outbox.clone(),
    };
    let registration = HomeRegistration::new(gateway.clone(), session.clone());
    let view = request.view.take().zip(gateway.view_sources.clone());
    let view = view.map(|(request, sources)| Box::new(ViewHandle::start(sources, &session, *request)));
    let connecting = async {
        let mut is_signed_in = pin!(is_signed_in(gateway, identity).fuse());
        let for_users = for_users(&session, view.as_deref(), identity.rights);
        let allowance = gateway.users.connect_if(for_users, &mut is_signed_in, Some(Arc::new(place))).await?;
        // A known device is not checked. But the check also records that the response to a refresh has arrived.
        if identity.refresh_mark.is_some() && !is_signed_in.is_terminated() {
            _ = is_signed_in.await;
        }
        Ok(allowance)
    };
    let allowance = match lookups::in_time(gateway.settings.work_timeout, connecting).await {
        Ok(allowance) => allowance,
        Err(refusal) => {
            let end = refused_end(refusal.code);
            let (frame, now) = (error_frame(request.id, None, refusal), gateway.clock.now());
            socket.send(&frame);
            let mut diagnostics = Diagnostics::default();
            diagnostics.sent(now, &frame);
            remember_closed(gateway, &session, now, &diagnostics, end);
            return Err((socket, end));
        }
    };
    let now = gateway.now();
    let welcome = welcome_frame(gateway, now, &request, &identity, &session, view.is_some());
    let state = SessionState::new(gateway.settings.clone(), &identity, session.id, now);
    let context = SessionContext {
        gateway: gateway.clone(),
        session,
        outbox: outbox.clone(),
        allowance,
        state,
        numbers: SendNumbers::default(),
        view,
        registration,
    };
    let (connected_at, diagnostics) = (now.wall, Diagnostics::default());
    let mut active = Box::new(ActiveSession {
        socket,
        context,
        work: None,
        keyed_sends: None,
        checks: PositionChecks::default(),
        timer_at: None,
        connected_at,
        diagnostics,
    });
    let end = active.resume(request.resume).await;
    // The outbox has held everything back until now: `welcome` goes first.
    outbox.release(Some(welcome));
    match end.or_else(|| early.into_iter().find_map(|event| active.handle_early(event))) {
        None => Ok(active),
        Some(end) => Err(active.close(end)),
    }
}

/// Keeps the reason why a socket closes, for reports.
fn remember_closed(
    gateway: &GatewayContext,
    session: &Session,
    connected_at: Millis,
    diagnostics: &Diagnostics,
    end: SocketEnd,
) {
    let socket = ClosedSocket {
        session: session.id,
        device: session.device,
        connected_at,
        closed_at: gateway.clock.now(),
        close_code: end.code().map(CloseCode::code),
        errors: diagnostics.errors(),
    };
    gateway.registry.reports.socket_closed(session.user, socket);
}

async fn is_signed_in(gateway: &GatewayContext, identity: Identity) -> Result<(), Refusal> {
    let refuse = |code| Refusal::new(code, refusal_text(code));
    gateway.identifier.check_sign_in(identity).await.map_err(refuse)
}

fn welcome_frame(
    gateway: &GatewayContext,
    now: Now,
    request: &Identify,
    identity: &Identity,
    session: &Session,
    view: bool,
) -> Bytes {
    let welcome = Welcome {
        id: request.id,
        version: PROTOCOL_VERSION,
        user: identity.user,
        device: identity.device,
        session: session.id,
        server_time: now.wall,
        expires_at: identity.expires_at,
        heartbeat_ms: gateway.settings.heartbeat.as_millis() as u64,
        limits: Limits::default(),
        rates: Some(Box::new(gateway.settings.rates())),
        view,
    };
    Frames.encode(&ServerFrame::Welcome(welcome), session.outbox.encoding())
}

/// An identified session: its socket, what it knows, and the work that it waits for.
struct ActiveSession {
    socket: Box<SessionSocket>,
    context: SessionContext,
    work: Option<Pin<Box<dyn Future<Output = WorkResult> + Send>>>,
    keyed_sends: Option<Box<KeyedSends>>,
    checks: PositionChecks,
    /// When the timer fires that is set.
    timer_at: Option<Duration>,
    connected_at: Millis,
    diagnostics: Diagnostics,
}

impl ActiveSession {
    /// Opens the rooms of a resume and gives them a moment to answer. Returns the reason if the session has to end.
    async fn resume(&mut self, resume: BTreeMap<RoomId, Resume>) -> Option<SocketEnd> {
        let end = self.handle(self.context.gateway.now(), SessionInput::Welcomed(resume));
        for _ in 0..YIELDS_BEFORE_WELCOME {
            tokio::task::yield_now().await;
        }
        end
    }

    /// Handles what the client has sent while it waited. Returns the reason if the session has to end.
    fn handle_early(&mut self, event: SocketEvent) -> Option<SocketEnd> {
        let now = self.context.gateway.now();
        self.input(now, event).map_or_else(Some, |input| self.handle(now, input))
    }

    async fn run(mut self: Box<Self>) -> ClosingSocket {
        loop {
            let input = match poll_fn(|context| self.poll(context)).await {
                Ok(input) => input,
                Err(end) => return self.close(end),
            };
            let now = self.context.gateway.now();
            if let Some(end) = self.handle(now, input) {
                return self.close(end);
            }
        }
    }

    fn close(self: Box<Self>, end: SocketEnd) -> ClosingSocket {
        let SessionContext { gateway, session, .. } = &self.context;
        remember_closed(gateway, session, self.connected_at, &self.diagnostics, end);
        (self.socket, end)
    }

    /// The next thing that happens, or the reason to end.
    fn poll(&mut self, context: &mut Context<'_>) -> Poll<Result<SessionInput, SocketEnd>> {
        let now = self.context.gateway.now();
        while let Some(Poll::Ready(answer)) = self.keyed_sends.as_mut().map(|sends| sends.poll(context)) {
            let Some(answer) = answer else {
                return Poll::Ready(Err(SocketEnd::Close(CloseCode::Overloaded)));
            };
            self.answer(now, &answer);
        }
        let is_full = self.keyed_sends.as_ref().is_some_and(|sends| sends.is_full());
        let event =
            if is_full { self.socket.poll_without_reading(context) } else { self.socket.poll(context) };
        self.context.state.wrote(now, self.socket.progress());
        if let Poll::Ready(event) = event {
            return Poll::Ready(self.input(now, event));
        }
        if let Poll::Ready(input) = self.checks.poll(context) {
            return Poll::Ready(Ok(input));
        }
        // After the socket: what it has written makes room for pages, and a close is not delayed by work.
        if self.work.is_none() && self.context.state.has_work() {
            let work = self.context.state.next_work(now, self.context.outbox.is_calm());
            self.work = work.map(|work| self.context.start(work));
        }
        if let Some(Poll::Ready(result)) = self.work.as_mut().map(|work| work.as_mut().poll(context)) {
            self.work = None;
            return Poll::Ready(Ok(SessionInput::WorkDone(result)));
        }
        self.set_timer(now);
        Poll::Pending
    }

    fn input(&mut self, now: Now, event: SocketEvent) -> Result<SessionInput, SocketEnd> {
        match event {
            SocketEvent::Frame(frame) => Ok(SessionInput::Frame(frame)),
            SocketEvent::Control => Ok(SessionInput::ControlFrame),
            SocketEvent::Pong(payload) if !self.diagnostics.pong(now.uptime, &payload) => {
                Ok(SessionInput::ControlFrame)
            }
            SocketEvent::Pong(_) => Ok(self.report(now)),
            SocketEvent::Report => {
                if let Some(payload) = self.diagnostics.ping(now.uptime) {
                    self.socket.ping(Bytes::copy_from_slice(&payload));
                }
                Ok(self.report(now))
            }
            SocketEvent::Notice(notice) => {
                if matches!(notice, Notice::Behind { .. }) {
                    self.context.gateway.counters.catch_ups.add(1);
                }
                Ok(SessionInput::Notice(notice))
            }
            SocketEvent::Stop(after) => Ok(SessionInput::Stop(after)),
            SocketEvent::Tick => {
                self.timer_at = None;
                Ok(SessionInput::Tick)
            }
            SocketEvent::Ended(end) => {
                if end == SocketEnd::Close(CloseCode::Internal) {
                    let Session { id, user, .. } = &self.context.session;
                    tracing::warn!(session.id = %id, user.id = %user, "closing a connection with 4003: too many notices of rooms wait for its session");
                }
                Err(end)
            }
        }
    }

    /// Submits the session's state. To the state this is only an early tick: the pong does not count against the client's limits.
    fn report(&self, now: Now) -> SessionInput {
        let SessionContext { gateway, session, outbox, state, .. } = &self.context;
        let age = |at: Duration| now.uptime.saturating_sub(at).as_millis() as u64;
        let (sends, oldest_send) = outbox.window(|window| window.waiting());
        gateway.registry.reports.submit(SocketReport {
            session: session.id,
            device: session.device,
            connected_at: self.connected_at,
            round_trip_us: self.diagnostics.round_trip().map(|time| time.as_micros() as u64),
            ping_unanswered_ms: self.diagnostics.pinged_at().map(age),
            outbox_bytes: outbox.pending() as u64,
            unanswered_sends: sends as u64,
            oldest_send_ms: oldest_send.map(age),
            open_rooms: state.rooms().count() as u64,
            rooms_behind: state.rooms_behind().collect(),
            errors: self.diagnostics.errors(),
        });
        SessionInput::Tick
    }

    /// Sets the timer only if the one that is set would fire too late: one that fires early does no harm.
    fn set_timer(&mut self, now: Now) {
        let oldest_send = self.context.outbox.window(|window| window.oldest_try());
        let at = self.context.state.next_tick(now, oldest_send);
        if self.timer_at.is_none_or(|timer_at| at < timer_at) {
            self.timer_at = Some(at);
            self.context.gateway.timers.set(&self.context.outbox, at);
        }
    }

    /// Lets the state decide and does what it says. Returns the reason if the session has to end.
    fn handle(&mut self, now: Now, input: SessionInput) -> Option<SocketEnd> {
        let mut inputs = vec![input];
        while let Some(input) = inputs.pop() {
            if let SessionInput::WorkDone(WorkResult::Connect(Ok(allowance))) = &input {
                self.context.allowance = allowance.clone();
            }
            for action in self.context.state.handle(now, input) {
                match self.perform(now, action) {
                    ActionResult::Done => {}
                    ActionResult::Input(input) => inputs.push(input),
                    ActionResult::End(end) => return Some(end),
                }
            }
        }
        let SessionContext { view, state, .. } = &mut self.context;
        if let Some(view) = view {
            view.keep_rooms(|room| state.rooms().any(|open| open == room));
        }
        None
    }

    fn perform(&mut self, now: Now, action: SessionAction) -> ActionResult {
        let Self { socket, context, checks, .. } = self;
        let SessionContext { gateway, session, .. } = &*context;
        match action {
            SessionAction::SendFrame(frame) => self.answer(now, &frame),
            SessionAction::OpenRoom { room, id, after, incarnation } => {
                let trace = TraceContext::NONE;
                let open =
                    OpenRequest { session: context.for_room(room), id, room, after, incarnation, trace };
                if let Err(refusal) = gateway.rooms.open(open) {
                    return ActionResult::Input(SessionInput::OpenRefused { room, refusal });
                }
            }
            SessionAction::CheckPosition(room, position) => checks.start(context, room, position),
            SessionAction::LeaveRoom(room) => gateway.rooms.close(room, session.id),
            SessionAction::WatchRoom { room, open } => gateway.users.watch_room(session, room, open),
            SessionAction::RejoinRoom { room, at } => gateway.rooms.rejoin(room, &context.for_room(room), at),
            SessionAction::ForwardSend(mut send) => {
                context.numbers.number(&mut send, || context.gateway.random.bits());
                self.tell(now, self.context.send(now, *send));
            }
            SessionAction::QueueKeyedSend(send) => {
                self.keyed_sends.get_or_insert_default().add(context, *send)
            }
            SessionAction::ChangeView(request) => {
                if let Err(refusal) = context.change_view(*request) {
                    self.answer(now, &error_frame(None, None, refusal));
                }
            }
            SessionAction::OpenInView { open, is_open } => match context.open_in_view(open, is_open) {
                Ok(None) => {}
                Ok(Some(open)) => return ActionResult::Input(SessionInput::OpenForView(open)),
                Err(refusal) => self.answer(now, &error_frame(Some(open.id), Some(open.room), refusal)),
            },
            SessionAction::Resend(room) => self.tell(now, self.context.resend(now, room)),
            SessionAction::ResendOverdue => self.tell(now, self.context.resend_overdue(now)),
            SessionAction::RefuseSend { room, writer, n, attempt, refusal } => {
                self.tell(now, self.context.refused(now, room, writer, n, attempt, refusal));
            }
            SessionAction::Typing(room) => gateway.rooms.typing(room, session),
            SessionAction::SetStatus(status) => gateway.users.set_status(session.user, session.id, status),
            SessionAction::UnwatchUsers(users) => gateway.users.unwatch(session.id, &users),
            SessionAction::PushPage(page, work) => {
                return context.push_page(*page, work).map_or(ActionResult::Done, ActionResult::Input);
            }
            SessionAction::PushCatchUp { room, frames } => {
                return ActionResult::Input(context.push_catch_up(room, frames));
            }
            SessionAction::Ping => socket.ping(Bytes::new()),
            SessionAction::UpdateCounters => socket.update_counters(),
            SessionAction::End(end) => return ActionResult::End(end),
        }
        ActionResult::Done
    }

    fn tell(&mut self, now: Now, refused: impl IntoIterator<Item = sends::RefusedSend>) {
        for send in refused {
            self.context.numbers.refused(send.room, send.writer);
            self.answer(now, &send.frame());
        }
    }

    fn answer(&mut self, now: Now, frame: &ServerFrame) {
        self.diagnostics.sent(now.wall, frame);
        self.socket.send(frame);
    }
}

/// What follows from an action.
enum ActionResult {
    Done,
    /// The state has more to decide.
    Input(SessionInput),
    /// The session has to end.
    End(SocketEnd),
}

#[cfg(test)]
mod tests {
    use super::*;

    /// What an idle session owns, besides the kernel's buffers and what its user's home keeps.
    #[test]
    fn an_idle_session_is_small() {
        let parts = idle_parts();
        assert!(parts.iter().sum::<usize>() <= 1_536, "task, socket, session, outbox: {parts:?}");
    }
}

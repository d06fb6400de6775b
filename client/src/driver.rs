//! The task behind a [`crate::Client`]: keeps one connection, and makes the next one when it ends.

mod liveness;

use std::{sync::Arc, time::Duration};

use anyhow::{Result, anyhow};
use protocol::{ClientFrame, CloseCode, DecodeError, Millis, ServerFrame, client::Ping, close::ComeBack};
use tokio::time::{Instant, sleep, sleep_until, timeout, timeout_at};

use self::liveness::Liveness;
use crate::{
    backoff::ReconnectBackoff,
    error::ConnectError,
    events::Ending,
    net::{Received, Server, Socket},
    rest::{Refusal, Rest},
    shared::{ClientShared, Settings},
};

/// Name and version in `identify`, for operators.
const NAME: &str = concat!("rookery-client/", env!("CARGO_PKG_VERSION"));
/// Longest wait for `welcome`.
const WELCOME: Duration = Duration::from_secs(10);
/// Longest wait for the answer of `GET /v1/gateway`. Without one, the asked server is used.
const ADVICE: Duration = Duration::from_secs(3);
/// Longest `Retry-After` of a refused handshake that is followed.
const RETRY_AFTER: Duration = Duration::from_secs(60);
/// An access token is refreshed after this share of its lifetime.
const REFRESH_AT: f64 = 0.8;

/// How a connection ended.
struct Disconnected {
    come_back: ComeBack,
    /// From `goodbye` or `Retry-After`: the server asks to wait this long before the next connection.
    not_before: Duration,
    /// When the server had sent `welcome`.
    welcomed_at: Option<Instant>,
    /// The code of the close frame, if it is known.
    code: Option<CloseCode>,
    /// The code and reason of the close frame, as text.
    reason: Option<String>,
}

impl Disconnected {
    const NETWORK: Self = Self {
        come_back: ComeBack::Resume,
        not_before: Duration::ZERO,
        welcomed_at: None,
        code: None,
        reason: None,
    };
}

/// Connects and reconnects until a close code says that another attempt is pointless.
pub(crate) async fn run(settings: Settings, shared: Arc<ClientShared>) {
    let mut backoff = ReconnectBackoff::new(settings.backoff, settings.seed);
    // An advised server that did not work is not advised again at once: the configured one is tried first.
    let mut advice_failed = false;
    let mut liveness = Liveness::default();
    loop {
        let advised = if settings.asks && !advice_failed { advised(&settings.rest).await } else { None };
        let server = advised.clone().unwrap_or_else(|| settings.rest.server().clone());
        let mut token = settings.rest.current_session().access_token;
        let end = run_connection(&server, &settings, &mut token, &mut liveness, &shared).await;
        advice_failed = advised.is_some() && end.welcomed_at.is_none();
        shared.state().lost(shared.now());
        shared.notify_changed();
        // A server that welcomes clients and then can't serve them must not get them back sooner than one that is down.
        let has_lasted = end.welcomed_at.is_some_and(|at| at.elapsed() >= settings.backoff.1);
        if has_lasted && end.code != Some(CloseCode::Overloaded) {
            backoff.reset();
        }
        match end.come_back {
            ComeBack::Resume => {}
            ComeBack::Reauthenticate => {
                if !refresh_session(&settings.rest, &token, end.code).await {
                    shared.state().stop(Ending::SignedOut);
                    return shared.notify_changed();
                }
            }
            ComeBack::No => {
                shared.state().stop(Ending::Refused(end.code));
                return shared.notify_changed();
            }
        }
        sleep(end.not_before + backoff.wait()).await;
    }
}

/// The server that `GET /v1/gateway` advises, if it answers in time.
async fn advised(rest: &Rest) -> Option<Server> {
    match timeout(ADVICE, rest.gateway()).await {
        Ok(Ok(server)) => Some(server),
        Ok(Err(error)) => {
            tracing::debug!(
                error = format!("{error:#}"),
                "GET /v1/gateway failed: connecting to the configured server"
            );
            None
        }
        Err(_) => None,
    }
}

/// One connection from connecting to its end. `token` is the access token that the server has got last.
async fn run_connection(
    server: &Server,
    settings: &Settings,
    token: &mut String,
    liveness: &mut Liveness,
    shared: &ClientShared,
) -> Disconnected {
    let dialled_at = Instant::now();
    let socket = match Socket::connect(server, settings.encoding, "").await {
        Ok(socket) => socket,
        Err(error) => {
            let too_many = error.downcast_ref::<Refusal>().filter(|refusal| refusal.status == 429);
            let wait = too_many.and_then(|refusal| refusal.retry_after).unwrap_or_default();
            report_failure(server, error, shared);
            return Disconnected { not_before: wait.min(RETRY_AFTER), ..Disconnected::NETWORK };
        }
    };
    liveness.connected(dialled_at.elapsed());
    let identify = shared.state().identify(token.clone(), NAME);
    let mut connection = Connection {
        socket,
        token,
        shared,
        heartbeat: None,
        deadline: Instant::now() + WELCOME,
        liveness,
        clock: (0, Instant::now()),
        refresh: None,
        end: Disconnected::NETWORK,
    };
    if let Ok(Ok(())) = timeout(WELCOME, connection.socket.send(&identify)).await {
        connection.run(&settings.rest).await;
    }
    if connection.end.welcomed_at.is_none() {
        let reason = connection.end.reason.as_deref().unwrap_or("the server sends no welcome");
        report_failure(server, anyhow!("{reason}"), shared);
    }
    connection.end
}

/// Tells the application why an attempt has failed. Logs a refused handshake once, not at each attempt.
fn report_failure(server: &Server, error: anyhow::Error, shared: &ClientShared) {
    let error = ConnectError::of(&error.context(format!("can't connect to {}", server.url())));
    let is_new = shared.state().connect_error() != Some(&error);
    if is_new && error.lasting_refusal().is_some() {
        tracing::warn!(%error, "the client goes on trying to connect");
    }
    shared.state().connect_failed(error);
}

/// Refreshes the access token after the server has closed the connection with `code`. `false`: the sign-in has ended.
async fn refresh_session(rest: &Rest, used: &str, code: Option<CloseCode>) -> bool {
    if !rest.credentials().can_refresh() {
        // The same token is refused again, unless it only came too late.
        return code == Some(CloseCode::IdentifyTimeout);
    }
    let Err(error) = rest.credentials().refresh(rest.server(), used).await else { return true };
    // Otherwise the next connection is refused, too, and refreshes again after a longer wait.
    tracing::debug!(error = format!("{error:#}"), "the access token was not refreshed");
    error.downcast_ref::<Refusal>().is_none_or(|refusal| !refusal.ends_sign_in())
}

struct Connection<'a> {
    socket: Socket,
    token: &'a mut String,
    shared: &'a ClientShared,
    /// Longest silence before the connection counts as dead; known from `welcome` on.
    heartbeat: Option<Duration>,
    /// The connection counts as dead if nothing arrives before this.
    deadline: Instant,
    liveness: &'a mut Liveness,
    /// The server's clock at `welcome`, and ours at the same moment: tokens end by the server's clock.
    clock: (Millis, Instant),
    /// When to refresh the access token.
    refresh: Option<Instant>,
    end: Disconnected,
}

impl Connection<'_> {
    async fn run(&mut self, rest: &Rest) {
        loop {
            let Ok(due) = self.flush() else { return };
            let due = due.map(|due| self.shared.instant(due));
            // In this order, so that the same events always have the same result. Sending needs no turn of its own, and a busy socket
            // must not delay the refresh.
            tokio::select! {
                biased;
                () = self.shared.disconnect.notified() => return,
                () = at(self.refresh) => {
                    if self.refresh_token(rest).await.is_err() { return }
                }
                // A server that does not read may still have something to say.
                received = timeout_at(self.deadline, self.socket.receive_or_unblock()) => match received {
                    Ok(Some(received)) => if !self.received(received) { return },
                    Ok(None) => {}
                    Err(_) => return self.liveness.gave_up(Instant::now()),
                },
                () = at(self.liveness.ping_at()) => self.ping(),
                () = self.shared.wake.notified() => {}
                () = at(due) => {}
            }
        }
    }

    /// Sends the frames that are due, as far as the connection takes them; returns when the next one is due.
    fn flush(&mut self) -> Result<Option<Duration>> {
        let (shared, mut due) = (self.shared, None);
        self.socket.send_while_ready(|| {
            // Both see the same time: a frame that is not due for one must not be overdue for the other, or the timer would never
            // be set.
            let (mut state, now) = (shared.state(), shared.now());
            let frame = state.next_frame(now);
            match &frame {
                None => due = state.due(now),
                Some(ClientFrame::Send(send)) => self.liveness.sent(send, Instant::now()),
                Some(_) => {}
            }
            frame
        })?;
        Ok(due)
    }

    fn ping(&mut self) {
        let deadline = self.liveness.ping(Instant::now());
        if self.shared.state().request(ClientFrame::Ping(Ping { id: None })) {
            self.deadline = self.deadline.min(deadline);
        }
    }

    /// Handles what arrived; returns whether the connection goes on.
    fn received(&mut self, received: Received) -> bool {
        let frame = if let Received::Frame(frame) = &received { Some(&**frame) } else { None };
        self.liveness.received(frame, Instant::now());
        match received {
            Received::Frame(frame) if self.lacks_view(&frame) => {
                self.end.reason = Some("the server has no views: it needs an update".to_owned());
                return false;
            }
            Received::Frame(frame) => self.frame(*frame),
            // Newer servers may have more frames.
            Received::Alive | Received::Unreadable(DecodeError::Unsupported { .. }) => {}
            Received::Unreadable(error) => self.log_error("unreadable", error.to_string()),
            Received::End(close) => {
                if let Some((code, reason)) = close {
                    self.end.code = CloseCode::from_code(code);
                    // By its range, since newer servers may have more codes.
                    self.end.come_back = match code {
                        4100..4200 => ComeBack::Reauthenticate,
                        4200..4300 => ComeBack::No,
                        _ => ComeBack::Resume,
                    };
                    self.end.reason = Some(format!("{reason} (close code {code})"));
                    self.log_error(&code.to_string(), reason);
                }
                return false;
            }
        }
        if let Some(heartbeat) = self.heartbeat {
            self.deadline = Instant::now() + heartbeat;
        }
        true
    }

    fn lacks_view(&self, frame: &ServerFrame) -> bool {
        matches!(frame, ServerFrame::Welcome(welcome) if !welcome.view && self.shared.state().view.is_some())
    }

    fn frame(&mut self, frame: ServerFrame) {
        match &frame {
            ServerFrame::Welcome(welcome) => {
                // The server pings about this often, so one ping may be late or lost.
                self.heartbeat = Some(Duration::from_millis(welcome.heartbeat_ms * 2));
                self.clock = (welcome.server_time, Instant::now());
                self.schedule_refresh(welcome.expires_at);
                self.end.welcomed_at = Some(Instant::now());
            }
            ServerFrame::Refreshed(refreshed) => self.schedule_refresh(refreshed.expires_at),
            ServerFrame::Goodbye(goodbye) => {
                self.end.not_before = Duration::from_millis(goodbye.after_ms);
            }
            _ => {}
        }
        self.shared.check_frame(&frame);
        self.shared.state().received(frame, self.shared.now());
        self.shared.notify_changed();
    }

    fn schedule_refresh(&mut self, expires_at: Millis) {
        let (server_time, here) = self.clock;
        let expires = here + Duration::from_millis(expires_at.saturating_sub(server_time));
        let lifetime = expires.saturating_duration_since(Instant::now());
        self.refresh = Some(Instant::now() + lifetime.mul_f64(REFRESH_AT));
    }

    /// Gets a new access token, and tells the server on this connection before the old one expires.
    async fn refresh_token(&mut self, rest: &Rest) -> Result<()> {
        self.refresh = None;
        // A bot's token, for example. The server closes the connection when it ends.
        if !rest.credentials().can_refresh() {
            return Ok(());
        }
        rest.credentials().refresh(rest.server(), self.token).await?;
        *self.token = rest.current_session().access_token;
        self.shared.state().refresh(self.token.clone());
        Ok(())
    }

    fn log_error(&self, code: &str, message: String) {
        self.shared.state().record.told.push((code.to_owned(), message));
    }
}

/// Waits until `due`; forever without it.
async fn at(due: Option<Instant>) {
    match due {
        Some(due) => sleep_until(due).await,
        None => std::future::pending().await,
    }
}

#[cfg(test)]
mod tests;

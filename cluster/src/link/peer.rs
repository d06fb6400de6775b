//! One remote node as senders see it: its send queue, its session and its counters.

use std::{
    sync::{
        Mutex, MutexGuard, PoisonError,
        atomic::{AtomicU64, Ordering},
    },
    time::Duration,
};

use actors::peers::{LinkUnavailable, Priority};
use bytes::Bytes;
use ractor::ActorRef;
use telemetry::TraceContext;

use super::{
    frame::Heartbeat,
    message::LinkMessage,
    queue::{LinkQueue, NextBatch},
    state::{LinkPhase, LinkStatus},
};
use crate::NodeName;

/// A live node.
pub(crate) struct Peer {
    pub(crate) name: NodeName,
    /// Locked at most while a batch is copied.
    connection: Mutex<PeerConnection>,
    status: Mutex<LinkStatus>,
    pub(crate) counters: PeerCounters,
}

/// Counters over all sessions with this generation of the node.
#[derive(Default)]
pub(crate) struct PeerCounters {
    pub(crate) messages_in: AtomicU64,
    pub(crate) messages_out: AtomicU64,
    pub(crate) sessions: AtomicU64,
    pub(crate) dropped: AtomicU64,
    pub(crate) refused: AtomicU64,
    pub(crate) bytes_in: AtomicU64,
    pub(crate) bytes_out: AtomicU64,
}

#[derive(Default)]
struct PeerConnection {
    session: Option<ActiveSession>,
    suspended: bool,
    /// Round-trip time of the last heartbeat.
    rtt: Option<Duration>,
}

/// The session of a link that is up.
struct ActiveSession {
    /// Local proxy of the peer's link actor. Never stop it: that would end the whole session.
    remote: ActorRef<LinkMessage>,
    version: u8,
    remote_session: u64,
    queue: LinkQueue,
    /// Bytes of this session that were handled here, and how many of them have been acknowledged to the peer.
    consumed: u64,
    acknowledged: u64,
    /// The peer's last heartbeat: its `sent_at`, and the local time at which it arrived.
    last_heartbeat: Option<(u64, Duration)>,
}

/// Current queue length and round-trip time, for the statistics.
pub(crate) struct QueueGauges {
    pub(crate) queued: usize,
    pub(crate) in_flight: u64,
    pub(crate) rtt: Option<Duration>,
}

impl Peer {
    pub(crate) fn new(name: NodeName) -> Self {
        let status = Mutex::new(LinkStatus::NONE);
        Self { name, connection: Mutex::default(), status, counters: PeerCounters::default() }
    }

    /// Current phase of the link.
    pub(crate) fn phase(&self) -> LinkPhase {
        self.status().phase
    }

    /// Status of the link, as last set by the link actor.
    pub(crate) fn status(&self) -> LinkStatus {
        *self.status.lock().unwrap_or_else(PoisonError::into_inner)
    }

    pub(crate) fn set_status(&self, status: LinkStatus) {
        *self.status.lock().unwrap_or_else(PoisonError::into_inner) = status;
    }

    /// Starts a session with an empty queue and full credit.
    pub(crate) fn open(
        &self,
        remote: ActorRef<LinkMessage>,
        version: u8,
        remote_session: u64,
        queue: LinkQueue,
    ) {
        let session = ActiveSession {
            remote,
            version,
            remote_session,
            queue,
            consumed: 0,
            acknowledged: 0,
            last_heartbeat: None,
        };
        let mut connection = self.connection();
        *connection = PeerConnection { session: Some(session), ..PeerConnection::default() };
        self.counters.sessions.fetch_add(1, Ordering::Relaxed);
    }

    /// Ends the session. Queued messages are lost.
    pub(crate) fn close(&self) {
        *self.connection() = PeerConnection::default();
    }

    pub(crate) fn suspend(&self, suspended: bool) {
        self.connection().suspended = suspended;
    }

    pub(crate) fn set_pause(&self, pause: Duration) {
        if let Some(session) = &mut self.connection().session {
            session.queue.pause = pause;
        }
    }

    /// Queues a message and sends all batches that are due. Returns when to call [`Self::send_due`], if messages remain
    /// that wait for their batch to fill.
    ///
    /// # Errors
    /// When the link is down or suspended, or the queue has no room.
    pub(crate) fn send(
        &self,
        now: Duration,
        priority: Priority,
        payload: Bytes,
        trace: TraceContext,
    ) -> Result<Option<Duration>, LinkUnavailable> {
        let mut connection = self.connection();
        let suspended = connection.suspended;
        let queued = match &mut connection.session {
            Some(session) if !suspended => {
                let queued = session.queue.push(priority, trace, payload);
                self.count_evicted(&mut session.queue);
                queued.map(|()| session.send_due(now))
            }
            Some(_) | None => Err(LinkUnavailable),
        };
        drop(connection);
        match (&queued, priority) {
            (Ok(_), _) => self.counters.messages_out.fetch_add(1, Ordering::Relaxed),
            (Err(_), Priority::Required) => self.counters.refused.fetch_add(1, Ordering::Relaxed),
            (Err(_), Priority::BestEffort) => self.counters.dropped.fetch_add(1, Ordering::Relaxed),
        };
        queued
    }

    /// Sends all batches that are due. Returns when to call this again, if messages remain that wait for their batch to
    /// fill.
    pub(crate) fn send_due(&self, now: Duration) -> Option<Duration> {
        self.connection().session.as_mut()?.send_due(now)
    }

    /// Sends as much as the credit allows, without waiting for batches to fill.
    pub(crate) fn skip_delay(&self, now: Duration) {
        if let Some(session) = &mut self.connection().session {
            session.queue.skip_delay();
            session.send_due(now);
        }
    }

    /// Whether the peer has handled all queued messages. True without a session, because nothing is queued then.
    pub(crate) fn is_drained(&self) -> bool {
        self.connection().session.as_ref().is_none_or(|session| session.queue.is_drained())
    }

    /// Sends a heartbeat. `wants_reply` requests one in return; this is always set while the link is suspended, because
    /// a reply resumes it.
    pub(crate) fn send_heartbeat(&self, now: Duration, wants_reply: bool) {
        let mut connection = self.connection();
        // The status must be read under the connection lock. Otherwise a heartbeat with `receives_nothing` could follow
        // the reply to a heartbeat that was received.
        let (wants_reply, receives_nothing) =
            (wants_reply || connection.suspended, self.status().receives_nothing);
        if let Some(session) = &mut connection.session {
            session.send_heartbeat(now, wants_reply, receives_nothing);
        }
    }

    /// Processes a heartbeat: frees credit, sends the batches that this allows, and replies if requested. Returns when
    /// to call [`Self::send_due`], if messages remain that wait for their batch to fill.
    pub(crate) fn receive_heartbeat(&self, now: Duration, heartbeat: &Heartbeat) -> Option<Duration> {
        let mut connection = self.connection();
        let session = connection.session.as_mut()?;
        session.queue.acked(heartbeat.consumed);
        session.last_heartbeat = Some((heartbeat.sent_at, now));
        let next = session.send_due(now);
        if heartbeat.wants_reply {
            session.send_heartbeat(now, false, false);
        }
        if heartbeat.echo > 0 {
            let elapsed = now.saturating_sub(Duration::from_micros(heartbeat.echo));
            connection.rtt = Some(elapsed.saturating_sub(Duration::from_micros(heartbeat.echo_delay.into())));
        }
        next
    }

    /// Records that `bytes` were handled here. Sends an acknowledgement after every `step` bytes.
    pub(crate) fn consumed(&self, now: Duration, bytes: u64, step: u64) {
        let mut connection = self.connection();
        let Some(session) = &mut connection.session else { return };
        session.consumed += bytes;
        if session.consumed - session.acknowledged >= step {
            session.send_heartbeat(now, false, false);
        }
    }

    pub(crate) fn gauges(&self) -> QueueGauges {
        let connection = self.connection();
        let queue = connection.session.as_ref().map(|session| &session.queue);
        QueueGauges {
            queued: queue.map_or(0, LinkQueue::queued),
            in_flight: queue.map_or(0, LinkQueue::in_flight),
            rtt: connection.rtt,
        }
    }

    fn count_evicted(&self, queue: &mut LinkQueue) {
        let evicted = std::mem::take(&mut queue.evicted);
        if evicted > 0 {
            self.counters.dropped.fetch_add(evicted, Ordering::Relaxed);
        }
    }

    fn connection(&self) -> MutexGuard<'_, PeerConnection> {
        self.connection.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

impl ActiveSession {
    fn send_due(&mut self, now: Duration) -> Option<Duration> {
        loop {
            match self.queue.next(now) {
                NextBatch::Batch(frame) => self.cast(frame),
                NextBatch::WaitUntil(time) => return Some(time),
                NextBatch::Idle => return None,
            }
        }
    }

    /// `receives_nothing`: nothing was received from the peer for
    /// [`LinkTimeouts::suspend`](super::LinkTimeouts::suspend).
    fn send_heartbeat(&mut self, now: Duration, wants_reply: bool, receives_nothing: bool) {
        let micros = |time: Duration| u64::try_from(time.as_micros()).unwrap_or(u64::MAX);
        let (echo, last_heartbeat) = self.last_heartbeat.unwrap_or((0, now));
        let echo_delay = u32::try_from((now.saturating_sub(last_heartbeat)).as_micros()).unwrap_or(u32::MAX);
        let consumed = self.consumed;
        let (to, sent_at) = (self.remote_session, micros(now));
        let heartbeat = Heartbeat { to, sent_at, echo, echo_delay, consumed, wants_reply, receives_nothing };
        self.acknowledged = consumed;
        self.cast(heartbeat.encode(self.version));
    }

    /// Sends a frame to the session's mailbox, which is unbounded and limited by the credit. An error means that the
    /// session is ending; the link actor is notified of that separately.
    fn cast(&self, frame: Vec<u8>) {
        let _ = self.remote.cast(LinkMessage::Frame(frame));
    }
}

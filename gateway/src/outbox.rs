//! The write half of a socket, shared by its session and by the actors that push frames to it.
//!
//! ```text
//!   audience ──push──▶ ┌────────┐ ──try_write──▶ socket      nothing pending: at once, from the caller
//!   audience ──push──▶ │ outbox │
//!   tungstenite ─────▶ └────────┘ ◀──flush────── session     something pending: the session is woken once and
//!                                                            writes all of it when the socket is writable
//! ```
//!
//! Acknowledgements overtake what waits for a slow client: its user sees early that a message has arrived.
//!
//! On an idle node a delivery costs one system call and no wake-up; when sockets are slow, writes are coalesced. Over
//! TLS only the session can write: then everything is queued for it. While the socket pauses, frames that may be late wait
//! for the end of the pause ([`FlushScheduler`]).
//!
//! The outbox also holds what the actors tell the session ([`notices`]), and its unanswered sends ([`SendWindow`]).

mod notices;
mod pending_spans;
mod queue;
#[cfg(test)]
mod tests;

use std::{
    io::{self, IoSlice},
    sync::{
        Arc, Mutex, MutexGuard, PoisonError, Weak,
        atomic::{AtomicU32, Ordering::Relaxed},
    },
    task::{Context, Poll, Waker},
    time::Duration,
};

use actors::{
    FlushScheduler, Notice, Outbox, PausedSocket,
    session::{FrameClass, PushOutcome},
};
use bytes::Bytes;
use protocol::{CloseCode, Encoding, RoomId, WriterId, client::Identify};
use telemetry::Span;
use tokio::net::TcpStream;

use self::{notices::Notices, pending_spans::PendingSpans, queue::FrameQueue};
use crate::{frames, send_tracer::SendTracer, send_window::SendWindow};

/// Bytes of answers beyond the outbox's capacity: unlike entries, they can't be read again from the log. Past them the
/// connection is closed; the client resumes and repeats what was not answered.
const ANSWER_RESERVE: usize = 8 * 1024;

/// Bytes of pings, pongs and the close frame, beyond that. Past them the connection is closed.
const CONTROL_RESERVE: usize = 1024;

/// Pending bytes beyond which ephemeral frames are dropped: about a hundred typing indicators.
const EPHEMERAL_PENDING: usize = 16 * 1024;

/// Most bytes that wait for the end of a pause while the socket could take them; more are written at once. So a client
/// neither counts as slow nor misses ephemeral frames because the node is busy.
const DEFERRED_BYTES: usize = EPHEMERAL_PENDING;

/// Most bytes that one flush writes under the lock, so that a large backlog does not hold up an audience.
const FLUSH_BYTES: usize = 128 * 1024;

/// Frames in one vectored write.
const SLICES: usize = 64;

/// A socket that any thread can write to without waiting.
pub trait SocketWriter: Send + Sync + 'static {
    /// Writes what fits; `WouldBlock` when nothing does.
    ///
    /// # Errors
    /// As a socket's. Any but `WouldBlock` ends the connection.
    fn try_write_vectored(&self, slices: &[IoSlice<'_>]) -> io::Result<usize>;
}

impl SocketWriter for TcpStream {
    fn try_write_vectored(&self, slices: &[IoSlice<'_>]) -> io::Result<usize> {
        match slices {
            // One frame for a socket that has taken all before is the usual case, and the kernel's shorter way.
            [slice] => self.try_write(slice),
            slices => Self::try_write_vectored(self, slices),
        }
    }
}

/// The outbox of one client.
pub struct SocketOutbox {
    encoding: Encoding,
    capacity: usize,
    send_tracer: Arc<SendTracer>,
    scheduler: Arc<FlushScheduler>,
    /// For the scheduler.
    me: Weak<Self>,
    inner: Mutex<OutboxInner>,
    /// The number of the session's latest timer.
    timer: AtomicU32,
}

/// What happens to frames.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum OutboxState {
    /// They wait, so that `welcome` comes first.
    Held,
    /// They go to the socket.
    Open,
    /// A close frame was pushed, and nothing may follow it.
    Closing,
    /// The connection is lost: frames are dropped.
    Dead,
}

struct OutboxInner {
    state: OutboxState,
    /// `None` over TLS, and when dead.
    writer: Option<Arc<dyn SocketWriter>>,
    queue: FrameQueue,
    /// The scheduler will call [`PausedSocket::resume`].
    is_pausing: bool,
    /// The queue waits for the end of the pause, not for the socket.
    is_deferred: bool,
    notices: Notices,
    window: SendWindow,
    pending_spans: PendingSpans,
    /// The session task, when it waits.
    waker: Option<Waker>,
    tick: bool,
    /// An operator waits for the session's report.
    report: bool,
    stop: Option<Duration>,
    end: Option<CloseCode>,
    /// The session knows that the connection is lost.
    told_dead: bool,
    requested: RequestedFrames,
    totals: WriteTotals,
}

/// The flags of the client's [`Identify`].
#[derive(Default)]
struct RequestedFrames {
    latest: bool,
    previews: bool,
    streamed: bool,
    totals: bool,
}

/// What was pushed since the session last took the totals.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub(crate) struct WriteTotals {
    pub(crate) frames: u64,
    pub(crate) bytes: u64,
    /// Ephemeral frames dropped.
    pub(crate) dropped: u64,
}

/// What reaches the session through its outbox.
#[derive(Debug, PartialEq)]
pub(crate) enum Signal {
    /// The connection is lost.
    Dead,
    /// The gateway stops; the client should reconnect after this time.
    Stop(Duration),
    /// The session has to end.
    End(CloseCode),
    /// The session's timer has fired.
    Tick,
    /// An operator asks for the session's state.
    Report,
    /// From an actor.
    Notice(Notice),
}

/// The result of a flush.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) struct FlushResult {
    /// Bytes written.
    pub(crate) written: usize,
    pub(crate) remaining: Remaining,
}

/// What a flush leaves in the outbox.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Remaining {
    Nothing,
    /// Bytes that the socket does not take now.
    Blocked,
    /// More than one flush may write: flush again.
    More,
    /// The connection is dead.
    Dead,
}

impl SocketOutbox {
    /// An outbox that holds at most `capacity` bytes. Without a writer everything is queued for
    /// [`Self::flush_through`]. Frames wait until [`Self::release`].
    pub(crate) fn new(
        writer: Option<Arc<dyn SocketWriter>>,
        encoding: Encoding,
        capacity: usize,
        send_tracer: Arc<SendTracer>,
        scheduler: Arc<FlushScheduler>,
    ) -> Arc<Self> {
        let inner = OutboxInner {
            state: OutboxState::Held,
            writer,
            queue: FrameQueue::default(),
            is_pausing: false,
            is_deferred: false,
            notices: Notices::default(),
            window: SendWindow::default(),
            pending_spans: PendingSpans::default(),
            waker: None,
            tick: false,
            report: false,
            stop: None,
            end: None,
            told_dead: false,
            requested: RequestedFrames::default(),
            totals: WriteTotals::default(),
        };
        let (inner, timer) = (Mutex::new(inner), AtomicU32::new(0));
        Arc::new_cyclic(|me| {
            let me = Weak::clone(me);
            Self { encoding, capacity, send_tracer, scheduler, me, inner, timer }
        })
    }

    /// Notes which optional frames the client asks for.
    pub(crate) fn set_requested_frames(&self, identify: &Identify) {
        let Identify { latest, previews, streamed, totals, .. } = *identify;
        self.lock().requested = RequestedFrames { latest, previews, streamed, totals };
    }

    fn lock(&self) -> MutexGuard<'_, OutboxInner> {
        self.inner.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// Writes `first` and then everything that was held.
    pub(crate) fn release(&self, first: Option<Bytes>) {
        let waker = {
            let mut inner = self.lock();
            if inner.state != OutboxState::Held {
                return;
            }
            inner.state = OutboxState::Open;
            if let Some(first) = first {
                inner.count(std::slice::from_ref(&first));
                inner.queue.push_front(first);
            }
            inner.write_queue();
            inner.queue.shrink();
            inner.wake_if_pending()
        };
        wake(waker);
    }

    /// Pushes control frames of tungstenite. Nothing can be pushed after a close frame.
    pub(crate) fn push_control(&self, bytes: &[u8]) -> PushOutcome {
        let frames = [Bytes::copy_from_slice(bytes)];
        let closing = frames::has_close(bytes);
        let (pushed, waker) = {
            let mut inner = self.lock();
            if inner.state == OutboxState::Held && closing {
                // There will be no `welcome`.
                inner.state = OutboxState::Open;
                inner.write_queue();
            }
            let limit = self.capacity + ANSWER_RESERVE + CONTROL_RESERVE;
            let pushed = inner.push(&frames, 0, limit, false);
            match pushed {
                PushOutcome::Full => inner.die(),
                PushOutcome::Taken if closing => inner.close(),
                PushOutcome::Taken | PushOutcome::Dead => {}
            }
            (pushed, inner.wake_if_pending())
        };
        wake(waker);
        if pushed == PushOutcome::Taken { pushed } else { PushOutcome::Dead }
    }

    /// Writes what is pending to the shared socket.
    pub(crate) fn flush(&self) -> FlushResult {
        let mut inner = self.lock();
        let written = inner.write_queue();
        inner.flushed(written)
    }

    /// Writes what is pending with `write`, which returns what a socket would.
    pub(crate) fn flush_through(
        &self,
        mut write: impl FnMut(&[IoSlice<'_>]) -> io::Result<usize>,
    ) -> FlushResult {
        let mut inner = self.lock();
        let written = inner.write_queue_by(&mut write);
        inner.flushed(written)
    }

    /// Whether something waits to be written.
    pub(crate) fn has_pending(&self) -> bool {
        let inner = self.lock();
        inner.state != OutboxState::Held && !inner.queue.is_empty() && !inner.is_deferred
    }

    /// Whether frames can be pushed and at most half of the capacity is in use.
    pub(crate) fn is_calm(&self) -> bool {
        let inner = self.lock();
        matches!(inner.state, OutboxState::Held | OutboxState::Open)
            && inner.queue.bytes() <= self.capacity / 2
    }

    /// The next signal for the session; without one, the session is woken for it.
    pub(crate) fn poll_signal(&self, context: &Context<'_>) -> Poll<Signal> {
        let mut inner = self.lock();
        if let Some(signal) = inner.signal() {
            return Poll::Ready(signal);
        }
        match &inner.waker {
            Some(waker) if waker.will_wake(context.waker()) => {}
            Some(_) | None => inner.waker = Some(context.waker().clone()),
        }
        Poll::Pending
    }

    /// Bytes that wait to be written.
    pub(crate) fn pending(&self) -> usize {
        self.lock().queue.bytes()
    }

    /// The unanswered sends.
    pub(crate) fn window<T>(&self, act: impl FnOnce(&mut SendWindow) -> T) -> T {
        act(&mut self.lock().window)
    }

    /// A timer has fired. It counts only if the session has not set a later one.
    pub(crate) fn fire_timer(&self, timer: u32) {
        if self.timer.load(Relaxed) == timer {
            self.signal(|inner| inner.tick = true);
        }
    }

    /// The number of a new timer, which replaces the one before.
    pub(crate) fn next_timer(&self) -> u32 {
        self.timer.fetch_add(1, Relaxed).wrapping_add(1)
    }

    /// The gateway stops; the client should reconnect after this time.
    pub(crate) fn stop(&self, after: Duration) {
        self.signal(|inner| inner.stop = Some(after));
    }

    /// Drops the socket and everything that is pending.
    pub(crate) fn kill(&self) {
        self.signal(OutboxInner::die);
    }

    fn signal(&self, act: impl FnOnce(&mut OutboxInner)) {
        let waker = {
            let mut inner = self.lock();
            act(&mut inner);
            inner.waker.take()
        };
        wake(waker);
    }

    /// What was pushed since the last call. Also frees memory that an idle connection does not need.
    pub(crate) fn take_totals(&self) -> WriteTotals {
        let mut inner = self.lock();
        inner.queue.shrink();
        inner.window.shrink();
        std::mem::take(&mut inner.totals)
    }
}

impl Outbox for SocketOutbox {
    fn encoding(&self) -> Encoding {
        self.encoding
    }

    fn push(&self, frames: &[Bytes], class: FrameClass) -> PushOutcome {
        let (pushed, pauses, waker) = {
            let mut inner = self.lock();
            let limit = match class {
                FrameClass::Stream | FrameClass::Deferrable | FrameClass::EntriesAndAcks => self.capacity,
                FrameClass::Answer | FrameClass::Acks => self.capacity + ANSWER_RESERVE,
                FrameClass::Ephemeral if inner.queue.bytes() > EPHEMERAL_PENDING => 0,
                FrameClass::Ephemeral => self.capacity,
            };
            let is_deferrable = class == FrameClass::Deferrable;
            let may_wait = (is_deferrable || class == FrameClass::Ephemeral) && inner.is_pausing;
            let acks = match class {
                FrameClass::Acks => frames.len(),
                FrameClass::EntriesAndAcks => frames.len() - 1,
                FrameClass::Stream | FrameClass::Deferrable | FrameClass::Answer | FrameClass::Ephemeral => 0,
            };
            let pushed = inner.push(frames, acks, limit, may_wait);
            match (pushed, class) {
                (PushOutcome::Full, FrameClass::Answer | FrameClass::Acks) => inner.die(),
                (PushOutcome::Full, FrameClass::Ephemeral) => inner.totals.dropped += frames.len() as u64,
                (
                    PushOutcome::Full,
                    FrameClass::Stream | FrameClass::Deferrable | FrameClass::EntriesAndAcks,
                )
                | (PushOutcome::Taken | PushOutcome::Dead, _) => {}
            }
            let pauses = is_deferrable && !inner.is_pausing && self.scheduler.is_pausing();
            inner.is_pausing |= pauses;
            (pushed, pauses, inner.wake_if_pending())
        };
        if pauses && let Some(me) = self.me.upgrade() {
            self.scheduler.pause(me);
        }
        wake(waker);
        pushed
    }

    fn settle(&self, room: RoomId, writer: WriterId, n: u64) -> bool {
        let settled = self.lock().window.settle(room, writer, n);
        settled.map(|sent| self.send_tracer.answered(&sent)).is_some()
    }

    fn add_span(&self, span: Span) {
        let mut inner = self.lock();
        let waiting = inner.queue.bytes();
        inner.pending_spans.add(waiting, span);
    }

    fn wants_latest(&self) -> bool {
        self.lock().requested.latest
    }

    fn wants_previews(&self) -> bool {
        self.lock().requested.previews
    }

    fn wants_streamed(&self) -> bool {
        self.lock().requested.streamed
    }

    fn wants_totals(&self) -> bool {
        self.lock().requested.totals
    }

    fn request_report(&self) {
        self.signal(|inner| inner.report = true);
    }

    fn notify(&self, notice: Notice) {
        self.signal(|inner| {
            if inner.state != OutboxState::Dead && inner.notices.push(notice).is_err() {
                inner.end = Some(CloseCode::Internal);
            }
        });
    }
}

impl PausedSocket for SocketOutbox {
    fn resume(&self) -> bool {
        let (is_pausing, waker) = {
            let mut inner = self.lock();
            let had_deferred = std::mem::take(&mut inner.is_deferred);
            inner.is_pausing = had_deferred && self.scheduler.is_pausing();
            if had_deferred {
                inner.write_queue();
            }
            (inner.is_pausing, inner.wake_if_pending())
        };
        wake(waker);
        is_pausing
    }
}

impl OutboxInner {
    /// Takes all frames or none. What the socket does not take at once is queued, and so are frames that may wait. The last
    /// `acks` frames overtake what is queued.
    fn push(&mut self, frames: &[Bytes], acks: usize, limit: usize, may_wait: bool) -> PushOutcome {
        if matches!(self.state, OutboxState::Closing | OutboxState::Dead) {
            return PushOutcome::Dead;
        }
        let total: usize = frames.iter().map(Bytes::len).sum();
        if self.queue.bytes() + total > limit {
            return PushOutcome::Full;
        }
        self.count(frames);
        let may_wait = may_wait && self.queue.bytes() + total <= DEFERRED_BYTES;
        let is_first = self.state == OutboxState::Open && self.queue.is_empty();
        let taken = if is_first && !may_wait { self.write_now(frames) } else { 0 };
        if self.state == OutboxState::Dead {
            return PushOutcome::Dead;
        }
        if acks == 0 || self.queue.is_empty() {
            self.queue.extend_after(frames, taken);
        } else {
            let (entries, acks) = frames.split_at(frames.len() - acks);
            self.queue.extend_after(entries, 0);
            self.pending_spans.delay(self.queue.push_acks(acks));
        }
        if may_wait {
            self.is_deferred |= is_first;
        } else if std::mem::take(&mut self.is_deferred) {
            self.write_queue();
        }
        if self.state == OutboxState::Dead { PushOutcome::Dead } else { PushOutcome::Taken }
    }

    /// Writes frames that need not be queued. Gives the bytes written.
    fn write_now(&mut self, frames: &[Bytes]) -> usize {
        let Some(writer) = self.writer.clone() else { return 0 };
        let mut written = 0;
        for frames in frames.chunks(SLICES) {
            let mut slices = [IoSlice::new(&[]); SLICES];
            for (slice, frame) in slices.iter_mut().zip(frames) {
                *slice = IoSlice::new(frame);
            }
            let offered: usize = frames.iter().map(Bytes::len).sum();
            let taken = match writer.try_write_vectored(&slices[..frames.len()]) {
                Ok(taken) if taken > 0 => taken,
                Err(error) if error.kind() == io::ErrorKind::WouldBlock => 0,
                Ok(_) | Err(_) => {
                    self.die();
                    0
                }
            };
            written += taken;
            if taken < offered || written >= FLUSH_BYTES {
                break;
            }
        }
        written
    }

    /// Writes what is queued to the shared socket, if there is one.
    fn write_queue(&mut self) -> usize {
        let Some(writer) = self.writer.clone() else { return 0 };
        self.write_queue_by(&mut |slices| writer.try_write_vectored(slices))
    }

    /// Writes what is queued. Gives the bytes written.
    fn write_queue_by(&mut self, write: &mut impl FnMut(&[IoSlice<'_>]) -> io::Result<usize>) -> usize {
        let mut written = 0;
        self.is_deferred = false;
        while !self.queue.is_empty() && written < FLUSH_BYTES {
            let mut slices = [IoSlice::new(&[]); SLICES];
            let count = self.queue.fill(&mut slices);
            match write(&slices[..count]) {
                Ok(0) => self.die(),
                Ok(taken) => {
                    written += taken;
                    self.queue.advance(taken);
                    self.pending_spans.advance(taken);
                }
                Err(error) if error.kind() == io::ErrorKind::WouldBlock => break,
                Err(_) => self.die(),
            }
        }
        written
    }

    fn flushed(&self, written: usize) -> FlushResult {
        let remaining = match self.state {
            OutboxState::Dead => Remaining::Dead,
            OutboxState::Held | OutboxState::Open | OutboxState::Closing if self.queue.is_empty() => {
                Remaining::Nothing
            }
            OutboxState::Held | OutboxState::Open | OutboxState::Closing if written >= FLUSH_BYTES => {
                Remaining::More
            }
            OutboxState::Held | OutboxState::Open | OutboxState::Closing => Remaining::Blocked,
        };
        FlushResult { written, remaining }
    }

    fn count(&mut self, frames: &[Bytes]) {
        self.totals.frames += frames.len() as u64;
        self.totals.bytes += frames.iter().map(|frame| frame.len() as u64).sum::<u64>();
    }

    /// The close frame is queued or written: nothing may follow it.
    fn close(&mut self) {
        if self.state != OutboxState::Dead {
            self.state = OutboxState::Closing;
        }
    }

    /// Drops the socket, so that it closes with the session although actors may hold the outbox a little longer.
    fn die(&mut self) {
        self.state = OutboxState::Dead;
        self.writer = None;
        self.queue = FrameQueue::default();
        self.is_deferred = false;
        self.pending_spans.fail();
    }

    /// The session's waker, if it has to write or to learn that the connection is lost.
    fn wake_if_pending(&mut self) -> Option<Waker> {
        let to_do = match self.state {
            OutboxState::Held => false,
            OutboxState::Open | OutboxState::Closing => !self.queue.is_empty() && !self.is_deferred,
            OutboxState::Dead => !self.told_dead,
        };
        if to_do { self.waker.take() } else { None }
    }

    fn signal(&mut self) -> Option<Signal> {
        if self.state == OutboxState::Dead && !self.told_dead {
            self.told_dead = true;
            return Some(Signal::Dead);
        }
        if let Some(after) = self.stop.take() {
            return Some(Signal::Stop(after));
        }
        if let Some(code) = self.end.take() {
            return Some(Signal::End(code));
        }
        if std::mem::take(&mut self.tick) {
            return Some(Signal::Tick);
        }
        if std::mem::take(&mut self.report) {
            return Some(Signal::Report);
        }
        self.notices.pop().map(Signal::Notice)
    }
}

/// Outside the lock, so that the woken session does not wait for it.
fn wake(waker: Option<Waker>) {
    if let Some(waker) = waker {
        waker.wake();
    }
}

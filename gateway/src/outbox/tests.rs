use std::{
    collections::VecDeque,
    sync::atomic::{AtomicUsize, Ordering::SeqCst},
    task::Wake,
};

use proptest::prelude::*;

use super::*;

const CAPACITY: usize = 64 * 1024;

/// A socket that takes as much as it is told to.
#[derive(Default)]
struct FakeSocket {
    takes: Mutex<VecDeque<Take>>,
    written: Mutex<Vec<u8>>,
    /// Calls that wrote something.
    writes: AtomicUsize,
}

#[derive(Clone, Copy)]
enum Take {
    Bytes(usize),
    Blocked,
    Broken,
}

impl FakeSocket {
    /// Takes these, and then everything.
    fn taking(takes: impl IntoIterator<Item = Take>) -> Arc<Self> {
        Arc::new(Self { takes: Mutex::new(takes.into_iter().collect()), ..Self::default() })
    }

    fn written(&self) -> Vec<u8> {
        self.written.lock().unwrap().clone()
    }

    fn take(&self, slices: &[IoSlice<'_>]) -> io::Result<usize> {
        let offered: usize = slices.iter().map(|slice| slice.len()).sum();
        let taken = match self.takes.lock().unwrap().pop_front() {
            None => offered,
            Some(Take::Bytes(most)) => offered.min(most),
            Some(Take::Blocked) => return Err(io::ErrorKind::WouldBlock.into()),
            Some(Take::Broken) => return Err(io::ErrorKind::ConnectionReset.into()),
        };
        let all = slices.iter().flat_map(|slice| slice.iter().copied());
        self.written.lock().unwrap().extend(all.take(taken));
        self.writes.fetch_add(1, SeqCst);
        Ok(taken)
    }
}

impl SocketWriter for FakeSocket {
    fn try_write_vectored(&self, slices: &[IoSlice<'_>]) -> io::Result<usize> {
        self.take(slices)
    }
}

/// A session task that counts how often it is woken.
#[derive(Default)]
struct FakeSession(AtomicUsize);

impl Wake for FakeSession {
    fn wake(self: Arc<Self>) {
        self.0.fetch_add(1, SeqCst);
    }
}

impl FakeSession {
    /// Polls as a session does.
    fn poll(self: &Arc<Self>, outbox: &SocketOutbox) -> Option<Signal> {
        let waker = Waker::from(self.clone());
        match outbox.poll_signal(&Context::from_waker(&waker)) {
            Poll::Ready(signal) => Some(signal),
            Poll::Pending => None,
        }
    }

    fn wakes(&self) -> usize {
        self.0.load(SeqCst)
    }
}

fn no_tracing() -> Arc<SendTracer> {
    Arc::new(SendTracer::new(telemetry::Tracer::off(), Arc::default()))
}

fn open(socket: &Arc<FakeSocket>) -> Arc<SocketOutbox> {
    let outbox = SocketOutbox::new(
        Some(socket.clone()),
        Encoding::Json,
        CAPACITY,
        no_tracing(),
        Arc::new(FlushScheduler::new(0)),
    );
    outbox.release(None);
    outbox
}

/// As over TLS: only the session writes.
fn queue_only() -> Arc<SocketOutbox> {
    let outbox =
        SocketOutbox::new(None, Encoding::Json, CAPACITY, no_tracing(), Arc::new(FlushScheduler::new(0)));
    outbox.release(None);
    outbox
}

fn frame(byte: u8, length: usize) -> Bytes {
    Bytes::from(vec![byte; length])
}

fn stream(outbox: &SocketOutbox, byte: u8, length: usize) -> PushOutcome {
    outbox.push(&[frame(byte, length)], FrameClass::Stream)
}

const CLOSE_FRAME: &[u8] = &[0x88, 2, 0x0f, 0xa0];
const PING_FRAME: &[u8] = &[0x89, 0];

#[test]
fn an_idle_outbox_writes_at_once_without_waking_the_session() {
    let socket = FakeSocket::taking([]);
    let outbox = open(&socket);
    let session = Arc::new(FakeSession::default());
    assert_eq!(session.poll(&outbox), None);
    assert_eq!(outbox.push(&[frame(b'a', 3), frame(b'b', 2)], FrameClass::Stream), PushOutcome::Taken);
    assert_eq!(socket.written(), b"aaabb");
    assert_eq!(session.wakes(), 0);
    assert!(!outbox.has_pending());
}

#[test]
fn bytes_that_do_not_fit_are_queued_and_wake_the_session_once() {
    let socket = FakeSocket::taking([Take::Bytes(4)]);
    let outbox = open(&socket);
    let session = Arc::new(FakeSession::default());
    session.poll(&outbox);
    outbox.push(&[frame(b'a', 3), frame(b'b', 3)], FrameClass::Stream);
    stream(&outbox, b'c', 2);
    assert_eq!(socket.written(), b"aaab", "nothing overtakes a half-written frame");
    assert_eq!(session.wakes(), 1);
    assert_eq!(outbox.flush(), FlushResult { written: 4, remaining: Remaining::Nothing });
    assert_eq!(socket.written(), b"aaabbbcc");
}

#[test]
fn a_flush_in_small_steps_keeps_every_byte_in_order() {
    let steps = [Take::Blocked].into_iter().chain([1, 2, 3, 1, 5, 2].map(Take::Bytes)).chain([Take::Blocked]);
    let socket = FakeSocket::taking(steps);
    let outbox = open(&socket);
    for byte in b'a'..=b'f' {
        stream(&outbox, byte, 4);
    }
    assert_eq!(outbox.flush(), FlushResult { written: 14, remaining: Remaining::Blocked });
    assert_eq!(outbox.flush(), FlushResult { written: 10, remaining: Remaining::Nothing });
    assert_eq!(socket.written(), b"aaaabbbbccccddddeeeeffff");
}

#[test]
fn more_frames_than_one_vectored_write_holds_are_all_written() {
    let socket = FakeSocket::taking([]);
    let outbox = open(&socket);
    let frames: Vec<Bytes> = (0..=255).map(|byte| frame(byte, 2)).collect();
    assert_eq!(outbox.push(&frames, FrameClass::Stream), PushOutcome::Taken);
    assert_eq!(socket.written(), frames.concat());
}

#[test]
fn one_flush_writes_no_more_than_its_bound() {
    let socket = FakeSocket::taking([Take::Blocked]);
    let outbox = SocketOutbox::new(
        Some(socket.clone()),
        Encoding::Json,
        4 * FLUSH_BYTES,
        no_tracing(),
        Arc::new(FlushScheduler::new(0)),
    );
    outbox.release(None);
    for _ in 0..300 {
        stream(&outbox, b'x', 1024);
    }
    assert_eq!(outbox.flush().remaining, Remaining::More);
    assert!(socket.written().len() < FLUSH_BYTES + SLICES * 1024);
}

#[test]
fn a_full_outbox_refuses_the_stream_as_a_whole() {
    let outbox = queue_only();
    assert_eq!(stream(&outbox, b'a', CAPACITY - 1), PushOutcome::Taken);
    assert_eq!(outbox.push(&[frame(b'b', 1), frame(b'c', 1)], FrameClass::Stream), PushOutcome::Full);
    assert_eq!(stream(&outbox, b'd', 1), PushOutcome::Taken, "nothing of the refused batch was taken");
}

#[test]
fn acknowledgements_overtake_what_waits_but_not_each_other() {
    let socket = FakeSocket::taking([Take::Bytes(1), Take::Bytes(5), Take::Blocked]);
    let outbox = open(&socket);
    stream(&outbox, b'a', 3);
    stream(&outbox, b'b', 3);
    assert_eq!(
        outbox.push(&[frame(b'c', 2), frame(b'1', 1), frame(b'2', 1)], FrameClass::EntriesAndAcks),
        PushOutcome::Taken
    );
    assert_eq!(outbox.push(&[frame(b'3', 2)], FrameClass::Acks), PushOutcome::Taken);
    outbox.flush();
    outbox.push(&[frame(b'4', 1)], FrameClass::Acks);
    outbox.flush();
    assert_eq!(String::from_utf8(socket.written()).unwrap(), "aaa12334bbbcc");
}

#[test]
fn answers_have_a_reserve_and_end_the_connection_beyond_it() {
    let outbox = queue_only();
    let session = Arc::new(FakeSession::default());
    assert_eq!(stream(&outbox, b'a', CAPACITY), PushOutcome::Taken);
    assert_eq!(outbox.push(&[frame(b'b', ANSWER_RESERVE)], FrameClass::Answer), PushOutcome::Taken);
    assert_eq!(session.poll(&outbox), None);
    assert_eq!(outbox.push(&[frame(b'c', 1)], FrameClass::Answer), PushOutcome::Full);
    assert_eq!(session.wakes(), 1);
    assert_eq!(session.poll(&outbox), Some(Signal::Dead));
    assert_eq!(stream(&outbox, b'd', 1), PushOutcome::Dead);
}

#[test]
fn control_frames_have_a_reserve_beyond_the_answers() {
    let outbox = queue_only();
    stream(&outbox, b'a', CAPACITY);
    outbox.push(&[frame(b'b', ANSWER_RESERVE)], FrameClass::Answer);
    for _ in 0..CONTROL_RESERVE / 2 {
        assert_eq!(outbox.push_control(PING_FRAME), PushOutcome::Taken);
    }
    assert_eq!(outbox.push_control(PING_FRAME), PushOutcome::Dead);
}

#[test]
fn ephemeral_frames_are_dropped_and_counted_when_much_is_pending() {
    let outbox = queue_only();
    assert_eq!(outbox.push(&[frame(b'a', 10)], FrameClass::Ephemeral), PushOutcome::Taken);
    stream(&outbox, b'b', EPHEMERAL_PENDING);
    assert_eq!(outbox.push(&[frame(b'c', 10)], FrameClass::Ephemeral), PushOutcome::Full);
    let totals = outbox.take_totals();
    assert_eq!(totals, WriteTotals { frames: 2, bytes: 10 + EPHEMERAL_PENDING as u64, dropped: 1 });
}

#[test]
fn nothing_follows_a_close_frame() {
    let socket = FakeSocket::taking([Take::Blocked]);
    let outbox = open(&socket);
    stream(&outbox, b'a', 3);
    assert_eq!(outbox.push_control(CLOSE_FRAME), PushOutcome::Taken);
    assert_eq!(stream(&outbox, b'b', 3), PushOutcome::Dead);
    assert_eq!(outbox.push(&[frame(b'b', 3)], FrameClass::Answer), PushOutcome::Dead);
    assert_eq!(outbox.push_control(PING_FRAME), PushOutcome::Dead);
    assert!(!outbox.is_calm(), "no page is read for it");
    assert_eq!(outbox.flush().remaining, Remaining::Nothing);
    assert_eq!(socket.written(), [b"aaa", CLOSE_FRAME].concat(), "what came before it is still written");
}

#[test]
fn a_broken_socket_wakes_the_session_and_is_dropped() {
    let socket = FakeSocket::taking([Take::Broken]);
    let outbox = open(&socket);
    let session = Arc::new(FakeSession::default());
    session.poll(&outbox);
    assert_eq!(stream(&outbox, b'a', 3), PushOutcome::Dead);
    assert_eq!(session.wakes(), 1);
    assert_eq!(session.poll(&outbox), Some(Signal::Dead));
    assert_eq!(session.poll(&outbox), None, "it is told once");
    assert!(!outbox.is_calm(), "no page is read for it");
    assert_eq!(Arc::strong_count(&socket), 1, "the socket closes though the outbox lives");
}

#[test]
fn a_flush_reports_a_broken_socket() {
    let socket = FakeSocket::taking([Take::Blocked, Take::Broken]);
    let outbox = open(&socket);
    stream(&outbox, b'a', 3);
    assert_eq!(outbox.flush(), FlushResult { written: 0, remaining: Remaining::Dead });
}

#[test]
fn the_welcome_goes_first_whatever_was_pushed_before_it() {
    let socket = FakeSocket::taking([]);
    let outbox = SocketOutbox::new(
        Some(socket.clone()),
        Encoding::Json,
        CAPACITY,
        no_tracing(),
        Arc::new(FlushScheduler::new(0)),
    );
    stream(&outbox, b'h', 3);
    outbox.push_control(PING_FRAME);
    assert!(!outbox.has_pending());
    outbox.release(Some(frame(b'w', 2)));
    assert_eq!(socket.written(), [b"wwhhh", PING_FRAME].concat());
}

#[test]
fn a_close_frame_releases_held_frames() {
    let socket = FakeSocket::taking([]);
    let outbox = SocketOutbox::new(
        Some(socket.clone()),
        Encoding::Json,
        CAPACITY,
        no_tracing(),
        Arc::new(FlushScheduler::new(0)),
    );
    outbox.push(&[frame(b'e', 3)], FrameClass::Answer);
    outbox.push_control(CLOSE_FRAME);
    assert_eq!(socket.written(), [b"eee", CLOSE_FRAME].concat());
}

#[test]
fn over_tls_the_session_writes_everything() {
    let outbox = queue_only();
    let session = Arc::new(FakeSession::default());
    session.poll(&outbox);
    stream(&outbox, b'a', 3);
    stream(&outbox, b'b', 3);
    assert_eq!(session.wakes(), 1);
    let tls = FakeSocket::taking([Take::Bytes(4), Take::Blocked]);
    let flush = || outbox.flush_through(|slices| tls.take(slices));
    assert_eq!(flush(), FlushResult { written: 4, remaining: Remaining::Blocked });
    assert_eq!(flush(), FlushResult { written: 2, remaining: Remaining::Nothing });
    assert_eq!(tls.written(), b"aaabbb");
    tls.takes.lock().unwrap().push_back(Take::Broken);
    stream(&outbox, b'c', 3);
    assert_eq!(flush().remaining, Remaining::Dead);
}

#[test]
fn signals_come_in_the_order_of_their_importance() {
    let outbox = queue_only();
    let session = Arc::new(FakeSession::default());
    let room = RoomId::from_u128(1);
    outbox.notify(Notice::Opened { room });
    let timer = outbox.next_timer();
    outbox.fire_timer(timer);
    outbox.stop(Duration::from_secs(1));
    let told: Vec<Signal> = std::iter::from_fn(|| session.poll(&outbox)).collect();
    let notice = Signal::Notice(Notice::Opened { room });
    assert_eq!(told, [Signal::Stop(Duration::from_secs(1)), Signal::Tick, notice]);
}

#[test]
fn a_timer_that_was_replaced_does_not_fire() {
    let outbox = queue_only();
    let session = Arc::new(FakeSession::default());
    let old = outbox.next_timer();
    let new = outbox.next_timer();
    outbox.fire_timer(old);
    assert_eq!(session.poll(&outbox), None);
    outbox.fire_timer(new);
    assert_eq!(session.poll(&outbox), Some(Signal::Tick));
}

#[test]
fn a_session_that_does_not_read_its_notices_is_ended() {
    let outbox = queue_only();
    let session = Arc::new(FakeSession::default());
    for _ in 0..1_000 {
        outbox.notify(Notice::RoomEnded { room: RoomId::from_u128(0) });
    }
    // Once for each room; then one too many.
    for room in 1..=128 {
        outbox.notify(Notice::RoomEnded { room: RoomId::from_u128(room) });
    }
    assert_eq!(session.poll(&outbox), Some(Signal::End(CloseCode::Internal)));
}

#[test]
fn an_idle_outbox_is_small() {
    assert!(size_of::<SocketOutbox>() <= 384, "{}", size_of::<SocketOutbox>());
}

#[derive(Debug, Clone)]
enum Step {
    Push(Vec<usize>),
    Ephemeral(usize),
    Ping,
    Flush,
}

fn step() -> impl Strategy<Value = Step> {
    prop_oneof![
        prop::collection::vec(1..3_000_usize, 1..5).prop_map(Step::Push),
        (1..100_usize).prop_map(Step::Ephemeral),
        Just(Step::Ping),
        Just(Step::Flush),
    ]
}

fn take() -> impl Strategy<Value = Option<usize>> {
    prop_oneof![Just(None), (1..5_000_usize).prop_map(Some)]
}

proptest! {
    /// Whatever the socket takes and whenever: what it was given is what was taken, whole and in order.
    #[test]
    fn the_socket_gets_what_was_taken_in_order(
        steps in prop::collection::vec(step(), 1..80),
        takes in prop::collection::vec(take(), 0..80),
    ) {
        let takes = takes.into_iter().map(|most| most.map_or(Take::Blocked, Take::Bytes));
        let socket = FakeSocket::taking(takes);
        let outbox = open(&socket);
        let mut taken = Vec::new();
        let mut byte = 0_u8;
        let mut frames = |lengths: &[usize]| -> Vec<Bytes> {
            lengths.iter().map(|length| { byte = byte.wrapping_add(1); frame(byte, *length) }).collect()
        };
        for step in steps {
            let (pushed, class) = match step {
                Step::Push(lengths) => (frames(&lengths), FrameClass::Stream),
                Step::Ephemeral(length) => (frames(&[length]), FrameClass::Ephemeral),
                Step::Ping => {
                    prop_assert_eq!(outbox.push_control(PING_FRAME), PushOutcome::Taken);
                    taken.extend_from_slice(PING_FRAME);
                    continue;
                }
                Step::Flush => {
                    outbox.flush();
                    continue;
                }
            };
            if outbox.push(&pushed, class) == PushOutcome::Taken {
                taken.extend_from_slice(&pushed.concat());
            }
            prop_assert!(outbox.lock().queue.bytes() <= CAPACITY + CONTROL_RESERVE);
            prop_assert!(taken.starts_with(&socket.written()));
        }
        while outbox.has_pending() {
            outbox.flush();
        }
        prop_assert_eq!(socket.written(), taken);
    }
}

/// Pushes a frame that may wait.
fn push_deferrable(outbox: &SocketOutbox, byte: u8) {
    assert_eq!(outbox.push(&[frame(byte, 2)], FrameClass::Deferrable), PushOutcome::Taken);
}

/// The socket's outbox on a busy node, after a first frame that began a pause.
fn pausing(socket: Option<Arc<FakeSocket>>) -> Arc<SocketOutbox> {
    let scheduler = Arc::new(FlushScheduler::new(8));
    scheduler.record_load(1.0);
    let writer = socket.map(|socket| socket as Arc<dyn SocketWriter>);
    let outbox = SocketOutbox::new(writer, Encoding::Json, CAPACITY, no_tracing(), scheduler);
    outbox.release(None);
    push_deferrable(&outbox, b'-');
    outbox
}

/// Waits until a pause is over.
async fn pause() {
    tokio::time::sleep(Duration::from_millis(30)).await;
}

#[tokio::test(start_paused = true)]
async fn what_comes_during_a_pause_leaves_in_one_write() {
    let socket = FakeSocket::taking([]);
    let (outbox, session) = (pausing(Some(socket.clone())), Arc::new(FakeSession::default()));
    session.poll(&outbox);
    let written = || (socket.writes.load(SeqCst), String::from_utf8(socket.written()).unwrap());
    assert_eq!(written(), (1, "--".to_owned()), "the first one does not wait");
    b"ab".iter().for_each(|&byte| push_deferrable(&outbox, byte));
    assert_eq!(written().0, 1);
    pause().await;
    assert_eq!(written(), (2, "--aabb".to_owned()));
    pause().await;
    push_deferrable(&outbox, b'c');
    assert_eq!(written(), (3, "--aabbcc".to_owned()), "there was nothing to combine any more");
    assert_eq!(session.wakes(), 0);
}

#[tokio::test(start_paused = true)]
async fn without_load_no_socket_pauses() {
    let socket = FakeSocket::taking([]);
    let outbox = pausing(Some(socket.clone()));
    push_deferrable(&outbox, b'a');
    outbox.scheduler.record_load(0.1);
    pause().await;
    b"bc".iter().for_each(|&byte| push_deferrable(&outbox, byte));
    assert_eq!((socket.writes.load(SeqCst), socket.written()), (4, b"--aabbcc".to_vec()));
}

#[tokio::test(start_paused = true)]
async fn typing_does_not_end_a_pause() {
    let socket = FakeSocket::taking([]);
    let outbox = pausing(Some(socket.clone()));
    assert_eq!(outbox.push(&[frame(b't', 1)], FrameClass::Ephemeral), PushOutcome::Taken);
    push_deferrable(&outbox, b'a');
    pause().await;
    assert_eq!((socket.writes.load(SeqCst), socket.written()), (2, b"--taa".to_vec()));
}

#[tokio::test(start_paused = true)]
async fn an_answer_takes_along_what_waits() {
    let socket = FakeSocket::taking([]);
    let outbox = pausing(Some(socket.clone()));
    push_deferrable(&outbox, b'a');
    assert_eq!(outbox.push(&[frame(b'b', 1)], FrameClass::Answer), PushOutcome::Taken);
    assert_eq!(socket.written(), b"--aab");
    push_deferrable(&outbox, b'c');
    assert_eq!(socket.written(), b"--aab", "the pause goes on");
    outbox.push_control(CLOSE_FRAME);
    assert_eq!(socket.written(), [b"--aabcc", CLOSE_FRAME].concat());
}

#[tokio::test(start_paused = true)]
async fn the_end_of_a_pause_wakes_the_session_for_what_it_can_not_write() {
    let slow = FakeSocket::taking([Take::Bytes(2), Take::Bytes(1), Take::Blocked]);
    for socket in [Some(slow), None] {
        let outbox = pausing(socket);
        outbox.flush_through(|slices| Ok(slices.iter().map(|slice| slice.len()).sum()));
        let session = Arc::new(FakeSession::default());
        session.poll(&outbox);
        push_deferrable(&outbox, b'a');
        assert!(!outbox.has_pending() && session.wakes() == 0);
        pause().await;
        assert!(outbox.has_pending() && session.wakes() == 1);
        // The socket is blocked now: nothing is gained by waiting for the end of a pause.
        push_deferrable(&outbox, b'b');
        assert!(outbox.has_pending());
    }
}

#[tokio::test(start_paused = true)]
async fn what_waits_for_the_end_of_a_pause_does_not_count_as_backpressure() {
    let socket = FakeSocket::taking([]);
    let outbox = pausing(Some(socket.clone()));
    let push = |length, class| outbox.push(&[frame(b'a', length)], class);
    assert_eq!(push(DEFERRED_BYTES, FrameClass::Deferrable), PushOutcome::Taken);
    assert_eq!((socket.written().len(), push(1, FrameClass::Ephemeral)), (2, PushOutcome::Taken));
    assert_eq!(push(DEFERRED_BYTES + 1, FrameClass::Deferrable), PushOutcome::Taken);
    assert_eq!(socket.written().len(), 2 * DEFERRED_BYTES + 4, "more than may wait is written at once");
}

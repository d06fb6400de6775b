//! A client stops reading while 100 MB are sent to its room. The server's memory does not grow for it, no other client waits
//! for it, and it misses nothing.
//!
//! Two buffers hold unsent data for it: the kernel's send buffer of 64 KiB, which no setting changes and which is not part of
//! the process's memory, and the outbox of 256 KiB, set here. The server reads the rest from the log once the client reads
//! again, so the room is durable.

use std::{
    collections::BTreeMap,
    time::{Duration, Instant},
};

use client::{
    Rest,
    net::{Received, Socket},
};
use protocol::{
    Body, ClientFrame, Encoding, Entry, Incarnation, Kind, RoomId, Seq, ServerFrame, WriterId,
    client::{Resume, Send},
    limits::{BODY_BYTES, WINDOW_BYTES},
    server::Opened,
};

use crate::support::{Server, frame, frame_that, socket, within};

/// Length of a text that makes a body as large as is allowed.
const TEXT_CHARS: usize = BODY_BYTES - r#"{"text":""}"#.len();
/// Messages sent together: as many as one session may have unanswered.
const BATCH: usize = WINDOW_BYTES / BODY_BYTES - 1;
/// Batches of 75 MB in total, after which the server has made its one-time allocations: caches and buffers of its threads. It has also
/// read the log's first bucket (67 MB) to index it, which takes some MB. Later buckets have only messages, and are not read.
const WARM_UP: usize = 75_000_000 / BODY_BYTES / BATCH;
/// Batches of 100 MB in total.
const TOTAL: usize = 100_000_000 / BODY_BYTES / BATCH;
/// Batches of 10 MB in total, after which time and memory are measured.
const SLICE: usize = TOTAL / 10;
/// Limit for the growth of the server's resident memory, in KiB.
const MAX_GROWTH_KIB: u64 = 2 * 1024;
/// The same with the search index, which reads the messages in batches of 1 MB.
const MAX_GROWTH_WITH_SEARCH_KIB: u64 = 8 * 1024;
/// Limit for how much slower other clients may become. High, because other tests run at the same time.
const MAX_SLOWDOWN: u32 = 4;
/// Counts clients disconnected as too slow.
const DISCONNECTED: &str = r#"rookery_closes_total{code="4001"}"#;
/// Counts pages read from the log for slow clients.
const PAGES: &str = "rookery_catch_up_pages_total";
const WRITER: WriterId = WriterId::from_u128(0x510);

/// Reads a room's stream, and checks that entries arrive in order and without gaps.
struct StreamReader {
    socket: Socket,
    room: RoomId,
    incarnation: Incarnation,
    at: Seq,
}

impl StreamReader {
    /// Opens the room after entry `at`.
    async fn open(rest: &Rest, room: RoomId, at: Seq, incarnation: Option<Incarnation>) -> Self {
        let resume = Resume { after: at, open: true, incarnation, check: None };
        let (mut socket, _) = socket(rest, Encoding::Json, BTreeMap::from([(room, resume)])).await;
        let opened = |frame| match frame {
            ServerFrame::Opened(Opened { incarnation, .. }) => Some(incarnation),
            _ => None,
        };
        let incarnation = frame_that(&mut socket, opened).await;
        Self { socket, room, incarnation, at }
    }

    /// Reads up to this entry, on the same socket.
    async fn read_to(&mut self, upto: Seq) {
        while self.at < upto {
            match frame(&mut self.socket).await {
                ServerFrame::Entries(entries) => self.take(entries.entries),
                ServerFrame::Gap(gap) => panic!("a gap at {}: {gap:?}", self.at),
                ServerFrame::Reset(reset) => panic!("{reset:?}"),
                ServerFrame::Closed(closed) => panic!("{closed:?}"),
                _ => {}
            }
        }
    }

    fn take(&mut self, entries: Vec<Entry>) {
        for entry in entries {
            assert_eq!(entry.seq, self.at + 1, "entries in order, without a gap");
            self.at = entry.seq;
        }
    }

    /// Reads what still arrives until the connection ends without a close frame.
    async fn read_to_end(&mut self) {
        let end = async {
            loop {
                match self.socket.receive().await {
                    Received::Frame(frame) => {
                        if let ServerFrame::Entries(entries) = *frame {
                            self.take(entries.entries);
                        }
                    }
                    Received::Alive => {}
                    Received::Unreadable(error) => panic!("{error}"),
                    Received::End(close) => return close,
                }
            }
        };
        assert_eq!(within("the end", end).await, None, "no close frame reaches a client that reads nothing");
    }

    /// Resumes from its position and reads up to `upto`. The server sends only the newest entries and names the gap before
    /// them, which the client reads from the log. Before that it reads what the server sends: a client that left it waiting
    /// would be disconnected again.
    async fn resume(&mut self, rest: &Rest, upto: Seq) {
        let before = self.incarnation;
        *self = Self::open(rest, self.room, self.at, Some(before)).await;
        assert_eq!(self.incarnation, before);
        let gap = frame_that(&mut self.socket, |frame| match frame {
            ServerFrame::Gap(gap) => Some(gap),
            _ => None,
        });
        let gap = gap.await;
        assert_eq!(gap.after, self.at, "the gap begins at the client's position");
        let mut newest: Vec<Entry> = Vec::new();
        while newest.last().map_or(gap.upto, |entry| entry.seq) < upto {
            let entries = frame_that(&mut self.socket, |frame| match frame {
                ServerFrame::Entries(entries) => Some(entries.entries),
                _ => None,
            });
            newest.extend(entries.await);
        }
        while self.at < gap.upto {
            let page = rest.page_after(self.room, self.at).await.unwrap();
            self.take(page.entries.into_iter().filter(|entry| entry.seq <= gap.upto).collect());
        }
        self.take(newest);
    }
}

/// A room in which alice sends, carol reads all the time, and bob stops reading.
struct SlowReaderTest {
    server: Server,
    room: RoomId,
    alice: Socket,
    said: u64,
    carol: StreamReader,
    bob: Rest,
}

impl SlowReaderTest {
    async fn start(write_deadline_s: &str, search: &str) -> Self {
        let mut server = Server::start(&[
            ("ADMIN__LISTEN", "127.0.0.1:0"),
            ("STORE__SYNCHRONOUS", "normal"),
            ("LIMITS__USER_SENDS_PER_SECOND", "1000"),
            ("LIMITS__USER_SENDS_BURST", "100000"),
            ("LIMITS__FRAMES_PER_SECOND", "10000"),
            ("LIMITS__FRAMES_BURST", "100000"),
            ("LIMITS__OUTBOX_KIB", "256"),
            ("LIMITS__WRITE_DEADLINE_S", write_deadline_s),
            ("SEARCH__ENABLED", search),
            // A client that answers no ping must not be disconnected before the write deadline.
            ("LIMITS__HEARTBEAT_S", "300"),
        ]);
        let (alice, bob, carol) =
            (server.user("alice").await, server.user("bob").await, server.user("carol").await);
        let room = alice.create_room("much").await.unwrap();
        bob.join(room).await.unwrap();
        carol.join(room).await.unwrap();
        // Hashing passwords has left 19 MiB of free heap, which would hide growth: start with a fresh process.
        server.signal("TERM");
        server.ended().await;
        server.run();
        let head = alice.log(room).await.unwrap().len() as Seq;
        let carol = StreamReader::open(&carol, room, head, None).await;
        let (alice, _) = socket(&alice, Encoding::Json, BTreeMap::new()).await;
        Self { server, room, alice, said: 0, carol, bob }
    }

    /// The room's newest entry.
    fn head(&self) -> Seq {
        self.carol.at
    }

    /// Alice sends a batch, and carol reads it.
    async fn send_batch(&mut self) {
        for _ in 0..BATCH {
            self.said += 1;
            let body = Body::text(&format!("{:0>TEXT_CHARS$}", self.said)).unwrap();
            let (room, kind) = (self.room, Kind::Message);
            let send = Send {
                room,
                writer: WRITER,
                n: self.said,
                kind,
                target: None,
                body,
                traceparent: None,
                seen: None,
                is_keyed: false,
            };
            self.alice.send(&ClientFrame::Send(send)).await.unwrap();
        }
        let (upto, last) = (self.head() + BATCH as Seq, self.said);
        tokio::join!(acknowledged(&mut self.alice, last), self.carol.read_to(upto));
    }

    /// Sends so many batches. Gives the median time until carol had read one.
    async fn send_batches(&mut self, times: usize) -> Duration {
        let mut took = Vec::new();
        for _ in 0..times {
            let begun = Instant::now();
            self.send_batch().await;
            took.push(begun.elapsed());
        }
        median(took)
    }

    /// Lets the server make its one-time allocations, also those for a client that stops reading and catches up.
    async fn warm_up(&mut self) {
        self.send_batches(WARM_UP).await;
        let mut bob = self.stop_bob().await;
        self.send_batches(SLICE / 2).await;
        bob.read_to(self.head()).await;
    }

    /// Bob opens the room and reads nothing.
    async fn stop_bob(&self) -> StreamReader {
        StreamReader::open(&self.bob, self.room, self.head(), None).await
    }

    /// Sends 100 MB.
    async fn send_all(&mut self) -> Measured {
        let resident = self.server.resident_kib();
        let (mut took, mut most) = (Vec::new(), resident);
        for _ in 0..TOTAL / SLICE {
            took.push(self.send_batches(SLICE).await);
            most = most.max(self.server.resident_kib());
        }
        Measured { took: median(took), growth_kib: most - resident }
    }
}

fn median(mut times: Vec<Duration>) -> Duration {
    times.sort_unstable();
    times[times.len() / 2]
}

/// Waits until this send is acknowledged, and so all before it.
async fn acknowledged(socket: &mut Socket, n: u64) {
    let answer = frame_that(socket, |frame| match frame {
        ServerFrame::Ack(ack) if ack.n == n => Some(Ok(ack)),
        ServerFrame::Refused(refused) => Some(Err(refused)),
        _ => None,
    });
    answer.await.unwrap();
}

/// What was measured while 100 MB were sent.
#[derive(Debug)]
struct Measured {
    /// Median time until a batch was read.
    took: Duration,
    growth_kib: u64,
}

impl Measured {
    /// `compared` is the same time before and after, without a stopped client.
    fn assert_others_unaffected(&self, compared: [Duration; 2], max_growth_kib: u64) {
        assert!(self.growth_kib <= max_growth_kib, "{self:?}");
        assert!(self.took <= MAX_SLOWDOWN * compared[0].max(compared[1]), "{self:?}, otherwise {compared:?}");
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_client_that_pauses_for_100_mb_gets_all_of_it_on_the_same_socket() {
    let mut test = SlowReaderTest::start("600", "false").await;
    test.warm_up().await;
    let before = test.send_batches(SLICE).await;
    let mut bob = test.stop_bob().await;
    let measured = test.send_all().await;
    let pages = test.server.metric(PAGES).await;
    bob.read_to(test.head()).await;
    assert!(test.server.metric(PAGES).await > pages, "nothing was read from the log");
    let after = test.send_batches(SLICE).await;
    bob.read_to(test.head()).await;
    measured.assert_others_unaffected([before, after], MAX_GROWTH_KIB);
    assert_eq!(test.server.metric(DISCONNECTED).await, 0);
    test.server.assert_quiet(&[]);
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_client_that_stops_reading_is_disconnected_and_misses_nothing_when_it_resumes() {
    // Longer than a debug build on a busy machine needs to read what the two buffers hold.
    let mut test = SlowReaderTest::start("15", "true").await;
    test.warm_up().await;
    let before = test.send_batches(SLICE).await;
    let mut bob = test.stop_bob().await;
    let measured = test.send_all().await;
    within("the disconnect", async {
        while test.server.metric(DISCONNECTED).await == 0 {
            tokio::time::sleep(Duration::from_millis(50)).await;
        }
    })
    .await;
    let after = test.send_batches(SLICE).await;
    bob.read_to_end().await;
    assert!(bob.at < test.head(), "the client had everything before it was disconnected");
    let bobs = test.bob.clone();
    bob.resume(&bobs, test.head()).await;
    test.send_batch().await;
    bob.read_to(test.head()).await;
    measured.assert_others_unaffected([before, after], MAX_GROWTH_WITH_SEARCH_KIB);
    test.server.assert_quiet(&[]);
}

//! The history of a run: what each client sent, was told and received; what was done to the servers; and the stored logs. All
//! times come from one monotonic clock.
//!
//! A history is a folder of JSON lines, so that `grep` and `jq` can read it:
//!
//! | file | has |
//! |---|---|
//! | `run.json` | [`Run`]: the seed, rooms, users and clients |
//! | `operations.jsonl` | [`Operation`]: faults, processes, claims of rooms |
//! | `stored.jsonl` | [`StoredEntry`]: the logs, read from the database and not through a server |
//! | `client-NAME.jsonl` | [`ClientEvent`]: one client |

use std::{
    fs::File,
    io::{BufRead, BufReader, BufWriter, Write},
    path::{Path, PathBuf},
    sync::{Arc, Mutex},
    time::{Duration, Instant},
};

use anyhow::{Context, Result};
use protocol::{
    Entry, ErrorCode, Incarnation, Millis, RoomId, Seq, UserId, WriterId, entry::Mask, server::Ack,
};
use rookery_test_support::attention;
use serde::{Deserialize, Serialize, de::DeserializeOwned};

use client::record::{Fingerprint, Line, Outcome};

/// Buffer of a file that is written line by line.
const BUFFER: usize = 256 * 1024;

/// Something that happened, with its time in microseconds since the run began.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub struct At<T>(pub u64, pub T);

/// What stays the same during a run.
#[derive(Debug, Clone, Default, Serialize, Deserialize)]
pub struct Run {
    /// Draws the schedule of faults and everything that clients do.
    pub seed: u64,
    /// The version of the servers.
    pub version: String,
    /// The system's clock when the run began, in milliseconds since 1970.
    pub began_at: Millis,
    /// The rooms. Everything else names them by their index.
    pub rooms: Vec<RoomInfo>,
    /// The clients, each with a file of its own.
    pub clients: Vec<ClientInfo>,
    /// The faults were over at this time, in microseconds: from here on every message has to be answered soon.
    pub calm_from: u64,
    /// Nobody wrote or read after this time, in microseconds.
    #[serde(default)]
    pub quiet_from: u64,
    /// The end of the run, in microseconds.
    pub ended_at: u64,
    /// Most memory that a server may use, in KiB.
    pub memory_limit_kib: u64,
    /// Promises that this run can't check.
    #[serde(default)]
    pub unchecked: Vec<String>,
    /// What this run could not do, and why.
    pub left_out: Vec<String>,
}

/// A room.
#[derive(Debug, Clone, Serialize, Deserialize)]
pub struct RoomInfo {
    /// Its id.
    pub id: RoomId,
    /// Its name.
    pub name: String,
}

/// A client.
#[derive(Debug, Clone, Serialize, Deserialize)]
pub struct ClientInfo {
    /// Its name, as in the name of its file.
    pub name: String,
    /// Whose client it is.
    pub user: UserId,
}

/// What one client did and received. `room` is an index into [`Run::rooms`].
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
#[expect(missing_docs, reason = "the variants say what their fields are")]
pub enum ClientEvent {
    /// The server at this address has accepted the client.
    Connected { server: String },
    /// A REST request has ended, which had its own connection to this server.
    Requested { server: String },
    /// The connection has ended, with the close code that the server had announced.
    Lost { code: Option<u16> },
    /// The client asks to open a room, or for a page of its log.
    Asks { room: usize, page: bool },
    /// A stream begins after the entry `after`; the client had asked for `asked`.
    Opened { room: usize, asked: Option<Seq>, after: Seq, head: Seq, incarnation: Incarnation },
    /// Entries of a stream.
    Entries { room: usize, entries: Vec<Received> },
    /// A page of the log; `fills` if it was requested to fill a gap.
    Page { room: usize, head: Seq, fills: bool, entries: Vec<Received> },
    /// The client has read a whole log through REST, which had so many entries.
    ReadAll { room: usize, head: Seq, entries: u64 },
    /// The server named missing entries.
    Gap { room: usize, after: Seq, upto: Seq },
    /// The position was no longer valid.
    Reset { room: usize, head: Seq, incarnation: Incarnation },
    /// A stream has ended; with a code if the server ended it.
    Closed { room: usize, code: Option<ErrorCode> },
    /// Any received `ack`, repeated ones too.
    Acked { room: usize, writer: WriterId, n: u64, seq: Seq, at: Millis },
    /// A message, once its outcome is final or the run has ended.
    Message(SentMessage),
    /// Where a message with a key was stored. These events are in the order in which the messages were sent.
    Keyed { room: usize, seq: Seq },
    /// The server reports the user's read mark.
    ReadMark { room: usize, seq: Seq },
    /// What a client with no open room is told, or its user does.
    Attention(attention::Event),
    /// The server reports another user's status.
    Presence { user: UserId, online: bool },
    /// The user, who was removed from a room, is about to join it again.
    Rejoins { room: usize },
    /// Until this time, the harness slows the client's own connection down or cuts it: its messages say nothing about servers.
    Disturbed { until: u64 },
    /// The server sent an error, or a request got no answer.
    Error { code: ErrorCode, message: String },
}

/// An entry as a client received it: sequence number, time by the server's clock, fingerprint of the content, and why there is
/// none.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub struct Received(pub Seq, pub Millis, pub Option<u64>, pub Option<Mask>);

impl Received {
    /// What is kept of an entry.
    pub fn of(entry: &Entry) -> Self {
        let Line { seq, at, print, masked } = Line::of(entry);
        Self(seq, at, print.map(|print| print.0), masked)
    }

    /// The same for comparisons with a log.
    pub fn line(self) -> Line {
        let Self(seq, at, print, masked) = self;
        Line { seq, at, print: print.map(Fingerprint), masked }
    }
}

/// A message and its outcome. Times are in microseconds since the run began.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub struct SentMessage {
    /// The room.
    pub room: usize,
    /// The writer and number under which it was sent last.
    pub writer: WriterId,
    /// See `writer`.
    pub n: u64,
    /// Fingerprint of author, kind, target and body.
    pub print: u64,
    /// When the schedule wanted it to be sent: latency counts from here, so that a stall shows.
    pub due: u64,
    /// When it was first sent; `None` if it never was.
    pub sent: Option<u64>,
    /// When its outcome was known.
    pub settled: Option<u64>,
    /// The outcome.
    pub outcome: SentOutcome,
}

/// The outcome of a message, as in [`Outcome`].
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
#[expect(missing_docs, reason = "see Outcome")]
pub enum SentOutcome {
    Open,
    Acked(Seq),
    Stored(Option<Seq>),
    Refused(ErrorCode),
    Unknown,
}

impl From<SentOutcome> for Outcome {
    fn from(outcome: SentOutcome) -> Self {
        match outcome {
            SentOutcome::Open => Self::Open,
            SentOutcome::Acked(seq) => Self::Acked(seq),
            SentOutcome::Stored(seq) => Self::Stored(seq),
            SentOutcome::Refused(code) => Self::Refused(code),
            SentOutcome::Unknown => Self::Unknown,
        }
    }
}

impl SentMessage {
    /// The same for the checks of the client library.
    pub fn message(&self, room: RoomId) -> client::record::Message {
        client::record::Message {
            room,
            writer: self.writer,
            n: self.n,
            print: Fingerprint(self.print),
            asked_at: self.sent.map(Duration::from_micros),
            settled_at: self.settled.map(Duration::from_micros),
            outcome: self.outcome.into(),
        }
    }
}

/// What happened to the servers and the database.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
#[expect(missing_docs, reason = "the variants say what their fields are")]
pub enum Operation {
    /// A fault begins. `number` identifies it, `kind` is its name in `--faults`. If it is that of one server, `address` is where
    /// clients connect to it.
    FaultBegan {
        number: usize,
        kind: String,
        on: String,
        #[serde(default)]
        address: Option<String>,
    },
    /// It is over. `proof` says how the harness saw that it had an effect; without it, the fault did not fire.
    FaultEnded { number: usize, proof: Option<String> },
    /// A server has claimed a room, by its log.
    Claimed { room: usize, server: String, epoch: u64 },
    /// A server has noticed that another one owns the room: its appends were refused.
    Fenced { room: usize, server: String },
    /// A server that still runs has given up its rooms, by its log.
    SteppedDown { server: String },
    /// Memory in KiB, and CPU time in milliseconds since its start, of a process.
    Usage { process: String, memory_kib: u64, cpu_ms: u64 },
    /// The fault `crowd-restart` has measured this.
    CrowdRestart(CrowdRestart),
}

/// What happened while one server restarted under people with many rooms. Bystanders are those on the other servers.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct CrowdRestart {
    /// Clients on all servers.
    pub clients: u64,
    /// Rooms, which all of them are in.
    pub rooms: u64,
    /// Connections that bystanders have lost.
    pub lost_connections: u64,
    /// How often anybody was told a wrong unread count.
    pub wrong_counts: u64,
    /// Unread counts that were still behind at the end.
    pub stale_counts: u64,
    /// Longest time from sending a message until all bystanders in its room had it, in microseconds.
    pub slowest_delivery: u64,
    /// Database reads of the other servers.
    pub reads: u64,
    /// As many as they would have made meanwhile at their rate before the restart.
    pub usual_reads: u64,
}

/// An entry as the database has it.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub struct StoredEntry {
    /// The room, by index.
    pub room: usize,
    /// The epoch of the owner that wrote it.
    pub epoch: u64,
    /// The entry.
    pub entry: Entry,
}

/// Writes a file of a history. Cheap to clone; all clones write to the same file.
#[derive(Clone)]
pub struct Recorder {
    began: Instant,
    file: Arc<Mutex<BufWriter<File>>>,
}

impl Recorder {
    /// Creates the file. Times count from `began`.
    ///
    /// # Errors
    /// When the file can't be created.
    pub fn create(path: &Path, began: Instant) -> Result<Self> {
        let file = File::create(path).with_context(|| format!("can't create {}", path.display()))?;
        Ok(Self { began, file: Arc::new(Mutex::new(BufWriter::with_capacity(BUFFER, file))) })
    }

    /// The time of the run in microseconds.
    pub fn now(&self) -> u64 {
        u64::try_from(self.began.elapsed().as_micros()).unwrap_or(u64::MAX)
    }

    /// Writes a line with the present time.
    ///
    /// # Panics
    /// When the disk is full: a run without its history proves nothing.
    pub fn record<T: Serialize>(&self, event: T) {
        // The time is taken with the lock, so that the lines are in order.
        let mut file = self.file.lock().expect("no holder panics");
        let line = At(self.now(), event);
        serde_json::to_writer(&mut *file, &line).expect("the history can be written");
        file.write_all(b"\n").expect("the history can be written");
    }

    /// Writes what is buffered.
    ///
    /// # Errors
    /// When the disk is full.
    pub fn flush(&self) -> Result<()> {
        Ok(self.file.lock().expect("no holder panics").flush()?)
    }
}

/// A history on disk.
#[derive(Debug, Clone)]
pub struct Folder(pub PathBuf);

impl Folder {
    /// The file of a client.
    pub fn client(&self, name: &str) -> PathBuf {
        self.0.join(format!("client-{name}.jsonl"))
    }

    /// The file of [`Operation`]s.
    pub fn operations(&self) -> PathBuf {
        self.0.join("operations.jsonl")
    }

    /// The file of [`StoredEntry`]s.
    pub fn stored(&self) -> PathBuf {
        self.0.join("stored.jsonl")
    }

    /// Writes `run.json`.
    ///
    /// # Errors
    /// When it can't be written.
    pub fn write_run(&self, run: &Run) -> Result<()> {
        Ok(serde_json::to_writer_pretty(File::create(self.0.join("run.json"))?, run)?)
    }

    /// Reads `run.json`.
    ///
    /// # Errors
    /// When the folder has no complete history.
    pub fn run(&self) -> Result<Run> {
        let path = self.0.join("run.json");
        let file = File::open(&path).with_context(|| format!("{} is missing", path.display()))?;
        Ok(serde_json::from_reader(BufReader::new(file))?)
    }
}

/// The lines of a file, one at a time.
///
/// # Errors
/// When the file can't be opened; each item, when its line can't be read.
pub fn lines<T: DeserializeOwned>(path: &Path) -> Result<impl Iterator<Item = Result<T>> + use<T>> {
    let file = File::open(path).with_context(|| format!("can't open {}", path.display()))?;
    let mut reader = BufReader::with_capacity(BUFFER, file);
    let mut line = Vec::new();
    Ok(std::iter::from_fn(move || {
        line.clear();
        match reader.read_until(b'\n', &mut line) {
            Ok(0) => None,
            Ok(_) => Some(serde_json::from_slice(&line).context("an unreadable line")),
            Err(error) => Some(Err(error.into())),
        }
    }))
}

/// An `ack` for the checks of the client library.
pub(crate) fn ack(room: RoomId, event: &ClientEvent) -> Option<Ack> {
    match *event {
        ClientEvent::Acked { writer, n, seq, at, .. } => Some(Ack { room, writer, n, seq, at }),
        _ => None,
    }
}

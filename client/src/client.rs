//! The handle to a client that connects, resumes, sends and reconnects by itself.

mod entries;
mod position;
mod waits;

use std::sync::Arc;

use anyhow::{Result, ensure};
use protocol::{Body, ClientFrame, Kind, Millis, RoomId, Seq};
use tokio::{task::JoinHandle, time::Instant};

pub use self::{entries::Entries, position::Position};
pub use crate::shared::Settings;
use crate::{
    builder::ClientBuilder,
    driver, encryption,
    error::ConnectError,
    events::{Ending, Events},
    observe::Observer,
    pending::PendingMessage,
    queue_file,
    record::{Outcome, Record},
    rest::Rest,
    shared::ClientShared,
    state::ClientState,
};

/// Unanswered messages at which [`Client::try_send`] refuses more: an application that sends faster than the server accepts
/// learns it, and the client's memory stays bounded.
pub const WAITING: usize = 4_096;

/// The client takes no message. Either [`WAITING`] messages have no answer yet: wait for some, then try again. Or it has ended, which
/// [`Client::ending`] says.
#[derive(Debug, Clone, Copy, PartialEq, Eq, thiserror::Error)]
#[error("the client takes no message: it has ended, or {WAITING} wait already")]
pub struct Busy;

/// A running client. Dropping it disconnects; wait for [`Self::wait_settled`] first so that no message is left without its answer.
///
/// It reconnects after every break, resumes all open rooms where they stopped, and sends unanswered messages again under
/// their old numbers, so that each is stored once. It keeps to the rates that the server names.
///
/// ```no_run
/// use rookery_client::{Client, Rest, Settings, net::Server};
/// use protocol::{Body, Kind, WriterId};
/// use tokio::time::Instant;
///
/// # async fn run() -> anyhow::Result<()> {
/// let rest = Rest::new(Server::at("http://127.0.0.1:8080")?);
/// let rest = rest.register("ada", "correct horse battery").await?;
/// let room = rest.create_room("Engines").await?;
///
/// let writer = WriterId::from_u128(0x4d1f_86ca_0b3e_47d5_a92c_70e8_6f15_b3d8); // random, new for each process
/// let client = Client::start(Settings::new(rest, writer), Instant::now());
/// let mut entries = client.entries(room, Some(0));
/// client.send(room, Kind::Message, None, Body::text("Hello")?).await?;
/// loop {
///     let entry = entries.wait_next().await?;
///     println!("{}: {:?}", entry.seq, entry.body);
/// }
/// # }
/// ```
pub struct Client {
    shared: Arc<ClientShared>,
    task: JoinHandle<()>,
    /// Writes unanswered messages into a file.
    saving: Option<JoinHandle<()>>,
    /// Seals, decrypts, and syncs keys.
    encrypting: Option<JoinHandle<()>>,
}

impl Client {
    /// Begins to set up a client for an application: with events, and if wanted with files that outlive the process.
    pub fn builder(rest: Rest) -> ClientBuilder {
        ClientBuilder::new(rest)
    }

    /// Starts a client; it connects in the background. Times in its [`Record`] count from `begun`, so that the records of
    /// several clients can share a clock.
    ///
    /// # Panics
    /// When `settings.rest` is not signed in.
    pub fn start(settings: Settings, begun: Instant) -> Self {
        Self::run(settings, begun, None)
    }

    /// The same, with an observer that is told everything that the client sends and receives.
    ///
    /// # Panics
    /// As [`Self::start`].
    pub fn start_observed(settings: Settings, begun: Instant, observer: Observer) -> Self {
        Self::run(settings, begun, Some(observer))
    }

    fn run(settings: Settings, begun: Instant, observer: Option<Observer>) -> Self {
        let mut state = ClientState::new(settings.rest.session().user.id, settings.writer);
        if let Some(observer) = observer {
            state.set_observer(observer);
        }
        let shared = Arc::new(ClientShared::new(state, begun));
        let task = tokio::spawn(driver::run(settings, Arc::clone(&shared)));
        Self { shared, task, saving: None, encrypting: None }
    }

    /// Starts what a builder has set up.
    pub(crate) fn run_built(builder: ClientBuilder) -> Result<Self> {
        let ClientBuilder {
            settings,
            session_file,
            queue_file,
            observer,
            encryption,
            has_paged_room_list,
            wants_streamed,
            view,
        } = builder;
        let user = settings.rest.session().user.id;
        if let Some(file) = session_file {
            settings.rest.credentials().keep_in(file);
        }
        let mut state = ClientState::new(user, settings.writer);
        state.has_paged_room_list = has_paged_room_list;
        state.wants_streamed = wants_streamed;
        state.view = view;
        state.list_unsettled();
        if let Some(observer) = observer {
            state.set_observer(observer);
        }
        if let Some(encryption) = &encryption {
            let is_same =
                encryption.rest().credentials().device()? == settings.rest.credentials().device()?;
            ensure!(is_same, "the keys belong to another sign-in");
            state.enable_encryption();
        }
        let mut file = None;
        if let Some(path) = queue_file {
            let (opened, stored) = queue_file::QueueFile::open(path, user)?;
            let needs_keys = stored.iter().flat_map(|stored| &stored.queues).any(|queue| queue.is_encrypted);
            ensure!(encryption.is_some() || !needs_keys, "the queue file has messages for encrypted rooms");
            state.restore(stored);
            file = Some(opened);
        }
        let shared = Arc::new(ClientShared::new(state, Instant::now()).with_encryption(encryption.clone()));
        let encrypting = encryption.map(|keys| tokio::spawn(encryption::run(Arc::clone(&shared), keys)));
        let saving = file.map(|file| tokio::spawn(queue_file::run(Arc::clone(&shared), file)));
        let task = tokio::spawn(driver::run(settings, Arc::clone(&shared)));
        Ok(Self { shared, task, saving, encrypting })
    }

    /// What happens from now on.
    pub fn events(&self) -> Events {
        self.shared.state().events.subscribe()
    }

    /// The messages that are not stored yet, in the order in which they were queued, those of an earlier process with the same
    /// queue file first. Only for clients from [`Self::builder`].
    pub fn pending(&self) -> Vec<PendingMessage> {
        self.shared.state().pending()
    }

    /// Sends a message again that was refused, or whose outcome is unknown; then it may be stored twice. Returns its new index;
    /// `None` if it has not failed.
    ///
    /// # Errors
    /// As [`Self::try_send`]. Then it is still among those that have failed.
    pub fn retry(&self, message: usize) -> Result<Option<usize>, Busy> {
        let mut state = self.shared.state();
        if !takes_messages(&state) {
            return Err(Busy);
        }
        let Some(PendingMessage { room, kind, target, body, .. }) = state.take_failed(message) else {
            return Ok(None);
        };
        self.shared.check_encryption(&mut state, room);
        let message = state.send(room, kind, target, body);
        drop(state);
        self.queued();
        Ok(Some(message))
    }

    /// Forgets a message that was refused, or whose outcome is unknown, and returns it.
    pub fn discard(&self, message: usize) -> Option<PendingMessage> {
        let discarded = self.shared.state().take_failed(message);
        self.shared.notify_changed();
        discarded
    }

    /// Waits until the queue file has all unanswered messages: then the client can be dropped without losing any.
    pub async fn saved(&self) {
        self.shared.until(|state| state.is_saved().then_some(())).await;
    }

    /// Receives everything that happens in a room, over all reconnects. What arrives is kept in [`Self::record`], without
    /// bodies; to read the entries themselves, use [`Self::entries`].
    pub fn open(&self, room: RoomId) {
        self.shared.state().open(room);
        self.shared.wake.notify_one();
    }

    /// Opens a room and reads its entries one by one: in order, each once and none left out, over all reconnects. What the
    /// server does not send by itself is read from the history first.
    ///
    /// `after` is the last entry that the application knows; 0 reads the whole log, and `None` begins with the first entry after
    /// the room was opened. To continue the work of an earlier process, use [`Self::entries_after`]. A room has one reader: a second
    /// call replaces the first.
    pub fn entries(&self, room: RoomId, after: Option<Seq>) -> Entries {
        let reader = self.shared.state().read(room, after);
        self.shared.wake.notify_one();
        self.shared.notify_changed();
        Entries::new(Arc::clone(&self.shared), room, reader)
    }

    /// As [`Self::entries`], from a stored position. If a restore has lost the entry at that position, the first result is
    /// [`WaitError::Reset`](crate::WaitError::Reset).
    pub fn entries_after(&self, room: RoomId, position: Position) -> Entries {
        let Position { seq, at } = position;
        if seq == 0 {
            return self.entries(room, Some(0));
        }
        // Under one lock, because another thread may open the room at once.
        let mut state = self.shared.state();
        // The server compares a check value only when it opens a room. Otherwise, the reader compares the entry itself.
        let is_open = state.may_be_open(room);
        let reader = state.read(room, Some(seq - Seq::from(is_open)));
        if !is_open {
            state.note_entry(room, seq, at);
        }
        drop(state);
        self.shared.wake.notify_one();
        self.shared.notify_changed();
        Entries::new(Arc::clone(&self.shared), room, reader).expecting(is_open.then_some(position))
    }

    /// As [`Self::entries_after`], for a position from elsewhere: `check` is the time `at` of the entry `after`.
    pub fn entries_checked(&self, room: RoomId, after: Seq, check: Millis) -> Entries {
        self.entries_after(room, Position { seq: after, at: check })
    }

    /// Stops receiving a room.
    pub fn close(&self, room: RoomId) {
        self.shared.state().close(room);
        self.shared.wake.notify_one();
        self.shared.notify_changed();
    }

    /// Queues a message; it is sent when it can be, and stored once. Waits while [`WAITING`] messages have no answer. Returns its
    /// index in [`Record::messages`], which [`Self::outcome`] and [`Self::wait_answered`] take.
    ///
    /// Cancel-safe: when a `select!` drops this, the message is not queued.
    ///
    /// # Errors
    /// When the client has ended.
    pub async fn send(
        &self,
        room: RoomId,
        kind: Kind,
        target: Option<Seq>,
        body: Body,
    ) -> Result<usize, Ending> {
        let queue = |state: &mut ClientState| {
            self.shared.check_encryption(state, room);
            takes_messages(state).then(|| state.send(room, kind.clone(), target, body.clone()))
        };
        let message = self.wait(queue).await?;
        self.queued();
        Ok(message)
    }

    /// As [`Self::send`], but without waiting.
    ///
    /// # Errors
    /// When [`WAITING`] messages have no answer yet, or the client has ended.
    pub fn try_send(&self, room: RoomId, kind: Kind, target: Option<Seq>, body: Body) -> Result<usize, Busy> {
        self.try_queue(None, room, (kind, target, body))
    }

    /// The same within a trace of the application: `traceparent` is the W3C header of the span that sends it. If the server
    /// samples the trace, its own spans continue it.
    ///
    /// # Errors
    /// As [`Self::try_send`].
    pub fn try_send_within(
        &self,
        traceparent: &str,
        room: RoomId,
        kind: Kind,
        target: Option<Seq>,
        body: Body,
    ) -> Result<usize, Busy> {
        self.try_queue(Some(traceparent), room, (kind, target, body))
    }

    fn try_queue(
        &self,
        traceparent: Option<&str>,
        room: RoomId,
        (kind, target, body): (Kind, Option<Seq>, Body),
    ) -> Result<usize, Busy> {
        let mut state = self.shared.state();
        if !takes_messages(&state) {
            return Err(Busy);
        }
        self.shared.check_encryption(&mut state, room);
        let message = state.send(room, kind, target, body);
        if let Some(traceparent) = traceparent {
            state.trace(room, traceparent);
        }
        drop(state);
        self.queued();
        Ok(message)
    }

    /// Has a queued message sent: once it is sealed and the file has it, as far as that is needed.
    fn queued(&self) {
        let is_stored = self.shared.state().is_stored();
        if is_stored || self.shared.encryption.is_some() {
            self.shared.notify_changed();
        }
        if !is_stored {
            self.shared.wake.notify_one();
        }
    }

    /// Sends a frame that there is no method for, such as `read`, `typing` or `watch`. Nothing repeats it, and only an
    /// [`Observer`] sees the answer. For its `id`, take numbers from 2^40 on: the client uses those below.
    ///
    /// `false` when it was not sent: there is no connection, or 64 such frames wait already.
    pub fn request(&self, frame: ClientFrame) -> bool {
        let is_taken = self.shared.state().request(frame);
        self.shared.wake.notify_one();
        is_taken
    }

    /// The outcome of a message so far.
    ///
    /// # Panics
    /// When [`Self::try_send`] has not returned this index.
    pub fn outcome(&self, message: usize) -> Outcome {
        self.shared.state().record.messages[message].outcome
    }

    /// The number of messages without an answer.
    pub fn unsettled(&self) -> usize {
        self.shared.state().unsettled()
    }

    /// The last entry that was received of a room.
    pub fn position(&self, room: RoomId) -> Option<Seq> {
        self.shared.state().position(room)
    }

    /// Makes `at` the check value of the position `seq`, whose entry this client has not received.
    pub(crate) fn note_entry(&self, room: RoomId, seq: Seq, at: Millis) {
        self.shared.state().note_entry(room, seq, at);
    }

    /// Drops the connection without a close frame, as a broken network would; the client reconnects.
    pub fn cut(&self) {
        self.shared.disconnect.notify_one();
    }

    /// Why the client has ended; `None` while it runs. An ended client takes no messages, and all waits return.
    pub fn ending(&self) -> Option<Ending> {
        self.shared.state().ending()
    }

    /// Why the last attempt to connect has failed; `None` once one has succeeded.
    pub fn connect_error(&self) -> Option<ConnectError> {
        self.shared.state().connect_error().cloned()
    }

    /// What the client is waiting for: text for the message of a failed test.
    pub fn waiting(&self) -> String {
        self.shared.state().waiting(self.shared.now())
    }

    /// A copy of the record so far.
    pub fn record(&self) -> Record {
        self.shared.state().record.clone()
    }
}

fn takes_messages(state: &ClientState) -> bool {
    state.ending().is_none() && state.unsettled() < WAITING
}

impl Drop for Client {
    fn drop(&mut self) {
        self.shared.state().stop(Ending::Dropped);
        self.shared.notify_changed();
        self.task.abort();
        self.saving.iter().chain(&self.encrypting).for_each(JoinHandle::abort);
    }
}

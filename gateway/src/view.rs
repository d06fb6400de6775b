//! Keeps the [view](protocol::view) of one connection current.
//!
//! A view is a client inside the server. It gets the same frames from the actors as any session, reads the state that they announce, and sends
//! finished items in their place. A new message costs it no read. It keeps no copy of the items, only the positions that tell which
//! of them an entry changes.
//!
//! ```text
//!   actors ──frames──▶ tap ──▶ task ──items──▶ outbox
//!                       ▲        │ reads
//!   session ──requests──┘        ▼
//!                            operations
//! ```
//!
//! In reading order: [`tap`]; this file, with the task; its parts [`rooms`], [`inbox`], [`threads`], [`timelines`] and [`own`], which
//! fill a [`batch`]; and [`profiles`], which completes it.

mod batch;
mod inbox;
mod own;
mod profiles;
mod rooms;
mod tap;
mod threads;
mod timelines;

use std::{collections::BTreeSet, sync::Arc, time::Duration};

use actors::{
    Clock, FrameEncoder, Rooms, Session, Users,
    session::{FrameClass, OwnChange, PushOutcome, Refusal},
};
use bytes::Bytes;
use operations::{Error, Operations, messages::shared::Origin};
use protocol::{
    Entry, ErrorCode, Kind, RoomId, Seq, ServerFrame, UserId,
    client::{Open, Read},
    server::{Blocks, Heads, Latest},
    view::ViewRequest,
};
use tokio::time::{sleep, timeout};
use tokio_util::task::AbortOnDropHandle;

use self::{
    batch::Batch,
    inbox::InboxItems,
    own::OwnItems,
    profiles::KnownProfiles,
    rooms::RoomRows,
    tap::{Event, Tap},
    threads::ThreadRows,
    timelines::Timelines,
};
use crate::{Frames, RestViews, admission::AdmissionQueue, frames};

/// How long the reads for one event or one snapshot may take.
const READ_DEADLINE: Duration = Duration::from_secs(30);
/// The first and the longest pause before a snapshot is read again after a failure.
const RETRY_PAUSES: (Duration, Duration) = (Duration::from_secs(1), Duration::from_secs(30));
/// How often a frame is offered to a full outbox. The session ends if its client reads nothing.
const FULL_OUTBOX_PAUSE: Duration = Duration::from_millis(50);

/// What all views of a gateway read from.
pub(crate) struct ViewSources {
    pub(crate) operations: Arc<Operations>,
    pub(crate) rooms: Rooms,
    pub(crate) users: Users,
    pub(crate) forms: RestViews,
    pub(crate) clock: Arc<dyn Clock>,
    /// Snapshots take turns with new sessions, so that many clients that return together don't overload the database.
    pub(crate) start_queue: Arc<AdmissionQueue>,
}

/// A session's handle to its view, which ends with it.
pub(crate) struct ViewHandle {
    tap: Arc<Tap>,
    /// The rooms whose streams go to the view.
    rooms: Vec<RoomId>,
    _task: AbortOnDropHandle<()>,
}

impl ViewHandle {
    /// The view sends its snapshot when the session has [connected](Users::connect) through [`Self::session`].
    pub(crate) fn start(sources: Arc<ViewSources>, session: &Session, request: ViewRequest) -> Self {
        let tap = Arc::new(Tap::new(Arc::clone(&session.outbox)));
        let view = View::new(sources, Arc::clone(&tap), session.user, request);
        Self { tap, rooms: Vec::new(), _task: AbortOnDropHandle::new(tokio::spawn(Box::new(view).run())) }
    }

    /// The session for actors whose frames the view takes.
    pub(crate) fn session(&self, session: &Session) -> Session {
        Session { outbox: self.tap.clone(), ..session.clone() }
    }

    pub(crate) fn change(&self, request: ViewRequest) {
        self.tap.add(Event::Request(Box::new(request)));
    }

    pub(crate) fn read(&self, read: Read) {
        self.tap.add(Event::Read(read));
    }

    pub(crate) fn shows(&self, room: RoomId) -> bool {
        self.rooms.contains(&room)
    }

    pub(crate) fn show(&mut self, Open { id, room, thread, .. }: Open, messages: usize) {
        self.rooms.extend((!self.shows(room)).then_some(room));
        self.tap.add(Event::Show { id, room, thread, messages });
    }

    /// Removes the messages of the rooms that are no longer open.
    pub(crate) fn keep_rooms(&mut self, is_open: impl Fn(RoomId) -> bool) {
        self.rooms.extract_if(.., |room| !is_open(*room)).for_each(|room| self.tap.add(Event::Hide(room)));
    }
}

/// The state of the task.
struct View {
    sources: Arc<ViewSources>,
    tap: Arc<Tap>,
    user: UserId,
    request: ViewRequest,
    /// Whether the actors have begun to report changes. A snapshot from before that could miss one.
    is_connected: bool,
    needs_snapshot: bool,
    refill: Refill,
    /// In order.
    blocked: Vec<UserId>,
    rooms: RoomRows,
    inbox: InboxItems,
    threads: ThreadRows,
    timelines: Timelines,
    own: OwnItems,
    profiles: KnownProfiles,
}

/// The lists that the snapshot has cut off; for threads, among the unread ones.
#[derive(Default)]
struct Refill {
    rooms: bool,
    inbox: bool,
    threads: bool,
}

/// New entries of a room, oldest first, and the earlier messages that they change.
struct News<'a> {
    room: RoomId,
    entries: &'a [Entry],
    /// The last of the entries.
    upto: Seq,
    /// Messages that are edited or deleted, and deleted reactions.
    rewritten: BTreeSet<Seq>,
    /// Messages whose reactions or replies have changed.
    answered: BTreeSet<Seq>,
}

impl View {
    fn new(sources: Arc<ViewSources>, tap: Arc<Tap>, user: UserId, request: ViewRequest) -> Self {
        Self {
            sources,
            tap,
            user,
            request,
            is_connected: false,
            needs_snapshot: true,
            refill: Refill::default(),
            blocked: Vec::new(),
            rooms: RoomRows::default(),
            inbox: InboxItems::default(),
            threads: ThreadRows::default(),
            timelines: Timelines::default(),
            own: OwnItems::default(),
            profiles: KnownProfiles::default(),
        }
    }

    async fn run(mut self: Box<Self>) {
        loop {
            let event = self.tap.next().await;
            // Boxed, so that an idle view does not keep the space for its reads.
            Box::pin(self.take(event)).await;
        }
    }

    /// After a failure, nobody knows which items are current, so a new snapshot follows.
    async fn take(&mut self, event: Event) {
        let (mut batch, was_short) = (Batch::default(), self.short_lists());
        match in_time(async {
            self.handle(event, &mut batch).await?;
            self.complete(&mut batch).await
        })
        .await
        {
            Some(()) => self.send(batch).await,
            None => self.needs_snapshot = true,
        }
        self.needs_snapshot |= self.short_lists().into_iter().zip(was_short).any(|(is, was)| is && !was);
        let mut pause = RETRY_PAUSES.0;
        while self.is_connected && self.needs_snapshot {
            match in_time(self.snapshot()).await {
                Some(batch) => self.send(batch).await,
                None => {
                    self.needs_snapshot = true;
                    sleep(pause).await;
                    pause = RETRY_PAUSES.1.min(2 * pause);
                }
            }
        }
    }

    /// For each list, whether it was cut off and has less than half of the items that the client has asked for.
    fn short_lists(&self) -> [bool; 3] {
        let (Refill { rooms, inbox, threads }, asked) = (&self.refill, &self.request);
        [
            *rooms && 2 * self.rooms.len() < asked.rooms,
            *inbox && 2 * self.inbox.len() < asked.inbox,
            *threads && 2 * self.threads.unread() < asked.threads,
        ]
    }

    async fn snapshot(&mut self) -> Result<Batch, Error> {
        let busy = || Refusal::new(ErrorCode::Overloaded, "too many clients are connecting");
        let _turn = self.sources.start_queue.enter(self.user).await.ok_or_else(busy)?;
        let mut batch = Batch::default();
        (self.profiles, self.refill) = Default::default();
        batch.need_profile(self.user, None);
        self.load_inbox(&mut batch).await?;
        let rooms = self.load_rooms(&mut batch).await?;
        self.load_threads(&mut batch).await?;
        self.load_own(&rooms, &mut batch).await?;
        self.load_timelines(&mut batch, None).await?;
        self.complete(&mut batch).await?;
        self.needs_snapshot = false;
        // The client's tags are outdated by whatever it gets from now on.
        batch.make_snapshot(self.request.known.as_mut().map(std::mem::take).unwrap_or_default());
        Ok(batch)
    }

    async fn handle(&mut self, event: Event, batch: &mut Batch) -> Result<(), Error> {
        match event {
            Event::Frame(bytes) => return self.handle_frame(bytes, batch).await,
            Event::Request(request) => (self.request, self.needs_snapshot) = (*request, true),
            Event::Show { id, room, thread, messages } => {
                self.show_timeline(id, room, thread, messages, batch).await?
            }
            Event::Hide(room) => self.timelines.hide(room, batch),
            _ if self.needs_snapshot => {}
            Event::Changed(OwnChange::Any) => self.needs_snapshot = true,
            // The frame `blocks` follows, when the counts follow the change.
            Event::Changed(OwnChange::Blocks) => {}
            Event::Changed(OwnChange::Settings) => self.load_settings(batch).await?,
            Event::Changed(OwnChange::Later) => self.load_later(batch).await?,
            Event::Changed(OwnChange::Inbox(room)) => {
                self.reload_inbox(room, &BTreeSet::new(), batch).await?
            }
            Event::Removed(room) => self.remove_room(room, batch),
            Event::Read(read) => self.finish_kept(read).await?,
        }
        Ok(())
    }

    async fn handle_frame(&mut self, bytes: Bytes, batch: &mut Batch) -> Result<(), Error> {
        let Ok(frame) = self.tap.socket.encoding().decode_server(frames::payload(&bytes)) else {
            return Ok(());
        };
        let is_for_client = match &frame {
            ServerFrame::Latest(_) => self.tap.socket.wants_latest(),
            ServerFrame::Draft(_) => !self.request.drafts,
            ServerFrame::Heads(_) | ServerFrame::Totals(_) | ServerFrame::Blocks(_) => false,
            ServerFrame::Entries(_) | ServerFrame::Gap(_) | ServerFrame::Reset(_) => false,
            _ => true,
        };
        if is_for_client {
            self.push(bytes).await;
        }
        match frame {
            ServerFrame::Blocks(Blocks { users }) => {
                let listed = Blocks { users: users.iter().take(Blocks::MAX_USERS).copied().collect() };
                self.send_frames(vec![ServerFrame::Blocks(listed)]).await;
                (self.blocked, self.needs_snapshot) = (users, true);
            }
            ServerFrame::Totals(totals) => {
                self.is_connected = true;
                self.set_totals(totals, batch);
            }
            ServerFrame::Opened(opened) => self.stream_began(opened.room, batch).await?,
            _ if self.needs_snapshot => {}
            ServerFrame::Gap(gap) => self.stream_began(gap.room, batch).await?,
            ServerFrame::Reset(reset) => self.stream_began(reset.room, batch).await?,
            ServerFrame::Entries(stream) => {
                self.add_to_timelines(stream.room, &stream.entries, batch).await?
            }
            ServerFrame::Latest(Latest { room, entries }) => {
                let news = self.news(room, &entries).await?;
                self.update_inbox(&news, batch).await?;
                self.update_threads(&news, batch).await?;
                self.update_room(&news, batch).await?;
            }
            // The head that comes with a thread may be ahead of the room's entries.
            ServerFrame::Heads(Heads { rooms, threads }) if threads.is_empty() => {
                self.take_heads(rooms, batch).await?
            }
            ServerFrame::Heads(Heads { threads, .. }) => self.take_thread_heads(threads, batch).await?,
            ServerFrame::Draft(draft) => self.reload_drafts(draft.room, Some(draft.thread), batch).await?,
            ServerFrame::Changed(changed) => self.profiles.reload(&changed.profiles, batch),
            _ => {}
        }
        Ok(())
    }

    async fn news<'a>(&self, room: RoomId, entries: &'a [Entry]) -> Result<News<'a>, Error> {
        let upto = entries.last().map_or(0, |entry| entry.seq);
        let mut news = News { room, entries, upto, rewritten: BTreeSet::new(), answered: BTreeSet::new() };
        for (entry, target) in entries.iter().filter_map(|entry| Some((entry, entry.target?))) {
            match entry.kind {
                Kind::Edit => _ = news.rewritten.insert(target),
                Kind::Reaction => _ = news.answered.insert(target),
                Kind::Reply if rooms::thread_of(entry).is_some() => _ = news.answered.insert(target),
                Kind::Deletion => {
                    let origin = self.origin(room, target).await?;
                    news.rewritten
                        .extend([Some(target), origin.and_then(|it| it.amends)].into_iter().flatten());
                    news.answered.extend(origin.and_then(|it| it.replies_to));
                }
                _ => {}
            }
        }
        Ok(news)
    }

    async fn origin(&self, room: RoomId, seq: Seq) -> Result<Option<Origin>, Error> {
        self.sources.operations.messages.shared_origin(room, seq).await
    }

    fn remove_room(&mut self, room: RoomId, batch: &mut Batch) {
        self.rooms.remove(room, batch);
        self.inbox.remove(room, batch);
        self.threads.remove(room, batch);
        batch.remove(format!("drafts/{room}"));
        self.put_totals(batch);
    }

    async fn send(&self, batch: Batch) {
        if self.needs_snapshot {
            // It follows at once, or the client has no items yet.
            return self.send_frames(batch.into_errors()).await;
        }
        self.send_frames(batch.into_frames(self.request.known.is_some())).await;
    }

    async fn send_frames(&self, frames: Vec<ServerFrame>) {
        for frame in frames {
            self.push(Frames.encode(&frame, self.tap.socket.encoding())).await;
        }
    }

    async fn push(&self, frame: Bytes) {
        while self.tap.socket.push(std::slice::from_ref(&frame), FrameClass::Stream) == PushOutcome::Full {
            sleep(FULL_OUTBOX_PAUSE).await;
        }
    }
}

/// `None` after a failure, which is logged.
async fn in_time<T>(reads: impl Future<Output = Result<T, Error>>) -> Option<T> {
    let late = |_| Err(Refusal::new(ErrorCode::Unavailable, "the reads took too long").into());
    let result = timeout(READ_DEADLINE, Box::pin(reads)).await.unwrap_or_else(late);
    result.inspect_err(|error| tracing::warn!(%error, "can't read the items of a view: trying again")).ok()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_idle_view_is_small() {
        fn output_size<A, F: Future>(_: impl Fn(A) -> F) -> usize {
            size_of::<F>()
        }
        let parts = [output_size(View::run), size_of::<View>(), size_of::<Tap>(), size_of::<ViewHandle>()];
        assert!(parts.iter().sum::<usize>() <= 1_024, "task, state, tap, handle: {parts:?}");
    }
}

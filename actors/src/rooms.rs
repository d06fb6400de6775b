//! The handle to all rooms. Callers need not know on which node a room lives: a request goes to the actor on this
//! node, or through the forwarder to its owner.

mod administration;
mod current;
mod idle;
mod latest;
mod listing;
mod placement;
mod positions;
mod read_marks;
mod requests;
mod streamed;

use std::{
    sync::{
        Arc, OnceLock,
        atomic::{AtomicU64, Ordering},
    },
    time::Duration,
};

use protocol::{
    ErrorCode, Millis, RoomId, Seq, SessionId, UserId, client::HistoryFrom, entry::Durability, limits,
    server::Page,
};
use ractor::MessagingErr;
use store::{
    StoreError,
    rules::{
        programs::backends::{Backend, BackendId},
        reading::{
            history,
            reader::{self, ReadAs, ReadError},
        },
        removal::erasure::Erased,
    },
    traits::members::RoomRecord,
};
use telemetry::TraceContext;
use tokio::{sync::watch, time::Instant};

pub use self::{
    listing::{ListError, ListedRoom},
    positions::CheckedPosition,
};
use crate::{
    admission::{Admission, AdmissionPermit},
    audience::AudienceMessage,
    changed_rooms::ChangedRooms,
    children::{Child, CrashLoop},
    committed::CommittedQueue,
    counters::{MailboxDepth, RoomCounters},
    flush_scheduler::FlushScheduler,
    messages::{OpenAttempt, OpenGuard, ReplyTo},
    remote::{
        Location,
        rpc::{RoomRequest, RoomResponse, unknown_outcome},
        servers::Servers,
        wire::{PeerMessage, RawId},
    },
    room::{Mailbox, RoomActor, RoomContext, RoomMessage},
    session::{Refusal, Session},
};
pub use crate::{
    groups::{GROUP_MEMBERS, group_room, is_group},
    messages::{
        AdminCommand, NewEntry, NewRoom, OpenRequest, PermissionChange, ReadPosition, RetentionOutcome,
        RoomCommand, Seen,
    },
};

/// The size of a request without a body, for the limit of the room's mailbox.
pub(crate) const OPEN_BYTES: usize = 256;
/// How many actors of one room are tried: one that has just ended is replaced.
const MAX_TRIES: usize = 3;
/// How long a caller waits for a room.
const ANSWER_DEADLINE: Duration = Duration::from_secs(10);
/// How long a caller waits for work that depends on the length of the log, such as an erasure by the operator.
const LONG_DEADLINE: Duration = Duration::from_secs(24 * 60 * 60);
/// The pause before a request is repeated whose room has moved.
const RETRY_PAUSE: Duration = Duration::from_millis(50);

/// All rooms of the cluster. Cheap to clone.
#[derive(Clone)]
pub struct Rooms {
    pub(crate) context: Arc<RoomContext>,
}

/// The id of the direct room of two users: a hash of the sorted pair, so that both get the same room.
pub fn direct_room(one: UserId, other: UserId) -> RoomId {
    let (low, high) = if one <= other { (one, other) } else { (other, one) };
    let mut hasher = blake3::Hasher::new_derive_key("rookery 2026-11 direct room id");
    hasher.update(&low.to_bytes());
    hasher.update(&high.to_bytes());
    let mut id = [0; 16];
    id.copy_from_slice(&hasher.finalize().as_bytes()[..16]);
    RoomId::from_bytes(id)
}

impl Rooms {
    /// Opens a room for a session. The session's outbox gets `opened` and the entries after the position, or the
    /// session gets [`crate::Notice::RoomClosed`].
    ///
    /// # Errors
    /// When too much waits in the room.
    pub fn open(&self, open: OpenRequest) -> Result<(), Refusal> {
        let at = match self.locate(open.room) {
            Location::Local => None,
            Location::Remote(peer) => Some(Some(peer)),
            Location::Unknown => Some(None),
        };
        if let Some(at) = at {
            let guard = OpenGuard::new(&open);
            self.open_remote(at, (open, guard));
            return Ok(());
        }
        self.cast(open.room, OPEN_BYTES, |permit| {
            RoomMessage::Open(Box::new(OpenAttempt::new(open, Some(permit))))
        })
    }

    /// Continues the stream of a session that was behind ([`crate::Notice::Behind`]) and has read the log up to `at`.
    /// If that is not far enough, it gets another `Behind`; if the audience has ended,
    /// [`crate::Notice::AudienceEnded`].
    pub fn rejoin(&self, room: RoomId, session: &Session, at: Seq) {
        self.context.audiences.rejoin(room, session, at);
    }

    /// Tells the room's audience from where a session may read, as a page of the log has shown.
    pub fn readable_from(&self, room: RoomId, session: SessionId, first: Seq) {
        self.context.audiences.readable_from(room, session, first);
    }

    /// Ends the room's stream for a session.
    pub fn close(&self, room: RoomId, session: SessionId) {
        self.context.audiences.leave(room, session);
        self.context.remote.forwarder.leave(room, session);
    }

    /// Sends an entry. `attempt` counts the session's tries of this `(room, writer, n)` from 1, and comes back with a
    /// refusal. The session's outbox gets `ack`, or the session gets [`crate::Notice::Refused`].
    ///
    /// # Errors
    /// When too much waits in the room. It is the same refusal that a notice would bring.
    pub fn send(
        &self,
        room: RoomId,
        draft: NewEntry,
        session: &Session,
        attempt: u32,
    ) -> Result<(), Refusal> {
        let at = match self.locate(room) {
            Location::Local => {
                return self.send_local(room, draft, ReplyTo::Session { session: session.clone(), attempt });
            }
            Location::Remote(peer) => Some(peer),
            Location::Unknown => None,
        };
        let remote = &self.context.remote;
        remote.forwarder.send(remote, at, room, session, (&draft, attempt), Instant::now());
        Ok(())
    }

    /// Sends an entry and waits for the answer (REST): at most 10 s, then the refusal is `unknown` and not definite.
    ///
    /// # Errors
    /// The reason why the entry was not added.
    pub async fn post(&self, room: RoomId, draft: NewEntry) -> Result<(Seq, Millis), Refusal> {
        match self.request(room, RoomRequest::Post(draft)).await? {
            RoomResponse::Posted(seq, at) => Ok((seq, at)),
            _ => Err(unknown_outcome()),
        }
    }

    /// Tells those who have the room open that the user is typing. A room without an actor is not started for it.
    pub fn typing(&self, room: RoomId, session: &Session) {
        let user = session.user;
        match self.locate(room) {
            Location::Local => {
                if let Some(child) = self.context.rooms.get(room) {
                    let _ = child.actor.cast(RoomMessage::Typing { user }); // it has ended: not worth a retry
                }
            }
            Location::Remote(peer) => {
                self.context
                    .remote
                    .send_best_effort(peer, &PeerMessage::Typing { room: RawId(room), user: RawId(user) });
            }
            Location::Unknown => {}
        }
    }

    /// Creates a room. An existing direct room is returned with both its people; any other existing id is a `conflict`.
    ///
    /// # Errors
    /// The reason why it was not created.
    pub async fn create(&self, new: NewRoom) -> Result<RoomRecord, Refusal> {
        self.change(new.room, RoomRequest::Create(new)).await
    }

    /// Changes a room or its members and returns the room after the change. If nothing has to change, that is a
    /// success, too.
    ///
    /// # Errors
    /// The reason why it was not changed.
    pub async fn command(
        &self,
        room: RoomId,
        by: UserId,
        command: RoomCommand,
    ) -> Result<RoomRecord, Refusal> {
        self.change(room, RoomRequest::Command { by, command }).await
    }

    async fn change(&self, room: RoomId, request: RoomRequest) -> Result<RoomRecord, Refusal> {
        match self.request(room, request).await? {
            RoomResponse::Room(record) => Ok(*record),
            _ => Err(unknown_outcome()),
        }
    }

    /// Removes the entries that the retention policy does not keep. Rooms also do so by themselves when they are
    /// claimed and when a new bucket of their log begins. Takes as long as there are old entries.
    ///
    /// # Errors
    /// When the store fails or the room's actor ends. What was removed stays removed, and the next run continues.
    pub async fn retain(&self, room: RoomId) -> Result<RetentionOutcome, Refusal> {
        match self.request(room, RoomRequest::Retain).await? {
            RoomResponse::Retained(retained) => Ok(retained),
            _ => Err(room_restarts()),
        }
    }

    /// Removes everything that a user has written in a room, from the log and from memory. The entries stay, marked
    /// as `erased`, and so do memberships. Takes longer the longer the log is. The user must not be able to send any
    /// more.
    ///
    /// # Errors
    /// When the store fails, the room's actor ends or another node claims the room. What was erased stays erased;
    /// repeat the call.
    pub async fn erase(&self, room: RoomId, user: UserId) -> Result<Erased, Refusal> {
        match self.request(room, RoomRequest::Erase { user }).await? {
            RoomResponse::Erased(erased) => Ok(erased),
            _ => Err(room_restarts()),
        }
    }

    /// Reads a page of the log as this user may see it.
    ///
    /// # Errors
    /// The reason why the user may not read it.
    pub async fn page(
        &self,
        user: UserId,
        room: RoomId,
        from: Option<HistoryFrom>,
        limit: usize,
    ) -> Result<Page, Refusal> {
        if self.known_durability(room) != Some(Durability::Ephemeral) {
            let store = Arc::clone(&self.context.environment.store);
            match history::page_on_reader(store, user, ReadAs::Anybody, room, from, limit).await {
                // Most rooms are durable, so their pages don't pay for this lookup.
                Err(ReadError::NotFound) if self.durability(room).await? == Durability::Ephemeral => {}
                page => return page.map_err(unreadable),
            }
        }
        let store = &*self.context.environment.store;
        if reader::is_restricted(store, user).await.map_err(|error| Refusal::unavailable(&error))?
            && !reader::is_member(store, user, room).await.map_err(unreadable)?
        {
            return Err(unreadable(ReadError::NotFound));
        }
        self.recent_page(user, room, from, limit).await
    }

    /// Reads what a member has missed of the room's stream after the entry `at`.
    ///
    /// # Errors
    /// When the user is not a member any more, also if they may still read the room; and as [`Self::page`].
    pub async fn missed_page(
        &self,
        user: UserId,
        room: RoomId,
        at: Seq,
        limit: usize,
    ) -> Result<Page, Refusal> {
        let (store, from) = (Arc::clone(&self.context.environment.store), Some(HistoryFrom::After(at)));
        if self.durability(room).await? == Durability::Durable {
            let page = history::page_on_reader(store, user, ReadAs::Member, room, from, limit);
            return page.await.map_err(unreadable);
        }
        let page = self.recent_page(user, room, from, limit).await?;
        // After the page, so that it has nothing that happened after the user was removed.
        match reader::is_member(&*store, user, room).await.map_err(unreadable)? {
            true => Ok(page),
            false => Err(unreadable(ReadError::NotAMember)),
        }
    }

    /// Reads the newest entries of an ephemeral room, which only its actor has.
    async fn recent_page(
        &self,
        user: UserId,
        room: RoomId,
        from: Option<HistoryFrom>,
        limit: usize,
    ) -> Result<Page, Refusal> {
        let limit = limit.clamp(1, limits::PAGE_ENTRIES);
        match self.request(room, RoomRequest::Recent { user, from, limit }).await? {
            RoomResponse::Page(page) => Ok(page),
            _ => Err(room_restarts()),
        }
    }

    /// Whether the room's messages are stored. That never changes, so the store is asked once while the room has an
    /// actor here.
    pub async fn durability(&self, room: RoomId) -> Result<Durability, Refusal> {
        let child = self.context.rooms.get(room);
        let known = child.as_ref().map(|child| &child.extra.durability);
        if let Some(durability) = known.and_then(OnceLock::get) {
            return Ok(*durability);
        }
        let record =
            self.context.environment.store.room(room).await.map_err(|error| Refusal::unavailable(&error))?;
        // The room does not exist: reading its log will say so.
        let Some(record) = record else { return Ok(Durability::Durable) };
        Ok(known.map_or(record.durability, |known| *known.get_or_init(|| record.durability)))
    }

    fn known_durability(&self, room: RoomId) -> Option<Durability> {
        self.context.rooms.get(room)?.extra.durability.get().copied()
    }

    /// Casts a message to the room's actor on this node, which is started if there is none.
    pub(crate) fn cast(
        &self,
        room: RoomId,
        bytes: usize,
        message: impl FnOnce(AdmissionPermit) -> RoomMessage,
    ) -> Result<(), Refusal> {
        let mut message = Some(message);
        let mut ready: Option<RoomMessage> = None;
        // An actor that has ended gives the message back. It is replaced; a second one that ends at once is unlikely.
        for _ in 0..MAX_TRIES {
            let child = self.child(room)?;
            let next = match (ready.take(), message.take()) {
                (Some(ready), _) => ready,
                (None, Some(message)) => {
                    let permit = child.extra.admission.take(bytes).ok_or_else(overloaded)?;
                    message(permit)
                }
                (None, None) => break,
            };
            match child.actor.send_message(next) {
                Err(MessagingErr::SendErr(back)) => {
                    self.context.rooms.remove(room, child.actor.get_id());
                    ready = Some(back);
                }
                Ok(()) | Err(_) => return Ok(()),
            }
        }
        Err(room_restarts())
    }

    pub(crate) fn child(&self, room: RoomId) -> Result<Arc<Child<RoomMessage, Mailbox>>, Refusal> {
        let settings = &self.context.environment.settings;
        let child = self.context.rooms.get_or_spawn(room, &self.context.supervisor, || {
            let admission = Admission::new(settings.room_waiting, settings.room_waiting_bytes);
            let mailbox = Mailbox {
                admission,
                used_at: AtomicU64::new(0),
                durability: OnceLock::new(),
                memberships: Arc::default(),
            };
            let memberships = Arc::clone(&mailbox.memberships);
            (RoomActor { id: room, context: Arc::clone(&self.context), memberships }, (), mailbox)
        });
        let child = child.map_err(|CrashLoop| {
            Refusal::new(ErrorCode::Unavailable, "the room keeps failing").retry_after(30_000)
        })?;
        child.extra.used_at.store(self.now(), Ordering::Relaxed);
        Ok(child)
    }

    fn now(&self) -> u64 {
        u64::try_from(self.context.since.elapsed().as_millis()).unwrap_or(u64::MAX)
    }

    /// Ends rooms that were not used for a while, and audiences without listeners.
    pub(crate) fn sweep(&self) {
        self.unload_idle();
        for (_, audience) in self.context.audiences.map.all() {
            let _ = audience.actor.cast(AudienceMessage::Retire); // it has ended already
        }
    }

    /// The queue of the messages that rooms of this node commit. The first call creates it, with this size.
    pub fn committed_messages(&self, max_bytes: usize) -> Arc<CommittedQueue> {
        Arc::clone(self.context.committed.get_or_init(|| Arc::new(CommittedQueue::new(max_bytes))))
    }

    /// This node's copy of a backend's settings, which may be a minute old unless a change was distributed.
    ///
    /// # Errors
    /// When the store fails.
    pub async fn backend(&self, id: BackendId) -> Result<Option<Arc<Backend>>, StoreError> {
        self.context.backends.get(id).await
    }

    /// Whether work for this key is placed on this node, so that one node does it. While placement changes, it may be none or two.
    pub fn is_home(&self, key: u128) -> bool {
        let Some(peers) = self.context.remote.peers() else { return true };
        peers.home(key) == Some(peers.me())
    }

    /// This node; `None` outside a cluster.
    pub fn this_node(&self) -> Option<crate::peers::PeerId> {
        self.context.remote.peers().map(|peers| peers.me())
    }

    /// Has `observer` called for the deletions and the changes of members that the rooms of this node commit. Only the first call counts.
    pub fn observe_changes(&self, observer: crate::committed::ChangeObserver) {
        _ = self.context.change_observer.set(observer);
    }

    /// The other nodes that are alive; none outside a cluster.
    pub fn other_nodes(&self) -> Arc<[crate::peers::PeerId]> {
        self.context.remote.others()
    }

    /// Whether this server is not part of a cluster, so that nothing ever moves to it.
    pub fn is_alone(&self) -> bool {
        self.context.remote.peers().is_none()
    }

    /// The servers that the rooms are spread over.
    pub fn servers(&self) -> Servers {
        Servers(Arc::clone(&self.context.remote))
    }

    /// Which rooms change on this node from now on.
    pub fn changed_rooms(&self) -> Arc<ChangedRooms> {
        self.context.changed_rooms.start();
        Arc::clone(&self.context.changed_rooms)
    }

    /// The changed rooms of backends: those whose journals this node writes, and those that it could not report to another.
    pub fn changed_backend_rooms(&self) -> Arc<ChangedRooms> {
        self.context.changed_backend_rooms.start();
        Arc::clone(&self.context.changed_backend_rooms)
    }

    /// Signals new entries of a room while this node owns it.
    pub fn watch(&self, room: RoomId) -> watch::Receiver<()> {
        self.context.changed_rooms.watch(room)
    }

    /// The trace of a recent entry of a room that is [watched](Self::watch) on this node.
    pub fn trace_of(&self, room: RoomId, seq: Seq) -> TraceContext {
        self.context.changed_rooms.trace_of(room, seq)
    }

    /// This node may own other rooms now, whose changes it has not seen.
    pub(crate) fn all_may_have_changed(&self) {
        self.context.changed_rooms.add_all();
        self.context.remote.feeds.cluster_changed(false);
    }

    /// Counters of rooms and audiences.
    pub fn counters(&self) -> &RoomCounters {
        &self.context.audiences.counters
    }

    /// The scheduler of coalesced writes, which rooms and sockets share.
    pub fn scheduler(&self) -> &Arc<FlushScheduler> {
        &self.context.audiences.scheduler
    }

    /// What waits in mailboxes. Looks at every room with an actor: some 0.1 µs each.
    pub fn waiting(&self) -> MailboxDepth {
        let mut waiting = MailboxDepth::default();
        for (_, room) in self.context.rooms.all() {
            let messages = room.extra.waiting() as u64;
            waiting.messages += messages;
            waiting.longest = waiting.longest.max(messages);
        }
        for (_, audience) in self.context.audiences.map.all() {
            waiting.audience_bytes += audience.extra.waiting.load(Ordering::Relaxed) as u64;
        }
        waiting
    }

    /// How many rooms have an actor on this node.
    pub fn active(&self) -> usize {
        self.context.rooms.len()
    }

    /// Which rooms have an actor on this node, in the order of their ids, each with its epoch if it has an audience
    /// here.
    pub fn all_active(&self) -> Vec<(RoomId, Option<u64>)> {
        let mut rooms: Vec<RoomId> = self.context.rooms.all().into_iter().map(|(room, _)| room).collect();
        rooms.sort_unstable();
        rooms.into_iter().map(|room| (room, self.context.audiences.epoch(room))).collect()
    }

    /// Whether this room has an actor on this node.
    pub fn is_active(&self, room: RoomId) -> bool {
        self.context.rooms.get(room).is_some()
    }
}

fn room_restarts() -> Refusal {
    Refusal::new(ErrorCode::Unavailable, "the room is restarting").retry_after(50)
}

fn unreadable(error: ReadError) -> Refusal {
    match error {
        ReadError::NotFound => Refusal::new(ErrorCode::NotFound, "no such room"),
        ReadError::NotAMember => Refusal::new(ErrorCode::NotAMember, "only members may read this room"),
        ReadError::Banned => Refusal::new(ErrorCode::Banned, "you are banned from this room"),
        ReadError::Store(error) => Refusal::unavailable(&error),
    }
}

fn overloaded() -> Refusal {
    Refusal::new(ErrorCode::Overloaded, "too many requests are waiting in this room").retry_after(1_000)
}

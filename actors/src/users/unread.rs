//! Tells sessions how far rooms have come that they have not opened, at most once a second, and keeps the read marks
//! from which unread counts follow.
//!
//! One actor for each node knows which sessions belong to members of which room. So a message in a large room costs
//! one update here, not one for each member. [`state`] decides, this file acts.

pub(crate) mod state;

use std::{
    pin::Pin,
    sync::{Arc, OnceLock},
};

use dashmap::{DashMap, Entry};
use protocol::{
    CloseCode, RoomId, Seq, ServerFrame, SessionId, UserId,
    entry::Durability,
    server::{Head, Heads as HeadsFrame, ReadMark, ThreadHead},
};
use ractor::{Actor, ActorCell, ActorProcessingErr, ActorRef, SpawnErr};
use store::{
    Store, StoreError,
    log::LogCounts,
    members::{MemberState, UserRoom as UserRoomRecord},
};
use tokio::time::Instant;

use self::state::{
    ConnectAction, DeletionLookup, News, ReadOutcome, ReadingOutcome, Told, Uncounted, UnreadState, UserRoom,
    UserRooms,
};
use super::{
    authors::AuthorMarks,
    threads::{DeletedEntries, NewReplies},
};
use crate::{
    environment::Environment,
    head_update::{Deletions, HeadUpdate},
    messages::ReadPosition,
    peers::{self, Priority},
    remote::{
        RemoteNodes,
        wire::{PeerMessage, WireHead},
    },
    session::{FrameClass, Notice, Session},
};

/// Stands for all members of a room that was deleted. No user has this id: servers of version 0.1.0 ignore it.
pub(crate) const EVERYBODY: UserId = UserId::from_u128(0);
/// How often heads are sent.
const NOTIFY_EVERY: std::time::Duration = std::time::Duration::from_secs(1);
/// Parts of [`ChangedHeads`] with a lock of their own: rooms write to one, the actor reads all.
const HEADS_SHARDS: usize = 16;
/// Rooms in one message to another node: some 80 KB.
const MAX_HEADS: usize = 2_000;
/// How long the owner of an ephemeral room may take to answer. The user's other rooms wait for it.
const OWNER_TIMEOUT: std::time::Duration = std::time::Duration::from_secs(2);

/// Rooms of this node that have new entries, with what has changed. The actor empties it whenever it runs. Waking
/// the actor for every entry would cost more than all its other work.
type ChangedHeads = Arc<DashMap<RoomId, HeadUpdate>>;

/// Asks the owner of an ephemeral room for its newest entry: the store has none. `None` if there is no answer in time.
pub(crate) type OwnerLookup = Box<
    dyn Fn(UserId, UserRoomRecord) -> Pin<Box<dyn Future<Output = Option<ReadPosition>> + Send>>
        + Send
        + Sync,
>;

/// The handle to the actor. Cheap to clone.
#[derive(Clone)]
pub(crate) struct UnreadHandle {
    actor: ActorRef<UnreadMessage>,
    moved: ChangedHeads,
    ask_owner: Arc<OnceLock<OwnerLookup>>,
    pub(crate) authors: AuthorMarks,
    pub(crate) replies: NewReplies,
    pub(crate) deleted: DeletedEntries,
}

/// A message to the actor.
pub(crate) enum UnreadMessage {
    /// A session has connected.
    Connect(Session),
    /// The store's answer about the rooms of a user, to the request with this number.
    RoomsRead { user: UserId, number: u64, rooms: Result<UserRooms, StoreError> },
    /// This node may have missed something of any user, or of this one.
    Outdated(Option<UserId>),
    /// A session is gone.
    Disconnect { user: UserId, session: SessionId },
    /// A user has left, and the pause is over.
    Left(UserId),
    /// A session has opened a room, whose stream it gets from now on, or closed it.
    Open { user: UserId, session: SessionId, room: RoomId, open: bool },
    /// What has changed in a room on another node, and whether that node tells of deleted messages.
    RemoteHead { room: RoomId, update: HeadUpdate, tells_deletions: bool },
    /// The store's answer about the deleted messages of these rooms.
    DeletionsRead { lookups: Vec<DeletionLookup>, logs: Result<Vec<LogCounts>, StoreError> },
    /// The store has to count the messages of these users.
    Count(Vec<Uncounted>),
    /// The store's answer about them.
    Counted(Vec<(Uncounted, LogCounts)>),
    /// A user has read up to this entry.
    Read { user: UserId, room: RoomId, seq: Seq },
    /// Something is new in a thread, for these users.
    Thread { users: Vec<UserId>, thread: ThreadHead },
    /// A user's membership has changed.
    Member { user: UserId, room: RoomId, state: MemberState, head: Seq },
    /// Send the collected heads.
    Notify,
}

/// Never leaves this process.
impl ractor::Message for UnreadMessage {}

impl UnreadHandle {
    /// Starts the actor under `parent`.
    pub(crate) async fn start(
        environment: Environment,
        remote: Arc<RemoteNodes>,
        parent: ActorCell,
    ) -> Result<Self, SpawnErr> {
        let moved: ChangedHeads = Arc::new(DashMap::with_shard_amount(HEADS_SHARDS));
        let ask_owner = Arc::<OnceLock<OwnerLookup>>::default();
        let actor =
            UnreadActor { environment, remote, moved: Arc::clone(&moved), ask_owner: Arc::clone(&ask_owner) };
        let (actor, _) = UnreadActor::spawn_linked(None, actor, (), parent).await?;
        Ok(Self {
            actor,
            moved,
            ask_owner,
            authors: AuthorMarks::default(),
            replies: NewReplies::default(),
            deleted: DeletedEntries::default(),
        })
    }

    /// Sets how owners are asked. Rooms start after this actor, which they tell of new entries.
    pub(crate) fn ask_owners_by(&self, lookup: OwnerLookup) {
        let _ = self.ask_owner.set(lookup); // it is set once, at the start
    }

    fn tell(&self, message: UnreadMessage) {
        let _ = self.actor.cast(message); // fails only while the node stops
    }

    pub(crate) fn connect(&self, session: Session) {
        self.tell(UnreadMessage::Connect(session));
    }

    pub(crate) fn disconnect(&self, user: UserId, session: SessionId) {
        self.tell(UnreadMessage::Disconnect { user, session });
    }

    pub(crate) fn left(&self, user: UserId) {
        self.tell(UnreadMessage::Left(user));
    }

    pub(crate) fn open(&self, user: UserId, session: SessionId, room: RoomId, open: bool) {
        self.tell(UnreadMessage::Open { user, session, room, open });
    }

    pub(crate) fn head_changed(&self, room: RoomId, update: HeadUpdate) {
        match self.moved.entry(room) {
            Entry::Occupied(mut earlier) => earlier.get_mut().merge(update),
            Entry::Vacant(place) => _ = place.insert(update),
        }
    }

    /// What has changed in a room on another node, and whether that node tells of deleted messages.
    pub(crate) fn remote_head_changed(&self, room: RoomId, update: HeadUpdate, tells_deletions: bool) {
        self.tell(UnreadMessage::RemoteHead { room, update, tells_deletions });
    }

    /// This node may have missed something that happened on others: the store is read again.
    pub(crate) fn outdate(&self) {
        self.tell(UnreadMessage::Outdated(None));
    }

    /// The same for one user.
    pub(crate) fn outdate_user(&self, user: UserId) {
        self.tell(UnreadMessage::Outdated(Some(user)));
    }

    pub(crate) fn read(&self, user: UserId, room: RoomId, seq: Seq) {
        self.tell(UnreadMessage::Read { user, room, seq });
    }

    /// Something is new in a thread, for these users.
    pub(crate) fn thread(&self, users: Vec<UserId>, thread: ThreadHead) {
        self.tell(UnreadMessage::Thread { users, thread });
    }

    pub(crate) fn member(&self, user: UserId, room: RoomId, state: MemberState, head: Seq) {
        self.tell(UnreadMessage::Member { user, room, state, head });
    }
}

/// The actor.
struct UnreadActor {
    environment: Environment,
    remote: Arc<RemoteNodes>,
    moved: ChangedHeads,
    ask_owner: Arc<OnceLock<OwnerLookup>>,
}

impl UnreadActor {
    fn take_changed_heads(&self, state: &mut UnreadState) {
        let has_others = self.remote.peers().is_some();
        self.moved.retain(|room, update| {
            let update = std::mem::take(update);
            if has_others {
                state.for_others.entry(*room).or_default().merge(update.clone());
            }
            state.head_changed(*room, update);
            false
        });
    }

    /// Sends the heads of changed rooms to all nodes: some 30 bytes for each room, node and second. Subscriptions for
    /// every member of every room would take memory on all nodes.
    fn broadcast_heads(&self, moved: impl Iterator<Item = (RoomId, HeadUpdate)>) {
        let mut all = Vec::new();
        for (room, update) in moved {
            let head = WireHead::new(room, &update);
            if !update.deletions.is_empty() {
                // Required: no later head repeats them.
                let Deletions { messages, is_incomplete } = update.deletions;
                let message = PeerMessage::Deletions { head: head.clone(), messages, is_incomplete };
                self.remote.broadcast_to(|known| known >= peers::CHANGES, Priority::Required, &message);
            }
            all.push(head);
        }
        for heads in all.chunks(MAX_HEADS) {
            let best_effort = Priority::BestEffort;
            let knows = |known: u32| known >= peers::COUNTED_HEADS;
            let counted = PeerMessage::CountedHeads { heads: heads.to_vec() };
            self.remote.broadcast_to(knows, best_effort, &counted);
            let plain = || heads.iter().map(|head| (head.room, head.head)).collect();
            self.remote.broadcast_to(
                |known| !knows(known),
                best_effort,
                &PeerMessage::Heads { rooms: plain() },
            );
        }
    }

    /// Has the store count the unread messages of these users.
    fn count(&self, myself: &ActorRef<UnreadMessage>, users: Vec<Uncounted>) {
        if users.is_empty() {
            return;
        }
        let (store, myself) = (Arc::clone(&self.environment.store), myself.clone());
        tokio::spawn(async move {
            let marks: Vec<_> = users.iter().map(|who| (who.room, who.mark)).collect();
            let answer = match store.log_counts(&marks).await {
                Ok(counts) => UnreadMessage::Counted(users.into_iter().zip(counts).collect()),
                Err(error) => {
                    tracing::debug!(%error, "can't count unread messages: trying again");
                    tokio::time::sleep(NOTIFY_EVERY).await;
                    UnreadMessage::Count(users)
                }
            };
            let _ = myself.cast(answer); // fails only while the node stops
        });
    }

    /// Has the store say which messages of these rooms are deleted.
    fn read_deletions(&self, myself: &ActorRef<UnreadMessage>, lookups: Vec<DeletionLookup>) {
        if lookups.is_empty() {
            return;
        }
        let (store, myself) = (Arc::clone(&self.environment.store), myself.clone());
        tokio::spawn(async move {
            let marks: Vec<_> = lookups.iter().map(|lookup| (lookup.room, lookup.mark)).collect();
            let logs = store.log_counts(&marks).await;
            let _ = myself.cast(UnreadMessage::DeletionsRead { lookups, logs }); // fails only while the node stops
        });
    }

    fn send_news(&self, myself: &ActorRef<UnreadMessage>, (news, uncounted): News) {
        self.count(myself, uncounted);
        for (session, rooms) in news {
            let frame = ServerFrame::Heads(HeadsFrame { rooms, threads: Vec::new() });
            self.push(&session, &frame, FrameClass::Ephemeral);
        }
    }

    /// A user has read up to this entry.
    fn read(
        &self,
        myself: &ActorRef<UnreadMessage>,
        state: &mut UnreadState,
        (user, room, seq): (UserId, RoomId, Seq),
    ) {
        let Some(ReadOutcome { mark, frame, has_mentions }) = state.read(user, room, seq) else { return };
        match frame {
            Some(mark) => self.send_read_mark(state, user, mark),
            None => self.count(myself, vec![Uncounted { user, room, mark, is_new_mark: true }]),
        }
        if has_mentions {
            let store = Arc::clone(&self.environment.store);
            tokio::spawn(async move {
                if let Err(error) = store.delete_mentions(user, room, mark).await {
                    tracing::debug!(%error, "read mentions stay stored until the room is read again");
                }
            });
        }
    }

    fn send_read_mark(&self, state: &UnreadState, user: UserId, mark: ReadMark) {
        let frame = ServerFrame::ReadMark(mark);
        state.sessions_of(user).for_each(|session| self.push(session, &frame, FrameClass::Answer));
    }

    /// Reads a user's rooms from the store.
    fn read_rooms(&self, myself: &ActorRef<UnreadMessage>, user: UserId, number: u64) {
        let (store, myself) = (Arc::clone(&self.environment.store), myself.clone());
        let ask_owner = Arc::clone(&self.ask_owner);
        tokio::spawn(async move {
            let rooms = rooms_of(&*store, ask_owner.get(), user).await;
            let _ = myself.cast(UnreadMessage::RoomsRead { user, number, rooms }); // fails only while the node stops
        });
    }

    fn rooms_read(&self, myself: &ActorRef<UnreadMessage>, user: UserId, outcome: ReadingOutcome) {
        let ReadingOutcome { told, ended, next } = outcome;
        self.tell_sessions(told);
        ended.iter().for_each(|session| session.outbox.notify(Notice::End(CloseCode::Overloaded)));
        if let Some(number) = next {
            self.read_rooms(myself, user, number);
        }
    }

    fn tell_sessions(&self, told: Vec<(Session, Told)>) {
        for (session, told) in told {
            match told {
                Told::Frame(frame) => self.push(&session, &frame, FrameClass::Answer),
                Told::Closed(room, code) => session.outbox.notify(Notice::Removed { room, code }),
            }
        }
    }

    fn send_heads<'a>(&self, sessions: impl Iterator<Item = &'a Session>, rooms: Vec<Head>) {
        if !rooms.is_empty() {
            let frame = ServerFrame::Heads(HeadsFrame { rooms, threads: Vec::new() });
            sessions.for_each(|session| self.push(session, &frame, FrameClass::Answer));
        }
    }

    fn push(&self, session: &Session, frame: &ServerFrame, class: FrameClass) {
        let bytes = self.environment.encode.encode(frame, session.outbox.encoding());
        let _ = session.outbox.push(&[bytes], class); // if it is full, the next heads say more
    }
}

impl Actor for UnreadActor {
    type Msg = UnreadMessage;
    type State = UnreadState;
    type Arguments = ();

    async fn pre_start(
        &self,
        myself: ActorRef<UnreadMessage>,
        (): (),
    ) -> Result<UnreadState, ActorProcessingErr> {
        myself.send_interval(NOTIFY_EVERY, || UnreadMessage::Notify);
        Ok(UnreadState::new(self.remote.peers().is_none()))
    }

    async fn handle(
        &self,
        myself: ActorRef<UnreadMessage>,
        message: UnreadMessage,
        state: &mut UnreadState,
    ) -> Result<(), ActorProcessingErr> {
        self.take_changed_heads(state);
        match message {
            UnreadMessage::Connect(session) => match state.connect(session.clone()) {
                ConnectAction::SendHeads(rooms) => self.send_heads([&session].into_iter(), rooms),
                ConnectAction::Read(number) => self.read_rooms(&myself, session.user, number),
                ConnectAction::Wait => {}
            },
            UnreadMessage::RoomsRead { user, number, rooms: Ok(rooms) } => {
                self.rooms_read(&myself, user, state.rooms_read(user, number, rooms));
            }
            UnreadMessage::RoomsRead { user, number, rooms: Err(error) } => {
                tracing::warn!(%error, "can't read a user's rooms: new sessions are closed and will reconnect");
                self.rooms_read(&myself, user, state.reading_failed(user, number));
            }
            UnreadMessage::Outdated(None) => state.outdate(Instant::now()),
            UnreadMessage::Outdated(Some(user)) => state.outdate_user(user),
            UnreadMessage::Disconnect { user, session } => state.disconnect(user, session),
            UnreadMessage::Left(user) => state.left(user),
            UnreadMessage::Open { user, session, room, open } => state.open(user, session, room, open),
            UnreadMessage::RemoteHead { room, mut update, tells_deletions } => {
                let may_lack_some = !tells_deletions || state.is_outdated();
                update.deletions.is_incomplete |= may_lack_some && state.may_have_deletions(room, &update);
                state.head_changed(room, update);
            }
            UnreadMessage::DeletionsRead { lookups, logs: Ok(logs) } => {
                self.send_news(&myself, state.deletions_read(&lookups, &logs));
            }
            UnreadMessage::DeletionsRead { lookups, logs: Err(error) } => {
                tracing::debug!(%error, "can't read which messages are deleted: trying again");
                state.look_up_again(&lookups);
            }
            UnreadMessage::Count(users) => self.count(&myself, state.still_uncounted(users)),
            UnreadMessage::Counted(users) => {
                for (who, log) in users {
                    let Some(head) = state.counted(who, &log) else { continue };
                    if !who.is_new_mark {
                        self.send_heads(state.sessions_outside(who.user, who.room), vec![head]);
                    } else if let Some(mark) = state.read_mark(who.user, who.room) {
                        self.send_read_mark(state, who.user, mark);
                    }
                }
            }
            UnreadMessage::Member { user, room, state: place, head } => {
                self.tell_sessions(match user {
                    EVERYBODY => state.room_deleted(room),
                    user => state.member(user, room, place, head),
                });
            }
            UnreadMessage::Thread { users, thread } => {
                for user in users {
                    // Clients of version 0.1.0 expect a room in each frame.
                    let Some(head) = state.head_in(user, thread.room) else { continue };
                    let frame = ServerFrame::Heads(HeadsFrame { rooms: vec![head], threads: vec![thread] });
                    let sessions = state.sessions_of(user);
                    sessions.for_each(|session| self.push(session, &frame, FrameClass::Ephemeral));
                }
            }
            UnreadMessage::Read { user, room, seq } => self.read(&myself, state, (user, room, seq)),
            UnreadMessage::Notify => {
                self.broadcast_heads(state.for_others.drain());
                self.read_deletions(&myself, state.take_deletion_lookups());
                self.send_news(&myself, state.take_news());
                for (user, number) in state.read_again(Instant::now()) {
                    self.read_rooms(&myself, user, number);
                }
            }
        }
        Ok(())
    }
}

async fn rooms_of(
    store: &dyn Store,
    ask_owner: Option<&OwnerLookup>,
    user: UserId,
) -> Result<UserRooms, StoreError> {
    let listing = store::paging::joined_rooms(store, user, |_| true).await?;
    let are_all = listing.next.is_none();
    let joined = listing.items.into_iter();
    let (ephemeral, durable): (Vec<_>, Vec<_>) =
        joined.partition(|item| item.room.durability == Durability::Ephemeral);
    let (rooms, joined): (Vec<RoomId>, Vec<Seq>) =
        durable.iter().map(|item| (item.room.room, item.unread_after())).unzip();
    let mut views = Vec::with_capacity(rooms.len() + ephemeral.len());
    let mut mentions = Vec::new();
    if !rooms.is_empty() {
        let marks = store.read_marks(user, &rooms).await?;
        let marks = marks.into_iter().zip(joined).map(|(mark, joined)| mark.max(joined));
        let marks: Vec<_> = rooms.iter().copied().zip(marks).collect();
        let logs = store::marks::count_unread(store, user, &marks).await?;
        let found = marks.into_iter().zip(logs);
        views.extend(found.map(|((room, _), (mark, log))| UserRoom { room, mark, log, is_ephemeral: false }));
        mentions = store::marks::mentions_in_rooms(store, user, &rooms).await?;
    }
    views.extend(ephemeral_rooms(ask_owner, user, ephemeral).await);
    Ok(UserRooms { rooms: views, are_all, mentions })
}

/// Asks all owners at the same time. A room whose owner does not answer is new to the user until something happens in it.
async fn ephemeral_rooms(
    ask_owner: Option<&OwnerLookup>,
    user: UserId,
    rooms: Vec<UserRoomRecord>,
) -> Vec<UserRoom> {
    let ask = |item: UserRoomRecord| {
        let room = item.room.room;
        (room, ask_owner.map(|ask| tokio::spawn(tokio::time::timeout(OWNER_TIMEOUT, ask(user, item)))))
    };
    let asked: Vec<_> = rooms.into_iter().map(ask).collect();
    let mut views = Vec::with_capacity(asked.len());
    for (room, answer) in asked {
        let found = match answer {
            Some(answer) => answer.await.ok().and_then(Result::ok).flatten(),
            None => None,
        };
        let ReadPosition { head, read, .. } = found.unwrap_or_default();
        views.push(UserRoom {
            room,
            mark: read,
            log: LogCounts { head, ..LogCounts::default() },
            is_ephemeral: true,
        });
    }
    views
}

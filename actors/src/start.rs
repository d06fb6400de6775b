//! Starts all actors of a node under their supervisors, and stops them.

use std::{
    sync::{Arc, Mutex, OnceLock, Weak},
    time::Duration,
};

use dashmap::DashMap;
use futures_util::future::BoxFuture;
use protocol::{RoomId, UserId};
use ractor::{Actor, ActorCell, ActorRef, SpawnErr};
use tokio::{sync::Semaphore, time::Instant};

use crate::{
    audience::Audiences,
    backend_cache::BackendCache,
    children::{Children, Supervisor, SupervisorMessage},
    environment::Environment,
    flush_scheduler::FlushScheduler,
    inbound::Inbound,
    local_sessions::LocalSessions,
    messages::{LatestEntries, LatestRequest, ReadPosition},
    remote::{RemoteNodes, rpc::PendingCalls, servers::Servers},
    room::{MAX_HANDOVERS, RoomContext},
    rooms::Rooms,
    streamed::UnfinishedCounts,
    ticks::PeriodicTask,
    users::{
        Users,
        actor::map::UserMap,
        authors::AuthorMarks,
        last_seen::LastSeenWriter,
        pending_marks::PendingMarks,
        presence::{PresenceActor, PresenceHandle},
        read_receipts::ReadReceipts,
        threads::ThreadChanges,
        unread::{RoomLookups, UnreadHandle},
    },
};

/// How often idle rooms are looked for: a quarter of their idle time, within these limits, in milliseconds.
const SWEEP: std::ops::RangeInclusive<u64> = 50..=15_000;

/// All actors of a node. Ends with [`Self::stop`].
pub struct Actors {
    /// The handle to all rooms.
    pub rooms: Rooms,
    /// The handle to all connected users.
    pub users: Users,
    /// Takes the messages of other nodes.
    pub inbound: Inbound,
    root: ActorRef<SupervisorMessage>,
    sweeper: tokio::task::JoinHandle<()>,
    marking: tokio::task::JoinHandle<()>,
    storing: tokio::task::JoinHandle<()>,
    telling: tokio::task::JoinHandle<()>,
    announcing: tokio::task::JoinHandle<()>,
    ticking: Option<PeriodicTask>,
}

impl Actors {
    /// Starts the supervisors. Rooms and users start on first use.
    ///
    /// # Errors
    /// When the actor system fails to start an actor.
    pub async fn start(environment: Environment) -> Result<Self, SpawnErr> {
        #[expect(clippy::disallowed_methods, reason = "the root is the one actor without a supervisor")]
        let (root, _) = Supervisor::spawn(None, Supervisor::of("supervisor"), ()).await?;
        let parent = root.get_cell();
        let settings = &environment.settings;
        let sockets = LocalSessions::new(
            settings.user_sends_per_s,
            settings.user_sends_burst,
            environment.peers.is_none(),
        );
        let remote = RemoteNodes::new(environment.peers.clone(), sockets);
        let unread = UnreadHandle::start(environment.clone(), Arc::clone(&remote), parent.clone()).await?;
        let (presence, _) = PresenceActor::spawn_linked(
            None,
            PresenceActor { environment: environment.clone() },
            (),
            parent.clone(),
        )
        .await?;
        let presence = PresenceHandle(presence);
        let audiences = start_audiences(&environment, &parent, &remote).await?;
        let rooms = start_rooms(&environment, &parent, audiences, (unread.clone(), presence.clone())).await?;
        // Weak, because rooms hold the handle: otherwise neither would ever be dropped, nor the store.
        unread.ask_rooms_by(Box::new(Arc::downgrade(&rooms.context)));
        let receipts = Arc::new(ReadReceipts::new(Arc::clone(&rooms.context.backends)));
        let users = start_users(environment, &parent, remote, presence, unread, receipts).await?;
        let sweeper = tokio::spawn(sweep(rooms.clone()));
        let RoomContext { author_marks, pending_marks, .. } = &*rooms.context;
        let marking = tokio::spawn(author_marks.clone().run(users.clone()));
        let storing = tokio::spawn(pending_marks.clone().run(users.clone(), author_marks.clone()));
        let telling = tokio::spawn(rooms.context.threads.clone().run(users.clone()));
        let announcing = tokio::spawn(users.clone().announce_receipts());
        let inbound = Inbound { rooms: rooms.clone(), users: users.clone() };
        let ticking = inbound.start();
        Ok(Self { rooms, users, inbound, root, sweeper, marking, storing, telling, announcing, ticking })
    }

    /// Stops everything. What is not durable by then was not acknowledged.
    pub async fn stop(self, deadline: Duration) {
        self.sweeper.abort();
        drop(self.ticking);
        self.storing.abort();
        let RoomContext { author_marks, pending_marks, .. } = &*self.rooms.context;
        let has_stored_marks = pending_marks.finish(&self.users, author_marks, deadline).await;
        // Rooms that were not handed over may commit more than is announced.
        let is_handed_over = self.users.remote.peers().is_some() && self.rooms.active() == 0;
        let has_told_heads = is_handed_over && self.users.unread.flush(deadline).await;
        let children = self.root.get_cell();
        children.drain_children_and_wait(Some(deadline)).await;
        self.marking.abort();
        self.telling.abort();
        self.announcing.abort();
        let has_told_authors = author_marks.finish(&self.users, deadline).await;
        if has_stored_marks && has_told_heads && has_told_authors {
            self.users.unread.announce_end();
        }
        self.root.stop(None);
    }
}

#[cfg(test)]
impl Actors {
    /// Ends everything at once, as a crash does.
    pub(crate) fn kill(self) {
        self.sweeper.abort();
        self.marking.abort();
        self.storing.abort();
        self.telling.abort();
        self.announcing.abort();
        drop(self.ticking);
        self.root.get_cell().kill();
    }
}

impl RoomLookups for Weak<RoomContext> {
    fn ephemeral_position(&self, user: UserId, room: RoomId) -> BoxFuture<'static, Option<ReadPosition>> {
        let rooms = self.upgrade().map(|context| Rooms { context });
        Box::pin(async move { rooms?.ephemeral_position(user, room).await.ok() })
    }

    fn latest(&self, request: LatestRequest) -> BoxFuture<'static, Option<LatestEntries>> {
        let rooms = self.upgrade().map(|context| Rooms { context });
        Box::pin(async move { rooms?.latest(request).await })
    }
}

async fn start_audiences(
    environment: &Environment,
    parent: &ActorCell,
    remote: &Arc<RemoteNodes>,
) -> Result<Audiences, SpawnErr> {
    let map = Children::new();
    let supervisor = map.supervisor("audience", |_, _| {});
    let (supervisor, _) = Supervisor::spawn_linked(None, supervisor, (), parent.clone()).await?;
    let (environment, remote, counters) = (environment.clone(), Arc::clone(remote), Arc::default());
    let scheduler = Arc::new(FlushScheduler::new(environment.settings.pacing));
    Ok(Audiences { map, supervisor: supervisor.get_cell(), environment, remote, counters, scheduler })
}

async fn start_rooms(
    environment: &Environment,
    parent: &ActorCell,
    audiences: Audiences,
    (unread, presence): (UnreadHandle, PresenceHandle),
) -> Result<Rooms, SpawnErr> {
    let map = Children::new();
    let (told, counted) = (audiences.clone(), unread.clone());
    // Messages in the mailbox of a failed room are lost: whoever waits for an answer asks again.
    let supervisor = map.supervisor("room", move |room, failed| {
        if failed {
            counted.summaries().forget(room);
            told.room_failed(room);
        }
    });
    let (supervisor, _) = Supervisor::spawn_linked(None, supervisor, (), parent.clone()).await?;
    let (remote, claims) =
        (Arc::clone(&audiences.remote), Semaphore::new(environment.settings.claims.max(1)));
    let backends = Arc::new(BackendCache::new(Arc::clone(&environment.store), Servers(Arc::clone(&remote))));
    let context = RoomContext {
        environment: environment.clone(),
        remote,
        claims,
        audiences,
        unread,
        latest_calls: PendingCalls::default(),
        author_marks: AuthorMarks::default(),
        pending_marks: PendingMarks::default(),
        threads: ThreadChanges::default(),
        unfinished: UnfinishedCounts::default(),
        presence,
        rooms: map,
        supervisor: supervisor.get_cell(),
        since: Instant::now(),
        committed: OnceLock::new(),
        change_observer: OnceLock::new(),
        backends,
        hook_caller: OnceLock::new(),
        changed_rooms: Arc::default(),
        changed_backend_rooms: Arc::default(),
        handovers: Arc::new(Semaphore::new(MAX_HANDOVERS)),
        reopen: Rooms::reopen,
    };
    Ok(Rooms { context: Arc::new(context) })
}

async fn start_users(
    environment: Environment,
    parent: &ActorCell,
    remote: Arc<RemoteNodes>,
    presence: PresenceHandle,
    unread: UnreadHandle,
    receipts: Arc<ReadReceipts>,
) -> Result<Users, SpawnErr> {
    let (supervisor, _) = Supervisor::spawn_linked(None, Supervisor::of("user"), (), parent.clone()).await?;
    let map = Arc::new(UserMap {
        slots: DashMap::new(),
        supervisor: supervisor.get_cell(),
        environment: environment.clone(),
        remote: Arc::clone(&remote),
        presence: presence.clone(),
        unread: unread.clone(),
        last_seen: LastSeenWriter::new(Arc::clone(&environment.store)),
        leaving: Mutex::default(),
    });
    let (sign_in_checks, closed, socket_reports) = (Arc::default(), Arc::default(), Arc::default());
    Ok(Users {
        map,
        environment,
        remote,
        presence,
        unread,
        sign_in_checks,
        closed,
        socket_reports,
        author_profiles: Arc::default(),
        receipts,
    })
}

async fn sweep(rooms: Rooms) {
    let pause = (rooms.context.environment.settings.room_idle_ms / 4).clamp(*SWEEP.start(), *SWEEP.end());
    loop {
        tokio::time::sleep(Duration::from_millis(pause)).await;
        rooms.sweep();
    }
}

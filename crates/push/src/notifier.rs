//! Decides who is notified of a message, and sends that.
//!
//! In reading order: [`Notifier`]; [`intake`]: reads what rooms have committed; [`candidates`]: whom a message concerns; [`broadcasts`]:
//! works through the members for `@room`; [`store::rules::notifications::notify`]: who wants to know; [`delivery`]: what is sent;
//! [`targets`]: to which browsers and apps; [`retries`]: outlasts the outage of a push service; [`unsent`]: keeps the work of a server that stops;
//! [`unfinished`]: says what a crash would lose.
//!
//! A message concerns the other person of a direct room, the people whom it mentions, and those who want to know of all messages of
//! the room. An agent who is assigned is notified of the newest waiting message. Each of them gets a task that first waits for some seconds, because they may be reading it just then. Further messages
//! of the same room during this time share its notification.

mod broadcasts;
mod candidates;
mod delivery;
mod intake;
mod retries;
mod targets;
mod turns;
mod unfinished;
mod unsent;

use std::{
    collections::HashMap,
    fmt::Display,
    sync::{Arc, Mutex, MutexGuard, PoisonError},
    time::Duration,
};

use actors::{Actors, Clock, Rooms, Users, committed::CommittedQueue, session::Refusal};
use protocol::{ErrorCode, RoomId, UserId};
use store::{Store, StoreError, rules::people::strangers::StrangerLimits};
use tokio::{
    sync::{OwnedSemaphorePermit, Semaphore},
    time::{Instant, sleep, sleep_until},
};
use tokio_util::{sync::CancellationToken, task::TaskTracker};

use self::{
    broadcasts::Broadcasts, candidates::Candidate, intake::Intake, retries::Retries, unfinished::Unfinished,
};
use crate::{
    counters::{PushCounters, PushOutcome},
    fcm::Fcm,
    web_push::{MAX_WAIT, WebPush},
};

/// Users are sorted into so many places. Those of one place share [`NotifierSettings::per_user`].
const PLACES: u128 = 1_024;
/// Lookups in the database that run at the same time.
const CONCURRENT_LOOKUPS: usize = 16;
/// The pause between two attempts of a lookup grows to this multiple of [`NotifierSettings::retry`].
const MAX_RETRY_FACTOR: u32 = 6;

/// How long notifications wait, and how many.
#[derive(Debug, Clone, Copy)]
pub struct NotifierSettings {
    /// Before a notification is sent to somebody who is not connected. Default 3 s.
    pub delay: Duration,
    /// Before it is dropped, if the receiver is connected. Longer than others see somebody as online who has just left. Default
    /// 10 s.
    pub connected_delay: Duration,
    /// Before the second attempt when a push service or the database is not available. Default 10 s, the least that FCM asks for.
    pub retry: Duration,
    /// Attempts at a push service that is not available, at least two. Default 12, which takes about 45 minutes.
    pub attempts: u32,
    /// Notifications that are being sent to one user, so that a slow browser's can't take the place of all others. Further ones are
    /// given up. Default 100.
    pub per_user: usize,
    /// Personal notifications that wait or are being sent, including those for connected users. Each takes less than 1 KiB while it
    /// waits. Further messages stay in the queue. Default 50,000.
    pub under_way: usize,
    /// Size of the queue of committed messages. Further messages are read from the log. Default 8 MiB.
    pub queue_bytes: usize,
}

impl Default for NotifierSettings {
    fn default() -> Self {
        Self {
            delay: Duration::from_secs(3),
            connected_delay: Duration::from_secs(10),
            retry: Duration::from_secs(10),
            attempts: 12,
            per_user: 100,
            under_way: 50_000,
            queue_bytes: 8 << 20,
        }
    }
}

/// Why a lookup has failed.
#[derive(Debug, thiserror::Error)]
enum LookupError {
    #[error(transparent)]
    Store(#[from] StoreError),
    #[error(transparent)]
    Room(#[from] Refusal),
}

impl LookupError {
    const fn is_transient(&self) -> bool {
        match self {
            Self::Store(error) => !matches!(error, StoreError::Corrupt(_) | StoreError::Invalid(_)),
            Self::Room(refusal) => matches!(refusal.code, ErrorCode::Unavailable | ErrorCode::Overloaded),
        }
    }
}

/// Notifies users of messages.
pub struct Notifier {
    store: Arc<dyn Store>,
    stranger_limits: StrangerLimits,
    rooms: Rooms,
    users: Users,
    clock: Arc<dyn Clock>,
    push: Arc<WebPush>,
    fcm: Option<Arc<Fcm>>,
    counters: Arc<PushCounters>,
    settings: NotifierSettings,
    queue: Arc<CommittedQueue>,
    broadcasts: Broadcasts,
    retries: Retries,
    unfinished: Arc<Unfinished>,
    /// What people will be notified of, unless they read it.
    waiting: Mutex<HashMap<(UserId, RoomId), Candidate>>,
    under_way: Arc<Semaphore>,
    per_user: Vec<Semaphore>,
    lookups: Semaphore,
    /// One task for each notification.
    tasks: TaskTracker,
    stop: CancellationToken,
}

impl Notifier {
    /// Creates the notifier for all messages that the rooms of this node commit from now on, until `stop`. A node has one.
    pub fn new(
        store: Arc<dyn Store>,
        actors: &Actors,
        clock: Arc<dyn Clock>,
        push: Arc<WebPush>,
        fcm: Option<Arc<Fcm>>,
        settings: NotifierSettings,
        stop: CancellationToken,
    ) -> Arc<Self> {
        Arc::new(Self {
            stranger_limits: StrangerLimits::new(Arc::clone(&store)),
            store,
            rooms: actors.rooms.clone(),
            users: actors.users.clone(),
            clock,
            push,
            fcm,
            counters: Arc::default(),
            settings,
            queue: actors.rooms.committed_messages(settings.queue_bytes),
            broadcasts: Broadcasts::default(),
            retries: Retries::default(),
            unfinished: Arc::default(),
            waiting: Mutex::default(),
            under_way: Arc::new(Semaphore::new(settings.under_way)),
            per_user: (0..PLACES).map(|_| Semaphore::new(settings.per_user)).collect(),
            lookups: Semaphore::new(CONCURRENT_LOOKUPS),
            tasks: TaskTracker::new(),
            stop,
        })
    }

    /// Counters for metrics.
    pub fn counters(&self) -> &Arc<PushCounters> {
        &self.counters
    }

    /// Notifications that wait, are being prepared or sent.
    pub fn under_way(&self) -> usize {
        self.tasks.len()
    }

    /// Notifies users until it is stopped. Then it stores its unfinished work for the next server.
    pub async fn run(self: Arc<Self>) {
        let mut intake = Intake::default();
        let work = async { tokio::join!(intake.run(&self), self.broadcast_forever(), self.resume_forever()) };
        self.stop.run_until_cancelled(Box::pin(work)).await;
        self.tasks.close();
        self.tasks.wait().await;
        self.store_unsent(intake).await;
    }

    /// Waits until another personal notification may be under way.
    async fn free_place(&self) -> OwnedSemaphorePermit {
        Arc::clone(&self.under_way).acquire_owned().await.expect("the semaphore is never closed")
    }

    /// Lets a candidate wait, together with earlier ones of the same room. The delays count from `since`.
    fn add(self: &Arc<Self>, new: Candidate, since: Instant, place: OwnedSemaphorePermit) {
        let (key, oldest) = ((new.user, new.room), new.oldest());
        if self.put_waiting(new) {
            let (notifier, unfinished) = (Arc::clone(self), self.unfinished.hold(oldest));
            self.tasks.spawn(async move {
                notifier.notify(key, since).await;
                drop((place, unfinished));
            });
        }
    }

    /// Returns whether the candidate is the first of its user and room.
    fn put_waiting(&self, new: Candidate) -> bool {
        let mut waiting = self.waiting();
        let key = (new.user, new.room);
        let Some(earlier) = waiting.get_mut(&key) else { return waiting.insert(key, new).is_none() };
        earlier.merge(new);
        false
    }

    /// If the notifier stops first, the candidate stays among the waiting ones.
    async fn notify(self: &Arc<Self>, key: (UserId, RoomId), since: Instant) {
        let Some(is_attentive) = self.stop.run_until_cancelled(self.stays_attentive(key.0, since)).await
        else {
            return;
        };
        let Some(candidate) = self.waiting().remove(&key).filter(|_| !is_attentive) else { return };
        // Boxed, so that those that wait take little memory.
        if self.stop.run_until_cancelled(Box::pin(self.send(&candidate))).await.is_none() {
            self.put_waiting(candidate);
        }
    }

    /// Waits for the delay, and returns whether the user is using a client then.
    async fn stays_attentive(&self, user: UserId, since: Instant) -> bool {
        sleep_until(since + self.settings.delay).await;
        if !self.users.is_attentive(user).await {
            return false;
        }
        // They may have left just now.
        sleep_until(since + self.settings.connected_delay).await;
        self.users.is_attentive(user).await
    }

    /// Runs one of the few lookups that may run at the same time, and repeats it during an outage. `None` if it is given up.
    async fn look_up<T, F>(&self, lookup: impl Fn() -> F) -> Option<T>
    where
        F: Future<Output = Result<T, LookupError>>,
    {
        let (deadline, mut factor) = (Instant::now() + MAX_WAIT, 1);
        loop {
            let permit = self.lookups.acquire().await;
            let found = lookup().await;
            drop(permit);
            match found {
                Ok(found) => return Some(found),
                Err(error) if error.is_transient() && Instant::now() < deadline => {
                    tracing::warn!(%error, "can't prepare a notification: trying again");
                }
                Err(error) => {
                    self.give_up(1, error);
                    return None;
                }
            }
            sleep(self.settings.retry * factor).await;
            factor = MAX_RETRY_FACTOR.min(2 * factor);
        }
    }

    /// Records notifications that will never be sent. The messages of a room count as one while their recipients are unknown.
    fn give_up(&self, count: usize, reason: impl Display) {
        tracing::warn!(count, %reason, "notifications are given up");
        self.counters.of(PushOutcome::Dropped).add(count as u64);
        self.counters.last_drop.note();
    }

    fn waiting(&self) -> MutexGuard<'_, HashMap<(UserId, RoomId), Candidate>> {
        self.waiting.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

//! Decides who is notified of a message, and sends that.
//!
//! In reading order: [`Notifier`], [`candidates`]: whom a message concerns; [`store::rules::notifications::notify`]: who wants to know; [`delivery`]: what
//! is sent, and to which browsers.
//!
//! A message concerns the other person of a direct room, the people whom it mentions, and those who want to know of all messages of
//! the room. Each of them gets a task that first waits for some seconds, because they may be reading it just then. Further messages
//! of the same room during this time share its notification.

pub(crate) mod candidates;
mod delivery;

use std::{
    collections::{HashMap, hash_map::Entry},
    sync::{Arc, Mutex, MutexGuard, PoisonError},
    time::Duration,
};

use actors::{Clock, Rooms, Users};
use futures_util::{StreamExt, stream};
use protocol::{RoomId, UserId};
use store::{Store, rules::people::strangers::StrangerLimits};
use tokio::{
    sync::Semaphore,
    task::JoinSet,
    time::{Instant, sleep, sleep_until},
};
use tokio_util::sync::CancellationToken;

use self::candidates::{Candidate, Watchers};
use crate::{
    counters::{PushCounters, PushOutcome},
    web_push::WebPush,
};

/// Groups of committed messages that wait for the notifier, and bytes in them. Beyond it, nobody is notified of further ones.
const QUEUE: usize = 16_384;
const QUEUE_BYTES: usize = 16 << 20;
/// How long groups collect in that queue after others were taken. Otherwise each message would wake the notifier, and with it
/// another thread.
const COLLECT: Duration = Duration::from_millis(50);
/// Notifications that wait, are being prepared or sent. Those for users who are connected wait, too. Each takes less than 1 KiB while
/// it waits. Beyond it, further ones are dropped.
const MAX_UNDER_WAY: usize = 50_000;
/// Users are sorted into so many places. Those of one place share [`NotifierSettings::per_user`].
const PLACES: u128 = 1_024;
/// Groups of messages, and notifications, that are looked up in the database at the same time.
const CONCURRENT_LOOKUPS: usize = 16;

/// How long notifications wait, and how many.
#[derive(Debug, Clone, Copy)]
pub struct NotifierSettings {
    /// Before a notification is sent to somebody who is not connected. Default 3 s.
    pub delay: Duration,
    /// Before it is dropped, if the receiver is connected. Longer than others see somebody as online who has just left. Default
    /// 10 s.
    pub connected_delay: Duration,
    /// Before each further attempt when a push service is not available. Default 5 s.
    pub retry: Duration,
    /// Rooms of which one user can have notifications under way, so that nobody takes the place of all others. Further ones are
    /// dropped. Default 100.
    pub per_user: usize,
}

impl Default for NotifierSettings {
    fn default() -> Self {
        Self {
            delay: Duration::from_secs(3),
            connected_delay: Duration::from_secs(10),
            retry: Duration::from_secs(5),
            per_user: 100,
        }
    }
}

/// Notifies users of messages.
pub struct Notifier {
    store: Arc<dyn Store>,
    stranger_limits: StrangerLimits,
    users: Users,
    clock: Arc<dyn Clock>,
    push: Arc<WebPush>,
    counters: Arc<PushCounters>,
    settings: NotifierSettings,
    /// What people will be notified of, unless they read it.
    waiting: Mutex<HashMap<(UserId, RoomId), Candidate>>,
    under_way: Arc<Semaphore>,
    per_user: Vec<Arc<Semaphore>>,
    lookups: Semaphore,
}

impl Notifier {
    /// Creates the notifier.
    pub fn new(
        store: Arc<dyn Store>,
        users: Users,
        clock: Arc<dyn Clock>,
        push: Arc<WebPush>,
        settings: NotifierSettings,
    ) -> Arc<Self> {
        Arc::new(Self {
            stranger_limits: StrangerLimits::new(Arc::clone(&store)),
            store,
            users,
            clock,
            push,
            counters: Arc::default(),
            settings,
            waiting: Mutex::default(),
            under_way: Arc::new(Semaphore::new(MAX_UNDER_WAY)),
            per_user: (0..PLACES).map(|_| Arc::new(Semaphore::new(settings.per_user))).collect(),
            lookups: Semaphore::new(CONCURRENT_LOOKUPS),
        })
    }

    /// Counters for metrics.
    pub fn counters(&self) -> &Arc<PushCounters> {
        &self.counters
    }

    /// Notifications that wait, are being prepared or sent.
    pub fn under_way(&self) -> usize {
        MAX_UNDER_WAY - self.under_way.available_permits()
    }

    /// Notifies users of all messages that the rooms of this node commit, until `stop`. Notifications that wait then are lost.
    pub async fn run(self: Arc<Self>, rooms: Rooms, stop: CancellationToken) {
        stop.run_until_cancelled(self.notify_of_all(rooms)).await;
    }

    async fn notify_of_all(self: &Arc<Self>, rooms: Rooms) {
        let mut queue = rooms.committed_messages(QUEUE, QUEUE_BYTES);
        let watchers = Watchers::default();
        let (mut groups, mut tasks) = (Vec::new(), JoinSet::new());
        while queue.recv_many(&mut groups, QUEUE).await > 0 {
            let next = Instant::now() + COLLECT;
            while tasks.try_join_next().is_some() {} // only those that still run are kept
            let mut lookups = stream::iter(std::mem::take(&mut groups))
                .map(|committed| self.candidates(committed, &watchers))
                .buffered(CONCURRENT_LOOKUPS); // keeps the order: the newest message counts
            while let Some(candidates) = lookups.next().await {
                match candidates {
                    Ok(candidates) => {
                        candidates.for_each(|candidate| self.add(candidate, &rooms, &mut tasks))
                    }
                    Err(error) => tracing::warn!(%error, "can't look up whom to notify of a message"),
                }
            }
            sleep_until(next).await;
        }
    }

    /// Lets a candidate wait, together with earlier ones of the same room.
    fn add(self: &Arc<Self>, new: Candidate, rooms: &Rooms, tasks: &mut JoinSet<()>) {
        let key = (new.user, new.room);
        match self.waiting().entry(key) {
            Entry::Occupied(mut waiting) => return waiting.get_mut().merge(new),
            Entry::Vacant(place) => place.insert(new),
        };
        let of_user = &self.per_user[(key.0.as_u128() % PLACES) as usize];
        let permits = [of_user, &self.under_way].map(|permits| Arc::clone(permits).try_acquire_owned().ok());
        let [Some(of_user), Some(of_all)] = permits else {
            self.waiting().remove(&key);
            return self.counters.of(PushOutcome::Dropped).add(1);
        };
        let (notifier, rooms) = (Arc::clone(self), rooms.clone());
        tasks.spawn(async move {
            let _permits = (of_user, of_all);
            notifier.notify(key, &rooms).await;
        });
    }

    async fn notify(&self, key: (UserId, RoomId), rooms: &Rooms) {
        let connected_delay = Instant::now() + self.settings.connected_delay;
        sleep(self.settings.delay).await;
        if self.users.is_attentive(key.0).await {
            // They may have left just now.
            sleep_until(connected_delay).await;
        }
        let Some(candidate) = self.waiting().remove(&key) else { return };
        if self.users.is_attentive(key.0).await {
            return;
        }
        // Boxed, so that those that wait take little memory.
        Box::pin(self.send(&candidate, rooms)).await;
    }

    fn waiting(&self) -> MutexGuard<'_, HashMap<(UserId, RoomId), Candidate>> {
        self.waiting.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

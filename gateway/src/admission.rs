//! Admits work at the pace of the database. New sessions and `GET` requests each cost some reads, and after a restart thousands come at
//! once. If all of them ran, every read would time out in the database's own queue. So only a few run, and the others wait in order.

use std::{
    collections::{BTreeMap, HashMap, hash_map::Entry},
    sync::{Arc, Mutex, MutexGuard, PoisonError, Weak},
    time::Duration,
};

use protocol::UserId;
use store::rules::programs::backends::is_system_user;
use tokio::{
    sync::{OwnedSemaphorePermit, Semaphore},
    time::{Instant, sleep_until, timeout},
};

use crate::{Counters, SocketSettings, counters::QueueCounters};

/// Maximum length of a queue; further work is refused at once. So many waiting sessions use about 60 MB.
const MAX_WAITING: u64 = 10_000;
/// Places of one user, running or waiting; further ones are refused at once. An address has no limit here, because its connections
/// have one, by default the same.
const USER_PLACES: usize = 512;
/// Sessions of one user that may start at once.
const USER_STARTING: usize = 4;
/// Requests of one user that may run at once: about those of a page load.
const USER_READING: usize = 8;
/// The same for a backend, which speaks for many users: half of all.
const BACKEND_READING: usize = 32;
const SESSION_LEASE: Duration = Duration::from_secs(15);
const READ_LEASE: Duration = Duration::from_secs(5);
/// The shortest pause of a refused client.
const MIN_PAUSE: Duration = Duration::from_secs(1);
/// Pauses are spread over so much for each place that waits. The upper limit keeps those of a few clients short while nothing starts.
const MIN_PAUSE_PER_WAITING: Duration = Duration::from_millis(2);
const MAX_PAUSE_PER_WAITING: Duration = Duration::from_millis(100);
/// Pauses are spread over at most this time.
const MAX_SPREAD: Duration = Duration::from_mins(1);

/// Work of one kind that is running, or waits for it.
pub struct AdmissionQueue {
    permits: Arc<Semaphore>,
    /// Places of one user that may run or be in the queue of all users. The user's further ones wait for these.
    per_user: usize,
    max_wait: Duration,
    /// Work that runs for longer no longer counts, so that stuck work can't keep everybody out.
    lease: Duration,
    counters: Arc<QueueCounters>,
    inner: Mutex<QueueInner>,
}

#[derive(Default)]
struct QueueInner {
    users: HashMap<UserId, UserQueue>,
    /// By the number of the [`Place`], so the oldest is first.
    running: BTreeMap<u64, Lease>,
    started: u64,
    /// When work last found nothing waiting, and `started` at that time.
    last_empty: Option<(Instant, u64)>,
    /// Whether a task waits for the end of the oldest lease.
    has_timer: bool,
}

impl QueueInner {
    /// The mean time between two starts since the queue was last empty.
    fn pace(&self) -> Duration {
        let Some((at, started)) = self.last_empty else { return Duration::ZERO };
        at.elapsed().div_f64((self.started - started + 1) as f64)
    }
}

struct UserQueue {
    permits: Arc<Semaphore>,
    /// Running or waiting.
    places: usize,
}

struct Lease {
    until: Instant,
    _permits: [OwnedSemaphorePermit; 2],
}

/// Counts work as waiting, and then as running, until it is dropped.
pub struct Place {
    queue: Arc<AdmissionQueue>,
    user: UserId,
    /// `None` while it waits.
    number: Option<u64>,
}

impl AdmissionQueue {
    /// For sessions, from `identify` to their first unread counts.
    pub(crate) fn for_sessions(settings: &SocketSettings, counters: &Counters) -> Arc<Self> {
        Arc::new(Self {
            permits: Arc::new(Semaphore::new(settings.starting_sessions)),
            per_user: USER_STARTING,
            max_wait: settings.start_wait,
            lease: SESSION_LEASE,
            counters: Arc::clone(&counters.session_queue),
            inner: Mutex::default(),
        })
    }

    /// For `GET` requests.
    pub fn for_reads(concurrent: usize, max_wait: Duration, counters: Arc<QueueCounters>) -> Arc<Self> {
        Arc::new(Self {
            permits: Arc::new(Semaphore::new(concurrent)),
            per_user: USER_READING,
            max_wait,
            lease: READ_LEASE,
            counters,
            inner: Mutex::default(),
        })
    }

    /// Waits until work of this user may run. `None` if too many wait, or it has waited for too long.
    pub async fn enter(self: &Arc<Self>, user: UserId) -> Option<Place> {
        let place = self.wait_for_turn(user).await;
        self.counters.refused.add(place.is_none().into());
        place
    }

    async fn wait_for_turn(self: &Arc<Self>, user: UserId) -> Option<Place> {
        let (mut place, of_user) = self.join(user)?;
        let permits = async {
            let of_user = of_user.acquire_owned().await.ok()?;
            Some([of_user, Arc::clone(&self.permits).acquire_owned().await.ok()?])
        };
        let _permits = timeout(self.max_wait, permits).await.ok()??;
        let mut inner = self.lock();
        inner.started += 1;
        let number = inner.started;
        inner.running.insert(number, Lease { until: Instant::now() + self.lease, _permits });
        place.number = Some(number);
        self.counters.waiting.leave();
        if !std::mem::replace(&mut inner.has_timer, true) {
            tokio::spawn(Self::expire_leases(Arc::downgrade(self)));
        }
        Some(place)
    }

    /// Runs for as long as there are leases.
    async fn expire_leases(queue: Weak<Self>) {
        while let Some(next) = queue.upgrade().and_then(|queue| queue.expire(Instant::now())) {
            sleep_until(next).await;
        }
    }

    /// Ends the leases that are over, and returns when the next one is.
    fn expire(&self, now: Instant) -> Option<Instant> {
        let mut inner = self.lock();
        while let Some(expired) = inner.running.first_entry().filter(|lease| lease.get().until <= now) {
            expired.remove();
            self.counters.overdue.add(1);
        }
        inner.has_timer = !inner.running.is_empty();
        inner.running.values().next().map(|lease| lease.until)
    }

    fn join(self: &Arc<Self>, user: UserId) -> Option<(Place, Arc<Semaphore>)> {
        let mut inner = self.lock();
        match self.counters.waiting.get() {
            0 => inner.last_empty = Some((Instant::now(), inner.started)),
            MAX_WAITING.. => return None,
            _ => {}
        }
        let permits = if is_system_user(user) { BACKEND_READING } else { self.per_user };
        let new = || UserQueue { permits: Arc::new(Semaphore::new(permits)), places: 0 };
        let of_user = inner.users.entry(user).or_insert_with(new);
        if of_user.places >= USER_PLACES {
            return None;
        }
        of_user.places += 1;
        self.counters.waiting.enter();
        Some((Place { queue: Arc::clone(self), user, number: None }, Arc::clone(&of_user.permits)))
    }

    /// How long a refused client should stay away. Pauses are spread over three quarters of the time that the waiting work needs. With
    /// less, a slow server spends its time on refusing the same clients again. With more, the queue runs empty before they are back.
    pub fn pause(&self, random: u128) -> Duration {
        let per_waiting = (self.lock().pace() * 3 / 4).clamp(MIN_PAUSE_PER_WAITING, MAX_PAUSE_PER_WAITING);
        let spread = (MIN_PAUSE + per_waiting * self.counters.waiting.get() as u32).min(MAX_SPREAD);
        MIN_PAUSE + Duration::from_millis((random % spread.as_millis()) as u64)
    }

    fn lock(&self) -> MutexGuard<'_, QueueInner> {
        self.inner.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

impl Drop for Place {
    fn drop(&mut self) {
        let mut inner = self.queue.lock();
        match self.number {
            Some(number) => drop(inner.running.remove(&number)),
            None => self.queue.counters.waiting.leave(),
        }
        if let Entry::Occupied(mut of_user) = inner.users.entry(self.user) {
            of_user.get_mut().places -= 1;
            if of_user.get().places == 0 {
                of_user.remove();
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use std::sync::atomic::{AtomicUsize, Ordering::Relaxed};

    use futures_util::FutureExt;
    use rookery_test_support::Random;
    use tokio::{task::JoinSet, time::sleep};

    use super::*;

    fn queue(starting_sessions: usize) -> Arc<AdmissionQueue> {
        let settings = SocketSettings { starting_sessions, ..SocketSettings::default() };
        AdmissionQueue::for_sessions(&settings, &Counters::default())
    }

    fn user(number: u128) -> UserId {
        UserId::from_u128(number)
    }

    /// Sessions of these users that have joined the queue in this order. Each gives its user and its place.
    async fn join(
        queue: &Arc<AdmissionQueue>,
        users: impl Iterator<Item = u128>,
    ) -> JoinSet<(u128, Option<Place>)> {
        let mut sessions = JoinSet::new();
        for number in users {
            let queue = Arc::clone(queue);
            sessions.spawn(async move { (number, queue.enter(user(number)).await) });
        }
        sleep(Duration::from_millis(1)).await; // the paused clock moves when all tasks wait
        sessions
    }

    fn is_empty(queue: &AdmissionQueue) -> bool {
        let inner = queue.lock();
        inner.users.is_empty() && inner.running.is_empty() && queue.counters.waiting.get() == 0
    }

    #[tokio::test(start_paused = true)]
    async fn sessions_start_in_the_order_in_which_they_came() {
        let queue = queue(1);
        let mut sessions = join(&queue, 0..5).await;
        for expected in 0..5 {
            let (number, place) = sessions.join_next().await.unwrap().unwrap();
            assert_eq!((number, place.is_some()), (expected, true));
            assert_eq!(u128::from(queue.counters.waiting.get()), 4 - expected);
        }
        assert!(is_empty(&queue));
    }

    #[tokio::test(start_paused = true)]
    async fn one_user_does_not_hold_up_the_others() {
        let queue = queue(USER_STARTING + 1);
        let _many = join(&queue, std::iter::repeat_n(1, USER_PLACES + 10)).await;
        assert_eq!(queue.counters.waiting.get() as usize, USER_PLACES - USER_STARTING);
        assert!(matches!(queue.enter(user(2)).now_or_never(), Some(Some(_))));
    }

    #[tokio::test(start_paused = true)]
    async fn the_queue_is_bounded_in_length_and_in_time() {
        let (queue, began) = (queue(0), Instant::now());
        let waiting = join(&queue, 0..MAX_WAITING.into()).await;
        assert!(matches!(queue.enter(user(0)).now_or_never(), Some(None)));
        assert!(waiting.join_all().await.iter().all(|(_, place)| place.is_none()));
        assert_eq!(began.elapsed(), queue.max_wait);
        assert_eq!(queue.counters.refused.get(), MAX_WAITING + 1);
        assert!(is_empty(&queue));
    }

    #[tokio::test(start_paused = true)]
    async fn a_session_that_is_stuck_stops_counting_once() {
        let queue = queue(1);
        let stuck = queue.enter(user(1)).await.unwrap();
        assert!(queue.enter(user(2)).await.is_none());
        sleep(SESSION_LEASE).await;
        let _next = queue.enter(user(2)).await.unwrap();
        drop(stuck);
        assert!(queue.enter(user(3)).await.is_none());
    }

    #[tokio::test(start_paused = true)]
    async fn a_user_runs_eight_requests_at_once_and_each_counts_for_five_seconds() {
        let queue = AdmissionQueue::for_reads(64, Duration::from_secs(20), Arc::default());
        let enter = |number| queue.enter(user(number)).now_or_never().flatten();
        let running: Vec<Place> = (0..9).filter_map(|_| enter(1)).collect();
        assert_eq!(running.len(), 8);
        assert!(enter(2).is_some());
        let began = Instant::now();
        assert!(queue.enter(user(1)).await.is_some(), "although no further request arrives");
        assert_eq!((began.elapsed(), queue.counters.overdue.get()), (Duration::from_secs(5), 8));
    }

    /// 7,000 clients whose sessions take this long to start, and who return when told. Asserts that the database is always busy, but
    /// not more. Returns the refusals a second.
    async fn serve_crowd(start: Duration) -> u64 {
        const CROWD: u32 = 7_000;
        const AT_ONCE: u32 = 64;
        let (queue, began) = (queue(AT_ONCE as usize), Instant::now());
        let (reading, mut clients) = (Arc::new(AtomicUsize::new(0)), JoinSet::new());
        for number in 0..CROWD {
            let (queue, reading) = (Arc::clone(&queue), Arc::clone(&reading));
            let mut random = Random(number.into());
            clients.spawn(async move {
                let _place = loop {
                    match queue.enter(user(number.into())).await {
                        Some(place) => break place,
                        None => sleep(queue.pause(random.draw_u128())).await,
                    }
                };
                let at_once = reading.fetch_add(1, Relaxed) + 1;
                sleep(start).await;
                reading.fetch_sub(1, Relaxed);
                at_once
            });
        }
        assert_eq!(clients.join_all().await.into_iter().max(), Some(AT_ONCE as usize));
        let fastest = start * CROWD / AT_ONCE;
        assert!(began.elapsed() < fastest * 11 / 10, "{:?} instead of {fastest:?}", began.elapsed());
        queue.counters.refused.get() / began.elapsed().as_secs()
    }

    #[tokio::test(start_paused = true)]
    async fn a_crowd_that_returns_when_told_keeps_the_database_busy_but_not_more() {
        serve_crowd(Duration::from_millis(400)).await;
    }

    #[tokio::test(start_paused = true)]
    async fn a_slow_server_has_few_clients_to_refuse() {
        let refusals = serve_crowd(Duration::from_secs(5)).await;
        assert!(refusals < 150, "{refusals} refusals a second");
    }

    #[tokio::test(start_paused = true)]
    async fn pauses_stay_short_for_a_few_clients_and_bounded_for_many() {
        for (clients, longest) in [(10, 3), (5_000, 61)] {
            let queue = queue(0);
            let _waiting = join(&queue, 0..clients).await;
            sleep(Duration::from_secs(5)).await;
            let pauses = (0..100_000).map(|random| queue.pause(random).as_millis());
            assert_eq!(pauses.max(), Some(longest * 1_000 - 1));
        }
    }
}

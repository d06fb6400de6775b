//! Several queues on one store, as the servers of a cluster have, with time that passes only when all of them wait.

use std::{
    future::pending,
    sync::atomic::{AtomicUsize, Ordering},
};

use protocol::{ErrorCode, RoomId, UserId};
use rookery_test_fakes::{FakeRandom, START};
use store::{
    drivers::memory::MemoryStore,
    rules::encryption::{CheckSubject, KeyCheck},
    traits::{
        kinds::SLOTS,
        updates::{Conversion, Release},
    },
};
use tokio::task::JoinHandle;

use super::*;

const SECOND: Duration = Duration::from_secs(1);
const DAY: Duration = Duration::from_secs(24 * 60 * 60);
const ERASE: Job = Job::EraseUser { user: UserId::from_u128(1) };

/// Follows tokio's paused time.
struct PausedClock {
    started: Instant,
    trusted_after: Duration,
}

impl Clock for PausedClock {
    fn now(&self) -> Millis {
        START + self.uptime().as_millis() as Millis
    }

    fn uptime(&self) -> Duration {
        self.started.elapsed()
    }

    fn trusted_now(&self) -> Option<Millis> {
        (self.uptime() >= self.trusted_after).then(|| self.now())
    }
}

struct Cluster {
    store: Arc<MemoryStore>,
    clock: Arc<PausedClock>,
    random: Arc<FakeRandom>,
    /// Every attempt, with its time in seconds.
    attempts: Arc<Mutex<Vec<(Job, u64)>>>,
    /// How many of the next attempts fail.
    failures: Arc<AtomicUsize>,
}

impl Cluster {
    fn new(trusted_after: Duration) -> Self {
        let (random, attempts, failures) = Default::default();
        let clock = Arc::new(PausedClock { started: Instant::now(), trusted_after });
        let store = Arc::new(MemoryStore::new());
        // So that no conversions run.
        store.set_pending_update(Some(Release::V0_3));
        Self { store, clock, random, attempts, failures }
    }

    fn queue(&self) -> Arc<JobQueue> {
        Arc::new(JobQueue::new(self.store.clone(), self.clock.clone(), self.random.clone()))
    }

    /// A server that has just started, on which each attempt takes `duration`.
    async fn start(&self, duration: Duration) -> (Arc<JobQueue>, JoinHandle<()>) {
        let (queue, clock, attempts, failures) =
            (self.queue(), self.clock.clone(), self.attempts.clone(), self.failures.clone());
        queue.scan((0..SLOTS).collect()).await.unwrap();
        let perform = move |job| -> Work<'static> {
            let (attempts, failures, clock) = (attempts.clone(), failures.clone(), clock.clone());
            Box::pin(async move {
                attempts.lock().unwrap().push((job, clock.uptime().as_secs()));
                let fails = failures
                    .try_update(Ordering::SeqCst, Ordering::SeqCst, |left| left.checked_sub(1))
                    .is_ok();
                sleep(duration).await;
                if fails { Err(Error::new(ErrorCode::Unavailable, "as asked")) } else { Ok(()) }
            })
        };
        let runner = Arc::clone(&queue);
        (queue, tokio::spawn(async move { runner.work_forever(&perform).await }))
    }

    fn times_of(&self, job: Job) -> Vec<u64> {
        self.attempts.lock().unwrap().iter().filter(|(one, _)| *one == job).map(|(_, at)| *at).collect()
    }
}

#[tokio::test(start_paused = true)]
async fn one_of_several_servers_runs_a_job_once_when_it_is_due_however_long_it_takes() {
    let cluster = Cluster::new(Duration::ZERO);
    cluster.queue().enqueue(ERASE, 20 * SECOND).await.unwrap();
    let _servers = [cluster.start(5 * LEASE).await, cluster.start(5 * LEASE).await];
    sleep(10 * LEASE).await;
    let _restarted = cluster.start(SECOND).await;
    sleep(10 * LEASE).await;
    assert_eq!(cluster.times_of(ERASE), [20]);
}

#[tokio::test(start_paused = true)]
async fn a_failed_job_is_repeated_with_backoff_and_counts_as_backlog() {
    let cluster = Cluster::new(Duration::ZERO);
    let (queue, _runner) = cluster.start(Duration::ZERO).await;
    cluster.failures.store(3, Ordering::SeqCst);
    queue.enqueue(ERASE, Duration::ZERO).await.unwrap();
    sleep(10 * SECOND).await;
    assert_eq!(queue.backlog(), 1);
    sleep(100 * SECOND).await;
    assert_eq!(cluster.times_of(ERASE), [0, 2, 6, 14]);
    assert_eq!((queue.backlog(), queue.failed.get(), queue.succeeded.get()), (0, 3, 1));
}

#[tokio::test(start_paused = true)]
async fn the_job_of_a_crashed_process_runs_again_when_its_lease_has_expired() {
    let cluster = Cluster::new(Duration::ZERO);
    let crashed = cluster.queue();
    tokio::time::timeout(25 * SECOND, crashed.run_now(ERASE, Box::pin(pending()))).await.unwrap_err();
    let _restarted = cluster.start(SECOND).await;
    sleep(10 * LEASE).await;
    assert_eq!(cluster.times_of(ERASE), [50], "the lease was last renewed after 20 seconds");
}

#[tokio::test(start_paused = true)]
async fn a_failed_attempt_is_repeated_although_another_server_has_finished_the_job_meanwhile() {
    let cluster = Cluster::new(Duration::ZERO);
    let (queue, _runner) = cluster.start(Duration::ZERO).await;
    let stalled = async {
        for slot in 0..SLOTS {
            for stored in queue.records().list(slot).await? {
                queue.records().delete_if(stored.key(), |stored| stored.job == ERASE).await?;
            }
        }
        Err(Error::new(ErrorCode::Unavailable, "after its first write"))
    };
    queue.run_now(ERASE, Box::pin(stalled)).await.unwrap_err();
    sleep(10 * LEASE).await;
    assert_eq!(cluster.times_of(ERASE), [2]);
}

#[tokio::test(start_paused = true)]
async fn retention_waits_for_a_trusted_clock_and_then_runs_daily_also_across_restarts() {
    let cluster = Cluster::new(DAY / 2);
    let (_, first) = cluster.start(Duration::ZERO).await;
    sleep(DAY).await;
    first.abort();
    let _servers = [cluster.start(Duration::ZERO).await, cluster.start(Duration::ZERO).await];
    sleep(2 * DAY).await;
    let hours: Vec<_> = cluster.times_of(Job::ApplyRetention).iter().map(|seconds| seconds / 3_600).collect();
    assert_eq!(hours, [12, 36, 60]);
}

#[tokio::test(start_paused = true)]
async fn key_checks_of_release_8844b0a6_are_carried_out_and_jobs_of_later_ones_are_left_alone() {
    let (cluster, room) = (Cluster::new(Duration::ZERO), RoomId::from_u128(2));
    let check = KeyCheck { id: RecordId::from_u128(77), subject: CheckSubject::Room(room) };
    let checks = Records::new(&*cluster.store);
    checks.create(&check).await.unwrap();
    let key = store::traits::documents::DocumentKey { kind: "job", parent: 5, id: 5 };
    let unknown = r#"{"id":"00000000000000000000000000000005","job":{"type":"remind","at":1},"due_at":0,"failures":0,"version":1}"#;
    let store: &dyn Store = &*cluster.store;
    store.replace_document(key, None, unknown, None).await.unwrap();
    cluster.queue().convert_key_checks().await.unwrap();
    let _server = cluster.start(SECOND).await;
    sleep(100 * SECOND).await;
    assert_eq!(*cluster.attempts.lock().unwrap(), [(Job::CleanUpRoom { room }, 0)]);
    assert!(checks.get(check.key()).await.unwrap().is_none());
    assert_eq!(store.document(key).await.unwrap().as_deref(), Some(unknown));
}

#[tokio::test(start_paused = true)]
async fn each_conversion_runs_once_for_all_servers_and_starts_and_only_after_its_own_finalisation() {
    let cluster = Cluster::new(Duration::ZERO);
    // Version 0.2.0 has left this one, which it repeated every week.
    cluster.queue().enqueue(Job::ListAllBots, 7 * DAY).await.unwrap();
    let servers = [cluster.start(SECOND).await, cluster.start(SECOND).await];
    sleep(DAY).await;
    // The next update holds back no conversion of an earlier release.
    cluster.store.set_pending_update(Some(Release::V0_4));
    for (queue, _) in &servers {
        queue.scan((0..SLOTS).collect()).await.unwrap();
    }
    sleep(DAY).await;
    cluster.store.set_pending_update(None);
    for (queue, _) in &servers {
        queue.scan((0..SLOTS).collect()).await.unwrap();
    }
    sleep(DAY).await;
    let _restarted = cluster.start(SECOND).await;
    sleep(40 * DAY).await;
    for conversion in Conversion::ALL {
        let days = if conversion.release() == Release::V0_3 { 1 } else { 2 };
        assert_eq!(cluster.times_of((*conversion).into()), [days * DAY.as_secs()], "{conversion:?}");
    }
}

#[tokio::test(start_paused = true)]
async fn finished_jobs_leave_a_bounded_number_of_keys_and_waiting_ones_all_find_a_key() {
    let cluster = Cluster::new(Duration::ZERO);
    let queue = cluster.queue();
    let mut keys = std::collections::HashSet::new();
    for _ in 0..10_000 {
        let stored = queue.insert_new(ERASE, DAY).await.unwrap();
        keys.insert(stored.key());
        queue.attempt(stored, Box::pin(async { Ok(()) })).await.unwrap();
    }
    assert!(keys.len() <= SHARED_KEYS.count(), "{}", keys.len());
    for _ in 0..5_000 {
        queue.enqueue(ERASE, DAY).await.unwrap();
    }
    assert_eq!(queue.store.row_counts().await.unwrap().documents, 5_000);
}

#[tokio::test(start_paused = true)]
async fn a_server_that_has_lost_its_lease_spares_the_next_job_with_that_key() {
    let cluster = Cluster::new(Duration::ZERO);
    let queue = cluster.queue();
    let next = queue.insert_new(ERASE, DAY).await.unwrap();
    for result in [Ok(()), Err(Error::new(ErrorCode::Unavailable, "as asked"))] {
        let work = async {
            sleep(LEASE).await;
            result
        };
        _ = queue.attempt(StoredJob { id: RecordId::from_u128(9), ..next }, Box::pin(work)).await;
        assert_eq!(queue.records().get(next.key()).await, Ok(Some(next)));
    }
}

#[tokio::test(start_paused = true)]
async fn a_job_for_a_chosen_time_is_found_by_a_scan_and_never_runs_early() {
    const DUE_S: u64 = 3 * 3_600 + 7;
    // A new installation does not trust its clock for a week.
    let cluster = Cluster::new(Duration::MAX);
    let (queue, _runner) = cluster.start(Duration::ZERO).await;
    let at = cluster.clock.now() + DUE_S * 1_000;
    let job = Job::SendScheduled { user: UserId::from_u128(1), id: RecordId::from_u128(1), at };
    queue.enqueue_at(job, at).await.unwrap();
    for _ in 0..20 {
        sleep(super::scans::IDLE_INTERVAL).await;
        queue.scan((0..SLOTS).collect()).await.unwrap();
    }
    assert_eq!(cluster.times_of(job), [DUE_S]);
}

#[test]
fn a_stored_job_keeps_its_format() {
    let stored = StoredJob {
        id: RecordId::from_u128(17),
        job: ERASE,
        due_at: 5,
        failures: 1,
        version: 3,
        shared_key: None,
    };
    let json = r#"{"id":"00000000000000000000000000000011","job":{"type":"erase_user","user":"00000000000000000000000000000001"},"due_at":5,"failures":1,"version":3}"#;
    assert_eq!((stored.key(), serde_json::to_string(&stored).unwrap()), ((1, 17), json.to_owned()));
}

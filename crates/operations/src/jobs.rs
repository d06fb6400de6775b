//! The durable queue for background work.
//!
//! A job is a document with a due time. The server that stores a job sets a timer for it, so nothing polls. When the timer fires, the
//! server claims the job with a compare-and-set, which moves the due time to the end of a lease, and renews that lease while the job
//! runs. Of several servers with a timer for the same job, only one wins the claim. If that server crashes, the lease expires, and
//! another server's timer fires. A job that fails is repeated with exponential backoff until it succeeds.
//!
//! Jobs reuse a small set of keys. A CQL database keeps a tombstone for each deleted key, and fails a read that meets too many. This
//! way, their number depends on how many jobs wait at once, and not on how many have finished.
//!
//! * `job`: the kinds of jobs; `timers`: the jobs that this server knows of; `scans`: finds those of other processes;
//! * `conversions`: the jobs that bring old data up to date.
//!
//! ```text
//!   enqueue ──▶ stored ──timer, claim──▶ leased ──success──▶ deleted, or stored for its next interval
//!                 ▲                         │
//!                 └──── failure, crash ─────┘
//! ```

mod conversions;
pub(crate) mod job;
mod scans;
#[cfg(test)]
mod tests;
mod timers;

use std::{
    convert::Infallible,
    ops::Range,
    sync::{Arc, Mutex, MutexGuard, PoisonError, atomic::AtomicUsize},
    time::Duration,
};

use actors::{Clock, Rooms, SecureRandom};
use futures_util::{StreamExt, future::BoxFuture, stream::FuturesUnordered};
use protocol::Millis;
use store::{
    Store, StoreError,
    rules::programs::integrations::RecordId,
    traits::documents::{Record, Records},
};
use telemetry::metrics::Counter;
use tokio::{
    sync::Notify,
    time::{Instant, sleep, sleep_until},
};

use self::{
    job::{Job, JobHandle, StoredJob},
    timers::Timers,
};
use crate::error::Error;

/// Jobs that one server runs at the same time. Further ones wait, the longest due first.
const CONCURRENT: usize = 8;
/// How long a job stays with a server that has stopped renewing its lease.
const LEASE: Duration = Duration::from_secs(30);
/// The wait after a first failure. It doubles with each further one, up to [`LONGEST_WAIT`].
const FIRST_RETRY: Duration = Duration::from_secs(2);
/// The longest wait of a job that runs once. A later due time comes from a clock that was ahead.
const LONGEST_WAIT: Duration = Duration::from_secs(10 * 60);
/// A job for a chosen time gets its timer from one of the last three scans before it.
const HORIZON: Duration = scans::IDLE_INTERVAL.saturating_mul(3);
/// How often a waiting job looks whether the clock is trusted.
const CLOCK_INTERVAL: Duration = Duration::from_secs(15);
/// The keys from which a new job chooses: 256 in each slot. The lower ones are for jobs with fixed ids.
const SHARED_KEYS: Range<u64> = 4_096..8_192;
/// After this many occupied keys, a job uses its id as its key.
const KEY_ATTEMPTS: u32 = 16;

/// The work of one attempt.
type Work<'a> = BoxFuture<'a, Result<(), Error>>;

/// See the top of this file.
pub struct JobQueue {
    store: Arc<dyn Store>,
    clock: Arc<dyn Clock>,
    random: Arc<dyn SecureRandom>,
    timers: Mutex<Timers>,
    /// Wakes the runner when a timer was set.
    changed: Notify,
    /// How many of all conversions, from the first, wait for no finalisation. The others get no timer.
    started_conversions: AtomicUsize,
    /// Attempts on this server that have succeeded.
    pub succeeded: Counter,
    /// Attempts on this server that have failed.
    pub failed: Counter,
}

impl JobQueue {
    pub(crate) fn new(store: Arc<dyn Store>, clock: Arc<dyn Clock>, random: Arc<dyn SecureRandom>) -> Self {
        let (timers, changed, started_conversions, succeeded, failed) = Default::default();
        Self { store, clock, random, timers, changed, started_conversions, succeeded, failed }
    }

    /// The number of jobs that this server knows to be overdue, or to wait for another attempt.
    pub fn backlog(&self) -> usize {
        self.timers().backlog(Instant::now())
    }

    /// Stores a job, which is due after `delay`.
    pub(crate) async fn enqueue(&self, job: Job, delay: Duration) -> Result<(), StoreError> {
        self.insert_new(job, delay).await.map(drop)
    }

    /// Stores a job that is due at its [`Job::chosen_time`].
    pub(crate) async fn enqueue_at(&self, job: Job, at: Millis) -> Result<JobHandle, StoreError> {
        let StoredJob { id, shared_key, .. } = self.insert_new(job, self.until(at)).await?;
        Ok(JobHandle { id, shared_key })
    }

    /// Deletes a job that would find nothing to do. So a failure does no harm.
    pub(crate) async fn cancel(&self, job: JobHandle) {
        match self.records().delete_if(job.key(), |stored| stored.id == job.id).await {
            Ok(_) => self.timers().remove(job.id),
            Err(error) => tracing::debug!(%error, "a cancelled job stays until it is due"),
        }
    }

    /// Stores a job, and makes the first attempt with `work`, for a caller who wants its result.
    pub(crate) async fn run_now(&self, job: Job, work: Work<'_>) -> Result<(), Error> {
        // Its timer is for the case that the caller drops this future.
        let leased = self.insert_new(job, LEASE).await?;
        self.attempt(leased, work).await
    }

    /// Carries out jobs with `perform`. Never returns.
    pub(crate) async fn run<'a>(&self, rooms: &Rooms, perform: impl Fn(Job) -> Work<'a> + Sync) {
        tokio::join!(Box::pin(self.scan_forever(rooms)), Box::pin(self.work_forever(&perform)));
    }

    async fn work_forever<'a>(&self, perform: &(impl Fn(Job) -> Work<'a> + Sync)) {
        let mut running = FuturesUnordered::new();
        loop {
            let next = self.timers().next_at().filter(|_| running.len() < CONCURRENT);
            tokio::select! {
                Some(()) = running.next() => {}
                () = self.changed.notified() => {}
                () = sleep_until(next.unwrap_or_else(Instant::now)), if next.is_some() => {
                    let due = self.timers().take_due(Instant::now());
                    running.extend(due.map(|due| self.claim_and_attempt(due, perform)));
                }
            }
        }
    }

    async fn claim_and_attempt<'a>(&self, seen: StoredJob, perform: &(impl Fn(Job) -> Work<'a> + Sync)) {
        if seen.job.needs_trusted_clock() && self.clock.trusted_now().is_none() {
            return self.set_timer_after(seen, CLOCK_INTERVAL);
        }
        let mut newer = None;
        let claim = |stored: Option<StoredJob>| {
            newer = stored.filter(|stored| *stored != seen);
            (stored == Some(seen)).then(|| self.postponed(seen, LEASE))
        };
        match self.records().change(seen.key(), claim).await {
            Ok(Some(leased)) => _ = self.attempt(leased, perform(leased.job)).await,
            // Another server has claimed the job, or has finished it.
            Ok(None) => newer.into_iter().for_each(|stored| self.set_timer(stored)),
            Err(error) => {
                tracing::warn!(%error, job = ?seen.job, "can't claim a job: trying again");
                self.set_timer_after(seen, FIRST_RETRY);
            }
        }
    }

    /// Runs `work` under the lease, and then deletes the job or stores its next due time.
    async fn attempt(&self, leased: StoredJob, work: Work<'_>) -> Result<(), Error> {
        let result = tokio::select! {
            result = self.unless_converted(leased.job, work) => result,
            never = self.renew_forever(leased) => match never {},
        };
        let finished = match (&result, leased.job.interval()) {
            (Ok(()), None) => {
                self.timers().remove(leased.id);
                self.records().delete_if(leased.key(), |stored| stored.id == leased.id).await.map(drop)
            }
            (Ok(()), Some(interval)) => self.reschedule(leased, 0, interval).await,
            (Err(error), _) => {
                tracing::warn!(%error, job = ?leased.job, "a job has failed: it will be repeated");
                let wait =
                    FIRST_RETRY.saturating_mul(2_u32.saturating_pow(leased.failures)).min(LONGEST_WAIT);
                self.reschedule(leased, leased.failures.saturating_add(1), wait).await
            }
        };
        if result.is_ok() { &self.succeeded } else { &self.failed }.add(1);
        if let Err(error) = finished {
            tracing::warn!(%error, job = ?leased.job, "can't store the result of a job: it will be repeated");
            self.set_timer_after(leased, LEASE);
        }
        result
    }

    async fn renew_forever(&self, leased: StoredJob) -> Infallible {
        loop {
            sleep(LEASE / 3).await;
            // If this fails for long, another server runs the job too, which does no harm.
            _ = self.change(leased, |stored| self.postponed(stored, LEASE)).await;
        }
    }

    async fn reschedule(&self, leased: StoredJob, failures: u32, wait: Duration) -> Result<(), StoreError> {
        let next =
            self.change(leased, |stored| StoredJob { failures, ..self.postponed(stored, wait) }).await?;
        match next {
            Some(stored) => self.set_timer(stored),
            // Another server has taken over, and may have found nothing to do because this attempt had not begun to write yet.
            None if failures > 0 => self.enqueue(leased.job, wait).await?,
            None => {}
        }
        Ok(())
    }

    /// Changes a job, unless another server has finished it.
    async fn change(
        &self,
        job: StoredJob,
        change: impl Fn(StoredJob) -> StoredJob + Sync,
    ) -> Result<Option<StoredJob>, StoreError> {
        self.records()
            .change(job.key(), |stored| stored.filter(|stored| stored.id == job.id).map(&change))
            .await
    }

    /// Stores a job under a free key. Each occupied key doubles the range for the next attempt.
    async fn insert_new(&self, job: Job, delay: Duration) -> Result<StoredJob, StoreError> {
        let new = self.new_job(RecordId::from_u128(self.random.bits()), job, delay);
        for attempt in 0..KEY_ATTEMPTS {
            let key = SHARED_KEYS.start
                + self.random.bits() as u64 % ((SHARED_KEYS.end - SHARED_KEYS.start) << attempt);
            let stored = StoredJob { shared_key: Some(key), ..new };
            if self.records().create(&stored).await? {
                self.set_timer(stored);
                return Ok(stored);
            }
        }
        self.insert(new.id, job, delay).await.map(|()| new)
    }

    async fn insert(&self, id: RecordId, job: Job, delay: Duration) -> Result<(), StoreError> {
        let stored = self.new_job(id, job, delay);
        // If another server has stored this id first, the claim finds that out.
        self.records().create(&stored).await?;
        self.set_timer(stored);
        Ok(())
    }

    fn new_job(&self, id: RecordId, job: Job, delay: Duration) -> StoredJob {
        self.postponed(StoredJob { id, job, due_at: 0, failures: 0, version: 0, shared_key: None }, delay)
    }

    fn postponed(&self, stored: StoredJob, wait: Duration) -> StoredJob {
        StoredJob {
            due_at: self.clock.now() + wait.as_millis() as Millis,
            version: stored.version + 1,
            ..stored
        }
    }

    fn set_timer(&self, stored: StoredJob) {
        let wait = self.until(stored.due_at);
        if stored.job.chosen_time().is_some_and(|at| at > self.clock.now()) {
            // Timers are limited, and a scan finds a later job in time.
            if wait <= HORIZON {
                self.set_timer_after(stored, wait);
            }
            return;
        }
        self.set_timer_after(stored, wait.min(stored.job.interval().unwrap_or(LONGEST_WAIT)));
    }

    fn set_timer_after(&self, stored: StoredJob, wait: Duration) {
        let waits = stored.job.conversion().is_some_and(|one| self.waiting_conversions().contains(&one));
        if stored.job != Job::Unknown && !waits {
            self.timers().set(stored, Instant::now() + wait);
            self.changed.notify_one();
        }
    }

    fn until(&self, at: Millis) -> Duration {
        Duration::from_millis(at.saturating_sub(self.clock.now()))
    }

    fn timers(&self) -> MutexGuard<'_, Timers> {
        self.timers.lock().unwrap_or_else(PoisonError::into_inner)
    }

    fn records(&self) -> Records<'_, StoredJob> {
        Records::new(&*self.store)
    }
}

//! A room log with simulated faults: it loses responses before and after the effect, delays and refuses requests, and
//! repeats old ones at any later time. A seed decides when.

use std::sync::{
    Arc, Mutex,
    atomic::{AtomicBool, AtomicU64, Ordering},
};

use async_trait::async_trait;
use protocol::{Body, Millis, RoomId, Seq, WriterId};
use rookery_store::{
    RoomLog, Store, StoreError,
    traits::{
        log::{Append, Appended, BucketHeader, CasOutcome, LogCounts, RetentionState, Row, WriterMark},
        members::DerivedUpdates,
    },
};
use rookery_test_support::Random;

/// A room log with faults.
pub(crate) struct Faulty {
    inner: Arc<dyn Store>,
    random: Mutex<Random>,
    late: Mutex<Vec<Request>>,
    healed: AtomicBool,
    pub(crate) fired: Fired,
}

/// How often each fault occurred.
#[derive(Debug, Default)]
pub(crate) struct Fired {
    pub(crate) lost_before: AtomicU64,
    pub(crate) lost_after: AtomicU64,
    pub(crate) refused: AtomicU64,
    pub(crate) late: AtomicU64,
    pub(crate) late_appends_applied: AtomicU64,
}

/// A conditional write that can be repeated later.
#[derive(Clone)]
enum Request {
    Create(RoomId, u64, BucketHeader),
    TakeOver(RoomId, u64, u64, Option<Seq>, u64, u128),
    Append(Box<Append>),
}

enum Fate {
    Carried,
    LostBefore,
    LostAfter,
    Late,
    Doubled,
    Refused,
}

impl Faulty {
    pub(crate) fn new(inner: Arc<dyn Store>, seed: u64) -> Self {
        let (late, healed, fired) = (Mutex::default(), AtomicBool::new(false), Fired::default());
        Self { inner, random: Mutex::new(Random(seed)), late, healed, fired }
    }

    /// Ends all faults, after the delayed requests have taken effect.
    pub(crate) async fn heal(&self) {
        self.healed.store(true, Ordering::Relaxed);
        while self.carry_out_a_late_one().await {}
    }

    fn below(&self, bound: u64) -> u64 {
        self.random.lock().unwrap().below(bound)
    }

    fn is_healed(&self) -> bool {
        self.healed.load(Ordering::Relaxed)
    }

    async fn delay(&self) {
        for _ in 0..self.below(4) {
            tokio::task::yield_now().await;
        }
    }

    /// Runs a delayed request whose sender no longer waits.
    async fn carry_out_a_late_one(&self) -> bool {
        let request = {
            let mut late = self.late.lock().unwrap();
            if late.is_empty() {
                return false;
            }
            let place = self.below(late.len() as u64) as usize;
            late.swap_remove(place)
        };
        self.fired.late.fetch_add(1, Ordering::Relaxed);
        match request {
            Request::Create(room, bucket, header) => {
                self.inner.create_bucket(room, bucket, header).await.unwrap();
            }
            Request::TakeOver(room, bucket, expected, last, epoch, owner) => {
                self.inner.take_over(room, bucket, expected, last, epoch, owner).await.unwrap();
            }
            Request::Append(append) => {
                if matches!(self.inner.append(&append).await.unwrap(), CasOutcome::Applied(_)) {
                    self.fired.late_appends_applied.fetch_add(1, Ordering::Relaxed);
                }
            }
        }
        true
    }

    async fn fate(&self, request: Request) -> Fate {
        if self.is_healed() {
            return Fate::Carried;
        }
        self.delay().await;
        if self.below(6) == 0 {
            self.carry_out_a_late_one().await;
        }
        let fate = match self.below(20) {
            0 | 1 => Fate::LostBefore,
            2 | 3 => Fate::LostAfter,
            4 => Fate::Late,
            5 => Fate::Doubled,
            6 => Fate::Refused,
            _ => Fate::Carried,
        };
        let counter = match fate {
            Fate::LostBefore => Some(&self.fired.lost_before),
            Fate::LostAfter => Some(&self.fired.lost_after),
            Fate::Refused => Some(&self.fired.refused),
            Fate::Carried | Fate::Late | Fate::Doubled => None,
        };
        counter.map(|counter| counter.fetch_add(1, Ordering::Relaxed));
        if matches!(fate, Fate::Late | Fate::Doubled) {
            self.late.lock().unwrap().push(request);
        }
        fate
    }

    async fn write<T>(
        &self,
        request: Request,
        call: impl Future<Output = Result<T, StoreError>>,
    ) -> Result<T, StoreError> {
        let unknown = || Err(StoreError::Unknown("no answer came".to_owned()));
        match self.fate(request).await {
            Fate::LostBefore | Fate::Late => unknown(),
            Fate::Refused => Err(StoreError::Unavailable("not now".to_owned())),
            Fate::LostAfter => {
                call.await?;
                unknown()
            }
            Fate::Carried | Fate::Doubled => call.await,
        }
    }

    async fn read<T>(&self, call: impl Future<Output = Result<T, StoreError>>) -> Result<T, StoreError> {
        if !self.is_healed() {
            self.delay().await;
            if self.below(30) == 0 {
                return Err(StoreError::Unavailable("not now".to_owned()));
            }
        }
        call.await
    }
}

#[async_trait]
impl RoomLog for Faulty {
    async fn bucket_hint(&self, _room: RoomId) -> Result<u64, StoreError> {
        Ok(self.below(6))
    }

    async fn bucket_header(&self, room: RoomId, bucket: u64) -> Result<Option<BucketHeader>, StoreError> {
        self.read(self.inner.bucket_header(room, bucket)).await
    }

    async fn create_bucket(
        &self,
        room: RoomId,
        bucket: u64,
        header: BucketHeader,
    ) -> Result<CasOutcome, StoreError> {
        let request = Request::Create(room, bucket, header);
        self.write(request, self.inner.create_bucket(room, bucket, header)).await
    }

    async fn take_over(
        &self,
        room: RoomId,
        bucket: u64,
        expected_epoch: u64,
        expected_last: Option<Seq>,
        epoch: u64,
        owner: u128,
    ) -> Result<CasOutcome, StoreError> {
        let request = Request::TakeOver(room, bucket, expected_epoch, expected_last, epoch, owner);
        let call = self.inner.take_over(room, bucket, expected_epoch, expected_last, epoch, owner);
        self.write(request, call).await
    }

    async fn append(&self, append: &Append) -> Result<CasOutcome<Appended>, StoreError> {
        self.write(Request::Append(Box::new(append.clone())), self.inner.append(append)).await
    }

    async fn rows_after(
        &self,
        room: RoomId,
        after: Seq,
        upto: Seq,
        limit: usize,
    ) -> Result<Vec<Row>, StoreError> {
        self.read(self.inner.rows_after(room, after, upto, limit)).await
    }

    async fn rows_before(&self, room: RoomId, before: Seq, limit: usize) -> Result<Vec<Row>, StoreError> {
        self.read(self.inner.rows_before(room, before, limit)).await
    }

    async fn heads(&self, rooms: &[RoomId]) -> Result<Vec<Seq>, StoreError> {
        self.read(self.inner.heads(rooms)).await
    }

    async fn log_counts(&self, marks: &[(RoomId, Seq)]) -> Result<Vec<LogCounts>, StoreError> {
        self.read(self.inner.log_counts(marks)).await
    }

    async fn writer_mark(&self, room: RoomId, writer: WriterId) -> Result<Option<WriterMark>, StoreError> {
        self.read(self.inner.writer_mark(room, writer)).await
    }

    async fn writer_marks(
        &self,
        room: RoomId,
        after: Option<WriterId>,
        limit: usize,
    ) -> Result<Vec<WriterMark>, StoreError> {
        self.read(self.inner.writer_marks(room, after, limit)).await
    }

    async fn put_derived(&self, room: RoomId, derived: &DerivedUpdates) -> Result<(), StoreError> {
        self.read(self.inner.put_derived(room, derived)).await
    }

    async fn erase(&self, room: RoomId, rows: &[Row]) -> Result<bool, StoreError> {
        self.read(self.inner.erase(room, rows)).await
    }

    async fn replace_body(&self, room: RoomId, row: &Row, body: &Body) -> Result<bool, StoreError> {
        self.read(self.inner.replace_body(room, row, body)).await
    }

    async fn retention_state(&self, room: RoomId) -> Result<RetentionState, StoreError> {
        self.read(self.inner.retention_state(room)).await
    }

    async fn set_expired(&self, room: RoomId, upto: Seq) -> Result<(), StoreError> {
        self.read(self.inner.set_expired(room, upto)).await
    }

    async fn set_oldest_bucket(&self, room: RoomId, oldest: u64) -> Result<(), StoreError> {
        self.read(self.inner.set_oldest_bucket(room, oldest)).await
    }

    async fn empty_bucket(&self, room: RoomId, bucket: u64, now: Millis) -> Result<(), StoreError> {
        self.read(self.inner.empty_bucket(room, bucket, now)).await
    }
}

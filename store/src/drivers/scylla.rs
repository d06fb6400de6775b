//! A store on ScyllaDB or Apache Cassandra 5, which several servers can share.
//!
//! * [`ScyllaOptions`], `session`, `connection`, `replica_order`, `tls`: the connection; `dialect`: differences between
//!   the two databases;
//! * `data_centres`: the data centre that all requests go to; `risks`: properties of the database with which it can lose
//!   messages;
//! * `schema`: the tables, created by [`migrate`] and checked by [`ScyllaStore::open`]; `lease`: which cluster uses
//!   them; `usage`: whether any does; `updates`: raises their version;
//! * `statements`: all prepared statements; `response`, `errors`: results;
//! * `log`: room logs with conditional writes; `shared_reads`: equal reads share a query; `limiter`: limits concurrent
//!   appends; `retention`: deletes old rows;
//! * `derived`: writes the derived tables after the log;
//! * `members`, `rooms`, `accounts`, `names`, `people`, `threads`, `files`, `marks`, `notifications`: the other traits;
//!   `codec`, `decode`: convert values.
//!
//! ```text
//!   append ─▶ one conditional batch in one partition ─▶ applied? ─▶ acknowledged
//!                                                          └─▶ derived tables, later, only the newest state
//! ```
//!
//! The log is written with conditional writes only, except for retention, which deletes rows that never change again.
//! Rows of derived tables have sequence numbers as timestamps, so that late writes of a server that has lost a room do
//! no harm.

mod account_keys;
mod accounts;
mod codec;
mod connection;
mod count_batches;
mod count_limiter;
mod data_centres;
mod decode;
mod derived;
mod dialect;
mod documents;
mod emails;
mod errors;
mod files;
mod inventory;
mod lease;
mod limiter;
mod log;
mod log_index;
mod marks;
mod member_locks;
mod members;
mod names;
mod notifications;
mod options;
mod people;
mod preferences;
mod replica_order;
mod response;
mod retention;
mod risks;
mod rooms;
mod rules_cache;
mod schema;
mod session;
mod shared_reads;
mod shared_rooms;
mod statements;
mod table_id;
mod threads;
mod tls;
mod updates;
mod usage;

use std::{
    sync::{
        Arc,
        atomic::{AtomicBool, AtomicU64, Ordering::Relaxed},
    },
    time::{Duration, Instant},
};

use futures_util::{StreamExt, TryStreamExt, stream};
use protocol::{Seq, UserId};
use scylla::{
    client::session::Session,
    deserialize::row::DeserializeRow,
    errors::ExecutionError,
    response::{PagingState, PagingStateResponse, query_result::QueryResult},
    serialize::row::SerializeRow,
    statement::{
        batch::{Batch, BatchStatement, BatchType},
        prepared::PreparedStatement,
    },
};

use self::{
    codec::Id,
    connection::{Connection, Values},
    count_batches::CountBatches,
    count_limiter::CountLimiter,
    data_centres::Placement,
    decode::Decode,
    derived::DerivedWriter,
    dialect::Dialect,
    limiter::AppendLimiter,
    risks::{Findings, KnownRisks},
    rules_cache::RulesCache,
    schema::Schema,
    session::Profiles,
    shared_reads::SharedReads,
    statements::Statements,
};
pub use self::{
    lease::LeaseMark,
    options::{Credentials, MigrationOptions, Replication, ScyllaOptions, TlsOptions},
    risks::Risk,
    schema::{MigrationReport, VERSION as SCHEMA_VERSION},
    updates::{OldServer, PendingUpdate, UpdateDecision, UpdateOutcome},
};
use crate::{StoreError, drivers::metrics::StoreMetrics, traits::log::bucket_of};

/// How long a keyspace stays reserved for a cluster that does not renew its lease.
pub const LEASE_DURATION: Duration = Duration::from_secs(60);
/// The lease's row in `schema_lock`. Row 0 is the lock for migrations.
const LEASE_SLOT: i32 = 1;

/// Most concurrent requests of a call that needs several.
const FAN_OUT: usize = 32;
/// Most values after `IN`: ScyllaDB refuses more by default.
const MAX_LISTED: usize = 100;
/// Most users in one request. Its coordinator reads a partition for each.
const MAX_LISTED_USERS: usize = 50;

/// The store.
pub struct ScyllaStore {
    core: Arc<Core>,
    derived_writer: DerivedWriter,
    limiter: AppendLimiter,
    count_limiter: CountLimiter,
    count_batches: CountBatches,
    shared_reads: Arc<SharedReads>,
    rules: RulesCache,
    /// Number of audit records written by this process.
    audit_count: AtomicU64,
    incarnation_offset: u64,
    has_changed_home: bool,
}

/// The session, statements and counters, shared with background tasks.
struct Core {
    connection: Connection,
    statements: Statements,
    counts: RequestCounters,
    options: ScyllaOptions,
    dialect: Dialect,
    /// The data centre that all requests go to; `None` for any.
    data_centre: Option<String>,
    has_several_data_centres: bool,
    risks: KnownRisks,
    /// Whether the update to this release is known to be finalised.
    is_finalised: AtomicBool,
}

/// Counters since the store was opened.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default)]
pub struct ScyllaStats {
    /// Conditional writes with a response.
    pub conditional: u64,
    /// Conditional writes whose condition was not met.
    pub refused: u64,
    /// Writes with an unknown outcome.
    pub unknown: u64,
    /// Upserts with a response; a batch counts as one.
    pub upserts: u64,
    /// Reads with a response.
    pub reads: u64,
    /// Requests that failed without taking effect.
    pub failures: u64,
    /// Rooms whose derived tables are being written now.
    pub rooms_behind: u64,
    /// Which of [`Risk::ALL`] the database has.
    pub risks: [bool; Risk::ALL.len()],
}

#[derive(Default)]
struct RequestCounters {
    conditional: AtomicU64,
    refused: AtomicU64,
    unknown: AtomicU64,
    upserts: AtomicU64,
    reads: AtomicU64,
    failures: AtomicU64,
    metrics: StoreMetrics,
}

impl RequestCounters {
    /// Counts an error.
    fn failed(&self, error: StoreError) -> StoreError {
        let count = if error.is_definite() { &self.failures } else { &self.unknown };
        count.fetch_add(1, Relaxed);
        error
    }
}

impl std::fmt::Debug for ScyllaStore {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("ScyllaStore").finish_non_exhaustive()
    }
}

impl ScyllaStore {
    /// Connects, and checks the tables' version.
    ///
    /// # Errors
    /// * [`StoreError::OlderSchema`], [`StoreError::OutdatedKeyspace`] and [`StoreError::NewerSchema`]: the tables have another version;
    /// * [`StoreError::Invalid`]: conditional writes are not safe on this database or keyspace, or a TLS file is
    ///   invalid;
    /// * [`StoreError::Unavailable`]: no database node responds.
    pub async fn open(options: &ScyllaOptions) -> Result<Self, StoreError> {
        check_keyspace(&options.keyspace)?;
        let session = session::connect(options).await?;
        let dialect = session::dialect(&session).await?;
        let placement = Placement::read(&session, options).await?.unwrap_or_default();
        let data_centre = placement.route(options)?;
        let profiles = Profiles::new(options, data_centre.as_deref());
        let version =
            Schema { session: &session, profiles: &profiles, options, dialect: &dialect }.check().await?;
        tracing::info!(?dialect, keyspace = options.keyspace, data_centre, "connected to the database");
        let risks = KnownRisks::default();
        risks.update(Findings::collect(&session, &dialect, options, &placement).await?, &dialect);
        let statements = Box::pin(Statements::prepare(&session, &profiles, &options.keyspace)).await?;
        let core = Arc::new(Core {
            connection: Connection::new(session),
            statements,
            counts: RequestCounters::default(),
            options: options.clone(),
            dialect,
            data_centre,
            has_several_data_centres: placement.data_centres.len() > 1,
            risks,
            is_finalised: AtomicBool::new(version == SCHEMA_VERSION),
        });
        let offset: Option<(Option<u64>,)> = core.first(&core.statements.incarnation_offset, ()).await?;
        tokio::spawn(connection::keep_connected(Arc::downgrade(&core)));
        let (derived_writer, limiter) =
            (DerivedWriter::new(core.clone()), AppendLimiter::new(options.appends_in_flight));
        Ok(Self {
            core,
            derived_writer,
            limiter,
            count_limiter: CountLimiter::new(),
            count_batches: CountBatches::default(),
            shared_reads: Arc::default(),
            rules: RulesCache::new(),
            audit_count: AtomicU64::new(0),
            incarnation_offset: offset.and_then(|(offset,)| offset).unwrap_or(0),
            has_changed_home: placement.home.is_some_and(|(changes, _)| changes > 0),
        })
    }

    /// Whether the keyspace has had another home data centre before.
    pub fn has_changed_home(&self) -> bool {
        self.has_changed_home
    }

    /// The current counters.
    pub fn stats(&self) -> ScyllaStats {
        let RequestCounters { conditional, refused, unknown, upserts, reads, failures, metrics: _ } =
            &self.core.counts;
        ScyllaStats {
            conditional: conditional.load(Relaxed),
            refused: refused.load(Relaxed),
            unknown: unknown.load(Relaxed),
            upserts: upserts.load(Relaxed),
            reads: reads.load(Relaxed),
            failures: failures.load(Relaxed),
            rooms_behind: self.derived_writer.writing(),
            risks: self.core.risks.present(),
        }
    }

    /// Response times and errors.
    pub fn metrics(&self) -> &StoreMetrics {
        &self.core.counts.metrics
    }
}

/// Creates the keyspace and its tables, or adds those that this program needs. `nonce` is random; `progress`
/// receives a line per step.
///
/// # Errors
/// * [`StoreError::InUse`]: another migration is running, or servers use the keyspace, and its home is to change or old releases are
///   to be locked out;
/// * [`StoreError::OutdatedKeyspace`]: nothing was changed, because the keyspace needs [`MigrationOptions::lock_out_old_releases`];
/// * [`StoreError::Invalid`]: the keyspace is new, and the database can lose acknowledged writes;
/// * [`StoreError::NewerSchema`]: a newer version of the program has migrated the tables;
/// * those of [`ScyllaStore::open`]. A failed migration can be repeated.
pub async fn migrate(
    options: &ScyllaOptions,
    nonce: u128,
    progress: &mut (dyn FnMut(&str) + Send),
) -> Result<MigrationReport, StoreError> {
    check_keyspace(&options.keyspace)?;
    let session = session::connect(options).await?;
    let dialect = session::dialect(&session).await?;
    let placement = Placement::read(&session, options).await?.unwrap_or_else(|| Placement::planned(options));
    let profiles = Profiles::new(options, placement.route_of_migration(options).as_deref());
    let schema = Schema { session: &session, profiles: &profiles, options, dialect: &dialect };
    schema.migrate(&placement, nonce, progress).await
}

impl ScyllaOptions {
    /// Checks what can be checked without a connection.
    ///
    /// # Errors
    /// [`StoreError::Invalid`] for the name of the keyspace, and for the settings and files of TLS.
    pub fn check(&self) -> Result<(), StoreError> {
        check_keyspace(&self.keyspace)?;
        self.tls.as_ref().map_or(Ok(()), |options| tls::config(options).map(drop))
    }
}

/// Validates a keyspace name, which is inserted into statements as text.
fn check_keyspace(name: &str) -> Result<(), StoreError> {
    let is_word = name.starts_with(|first: char| first.is_ascii_lowercase())
        && name.len() <= 48
        && name.bytes().all(|byte| byte.is_ascii_lowercase() || byte.is_ascii_digit() || byte == b'_');
    if is_word {
        return Ok(());
    }
    Err(StoreError::Invalid(format!(
        "keyspace {name:?}: 1 to 48 lower-case letters, digits and underscores are allowed, starting with a letter"
    )))
}

/// The values after `IN`, for as many requests as these users need.
fn listed_users(users: &[UserId]) -> Vec<Vec<Id>> {
    users.chunks(MAX_LISTED_USERS).map(|users| users.iter().map(|user| user.to_bytes()).collect()).collect()
}

/// Runs a request for each item, [`FAN_OUT`] at a time. The results are in the order of the items.
async fn read_each<I, T, F>(items: Vec<I>, request: impl FnMut(I) -> F) -> Result<Vec<T>, StoreError>
where
    F: Future<Output = Result<T, StoreError>>,
{
    stream::iter(items).map(request).buffered(FAN_OUT).try_collect().await
}

/// Splits positions into lists for `IN`, in rising order. Each has 1 to [`MAX_LISTED`] positions of one bucket.
fn lists_by_bucket(seqs: impl IntoIterator<Item = Seq>) -> Vec<Vec<Seq>> {
    let mut seqs: Vec<Seq> = seqs.into_iter().filter(|seq| *seq > 0).collect();
    seqs.sort_unstable();
    let buckets = seqs.chunk_by(|one, next| bucket_of(*one) == bucket_of(*next));
    buckets.flat_map(|seqs| seqs.chunks(MAX_LISTED)).map(Vec::from).collect()
}

/// Runs a request for each item, [`FAN_OUT`] at a time. They may end in any order.
async fn write_each<I, F>(items: Vec<I>, request: impl FnMut(I) -> F) -> Result<(), StoreError>
where
    F: Future<Output = Result<(), StoreError>>,
{
    stream::iter(items).map(request).buffer_unordered(FAN_OUT).try_collect().await
}

/// A batch for one partition. The first statement gives it its profile, and the driver chooses the node by it.
fn batch(statements: &[&PreparedStatement]) -> Batch {
    let mut batch = Batch::new(BatchType::Unlogged);
    let profile = statements.first().and_then(|first| first.get_execution_profile_handle());
    batch.set_execution_profile_handle(profile.cloned());
    for statement in statements {
        batch.append_statement(BatchStatement::PreparedStatement((*statement).clone()));
    }
    batch
}

/// The values of a batch whose statements all have values of one type.
fn batch_values<V: SerializeRow + Sync>(values: &[V]) -> Vec<Values<'_>> {
    values.iter().map(|values| values as Values<'_>).collect()
}

impl Core {
    fn session(&self) -> Arc<Session> {
        self.connection.session()
    }

    /// Checks that the home of the keyspace has not changed.
    async fn check_home(&self) -> Result<(), StoreError> {
        let placement = Placement::read(&self.session(), &self.options).await?.unwrap_or_default();
        self.check_route(&placement)
    }

    fn check_route(&self, placement: &Placement) -> Result<(), StoreError> {
        let now = placement.route(&self.options)?;
        if now == self.data_centre || placement.is_ambiguous() {
            return Ok(());
        }
        Err(StoreError::Invalid(format!(
            "requests have to go to data centre {now:?} now, and this server uses {:?}: restart it",
            self.data_centre
        )))
    }

    /// Runs a conditional write. Returns whether its condition was met.
    async fn cas(
        &self,
        statement: &PreparedStatement,
        values: impl SerializeRow + Sync,
    ) -> Result<bool, StoreError> {
        let began = Instant::now();
        let done = self.connection.execute(statement, &values).await;
        self.counts.metrics.write(began, self.record_cas(done))
    }

    /// Runs writes in one partition, all or none. Returns whether their conditions were met.
    async fn cas_batch(
        &self,
        statements: &[&PreparedStatement],
        values: &[Values<'_>],
    ) -> Result<bool, StoreError> {
        let batch = batch(statements);
        let began = Instant::now();
        let done = self.connection.execute_batch(&batch, values).await;
        self.counts.metrics.write(began, self.record_cas(done))
    }

    /// Interprets and counts the response to a conditional write.
    fn record_cas(&self, done: Result<QueryResult, ExecutionError>) -> Result<bool, StoreError> {
        let applied = done.map_err(|error| errors::of_write(&error)).and_then(response::is_applied);
        let applied = applied.map_err(|error| self.counts.failed(error))?;
        self.counts.conditional.fetch_add(1, Relaxed);
        self.counts.refused.fetch_add(u64::from(!applied), Relaxed);
        Ok(applied)
    }

    /// Runs an idempotent upsert.
    async fn upsert(
        &self,
        statement: &PreparedStatement,
        values: impl SerializeRow + Sync,
    ) -> Result<(), StoreError> {
        let began = Instant::now();
        let done = self.connection.execute(statement, &values).await;
        self.counts.metrics.write(began, self.record_upsert(done))
    }

    /// Interprets and counts the response to upserts.
    fn record_upsert(&self, done: Result<QueryResult, ExecutionError>) -> Result<(), StoreError> {
        done.map_err(|error| self.counts.failed(errors::of_write(&error)))?;
        self.counts.upserts.fetch_add(1, Relaxed);
        Ok(())
    }

    /// All rows of a read, in one response.
    async fn rows<R>(
        &self,
        statement: &PreparedStatement,
        values: impl SerializeRow + Sync,
    ) -> Result<Vec<R>, StoreError>
    where
        R: Decode<Stored: for<'a> DeserializeRow<'a, 'a>>,
    {
        let began = Instant::now();
        let found = self.connection.execute(statement, &values).await;
        self.record_read(began, found)
    }

    /// The rows of a read that lists users, in any order.
    async fn rows_of_users<R>(
        &self,
        statement: &PreparedStatement,
        users: &[UserId],
    ) -> Result<Vec<R>, StoreError>
    where
        R: Decode<Stored: for<'a> DeserializeRow<'a, 'a>>,
    {
        let found = read_each(listed_users(users), |ids| self.rows(statement, (ids,))).await?;
        Ok(found.into_iter().flatten().collect())
    }

    /// All rows of a read, page by page. For results that can be large: without pages, ScyllaDB refuses more than 100 MiB.
    async fn paged_rows<R>(
        &self,
        statement: &PreparedStatement,
        values: impl SerializeRow + Sync,
    ) -> Result<Vec<R>, StoreError>
    where
        R: Decode<Stored: for<'a> DeserializeRow<'a, 'a>>,
    {
        let (mut rows, mut position) = (Vec::new(), PagingState::start());
        loop {
            let began = Instant::now();
            let page = self.connection.execute_page(statement, &values, position).await;
            let (found, next) = match page {
                Ok((found, next)) => (Ok(found), next),
                Err(error) => (Err(error), PagingStateResponse::NoMorePages),
            };
            rows.extend(self.record_read(began, found)?);
            match next {
                PagingStateResponse::HasMorePages { state } => position = state,
                PagingStateResponse::NoMorePages => return Ok(rows),
            }
        }
    }

    /// Decodes and counts the response to a read.
    fn record_read<R>(
        &self,
        began: Instant,
        found: Result<QueryResult, ExecutionError>,
    ) -> Result<Vec<R>, StoreError>
    where
        R: Decode<Stored: for<'a> DeserializeRow<'a, 'a>>,
    {
        let found = found.map_err(|error| self.counts.failed(errors::of_read(&error)));
        let rows = found.and_then(|found| {
            self.counts.reads.fetch_add(1, Relaxed);
            response::rows::<R::Stored>(found)
        });
        self.counts.metrics.read(began, rows)?.into_iter().map(R::decode).collect()
    }

    /// The first row of a read.
    async fn first<R>(
        &self,
        statement: &PreparedStatement,
        values: impl SerializeRow + Sync,
    ) -> Result<Option<R>, StoreError>
    where
        R: Decode<Stored: for<'a> DeserializeRow<'a, 'a>>,
    {
        Ok(self.rows(statement, values).await?.into_iter().next())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_keyspace_is_a_word() {
        for good in ["rookery", "r2_d2", "a"] {
            assert!(check_keyspace(good).is_ok(), "{good}");
        }
        for bad in ["", "Rookery", "2r", "a b", "a;drop", "ä", &"a".repeat(49)] {
            assert!(check_keyspace(bad).is_err(), "{bad}");
        }
    }
}

//! The driver's session. Each kind of request has its own time limit, consistency and retry policy.

use std::{num::NonZeroUsize, sync::Arc, time::Duration};

use scylla::{
    client::{
        PoolSize,
        execution_profile::{ExecutionProfile, ExecutionProfileHandle},
        session::Session,
        session_builder::SessionBuilder,
    },
    deserialize::{row::DeserializeRow, value::DeserializeValue},
    errors::{DbError, ExecutionError, RequestAttemptError},
    policies::{
        load_balancing::{DefaultPolicy, LoadBalancingPolicy},
        retry::{DefaultRetryPolicy, FallthroughRetryPolicy},
        speculative_execution::SimpleSpeculativeExecutionPolicy,
    },
    response::query_result::QueryResult,
    serialize::row::SerializeRow,
    statement::{Consistency, SerialConsistency, unprepared::Statement},
    value::Row,
};

use super::{
    dialect::Dialect, errors, options::ScyllaOptions, replica_order::CommonReplicaOrder, response, tls,
};
use crate::StoreError;

/// Interval of keepalive requests, and the time limit for their response. Without them, it takes a minute to notice a
/// hanging node.
const KEEPALIVE: Duration = Duration::from_secs(2);

/// After this time, a read is also sent to a second replica. About one percent of reads take longer on a healthy
/// database.
const SPECULATE_AFTER: Duration = Duration::from_millis(30);

/// Execution profiles of the kinds of requests.
pub(super) struct Profiles {
    /// Conditional writes. The driver must not retry them, because only our code can interpret the result of a retry.
    pub(super) conditional: ExecutionProfileHandle,
    /// Linearizable reads of data from conditional writes.
    pub(super) serial: ExecutionProfileHandle,
    /// Reads.
    pub(super) read: ExecutionProfileHandle,
    /// Idempotent upserts.
    pub(super) upsert: ExecutionProfileHandle,
}

impl Profiles {
    /// Sends requests to nodes in `data_centre` only; with `None` to any node.
    pub(super) fn new(options: &ScyllaOptions, data_centre: Option<&str>) -> Self {
        let base = ExecutionProfile::builder()
            .consistency(Consistency::LocalQuorum)
            .serial_consistency(Some(SerialConsistency::LocalSerial))
            .request_timeout(Some(options.request_timeout))
            .speculative_execution_policy(None);
        let fallthrough = base.clone().retry_policy(Arc::new(FallthroughRetryPolicy::new()));
        let common: Arc<dyn LoadBalancingPolicy> = Arc::new(CommonReplicaOrder {
            data_centre: data_centre.map(str::to_owned),
            others: policy(data_centre),
        });
        let conditional = fallthrough
            .clone()
            .request_timeout(Some(options.conditional_timeout))
            .load_balancing_policy(common.clone());
        let serial = fallthrough.consistency(Consistency::LocalSerial).load_balancing_policy(common);
        let upsert =
            base.retry_policy(Arc::new(DefaultRetryPolicy::new())).load_balancing_policy(policy(data_centre));
        let twice = SimpleSpeculativeExecutionPolicy { max_retry_count: 1, retry_interval: SPECULATE_AFTER };
        let read = upsert.clone().speculative_execution_policy(Some(Arc::new(twice)));
        Self {
            conditional: conditional.build().into_handle(),
            serial: serial.build().into_handle(),
            read: read.build().into_handle(),
            upsert: upsert.build().into_handle(),
        }
    }
}

fn policy(data_centre: Option<&str>) -> Arc<dyn LoadBalancingPolicy> {
    let policy = DefaultPolicy::builder().token_aware(true).permit_dc_failover(false);
    match data_centre {
        Some(name) => policy.prefer_datacenter(name.to_owned()).build(),
        None => policy.build(),
    }
}

/// Connects to the database. Statements without a profile are for system tables, which every node has.
///
/// # Errors
/// [`StoreError::Unavailable`] if no contact point responds or authentication fails; [`StoreError::Invalid`] for
/// invalid TLS files.
pub(super) async fn connect(options: &ScyllaOptions) -> Result<Session, StoreError> {
    let connections = NonZeroUsize::new(options.connections).unwrap_or(NonZeroUsize::MIN);
    let mut builder = SessionBuilder::new()
        .known_nodes(&options.contact_points)
        .default_execution_profile_handle(Profiles::new(options, None).read)
        .pool_size(PoolSize::PerShard(connections))
        .connection_timeout(options.connect_timeout)
        .keepalive_interval(KEEPALIVE)
        .keepalive_timeout(KEEPALIVE)
        // Other keyspaces of the database may have thousands of tables.
        .keyspaces_to_fetch([&options.keyspace])
        // A migration would read all tables again after each change.
        .refresh_metadata_on_auto_schema_agreement(false)
        .tcp_keepalive_interval(Duration::from_secs(10));
    if let Some(tls) = &options.tls {
        builder = builder.tls_context(Some(tls::config(tls)?));
    }
    if let Some(credentials) = &options.credentials {
        builder = builder.user(&credentials.user, &credentials.password);
    }
    let session = builder.build().await;
    session
        .map_err(|error| StoreError::Unavailable(format!("{}: {error}", options.contact_points.join(", "))))
}

/// Detects the database system, by a table that only ScyllaDB has and that every role may read.
pub(super) async fn dialect(session: &Session) -> Result<Dialect, StoreError> {
    let only_in_scylla = "SELECT keyspace_name FROM system_schema.scylla_keyspaces LIMIT 1";
    if query_unless(session, only_in_scylla, &DbError::Invalid).await?.is_some() {
        let version = "SELECT version FROM system.versions WHERE key = 'local'";
        let found = query_unless(session, version, &DbError::Unauthorized).await?;
        return Ok(Dialect::Scylla(first_value(found)?));
    }
    let cassandra = "SELECT release_version FROM system.local WHERE key = 'local'";
    let found: Option<(Option<String>,)> = read_first(session, cassandra, ()).await?;
    Ok(Dialect::Cassandra(found.and_then(|(version,)| version).unwrap_or_default()))
}

/// Whether a keyspace uses tablets. Cassandra lacks the table, and ScyllaDB without tablets lacks the column.
pub(super) async fn uses_tablets(session: &Session, keyspace: &str) -> Result<bool, StoreError> {
    let query = format!(
        "SELECT initial_tablets FROM system_schema.scylla_keyspaces WHERE keyspace_name = '{keyspace}'"
    );
    let found = query_unless(session, &query, &DbError::Invalid).await?;
    Ok(first_value::<i32>(found)?.is_some())
}

/// The result of a query; `None` if the database refuses it with the `expected` error. Other errors say nothing about the database.
async fn query_unless(
    session: &Session,
    query: &str,
    expected: &DbError,
) -> Result<Option<QueryResult>, StoreError> {
    match session.query_unpaged(query, ()).await {
        Ok(found) => Ok(Some(found)),
        Err(ExecutionError::LastAttemptError(RequestAttemptError::DbError(error, _)))
            if error == *expected =>
        {
            Ok(None)
        }
        Err(error) => Err(errors::of_read(&error)),
    }
}

fn first_value<T: for<'a> DeserializeValue<'a, 'a>>(
    found: Option<QueryResult>,
) -> Result<Option<T>, StoreError> {
    let row = found.map(response::first::<(Option<T>,)>).transpose()?;
    Ok(row.flatten().and_then(|(value,)| value))
}

/// Whether a keyspace exists.
pub(super) async fn has_keyspace(session: &Session, keyspace: &str) -> Result<bool, StoreError> {
    let query = "SELECT keyspace_name FROM system_schema.keyspaces WHERE keyspace_name = ?";
    Ok(read_first::<Row>(session, query, (keyspace,)).await?.is_some())
}

/// Whether a keyspace has a table.
pub(super) async fn has_table(session: &Session, keyspace: &str, table: &str) -> Result<bool, StoreError> {
    let query = "SELECT table_name FROM system_schema.tables WHERE keyspace_name = ? AND table_name = ?";
    Ok(read_first::<Row>(session, query, (keyspace, table)).await?.is_some())
}

/// The first row of a read that is not prepared.
pub(super) async fn read_first<R: for<'a> DeserializeRow<'a, 'a>>(
    session: &Session,
    query: impl Into<Statement>,
    values: impl SerializeRow,
) -> Result<Option<R>, StoreError> {
    response::first(session.query_unpaged(query, values).await.map_err(|error| errors::of_read(&error))?)
}

//! The current session, and a new one when the database returns: the driver waits up to 10 s between its attempts to reach a
//! node, and has no setting for that.
//!
//! Requests take their values as trait objects, and return boxed futures. Otherwise the compiler would generate the driver's request loop
//! for each type of values, and prove in each method of the store that the loop is `Send`.

use std::{
    net::SocketAddr,
    sync::{Arc, PoisonError, RwLock, Weak},
    time::Duration,
};

use futures_util::future::BoxFuture;
use scylla::{
    client::{pager::QueryPager, session::Session},
    cluster::Node,
    errors::{ExecutionError, PagerExecutionError},
    response::{PagingState, PagingStateResponse, query_result::QueryResult},
    serialize::row::SerializeRow,
    statement::{batch::Batch, prepared::PreparedStatement},
};
use tokio::{
    net::TcpStream,
    time::{sleep, timeout},
};

use super::{Core, session};

/// How often the connection is looked at.
const LOOK_EVERY: Duration = Duration::from_millis(250);
/// Longest time for a node to accept a connection.
const ACCEPT: Duration = Duration::from_secs(1);
/// After a node has accepted a connection and then not answered.
const NOT_READY: Duration = Duration::from_secs(1);

/// The values of one statement.
pub(super) type Values<'a> = &'a (dyn SerializeRow + Sync);

/// Holds the current session.
pub(super) struct Connection(RwLock<Arc<Session>>);

impl Connection {
    pub(super) fn new(session: Session) -> Self {
        Self(RwLock::new(Arc::new(session)))
    }

    pub(super) fn session(&self) -> Arc<Session> {
        Arc::clone(&self.0.read().unwrap_or_else(PoisonError::into_inner))
    }

    pub(super) fn execute<'a>(
        &'a self,
        statement: &'a PreparedStatement,
        values: Values<'a>,
    ) -> BoxFuture<'a, Result<QueryResult, ExecutionError>> {
        Box::pin(async move { self.session().execute_unpaged(statement, values).await })
    }

    pub(super) fn execute_page<'a>(
        &'a self,
        statement: &'a PreparedStatement,
        values: Values<'a>,
        position: PagingState,
    ) -> BoxFuture<'a, Result<(QueryResult, PagingStateResponse), ExecutionError>> {
        Box::pin(async move { self.session().execute_single_page(statement, values, position).await })
    }

    pub(super) fn execute_pages<'a>(
        &'a self,
        statement: &'a PreparedStatement,
        values: Values<'a>,
    ) -> BoxFuture<'a, Result<QueryPager, PagerExecutionError>> {
        Box::pin(async move { self.session().execute_iter(statement.clone(), values).await })
    }

    pub(super) fn execute_batch<'a>(
        &'a self,
        batch: &'a Batch,
        values: &'a [Values<'a>],
    ) -> BoxFuture<'a, Result<QueryResult, ExecutionError>> {
        Box::pin(async move { self.session().batch(batch, values).await })
    }

    fn replace(&self, session: Session) {
        *self.0.write().unwrap_or_else(PoisonError::into_inner) = Arc::new(session);
    }
}

/// Makes a new session whenever no node is connected and one accepts connections, until the store is dropped.
pub(super) async fn keep_connected(core: Weak<Core>) {
    loop {
        sleep(LOOK_EVERY).await;
        let Some(core) = core.upgrade() else { return };
        let Some(nodes) = disconnected_nodes(&core) else { continue };
        if !is_any_accepting(&nodes).await {
            continue;
        }
        match session::connect(&core.options).await {
            Ok(session) => {
                core.connection.replace(session);
                tracing::info!("connected to the database again");
            }
            Err(error) => {
                tracing::debug!(%error, "a database node accepts connections, but is not ready");
                sleep(NOT_READY).await;
            }
        }
    }
}

/// The nodes that requests go to, if none of them is connected.
fn disconnected_nodes(core: &Core) -> Option<Vec<SocketAddr>> {
    let state = core.session().get_cluster_state();
    let is_used = |node: &&Arc<Node>| core.data_centre.is_none() || node.datacenter == core.data_centre;
    let nodes: Vec<_> = state.get_nodes_info().iter().filter(is_used).collect();
    let address = |node: &&Arc<Node>| SocketAddr::new(node.address.ip(), node.address.port());
    (!nodes.iter().any(|node| node.is_connected())).then(|| nodes.iter().map(address).collect())
}

async fn is_any_accepting(nodes: &[SocketAddr]) -> bool {
    for node in nodes {
        if matches!(timeout(ACCEPT, TcpStream::connect(node)).await, Ok(Ok(_))) {
            return true;
        }
    }
    false
}

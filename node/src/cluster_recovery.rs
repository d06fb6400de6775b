//! Lets the remaining servers continue after more than half of a cluster is gone for good.
//!
//! Gossip can't tell that from a partition, but the database can: each server renews a heartbeat there. An isolated server gives up on
//! the missing servers when none of their heartbeats has changed while it renewed its own several times. It compares no clocks, and
//! an outage of the database does not count as silence.

use std::{sync::Arc, time::Duration};

use actors::Clock;
use cluster::Cluster;
use futures_util::future::try_join_all;
use protocol::Millis;
use serde::{Deserialize, Serialize};
use store::{
    StoreError,
    traits::{
        documents::{Lifetime, Record, Records},
        kinds::kind,
    },
};
use tokio::time::sleep;

use crate::context::NodeContext;

/// Between two heartbeats.
const INTERVAL: Duration = Duration::from_secs(10);
/// A server that has missed this many heartbeats is gone.
const MISSED_HEARTBEATS: u32 = 3;
/// How long the heartbeat of a server that is gone stays in the database.
const KEPT: Millis = 60 * 60 * 1_000;

#[derive(Clone, Serialize, Deserialize)]
struct ServerHeartbeat {
    node: String,
    at: Millis,
}

impl Record for ServerHeartbeat {
    kind! {
        name: "server_heartbeat", owner: Nobody, retention: Expiring, since: V0_3, other_users: Absent,
        restore: AsInBackup("it describes a server that has stopped"), archive: Internal,
    }

    fn key(&self) -> (u128, u128) {
        key_of(&self.node)
    }

    fn lifetime(&self) -> Option<Lifetime> {
        Some(Lifetime { from: self.at, until: self.at + KEPT })
    }
}

/// Each server has a partition of its own, so that their conditional writes don't compete.
fn key_of(node: &str) -> (u128, u128) {
    let mut parent = [0; 16];
    blake3::Hasher::new().update(node.as_bytes()).finalize_xof().fill(&mut parent);
    (u128::from_be_bytes(parent), 0)
}

/// The missing servers, each with its last heartbeat.
type Heartbeats = Vec<(Arc<str>, Option<Millis>)>;

/// Counts the consecutive rounds with the same heartbeats.
#[derive(Default)]
struct Silence {
    last: Heartbeats,
    rounds: u32,
}

impl Silence {
    /// Returns the missing servers once all of them are gone.
    fn observe(&mut self, heartbeats: Heartbeats) -> Option<Vec<Arc<str>>> {
        self.rounds = if !heartbeats.is_empty() && heartbeats == self.last { self.rounds + 1 } else { 0 };
        self.last = heartbeats;
        (self.rounds >= MISSED_HEARTBEATS).then(|| self.last.iter().map(|(id, _)| Arc::clone(id)).collect())
    }
}

/// Runs until it is dropped.
pub(crate) async fn run(node: NodeContext, cluster: Cluster) {
    let mut silence = Silence::default();
    loop {
        sleep(INTERVAL).await;
        let heartbeats = exchange_heartbeats(&node, &cluster).await;
        let heartbeats = heartbeats
            .inspect_err(|error| tracing::warn!(%error, "can't exchange heartbeats through the database"));
        if let Some(gone) = silence.observe(heartbeats.unwrap_or_default()) {
            tracing::warn!(?gone, "the missing servers no longer use the database: continuing without them");
            cluster.give_up_on(gone);
        }
    }
}

/// Renews this server's heartbeat, and reads those of the missing servers.
async fn exchange_heartbeats(node: &NodeContext, cluster: &Cluster) -> Result<Heartbeats, StoreError> {
    let records = &Records::new(&*node.store);
    let own = ServerHeartbeat { node: cluster.view().me.id().to_owned(), at: node.clock.now() };
    records.change(own.key(), |_| Some(own.clone())).await?;
    let missing = cluster.missing_nodes();
    if missing.is_empty() {
        return Ok(Vec::new());
    }
    tracing::warn!(?missing, "this server is isolated, and waits while a missing server uses the database");
    let read = |id: Arc<str>| async move {
        records.get(key_of(&id)).await.map(|found| (id, found.map(|heartbeat| heartbeat.at)))
    };
    try_join_all(missing.into_iter().map(read)).await
}

#[cfg(test)]
mod tests {
    use super::*;

    /// The first round in which two servers are gone. One has no heartbeat; 0 stands for a failure of the database.
    fn gone_in_round(heartbeats_of_other: &[Millis]) -> Option<usize> {
        let mut silence = Silence::default();
        let read = |at| if at == 0 { Vec::new() } else { vec![("b".into(), None), ("c".into(), Some(at))] };
        heartbeats_of_other.iter().position(|at| silence.observe(read(*at)).is_some())
    }

    #[test]
    fn a_heartbeat_of_0_3_0_keeps_its_key_and_content() {
        let mut lines = include_str!("../../store/fixtures/bf25a94f/documents.txt").lines();
        let stored = lines.find_map(|line| line.strip_prefix("server_heartbeat ")).unwrap();
        let heartbeat: ServerHeartbeat = serde_json::from_str(stored.splitn(3, ' ').last().unwrap()).unwrap();
        let ((parent, id), content) = (heartbeat.key(), serde_json::to_string(&heartbeat).unwrap());
        assert_eq!(format!("{parent:032x} {id:032x} {content}"), stored);
    }

    #[test]
    fn servers_are_gone_when_none_of_them_has_written_while_the_database_worked() {
        assert_eq!(gone_in_round(&[7, 7, 7, 7]), Some(3));
        assert_eq!(gone_in_round(&[7, 7, 7, 8, 8, 8, 2, 2]), None);
        assert_eq!(gone_in_round(&[7, 7, 0, 0, 0, 0, 7, 7, 7, 7]), Some(9));
    }
}

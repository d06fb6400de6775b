//! Finishes what a crashed server had only in memory: push notifications, and the removal of deleted content.
//!
//! Each server stores a [`ServerRun`] while it runs. If that outlasts its server, the next server, or another one of the cluster, reads the
//! newest entries of the rooms that were placed on the crashed one. So a message costs no write for this, and a notification may be sent twice.

use std::{sync::Arc, time::Duration};

use actors::{Clock, Rooms};
use cluster::{
    Cluster, NodeName,
    gossip::NodeRole,
    placement::{Candidate, Placement},
};
use protocol::{Millis, RoomId, entry::Durability};
use push::Notifier;
use serde::{Deserialize, Serialize};
use store::{
    StoreError,
    rules::{programs::integrations::RecordId, removal::erasure},
    traits::{
        documents::{Record, Records},
        kinds::kind,
        log::{BUCKET_ROWS, RECENT_ROWS, Row},
        members::RoomRecord,
        paging::Pager,
    },
};
use tokio::time::sleep;

use crate::{config::ServerRole, context::NodeContext};

/// The parent of all runs. The server on which it is placed looks for crashes.
const SLOT: u128 = 0;
/// How often a run is stored while notifications are sent. Those of about this time are sent again after a crash.
const CHECKPOINT_INTERVAL: Duration = Duration::from_secs(20);
/// An entry has its time before it is stored, which may take this long.
const APPEND_MS: Millis = 10_000;
/// Deletions from this time before a checkpoint may not have removed their content.
const ERASURE_MS: Millis = 10 * 60_000;
/// The pause after a failure of the store.
const RETRY_PAUSE: Duration = Duration::from_secs(5);
/// Rooms that are read at once.
const PAGE: usize = 200;

/// A server from its start to its orderly stop. Its JSON is a stored format.
#[derive(Debug, Clone, Serialize, Deserialize)]
struct ServerRun {
    id: RecordId,
    /// Its name and generation in the cluster.
    node: Option<(String, u64)>,
    /// The notifications of all earlier messages are finished.
    since: Millis,
}

impl Record for ServerRun {
    kind! {
        name: "server_run", owner: Server, retention: Permanent, since: V0_5, other_users: Absent,
        restore: AsInBackup("the work is checked again before it is done"), archive: Internal,
    }

    fn key(&self) -> (u128, u128) {
        (SLOT, self.id.as_u128())
    }
}

/// Records this server's run, and recovers those of others.
pub(crate) struct Crashes {
    node: NodeContext,
    rooms: Rooms,
    cluster: Option<Cluster>,
    notifier: Option<Arc<Notifier>>,
    own: ServerRun,
}

impl Crashes {
    /// Stores the run. Call it before the server accepts messages.
    pub(crate) async fn start(
        node: &NodeContext,
        rooms: Rooms,
        cluster: Option<Cluster>,
        notifier: Option<Arc<Notifier>>,
    ) {
        if cluster.is_some() && !node.config.cluster.roles.contains(&ServerRole::Rooms) {
            return;
        }
        let name = cluster.as_ref().map(|cluster| cluster.view().me.clone());
        let own = ServerRun {
            id: RecordId::from_u128(node.random.bits()),
            node: name.map(|name| (name.id().to_owned(), name.generation())),
            since: node.clock.now(),
        };
        let crashes = Self { node: node.clone(), rooms, cluster, notifier, own };
        crashes.store_run(&crashes.own).await;
        node.tasks.spawn(async move {
            let work = async { tokio::join!(crashes.checkpoint_forever(), crashes.recover_forever()) };
            crashes.node.stop.run_until_cancelled(work).await;
            if let Err(error) = crashes.runs().delete(crashes.own.key()).await {
                tracing::warn!(%error, "can't record the stop: some notifications may be sent again");
            }
        });
    }

    async fn checkpoint_forever(&self) {
        let Some(notifier) = &self.notifier else { return };
        let mut run = self.own.clone();
        loop {
            if notifier.oldest_unfinished().is_none() {
                notifier.progressed().await;
            }
            sleep(CHECKPOINT_INTERVAL).await;
            let stored = self.node.clock.now().saturating_sub(APPEND_MS);
            run.since =
                run.since.max(notifier.oldest_unfinished().map_or(stored, |oldest| oldest.min(stored)));
            self.store_run(&run).await;
        }
    }

    async fn store_run(&self, run: &ServerRun) {
        match self.runs().change(run.key(), |_| Some(run.clone())).await {
            Ok(_) | Err(StoreError::NotFinalised(_)) => {}
            Err(error) => tracing::warn!(%error, "can't record which notifications a crash would lose"),
        }
    }

    async fn recover_forever(&self) {
        let mut changes = self.rooms.servers().cluster_changes();
        loop {
            changes.mark_unchanged();
            if let Err(error) = self.recover_all().await {
                tracing::warn!(%error, "the work of a crashed server waits for the database");
                sleep(RETRY_PAUSE).await;
            } else if changes.changed().await.is_err() {
                return;
            }
        }
    }

    async fn recover_all(&self) -> Result<(), StoreError> {
        if !self.rooms.is_home(SLOT) {
            return Ok(());
        }
        for run in self.runs().list_all(SLOT).await?.iter().filter(|run| run.id != self.own.id) {
            let name = run.node.as_ref().and_then(|(id, generation)| NodeName::new(id, *generation).ok());
            let Some((name, cluster)) = name.zip(self.cluster.as_ref()) else {
                self.recover(run, self.own.since, |_| true).await?;
                continue;
            };
            let view = cluster.view();
            if view.members.iter().all(|member| member.name != name) {
                let others = view.placeable(NodeRole::Rooms).map(|member| member.name.clone());
                let nodes = others.filter(|other| other.id() != name.id()).chain([name.clone()]);
                let placement = Placement::new(nodes.map(Candidate::new));
                let was_there = |room: RoomId| placement.home(room.as_u128()) == Some(name.peer());
                self.recover(run, self.node.clock.now(), was_there).await?;
            }
        }
        Ok(())
    }

    /// Entries after `until` were written by servers that run.
    async fn recover(
        &self,
        run: &ServerRun,
        until: Millis,
        was_there: impl Fn(RoomId) -> bool,
    ) -> Result<(), StoreError> {
        let (store, mut pager) = (&*self.node.store, Pager::default());
        while pager.has_more() {
            for room in pager.advance(store.all_rooms(pager.cursor(), PAGE).await?) {
                if room.durability == Durability::Durable && !room.deleted && was_there(room.room) {
                    match self.recover_room(&room, run.since, until).await {
                        Err(error @ (StoreError::Corrupt(_) | StoreError::Invalid(_))) => {
                            tracing::warn!(room.id = %room.room, %error, "can't finish the work of a crashed server");
                        }
                        done => done?,
                    }
                }
            }
        }
        self.runs().delete(run.key()).await.map(drop)
    }

    async fn recover_room(&self, room: &RoomRecord, since: Millis, until: Millis) -> Result<(), StoreError> {
        let (store, now) = (&*self.node.store, self.node.clock.now());
        let mut rows = self.rows_since(room.room, since.saturating_sub(ERASURE_MS)).await?;
        if let Some((deletion, last)) = rows.iter().find(|row| row.deletion().is_some()).zip(rows.last()) {
            erasure::run_deleted(store, room.room, deletion.seq, last.seq, now).await?;
        }
        rows.retain(|row| (since..=until).contains(&row.at));
        match &self.notifier {
            Some(notifier) => notifier.repeat(room, &rows).await,
            None => Ok(()),
        }
    }

    /// The newest rows from this time on, at most a bucket's. For a quiet room, it reads one row.
    async fn rows_since(&self, room: RoomId, since: Millis) -> Result<Vec<Row>, StoreError> {
        let store = &*self.node.store;
        let head = store.heads(&[room]).await?.pop().unwrap_or(0);
        let mut rows = Vec::new();
        for limit in [1, RECENT_ROWS, BUCKET_ROWS as usize] {
            rows = store.rows_after(room, head.saturating_sub(limit as u64), head, limit).await?;
            if rows.first().is_none_or(|first| first.at < since) || rows.len() < limit {
                break;
            }
        }
        rows.retain(|row| row.at >= since);
        Ok(rows)
    }

    fn runs(&self) -> Records<'_, ServerRun> {
        Records::new(&*self.node.store)
    }
}

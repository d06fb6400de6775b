//! Finalises an update once no server of an earlier release can be running. [`store::traits::updates`] says what that allows.
//!
//! Those servers check the schema version only when they start, and don't register in the database. So each new server records the old
//! ones that gossip shows it, by the [`rules`]. The record outlasts restarts, and the short memory of gossip.

mod rules;

use std::{
    collections::BTreeSet,
    sync::{Arc, Mutex, MutexGuard, PoisonError},
    time::Duration,
};

use actors::Rooms;
use anyhow::{Result, bail, ensure};
use cluster::{Cluster, gossip::KnownNode};
use operations::{
    Operations,
    Principal::Operator,
    administration::problems::{UpdateState, UpdateStatus},
    audit::Action,
};
use store::drivers::scylla::{LEASE_DURATION, PendingUpdate, UpdateDecision, UpdateOutcome};
use tokio::time::{Instant, sleep, timeout};

use crate::{context::NodeContext, stores::OpenStore};

/// How often a server looks, in memory, whether the cluster has changed.
const TICK: Duration = Duration::from_millis(250);
/// Before the next attempt when the database has failed.
const RETRY: Duration = Duration::from_secs(2);
/// How long a status report waits for the database.
const STATUS_TIMEOUT: Duration = Duration::from_secs(3);
const VERSION: &str = env!("CARGO_PKG_VERSION");

/// This server's part in an update.
pub(crate) struct Finalisation {
    store: OpenStore,
    operations: Arc<Operations>,
    rooms: Rooms,
    /// `None` outside a cluster.
    cluster: Option<Cluster>,
    /// How long all servers must have run this release.
    delay: Duration,
    /// `None` while this server can't tell that all of them run it.
    countdown: Mutex<Option<Countdown>>,
}

/// The wait for the automatic finalisation.
#[derive(Clone, Copy)]
struct Countdown {
    ends_at: Instant,
    /// [`PendingUpdate::old_renewals`] at its start. If that rises, the wait begins again.
    old_renewals: u64,
}

/// Finalises while all servers are stopped, for example after a restore.
pub(crate) async fn finalise_offline(node: &NodeContext, operations: &Operations) -> Result<()> {
    let OpenStore::Scylla(store) = &node.opened else { return Ok(()) };
    node.opened.ensure_unused(&node.config).await?;
    if store.change_update(|_| UpdateDecision::Finalise).await? == UpdateOutcome::FinalisedNow {
        operations.audit.try_record(Operator.action(Action::UpdateFinalised, VERSION)).await?;
    }
    Ok(())
}

impl Finalisation {
    pub(crate) fn new(
        node: &NodeContext,
        operations: Arc<Operations>,
        rooms: Rooms,
        cluster: Option<Cluster>,
    ) -> Arc<Self> {
        let delay = Duration::from_secs(node.config.cluster.finalise_after_s.into());
        Arc::new(Self {
            store: node.opened.clone(),
            operations,
            rooms,
            cluster,
            delay,
            countdown: Mutex::default(),
        })
    }

    /// Follows the cluster, and returns when the update is finalised. It asks the database when something has changed, and once a
    /// minute for the renewals that other servers have counted.
    pub(crate) async fn run(self: Arc<Self>) {
        let (mut handled, mut handled_at) = (None, Instant::now());
        loop {
            let is_due = || self.remaining() == Some(Duration::ZERO);
            let announced = self.rooms.servers().settings_version();
            let situation = Some((self.known_nodes(), self.sees_cluster(), announced, is_due()));
            if situation != handled || handled_at.elapsed() >= LEASE_DURATION {
                match self.finalise_if(|update| is_due() && !update.is_held, "automatically").await {
                    Ok(None) => return,
                    Ok(Some(_)) => (handled, handled_at) = (situation, Instant::now()),
                    Err(error) => {
                        tracing::warn!(%error, "can't check the state of the update: trying again");
                        sleep(RETRY).await;
                    }
                }
            }
            sleep(TICK).await;
        }
    }

    /// The state for operators, also while the database does not respond.
    pub(crate) async fn status(&self) -> UpdateStatus {
        match timeout(STATUS_TIMEOUT, self.change(|_| UpdateDecision::Wait)).await {
            Ok(Ok(UpdateOutcome::Pending(update))) => self.status_of(&update),
            Ok(Ok(_)) => rules::finalised_status(&self.known_nodes()),
            Ok(Err(_)) | Err(_) => UpdateStatus { state: UpdateState::Unknown, ..UpdateStatus::default() },
        }
    }

    /// Finalises at once, even if the update is held.
    pub(crate) async fn finalise(&self) -> Result<()> {
        let Some(update) = self.finalise_if(|_| true, "by the operator").await? else { return Ok(()) };
        let UpdateStatus { old_servers, vanished_servers, .. } = self.status_of(&update);
        ensure!(old_servers.is_empty(), "update these servers first: {}", old_servers.join(", "));
        ensure!(
            vanished_servers.is_empty(),
            "these servers vanished while they ran the previous release, and may still run: {}. Start each with this version, or make \
             sure that it has stopped and run `rookery admin confirm-stopped NAME`",
            vanished_servers.join(", ")
        );
        bail!("this server is not ready, so it can't tell which versions the others run")
    }

    /// Switches automatic finalisation off, or on again.
    pub(crate) async fn hold(&self, is_held: bool) -> Result<()> {
        self.edit(|update| update.is_held = is_held).await?;
        let action = if is_held { Action::UpdateHeld } else { Action::UpdateResumed };
        Ok(self.operations.audit.try_record(Operator.action(action, VERSION)).await?)
    }

    /// Accepts the operator's word that a vanished server has stopped. `name` may end with a generation, as in `rookery admin nodes`.
    pub(crate) async fn confirm_stopped(&self, name: &str) -> Result<()> {
        let (name, mut confirmed) = (name.split_once('.').map_or(name, |(id, _)| id), Ok(()));
        self.edit(|update| confirmed = rules::confirm_stopped(update, &self.known_nodes(), name)).await?;
        confirmed?;
        Ok(self.operations.audit.try_record(Operator.action(Action::NodeStopConfirmed, name)).await?)
    }

    /// Stores a decision of the operator, and has the other servers read it.
    async fn edit(&self, mut edit: impl FnMut(&mut PendingUpdate) + Send) -> Result<()> {
        let outcome = self.change(|update| {
            edit(update);
            UpdateDecision::Wait
        });
        ensure!(outcome.await? != UpdateOutcome::FinalisedBefore, "the update is already finalised");
        self.rooms.servers().settings_changed();
        Ok(())
    }

    /// Finalises if that is wanted and safe. `how` is for the logs. Returns the update if it is still pending.
    async fn finalise_if(
        &self,
        is_wanted: impl Fn(&PendingUpdate) -> bool + Sync,
        how: &str,
    ) -> Result<Option<PendingUpdate>> {
        let decide = |update: &mut PendingUpdate| {
            if is_wanted(update) && self.is_safe(update) {
                UpdateDecision::Finalise
            } else {
                UpdateDecision::Wait
            }
        };
        let outcome = self.change(decide).await?;
        if outcome == UpdateOutcome::FinalisedNow {
            tracing::info!("the update was finalised {how}: the previous release can no longer start");
            self.rooms.servers().settings_changed();
            self.operations
                .audit
                .record(Operator.action(Action::UpdateFinalised, VERSION).with_detail(how))
                .await;
        }
        Ok(if let UpdateOutcome::Pending(update) = outcome { Some(update) } else { None })
    }

    /// Adds what gossip shows to the pending update, and lets `decide` change it further.
    async fn change(
        &self,
        mut decide: impl FnMut(&mut PendingUpdate) -> UpdateDecision + Send,
    ) -> Result<UpdateOutcome> {
        let OpenStore::Scylla(store) = &self.store else { return Ok(UpdateOutcome::FinalisedBefore) };
        let outcome = store.change_update(|update| {
            rules::observe(update, &self.known_nodes());
            self.update_countdown(update);
            decide(update)
        });
        Ok(outcome.await?)
    }

    fn update_countdown(&self, update: &PendingUpdate) {
        let (mut countdown, old_renewals) = (self.countdown(), update.old_renewals);
        let running = countdown.filter(|running| running.old_renewals == old_renewals);
        let new = Countdown { ends_at: Instant::now() + self.delay, old_renewals };
        *countdown = self.is_safe(update).then_some(running.unwrap_or(new));
    }

    fn remaining(&self) -> Option<Duration> {
        self.countdown().map(|countdown| countdown.ends_at.saturating_duration_since(Instant::now()))
    }

    fn status_of(&self, update: &PendingUpdate) -> UpdateStatus {
        rules::status(update, &self.known_nodes(), self.remaining())
    }

    fn is_safe(&self, update: &PendingUpdate) -> bool {
        self.sees_cluster() && !rules::is_blocked(update)
    }

    fn sees_cluster(&self) -> bool {
        self.cluster.as_ref().is_none_or(Cluster::is_ready)
    }

    fn known_nodes(&self) -> BTreeSet<KnownNode> {
        self.cluster.as_ref().map(Cluster::known_nodes).unwrap_or_default()
    }

    fn countdown(&self) -> MutexGuard<'_, Option<Countdown>> {
        self.countdown.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

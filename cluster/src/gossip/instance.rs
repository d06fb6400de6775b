//! One generation of gossip: a chitchat task, and the loop that writes to it and reads its state once per interval.

use std::{sync::Arc, time::Duration};

use chitchat::{
    Chitchat, ChitchatConfig, ChitchatHandle, ChitchatId, FailureDetectorConfig, KeyChangeEvent,
    ListenerHandle, ProtocolVersion, spawn_chitchat,
};
use tokio::time::{MissedTickBehavior, timeout};
use tokio_util::task::AbortOnDropHandle;

use super::{
    GossipEvent, PUBLISHED,
    announcement::{self, NodeAnnouncement},
    membership::{GossipSnapshot, KnownNode, ObservedNode},
    metrics::count,
    seeds,
    state::GossipCore,
};
use crate::NodeName;

/// Threshold of the phi accrual failure detector: a node that is silent for this many mean heartbeat intervals is dead.
const PHI_THRESHOLD: f64 = 8.0;

/// Heartbeats that the mean interval is computed from. There are few, so that the assumed first intervals keep their
/// weight, and the detection time has a minimum.
const SAMPLE_WINDOW: usize = 16;

/// Heartbeat intervals that chitchat assumes before it has measured any.
const ASSUMED_SAMPLES: usize = 5;

/// Assumed heartbeat interval, for gossip intervals of 200 ms and more. With [`PHI_THRESHOLD`] and [`SAMPLE_WINDOW`], a
/// node is declared dead after 3.3 s at an interval of 200 ms. In measurements a pause of 3 s was never taken for
/// death; with shorter times, one of 1 s often was.
const ASSUMED_INTERVAL: Duration = Duration::from_millis(1_500);

/// How long chitchat remembers dead nodes. Deleted keys would be remembered as long, but none is ever deleted.
const DEAD_NODE_MEMORY: Duration = Duration::from_mins(15);

/// Time limit for a clean shutdown of chitchat.
const SHUTDOWN_TIMEOUT: Duration = Duration::from_secs(1);

/// How a generation of gossip ended.
pub(super) enum InstanceEnd {
    Stopped,
    Failed(String),
}

/// Runs one generation of gossip until it is stopped or fails.
pub(super) async fn run(core: Arc<GossipCore>, me: NodeName) -> InstanceEnd {
    match GossipInstance::start(core, me).await {
        Ok(instance) => instance.run().await,
        Err(error) => InstanceEnd::Failed(format!("{error:#}")),
    }
}

struct GossipInstance {
    core: Arc<GossipCore>,
    chitchat: Arc<ChitchatHandle>,
    /// Sequence number of the last write to the local keys that chitchat has.
    synced: u64,
    _values: ListenerHandle,
    _seeds: AbortOnDropHandle<()>,
}

impl GossipInstance {
    async fn start(core: Arc<GossipCore>, me: NodeName) -> anyhow::Result<Self> {
        let (keys, synced) = core.shared.keys_changed_since(0);
        let chitchat = spawn_chitchat(config(&core, &me), keys, &core.transport()).await?;
        // On this single-threaded runtime, chitchat's task can't run before the next `await` that waits, so no value is
        // missed before the subscription.
        let values = chitchat.with_chitchat(|chitchat| subscribe(chitchat, &core, &me)).await;
        let chitchat = Arc::new(chitchat);
        let seeds = tokio::spawn(seeds::discover(core.clone(), chitchat.clone()));
        Ok(Self { core, chitchat, synced, _values: values, _seeds: AbortOnDropHandle::new(seeds) })
    }

    async fn run(mut self) -> InstanceEnd {
        let core = self.core.clone();
        let mut ticks = tokio::time::interval(core.settings.interval);
        ticks.set_missed_tick_behavior(MissedTickBehavior::Delay);
        let task_ended = self.chitchat.termination_watcher();
        tokio::pin!(task_ended);
        loop {
            tokio::select! {
                biased;
                () = core.shared.stop.cancelled() => {
                    let _ = self.chitchat.initiate_shutdown();
                    let _ = timeout(SHUTDOWN_TIMEOUT, task_ended).await;
                    return InstanceEnd::Stopped;
                }
                ended = &mut task_ended => {
                    return InstanceEnd::Failed(ended.err().map_or("the chitchat task ended without an error".into(), |error| error.to_string()));
                }
                () = injected_failures(&core, &self.chitchat) => {}
                () = core.shared.keys_changed.notified() => {
                    // After a change of its state, this node updates its own view at once: a draining node then hands
                    // over its rooms before other nodes claim them.
                    if self.sync_keys().await {
                        self.observe(Duration::ZERO).await;
                        core.deliver_events();
                    }
                }
                scheduled = ticks.tick() => {
                    let _ = self.sync_keys().await; // the state is read in any case
                    self.observe(scheduled.elapsed()).await;
                    core.deliver_events();
                }
            }
        }
    }

    /// Passes new writes to chitchat. Returns whether the state of this node changed.
    async fn sync_keys(&mut self) -> bool {
        let (entries, synced) = self.core.shared.keys_changed_since(self.synced);
        self.synced = synced;
        if entries.is_empty() {
            return false;
        }
        let state_changed = entries.iter().any(|(key, _)| key == announcement::STATE);
        let chitchat = self.chitchat.chitchat();
        let mut chitchat = chitchat.lock().await;
        let this_node = chitchat.self_node_state();
        entries.into_iter().for_each(|(key, value)| this_node.set(key, value));
        state_changed
    }

    async fn observe(&self, late: Duration) {
        let metrics = &self.core.metrics;
        gauge(&metrics.late_us, late.as_micros());
        let snapshot = {
            let chitchat = self.chitchat.chitchat();
            let chitchat = chitchat.lock().await;
            gauge(&metrics.dead, chitchat.dead_nodes().count() as u128);
            gauge(&metrics.known, chitchat.node_states().len() as u128);
            let alive: Vec<_> =
                chitchat.live_nodes().filter_map(|node| observed_node(&chitchat, node)).collect();
            let dead = chitchat
                .dead_nodes()
                .filter_map(|node| KnownNode::of(&observed_node(&chitchat, node)?, false));
            *self.core.shared.known_nodes() =
                alive.iter().filter_map(|node| KnownNode::of(node, true)).chain(dead).collect();
            GossipSnapshot {
                at: self.core.uptime(),
                late,
                detection_time: detection_time(&chitchat, self.core.settings.interval),
                alive,
            }
        };
        gauge(&metrics.live, snapshot.alive.len() as u128);
        gauge(&metrics.detection_ms, snapshot.detection_time.as_millis());
        self.core.observe(&snapshot);
    }
}

#[cfg(not(test))]
async fn injected_failures(_: &GossipCore, _: &ChitchatHandle) {
    std::future::pending().await
}

/// Failures that tests inject.
#[cfg(test)]
async fn injected_failures(core: &GossipCore, chitchat: &ChitchatHandle) {
    tokio::select! {
        () = core.shared.kill.notified() => chitchat.abort(),
        () = core.shared.freeze.notified() => std::thread::sleep(2 * detection_time(&*chitchat.chitchat().lock().await, core.settings.interval)),
    }
}

fn gauge(gauge: &std::sync::atomic::AtomicU64, value: u128) {
    gauge.store(u64::try_from(value).unwrap_or(u64::MAX), std::sync::atomic::Ordering::Relaxed);
}

fn config(core: &Arc<GossipCore>, me: &NodeName) -> ChitchatConfig {
    let (settings, metrics) = (&core.settings, core.metrics.clone());
    ChitchatConfig {
        chitchat_id: ChitchatId::new(me.id(), me.generation(), settings.advertise),
        cluster_id: settings.cluster_id.clone(),
        gossip_interval: settings.interval,
        listen_addr: settings.advertise,
        seed_nodes: seeds::addresses(&settings.seeds),
        failure_detector_config: FailureDetectorConfig {
            phi_threshold: PHI_THRESHOLD,
            sampling_window_size: SAMPLE_WINDOW,
            initial_interval: assumed_interval(settings.interval),
            max_interval: max_interval(settings.interval),
            dead_node_grace_period: DEAD_NODE_MEMORY,
        },
        marked_for_deletion_grace_period: DEAD_NODE_MEMORY,
        catchup_callback: Some(Box::new(move || count(&metrics.catch_ups))),
        // chitchat would otherwise copy all live nodes with all their keys each round, which nothing here uses.
        extra_liveness_predicate: Some(Box::new(|_| false)),
        protocol_version: ProtocolVersion::V1,
    }
}

/// The heartbeat interval assumed at first. It is shorter for short gossip intervals, which tests use.
pub(super) fn assumed_interval(interval: Duration) -> Duration {
    ASSUMED_INTERVAL.min(interval * 15 / 2)
}

/// The longest heartbeat interval that counts for the mean. If a longer one is measured and the node is alive, it was
/// this node that paused. Counting that pause would delay the detection of dead nodes to up to 23 s, until about ten
/// more heartbeats had arrived.
fn max_interval(interval: Duration) -> Duration {
    2 * assumed_interval(interval)
}

/// The detection time: how long a node is silent before it is declared dead. The longest of all nodes, or the minimum
/// if there are none.
fn detection_time(chitchat: &Chitchat, interval: Duration) -> Duration {
    let longest = chitchat.live_nodes().filter_map(|node| chitchat.failure_detection_timeout(node)).max();
    let minimum = PHI_THRESHOLD * ASSUMED_SAMPLES as f64 / (SAMPLE_WINDOW + ASSUMED_SAMPLES) as f64;
    longest.unwrap_or_else(|| assumed_interval(interval).mul_f64(minimum))
}

fn observed_node(chitchat: &Chitchat, node: &ChitchatId) -> Option<ObservedNode> {
    let state = chitchat.node_state(node)?;
    let name = NodeName::new(&node.node_id, node.generation_id).ok()?;
    Some(ObservedNode {
        name,
        heartbeat: state.heartbeat().into(),
        announcement: NodeAnnouncement::read(|key| state.get(key)),
    })
}

/// Forwards the published values of other nodes in the order of their arrival. The callback runs while chitchat is
/// locked, so it must not block.
fn subscribe(chitchat: &Chitchat, core: &Arc<GossipCore>, me: &NodeName) -> ListenerHandle {
    let (me, events, metrics) = (me.id().to_owned(), core.events.clone(), core.metrics.clone());
    chitchat.subscribe_event(PUBLISHED, move |KeyChangeEvent { key, value, node }| {
        if *node.node_id == *me {
            return;
        }
        let Ok(node) = NodeName::new(&node.node_id, node.generation_id) else { return };
        let key = format!("{PUBLISHED}{key}").into();
        if events.try_send(GossipEvent::Value { node, key, value: value.into() }).is_err() {
            count(&metrics.values_dropped);
        }
    })
}

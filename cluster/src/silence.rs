//! Finds a failed machine within a second, so that its durable rooms move before gossip removes it. Pure: no socket and no clock.
//!
//! A node has two independent *signs of life*. Its gossip heartbeat comes from a thread of its own and over any route, so neither load nor
//! a broken link stops it. While that heartbeat is late, the node is also probed over its link. A node without any sign is *reported*
//! to the others, and is *silent* once more than half of the members have reported it.
//!
//! A wrong verdict loses nothing, because the store fences replaced owners. It does move rooms twice, so each one doubles the timeout.

use std::{
    collections::{BTreeMap, BTreeSet},
    time::Duration,
};

use actors::PeerId;

/// How often [`SilenceDetector::tick`] has to be called.
pub const TICK: Duration = Duration::from_millis(100);
/// A node without a sign of life for so long is probed at each tick. Gossip's heartbeats usually come sooner.
const PROBE_AFTER: Duration = Duration::from_millis(300);
/// Time without a sign of life before a node is reported. It leaves a probe half a second, which outlasts a retransmission by TCP.
const TIMEOUT: Duration = Duration::from_millis(800);
/// After so many doublings of the timeout, gossip decides first.
const MAX_DOUBLINGS: u32 = 3;
/// The timeout is halved again after so long without a false alarm.
const CALM: Duration = Duration::from_mins(10);
/// A longer time between two ticks means that this node was paused, and may have missed signs of life.
const OWN_PAUSE: Duration = Duration::from_millis(300);
/// How long a report counts. Its sender repeats it at each tick.
const REPORT_LIFETIME: Duration = Duration::from_millis(400);

/// What the detectors of two nodes tell each other. Any of these may be lost.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Signal {
    /// Asks for [`Self::Alive`].
    Probe,
    /// The response to a probe.
    Alive,
    /// The sender has no sign of life of this node.
    Report(PeerId),
}

impl Signal {
    pub(crate) fn encode(self) -> Vec<u8> {
        match self {
            Self::Probe => vec![0],
            Self::Alive => vec![1],
            Self::Report(peer) => [&[2], &peer.to_bytes()[..]].concat(),
        }
    }

    pub(crate) fn decode(bytes: &[u8]) -> Option<Self> {
        match bytes {
            [0] => Some(Self::Probe),
            [1] => Some(Self::Alive),
            [2, peer @ ..] => Some(Self::Report(PeerId::from_bytes(peer.try_into().ok()?))),
            _ => None,
        }
    }
}

/// What a detector has found since its start.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub struct SilenceStats {
    /// How often a node was found to be silent.
    pub alarms: u64,
    /// How often such a node responded again before gossip had removed it.
    pub false_alarms: u64,
}

/// Watches the other nodes that own rooms. Times are measured from any fixed point.
#[derive(Debug, Default)]
pub struct SilenceDetector {
    watched: BTreeMap<PeerId, Watched>,
    /// The members of the cluster, including this node.
    members: usize,
    ticked_at: Duration,
    doublings: u32,
    /// When `doublings` has last changed.
    adapted_at: Duration,
    stats: SilenceStats,
}

#[derive(Debug, Default)]
struct Watched {
    heartbeat: u64,
    alive_at: Duration,
    /// When each other node has last reported it.
    reports: BTreeMap<PeerId, Duration>,
    is_silent: bool,
}

impl SilenceDetector {
    /// Takes the gossip heartbeats of the nodes to watch. Returns the signals to send to the `others`, which are all other members.
    pub fn tick(
        &mut self,
        now: Duration,
        heartbeats: &BTreeMap<PeerId, u64>,
        others: &[PeerId],
    ) -> Vec<(PeerId, Signal)> {
        if now - self.ticked_at > OWN_PAUSE {
            self.watched.retain(|_, watched| watched.is_silent);
        }
        if now - self.adapted_at >= CALM {
            (self.doublings, self.adapted_at) = (self.doublings.saturating_sub(1), now);
        }
        (self.ticked_at, self.members) = (now, others.len() + 1);
        self.watched.retain(|peer, _| heartbeats.contains_key(peer));
        let mut signals = Vec::new();
        for (&peer, &heartbeat) in heartbeats {
            let watched = self.watched.entry(peer).or_insert(Watched { alive_at: now, ..Watched::default() });
            if heartbeat > watched.heartbeat {
                watched.heartbeat = heartbeat;
                self.note_alive(now, peer);
                continue;
            }
            let quiet = now - watched.alive_at;
            if quiet >= PROBE_AFTER {
                signals.push((peer, Signal::Probe));
            }
            if quiet >= self.timeout() {
                let receivers = others.iter().filter(|other| **other != peer);
                signals.extend(receivers.map(|other| (*other, Signal::Report(peer))));
                self.judge(now, peer);
            }
        }
        signals
    }

    /// Takes a signal, and returns the response to it. Only `Alive` is a sign of life: a node that receives nothing still sends the others.
    pub fn receive(&mut self, now: Duration, from: PeerId, signal: Signal) -> Option<Signal> {
        match signal {
            Signal::Probe => return Some(Signal::Alive),
            Signal::Alive => self.note_alive(now, from),
            Signal::Report(peer) => {
                self.watched.get_mut(&peer)?.reports.insert(from, now);
                self.judge(now, peer);
            }
        }
        None
    }

    /// The nodes whose durable rooms are to be placed elsewhere.
    pub fn silent(&self) -> BTreeSet<PeerId> {
        self.watched.iter().filter(|(_, watched)| watched.is_silent).map(|(peer, _)| *peer).collect()
    }

    /// The counts of alarms.
    pub fn stats(&self) -> SilenceStats {
        self.stats
    }

    fn timeout(&self) -> Duration {
        TIMEOUT * (1 << self.doublings)
    }

    fn note_alive(&mut self, now: Duration, peer: PeerId) {
        let Some(watched) = self.watched.get_mut(&peer) else { return };
        watched.alive_at = now;
        if std::mem::take(&mut watched.is_silent) {
            self.stats.false_alarms += 1;
            (self.doublings, self.adapted_at) = (MAX_DOUBLINGS.min(self.doublings + 1), now);
            tracing::warn!(%peer, timeout = ?self.timeout(), "the silent node responds again: its rooms return, and the timeout is raised");
        }
    }

    fn judge(&mut self, now: Duration, peer: PeerId) {
        let timeout = self.timeout();
        let Some(watched) = self.watched.get_mut(&peer) else { return };
        watched.reports.retain(|_, at| now - *at < REPORT_LIFETIME);
        // As of the last tick, because this node may have been paused since.
        let is_overdue = self.ticked_at >= watched.alive_at + timeout;
        let has_majority = (watched.reports.len() + 1) * 2 > self.members;
        if is_overdue && has_majority && !watched.is_silent {
            watched.is_silent = true;
            self.stats.alarms += 1;
            tracing::warn!(%peer, "the node is silent: its durable rooms move before gossip reports it");
        }
    }
}

#[cfg(test)]
mod tests;

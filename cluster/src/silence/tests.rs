use rookery_test_support::Random;

use super::*;

const STEP_MS: u64 = 10;
const GOSSIP_MS: u64 = 200;
const RETRANSMISSION_MS: u64 = 200;

fn peer(node: usize) -> PeerId {
    PeerId::of("node", node as u64)
}

#[derive(Default)]
struct Node {
    detector: SilenceDetector,
    heartbeats: BTreeMap<PeerId, u64>,
    /// Signals with their sender and their time of arrival.
    inbox: Vec<(usize, u64, Signal)>,
    /// Shifts its timers against those of the others.
    phase: u64,
}

#[derive(Default)]
struct Faults {
    paused: Option<usize>,
    /// Only its gossip thread runs in time.
    overloaded: Option<usize>,
    /// Whether nothing passes from the first node to the second.
    is_cut: Option<fn(usize, usize) -> bool>,
    loss_percent: u64,
}

/// Detectors with gossip and links between them.
struct Cluster {
    nodes: Vec<Node>,
    now: u64,
    random: Random,
    signals: usize,
}

impl Cluster {
    fn new(size: usize, seed: u64) -> Self {
        let mut random = Random(seed);
        let nodes =
            (0..size).map(|_| Node { phase: random.below(20) * STEP_MS, ..Node::default() }).collect();
        let mut cluster = Self { nodes, now: 0, random, signals: 0 };
        cluster.run(1_000, &Faults::default());
        cluster
    }

    fn run(&mut self, millis: u64, faults: &Faults) {
        for _ in 0..millis / STEP_MS {
            self.now += STEP_MS;
            for node in (0..self.nodes.len()).filter(|node| faults.paused != Some(*node)) {
                self.step(node, faults);
            }
        }
    }

    fn step(&mut self, me: usize, faults: &Faults) {
        let time = self.now + self.nodes[me].phase;
        let is_stuck = faults.overloaded == Some(me) && !time.is_multiple_of(2_000);
        let signals = if is_stuck { Vec::new() } else { self.detect(me, time) };
        for to in (0..self.nodes.len()).filter(|to| *to != me && !faults.is_cut.is_some_and(|it| it(me, *to)))
        {
            if time.is_multiple_of(GOSSIP_MS) && !self.random.percent(faults.loss_percent) {
                self.nodes[to].heartbeats.insert(peer(me), self.now);
            }
            for (_, signal) in signals.iter().filter(|(receiver, _)| *receiver == peer(to)) {
                let delay = if self.random.percent(faults.loss_percent) { RETRANSMISSION_MS } else { 0 };
                let inbox = &mut self.nodes[to].inbox;
                let earlier = inbox.iter().rfind(|(from, ..)| *from == me).map_or(0, |(_, due, _)| *due);
                inbox.push((me, earlier.max(self.now + delay), *signal));
                self.signals += 1;
            }
        }
    }

    fn detect(&mut self, me: usize, time: u64) -> Vec<(PeerId, Signal)> {
        let (Node { detector, heartbeats, inbox, .. }, now) =
            (&mut self.nodes[me], Duration::from_millis(time));
        let arrived = inbox.extract_if(.., |(_, due, _)| *due <= self.now);
        let mut signals: Vec<_> = arrived
            .filter_map(|(from, _, signal)| Some((peer(from), detector.receive(now, peer(from), signal)?)))
            .collect();
        if time.is_multiple_of(TICK.as_millis() as u64) {
            signals.extend(detector.tick(now, heartbeats, &Vec::from_iter(heartbeats.keys().copied())));
        }
        signals
    }

    fn pause(&mut self, node: usize, millis: u64) {
        self.run(millis, &Faults { paused: Some(node), ..Faults::default() });
        self.run(1_000, &Faults::default());
    }

    fn alarms(&self) -> Vec<u64> {
        self.nodes.iter().map(|node| node.detector.stats().alarms).collect()
    }
}

#[test]
fn a_failed_node_is_silent_for_all_others_within_a_second() {
    for (size, seed) in [3, 4, 7].into_iter().cycle().zip(0..30) {
        let mut cluster = Cluster::new(size, seed);
        cluster.run(1_000, &Faults { paused: Some(0), ..Faults::default() });
        assert!(cluster.nodes[1..].iter().all(|node| node.detector.silent() == [peer(0)].into()), "{seed}");
    }
}

#[test]
fn a_healthy_cluster_sends_no_signals() {
    let mut cluster = Cluster::new(3, 0);
    cluster.run(10_000, &Faults::default());
    assert_eq!(cluster.signals, 0);
}

#[test]
fn short_pauses_packet_loss_and_overload_raise_no_alarm() {
    let mut cluster = Cluster::new(3, 1);
    let lossy = Faults { loss_percent: 2, ..Faults::default() };
    for round in 0..300 {
        cluster.run(300, &Faults { paused: Some(round % 3), ..lossy });
        cluster.run(1_710, &lossy);
    }
    cluster.run(600_000, &Faults { overloaded: Some(0), ..lossy });
    assert_eq!(cluster.alarms(), [0; 3]);
}

#[test]
fn an_alarm_needs_more_than_half_of_the_members() {
    let alarms = |size, is_cut| {
        let mut cluster = Cluster::new(size, 0);
        cluster.run(3_000, &Faults { is_cut: Some(is_cut), ..Faults::default() });
        cluster.alarms()
    };
    assert_eq!(alarms(2, |_, _| true), [0; 2]);
    assert_eq!(alarms(3, |from, to| from + to == 1), [0; 3], "one link is broken");
    assert_eq!(alarms(4, |from, to| (from < 2) != (to < 2)), [0; 4]);
    assert_eq!(alarms(5, |from, to| (from < 2) != (to < 2)), [0, 0, 2, 2, 2]);
}

#[test]
fn false_alarms_are_counted_and_raise_the_timeout_for_a_while() {
    let mut cluster = Cluster::new(3, 0);
    (0..6).for_each(|round| cluster.pause(round % 3, 1_200));
    assert_eq!(cluster.nodes[1].detector.stats(), SilenceStats { alarms: 1, false_alarms: 1 });
    assert_eq!(cluster.alarms(), [0, 1, 1]);
    cluster.run(CALM.as_millis() as u64, &Faults::default());
    cluster.pause(0, 1_200);
    assert_eq!(cluster.alarms(), [0, 2, 2]);
}

#[test]
fn a_node_that_was_paused_accuses_nobody() {
    let (mut detector, others) = (SilenceDetector::default(), [peer(1), peer(2)]);
    let heartbeats = others.map(|peer| (peer, 1)).into();
    detector.tick(TICK, &heartbeats, &others);
    let now = Duration::from_secs(2);
    detector.receive(now, peer(1), Signal::Report(peer(2)));
    assert_eq!(detector.tick(now, &heartbeats, &others), []);
    assert_eq!(detector.stats().alarms, 0);
}

#[test]
fn signals_keep_their_encoding() {
    let report = Signal::Report(PeerId::from_bytes([1, 2, 3, 4, 5, 6, 7, 8]));
    for (signal, bytes) in
        [(Signal::Probe, &[0][..]), (Signal::Alive, &[1]), (report, &[2, 1, 2, 3, 4, 5, 6, 7, 8])]
    {
        assert_eq!((signal.encode(), Signal::decode(bytes)), (bytes.to_vec(), Some(signal)));
    }
    assert_eq!(Signal::decode(&[2, 1]), None);
}

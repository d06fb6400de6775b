//! Which node a room or a user is placed on: rendezvous hashing, without a coordinator, a table or messages.
//!
//! Every node computes a score for each pair of a key and a node, and the node with the highest score is the key's
//! home. So all nodes with the same view agree. When a node goes, only its own keys move; a new node takes an even
//! share from all others.
//!
//! The score depends on the node's *id*, not on its generation: a restarted node gets its keys back.

use std::{collections::BTreeSet, sync::Arc, time::Duration};

use actors::PeerId;
use tokio::time::Instant;

use crate::{
    NodeName,
    mix::{halves, mix},
};

/// A node that keys can be placed on.
#[derive(Debug, Clone, PartialEq)]
pub struct Candidate {
    /// Its name, with the current generation.
    pub name: NodeName,
    /// Its share of the keys relative to the weights of the others, above 0 and finite; a node with any other weight is
    /// ignored. 1 if all nodes are alike.
    pub weight: f64,
}

impl Candidate {
    /// A node of weight 1.
    pub fn new(name: NodeName) -> Self {
        Self { name, weight: 1.0 }
    }
}

/// The homes of all keys for one membership view. Built again when the view changes. Two placements are equal if they
/// place every key on the same generation of the same node.
#[derive(Debug, Clone, Default, PartialEq)]
pub struct Placement {
    /// Sorted by id, so that all nodes break ties in the same way.
    nodes: Vec<ScoredNode>,
    /// Whether the weights differ. Without weights, scores are integers: cheaper to compare, and exact on every
    /// machine.
    weighted: bool,
}

/// For how long rooms may still be at their last home after a change of placement: long enough to hand over thousands.
const HANDOVER_PERIOD: Duration = Duration::from_secs(5);

/// The current placement and the one before it, for rooms that are not handed over yet.
#[derive(Debug)]
pub struct PlacementHistory {
    current: Arc<Placement>,
    last: Arc<Placement>,
    changed_at: Instant,
    silent: BTreeSet<PeerId>,
}

impl PlacementHistory {
    /// Sets the current placement. Returns whether it differs from the one before.
    pub fn update(&mut self, placement: Placement) -> bool {
        if *self.current == placement {
            return false;
        }
        self.last = std::mem::replace(&mut self.current, Arc::new(placement));
        self.changed_at = Instant::now();
        true
    }

    /// The current placement.
    pub fn current(&self) -> &Arc<Placement> {
        &self.current
    }

    /// Sets the nodes that are [silent](crate::silence). Returns whether they differ from those before.
    pub fn set_silent(&mut self, silent: &BTreeSet<PeerId>) -> bool {
        std::mem::replace(&mut self.silent, silent.clone()) != *silent
    }

    /// While the key's home is silent: the node that will be its home once gossip has removed all silent nodes.
    pub fn substitute(&self, key: u128) -> Option<PeerId> {
        if self.silent.is_empty() || !self.silent.contains(&self.current.home(key)?) {
            return None;
        }
        self.current.home_among(key, |peer| !self.silent.contains(&peer))
    }

    /// Where the key was placed until some seconds ago.
    pub fn last_home(&self, key: u128) -> Option<PeerId> {
        self.last.home(key).filter(|_| self.changed_at.elapsed() < HANDOVER_PERIOD)
    }
}

impl Default for PlacementHistory {
    fn default() -> Self {
        Self {
            current: Arc::default(),
            last: Arc::default(),
            changed_at: Instant::now(),
            silent: BTreeSet::new(),
        }
    }
}

#[derive(Debug, Clone, PartialEq)]
struct ScoredNode {
    seed: [u64; 2],
    weight: f64,
    peer: PeerId,
}

impl Placement {
    /// A placement over these nodes, in any order. Of several generations of one node, the latest counts.
    pub fn new(candidates: impl IntoIterator<Item = Candidate>) -> Self {
        let usable = |node: &Candidate| node.weight.is_finite() && node.weight > 0.0;
        let mut candidates: Vec<_> = candidates.into_iter().filter(usable).collect();
        candidates
            .sort_by(|a, b| (a.name.id(), b.name.generation()).cmp(&(b.name.id(), a.name.generation())));
        candidates.dedup_by(|later, first| later.name.id() == first.name.id());
        let nodes: Vec<_> = candidates.iter().map(ScoredNode::new).collect();
        let weighted = nodes.windows(2).any(|pair| pair[0].weight != pair[1].weight);
        Self { nodes, weighted }
    }

    /// The node that the key of a room or a user is placed on; `None` if there are no nodes.
    pub fn home(&self, key: u128) -> Option<PeerId> {
        self.home_among(key, |_| true)
    }

    /// The nodes that keys are placed on.
    pub fn peers(&self) -> impl Iterator<Item = PeerId> {
        self.nodes.iter().map(|node| node.peer)
    }

    fn home_among(&self, key: u128, is_usable: impl Fn(PeerId) -> bool) -> Option<PeerId> {
        let (key, nodes) = (halves(key), self.nodes.iter().filter(|node| is_usable(node.peer)));
        let home = if self.weighted {
            highest_score(nodes, |node| node.weighted_score(key))
        } else {
            highest_score(nodes, |node| node.score(key))
        };
        home.map(|node| node.peer)
    }
}

/// The first node with the highest score.
fn highest_score<'a, D: PartialOrd>(
    nodes: impl Iterator<Item = &'a ScoredNode>,
    score: impl Fn(&ScoredNode) -> D,
) -> Option<&'a ScoredNode> {
    let mut scored = nodes.map(|node| (score(node), node));
    let first = scored.next()?;
    Some(scored.fold(first, |best, next| if next.0 > best.0 { next } else { best }).1)
}

impl ScoredNode {
    fn new(candidate: &Candidate) -> Self {
        let hash = blake3::derive_key("rookery 2026-11 placement", candidate.name.id().as_bytes());
        let mut seed = [0; 16];
        seed.copy_from_slice(&hash[..16]);
        Self {
            seed: halves(u128::from_le_bytes(seed)),
            weight: candidate.weight,
            peer: candidate.name.peer(),
        }
    }

    fn score(&self, [high, low]: [u64; 2]) -> u64 {
        mix(mix(low ^ self.seed[1]).wrapping_add(high ^ self.seed[0]))
    }

    /// If `u` is evenly distributed between 0 and 1, a node of weight `w` has the highest `-w / ln u` for a share of
    /// the keys proportional to `w`, and changing one weight moves keys only to or from that node.
    fn weighted_score(&self, key: [u64; 2]) -> f64 {
        // The upper 53 bits plus one half: never 0 and never 1, where the logarithm would be infinite or 0.
        let uniform = ((self.score(key) >> 11) as f64 + 0.5) / (1u64 << 53) as f64;
        -self.weight / uniform.ln()
    }
}

#[cfg(test)]
mod tests {
    use std::collections::HashMap;

    use super::*;
    use crate::{mix::SeededRandom, test_support::fixtures};

    const KEYS: usize = 20_000;

    fn node(index: usize, generation: u64) -> Candidate {
        Candidate::new(NodeName::new(&format!("rookery-{index}"), generation).unwrap())
    }

    fn placement(count: usize) -> Placement {
        Placement::new((0..count).map(|index| node(index, 1)))
    }

    fn keys() -> impl Iterator<Item = u128> {
        let mut random = SeededRandom::new(7);
        std::iter::repeat_with(move || u128::from(random.next()) << 64 | u128::from(random.next())).take(KEYS)
    }

    fn shares(placement: &Placement) -> HashMap<PeerId, usize> {
        let mut shares = HashMap::new();
        keys().for_each(|key| *shares.entry(placement.home(key).unwrap()).or_default() += 1);
        shares
    }

    #[test]
    fn without_nodes_a_key_has_no_home() {
        assert_eq!(Placement::default().home(1), None);
        assert!(Placement::new([Candidate { weight: 0.0, ..node(1, 1) }]).nodes.is_empty());
        assert!(Placement::new([Candidate { weight: f64::NAN, ..node(1, 1) }]).nodes.is_empty());
    }

    #[test]
    fn the_order_of_candidates_does_not_matter() {
        let backwards = Placement::new((0..9).rev().map(|index| node(index, 1)));
        assert_eq!(backwards, placement(9));
    }

    /// If two nodes placed a key differently, they would forward its messages to each other in circles.
    #[test]
    fn peer_ids_and_homes_are_the_same_as_in_the_first_release() {
        let names = |value: &serde_json::Value| -> Vec<NodeName> {
            value.as_array().unwrap().iter().map(|name| name.as_str().unwrap().parse().unwrap()).collect()
        };
        for fixture in fixtures("placement") {
            let nodes = names(&fixture.means["nodes"]);
            let key = u128::from_str_radix(fixture.means["key"].as_str().unwrap(), 16).unwrap();
            let home = Placement::new(nodes.into_iter().map(Candidate::new)).home(key).unwrap();
            assert_eq!(home.to_string().as_bytes(), fixture.bytes, "{}", fixture.name);
        }
    }

    #[tokio::test(start_paused = true)]
    async fn the_last_home_is_known_for_some_seconds() {
        let mut history = PlacementHistory::default();
        assert!(history.update(placement(1)));
        assert_eq!(history.last_home(1), None, "nothing was placed before");
        assert!(
            history.update(Placement::new([node(1, 1)])) && !history.update(Placement::new([node(1, 1)]))
        );
        assert_eq!(history.current().home(1), Some(node(1, 1).name.peer()));
        assert_eq!(history.last_home(1), Some(node(0, 1).name.peer()));
        tokio::time::advance(HANDOVER_PERIOD).await;
        assert_eq!(history.last_home(1), None);
    }

    #[test]
    fn a_restarted_node_gets_its_keys_back() {
        let after = Placement::new((0..5).map(|index| node(index, if index == 2 { 9 } else { 1 })));
        let (old, new) = (node(2, 1).name.peer(), node(2, 9).name.peer());
        for key in keys() {
            let before = placement(5).home(key).unwrap();
            assert_eq!(after.home(key).unwrap(), if before == old { new } else { before });
        }
    }

    #[test]
    fn of_two_generations_of_a_node_the_later_counts() {
        let both = Placement::new([node(0, 2), node(1, 1), node(0, 1)]);
        assert_eq!(both, Placement::new([node(0, 2), node(1, 1)]));
    }

    #[test]
    fn removing_a_node_moves_only_its_own_keys() {
        let gone = node(3, 1).name.peer();
        let (before, after) = (placement(7), Placement::new((0..7).filter(|i| *i != 3).map(|i| node(i, 1))));
        for key in keys() {
            let home = before.home(key).unwrap();
            assert!(home == gone || after.home(key) == Some(home));
        }
    }

    #[test]
    fn a_new_node_takes_an_even_share() {
        let (before, after) = (placement(9), placement(10));
        let moved = keys().filter(|key| before.home(*key) != after.home(*key)).count();
        assert!((KEYS / 10).abs_diff(moved) < KEYS / 100, "moved {moved} of {KEYS} keys");
    }

    #[test]
    fn nodes_of_equal_weight_have_even_shares() {
        let even = KEYS / 10;
        for share in shares(&placement(10)).into_values() {
            assert!(share.abs_diff(even) < even / 10, "a share of {share}, not about {even}");
        }
    }

    #[test]
    fn a_share_is_proportional_to_the_weight_and_a_higher_weight_moves_keys_only_to_that_node() {
        let heavy = Candidate { weight: 3.0, ..node(1, 1) };
        let weighted = Placement::new([node(0, 1), heavy.clone(), node(2, 1), node(3, 1)]);
        let share = shares(&weighted)[&heavy.name.peer()];
        assert!(share.abs_diff(KEYS / 2) < KEYS / 50, "a share of {share}, not about {}", KEYS / 2);
        for key in keys() {
            let (before, after) = (placement(4).home(key).unwrap(), weighted.home(key).unwrap());
            assert!(after == before || after == heavy.name.peer());
        }
    }

    #[test]
    fn lookup_time_is_printed() {
        for (count, weight) in [(3, 1.0), (10, 1.0), (50, 1.0), (50, 2.0)] {
            let first = Candidate { weight, ..node(0, 1) };
            let placement = Placement::new((1..count).map(|index| node(index, 1)).chain([first]));
            let keys: Vec<_> = keys().collect();
            let start = Instant::now();
            let found = keys.iter().filter_map(|key| placement.home(*key)).count();
            let nanos = start.elapsed().as_nanos() / KEYS as u128;
            assert_eq!(found, KEYS);
            println!("{count} nodes, first weight {weight}: {nanos} ns per lookup");
        }
    }
}

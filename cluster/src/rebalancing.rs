//! Decides how many clients this node asks to reconnect, so that a new or restarted node receives its share. Pure: it is called once
//! for each round, and counts rounds instead of time.
//!
//! The load balancer chooses where a client goes. If it spreads clients, each client that leaves narrows the gap between this node and
//! the emptiest one by about one. If the gap stays, clients come straight back, and the node gives up.

use std::time::Duration;

use crate::NodeName;

/// The duration of a round. Nodes report their load this often.
pub const ROUND: Duration = Duration::from_secs(5);
/// Rounds by which another node's load may be outdated: until its next report, and until gossip has spread that.
const REPORT_DELAY_ROUNDS: usize = 2;
/// Rounds for which a difference between the same nodes must last: a rolling update may go on, the load balancer has to find a new
/// node, and a report may show the moment in which a node's clients were reconnecting.
const SETTLE_ROUNDS: u32 = 6;
/// Rounds to wait after giving up: an hour.
const GIVE_UP_ROUNDS: u32 = 720;
/// Rebalancing begins when a node differs from the mean by this many percent,
const BEGIN_PERCENT: u64 = 18;
/// and continues down to this many.
const END_PERCENT: u64 = 10;
/// A smaller difference between two nodes begins nothing.
const MIN_GAP: u64 = 10;
/// A round moves at most this many percent of a node's clients, or [`FEW_CLIENTS`].
const ROUND_PERCENT: u64 = 5;
const FEW_CLIENTS: u64 = 5;
/// Progress is judged after at least this many rounds and clients.
const TRIAL: (u32, u64) = (4, 20);

/// What to do in a round.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Rebalancing {
    /// Nothing.
    Wait,
    /// Ask this many clients to reconnect.
    Move(u64),
    /// Nothing, because clients have not reached the emptier nodes.
    GiveUp,
}

/// See the top of this file.
#[derive(Debug, Default)]
pub struct Rebalancer {
    others: Vec<NodeName>,
    /// The connections of this node in the last rounds, newest first.
    recent: [u64; REPORT_DELAY_ROUNDS + 1],
    waiting_rounds: u32,
    trial: Option<Trial>,
}

#[derive(Debug)]
struct Trial {
    first_gap: u64,
    rounds: u32,
    moved: u64,
}

impl Rebalancer {
    /// Decides from the connections of this node, and from those of the other nodes that accept clients.
    pub fn round(&mut self, own: u64, others: Vec<(NodeName, u64)>) -> Rebalancing {
        let (others, loads): (Vec<_>, Vec<u64>) = others.into_iter().unzip();
        self.waiting_rounds = self.waiting_rounds.saturating_sub(1);
        if others != self.others {
            *self = Self {
                others,
                recent: [own; REPORT_DELAY_ROUNDS + 1],
                waiting_rounds: SETTLE_ROUNDS,
                trial: None,
            };
        }
        // New connections count only once the others have reported theirs. Otherwise each node would seem the fullest in a surge.
        self.recent.rotate_right(1);
        self.recent[0] = own;
        let own = self.recent.into_iter().fold(own, u64::min);
        let least = loads.iter().copied().fold(own, u64::min);
        let mean = (own + loads.iter().sum::<u64>()) / (loads.len() as u64 + 1);
        let (gap, excess) = (own - least, own.saturating_sub(mean));
        let (percent, min_gap) =
            if self.trial.is_some() { (END_PERCENT, 2) } else { (BEGIN_PERCENT, MIN_GAP) };
        if gap < min_gap || excess.max(mean - least) * 100 <= mean * percent {
            self.trial = None;
            self.waiting_rounds = self.waiting_rounds.max(SETTLE_ROUNDS);
        }
        if self.waiting_rounds > 0 {
            return Rebalancing::Wait;
        }
        let over = self.trial.take_if(|trial| trial.rounds >= TRIAL.0 && trial.moved >= TRIAL.1);
        if over.is_some_and(|trial| gap + trial.moved / 4 > trial.first_gap) {
            self.waiting_rounds = GIVE_UP_ROUNDS;
            return Rebalancing::GiveUp;
        }
        if excess == 0 {
            return Rebalancing::Wait;
        }
        let clients = excess.min((own * ROUND_PERCENT / 100).max(FEW_CLIENTS));
        let trial = self.trial.get_or_insert(Trial { first_gap: gap, rounds: 0, moved: 0 });
        trial.rounds += 1;
        trial.moved += clients;
        Rebalancing::Move(clients)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Chooses the next node of a client from the loads, its last node, and the number of reconnects so far.
    type Balancer = fn(&[u64], usize, usize) -> usize;

    const ROUND_ROBIN: Balancer = |loads, _, count| count % loads.len();
    const RANDOM: Balancer =
        |loads, _, count| usize::from(blake3::hash(&count.to_le_bytes()).as_bytes()[0]) * loads.len() / 256;
    const LEAST_CONNECTIONS: Balancer =
        |loads, _, _| (0..loads.len()).min_by_key(|node| loads[*node]).unwrap();
    const STICKY: Balancer = |_, last, _| last;

    /// The loads after these minutes, and the number of reconnects. Nodes see each other's loads one round late.
    fn simulate(first: &[u64], balancer: Balancer, minutes: u64) -> (Vec<u64>, usize) {
        let (mut loads, mut reported, mut count) = (first.to_vec(), first.to_vec(), 0);
        let mut nodes: Vec<_> = first.iter().map(|_| Rebalancer::default()).collect();
        for _ in 0..minutes * 60 / ROUND.as_secs() {
            let seen = std::mem::replace(&mut reported, loads.clone());
            for (node, rebalancer) in nodes.iter_mut().enumerate() {
                let others = (0..seen.len()).filter(|other| *other != node);
                let others =
                    others.map(|other| (NodeName::new("n", other as u64).unwrap(), seen[other])).collect();
                let Rebalancing::Move(clients) = rebalancer.round(loads[node], others) else { continue };
                for _ in 0..clients {
                    loads[node] -= 1;
                    let next = balancer(&loads, node, count);
                    loads[next] += 1;
                    count += 1;
                }
            }
        }
        (loads, count)
    }

    #[test]
    fn within_five_minutes_each_node_is_within_a_fifth_of_the_mean_and_then_nobody_moves() {
        let twelve = [&[500; 11][..], &[0]].concat();
        for first in [&[1_500, 1_500, 0][..], &[3_000, 0, 0], &[60, 0, 0], &[900, 900, 900, 0, 0, 0], &twelve]
        {
            for balancer in [ROUND_ROBIN, RANDOM, LEAST_CONNECTIONS] {
                let (loads, _) = simulate(first, balancer, 5);
                let mean = loads.iter().sum::<u64>() / loads.len() as u64;
                assert!(
                    loads.iter().all(|load| load.abs_diff(mean) * 5 <= mean),
                    "{first:?} became {loads:?}"
                );
                assert_eq!(simulate(first, balancer, 8), simulate(first, balancer, 12));
            }
        }
    }

    #[test]
    fn a_node_gives_up_if_its_clients_come_straight_back() {
        assert_eq!(simulate(&[1_000, 0], STICKY, 59), (vec![1_000, 0], 200));
    }

    #[test]
    fn clients_that_arrive_or_leave_evenly_move_nobody_although_reports_are_late() {
        let loads =
            [&[0; 10][..], &[1_000; 4], &[2_000, 3_000, 4_000, 5_000, 5_000, 0, 5_000, 5_000, 0, 0]].concat();
        for late in 0..=2 {
            let mut rebalancer = Rebalancer::default();
            for (own, reported) in loads[late..].iter().zip(&loads) {
                let others = vec![(NodeName::new("n", 1).unwrap(), *reported)];
                assert_eq!(rebalancer.round(*own, others), Rebalancing::Wait, "{own} beside {reported}");
            }
        }
    }

    #[test]
    fn a_difference_moves_clients_only_after_it_has_lasted() {
        let mut rebalancer = Rebalancer::default();
        let mut round = |reported| rebalancer.round(1_000, vec![(NodeName::new("n", 1).unwrap(), reported)]);
        for reported in [&[1_000; 10][..], &[0, 1_000], &[0; 5], &[1_000], &[0; 5]].concat() {
            assert_eq!(round(reported), Rebalancing::Wait);
        }
        assert_eq!(round(0), Rebalancing::Move(50));
    }

    #[test]
    fn small_differences_move_nobody() {
        for loads in [&[1_150, 1_000, 850][..], &[9, 0, 0], &[5_000]] {
            assert_eq!(simulate(loads, ROUND_ROBIN, 5).1, 0, "{loads:?}");
        }
    }
}

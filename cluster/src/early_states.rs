//! The states of nodes that say over their links that they are ready or draining, before gossip does.
//!
//! Gossip takes up to two intervals to reach everybody. Meanwhile a new node and the others would place the same rooms on
//! different nodes and claim them from each other by turns, and requests would go to nodes that have handed their rooms over.

use std::{borrow::Cow, collections::HashMap};

use actors::PeerId;
use protocol::Millis;

use crate::gossip::{MembershipView, NodeState};

/// Gossip tells the same by then, in milliseconds.
const GOSSIP_DELAY: Millis = 2_000;

/// The states, with the times at which the nodes told them.
#[derive(Debug, Default)]
pub(crate) struct EarlyStates(HashMap<PeerId, (NodeState, Millis)>);

impl EarlyStates {
    pub(crate) fn add(&mut self, peer: PeerId, state: NodeState, now: Millis) {
        self.0.insert(peer, (state, now));
    }

    /// The view with these states. Forgets those that gossip has told since.
    pub(crate) fn apply<'a>(&mut self, view: &'a MembershipView, now: Millis) -> Cow<'a, MembershipView> {
        let is_new = |peer: PeerId, state: NodeState| {
            let mut members = view.members.iter();
            members.any(|member| member.name.peer() == peer && member.state < state)
        };
        self.0.retain(|peer, (state, since)| {
            now.saturating_sub(*since) < GOSSIP_DELAY && is_new(*peer, *state)
        });
        let mut view = Cow::Borrowed(view);
        if !self.0.is_empty() {
            for member in &mut view.to_mut().members {
                if let Some((state, _)) = self.0.get(&member.name.peer()) {
                    member.state = *state;
                }
            }
        }
        view
    }
}

#[cfg(test)]
mod tests {
    use std::sync::Arc;

    use super::*;
    use crate::{
        NodeName,
        gossip::{ClusterMember, NodeLoad},
        test_support::metadata,
    };

    fn view(state: NodeState) -> MembershipView {
        let name = NodeName::new("new", 1).unwrap();
        let meta = Arc::new(metadata());
        let member = ClusterMember { name: name.clone(), state, meta, load: NodeLoad::default() };
        MembershipView { me: name, state, isolated: false, members: vec![member], lost: Vec::new() }
    }

    #[test]
    fn a_state_counts_early_until_gossip_tells_more() {
        let peer = view(NodeState::Joining).me.peer();
        let seen = |early: &mut EarlyStates, state, now| early.apply(&view(state), now).members[0].state;
        let mut early = EarlyStates::default();
        assert_eq!(seen(&mut early, NodeState::Joining, 0), NodeState::Joining);
        early.add(peer, NodeState::Ready, 0);
        assert_eq!(seen(&mut early, NodeState::Joining, GOSSIP_DELAY - 1), NodeState::Ready);
        assert_eq!(seen(&mut early, NodeState::Draining, 0), NodeState::Draining, "gossip is newer");
        assert_eq!(
            seen(&mut early, NodeState::Joining, 0),
            NodeState::Joining,
            "the early state was forgotten"
        );
        early.add(peer, NodeState::Draining, 0);
        assert_eq!(seen(&mut early, NodeState::Ready, 0), NodeState::Draining);
        assert_eq!(
            seen(&mut early, NodeState::Ready, GOSSIP_DELAY),
            NodeState::Ready,
            "gossip would know it"
        );
    }
}

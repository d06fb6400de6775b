//! Receives the [announcements](super::announcements) of other nodes in order, and finds out when some are lost for good.
//!
//! | a node | the loss may concern |
//! |---|---|
//! | stops, and has announced everything; or returns, and repeats what is missing | nothing |
//! | fails | the rooms that it owned |
//! | no longer has what is missing; or fails after it was cut off, when it may have taken any room | all rooms |

use std::{
    collections::HashMap,
    sync::{Mutex, MutexGuard, PoisonError},
    time::Duration,
};

use tokio::time::Instant;

use super::wire::WireProgress;
use crate::peers::PeerId;

/// A loss is reported after this time. By then the last appends of a dead node have taken effect, or a living one has returned.
pub(crate) const SETTLED: Duration = Duration::from_secs(3);
/// A node that is silent for so long may take this one for dead, and its rooms for its own.
const CUT_OFF: Duration = Duration::from_secs(3);
/// A member that is silent for so long is alive: gossip would have removed a dead one.
const PARTITION: Duration = Duration::from_secs(10);
/// How long a silent node is remembered.
const REMEMBERED: Duration = Duration::from_secs(60 * 60);

/// Announcements are lost.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Loss {
    /// Those that this node has made since it was last heard.
    Of(PeerId, Instant),
    /// Any, about any room.
    Any,
}

/// What this node has received from the others.
#[derive(Default)]
pub(crate) struct Losses(Mutex<State>);

#[derive(Default)]
struct State {
    senders: HashMap<PeerId, Sender>,
    /// When [`Loss::Any`] is reported.
    any_due: Option<Instant>,
}

struct Sender {
    /// The number of the next announcement.
    expected: u64,
    heard_at: Instant,
    life: Life,
    /// The loss that is reported at this time, unless the node is heard again.
    due: Option<(Instant, Loss)>,
}

#[derive(Clone, Copy, PartialEq, Eq)]
enum Life {
    Running,
    /// Gossip has given it up, but it may still run and write.
    Vanished,
    Failed,
    /// It has announced everything, and stops.
    Ended,
}

impl Sender {
    /// The node has stopped for certain.
    fn fail(&mut self, peer: PeerId, now: Instant) {
        let loss = if now - self.heard_at < CUT_OFF { Loss::Of(peer, self.heard_at) } else { Loss::Any };
        (self.life, self.due) = (Life::Failed, Some((now + SETTLED, loss)));
    }
}

impl State {
    fn sender(&mut self, peer: PeerId) -> &mut Sender {
        let new = Sender { expected: 0, heard_at: Instant::now(), life: Life::Running, due: None };
        self.senders.entry(peer).or_insert(new)
    }
}

impl Losses {
    fn state(&self) -> MutexGuard<'_, State> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }

    pub(super) fn expected(&self, peer: PeerId) -> u64 {
        self.state().senders.get(&peer).map_or(0, |sender| sender.expected)
    }

    /// Whether an announcement is the next one. Others are repeats, or follow a gap and will be repeated.
    pub(crate) fn accept(&self, peer: PeerId, number: u64) -> bool {
        let state = &mut *self.state();
        let sender = state.sender(peer);
        let is_next = number == sender.expected;
        sender.expected += u64::from(is_next);
        is_next
    }

    /// Takes a node's progress. Returns the number from which on it has to repeat its announcements.
    pub(super) fn progress(&self, peer: PeerId, progress: WireProgress) -> Option<u64> {
        let (state, now) = (&mut *self.state(), Instant::now());
        if progress.oldest > state.sender(peer).expected {
            state.any_due = Some(now);
        }
        let sender = state.sender(peer);
        sender.expected = sender.expected.max(progress.oldest);
        let is_complete = sender.expected >= progress.next;
        sender.life = if progress.has_ended && is_complete { Life::Ended } else { Life::Running };
        (sender.heard_at, sender.due) = (now, None);
        (!is_complete).then_some(sender.expected)
    }

    /// A new node probably replaces one that has vanished, whose last announcements nobody will repeat then.
    pub(crate) fn link_up(&self, peer: PeerId) {
        let (state, now) = (&mut *self.state(), Instant::now());
        if !state.senders.contains_key(&peer) {
            let vanished = state.senders.iter_mut().filter(|(_, sender)| sender.life == Life::Vanished);
            vanished.for_each(|(peer, sender)| sender.fail(*peer, now));
        }
        state.sender(peer);
    }

    /// A node's machine refuses connections.
    pub(crate) fn refused(&self, peer: PeerId) {
        let state = &mut *self.state();
        let sender = state.sender(peer);
        if matches!(sender.life, Life::Running | Life::Vanished) {
            sender.fail(peer, Instant::now());
        }
    }

    /// A node is no member any more. Returns whether it may have left something unannounced.
    pub(crate) fn gone(&self, peer: PeerId) -> bool {
        let state = &mut *self.state();
        let sender = state.sender(peer);
        if sender.life == Life::Running {
            sender.life = Life::Vanished;
            sender.due = Some((Instant::now() + SETTLED, Loss::Of(peer, sender.heard_at)));
        }
        sender.life != Life::Ended
    }

    /// Any announcement may be missing. Events that follow each other closely are reported once.
    pub(crate) fn assume_any(&self) {
        self.state().any_due = Some(Instant::now() + SETTLED);
    }

    /// Whether other nodes may disagree with this one about who is a member.
    pub(crate) fn is_membership_in_doubt(&self) -> bool {
        self.state().senders.values().any(|sender| sender.life == Life::Vanished || sender.due.is_some())
    }

    /// Whether one of these members may be taking this node's rooms unheard.
    pub(crate) fn is_partitioned(&self, members: &[PeerId], now: Instant) -> bool {
        let state = self.state();
        let mut senders = members.iter().filter_map(|peer| state.senders.get(peer));
        senders.any(|it| it.life == Life::Running && now - it.heard_at >= PARTITION)
    }

    /// The losses that are due. To be called each second.
    pub(crate) fn take_due(&self, now: Instant) -> Vec<Loss> {
        let State { senders, any_due } = &mut *self.state();
        senders.retain(|_, sender| {
            sender.life == Life::Running || sender.due.is_some() || now - sender.heard_at < REMEMBERED
        });
        let of_senders = senders.values_mut().filter_map(|sender| sender.due.take_if(|(at, _)| *at <= now));
        of_senders.map(|(_, loss)| loss).chain(any_due.take_if(|at| *at <= now).map(|_| Loss::Any)).collect()
    }
}

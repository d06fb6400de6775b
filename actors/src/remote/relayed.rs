//! Remembers what this node has given to the homes of users to pass on. A home that fails may not have done so.

use std::{
    collections::VecDeque,
    sync::{Mutex, MutexGuard, PoisonError},
    time::Duration,
};

use bytes::Bytes;
use tokio::time::Instant;

use super::{RemoteNodes, losses::Loss};
use crate::peers::PeerId;

/// How long a message is remembered: longer than it takes to notice that a node has failed.
const KEPT_FOR: Duration = Duration::from_secs(60);
/// Messages that are remembered, some 10 MB. Beyond that, the oldest are forgotten.
const MAX_MESSAGES: usize = 100_000;
/// What a home has received so long before it was last heard may not have left it.
const IN_TRANSIT: Duration = Duration::from_secs(3);

struct Message {
    home: PeerId,
    at: Instant,
    bytes: Bytes,
}

/// The recent messages, oldest first.
#[derive(Default)]
pub(super) struct Relayed(Mutex<VecDeque<Message>>);

impl RemoteNodes {
    fn relayed(&self) -> MutexGuard<'_, VecDeque<Message>> {
        self.relayed.0.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// Notes a message that a home is to pass on. It must do no harm if it arrives twice, or late.
    pub(crate) fn note_relayed(&self, home: PeerId, bytes: Bytes) {
        let (mut messages, at) = (self.relayed(), Instant::now());
        while messages.len() >= MAX_MESSAGES
            || messages.front().is_some_and(|oldest| at - oldest.at > KEPT_FOR)
        {
            messages.pop_front();
        }
        messages.push_back(Message { home, at, bytes });
    }

    /// Announces to all nodes what a loss may have kept from them.
    pub(crate) fn repeat_relayed(&self, loss: Loss) {
        let may_be_lost = |message: &Message| match loss {
            Loss::Of(failed, heard_at) => message.home == failed && message.at + IN_TRANSIT >= heard_at,
            Loss::Any => message.at.elapsed() <= KEPT_FOR,
        };
        let lost: VecDeque<Message> = {
            let mut messages = self.relayed();
            let (lost, others) = messages.drain(..).partition(may_be_lost);
            *messages = others;
            lost
        };
        for message in lost {
            self.announce_encoded(&message.bytes, |_| None);
        }
    }
}

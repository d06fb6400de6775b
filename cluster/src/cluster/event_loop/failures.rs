//! Runs the two detectors that are faster than gossip: of [ended processes](crate::suspects) and of [silent machines](crate::silence).

use std::sync::{Arc, PoisonError};

use actors::{PeerId, Peers};

use super::{EventLoop, LinkEvent, SILENCE};
use crate::{silence::Signal, suspects::is_refused};

impl EventLoop {
    /// Checks whether a peer whose link was lost still accepts connections.
    pub(super) fn probe(&self, peer: PeerId) {
        let view = self.gossip.view();
        let Some(member) = view.members.iter().find(|member| member.name.peer() == peer) else { return };
        let (address, forwarder) = (member.meta.link, Arc::clone(&self.forwarder));
        tokio::spawn(async move {
            if is_refused(address).await {
                forwarder.forward(LinkEvent::ConnectionRefused(peer));
            }
        });
    }

    pub(super) fn check_silence(&mut self) {
        let owners = self.peers.other_owners().into_iter();
        let heartbeats = owners.map(|peer| (peer, self.gossip.heartbeat(peer))).collect();
        for (peer, signal) in self.silence.tick(self.started_at.elapsed(), &heartbeats, &self.peers.others())
        {
            self.send(peer, SILENCE, &signal.encode());
        }
        self.apply_silence();
    }

    pub(super) fn handle_signal(&mut self, peer: PeerId, bytes: &[u8]) {
        let Some(signal) = Signal::decode(bytes) else {
            return tracing::warn!(%peer, "ignoring a malformed signal of a failure detector");
        };
        if let Some(response) = self.silence.receive(self.started_at.elapsed(), peer, signal) {
            self.send(peer, SILENCE, &response.encode());
        }
        self.apply_silence();
    }

    fn apply_silence(&self) {
        let silent = self.silence.silent();
        if self.peers.set_silent(&silent) {
            *self.counters.silence.lock().unwrap_or_else(PoisonError::into_inner) = self.silence.stats();
            self.handler.silence_changed(&silent);
        }
    }
}

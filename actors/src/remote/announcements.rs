//! Sends *announcements*: what a node tells others once, such as updates of rooms, memberships and read marks.
//!
//! A link loses what is on it when it breaks. So the announcements to each node are numbered, and kept until that node confirms them.
//! It asks for those that it lacks. [`super::losses`] is the receiving side, and decides when some are lost for good.

use std::{
    collections::{HashMap, VecDeque},
    sync::{MutexGuard, PoisonError},
    time::Duration,
};

use bytes::Bytes;
use telemetry::TraceContext;
use tokio::time::Instant;

use super::{
    RemoteNodes,
    wire::{PeerMessage, WireProgress},
};
use crate::peers::{PeerId, Priority};

/// How long unconfirmed announcements are kept, also for a node that seems to be gone. One that returns later reads the store.
const KEPT_FOR: Duration = Duration::from_secs(60);
/// The same in bytes, for each node.
const KEPT_BYTES: usize = 8 * 1024 * 1024;

/// The announcements of this node.
#[derive(Default)]
pub(super) struct Outgoing {
    streams: HashMap<PeerId, Stream>,
    /// Counts the announcements to any node. A new stream begins with this number, so its receiver sees whether it has missed some.
    total: u64,
    has_ended: bool,
}

struct Stream {
    /// The number of the next announcement.
    next: u64,
    /// The newest ones that are not confirmed, each with its time.
    kept: VecDeque<(Bytes, Instant)>,
    bytes: usize,
    /// When the receiver was last a member.
    seen_at: Instant,
}

impl Stream {
    fn oldest(&self) -> u64 {
        self.next - self.kept.len() as u64
    }

    fn drop_while(&mut self, goes: impl Fn(&Self, Instant) -> bool) {
        while self.kept.front().is_some_and(|(_, at)| goes(self, *at)) {
            self.bytes -= self.kept.pop_front().map_or(0, |(message, _)| message.len());
        }
    }
}

impl RemoteNodes {
    /// With a stream for each member. Messages are sent under this lock, so that their numbers are in order.
    fn outgoing(&self) -> MutexGuard<'_, Outgoing> {
        let mut outgoing = self.outgoing.lock().unwrap_or_else(PoisonError::into_inner);
        let (next, seen_at) = (outgoing.total, Instant::now());
        for peer in self.others().iter() {
            match outgoing.streams.get_mut(peer) {
                Some(stream) => stream.seen_at = seen_at,
                None => {
                    _ = outgoing
                        .streams
                        .insert(*peer, Stream { next, kept: VecDeque::new(), bytes: 0, seen_at })
                }
            }
        }
        outgoing
    }

    /// Announces a message to all other nodes.
    pub(crate) fn announce(&self, message: &PeerMessage<'_>) {
        if self.peers.is_some() {
            self.announce_encoded(&message.encode().into(), |_| None);
        }
    }

    /// Announces an encoded message to all other nodes. `first_time` may give a node another form of it, which is not repeated.
    pub(crate) fn announce_encoded(&self, message: &Bytes, first_time: impl Fn(PeerId) -> Option<Vec<u8>>) {
        let outgoing = &mut *self.outgoing();
        outgoing.total += 1;
        for (peer, stream) in &mut outgoing.streams {
            self.send_numbered(*peer, stream.next, first_time(*peer).as_deref().unwrap_or(message));
            keep(stream, message);
        }
    }

    /// Announces an encoded message to one node. Returns whether its link has taken it.
    pub(crate) fn announce_to(&self, peer: PeerId, message: &Bytes) -> bool {
        let outgoing = &mut *self.outgoing();
        outgoing.total += 1;
        let Some(stream) = outgoing.streams.get_mut(&peer) else {
            return self.send_bytes(peer, Priority::Required, message.clone(), TraceContext::NONE).is_ok();
        };
        keep(stream, message);
        self.send_numbered(peer, stream.next - 1, message)
    }

    fn send_numbered(&self, peer: PeerId, number: u64, message: &[u8]) -> bool {
        self.send(peer, &PeerMessage::Announcement { number, message }).is_ok()
    }

    /// Tells each node how far the announcements between the two are, so that it notices a lost last one. To be called each second,
    /// and when a link comes up.
    pub(crate) fn send_progress(&self) {
        let (outgoing, now) = (&mut *self.outgoing(), Instant::now());
        outgoing.streams.retain(|_, stream| now - stream.seen_at < KEPT_FOR);
        for (peer, stream) in &mut outgoing.streams {
            stream.drop_while(|_, at| now - at >= KEPT_FOR);
            self.send_progress_to(*peer, stream, outgoing.has_ended);
        }
    }

    fn send_progress_to(&self, peer: PeerId, stream: &Stream, has_ended: bool) {
        let expected = self.losses.expected(peer);
        let progress = WireProgress { oldest: stream.oldest(), next: stream.next, expected, has_ended };
        let _ = self.send(peer, &PeerMessage::Progress(progress)); // it is sent again in a second
    }

    /// This node stops, and has announced everything.
    pub(crate) fn end_announcements(&self) {
        self.outgoing().has_ended = true;
        self.send_progress();
    }

    /// Takes a node's progress, and asks it for what is missing.
    pub(crate) fn progress_received(&self, peer: PeerId, progress: WireProgress) {
        if let Some(stream) = self.outgoing().streams.get_mut(&peer) {
            stream.drop_while(|stream, _| stream.oldest() < progress.expected);
        }
        if let Some(from) = self.losses.progress(peer, progress) {
            let _ = self.send(peer, &PeerMessage::RequestAnnouncements { from }); // it is asked again with its next progress
        }
    }

    /// Repeats the announcements from this number on, as far as they are kept and the link takes them.
    pub(crate) fn repeat_announcements(&self, peer: PeerId, from: u64) {
        let outgoing = self.outgoing();
        let Some(stream) = outgoing.streams.get(&peer) else { return };
        let mut wanted = (stream.oldest()..).zip(&stream.kept).filter(|(number, _)| *number >= from);
        if wanted.all(|(number, (message, _))| self.send_numbered(peer, number, message)) {
            self.send_progress_to(peer, stream, outgoing.has_ended);
        }
    }
}

fn keep(stream: &mut Stream, message: &Bytes) {
    stream.next += 1;
    stream.bytes += message.len();
    stream.kept.push_back((message.clone(), Instant::now()));
    stream.drop_while(|stream, _| stream.bytes > KEPT_BYTES);
}

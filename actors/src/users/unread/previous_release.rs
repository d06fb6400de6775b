//! The adapter for nodes of release 0.3.0, which remain until an update is finalised. It can go with the support for that release.
//!
//! Such a node neither numbers its announcements nor names the predecessor of an update, and it asks for counts and overviews
//! separately. Both sides assume that anything is lost whenever the link between them comes up, or one of them fails.

use std::sync::Arc;

use protocol::{RoomId, Seq, UserId};
use store::traits::{
    log::LogCounts,
    members::{Concern, Mention},
};

use super::{
    EVERYBODY, UnreadHandle,
    summaries::{MAX_ROOMS, Summaries},
};
use crate::{
    peers::PeerId,
    remote::{
        RemoteNodes,
        rpc::PendingCalls,
        wire::{
            Announcements, PeerMessage, RawId, WireCounts, WireEntry, WireHead,
            summaries::{WireOverview, totals_from_wire, totals_to_wire},
        },
    },
    room_counts::{Deletions, HeadUpdate, RoomCounts},
    room_summary::{Counts, Reply, Request, Summary},
};

/// Rooms in one message with heads.
const MAX_HEADS: usize = 2_000;
/// Deleted messages in one answer. Rooms with further ones are counted in the store.
const MAX_DELETED: usize = 10_000;
/// The same for the bytes of overviews.
const MAX_OVERVIEW_BYTES: usize = 256 * 1024;

/// The overviews in an answer. `None` if the node's reads of the store have failed.
type Overviews = Option<Vec<Option<WireOverview>>>;

pub(crate) struct PreviousRelease {
    remote: Arc<RemoteNodes>,
    summaries: Arc<Summaries>,
    calls: PendingCalls<Vec<Reply>>,
}

/// What this node sends and asks.
impl PreviousRelease {
    pub(super) fn new(remote: Arc<RemoteNodes>, summaries: Arc<Summaries>) -> Self {
        Self { remote, summaries, calls: PendingCalls::default() }
    }

    fn nodes(&self) -> Vec<PeerId> {
        self.remote.others().iter().copied().filter(|peer| self.remote.is_previous_release(*peer)).collect()
    }

    pub(super) fn announce_updates(&self, updates: &[(RoomId, HeadUpdate)]) {
        for peer in self.nodes() {
            // It reads the store when a broken link is back.
            let send = |message| _ = self.remote.send(peer, &message);
            for (room, update) in updates.iter().filter(|(_, update)| !update.deletions.is_empty()) {
                let Deletions { messages, is_incomplete } = update.deletions.clone();
                send(PeerMessage::Deletions { head: WireHead::new(*room, update), messages, is_incomplete });
            }
            for updates in updates.chunks(MAX_HEADS) {
                let heads = updates.iter().map(|(room, update)| WireHead::new(*room, update)).collect();
                send(PeerMessage::CountedHeads { heads });
            }
        }
    }

    pub(super) fn announce_end(&self) {
        for peer in self.nodes() {
            let _ = self.remote.send(peer, &PeerMessage::Announcements(Announcements::Ended)); // otherwise it reads the store
        }
    }

    /// Asks for the counts if any are wanted, and otherwise for the overviews. `None` if the node does not answer.
    pub(super) async fn ask(&self, peer: PeerId, requests: &[Request]) -> Option<Vec<Reply>> {
        let mut call = self.calls.begin(peer);
        let message = if requests.iter().any(|request| request.mark.is_some()) {
            let marks =
                requests.iter().map(|request| (RawId(request.room), request.mark.unwrap_or(0))).collect();
            PeerMessage::RequestCounts { call: call.id, user: RawId(EVERYBODY), marks }
        } else {
            PeerMessage::RequestOverviews {
                call: call.id,
                rooms: requests.iter().map(|request| RawId(request.room)).collect(),
            }
        };
        self.remote.send(peer, &message).ok()?;
        let replies = (&mut call.answer).await.ok()?;
        Some(if replies.len() == requests.len() { replies } else { vec![Reply::Failed; requests.len()] })
    }
}

/// What such a node sends and asks.
impl PreviousRelease {
    pub(super) fn link_lost(&self, peer: PeerId) {
        self.calls.link_lost(peer);
    }

    pub(crate) fn announcements_received(&self, peer: PeerId, announcements: Announcements) {
        match announcements {
            Announcements::NoneYet => {}
            Announcements::Incomplete | Announcements::SubstituteFailed => self.remote.losses.assume_any(),
            Announcements::Ended => self.remote.losses.ended(peer),
        }
    }

    pub(crate) fn counts_received(&self, peer: PeerId, call: u64, rooms: Vec<WireCounts>) {
        self.calls.complete(peer, call, rooms.into_iter().map(from_wire).collect());
    }

    pub(crate) fn overviews_received(&self, peer: PeerId, call: u64, answer: &[u8]) {
        let overviews = serde_json::from_slice::<Overviews>(answer).ok().flatten().into_iter().flatten();
        let reply = |overview: Option<WireOverview>| {
            Reply::Found(Summary { counts: Counts::Unknown, overview: overview.map(Into::into) })
        };
        self.calls.complete(peer, call, overviews.map(reply).collect());
    }

    pub(crate) fn counts_requested(
        &self,
        peer: PeerId,
        call: u64,
        user: UserId,
        marks: &[(RawId<RoomId>, Seq)],
    ) {
        let request =
            |(room, mark): &(RawId<RoomId>, Seq)| Request { mark: Some(*mark), ..Request::of(room.0) };
        self.answer(peer, marks.iter().map(request).collect(), move |replies| {
            let mut space = MAX_DELETED;
            let rooms = replies.into_iter().map(|reply| to_wire(reply, user, &mut space)).collect();
            PeerMessage::Counts { call, rooms }.encode()
        });
    }

    pub(crate) fn overviews_requested(&self, peer: PeerId, call: u64, rooms: &[RawId<RoomId>]) {
        let request = |room: &RawId<RoomId>| Request { with_overview: true, ..Request::of(room.0) };
        self.answer(peer, rooms.iter().map(request).collect(), move |replies| {
            let mut space = MAX_OVERVIEW_BYTES;
            let fit = |reply| {
                let Reply::Found(Summary { overview, .. }) = reply else { return None };
                let fits = overview.as_ref().and_then(|overview| space.checked_sub(overview.bytes()));
                space = fits.unwrap_or(space);
                Some(fits.and(overview).map(WireOverview::from))
            };
            let overviews: Overviews = replies.into_iter().map(fit).collect();
            let answer = &serde_json::to_vec(&overviews).expect("all keys are texts");
            PeerMessage::Overviews { call, answer }.encode()
        });
    }

    /// Answers in a task that has a deadline.
    fn answer(
        &self,
        peer: PeerId,
        requests: Vec<Request>,
        encode: impl FnOnce(Vec<Reply>) -> Vec<u8> + Send + 'static,
    ) {
        if requests.len() > MAX_ROOMS {
            return tracing::error!(%peer, rooms = requests.len(), "a peer asks for the summaries of too many rooms");
        }
        let (remote, summaries) = (Arc::clone(&self.remote), Arc::clone(&self.summaries));
        // If the answer is lost, the peer reads the store.
        tokio::spawn(
            async move { remote.announce_to(peer, &encode(summaries.reply(&requests).await).into()) },
        );
    }
}

impl UnreadHandle {
    pub(crate) fn previous_release(&self) -> &PreviousRelease {
        &self.sources.owners.previous_release
    }

    pub(crate) fn heads_received(
        &self,
        peer: PeerId,
        heads: Vec<WireHead>,
        entries: &[(RawId<RoomId>, Vec<WireEntry<'_>>)],
    ) {
        self.updates_received(
            peer,
            heads.into_iter().map(|head| head.into_update(Deletions::default())),
            entries,
        );
    }
}

/// `space`: how many deleted messages still fit into the answer.
fn to_wire(reply: Reply, user: UserId, space: &mut usize) -> WireCounts {
    let Reply::Found(Summary { counts, .. }) = reply else {
        return if reply == Reply::Pending { WireCounts::Pending } else { WireCounts::Unknown };
    };
    match counts {
        Counts::Deleted => WireCounts::Deleted,
        Counts::Ephemeral => WireCounts::Ephemeral,
        // With the store, the user's node also finds the mark of their own message.
        Counts::Durable(log, _)
            if log.deleted.count() <= *space && log.authors.iter().all(|it| it.user != user) =>
        {
            *space -= log.deleted.count();
            let LogCounts { head, total, read, removed_upto, deleted, .. } = *log;
            let (total, read) = (totals_to_wire(total), totals_to_wire(read));
            WireCounts::Durable { head, total, read, removed_upto, deleted: deleted.after(0).collect() }
        }
        Counts::Unknown | Counts::Durable(..) => WireCounts::Unknown,
    }
}

fn from_wire(counts: WireCounts) -> Reply {
    let counts = match counts {
        WireCounts::Pending => return Reply::Pending,
        WireCounts::Unknown => Counts::Unknown,
        WireCounts::Deleted => Counts::Deleted,
        WireCounts::Ephemeral => Counts::Ephemeral,
        WireCounts::Durable { head, total, read, removed_upto, deleted } => {
            let (total, read, deleted) =
                (totals_from_wire(total), totals_from_wire(read), deleted.into_iter().collect());
            Counts::without_mentions(LogCounts {
                head,
                total,
                read,
                removed_upto,
                deleted,
                authors: Vec::new(),
            })
        }
    };
    Reply::Found(Summary { counts, overview: None })
}

impl WireHead {
    pub(crate) fn new(room: RoomId, update: &HeadUpdate) -> Self {
        let (messages, room_mentions) = totals_to_wire(update.head.totals.unwrap_or_default());
        let by_name = update.mentioned.iter().filter(|mention| mention.concern == Concern::Mentioned);
        let mentioned = by_name.map(|mention| (RawId(mention.user), mention.seq)).collect();
        Self { room: RawId(room), seq: update.head.seq, messages, room_mentions, mentioned }
    }

    pub(crate) fn into_update(self, deletions: Deletions) -> (RoomId, HeadUpdate) {
        let head = RoomCounts::new(self.seq, totals_from_wire((self.messages, self.room_mentions)));
        let mentioned = self.mentioned.into_iter().map(|(user, seq)| Mention::by_name(user.0, seq)).collect();
        (self.room.0, HeadUpdate { after: None, head, mentioned, deletions, entries: Vec::new() })
    }
}

//! A session of another node, as rooms and users of this node hold it. Notices go over the link; frames are encoded
//! on the session's own node.

use std::{fmt, sync::Arc};

use bytes::Bytes;
use protocol::{DeviceId, Encoding, RoomId, SessionId, UserId, WriterId};

use super::{
    RemoteNodes,
    wire::{PeerMessage, RawId, WireSendRefusal},
};
use crate::{
    peers::PeerId,
    session::{FrameClass, Notice, Outbox, PushOutcome, Session},
};

/// Sends notices to the session's node.
struct ProxyOutbox {
    remote: Arc<RemoteNodes>,
    peer: PeerId,
    session: SessionId,
}

/// The session `id` of the node `peer`.
pub(crate) fn session(
    remote: &Arc<RemoteNodes>,
    peer: PeerId,
    id: SessionId,
    user: UserId,
    device: DeviceId,
) -> Session {
    let proxy = ProxyOutbox { remote: Arc::clone(remote), peer, session: id };
    Session { id, user, device, outbox: Arc::new(proxy) }
}

impl Outbox for ProxyOutbox {
    fn encoding(&self) -> Encoding {
        Encoding::MessagePack
    }

    fn push(&self, _: &[Bytes], _: FrameClass) -> PushOutcome {
        debug_assert!(false, "frames for a socket are made on its own node");
        PushOutcome::Dead
    }

    fn settle(&self, _: RoomId, _: WriterId, _: u64) -> bool {
        false
    }

    fn notify(&self, notice: Notice) {
        let session = RawId(self.session);
        let message = match notice {
            Notice::Refused { room, writer, n, attempt, refusal } => PeerMessage::Refused(WireSendRefusal {
                room: RawId(room),
                session,
                writer: RawId(writer),
                n,
                attempt,
                refusal: refusal.into(),
            }),
            Notice::RoomClosed { room, id, code } => {
                PeerMessage::RoomClosed { room: RawId(room), session, id, code }
            }
            Notice::RoomEnded { room } => {
                PeerMessage::OwnerEnded { room: RawId(room), next: self.remote.next_owner(room) }
            }
            // These come from the session's own node, or from the user's home.
            Notice::Behind { .. }
            | Notice::Removed { .. }
            | Notice::Opened { .. }
            | Notice::AudienceEnded { .. }
            | Notice::UserEnded
            | Notice::Changed(_)
            | Notice::End(_) => return,
        };
        // If it is lost, the session repeats its request, as after every answer that does not come.
        let _ = self.remote.send(self.peer, &message);
    }

    fn peer(&self) -> Option<PeerId> {
        Some(self.peer)
    }
}

impl fmt::Debug for ProxyOutbox {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("ProxyOutbox")
            .field("peer", &self.peer)
            .field("session", &self.session)
            .finish_non_exhaustive()
    }
}

//! Tells sessions that a profile, a draft or another part of their user's state has changed, so that their clients read them again.

use protocol::{
    ServerFrame, UserId,
    server::{Changed, DraftChanged},
};

use super::{Users, presence::PresenceMessage};
use crate::{
    peers::Priority,
    remote::wire::{OWN_VIEWS, PeerMessage, RawId},
    session::{FrameClass, Notice, OwnChange},
};

impl Users {
    /// Tells the user's own sessions, those that watch the user and may see them, and readers who know the user as an author.
    pub fn profile_changed(&self, user: UserId) {
        self.show_changed_profile(user);
        self.remote.broadcast(Priority::BestEffort, &PeerMessage::ProfileChanged { user: RawId(user) });
    }

    /// Tells the user's own sessions.
    pub fn own_state_changed(&self, user: UserId, change: OwnChange) {
        self.show_change(user, change);
        let message = if self.remote.others().iter().all(|peer| self.remote.knows(*peer, OWN_VIEWS)) {
            PeerMessage::OwnChanged { user: RawId(user), change }
        } else {
            PeerMessage::PreferencesChanged { user: RawId(user) }
        };
        self.send_to_nodes_of(user, &message);
    }

    /// Tells the user's own sessions.
    pub fn draft_changed(&self, user: UserId, draft: &DraftChanged) {
        self.show_changed_draft(user, draft);
        let (room, thread, version) = (RawId(draft.room), draft.thread, draft.version.as_deref());
        self.send_to_nodes_of(user, &PeerMessage::DraftChanged { user: RawId(user), room, thread, version });
    }

    pub(crate) fn show_changed_profile(&self, user: UserId) {
        self.author_profiles.forget(user);
        self.unread.profile_changed(user);
        self.show(
            user,
            &ServerFrame::Changed(Changed { profiles: vec![user], preferences: false, all: false }),
            FrameClass::Ephemeral,
        );
        self.presence.cast(PresenceMessage::ProfileChanged(user));
    }

    pub(crate) fn show_change(&self, user: UserId, change: OwnChange) {
        self.show(
            user,
            &ServerFrame::Changed(Changed { preferences: true, ..Changed::default() }),
            FrameClass::Answer,
        );
        for socket in self.remote.sessions.of(user).iter().filter(|socket| socket.session.outbox.wants_view())
        {
            socket.session.outbox.notify(Notice::Changed(change));
        }
        self.unread.own_state_changed(user, change);
    }

    pub(crate) fn show_changed_draft(&self, user: UserId, draft: &DraftChanged) {
        self.show(user, &ServerFrame::Draft(draft.clone()), FrameClass::Answer);
    }

    /// Pushes a frame to the user's sessions on this node. With [`FrameClass::Answer`], a full outbox closes the connection
    /// instead of dropping the frame, and the client reloads its state.
    pub(super) fn show(&self, user: UserId, frame: &ServerFrame, class: FrameClass) {
        for socket in self.remote.sessions.of(user) {
            let outbox = &socket.session.outbox;
            _ = outbox.push(&[self.environment.encode.encode(frame, outbox.encoding())], class);
        }
    }
}

//! Invitations and new direct rooms: limits for who sends them, and for who gets them from strangers.

use actors::rooms::direct_room;
use protocol::{ErrorCode, RoomId, Seq, UserId};
use store::{
    rules::{
        people::strangers::{Request, RequestOutcome, know_each_other},
        programs::bots::is_bot,
    },
    traits::members::MemberState,
};

use crate::{directory::refuse_backend_user, error::Error, people::People};

/// How somebody is brought into a group conversation.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Admission {
    /// They are a member at once.
    Direct,
    /// They decide.
    ByInvitation,
}

impl People {
    /// Call this before anything puts a room among those of `user`; the room need not exist yet. Refuses if `by` has sent too much,
    /// or is a stranger and `user` has got too much. Only somebody who knows `by` and never was in the room need not be asked.
    pub(crate) async fn approach(&self, by: UserId, room: RoomId, user: UserId) -> Result<Admission, Error> {
        refuse_backend_user(user)?;
        let member = self.store.member(room, user).await?;
        if member.is_some_and(|member| !matches!(member.state, MemberState::Left | MemberState::Kicked)) {
            // An invitation would change nothing.
            return Ok(Admission::ByInvitation);
        }
        let holder = self.quotas.quota_holder(by).await?;
        self.invitations.take(&holder)?;
        if know_each_other(&*self.store, by, user).await? {
            return Ok(if member.is_none() { Admission::Direct } else { Admission::ByInvitation });
        }
        // The room decides where a bot may be, and an invitation that it refuses must not count.
        if is_bot(user) && room != direct_room(by, user) {
            return Ok(Admission::ByInvitation);
        }
        self.count_request(holder, room, user, member.map_or(0, |member| member.changed_seq)).await?;
        Ok(Admission::ByInvitation)
    }

    async fn count_request(&self, from: UserId, room: RoomId, to: UserId, after: Seq) -> Result<(), Error> {
        let request = Request { from, room, after, at: self.clock.now() };
        let reason = match self.stranger_limits.request(to, request).await? {
            RequestOutcome::Allowed => return Ok(()),
            RequestOutcome::TooManyOfSender => {
                "you have sent this user too many invitations that were not accepted"
            }
            RequestOutcome::TooMany => {
                "this user has too many unanswered invitations and conversations from people whom they don't know"
            }
        };
        Err(Error::new(ErrorCode::TooMany, reason))
    }
}

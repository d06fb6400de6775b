//! The reasons of bans. Each is an entry of the log that follows the ban.

use protocol::{
    ErrorCode, RoomId,
    moderation::{BAN_REASON, BanReason},
};
use serde::Deserialize;
use store::traits::members::MemberRecord;
use utoipa::ToSchema;

use crate::{
    context::RestContext,
    problem::{FieldProblem, Problem},
};

/// Entries after a ban among which its reason is looked for: others may have written at the same time.
const NEAR: usize = 100;

/// How to ban a user.
#[derive(Default, Deserialize, ToSchema)]
pub(crate) struct BanRequest {
    /// Why: at most 256 characters. The user and the members of the room can read it.
    pub(crate) reason: Option<String>,
}

impl RestContext {
    /// The refusal for a banned user. `fields` has the reason, if there is one.
    pub(crate) async fn banned(&self, room: RoomId, member: &MemberRecord) -> Result<Problem, Problem> {
        let problem = Problem::new(ErrorCode::Banned, "you are banned from this room");
        let head = self.store.heads(&[room]).await?.first().copied().unwrap_or(0);
        let rows = self.store.rows_after(room, member.changed_seq, head, NEAR).await?;
        let reasons = rows.iter().filter(|row| row.kind.as_str() == BAN_REASON);
        let mut reasons = reasons.filter_map(|row| row.body.as_ref()?.parse::<BanReason>().ok());
        let Some(BanReason { reason, .. }) = reasons.find(|reason| reason.user == member.user) else {
            return Ok(problem);
        };
        Ok(problem.with_fields(vec![FieldProblem { field: "reason".into(), message: reason.into() }]))
    }
}

//! Unread messages behind any entry.

use axum::{Json as Answer, extract::State};
use operations::SignedIn;
use protocol::{RoomId, Seq, limits};
use serde::{Deserialize, Serialize};
use store::rules::programs::bots::Scope;
use utoipa::{IntoParams, ToSchema};

use crate::{
    context::{Rest, Routes},
    extract::Query,
    guard::Checked,
    problem::Problem,
    routes::{Access, Permission, route},
};

pub(super) fn routes() -> Routes {
    Routes::default().add(route!(count_unread), Access::of(Permission::Member).for_bots(&[Scope::Read]))
}

/// Where to begin.
#[derive(Deserialize, IntoParams)]
#[into_params(parameter_in = Query)]
struct UnreadQuery {
    /// The last entry that counts as read. Default: 0.
    after: Option<Seq>,
}

/// A number of unread messages.
#[derive(Serialize, ToSchema)]
struct UnreadCount {
    /// Messages and replies that the room shows, that are not deleted, and that you may read. In an ephemeral room, all entries.
    unread: u64,
}

/// Count the messages that would be unread if your read mark were at another entry. The mark stays where it is.
#[utoipa::path(get, path = "/v1/rooms/{room}/unread", tag = "entries", params(("room" = String, Path), UnreadQuery),
    responses((status = 200, body = UnreadCount)))]
async fn count_unread(
    State(rest): State<Rest>,
    caller: SignedIn,
    Checked(room): Checked<RoomId>,
    Query(UnreadQuery { after }): Query<UnreadQuery>,
) -> Result<Answer<UnreadCount>, Problem> {
    let after = after.unwrap_or(0);
    if after > limits::MAX_COUNTER {
        return Err(Problem::field("after", "not a sequence number"));
    }
    Ok(Answer(UnreadCount { unread: rest.messages.unread_after(caller.user, room, after).await? }))
}

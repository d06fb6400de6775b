//! How far the other members of a room have read.

use axum::{Json as Answer, extract::State};
use operations::SignedIn;
use protocol::{RoomId, Seq, UserId};
use serde::Serialize;
use utoipa::ToSchema;

use crate::{
    context::{Rest, Routes},
    guard::Checked,
    problem::Problem,
    routes::{Access, Permission, route},
};

pub(super) fn routes() -> Routes {
    Routes::default().add(route!(list), Access::of(Permission::Member))
}

/// The read receipts of a room.
#[derive(Serialize, ToSchema)]
struct ReadReceipts {
    /// Whether you exchange receipts in this room.
    enabled: bool,
    /// One for each other member who does.
    items: Vec<ReadReceipt>,
}

/// A member's read mark.
#[derive(Serialize, ToSchema)]
struct ReadReceipt {
    /// The member's id.
    #[schema(value_type = String)]
    user: UserId,
    /// The last entry that they have read; 0 if there is none.
    seq: Seq,
}

/// List how far the others have read. That needs a room of at most 20 people whose backend has switched receipts on, or a conversation
/// in which you and they have the preference `read-receipts`.
#[utoipa::path(get, path = "/v1/rooms/{room}/receipts", tag = "entries", operation_id = "list_read_receipts",
    params(("room" = String, Path)), responses((status = 200, body = ReadReceipts)))]
async fn list(
    State(rest): State<Rest>,
    caller: SignedIn,
    Checked(room): Checked<RoomId>,
) -> Result<Answer<ReadReceipts>, Problem> {
    let marks = rest.messages.receipts(caller.user, room).await?;
    let items = marks.iter().flatten().map(|&(user, seq)| ReadReceipt { user, seq }).collect();
    Ok(Answer(ReadReceipts { enabled: marks.is_some(), items }))
}

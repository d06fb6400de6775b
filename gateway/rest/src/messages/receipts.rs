//! How far the other members of a room have read.

use axum::{Json as Answer, extract::State};
use futures_util::future::try_join_all;
use operations::SignedIn;
use protocol::{RoomId, Seq, UserId};
use serde::Serialize;
use store::rules::programs::backends::BackendId;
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
    let Some(partners) = rest.users.receipt_partners(caller.user, room).await? else {
        return Ok(Answer(ReadReceipts { enabled: false, items: Vec::new() }));
    };
    // An erased user stays a member.
    let accounts = rest.store.users(&partners).await?.into_iter().filter(|account| !account.is_erased());
    let (mut partners, rooms) = (Vec::from_iter(accounts.map(|account| account.user)), [room]);
    if BackendId::of_room(room).is_some() {
        let reads: Vec<_> = partners.iter().map(|user| rest.store.blocked_by(*user)).collect();
        let mut blocks = try_join_all(reads).await?.into_iter();
        partners.retain(|_| blocks.next().is_some_and(|blocked| !blocked.contains(&caller.user)));
    }
    let reads: Vec<_> = partners.iter().map(|user| rest.store.read_marks(*user, &rooms)).collect();
    let marks = try_join_all(reads).await?.concat();
    let items = partners.into_iter().zip(marks).map(|(user, seq)| ReadReceipt { user, seq }).collect();
    Ok(Answer(ReadReceipts { enabled: true, items }))
}

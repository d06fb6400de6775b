//! Invitation links to the server, and the list of those to all rooms.

use axum::{Json as Answer, extract::State};
use futures_util::future::try_join_all;
use http::StatusCode;
use operations::{
    SignedIn,
    accounts::{
        invite_lists::InviteOutcome,
        server_invites::{InviteDetails, InviteWish},
    },
};
use protocol::{InviteId, Millis, RoomId};
use serde::{Deserialize, Serialize};
use store::traits::{accounts::SERVER_INVITES, members::InviteRecord};
use utoipa::ToSchema;

use super::views::{Referenced, RoomName};
use crate::{
    context::{Rest, Routes},
    extract::{Json, MaybeJson, Path, Query},
    problem::Problem,
    routes::{Access, Permission, route},
    schema,
    views::{All, Items, PageQuery, Profile, page_size},
};

/// The default validity, in seconds: 7 days.
const DEFAULT_S: u64 = 7 * 24 * 60 * 60;

pub(super) fn routes() -> Routes {
    Routes::default()
        .add(route!(create), Access::of(Permission::SignedIn))
        .add(route!(invite_list), Access::of(Permission::Administrator))
        .add(route!(list), Access::of(Permission::Administrator))
        .add(route!(revoke), Access::of(Permission::Administrator))
        .add(route!(list_of_rooms), Access::of(Permission::Administrator))
        .add(route!(revoke_of_room), Access::of(Permission::Administrator))
}

/// A new invitation link to the server.
#[derive(Default, Deserialize, ToSchema)]
struct ServerInviteOptions {
    /// How long it is valid, in seconds: at most 30 days, and for administrators 365. Default: 7 days.
    expires_in_s: Option<u64>,
    /// How many accounts it creates: at most 25, and for administrators 10,000. Default: 25, and for administrators no limit.
    max_uses: Option<u32>,
    /// The ids of at most 20 rooms that these accounts join. Only for administrators.
    #[schema(value_type = Option<Vec<String>>)]
    rooms: Option<Vec<RoomId>>,
    /// An address to which the server mails the link, which then has one use. Only for administrators.
    email: Option<String>,
    /// Makes these accounts guests, which needs `rooms`. Only for administrators.
    guest: Option<bool>,
}

/// People to invite by mail.
#[derive(Deserialize, ToSchema)]
struct InviteListRequest {
    /// At most 500 e-mail addresses, as they come from a spreadsheet or a mail program. Names and further columns are ignored.
    recipients: String,
    /// How long the links are valid, in seconds: at most 365 days. Default: 7 days.
    expires_in_s: Option<u64>,
    /// The ids of at most 20 rooms that the new accounts join.
    #[schema(value_type = Option<Vec<String>>)]
    rooms: Option<Vec<RoomId>>,
    /// Makes these accounts guests, which needs `rooms`.
    guest: Option<bool>,
    /// Only reports what would happen.
    dry_run: Option<bool>,
}

/// An entry of such a list.
#[derive(Serialize, ToSchema)]
struct InvitedRecipient {
    /// The address, or a line that has none.
    recipient: String,
    /// What has become of it.
    #[schema(value_type = schema::InviteOutcome)]
    outcome: InviteOutcome,
}

/// An invitation link with its users, and without its secret.
#[derive(Serialize, ToSchema)]
struct ServerInvite {
    /// Its id.
    #[schema(value_type = String)]
    id: InviteId,
    /// Who has created it. Absent for the operator.
    #[serde(skip_serializing_if = "Option::is_none")]
    created_by: Option<Profile>,
    /// When, in milliseconds since 1970.
    created_at: Millis,
    /// When it expires, in milliseconds since 1970.
    expires_at: Millis,
    /// How often it may be used. Absent: no limit.
    #[serde(skip_serializing_if = "Option::is_none")]
    max_uses: Option<u32>,
    /// How often it was used.
    uses: u32,
    /// The address that it was mailed to, until it is used.
    #[serde(skip_serializing_if = "Option::is_none")]
    email: Option<String>,
    /// Present if its users become guests.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    #[schema(required = false)]
    guest: bool,
    /// Present if the mail server has refused its mail, or was not available. Invite the address again.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    #[schema(required = false)]
    mail_failed: bool,
    /// The rooms that it leads into.
    rooms: Vec<RoomName>,
    /// Its last 20 users, the newest first.
    used_by: Vec<Profile>,
}

/// A new invitation link to the server.
#[derive(Serialize, ToSchema)]
struct CreatedServerInvite {
    #[serde(flatten)]
    invite: ServerInvite,
    /// The link to send, which is shown only here.
    url: String,
}

async fn views(
    rest: &Rest,
    invites: Vec<(InviteRecord, InviteDetails)>,
) -> Result<Vec<ServerInvite>, Problem> {
    let users = invites
        .iter()
        .flat_map(|(record, details)| details.used_by.iter().chain([&record.created_by]))
        .copied()
        .collect();
    let rooms = invites.iter().flat_map(|(_, details)| &details.rooms).copied().collect();
    let found = Referenced::read(rest, users, rooms).await?;
    let view = |(record, details): (InviteRecord, InviteDetails)| ServerInvite {
        id: record.invite,
        created_by: found.user(record.created_by),
        created_at: record.created_at,
        expires_at: record.expires_at,
        max_uses: record.max_uses,
        uses: record.uses,
        email: details.email,
        guest: details.guest,
        mail_failed: details.mail_failed,
        rooms: found.rooms(&details.rooms),
        used_by: found.users(&details.used_by),
    };
    Ok(invites.into_iter().map(view).collect())
}

async fn with_details(rest: &Rest, records: Vec<InviteRecord>) -> Result<Vec<ServerInvite>, Problem> {
    let details =
        try_join_all(records.iter().map(|record| rest.accounts.invite_details(record.invite))).await?;
    views(rest, records.into_iter().zip(details).collect()).await
}

/// Create a link with which people create accounts, if your `permissions` have `invite`.
#[utoipa::path(post, path = "/v1/invites", tag = "invites", operation_id = "create_server_invite",
    request_body = Option<ServerInviteOptions>, responses((status = 201, body = CreatedServerInvite)))]
async fn create(
    State(rest): State<Rest>,
    caller: SignedIn,
    MaybeJson(request): MaybeJson<ServerInviteOptions>,
) -> Result<(StatusCode, Answer<CreatedServerInvite>), Problem> {
    let ServerInviteOptions { expires_in_s, max_uses, rooms, email, guest } = request;
    let lifetime = expires_in_s.unwrap_or(DEFAULT_S).saturating_mul(1_000);
    let wish = InviteWish {
        lifetime,
        max_uses,
        rooms: rooms.unwrap_or_default(),
        email,
        guest: guest.unwrap_or(false),
    };
    let (record, url) = rest.accounts.create_server_invite(caller.into(), wish).await?;
    let invite = with_details(&rest, vec![record]).await?.pop().expect("each link has a view");
    Ok((StatusCode::CREATED, Answer(CreatedServerInvite { invite, url })))
}

/// Mail a link for one account to each address in a list. After an error, repeat the request: nobody is invited twice.
#[utoipa::path(post, path = "/v1/admin/invite-lists", tag = "administration", operation_id = "invite_list",
    request_body = InviteListRequest, responses((status = 200, body = All<InvitedRecipient>)))]
async fn invite_list(
    State(rest): State<Rest>,
    caller: SignedIn,
    Json(request): Json<InviteListRequest>,
) -> Result<Answer<All<InvitedRecipient>>, Problem> {
    let wish = InviteWish {
        lifetime: request.expires_in_s.unwrap_or(DEFAULT_S).saturating_mul(1_000),
        rooms: request.rooms.unwrap_or_default(),
        guest: request.guest.unwrap_or(false),
        ..InviteWish::default()
    };
    let entries = rest
        .accounts
        .invite_list(caller.into(), &request.recipients, wish, request.dry_run.unwrap_or(false))
        .await?;
    Ok(Answer(All {
        items: entries
            .into_iter()
            .map(|(recipient, outcome)| InvitedRecipient { recipient, outcome })
            .collect(),
    }))
}

/// List the links to the server, the newest first. One that is used up stays in the list until it expires.
#[utoipa::path(get, path = "/v1/admin/invites", tag = "administration", operation_id = "list_server_invites",
    params(PageQuery), responses((status = 200, body = Items<ServerInvite>)))]
async fn list(
    State(rest): State<Rest>,
    caller: SignedIn,
    Query(query): Query<PageQuery>,
) -> Result<Answer<Items<ServerInvite>>, Problem> {
    let mut records = rest.accounts.server_invites(caller.into()).await?;
    let place = |record: &InviteRecord| format!("{:020}.{}", record.created_at, record.invite);
    records.retain(|record| query.cursor.as_ref().is_none_or(|cursor| place(record) < *cursor));
    records.sort_by_cached_key(|record| std::cmp::Reverse(place(record)));
    let limit = page_size(query.limit);
    let next = (records.len() > limit).then(|| place(&records[limit - 1]));
    records.truncate(limit);
    Ok(Answer(Items { items: with_details(&rest, records).await?, next }))
}

/// Revoke a link to the server.
#[utoipa::path(delete, path = "/v1/admin/invites/{invite}", tag = "administration", operation_id = "revoke_server_invite",
    params(("invite" = String, Path)), responses((status = 204)))]
async fn revoke(
    State(rest): State<Rest>,
    caller: SignedIn,
    Path(invite): Path<InviteId>,
) -> Result<StatusCode, Problem> {
    rest.accounts.revoke_any_invite(caller.into(), SERVER_INVITES, invite).await?;
    Ok(StatusCode::NO_CONTENT)
}

/// List the links to all rooms.
///
/// Here `limit` is the number of rooms that a page covers, so a page may have any number of items.
#[utoipa::path(get, path = "/v1/admin/room-invites", tag = "administration", operation_id = "list_all_room_invites",
    params(PageQuery), responses((status = 200, body = Items<ServerInvite>)))]
async fn list_of_rooms(
    State(rest): State<Rest>,
    caller: SignedIn,
    Query(query): Query<PageQuery>,
) -> Result<Answer<Items<ServerInvite>>, Problem> {
    let found =
        rest.room_management.room_invites(caller.into(), query.cursor, page_size(query.limit)).await?;
    Ok(Answer(Items { items: views(&rest, found.items).await?, next: found.next }))
}

/// Revoke a link to any room.
#[utoipa::path(delete, path = "/v1/admin/rooms/{room}/invites/{invite}", tag = "administration", operation_id = "revoke_any_room_invite",
    params(("room" = String, Path), ("invite" = String, Path)), responses((status = 204)))]
async fn revoke_of_room(
    State(rest): State<Rest>,
    caller: SignedIn,
    Path((room, invite)): Path<(RoomId, InviteId)>,
) -> Result<StatusCode, Problem> {
    rest.accounts.revoke_any_invite(caller.into(), room, invite).await?;
    Ok(StatusCode::NO_CONTENT)
}

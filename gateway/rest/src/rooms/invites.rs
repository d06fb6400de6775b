//! Invitation links. The store has only the hash of a link's secret. The room counts the uses, in its log.

use axum::{Json as Answer, extract::State};
use http::StatusCode;
use operations::{SignedIn, links::invitations::link, room_access::RoomAccess};
use protocol::{InviteId, Millis, RoomId};
use serde::{Deserialize, Serialize};
use store::rules::programs::bots::Scope;
use utoipa::ToSchema;

use crate::{
    context::{Rest, Routes},
    extract::{Json, MaybeJson},
    guard::{Checked, Item},
    problem::Problem,
    routes::{Access, Permission, route},
    views::{All, InviteView, Profile},
};

pub(super) fn routes() -> Routes {
    Routes::default()
        .add(route!(list), Access::of(Permission::Admin))
        .add(route!(create), Access::of(Permission::Admin))
        .add(route!(revoke), Access::of(Permission::Admin))
        .add(route!(preview), Access::of(Permission::SignedIn).for_bots(&[Scope::Join]).in_all_rooms())
}

/// A new invitation link.
#[derive(Default, Deserialize, ToSchema)]
struct InviteOptions {
    /// How long the link is valid, in seconds: at most 30 days. Default: 7 days.
    expires_in_s: Option<u64>,
    /// How many users may join with it, 1 to 10,000. Default: no limit.
    max_uses: Option<u32>,
}

/// A new invitation link. Its secret is shown only here: the server keeps a hash of it.
#[derive(Serialize, ToSchema)]
struct CreatedInvite {
    #[serde(flatten)]
    invite: InviteView,
    /// The secret part of the link, which a client needs to join.
    secret: String,
    /// The link to send.
    url: String,
}

/// The parts of an invitation link.
#[derive(Deserialize, ToSchema)]
pub(crate) struct InviteLink {
    /// The room's id.
    #[schema(value_type = String)]
    pub(crate) room: RoomId,
    /// The link's secret.
    pub(crate) secret: String,
}

/// What an invitation link leads to.
#[derive(Serialize, ToSchema)]
struct InvitePreview {
    /// The room that the link is for.
    room: RoomPreview,
    /// When the link expires, in milliseconds since 1970.
    expires_at: Millis,
    /// Who has created the link.
    #[serde(skip_serializing_if = "Option::is_none")]
    invited_by: Option<Profile>,
}

/// What a user sees of a room before joining it.
#[derive(Serialize, ToSchema)]
struct RoomPreview {
    /// The room's id.
    #[schema(value_type = String)]
    id: RoomId,
    /// The room's name.
    name: String,
    /// What the room is about.
    topic: String,
    /// The number of members.
    member_count: u64,
}

/// List the room's invitation links that are valid.
#[utoipa::path(get, path = "/v1/rooms/{room}/invites", tag = "invites", operation_id = "list_invites",
    params(("room" = String, Path)), responses((status = 200, body = All<InviteView>)))]
async fn list(
    State(rest): State<Rest>,
    Checked(access): Checked<RoomAccess>,
) -> Result<Answer<All<InviteView>>, Problem> {
    Ok(Answer(All {
        items: rest.room_management.invite_links(access).await?.iter().map(InviteView::from).collect(),
    }))
}

/// Create an invitation link.
#[utoipa::path(post, path = "/v1/rooms/{room}/invites", tag = "invites", operation_id = "create_invite",
    params(("room" = String, Path)),
    request_body = Option<InviteOptions>, responses((status = 201, body = CreatedInvite)))]
async fn create(
    State(rest): State<Rest>,
    caller: SignedIn,
    Checked(access): Checked<RoomAccess>,
    MaybeJson(request): MaybeJson<InviteOptions>,
) -> Result<(StatusCode, Answer<CreatedInvite>), Problem> {
    let InviteOptions { expires_in_s, max_uses } = request;
    let (invite, secret) =
        rest.room_management.create_invite_link(caller, access, expires_in_s, max_uses).await?;
    let url = link(&rest.settings.public_url, invite.room, &secret);
    Ok((StatusCode::CREATED, Answer(CreatedInvite { invite: InviteView::from(&invite), secret, url })))
}

/// Revoke an invitation link.
#[utoipa::path(delete, path = "/v1/rooms/{room}/invites/{invite}", tag = "invites", operation_id = "revoke_invite",
    params(("room" = String, Path), ("invite" = String, Path)), responses((status = 204)))]
async fn revoke(
    State(rest): State<Rest>,
    caller: SignedIn,
    Checked(access): Checked<RoomAccess>,
    Item(invite): Item<InviteId>,
) -> Result<StatusCode, Problem> {
    rest.room_management.revoke_invite_link(caller, access, invite).await?;
    Ok(StatusCode::NO_CONTENT)
}

/// Show what an invitation link leads to, without joining.
#[utoipa::path(post, path = "/v1/invites/preview", tag = "invites", operation_id = "preview_invite",
    request_body = InviteLink, responses((status = 200, body = InvitePreview)))]
async fn preview(
    State(rest): State<Rest>,
    Json(link): Json<InviteLink>,
) -> Result<Answer<InvitePreview>, Problem> {
    let (invite, room) = rest.room_management.preview_invite(link.room, &link.secret).await?;
    let room = RoomPreview { id: room.room, name: room.name, topic: room.topic, member_count: room.joined };
    let invited_by = rest.directory.account(invite.created_by).await?.map(Profile::from);
    Ok(Answer(InvitePreview { room, expires_at: invite.expires_at, invited_by }))
}

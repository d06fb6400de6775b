//! Invitation links. The store has only the hash of a link's secret. The room counts the uses, in its log.

use std::collections::HashMap;

use actors::rooms::is_group;
use axum::{Json as Answer, extract::State};
use http::StatusCode;
use operations::{
    SignedIn,
    accounts::invitations::{invalid_invite, link, new_invite},
    audit::Action,
    validate::Validator,
};
use protocol::{ErrorCode, InviteId, Millis, RoomId, UserId, entry::Visibility};
use serde::{Deserialize, Serialize};
use store::{
    bots::Scope,
    members::{InviteRecord, MAX_INVITES, MemberState, UserRoom, revoke_invites_of},
};
use utoipa::ToSchema;
use utoipa_axum::routes;

use crate::rest::{
    context::{Rest, RestContext, Routes},
    extract::{Json, MaybeJson, Path},
    problem::Problem,
    routes::{Access, Permission},
    views::{All, InviteView, Profile},
};

const DAY_S: u64 = 24 * 60 * 60;
/// The default validity, in seconds.
const DEFAULT_S: u64 = 7 * DAY_S;
/// The maximum validity, in seconds.
const MOST_S: u64 = 30 * DAY_S;
/// The maximum of `max_uses`.
const MOST_USES: u32 = 10_000;

pub(super) fn routes() -> Routes {
    Routes::default()
        .add(routes!(list), Access::of(Permission::Admin))
        .add(routes!(create), Access::of(Permission::Admin))
        .add(routes!(revoke), Access::of(Permission::Admin))
        .add(routes!(preview), Access::of(Permission::SignedIn).for_bots(&[Scope::Join]).in_all_rooms())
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
    caller: SignedIn,
    Path(room): Path<RoomId>,
) -> Result<Answer<All<InviteView>>, Problem> {
    rest.access(room, caller.user).await?.may_administer()?;
    let mut valid = Vec::new();
    let mut makers: HashMap<UserId, bool> = HashMap::new();
    for invite in rest.store.invites(room, rest.clock.now()).await? {
        let maker = invite.created_by;
        let may_invite = match makers.get(&maker) {
            Some(known) => *known,
            None => rest.may_invite(room, maker).await?,
        };
        makers.insert(maker, may_invite);
        valid.extend(may_invite.then(|| InviteView::from(&invite)));
    }
    Ok(Answer(All { items: valid }))
}

/// Create an invitation link.
#[utoipa::path(post, path = "/v1/rooms/{room}/invites", tag = "invites", operation_id = "create_invite",
    params(("room" = String, Path)),
    request_body = Option<InviteOptions>, responses((status = 201, body = CreatedInvite)))]
async fn create(
    State(rest): State<Rest>,
    caller: SignedIn,
    Path(room): Path<RoomId>,
    MaybeJson(request): MaybeJson<InviteOptions>,
) -> Result<(StatusCode, Answer<CreatedInvite>), Problem> {
    let seconds = request.expires_in_s.unwrap_or(DEFAULT_S);
    let mut rules = Validator::default();
    rules.require((1..=MOST_S).contains(&seconds), "expires_in_s", format!("1 to {MOST_S} seconds"));
    let uses = request.max_uses.is_none_or(|uses| (1..=MOST_USES).contains(&uses));
    rules.require(uses, "max_uses", format!("1 to {MOST_USES}"));
    rules.finish()?;
    let access = rest.access(room, caller.user).await?.may_administer()?;
    if access.room.visibility == Visibility::Direct || is_group(room) {
        return Err(Problem::new(ErrorCode::Forbidden, "conversations have no invitation links"));
    }
    let now = rest.clock.now();
    if rest.store.invites(room, now).await?.len() >= MAX_INVITES {
        let reason = format!("a room has at most {MAX_INVITES} invitation links: revoke some");
        return Err(Problem::new(ErrorCode::TooMany, reason));
    }
    rest.rates.invite_links.take(&caller.user)?;
    let valid = now..now + seconds * 1000;
    let (invite, secret) = new_invite(&*rest.random, room, caller.user, valid, request.max_uses);
    rest.store.create_invite(&invite).await?;
    rest.audit(caller.action(Action::InviteCreated, invite.invite).with_detail(room)).await;
    let url = link(&rest.settings.public_url, room, &secret);
    Ok((StatusCode::CREATED, Answer(CreatedInvite { invite: InviteView::from(&invite), secret, url })))
}

/// Revoke an invitation link.
#[utoipa::path(delete, path = "/v1/rooms/{room}/invites/{invite}", tag = "invites", operation_id = "revoke_invite",
    params(("room" = String, Path), ("invite" = String, Path)), responses((status = 204)))]
async fn revoke(
    State(rest): State<Rest>,
    caller: SignedIn,
    Path((room, invite)): Path<(RoomId, InviteId)>,
) -> Result<StatusCode, Problem> {
    rest.access(room, caller.user).await?.may_administer()?;
    if !rest.store.revoke_invite(room, invite).await? {
        return Err(Problem::new(ErrorCode::NotFound, "no such invitation"));
    }
    rest.audit(caller.action(Action::InviteRevoked, invite).with_detail(room)).await;
    Ok(StatusCode::NO_CONTENT)
}

/// Show what an invitation link leads to, without joining.
#[utoipa::path(post, path = "/v1/invites/preview", tag = "invites", operation_id = "preview_invite",
    request_body = InviteLink, responses((status = 200, body = InvitePreview)))]
async fn preview(
    State(rest): State<Rest>,
    Json(link): Json<InviteLink>,
) -> Result<Answer<InvitePreview>, Problem> {
    let invite = rest.valid_invite(link.room, &link.secret).await?;
    let room = rest.store.room(link.room).await?.filter(|room| !room.deleted).ok_or_else(invalid_invite)?;
    let room = RoomPreview { id: room.room, name: room.name, topic: room.topic, member_count: room.joined };
    let invited_by = rest.store.user(invite.created_by).await?.map(Profile::from);
    Ok(Answer(InvitePreview { room, expires_at: invite.expires_at, invited_by }))
}

/// As [`Operations::valid_invite`](operations::Operations::valid_invite), for a user who wants to join. Somebody who was kicked or banned needs an invitation that was made
/// after that, unless the room is public.
pub(crate) async fn invite_for(
    rest: &Rest,
    room: RoomId,
    user: UserId,
    secret: &str,
) -> Result<InviteRecord, Problem> {
    let invite = rest.valid_invite(room, secret).await?;
    let Some(member) = rest.store.member(room, user).await? else { return Ok(invite) };
    let is_public = rest.store.room(room).await?.is_some_and(|room| room.visibility == Visibility::Public);
    if member.state != MemberState::Kicked || is_public {
        return Ok(invite);
    }
    // Retention may have removed the entry; then the oldest one that is left is younger than it, too.
    let head = rest.store.heads(&[room]).await?.first().copied().unwrap_or(0).max(member.changed_seq);
    let since = rest.store.rows_after(room, member.changed_seq - 1, head, 1).await?;
    if since.first().is_some_and(|entry| invite.created_at <= entry.at) {
        return Err(invalid_invite().into());
    }
    Ok(invite)
}

impl RestContext {
    /// Who has invited a user to a room, while the user has not joined it.
    pub(crate) async fn inviter(&self, invited: &UserRoom) -> Result<Option<Profile>, Problem> {
        let UserRoom { room, member } = invited;
        if member.state != MemberState::Invited {
            return Ok(None);
        }
        let rows = self
            .store
            .rows_after(room.room, member.changed_seq.saturating_sub(1), member.changed_seq, 1)
            .await?;
        let Some(invitation) = rows.first() else { return Ok(None) };
        Ok(self.store.user(invitation.from).await?.map(Profile::from))
    }

    /// Withdraws the invitation links of somebody who is no administrator any more. They are invalid already, but would
    /// be valid again if the user became one again.
    pub(crate) async fn end_invites_of(&self, room: RoomId, user: UserId) {
        if let Err(error) = revoke_invites_of(&*self.store, room, user, self.clock.now()).await {
            tracing::warn!(room.id = %room, %error, "can't withdraw the invitation links of a former administrator");
        }
    }
}

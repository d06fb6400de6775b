//! Members of a room: joining and leaving, and what administrators do.

use axum::{Json as Answer, extract::State};
use http::StatusCode;
use operations::{
    SignedIn,
    room_access::{DeferredRoom, RoomAccess},
    room_lists::members::{ListedMember, MemberFilter},
};
use protocol::{Millis, RoomId, UserId, entry::Role};
use serde::Deserialize;
use store::{Listing, rules::programs::bots::Scope, traits::members::MemberState};
use utoipa::{IntoParams, ToSchema};

use crate::{
    context::{Rest, Routes},
    extract::{Json, MaybeJson, Query},
    guard::{Checked, Item},
    problem::Problem,
    rooms::management::show_room,
    routes::{Access, Permission, route},
    schema,
    views::{Items, MemberView, MembershipState, MyRoom, page_size},
};

pub(super) fn routes() -> Routes {
    Routes::default()
        .add(route!(join), Access::of(Permission::Enter).deferred().for_bots(&[Scope::Join]))
        .add(route!(leave), Access::of(Permission::Leave).deferred().for_bots(&[Scope::Join]))
        .add(route!(list), Access::of(Permission::Read).for_bots(&[Scope::Read]).compressed())
        .add(route!(invite), Access::of(Permission::Admin).or_members(|room| room.invite))
        .add(route!(kick), Access::of(Permission::Admin).deferred().for_restricted())
        .add(route!(ban), Access::of(Permission::Admin).deferred().for_restricted())
        .add(route!(unban), Access::of(Permission::Admin).deferred().for_restricted())
        .add(route!(mute), Access::of(Permission::Admin).deferred().for_restricted())
        .add(route!(unmute), Access::of(Permission::Admin).deferred().for_restricted())
        .add(route!(set_role), Access::of(Permission::Owner).deferred().for_guests())
}

/// How to join a room.
#[derive(Default, Deserialize, ToSchema)]
struct JoinRequest {
    /// The secret of an invitation link. Not needed for public rooms and for users who were invited by name.
    invite_secret: Option<String>,
}

/// How to ban a user.
#[derive(Default, Deserialize, ToSchema)]
struct BanRequest {
    /// Why: at most 256 characters. The user and the members of the room can read it.
    reason: Option<String>,
}

/// How long to mute a member.
#[derive(Default, Deserialize, ToSchema)]
struct MuteRequest {
    /// When the member may send again, in milliseconds since 1970. Default: when somebody unmutes them.
    until: Option<Millis>,
}

/// A member's new role.
#[derive(Deserialize, ToSchema)]
struct RoleRequest {
    /// The role.
    #[schema(value_type = schema::Role)]
    role: Role,
}

/// Which members to list.
#[derive(Deserialize, IntoParams)]
#[into_params(parameter_in = Query)]
struct MembersQuery {
    /// `joined`, `invited` or `banned`; the last two only for administrators of the room. Default: `joined`.
    #[param(value_type = Option<String>)]
    state: Option<ListedState>,
    /// Only members whose user name, or a word of whose display name, begins with this text. A page may then be short or empty although it
    /// has a `next`.
    q: Option<String>,
    /// Only the members whom these names mention, in one page: at most 50, as written after `@`, with commas between them. Excludes `q` and
    /// `cursor`.
    names: Option<String>,
    /// The maximum number of items, 1 to 100. Default: 50.
    limit: Option<usize>,
    /// `next` of the previous page.
    cursor: Option<String>,
}

/// Memberships that can be listed.
#[derive(Clone, Copy, Deserialize)]
#[serde(rename_all = "snake_case")]
enum ListedState {
    Joined,
    Invited,
    Banned,
}

/// Join a room: a public one, one that you were invited to, or one that you have an invitation link for.
#[utoipa::path(post, path = "/v1/rooms/{room}/join", tag = "members", operation_id = "join_room",
    params(("room" = String, Path)), request_body = Option<JoinRequest>, responses((status = 200, body = MyRoom)))]
async fn join(
    State(rest): State<Rest>,
    caller: SignedIn,
    Checked(room): Checked<DeferredRoom>,
    MaybeJson(request): MaybeJson<JoinRequest>,
) -> Result<Answer<MyRoom>, Problem> {
    let room = rest.room_management.join_room(caller, room, request.invite_secret.as_deref()).await?;
    show_room(&rest, room, caller).await.map(Answer)
}

/// Leave a room, with your bots. Your invitation links to it end. In a direct room, the next message of the other user brings you back.
#[utoipa::path(post, path = "/v1/rooms/{room}/leave", tag = "members", operation_id = "leave_room",
    params(("room" = String, Path)), responses((status = 204)))]
async fn leave(
    State(rest): State<Rest>,
    caller: SignedIn,
    Checked(room): Checked<DeferredRoom>,
) -> Result<StatusCode, Problem> {
    rest.room_management.leave_room(caller, room).await?;
    Ok(StatusCode::NO_CONTENT)
}

/// List the members of a room, or find them by name.
#[utoipa::path(get, path = "/v1/rooms/{room}/members", tag = "members", operation_id = "list_members",
    params(("room" = String, Path), MembersQuery), responses((status = 200, body = Items<MemberView>)))]
async fn list(
    State(rest): State<Rest>,
    caller: SignedIn,
    Checked(access): Checked<RoomAccess>,
    Query(query): Query<MembersQuery>,
) -> Result<Answer<Items<MemberView>>, Problem> {
    let state = match query.state.unwrap_or(ListedState::Joined) {
        ListedState::Joined => MemberState::Joined,
        ListedState::Invited => MemberState::Invited,
        ListedState::Banned => MemberState::Banned,
    };
    let (cursor, limit) = (query.cursor.as_deref(), page_size(query.limit));
    let filter = match (&query.names, &query.q) {
        (Some(names), None) if cursor.is_none() => {
            MemberFilter::Names(names.split(',').map(str::trim).collect())
        }
        (Some(_), _) => return Err(Problem::field("names", "excludes q and cursor")),
        (None, Some(prefix)) => MemberFilter::Prefix(prefix),
        (None, None) => MemberFilter::All,
    };
    let Listing { items, next } =
        rest.room_lists.members(caller, access, state, filter, cursor, limit).await?;
    let view = |ListedMember { member, account, without_owner, matched }| MemberView {
        user: account.into(),
        role: member.role,
        state: MembershipState::of(member.state),
        muted_until: member.muted_until.map(safe_in_json),
        since_seq: member.changed_seq,
        without_owner,
        matched,
    };
    Ok(Answer(Items { items: items.into_iter().map(view).collect(), next }))
}

/// Muted forever is stored as the highest number, which JavaScript can't represent: limits it to one that it can.
fn safe_in_json(at: Millis) -> Millis {
    at.min(protocol::limits::MAX_COUNTER)
}

/// Invite a user to a room. In a group conversation, who knows you and never was in it is a member at once. The answer is `too_many`
/// if the user doesn't know you and has too many unanswered invitations.
#[utoipa::path(post, path = "/v1/rooms/{room}/members/{user}/invite", tag = "members", operation_id = "invite_member",
    params(("room" = String, Path), ("user" = String, Path)), responses((status = 204)))]
async fn invite(
    State(rest): State<Rest>,
    caller: SignedIn,
    Checked(room): Checked<RoomId>,
    Item(user): Item<UserId>,
) -> Result<StatusCode, Problem> {
    rest.room_management.invite_member(caller.user, room, user).await?;
    Ok(StatusCode::NO_CONTENT)
}

/// Remove a member and their bots from a room, without a ban. Their invitation links end, and they need a new invitation to come back,
/// unless the room is public. In a group conversation, every member can remove bots, and only bots.
#[utoipa::path(post, path = "/v1/rooms/{room}/members/{user}/kick", tag = "members", operation_id = "kick_member",
    params(("room" = String, Path), ("user" = String, Path)), responses((status = 204)))]
async fn kick(
    State(rest): State<Rest>,
    caller: SignedIn,
    Checked(room): Checked<DeferredRoom>,
    Item(user): Item<UserId>,
) -> Result<StatusCode, Problem> {
    rest.room_management.kick_member(caller, room, user).await?;
    Ok(StatusCode::NO_CONTENT)
}

/// Ban a user: remove them from the room and keep them from joining again.
#[utoipa::path(post, path = "/v1/rooms/{room}/members/{user}/ban", tag = "members", operation_id = "ban_member",
    params(("room" = String, Path), ("user" = String, Path)), request_body = Option<BanRequest>,
    responses((status = 204)))]
async fn ban(
    State(rest): State<Rest>,
    caller: SignedIn,
    Checked(room): Checked<DeferredRoom>,
    Item(user): Item<UserId>,
    MaybeJson(request): MaybeJson<BanRequest>,
) -> Result<StatusCode, Problem> {
    rest.room_management.ban_member(caller, room, user, request.reason.as_deref()).await?;
    Ok(StatusCode::NO_CONTENT)
}

/// Lift a ban, so that the user may join again.
#[utoipa::path(post, path = "/v1/rooms/{room}/members/{user}/unban", tag = "members", operation_id = "unban_member",
    params(("room" = String, Path), ("user" = String, Path)), responses((status = 204)))]
async fn unban(
    State(rest): State<Rest>,
    caller: SignedIn,
    Checked(room): Checked<DeferredRoom>,
    Item(user): Item<UserId>,
) -> Result<StatusCode, Problem> {
    rest.room_management.unban_member(caller, room, user).await?;
    Ok(StatusCode::NO_CONTENT)
}

/// Mute a member: they may read and not send.
#[utoipa::path(post, path = "/v1/rooms/{room}/members/{user}/mute", tag = "members", operation_id = "mute_member",
    params(("room" = String, Path), ("user" = String, Path)), request_body = Option<MuteRequest>,
    responses((status = 204)))]
async fn mute(
    State(rest): State<Rest>,
    caller: SignedIn,
    Checked(room): Checked<DeferredRoom>,
    Item(user): Item<UserId>,
    MaybeJson(request): MaybeJson<MuteRequest>,
) -> Result<StatusCode, Problem> {
    rest.room_management.mute_member(caller, room, user, request.until).await?;
    Ok(StatusCode::NO_CONTENT)
}

/// Unmute a member, so that they may send again.
#[utoipa::path(post, path = "/v1/rooms/{room}/members/{user}/unmute", tag = "members", operation_id = "unmute_member",
    params(("room" = String, Path), ("user" = String, Path)), responses((status = 204)))]
async fn unmute(
    State(rest): State<Rest>,
    caller: SignedIn,
    Checked(room): Checked<DeferredRoom>,
    Item(user): Item<UserId>,
) -> Result<StatusCode, Problem> {
    rest.room_management.unmute_member(caller, room, user).await?;
    Ok(StatusCode::NO_CONTENT)
}

/// Change the role of a member. The invitation links of somebody who is no administrator any more end.
#[utoipa::path(put, path = "/v1/rooms/{room}/members/{user}/role", tag = "members", operation_id = "set_member_role",
    params(("room" = String, Path), ("user" = String, Path)), request_body = RoleRequest, responses((status = 204)))]
async fn set_role(
    State(rest): State<Rest>,
    caller: SignedIn,
    Checked(room): Checked<DeferredRoom>,
    Item(user): Item<UserId>,
    Json(RoleRequest { role }): Json<RoleRequest>,
) -> Result<StatusCode, Problem> {
    rest.room_management.set_member_role(caller, room, user, role).await?;
    Ok(StatusCode::NO_CONTENT)
}

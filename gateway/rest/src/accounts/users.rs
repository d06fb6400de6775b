//! Other users: profiles, search and blocking.

use std::collections::HashSet;

use actors::rooms::{RoomCommand, direct_room};
use axum::{Json as Answer, extract::State};
use futures_util::{StreamExt, TryStreamExt, stream};
use http::StatusCode;
use operations::{NOTICES_BOT, SignedIn};
use protocol::{ErrorCode, RoomId, UserId, entry::Visibility};
use serde::Deserialize;
use store::{
    rules::programs::{
        backends::BackendId,
        bots::{Scope, owner_of},
    },
    traits::{
        accounts::MAX_BLOCKS,
        paging::{first_joined_rooms, joined_rooms},
    },
};
use utoipa::{IntoParams, ToSchema};

use crate::{
    context::{Rest, RestContext, Routes},
    extract::{Json, Path, Query},
    problem::Problem,
    routes::{Access, Permission, route},
    views::{All, Items, Profile, RoomView, page_size},
};

/// The maximum number of ids in one query.
const QUERY_IDS: usize = 100;
/// Profiles whose details are read from the store at the same time.
const CONCURRENT: usize = 8;
/// Rooms of another user that are read in any case. Beyond them, the caller's rooms are asked for that user.
const THEIR_ROOMS: usize = 1_000;

pub(super) fn routes() -> Routes {
    Routes::default()
        .add(route!(find), Access::of(Permission::SignedIn).for_bots(&[]).compressed())
        .add(route!(query), Access::of(Permission::SignedIn).for_restricted().for_bots(&[]).compressed())
        .add(route!(show), Access::of(Permission::SignedIn).for_restricted().for_bots(&[]))
        .add(
            route!(shared),
            Access::of(Permission::SignedIn).for_guests().for_bots(&[Scope::Read]).in_all_rooms(),
        )
        .add(route!(blocks), Access::of(Permission::SignedIn).for_restricted())
        .add(route!(block), Access::of(Permission::SignedIn).for_restricted())
        .add(route!(unblock), Access::of(Permission::SignedIn).for_restricted())
}

/// Which users to list.
#[derive(Deserialize, IntoParams)]
#[into_params(parameter_in = Query)]
struct UserSearch {
    /// Only users whose name, or a word in whose display name, begins with this. Case and accents make no difference. Default:
    /// all.
    prefix: Option<String>,
    /// The maximum number of items, 1 to 100. Default: 50.
    limit: Option<usize>,
    /// `next` of the previous page.
    cursor: Option<String>,
}

/// The users whose profiles are wanted.
#[derive(Deserialize, ToSchema)]
struct UserIds {
    /// At most 100 user ids.
    #[schema(value_type = Vec<String>)]
    ids: Vec<UserId>,
    /// Whether the profiles also have `title` and `time_zone`. Default: no.
    details: Option<bool>,
}

/// List users, or find them by the beginning of their name or of a word in their display name.
#[utoipa::path(get, path = "/v1/users", tag = "users", operation_id = "list_users",
    params(UserSearch), responses((status = 200, body = Items<Profile>)))]
async fn find(
    State(rest): State<Rest>,
    Query(query): Query<UserSearch>,
) -> Result<Answer<Items<Profile>>, Problem> {
    let prefix = query.prefix.unwrap_or_default();
    let found = rest.store.users_by_prefix(&prefix, query.cursor.as_deref(), page_size(query.limit)).await?;
    Ok(Answer(Items { items: found.items.into_iter().map(Profile::from).collect(), next: found.next }))
}

/// Get many profiles at once. Users who don't exist are left out, and so are those whom you may not see.
#[utoipa::path(post, path = "/v1/users/query", tag = "users", operation_id = "get_users",
    request_body = UserIds, responses((status = 200, body = All<Profile>)))]
async fn query(
    State(rest): State<Rest>,
    caller: SignedIn,
    Json(query): Json<UserIds>,
) -> Result<Answer<All<Profile>>, Problem> {
    if query.ids.len() > QUERY_IDS {
        return Err(Problem::field("ids", "at most 100 ids"));
    }
    let users = rest.store.users(&rest.accounts.known_among(caller, query.ids).await?).await?;
    let mut items = rest.profiles(users).await?;
    if query.details == Some(true) {
        let reads: Vec<_> = items.into_iter().map(|profile| rest.with_details(profile)).collect();
        items = stream::iter(reads).buffered(CONCURRENT).try_collect().await?;
    }
    Ok(Answer(All { items }))
}

/// Get a user's profile.
#[utoipa::path(get, path = "/v1/users/{user}", tag = "users", operation_id = "get_user",
    params(("user" = String, Path)), responses((status = 200, body = Profile)))]
async fn show(
    State(rest): State<Rest>,
    caller: SignedIn,
    Path(user): Path<UserId>,
) -> Result<Answer<Profile>, Problem> {
    let profile = rest.profile(rest.accounts.known_user(caller, user).await?).await?;
    Ok(Answer(rest.with_details(profile).await?))
}

/// List the rooms that both of you are members of, without direct rooms.
#[utoipa::path(get, path = "/v1/users/{user}/rooms", tag = "users", operation_id = "list_shared_rooms",
    params(("user" = String, Path)), responses((status = 200, body = All<RoomView>)))]
async fn shared(
    State(rest): State<Rest>,
    caller: SignedIn,
    Path(user): Path<UserId>,
) -> Result<Answer<All<RoomView>>, Problem> {
    let mine =
        joined_rooms(&*rest.store, caller.user, |one| one.room.visibility != Visibility::Direct).await?;
    // The other user may be in far more rooms, such as the system user of a backend.
    let theirs = first_joined_rooms(&*rest.store, user, THEIR_ROOMS.max(mine.len()), |_| true).await?;
    let known: HashSet<RoomId> = theirs.items.iter().map(|one| one.room.room).collect();
    let mut items = Vec::new();
    for room in mine.into_iter().map(|one| one.room) {
        let is_shared = known.contains(&room.room)
            || (theirs.next.is_some()
                && rest.store.member(room.room, user).await?.is_some_and(|member| member.is_joined()));
        items.extend(is_shared.then(|| RoomView::from(room)));
    }
    Ok(Answer(All { items }))
}

/// List the users you have blocked.
#[utoipa::path(get, path = "/v1/me/blocks", tag = "users", operation_id = "list_blocked_users",
    responses((status = 200, body = All<Profile>)))]
async fn blocks(State(rest): State<Rest>, caller: SignedIn) -> Result<Answer<All<Profile>>, Problem> {
    let blocked = rest.store.blocked_by(caller.user).await?;
    let users = rest.store.users(&blocked).await?;
    Ok(Answer(All { items: users.into_iter().map(Profile::from).collect() }))
}

/// Block a user: they can't write to you in a direct room, and can't invite you to rooms. Neither of you sees any more
/// whether the other one is online.
#[utoipa::path(put, path = "/v1/me/blocks/{user}", tag = "users", operation_id = "block_user",
    params(("user" = String, Path)), responses((status = 204)))]
async fn block(
    State(rest): State<Rest>,
    caller: SignedIn,
    Path(other): Path<UserId>,
) -> Result<StatusCode, Problem> {
    if other == caller.user {
        return Err(Problem::new(ErrorCode::Invalid, "you can't block yourself"));
    }
    if other == NOTICES_BOT {
        return Err(Problem::new(ErrorCode::Invalid, "the server's notices can't be blocked"));
    }
    rest.accounts.known_user(caller, other).await?;
    let blocked = rest.store.blocked_by(caller.user).await?;
    if blocked.len() >= MAX_BLOCKS && !blocked.contains(&other) {
        return Err(Problem::new(ErrorCode::TooMany, format!("you can block at most {MAX_BLOCKS} users")));
    }
    rest.store.block(caller.user, other).await?;
    rest.users.blocked(caller.user);
    rest.users.preferences_changed(caller.user);
    rest.in_direct_room(caller.user, other, RoomCommand::Block).await?;
    rest.backend_events.tell_backend_of_block(caller.user, other, true).await?;
    Ok(StatusCode::NO_CONTENT)
}

/// Unblock a user.
#[utoipa::path(delete, path = "/v1/me/blocks/{user}", tag = "users", operation_id = "unblock_user",
    params(("user" = String, Path)), responses((status = 204)))]
async fn unblock(
    State(rest): State<Rest>,
    caller: SignedIn,
    Path(other): Path<UserId>,
) -> Result<StatusCode, Problem> {
    // First, because a repeat after a failure would find no block.
    if BackendId::of_user(caller.user).is_some() && rest.blocks(caller.user, other).await? {
        rest.backend_events.tell_backend_of_block(caller.user, other, false).await?;
    }
    rest.store.unblock(caller.user, other).await?;
    rest.users.preferences_changed(caller.user);
    rest.in_direct_room(caller.user, other, RoomCommand::Unblock).await?;
    Ok(StatusCode::NO_CONTENT)
}

impl RestContext {
    /// Whether `user` has blocked `other`.
    pub(crate) async fn blocks(&self, user: UserId, other: UserId) -> Result<bool, Problem> {
        Ok(self.store.blocked_by(user).await?.contains(&other))
    }

    /// Refuses `caller` if `user` has blocked them, or the owner of a calling bot.
    pub(crate) async fn require_not_blocked(&self, user: UserId, caller: UserId) -> Result<(), Problem> {
        let (blocked, owner) = tokio::try_join!(self.store.blocked_by(user), owner_of(&*self.store, caller))?;
        let is_blocked = blocked.iter().any(|one| *one == caller || Some(*one) == owner);
        if is_blocked { Err(Problem::new(ErrorCode::Blocked, "this user has blocked you")) } else { Ok(()) }
    }

    /// Runs a command in the direct room of the two users, if there is one.
    pub(crate) async fn in_direct_room(
        &self,
        user: UserId,
        other: UserId,
        command: RoomCommand,
    ) -> Result<(), Problem> {
        let room = direct_room(user, other);
        if self.store.room(room).await?.is_some_and(|room| !room.deleted) {
            self.rooms.command(room, user, command).await?;
        }
        Ok(())
    }
}

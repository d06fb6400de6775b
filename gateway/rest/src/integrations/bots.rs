//! Bots: accounts of programs, which people make and own.

use axum::{Json as Answer, extract::State};
use http::StatusCode;
use operations::{SignedIn, room_access::RoomAccess};
use protocol::{Millis, UserId};
use serde::{Deserialize, Serialize};
use store::{rules::programs::bots::Bot, traits::accounts::UserRecord};
use utoipa::ToSchema;

use crate::{
    context::{Rest, Routes},
    extract::Json,
    guard::Checked,
    problem::Problem,
    routes::{Access, Owned, Permission, route},
    views::{All, Profile},
};

pub(super) fn routes() -> Routes {
    Routes::default()
        .add(route!(list), Access::of(Permission::SignedIn))
        .add(route!(create), Access::of(Permission::SignedIn))
        .add(route!(update), Access::of(Permission::Own(Owned::Bot)))
        .add(route!(delete), Access::of(Permission::Own(Owned::Bot)))
        .add(route!(add_to_room), Access::of(Permission::Own(Owned::BotInRoom)))
}

/// A new bot.
#[derive(Deserialize, ToSchema)]
struct BotRequest {
    /// Its unique name, by the rules for the names of accounts.
    name: String,
    /// The name that others see: 1 to 64 characters. Default: `name`.
    display_name: Option<String>,
}

/// Changes to a bot.
#[derive(Deserialize, ToSchema)]
struct BotUpdate {
    /// The name that others see: 1 to 64 characters.
    display_name: Option<String>,
}

/// A bot, as its owner sees it.
#[derive(Serialize, ToSchema)]
#[schema(as = Bot)]
struct BotView {
    #[serde(flatten)]
    profile: Profile,
    /// When it was made, in milliseconds since 1970.
    created_at: Millis,
    /// Whether an administrator of the server has switched it off. Absent otherwise.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    #[schema(required = false)]
    switched_off: bool,
}

impl BotView {
    fn new(account: UserRecord, owner: UserId) -> Self {
        Self {
            created_at: account.created_at,
            switched_off: !account.may_act(),
            profile: Profile { owner: Some(owner), ..account.into() },
        }
    }
}

/// Create a bot. It has no password: give it a token.
#[utoipa::path(post, path = "/v1/bots", tag = "bots", operation_id = "create_bot",
    request_body = BotRequest, responses((status = 201, body = BotView)))]
async fn create(
    State(rest): State<Rest>,
    caller: SignedIn,
    Json(request): Json<BotRequest>,
) -> Result<(StatusCode, Answer<BotView>), Problem> {
    let account = rest.bots.create_bot(caller, &request.name, request.display_name.as_deref()).await?;
    Ok((StatusCode::CREATED, Answer(BotView::new(account, caller.user))))
}

/// List your bots, the oldest first.
#[utoipa::path(get, path = "/v1/bots", tag = "bots", operation_id = "list_bots",
    responses((status = 200, body = All<BotView>)))]
async fn list(State(rest): State<Rest>, caller: SignedIn) -> Result<Answer<All<BotView>>, Problem> {
    let mut accounts = rest.directory.accounts(&rest.directory.bots_of(caller.user).await?).await?;
    accounts.sort_by_key(|account| account.created_at);
    Ok(Answer(All {
        items: accounts.into_iter().map(|account| BotView::new(account, caller.user)).collect(),
    }))
}

/// Update a bot. Administrators of the server manage all bots.
#[utoipa::path(patch, path = "/v1/bots/{bot}", tag = "bots", operation_id = "update_bot",
    params(("bot" = String, Path)), request_body = BotUpdate, responses((status = 200, body = BotView)))]
async fn update(
    State(rest): State<Rest>,
    caller: SignedIn,
    Checked(Bot { id: bot, .. }): Checked<Bot>,
    Json(request): Json<BotUpdate>,
) -> Result<Answer<BotView>, Problem> {
    let (account, owner) = rest.bots.update_bot(caller, bot, request.display_name.as_deref()).await?;
    Ok(Answer(BotView::new(account, owner)))
}

/// Delete a bot. Its tokens end and it leaves its rooms; its messages stay, and so does its name.
#[utoipa::path(delete, path = "/v1/bots/{bot}", tag = "bots", operation_id = "delete_bot",
    params(("bot" = String, Path)), responses((status = 204)))]
async fn delete(
    State(rest): State<Rest>,
    caller: SignedIn,
    Checked(Bot { id: bot, .. }): Checked<Bot>,
) -> Result<StatusCode, Problem> {
    rest.bots.delete_bot(caller, bot).await?;
    Ok(StatusCode::NO_CONTENT)
}

/// Add your bot to a public room, or to a private room that you administer. It leaves the room when you do.
#[utoipa::path(put, path = "/v1/bots/{bot}/rooms/{room}", tag = "bots", operation_id = "add_bot_to_room",
    params(("bot" = String, Path), ("room" = String, Path)), responses((status = 204)))]
async fn add_to_room(
    State(rest): State<Rest>,
    caller: SignedIn,
    Checked(Bot { id: bot, .. }): Checked<Bot>,
    Checked(access): Checked<RoomAccess>,
) -> Result<StatusCode, Problem> {
    rest.room_management.add_bot(caller.user, access, bot).await?;
    Ok(StatusCode::NO_CONTENT)
}

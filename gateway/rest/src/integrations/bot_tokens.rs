//! The tokens of bots.

use axum::{Json as Answer, extract::State};
use http::StatusCode;
use operations::{SignedIn, credentials::bot_tokens::TokenWish};
use protocol::{DeviceId, Millis, RoomId};
use serde::{Deserialize, Serialize};
use store::rules::programs::bots::{Bot, BotToken, Scope};
use utoipa::ToSchema;

use crate::{
    context::{Rest, Routes},
    extract::Json,
    guard::{Checked, Item},
    problem::Problem,
    routes::{Access, Owned, Permission, route},
    schema,
    views::All,
};

pub(super) fn routes() -> Routes {
    Routes::default()
        .add(route!(list), Access::of(Permission::Own(Owned::Bot)))
        .add(route!(create), Access::of(Permission::Own(Owned::Bot)))
        .add(route!(revoke), Access::of(Permission::Own(Owned::Bot)))
}

/// A new token.
#[derive(Deserialize, ToSchema)]
struct BotTokenRequest {
    /// What it is for: at most 64 characters.
    name: Option<String>,
    /// What it allows: at least one.
    #[schema(value_type = Vec<schema::Scope>)]
    scopes: Vec<Scope>,
    /// The only room in which it works. Default: all rooms of the bot.
    #[schema(value_type = Option<String>)]
    room: Option<RoomId>,
    /// After how many seconds it ends, at most ten years. Default: never.
    expires_in_s: Option<u64>,
}

/// A token of a bot.
#[derive(Serialize, ToSchema)]
#[schema(as = BotToken)]
struct BotTokenView {
    /// Its id.
    #[schema(value_type = String)]
    id: DeviceId,
    /// What it is for.
    name: String,
    /// What it allows.
    #[schema(value_type = Vec<schema::Scope>)]
    scopes: Vec<Scope>,
    /// The only room in which it works.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schema(value_type = Option<String>)]
    room: Option<RoomId>,
    /// When it was made, in milliseconds since 1970.
    created_at: Millis,
    /// When it ends, in milliseconds since 1970.
    #[serde(skip_serializing_if = "Option::is_none")]
    expires_at: Option<Millis>,
    /// The secret, which the bot uses as its access token. Only in the answer that creates it.
    #[serde(skip_serializing_if = "Option::is_none")]
    token: Option<String>,
}

impl From<BotToken> for BotTokenView {
    fn from(BotToken { id, name, scopes, room, created_at, expires_at, .. }: BotToken) -> Self {
        Self { id, name, scopes, room, created_at, expires_at, token: None }
    }
}

/// Create a token for a bot.
#[utoipa::path(post, path = "/v1/bots/{bot}/tokens", tag = "bots", operation_id = "create_bot_token",
    params(("bot" = String, Path)), request_body = BotTokenRequest, responses((status = 201, body = BotTokenView)))]
async fn create(
    State(rest): State<Rest>,
    caller: SignedIn,
    Checked(Bot { id: bot, .. }): Checked<Bot>,
    Json(BotTokenRequest { name, scopes, room, expires_in_s }): Json<BotTokenRequest>,
) -> Result<(StatusCode, Answer<BotTokenView>), Problem> {
    let lifetime = expires_in_s.map(|seconds| seconds.saturating_mul(1_000));
    let wish = TokenWish { name: name.unwrap_or_default(), scopes, room, lifetime };
    let (token, text) = rest.bots.create_bot_token(caller, bot, wish).await?;
    Ok((StatusCode::CREATED, Answer(BotTokenView { token: Some(text), ..token.into() })))
}

/// List the valid tokens of a bot, the oldest first.
#[utoipa::path(get, path = "/v1/bots/{bot}/tokens", tag = "bots", operation_id = "list_bot_tokens",
    params(("bot" = String, Path)), responses((status = 200, body = All<BotTokenView>)))]
async fn list(
    State(rest): State<Rest>,
    caller: SignedIn,
    Checked(Bot { id: bot, .. }): Checked<Bot>,
) -> Result<Answer<All<BotTokenView>>, Problem> {
    Ok(Answer(All {
        items: rest.bots.bot_tokens(caller, bot).await?.into_iter().map(BotTokenView::from).collect(),
    }))
}

/// Withdraw a token. Its sockets close on all servers.
#[utoipa::path(delete, path = "/v1/bots/{bot}/tokens/{token_id}", tag = "bots", operation_id = "revoke_bot_token",
    params(("bot" = String, Path), ("token_id" = String, Path)), responses((status = 204)))]
async fn revoke(
    State(rest): State<Rest>,
    caller: SignedIn,
    Checked(Bot { id: bot, .. }): Checked<Bot>,
    Item(id): Item<DeviceId>,
) -> Result<StatusCode, Problem> {
    rest.bots.revoke_bot_token(caller, bot, id).await?;
    Ok(StatusCode::NO_CONTENT)
}

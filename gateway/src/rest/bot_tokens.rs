//! The tokens of bots.

use std::collections::HashSet;

use actors::users::SignOutScope;
use axum::{Json as Answer, extract::State};
use http::StatusCode;
use protocol::{DeviceId, ErrorCode, Millis, RoomId, UserId};
use serde::{Deserialize, Serialize};
use store::{
    bots::{BotToken, Scope},
    documents::Record,
};
use utoipa::ToSchema;
use utoipa_axum::{router::OpenApiRouter, routes};

use crate::{
    auth::bot_tokens::TokenWish,
    rest::{
        context::Rest,
        extract::{Json, Path, SignedIn},
        problem::Problem,
        schema,
        validate::Validator,
        views::All,
    },
};

/// Most valid tokens of one bot.
const MAX_TOKENS: usize = 20;
/// The longest lifetime that can be chosen: ten years.
const MAX_LIFETIME_S: u64 = 3_653 * 24 * 60 * 60;

/// The routes.
pub(crate) fn routes() -> OpenApiRouter<Rest> {
    OpenApiRouter::new().routes(routes!(list, create)).routes(routes!(revoke))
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
    Path(bot): Path<UserId>,
    Json(BotTokenRequest { name, mut scopes, room, expires_in_s }): Json<BotTokenRequest>,
) -> Result<(StatusCode, Answer<BotTokenView>), Problem> {
    let owner = rest.own_bot(bot, caller.user).await?.owner;
    if owner != caller.user {
        // With one, an administrator of the server could read the bot's rooms.
        return Err(Problem::new(ErrorCode::Forbidden, "only its owner may create a token for a bot"));
    }
    let mut rules = Validator::default();
    let name = rules.line("name", &name.unwrap_or_default(), protocol::limits::DISPLAY_NAME_CHARS);
    rules.require(!scopes.is_empty(), "scopes", "must have at least one of read, write, join and files");
    let is_lifetime = expires_in_s.is_none_or(|seconds| (1..=MAX_LIFETIME_S).contains(&seconds));
    rules.require(is_lifetime, "expires_in_s", "must be between a second and ten years");
    rules.finish()?;
    scopes.sort_unstable();
    scopes.dedup();
    let (valid, ended) = tokens(&rest, bot).await?;
    if valid.len() >= MAX_TOKENS {
        return Err(Problem::new(ErrorCode::TooMany, format!("a bot can have at most {MAX_TOKENS} tokens")));
    }
    for token in ended {
        rest.auth.end_sign_in(bot, token.id).await?;
        rest.records::<BotToken>().delete(token.key()).await?;
    }
    let wish = TokenWish { name, scopes, room, lifetime: expires_in_s.map(|seconds| seconds * 1_000) };
    let (token, text) = rest.auth.create_bot_token(bot, owner, wish).await?;
    rest.audit(caller.action("bot.token_created", bot).with_detail(token.id)).await;
    Ok((StatusCode::CREATED, Answer(BotTokenView { token: Some(text), ..token.into() })))
}

/// List the valid tokens of a bot, the oldest first.
#[utoipa::path(get, path = "/v1/bots/{bot}/tokens", tag = "bots", operation_id = "list_bot_tokens",
    params(("bot" = String, Path)), responses((status = 200, body = All<BotTokenView>)))]
async fn list(
    State(rest): State<Rest>,
    caller: SignedIn,
    Path(bot): Path<UserId>,
) -> Result<Answer<All<BotTokenView>>, Problem> {
    rest.own_bot(bot, caller.user).await?;
    let (mut valid, _) = tokens(&rest, bot).await?;
    valid.sort_by_key(|token| token.created_at);
    Ok(Answer(All { items: valid.into_iter().map(BotTokenView::from).collect() }))
}

/// Withdraw a token. Its sockets close on all servers.
#[utoipa::path(delete, path = "/v1/bots/{bot}/tokens/{token_id}", tag = "bots", operation_id = "revoke_bot_token",
    params(("bot" = String, Path), ("token_id" = String, Path)), responses((status = 204)))]
async fn revoke(
    State(rest): State<Rest>,
    caller: SignedIn,
    Path((bot, id)): Path<(UserId, DeviceId)>,
) -> Result<StatusCode, Problem> {
    rest.own_bot(bot, caller.user).await?;
    let found = rest.records::<BotToken>().get((bot.as_u128(), id.as_u128())).await?;
    let token = found.ok_or_else(|| Problem::new(ErrorCode::NotFound, "no such token"))?;
    rest.auth.end_sign_in(bot, id).await?;
    rest.finish_sign_out(bot, SignOutScope::Device(id)).await;
    rest.audit(caller.action("bot.token_revoked", bot).with_detail(id)).await;
    rest.records::<BotToken>().delete(token.key()).await?;
    Ok(StatusCode::NO_CONTENT)
}

/// The tokens of a bot that are valid, and the others.
async fn tokens(rest: &Rest, bot: UserId) -> Result<(Vec<BotToken>, Vec<BotToken>), Problem> {
    // In this order, because a new token gets its sign-in first.
    let all = rest.records::<BotToken>().list(bot.as_u128()).await?;
    let (sign_ins, now) = (rest.store.sign_ins(bot).await?, rest.clock.now());
    let valid: HashSet<DeviceId> =
        sign_ins.iter().filter(|one| one.expires_at > now).map(|one| one.device).collect();
    Ok(all.into_iter().partition(|token| valid.contains(&token.id)))
}

//! Incoming webhooks: addresses to which other programs post messages for one room.

use axum::{
    Json as Answer,
    body::Body,
    extract::{Path as RawPath, RawQuery, State},
    response::{IntoResponse, Response},
};
use cards::{PayloadError, People, Post, github, github::Forge, slack};
use futures_util::future::try_join_all;
use http::{HeaderMap, StatusCode};
use operations::{RoomBotState, SignedIn, credentials::secret::KeyedSecret, room_access::RoomAccess};
use protocol::{Kind, Millis, RoomId, UserId};
use serde::{Deserialize, Serialize};
use serde_json::json;
use store::rules::programs::integrations::IncomingHook;
use utoipa::ToSchema;

use crate::{
    context::{Rest, Routes},
    extract::Json,
    guard::{Checked, Item},
    problem::Problem,
    routes::{Access, Permission, route},
    schema,
    senders::{OK, SenderError, header_text, payload},
    views::All,
};

pub(super) fn routes() -> Routes {
    Routes::default()
        .add(route!(list), Access::of(Permission::Admin))
        .add(route!(create), Access::of(Permission::Admin))
        .add(route!(delete), Access::of(Permission::Admin))
        .add(route!(renew), Access::of(Permission::Admin))
        .add(route!(restore), Access::of(Permission::Admin))
        .add(route!(from_discord_sender), Access::of(Permission::Proof))
        .add(route!(from_slack_sender), Access::of(Permission::Proof))
        .add(route!(from_github), Access::of(Permission::Proof))
}

/// A new incoming webhook.
#[derive(Deserialize, ToSchema)]
struct HookRequest {
    /// The name under which its messages appear: 1 to 64 characters.
    name: String,
}

/// An incoming webhook.
#[derive(Serialize, ToSchema)]
struct Hook {
    /// Its id.
    #[schema(value_type = String)]
    id: UserId,
    /// The name under which its messages appear.
    name: String,
    /// The id of their author, which is a member of the room.
    #[schema(value_type = String)]
    bot: UserId,
    /// The id of the user who has made it.
    #[schema(value_type = String)]
    created_by: UserId,
    /// When, in milliseconds since 1970.
    created_at: Millis,
    /// Whether its bot can write in the room.
    #[schema(value_type = schema::RoomBotState)]
    state: RoomBotState,
    /// Whether an administrator of the server has switched it off. Absent otherwise.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    #[schema(required = false)]
    switched_off: bool,
    /// Its address, which is a secret. Only in the answers that create and renew it.
    #[serde(skip_serializing_if = "Option::is_none")]
    url: Option<String>,
}

/// With a `token`, the view has the webhook's address.
async fn view(rest: &Rest, hook: IncomingHook, token: Option<KeyedSecret>) -> Result<Hook, Problem> {
    let IncomingHook { room, bot, name, created_by, created_at, switched_off, .. } = hook;
    let url = token.map(|token| format!("{}/v1/hooks/{}", rest.settings.public_url, token.text()));
    Ok(Hook {
        id: bot,
        name,
        bot,
        created_by,
        created_at,
        state: rest.bots.room_bot_state(room, bot).await?,
        switched_off,
        url,
    })
}

/// Create an incoming webhook.
#[utoipa::path(post, path = "/v1/rooms/{room}/hooks", tag = "webhooks", operation_id = "create_hook",
    params(("room" = String, Path)), request_body = HookRequest, responses((status = 201, body = Hook)))]
async fn create(
    State(rest): State<Rest>,
    caller: SignedIn,
    Checked(room): Checked<RoomId>,
    Json(request): Json<HookRequest>,
) -> Result<(StatusCode, Answer<Hook>), Problem> {
    let (hook, token) = rest.bots.create_hook(caller, room, &request.name).await?;
    Ok((StatusCode::CREATED, Answer(view(&rest, hook, Some(token)).await?)))
}

/// List the incoming webhooks of a room, the oldest first.
#[utoipa::path(get, path = "/v1/rooms/{room}/hooks", tag = "webhooks", operation_id = "list_hooks",
    params(("room" = String, Path)), responses((status = 200, body = All<Hook>)))]
async fn list(
    State(rest): State<Rest>,
    Checked(room): Checked<RoomId>,
) -> Result<Answer<All<Hook>>, Problem> {
    let hooks = rest.bots.incoming_hooks(room).await?;
    Ok(Answer(All { items: try_join_all(hooks.into_iter().map(|hook| view(&rest, hook, None))).await? }))
}

/// Give an incoming webhook a new address. The old one ends at once.
#[utoipa::path(post, path = "/v1/rooms/{room}/hooks/{hook}/renew", tag = "webhooks", operation_id = "renew_hook",
    params(("room" = String, Path), ("hook" = String, Path)), responses((status = 200, body = Hook)))]
async fn renew(
    State(rest): State<Rest>,
    caller: SignedIn,
    Checked(access): Checked<RoomAccess>,
    Item(id): Item<UserId>,
) -> Result<Answer<Hook>, Problem> {
    let (hook, token) = rest.bots.renew_hook(caller, access, id).await?;
    Ok(Answer(view(&rest, hook, Some(token)).await?))
}

/// Put the bot of an incoming webhook back into its room, and unmute it. The address stays the same.
#[utoipa::path(post, path = "/v1/rooms/{room}/hooks/{hook}/restore", tag = "webhooks", operation_id = "restore_hook",
    params(("room" = String, Path), ("hook" = String, Path)), responses((status = 200, body = Hook)))]
async fn restore(
    State(rest): State<Rest>,
    caller: SignedIn,
    Checked(access): Checked<RoomAccess>,
    Item(id): Item<UserId>,
) -> Result<Answer<Hook>, Problem> {
    let hook = rest.bots.restore_hook(caller, access, id).await?;
    view(&rest, hook, None).await.map(Answer)
}

/// Delete an incoming webhook. Its messages stay.
#[utoipa::path(delete, path = "/v1/rooms/{room}/hooks/{hook}", tag = "webhooks", operation_id = "delete_hook",
    params(("room" = String, Path), ("hook" = String, Path)), responses((status = 204)))]
async fn delete(
    State(rest): State<Rest>,
    caller: SignedIn,
    Checked(access): Checked<RoomAccess>,
    Item(id): Item<UserId>,
) -> Result<StatusCode, Problem> {
    rest.bots.delete_hook(caller, access, id).await?;
    Ok(StatusCode::NO_CONTENT)
}

/// Post a message in the webhook format of Slack, Mattermost, Discord or Teams: JSON, or a form with the field `payload`. Errors are
/// plain words: repeat the request after 503.
#[utoipa::path(post, path = "/v1/hooks/{token}", tag = "webhooks", operation_id = "post_to_hook",
    params(("token" = String, Path)), request_body = serde_json::Value, security(()),
    responses((status = 200, description = "`ok`", body = String, content_type = "text/plain")))]
async fn from_slack_sender(
    State(rest): State<Rest>,
    RawPath(token): RawPath<String>,
    query: RawQuery,
    headers: HeaderMap,
    body: Body,
) -> Result<Response, SenderError> {
    let hook = hook_of(&rest, &token).await?;
    let convert = move |payload: &[u8], people: &People| {
        slack::parse(header_text(&headers, "content-type"), payload, people)
            .map(|post| (post.body(), post.wanted))
    };
    let message = rest.convert_with_people(hook.room, payload(body).await?, convert).await??;
    let seq = rest.bots.post_as_bot(hook.room, hook.bot, Kind::Message, None, message).await?;
    // Discord's libraries ask for the message in this way, and fail unless they get JSON.
    let waits = |pair: &str| pair.eq_ignore_ascii_case("wait=true") || pair == "wait=1";
    if query.0.is_some_and(|query| query.split('&').any(waits)) {
        return Ok(Answer(json!({ "id": seq.to_string(), "channel_id": hook.room })).into_response());
    }
    Ok(OK.into_response())
}

/// The same as without `/slack`, which some senders append to the address of a Discord webhook.
#[utoipa::path(post, path = "/v1/hooks/{token}/slack", tag = "webhooks", operation_id = "post_slack_message",
    params(("token" = String, Path)), request_body = serde_json::Value, security(()),
    responses((status = 200, description = "`ok`", body = String, content_type = "text/plain")))]
async fn from_discord_sender(
    rest: State<Rest>,
    token: RawPath<String>,
    query: RawQuery,
    headers: HeaderMap,
    body: Body,
) -> Result<Response, SenderError> {
    from_slack_sender(rest, token, query, headers, body).await
}

/// Post an event in the format of GitHub or Gitea. Events that are not shown are accepted, too.
#[utoipa::path(post, path = "/v1/hooks/{token}/github", tag = "webhooks", operation_id = "post_github_event",
    params(("token" = String, Path), ("X-GitHub-Event" = String, Header)), request_body = serde_json::Value, security(()),
    responses((status = 200, description = "`ok`", body = String, content_type = "text/plain")))]
async fn from_github(
    State(rest): State<Rest>,
    RawPath(token): RawPath<String>,
    headers: HeaderMap,
    body: Body,
) -> Result<&'static str, SenderError> {
    let hook = hook_of(&rest, &token).await?;
    let convert = move |payload: &[u8]| {
        let event = header_text(&headers, "x-github-event").ok_or(PayloadError::InvalidPayload)?;
        let forge = if headers.contains_key("x-gitea-event") { Forge::Gitea } else { Forge::GitHub };
        github::parse(forge, event, header_text(&headers, "content-type"), payload)
            .map(|post| post.as_ref().map(Post::body))
    };
    let (payload, _permit) = rest.github_payload(body).await?;
    if let Some(message) = rest.convert(payload, convert).await?? {
        rest.bots.post_as_bot(hook.room, hook.bot, Kind::Message, None, message).await?;
    }
    Ok(OK)
}

async fn hook_of(rest: &Rest, token: &str) -> Result<IncomingHook, SenderError> {
    let unknown = || SenderError::new(StatusCode::NOT_FOUND, "no_service");
    let token = KeyedSecret::parse(token).ok_or_else(unknown)?;
    let (hook, works) = rest.bots.hook_with(&token).await?.ok_or_else(unknown)?;
    works.then_some(hook).ok_or_else(|| SenderError::new(StatusCode::FORBIDDEN, "action_prohibited"))
}

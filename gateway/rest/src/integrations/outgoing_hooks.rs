//! Outgoing webhooks: programs that get the entries of a room. The crate `integrations` delivers them.

use axum::{Json as Answer, extract::State};
use http::StatusCode;
use integrations::receivers::host_of;
use operations::{SignedIn, bots::outgoing_hooks::OutgoingHookWish, room_access::RoomAccess};
use protocol::{Kind, Millis, RoomId, Seq, UserId};
use serde::{Deserialize, Serialize};
use store::rules::programs::integrations::{Delivery, EventFormat, HookState, OutgoingHook, RecordId};
use utoipa::ToSchema;

use crate::{
    context::{Rest, Routes},
    extract::Json,
    guard::{Checked, Item},
    problem::Problem,
    routes::{Access, Permission, route},
    schema,
    views::All,
};

pub(super) fn routes() -> Routes {
    Routes::default()
        .add(route!(list), Access::of(Permission::Admin))
        .add(route!(create), Access::of(Permission::Admin))
        .add(route!(delete), Access::of(Permission::Admin))
        .add(route!(resume), Access::of(Permission::Admin))
}

/// A new outgoing webhook.
#[derive(Deserialize, ToSchema)]
struct OutgoingHookRequest {
    /// The address of the receiver.
    url: String,
    /// The kinds of entries that it gets. Default: `message` and `reply`, the only ones in Slack's format.
    #[schema(value_type = Option<Vec<String>>)]
    events: Option<Vec<Kind>>,
    /// How they look. Default: `rookery`.
    #[schema(value_type = Option<schema::EventFormat>)]
    format: Option<EventFormat>,
    /// The secret that signs requests, if the receiver has one already: `whsec_` and 24 to 64 bytes in base64. Default: a new one.
    secret: Option<String>,
}

/// An outgoing webhook.
#[derive(Serialize, ToSchema)]
#[schema(as = OutgoingHook)]
struct OutgoingHookView {
    /// Its id.
    #[schema(value_type = String)]
    id: RecordId,
    /// The host of the receiver.
    host: String,
    /// The whole address. Only for its maker.
    #[serde(skip_serializing_if = "Option::is_none")]
    url: Option<String>,
    /// The kinds of entries that it gets.
    #[schema(value_type = Vec<String>)]
    events: Vec<Kind>,
    /// How they look.
    #[schema(value_type = schema::EventFormat)]
    format: EventFormat,
    /// The id of the user who has made it.
    #[schema(value_type = String)]
    created_by: UserId,
    /// When, in milliseconds since 1970.
    created_at: Millis,
    /// Whether it delivers.
    #[schema(value_type = schema::HookState)]
    state: HookState,
    /// Whether an administrator of the server has switched it off. Absent otherwise.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    #[schema(required = false)]
    switched_off: bool,
    /// Everything up to this entry is delivered.
    after: Seq,
    /// Failed attempts since the last success.
    failures: u32,
    /// The last attempts, newest first. Only for its maker.
    #[serde(skip_serializing_if = "Option::is_none")]
    deliveries: Option<Vec<DeliveryView>>,
    /// The secret that signs requests. Only in the answer that creates it.
    #[serde(skip_serializing_if = "Option::is_none")]
    secret: Option<String>,
}

/// One attempt to deliver an event.
#[derive(Serialize, ToSchema)]
#[schema(as = Delivery)]
struct DeliveryView {
    /// The id of the event, as in the header `webhook-id`.
    id: String,
    /// The sequence number of its entry.
    seq: Seq,
    /// When it was tried, in milliseconds since 1970.
    at: Millis,
    /// The HTTP status, if there was a response.
    #[serde(skip_serializing_if = "Option::is_none")]
    status: Option<u16>,
    /// The beginning of the response, or why there was none.
    answer: String,
}

impl OutgoingHookView {
    fn new(hook: OutgoingHook, viewer: UserId) -> Self {
        let OutgoingHook {
            id,
            receiver,
            events,
            format,
            created_by,
            created_at,
            state,
            after,
            failures,
            deliveries,
            switched_off,
            ..
        } = hook;
        let shown = |Delivery { id, seq, at, status, answer }| DeliveryView { id, seq, at, status, answer };
        let deliveries = (viewer == created_by).then(|| deliveries.into_iter().map(shown).collect());
        let (host, url) = (host_of(&receiver), (viewer == created_by).then_some(receiver.url));
        Self {
            id,
            host,
            url,
            events,
            format,
            created_by,
            created_at,
            state,
            after,
            failures,
            deliveries,
            switched_off,
            secret: None,
        }
    }
}

/// Create an outgoing webhook for a durable room. It gets the entries from now on, in order and at least once, while you administer
/// the room.
#[utoipa::path(post, path = "/v1/rooms/{room}/outgoing-hooks", tag = "webhooks", operation_id = "create_outgoing_hook",
    params(("room" = String, Path)), request_body = OutgoingHookRequest, responses((status = 201, body = OutgoingHookView)))]
async fn create(
    State(rest): State<Rest>,
    caller: SignedIn,
    Checked(room): Checked<RoomId>,
    Json(request): Json<OutgoingHookRequest>,
) -> Result<(StatusCode, Answer<OutgoingHookView>), Problem> {
    let OutgoingHookRequest { url, events, format, secret } = request;
    let wish = OutgoingHookWish { url, events, format, secret };
    let hook = rest.bots.create_outgoing_hook(caller, room, wish, &rest.integrations).await?;
    let secret = Some(hook.receiver.secret.clone());
    Ok((StatusCode::CREATED, Answer(OutgoingHookView { secret, ..OutgoingHookView::new(hook, caller.user) })))
}

/// List the outgoing webhooks of a room, the oldest first.
#[utoipa::path(get, path = "/v1/rooms/{room}/outgoing-hooks", tag = "webhooks", operation_id = "list_outgoing_hooks",
    params(("room" = String, Path)), responses((status = 200, body = All<OutgoingHookView>)))]
async fn list(
    State(rest): State<Rest>,
    caller: SignedIn,
    Checked(room): Checked<RoomId>,
) -> Result<Answer<All<OutgoingHookView>>, Problem> {
    let hooks = rest.bots.outgoing_hooks(room).await?;
    Ok(Answer(All {
        items: hooks.into_iter().map(|hook| OutgoingHookView::new(hook, caller.user)).collect(),
    }))
}

/// Let an outgoing webhook of yours try again now, from where it has stopped.
#[utoipa::path(post, path = "/v1/rooms/{room}/outgoing-hooks/{hook}/resume", tag = "webhooks", operation_id = "resume_outgoing_hook",
    params(("room" = String, Path), ("hook" = String, Path)), responses((status = 204)))]
async fn resume(
    State(rest): State<Rest>,
    caller: SignedIn,
    Checked(access): Checked<RoomAccess>,
    Item(id): Item<RecordId>,
) -> Result<StatusCode, Problem> {
    rest.bots.resume_outgoing_hook(caller, access, id, &rest.integrations).await?;
    Ok(StatusCode::NO_CONTENT)
}

/// Delete an outgoing webhook.
#[utoipa::path(delete, path = "/v1/rooms/{room}/outgoing-hooks/{hook}", tag = "webhooks", operation_id = "delete_outgoing_hook",
    params(("room" = String, Path), ("hook" = String, Path)), responses((status = 204)))]
async fn delete(
    State(rest): State<Rest>,
    caller: SignedIn,
    Checked(room): Checked<RoomId>,
    Item(id): Item<RecordId>,
) -> Result<StatusCode, Problem> {
    rest.bots.delete_outgoing_hook(caller, room, id, &rest.integrations).await?;
    Ok(StatusCode::NO_CONTENT)
}

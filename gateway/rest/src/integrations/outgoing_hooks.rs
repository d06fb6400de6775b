//! Outgoing webhooks: programs that get the entries of a room. The crate `integrations` delivers them.

use axum::{Json as Answer, extract::State};
use http::StatusCode;
use integrations::{receivers::host_of, signature};
use operations::{Error, SignedIn, audit::Action, room_access::RoomAccess, validate::Validator};
use protocol::{ErrorCode, Kind, Millis, RoomId, Seq, UserId, entry::Durability, moderation};
use serde::{Deserialize, Serialize};
use store::{
    rules::programs::integrations::{
        Delivery, EventFormat, HookState, ListedHook, OutgoingHook, Receiver, RecordId,
    },
    traits::documents::{MAX_DOCUMENTS, Record},
};
use utoipa::ToSchema;

use crate::{
    context::{Rest, RestContext, Routes},
    extract::Json,
    guard::{Checked, Item},
    integrations::hooks::switched_off,
    problem::Problem,
    routes::{Access, Permission, route},
    schema,
    views::All,
};

/// Most outgoing webhooks that one person has made, and of the server. Each node reads the list of all at once.
const PER_MAKER: usize = 100;
const PER_SERVER: usize = MAX_DOCUMENTS - 1_000;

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
    let (mut rules, format) = (Validator::default(), request.format.unwrap_or_default());
    let receiver = rest.receiver(&mut rules, &request.url, request.secret);
    let events = events(&mut rules, request.events, format);
    rules.finish()?;
    if rest.bots.room_for_integration::<OutgoingHook>(room, caller.user).await?.durability
        != Durability::Durable
    {
        return Err(Problem::new(ErrorCode::Invalid, "an ephemeral room has no log to deliver from"));
    }
    let hook = OutgoingHook {
        room,
        id: RecordId::from_u128(rest.random.bits()),
        receiver,
        events,
        format,
        created_by: caller.user,
        created_at: rest.clock.now(),
        state: HookState::Active,
        after: rest.rooms.page(caller.user, room, None, 1).await?.head,
        failures: 0,
        deliveries: Vec::new(),
        switched_off: false,
        first_creator: None,
    };
    rest.bots.store_integration(&hook, room, None).await?;
    if let Err(error) =
        rest.quotas.create_within_limit(&ListedHook::of(&hook, 0), |all| check_count(all, caller.user)).await
    {
        rest.records::<OutgoingHook>().delete(hook.key()).await?;
        return Err(error.into());
    }
    rest.integrations.outgoing.list_changed();
    let detail = format!("{room} {}", host_of(&hook.receiver));
    rest.audit.record(caller.action(Action::OutgoingHookCreated, hook.id).with_detail(detail)).await;
    let secret = Some(hook.receiver.secret.clone());
    Ok((StatusCode::CREATED, Answer(OutgoingHookView { secret, ..OutgoingHookView::new(hook, caller.user) })))
}

fn check_count(all: &[ListedHook], maker: UserId) -> Result<(), Error> {
    let own = all.iter().filter(|hook| hook.created_by == maker).count();
    Error::limit(own, PER_MAKER, format!("you can have {PER_MAKER} outgoing webhooks"))?;
    Error::limit(all.len(), PER_SERVER, format!("this server can have {PER_SERVER} outgoing webhooks"))
}

fn events(rules: &mut Validator, chosen: Option<Vec<Kind>>, format: EventFormat) -> Vec<Kind> {
    let mut events =
        chosen.filter(|chosen| !chosen.is_empty()).unwrap_or_else(|| vec![Kind::Message, Kind::Reply]);
    events.sort_by(|one, other| one.as_str().cmp(other.as_str()));
    events.dedup();
    let is_known = |kind: &Kind| !matches!(kind, Kind::Other(_)) || moderation::is_for_administrators(kind);
    rules.require(events.iter().all(is_known), "events", "must name kinds of entries, such as message");
    let is_possible = format != EventFormat::Slack || events.iter().all(Kind::is_message);
    rules.require(is_possible, "events", "only message and reply exist in Slack's format");
    events
}

/// List the outgoing webhooks of a room, the oldest first.
#[utoipa::path(get, path = "/v1/rooms/{room}/outgoing-hooks", tag = "webhooks", operation_id = "list_outgoing_hooks",
    params(("room" = String, Path)), responses((status = 200, body = All<OutgoingHookView>)))]
async fn list(
    State(rest): State<Rest>,
    caller: SignedIn,
    Checked(room): Checked<RoomId>,
) -> Result<Answer<All<OutgoingHookView>>, Problem> {
    let mut hooks = rest.records::<OutgoingHook>().list(room.as_u128()).await?;
    hooks.sort_by_key(|hook| hook.created_at);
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
    let room = access.id();
    access.not_encrypted("webhooks")?;
    let resumed = |hook: Option<OutgoingHook>| {
        let own = hook.filter(|hook| hook.created_by == caller.user)?;
        Some(OutgoingHook { state: HookState::Active, failures: 0, ..own })
    };
    let hook =
        rest.records().change((room.as_u128(), id.as_u128()), resumed).await?.ok_or_else(no_such_hook)?;
    if hook.switched_off {
        return Err(switched_off());
    }
    start(&rest, &hook).await?;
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
    let hooks = rest.records::<OutgoingHook>();
    let hook = hooks.get((room.as_u128(), id.as_u128())).await?.ok_or_else(no_such_hook)?;
    hooks.delete(hook.key()).await?;
    rest.audit.record(caller.action(Action::OutgoingHookDeleted, id).with_detail(room)).await;
    rest.records::<ListedHook>().delete(ListedHook::of(&hook, 0).key()).await?;
    rest.integrations.outgoing.list_changed();
    Ok(StatusCode::NO_CONTENT)
}

/// Makes the node of its room begin or try again.
async fn start(rest: &Rest, hook: &OutgoingHook) -> Result<(), Problem> {
    let listed = |before: Option<ListedHook>| {
        Some(ListedHook::of(hook, before.map_or(0, |before| before.resumed + 1)))
    };
    rest.records().change(ListedHook::of(hook, 0).key(), listed).await?;
    rest.integrations.outgoing.list_changed();
    Ok(())
}

impl RestContext {
    /// A receiver from the fields `url` and `secret`.
    pub(crate) fn receiver(&self, rules: &mut Validator, url: &str, secret: Option<String>) -> Receiver {
        let url = self
            .integrations
            .receivers
            .check_url(url)
            .inspect_err(|reason| rules.require(false, "url", *reason));
        let secret = secret.unwrap_or_else(|| signature::new_secret(&*self.random));
        rules.require(signature::is_secret(&secret), "secret", "must be whsec_ and 24 to 64 bytes in base64");
        Receiver { url: url.unwrap_or_default(), secret }
    }
}

fn no_such_hook() -> Problem {
    Problem::new(ErrorCode::NotFound, "no such webhook")
}

//! The bots, webhooks and commands of everybody.

use axum::{Json as Answer, extract::State};
use http::StatusCode;
use integrations::receivers::host_of;
use operations::{
    SignedIn,
    administration::{Integration, IntegrationKind, WorkingSecret},
};
use serde::{Deserialize, Serialize};
use store::rules::{
    people::account_policy::Validity,
    programs::integrations::{HookState, RecordId},
};
use utoipa::ToSchema;

use super::views::{Referenced, RoomName};
use crate::{
    context::{Rest, Routes},
    extract::{Confirmation, Json, Path, Query},
    problem::Problem,
    routes::{Access, Permission, route},
    schema,
    views::{Items, PageQuery, Profile, page_size},
};

pub(super) fn routes() -> Routes {
    Routes::default()
        .add(route!(list), Access::of(Permission::Administrator))
        .add(route!(exempt), Access::of(Permission::Administrator))
        .add(route!(renew), Access::of(Permission::Administrator))
        .add(route!(switch), Access::of(Permission::Administrator))
}

/// A bot, webhook or command, without its secrets.
#[derive(Serialize, ToSchema)]
#[schema(as = Integration)]
pub(super) struct IntegrationView {
    /// Its kind.
    #[schema(value_type = schema::IntegrationKind)]
    kind: IntegrationKind,
    /// Its id.
    #[schema(value_type = String)]
    id: RecordId,
    /// Its name. For an outgoing webhook, the host of the receiver.
    name: String,
    /// The owner of a bot, and otherwise its creator.
    #[serde(skip_serializing_if = "Option::is_none")]
    owner: Option<Profile>,
    /// The room of a webhook or command.
    #[serde(skip_serializing_if = "Option::is_none")]
    room: Option<RoomName>,
    /// Whether an administrator has switched it off.
    switched_off: bool,
    /// Present if it keeps working while its owner is suspended.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    #[schema(required = false)]
    exempt: bool,
    /// Present if it does not work because of its owner's account, which is suspended or disabled, for example.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    #[schema(required = false)]
    paused: bool,
    /// Whether an outgoing webhook delivers.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schema(value_type = Option<schema::HookState>)]
    state: Option<HookState>,
    /// Its failed attempts since the last success.
    #[serde(skip_serializing_if = "Option::is_none")]
    failures: Option<u32>,
}

/// An integration through which a user can read or write without their account.
#[derive(Serialize, ToSchema)]
#[schema(as = WorkingSecret)]
pub(super) struct WorkingSecretView {
    /// The bot, webhook or command.
    integration: IntegrationView,
    /// Who has the bot's token or the incoming webhook's URL, or has chosen the receiver of the outgoing webhook or command.
    #[serde(skip_serializing_if = "Option::is_none")]
    holder: Option<Profile>,
}

/// The new URL of an incoming webhook.
#[derive(Serialize, ToSchema)]
struct RenewedWebhook {
    /// It is a secret, and no other response has it.
    url: String,
}

/// Whether an integration works.
#[derive(Deserialize, ToSchema)]
struct IntegrationSwitch {
    /// `true` switches it off, and `false` on again.
    switched_off: bool,
}

/// Whether an integration keeps working while its owner is suspended.
#[derive(Deserialize, ToSchema)]
struct IntegrationExemption {
    /// `true` exempts it, and `false` takes that back.
    exempt: bool,
}

pub(super) async fn views(rest: &Rest, all: Vec<Integration>) -> Result<Vec<IntegrationView>, Problem> {
    let (owners, rooms) =
        (all.iter().map(|one| one.owner).collect(), all.iter().filter_map(|one| one.room).collect());
    let found = Referenced::read(rest, owners, rooms).await?;
    let view = |Integration { kind, id, name, owner, room, switched_off, is_exempt, validity, outgoing }| {
        IntegrationView {
            kind,
            id,
            name: outgoing.as_ref().map_or(name, |hook| host_of(&hook.receiver)),
            owner: found.user(owner),
            room: found.rooms(room.as_slice()).pop(),
            switched_off,
            exempt: is_exempt,
            paused: validity != Validity::Valid,
            state: outgoing.as_ref().map(|hook| hook.state),
            failures: outgoing.map(|hook| hook.failures),
        }
    };
    Ok(all.into_iter().map(view).collect())
}

pub(super) async fn secret_views(
    rest: &Rest,
    all: Vec<WorkingSecret>,
) -> Result<Vec<WorkingSecretView>, Problem> {
    let (integrations, holders): (Vec<_>, Vec<_>) =
        all.into_iter().map(|one| (one.integration, one.holder)).unzip();
    let found = Referenced::read(rest, holders.iter().copied().collect(), [].into()).await?;
    let view = |(integration, holder)| WorkingSecretView { integration, holder: found.user(holder) };
    Ok(views(rest, integrations).await?.into_iter().zip(holders).map(view).collect())
}

/// List the bots, webhooks and commands of everybody, by id. A page may hold fewer items than `limit`, and still have a next page.
#[utoipa::path(get, path = "/v1/admin/integrations", tag = "administration", operation_id = "list_integrations",
    params(PageQuery), responses((status = 200, body = Items<IntegrationView>)))]
async fn list(
    State(rest): State<Rest>,
    caller: SignedIn,
    Query(query): Query<PageQuery>,
) -> Result<Answer<Items<IntegrationView>>, Problem> {
    let after = query.cursor.map(|cursor| cursor.parse()).transpose();
    let after = after.map_err(|_| Problem::field("cursor", "belongs to another list"))?;
    let found =
        rest.operations.administration.integrations(caller.into(), after, page_size(query.limit)).await?;
    Ok(Answer(Items { items: views(&rest, found.items).await?, next: found.next }))
}

/// Switch a bot, webhook or command off, or on again. Its tokens and URLs stay the same, and its owner can't undo it.
#[utoipa::path(put, path = "/v1/admin/integrations/{integration}", tag = "administration", operation_id = "switch_integration",
    params(("integration" = String, Path)), request_body = IntegrationSwitch, responses((status = 204)))]
async fn switch(
    State(rest): State<Rest>,
    caller: SignedIn,
    Path(id): Path<RecordId>,
    Json(request): Json<IntegrationSwitch>,
) -> Result<StatusCode, Problem> {
    rest.administration.switch_integration(caller.into(), id, request.switched_off).await?;
    rest.integrations.outgoing.list_changed();
    Ok(StatusCode::NO_CONTENT)
}

/// Give an incoming webhook of any room a new URL. The old one stops working at once.
#[utoipa::path(post, path = "/v1/admin/integrations/{integration}/renew", tag = "administration", operation_id = "renew_integration",
    params(("integration" = String, Path)), request_body = Confirmation, responses((status = 200, body = RenewedWebhook)))]
async fn renew(
    State(rest): State<Rest>,
    caller: SignedIn,
    Path(id): Path<RecordId>,
    Json(request): Json<Confirmation>,
) -> Result<Answer<RenewedWebhook>, Problem> {
    let by = rest.sessions.confirm(caller, request.password.as_deref()).await?;
    Ok(Answer(RenewedWebhook { url: rest.administration.renew_webhook_url(by, id).await? }))
}

/// Let a bot, outgoing webhook or command keep working while its present owner is suspended, or take that back.
#[utoipa::path(put, path = "/v1/admin/integrations/{integration}/exemption", tag = "administration", operation_id = "exempt_integration",
    params(("integration" = String, Path)), request_body = IntegrationExemption, responses((status = 204)))]
async fn exempt(
    State(rest): State<Rest>,
    caller: SignedIn,
    Path(id): Path<RecordId>,
    Json(request): Json<IntegrationExemption>,
) -> Result<StatusCode, Problem> {
    rest.administration.exempt_integration(caller.into(), id, request.exempt).await?;
    rest.integrations.outgoing.list_changed();
    Ok(StatusCode::NO_CONTENT)
}

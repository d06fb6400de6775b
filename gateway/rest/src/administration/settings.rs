//! The settings that administrators change while the servers run.

use axum::{Json as Answer, extract::State};
use operations::{
    Allowed, Registration, SecondFactorRule, Settings, SignedIn, administration::SettingsChange,
};
use protocol::{RoomId, input};
use serde::{Deserialize, Serialize};
use store::traits::log::BUCKET_ROWS;
use utoipa::ToSchema;

use super::views::{Referenced, Retention, RoomName};
use crate::{
    context::{Rest, Routes},
    extract::Json,
    problem::Problem,
    routes::{Access, Permission, route},
    schema,
    server_views::ServerInfo,
};

pub(super) fn routes() -> Routes {
    Routes::default()
        .add(route!(show), Access::of(Permission::Administrator))
        .add(route!(change), Access::of(Permission::Administrator))
}

/// The settings of the server.
#[derive(Serialize, ToSchema)]
struct ServerSettings {
    #[serde(flatten)]
    info: ServerInfo,
    /// Who may create an account.
    #[schema(value_type = schema::RegistrationMode)]
    registration: Registration,
    /// Whose invitation links create accounts.
    #[schema(value_type = schema::Allowed)]
    inviters: Allowed,
    /// Who may create rooms, other than direct rooms and group conversations.
    #[schema(value_type = schema::Allowed)]
    room_creators: Allowed,
    /// Who may create bots.
    #[schema(value_type = schema::Allowed)]
    bot_creators: Allowed,
    /// The rooms that newcomers join.
    default_rooms: Vec<RoomName>,
    /// Whether accounts join these rooms even without `join_default_rooms`.
    default_rooms_for_api: bool,
    /// Who needs a second factor besides their password.
    #[schema(value_type = schema::SecondFactorRule)]
    second_factor: SecondFactorRule,
    /// Whether everybody but guests has to sign in through an identity provider.
    require_sso: bool,
    /// The URL of a call at the meeting service, with `{room}` in place of its name.
    #[serde(skip_serializing_if = "Option::is_none")]
    call_url: Option<String>,
    /// The settings that the configuration sets, and that can't be changed here: `registration` and `bot_creators`.
    fixed: Vec<&'static str>,
    /// The retention of rooms that have none of their own. The configuration sets it.
    retention: Retention,
    /// Retention deletes whole blocks of this many entries.
    retention_step: u64,
    /// Whether the server sends mail.
    mail: bool,
    /// Whether the server stores files, and so can have a logo.
    files: bool,
}

/// Changes to the settings. A field that is left out keeps its value.
#[derive(Deserialize, ToSchema)]
struct ServerSettingsUpdate {
    /// The name of the server: at most 64 characters. An empty string removes it.
    #[serde(default, deserialize_with = "input::any_text")]
    name: Option<String>,
    /// Its colour as `#rrggbb`. An empty string removes it.
    #[serde(default, deserialize_with = "input::any_text")]
    colour: Option<String>,
    /// Who may create an account.
    #[schema(value_type = Option<schema::RegistrationMode>)]
    registration: Option<Registration>,
    /// Whose invitation links create accounts.
    #[schema(value_type = Option<schema::Allowed>)]
    inviters: Option<Allowed>,
    /// Who may create rooms.
    #[schema(value_type = Option<schema::Allowed>)]
    room_creators: Option<Allowed>,
    /// Who may create bots.
    #[schema(value_type = Option<schema::Allowed>)]
    bot_creators: Option<Allowed>,
    /// The ids of at most 20 rooms that newcomers join. None of them may be encrypted.
    #[schema(value_type = Option<Vec<String>>)]
    default_rooms: Option<Vec<RoomId>>,
    /// Whether accounts join these rooms even without `join_default_rooms`.
    default_rooms_for_api: Option<bool>,
    /// Who needs a second factor. The sessions of those who have none expire after an hour.
    #[schema(value_type = Option<schema::SecondFactorRule>)]
    second_factor: Option<SecondFactorRule>,
    /// Whether everybody but guests has to sign in through an identity provider. Users who have not linked their accounts are suspended
    /// after `auth.provider_grace_s`.
    require_sso: Option<bool>,
    /// The HTTPS URL of a call at the meeting service, such as `https://meet.example.org/{room}`: at most 256 characters. Clients replace
    /// `{room}` by a random name. An empty string removes it.
    #[serde(default, deserialize_with = "input::any_text")]
    call_url: Option<String>,
}

async fn view(rest: &Rest, settings: Settings) -> Result<Answer<ServerSettings>, Problem> {
    let found = Referenced::read(rest, [].into(), settings.default_rooms.iter().copied().collect()).await?;
    let fixed =
        [rest.policy.registration.map(|_| "registration"), rest.policy.bot_creators.map(|_| "bot_creators")];
    Ok(Answer(ServerSettings {
        info: ServerInfo::from(&settings),
        registration: settings.registration,
        inviters: settings.inviters,
        room_creators: settings.room_creators,
        bot_creators: settings.bot_creators,
        default_rooms: found.rooms(&settings.default_rooms),
        default_rooms_for_api: settings.default_rooms_for_api,
        second_factor: settings.second_factor,
        require_sso: settings.sso_required_since.is_some(),
        call_url: settings.call_url,
        fixed: fixed.into_iter().flatten().collect(),
        retention: rest.policy.retention.into(),
        retention_step: BUCKET_ROWS,
        mail: rest.mailer.is_some(),
        files: !rest.files.is_off(),
    }))
}

/// Get the settings of the server.
#[utoipa::path(get, path = "/v1/admin/settings", tag = "administration", operation_id = "get_server_settings",
    responses((status = 200, body = ServerSettings)))]
async fn show(State(rest): State<Rest>) -> Result<Answer<ServerSettings>, Problem> {
    view(&rest, rest.operations.server_rights.settings().await?).await
}

/// Change settings. They take effect on all servers at once.
#[utoipa::path(patch, path = "/v1/admin/settings", tag = "administration", operation_id = "update_server_settings",
    request_body = ServerSettingsUpdate, responses((status = 200, body = ServerSettings)))]
async fn change(
    State(rest): State<Rest>,
    caller: SignedIn,
    Json(request): Json<ServerSettingsUpdate>,
) -> Result<Answer<ServerSettings>, Problem> {
    let change = SettingsChange {
        name: request.name,
        colour: request.colour,
        registration: request.registration,
        inviters: request.inviters,
        room_creators: request.room_creators,
        bot_creators: request.bot_creators,
        default_rooms: request.default_rooms,
        default_rooms_for_api: request.default_rooms_for_api,
        second_factor: request.second_factor,
        require_sso: request.require_sso,
        call_url: request.call_url,
    };
    view(&rest, rest.administration.change_settings(caller.into(), change).await?).await
}

//! The JSON of what the settings of the server mean for its users.

use operations::{AdminRole, Permissions, Settings};
use protocol::FileId;
use serde::Serialize;
use store::traits::accounts::UserRecord;
use utoipa::ToSchema;

use crate::schema;

/// How the server presents itself. Each field is absent until an administrator sets it.
#[derive(Debug, Serialize, ToSchema)]
pub(crate) struct ServerInfo {
    /// Its name.
    #[serde(skip_serializing_if = "Option::is_none")]
    name: Option<String>,
    /// Its colour as `#rrggbb`.
    #[serde(skip_serializing_if = "Option::is_none")]
    colour: Option<String>,
    /// The id of its logo: `GET /v1/avatars/{id}`.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schema(value_type = Option<String>)]
    logo: Option<FileId>,
    /// Present if it has a meeting service: `GET /v1/call-service`.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    #[schema(required = false)]
    calls: bool,
}

impl From<&Settings> for ServerInfo {
    fn from(settings: &Settings) -> Self {
        Self {
            name: settings.name.clone(),
            colour: settings.colour.clone(),
            logo: settings.logo,
            calls: settings.call_url.is_some(),
        }
    }
}

/// What a user may do on this server.
#[derive(Debug, Clone, Serialize, ToSchema)]
#[schema(as = Permissions)]
pub(crate) struct PermissionsView {
    /// The user's role on the server, if they have one.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schema(value_type = Option<schema::AdminRole>)]
    administration: Option<AdminRole>,
    /// Whether their invitation links create accounts.
    invite: bool,
    /// Whether they may create rooms, other than direct rooms and group conversations.
    create_rooms: bool,
    /// Whether they may create bots.
    create_bots: bool,
    /// Present if they have to set up a second factor. If they don't, their sessions expire within about an hour.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    #[schema(required = false)]
    needs_second_factor: bool,
    /// Present for administrators until one of them has sent `PATCH /v1/admin/settings`, even without a change.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    #[schema(required = false)]
    needs_setup: bool,
}

impl PermissionsView {
    pub(crate) fn new(permissions: Permissions, account: &UserRecord) -> Self {
        let Permissions { administration, invite, create_rooms, create_bots, .. } =
            if account.kind.is_restricted() { Permissions::NONE } else { permissions };
        Self {
            administration,
            invite,
            create_rooms,
            create_bots,
            needs_second_factor: permissions.lacks_second_factor(account),
            needs_setup: permissions.needs_setup,
        }
    }
}

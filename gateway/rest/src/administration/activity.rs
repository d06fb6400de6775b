//! Reading the activity log, for the administrators of the server.

use axum::{Json as Answer, extract::State};
use operations::{AdminRole, SignedIn, inspection::names::Names};
use protocol::{Millis, RoomId, UserId};
use serde::{Deserialize, Serialize};
use store::traits::audit::{AuditQuery, AuditRecord};
use utoipa::{IntoParams, ToSchema};

use crate::{
    context::{Rest, Routes},
    extract::Query,
    problem::Problem,
    routes::{Access, Permission, route},
    views::{Items, page_size},
};

pub(super) fn routes() -> Routes {
    Routes::default().add(route!(list), Access::of(Permission::LimitedAdministrator))
}

/// Which entries of the activity log to list.
#[derive(Deserialize, IntoParams)]
#[into_params(parameter_in = Query)]
struct ActivityQuery {
    /// Only actions with this prefix, such as `session.` or `room.deleted`. Default: all.
    action: Option<String>,
    /// Only actions by, on or about this one: the name of a user, or the id of a user, room or device. Default: all.
    about: Option<String>,
    /// Only actions in the room with this id.
    #[param(value_type = Option<String>)]
    room: Option<RoomId>,
    /// Only actions at or after this time, in milliseconds since 1970.
    since: Option<Millis>,
    /// Only actions before this time, in milliseconds since 1970.
    until: Option<Millis>,
    /// The maximum number of items, 1 to 100. Default: 50.
    limit: Option<usize>,
    /// `next` of the previous page.
    cursor: Option<String>,
}

/// An entry of the activity log.
#[derive(Debug, Serialize, ToSchema)]
struct ActivityEntry {
    /// The time, in milliseconds since 1970.
    at: Millis,
    /// The user who did it. Absent for the operator and for clients that were not signed in.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schema(value_type = Option<String>)]
    actor: Option<UserId>,
    /// What was done, such as `room.deleted`.
    action: String,
    /// The user, room or device that it was done to: an id or a name.
    subject: String,
    /// The client's IP address.
    #[serde(skip_serializing_if = "Option::is_none")]
    address: Option<String>,
    /// Further information, such as the room or the reason.
    detail: String,
    /// The user name of `actor`.
    #[serde(skip_serializing_if = "Option::is_none")]
    actor_name: Option<String>,
    /// The name of the first user in `subject` or `detail`.
    #[serde(skip_serializing_if = "Option::is_none")]
    user_name: Option<String>,
    /// The name of a second user there, such as the recipient of a hand-over.
    #[serde(skip_serializing_if = "Option::is_none")]
    other_name: Option<String>,
    /// The name of the first room there. Empty for a direct room, and absent for callers with the role `limited`.
    #[serde(skip_serializing_if = "Option::is_none")]
    room_name: Option<String>,
}

impl ActivityEntry {
    fn new(act: AuditRecord, names: &Names, shows_rooms: bool) -> Self {
        let actor_name = act.actor.and_then(|actor| names.user(actor)).map(str::to_owned);
        let user_name = names.user_in(&act).map(str::to_owned);
        let other_name = names.other_user_in(&act).map(str::to_owned);
        let room_name = names.room_in(&act).filter(|_| shows_rooms).map(str::to_owned);
        let AuditRecord { at, actor, action, subject, address, detail } = act;
        Self { at, actor, action, subject, address, detail, actor_name, user_name, other_name, room_name }
    }
}

/// List the activity log, newest first.
///
/// It holds sign-ins, changes to accounts and rooms, and actions of administrators. A page may hold fewer items than
/// `limit`, or none, and still have a next page.
#[utoipa::path(get, path = "/v1/activity", tag = "activity", operation_id = "list_activity",
    params(ActivityQuery), responses((status = 200, body = Items<ActivityEntry>)))]
async fn list(
    State(rest): State<Rest>,
    caller: SignedIn,
    Query(query): Query<ActivityQuery>,
) -> Result<Answer<Items<ActivityEntry>>, Problem> {
    let acts = AuditQuery {
        action: query.action.unwrap_or_default(),
        about: rest.inspection.names_in_activity(query.about.as_deref()).await?,
        room: query.room,
        since: query.since.unwrap_or(0),
        until: query.until.unwrap_or(Millis::MAX),
        without_reports_of: None,
    };
    let found = rest
        .inspection
        .activity(caller.into(), &acts, query.cursor.as_deref(), page_size(query.limit))
        .await?;
    let names = rest.inspection.names_in(&found.items).await?;
    let shows_rooms = rest.server_rights.admin_role(caller.into()).await? == Some(AdminRole::Full);
    let items = found.items.into_iter().map(|act| ActivityEntry::new(act, &names, shows_rooms)).collect();
    Ok(Answer(Items { items, next: found.next }))
}

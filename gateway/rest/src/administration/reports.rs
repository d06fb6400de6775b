//! Reports of messages, for the administrators of their room and of the server.

use actors::rooms::is_group;
use axum::{Json as Answer, extract::State};
use encryption::api::MessageKey;
use http::StatusCode;
use operations::{AdminRole, SignedIn, reports::OpenReport, room_access::RoomAccess};
use protocol::{Millis, RoomId, Seq, entry::Visibility};
use serde::{Deserialize, Serialize};
use store::{
    Listing,
    traits::{members::RoomRecord, people::Report},
};
use utoipa::{IntoParams, ToSchema};

use crate::{
    context::{Rest, Routes},
    extract::{MaybeJson, Path, Query},
    guard::{Checked, Item},
    problem::Problem,
    routes::{Access, Permission, route},
    views::{Items, Profile},
};

pub(super) fn routes() -> Routes {
    Routes::default()
        .add(route!(report), Access::of(Permission::Read))
        .add(route!(of_room), Access::of(Permission::Admin).for_restricted())
        .add(route!(close_in_room), Access::of(Permission::Admin).for_restricted())
        .add(route!(of_server), Access::of(Permission::LimitedAdministrator))
        .add(route!(close_on_server), Access::of(Permission::LimitedAdministrator))
        .add(route!(delete_message), Access::of(Permission::Administrator))
}

/// Why a message is reported.
#[derive(Default, Deserialize, ToSchema)]
struct ReportRequest {
    /// At most 256 characters.
    reason: Option<String>,
    /// For an encrypted message: the keys of at most 201 of its versions. Without any, the report has no text.
    keys: Option<Vec<ReportKey>>,
}

/// The key of one version of an encrypted message. It opens nothing else.
#[derive(Deserialize, ToSchema)]
struct ReportKey {
    /// The message, or an edit of it.
    seq: Seq,
    /// In Base64.
    #[schema(value_type = String)]
    key: MessageKey,
}

/// Which page of the reports.
#[derive(Deserialize, IntoParams)]
#[into_params(parameter_in = Query)]
struct ReportsQuery {
    /// The maximum number of items, 1 to 200. Default: 200.
    limit: Option<usize>,
    /// `next` of the previous page.
    cursor: Option<String>,
}

/// A message that somebody has reported.
#[derive(Serialize, ToSchema)]
#[schema(as = Report)]
struct ReportView {
    /// The id of its room.
    #[schema(value_type = String)]
    room: RoomId,
    /// Its sequence number.
    seq: Seq,
    /// What it said when it was reported, with the words of its cards. Edits and its deletion don't change this. Of an encrypted
    /// message, the newest version that the report has a key for, or else nothing.
    text: String,
    /// Whether the message is encrypted, and the server has checked that its author has signed these texts. Absent otherwise.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    #[schema(required = false)]
    verified: bool,
    /// With `verified`: the versions before `text`, oldest first. They may be cut, to 64 KiB together.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    #[schema(required = false)]
    earlier_texts: Vec<String>,
    /// Who has written it.
    author: Profile,
    /// Who has reported it.
    reporter: Profile,
    /// When, in milliseconds since 1970.
    at: Millis,
    /// When the report and its text are deleted, in milliseconds since 1970: after 90 days, or after 7 if the room is ephemeral.
    expires_at: Millis,
    /// Why, in the reporter's words.
    reason: String,
    /// The kind of its room. Only in the server's list, for callers with the role `full`.
    #[serde(skip_serializing_if = "Option::is_none")]
    room_kind: Option<RoomKind>,
    /// For those callers, the name of a room of the kind `room`.
    #[serde(skip_serializing_if = "Option::is_none")]
    room_name: Option<String>,
}

/// `direct`: a direct room. `group`: a group conversation. `room`: any other.
#[derive(Clone, Copy, PartialEq, Eq, Serialize, ToSchema)]
#[serde(rename_all = "snake_case")]
enum RoomKind {
    Room,
    Direct,
    Group,
}

impl RoomKind {
    fn of(room: &RoomRecord) -> Self {
        match (room.visibility == Visibility::Direct, is_group(room.room)) {
            (true, _) => Self::Direct,
            (false, true) => Self::Group,
            (false, false) => Self::Room,
        }
    }
}

/// Report a message to the administrators of its room and of the server. They see what it says, who has written it, and who
/// reports it. Reports of direct rooms and group conversations go to the administrators of the server only. A report is kept
/// for 90 days, one from an ephemeral room for 7. Each list takes 50 open reports of yours: if none takes this one, the answer is
/// `too_many`.
#[utoipa::path(post, path = "/v1/rooms/{room}/entries/{seq}/report", tag = "reports", operation_id = "report_message",
    params(("room" = String, Path), ("seq" = u64, Path)), request_body = Option<ReportRequest>,
    responses((status = 204)))]
async fn report(
    State(rest): State<Rest>,
    caller: SignedIn,
    Checked(access): Checked<RoomAccess>,
    Item(seq): Item<Seq>,
    MaybeJson(request): MaybeJson<ReportRequest>,
) -> Result<StatusCode, Problem> {
    let keys = request.keys.into_iter().flatten().map(|ReportKey { seq, key }| (seq, key)).collect();
    rest.reports.report(caller, access, seq, request.reason.as_deref(), keys).await?;
    Ok(StatusCode::NO_CONTENT)
}

/// List the reported messages of a room, without your own and those from before what you may read.
#[utoipa::path(get, path = "/v1/rooms/{room}/reports", tag = "reports", operation_id = "list_room_reports",
    params(("room" = String, Path), ReportsQuery), responses((status = 200, body = Items<ReportView>)))]
async fn of_room(
    State(rest): State<Rest>,
    caller: SignedIn,
    Checked(access): Checked<RoomAccess>,
    Query(query): Query<ReportsQuery>,
) -> Result<Answer<Items<ReportView>>, Problem> {
    Ok(view(rest.reports.of_room(caller.user, access, query.cursor, query.limit).await?, false))
}

/// Close all reports of a message for the administrators of its room. Reports of your own message stay open.
#[utoipa::path(delete, path = "/v1/rooms/{room}/reports/{seq}", tag = "reports", operation_id = "close_room_reports",
    params(("room" = String, Path), ("seq" = u64, Path)), responses((status = 204)))]
async fn close_in_room(
    State(rest): State<Rest>,
    caller: SignedIn,
    Checked(room): Checked<RoomId>,
    Item(seq): Item<Seq>,
) -> Result<StatusCode, Problem> {
    rest.reports.close_in_room(caller, room, seq).await?;
    Ok(StatusCode::NO_CONTENT)
}

/// List the reported messages of all rooms. Your own are listed only if you are the only administrator.
#[utoipa::path(get, path = "/v1/reports", tag = "reports", operation_id = "list_server_reports",
    params(ReportsQuery), responses((status = 200, body = Items<ReportView>)))]
async fn of_server(
    State(rest): State<Rest>,
    caller: SignedIn,
    Query(query): Query<ReportsQuery>,
) -> Result<Answer<Items<ReportView>>, Problem> {
    let shows_rooms = rest.server_rights.admin_role(caller.into()).await? == Some(AdminRole::Full);
    Ok(view(rest.reports.of_server(caller.user, query.cursor, query.limit).await?, shows_rooms))
}

/// Close all reports of a message for the administrators of the server.
#[utoipa::path(delete, path = "/v1/reports/{room}/{seq}", tag = "reports", operation_id = "close_server_reports",
    params(("room" = String, Path), ("seq" = u64, Path)), responses((status = 204)))]
async fn close_on_server(
    State(rest): State<Rest>,
    caller: SignedIn,
    Path((room, seq)): Path<(RoomId, Seq)>,
) -> Result<StatusCode, Problem> {
    rest.reports.dismiss_reports(caller.into(), room, seq).await?;
    Ok(StatusCode::NO_CONTENT)
}

/// Delete a reported message, also in a direct room, and close all its reports.
#[utoipa::path(post, path = "/v1/admin/reports/{room}/{seq}/delete-message", tag = "administration",
    operation_id = "delete_reported_message", params(("room" = String, Path), ("seq" = u64, Path)), responses((status = 204)))]
async fn delete_message(
    State(rest): State<Rest>,
    caller: SignedIn,
    Path((room, seq)): Path<(RoomId, Seq)>,
) -> Result<StatusCode, Problem> {
    rest.reports.delete_reported_message(caller.into(), room, seq).await?;
    Ok(StatusCode::NO_CONTENT)
}

fn view(Listing { items, next }: Listing<OpenReport>, shows_rooms: bool) -> Answer<Items<ReportView>> {
    let view =
        |OpenReport { report, expires_at, room: place, author, reporter, earlier_texts, is_verified }| {
            let place = place.filter(|_| shows_rooms);
            let room_kind = place.as_ref().map(RoomKind::of);
            let room_name = place.filter(|_| room_kind == Some(RoomKind::Room)).map(|place| place.name);
            let Report { room, seq, at, reason, text, .. } = report;
            let (author, reporter) = (author.into(), reporter.into());
            ReportView {
                room,
                seq,
                verified: is_verified,
                text,
                earlier_texts,
                author,
                reporter,
                at,
                expires_at,
                reason,
                room_kind,
                room_name,
            }
        };
    Answer(Items { items: items.into_iter().map(view).collect(), next })
}

//! Reports of messages, for the administrators of their room and of the server.

use std::collections::{BTreeSet, HashMap};

use actors::rooms::is_group;
use axum::{Json as Answer, extract::State};
use encryption::api::MessageKey;
use http::StatusCode;
use operations::{
    AdminRole, SignedIn, audit::Action, reports::MAX_VERSIONS, room_access::RoomAccess, validate::Validator,
};
use protocol::{
    ErrorCode, Millis, RoomId, Seq, UserId,
    encryption::is_sealed,
    entry::{Durability, Visibility},
};
use serde::{Deserialize, Serialize};
use store::{
    Listing, StoreError,
    rules::reading::{readable::Readable, reader::ReadAs},
    traits::{
        members::RoomRecord,
        paging::{Listed, visible_page},
        people::{Report, SERVER_REPORTS, first_report_to, report_lifetime},
    },
};
use utoipa::{IntoParams, ToSchema};

use super::report_text::{text_of, text_of_versions, versions_in};
use crate::{
    context::{Rest, RestContext, Routes},
    extract::{MaybeJson, Path, Query},
    guard::{Checked, Item},
    problem::Problem,
    routes::{Access, Permission, route},
    views::{Items, Profile},
};

/// The maximum number of reports in a page.
const LISTED: usize = 200;
/// The maximum number of reports by one user in one list. Further ones don't go there until some are closed.
const PER_REPORTER: usize = 50;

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

/// A report that the store may not have deleted yet.
struct Expiring {
    report: Report,
    expires_at: Millis,
    room: Option<RoomRecord>,
}

impl Listed for Expiring {
    fn cursor(&self) -> String {
        self.report.cursor()
    }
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

/// What has become of a report in one list.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Added {
    New,
    Replaced,
    TooMany,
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
    let room = access.id();
    let reason = Validator::check(|rules| rules.reason(request.reason.as_deref().unwrap_or_default()))?;
    let place = access.room;
    let message = rest.undeleted_message(caller.user, room, seq).await?.entry;
    let at = rest.clock.now();
    let evidence = match &request.keys.unwrap_or_default()[..] {
        [] => None,
        keys if keys.len() > MAX_VERSIONS => {
            return Err(Problem::field("keys", format!("must have at most {MAX_VERSIONS} items")));
        }
        keys => {
            let keys = keys.iter().map(|ReportKey { seq, key }| (*seq, *key)).collect();
            Some(rest.reports.verify_report(caller.user, (room, seq), keys).await?)
        }
    };
    let text = match &evidence {
        Some(evidence) => text_of_versions(&evidence.versions),
        None if message.body.as_ref().is_some_and(is_sealed) => String::new(),
        None => text_of(&message),
    };
    let told = Report { room, seq, reporter: caller.user, author: message.from, at, reason, text };
    let has_administrators = RoomKind::of(&place) == RoomKind::Room;
    let (to_server, is_taken_by_room) = {
        let _one = rest.reporting.lock().await;
        let to_server = rest.add_report(SERVER_REPORTS, &told).await?;
        (to_server, has_administrators && rest.add_report(room, &told).await? != Added::TooMany)
    };
    if to_server == Added::TooMany && !is_taken_by_room {
        return Err(Problem::new(ErrorCode::TooMany, format!("you have {PER_REPORTER} open reports")));
    }
    match evidence {
        _ if to_server == Added::TooMany => {}
        Some(evidence) => rest.reports.keep_evidence((room, seq), &evidence).await?,
        None => rest.reports.keep_plain_files(&told, message).await?,
    }
    rest.audit
        .record(caller.action(Action::MessageReported, told.author).with_detail(format!("{seq} in {room}")))
        .await;
    if to_server == Added::New {
        rest.reports.announce_report(told.author).await;
    }
    rest.backend_events.tell_backend_of_report(&told).await?;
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
    let room = access.id();
    if access.room.durability == Durability::Durable {
        let readable = Readable::if_any(&*rest.store, caller.user, ReadAs::Member, room).await?;
        return rest
            .reports(room, query, false, |report| {
                report.author != caller.user && readable.is_some_and(|of| of.contains(report.seq))
            })
            .await;
    }
    // The messages of an ephemeral room are not in its log, so only times can be compared.
    let openings = rest.store.openings(room).await?;
    let first = store::rules::reading::openings::first_for_member(
        access.room.history,
        &openings,
        access.member.joined_seq,
    );
    let rows = rest.store.rows_after(room, first.saturating_sub(1), first, 1).await?;
    let since = rows.first().map_or(0, |row| row.at);
    rest.reports(room, query, false, |report| report.author != caller.user && report.at >= since).await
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
    let report = first_report_to(&*rest.store, room, room, seq).await?;
    if let Some(author) = report.map(|report| report.author).filter(|author| *author != caller.user) {
        rest.store.delete_reports(room, room, seq).await?;
        rest.audit
            .record(caller.action(Action::ReportClosed, author).with_detail(format!("{seq} in {room}")))
            .await;
    }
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
    let sees_own = rest.reports.sees_own_reports(caller.user).await?;
    rest.reports(SERVER_REPORTS, query, shows_rooms, |report| sees_own || report.author != caller.user).await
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

impl RestContext {
    /// Adds a report to a list, unless its reporter has too many there.
    async fn add_report(&self, to: RoomId, report: &Report) -> Result<Added, StoreError> {
        let open = self.store.reported_by(to, report.reporter).await?;
        let is_repeat = open.contains(&(report.room, report.seq));
        if !is_repeat && open.len() >= PER_REPORTER {
            return Ok(Added::TooMany);
        }
        self.store.put_report(to, report).await?;
        Ok(if is_repeat { Added::Replaced } else { Added::New })
    }

    async fn expiring_reports(
        &self,
        to: RoomId,
        cursor: Option<String>,
        limit: usize,
    ) -> Result<Listing<Expiring>, StoreError> {
        let Listing { items, next } = self.store.reports(to, cursor.as_deref(), limit).await?;
        let mut rooms: Vec<RoomId> = items.iter().map(|report| report.room).collect();
        rooms.dedup();
        let rooms = self.store.rooms(&rooms).await?.into_iter();
        let rooms: HashMap<RoomId, RoomRecord> = rooms.map(|room| (room.room, room)).collect();
        let expiring = |report: Report| {
            let room = rooms.get(&report.room).cloned();
            let lifetime = report_lifetime(room.as_ref().map_or(Durability::Durable, |room| room.durability));
            Expiring { expires_at: report.at + lifetime, report, room }
        };
        Ok(Listing { items: items.into_iter().map(expiring).collect(), next })
    }

    async fn reports(
        &self,
        to: RoomId,
        query: ReportsQuery,
        shows_rooms: bool,
        may_read: impl Fn(&Report) -> bool,
    ) -> Result<Answer<Items<ReportView>>, Problem> {
        let (now, limit) = (self.clock.now(), query.limit.unwrap_or(LISTED).clamp(1, LISTED));
        let read = |cursor, limit| self.expiring_reports(to, cursor, limit);
        let is_visible = |one: &Expiring| one.expires_at > now && may_read(&one.report);
        let Listing { items: reports, next } = visible_page(query.cursor, limit, read, is_visible).await?;
        let people: BTreeSet<UserId> =
            reports.iter().flat_map(|one| [one.report.author, one.report.reporter]).collect();
        let people: Vec<UserId> = people.into_iter().collect();
        let users = self.store.users(&people).await?;
        let users: HashMap<UserId, Profile> =
            users.into_iter().map(|user| (user.user, user.into())).collect();
        let view = |Expiring { report: told, expires_at, room: place }| {
            let is_encrypted = place.as_ref().is_some_and(|place| place.encryption.is_some());
            let place = place.filter(|_| shows_rooms);
            let room_kind = place.as_ref().map(RoomKind::of);
            let room_name = place.filter(|_| room_kind == Some(RoomKind::Room)).map(|place| place.name);
            let (author, reporter) = (users.get(&told.author)?.clone(), users.get(&told.reporter)?.clone());
            let Report { room, seq, at, reason, text, .. } = told;
            let mut earlier_texts = versions_in(&text).unwrap_or_default();
            let newest = earlier_texts.pop();
            Some(ReportView {
                room,
                seq,
                verified: is_encrypted && newest.is_some(),
                text: newest.unwrap_or(text),
                earlier_texts,
                author,
                reporter,
                at,
                expires_at,
                reason,
                room_kind,
                room_name,
            })
        };
        Ok(Answer(Items { items: reports.into_iter().filter_map(view).collect(), next }))
    }
}

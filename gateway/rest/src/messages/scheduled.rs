//! Your messages and reminders for later.

use axum::{Json as Answer, extract::State};
use http::StatusCode;
use operations::{
    SignedIn,
    scheduled::{Content, Plan, PlanChange, Scheduled, ScheduledState},
    validate::Validator,
};
use protocol::{Body, ErrorCode, Millis, RoomId, Seq, input};
use serde::{Deserialize, Serialize};
use store::rules::{
    calendar::{Every, Series, Zone},
    programs::integrations::RecordId,
};
use utoipa::ToSchema;

use crate::{
    context::{Rest, Routes},
    extract::{self, Json, Path},
    problem::Problem,
    routes::{Access, Permission, route},
    views::All,
};

pub(super) fn routes() -> Routes {
    // Not for the users of backends: the text would be stored before their hook has seen it.
    let access = Access::of(Permission::SignedIn).for_guests();
    Routes::default()
        .add(route!(list), access)
        .add(route!(create), access)
        .add(route!(update), access)
        .add(route!(cancel), access)
}

/// `message`: it is sent to the room in your name. `reminder`: you get a notice from the server.
#[derive(Serialize, Deserialize, ToSchema)]
#[serde(rename_all = "snake_case")]
enum ScheduledType {
    Message,
    Reminder,
}

/// How a reminder repeats. The reminder's `at` sets the local time of day, and the day of the week or month.
#[derive(Serialize, Deserialize, ToSchema)]
struct ReminderRepeat {
    /// `day`, `weekday` (Monday to Friday), `week` or `month`. In a month that is too short, the reminder comes on the last day.
    #[schema(value_type = String, example = "week")]
    every: Every,
    /// The IANA name of your time zone.
    #[schema(example = "Europe/Berlin")]
    time_zone: String,
}

impl ReminderRepeat {
    fn checked(self) -> Result<(Every, Zone), Problem> {
        Ok((self.every, Validator::time_zone(&self.time_zone)?))
    }
}

/// A message or reminder for later.
#[derive(Deserialize, ToSchema)]
struct ScheduleRequest {
    /// What it is.
    r#type: ScheduledType,
    /// The room's id.
    #[schema(value_type = String)]
    room: RoomId,
    /// When it is due, in milliseconds since 1970: within 366 days.
    at: Millis,
    /// The message that it answers, or reminds of.
    target: Option<Seq>,
    /// The body of a message, without files. Not in encrypted and ephemeral rooms.
    #[schema(value_type = Option<Object>)]
    body: Option<Body>,
    /// The note of a reminder: at most 256 characters. Not in encrypted rooms.
    note: Option<String>,
    /// Makes a reminder repeat.
    #[serde(default, deserialize_with = "extract::unless_empty")]
    repeat: Option<ReminderRepeat>,
}

/// Changes to an item. A field that is left out keeps its value.
#[derive(Deserialize, ToSchema)]
struct ScheduledUpdate {
    /// A new time, also for an item that has failed or is due. One in the past means now. It also moves the later times of a
    /// reminder that repeats.
    at: Option<Millis>,
    /// The body of a message.
    #[schema(value_type = Option<Object>)]
    body: Option<Body>,
    /// The note of a reminder. An empty string removes it.
    #[serde(default, deserialize_with = "input::any_text")]
    note: Option<String>,
    /// Makes a reminder repeat, or changes how it does.
    #[serde(default, deserialize_with = "extract::unless_empty")]
    repeat: Option<ReminderRepeat>,
    /// `true`: the reminder comes only once more.
    stop_repeating: Option<bool>,
}

/// A message or reminder for later.
#[derive(Serialize, ToSchema)]
pub(crate) struct ScheduledItem {
    /// The id that you have chosen.
    #[schema(value_type = String)]
    id: RecordId,
    /// What it is.
    r#type: ScheduledType,
    /// The room's id.
    #[schema(value_type = String)]
    room: RoomId,
    /// When it is due, in milliseconds since 1970.
    at: Millis,
    /// `waiting` or `sending`; then `failed` for a message that was refused, and `due` for a reminder. A message that was sent is no longer listed.
    state: &'static str,
    /// The message that it answers, or reminds of.
    #[serde(skip_serializing_if = "Option::is_none")]
    target: Option<Seq>,
    /// The body of a message.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schema(value_type = Option<Object>)]
    body: Option<Body>,
    /// The note of a reminder.
    #[serde(skip_serializing_if = "Option::is_none")]
    note: Option<String>,
    /// How a reminder repeats. Such a reminder is never `due`: after its notice, it waits for its next time.
    #[serde(skip_serializing_if = "Option::is_none")]
    repeat: Option<ReminderRepeat>,
    /// With `failed`: why.
    #[serde(skip_serializing_if = "Option::is_none")]
    error: Option<ScheduledError>,
    /// With `due`: the notice of the reminder. It is done in your inbox when you delete the reminder or give it a new time.
    #[serde(skip_serializing_if = "Option::is_none")]
    notice: Option<ScheduledNotice>,
}

/// The message that has reminded you.
#[derive(Serialize, ToSchema)]
struct ScheduledNotice {
    /// The id of its room.
    #[schema(value_type = String)]
    room: RoomId,
    /// Its sequence number.
    seq: Seq,
}

/// Why a scheduled message was refused.
#[derive(Serialize, ToSchema)]
struct ScheduledError {
    /// The error code.
    #[schema(value_type = String)]
    code: ErrorCode,
    /// The reason for people. The text may change.
    message: String,
}

impl From<Scheduled> for ScheduledItem {
    fn from(
        Scheduled { id, plan: Plan { room, target, at, content, series }, state, notice, .. }: Scheduled,
    ) -> Self {
        let (r#type, body, note) = match content {
            Content::Message(body) => (ScheduledType::Message, Some(body), None),
            Content::Reminder(note) => (ScheduledType::Reminder, None, (!note.is_empty()).then_some(note)),
        };
        let (state, error) = match state {
            ScheduledState::Waiting => ("waiting", None),
            ScheduledState::Sending => ("sending", None),
            ScheduledState::Failed(code, message) => ("failed", Some(ScheduledError { code, message })),
            ScheduledState::Due => ("due", None),
        };
        let notice = notice.map(|(room, seq)| ScheduledNotice { room, seq });
        let repeat =
            series.map(|series| ReminderRepeat { every: series.every, time_zone: series.zone.into() });
        Self { id, r#type, room, at, state, target, body, note, repeat, error, notice }
    }
}

/// List your scheduled messages and reminders, by their time. Each change sends `changed` with `preferences` to your connections.
#[utoipa::path(get, path = "/v1/me/scheduled", tag = "entries", operation_id = "list_scheduled",
    responses((status = 200, body = All<ScheduledItem>)))]
async fn list(State(rest): State<Rest>, caller: SignedIn) -> Result<Answer<All<ScheduledItem>>, Problem> {
    Ok(Answer(All {
        items: rest.scheduled.items(caller.user).await?.into_iter().map(ScheduledItem::from).collect(),
    }))
}

/// Schedule a message or a reminder. Choose 32 random hexadecimal digits as its id, so that you can repeat the request. You can have 200
/// items. The room checks your rights when the message is sent.
#[utoipa::path(put, path = "/v1/me/scheduled/{item}", tag = "entries", operation_id = "create_scheduled",
    params(("item" = String, Path)), request_body = ScheduleRequest, responses((status = 200, body = ScheduledItem)))]
async fn create(
    State(rest): State<Rest>,
    caller: SignedIn,
    Path(id): Path<RecordId>,
    Json(ScheduleRequest { r#type, room, at, target, body, note, repeat }): Json<ScheduleRequest>,
) -> Result<Answer<ScheduledItem>, Problem> {
    let content = match (r#type, unless_empty(body), note) {
        (ScheduledType::Message, Some(body), None) => Content::Message(body),
        (ScheduledType::Reminder, None, note) => Content::Reminder(note.unwrap_or_default()),
        _ => return Err(wrong_content()),
    };
    let repeat = repeat.map(ReminderRepeat::checked).transpose()?;
    let series = repeat.map(|(every, zone)| Series { every, zone, first: at });
    if caller.rights.is_restricted() {
        rest.people.require_own_room(caller.user, room, false).await?;
    }
    Ok(Answer(rest.scheduled.schedule(caller, id, Plan { room, target, at, content, series }).await?.into()))
}

/// Change an item. The answer is `conflict` while it is being sent, and `not_found` afterwards.
#[utoipa::path(patch, path = "/v1/me/scheduled/{item}", tag = "entries", operation_id = "update_scheduled",
    params(("item" = String, Path)), request_body = ScheduledUpdate, responses((status = 200, body = ScheduledItem)))]
async fn update(
    State(rest): State<Rest>,
    caller: SignedIn,
    Path(id): Path<RecordId>,
    Json(ScheduledUpdate { at, body, note, repeat, stop_repeating }): Json<ScheduledUpdate>,
) -> Result<Answer<ScheduledItem>, Problem> {
    let body = unless_empty(body);
    if body.is_some() && note.is_some() {
        return Err(wrong_content());
    }
    let content = body.map(Content::Message).or(note.map(Content::Reminder));
    let repeat = match (repeat, stop_repeating == Some(true)) {
        (Some(_), true) => return Err(Problem::field("repeat", "excludes `stop_repeating`")),
        (Some(repeat), false) => Some(Some(repeat.checked()?)),
        (None, stops) => stops.then_some(None),
    };
    Ok(Answer(rest.scheduled.change_scheduled(caller, id, PlanChange { at, content, repeat }).await?.into()))
}

/// Delete an item, which is then certainly not sent. The answer is `conflict` while it is being sent, and `not_found` afterwards.
#[utoipa::path(delete, path = "/v1/me/scheduled/{item}", tag = "entries", operation_id = "delete_scheduled",
    params(("item" = String, Path)), responses((status = 204)))]
async fn cancel(
    State(rest): State<Rest>,
    caller: SignedIn,
    Path(id): Path<RecordId>,
) -> Result<StatusCode, Problem> {
    rest.scheduled.cancel_scheduled(caller, id).await?;
    Ok(StatusCode::NO_CONTENT)
}

fn unless_empty(body: Option<Body>) -> Option<Body> {
    body.filter(|body| *body != Body::empty())
}

fn wrong_content() -> Problem {
    Problem::new(ErrorCode::Invalid, "a message has a `body`, and a reminder has a `note`")
}

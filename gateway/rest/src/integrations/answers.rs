//! What a program needs to answer each message exactly once without a database: a position, and answers that the room stores once.

use axum::{Json as Answer, extract::State};
use operations::room_access::RoomAccess;
use protocol::{Body, Kind, Millis, RoomId, Seq, entry::BodyError};
use serde::{Deserialize, Serialize};
use store::{rules::programs::bots::Scope, traits::members::MemberRecord};
use utoipa::ToSchema;

use crate::{
    context::{Rest, Routes},
    extract::Json,
    guard::{Checked, Item},
    messages::entries::sendable_body,
    problem::Problem,
    routes::{Access, Permission, route},
    schema,
};

pub(super) fn routes() -> Routes {
    Routes::default()
        .add(route!(position), Access::of(Permission::Member).for_bots(&[Scope::Read]))
        .add(route!(advance), Access::of(Permission::Member).for_bots(&[Scope::Read]))
        .add(route!(answer), Access::of(Permission::Send).for_bots(&[Scope::Write]))
}

/// How far you have handled a room.
#[derive(Serialize, Deserialize, ToSchema)]
struct RoomPosition {
    /// The sequence number of the last entry that you have handled.
    after: Seq,
    /// `at` of that entry. If a restore has lost the entry, a PUT with it leaves the position unchanged. The response to a GET has it
    /// unless the entry is gone.
    #[serde(skip_serializing_if = "Option::is_none")]
    check: Option<Millis>,
    /// In the response to a GET, once a backup was restored: entries from this time on may have the sequence numbers of lost ones. Add
    /// their `at` to idempotency keys that you derive from them.
    #[serde(default, skip_deserializing, skip_serializing_if = "Option::is_none")]
    #[schema(read_only)]
    dated_keys_from: Option<Millis>,
}

/// Your answer to an entry.
#[derive(Deserialize, ToSchema)]
struct AnswerRequest {
    /// `reply`, `message` or `reaction`. Default: `reply`.
    #[schema(value_type = Option<String>)]
    kind: Option<Kind>,
    /// The content: a JSON object of at most 16 KiB. A reply with `"thread": true` goes to the thread that the entry is in.
    #[serde(deserialize_with = "Body::deserialize_checked")]
    #[schema(value_type = schema::EntryRequestBody)]
    body: Result<Body, BodyError>,
    /// `at` of the entry. If a restore has given its sequence number to another entry, the answer is refused as `not_found`.
    check: Option<Millis>,
}

/// The entry has an answer of yours: this one, or an earlier one.
#[derive(Serialize, ToSchema)]
struct StoredAnswer {
    /// The sequence number of the answer. May be absent if it was stored before.
    #[serde(skip_serializing_if = "Option::is_none")]
    seq: Option<Seq>,
}

/// Get the last entry of a durable room that you have handled. At first it is the one with which you joined.
#[utoipa::path(get, path = "/v1/rooms/{room}/position", tag = "bots", operation_id = "get_position",
    params(("room" = String, Path)), responses((status = 200, body = RoomPosition)))]
async fn position(
    State(rest): State<Rest>,
    Checked(room): Checked<RoomId>,
    Checked(member): Checked<MemberRecord>,
) -> Result<Answer<RoomPosition>, Problem> {
    let (after, check, dated_keys_from) = rest.bots.position(room, &member).await?;
    Ok(Answer(RoomPosition { after, check, dated_keys_from }))
}

/// Move your position forward, at most to the newest entry. It never moves back.
#[utoipa::path(put, path = "/v1/rooms/{room}/position", tag = "bots", operation_id = "set_position",
    params(("room" = String, Path)), request_body = RoomPosition, responses((status = 200, body = RoomPosition)))]
async fn advance(
    State(rest): State<Rest>,
    Checked(room): Checked<RoomId>,
    Checked(member): Checked<MemberRecord>,
    Json(RoomPosition { after, check, .. }): Json<RoomPosition>,
) -> Result<Answer<RoomPosition>, Problem> {
    let after = rest.bots.advance(room, &member, after, check).await?;
    Ok(Answer(RoomPosition { after, check: None, dated_keys_from: None }))
}

/// Answer an entry of a durable room, once. If you have answered it before, with any content and from any process, this succeeds
/// and stores nothing. So does an answer to an imported entry. Repeat it after `unknown` and after transient errors.
#[utoipa::path(put, path = "/v1/rooms/{room}/entries/{seq}/answer", tag = "bots", operation_id = "answer_entry",
    params(("room" = String, Path), ("seq" = u64, Path)), request_body = AnswerRequest,
    responses((status = 200, body = StoredAnswer)))]
async fn answer(
    State(rest): State<Rest>,
    Checked(access): Checked<RoomAccess>,
    Item(seq): Item<Seq>,
    Json(request): Json<AnswerRequest>,
) -> Result<Answer<StoredAnswer>, Problem> {
    let kind = request.kind.unwrap_or(Kind::Reply);
    if !matches!(kind, Kind::Reply | Kind::Message | Kind::Reaction) {
        return Err(Problem::field("kind", "must be reply, message or reaction"));
    }
    let body = sendable_body(&kind, request.body)?;
    let seq = rest.bots.answer(access, seq, request.check, kind, body).await?;
    Ok(Answer(StoredAnswer { seq }))
}

//! What a program needs to answer each message exactly once without a database: a position, and answers that the room stores once.
//!
//! The answer to an entry is the first send of a writer that is derived from that entry. So the room recognises every later one as
//! a repeat, whatever its content, and the position only saves work.

use actors::rooms::{CheckedPosition, NewEntry};
use axum::{Json as Answer, extract::State};
use operations::{SignedIn, room_access::RoomAccess};
use protocol::{
    Body, Entry, ErrorCode, Kind, Millis, RoomId, Seq, UserId, WriterId,
    entry::{BodyError, Durability},
    limits::MAX_COUNTER,
    threads::ThreadReply,
};
use serde::{Deserialize, Serialize};
use store::{
    rules::{
        programs::bots::{Position, Scope},
        recovery::restores::dated_keys_from,
    },
    traits::members::{MemberRecord, RoomRecord},
};
use telemetry::TraceContext;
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
    caller: SignedIn,
    Checked(room): Checked<RoomId>,
    Checked(member): Checked<MemberRecord>,
) -> Result<Answer<RoomPosition>, Problem> {
    require_durable(rest.store.room(room).await?.as_ref())?;
    let stored = rest.records::<Position>().get((caller.user.as_u128(), room.as_u128())).await?;
    let after = stored.map_or(0, |stored| stored.after).max(member.joined_seq);
    let check = rest.store.rows_at(room, &[after].into()).await?.first().map(|row| row.at);
    Ok(Answer(RoomPosition { after, check, dated_keys_from: dated_keys_from(&*rest.store).await? }))
}

/// Move your position forward, at most to the newest entry. It never moves back.
#[utoipa::path(put, path = "/v1/rooms/{room}/position", tag = "bots", operation_id = "set_position",
    params(("room" = String, Path)), request_body = RoomPosition, responses((status = 200, body = RoomPosition)))]
async fn advance(
    State(rest): State<Rest>,
    caller: SignedIn,
    Checked(room): Checked<RoomId>,
    Checked(member): Checked<MemberRecord>,
    Json(RoomPosition { after, check, .. }): Json<RoomPosition>,
) -> Result<Answer<RoomPosition>, Problem> {
    require_durable(rest.store.room(room).await?.as_ref())?;
    let checked = check.map(|check| CheckedPosition { after: after.min(MAX_COUNTER), check });
    let page = rest.rooms.page(caller.user, room, checked.map(CheckedPosition::page), 1).await?;
    let is_lost = checked.is_some_and(|checked| checked.is_lost_in(&page) == Some(true));
    let stored = at_least(&rest, room, caller.user, if is_lost { 0 } else { after.min(page.head) }).await?;
    Ok(Answer(RoomPosition {
        after: stored.after.max(member.joined_seq),
        check: None,
        dated_keys_from: None,
    }))
}

/// Answer an entry of a durable room, once. If you have answered it before, with any content and from any process, this succeeds
/// and stores nothing. So does an answer to an imported entry. Repeat it after `unknown` and after transient errors.
#[utoipa::path(put, path = "/v1/rooms/{room}/entries/{seq}/answer", tag = "bots", operation_id = "answer_entry",
    params(("room" = String, Path), ("seq" = u64, Path)), request_body = AnswerRequest,
    responses((status = 200, body = StoredAnswer)))]
async fn answer(
    State(rest): State<Rest>,
    caller: SignedIn,
    Checked(access): Checked<RoomAccess>,
    Item(seq): Item<Seq>,
    Json(request): Json<AnswerRequest>,
) -> Result<Answer<StoredAnswer>, Problem> {
    let room = access.id();
    let (user, kind) = (caller.user, request.kind.unwrap_or(Kind::Reply));
    if !matches!(kind, Kind::Reply | Kind::Message | Kind::Reaction) {
        return Err(Problem::field("kind", "must be reply, message or reaction"));
    }
    let body = sendable_body(&kind, request.body)?;
    require_durable(Some(&access.room))?;
    // A bot may mistake an imported message for a new one.
    let question = rest.store.rows_at(room, &[seq.clamp(1, MAX_COUNTER)].into()).await?;
    if question.iter().any(store::traits::log::Row::is_imported) {
        return Ok(Answer(StoredAnswer { seq: None }));
    }
    if request.check.zip(question.first()).is_some_and(|(check, row)| row.at != check) {
        return Err(Problem::new(ErrorCode::NotFound, "that entry was lost when a backup was restored"));
    }
    let writer = at_least(&rest, room, user, 0).await?.writer_of_answer(seq);
    let target = match ThreadReply::of(&kind, Some(seq), &body) {
        Some(_) => Some(root_of(&rest, room, user, seq).await?),
        None => kind.needs_target().then_some(seq),
    };
    let entry = NewEntry { user, writer, n: 1, kind, target, body, trace: TraceContext::current() };
    match rest.rooms.post(room, entry).await {
        Ok((seq, _)) => Ok(Answer(StoredAnswer { seq: Some(seq) })),
        // A room says either only when the earlier send is durable.
        Err(earlier) if matches!(earlier.code, ErrorCode::Conflict | ErrorCode::Stored) => {
            Ok(Answer(StoredAnswer { seq: earlier.seq }))
        }
        Err(refusal) => Err(refusal.into()),
    }
}

/// The first message of the thread that a message is in, or would begin.
pub(super) async fn root_of(rest: &Rest, room: RoomId, user: UserId, seq: Seq) -> Result<Seq, Problem> {
    let Entry { kind, target, body, .. } = rest.undeleted_message(user, room, seq).await?.entry;
    Ok(body.and_then(|body| ThreadReply::of(&kind, target, &body)).map_or(seq, |reply| reply.root))
}

fn require_durable(room: Option<&RoomRecord>) -> Result<(), Problem> {
    match room.filter(|room| !room.deleted).map(|room| room.durability) {
        Some(Durability::Durable) => Ok(()),
        Some(Durability::Ephemeral) => {
            Err(Problem::new(ErrorCode::Invalid, "an ephemeral room remembers neither positions nor answers"))
        }
        None => Err(Problem::new(ErrorCode::NotFound, "no such room")),
    }
}

/// The user's position, which is created or moved to `after` if it is not there yet.
pub(super) async fn at_least(
    rest: &Rest,
    room: RoomId,
    user: UserId,
    after: Seq,
) -> Result<Position, Problem> {
    let mut position = Position { user, room, after, seed: WriterId::from_u128(rest.random.bits()) };
    let advance = |stored: Option<Position>| {
        let Some(stored) = stored else { return Some(position.clone()) };
        position = Position { after: stored.after.max(after), ..stored };
        (stored.after < after).then(|| position.clone())
    };
    rest.records().change((user.as_u128(), room.as_u128()), advance).await?;
    Ok(position)
}

//! The log of a room: reading pages, adding entries, and read marks.

use actors::rooms::{NewEntry, Seen};
use axum::{Json as Answer, extract::State};
use http::StatusCode;
use operations::{SignedIn, room_access::DeferredRoom};
use protocol::{
    Body, ErrorCode, Kind, Millis, Seq, WriterId, client::HistoryFrom, entry::BodyError, limits, server::Page,
};
use serde::{Deserialize, Serialize};
use store::{
    records::request_writers::{REQUEST_WRITERS, request_writer},
    rules::programs::bots::Scope,
};
use telemetry::TraceContext;
use utoipa::{IntoParams, ToSchema};

use crate::{
    context::{Rest, Routes},
    extract::{Json, Query},
    guard::Checked,
    problem::Problem,
    routes::{Access, Permission, route},
    schema,
};

pub(super) fn routes() -> Routes {
    Routes::default()
        .add(route!(page), Access::of(Permission::Read).deferred().for_bots(&[Scope::Read]).compressed())
        .add(route!(post), Access::of(Permission::Send).deferred().for_bots(&[Scope::Write]))
        .add(route!(read), Access::of(Permission::Member).deferred().for_bots(&[Scope::Read]))
}

/// Which page of the log. Without `before`, `after` and `around`: the newest entries.
#[derive(Deserialize, IntoParams)]
#[into_params(parameter_in = Query)]
struct EntriesQuery {
    /// The newest entries before this sequence number. Excludes `after` and `around`.
    before: Option<Seq>,
    /// The oldest entries after this sequence number. Excludes `before` and `around`.
    after: Option<Seq>,
    /// This entry with as many before it as after it. Excludes `before` and `after`.
    around: Option<Seq>,
    /// The maximum number of entries, 1 to 200. Default: 50.
    limit: Option<usize>,
}

/// A new entry.
#[derive(Deserialize, ToSchema)]
struct EntryRequest {
    /// `message`, `reply`, `edit`, `deletion` or `reaction`.
    #[schema(value_type = String, example = "message")]
    kind: Kind,
    /// The sequence number of the entry that this one answers, changes, deletes or reacts to. All kinds but `message`
    /// need it.
    target: Option<Seq>,
    /// The content: a JSON object of at most 16 KiB.
    #[serde(deserialize_with = "Body::deserialize_checked")]
    #[schema(value_type = schema::EntryRequestBody)]
    body: Result<Body, BodyError>,
    /// Makes a retry safe, together with `n`: a request with the same `writer` and `n` gets the same answer and adds no
    /// second entry. Choose a random id for each client. Without `writer` and `n`, every request adds an entry.
    #[schema(value_type = Option<String>)]
    writer: Option<WriterId>,
    /// Counts the entries of this `writer` in this room: 1, 2, 3, …
    n: Option<u64>,
    /// Makes a retry safe in place of `writer` and `n`: 32 random hexadecimal digits for each entry. The server then also finds whom the
    /// text mentions, unless the body has `mentions`, and an edit keeps the fields that it does not name.
    #[schema(value_type = Option<String>)]
    key: Option<WriterId>,
    /// The last entry that you had been shown. A message moves your read mark only if no other user's message follows that entry. By
    /// default, it moves the mark unless that would pass a mention of you.
    seen: Option<Seq>,
}

/// The place of a new entry in the log.
#[derive(Serialize, ToSchema)]
struct PostedEntry {
    /// Its sequence number in the room.
    seq: Seq,
    /// The server's time when it was added, in milliseconds since 1970.
    at: Millis,
}

/// A read mark.
#[derive(Deserialize, ToSchema)]
struct ReadMarkRequest {
    /// You have read all entries up to this sequence number.
    seq: Seq,
}

/// The position of a page, from the parameters of a request.
pub(super) fn position(
    before: Option<Seq>,
    after: Option<Seq>,
    around: Option<Seq>,
) -> Result<Option<HistoryFrom>, Problem> {
    Ok(match (before, after, around) {
        (None, None, None) => None,
        (Some(seq), None, None) => Some(HistoryFrom::Before(seq)),
        (None, Some(seq), None) => Some(HistoryFrom::After(seq)),
        (None, None, Some(seq)) => Some(HistoryFrom::Around(seq)),
        _ => return Err(Problem::new(ErrorCode::Invalid, "use only one of before, after and around")),
    })
}

/// Read a page of the log.
#[utoipa::path(get, path = "/v1/rooms/{room}/entries", tag = "entries", operation_id = "list_entries",
    params(("room" = String, Path), EntriesQuery), responses((status = 200, body = schema::Page)))]
async fn page(
    State(rest): State<Rest>,
    caller: SignedIn,
    Checked(room): Checked<DeferredRoom>,
    Query(query): Query<EntriesQuery>,
) -> Result<Answer<Page>, Problem> {
    let from = position(query.before, query.after, query.around)?;
    let limit = query.limit.unwrap_or(limits::PAGE_DEFAULT).clamp(1, limits::PAGE_ENTRIES);
    Ok(Answer(rest.messages.history_page(caller, room, from, limit).await?))
}

/// Add an entry to the room, such as a message.
#[utoipa::path(post, path = "/v1/rooms/{room}/entries", tag = "entries", operation_id = "send_entry",
    params(("room" = String, Path)), request_body = EntryRequest, responses((status = 201, body = PostedEntry)))]
async fn post(
    State(rest): State<Rest>,
    caller: SignedIn,
    Checked(room): Checked<DeferredRoom>,
    Json(request): Json<EntryRequest>,
) -> Result<(StatusCode, Answer<PostedEntry>), Problem> {
    if !request.kind.is_sendable() {
        return Err(Problem::new(ErrorCode::Unsupported, "clients can't send entries of this kind"));
    }
    if request.kind.needs_target() != request.target.is_some() {
        return Err(Problem::field("target", "required for every kind but message, which has none"));
    }
    let body = sendable_body(&request.kind, request.body)?;
    if request.key.is_some() && (request.writer.is_some() || request.n.is_some()) {
        return Err(Problem::field("key", "takes the place of writer and n"));
    }
    let (writer, n) = match (request.key.or(request.writer), request.key.map_or(request.n, |_| Some(1))) {
        (Some(writer), _) if REQUEST_WRITERS.contains(&writer) => {
            return Err(Problem::field("writer", "is reserved for the server: choose a random id"));
        }
        (Some(writer), Some(n)) if (1..=limits::MAX_COUNTER).contains(&n) => (writer, n),
        (None, None) => (request_writer(rest.random.bits()), 1),
        _ => return Err(Problem::field("n", "a number from 1 together with writer, or neither of them")),
    };
    let entry = NewEntry {
        user: caller.user,
        writer,
        n,
        kind: request.kind,
        target: request.target,
        body,
        trace: TraceContext::current(),
        seen: Seen::of(caller.user, request.seen, Seen::AllButMentions),
    };
    let (seq, at) = match request.key {
        Some(_) => rest.messages.post_keyed_entry(room, entry).await?,
        None => rest.messages.post_entry(room, entry).await?,
    };
    Ok((StatusCode::CREATED, Answer(PostedEntry { seq, at })))
}

/// The body of a request for an entry of this kind.
pub(crate) fn sendable_body(kind: &Kind, body: Result<Body, BodyError>) -> Result<Body, Problem> {
    let body = body.map_err(|error| match error {
        BodyError::TooLarge => Problem::new(ErrorCode::TooLarge, error.to_string()),
        _ => Problem::field("body", error.to_string()),
    })?;
    if *kind != Kind::Deletion && is_blank(&body) {
        return Err(Problem::field("body", "the text must not be empty"));
    }
    Ok(body)
}

/// Whether the body is an empty text and nothing else.
fn is_blank(body: &Body) -> bool {
    #[derive(Deserialize)]
    #[serde(deny_unknown_fields)]
    struct Text {
        text: String,
    }
    serde_json::from_str::<Text>(body.as_json()).is_ok_and(|body| body.text.trim().is_empty())
}

/// Move your read mark forward. It never moves back.
#[utoipa::path(put, path = "/v1/rooms/{room}/read", tag = "entries", operation_id = "set_read_mark",
    params(("room" = String, Path)), request_body = ReadMarkRequest, responses((status = 204)))]
async fn read(
    State(rest): State<Rest>,
    caller: SignedIn,
    Checked(room): Checked<DeferredRoom>,
    Json(ReadMarkRequest { seq }): Json<ReadMarkRequest>,
) -> Result<StatusCode, Problem> {
    if seq > limits::MAX_COUNTER {
        return Err(Problem::field("seq", "not a sequence number"));
    }
    rest.messages.mark_read(caller, room, seq).await?;
    Ok(StatusCode::NO_CONTENT)
}

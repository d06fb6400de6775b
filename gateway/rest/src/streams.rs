//! What the routes of backends and bots for streamed messages share: the response to a start, and batches of additions.

use std::{sync::Arc, time::Duration};

use actors::{
    session::Refusal,
    streamed::{Addition, WriteAccess},
};
use futures_util::future::join_all;
use operations::streamed::{NewStream, StreamState, changed_meanwhile};
use protocol::{
    Body, ErrorCode, LeaseId, RoomId, Seq, UserId, WriterId,
    streamed::{EndReason, MAX_ADDITIONS, STATUS_CHARS},
};
use serde::{Deserialize, Serialize};
use serde_json::json;
use store::rules::programs::backends::{DataObject, OwnData, is_system_user};
use tokio::time::timeout;
use tracing::Instrument;
use utoipa::ToSchema;

use super::{context::Rest, problem::Problem};

/// Additions that a server works on at once. Further ones are refused as `overloaded`.
pub(super) const RUNNING_ADDITIONS: usize = 8_192;
/// How long a batch waits for an addition, so that one unreachable room does not hold up the other messages.
const ADDITION_DEADLINE: Duration = Duration::from_millis(250);

/// A streamed message after a start.
#[derive(Default, Serialize, ToSchema)]
pub(super) struct StartedStream {
    /// `open` if you hold the message, `held` if another writer does, or `ended`.
    state: &'static str,
    /// Names the message in additions. Keep it secret.
    stream: String,
    /// With `open`: the UTF-8 bytes that the room has of your text.
    #[serde(skip_serializing_if = "Option::is_none")]
    length: Option<usize>,
    /// With `open`: the most bytes of the text as a JSON string, without the quotation marks.
    #[serde(skip_serializing_if = "Option::is_none")]
    capacity: Option<usize>,
    /// With `ended`: the sequence number of its entry.
    #[serde(skip_serializing_if = "Option::is_none")]
    seq: Option<Seq>,
    /// With `ended`: `finished`, `continued`, `stopped` or `interrupted`. Absent if it was not streamed, or is deleted.
    #[schema(value_type = Option<String>)]
    #[serde(skip_serializing_if = "Option::is_none")]
    end: Option<EndReason>,
    /// With `continued`: its text.
    #[serde(skip_serializing_if = "Option::is_none")]
    text: Option<String>,
}

/// Additions to streamed messages.
#[derive(Deserialize, ToSchema)]
pub(super) struct StreamAdditions {
    /// At most 256, and one for each message.
    additions: Vec<StreamAddition>,
}

/// More of a streamed message.
#[derive(Deserialize, ToSchema)]
struct StreamAddition {
    /// From the response to the start.
    stream: String,
    /// As in the start.
    #[schema(value_type = String)]
    lease: LeaseId,
    /// The number of UTF-8 bytes that precede `text`.
    offset: usize,
    /// Without it, the addition only keeps the lease.
    text: Option<String>,
    /// What you are doing, in at most 200 characters. Absent: no status.
    status: Option<String>,
    /// `finished`, `continued` or `interrupted`: ends the message after this text.
    #[schema(value_type = Option<String>)]
    end: Option<EndReason>,
    /// Only with `end`: your data, such as the sources of an answer. It replaces the `data` of the start.
    #[schema(value_type = Option<Object>)]
    data: Option<DataObject>,
    /// Only with `end`, and only for backends: the same for `trusted`.
    #[schema(value_type = Option<Object>)]
    trusted: Option<DataObject>,
}

/// What has become of additions.
#[derive(Serialize, ToSchema)]
pub(super) struct StreamResults {
    /// One for each addition, in their order.
    results: Vec<StreamResult>,
}

/// What has become of an addition.
#[derive(Default, Serialize, ToSchema)]
struct StreamResult {
    /// `open` if you hold the message, `held` if another writer does, `vacant` if that writer is silent, `ended` or `refused`.
    state: &'static str,
    /// With `open`: the offset at which to continue. If it is below that of the addition, the addition was ignored.
    #[serde(skip_serializing_if = "Option::is_none")]
    length: Option<usize>,
    /// With `ended`: the sequence number of its entry. Absent if the message was discarded.
    #[serde(skip_serializing_if = "Option::is_none")]
    seq: Option<Seq>,
    /// With `refused`: the error code.
    #[schema(value_type = Option<String>)]
    #[serde(skip_serializing_if = "Option::is_none")]
    code: Option<ErrorCode>,
    /// With `refused`: what went wrong, for people.
    #[serde(skip_serializing_if = "Option::is_none")]
    detail: Option<String>,
}

pub(super) async fn start(rest: &Rest, new: NewStream) -> Result<StartedStream, Problem> {
    let room = new.room;
    let named = StartedStream { stream: format!("{room}.{}", new.access.writer), ..StartedStream::default() };
    Ok(match rest.streamed.start_stream(new).await? {
        StreamState::Open { length, capacity } => {
            StartedStream { state: "open", length: Some(length), capacity: Some(capacity), ..named }
        }
        StreamState::Held | StreamState::Vacant => StartedStream { state: "held", ..named },
        StreamState::Ended(None) => return Err(changed_meanwhile().into()),
        StreamState::Ended(Some(seq)) => {
            let (end, text) = rest.streamed.ended_stream(room, seq).await?.unzip();
            let text = text.filter(|_| end == Some(EndReason::Continued));
            StartedStream { state: "ended", seq: Some(seq), end, text, ..named }
        }
    })
}

/// Applies the additions of an account at the same time. `require_room` refuses the rooms that its credential does not reach.
pub(super) async fn add(
    rest: &Rest,
    account: UserId,
    StreamAdditions { additions }: StreamAdditions,
    require_room: impl Fn(RoomId) -> Result<(), Refusal> + Sync,
) -> Result<StreamResults, Problem> {
    if additions.len() > MAX_ADDITIONS {
        return Err(Problem::new(
            ErrorCode::TooMany,
            format!("a request has at most {MAX_ADDITIONS} additions"),
        ));
    }
    let require_room = &require_room;
    let results = additions.into_iter().map(|addition| async move {
        let last_fields = addition.last_fields(account)?;
        let (room, access, addition) = addition.checked(account)?;
        require_room(room)?;
        add_one(rest, room, access, addition, last_fields).await
    });
    Ok(StreamResults { results: join_all(results).await.into_iter().map(StreamResult::from).collect() })
}

/// The work goes on after the deadline, so that a repeat finds it done.
async fn add_one(
    rest: &Rest,
    room: RoomId,
    access: WriteAccess,
    addition: Addition,
    last_fields: Option<Body>,
) -> Result<StreamState, Problem> {
    let permit = Arc::clone(&rest.running_additions).try_acquire_owned();
    let permit = permit.map_err(|_| Problem::new(ErrorCode::Overloaded, "too many additions are waiting"))?;
    let deadline = if addition.end.is_some() { rest.settings.request_timeout } else { ADDITION_DEADLINE };
    let operations = Arc::clone(&rest.operations);
    let work = async move {
        let _permit = permit;
        operations.streamed.add_to_stream(room, access, addition, last_fields).await
    };
    match timeout(deadline, rest.tasks.spawn(work.in_current_span())).await {
        Ok(done) => Ok(done??),
        Err(_) => {
            Err(Problem::new(ErrorCode::Unavailable, "the room has not responded yet: repeat the addition"))
        }
    }
}

impl StreamAddition {
    fn last_fields(&self, account: UserId) -> Result<Option<Body>, Problem> {
        let own = OwnData { data: self.data.clone(), trusted: self.trusted.clone() };
        if own == OwnData::default() {
            return Ok(None);
        }
        if self.end.is_none() {
            return Err(Problem::new(ErrorCode::Invalid, "`data` and `trusted` need `end`"));
        }
        if own.trusted.is_some() && !is_system_user(account) {
            return Err(Problem::new(ErrorCode::Forbidden, "only a backend can write `trusted`"));
        }
        Body::new(&json!(own)).map(Some).map_err(|error| Problem::new(ErrorCode::TooLarge, error.to_string()))
    }

    fn checked(self, account: UserId) -> Result<(RoomId, WriteAccess, Addition), Problem> {
        let Self { stream, lease, offset, text, status, end, .. } = self;
        let invalid = |detail: String| Err(Problem::new(ErrorCode::Invalid, detail));
        let Some((room, writer)) = parse_stream(&stream) else {
            return invalid("`stream` is not from the response to a start".into());
        };
        if status.as_ref().is_some_and(|status| status.chars().count() > STATUS_CHARS) {
            return invalid(format!("`status` has at most {STATUS_CHARS} characters"));
        }
        if end == Some(EndReason::Stopped) {
            return invalid("`end` is finished, continued or interrupted".into());
        }
        let (text, status) = (text.unwrap_or_default(), status.filter(|status| !status.is_empty()));
        Ok((room, WriteAccess { writer, account, lease }, Addition { offset, text, status, end }))
    }
}

fn parse_stream(stream: &str) -> Option<(RoomId, WriterId)> {
    let (room, writer) = stream.split_once('.')?;
    Some((room.parse().ok()?, writer.parse().ok()?))
}

impl From<Result<StreamState, Problem>> for StreamResult {
    fn from(result: Result<StreamState, Problem>) -> Self {
        let of = |state| Self { state, ..Self::default() };
        match result {
            Ok(StreamState::Open { length, .. }) => Self { length: Some(length), ..of("open") },
            Ok(StreamState::Held) => of("held"),
            Ok(StreamState::Vacant) => of("vacant"),
            Ok(StreamState::Ended(seq)) => Self { seq, ..of("ended") },
            Err(problem) => Self {
                code: Some(problem.code()),
                detail: Some(problem.detail().to_owned()),
                ..of("refused")
            },
        }
    }
}

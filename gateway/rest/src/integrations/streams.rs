//! The streamed messages of bots, and how members stop any streamed message.

use actors::streamed::WriteAccess;
use axum::{Extension, Json as Answer, extract::State};
use http::StatusCode;
use operations::{SignedIn, credentials::Identity, room_access::RoomAccess, streamed::NewStream};
use protocol::{Body, ErrorCode, Kind, LeaseId, RoomId, Seq, StreamedId, threads::ThreadReply};
use serde::Deserialize;
use store::rules::programs::{
    backends::{DataObject, ExternalId},
    bots::Scope,
};
use utoipa::ToSchema;

use crate::{
    context::{Rest, Routes},
    extract::Json,
    guard::{Checked, Item},
    messages::entries::sendable_body,
    problem::Problem,
    routes::{Access, Permission, route},
    streams,
    streams::{StartedStream, StreamAdditions, StreamResults},
};

pub(super) fn routes() -> Routes {
    Routes::default()
        .add(route!(start), Access::of(Permission::Send).for_guests().for_bots(&[Scope::Write]))
        .add(route!(add), Access::of(Permission::SignedIn).for_guests().for_bots(&[Scope::Write]))
        .add(route!(stop), Access::of(Permission::Member).for_bots(&[Scope::Write]))
}

/// A streamed message, without its text.
#[derive(Deserialize, ToSchema)]
struct StreamRequest {
    /// 32 random lowercase hexadecimal digits. Choose new ones whenever you begin the text again.
    #[schema(value_type = String)]
    lease: LeaseId,
    /// The sequence number of the message that it answers.
    reply_to: Option<Seq>,
    /// The sequence number of the entry whose author may stop it. Default: `reply_to`.
    question: Option<Seq>,
    /// The other fields of its body. With `"thread": true`, it goes to the thread that `reply_to` is in.
    #[schema(value_type = Option<Object>)]
    body: Option<DataObject>,
}

/// Start a streamed message in a durable room, or take it over from a silent writer. The room stores one message of yours with this
/// `id`. The id `answer-SEQ` is your one answer to the entry `SEQ`.
#[utoipa::path(put, path = "/v1/rooms/{room}/streams/{id}", tag = "bots", operation_id = "start_stream",
    params(("room" = String, Path), ("id" = String, Path)), request_body = StreamRequest,
    responses((status = 200, body = StartedStream)))]
async fn start(
    State(rest): State<Rest>,
    SignedIn { user, .. }: SignedIn,
    Checked(access): Checked<RoomAccess>,
    Item(id): Item<String>,
    Json(StreamRequest { lease, reply_to, question, body }): Json<StreamRequest>,
) -> Result<Answer<StartedStream>, Problem> {
    let room = access.id();
    let id =
        ExternalId::new(id).map_err(|error| Problem::new(ErrorCode::Invalid, format!("an id {error}")))?;
    if body.as_ref().is_some_and(|fields| fields.contains_key("text")) {
        return Err(Problem::field("body", "has no text: send the text in additions"));
    }
    let fields = sendable_body(&Kind::Message, Body::new(&body.unwrap_or_default().into()))?;
    let target = match ThreadReply::of(&Kind::Reply, reply_to, &fields) {
        Some(reply) => Some(rest.messages.thread_root(user, room, reply.root).await?),
        None => reply_to,
    };
    let mut asked_by = None;
    if let Some(seq) = question.or(reply_to) {
        asked_by = Some(rest.messages.author(user, room, seq).await?);
    }
    let writer = rest.bots.at_least(room, user, 0).await?.writer_of_stream(&id);
    let access = WriteAccess { writer, account: user, lease };
    streams::start(&rest, NewStream { room, access, from: user, target, asked_by, fields }).await.map(Answer)
}

/// Append to streamed messages, or end them. Each addition has its own result.
#[utoipa::path(post, path = "/v1/streams", tag = "bots", operation_id = "add_to_streams",
    request_body = StreamAdditions, responses((status = 200, body = StreamResults)))]
async fn add(
    State(rest): State<Rest>,
    Extension(identity): Extension<Identity>,
    Json(additions): Json<StreamAdditions>,
) -> Result<Answer<StreamResults>, Problem> {
    streams::add(&rest, identity.user, additions, |room| identity.rights.require_room(Some(room)))
        .await
        .map(Answer)
}

/// Stop a streamed message that answers you, or any as an administrator of the room. Its text so far is stored. `id` is that of the
/// frame `streamed`. Does nothing if the message has ended.
#[utoipa::path(post, path = "/v1/rooms/{room}/streams/{id}/stop", tag = "entries", operation_id = "stop_stream",
    params(("room" = String, Path), ("id" = String, Path)), responses((status = 204)))]
async fn stop(
    State(rest): State<Rest>,
    caller: SignedIn,
    Checked(room): Checked<RoomId>,
    Item(id): Item<StreamedId>,
) -> Result<StatusCode, Problem> {
    rest.streamed.stop_stream(room, id, caller.user).await?;
    Ok(StatusCode::NO_CONTENT)
}

//! Messages as they are now, for clients that show them apart from their room.

use axum::{Json as Answer, extract::State};
use operations::SignedIn;
use protocol::{
    Entry, RoomId, Seq,
    current::{CurrentMessage, MAX_MESSAGES},
};
use serde::{Deserialize, Serialize};
use store::rules::programs::bots::Scope;
use utoipa::{IntoParams, ToSchema};

use crate::{
    context::{Rest, Routes},
    extract::Query,
    guard::{Checked, Item},
    problem::Problem,
    routes::{Access, Permission, route},
    schema,
};

pub(super) fn routes() -> Routes {
    Routes::default()
        .add(route!(list), Access::of(Permission::Read).for_bots(&[Scope::Read]).compressed())
        .add(route!(versions), Access::of(Permission::Read).for_bots(&[Scope::Read]).compressed())
}

/// Which messages to read.
#[derive(Deserialize, IntoParams)]
#[into_params(parameter_in = Query)]
struct MessagesQuery {
    /// Their sequence numbers, separated by commas: at most 100.
    #[serde(default)]
    #[param(required = true, example = "3,7,9")]
    seqs: String,
}

/// Messages as they are now.
#[derive(Serialize, ToSchema)]
struct MessageList {
    /// In the order of the request.
    #[schema(value_type = Vec<schema::Entry>)]
    items: Vec<CurrentMessage>,
}

/// Read messages and replies as they are now, after edits and deletions. Other entries, and what you may not read, are left
/// out.
#[utoipa::path(get, path = "/v1/rooms/{room}/messages", tag = "entries", operation_id = "get_messages",
    params(("room" = String, Path), MessagesQuery), responses((status = 200, body = MessageList)))]
async fn list(
    State(rest): State<Rest>,
    caller: SignedIn,
    Checked(room): Checked<RoomId>,
    Query(query): Query<MessagesQuery>,
) -> Result<Answer<MessageList>, Problem> {
    let seqs: Result<Vec<Seq>, _> = query.seqs.split_terminator(',').map(str::parse).collect();
    let Some(seqs) = seqs.ok().filter(|seqs| seqs.len() <= MAX_MESSAGES) else {
        return Err(Problem::field("seqs", format!("at most {MAX_MESSAGES} numbers, separated by commas")));
    };
    Ok(Answer(MessageList { items: rest.messages.current(caller.user, room, &seqs).await? }))
}

/// The versions of a message.
#[derive(Serialize, ToSchema)]
struct VersionList {
    /// The message as it was sent, and then its newest 200 edits.
    #[schema(value_type = Vec<schema::Entry>)]
    items: Vec<Entry>,
    /// `before` of the page with earlier edits; null if there are none.
    older: Option<Seq>,
}

/// Which versions to read.
#[derive(Deserialize, IntoParams)]
#[into_params(parameter_in = Query)]
struct VersionsQuery {
    /// Only edits before this sequence number.
    before: Option<Seq>,
}

/// Read a message of a durable room as it was sent, and its edits.
#[utoipa::path(get, path = "/v1/rooms/{room}/entries/{seq}/versions", tag = "entries", operation_id = "get_message_versions",
    params(("room" = String, Path), ("seq" = u64, Path), VersionsQuery), responses((status = 200, body = VersionList)))]
async fn versions(
    State(rest): State<Rest>,
    caller: SignedIn,
    Checked(room): Checked<RoomId>,
    Item(seq): Item<Seq>,
    Query(VersionsQuery { before }): Query<VersionsQuery>,
) -> Result<Answer<VersionList>, Problem> {
    let (items, older) = rest.messages.versions(caller.user, room, seq, before).await?;
    Ok(Answer(VersionList { items, older }))
}

//! The pinned messages of a room.

use axum::{Json as Answer, extract::State};
use http::StatusCode;
use operations::{SignedIn, room_access::RoomAccess};
use protocol::{
    ErrorCode, RoomId, Seq, UserId,
    current::CurrentMessage,
    entry::Durability,
    moderation::{PINS, Pins},
};
use serde::Serialize;
use store::{
    records::request_writers::request_writer,
    rules::{
        programs::bots::Scope,
        reading::{pins, readable::Readable, reader::ReadAs},
    },
};
use utoipa::ToSchema;

use crate::{
    context::{Rest, RestContext, Routes},
    guard::{Checked, Item},
    problem::Problem,
    routes::{Access, Permission, route},
    schema,
};

/// The maximum number of pinned messages in a room.
const MOST: usize = store::rules::reading::pins::MAX_PINS;
/// How often a change is tried when others change the list at the same time.
const ATTEMPTS: usize = 5;

pub(super) fn routes() -> Routes {
    Routes::default()
        .add(route!(list), Access::of(Permission::Read).for_bots(&[Scope::Read]).compressed())
        .add(route!(pin), Access::of(Permission::Admin).or_members(|room| room.pin).for_restricted())
        .add(route!(unpin), Access::of(Permission::Admin).or_members(|room| room.pin).for_restricted())
}

/// The pinned messages of a room.
#[derive(Serialize, ToSchema)]
struct PinnedMessages {
    /// The one that was pinned last comes first. Each is as it is now.
    #[schema(value_type = Vec<schema::Entry>)]
    items: Vec<CurrentMessage>,
}

/// List the pinned messages of a room that you may read. Deleted ones are left out.
#[utoipa::path(get, path = "/v1/rooms/{room}/pins", tag = "entries", operation_id = "list_pins",
    params(("room" = String, Path)), responses((status = 200, body = PinnedMessages)))]
async fn list(
    State(rest): State<Rest>,
    caller: SignedIn,
    Checked(room): Checked<RoomId>,
) -> Result<Answer<PinnedMessages>, Problem> {
    let pinned = {
        // Members hear of a change before it is noted where the new list is, and then ask for it.
        let _no_change = rest.pins.read().await;
        pins::read(&*rest.store, room).await?
    };
    let mut items =
        if pinned.is_empty() { Vec::new() } else { rest.messages(caller.user, room, &pinned).await? };
    items.retain(|message| message.entry.masked.is_none());
    Ok(Answer(PinnedMessages { items }))
}

/// Pin a message, so that everybody in the room finds it. A room has at most 50 pinned messages.
#[utoipa::path(put, path = "/v1/rooms/{room}/pins/{seq}", tag = "entries", operation_id = "pin_message",
    params(("room" = String, Path), ("seq" = u64, Path)), responses((status = 204)))]
async fn pin(
    State(rest): State<Rest>,
    caller: SignedIn,
    Checked(access): Checked<RoomAccess>,
    Item(seq): Item<Seq>,
) -> Result<StatusCode, Problem> {
    change(&rest, caller.user, access, seq, true).await
}

/// Unpin a message.
#[utoipa::path(delete, path = "/v1/rooms/{room}/pins/{seq}", tag = "entries", operation_id = "unpin_message",
    params(("room" = String, Path), ("seq" = u64, Path)), responses((status = 204)))]
async fn unpin(
    State(rest): State<Rest>,
    caller: SignedIn,
    Checked(access): Checked<RoomAccess>,
    Item(seq): Item<Seq>,
) -> Result<StatusCode, Problem> {
    change(&rest, caller.user, access, seq, false).await
}

async fn change(
    rest: &RestContext,
    user: UserId,
    access: RoomAccess,
    seq: Seq,
    is_pinned: bool,
) -> Result<StatusCode, Problem> {
    let room = access.id();
    // Decided first, so that no answer tells whether a message is pinned that the user may not read.
    if is_pinned {
        if access.room.durability == Durability::Ephemeral {
            return Err(Problem::new(ErrorCode::Invalid, "the messages of this room are not stored"));
        }
        rest.undeleted_message(user, room, seq).await?;
    } else if !Readable::if_any(&*rest.store, user, ReadAs::Member, room)
        .await?
        .is_some_and(|of| of.contains(seq))
    {
        return Ok(StatusCode::NO_CONTENT);
    }
    // Members hear of a change before it is noted where the new list is, and then ask for it.
    let _one = rest.pins.write().await;
    for attempt in 1.. {
        let position = pins::position(&*rest.store, room).await?;
        let mut pins = pins::read_at(&*rest.store, room, position).await?;
        if pins.contains(&seq) == is_pinned {
            break;
        }
        pins.retain(|pinned| *pinned != seq);
        if is_pinned {
            if pins.len() >= MOST {
                pins = rest.without_removed(user, room, pins).await?;
            }
            if pins.len() >= MOST {
                let message = format!("a room has at most {MOST} pinned messages");
                return Err(Problem::new(ErrorCode::TooMany, message));
            }
            pins.insert(0, seq);
        }
        // A client may have used the writer, so that no change would ever follow this list.
        let is_last = attempt == ATTEMPTS;
        let writer = if is_last { request_writer(rest.random.bits()) } else { pins::writer(position) };
        match rest
            .room_management
            .post_for_administrator(user, room, writer, PINS, &Pins { pins, changed: seq })
            .await
        {
            Ok(at) => {
                pins::set_position(&*rest.store, room, at).await?;
                break;
            }
            // Somebody else's change has followed the same list.
            Err(refusal)
                if !is_last
                    && matches!(
                        refusal.code,
                        ErrorCode::Conflict | ErrorCode::Stored | ErrorCode::Forbidden
                    ) =>
            {
                pins::find_newer(&*rest.store, room, position).await?;
            }
            Err(refusal) => return Err(refusal.into()),
        }
    }
    Ok(StatusCode::NO_CONTENT)
}

impl RestContext {
    /// The pins without messages that were deleted, or removed by retention: no list shows them, so nobody would unpin them.
    async fn without_removed(
        &self,
        user: UserId,
        room: RoomId,
        mut pins: Vec<Seq>,
    ) -> Result<Vec<Seq>, Problem> {
        let kept = self.store.retention_state(room).await?.first();
        let messages = self.messages(user, room, &pins).await?;
        let is_deleted =
            |seq: Seq| messages.iter().any(|one| one.entry.seq == seq && one.entry.masked.is_some());
        pins.retain(|seq| *seq >= kept && !is_deleted(*seq));
        Ok(pins)
    }
}

//! The other people in several rooms, for a list that shows conversations by the other party.

use std::collections::{BTreeSet, HashMap};

use axum::{Json as Answer, extract::State};
use futures_util::{StreamExt, TryStreamExt, stream};
use operations::SignedIn;
use protocol::{RoomId, UserId};
use serde::{Deserialize, Serialize};
use store::{rules::programs::bots::is_bot, traits::members::MemberState};
use utoipa::ToSchema;

use crate::{
    context::{Rest, Routes},
    extract::Json,
    problem::Problem,
    routes::{Access, Permission, route},
    views::{All, Profile},
};

/// Most rooms of a request.
const MAX_ROOMS: usize = 50;

/// Most people of a room, and the members among whom they are looked for.
const MAX_PEOPLE: usize = 4;
const READ_MEMBERS: usize = 20;

/// Rooms that are read at the same time.
const CONCURRENT: usize = 8;

pub(super) fn routes() -> Routes {
    Routes::default().add(route!(list), Access::of(Permission::SignedIn).for_restricted().compressed())
}

/// The rooms whose people are wanted.
#[derive(Deserialize, ToSchema)]
struct RoomPeopleRequest {
    /// At most 50 room ids.
    #[schema(value_type = Vec<String>)]
    rooms: Vec<RoomId>,
}

/// Some members of a room.
#[derive(Serialize, ToSchema)]
struct RoomPeople {
    /// The room's id.
    #[schema(value_type = String)]
    room: RoomId,
    /// At most 4, without you and without bots.
    users: Vec<Profile>,
}

/// Get a few other members of each room. Rooms that you have not joined are left out.
#[utoipa::path(post, path = "/v1/rooms/people", tag = "members", operation_id = "list_room_people",
    request_body = RoomPeopleRequest, responses((status = 200, body = All<RoomPeople>)))]
async fn list(
    State(rest): State<Rest>,
    caller: SignedIn,
    Json(RoomPeopleRequest { rooms }): Json<RoomPeopleRequest>,
) -> Result<Answer<All<RoomPeople>>, Problem> {
    if rooms.len() > MAX_ROOMS {
        return Err(Problem::field("rooms", format!("must have at most {MAX_ROOMS} ids")));
    }
    let rooms = rest.store.rooms(&rooms).await?.into_iter().filter(|room| !room.deleted);
    let reads: Vec<_> = rooms.map(|room| others(&rest, caller.user, room.room)).collect();
    let found: Vec<_> = stream::iter(reads).buffered(CONCURRENT).try_collect().await?;
    let ids: BTreeSet<UserId> = found.iter().flatten().flat_map(|(_, users)| users).copied().collect();
    let profiles = rest.profiles(rest.store.users(&Vec::from_iter(ids)).await?).await?;
    let profiles: HashMap<_, _> = profiles.into_iter().map(|profile| (profile.id, profile)).collect();
    let shown = |(room, users): (RoomId, Vec<UserId>)| RoomPeople {
        room,
        users: users.iter().filter_map(|user| profiles.get(user).cloned()).collect(),
    };
    Ok(Answer(All { items: found.into_iter().flatten().map(shown).collect() }))
}

async fn others(rest: &Rest, user: UserId, room: RoomId) -> Result<Option<(RoomId, Vec<UserId>)>, Problem> {
    if !rest.store.member(room, user).await?.is_some_and(|member| member.is_joined()) {
        return Ok(None);
    }
    let members = rest.store.members(room, Some(MemberState::Joined), None, READ_MEMBERS).await?.items;
    let others = members.iter().map(|member| member.user).filter(|other| *other != user && !is_bot(*other));
    Ok(Some((room, others.take(MAX_PEOPLE).collect())))
}

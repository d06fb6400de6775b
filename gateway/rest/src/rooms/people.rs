//! The other people in several rooms, for a list that shows conversations by the other party.

use std::collections::{BTreeSet, HashMap};

use axum::{Json as Answer, extract::State};
use operations::SignedIn;
use protocol::{RoomId, UserId};
use serde::{Deserialize, Serialize};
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
    let found = rest.room_lists.some_members(caller.user, &rooms).await?;
    let ids: BTreeSet<UserId> = found.iter().flat_map(|(_, users)| users).copied().collect();
    let profiles = rest.profiles(&Vec::from_iter(ids)).await?;
    let profiles: HashMap<_, _> = profiles.into_iter().map(|profile| (profile.id, profile)).collect();
    let shown = |(room, users): (RoomId, Vec<UserId>)| RoomPeople {
        room,
        users: users.iter().filter_map(|user| profiles.get(user).cloned()).collect(),
    };
    Ok(Answer(All { items: found.into_iter().map(shown).collect() }))
}

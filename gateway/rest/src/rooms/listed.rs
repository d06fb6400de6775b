//! Adds the profiles of people to the rooms of a user's list.

use std::collections::{BTreeSet, HashMap};

use actors::rooms::{ListedRoom, is_group};
use futures_util::{StreamExt, TryStreamExt, stream};
use operations::{Error, Operations, room_lists::others};
use protocol::{UserId, entry::Visibility};
use store::traits::members::UserRoom;

use crate::{
    context::RestContext,
    problem::Problem,
    views::{MembershipState, MyRoom, Profile},
};

/// Invitations whose senders are read from the store at the same time.
const CONCURRENT: usize = 8;

impl RestContext {
    /// The rooms of one user, in the same order.
    pub(super) async fn my_rooms(&self, rooms: Vec<ListedRoom>) -> Result<Vec<MyRoom>, Problem> {
        let people = &self.people_in_list(&rooms).await?;
        stream::iter(rooms)
            .map(|room| my_room(self, room, people))
            .buffered(CONCURRENT)
            .err_into()
            .try_collect()
            .await
    }

    /// The profiles of the others in direct rooms and group conversations, read together.
    pub(super) async fn people_in_list(
        &self,
        rooms: &[ListedRoom],
    ) -> Result<HashMap<UserId, Profile>, Problem> {
        let ids: BTreeSet<UserId> = rooms.iter().flat_map(others).collect();
        if ids.is_empty() {
            return Ok(HashMap::new());
        }
        let profiles = self.profiles(&Vec::from_iter(ids)).await?;
        Ok(profiles.into_iter().map(|profile| (profile.id, profile)).collect())
    }
}

/// `people` has the profiles of the others in it.
pub(crate) async fn my_room(
    operations: &Operations,
    listed: ListedRoom,
    people: &HashMap<UserId, Profile>,
) -> Result<MyRoom, Error> {
    let others: Vec<Profile> = others(&listed).filter_map(|other| people.get(&other).cloned()).collect();
    let invited_by = operations.room_lists.inviter(&listed.mine).await?.map(Profile::from);
    let details = operations.directory.room_details(listed.mine.room.room).await?;
    let (external_id, own) = details.map(|details| (Some(details.id), details.own)).unwrap_or_default();
    let ListedRoom { mine: UserRoom { room, member }, position, last, .. } = listed;
    Ok(MyRoom {
        role: member.is_joined().then_some(member.role),
        state: MembershipState::of(member.state),
        head: position.map(|position| position.head),
        unread: position.map(|position| position.unread),
        mentions: position.map(|position| position.mentions).filter(|mentions| *mentions > 0),
        read_seq: position.map(|position| position.read),
        last,
        peer: others.first().filter(|_| room.visibility == Visibility::Direct).cloned(),
        people: is_group(room.room).then_some(others),
        invited_by,
        external_id,
        data: own.data,
        trusted: own.trusted,
        room: room.into(),
    })
}

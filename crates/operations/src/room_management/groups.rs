//! Group conversations: a few people who write to each other without making a room.

use std::collections::BTreeSet;

use actors::rooms::{GROUP_MEMBERS, NewRoom, RoomCommand, group_room};
use futures_util::{StreamExt, TryStreamExt, stream};
use protocol::{
    ErrorCode, RoomId, UserId,
    entry::{Durability, HistoryAccess, Visibility},
};
use store::{
    rules::{
        people::group_names,
        programs::bots::{is_bot, owner_of},
    },
    traits::members::MemberState,
};

use crate::{error::Error, people::strangers::Admission, room_management::RoomManagement};

/// Fewest other people: one is written to in a direct room.
const FEWEST_OTHERS: usize = 2;
/// Conversations of the same people whose members have changed since. After that many, a new one is refused.
const CHANGED: u8 = 16;
/// Unanswered invitations to a group. More than it has places, because nobody can withdraw them.
const MOST_INVITED: usize = 2 * GROUP_MEMBERS;
/// Members, and invited users, who are read of a group: earlier releases have not limited invitations.
const MOST_LISTED: usize = 1_000;
/// People who are added at the same time.
const CONCURRENT: usize = 8;

/// Where the conversation of some people is.
enum GroupPlace {
    Existing(RoomId),
    /// `left` are those who have left earlier conversations of these people.
    Free {
        room: RoomId,
        left: BTreeSet<UserId>,
    },
}

impl RoomManagement {
    /// The group conversation of `by` and these people, which is created if there is none.
    pub async fn open_group(&self, by: UserId, mut people: BTreeSet<UserId>) -> Result<RoomId, Error> {
        people.remove(&by);
        if !(FEWEST_OTHERS..GROUP_MEMBERS).contains(&people.len()) {
            let most = GROUP_MEMBERS - 1;
            return Err(Error::field("users", format!("{FEWEST_OTHERS} to {most} other users")));
        }
        people.insert(by);
        Ok(match self.group_of(&people).await? {
            GroupPlace::Existing(room) => room,
            GroupPlace::Free { room, left } => self.create_group(by, room, &people, &left).await?,
        })
    }

    async fn group_of(&self, people: &BTreeSet<UserId>) -> Result<GroupPlace, Error> {
        let mut left = BTreeSet::new();
        for number in 0..CHANGED {
            let room = group_room(people, number);
            let Some(record) = self.store.room(room).await? else {
                return Ok(GroupPlace::Free { room, left });
            };
            let present = self.people_in(room).await?;
            if !record.deleted && present == *people {
                return Ok(GroupPlace::Existing(room));
            }
            left.extend(people.difference(&present).copied());
        }
        Err(Error::new(ErrorCode::Conflict, "these people have left too many conversations with each other"))
    }

    /// The members and invited users of a group conversation.
    async fn people_in(&self, room: RoomId) -> Result<BTreeSet<UserId>, Error> {
        let (mut people, invited) = tokio::try_join!(
            self.users_in(room, MemberState::Joined),
            self.users_in(room, MemberState::Invited)
        )?;
        people.extend(invited);
        Ok(people)
    }

    async fn users_in(&self, room: RoomId, state: MemberState) -> Result<BTreeSet<UserId>, Error> {
        let members = self.store.members(room, Some(state), None, MOST_LISTED).await?.items;
        Ok(members.iter().map(|member| member.user).collect())
    }

    async fn create_group(
        &self,
        by: UserId,
        room: RoomId,
        people: &BTreeSet<UserId>,
        left: &BTreeSet<UserId>,
    ) -> Result<RoomId, Error> {
        let ids: Vec<UserId> = people.iter().copied().collect();
        let users = self.store.users(&ids).await?;
        if users.len() < ids.len() || users.iter().any(|user| !user.may_be_invited()) {
            return Err(Error::new(ErrorCode::NotFound, "no such user"));
        }
        let others: Vec<UserId> = ids.into_iter().filter(|user| *user != by).collect();
        for user in &others {
            self.people.require_not_blocked(*user, by).await?;
            if owner_of(&*self.store, *user).await?.is_some_and(|owner| !people.contains(&owner)) {
                return Err(Error::new(
                    ErrorCode::Forbidden,
                    "a bot can only be in a group conversation with its owner",
                ));
            }
        }
        self.new_rooms.take(&by)?;
        // Before the room exists, so that a refusal leaves none behind.
        let admissions = stream::iter(others.clone()).map(|user| self.people.approach(by, room, user));
        let admissions: Vec<Admission> = admissions.buffered(CONCURRENT).try_collect().await?;
        let new = NewRoom {
            room,
            by,
            peer: None,
            name: group_names::first_name(&users),
            topic: String::new(),
            visibility: Visibility::Private,
            durability: Durability::Durable,
            history: HistoryAccess::SinceJoined,
        };
        match self.rooms.create(new).await {
            // Somebody else has created it just now, and adds the others.
            Err(refusal) if refusal.code == ErrorCode::Conflict => return Ok(room),
            created => created?,
        };
        let (bots, persons): (Vec<_>, Vec<_>) =
            others.into_iter().zip(admissions).partition(|(user, _)| is_bot(*user));
        // A bot is admitted only after its owner.
        for users in [persons, bots] {
            let added = stream::iter(users).map(|(user, admission)| {
                let admission = if left.contains(&user) { Admission::ByInvitation } else { admission };
                self.add_to_group(by, room, user, admission)
            });
            added.buffer_unordered(CONCURRENT).try_collect::<()>().await?;
        }
        Ok(room)
    }

    /// Invites a user to a group conversation that exists. Who knows the inviter and never was in it need not accept.
    pub(super) async fn invite_to_group(&self, by: UserId, room: RoomId, user: UserId) -> Result<(), Error> {
        let invited = self.users_in(room, MemberState::Invited).await?;
        if invited.len() >= MOST_INVITED && !invited.contains(&user) {
            let reason = format!("a group conversation has at most {MOST_INVITED} unanswered invitations");
            return Err(Error::new(ErrorCode::TooMany, reason));
        }
        let admission = self.people.approach(by, room, user).await?;
        self.add_to_group(by, room, user, admission).await
    }

    async fn add_to_group(
        &self,
        by: UserId,
        room: RoomId,
        user: UserId,
        admission: Admission,
    ) -> Result<(), Error> {
        self.rooms.command(room, by, RoomCommand::Invite(user)).await?;
        if admission == Admission::ByInvitation {
            return Ok(());
        }
        match self.rooms.command(room, user, RoomCommand::Join { invite: None }).await {
            // The bot stays invited while its owner is.
            Err(refusal) if is_bot(user) && refusal.code == ErrorCode::Forbidden => Ok(()),
            joined => Ok(joined.map(drop)?),
        }
    }
}

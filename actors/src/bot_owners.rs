//! Looks up the owners of bots, which rooms and presence need to decide about them. Nothing is read for people.

use futures_util::{StreamExt, TryStreamExt, stream};
use protocol::{UserId, entry::Visibility};
use store::{
    Store, StoreError,
    rules::{
        programs::bots::{is_bot, owner_of},
        reading::reader::RoomMembers,
    },
    traits::members::MemberState,
};

use crate::messages::{BotOwners, RoomCommand};

/// Bots that are looked up at the same time.
const CONCURRENT: usize = 16;

pub(crate) async fn of_accounts(
    store: &dyn Store,
    mut accounts: Vec<UserId>,
) -> Result<BotOwners, StoreError> {
    accounts.retain(|account| is_bot(*account));
    let lookups = stream::iter(accounts)
        .map(|bot| async move { Ok(owner_of(store, bot).await?.map(|owner| (bot, owner))) });
    lookups.buffer_unordered(CONCURRENT).try_filter_map(|owned| async move { Ok(owned) }).try_collect().await
}

/// The bots that can act in a room, or can come back to a direct room without a command.
pub(crate) async fn of_members(
    store: &dyn Store,
    roster: Option<&RoomMembers>,
) -> Result<BotOwners, StoreError> {
    let Some(RoomMembers { room, members, .. }) = roster else { return Ok(BotOwners::new()) };
    let is_direct = room.visibility == Visibility::Direct;
    let present = members
        .iter()
        .filter(|member| is_direct || matches!(member.state, MemberState::Joined | MemberState::Invited));
    of_accounts(store, present.map(|member| member.user).collect()).await
}

/// The bot that a command would bring into a room.
pub(crate) async fn of_command(
    store: &dyn Store,
    by: UserId,
    command: &RoomCommand,
) -> Result<BotOwners, StoreError> {
    match command {
        RoomCommand::Join { .. } => of_accounts(store, vec![by]).await,
        RoomCommand::Invite(user) => of_accounts(store, vec![*user]).await,
        _ => Ok(BotOwners::new()),
    }
}

/// Those of `others` whose presence `user` may see: as [`store::Members::sharing_a_room`], and a block also holds for a user's bots.
pub(crate) async fn visible_to(
    store: &dyn Store,
    user: UserId,
    others: &[UserId],
) -> Result<Vec<UserId>, StoreError> {
    let sharing = store.sharing_a_room(user, others).await?;
    let owners = of_accounts(store, sharing.iter().copied().chain([user]).collect()).await?;
    if owners.is_empty() {
        return Ok(sharing);
    }
    let person = |account: UserId| owners.get(&account).copied().unwrap_or(account);
    let (blocked, mut visible) = (store.blocked_by(person(user)).await?, Vec::new());
    for other in sharing {
        let involves_bot = owners.contains_key(&user) || owners.contains_key(&other);
        let is_hidden = involves_bot
            && (blocked.contains(&person(other))
                || store.blocked_by(person(other)).await?.contains(&person(user)));
        visible.extend((!is_hidden).then_some(other));
    }
    Ok(visible)
}

#[cfg(test)]
mod tests {
    use protocol::entry::Durability;
    use store::{
        Accounts, RoomLog,
        drivers::memory::MemoryStore,
        rules::programs::bots::{Bot, bot_id},
        traits::{
            documents::Records,
            members::{DerivedUpdates, MemberRecord, RoomRecord},
        },
    };

    use super::*;
    use crate::test_support::ROOM;

    #[tokio::test]
    async fn a_block_hides_presence_from_the_bots_of_the_blocked_user() {
        let (store, [ann, bob], bot) = (MemoryStore::new(), [1, 2].map(UserId::from_u128), bot_id(3));
        let room = RoomRecord {
            room: ROOM,
            visibility: Visibility::Private,
            durability: Durability::Durable,
            history: protocol::entry::HistoryAccess::All,
            name: String::new(),
            topic: String::new(),
            slow_mode_s: 0,
            archived: false,
            permissions: Default::default(),
            created_at: 0,
            created_by: ann,
            joined: 3,
            deleted: false,
            applied_seq: 1,
            avatar: None,
            encryption: None,
        };
        let members = [ann, bob, bot].map(|user| MemberRecord {
            state: MemberState::Joined,
            changed_seq: 1,
            ..MemberRecord::non_member(user)
        });
        let derived =
            DerivedUpdates { room: Some(room), members: members.into(), ..DerivedUpdates::default() };
        store.put_derived(ROOM, &derived).await.unwrap();
        Records::new(&store).create(&Bot { id: bot, owner: bob, room: None }).await.unwrap();
        assert_eq!(visible_to(&store, bot, &[ann, bob]).await.unwrap(), [ann, bob]);
        store.block(ann, bob).await.unwrap();
        assert_eq!(visible_to(&store, bot, &[ann, bob]).await.unwrap(), [bob]);
        assert_eq!(visible_to(&store, ann, &[bot]).await.unwrap(), []);
    }
}

//! Looks up the owners of bots, which a room needs to decide about them. Nothing is read for people.

use futures_util::{StreamExt, TryStreamExt, stream};
use protocol::{UserId, entry::Visibility};
use store::{
    Store, StoreError,
    bots::{is_bot, owner_of},
    members::MemberState,
    reader::RoomMembers,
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

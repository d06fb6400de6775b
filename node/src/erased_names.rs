//! Removes the names of erased users from group conversations, where releases before `8844b0a6` have left them.
//!
//! Runs after every start, because the database may come from such a release, also through a restore.

use std::{collections::BTreeSet, sync::Arc, time::Duration};

use actors::{Rooms, rooms::is_group};
use anyhow::{Result, anyhow, ensure};
use protocol::{RoomId, Seq, UserId};
use store::{Store, group_names, paging::Pager, strangers::rooms_ever_of};
use tokio::time::sleep;

/// How long a server waits for this before it is ready. That is enough for a small one to show no erased name at all.
pub(crate) const HEAD_START: Duration = Duration::from_millis(250);

/// Accounts per query.
const PAGE: usize = 500;
/// Between two queries for accounts, so that a server that has just started has time for its clients.
const PAUSE: Duration = Duration::from_millis(50);
/// Before the second attempt. Each further one waits twice as long, up to [`LONGEST_RETRY`].
const FIRST_RETRY: Duration = Duration::from_secs(2);
const LONGEST_RETRY: Duration = Duration::from_secs(60 * 60);
/// No entry is from this user. Erasing them only makes a room's owner look at its names.
const NOBODY: UserId = UserId::from_u128(0);

/// Ends when all groups are done.
pub(crate) async fn run(store: Arc<dyn Store>, rooms: Rooms) {
    let (mut left, mut pause) = (None, FIRST_RETRY);
    while let Err(error) = attempt(&*store, &rooms, &mut left).await {
        tracing::info!(%error, "groups may still have names of erased users: trying again later");
        sleep(pause).await;
        pause = (pause * 2).min(LONGEST_RETRY);
    }
}

/// `left` has the groups that are not done yet, once they are known.
async fn attempt(store: &dyn Store, rooms: &Rooms, left: &mut Option<Vec<RoomId>>) -> Result<()> {
    let groups = match left.take() {
        Some(groups) => groups,
        None => groups_of_erased(store).await?,
    };
    let (left, mut result) = (left.insert(Vec::new()), Ok(()));
    for group in groups {
        if let Err(error) = erase_in(store, rooms, group).await {
            left.push(group);
            result = Err(error);
        }
    }
    result
}

async fn groups_of_erased(store: &dyn Store) -> Result<Vec<RoomId>> {
    let (mut groups, mut pager) = (BTreeSet::new(), Pager::default());
    while pager.has_more() {
        if pager.cursor().is_some() {
            sleep(PAUSE).await;
        }
        for user in pager.advance(store.all_users(pager.cursor(), PAGE).await?) {
            if user.is_erased() {
                groups.extend(groups_of(store, user.user).await?);
            }
        }
    }
    Ok(Vec::from_iter(groups))
}

/// The group conversations in which a user is or was a member or invited.
pub(crate) async fn groups_of(store: &dyn Store, user: UserId) -> Result<Vec<RoomId>> {
    Ok(rooms_ever_of(store, user).await?.into_iter().filter(|room| is_group(*room)).collect())
}

/// Leaves the room's actor alone if there is nothing to do.
async fn erase_in(store: &dyn Store, rooms: &Rooms, group: RoomId) -> Result<()> {
    if !is_done(store, group).await? {
        rooms.erase(group, NOBODY).await.map_err(|refusal| anyhow!(refusal.message))?;
        ensure!(is_done(store, group).await?, "the server of room {group} has not changed its name");
    }
    Ok(())
}

/// Erases the names in the log, and tells whether that has left nothing to do for the room's owner.
async fn is_done(store: &dyn Store, group: RoomId) -> Result<bool> {
    let Some(names) = group_names::erase(store, group, Seq::MAX, None).await? else { return Ok(true) };
    Ok(!names.has_changed && store.room(group).await?.is_none_or(|room| room.name == names.name))
}

//! Deletes a room, and then what is stored for it outside its log: files, webhooks, commands and keys.

use std::time::Duration;

use actors::rooms::{AdminCommand, RoomCommand};
use protocol::{Millis, RoomId, entry::Role};
use store::{
    rules::{programs::bots::is_bot, reading::reader::current_room, removal::ownership},
    traits::paging::Pager,
};

use super::Deletion;
use crate::{
    audit::Action,
    error::Error,
    jobs::job::Job,
    principal::{Principal, SignedIn},
};

/// After this time it is certain whether a request has deleted its room.
const CERTAIN_AFTER: Duration = Duration::from_secs(10 * 60);
/// Rooms or members that are read at once.
const PAGE: usize = 500;

impl Deletion {
    /// Deletes a room that the caller owns.
    pub async fn delete_room(&self, caller: SignedIn, room: RoomId) -> Result<(), Error> {
        // For the case that this server crashes right after the deletion. The room itself refuses other users.
        if self.store.member(room, caller.user).await?.is_some_and(|member| member.role == Role::Owner) {
            self.schedule_clean_up(room, CERTAIN_AFTER).await?;
        }
        self.rooms.command(room, caller.user, RoomCommand::Delete).await?;
        self.audit.record(caller.action(Action::RoomDeleted, room)).await;
        self.schedule_clean_up(room, Duration::ZERO).await
    }

    /// Deletes any room but direct rooms and group conversations. Only for administrators.
    pub async fn delete_any_room(&self, by: Principal, room: RoomId) -> Result<(), Error> {
        self.server_rights.require_administrator(by).await?;
        self.directory.named_room(room).await?;
        self.delete_as_administrator(by, room).await
    }

    /// The same, for a caller who has checked that `by` may do this.
    pub(crate) async fn delete_as_administrator(&self, by: Principal, room: RoomId) -> Result<(), Error> {
        self.schedule_clean_up(room, CERTAIN_AFTER).await?;
        self.rooms.administer(room, by.author(), AdminCommand::Delete).await?;
        self.schedule_clean_up(room, Duration::ZERO).await?;
        self.audit.try_record(by.action(Action::RoomDeleted, room)).await
    }

    pub(crate) async fn schedule_clean_up(&self, room: RoomId, delay: Duration) -> Result<(), Error> {
        self.store.put_file_checks(&[room.as_u128()], self.clock.now() + delay.as_millis() as Millis).await?;
        self.jobs.enqueue(Job::PurgeRoom { room }, delay).await?;
        Ok(self.jobs.enqueue(Job::CleanUpRoom { room }, delay).await?)
    }

    /// Deletes the documents of a room and of the bots behind its webhooks and commands, if the room is deleted.
    pub(crate) async fn clean_up_room(&self, room: RoomId) -> Result<(), Error> {
        let Some(record) = current_room(&*self.store, room).await?.filter(|room| room.deleted) else {
            return Ok(());
        };
        ownership::delete_of_room(&*self.store, &record).await?;
        let mut pager = Pager::default();
        while pager.has_more() {
            for member in pager.advance(self.store.members(room, None, pager.cursor(), PAGE).await?) {
                if is_bot(member.user)
                    && self.directory.bot(member.user).await?.is_some_and(|bot| bot.room == Some(room))
                {
                    ownership::delete_of_user(&*self.store, member.user).await?;
                }
            }
        }
        Ok(())
    }

    /// The same for all deleted rooms: release `8844b0a6` left their commands and webhooks.
    pub(crate) async fn clean_up_all_rooms(&self) -> Result<(), Error> {
        let mut pager = Pager::default();
        while pager.has_more() {
            for room in pager.advance(self.store.all_rooms(pager.cursor(), PAGE).await?) {
                if room.deleted {
                    self.clean_up_room(room.room).await?;
                }
            }
        }
        Ok(())
    }
}

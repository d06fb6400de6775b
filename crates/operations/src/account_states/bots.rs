//! Ends the bots and documents of an account, and finds the integrations that it has created.

use actors::{rooms::RoomCommand, users::SignOutScope};
use protocol::{CloseCode, RoomId, UserId};
use store::{
    rules::{
        programs::{
            bots::{Bot, DeletedBot, OwnedBot},
            integrations::{Command, IncomingHook, OutgoingHook},
        },
        removal::ownership,
    },
    traits::{documents::Record, files::FileOwner, paging::Pager},
};

use super::AccountStates;
use crate::error::{Error, may_succeed_later};

/// Rooms of a bot that are read at once.
const PAGE: usize = 100;

/// The webhooks and commands that one user has created in a room.
pub(crate) struct Created {
    pub(crate) incoming: Vec<IncomingHook>,
    pub(crate) outgoing: Vec<OutgoingHook>,
    pub(crate) commands: Vec<Command>,
}

impl AccountStates {
    pub(super) async fn finish_bot_deletion(&self, bot: UserId) -> Result<(), Error> {
        let Some(Bot { owner, .. }) = self.directory.bot(bot).await? else { return Ok(()) };
        self.sessions.revoke_sessions(bot, SignOutScope::AllExcept(None), CloseCode::SignedOut).await?;
        let mut pager = Pager::default();
        while pager.has_more() {
            for one in pager.advance(self.store.rooms_of(bot, pager.cursor(), PAGE).await?) {
                self.remove_bot_from(one.room.room, bot).await?;
            }
        }
        let has_files = self.store.file_space(FileOwner::User(bot)).await?.files > 0;
        self.store.records().create(&DeletedBot { owner, bot, has_files }).await?;
        // Last, so that the request can be repeated after a failure.
        self.delete_documents_of(bot).await
    }

    /// Deletes the documents of an account that has no sessions any more, and a bot's entry in the list of its owner.
    pub(crate) async fn delete_documents_of(&self, user: UserId) -> Result<(), Error> {
        // The check needs the user's key box.
        self.keys.check(user).await?;
        if let Some(Bot { owner, .. }) = self.directory.bot(user).await? {
            self.store.records::<OwnedBot>().delete(OwnedBot { owner, bot: user }.key()).await?;
        }
        Ok(ownership::delete_of_user(&*self.store, user).await?)
    }

    /// Takes a bot out of a room. It stays if it is the last owner.
    pub async fn remove_bot_from(&self, room: RoomId, bot: UserId) -> Result<(), Error> {
        match self.rooms.command(room, bot, RoomCommand::Leave).await {
            Err(refusal) if may_succeed_later(&refusal) => Err(refusal.into()),
            Ok(_) | Err(_) => Ok(()),
        }
    }

    pub(crate) async fn created_by(&self, user: UserId, room: RoomId) -> Result<Created, Error> {
        let room = room.as_u128();
        let mut created = Created {
            incoming: self.store.records().list(room).await?,
            outgoing: self.store.records().list(room).await?,
            commands: self.store.records().list(room).await?,
        };
        created.incoming.retain(|hook| hook.created_by == user);
        created.outgoing.retain(|hook| hook.created_by == user);
        created.commands.retain(|command| command.created_by == user);
        Ok(created)
    }
}

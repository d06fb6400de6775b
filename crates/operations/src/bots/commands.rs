//! The commands of a room, and their runs.

use protocol::{ErrorCode, RoomId};
use store::{
    StoreError,
    rules::{
        people::account_policy::Issued,
        programs::integrations::{Command, CommandRun, RecordId},
    },
    traits::documents::Record,
};

use super::Bots;
use crate::{
    audit::Action,
    error::Error,
    principal::SignedIn,
    room_access::{RoomAccess, require_joined},
};

impl Bots {
    /// A command of a room, or `not_found`.
    pub async fn slash_command(&self, room: RoomId, name: &str) -> Result<Command, Error> {
        let found = self.store.records().get(Command::key_of(room, &name.to_ascii_lowercase())).await?;
        found.ok_or_else(|| Error::new(ErrorCode::NotFound, "no such command"))
    }

    /// Lets the bot of a command write again.
    pub async fn restore_command(
        &self,
        caller: SignedIn,
        access: RoomAccess,
        name: &str,
    ) -> Result<Command, Error> {
        let room = access.id();
        access.may_administer()?.not_encrypted("commands")?;
        let command = self.slash_command(room, name).await?;
        self.restore_room_bot(caller, room, command.bot).await?;
        Ok(command)
    }

    /// Deletes a command, and removes its bot from the room.
    pub async fn delete_command(
        &self,
        caller: SignedIn,
        access: RoomAccess,
        name: &str,
    ) -> Result<(), Error> {
        let room = access.may_administer()?.id();
        let command = self.slash_command(room, name).await?;
        self.account_states.remove_bot_from(room, command.bot).await?;
        self.store.records::<Command>().delete(command.key()).await?;
        self.audit.record(caller.action(Action::CommandDeleted, command.bot).with_detail(room)).await;
        Ok(())
    }

    /// A run that has not expired.
    pub async fn valid_run(&self, key: (u128, u128)) -> Result<Option<CommandRun>, StoreError> {
        Ok(self
            .store
            .records::<CommandRun>()
            .get(key)
            .await?
            .filter(|run| run.lifetime.until > self.clock.now()))
    }

    /// Whether the program of a run may still answer: not once its command is deleted, switched off or paused.
    pub async fn takes_answers(&self, run: &CommandRun) -> Result<bool, StoreError> {
        match self.store.records::<Command>().get(Command::key_of(run.room, &run.name)).await? {
            Some(command) if command.bot == run.bot && !command.switched_off => {
                Ok(self.reason_for_pause(&command).await?.is_none())
            }
            Some(_) | None => Ok(false),
        }
    }

    /// A run of the caller, who must still be a member: its program may have answered after their removal.
    pub async fn own_run(&self, caller: SignedIn, room: RoomId, id: RecordId) -> Result<CommandRun, Error> {
        let own = self.valid_run((id.as_u128(), room.as_u128())).await?.filter(|run| run.user == caller.user);
        let run = own.ok_or_else(|| Error::new(ErrorCode::NotFound, "no such use of a command"))?;
        require_joined(self.room_access.of(room, caller.user).await?.member.state)?;
        Ok(run)
    }

    /// Refuses a command as `forbidden` while its creator, whose program receives what users type, is suspended, disabled, or removed
    /// from the room.
    pub async fn require_valid_creator(&self, command: &Command) -> Result<(), Error> {
        let Some(reason) = self.reason_for_pause(command).await? else { return Ok(()) };
        Err(Error::new(
            ErrorCode::Forbidden,
            format!("this command is paused, because {reason}: ask an administrator"),
        ))
    }

    async fn reason_for_pause(&self, command: &Command) -> Result<Option<&'static str>, StoreError> {
        if !Issued::Command(command.bot).is_valid(&*self.store, command.created_by).await? {
            return Ok(Some("its creator's account is not active"));
        }
        let creator = self.store.member(command.room, command.created_by).await?;
        let was_removed = creator.is_some_and(|member| member.state.is_removed());
        Ok(was_removed.then_some("its creator was removed from the room"))
    }
}

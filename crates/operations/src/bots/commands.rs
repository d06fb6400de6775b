//! The commands of a room.

use integrations::{Receivers, receivers::host_of};
use protocol::{ErrorCode, RoomId};
use store::{rules::programs::integrations::Command, traits::documents::Record};

use super::Bots;
use crate::{
    audit::Action, error::Error, principal::SignedIn, receivers::ReceiverWish, room_access::RoomAccess,
    validate::Validator,
};

/// Most characters of a name, and of each text of its help.
const NAME_CHARS: usize = 32;
const HELP_CHARS: usize = 100;

/// A new command.
pub struct CommandWish {
    /// What users type after the slash.
    pub name: String,
    /// Where its program is.
    pub url: String,
    /// What it does, for its help.
    pub description: Option<String>,
    /// Its arguments, for its help.
    pub usage: Option<String>,
    /// Signs the requests; random by default.
    pub secret: Option<String>,
}

impl Bots {
    /// Creates a command and its bot.
    pub async fn create_command(
        &self,
        caller: SignedIn,
        room: RoomId,
        wish: CommandWish,
        receivers: &Receivers,
    ) -> Result<Command, Error> {
        let mut rules = Validator::default();
        let name = wish.name.trim().trim_start_matches('/').to_ascii_lowercase();
        let is_name = (1..=NAME_CHARS).contains(&name.len())
            && name.chars().all(|c| c.is_ascii_alphanumeric() || matches!(c, '_' | '-'));
        rules.require(
            is_name,
            "name",
            format!("must have 1 to {NAME_CHARS} of the characters a to z, 0 to 9, _ and -"),
        );
        let description = rules.line("description", &wish.description.unwrap_or_default(), HELP_CHARS);
        let usage = rules.line("usage", &wish.usage.unwrap_or_default(), HELP_CHARS);
        let receiver =
            ReceiverWish::new(&mut rules, receivers, &wish.url, wish.secret).receiver(None, &*self.random);
        rules.finish()?;
        self.room_for_integration::<Command>(room, caller.user).await?;
        let taken = || Error::new(ErrorCode::Taken, "this room has a command with this name");
        if self.store.records::<Command>().get(Command::key_of(room, &name)).await?.is_some() {
            return Err(taken());
        }
        let bot = self.create_room_bot(caller.user, room, format!("/{name}")).await?;
        let command = Command {
            room,
            name,
            description,
            usage,
            receiver,
            bot,
            created_by: caller.user,
            created_at: self.clock.now(),
            switched_off: false,
        };
        if !self.store_integration(&command, room, Some(bot)).await? {
            return Err(taken());
        }
        let detail = format!("{room} {}", host_of(&command.receiver));
        self.audit.record(caller.action(Action::CommandCreated, bot).with_detail(detail)).await;
        Ok(command)
    }

    /// The commands of a room, by name.
    pub async fn commands(&self, room: RoomId) -> Result<Vec<Command>, Error> {
        let mut commands = self.store.records::<Command>().list(room.as_u128()).await?;
        commands.sort_by(|one, other| one.name.cmp(&other.name));
        Ok(commands)
    }

    /// A command of a room, or `not_found`.
    pub(super) async fn slash_command(&self, room: RoomId, name: &str) -> Result<Command, Error> {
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
}

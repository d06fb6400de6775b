//! Uses of commands. A run keeps the answers that are for its user alone.

use protocol::{ErrorCode, Millis, RoomId, Seq, UserId};
use store::{
    StoreError,
    rules::{
        people::account_policy::Issued,
        programs::integrations::{Command, CommandRun, RecordId},
    },
    traits::documents::Lifetime,
};

use crate::{
    bots::{Bots, room_integrations::switched_off},
    credentials::secret::KeyedSecret,
    error::Error,
    messages::root_of,
    principal::SignedIn,
    room_access::{RoomAccess, require_joined},
};

/// How many later answers a program may send, and for how long: as at Slack.
const LATER_ANSWERS: u32 = 5;
const LIFETIME: Millis = 30 * 60_000;

impl Bots {
    /// Stores a new run. Returns it with its command, and with the token with which the program can answer later.
    pub async fn start_run(
        &self,
        user: UserId,
        access: RoomAccess,
        name: &str,
        thread: Option<Seq>,
    ) -> Result<(Command, CommandRun, KeyedSecret), Error> {
        let room = access.not_encrypted("commands")?.id();
        let command = self.slash_command(room, name).await?;
        if command.switched_off {
            return Err(switched_off());
        }
        if let Some(reason) = self.reason_for_pause(&command).await? {
            let text = format!("this command is paused, because {reason}: ask an administrator");
            return Err(Error::new(ErrorCode::Forbidden, text));
        }
        let thread = match thread {
            Some(seq) => {
                let message = self.messages.current(user, room, &[seq]).await?.pop();
                Some(root_of(&message.ok_or_else(|| Error::field("thread", "no such message"))?.entry))
            }
            None => None,
        };
        self.runs_by_user.take(&user)?;
        let (id, now) = (RecordId::from_u128(self.random.bits()), self.clock.now());
        let token = KeyedSecret::new((id.as_u128(), room.as_u128()), &*self.random);
        let run = CommandRun {
            id,
            room,
            name: command.name.clone(),
            bot: command.bot,
            user,
            user_name: self.directory.own_record(user).await?.name,
            hash: token.hash(),
            answers_left: LATER_ANSWERS,
            answers: Vec::new(),
            thread,
            posted: None,
            lifetime: Lifetime { from: now, until: now + LIFETIME },
        };
        self.store.records().create(&run).await?;
        Ok((command, run, token))
    }

    /// The run with this token, if its program may still answer: not once its command is deleted, switched off or paused.
    pub async fn open_run(&self, token: &KeyedSecret) -> Result<Option<CommandRun>, StoreError> {
        let Some(run) = self.valid_run(token.key()).await?.filter(|run| run.hash == token.hash()) else {
            return Ok(None);
        };
        match self.store.records::<Command>().get(Command::key_of(run.room, &run.name)).await? {
            Some(command) if command.bot == run.bot && !command.switched_off => {
                Ok(self.reason_for_pause(&command).await?.is_none().then_some(run))
            }
            Some(_) | None => Ok(None),
        }
    }

    /// A run that has not expired.
    async fn valid_run(&self, key: (u128, u128)) -> Result<Option<CommandRun>, StoreError> {
        Ok(self
            .store
            .records::<CommandRun>()
            .get(key)
            .await?
            .filter(|run| run.lifetime.until > self.clock.now()))
    }

    /// A run of the caller, who must still be a member: its program may have answered after their removal.
    pub async fn own_run(&self, caller: SignedIn, room: RoomId, id: RecordId) -> Result<CommandRun, Error> {
        let own = self.valid_run((id.as_u128(), room.as_u128())).await?.filter(|run| run.user == caller.user);
        let run = own.ok_or_else(|| Error::new(ErrorCode::NotFound, "no such use of a command"))?;
        require_joined(self.room_access.of(room, caller.user).await?.member.state)?;
        Ok(run)
    }

    /// A command pauses while its creator, whose program receives what users type, has no access.
    async fn reason_for_pause(&self, command: &Command) -> Result<Option<&'static str>, StoreError> {
        if !Issued::Command(command.bot).is_valid(&*self.store, command.created_by).await? {
            return Ok(Some("its creator's account is not active"));
        }
        let creator = self.store.member(command.room, command.created_by).await?;
        let was_removed = creator.is_some_and(|member| member.state.is_removed());
        Ok(was_removed.then_some("its creator was removed from the room"))
    }
}

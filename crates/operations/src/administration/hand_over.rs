//! Gives the rooms, bots and webhooks of a user to another one. Every step can be repeated, so a request that fails is sent again.

use actors::rooms::{AdminCommand, RoomCommand};
use protocol::{
    ErrorCode, UserId,
    entry::{Role, Visibility},
};
use store::{
    rules::{
        people::strangers::rooms_ever_of,
        programs::{
            bots::{Bot, BotToken, OwnedBot},
            integrations::{Command, HookState, IncomingHook, OutgoingHook},
        },
    },
    traits::{
        documents::Record,
        members::{RoomRecord, UserRoom},
        paging::Pager,
    },
};

use super::{
    Administration,
    integrations::{Integration, IntegrationKind},
};
use crate::{
    account_states::bots::Created,
    audit::Action,
    bots::MAX_BOTS,
    directory::{is_named, require_active},
    error::Error,
    notices::Notice,
    principal::Principal,
};

/// Rooms of a bot that are read at once.
const PAGE: usize = 100;

/// What was handed over.
#[derive(Default)]
pub struct HandOver {
    /// The number of rooms.
    pub rooms: u64,
    /// The number of bots.
    pub bots: u64,
    /// The number of webhooks and commands.
    pub webhooks: u64,
    /// Rooms that the recipient can't be added to, because they are encrypted or have banned them. They keep their owner.
    pub skipped: Vec<RoomRecord>,
    /// The incoming webhooks that have a new URL, with that URL.
    pub renewed: Vec<(Integration, String)>,
}

/// Which of the secrets that the previous owner knows stay valid. By default, none.
#[derive(Debug, Clone, Copy, Default)]
pub struct KeptSecrets {
    /// The tokens of bots, and the receivers of outgoing webhooks and commands.
    pub readers: bool,
    /// The URLs of incoming webhooks.
    pub urls: bool,
}

impl Administration {
    /// Makes `to` the owner of the rooms and bots of `from`, and the creator of their webhooks and commands.
    ///
    /// `from` knows the tokens of these bots, and may own the programs that outgoing webhooks and commands send to. So unless they are
    /// `kept`, the tokens are revoked, these webhooks and commands are switched off, and incoming webhooks get new URLs, also those of
    /// earlier hand-overs. [`Self::working_secrets_of`] says what is left.
    ///
    /// # Errors
    /// `too_many` if `to` would have too many bots; then nothing has changed.
    pub async fn hand_over(
        &self,
        by: Principal,
        from: UserId,
        to: UserId,
        kept: KeptSecrets,
    ) -> Result<HandOver, Error> {
        let replace_secrets = !kept.readers;
        self.server_rights.require_administrator(by).await?;
        let (leaver, recipient) =
            (self.directory.person(from).await?, self.directory.unrestricted_person(to).await?);
        require_active(&recipient)?;
        if from == to {
            return Err(Error::field("to", "must be another user"));
        }
        let (bots, owned) = (self.directory.bots_of(from).await?, self.directory.bots_of(to).await?);
        let count = bots.iter().filter(|bot| !owned.contains(bot)).count() + owned.len();
        Error::limit(count, MAX_BOTS, format!("{} would have more than {MAX_BOTS} bots", recipient.name))?;
        // First, so that the log also shows a hand-over that is interrupted.
        self.audit.try_record(by.action(Action::AccountHandedOver, from).with_detail(to)).await?;
        if !leaver.is_erased() {
            let notice = Notice::HandOver { by: self.directory.name_of(by).await?, to: recipient.name };
            self.notices.send_notice(from, self.random.bits(), &notice).await?;
        }
        if replace_secrets {
            self.account_states.revoke_tokens_of_bots(from).await?;
        }
        let mut done = HandOver::default();
        for room in rooms_ever_of(&*self.store, from).await? {
            if let Some(room) = self.store.room(room).await?.filter(is_named) {
                self.hand_over_room(by, room, (from, to), replace_secrets, &mut done).await?;
            }
        }
        for bot in bots {
            self.hand_over_bot(bot, from, to).await?;
            done.bots += 1;
        }
        if replace_secrets {
            self.replace_secrets_of(by, from).await?;
        }
        let notice = Notice::HandOverReceived {
            by: self.directory.name_of(by).await?,
            user: leaver.shown_name(),
            has_integrations: done.bots + done.webhooks > 0,
            secrets_replaced: replace_secrets,
        };
        self.notices.send_notice(to, self.random.bits(), &notice).await?;
        // Last, so that few failures can lose the new URLs. The room's administrators can always renew them again.
        let held = if kept.urls { Vec::new() } else { self.integrations_held_by(by, from).await? };
        for hook in held.into_iter().filter(|one| one.kind == IntegrationKind::IncomingWebhook) {
            let url = self.renew_webhook_url(by, hook.id).await?;
            done.renewed.push((hook, url));
        }
        Ok(done)
    }

    async fn hand_over_room(
        &self,
        by: Principal,
        record: RoomRecord,
        (from, to): (UserId, UserId),
        switch_off: bool,
        done: &mut HandOver,
    ) -> Result<(), Error> {
        let room = record.room;
        let role_of = async |user| {
            Ok::<_, Error>(self.store.member(room, user).await?.map_or(Role::Member, |member| member.role))
        };
        let (is_owner, created) =
            (role_of(from).await? == Role::Owner, self.account_states.created_by(from, room).await?);
        // An outgoing webhook reads the room with the rights of its creator, who has to administer it.
        let needed = if is_owner {
            Role::Owner
        } else if created.outgoing.is_empty() {
            Role::Member
        } else {
            Role::Admin
        };
        if role_of(to).await? < needed {
            match self.room_management.add_with_role(by, room, to, needed).await {
                Err(Error::Refused(refusal))
                    if matches!(refusal.code, ErrorCode::Encrypted | ErrorCode::Conflict) =>
                {
                    if switch_off {
                        self.set_creator(created, from, true).await?;
                    }
                    done.skipped.push(record);
                    return Ok(());
                }
                added => added?,
            }
        }
        done.webhooks += self.set_creator(created, to, switch_off).await?;
        if is_owner {
            self.rooms
                .administer(room, by.author(), AdminCommand::SetRole { user: from, role: Role::Member })
                .await?;
            done.rooms += 1;
        }
        Ok(())
    }

    /// Returns how many there are.
    async fn set_creator(
        &self,
        Created { incoming, outgoing, commands }: Created,
        created_by: UserId,
        switch_off: bool,
    ) -> Result<u64, Error> {
        for hook in &incoming {
            self.store
                .records()
                .change(hook.key(), |hook| Some(IncomingHook { created_by, ..hook? }))
                .await?;
        }
        for command in &commands {
            let hand_over =
                |old: Command| Command { created_by, switched_off: old.switched_off || switch_off, ..old };
            self.store.records().change(command.key(), |command| command.map(hand_over)).await?;
        }
        for hook in &outgoing {
            let hand_over = |hook: Option<OutgoingHook>| {
                let hook = hook?;
                // It has stopped if its creator was disabled first.
                let state = if hook.state == HookState::Forbidden { HookState::Active } else { hook.state };
                Some(OutgoingHook {
                    created_by,
                    first_creator: hook.first_creator.or(Some(hook.created_by)),
                    state,
                    switched_off: hook.switched_off || switch_off,
                    ..hook
                })
            };
            if let Some(hook) = self.store.records().change(hook.key(), hand_over).await? {
                self.restart_deliveries(&hook).await?;
            }
        }
        Ok((incoming.len() + outgoing.len() + commands.len()) as u64)
    }

    async fn hand_over_bot(&self, bot: UserId, from: UserId, owner: UserId) -> Result<(), Error> {
        let (mut rooms, mut pager) = (Vec::<UserRoom>::new(), Pager::default());
        while pager.has_more() {
            rooms.extend(pager.advance(self.store.rooms_of(bot, pager.cursor(), PAGE).await?));
        }
        let mut kept = Vec::new();
        // Before the new owner can create a token: a bot sees no more than its owner may.
        for UserRoom { room, member } in rooms {
            let has_owner =
                self.store.member(room.room, owner).await?.is_some_and(|member| member.is_joined());
            if member.is_joined() && (has_owner || room.visibility == Visibility::Direct) {
                kept.push(room.room);
            } else {
                self.account_states.remove_bot_from(room.room, bot).await?;
            }
        }
        self.store.records().create(&OwnedBot { owner, bot }).await?;
        self.store.records().change((bot.as_u128(), 0), |stored| Some(Bot { owner, ..stored? })).await?;
        for token in self.store.records::<BotToken>().list(bot.as_u128()).await? {
            let hand_over =
                |old: BotToken| BotToken { owner, first_owner: old.first_owner.or(Some(from)), ..old };
            self.store.records().change(token.key(), |token| token.map(hand_over)).await?;
        }
        for room in kept {
            // A room that is active remembers the owner, and looks it up again with this command.
            self.rooms.command(room, bot, RoomCommand::Join { invite: None }).await?;
        }
        self.store.records::<OwnedBot>().delete(OwnedBot { owner: from, bot }.key()).await?;
        self.users.profile_changed(bot);
        Ok(())
    }
}

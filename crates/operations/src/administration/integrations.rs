//! Lists the bots, webhooks and commands of everybody, and switches them off.

use futures_util::{StreamExt, TryStreamExt, stream};
use protocol::{ErrorCode, RoomId, UserId};
use serde::Serialize;
use store::{
    Listing,
    rules::{
        people::account_policy::{Exemption, Issued, Validity},
        programs::{
            bots::{Bot, ListedBot, is_bot},
            integrations::{Command, HookState, IncomingHook, ListedHook, OutgoingHook, RecordId},
        },
    },
    traits::{accounts::AccountKind, documents::Record, kinds::SLOTS, paging::Pager},
};

use super::Administration;
use crate::{
    audit::Action, error::Error, principal::Principal, room_management::by_administrators::CONCURRENT,
};

/// Accounts that are read at once.
const PAGE: usize = 1_000;

/// The kind of an [`Integration`].
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize)]
#[serde(rename_all = "snake_case")]
#[expect(missing_docs, reason = "the names say it")]
pub enum IntegrationKind {
    Bot,
    IncomingWebhook,
    Command,
    OutgoingWebhook,
}

/// A bot, webhook or command.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Integration {
    /// Its kind.
    pub kind: IntegrationKind,
    /// The id of an outgoing webhook, and otherwise that of the bot which writes for it.
    pub id: RecordId,
    /// Its name. An outgoing webhook has none.
    pub name: String,
    /// The owner of a bot, and otherwise its creator.
    pub owner: UserId,
    /// The room of a webhook or command.
    pub room: Option<RoomId>,
    /// Whether an administrator has switched it off.
    pub switched_off: bool,
    /// Whether it keeps working while its owner is suspended.
    pub is_exempt: bool,
    /// Whether the kind and the state of its owner let it work.
    pub validity: Validity,
    /// The record of an outgoing webhook, which has secrets.
    pub outgoing: Option<OutgoingHook>,
}

impl Integration {
    /// `None` for what does not depend on its creator.
    const fn issued(&self) -> Option<Issued> {
        let bot = UserId::from_u128(self.id.as_u128());
        match self.kind {
            IntegrationKind::Bot => Some(Issued::Bot(bot)),
            IntegrationKind::Command => Some(Issued::Command(bot)),
            IntegrationKind::OutgoingWebhook => Some(Issued::OutgoingWebhook(self.id)),
            IntegrationKind::IncomingWebhook => None,
        }
    }
}

impl Administration {
    /// All integrations, by id.
    pub async fn integrations(
        &self,
        by: Principal,
        after: Option<RecordId>,
        limit: usize,
    ) -> Result<Listing<Integration>, Error> {
        self.server_rights.require_administrator(by).await?;
        self.require_bot_list().await?;
        let from = after.map_or(0, |id| id.as_u128().saturating_add(1));
        let mut ids: Vec<u128> = self
            .store
            .records::<ListedHook>()
            .list_from(0, from)
            .await?
            .iter()
            .map(|hook| hook.id.as_u128())
            .collect();
        for slot in 0..SLOTS {
            ids.extend(
                self.store
                    .records::<ListedBot>()
                    .list_from(slot, from)
                    .await?
                    .iter()
                    .map(|listed| listed.bot.as_u128()),
            );
        }
        ids.sort_unstable();
        let next = (ids.len() > limit).then(|| RecordId::from_u128(ids[limit - 1]).to_string());
        ids.truncate(limit);
        Ok(Listing { items: self.find_integrations(ids).await?, next })
    }

    /// Switches an integration off, or on again. Its tokens and URLs stay the same, and its owner can't undo it.
    pub async fn switch_integration(
        &self,
        by: Principal,
        id: RecordId,
        switched_off: bool,
    ) -> Result<(), Error> {
        self.server_rights.require_administrator(by).await?;
        let found = self.existing_integration(id).await?;
        match found.room {
            None => self.switch_bot(UserId::from_u128(id.as_u128()), switched_off).await?,
            Some(room) => self.switch_in_room(room, &found, switched_off).await?,
        }
        let action =
            if switched_off { Action::IntegrationSwitchedOff } else { Action::IntegrationSwitchedOn };
        let room = found.room.map(|room| room.to_string()).unwrap_or_default();
        self.audit.try_record(by.action(action, id).with_detail(room)).await
    }

    /// Lets an integration keep working while its present owner is suspended, or takes that back.
    ///
    /// # Errors
    /// `conflict` for an incoming webhook, which never pauses.
    pub async fn exempt_integration(
        &self,
        by: Principal,
        id: RecordId,
        is_exempt: bool,
    ) -> Result<(), Error> {
        self.server_rights.require_administrator(by).await?;
        let found = self.existing_integration(id).await?;
        let issued = found
            .issued()
            .ok_or_else(|| Error::new(ErrorCode::Conflict, "an incoming webhook never pauses"))?;
        let exemption = Exemption { owner: found.owner, id };
        if is_exempt {
            self.store.records().create(&exemption).await?;
        } else {
            self.store.records::<Exemption>().delete(exemption.key()).await?;
        }
        if let Issued::Bot(bot) = issued {
            self.account_states.disconnect_unless_valid(bot, found.owner).await?;
        }
        if let Some(hook) = &found.outgoing {
            self.restart_deliveries(hook).await?;
        }
        let action =
            if is_exempt { Action::IntegrationExempted } else { Action::IntegrationExemptionRemoved };
        self.audit.try_record(by.action(action, id).with_detail(found.owner)).await
    }

    /// The outgoing webhooks whose last attempt has failed, or which have stopped for that reason.
    pub(super) async fn failing_webhooks(&self) -> Result<Vec<Integration>, Error> {
        let listed = self.store.records::<ListedHook>().list(0).await?;
        let mut hooks = self.find_integrations(listed.iter().map(|hook| hook.id.as_u128()).collect()).await?;
        let is_failing = |hook: &OutgoingHook| {
            matches!(
                (hook.state, hook.failures),
                (HookState::Failed | HookState::Gone, _) | (HookState::Active, 1..)
            )
        };
        hooks.retain(|hook| !hook.switched_off && hook.outgoing.as_ref().is_some_and(is_failing));
        Ok(hooks)
    }

    pub(super) async fn all_integration_ids(&self) -> Result<Vec<u128>, Error> {
        self.require_bot_list().await?;
        let hooks = self.store.records::<ListedHook>().list_all(0).await?;
        let bots = self.store.records::<ListedBot>().list_slots().await?;
        let hook_ids = hooks.iter().map(|hook| hook.id.as_u128());
        Ok(hook_ids.chain(bots.iter().map(|listed| listed.bot.as_u128())).collect())
    }

    async fn require_bot_list(&self) -> Result<(), Error> {
        if self.server_rights.administration().await?.are_bots_listed {
            Ok(())
        } else {
            self.list_all_bots().await
        }
    }

    /// Adds the bots that earlier releases have created to the list of all bots.
    pub(crate) async fn list_all_bots(&self) -> Result<(), Error> {
        let mut pager = Pager::default();
        while pager.has_more() {
            for account in pager.advance(self.store.all_users(pager.cursor(), PAGE).await?) {
                if is_bot(account.user) && self.directory.bot(account.user).await?.is_some() {
                    let listed = ListedBot { bot: account.user };
                    self.store
                        .records()
                        .change(listed.key(), |stored| stored.is_none().then(|| listed.clone()))
                        .await?;
                }
            }
        }
        self.server_rights
            .change_administration(|document| {
                document.are_bots_listed = true;
                Ok(())
            })
            .await
    }

    /// Makes the server that delivers an outgoing webhook read it again.
    pub(super) async fn restart_deliveries(&self, hook: &OutgoingHook) -> Result<(), Error> {
        let next = |listed: Option<ListedHook>| {
            let resumed = listed.map_or(0, |listed| listed.resumed + 1);
            (hook.state == HookState::Active).then(|| ListedHook::of(hook, resumed))
        };
        self.store.records().change(ListedHook::of(hook, 0).key(), next).await?;
        Ok(())
    }

    async fn switch_bot(&self, bot: UserId, switched_off: bool) -> Result<(), Error> {
        if switched_off {
            return self.account_states.disable(bot).await;
        }
        // If its owner has named it like the bot of a webhook, it was read as one from the columns of version 0.2.0.
        self.store.set_kind(bot, AccountKind::Bot).await?;
        self.account_states.enable(bot).await
    }

    async fn switch_in_room(
        &self,
        room: RoomId,
        found: &Integration,
        switched_off: bool,
    ) -> Result<(), Error> {
        let key = (room.as_u128(), found.id.as_u128());
        if found.kind == IntegrationKind::IncomingWebhook {
            self.store.records().change(key, |hook| Some(IncomingHook { switched_off, ..hook? })).await?;
        } else if found.kind == IntegrationKind::Command {
            let key = Command::key_of(room, found.name.trim_start_matches('/'));
            self.store.records().change(key, |command| Some(Command { switched_off, ..command? })).await?;
        } else if let Some(hook) =
            self.store.records().change(key, |hook| Some(OutgoingHook { switched_off, ..hook? })).await?
        {
            self.restart_deliveries(&hook).await?;
        }
        Ok(())
    }

    async fn find_integrations(&self, ids: Vec<u128>) -> Result<Vec<Integration>, Error> {
        let found = stream::iter(ids).map(|id| self.find_integration(id)).buffered(CONCURRENT);
        Ok(found.try_collect::<Vec<_>>().await?.into_iter().flatten().collect())
    }

    pub(super) async fn existing_integration(&self, id: RecordId) -> Result<Integration, Error> {
        let found = self.find_integration(id.as_u128()).await?;
        found.ok_or_else(|| Error::new(ErrorCode::NotFound, "no such bot, webhook or command"))
    }

    pub(super) async fn find_integration(&self, id: u128) -> Result<Option<Integration>, Error> {
        let Some(mut found) = self.stored_integration(id).await? else { return Ok(None) };
        if let Some(issued) = found.issued() {
            found.is_exempt = issued.is_exempt(&*self.store, found.owner).await?;
            found.validity = issued.validity(&*self.store, found.owner).await?;
        }
        Ok(Some(found))
    }

    async fn stored_integration(&self, id: u128) -> Result<Option<Integration>, Error> {
        let described = |kind, name, owner, room, switched_off| Integration {
            kind,
            id: RecordId::from_u128(id),
            name,
            owner,
            room,
            switched_off,
            is_exempt: false,
            validity: Validity::Valid,
            outgoing: None,
        };
        let bot = UserId::from_u128(id);
        if !is_bot(bot) {
            let Some(ListedHook { room, .. }) = self.store.records().get((0, id)).await? else {
                return Ok(None);
            };
            return Ok(self.store.records::<OutgoingHook>().get((room.as_u128(), id)).await?.map(|hook| {
                Integration {
                    outgoing: Some(hook.clone()),
                    ..described(
                        IntegrationKind::OutgoingWebhook,
                        String::new(),
                        hook.created_by,
                        Some(room),
                        hook.switched_off,
                    )
                }
            }));
        }
        let Some(Bot { owner, room, .. }) = self.directory.bot(bot).await? else { return Ok(None) };
        let Some(place) = room else {
            let account = self.store.user(bot).await?;
            return Ok(account.map(|account| {
                let switched_off = !account.may_act();
                described(IntegrationKind::Bot, account.display_name, owner, None, switched_off)
            }));
        };
        if let Some(hook) = self.store.records::<IncomingHook>().get((place.as_u128(), id)).await? {
            let validity =
                if self.bots.has_lost_its_user(&hook).await? { Validity::Invalid } else { Validity::Valid };
            let kind = IntegrationKind::IncomingWebhook;
            return Ok(Some(Integration {
                validity,
                ..described(kind, hook.name, hook.created_by, room, hook.switched_off)
            }));
        }
        let command = self
            .store
            .records::<Command>()
            .list(place.as_u128())
            .await?
            .into_iter()
            .find(|command| command.bot == bot);
        Ok(command.map(|command| {
            described(
                IntegrationKind::Command,
                format!("/{}", command.name),
                command.created_by,
                room,
                command.switched_off,
            )
        }))
    }
}

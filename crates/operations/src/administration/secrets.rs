//! Finds the secrets of integrations that still work for a user who has left, and replaces them.
//!
//! A secret belongs to the user who has received it, or who has chosen the program that it reaches. A hand-over does not change that.

use std::collections::BTreeSet;

use futures_util::{StreamExt, TryStreamExt, stream};
use protocol::{ErrorCode, UserId};
use store::{
    rules::{
        people::account_policy::Validity,
        programs::{
            bots::{Bot, BotToken, is_bot},
            integrations::{HookState, IncomingHook, ListedHook, OutgoingHook, RecordId},
        },
    },
    traits::accounts::UserRecord,
};

use super::{
    Administration,
    integrations::{Integration, IntegrationKind},
};
use crate::{error::Error, principal::Principal, room_management::by_administrators::CONCURRENT};

/// Accounts that are read at once.
const PAGE: usize = 200;

/// An integration through which a user can read or write without their account.
#[derive(Debug, Clone)]
pub struct WorkingSecret {
    /// The bot, webhook or command.
    pub integration: Integration,
    /// Who has the bot's token or the incoming webhook's URL, or has chosen the receiver of the outgoing webhook or command.
    pub holder: UserId,
}

impl Administration {
    /// The secrets of a user that work, apart from the tokens of the bots that they own. It reads all integrations of the server.
    pub async fn working_secrets_of(&self, by: Principal, user: UserId) -> Result<Vec<WorkingSecret>, Error> {
        let held = self.integrations_held_by(by, user).await?.into_iter().filter(works);
        Ok(held.map(|integration| WorkingSecret { integration, holder: user }).collect())
    }

    /// The same, with those that are switched off or have stopped: their secrets would work again with them.
    pub async fn integrations_held_by(&self, by: Principal, user: UserId) -> Result<Vec<Integration>, Error> {
        self.server_rights.require_administrator(by).await?;
        let mut held = Vec::new();
        for (id, _) in self.all_holders().await?.into_iter().filter(|(_, holder)| *holder == user) {
            held.extend(self.find_integration(id).await?);
        }
        Ok(held)
    }

    /// Gives an incoming webhook of any room a new URL, and returns it.
    ///
    /// # Errors
    /// `not_found`; `conflict` for another kind of integration.
    pub async fn renew_webhook_url(&self, by: Principal, id: RecordId) -> Result<String, Error> {
        self.server_rights.require_administrator(by).await?;
        let found = self.existing_integration(id).await?;
        let Some(room) = found.room.filter(|_| found.kind == IntegrationKind::IncomingWebhook) else {
            return Err(Error::new(ErrorCode::Conflict, "only an incoming webhook has a URL to renew"));
        };
        let (_, token) = self.bots.replace_hook_token(by, room, UserId::from_u128(id.as_u128())).await?;
        Ok(format!("{}/v1/hooks/{}", self.policy.public_url, token.text()))
    }

    /// The same as [`Self::working_secrets_of`], for all users who are disabled or erased.
    pub(super) async fn secrets_of_former_users(&self) -> Result<Vec<WorkingSecret>, Error> {
        let held = self.all_holders().await?;
        let holders = Vec::from_iter(held.iter().map(|(_, holder)| *holder).collect::<BTreeSet<_>>());
        let mut closed = BTreeSet::new();
        for page in holders.chunks(PAGE) {
            let accounts = self.store.users(page).await?;
            closed.extend(accounts.into_iter().filter(UserRecord::is_closed).map(|account| account.user));
        }
        let mut working = Vec::new();
        for (id, holder) in held.into_iter().filter(|(_, holder)| closed.contains(holder)) {
            let found = self.find_integration(id).await?.filter(works);
            working.extend(found.map(|integration| WorkingSecret { integration, holder }));
        }
        Ok(working)
    }

    /// Ends what a user can still read with after an earlier hand-over: revokes the tokens, and switches the rest off.
    pub(super) async fn replace_secrets_of(&self, by: Principal, user: UserId) -> Result<(), Error> {
        for integration in self.integrations_held_by(by, user).await? {
            match integration.kind {
                IntegrationKind::Bot => {
                    let (tokens, _) =
                        self.bots.tokens_of(UserId::from_u128(integration.id.as_u128())).await?;
                    for token in tokens.iter().filter(|token| token.first_owner == Some(user)) {
                        self.bots.delete_token(token).await?;
                    }
                }
                IntegrationKind::Command | IntegrationKind::OutgoingWebhook if !integration.switched_off => {
                    self.switch_integration(by, integration.id, true).await?;
                }
                IntegrationKind::Command
                | IntegrationKind::OutgoingWebhook
                | IntegrationKind::IncomingWebhook => {}
            }
        }
        Ok(())
    }

    /// The id of each integration with each of its holders.
    async fn all_holders(&self) -> Result<Vec<(u128, UserId)>, Error> {
        let of_one = |id| async move {
            Ok::<_, Error>(Vec::from_iter(self.holders_of(id).await?.into_iter().map(|holder| (id, holder))))
        };
        stream::iter(self.all_integration_ids().await?).map(of_one).buffered(CONCURRENT).try_concat().await
    }

    async fn holders_of(&self, id: u128) -> Result<BTreeSet<UserId>, Error> {
        let bot = UserId::from_u128(id);
        if !is_bot(bot) {
            let Some(ListedHook { room, .. }) = self.store.records().get((0, id)).await? else {
                return Ok(BTreeSet::new());
            };
            let hook = self.store.records::<OutgoingHook>().get((room.as_u128(), id)).await?;
            return Ok(hook.iter().map(|hook| hook.first_creator.unwrap_or(hook.created_by)).collect());
        }
        match self.directory.bot(bot).await? {
            // The bot of a webhook or command keeps its first owner.
            Some(Bot { owner, room: Some(room), .. }) => {
                let hook = self.store.records::<IncomingHook>().get((room.as_u128(), id)).await?;
                Ok([hook.and_then(|hook| hook.renewed_by).unwrap_or(owner)].into())
            }
            Some(_)
                if self
                    .store
                    .records::<BotToken>()
                    .list(id)
                    .await?
                    .iter()
                    .any(|one| one.first_owner.is_some()) =>
            {
                Ok(self.bots.tokens_of(bot).await?.0.iter().filter_map(|token| token.first_owner).collect())
            }
            Some(_) | None => Ok(BTreeSet::new()),
        }
    }
}

/// What is paused counts, because it works again after its owner's next sign-in.
fn works(integration: &Integration) -> bool {
    !integration.switched_off
        && integration.validity != Validity::Invalid
        && integration.outgoing.as_ref().is_none_or(|hook| hook.state == HookState::Active)
}

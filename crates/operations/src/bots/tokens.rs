//! Creates, lists and revokes the tokens of bots. [`crate::credentials`] verifies them.

use std::collections::HashSet;

use actors::users::SignOutScope;
use protocol::{CloseCode, DeviceId, ErrorCode, Millis, UserId, limits};
use store::{rules::programs::bots::BotToken, traits::documents::Record};

use super::Bots;
use crate::{
    audit::Action, credentials::bot_tokens::TokenWish, error::Error, principal::SignedIn, validate::Validator,
};

/// Most valid tokens of one bot.
const MAX_TOKENS: usize = 20;
/// The longest lifetime that can be chosen: ten years.
const MAX_LIFETIME: Millis = 3_653 * 24 * 60 * 60_000;

impl Bots {
    /// Creates a token for a bot that the caller owns, and returns it with its secret text.
    pub async fn create_bot_token(
        &self,
        caller: SignedIn,
        bot: UserId,
        mut wish: TokenWish,
    ) -> Result<(BotToken, String), Error> {
        if self.own_bot(caller, bot).await?.owner != caller.user {
            // With a token, an administrator of the server could read the bot's rooms.
            return Err(Error::new(ErrorCode::Forbidden, "only its owner may create a token for a bot"));
        }
        let mut rules = Validator::default();
        wish.name = rules.line("name", &wish.name, limits::DISPLAY_NAME_CHARS);
        rules.require(
            !wish.scopes.is_empty(),
            "scopes",
            "must have at least one of read, write, join and files",
        );
        let is_lifetime = wish.lifetime.is_none_or(|lifetime| (1_000..=MAX_LIFETIME).contains(&lifetime));
        rules.require(is_lifetime, "expires_in_s", "must be between a second and ten years");
        rules.finish()?;
        wish.scopes.sort_unstable();
        wish.scopes.dedup();
        let check =
            |count| Error::limit(count, MAX_TOKENS, format!("a bot can have at most {MAX_TOKENS} tokens"));
        let turn = self.quotas.counting.lock((BotToken::KIND.name, bot.as_u128())).await;
        let (valid, expired) = self.tokens_of(bot).await?;
        check(valid.len() + 1)?;
        let (token, text) = self.credentials.create_bot_token(bot, caller.user, wish).await?;
        // Another server may have added one meanwhile.
        let checked = check(self.tokens_of(bot).await?.0.len());
        drop(turn);
        for token in expired.iter().chain(checked.is_err().then_some(&token)) {
            self.delete_token(token).await?;
        }
        checked?;
        self.audit.record(caller.action(Action::BotTokenCreated, bot).with_detail(token.id)).await;
        Ok((token, text))
    }

    /// The valid tokens of a bot that the caller manages, the oldest first.
    pub async fn bot_tokens(&self, caller: SignedIn, bot: UserId) -> Result<Vec<BotToken>, Error> {
        self.own_bot(caller, bot).await?;
        let (mut valid, _) = self.tokens_of(bot).await?;
        valid.sort_by_key(|token| token.created_at);
        Ok(valid)
    }

    /// Revokes a token of a bot that the caller manages, and closes its connections.
    pub async fn revoke_bot_token(&self, caller: SignedIn, bot: UserId, id: DeviceId) -> Result<(), Error> {
        self.own_bot(caller, bot).await?;
        let token = self.store.records::<BotToken>().get((bot.as_u128(), id.as_u128())).await?;
        self.delete_token(&token.ok_or_else(|| Error::new(ErrorCode::NotFound, "no such token"))?).await?;
        self.audit.record(caller.action(Action::BotTokenRevoked, bot).with_detail(id)).await;
        Ok(())
    }

    pub(crate) async fn delete_token(&self, token: &BotToken) -> Result<(), Error> {
        self.sessions
            .revoke_sessions(token.bot, SignOutScope::Device(token.id), CloseCode::SignedOut)
            .await?;
        self.store.records::<BotToken>().delete(token.key()).await?;
        Ok(())
    }

    /// The tokens of a bot that are valid, and the others.
    pub(crate) async fn tokens_of(&self, bot: UserId) -> Result<(Vec<BotToken>, Vec<BotToken>), Error> {
        // In this order, because a new token gets its session first.
        let all = self.store.records::<BotToken>().list(bot.as_u128()).await?;
        let (sessions, now) = (self.store.sign_ins(bot).await?, self.clock.now());
        let valid: HashSet<DeviceId> =
            sessions.iter().filter(|one| one.expires_at > now).map(|one| one.device).collect();
        Ok(all.into_iter().partition(|token| valid.contains(&token.id)))
    }
}

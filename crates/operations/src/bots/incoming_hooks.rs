//! The incoming webhooks that a room's administrators manage.

use protocol::{ErrorCode, RoomId, UserId};
use store::{StoreError, rules::programs::integrations::IncomingHook, traits::documents::Record};

use super::Bots;
use crate::{
    audit::Action,
    credentials::secret::KeyedSecret,
    error::Error,
    principal::{Principal, SignedIn},
    room_access::RoomAccess,
    validate::Validator,
};

impl Bots {
    /// Creates an incoming webhook and its bot. Returns the webhook and its token.
    pub async fn create_hook(
        &self,
        caller: SignedIn,
        room: RoomId,
        name: &str,
    ) -> Result<(IncomingHook, KeyedSecret), Error> {
        let name = Validator::check(|rules| rules.room_name(name))?;
        self.room_for_integration::<IncomingHook>(room, caller.user).await?;
        let bot = self.create_room_bot(caller.user, room, name.clone()).await?;
        let token = KeyedSecret::new((room.as_u128(), bot.as_u128()), &*self.random);
        let hook = IncomingHook {
            room,
            bot,
            name,
            hash: token.hash(),
            created_by: caller.user,
            created_at: self.clock.now(),
            switched_off: false,
            renewed_by: None,
        };
        self.store_integration(&hook, room, Some(bot)).await?;
        self.audit.record(caller.action(Action::HookCreated, bot).with_detail(room)).await;
        Ok((hook, token))
    }

    /// Replaces the token of an incoming webhook.
    pub async fn renew_hook(
        &self,
        caller: SignedIn,
        access: RoomAccess,
        id: UserId,
    ) -> Result<(IncomingHook, KeyedSecret), Error> {
        let room = access.id();
        access.may_administer()?.not_encrypted("webhooks")?;
        self.replace_hook_token(caller.into(), room, id).await
    }

    /// The same, for a caller who has checked that `by` may do this.
    pub(crate) async fn replace_hook_token(
        &self,
        by: Principal,
        room: RoomId,
        id: UserId,
    ) -> Result<(IncomingHook, KeyedSecret), Error> {
        let token = KeyedSecret::new((room.as_u128(), id.as_u128()), &*self.random);
        let renewed = |hook: Option<IncomingHook>| {
            Some(IncomingHook { hash: token.hash(), renewed_by: Some(by.author()), ..hook? })
        };
        let hook = self.store.records().change(token.key(), renewed).await?.ok_or_else(no_such_hook)?;
        self.audit.record(by.action(Action::HookRenewed, id).with_detail(room)).await;
        Ok((hook, token))
    }

    /// Whether the user who answers for the URL of an incoming webhook is disabled, erased, or removed from its room. Then the URL does not
    /// work until somebody renews it. After a hand-over that has kept the URL, the recipient answers for it.
    pub(crate) async fn has_lost_its_user(&self, hook: &IncomingHook) -> Result<bool, StoreError> {
        let user = hook.renewed_by.unwrap_or(hook.created_by);
        let (account, member) = tokio::try_join!(self.store.user(user), self.store.member(hook.room, user))?;
        Ok(account.is_some_and(|account| account.is_closed())
            || member.is_some_and(|member| member.state.is_removed()))
    }

    /// Lets the bot of an incoming webhook write again.
    pub async fn restore_hook(
        &self,
        caller: SignedIn,
        access: RoomAccess,
        id: UserId,
    ) -> Result<IncomingHook, Error> {
        let room = access.id();
        access.may_administer()?.not_encrypted("webhooks")?;
        let hook = self
            .store
            .records::<IncomingHook>()
            .get((room.as_u128(), id.as_u128()))
            .await?
            .ok_or_else(no_such_hook)?;
        self.restore_room_bot(caller, room, hook.bot).await?;
        Ok(hook)
    }

    /// Deletes an incoming webhook, and removes its bot from the room.
    pub async fn delete_hook(&self, caller: SignedIn, access: RoomAccess, id: UserId) -> Result<(), Error> {
        let room = access.may_administer()?.id();
        let hooks = self.store.records::<IncomingHook>();
        let hook = hooks.get((room.as_u128(), id.as_u128())).await?.ok_or_else(no_such_hook)?;
        self.account_states.remove_bot_from(room, hook.bot).await?;
        hooks.delete(hook.key()).await?;
        self.audit.record(caller.action(Action::HookDeleted, id).with_detail(room)).await;
        Ok(())
    }

    /// The incoming webhooks of a room, the oldest first.
    pub async fn incoming_hooks(&self, room: RoomId) -> Result<Vec<IncomingHook>, Error> {
        let mut hooks = self.store.records::<IncomingHook>().list(room.as_u128()).await?;
        hooks.sort_by_key(|hook| hook.created_at);
        Ok(hooks)
    }

    /// The webhook with this token, and whether it accepts messages.
    pub async fn hook_with(&self, token: &KeyedSecret) -> Result<Option<(IncomingHook, bool)>, StoreError> {
        let hook = self.store.records::<IncomingHook>().get(token.key()).await?;
        let Some(hook) = hook.filter(|hook| hook.hash == token.hash()) else { return Ok(None) };
        let works = !hook.switched_off && !self.has_lost_its_user(&hook).await?;
        Ok(Some((hook, works)))
    }
}

fn no_such_hook() -> Error {
    Error::new(ErrorCode::NotFound, "no such webhook")
}

//! What a backend sets for all its rooms.

use protocol::ErrorCode;
use store::rules::programs::{
    backends::{Backend, MessageHook},
    feed::FeedWebhook,
};

use super::{BackendCaller, Backends};
use crate::{audit::Action, error::Error, principal::Principal};

/// The highest value of [`Backend::unread_after_s`].
const MAX_UNREAD_AFTER_S: u32 = 24 * 60 * 60;

impl Backends {
    /// Sets after how many seconds the backend is told that a user has not read a message.
    pub async fn set_unread_delay(&self, caller: &BackendCaller, seconds: u32) -> Result<(), Error> {
        if !(1..=MAX_UNREAD_AFTER_S).contains(&seconds) {
            return Err(Error::field("unread_after_s", "must be between 1 and 86,400"));
        }
        let set = |backend: &mut Backend| {
            backend.unread_after_s = seconds;
            Ok(())
        };
        self.change_backend(caller.id, set).await
    }

    /// Switches read receipts on or off.
    pub async fn set_read_receipts(&self, caller: &BackendCaller, are_on: bool) -> Result<(), Error> {
        let set = |backend: &mut Backend| {
            backend.read_receipts = are_on;
            Ok(())
        };
        self.change_backend(caller.id, set).await?;
        self.rooms.servers().distribute_settings().await;
        Ok(())
    }

    /// Replaces the message hook with what `change` makes of it, and returns the result. All servers that can be reached use it by then.
    pub async fn change_message_hook(
        &self,
        caller: &BackendCaller,
        change: impl Fn(Option<&MessageHook>) -> Option<MessageHook> + Send + Sync,
    ) -> Result<Option<MessageHook>, Error> {
        let set = |backend: &mut Backend| {
            require_key(backend, caller)?;
            let new = change(backend.message_hook.as_ref());
            Ok((std::mem::replace(&mut backend.message_hook, new.clone()), new))
        };
        let (old, new) = self.change_backend(caller.id, set).await?;
        self.rooms.servers().distribute_settings().await;
        if old != new {
            let action = if new.is_some() { Action::MessageHookSet } else { Action::MessageHookDeleted };
            self.audit.record(caller.principal().action(action, &caller.name)).await;
        }
        Ok(new)
    }

    /// Replaces the webhook with what `change` makes of it, and returns the result.
    pub async fn change_backend_webhook(
        &self,
        caller: &BackendCaller,
        change: impl Fn(Option<FeedWebhook>) -> FeedWebhook + Send + Sync,
    ) -> Result<Option<FeedWebhook>, Error> {
        let key = Backend::key_of(caller.id);
        let check_key = async || {
            self.store
                .records::<Backend>()
                .get(key)
                .await?
                .map_or(Ok(()), |backend| require_key(&backend, caller))
        };
        check_key().await?;
        let hook = self.store.records().change(key, |old| Some(change(old))).await?;
        if let Err(error) = check_key().await {
            self.pause_backend_webhook(caller.id, |set_by| set_by == Some(caller.key)).await?;
            return Err(error);
        }
        self.rooms.servers().feed_changed(caller.id);
        Ok(hook)
    }

    /// Deletes a backend's webhook and message hook, whose URLs and secrets a leaked key could change and read.
    pub async fn delete_backend_hooks(&self, by: Principal, name: &str) -> Result<(), Error> {
        let id = self.administered_backend(by, name).await?;
        self.store.records::<FeedWebhook>().delete(Backend::key_of(id)).await?;
        let delete = |backend: &mut Backend| {
            backend.message_hook = None;
            Ok(())
        };
        self.change_backend(id, delete).await?;
        self.rooms.servers().distribute_settings().await;
        self.audit.try_record(by.action(Action::BackendHooksDeleted, name)).await
    }
}

/// A request that has begun with a valid key may outlast its revocation.
fn require_key(backend: &Backend, caller: &BackendCaller) -> Result<(), Error> {
    let is_valid = backend.keys.iter().any(|key| key.id == caller.key);
    is_valid.then_some(()).ok_or_else(|| Error::new(ErrorCode::Unauthenticated, "the API key was revoked"))
}

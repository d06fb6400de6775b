//! What a backend sets for all its rooms.

use store::rules::programs::{
    backends::{Backend, MessageHook},
    feed::FeedWebhook,
};

use super::BackendCaller;
use crate::{Error, Operations, audit::Action, principal::Principal};

/// The highest value of [`Backend::unread_after_s`].
const MAX_UNREAD_AFTER_S: u32 = 24 * 60 * 60;

impl Operations {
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
            let new = change(backend.message_hook.as_ref());
            Ok((std::mem::replace(&mut backend.message_hook, new.clone()), new))
        };
        let (old, new) = self.change_backend(caller.id, set).await?;
        self.rooms.servers().distribute_settings().await;
        if old != new {
            let action = if new.is_some() { Action::MessageHookSet } else { Action::MessageHookDeleted };
            self.audit(caller.principal().action(action, &caller.name)).await;
        }
        Ok(new)
    }

    /// Whether a backend has a webhook or a message hook.
    pub async fn has_backend_hooks(&self, by: Principal, name: &str) -> Result<bool, Error> {
        let key = Backend::key_of(self.administered_backend(by, name).await?);
        let message_hook = self.records::<Backend>().get(key).await?.and_then(|backend| backend.message_hook);
        Ok(message_hook.is_some() || self.records::<FeedWebhook>().get(key).await?.is_some())
    }

    /// Deletes a backend's webhook and message hook, whose URLs and secrets a leaked key could change and read.
    pub async fn delete_backend_hooks(&self, by: Principal, name: &str) -> Result<(), Error> {
        let id = self.administered_backend(by, name).await?;
        self.records::<FeedWebhook>().delete(Backend::key_of(id)).await?;
        let delete = |backend: &mut Backend| {
            backend.message_hook = None;
            Ok(())
        };
        self.change_backend(id, delete).await?;
        self.rooms.servers().distribute_settings().await;
        self.try_audit(by.action(Action::BackendHooksDeleted, name)).await
    }
}

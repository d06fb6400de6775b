//! What a backend sets for all its rooms.

use store::rules::programs::backends::{Backend, MessageHook};

use super::BackendCaller;
use crate::{Error, Operations, audit::Action};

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
}

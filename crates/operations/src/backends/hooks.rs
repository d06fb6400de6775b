//! The programs that a backend has the server call: its webhook and its message hook.

use protocol::ErrorCode;
use store::rules::programs::{
    backends::{Backend, MessageHook},
    feed::{FeedCursor, FeedWebhook, Journal},
};

use crate::{
    audit::Action,
    backends::{BackendCaller, Backends},
    error::Error,
    principal::Principal,
    receivers::ReceiverWish,
};

const DEFAULT_TIMEOUT_MS: u32 = 1_500;

impl Backends {
    /// Sets the message hook. What is left out keeps its value.
    pub async fn set_message_hook(
        &self,
        caller: &BackendCaller,
        wish: ReceiverWish,
        timeout_ms: Option<u32>,
        accepts_on_failure: Option<bool>,
    ) -> Result<Option<MessageHook>, Error> {
        if timeout_ms.is_some_and(|timeout| !(100..=3_000).contains(&timeout)) {
            return Err(Error::field("timeout_ms", "must be between 100 and 3,000"));
        }
        let replace = |old: Option<&MessageHook>| {
            Some(MessageHook {
                receiver: wish.receiver(old.map(|old| &old.receiver), &*self.random),
                timeout_ms: timeout_ms.or(old.map(|old| old.timeout_ms)).unwrap_or(DEFAULT_TIMEOUT_MS),
                accepts_on_failure: accepts_on_failure
                    .or(old.map(|old| old.accepts_on_failure))
                    .unwrap_or(false),
                last_failure: None,
                set_by: Some(caller.key),
            })
        };
        self.change_message_hook(caller, replace).await
    }

    /// Deletes the message hook, if there is one.
    pub async fn delete_message_hook(&self, caller: &BackendCaller) -> Result<(), Error> {
        self.change_message_hook(caller, |_| None).await.map(drop)
    }

    /// Replaces the message hook with what `change` makes of it, and returns the result. All servers that can be reached use it by then.
    async fn change_message_hook(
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

    /// Sets the webhook. It continues at `after`, or else where the old one has stopped, or else at the end of the feed.
    pub async fn set_webhook(
        &self,
        caller: &BackendCaller,
        wish: ReceiverWish,
        after: Option<FeedCursor>,
    ) -> Result<Option<FeedWebhook>, Error> {
        let (key, end) = (Backend::key_of(caller.id), Journal::of(&*self.store, caller.id).end().await?);
        let replace = |old: Option<FeedWebhook>| FeedWebhook {
            backend: caller.id,
            cursor: after.or(old.as_ref().map(|old| old.cursor)).unwrap_or(end),
            receiver: wish.receiver(old.as_ref().map(|old| &old.receiver), &*self.random),
            failures: 0,
            last_error: None,
            set_by: Some(caller.key),
        };
        let check_key = async || {
            self.store
                .records::<Backend>()
                .get(key)
                .await?
                .map_or(Ok(()), |backend| require_key(&backend, caller))
        };
        check_key().await?;
        let hook = self.store.records().change(key, |old| Some(replace(old))).await?;
        if let Err(error) = check_key().await {
            self.pause_backend_webhook(caller.id, |set_by| set_by == Some(caller.key)).await?;
            return Err(error);
        }
        self.rooms.servers().feed_changed(caller.id);
        Ok(hook)
    }

    /// The backend's webhook, if it has one.
    pub async fn webhook(&self, caller: &BackendCaller) -> Result<Option<FeedWebhook>, Error> {
        Ok(self.store.records().get(Backend::key_of(caller.id)).await?)
    }

    /// The webhooks of all backends.
    pub async fn all_webhooks(&self) -> Result<Vec<FeedWebhook>, Error> {
        Ok(self.store.records().list(0).await?)
    }

    /// Deletes the backend's webhook, if it has one.
    pub async fn delete_webhook(&self, caller: &BackendCaller) -> Result<(), Error> {
        self.store.records::<FeedWebhook>().delete(Backend::key_of(caller.id)).await?;
        Ok(())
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

//! Creates, replaces and revokes API keys. A backend begins with its first key, and stays when it has none.

use protocol::{ErrorCode, Millis};
use store::{
    rules::{
        notifications::devices::REGISTRATION_LIFETIME,
        programs::{
            backends::{ApiKey, Backend, BackendId, BackendPush, KeyId, KeyScope},
            feed::FeedWebhook,
            integrations::{Receiver, RecordId},
        },
    },
    traits::accounts::{AccountKind, ProfileChange, UserRecord},
};

use super::Backends;
use crate::{audit::Action, error::Error, principal::Principal, validate::Validator};

/// Most keys of one backend.
const MAX_KEYS: usize = 10;
/// Most backends of a server.
const MAX_BACKENDS: usize = 100;
/// How long a key works after another one has replaced it.
const REPLACED_FOR: Millis = 24 * 60 * 60_000;
/// The first value of [`Backend::unread_after_s`].
const UNREAD_AFTER_S: u32 = 60;

/// What a new key is for.
#[derive(Debug, Default)]
pub struct KeyWish {
    /// Default: those of the replaced key, or else all.
    pub scopes: Option<Vec<KeyScope>>,
    /// The name under which the backend's system messages appear.
    pub display_name: Option<String>,
    /// The key that this one replaces, which expires a day later.
    pub replaces: Option<KeyId>,
}

/// A new key. Not `Debug`, because its text is secret.
pub struct NewKey {
    /// Its record.
    pub key: ApiKey,
    /// Its text, which is shown only now.
    pub text: String,
}

impl Backends {
    /// Creates a key, and the backend if it is new.
    ///
    /// # Errors
    /// `invalid`, `too_many`, or `not_found` for the replaced key.
    pub async fn create_key(&self, by: Principal, name: &str, wish: KeyWish) -> Result<NewKey, Error> {
        self.server_rights.require_administrator(by).await?;
        let (name, display_name) = Validator::check(|rules| {
            rules.require(
                wish.scopes.as_ref().is_none_or(|scopes| !scopes.is_empty()),
                "scopes",
                "must not be empty",
            );
            (rules.user_name(name), wish.display_name.as_deref().map(|name| rules.display_name(name)))
        })?;
        let backend = match wish.replaces {
            Some(_) => self.credentials.backend_named(&name).await?.ok_or_else(no_key)?,
            None => self.create_backend(name).await?,
        };
        let (id, now) = (KeyId(self.random.bits() as u32), self.clock.now());
        let text = self.credentials.key_text(&backend, id).await?;
        self.name_system_user(&backend, display_name).await?;
        let add = |backend: &mut Backend| {
            let mut scopes = KeyScope::ALL.to_vec();
            if let Some(replaced) = wish.replaces {
                let replaced = backend.keys.iter_mut().find(|key| key.id == replaced).ok_or_else(no_key)?;
                replaced.expires_at.get_or_insert(now + REPLACED_FOR);
                scopes.clone_from(&replaced.scopes);
            }
            if let Some(wanted) = &wish.scopes {
                scopes = KeyScope::ALL.into_iter().filter(|scope| wanted.contains(scope)).collect();
            }
            let key = ApiKey { id, scopes, created_at: now, expires_at: None };
            backend.keys.push(key.clone());
            Error::limit(backend.keys.len(), MAX_KEYS, format!("a backend has at most {MAX_KEYS} keys"))?;
            Ok(key)
        };
        let key = self.change_backend(backend.id, add).await?;
        self.audit.record(by.action(Action::KeyCreated, &backend.name).with_detail(id)).await;
        Ok(NewKey { key, text })
    }

    /// Revokes a key, the tokens that it has signed, and the devices that these have registered. All the backend's users have to connect again.
    /// The hooks that it may have set are paused. Returns whether there are any.
    pub async fn revoke_key(&self, by: Principal, name: &str, id: KeyId) -> Result<bool, Error> {
        self.server_rights.require_administrator(by).await?;
        let backend = self.credentials.backend_named(name).await?.ok_or_else(no_key)?;
        let now = self.clock.now();
        let key = backend.keys.iter().find(|key| key.id == id).ok_or_else(no_key)?;
        let may_have_set = |set_by: Option<KeyId>| {
            set_by.map_or(key.scopes.contains(&KeyScope::Read), |setter| setter == id)
        };
        // First, because a revocation that is interrupted can be repeated only while the key exists.
        let has_paused_webhook = self.pause_backend_webhook(backend.id, may_have_set).await?;
        let remove = |backend: &mut Backend| {
            let place = backend.keys.iter().position(|key| key.id == id).ok_or_else(no_key)?;
            backend.push.revoked_keys.retain(|(_, at)| now < at + REGISTRATION_LIFETIME);
            backend.push.revoked_keys.push((id, now));
            backend.keys.remove(place);
            let hook = backend.message_hook.as_mut().filter(|hook| may_have_set(hook.set_by));
            Ok(hook.map(|hook| hook.receiver = Receiver::PAUSED).is_some())
        };
        let has_paused_hook = self.change_backend(backend.id, remove).await?;
        self.rooms.servers().key_revoked(backend.id);
        // The key may have set the webhook again in between.
        self.pause_backend_webhook(backend.id, |set_by| set_by == Some(id)).await?;
        if has_paused_hook {
            self.rooms.servers().distribute_settings().await;
        }
        self.audit.try_record(by.action(Action::KeyRevoked, name).with_detail(id)).await?;
        Ok(has_paused_webhook || has_paused_hook)
    }

    /// Pauses a backend's webhook, depending on the key that has set it, and returns whether it did. The webhook keeps its cursor.
    pub(super) async fn pause_backend_webhook(
        &self,
        backend: BackendId,
        is_meant: impl Fn(Option<KeyId>) -> bool + Send + Sync,
    ) -> Result<bool, Error> {
        let pause = |hook: Option<FeedWebhook>| {
            Some(FeedWebhook { receiver: Receiver::PAUSED, ..hook.filter(|hook| is_meant(hook.set_by))? })
        };
        Ok(self.store.records().change(Backend::key_of(backend), pause).await?.is_some())
    }

    /// All backends by name, each with its valid keys and the display name of its system user.
    pub async fn all(&self, by: Principal) -> Result<Vec<(Backend, String)>, Error> {
        self.server_rights.require_administrator(by).await?;
        let mut backends = Vec::new();
        for mut backend in self.store.records::<Backend>().list(0).await? {
            backend.keys = backend.valid_keys(self.clock.now()).cloned().collect();
            let system = self.store.user(backend.id.system_user()).await?;
            let display_name = system.map_or_else(|| backend.name.clone(), |account| account.display_name);
            backends.push((backend, display_name));
        }
        backends.sort_by(|(one, _), (other, _)| one.name.cmp(&other.name));
        Ok(backends)
    }

    async fn create_backend(&self, name: String) -> Result<Backend, Error> {
        let id = BackendId::of_name(&name);
        let (created_at, salt) = (self.clock.now(), RecordId::from_u128(self.random.bits()));
        let new = Backend {
            id,
            name,
            created_at,
            salt,
            keys: Vec::new(),
            unread_after_s: UNREAD_AFTER_S,
            message_hook: None,
            read_receipts: false,
            push: BackendPush::default(),
        };
        let rule = format!("a server has at most {MAX_BACKENDS} backends");
        self.quotas.create_within_limit(&new, |all| Error::limit(all.len(), MAX_BACKENDS, rule)).await?;
        let found = self.credentials.backend_named(&new.name).await?;
        found.ok_or_else(|| {
            Error::field("name", "is too similar to that of another backend: choose another one")
        })
    }

    /// No user can choose a name with a colon.
    async fn name_system_user(&self, backend: &Backend, display_name: Option<String>) -> Result<(), Error> {
        let user = backend.id.system_user();
        if self.store.user(user).await?.is_none() {
            let account = self
                .directory
                .new_bot_account(format!("backend:{}", backend.name), backend.name.clone())
                .await?;
            self.directory.store_account(&UserRecord { user, kind: AccountKind::System, ..account }).await?;
        }
        if display_name.is_some() {
            self.store
                .update_profile(user, &ProfileChange { display_name, ..ProfileChange::default() })
                .await?;
            self.users.profile_changed(user);
        }
        Ok(())
    }

    /// Changes a backend, unless `change` fails. Keys that have expired are removed first.
    pub(super) async fn change_backend<T: Send>(
        &self,
        id: BackendId,
        mut change: impl FnMut(&mut Backend) -> Result<T, Error> + Send,
    ) -> Result<T, Error> {
        let mut outcome = Err(no_key());
        let apply = |stored: Option<Backend>| {
            let mut backend = stored?;
            backend.keys = backend.valid_keys(self.clock.now()).cloned().collect();
            outcome = change(&mut backend);
            outcome.is_ok().then_some(backend)
        };
        self.store.records().change(Backend::key_of(id), apply).await?;
        // Its webhook works only while it has a key that may read.
        self.rooms.servers().feed_changed(id);
        outcome
    }
}

fn no_key() -> Error {
    Error::new(ErrorCode::NotFound, "no such key")
}

//! Lists and ends login sessions.
//!
//! `pending` has the steps of a sign-in that wait for the next request, and `confirmation` the check before grave actions.

pub(crate) mod confirmation;
pub(crate) mod pending;

use std::{sync::Arc, time::Duration};

use actors::{Clock, SecureRandom, Users, users::SignOutScope};
use protocol::{CloseCode, DeviceId, UserId};
use store::{
    Store, StoreError,
    rules::{
        encryption::KeyOwner,
        notifications::devices::Devices,
        programs::{backends::BackendId, bots::is_bot},
    },
    traits::{accounts::SignIn, documents::Record},
};

use crate::{
    audit::{Action, Audit},
    credentials::CredentialService,
    directory::Directory,
    error::Error,
    jobs::{JobQueue, job::Job},
    key_store::KeyStore,
    principal::Principal,
    scheduled::Scheduler,
};

/// By this time, the request that has scheduled a key check has usually done the work itself.
const KEY_CHECK_DELAY: Duration = Duration::from_secs(20);

/// Ends login sessions, and keeps the steps of sign-ins.
pub struct Sessions {
    pub(crate) store: Arc<dyn Store>,
    pub(crate) users: Users,
    pub(crate) credentials: Arc<CredentialService>,
    pub(crate) clock: Arc<dyn Clock>,
    pub(crate) random: Arc<dyn SecureRandom>,
    pub(crate) keys: KeyStore,
    pub(crate) jobs: Arc<JobQueue>,
    pub(crate) audit: Arc<Audit>,
    pub(crate) directory: Arc<Directory>,
    pub(crate) scheduled: Arc<Scheduler>,
}

impl Sessions {
    /// Revokes sessions, closes their connections on all servers with `code`, and tells the user's encrypted rooms.
    ///
    /// Revoking all sessions is how an intruder is locked out, so it also holds the messages that they have scheduled. A single device
    /// usually signs itself out; where it may be in other hands, the caller holds its messages.
    pub(crate) async fn revoke_sessions(
        &self,
        user: UserId,
        which: SignOutScope,
        code: CloseCode,
    ) -> Result<(), Error> {
        self.schedule_key_check(user).await?;
        // The database comes before the connections: otherwise a client could reconnect in between.
        match which {
            SignOutScope::Device(device) => _ = self.store.end_sign_in(device).await?,
            SignOutScope::AllExcept(kept) => _ = self.store.end_sign_ins(user, kept).await?,
        }
        if BackendId::of_user(user).is_some() {
            Devices(&*self.store).remove_all(user).await?;
        }
        self.users.sign_out(user, which, code);
        self.keys.announce_changes(user).await;
        if matches!(which, SignOutScope::AllExcept(_)) && !is_bot(user) {
            Box::pin(self.scheduled.hold_scheduled_by(user, which)).await?;
        }
        Ok(())
    }

    /// Lets sessions expire, and closes their connections on all servers. Unlike after a revocation, the devices keep their encryption keys.
    pub async fn expire_devices(
        &self,
        user: UserId,
        devices: &[DeviceId],
        reason: &str,
    ) -> Result<(), StoreError> {
        if devices.is_empty() {
            return Ok(());
        }
        self.schedule_key_check(user).await?;
        let mut has_expired = false;
        for &device in devices {
            has_expired |= self.credentials.expire(device).await?;
            self.users.sign_out(user, SignOutScope::Device(device), CloseCode::SignedOut);
        }
        self.keys.announce_changes(user).await;
        if has_expired {
            self.audit
                .record(Principal::Operator.action(Action::SessionExpired, user).with_detail(reason))
                .await;
        }
        Ok(())
    }

    /// A user's active sessions, and those with encryption keys that have expired early. A provider may end its sessions every day. If
    /// such a device did not count, the user's other devices would remove it from the key box, and it would have to be unlocked again.
    pub async fn devices_of(&self, user: UserId) -> Result<Vec<SignIn>, StoreError> {
        let (mut sessions, now) = (self.store.sign_ins(user).await?, self.clock.now());
        let may_count = |session: &SignIn| self.credentials.has_expired_early(session);
        let key_box = if sessions.iter().any(may_count) { self.keys.key_box(user).await? } else { None };
        let has_keys = |device| {
            key_box
                .as_ref()
                .is_some_and(|key_box| key_box.devices.iter().any(|one| one.keys.device == device))
        };
        sessions.retain(|session| session.expires_at > now || may_count(session) && has_keys(session.device));
        Ok(sessions)
    }

    /// Call this before a change of a user's devices or keys: then their encrypted rooms learn of the change even after a crash.
    pub async fn schedule_key_check(&self, user: UserId) -> Result<(), StoreError> {
        if self.store.records::<KeyOwner>().get(KeyOwner { user }.key()).await?.is_some() {
            self.jobs.enqueue(Job::CheckKeys { user }, KEY_CHECK_DELAY).await?;
        }
        Ok(())
    }
}

//! Why a login session has ended, and signing in again as the same device.
//!
//! A device's encryption keys belong to the id of its session. After an expiry or a restore, the device keeps them, and its user
//! gets the same id back at the next sign-in. A revoked session is never resumed, and its device deletes the keys: revoking is how
//! people react to theft.

use actors::session::Refusal;
use protocol::{DeviceId, ErrorCode, Millis, UserId};
use serde::Serialize;
use store::{
    StoreError,
    rules::recovery::restores::{Restore, ResumedSession},
    traits::{
        accounts::{SignIn, TokenFamily},
        documents::{Record, Records},
    },
};

use super::{CredentialService, refusals::store_failed, secret::RandomSecret};

/// Most devices that a client can offer to resume.
pub const MAX_RESUMABLE: usize = 10;
/// How far in the past a forced expiry lies, so that it also holds on servers whose clocks are behind.
const BACKDATED: Millis = 10 * 60_000;
/// A refresh may replace the tokens at the same moment.
const EXPIRY_TRIES: usize = 4;

/// Whether a login session is valid, or why it has ended.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize)]
#[serde(rename_all = "snake_case")]
pub enum SessionState {
    /// It is valid.
    Active,
    /// It was not used for too long, its session at the identity provider has ended, or its user needs a second factor.
    Expired,
    /// The server was restored from a backup.
    Restored,
    /// It was signed out, by its user, by a new password, by an operator or because its token was copied; or it never existed.
    Revoked,
}

/// The earlier sessions whose keys a client has, the one to prefer first.
#[derive(Debug, Clone, Copy, Default)]
pub struct Resumable<'a> {
    /// Their ids.
    pub devices: &'a [DeviceId],
    /// Whether all of the client's tabs share a cookie. Then it may also replace the tokens of its own session that is still active.
    pub has_cookie: bool,
}

/// The id of a new session: 48 bits of time, 48 random ones, and a checksum with the user. After a restore, that is all that is known
/// of a session which began after the backup.
pub(super) fn new_device_id(user: UserId, now: Millis, random: u128) -> DeviceId {
    with_checksum(user, u128::from(now) << 80 | random >> 48)
}

fn with_checksum(user: UserId, id: u128) -> DeviceId {
    let start = id >> 32 << 32;
    let hash = blake3::Hasher::new().update(&user.to_bytes()).update(&start.to_be_bytes()).finalize();
    let checksum = hash.as_bytes().first_chunk().copied().map_or(0, u32::from_be_bytes);
    DeviceId::from_u128(start | u128::from(checksum))
}

fn began_at(device: DeviceId) -> Millis {
    (device.as_u128() >> 80) as Millis
}

impl CredentialService {
    /// The state of a session.
    ///
    /// # Errors
    /// Those of the store.
    pub async fn session_state(&self, device: DeviceId) -> Result<SessionState, StoreError> {
        self.state_of(device, self.store.sign_in(device).await?.as_ref()).await
    }

    /// Whether a session has expired only because of [`Self::expire`], and would otherwise still be active.
    pub(crate) fn has_expired_early(&self, session: &SignIn) -> bool {
        let now = self.clock.now();
        (1..=now).contains(&session.expires_at) && now < session.last_used_at + self.settings.sign_in_ms
    }

    /// Lets a session expire now. `false` if it was not active.
    pub(crate) async fn expire(&self, device: DeviceId) -> Result<bool, StoreError> {
        for _ in 0..EXPIRY_TRIES {
            let now = self.clock.now();
            let Some(old) = self.store.sign_in(device).await?.filter(|one| one.expires_at > now) else {
                return Ok(false);
            };
            // With a token that nobody has, a refresh that is under way can't extend the session again.
            let tokens = TokenFamily {
                current: RandomSecret::<32>::random(&*self.random).hash(),
                previous: None,
                rotated_at: now,
            };
            let expires_at = now.saturating_sub(BACKDATED).max(1);
            if self
                .store
                .rotate_tokens(device, old.tokens.current, tokens, old.last_used_at, expires_at)
                .await?
            {
                return Ok(true);
            }
        }
        Err(StoreError::Unavailable("too many concurrent changes of a session".into()))
    }

    async fn state_of(&self, device: DeviceId, stored: Option<&SignIn>) -> Result<SessionState, StoreError> {
        Ok(match stored.map(|sign_in| sign_in.expires_at) {
            Some(0) => SessionState::Restored,
            Some(end) if end <= self.clock.now() => SessionState::Expired,
            Some(_) => SessionState::Active,
            None if self.was_lost_in_restore(device).await? => SessionState::Restored,
            None => SessionState::Revoked,
        })
    }

    async fn was_lost_in_restore(&self, device: DeviceId) -> Result<bool, StoreError> {
        let restores = Records::<Restore>::new(&*self.store).list(0).await?;
        let is_lost =
            restores.iter().any(|one| (one.backed_up_at + 1..=one.restored_at).contains(&began_at(device)));
        Ok(is_lost
            && Records::<ResumedSession>::new(&*self.store)
                .get(ResumedSession { device }.key())
                .await?
                .is_none())
    }

    /// The first offered device that this user may resume. `proven` is the device that the client has a proof for.
    pub(super) async fn find_resumable(
        &self,
        user: UserId,
        offered: Resumable<'_>,
        proven: Option<DeviceId>,
    ) -> Result<Option<DeviceId>, StoreError> {
        for &device in offered.devices.iter().take(MAX_RESUMABLE) {
            let stored = self.store.sign_in(device).await?;
            let is_own = match &stored {
                Some(sign_in) => sign_in.user == user,
                None => with_checksum(user, device.as_u128()) == device,
            };
            let may_resume = is_own
                && match self.state_of(device, stored.as_ref()).await? {
                    SessionState::Expired | SessionState::Restored => true,
                    SessionState::Active => offered.has_cookie && proven == Some(device),
                    SessionState::Revoked => false,
                };
            if may_resume {
                return Ok(Some(device));
            }
        }
        Ok(None)
    }

    /// Gives a session that [`Self::find_resumable`] has found the tokens and times of `new`.
    pub(super) async fn resume(&self, new: &SignIn) -> Result<(), Refusal> {
        if self.try_resume(new).await.map_err(store_failed)? {
            return Ok(());
        }
        Err(Refusal::new(ErrorCode::Unavailable, "this device's session has just changed: try again")
            .retry_after(100))
    }

    async fn try_resume(&self, new: &SignIn) -> Result<bool, StoreError> {
        let SignIn { device, tokens, last_used_at, expires_at, .. } = *new;
        if let Some(old) = self.store.sign_in(device).await? {
            return self
                .store
                .rotate_tokens(device, old.tokens.current, tokens, last_used_at, expires_at)
                .await;
        }
        if !self.was_lost_in_restore(device).await? {
            return Ok(false);
        }
        self.store.create_sign_in(new).await?;
        Records::new(&*self.store).create(&ResumedSession { device }).await
    }
}

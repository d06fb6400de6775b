//! Signs in a program that has no browser, after the pattern of RFC 8628: it shows a short code, and its user approves that code on a
//! device that is signed in.
//!
//! ```text
//!   program: create_device_code ── shows the user code ── sign_in_with_device_code, again and again ──▶ session
//!   browser:                       device_request ── approve_device
//! ```

use std::net::IpAddr;

use protocol::{DeviceId, Millis, UserId};
use serde::{Deserialize, Serialize};
use store::traits::{
    documents::{Lifetime, Record},
    kinds::kind,
};

use super::{NewDevice, SignIns, code_guesses::CodeGuesses};
use crate::{
    audit::Action,
    credentials::{resumption::SessionState, sign_ins::SignInTokens},
    error::Error,
    principal::SignedIn,
    sessions::pending::{Pending, Step, StepSecret, lifetime_from},
};

/// Without vowels, so that a code forms no word.
const LETTERS: &[u8; 20] = b"BCDFGHJKLMNPQRSTVWXZ";
/// How long a user's wrong codes are remembered after the last one.
const GUESSES_KEPT: Millis = 24 * 60 * 60_000;

/// A new code. Not `Debug`, because of the secret.
pub struct DeviceCode {
    /// The program's secret.
    pub device_code: String,
    /// What the user compares or types.
    pub user_code: String,
    /// When both expire.
    pub expires_at: Millis,
}

/// A program that waits to be approved. It is stored under its user code.
#[derive(Clone, Serialize, Deserialize)]
pub struct DeviceRequest {
    /// The name that it has given itself.
    pub label: String,
    /// Its IP address.
    pub address: IpAddr,
    /// When it asked.
    pub created_at: Millis,
    hash: [u8; 32],
    approved_by: Option<(UserId, DeviceId)>,
}

impl Step for DeviceRequest {
    const NAME: &'static str = "device code";
    const LIFETIME: Millis = 10 * 60_000;
}

#[derive(Clone, Serialize, Deserialize)]
pub(crate) struct UserGuesses {
    user: UserId,
    guesses: CodeGuesses,
    lifetime: Lifetime,
}

impl Record for UserGuesses {
    kind! {
        name: "device_code_guesses", owner: User, retention: Expiring, since: V0_3, other_users: Absent,
        restore: AsInBackup("it ends within minutes"), archive: Internal,
    }

    fn key(&self) -> (u128, u128) {
        (self.user.as_u128(), 0)
    }

    fn lifetime(&self) -> Option<Lifetime> {
        Some(self.lifetime)
    }
}

impl SignIns {
    /// Begins a sign-in for the program with this label.
    pub async fn create_device_code(&self, address: IpAddr, label: String) -> Result<DeviceCode, Error> {
        let secret = StepSecret::random(&*self.random);
        let request = DeviceRequest {
            label,
            address,
            created_at: self.clock.now(),
            hash: secret.hash(),
            approved_by: None,
        };
        let letters = user_code_of(&secret);
        let expires_at = self.sessions.store_step(letters.as_bytes(), request).await?;
        Ok(DeviceCode {
            device_code: secret.text(),
            user_code: format!("{}-{}", &letters[..4], &letters[4..]),
            expires_at,
        })
    }

    /// The program that shows this code.
    ///
    /// # Errors
    /// `not_found`; `rate_limited` after several of those.
    pub async fn device_request(&self, caller: SignedIn, user_code: &str) -> Result<DeviceRequest, Error> {
        Ok(self.waiting_device(caller.user, user_code).await?.step)
    }

    /// Lets that program sign in as the caller.
    pub async fn approve_device(
        &self,
        caller: SignedIn,
        user_code: &str,
        password: Option<&str>,
    ) -> Result<(), Error> {
        self.sessions.confirm_unless_new(caller, password).await?;
        let pending = self.waiting_device(caller.user, user_code).await?;
        let approved_by = Some((caller.user, caller.device));
        self.sessions
            .change_step(&pending, |request| {
                request.approved_by.is_none().then_some(DeviceRequest { approved_by, ..request })
            })
            .await?;
        self.audit
            .record(caller.action(Action::SessionDeviceApproved, caller.user).with_detail(pending.step.label))
            .await;
        Ok(())
    }

    /// Makes the code invalid.
    pub async fn deny_device(&self, caller: SignedIn, user_code: &str) -> Result<(), Error> {
        self.sessions.finish_step(self.waiting_device(caller.user, user_code).await?).await.map(drop)
    }

    /// Signs the program in, under the label that its user has seen. `None` until the code is approved.
    ///
    /// # Errors
    /// `not_found` if the code was denied, or the device that has approved it is no longer signed in.
    pub async fn sign_in_with_device_code(
        &self,
        device_code: &str,
        device: NewDevice<'_>,
    ) -> Result<Option<SignInTokens>, Error> {
        let secret = StepSecret::parse(device_code).ok_or_else(DeviceRequest::unknown)?;
        let pending: Pending<DeviceRequest> =
            self.sessions.pending_under(user_code_of(&secret).as_bytes()).await?;
        if pending.step.hash != secret.hash() {
            return Err(DeviceRequest::unknown());
        }
        let Some((user, approver)) = pending.step.approved_by else { return Ok(None) };
        let label = self.sessions.finish_step(pending).await?.label;
        let account = self.directory.own_record(user).await?;
        if self.credentials.session_state(approver).await? != SessionState::Active {
            return Err(DeviceRequest::unknown());
        }
        let tokens = self.start_session(account, NewDevice { label: &label, ..device }).await?;
        if !self.provider_sessions.share_provider_session(user, approver, tokens.device).await? {
            self.sessions
                .expire_devices(user, &[tokens.device], "the session at the provider has ended")
                .await?;
            return Err(DeviceRequest::unknown());
        }
        Ok(Some(tokens))
    }

    /// The guess is counted first, so that simultaneous requests can't exceed the limit.
    async fn waiting_device(&self, user: UserId, user_code: &str) -> Result<Pending<DeviceRequest>, Error> {
        let (key, now, mut counted) = ((user.as_u128(), 0), self.clock.now(), Ok(()));
        let count = |stored: Option<UserGuesses>| {
            let mut guesses =
                stored.filter(|one| now < one.lifetime.until).map(|one| one.guesses).unwrap_or_default();
            counted = guesses.count(now);
            counted.is_ok().then_some(UserGuesses {
                user,
                guesses,
                lifetime: lifetime_from(now, GUESSES_KEPT),
            })
        };
        self.store.records().change(key, count).await?;
        counted?;
        let letters: String = user_code.chars().filter(char::is_ascii_alphabetic).collect();
        let pending: Pending<DeviceRequest> =
            self.sessions.pending_under(letters.to_ascii_uppercase().as_bytes()).await?;
        let take_back = |mut stored: Option<UserGuesses>| {
            stored.as_mut()?.guesses.take_back();
            stored
        };
        self.store.records().change(key, take_back).await?;
        if pending.step.approved_by.is_some() { Err(DeviceRequest::unknown()) } else { Ok(pending) }
    }
}

/// Eight letters: 34 bits.
fn user_code_of(secret: &StepSecret) -> String {
    let bytes = blake3::derive_key("rookery 2026-12 user code of a device", secret.bytes());
    let letter = |chunk: &[u8; 4]| char::from(LETTERS[u32::from_be_bytes(*chunk) as usize % LETTERS.len()]);
    bytes.as_chunks().0.iter().map(letter).collect()
}

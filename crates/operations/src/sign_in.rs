//! Signs users in and out. [`crate::credentials`] checks passwords and tokens; this module adds what follows from the result.
//!
//! * [`methods`]: which ways to sign in an account has;
//! * [`second_factor`], [`sso`], [`device_codes`] and one-time `tokens`; `code_guesses`: the limit for short codes.

mod code_guesses;
pub mod device_codes;
pub mod methods;
pub mod second_factor;
pub mod sso;
pub(crate) mod tokens;

use std::{net::IpAddr, sync::Arc, time::Duration};

use actors::{Clock, Rooms, SecureRandom, Users, session::Refusal, users::SignOutScope};
use identity::{oidc::Provider, passkeys::RelyingParty};
use protocol::{CloseCode, DeviceId, ErrorCode, Millis, UserId};
use store::{Store, traits::accounts::UserRecord};
use tokio::sync::Mutex;

use crate::{
    account_states::AccountStates,
    accounts::Accounts,
    administrators::Administrators,
    audit::{Action, Audit},
    credentials::{
        CredentialService,
        events::{AuthMethod, AuthOutcome},
        resumption::Resumable,
        sign_ins::{RefreshError, SignInTokens, disabled},
    },
    directory::Directory,
    error::Error,
    key_store::KeyStore,
    links::Links,
    notices::Notices,
    policy::Policy,
    principal::{Principal, SignedIn},
    provider_sessions::ProviderSessions,
    scheduled::Scheduler,
    server_rights::ServerRights,
    sessions::{
        Sessions,
        pending::{is_within, lifetime_from},
    },
    usage::Usage,
    validate::Validator,
};

/// Most devices of one user. A further one signs out the least used: a refusal would lock out programs that never sign out.
const MAX_DEVICES: usize = 500;
/// Devices that remain then, so that not every sign-in has to read them all.
const KEPT_DEVICES: usize = 450;
/// How long the sessions of a user without a required second factor go on, after the rule or the account was made. Clients learn of the
/// rule at their next refresh.
const SECOND_FACTOR_GRACE: Millis = 60 * 60_000;

/// What a client has entered to sign in with a password. Not `Debug`, because of that.
pub struct SignInRequest<'a> {
    /// The account's name, or its confirmed e-mail address.
    pub login: &'a str,
    /// The password.
    pub password: &'a str,
    /// The code of an authenticator app, or a recovery code.
    pub code: Option<&'a str>,
}

/// The device that signs in, in whichever way.
#[derive(Clone, Copy)]
pub struct NewDevice<'a> {
    /// Its IP address.
    pub address: IpAddr,
    /// Its name.
    pub label: &'a str,
    /// The proof from an earlier sign-in on it.
    pub proof: Option<&'a str>,
    /// Earlier sessions that it would like to resume.
    pub resumable: Resumable<'a>,
}

/// Signs users in and out.
pub struct SignIns {
    pub(crate) store: Arc<dyn Store>,
    pub(crate) rooms: Rooms,
    pub(crate) users: Users,
    pub(crate) credentials: Arc<CredentialService>,
    pub(crate) providers: Arc<[Provider]>,
    pub(crate) clock: Arc<dyn Clock>,
    pub(crate) random: Arc<dyn SecureRandom>,
    pub(crate) policy: Policy,
    pub(crate) keys: KeyStore,
    pub(crate) audit: Arc<Audit>,
    pub(crate) server_rights: Arc<ServerRights>,
    pub(crate) directory: Arc<Directory>,
    pub(crate) notices: Arc<Notices>,
    pub(crate) scheduled: Arc<Scheduler>,
    pub(crate) usage: Arc<Usage>,
    pub(crate) sessions: Arc<Sessions>,
    pub(crate) provider_sessions: Arc<ProviderSessions>,
    pub(crate) links: Arc<Links>,
    pub(crate) administrators: Arc<Administrators>,
    pub(crate) account_states: Arc<AccountStates>,
    pub(crate) accounts: Arc<Accounts>,
    /// `None` if browsers offer no passkeys at the public URL.
    pub(crate) relying_party: Option<RelyingParty>,
    /// The uptime at the last search for the users of removed providers, and those whom it could not rule out.
    pub(crate) possibly_without_provider: Mutex<Option<(Duration, Arc<[UserId]>)>>,
}

impl SignIns {
    /// Signs a user in with their password, and their code if they have a second factor.
    ///
    /// # Errors
    /// `unauthenticated` for a wrong name or password, `disabled`, or `rate_limited` after too many failures. With the right password:
    /// [`Error::SecondFactor`]; `invalid` for a wrong code; `forbidden` for an account that signs in through a provider.
    pub async fn with_password(
        &self,
        request: SignInRequest<'_>,
        device: NewDevice<'_>,
    ) -> Result<SignInTokens, Error> {
        self.server_rights.require_passwords()?;
        let mut rules = Validator::default();
        let login = rules.user_name(request.login);
        let account = match self
            .credentials
            .verify_password(&login, request.password, device.address, device.proof)
            .await
        {
            Ok(account) => account,
            Err(refusal) => {
                // Users sometimes type their password into the wrong field, so only valid names go into the activity log.
                let subject = if rules.finish().is_ok() { &login } else { "?" };
                self.audit_refused_sign_in(device.address, subject, &refusal).await;
                return Err(refusal.into());
            }
        };
        self.directory.refuse_linked(account.user).await?;
        self.check_second_factor(&account, request.code, device.address).await?;
        self.start_session_without_provider(account, device).await
    }

    /// Signs in a user who has proved who they are with a password or a passkey.
    async fn start_session_without_provider(
        &self,
        account: UserRecord,
        device: NewDevice<'_>,
    ) -> Result<SignInTokens, Error> {
        self.check_provider_requirement(&account).await?;
        let account = self
            .account_states
            .lift_suspension(Principal::User(account.user, device.address), account)
            .await?;
        self.start_session(account, device).await
    }

    /// Signs in a user who has proved who they are.
    async fn start_session(&self, account: UserRecord, new: NewDevice<'_>) -> Result<SignInTokens, Error> {
        if account.is_closed() {
            self.audit_refused_sign_in(new.address, &account.name, &disabled()).await;
            return Err(disabled().into());
        }
        let NewDevice { address, label, proof, resumable } = new;
        let tokens = self.credentials.open_session(account, label, proof, resumable).await?;
        let (user, device) = (tokens.user.user, tokens.device);
        self.usage.counter.note_active(user, self.clock.now());
        if resumable.devices.contains(&device) {
            // The device can get keys of rooms again, so these rooms must learn of its next sign-out.
            self.sessions.schedule_key_check(user).await?;
            self.keys.announce_changes(user).await;
        }
        self.audit
            .record(Principal::User(user, address).action(Action::SessionCreated, device).with_detail(label))
            .await;
        if let Err(error) = self.revoke_surplus_sessions(user, device).await {
            tracing::warn!(%error, "can't sign out the oldest devices of a user who has too many");
        }
        Ok(tokens)
    }

    /// Exchanges a refresh token for new tokens. A token that was replaced [revokes its session](crate::credentials::family). The session of a
    /// user who lacks a required second factor expires, after a grace period.
    pub async fn refresh(&self, address: IpAddr, token: &str) -> Result<SignInTokens, Error> {
        let tokens = self.unless_reused(address, self.credentials.refresh(token, address).await).await?;
        let user = tokens.user.user;
        let (settings, permissions) = self.server_rights.displayed_settings(user).await;
        let grace =
            lifetime_from(settings.second_factor_since.max(tokens.user.created_at), SECOND_FACTOR_GRACE);
        if permissions.lacks_second_factor(&tokens.user) && !is_within(grace, self.clock.now()) {
            self.sessions.expire_devices(user, &[tokens.device], "a second factor is required").await?;
            return Err(Error::new(
                ErrorCode::Unauthenticated,
                "this server requires a second factor: sign in again to set one up",
            ));
        }
        self.usage.counter.note_active(user, self.clock.now());
        Ok(tokens)
    }

    /// Signs out one of the caller's devices.
    ///
    /// # Errors
    /// `not_found` if the caller has no such device.
    pub async fn sign_out_device(&self, caller: SignedIn, device: DeviceId) -> Result<(), Error> {
        if self.store.sign_in(device).await?.is_none_or(|session| session.user != caller.user) {
            return Err(Error::new(ErrorCode::NotFound, "no such device"));
        }
        if device == caller.device {
            return self.sign_out(caller.user, caller.address, device).await;
        }
        self.provider_sessions.require_reauthentication(caller.user).await?;
        // First, because a repeat of this request no longer finds a device that is signed out.
        self.scheduled.hold_scheduled_by(caller.user, SignOutScope::Device(device)).await?;
        self.sign_out(caller.user, caller.address, device).await?;
        self.scheduled.hold_scheduled_by(caller.user, SignOutScope::Device(device)).await.map(drop)
    }

    /// Signs out the device that has this refresh token.
    pub async fn sign_out_by_token(&self, address: IpAddr, token: &str) -> Result<(), Error> {
        let (user, device) =
            self.unless_reused(address, self.credentials.owner_of_token(token, address).await).await?;
        self.sign_out(user, address, device).await
    }

    /// Signs out all of the caller's devices.
    pub async fn sign_out_everywhere(&self, caller: SignedIn) -> Result<(), Error> {
        self.provider_sessions.require_reauthentication(caller.user).await?;
        self.sessions
            .revoke_sessions(caller.user, SignOutScope::AllExcept(None), CloseCode::SignedOut)
            .await?;
        self.audit.record(caller.action(Action::SessionAllEnded, caller.user)).await;
        Ok(())
    }

    /// Counts an attempt to sign in for the metrics, and returns its result.
    fn counted<T>(&self, method: AuthMethod, result: Result<T, Error>) -> Result<T, Error> {
        self.credentials.events().counted(method, result, |error| match error {
            Error::Refused(refusal) => refusal.code.into(),
            Error::Fields { .. } | Error::SecondFactor(_) | Error::NextStep(_) => AuthOutcome::Refused,
            Error::Store(_) => AuthOutcome::Failed,
        })
    }

    async fn sign_out(&self, user: UserId, address: IpAddr, device: DeviceId) -> Result<(), Error> {
        self.sessions.revoke_sessions(user, SignOutScope::Device(device), CloseCode::SignedOut).await?;
        self.audit.record(Principal::User(user, address).action(Action::SessionEnded, device)).await;
        Ok(())
    }

    async fn unless_reused<T>(&self, address: IpAddr, result: Result<T, RefreshError>) -> Result<T, Error> {
        let (user, device) = match result {
            Ok(value) => return Ok(value),
            Err(RefreshError::Refused(refusal)) => return Err(refusal.into()),
            Err(RefreshError::Reused { user, device }) => (user, device),
        };
        self.sessions.revoke_sessions(user, SignOutScope::Device(device), CloseCode::SignedOut).await?;
        tracing::warn!(%user, %device, "an old refresh token was used again: the device is signed out");
        self.audit
            .record(
                Principal::Anonymous(address).action(Action::SessionTokenReused, device).with_detail(user),
            )
            .await;
        Box::pin(self.scheduled.hold_scheduled_by(user, SignOutScope::Device(device))).await?;
        Err(Error::new(ErrorCode::Unauthenticated, "this refresh token was already used: sign in again"))
    }

    /// Attempts that were refused unchecked are left out, because there may be thousands.
    async fn audit_refused_sign_in(&self, address: IpAddr, subject: &str, refusal: &Refusal) {
        if matches!(refusal.code, ErrorCode::Unauthenticated | ErrorCode::Disabled) {
            let is_erased =
                matches!(self.store.user_by_name(subject).await, Ok(Some(account)) if account.is_erased());
            let subject = if is_erased { "?" } else { subject };
            let entry = Principal::Anonymous(address).action(Action::SessionRefused, subject);
            self.audit.record(entry.with_detail(format!("{:?}", refusal.code))).await;
        }
    }

    /// Keeps a user to [`MAX_DEVICES`]. Devices that have never refreshed their token go first, then the least recently used.
    async fn revoke_surplus_sessions(&self, user: UserId, new: DeviceId) -> Result<(), Error> {
        if self.store.count_sign_ins(user).await? <= MAX_DEVICES {
            return Ok(());
        }
        let mut sessions = self.store.sign_ins(user).await?;
        sessions.sort_by_key(|one| (one.device == new, one.tokens.previous.is_some(), one.last_used_at));
        sessions.truncate(sessions.len().saturating_sub(KEPT_DEVICES));
        for session in sessions {
            self.sessions
                .revoke_sessions(user, SignOutScope::Device(session.device), CloseCode::SignedOut)
                .await?;
        }
        Ok(())
    }
}

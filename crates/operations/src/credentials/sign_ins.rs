//! Checks passwords, and creates login sessions.

use std::net::IpAddr;

use actors::session::Refusal;
use protocol::{DeviceId, ErrorCode, Millis, UserId};
use store::traits::accounts::{AccountKind, SignIn, TokenFamily, UserRecord};

use super::{
    CredentialService,
    events::{AuthMethod, AuthOutcome},
    family,
    guesses::Guesser,
    known_device,
    passwords::PasswordMatch,
    refusals::store_failed,
    resumption::{Resumable, new_device_id},
    secret::{RandomSecret, RefreshToken},
};
use crate::rate_limits::network_of;

/// The tokens after signing in or refreshing. Not `Debug`, because they are secret.
pub struct SignInTokens {
    /// The user who signed in.
    pub user: UserRecord,
    /// The sign-in.
    pub device: DeviceId,
    /// Authenticates requests and sockets.
    pub access_token: String,
    /// When the access token expires.
    pub access_expires_at: Millis,
    /// For the next refresh.
    pub refresh_token: String,
    /// When the sign-in ends unless it is refreshed before.
    pub refresh_expires_at: Millis,
    /// Proves at the next sign-in that this device was signed in to the account.
    pub device_proof: String,
}

/// Why a refresh token was not accepted.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub enum RefreshError {
    /// A replaced token was used again: the sign-in is ended, and the caller has to close its sockets.
    #[error("a replaced refresh token was used again: the device is signed out")]
    Reused {
        /// The user of the sign-in.
        user: UserId,
        /// The id of the sign-in.
        device: DeviceId,
    },
    /// The token is not valid, or can't be checked now.
    #[error(transparent)]
    Refused(#[from] Refusal),
}

impl From<&RefreshError> for AuthOutcome {
    fn from(error: &RefreshError) -> Self {
        match error {
            RefreshError::Reused { .. } => Self::Reused,
            RefreshError::Refused(refusal) => refusal.code.into(),
        }
    }
}

impl CredentialService {
    /// Hashes the password of a new account, or a new password.
    ///
    /// # Errors
    /// `overloaded` when too many passwords are being hashed.
    pub async fn hash_password(&self, password: &str) -> Result<String, Refusal> {
        self.passwords.hash(password).await
    }

    /// The account with this name or, if the settings allow it, this confirmed e-mail address. No name has an `@`.
    ///
    /// # Errors
    /// When the store is unavailable.
    pub async fn find_user(&self, login: &str) -> Result<Option<UserRecord>, Refusal> {
        let found = if self.settings.by_email && login.contains('@') {
            self.store.user_by_email(login).await
        } else {
            self.store.user_by_name(login).await
        };
        found.map_err(store_failed)
    }

    /// The account that has this password. `login` is its name or confirmed e-mail address, and `device_proof` that of an earlier sign-in
    /// on the same device, if it has one.
    ///
    /// # Errors
    /// `unauthenticated` for a wrong name or password, with the same text and after the same time for both; `disabled`;
    /// `rate_limited` after too many failures; `overloaded`; `unavailable`.
    pub(crate) async fn verify_password(
        &self,
        login: &str,
        password: &str,
        address: IpAddr,
        device_proof: Option<&str>,
    ) -> Result<UserRecord, Refusal> {
        let login = login.to_ascii_lowercase();
        let verified = async {
            let known = self.known_device(&login, device_proof).await?;
            let who = known.map_or(Guesser::Stranger(network_of(address)), Guesser::Known);
            self.verified_user(&login, password, who).await
        };
        self.events.counted(AuthMethod::Password, verified.await, |refusal| refusal.code.into())
    }

    /// Signs in a user who has proved who they are: as one of the `resumable` devices if possible, and otherwise as a new one.
    pub(crate) async fn open_session(
        &self,
        user: UserRecord,
        label: &str,
        device_proof: Option<&str>,
        resumable: Resumable<'_>,
    ) -> Result<SignInTokens, Refusal> {
        let known = self.known_device(&user.name.to_ascii_lowercase(), device_proof).await?;
        let resumed = self.find_resumable(user.user, resumable, known).await.map_err(store_failed)?;
        self.begin_sign_in(user, label, resumed).await
    }

    /// The device that this proof is for, if it is one for the account with this name or address.
    async fn known_device(&self, login: &str, proof: Option<&str>) -> Result<Option<DeviceId>, Refusal> {
        let Some(proof) = proof else { return Ok(None) };
        if !login.contains('@') {
            return Ok(known_device::check(&self.keys.all(), proof, login));
        }
        let user = self.find_user(login).await?;
        Ok(user
            .and_then(|user| known_device::check(&self.keys.all(), proof, &user.name.to_ascii_lowercase())))
    }

    /// Strangers' failures are counted by what they typed. If an address shared its count with the account's name, the limit
    /// would tell whose address it is.
    async fn verified_user(&self, login: &str, password: &str, who: Guesser) -> Result<UserRecord, Refusal> {
        let _undecided =
            self.guesses.begin_after_others(who, login, &*self.clock).await.map_err(too_many_failures)?;
        let found = self.find_user(login).await;
        let has_password = |user: &UserRecord| matches!(user.kind, AccountKind::Member | AccountKind::Guest);
        let user = found.inspect_err(|_| self.guesses.not_checked(who, login))?.filter(has_password);
        let hash = user.as_ref().and_then(password_hash);
        let verified = self.passwords.verify(password, hash).await;
        let verified = verified.inspect_err(|_| self.guesses.not_checked(who, login))?;
        let user = match user {
            Some(user) if verified != PasswordMatch::Wrong => user,
            Some(_) | None => return Err(wrong()),
        };
        self.guesses.succeeded(who, login);
        if user.is_closed() {
            return Err(disabled());
        }
        if verified == PasswordMatch::RightButOutdated { self.rehash(user, password).await } else { Ok(user) }
    }

    /// Checks an account's password for a device that is signed in. Only the failures of this device slow it down.
    ///
    /// # Errors
    /// `forbidden` if it is wrong; `rate_limited`, `overloaded`.
    pub async fn check_password(
        &self,
        user: &UserRecord,
        password: &str,
        device: DeviceId,
    ) -> Result<(), Refusal> {
        let who = Guesser::SignedIn(device);
        self.guesses.begin(who, &user.name, self.clock.uptime()).map_err(too_many_failures)?;
        let verified = self.passwords.verify(password, password_hash(user)).await;
        let verified = verified.inspect_err(|_| self.guesses.not_checked(who, &user.name))?;
        if verified == PasswordMatch::Wrong {
            return Err(Refusal::new(ErrorCode::Forbidden, "the password is wrong"));
        }
        self.guesses.succeeded(who, &user.name);
        Ok(())
    }

    /// Creates a sign-in for a user whose password was right, or whose account is new.
    ///
    /// # Errors
    /// When the store is unavailable, or the account was changed meanwhile.
    pub async fn create_sign_in(&self, user: UserRecord, label: &str) -> Result<SignInTokens, Refusal> {
        self.begin_sign_in(user, label, None).await
    }

    async fn begin_sign_in(
        &self,
        user: UserRecord,
        label: &str,
        resumed: Option<DeviceId>,
    ) -> Result<SignInTokens, Refusal> {
        let now = self.clock.now();
        let device = resumed.unwrap_or_else(|| new_device_id(user.user, now, self.random.bits()));
        let token = RefreshToken { device, secret: RandomSecret::random(&*self.random) };
        let sign_in = SignIn {
            device,
            user: user.user,
            label: label.to_owned(),
            created_at: now,
            last_used_at: now,
            expires_at: now + self.settings.sign_in_ms,
            tokens: TokenFamily { current: token.secret.hash(), previous: None, rotated_at: now },
        };
        match resumed {
            Some(_) => self.resume(&sign_in).await?,
            None => self.store.create_sign_in(&sign_in).await.map_err(store_failed)?,
        }
        // A race: the password may have been changed, or the account disabled or protected, after the password was checked. That
        // ended the other sign-ins, but not this one, which did not exist yet.
        let still = self.store.user(user.user).await.map_err(store_failed)?;
        match still {
            Some(still)
                if still.password_hash == user.password_hash
                    && still.may_act()
                    && (user.protected || !still.protected) =>
            {
                self.tokens(still, token, sign_in.expires_at, false).await
            }
            changed => {
                self.store.end_sign_in(device).await.map_err(store_failed)?;
                Err(if changed.is_some_and(|user| user.is_closed()) { disabled() } else { wrong() })
            }
        }
    }

    /// `is_refresh`: the use of the access token has to be noted.
    pub(super) async fn tokens(
        &self,
        user: UserRecord,
        refresh: RefreshToken,
        refresh_expires_at: Millis,
        is_refresh: bool,
    ) -> Result<SignInTokens, Refusal> {
        let mark = is_refresh.then(|| family::mark(refresh.secret.hash()));
        let (access_token, access_expires_at) = self.access_token(user.user, refresh.device, mark).await?;
        let key = self.keys.newest().await.map_err(store_failed)?;
        Ok(SignInTokens {
            device_proof: known_device::prove(&key, refresh.device, &user.name.to_ascii_lowercase()),
            user,
            device: refresh.device,
            access_token,
            access_expires_at,
            refresh_token: refresh.text(),
            refresh_expires_at,
        })
    }

    async fn rehash(&self, mut user: UserRecord, password: &str) -> Result<UserRecord, Refusal> {
        let hash = self.passwords.hash(password).await?;
        // If the user has chosen another password meanwhile, that one stays.
        let now = self.store.user(user.user).await.map_err(store_failed)?;
        if now.is_some_and(|now| now.password_hash == user.password_hash) {
            self.store.set_password(user.user, &hash).await.map_err(store_failed)?;
            user.password_hash = hash;
        }
        Ok(user)
    }
}

fn password_hash(user: &UserRecord) -> Option<&str> {
    Some(user.password_hash.as_str()).filter(|hash| !hash.is_empty())
}

pub(super) fn too_many_failures(wait: Millis) -> Refusal {
    Refusal::new(ErrorCode::RateLimited, "too many failed sign-ins").retry_after(wait)
}

fn wrong() -> Refusal {
    Refusal::new(ErrorCode::Unauthenticated, "wrong name or password")
}

pub(crate) fn disabled() -> Refusal {
    Refusal::new(ErrorCode::Disabled, "the account is disabled")
}

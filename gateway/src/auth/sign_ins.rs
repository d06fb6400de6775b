//! Signing in, refreshing tokens and signing out. When two requests refresh the same token, a compare-and-set of the
//! store decides which one rotates it.

use std::net::IpAddr;

use actors::session::Refusal;
use protocol::{DeviceId, ErrorCode, Millis, UserId};
use store::{
    StoreError,
    accounts::{SignIn, TokenFamily, UserRecord},
    bots::is_bot,
    encryption::{CheckSubject, request_check},
};

use crate::{
    auth::{
        Auth,
        events::{AuthMethod, AuthOutcome},
        family::{self, Decision},
        guesses::Guesser,
        known_device, lineage,
        passwords::PasswordMatch,
        refusals::store_failed,
        secret::{RandomSecret, RefreshToken},
    },
    limits::network_of,
};

/// Another node may rotate the token at the same moment. Whoever loses finds it rotated at the next try.
const ROTATION_TRIES: usize = 4;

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

impl Auth {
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

    /// Signs a user in on a new device. `login` is the account's name or confirmed e-mail address, and `device_proof` that of
    /// an earlier sign-in on the same device, if it has one.
    ///
    /// # Errors
    /// `unauthenticated` for a wrong name or password, with the same text and after the same time for both; `disabled`;
    /// `rate_limited` after too many failures; `overloaded`; `unavailable`.
    pub async fn sign_in(
        &self,
        login: &str,
        password: &str,
        label: &str,
        address: IpAddr,
        device_proof: Option<&str>,
    ) -> Result<SignInTokens, Refusal> {
        let login = login.to_ascii_lowercase();
        let signed_in = async {
            let known = self.known_device(&login, device_proof).await?;
            let who = known.map_or(Guesser::Stranger(network_of(address)), Guesser::Known);
            self.try_sign_in(&login, password, label, who).await
        };
        self.events.counted(AuthMethod::Password, signed_in.await, |refusal| refusal.code.into())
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
    async fn try_sign_in(
        &self,
        login: &str,
        password: &str,
        label: &str,
        who: Guesser,
    ) -> Result<SignInTokens, Refusal> {
        self.guesses.begin(who, login, self.clock.uptime()).map_err(too_many_failures)?;
        let found = self.find_user(login).await;
        let user =
            found.inspect_err(|_| self.guesses.not_checked(who, login))?.filter(|user| !is_bot(user.user));
        let hash = user.as_ref().map(|user| user.password_hash.as_str());
        let verified = self.passwords.verify(password, hash).await;
        let verified = verified.inspect_err(|_| self.guesses.not_checked(who, login))?;
        let user = match user {
            Some(user) if verified != PasswordMatch::Wrong => user,
            Some(_) | None => return Err(wrong()),
        };
        self.guesses.succeeded(who, login);
        if user.disabled {
            return Err(disabled());
        }
        let user = if verified == PasswordMatch::RightButOutdated {
            self.rehash(user, password).await?
        } else {
            user
        };
        self.create_sign_in(user, label).await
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
        let verified = self.passwords.verify(password, Some(&user.password_hash)).await;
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
        let now = self.clock.now();
        let device = DeviceId::from_u128(self.random.bits());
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
        self.store.create_sign_in(&sign_in).await.map_err(store_failed)?;
        // A race: the password may have been changed, or the account disabled, after the password was checked. That
        // ended the other sign-ins, but not this one, which did not exist yet.
        let still = self.store.user(user.user).await.map_err(store_failed)?;
        match still {
            Some(still) if still.password_hash == user.password_hash && !still.disabled => {
                self.tokens(still, token, sign_in.expires_at).await
            }
            changed => {
                self.store.end_sign_in(device).await.map_err(store_failed)?;
                Err(if changed.is_some_and(|user| user.disabled) { disabled() } else { wrong() })
            }
        }
    }

    /// Exchanges a refresh token for new tokens.
    ///
    /// # Errors
    /// When the token is not valid or was used before; see [`crate::auth::family`]. `rate_limited` after too many tokens
    /// from this address that were never issued.
    pub async fn refresh(&self, token: &str, address: IpAddr) -> Result<SignInTokens, RefreshError> {
        self.events.counted(AuthMethod::Refresh, self.try_refresh(token, address).await, |error| error.into())
    }

    async fn try_refresh(&self, token: &str, address: IpAddr) -> Result<SignInTokens, RefreshError> {
        let token = RefreshToken::parse(token).ok_or_else(unknown_token)?;
        for _ in 0..ROTATION_TRIES {
            let sign_in = self.valid_sign_in(token.device).await?;
            let user =
                self.store.user(sign_in.user).await.map_err(store_failed)?.ok_or_else(unknown_token)?;
            let now = self.clock.now();
            match self.decide(&token, &sign_in, address).await? {
                // First: whoever knows only the id of a device learns nothing about the account.
                Decision::Unrecognised => return Err(unknown_token().into()),
                _ if user.disabled => return Err(disabled().into()),
                Decision::Rotate => {
                    if let Some(next) = self.rotate(&token, now).await? {
                        return Ok(self.tokens(user, next, now + self.settings.sign_in_ms).await?);
                    }
                }
                Decision::Repeat => {
                    let next = self.repeated(&token, &sign_in.tokens).await?;
                    return Ok(self.tokens(user, next, sign_in.expires_at).await?);
                }
                Decision::Reuse => {
                    self.end_sign_in(sign_in.user, token.device).await.map_err(store_failed)?;
                    return Err(RefreshError::Reused { user: sign_in.user, device: token.device });
                }
            }
        }
        Err(Refusal::new(
            ErrorCode::Unavailable,
            "this token is being refreshed by too many requests at once",
        )
        .retry_after(100)
        .into())
    }

    /// The first of these refresh tokens that is accepted now, if there is one.
    ///
    /// # Errors
    /// When the store is unavailable.
    pub async fn first_accepted<'a>(&self, tokens: &[&'a str]) -> Result<Option<&'a str>, Refusal> {
        for &text in tokens {
            let Some(token) = RefreshToken::parse(text) else { continue };
            let Some(sign_in) = self.store.sign_in(token.device).await.map_err(store_failed)? else {
                continue;
            };
            let decision = family::decide(&sign_in.tokens, token.secret.hash(), self.clock.now());
            if matches!(decision, Decision::Rotate | Decision::Repeat) {
                return Ok(Some(text));
            }
        }
        Ok(None)
    }

    /// Ends the sign-in of a refresh token, and returns its user and id.
    ///
    /// # Errors
    /// As [`Self::refresh`]; an old token ends the sign-in as well, and says that it was reuse.
    pub async fn end_by_token(
        &self,
        token: &str,
        address: IpAddr,
    ) -> Result<(UserId, DeviceId), RefreshError> {
        let token = RefreshToken::parse(token).ok_or_else(unknown_token)?;
        let sign_in = self.valid_sign_in(token.device).await?;
        let SignIn { user, device, .. } = sign_in;
        let ended = match self.decide(&token, &sign_in, address).await? {
            Decision::Rotate | Decision::Repeat => Ok((user, device)),
            Decision::Reuse => Err(RefreshError::Reused { user, device }),
            Decision::Unrecognised => return Err(unknown_token().into()),
        };
        self.end_sign_in(user, device).await.map_err(store_failed)?;
        ended
    }

    /// Ends a sign-in so that the user's encrypted rooms learn of it even after a crash; `false` if it had ended before.
    ///
    /// # Errors
    /// Those of the store.
    pub async fn end_sign_in(&self, user: UserId, device: DeviceId) -> Result<bool, StoreError> {
        request_check(&*self.store, self.random.bits(), CheckSubject::User(user)).await?;
        self.store.end_sign_in(device).await
    }

    /// The same for all sign-ins of a user except one.
    ///
    /// # Errors
    /// Those of the store.
    pub async fn end_sign_ins(&self, user: UserId, except: Option<DeviceId>) -> Result<(), StoreError> {
        request_check(&*self.store, self.random.bits(), CheckSubject::User(user)).await?;
        self.store.end_sign_ins(user, except).await.map(drop)
    }

    /// What to do with a token. One that is [`Decision::Unrecognised`] was never issued, as far as can be told.
    async fn decide(
        &self,
        token: &RefreshToken,
        sign_in: &SignIn,
        address: IpAddr,
    ) -> Result<Decision, Refusal> {
        let decision = family::decide(&sign_in.tokens, token.secret.hash(), self.clock.now());
        if decision != Decision::Unrecognised {
            return Ok(decision);
        }
        // Made-up tokens cost as much work as wrong passwords, so they are limited in the same way.
        let network = network_of(address);
        self.guesses.begin_token(network, self.clock.uptime()).map_err(too_many_failures)?;
        let (secret, family, keys) = (token.secret, sign_in.tokens, self.keys.all());
        let issued = self.passwords.work(move |_| lineage::is_ancestor(secret, &family, &keys)).await;
        if !issued.inspect_err(|_| self.guesses.token_was_issued(network))? {
            return Ok(Decision::Unrecognised);
        }
        self.guesses.token_was_issued(network);
        Ok(Decision::Reuse)
    }

    /// Replaces the token by its successor; `None` if another request was faster.
    async fn rotate(&self, token: &RefreshToken, now: Millis) -> Result<Option<RefreshToken>, Refusal> {
        let key = self.keys.newest().await.map_err(store_failed)?;
        let next = RefreshToken { device: token.device, secret: key.successor(&token.secret) };
        let family = family::rotated(token.secret.hash(), next.secret.hash(), now);
        let expires_at = now + self.settings.sign_in_ms;
        let applied = self.store.rotate_tokens(token.device, token.secret.hash(), family, expires_at).await;
        Ok(applied.map_err(store_failed)?.then_some(next))
    }

    /// The successor that an earlier request with this token got.
    async fn repeated(&self, token: &RefreshToken, family: &TokenFamily) -> Result<RefreshToken, Refusal> {
        let find = || {
            let keys = self.keys.all();
            let secrets = keys.iter().map(|key| key.successor(&token.secret));
            secrets.into_iter().find(|secret| secret.hash() == family.current)
        };
        let secret = match find() {
            Some(secret) => secret,
            None => {
                // Another node may have derived it from a key that this node has not loaded yet.
                self.keys.reload().await.map_err(store_failed)?;
                find().ok_or_else(unknown_token)?
            }
        };
        Ok(RefreshToken { device: token.device, secret })
    }

    async fn valid_sign_in(&self, device: DeviceId) -> Result<SignIn, Refusal> {
        let sign_in = self.store.sign_in(device).await.map_err(store_failed)?;
        sign_in.filter(|sign_in| sign_in.expires_at > self.clock.now()).ok_or_else(unknown_token)
    }

    async fn tokens(
        &self,
        user: UserRecord,
        refresh: RefreshToken,
        refresh_expires_at: Millis,
    ) -> Result<SignInTokens, Refusal> {
        let (access_token, access_expires_at) = self.access_token(user.user, refresh.device).await?;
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

fn too_many_failures(wait: Millis) -> Refusal {
    Refusal::new(ErrorCode::RateLimited, "too many failed sign-ins").retry_after(wait)
}

fn wrong() -> Refusal {
    Refusal::new(ErrorCode::Unauthenticated, "wrong name or password")
}

fn disabled() -> Refusal {
    Refusal::new(ErrorCode::Disabled, "the account is disabled")
}

fn unknown_token() -> Refusal {
    Refusal::new(ErrorCode::Unauthenticated, "the refresh token is not valid: sign in again")
}

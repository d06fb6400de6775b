//! Authentication, for REST and sockets: passwords, sign-ins and tokens.
//!
//! In reading order:
//!
//! * [`identity`]: credentials and the identities that they prove; [`refusals`]: what a client is told otherwise;
//! * [`passwords`]: Argon2id on its own threads; [`common_passwords`]: what nobody may choose;
//! * [`guesses`]: who may try a password now; [`throttle`]: counts failures; [`known_device`]: proofs of earlier sign-ins;
//! * [`jwt`] and [`keys`]: access tokens, and the keys that sign them; [`signature_cache`]: signatures that need not be
//!   verified again;
//! * [`secret`]: refresh tokens, tickets and the secrets of invitation links;
//! * [`family`]: rotates refresh tokens and detects their reuse; [`lineage`]: which old tokens were issued;
//! * [`sign_ins`]: signing in and out; [`refreshing`]: new tokens; [`resumption`]: why a sign-in has ended, and signing in again
//!   as the same device;
//! * [`bot_tokens`]: tokens of programs, which have limited [`rights`];
//! * [`api_keys`]: the keys of backends; [`backend_tokens`]: the tokens that they sign for their users;
//! * [`vault`]: encrypts the secrets of second factors, and the tokens of identity providers;
//! * [`shared_reads`]: one read of a login session for simultaneous requests; [`events`]: counters for metrics.
//!
//! `crates/operations/fixtures/` holds tokens, keys and hashes in the formats that released versions read and write.
//!
//! ```text
//!   name + password ──▶ sign-in (a device) ──▶ refresh token ──▶ refresh token ──▶ …   one current at a time
//!                             └── access token, 10 min ── ticket, 30 s, once
//! ```
//!
//! A valid access token is not enough: [`CredentialService::identify`] also asks the store whether the sign-in has ended or the
//! account is disabled, so that signing out takes effect at once on every node. Sockets do the two steps apart, as an
//! [`Identifier`]: the actors may know already that the sign-in is valid.

pub mod api_keys;
pub(crate) mod backend_tokens;
pub mod bot_tokens;
pub(crate) mod common_passwords;
pub mod events;
pub mod family;
mod guesses;
pub mod identity;
mod jwt;
mod keys;
mod known_device;
mod lineage;
pub mod passwords;
mod refreshing;
pub mod refusals;
pub mod resumption;
pub(crate) mod rights;
pub mod secret;
pub mod settings;
mod shared_reads;
pub mod sign_ins;
mod signature_cache;
pub mod throttle;
pub(crate) mod vault;

use std::sync::Arc;

use actors::{Clock, SecureRandom, session::Refusal};
use async_trait::async_trait;
use protocol::{DeviceId, ErrorCode, Millis, UserId};
use store::{
    Store,
    rules::programs::backends::{Backend, BackendId},
    traits::{
        accounts::{SignIn, Ticket, UserRecord},
        notifications::{BACKENDS_KEY, SIGN_IN_KEY},
    },
};
use tokio::sync::OnceCell;

pub use self::{
    backend_tokens::BackendAccess,
    identity::{Credential, Identifier, Identity},
    keys::{
        KeyFileError, KeyLoadError, SECRET_KEYS, Seal, ServerKeyError, ShortSecret, replace_key,
        replace_signing_keys, unreadable_keys,
    },
    rights::Rights,
    settings::AuthSettings,
};
use self::{
    events::{AuthCounters, AuthMethod},
    guesses::Guesses,
    jwt::{Claims, ExpectedClaims, TokenError, UnverifiedToken},
    keys::{KeySource, Keys, Lifetimes, server_key},
    passwords::Passwords,
    refusals::store_failed,
    secret::TicketSecret,
    shared_reads::SharedReads,
    signature_cache::SignatureCache,
    vault::Vault,
};

/// A login session and its account, as the store has them.
type SignInState = Result<(Option<SignIn>, Option<UserRecord>), ErrorCode>;

/// Authenticates users. A node has one.
pub struct CredentialService {
    store: Arc<dyn Store>,
    clock: Arc<dyn Clock>,
    random: Arc<dyn SecureRandom>,
    settings: AuthSettings,
    keys: Keys,
    signatures: SignatureCache,
    sign_in_reads: SharedReads<(UserId, DeviceId), SignInState>,
    backend_reads: SharedReads<BackendId, Result<Option<Backend>, Refusal>>,
    passwords: Passwords,
    guesses: Guesses,
    events: AuthCounters,
    root_of_api_keys: OnceCell<[u8; 32]>,
    vault: OnceCell<Vault>,
}

impl CredentialService {
    /// Loads the signing keys: from the files of the settings, or else from the store, where it creates one if there is
    /// none that it can decrypt.
    ///
    /// # Errors
    /// When the store is unavailable, a file does not hold a signing key, or the store's keys were encrypted with another secret.
    pub async fn start(
        store: Arc<dyn Store>,
        clock: Arc<dyn Clock>,
        random: Arc<dyn SecureRandom>,
        settings: AuthSettings,
    ) -> Result<Self, KeyLoadError> {
        // First, because a signing key that is created with a wrong secret would be used by nobody else, or stay unencrypted.
        server_key::check_all(&*store, &*random, settings.seal.as_ref()).await?;
        let lifetimes = Lifetimes { key_ms: settings.key_ms, token_ms: settings.access_ms };
        let source = if settings.key_files.is_empty() {
            KeySource::Store(settings.seal.clone())
        } else {
            KeySource::Files(settings.key_files.clone())
        };
        let keys = Keys::load(Arc::clone(&store), Arc::clone(&clock), Arc::clone(&random), lifetimes, source)
            .await?;
        let passwords = Passwords::new(&settings.passwords, Arc::clone(&random));
        let guesses = Guesses::new(&settings);
        let (signatures, events) = (SignatureCache::default(), AuthCounters::default());
        let auth = Self {
            store,
            clock,
            random,
            settings,
            keys,
            signatures,
            sign_in_reads: SharedReads::new(),
            backend_reads: SharedReads::new(),
            passwords,
            guesses,
            events,
            root_of_api_keys: OnceCell::new(),
            vault: OnceCell::new(),
        };
        auth.reseal_server_keys().await?;
        Ok(auth)
    }

    /// Encrypts the keys that are loaded on demand with the current secret. Their first use may come after the previous secret is gone.
    async fn reseal_server_keys(&self) -> Result<(), store::StoreError> {
        for name in [BACKENDS_KEY, SIGN_IN_KEY] {
            if self.settings.seal.is_some()
                && self.store.server_key(name).await?.is_some()
                && let Err(error) = self.server_key(name, Vec::new).await
            {
                tracing::error!(%error, "what needs this key will fail");
            }
        }
        Ok(())
    }

    /// The identity that the credentials prove, if the sign-in has not ended.
    ///
    /// # Errors
    /// `unauthenticated`, `expired` for an access token, `disabled` for an account, or `unavailable` when the store is.
    pub async fn identify(&self, credential: Credential<'_>) -> Result<Identity, ErrorCode> {
        self.finish_identify(self.begin_identify(credential).await?).await
    }

    /// The first half of [`Self::identify`]: checks the credentials. For an access token, that needs no read of the store.
    ///
    /// # Errors
    /// `unauthenticated`, `expired`, or `unavailable` when they can't be checked.
    pub async fn begin_identify(&self, credential: Credential<'_>) -> Result<ProvenIdentity, ErrorCode> {
        let method = credential.proof();
        let refused = |code: &ErrorCode| self.events.count(method, (*code).into()).add(1);
        Ok(ProvenIdentity { identity: self.verify(credential).await.inspect_err(refused)?, method })
    }

    /// The second half of [`Self::identify`]: reads the sign-in and the account.
    ///
    /// # Errors
    /// `unauthenticated` if the sign-in has ended, `disabled` for an account, or `unavailable` when the store is.
    pub async fn finish_identify(&self, proven: ProvenIdentity) -> Result<Identity, ErrorCode> {
        let ProvenIdentity { identity, method } = proven;
        let account =
            self.events.counted(method, self.require_sign_in(identity).await, |code| (*code).into())?;
        Ok(Identity { rights: identity.rights.of_account(&account), ..identity })
    }

    async fn verify(&self, credential: Credential<'_>) -> Result<Identity, ErrorCode> {
        match credential {
            Credential::Token(token) => match token.strip_prefix(bot_tokens::PREFIX) {
                Some(token) => self.verify_bot_token(token).await,
                None => self.verify_token(token).await,
            },
            Credential::Ticket(ticket) => self.redeem(ticket).await,
        }
    }

    /// Counters for metrics.
    pub fn events(&self) -> &AuthCounters {
        &self.events
    }

    /// Creates a ticket for this sign-in, and returns it with the time of its expiry.
    ///
    /// # Errors
    /// When the store is unavailable.
    pub async fn ticket(&self, user: UserId, device: DeviceId) -> Result<(String, Millis), Refusal> {
        let secret = TicketSecret::random(&*self.random);
        let expires_at = self.clock.now() + self.settings.ticket_ms;
        let ticket = Ticket { user, device, expires_at };
        self.store.put_ticket(secret.hash(), ticket).await.map_err(store_failed)?;
        Ok((secret.text(), expires_at))
    }

    /// A private key that all servers share, from the store. The first server that needs it stores the one that `create` returns.
    ///
    /// # Errors
    /// When the store is unavailable, or the key was encrypted with another secret.
    pub async fn server_key(
        &self,
        name: &str,
        create: impl FnOnce() -> Vec<u8>,
    ) -> Result<Vec<u8>, ServerKeyError> {
        server_key::load(&*self.store, &*self.random, self.settings.seal.as_ref(), name, create).await
    }

    /// Reads the signing keys again, from their files or from the store. A file that can't be used is logged.
    ///
    /// # Errors
    /// When the store is unavailable.
    pub async fn reload_keys(&self) -> Result<(), store::StoreError> {
        self.keys.reload().await
    }

    /// The public keys, as a JSON web key set.
    pub fn jwks(&self) -> serde_json::Value {
        self.keys.jwks()
    }

    /// Creates an access token for this sign-in, and returns it with the time of its expiry.
    async fn access_token(
        &self,
        user: UserId,
        device: DeviceId,
        rtm: Option<u32>,
    ) -> Result<(String, Millis), Refusal> {
        self.sign(&Claims { rtm, ..self.new_claims(user, device) }).await
    }

    fn new_claims(&self, sub: UserId, sid: DeviceId) -> Claims {
        let (now, issuer) = (self.clock.now() / 1000, self.settings.issuer.clone());
        let exp = now + self.settings.access_ms / 1000;
        Claims { iss: issuer.clone(), aud: issuer, sub, sid, nbf: now, iat: now, exp, rtm: None, key: None }
    }

    async fn sign(&self, claims: &Claims) -> Result<(String, Millis), Refusal> {
        let key = self.keys.newest().await.map_err(store_failed)?;
        Ok((jwt::sign(&key.signing, &key.id, claims), claims.exp * 1000))
    }

    async fn verify_token(&self, token: &str) -> Result<Identity, ErrorCode> {
        let parsed = UnverifiedToken::parse(token).map_err(error_code)?;
        let key = self.keys.verifying(&parsed.key_id).await.map_err(|error| store_failed(error).code)?;
        let key = key.ok_or(ErrorCode::Unauthenticated)?;
        let issuer = &self.settings.issuer;
        let expected = ExpectedClaims { issuer, audience: issuer };
        let claims =
            parsed.verify(&key, &self.signatures, &expected, self.clock.now()).map_err(error_code)?;
        self.require_signer(claims.sub, claims.key).await?;
        Ok(Identity {
            user: claims.sub,
            device: claims.sid,
            expires_at: claims.exp * 1000,
            rights: Rights::default(),
            refresh_mark: claims.rtm,
            api_key: claims.key,
        })
    }

    /// Redeems a ticket, which can't be used again even if this fails later.
    async fn redeem(&self, ticket: &str) -> Result<Identity, ErrorCode> {
        let secret = TicketSecret::parse(ticket).ok_or(ErrorCode::Unauthenticated)?;
        let now = self.clock.now();
        let found = self.store.take_ticket(secret.hash(), now).await;
        let ticket = found.map_err(|error| store_failed(error).code)?.ok_or(ErrorCode::Unauthenticated)?;
        if ticket.expires_at <= now {
            return Err(ErrorCode::Unauthenticated);
        }
        // As long as an access token. The client extends it before with a `refresh` frame.
        let expires_at = now + self.settings.access_ms;
        Ok(Identity {
            user: ticket.user,
            device: ticket.device,
            expires_at,
            rights: Rights::default(),
            refresh_mark: None,
            api_key: None,
        })
    }

    async fn require_sign_in(&self, identity: Identity) -> Result<UserRecord, ErrorCode> {
        let (account, sign_in) = self.require_device(identity.user, identity.device).await?;
        if let Some(sign_in) = sign_in {
            self.note_use(&sign_in, identity.refresh_mark).await;
        }
        Ok(account)
    }

    /// The account and the sign-in of a device that may act. The users of backends have no stored sign-ins.
    pub(crate) async fn require_device(
        &self,
        user: UserId,
        device: DeviceId,
    ) -> Result<(UserRecord, Option<SignIn>), ErrorCode> {
        let is_stored = BackendId::of_user(user).is_none();
        let read = async {
            let sign_in =
                async { if is_stored { self.store.committed_sign_in(device).await } else { Ok(None) } };
            let found = tokio::try_join!(sign_in, self.store.user(user));
            found.map_err(|error| store_failed(error).code)
        };
        let (sign_in, account) = self.sign_in_reads.get((user, device), read).await?;
        let now = self.clock.now();
        let sign_in = sign_in.filter(|sign_in| sign_in.user == user && sign_in.expires_at > now);
        match account {
            Some(account) if account.is_closed() => Err(ErrorCode::Disabled),
            Some(account) if account.may_act() && (sign_in.is_some() || !is_stored) => Ok((account, sign_in)),
            // A suspended user only has to sign in again.
            Some(_) | None => Err(ErrorCode::Unauthenticated),
        }
    }
}

/// An identity whose sign-in may have ended. [`CredentialService::finish_identify`] checks that.
#[derive(Debug)]
pub struct ProvenIdentity {
    identity: Identity,
    method: AuthMethod,
}

impl ProvenIdentity {
    /// The user that the credentials name.
    pub const fn user(&self) -> UserId {
        self.identity.user
    }
}

#[async_trait]
impl Identifier for CredentialService {
    async fn prove(&self, credential: Credential<'_>) -> Result<Identity, ErrorCode> {
        self.events.counted(credential.proof(), self.verify(credential).await, |code| (*code).into())
    }

    /// A refusal is counted as one of an access token, in addition to the success that `prove` has counted.
    async fn check_sign_in(&self, identity: Identity) -> Result<(), ErrorCode> {
        let refused = |code: &ErrorCode| self.events.count(AuthMethod::Token, (*code).into()).add(1);
        self.require_sign_in(identity).await.map(drop).inspect_err(refused)
    }
}

fn error_code(error: TokenError) -> ErrorCode {
    match error {
        // A token from the future was issued before the clock was set back. Clients refresh it, and stay signed in.
        TokenError::Expired | TokenError::NotYetValid => ErrorCode::Expired,
        TokenError::Malformed | TokenError::Signature | TokenError::WrongIssuer => ErrorCode::Unauthenticated,
    }
}

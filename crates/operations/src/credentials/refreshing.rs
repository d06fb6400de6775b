//! Exchanges refresh tokens, as [`family`] decides. When two requests refresh the same token, a compare-and-set of the store
//! decides which one rotates it.

use std::net::IpAddr;

use actors::session::Refusal;
use protocol::{DeviceId, ErrorCode, Millis, UserId};
use store::traits::accounts::{SignIn, TokenFamily};

use super::{
    CredentialService,
    events::AuthMethod,
    family,
    family::Decision,
    lineage,
    refusals::store_failed,
    secret::{RandomSecret, RefreshToken},
    sign_ins::{RefreshError, SignInTokens, disabled, too_many_failures},
};
use crate::rate_limits::network_of;

/// Another node may rotate the token at the same moment. Whoever loses finds it rotated at the next try.
const ROTATION_TRIES: usize = 4;
/// Responses in a row that can be lost while the earlier ones are still recognised as old tokens.
const MAX_LOST: usize = 64;

impl CredentialService {
    /// Exchanges a refresh token for new tokens. After [`RefreshError::Reused`], the caller has to revoke the session.
    ///
    /// # Errors
    /// When the token is not valid or was used before; see [`crate::credentials::family`]. `rate_limited` after too many tokens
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
                _ if user.is_closed() => return Err(disabled().into()),
                _ if !user.may_act() => return Err(unknown_token().into()),
                Decision::Rotate | Decision::Reissue => {
                    if let Some(next) = self.rotate(&token, &sign_in.tokens, now).await? {
                        return Ok(self.tokens(user, next, now + self.settings.sign_in_ms, true).await?);
                    }
                }
                Decision::Repeat => {
                    let secret =
                        self.current_secret(&token, &sign_in.tokens).await?.ok_or_else(unknown_token)?;
                    return Ok(self
                        .tokens(user, RefreshToken { secret, ..token }, sign_in.expires_at, true)
                        .await?);
                }
                Decision::Reuse => {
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

    /// The first of these refresh tokens that is current, or else the first that is accepted now, if there is one.
    ///
    /// # Errors
    /// When the store is unavailable.
    pub async fn first_accepted<'a>(&self, tokens: &[&'a str]) -> Result<Option<&'a str>, Refusal> {
        let mut replaced = None;
        for &text in tokens {
            let Some(token) = RefreshToken::parse(text) else { continue };
            let sign_in = self.store.sign_in(token.device).await.map_err(store_failed)?;
            let (hash, now) = (token.secret.hash(), self.clock.now());
            match sign_in.filter(|one| one.expires_at > now).map(|one| family::decide(&one, hash, now)) {
                Some(Decision::Rotate) => return Ok(Some(text)),
                Some(Decision::Repeat | Decision::Reissue) => replaced = replaced.or(Some(text)),
                Some(Decision::Reuse | Decision::Unrecognised) | None => {}
            }
        }
        Ok(replaced)
    }

    /// Records that the response to the last refresh has arrived, if an access token with this mark shows that: one write for each
    /// refresh. A failure is only logged, since the request does not depend on it.
    pub(super) async fn note_use(&self, sign_in: &SignIn, mark: Option<u32>) {
        let SignIn { device, tokens, expires_at, .. } = *sign_in;
        if !family::is_unused(sign_in) || mark != Some(family::mark(tokens.current)) {
            return;
        }
        let used_at = self.clock.now().max(tokens.rotated_at);
        if let Err(error) =
            self.store.rotate_tokens(device, tokens.current, tokens, used_at, expires_at).await
        {
            tracing::warn!(%error, "can't record the use of an access token");
        }
    }

    /// The user and the session that a refresh token belongs to. Fails as [`Self::refresh`] does.
    pub(crate) async fn owner_of_token(
        &self,
        token: &str,
        address: IpAddr,
    ) -> Result<(UserId, DeviceId), RefreshError> {
        let token = RefreshToken::parse(token).ok_or_else(unknown_token)?;
        let sign_in = self.valid_sign_in(token.device).await?;
        let SignIn { user, device, .. } = sign_in;
        match self.decide(&token, &sign_in, address).await? {
            Decision::Rotate | Decision::Repeat | Decision::Reissue => Ok((user, device)),
            Decision::Reuse => Err(RefreshError::Reused { user, device }),
            Decision::Unrecognised => Err(unknown_token().into()),
        }
    }

    /// What to do with a token. One that is [`Decision::Unrecognised`] was never issued, as far as can be told.
    async fn decide(
        &self,
        token: &RefreshToken,
        sign_in: &SignIn,
        address: IpAddr,
    ) -> Result<Decision, Refusal> {
        let decision = family::decide(sign_in, token.secret.hash(), self.clock.now());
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

    /// Replaces the current token by its successor, for a client that has shown `token`; `None` if another request was faster.
    async fn rotate(
        &self,
        token: &RefreshToken,
        family: &TokenFamily,
        now: Millis,
    ) -> Result<Option<RefreshToken>, Refusal> {
        // The key that has made the current token may be gone by now.
        let replaced = self.current_secret(token, family).await?.unwrap_or(token.secret);
        let key = self.keys.newest().await.map_err(store_failed)?;
        let next = RefreshToken { device: token.device, secret: key.successor(&replaced) };
        let rotated = family::rotated(token.secret.hash(), next.secret.hash(), now);
        let (before, expires_at) = (now.saturating_sub(1), now + self.settings.sign_in_ms);
        let applied =
            self.store.rotate_tokens(token.device, family.current, rotated, before, expires_at).await;
        Ok(applied.map_err(store_failed)?.then_some(next))
    }

    /// The secret of the current token, which is `token` or one of its successors.
    async fn current_secret(
        &self,
        token: &RefreshToken,
        family: &TokenFamily,
    ) -> Result<Option<RandomSecret<32>>, Refusal> {
        let find = || {
            self.keys.all().iter().find_map(|key| {
                let successors =
                    std::iter::successors(Some(token.secret), |secret| Some(key.successor(secret)));
                successors.take(MAX_LOST).find(|secret| secret.hash() == family.current)
            })
        };
        if let Some(secret) = find() {
            return Ok(Some(secret));
        }
        // Another node may have derived it from a key that this node has not loaded yet.
        self.keys.reload().await.map_err(store_failed)?;
        Ok(find())
    }

    async fn valid_sign_in(&self, device: DeviceId) -> Result<SignIn, Refusal> {
        let sign_in = self.store.sign_in(device).await.map_err(store_failed)?;
        sign_in.filter(|sign_in| sign_in.expires_at > self.clock.now()).ok_or_else(unknown_token)
    }
}

fn unknown_token() -> Refusal {
    Refusal::new(ErrorCode::Unauthenticated, "the refresh token is not valid: sign in again")
}

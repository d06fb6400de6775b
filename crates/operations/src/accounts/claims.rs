//! People take over the accounts that an import has created for them. An account has at most one link, which works once.

use std::net::IpAddr;

use futures_util::{StreamExt, TryStreamExt, stream};
use protocol::{ErrorCode, Millis, UserId};
use store::traits::{accounts::UserRecord, documents::Record};

use super::Accounts;
use crate::{
    audit::Action,
    credentials::secret::KeyedSecret,
    directory::unclaimed::{UnclaimedAccount, key_of},
    error::Error,
    principal::{Principal, Principal::Operator},
    validate::Validator,
};

/// How long a link is valid: 14 days.
const LIFETIME: Millis = 14 * 24 * 60 * 60_000;
/// Accounts that are read at the same time.
const CONCURRENT: usize = 16;

/// An imported account that can be claimed.
#[derive(Debug)]
pub struct WaitingAccount {
    /// The account.
    pub account: UserRecord,
    /// When its link expires, if it has a valid one.
    pub link_expires_at: Option<Millis>,
    /// When that link was mailed, if it was.
    pub mailed_at: Option<Millis>,
}

/// What the page of a link shows. Not `Debug`, because of the token.
pub struct ClaimPreview {
    /// The account.
    pub account: UserRecord,
    /// A sign-in at a provider with this token claims the account. `None` if there is no provider.
    pub link_token: Option<String>,
    /// Whether its user can't choose a password instead.
    pub needs_provider: bool,
}

impl Accounts {
    /// By name.
    pub(super) async fn unclaimed_accounts(&self) -> Result<Vec<WaitingAccount>, Error> {
        let claims = self.store.records::<UnclaimedAccount>().list_slots().await?;
        let found = stream::iter(claims).map(|claim| self.if_waiting(claim)).buffer_unordered(CONCURRENT);
        let mut waiting = Vec::from_iter(found.try_collect::<Vec<_>>().await?.into_iter().flatten());
        waiting.sort_by(|one, other| one.account.name.cmp(&other.account.name));
        Ok(waiting)
    }

    async fn if_waiting(&self, claim: UnclaimedAccount) -> Result<Option<WaitingAccount>, Error> {
        let Some(account) = self.store.user(claim.user).await? else { return Ok(None) };
        let is_waiting = !account.is_closed() && self.directory.is_unused(&account).await?;
        Ok(is_waiting.then(|| self.waiting(account, &claim)))
    }

    fn waiting(&self, account: UserRecord, claim: &UnclaimedAccount) -> WaitingAccount {
        let link_expires_at =
            claim.link.map(|(_, expires_at)| expires_at).filter(|at| *at > self.clock.now());
        WaitingAccount { account, link_expires_at, mailed_at: link_expires_at.and(claim.mailed_at) }
    }

    /// The mail of this time has not arrived, so the account waits for one again, unless a later one was sent.
    pub(super) async fn forget_claim_mail(&self, user: UserId, at: Millis) -> Result<(), Error> {
        let forget = |stored: Option<UnclaimedAccount>| {
            Some(UnclaimedAccount { mailed_at: None, ..stored.filter(|one| one.mailed_at <= Some(at))? })
        };
        Ok(self.store.records().change(key_of(user), forget).await.map(drop)?)
    }

    /// Whether an account has a valid link that was mailed.
    pub(super) async fn has_mailed_claim_link(&self, account: UserRecord) -> Result<bool, Error> {
        Ok(self
            .directory
            .claim_of(account.user)
            .await?
            .is_some_and(|claim| self.waiting(account, &claim).mailed_at.is_some()))
    }

    /// Creates a link for the operator, in place of the account's earlier one. Returns its URL and when it expires.
    ///
    /// # Errors
    /// `conflict` if the account can't be claimed.
    pub async fn create_claim_link(&self, account: &UserRecord) -> Result<(String, Millis), Error> {
        self.replace_claim_link(Operator, account, false).await
    }

    pub(super) async fn replace_claim_link(
        &self,
        by: Principal,
        account: &UserRecord,
        is_mailed: bool,
    ) -> Result<(String, Millis), Error> {
        let refusal = || {
            Error::new(
                ErrorCode::Conflict,
                format!("{} is deactivated, already claimed, or not imported", account.shown_name()),
            )
        };
        if !self.directory.is_claimable(account).await? {
            return Err(refusal());
        }
        self.audit.try_record(by.action(Action::AccountClaimLinkCreated, account.user)).await?;
        let (secret, expires_at) =
            (KeyedSecret::new(key_of(account.user), &*self.random), self.clock.now() + LIFETIME);
        let (link, mailed_at) = (Some((secret.hash(), expires_at)), is_mailed.then(|| self.clock.now()));
        self.store
            .records()
            .change(secret.key(), |stored| Some(UnclaimedAccount { link, mailed_at, ..stored? }))
            .await?
            .ok_or_else(refusal)?;
        Ok((format!("{}/#/claim/{}", self.policy.public_url, secret.text()), expires_at))
    }

    /// The account of a valid link.
    pub async fn preview_claim(&self, secret: &str) -> Result<ClaimPreview, Error> {
        let (account, _) = self.valid_claim(secret).await?;
        let needs_provider =
            !self.policy.passwords || self.server_rights.settings().await?.requires_provider_of(account.kind);
        let link_token = if self.providers.is_empty() {
            None
        } else {
            Some(self.links.create_link_token(&account).await?)
        };
        Ok(ClaimPreview { account, link_token, needs_provider })
    }

    /// Uses a link up, and gives its account a password. An administrator of the source becomes the server's first one.
    pub async fn claim_account(&self, address: IpAddr, secret: &str, password: &str) -> Result<(), Error> {
        let (account, claim) = self.valid_claim(secret).await?;
        self.server_rights.require_passwords()?;
        Validator::check(|rules| rules.password("new_password", password))?;
        let (user, hash) = (account.user, self.credentials.hash_password(password).await?);
        // Of several requests at once, one succeeds. If the next write fails, the operator can create another link.
        let take = |stored: Option<UnclaimedAccount>| {
            Some(UnclaimedAccount { link: None, ..stored.filter(|one| one.link == claim.link)? })
        };
        self.store.records().change(claim.key(), take).await?.ok_or_else(invalid_link)?;
        self.store.set_password(user, &hash).await?;
        if let Some(email) = account.email.as_deref().filter(|_| claim.mailed_at.is_some()) {
            // If another account has confirmed the address, this one does not get it.
            self.store.confirm_email(user, email).await?;
        }
        self.finish_claim(&account, address).await
    }

    /// For an account that was claimable until it has got its password or its provider.
    pub(crate) async fn finish_claim(&self, account: &UserRecord, address: IpAddr) -> Result<(), Error> {
        let user = account.user;
        let Some(claim) = self.directory.claim_of(user).await? else { return Ok(()) };
        self.audit.record(Principal::User(user, address).action(Action::AccountClaimed, user)).await;
        self.store.records::<UnclaimedAccount>().delete(claim.key()).await?;
        self.mark_as_newcomer(user).await;
        if claim.is_administrator
            && !account.kind.is_restricted()
            && self.administrators.all(Operator).await?.is_empty()
        {
            self.administrators.appoint(Operator, user).await?;
        }
        Ok(())
    }

    async fn valid_claim(&self, secret: &str) -> Result<(UserRecord, UnclaimedAccount), Error> {
        let secret = KeyedSecret::parse(secret).ok_or_else(invalid_link)?;
        let is_valid = |(hash, expires_at)| hash == secret.hash() && self.clock.now() < expires_at;
        let claim = self.store.records::<UnclaimedAccount>().get(secret.key()).await?;
        let claim = claim.filter(|claim| claim.link.is_some_and(is_valid)).ok_or_else(invalid_link)?;
        let account = self.directory.existing_user(claim.user).await?;
        self.directory.is_claimable(&account).await?.then_some((account, claim)).ok_or_else(invalid_link)
    }
}

fn invalid_link() -> Error {
    Error::new(ErrorCode::NotFound, "this link is no longer valid")
}

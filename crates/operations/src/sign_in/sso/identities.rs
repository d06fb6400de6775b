//! Which account belongs to which identity. Only issuer and subject decide that: e-mail addresses and names can be claimed by others.
//! For the one exception, see [`super::imported`].
//!
//! An [`IdentityOwner`] is stored first and deleted first, so it alone decides who can sign in. The [`ExternalIdentity`] leads from the
//! account back to it.

use std::net::IpAddr;

use identity::oidc::{Claims, Login, Provider};
use protocol::{ErrorCode, Millis, UserId, limits};
use store::{
    fold,
    rules::programs::backends::ExternalIdentity,
    traits::{accounts::UserRecord, documents::Record},
};

use crate::{
    accounts::joining::{Entrance, Invitation, Newcomer},
    audit::Action,
    directory::identities::IdentityOwner,
    error::{Error, NextStep},
    notices::Notice,
    policy::Registration,
    principal::{Principal, SignedIn},
    provider_sessions::ProviderProfile,
    sign_in::SignIns,
    validate::Validator,
};

/// Names that are tried for a new account: `ann`, `ann2`, `ann3`, and then with random numbers.
const NAME_TRIES: u32 = 10;
/// Characters at the end of a name that are kept free for such a number.
const NUMBER_CHARS: usize = 6;

impl SignIns {
    /// Removes the caller's link to a provider, with the role and the rooms that it has granted. The caller's device stays signed in if
    /// the account has no other provider.
    ///
    /// # Errors
    /// `not_found`; `conflict` unless the caller can sign in otherwise; `forbidden` if single sign-on is required.
    pub async fn unlink_own(
        &self,
        caller: SignedIn,
        provider: &str,
        password: Option<&str>,
    ) -> Result<(), Error> {
        self.sessions.confirm_unless_new(caller, password).await?;
        let (settings, identities) =
            (&self.directory.provider(provider)?.settings, self.directory.identities(caller.user).await?);
        let found = identities.iter().find(|identity| identity.issuer == settings.issuer);
        let identity = found
            .ok_or_else(|| Error::new(ErrorCode::NotFound, "your account is not linked to this provider"))?;
        let account = self.directory.own_record(caller.user).await?;
        if self.server_rights.settings().await?.requires_provider_of(account.kind) {
            return Err(Error::new(ErrorCode::Forbidden, "this server requires single sign-on"));
        }
        let has_password = self.policy.passwords && !account.password_hash.is_empty();
        if identities.len() == 1 && !has_password {
            return Err(Error::new(ErrorCode::Conflict, "you could no longer sign in without this provider"));
        }
        // First, so that no failure leaves the account unlinked without a notice.
        let notice = Notice::Unlinked { user: account.name, provider: settings.label.clone() };
        self.notices.tell_administrators(caller.user, self.random.bits(), &notice).await?;
        Box::pin(self.remove_link(caller.into(), identity, (identities.len() == 1).then_some(caller))).await
    }

    /// Removes all links of a user, and lets their sessions expire. If they have no password, they need a reset link afterwards.
    ///
    /// # Errors
    /// `conflict` if they have none.
    pub async fn unlink(&self, by: Principal, user: UserId) -> Result<(), Error> {
        self.server_rights.require_administrator(by).await?;
        self.directory.person(user).await?;
        let identities = self.directory.identities(user).await?;
        if identities.is_empty() {
            // An earlier attempt may have failed at this step.
            self.settle_protection(user).await?;
            return Err(Error::new(
                ErrorCode::Conflict,
                "this account is not linked to an identity provider",
            ));
        }
        for identity in &identities {
            Box::pin(self.remove_link(by, identity, None)).await?;
        }
        Ok(())
    }

    /// The account of an identity, which is created if there is none. It also completes what a crash has interrupted.
    pub(super) async fn account_of(
        &self,
        provider: &Provider,
        claims: &Claims,
        invitation: Option<&Invitation>,
        address: IpAddr,
    ) -> Result<UserRecord, Error> {
        let issuer = &provider.settings.issuer;
        let known = match self.directory.owner_of(issuer, claims.subject()).await? {
            Some(user) => self.store.user(user).await?.filter(|account| !account.is_erased()),
            None => None,
        };
        let account = match known {
            Some(account) => account,
            None => self.create_for(provider, claims, invitation, address).await?,
        };
        self.store_identity(&ExternalIdentity {
            user: account.user,
            issuer: issuer.clone(),
            subject: claims.subject().to_owned(),
        })
        .await?;
        if !account.protected {
            self.protect(account.user).await?;
        }
        Ok(UserRecord { protected: true, ..account })
    }

    /// Links the caller's account. Its other devices have to sign in again, unless they depend on a provider already.
    pub(super) async fn link(
        &self,
        caller: SignedIn,
        provider: &Provider,
        login: &Login,
    ) -> Result<(), Error> {
        let user = caller.user;
        self.claim_identity(user, caller.address, provider, &login.claims).await?;
        // A device that has come through another provider stays with that one.
        if self.provider_sessions.provider_access(user).await?.devices().all(|device| device != caller.device)
        {
            self.provider_sessions.note_provider_session(user, caller.device, provider, login).await?;
        }
        self.provider_sessions.expire_strays(user, Millis::MAX).await?;
        self.apply_claims(user, provider, &login.claims).await
    }

    /// From then on, this identity signs in to the user's account.
    pub(super) async fn claim_identity(
        &self,
        user: UserId,
        address: IpAddr,
        provider: &Provider,
        claims: &Claims,
    ) -> Result<(), Error> {
        let (issuer, subject) = (provider.settings.issuer.clone(), claims.subject().to_owned());
        let key = IdentityOwner::key_of(&issuer, &subject);
        let seen: Option<IdentityOwner> = self.store.records().get(key).await?;
        let holder = self.store.user(seen.as_ref().map_or(user, |owner| owner.user)).await?;
        let is_free = holder.is_none_or(|holder| holder.user == user || holder.is_erased());
        if !is_free
            || !self.replace_owner(seen, IdentityOwner { id: key.1, user, name: String::new() }).await?
        {
            return Err(Error::new(
                ErrorCode::Taken,
                "this identity belongs to another account, which an administrator can unlink",
            ));
        }
        self.protect(user).await?;
        self.store_identity(&ExternalIdentity { user, issuer: issuer.clone(), subject }).await?;
        self.provider_sessions.change_access(user, |access| access.link_request = None).await?;
        self.settle_protection(user).await?;
        self.audit
            .record(Principal::User(user, address).action(Action::AccountLinked, user).with_detail(issuer))
            .await;
        Ok(())
    }

    async fn remove_link(
        &self,
        by: Principal,
        identity: &ExternalIdentity,
        stays: Option<SignedIn>,
    ) -> Result<(), Error> {
        let (user, issuer) = (identity.user, &identity.issuer);
        self.directory.release_identity(identity).await?;
        self.grant(user, issuer, None).await?;
        let is_last = self.directory.identities(user).await?.len() == 1;
        let kept = stays.map(|caller| caller.device);
        self.provider_sessions
            .end_provider_sessions(
                user,
                |session| is_last || session.issuer == *issuer,
                kept,
                "the account was unlinked",
            )
            .await?;
        if is_last {
            self.provider_sessions.delete_access(user).await?;
        } else {
            self.provider_sessions.change_access(user, |access| _ = access.profiles.remove(issuer)).await?;
        }
        self.store.records::<ExternalIdentity>().delete(identity.key()).await?;
        self.settle_protection(user).await?;
        self.audit.try_record(by.action(Action::AccountUnlinked, user).with_detail(issuer)).await
    }

    /// An account has one identity at each provider. A second one is released again.
    async fn store_identity(&self, identity: &ExternalIdentity) -> Result<(), Error> {
        let mut stored = None;
        let create = |found: Option<ExternalIdentity>| {
            stored = found;
            stored.is_none().then(|| identity.clone())
        };
        self.store.records().change(identity.key(), create).await?;
        if stored.is_none_or(|stored| stored == *identity) {
            return Ok(());
        }
        self.directory.release_identity(identity).await?;
        Err(Error::new(ErrorCode::Conflict, "this account is linked to another user of this provider"))
    }

    async fn create_for(
        &self,
        provider: &Provider,
        claims: &Claims,
        invitation: Option<&Invitation>,
        address: IpAddr,
    ) -> Result<UserRecord, Error> {
        if let Some(account) = Box::pin(self.claim_or_refuse_imported(provider, claims, address)).await? {
            return Ok(account);
        }
        // An invitation counts even if its link was not opened, so that a guest does not become a member.
        let mailed = match claims.trusted_email(&provider.settings).filter(|_| invitation.is_none()) {
            Some(email) => self.accounts.invitation_mailed_to(email).await?,
            None => None,
        };
        let invitation = invitation.or(mailed.as_ref());
        if invitation.is_none() && self.needs_invitation(provider).await? {
            return Err(Error::new(
                ErrorCode::Forbidden,
                "this server accepts no new accounts from this provider",
            ));
        }
        self.refuse_second_account(provider, claims).await?;
        let (key, base) = (
            IdentityOwner::key_of(&provider.settings.issuer, claims.subject()),
            user_name_of(claims.handles()),
        );
        for attempt in 1..=NAME_TRIES {
            let seen: Option<IdentityOwner> = self.store.records().get(key).await?;
            if let Some(owner) = &seen
                && let Some(account) =
                    self.create_claimed(owner, provider, claims, invitation, address).await?
            {
                if let Err(error) =
                    Box::pin(self.report_similar_account(provider, claims, &account, &base)).await
                {
                    tracing::warn!(%error, "can't tell the administrators of a possible second account");
                }
                return Ok(account);
            }
            let name = match attempt {
                1 => base.clone(),
                2 | 3 => format!("{base}{attempt}"),
                _ => format!("{base}{}", self.random.bits() % 10_u128.pow(NUMBER_CHARS as u32)),
            };
            self.replace_owner(
                seen,
                IdentityOwner { id: key.1, user: UserId::from_u128(self.random.bits()), name },
            )
            .await?;
        }
        Err(Error::new(ErrorCode::Unavailable, "can't find a free user name: try again"))
    }

    async fn needs_invitation(&self, provider: &Provider) -> Result<bool, Error> {
        Ok(provider.settings.admits_the_public()
            && self.server_rights.settings().await?.registration != Registration::Open)
    }

    /// Refuses a new user whose verified address an account has confirmed, if they could link that account. They can't if it belongs to
    /// another user of this provider, or only to providers that are no longer configured.
    async fn refuse_second_account(&self, provider: &Provider, claims: &Claims) -> Result<(), Error> {
        let Some(email) = claims.trusted_email(&provider.settings) else { return Ok(()) };
        let Some(holder) = self.store.user_by_email(email).await? else { return Ok(()) };
        self.refuse_beside(&holder, provider, claims).await
    }

    pub(super) async fn refuse_beside(
        &self,
        holder: &UserRecord,
        provider: &Provider,
        claims: &Claims,
    ) -> Result<(), Error> {
        let issuer = &provider.settings.issuer;
        if self.directory.owner_of(issuer, claims.subject()).await? == Some(holder.user) {
            // A simultaneous sign-in has just created it.
            return Ok(());
        }
        let linked = self.directory.identities(holder.user).await?;
        let can_sign_in =
            linked.is_empty() || linked.iter().any(|one| self.directory.provider_of(&one.issuer).is_some());
        if !can_sign_in || linked.iter().any(|one| one.issuer == *issuer) {
            tracing::warn!(holder = %holder.user, "a new user of a provider has the e-mail address of another account");
            return Ok(());
        }
        Err(Error::NextStep(NextStep::LinkAccount))
    }

    /// Tells the administrators if a person who is not linked to this provider has the address or the wanted name of a new user.
    async fn report_similar_account(
        &self,
        provider: &Provider,
        claims: &Claims,
        new: &UserRecord,
        wanted_name: &str,
    ) -> Result<(), Error> {
        let (settings, mut similar) = (&provider.settings, Vec::new());
        if let Some(email) = claims.trusted_email(settings) {
            similar.extend(self.store.user_by_email(email).await?);
        }
        // Among strangers, an equal name means nothing.
        if !settings.admits_the_public() {
            similar.extend(self.store.user_by_name(wanted_name).await?);
        }
        similar.retain(|old| old.user != new.user && old.kind.is_person() && !old.is_erased());
        let Some(old) = similar.into_iter().next() else { return Ok(()) };
        if self.directory.identities(old.user).await?.iter().any(|one| one.issuer == settings.issuer) {
            return Ok(());
        }
        let notice =
            Notice::SimilarAccount { user: new.name.clone(), to: old.name, provider: settings.label.clone() };
        self.notices.tell_administrators(new.user, new.user.as_u128(), &notice).await
    }

    /// The account that `owner` names. `None` if it is erased, or can't be created because its name is taken.
    async fn create_claimed(
        &self,
        &IdentityOwner { user, ref name, .. }: &IdentityOwner,
        provider: &Provider,
        claims: &Claims,
        invitation: Option<&Invitation>,
        address: IpAddr,
    ) -> Result<Option<UserRecord>, Error> {
        if self.store.user(user).await?.is_none() {
            let ProviderProfile { name: full_name, email, .. } = ProviderProfile::of(provider, claims);
            let display_name = full_name.clone().unwrap_or_else(|| name.clone());
            let is_needed = self.needs_invitation(provider).await?;
            let newcomer = Newcomer {
                account: UserRecord {
                    display_name,
                    full_name,
                    protected: true,
                    ..self.directory.blank_record(user, name.clone())
                },
                entrance: invitation
                    .map_or(Entrance::Free, |invitation| Entrance::Invited { invitation, is_needed }),
                issuer: Some(&provider.settings.issuer),
                verified_email: email,
                joins_default_rooms: true,
            };
            match self.accounts.admit(Principal::User(user, address), newcomer).await {
                Ok(_) => {}
                Err(Error::Fields { refusal, .. }) if refusal.code == ErrorCode::Taken => {}
                Err(error) => return Err(error),
            }
        }
        Ok(self.store.user(user).await?.filter(|account| !account.is_erased()))
    }

    /// `false` if the stored owner is no longer the one that was `seen`.
    async fn replace_owner(&self, seen: Option<IdentityOwner>, new: IdentityOwner) -> Result<bool, Error> {
        Ok(self
            .store
            .records()
            .change(new.key(), |stored| (stored == seen).then(|| new.clone()))
            .await?
            .is_some())
    }
}

/// A valid user name from the first text that has enough allowed characters.
pub(super) fn user_name_of<'a>(texts: impl Iterator<Item = &'a str>) -> String {
    let simplified = |text: &str| -> String {
        let letters =
            fold(text.trim()).replace(' ', ".").replace('þ', "th").replace('ŋ', "n").replace('ə', "e");
        let allowed = letters.chars().filter(|c| c.is_ascii_alphanumeric() || matches!(c, '_' | '.' | '-'));
        allowed.take(limits::USER_NAME_CHARS - NUMBER_CHARS).collect::<String>().trim_matches('.').to_owned()
    };
    let names: Vec<String> = texts.map(simplified).collect();
    // For names of two letters, which are too short.
    let numbered: Vec<String> = names.iter().map(|name| format!("{name}1")).collect();
    names
        .into_iter()
        .chain(numbered)
        .find(|name| Validator::check(|rules| rules.user_name(name)).is_ok())
        .unwrap_or_else(|| "user".to_owned())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_user_name_loses_no_latin_letter() {
        for (name, expected) in
            [("Søren.Groß", "soren.gross"), ("Łukasz", "lukasz"), ("Þóra Đặng", "thora.dang")]
        {
            assert_eq!(user_name_of([name].into_iter()), expected);
        }
    }

    #[test]
    fn any_claims_give_a_valid_user_name() {
        let name = |texts: &[&str]| user_name_of(texts.iter().copied());
        assert_eq!(
            [name(&["Zoë Müller"]), name(&["jo", "Jo+Chat"]), name(&["山田 太 郎"])],
            ["zoe.muller", "jochat", "user"]
        );
        assert_eq!(name(&["Jo"]), "jo1");
        assert_eq!(name(&[&"a".repeat(99)]).len(), 26);
    }
}

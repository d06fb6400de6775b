//! Lets the display name and the e-mail address of an account follow its provider. Only a change at the provider is copied, so what a user
//! has chosen here stays until then. The user name never changes, because mentions and scripts use it.

use identity::oidc::{Claims, Provider};
use protocol::{UserId, limits};
use store::traits::{
    accounts::{ProfileChange, UserRecord},
    emails::EmailConfirmation,
};

use crate::{
    error::Error, notices::Notice, provider_sessions::ProviderProfile, sign_in::SignIns, validate::Validator,
};

impl ProviderProfile {
    /// Leaves out a name or address that is not valid here.
    pub(super) fn of(provider: &Provider, claims: &Claims) -> Self {
        let name: String =
            claims.name().unwrap_or_default().chars().take(limits::DISPLAY_NAME_CHARS).collect();
        let email = claims.trusted_email(&provider.settings);
        Self {
            name: Validator::check(|rules| rules.display_name(&name)).ok(),
            email: email.and_then(|email| Validator::check(|rules| rules.email(email, None)).ok()),
            admin_groups: claims.admin_groups(&provider.settings),
            omits_groups: claims.omits_groups(&provider.settings),
        }
    }
}

impl SignIns {
    pub(super) async fn follow_profile(
        &self,
        user: UserId,
        provider: &Provider,
        claims: &Claims,
    ) -> Result<(), Error> {
        let (issuer, new) = (&provider.settings.issuer, ProviderProfile::of(provider, claims));
        let old =
            self.provider_sessions.provider_access(user).await?.profiles.remove(issuer).unwrap_or_default();
        let mut new = ProviderProfile {
            name: new.name.or(old.name.clone()),
            email: new.email.or(old.email.clone()),
            ..new
        };
        if new == old {
            return Ok(());
        }
        let Some(account) = self.store.user(user).await?.filter(|account| !account.is_closed()) else {
            return Ok(());
        };
        let has_chosen_name =
            account.display_name != account.name && account.full_name.as_ref() != Some(&account.display_name);
        if new.name != old.name && (old.name.is_some() || !has_chosen_name) {
            let change =
                ProfileChange { display_name: new.name.clone(), full_name: new.name.clone(), colour: None };
            self.store.update_profile(user, &change).await?;
            self.users.profile_changed(user);
        }
        if let Some(email) = new.email.as_deref().filter(|_| new.email != old.email)
            && !self.follow_email(&account, old.email.as_deref(), email).await?
        {
            // The next check tries again: the other account may be about to get a new address, too.
            new.email = None;
        }
        if new.omits_groups && !old.omits_groups {
            tracing::warn!(%user, provider = provider.settings.name, "a provider leaves out a user's groups, because they are too many");
            let notice = Notice::GroupsOmitted {
                user: account.name.clone(),
                provider: provider.settings.label.clone(),
            };
            self.notices.tell_user_and_administrators(&account, self.random.bits(), &notice).await?;
        }
        self.provider_sessions
            .change_access(user, |access| _ = access.profiles.insert(issuer.clone(), new.clone()))
            .await
            .map(drop)
    }

    /// `false` if another account has the `new` address. The `old` one is removed even then, because a colleague may get it.
    async fn follow_email(&self, account: &UserRecord, old: Option<&str>, new: &str) -> Result<bool, Error> {
        let is_own = match self.store.user_by_email(new).await? {
            Some(holder) => holder.user == account.user,
            None => self.store.confirm_email(account.user, new).await? == EmailConfirmation::Confirmed,
        };
        if !is_own && old.is_some() && old == account.email.as_deref() {
            self.store.remove_email(account.user).await?;
        }
        Ok(is_own)
    }

    /// What a provider calls a user: their e-mail address, or else their name.
    pub(crate) async fn name_at_provider(&self, user: UserId, issuer: &str) -> Result<Option<String>, Error> {
        Ok(self
            .provider_sessions
            .provider_access(user)
            .await?
            .profiles
            .remove(issuer)
            .and_then(|profile| profile.email.or(profile.name)))
    }
}

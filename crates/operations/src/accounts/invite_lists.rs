//! Mails an invitation to each address in a pasted list. A repeat invites only those who were left out.

use std::collections::HashSet;

use futures_util::{StreamExt, TryStreamExt, stream};
use protocol::ErrorCode;
use serde::Serialize;
use store::traits::{
    accounts::SERVER_INVITES,
    members::{InviteRecord, MAX_INVITES},
};

use super::{
    Accounts,
    claim_mails::ClaimMailOutcome,
    server_invites::{InviteDetails, InviteWish, OF_ADMINISTRATORS},
};
use crate::{
    directory::imported::ImportedHolder, error::Error, mail, mail::recipients::recipients,
    principal::Principal, validate::Validator,
};

/// Most entries of one list.
const MAX_RECIPIENTS: usize = 500;
/// Recipients that are handled at the same time.
const CONCURRENT: usize = 16;

/// What has become of an entry of the list.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize)]
#[serde(rename_all = "snake_case")]
pub enum InviteOutcome {
    /// The mail is queued, or would be.
    Invited,
    /// An imported account has the address, so the mail has the link that claims it.
    Imported,
    /// The address has an unused invitation to the same rooms, or a valid link to its imported account.
    AlreadyInvited,
    /// An account has confirmed the address, or was imported with it.
    HasAccount,
    /// It is not an address that the mail server accepts.
    Invalid,
    /// Too many mails were sent lately, to this address or by this administrator.
    RateLimited,
}

impl Accounts {
    /// Invites everybody in `list` as `wish` says, and returns the outcome for each entry. A `dry_run` changes nothing.
    ///
    /// # Errors
    /// As [`Self::create_server_invite`]. After `too_many` and `overloaded`, nobody was invited.
    pub async fn invite_list(
        &self,
        by: Principal,
        list: &str,
        wish: InviteWish,
        dry_run: bool,
    ) -> Result<Vec<(String, InviteOutcome)>, Error> {
        self.server_rights.require_administrator(by).await?;
        self.require_inviter(by, &wish).await?;
        let (mailer, entries) = (self.mailer.as_ref().ok_or_else(mail::not_configured)?, recipients(list));
        Validator::check(|rules| rules.require(!entries.is_empty(), "recipients", "has no e-mail address"))?;
        Error::limit(
            entries.len(),
            MAX_RECIPIENTS,
            format!("a list has at most {MAX_RECIPIENTS} recipients"),
        )?;
        let wish = &self.checked_wish(InviteWish { max_uses: Some(1), ..wish }, &OF_ADMINISTRATORS).await?;
        let links = self.store.invites(SERVER_INVITES, self.clock.now()).await?;
        let invited = &self.invited_addresses(&links, wish).await?;
        let checks = stream::iter(entries).map(|entry| self.check_recipient(entry, wish, invited));
        let checked: Vec<_> = checks.buffered(CONCURRENT).try_collect().await?;
        let new = checked.iter().filter(|(_, outcome)| *outcome == InviteOutcome::Invited).count();
        Error::limit(
            links.len() + new,
            MAX_INVITES,
            format!("a server has at most {MAX_INVITES} invitation links: revoke some"),
        )?;
        if dry_run {
            return Ok(checked);
        }
        if new > mailer.free_places() {
            return Err(Error::new(ErrorCode::Overloaded, "too many mails are waiting to be sent"));
        }
        let sends = stream::iter(checked).map(|entry| self.invite_recipient(by, wish, entry));
        let results: Vec<_> = sends.buffered(CONCURRENT).try_collect().await?;
        self.revoke_replaced(by, &links, &results).await?;
        Ok(results)
    }

    /// Revokes the `earlier` links of those who have got a new one, which may be a correction that grants less.
    async fn revoke_replaced(
        &self,
        by: Principal,
        earlier: &[InviteRecord],
        results: &[(String, InviteOutcome)],
    ) -> Result<(), Error> {
        let is_invited = |email: &String| {
            results
                .iter()
                .any(|(to, outcome)| *outcome == InviteOutcome::Invited && to.eq_ignore_ascii_case(email))
        };
        for details in self.store.records::<InviteDetails>().list_all(0).await? {
            if details.email.as_ref().is_some_and(is_invited)
                && earlier.iter().any(|link| link.invite == details.invite)
            {
                self.revoke_any_invite(by, SERVER_INVITES, details.invite).await?;
            }
        }
        Ok(())
    }

    /// The addresses, in lower case, that have a working invitation like this one.
    async fn invited_addresses(
        &self,
        links: &[InviteRecord],
        wish: &InviteWish,
    ) -> Result<HashSet<String>, Error> {
        let mut working = HashSet::new();
        for creator in links.iter().map(|link| link.created_by).collect::<HashSet<_>>() {
            if self.links.may_invite(SERVER_INVITES, creator).await? {
                working
                    .extend(links.iter().filter(|link| link.created_by == creator).map(|link| link.invite));
            }
        }
        let is_alike = |details: &InviteDetails| {
            working.contains(&details.invite)
                && !details.mail_failed
                && details.rooms == wish.rooms
                && details.guest == wish.guest
        };
        let all = self.store.records::<InviteDetails>().list_all(0).await?;
        Ok(all
            .into_iter()
            .filter(is_alike)
            .filter_map(|details| Some(details.email?.to_lowercase()))
            .collect())
    }

    async fn check_recipient(
        &self,
        entry: String,
        wish: &InviteWish,
        invited: &HashSet<String>,
    ) -> Result<(String, InviteOutcome), Error> {
        Ok(match Validator::check(|rules| rules.email(&entry, self.mailer.as_ref())) {
            Err(_) => (entry, InviteOutcome::Invalid),
            Ok(email) if self.store.user_by_email(&email).await?.is_some() => {
                (email, InviteOutcome::HasAccount)
            }
            Ok(email) if let Some(outcome) = self.outcome_if_imported(&email, wish).await? => {
                (email, outcome)
            }
            Ok(email) if invited.contains(&email.to_lowercase()) => (email, InviteOutcome::AlreadyInvited),
            Ok(email) => (email, InviteOutcome::Invited),
        })
    }

    /// Somebody who is invited as a guest must not get the account of a member.
    async fn outcome_if_imported(
        &self,
        email: &str,
        wish: &InviteWish,
    ) -> Result<Option<InviteOutcome>, Error> {
        Ok(match self.directory.imported_holder(email).await? {
            None => None,
            Some(ImportedHolder::Unclaimed { account, is_only: true })
                if !wish.guest || account.kind.is_restricted() =>
            {
                let has_link = self.has_mailed_claim_link(account).await?;
                Some(if has_link { InviteOutcome::AlreadyInvited } else { InviteOutcome::Imported })
            }
            Some(_) => Some(InviteOutcome::HasAccount),
        })
    }

    async fn invite_imported(&self, by: Principal, email: &str) -> Result<InviteOutcome, Error> {
        let Some(ImportedHolder::Unclaimed { account, .. }) = self.directory.imported_holder(email).await?
        else {
            return Ok(InviteOutcome::HasAccount);
        };
        Ok(match self.mail_claim_link(by, &account).await? {
            ClaimMailOutcome::Mailed => InviteOutcome::Imported,
            ClaimMailOutcome::NoAddress => InviteOutcome::Invalid,
            ClaimMailOutcome::NotWaiting => InviteOutcome::HasAccount,
            ClaimMailOutcome::RateLimited => InviteOutcome::RateLimited,
        })
    }

    async fn invite_recipient(
        &self,
        by: Principal,
        wish: &InviteWish,
        (email, outcome): (String, InviteOutcome),
    ) -> Result<(String, InviteOutcome), Error> {
        if outcome == InviteOutcome::Imported {
            return self.invite_imported(by, &email).await.map(|outcome| (email, outcome));
        }
        if outcome != InviteOutcome::Invited {
            return Ok((email, outcome));
        }
        match self.store_and_mail_invite(by, InviteWish { email: Some(email.clone()), ..wish.clone() }).await
        {
            Ok(_) => Ok((email, outcome)),
            Err(Error::Refused(refusal)) if refusal.code == ErrorCode::RateLimited => {
                Ok((email, InviteOutcome::RateLimited))
            }
            Err(error) => Err(error),
        }
    }
}

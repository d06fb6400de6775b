//! Lets an unclaimed account follow its record. Only what has changed in the source since the last import is copied, so what an
//! administrator or a plan has chosen here stays until then. A claimed account is for its user and the administrators to change.

use archive::format::{User, UserKind};
use protocol::UserId;
use store::{
    rules::programs::integrations::RecordId,
    traits::{
        accounts::{AccountKind, AccountState, ProfileChange, UserRecord},
        documents::Record,
    },
};

use super::{
    Import,
    people::{Names, PLACEHOLDER_NAME},
};
use crate::{archives::Archives, directory::imported::ImportedUser, error::Error};

impl Archives {
    /// Whether an import has created an account for an author without a record.
    pub(crate) async fn is_placeholder(&self, account: &UserRecord) -> Result<bool, Error> {
        Ok((account.kind, account.state) == (AccountKind::Guest, AccountState::Disabled)
            && account.display_name == PLACEHOLDER_NAME
            && self.directory.is_unused(account).await?
            && self.directory.claim_of(account.user).await?.is_none())
    }
}

impl Import<'_> {
    fn imported_user(&self, user: &User, account: UserId) -> ImportedUser {
        let [source, hash] =
            [&[][..], &["user", &user.id]].map(|parts| RecordId::from_u128(self.hash(parts)));
        let seen = [&user.name, &user.display_name, &user.full_name, &user.email]
            .map(|text| self.hash(&["seen", text]) as u32);
        ImportedUser { user: account, source, hash, id: user.id.clone(), seen }
    }

    /// Notes the record for the next import.
    pub(super) async fn remember(&self, user: &User, account: UserId) -> Result<(), Error> {
        if !self.options.is_dry_run && user.kind != UserKind::Placeholder {
            let new = self.imported_user(user, account);
            let replace = |stored: Option<ImportedUser>| (stored.as_ref() != Some(&new)).then(|| new.clone());
            self.operations.store.records().change(new.key(), replace).await?;
        }
        Ok(())
    }

    /// Returns the account as it is afterwards. One that the operator has chosen has its own profile.
    pub(super) async fn correct_account(
        &self,
        user: &User,
        mut account: UserRecord,
        is_chosen: bool,
        names: &mut Names,
    ) -> Result<UserRecord, Error> {
        let (operations, is_person) =
            (self.operations, matches!(user.kind, UserKind::Member | UserKind::Guest));
        if user.kind != UserKind::Placeholder && !is_chosen && operations.is_placeholder(&account).await? {
            return self.repair_placeholder(user, account, names).await;
        }
        if !account.may_receive() && account.state != AccountState::Disabled {
            return Ok(account);
        }
        let is_unclaimed = operations.directory.is_unused(&account).await?
            && operations.directory.claim_of(account.user).await?.is_some();
        if is_person && is_unclaimed && !is_chosen {
            let new = self.imported_user(user, account.user);
            let old: Option<ImportedUser> = operations.store.records().get(new.key()).await?;
            // Without an earlier record, only a missing address is known to be no choice of an administrator.
            let mut changed =
                [0, 1, 2, 3].map(|at| old.as_ref().is_some_and(|old| old.seen[at] != new.seen[at]));
            changed[3] |= old.is_none() && account.email.is_none();
            self.copy_profile(user, &mut account, changed, names).await?;
        } else if self.choices.people.contains_key(&user.id) && self.differs_from_plan(user, &account) {
            self.archive
                .notes
                .note("an account is in use, so the plan does not change its name or address", &account.name);
        }
        if account.may_receive() {
            self.copy_losses(user, &account, is_unclaimed).await?;
        }
        Ok(account)
    }

    fn differs_from_plan(&self, user: &User, account: &UserRecord) -> bool {
        let choice = &self.choices.people[&user.id];
        choice.name.as_ref().is_some_and(|name| *name != account.name)
            || choice.email.is_some() && choice.email != account.email
    }

    /// Gives the account of an author whose record was missing or invalid what a new one would get.
    async fn repair_placeholder(
        &self,
        user: &User,
        mut account: UserRecord,
        names: &mut Names,
    ) -> Result<UserRecord, Error> {
        let (operations, id) = (self.operations, account.user);
        if self.is_person(user) && !self.options.is_dry_run {
            operations.directory.offer_account(id, user.administrator).await?;
        }
        self.copy_profile(user, &mut account, [true; 4], names).await?;
        if !self.is_person(user) {
            return Ok(account);
        }
        account.kind = if user.kind == UserKind::Member { AccountKind::Member } else { AccountKind::Guest };
        account.state = if user.disabled { AccountState::Disabled } else { AccountState::Active };
        if !self.options.is_dry_run {
            operations.account_states.change_kind(id, account.kind).await?;
            if user.disabled {
                operations.directory.note_disabled_by_import(id).await?
            } else {
                operations.account_states.enable(id).await?
            }
        }
        self.add_picture(user, id).await?;
        Ok(account)
    }

    /// `changed` has the fields of [`ImportedUser::seen`]. What the plan says is copied in any case.
    async fn copy_profile(
        &self,
        user: &User,
        account: &mut UserRecord,
        [name, display_name, full_name, email]: [bool; 4],
        names: &mut Names,
    ) -> Result<(), Error> {
        let (before, wanted) = (account.clone(), self.profile_of(user, account.user));
        let choice = self.choices.people.get(&user.id).cloned().unwrap_or_default();
        if name || choice.name.is_some() {
            self.rename(user, account, names).await?;
        }
        if name || display_name || full_name {
            (account.display_name, account.full_name) =
                (wanted.display_name, wanted.full_name.or(account.full_name.take()));
        }
        if (email || choice.email.is_some()) && wanted.email.is_some() {
            account.email = wanted.email;
        }
        if *account == before {
            return Ok(());
        }
        self.archive.notes.note(
            "an unclaimed account gets the name or the address that the archive or the plan has",
            &account.name,
        );
        if self.options.is_dry_run {
            return Ok(());
        }
        let (operations, id) = (self.operations, account.user);
        if let Some(email) = account.email.as_deref().filter(|_| account.email != before.email) {
            // The link may have gone to the wrong person.
            if operations.directory.claim_link_hash(id).await?.is_some() {
                operations.directory.revoke_claim_link(id).await?;
            }
            operations.directory.unlist_imported_address(&before).await?;
            operations.directory.list_imported_address(id, email).await?;
            operations.store.set_unconfirmed_email(id, email).await?;
        }
        let change = ProfileChange {
            display_name: Some(account.display_name.clone()),
            full_name: account.full_name.clone(),
            colour: None,
        };
        operations.store.update_profile(id, &change).await?;
        operations.users.profile_changed(id);
        Ok(())
    }

    async fn rename(&self, user: &User, account: &mut UserRecord, names: &mut Names) -> Result<(), Error> {
        let store = &self.operations.store;
        for name in self.name_candidates(user, names) {
            let is_free = name == account.name
                || if self.options.is_dry_run {
                    store.user_by_name(&name).await?.is_none()
                } else {
                    store.rename_user(account.user, &name).await?
                };
            if is_free {
                names.give(&name);
                account.name = name;
                break;
            }
        }
        Ok(())
    }

    /// An unclaimed account loses what its user has lost in the source. It gains no rights.
    async fn copy_losses(&self, user: &User, account: &UserRecord, is_unclaimed: bool) -> Result<(), Error> {
        let is_demoted = user.kind == UserKind::Guest && account.kind == AccountKind::Member;
        if !is_unclaimed {
            if user.disabled || is_demoted {
                self.archive
                    .notes
                    .note("a user is deactivated or a guest in the source, but not here", &account.name);
            }
            return Ok(());
        }
        if user.disabled || is_demoted {
            let text = "an unclaimed account is disabled or becomes a guest, as the source or the plan says";
            self.archive.notes.note(text, &account.name);
        }
        if is_demoted && !self.options.is_dry_run {
            self.operations.account_states.change_kind(account.user, AccountKind::Guest).await?;
        }
        if user.disabled && !self.options.is_dry_run {
            self.operations.account_states.disable(account.user).await?;
            self.operations.directory.note_disabled_by_import(account.user).await?;
        }
        if account.avatar.is_none() { self.add_picture(user, account.user).await } else { Ok(()) }
    }
}

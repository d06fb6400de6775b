//! Recognises the users whom Mattermost has renamed since an earlier import. Its export knows users only by name.

use archive::{
    UserIds,
    format::{Id, User},
};
use protocol::UserId;
use store::traits::accounts::UserRecord;

use super::Import;
use crate::{directory::imported::ImportedUser, error::Error};

impl Import<'_> {
    /// The ids that renamed users had, with their accounts. A user is recognised by an earlier import, by `--map` or a plan, or by their
    /// e-mail address.
    pub(super) async fn renamed_users(&self) -> Result<(UserIds, Vec<(Id, UserId)>), Error> {
        let (users, mut ids, mut accounts) = (&self.archive.users, UserIds::new(), Vec::new());
        for user in users.values() {
            for account in self.possible_accounts(user).await? {
                let Some(first) = self.first_id(user, &account).await? else { continue };
                if ids.values().any(|id| *id == first) {
                    continue;
                }
                if let Some(successor) = users.get(&first) {
                    // Somebody else has taken the old name, unless the operator has given two users one account.
                    if !has_address(user, &account)
                        || successor.email.is_empty()
                        || has_address(successor, &account)
                    {
                        continue;
                    }
                    ids.entry(first.clone()).or_insert(Id(format!(
                        "{} ({})",
                        successor.name,
                        successor.email.trim().to_lowercase()
                    )));
                }
                ids.insert(user.id.clone(), first);
                accounts.push((user.id.clone(), account.user));
                break;
            }
        }
        Ok((ids, accounts))
    }

    async fn possible_accounts(&self, user: &User) -> Result<Vec<UserRecord>, Error> {
        let store = &self.operations.store;
        if let Some(id) = self.assigned_id(&["user", &user.id]).await? {
            return Ok(Vec::from_iter(store.user(id.user()).await?));
        }
        match self.options.mapping.iter().find(|(theirs, _)| theirs.eq_ignore_ascii_case(&user.id)) {
            Some((_, ours)) => Ok(Vec::from_iter(self.account_named(ours).await?)),
            None if user.email.is_empty() => Ok(Vec::new()),
            None => self.operations.directory.imported_with_address(&user.email).await,
        }
    }

    /// The id under which this source's user of the account was imported, if that is another one.
    async fn first_id(&self, user: &User, account: &UserRecord) -> Result<Option<Id>, Error> {
        let mut records =
            self.operations.store.records::<ImportedUser>().list(account.user.as_u128()).await?;
        records.retain(|record| record.source.as_u128() == self.hash(&[]));
        let mut candidates = Vec::from_iter(records.into_iter().map(|record| record.id));
        if candidates.is_empty() {
            // Version 0.3.0 kept no records. A name that was taken has got a number.
            let without_number = account.name.rsplit_once('-').map(|(name, _)| name);
            candidates.extend([&*account.name].into_iter().chain(without_number).map(Id::new));
        }
        if candidates.contains(&user.id) {
            return Ok(None);
        }
        for id in candidates {
            if self.assigned_id(&["user", &id]).await?.is_some_and(|found| found.user() == account.user) {
                return Ok(Some(id));
            }
        }
        Ok(None)
    }
}

fn has_address(user: &User, account: &UserRecord) -> bool {
    account.email.as_ref().is_some_and(|email| email.eq_ignore_ascii_case(user.email.trim()))
}

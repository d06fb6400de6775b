//! How much space the files of users take. Measuring reads every account, so the result is stored.

use futures_util::{StreamExt, TryStreamExt, stream};
use protocol::{Millis, UserId};
use serde::{Deserialize, Serialize};
use store::traits::{
    documents::Record,
    files::{FileOwner, FileSpace},
    kinds::kind,
    paging::Pager,
};

use super::Usage;
use crate::{audit::Action, error::Error, notices::NOTICES_BOT, principal::Principal};

/// Accounts that are read at once.
const PAGE: usize = 200;
/// Users whose files are counted at the same time.
const CONCURRENT: usize = 16;
/// The largest users in a stored measurement.
const STORED_USERS: usize = 20;

/// A measurement. Equal files count for each user who has uploaded them.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct StorageUsage {
    /// When it was made.
    pub measured_at: Millis,
    /// The number of users with files.
    pub users: u64,
    /// The number of all files.
    pub files: u64,
    /// Their size.
    pub bytes: u64,
    /// The users whose files take most space, the largest first.
    pub largest: Vec<UserStorage>,
}

/// The files of one user.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub struct UserStorage {
    /// The user.
    pub user: UserId,
    /// The number of files.
    pub files: u64,
    /// Their size.
    pub bytes: u64,
}

impl Record for StorageUsage {
    kind! {
        name: "storage_usage", owner: Server, retention: Permanent, since: V0_3, other_users: IdsStay,
        restore: AsInBackup("it is a measurement"), archive: Omitted("statistics of usage"),
    }

    fn key(&self) -> (u128, u128) {
        (0, 0)
    }
}

impl Usage {
    /// The last result of [`Self::measure_storage`].
    pub async fn stored_storage_usage(&self, by: Principal) -> Result<Option<StorageUsage>, Error> {
        self.server_rights.require_administrator(by).await?;
        Ok(self.store.records().get(StorageUsage::default().key()).await?)
    }

    /// Counts all files now, and stores the result.
    pub async fn measure_storage(&self, by: Principal) -> Result<StorageUsage, Error> {
        let usage = self.count_files(by, STORED_USERS).await?;
        self.store.records().change(usage.key(), |_| Some(usage.clone())).await?;
        self.audit.try_record(by.action(Action::StorageMeasured, usage.files)).await?;
        Ok(usage)
    }

    /// Counts all files now, and names so many of the `largest` users.
    pub async fn count_files(&self, by: Principal, largest: usize) -> Result<StorageUsage, Error> {
        self.server_rights.require_administrator(by).await?;
        let (mut usage, mut pager) =
            (StorageUsage { measured_at: self.clock.now(), ..StorageUsage::default() }, Pager::default());
        while pager.has_more() {
            let accounts = pager.advance(self.store.all_users(pager.cursor(), PAGE).await?);
            let counts = stream::iter(accounts)
                .map(|account| self.files_of_user(account.user))
                .buffer_unordered(CONCURRENT);
            for one in counts
                .try_collect::<Vec<_>>()
                .await?
                .into_iter()
                .filter(|one| one.files > 0 && one.user != NOTICES_BOT)
            {
                (usage.users, usage.files, usage.bytes) =
                    (usage.users + 1, usage.files + one.files, usage.bytes + one.bytes);
                usage.largest.push(one);
            }
            usage.largest.sort_by_key(|one| std::cmp::Reverse(one.bytes));
            usage.largest.truncate(largest);
        }
        Ok(usage)
    }

    async fn files_of_user(&self, user: UserId) -> Result<UserStorage, Error> {
        let FileSpace { files, bytes } = self.store.file_space(FileOwner::User(user)).await?;
        Ok(UserStorage { user, files, bytes })
    }
}

//! Ensures that only one cluster uses a keyspace. Servers that don't know of each other would keep claiming each
//! other's rooms. No message would be lost, but none would get through either.
//!
//! All servers of a cluster know a common mark. They keep it in a row with a time to live, beside the lock for
//! migrations. If a cluster stops, its lease expires after [`LEASE_DURATION`].
//!
//! A server whose mark has an alias keeps the lease under the mark that it finds there, so that servers that know
//! only that mark can still start. It writes the alias into a second row, for servers that know only that.

use super::{
    LEASE_DURATION, LEASE_SLOT, ScyllaStore, errors, response, schema::VERSION, session::Profiles,
    updates::UpdateDecision, usage,
};
use crate::{StoreError, Updates, traits::updates::Release};

/// The row of the alias.
const ALIAS_SLOT: i32 = 2;

/// What the servers of a cluster recognise their lease by.
#[derive(Debug, Clone, Copy)]
pub struct LeaseMark {
    /// The mark that a new lease gets.
    pub mark: u128,
    /// The mark of servers that have the same secret in another encoding.
    pub alias: Option<u128>,
}

impl From<u128> for LeaseMark {
    fn from(mark: u128) -> Self {
        Self { mark, alias: None }
    }
}

impl LeaseMark {
    fn all(self) -> impl Iterator<Item = u128> {
        std::iter::once(self.mark).chain(self.alias)
    }
}

impl ScyllaStore {
    /// Acquires or renews the lease for the cluster with this mark. Returns whether the cluster has it. Repeat the call
    /// within [`LEASE_DURATION`]. `also` is an earlier mark of the same cluster, which is replaced.
    ///
    /// # Errors
    /// * [`StoreError::Unavailable`] or [`StoreError::Unknown`]: try again;
    /// * [`StoreError::Invalid`]: the keyspace has another home data centre since this store was opened.
    pub async fn acquire_lease(
        &self,
        mark: impl Into<LeaseMark>,
        also: Option<LeaseMark>,
    ) -> Result<bool, StoreError> {
        let own: LeaseMark = mark.into();
        self.count_old_renewal().await?;
        // The last attempt is for servers that start at the same time: another one may have written the mark meanwhile.
        let is_held = self.renew_lease(own, also).await?
            || self.create_mark(LEASE_SLOT, own.mark).await?
            || self.renew_lease(own, None).await?;
        if is_held && let Some(alias) = own.alias {
            self.write_alias(alias).await?;
        }
        // The servers that write the alias renew the lease, too. It expires before their alias does.
        let is_acquired = is_held
            || self.alias().await?.is_some_and(|found| {
                own.all().chain(also.into_iter().flat_map(LeaseMark::all)).any(|known| known == found)
            });
        // A migration changes the home and then looks for leases; a server has its lease and then looks for the home. So at
        // least one of them notices the other.
        if is_acquired && self.core.has_several_data_centres {
            self.core.check_home().await?;
        }
        Ok(is_acquired)
    }

    /// Whether servers of a cluster run. Takes up to half of [`LEASE_DURATION`].
    ///
    /// # Errors
    /// Those of the database.
    pub async fn is_in_use(&self) -> Result<bool, StoreError> {
        let core = &self.core;
        let profiles = Profiles::new(&core.options, core.data_centre.as_deref());
        usage::is_in_use(&core.session(), &profiles, &core.options.keyspace).await
    }

    /// Notes in a pending update that a server of the previous release has renewed the lease last.
    async fn count_old_renewal(&self) -> Result<(), StoreError> {
        if self.is_finalised(Release::CURRENT).await? {
            return Ok(());
        }
        let lease: Option<(Option<i32>,)> =
            self.core.first(&self.core.statements.lease_version, (LEASE_SLOT,)).await?;
        if lease.is_some_and(|(version,)| version < Some(VERSION.cast_signed())) {
            let counted = self.change_update(|update| {
                update.old_renewals += 1;
                UpdateDecision::Wait
            });
            counted.await?;
        }
        Ok(())
    }

    async fn renew_lease(&self, own: LeaseMark, also: Option<LeaseMark>) -> Result<bool, StoreError> {
        let kept = own.all().map(|held| (held, held));
        let replaced = also.into_iter().flat_map(LeaseMark::all).map(|held| (own.mark, held));
        for (mark, held) in kept.chain(replaced).collect::<Vec<_>>() {
            if self.replace_mark(LEASE_SLOT, mark, held).await? {
                return Ok(true);
            }
        }
        Ok(false)
    }

    async fn alias(&self) -> Result<Option<u128>, StoreError> {
        let rows: Vec<(Option<Vec<u8>>,)> =
            self.core.rows(&self.core.statements.lease_holder, (ALIAS_SLOT,)).await?;
        Ok(rows.into_iter().find_map(|(holder,)| holder?.try_into().ok()).map(u128::from_be_bytes))
    }

    /// A condition fails only if another server of this cluster writes at the same time.
    async fn write_alias(&self, alias: u128) -> Result<bool, StoreError> {
        match self.alias().await? {
            Some(held) => self.replace_mark(ALIAS_SLOT, alias, held).await,
            None => self.create_mark(ALIAS_SLOT, alias).await,
        }
    }

    async fn replace_mark(&self, slot: i32, mark: u128, held: u128) -> Result<bool, StoreError> {
        let values = (seconds(), mark.to_be_bytes(), VERSION.cast_signed(), slot, held.to_be_bytes());
        let done = self.core.connection.execute(&self.core.statements.renew_lease, &values).await;
        response::is_applied(done.map_err(|error| errors::of_write(&error))?)
    }

    async fn create_mark(&self, slot: i32, mark: u128) -> Result<bool, StoreError> {
        let values = (slot, mark.to_be_bytes(), VERSION.cast_signed(), seconds());
        let done = self.core.connection.execute(&self.core.statements.create_lease, &values).await;
        response::is_applied(done.map_err(|error| errors::of_write(&error))?)
    }
}

fn seconds() -> i32 {
    i32::try_from(LEASE_DURATION.as_secs()).expect("a minute is short")
}

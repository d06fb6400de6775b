//! Whether the servers of a cluster use a keyspace. It needs no prepared statement, so it also works before a migration.

use std::time::Duration;

use scylla::{client::session::Session, statement::unprepared::Statement};

use super::{
    LEASE_DURATION, LEASE_SLOT,
    session::{Profiles, read_first},
};
use crate::StoreError;

/// Between two reads of the lease.
const READ_INTERVAL: Duration = Duration::from_secs(1);

/// Servers renew the lease after a third of its duration, so this waits until either that has happened, or half of the duration is over.
pub(super) async fn is_in_use(
    session: &Session,
    profiles: &Profiles,
    keyspace: &str,
) -> Result<bool, StoreError> {
    let mut query = Statement::new(format!(
        "SELECT writetime(holder), ttl(holder) FROM {keyspace}.schema_lock WHERE slot = {LEASE_SLOT}"
    ));
    query.set_execution_profile_handle(Some(profiles.read.clone()));
    let is_recent =
        |seconds_left: i32| u64::from(seconds_left.cast_unsigned()) > LEASE_DURATION.as_secs() / 2;
    let mut first_seen = None;
    loop {
        let lease: Option<(Option<i64>, Option<i32>)> = read_first(session, query.clone(), ()).await?;
        let Some((written, _)) = lease.filter(|(_, left)| left.is_some_and(is_recent)) else {
            return Ok(false);
        };
        if *first_seen.get_or_insert(written) != written {
            return Ok(true);
        }
        tokio::time::sleep(READ_INTERVAL).await;
    }
}

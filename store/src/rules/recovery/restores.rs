//! What a restored database knows about the login sessions of before.
//!
//! A backup may have sessions that were revoked later, so a restore lets all of them expire. Their rows stay: a device whose
//! session has expired keeps its encryption keys, and one whose row is gone deletes them. Sessions that began after the backup
//! have no row, and are recognised by a [`Restore`].

use protocol::{DeviceId, Millis};
use serde::{Deserialize, Serialize};

use crate::{
    Store, StoreError,
    traits::{
        accounts::TokenFamily,
        documents::{Record, Records},
        kinds::kind,
        paging::Pager,
        updates::repeat_conversions,
    },
};

/// Users that are read at once.
const PAGE: usize = 200;
/// The activity that a restore of SQLite records.
pub(crate) const RESTORED: &str = "store.restored";

/// The time that a restore has lost.
#[derive(Debug, Clone, Copy, Serialize, Deserialize)]
pub struct Restore {
    /// When the backup was made, or a little earlier.
    pub backed_up_at: Millis,
    /// When it was restored.
    pub restored_at: Millis,
    /// Whether [`finish`] has written it.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub is_finished: bool,
}

impl Record for Restore {
    kind! {
        name: "restore", owner: Server, retention: Permanent, since: V0_3, other_users: Absent,
        restore: AsInBackup("the restore writes it itself"), archive: Internal,
    }

    fn key(&self) -> (u128, u128) {
        (0, self.restored_at.into())
    }
}

/// The time from which the idempotency keys of entries include their time, because a restore has given their sequence numbers out
/// again. Earlier entries keep their keys. `None` if there was no restore.
///
/// # Errors
/// Those of the store.
pub async fn dated_keys_from(store: &dyn Store) -> Result<Option<Millis>, StoreError> {
    let restores = Records::<Restore>::new(store).list(0).await?;
    Ok(restores.iter().find(|restore| restore.is_finished).map(|restore| restore.restored_at))
}

/// Whether nothing has happened in a database since its restore, not even [`finish`]. A restore leaves a backup in the schema of its
/// release, so what needs the present schema waits until the database is opened.
///
/// # Errors
/// Those of the store.
pub async fn is_unfinished(store: &dyn Store) -> Result<bool, StoreError> {
    let newest = store.audit(None, 1).await?.items.pop();
    let Some(restored) = newest.filter(|record| record.action == RESTORED) else { return Ok(false) };
    let restores = Records::<Restore>::new(store).list(0).await?;
    Ok(!restores.iter().any(|restore| restore.is_finished && restore.restored_at >= restored.at))
}

/// Records that a restored database is ready for servers.
///
/// # Errors
/// Those of the store.
pub async fn finish(store: &dyn Store, now: Millis) -> Result<(), StoreError> {
    let new = Restore { backed_up_at: now, restored_at: now, is_finished: true };
    let finished = |old: Option<Restore>| Some(Restore { is_finished: true, ..old.unwrap_or(new) });
    Records::new(store).change(new.key(), finished).await.map(drop)
}

/// A session that a restore had lost, and that has got a row again. If that row is gone, the session was revoked.
#[derive(Debug, Clone, Copy, Serialize, Deserialize)]
pub struct ResumedSession {
    /// Its id.
    pub device: DeviceId,
}

impl Record for ResumedSession {
    kind! {
        name: "resumed_session", owner: Server, retention: Permanent, since: V0_3, other_users: Absent,
        restore: AsInBackup("the restore writes it itself"), archive: Internal,
    }

    fn key(&self) -> (u128, u128) {
        (0, self.device.as_u128())
    }
}

/// The [`incarnation_offset`](crate::RoomLog::incarnation_offset) after a restore: its hour from bit 32 on, and its second from bit 20 on.
/// A counter would not do: restored twice, the same backup would get the same offset.
pub(crate) fn next_incarnation_offset(before: u64, now: Millis) -> u64 {
    let (hour, second) = (now / 3_600_000, now / 1_000 % 3_600);
    (hour << 32 | second << 20).max(before + (1 << 20))
}

/// Tells clients and backends that the logs may have lost their ends: their positions lead to `reset` and `gap`. No server may run.
///
/// # Errors
/// Those of the store.
pub async fn begin_incarnation(store: &dyn Store, now: Millis) -> Result<(), StoreError> {
    store.set_incarnation_offset(next_incarnation_offset(store.incarnation_offset(), now)).await
}

/// Lets all sessions expire and begins an incarnation, in a database that was restored with its own tools. Returns their number. It can be repeated.
///
/// # Errors
/// Those of the store.
pub async fn expire_sessions(store: &dyn Store, now: Millis) -> Result<u64, StoreError> {
    begin_incarnation(store, now).await?;
    repeat_conversions(store).await?;
    let (mut count, mut last_activity, mut pager) = (0, None, Pager::default());
    while pager.has_more() {
        for user in pager.advance(store.all_users(pager.cursor(), PAGE).await?) {
            for session in store.sign_ins(user.user).await? {
                // No token has this hash.
                let void = TokenFamily { current: [0; 32], previous: None, ..session.tokens };
                store
                    .rotate_tokens(session.device, session.tokens.current, void, session.last_used_at, 0)
                    .await?;
                (count, last_activity) = (count + 1, last_activity.max(Some(session.last_used_at)));
            }
        }
    }
    if let Some(backed_up_at) = last_activity {
        Records::new(store).create(&Restore { backed_up_at, restored_at: now, is_finished: false }).await?;
    }
    Ok(count)
}

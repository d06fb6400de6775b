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
        kinds::Kind,
        paging::Pager,
        updates::repeat_conversions,
    },
};

/// Users that are read at once.
const PAGE: usize = 200;

/// The time that a restore has lost.
#[derive(Debug, Clone, Copy, Serialize, Deserialize)]
pub struct Restore {
    /// When the backup was made, or a little earlier.
    pub backed_up_at: Millis,
    /// When it was restored.
    pub restored_at: Millis,
}

impl Record for Restore {
    const KIND: Kind = Kind::Restore;

    fn key(&self) -> (u128, u128) {
        (0, self.restored_at.into())
    }
}

/// A session that a restore had lost, and that has got a row again. If that row is gone, the session was revoked.
#[derive(Debug, Clone, Copy, Serialize, Deserialize)]
pub struct ResumedSession {
    /// Its id.
    pub device: DeviceId,
}

impl Record for ResumedSession {
    const KIND: Kind = Kind::ResumedSession;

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
        Records::new(store).create(&Restore { backed_up_at, restored_at: now }).await?;
    }
    Ok(count)
}

//! Notification settings and subscriptions in SQLite.

use async_trait::async_trait;
use protocol::{DeviceId, RoomId, UserId};
use rusqlite::{Connection, Row};

use super::{
    SqliteStore,
    codec::{self, RowExt, SqliteError, int},
    query::ConnectionExt,
};
use crate::{
    Notifications, StoreError,
    traits::{
        enum_names::NamedEnum,
        notifications::{
            NotificationSettings, PushSubscription, QuietHours, RoomNotifications, UserNotifications,
        },
    },
};

#[async_trait]
impl Notifications for SqliteStore {
    async fn notification_settings(&self, user: UserId) -> Result<NotificationSettings, StoreError> {
        self.read(move |db| {
            let sql =
                "SELECT quiet_from, quiet_until, utc_offset, shows_text FROM user_notification WHERE user = ?1";
            let chosen = db.first(sql, [user.to_bytes()], user_notifications)?;
            let sql = "SELECT room, level, muted_until FROM room_notification WHERE user = ?1 LIMIT 5000";
            let rooms = db.all(sql, [user.to_bytes()], |row| {
                let level: String = row.value(1)?;
                let level = if level.is_empty() { None } else { Some(NamedEnum::from_name(&level)?) };
                Ok((codec::room_id(row, 0)?, RoomNotifications { level, muted_until: row.number(2)? }))
            })?;
            Ok(NotificationSettings { user: chosen.unwrap_or_default(), rooms })
        })
        .await
    }

    async fn set_user_notifications(
        &self,
        user: UserId,
        chosen: UserNotifications,
    ) -> Result<(), StoreError> {
        let UserNotifications { quiet: QuietHours { from, until, utc_offset }, shows_text } = chosen;
        let sql = "INSERT OR REPLACE INTO user_notification VALUES (?1, ?2, ?3, ?4, ?5)";
        self.run(sql, (user.to_bytes(), from, until, utc_offset, shows_text)).await
    }

    async fn set_room_notifications(
        &self,
        user: UserId,
        room: RoomId,
        chosen: RoomNotifications,
    ) -> Result<(), StoreError> {
        if chosen == RoomNotifications::default() {
            let sql = "DELETE FROM room_notification WHERE user = ?1 AND room = ?2";
            return self.run(sql, [user.to_bytes(), room.to_bytes()]).await;
        }
        let level = chosen.level.map_or("", NamedEnum::name);
        let sql = "INSERT OR REPLACE INTO room_notification VALUES (?1, ?2, ?3, ?4)";
        self.run(sql, (user.to_bytes(), room.to_bytes(), level, int(chosen.muted_until))).await
    }

    async fn notified_of_all(&self, room: RoomId) -> Result<Vec<UserId>, StoreError> {
        let sql = "SELECT user FROM room_notification WHERE room = ?1 AND level = 'all'";
        self.all(sql, [room.to_bytes()], |row| codec::user_id(row, 0)).await
    }

    async fn put_push_subscription(&self, subscription: &PushSubscription) -> Result<(), StoreError> {
        let PushSubscription { user, device, id, endpoint, public_key, secret, created_at } =
            subscription.clone();
        let values = (user.to_bytes(), device.to_bytes(), id, endpoint, public_key, secret, int(created_at));
        self.run("INSERT OR REPLACE INTO push_subscription VALUES (?1, ?2, ?3, ?4, ?5, ?6, ?7)", values).await
    }

    async fn push_subscriptions(&self, user: UserId) -> Result<Vec<PushSubscription>, StoreError> {
        let sql = "SELECT user, device, id, endpoint, public_key, secret, created_at FROM push_subscription
                       WHERE user = ?1 ORDER BY created_at DESC, id LIMIT 5000";
        self.all(sql, [user.to_bytes()], subscription).await
    }

    async fn delete_push_subscription(
        &self,
        user: UserId,
        device: DeviceId,
        id: [u8; 16],
    ) -> Result<(), StoreError> {
        let sql = "DELETE FROM push_subscription WHERE user = ?1 AND device = ?2 AND id = ?3";
        self.run(sql, [user.to_bytes(), device.to_bytes(), id]).await
    }

    async fn server_key(&self, name: &str) -> Result<Option<Vec<u8>>, StoreError> {
        let sql = "SELECT private FROM server_key WHERE name = ?1";
        self.first(sql, [name.to_owned()], |row| row.value(0)).await
    }

    async fn replace_server_key(
        &self,
        name: &str,
        old: Option<&[u8]>,
        new: &[u8],
    ) -> Result<bool, StoreError> {
        let Some(old) = old else {
            let sql = "INSERT INTO server_key VALUES (?1, ?2) ON CONFLICT DO NOTHING";
            return self.modify(sql, (name.to_owned(), new.to_vec())).await;
        };
        let sql = "UPDATE server_key SET private = ?2 WHERE name = ?1 AND private = ?3";
        self.modify(sql, (name.to_owned(), new.to_vec(), old.to_vec())).await
    }
}

/// Deletes the subscriptions of a sign-in that has ended.
pub(super) fn delete_subscriptions(db: &Connection, device: DeviceId) -> Result<(), SqliteError> {
    db.run("DELETE FROM push_subscription WHERE device = ?1", [device.to_bytes()])
}

fn user_notifications(row: &Row<'_>) -> Result<UserNotifications, SqliteError> {
    let quiet = QuietHours { from: row.value(0)?, until: row.value(1)?, utc_offset: row.value(2)? };
    Ok(UserNotifications { quiet, shows_text: row.value(3)? })
}

fn subscription(row: &Row<'_>) -> Result<PushSubscription, SqliteError> {
    Ok(PushSubscription {
        user: codec::user_id(row, 0)?,
        device: codec::device_id(row, 1)?,
        id: row.value(2)?,
        endpoint: row.value(3)?,
        public_key: row.value(4)?,
        secret: row.value(5)?,
        created_at: row.number(6)?,
    })
}

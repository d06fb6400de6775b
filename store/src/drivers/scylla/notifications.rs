//! Notification settings and subscriptions.

use std::cmp::Reverse;

use async_trait::async_trait;
use protocol::{DeviceId, Millis, RoomId, UserId};

use super::{Core, ScyllaStore, codec::int};
use crate::{
    Notifications, StoreError,
    traits::{
        enum_names::NamedEnum,
        notifications::{
            NotificationLevel, NotificationSettings, PushSubscription, QuietHours, RoomNotifications,
            UserNotifications,
        },
    },
};

/// A number of a column that is wider than its values.
fn narrow<T: TryFrom<i32>>(number: i32) -> Result<T, StoreError> {
    T::try_from(number).map_err(|_| StoreError::Corrupt(format!("{number} is out of range")))
}

impl Core {
    /// Deletes the subscriptions of a sign-in that has ended.
    pub(super) async fn delete_subscriptions(
        &self,
        user: UserId,
        device: DeviceId,
    ) -> Result<(), StoreError> {
        let values = (user.to_bytes(), device.to_bytes());
        self.upsert(&self.statements.drop_push_subscriptions, values).await
    }

    async fn user_notifications(&self, user: UserId) -> Result<UserNotifications, StoreError> {
        let found: Option<(i32, i32, i32, bool)> =
            self.first(&self.statements.user_notification, (user.to_bytes(),)).await?;
        let Some((from, until, utc_offset, shows_text)) = found else { return Ok(Default::default()) };
        let quiet =
            QuietHours { from: narrow(from)?, until: narrow(until)?, utc_offset: narrow(utc_offset)? };
        Ok(UserNotifications { quiet, shows_text })
    }
}

#[async_trait]
impl Notifications for ScyllaStore {
    async fn notification_settings(&self, user: UserId) -> Result<NotificationSettings, StoreError> {
        let core = &self.core;
        let found = core.rows(&core.statements.room_notifications, (user.to_bytes(),)).await?;
        let room = |(room, level, muted_until): (RoomId, String, Millis)| {
            let level = if level.is_empty() { None } else { Some(NamedEnum::from_name(&level)?) };
            Ok((room, RoomNotifications { level, muted_until }))
        };
        let rooms = found.into_iter().map(room).collect::<Result<_, StoreError>>()?;
        Ok(NotificationSettings { user: core.user_notifications(user).await?, rooms })
    }

    async fn set_user_notifications(
        &self,
        user: UserId,
        chosen: UserNotifications,
    ) -> Result<(), StoreError> {
        let UserNotifications { quiet: QuietHours { from, until, utc_offset }, shows_text } = chosen;
        let values = (user.to_bytes(), i32::from(from), i32::from(until), i32::from(utc_offset), shows_text);
        self.core.upsert(&self.core.statements.put_user_notification, values).await
    }

    /// If only the first write succeeds, the user is listed for the room without having chosen it, which is harmless.
    async fn set_room_notifications(
        &self,
        user: UserId,
        room: RoomId,
        chosen: RoomNotifications,
    ) -> Result<(), StoreError> {
        let core = &self.core;
        let wants_all = chosen.level == Some(NotificationLevel::All);
        let listed = (room.to_bytes(), user.to_bytes(), wants_all);
        if wants_all {
            core.upsert(&core.statements.put_notified_of_all, listed).await?;
        }
        let level = chosen.level.map_or("", NamedEnum::name);
        let values = (user.to_bytes(), room.to_bytes(), level, int(chosen.muted_until));
        if chosen == RoomNotifications::default() {
            core.upsert(&core.statements.drop_room_notification, (user.to_bytes(), room.to_bytes())).await?;
        } else {
            core.upsert(&core.statements.put_room_notification, values).await?;
        }
        if !wants_all {
            core.upsert(&core.statements.put_notified_of_all, listed).await?;
        }
        Ok(())
    }

    async fn notified_of_all(&self, room: RoomId) -> Result<Vec<UserId>, StoreError> {
        let found = self.core.paged_rows(&self.core.statements.notified_of_all, (room.to_bytes(),)).await?;
        Ok(found
            .into_iter()
            .filter_map(|(user, wants_all): (UserId, bool)| wants_all.then_some(user))
            .collect())
    }

    async fn put_push_subscription(&self, subscription: &PushSubscription) -> Result<(), StoreError> {
        let values = (
            subscription.user.to_bytes(),
            subscription.device.to_bytes(),
            subscription.id,
            &subscription.endpoint,
            &subscription.public_key,
            &subscription.secret,
            int(subscription.created_at),
        );
        self.core.upsert(&self.core.statements.put_push_subscription, values).await
    }

    async fn push_subscriptions(&self, user: UserId) -> Result<Vec<PushSubscription>, StoreError> {
        type Columns = (DeviceId, u128, String, Vec<u8>, Vec<u8>, Millis);
        let found = self.core.rows(&self.core.statements.push_subscriptions, (user.to_bytes(),)).await?;
        let subscription = |(device, id, endpoint, public_key, secret, created_at): Columns| {
            PushSubscription { id: id.to_be_bytes(), user, device, endpoint, public_key, secret, created_at }
        };
        let mut found: Vec<_> = found.into_iter().map(subscription).collect();
        found.sort_by_key(|subscription| (Reverse(subscription.created_at), subscription.id));
        Ok(found)
    }

    async fn delete_push_subscription(
        &self,
        user: UserId,
        device: DeviceId,
        id: [u8; 16],
    ) -> Result<(), StoreError> {
        let values = (user.to_bytes(), device.to_bytes(), id);
        self.core.upsert(&self.core.statements.drop_push_subscription, values).await
    }

    async fn server_key(&self, name: &str) -> Result<Option<Vec<u8>>, StoreError> {
        Ok(self.core.first(&self.core.statements.server_key, (name,)).await?.map(|(private,)| private))
    }

    async fn replace_server_key(
        &self,
        name: &str,
        old: Option<&[u8]>,
        new: &[u8],
    ) -> Result<bool, StoreError> {
        let core = &self.core;
        match old {
            None => core.cas(&core.statements.create_server_key, (name, new)).await,
            Some(old) => core.cas(&core.statements.replace_server_key, (new, name, old)).await,
        }
    }
}

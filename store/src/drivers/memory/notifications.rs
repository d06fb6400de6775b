//! Notification settings and subscriptions in memory.

use std::cmp::Reverse;

use async_trait::async_trait;
use protocol::{DeviceId, RoomId, UserId};

use super::MemoryStore;
use crate::{
    Notifications, StoreError,
    traits::notifications::{
        NotificationLevel, NotificationSettings, PushSubscription, RoomNotifications, UserNotifications,
    },
};

#[async_trait]
impl Notifications for MemoryStore {
    async fn notification_settings(&self, user: UserId) -> Result<NotificationSettings, StoreError> {
        let state = self.state();
        let rooms = state.room_notifications.iter().filter(|((of, _), _)| *of == user);
        Ok(NotificationSettings {
            user: state.user_notifications.get(&user).copied().unwrap_or_default(),
            rooms: rooms.map(|((_, room), chosen)| (*room, *chosen)).collect(),
        })
    }

    async fn set_user_notifications(
        &self,
        user: UserId,
        chosen: UserNotifications,
    ) -> Result<(), StoreError> {
        self.state().user_notifications.insert(user, chosen);
        Ok(())
    }

    async fn set_room_notifications(
        &self,
        user: UserId,
        room: RoomId,
        chosen: RoomNotifications,
    ) -> Result<(), StoreError> {
        if chosen == RoomNotifications::default() {
            self.state().room_notifications.remove(&(user, room));
        } else {
            self.state().room_notifications.insert((user, room), chosen);
        }
        Ok(())
    }

    async fn notified_of_all(&self, room: RoomId) -> Result<Vec<UserId>, StoreError> {
        let is_wanted = |of: RoomId, chosen: &RoomNotifications| {
            of == room && chosen.level == Some(NotificationLevel::All)
        };
        let wanted = self.request(|state| {
            let chosen = state.room_notifications.iter().filter(|((_, of), chosen)| is_wanted(*of, chosen));
            chosen.map(|((user, _), _)| *user).collect()
        });
        Ok(wanted.await)
    }

    async fn put_push_subscription(&self, subscription: &PushSubscription) -> Result<(), StoreError> {
        let key = (subscription.user, subscription.device, subscription.id);
        self.state().push_subscriptions.insert(key, subscription.clone());
        Ok(())
    }

    async fn push_subscriptions(&self, user: UserId) -> Result<Vec<PushSubscription>, StoreError> {
        let state = self.state();
        let theirs = state.push_subscriptions.values().filter(|subscription| subscription.user == user);
        let mut found: Vec<_> = theirs.cloned().collect();
        found.sort_by_key(|subscription| (Reverse(subscription.created_at), subscription.id));
        Ok(found)
    }

    async fn delete_push_subscription(
        &self,
        user: UserId,
        device: DeviceId,
        id: [u8; 16],
    ) -> Result<(), StoreError> {
        self.state().push_subscriptions.remove(&(user, device, id));
        Ok(())
    }

    async fn server_key(&self, name: &str) -> Result<Option<Vec<u8>>, StoreError> {
        Ok(self.state().server_keys.get(name).cloned())
    }

    async fn replace_server_key(
        &self,
        name: &str,
        old: Option<&[u8]>,
        new: &[u8],
    ) -> Result<bool, StoreError> {
        let mut state = self.state();
        let is_expected = state.server_keys.get(name).map(Vec::as_slice) == old;
        if is_expected {
            state.server_keys.insert(name.to_owned(), new.to_vec());
        }
        Ok(is_expected)
    }
}

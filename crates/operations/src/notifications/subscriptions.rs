//! The browsers that get notifications through Web Push.

use protocol::UserId;
use store::{
    rules::{
        notifications::devices::{Devices, device_id},
        programs::{backends::BackendId, integrations::RecordId},
    },
    traits::notifications::{MAX_BROWSERS, PushSubscription, SUBSCRIPTIONS_OF_A_SIGN_IN},
};

use crate::{
    credentials::identity::Identity, error::Error, notifications::Notifications, principal::SignedIn,
};

impl Notifications {
    /// The subscriptions of the caller's device.
    pub async fn subscriptions(&self, caller: SignedIn) -> Result<Vec<PushSubscription>, Error> {
        let mut subscriptions = self.store.push_subscriptions(caller.user).await?;
        subscriptions.retain(|subscription| subscription.device == caller.device);
        Ok(subscriptions)
    }

    /// Stores a subscription, which replaces the oldest of its device if that has too many. Another user who had the endpoint loses it.
    pub async fn subscribe(
        &self,
        caller: &Identity,
        endpoint: String,
        public_key: Vec<u8>,
        secret: Vec<u8>,
    ) -> Result<PushSubscription, Error> {
        let (user, device, id, created_at) =
            (caller.user, caller.device, device_id(&endpoint), self.clock.now());
        Devices(&*self.store).claim(user, id, created_at).await?;
        let new =
            PushSubscription { id: id.to_bytes(), user, device, endpoint, public_key, secret, created_at };
        self.store.put_push_subscription(&new).await?;
        let mut others = self.store.push_subscriptions(user).await?;
        let mut count = others.len();
        others.retain(|other| other.device == device && other.id != new.id);
        for old in others.iter().skip(SUBSCRIPTIONS_OF_A_SIGN_IN - 1) {
            self.store.delete_push_subscription(user, device, old.id).await?;
            count -= 1;
        }
        if count > MAX_BROWSERS {
            self.notices.tell_of_push_limit(user).await?;
        }
        Ok(new)
    }

    /// Ends a subscription of the caller's device. A backend's user can end any of theirs.
    pub async fn unsubscribe(&self, caller: SignedIn, id: [u8; 16]) -> Result<(), Error> {
        if BackendId::of_user(caller.user).is_some() {
            Devices(&*self.store).remove(caller.user, RecordId::from_bytes(id)).await?;
        } else {
            self.store.delete_push_subscription(caller.user, caller.device, id).await?;
        }
        Ok(())
    }

    /// Removes a browser or app of a backend's user. Its address is the proof.
    pub async fn unregister(&self, user: UserId, address: &str) -> Result<(), Error> {
        Devices(&*self.store).remove(user, device_id(address)).await?;
        Ok(())
    }
}

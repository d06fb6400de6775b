//! The browsers and apps in which the users of backends get push notifications. These users have no login sessions that subscriptions could
//! belong to.
//!
//! A device has one user at a time, also the browser of any other user. Its [`DeviceOwner`] decides which, and is written before the user's [`PushDevices`]. So a change of
//! user that is interrupted leaves the device with nobody. Every function can be repeated, and fails only when the store does.

use std::fmt;

use futures_util::future::try_join_all;
use protocol::{Millis, UserId};
use serde::{Deserialize, Serialize};

use crate::{
    Store, StoreError,
    rules::programs::{backends::KeyId, integrations::RecordId},
    traits::{
        documents::{Lifetime, Record, Records},
        kinds::kind,
        notifications::MAX_BROWSERS,
    },
};

const DAY: Millis = 24 * 60 * 60_000;
/// How long a device gets notifications after it was last registered.
pub const REGISTRATION_LIFETIME: Millis = 180 * DAY;

/// Where the notifications for a device go. Whoever knows it can take the device from its user.
#[derive(Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum PushAddress {
    /// A browser's subscription.
    WebPush {
        /// The URL of its push service.
        endpoint: String,
        /// An uncompressed point of the curve P-256.
        public_key: Vec<u8>,
        /// The secret that the browser shares with this server.
        secret: Vec<u8>,
    },
    /// An app's registration token of Firebase Cloud Messaging.
    Fcm(String),
}

impl fmt::Debug for PushAddress {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("PushAddress").field("id", &self.id()).finish_non_exhaustive()
    }
}

impl PushAddress {
    /// The id of the device with this address.
    pub fn id(&self) -> RecordId {
        let (Self::WebPush { endpoint: text, .. } | Self::Fcm(text)) = self;
        device_id(text)
    }
}

/// The id of the device with this endpoint or token.
pub fn device_id(address: &str) -> RecordId {
    let hash = blake3::hash(address.as_bytes());
    RecordId::from_bytes(std::array::from_fn(|at| hash.as_bytes()[at]))
}

/// A registered browser or app.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct PushDevice {
    /// Where its notifications go.
    pub address: PushAddress,
    /// The API key that has signed the user's token. Revoking that key ends the registration.
    pub key: KeyId,
    /// When it was last registered.
    pub registered_at: Millis,
    /// How an app wants its notifications.
    #[serde(flatten)]
    pub app: AppOptions,
}

/// How an app is addressed through Firebase Cloud Messaging, and what it gets.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct AppOptions {
    /// Whether its address is an installation id instead of a registration token.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub has_installation_id: bool,
    /// Whether it shows its notifications itself on Android.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub is_data_only: bool,
}

/// The devices of a user.
#[derive(Debug, Clone, Serialize, Deserialize)]
pub struct PushDevices {
    user: UserId,
    /// The most recently registered first; at most [`MAX_BROWSERS`].
    devices: Vec<PushDevice>,
}

impl Record for PushDevices {
    kind! {
        name: "push_devices", owner: User, retention: Expiring, since: V0_4, other_users: Absent,
        restore: Custom("accounts"),
        archive: Omitted("backends' credentials for push notifications, and the devices of their users"),
    }

    fn key(&self) -> (u128, u128) {
        (self.user.as_u128(), 0)
    }

    fn lifetime(&self) -> Option<Lifetime> {
        Some(lifetime_from(self.devices.iter().map(|device| device.registered_at).max().unwrap_or(0)))
    }
}

/// The user who has registered a device last.
#[derive(Debug, Clone, Copy, Serialize, Deserialize)]
pub struct DeviceOwner {
    device: RecordId,
    user: UserId,
    registered_at: Millis,
}

impl Record for DeviceOwner {
    kind! {
        name: "push_device_owner", owner: Nobody, retention: Expiring, since: V0_4, other_users: IdsStay,
        restore: Custom("accounts"),
        archive: Omitted("backends' credentials for push notifications, and the devices of their users"),
    }

    fn key(&self) -> (u128, u128) {
        (self.device.as_u128(), 0)
    }

    fn lifetime(&self) -> Option<Lifetime> {
        Some(lifetime_from(self.registered_at))
    }
}

const fn lifetime_from(from: Millis) -> Lifetime {
    Lifetime { from, until: from + REGISTRATION_LIFETIME }
}

/// The devices in one store.
#[derive(Clone, Copy)]
pub struct Devices<'a>(pub &'a dyn Store);

impl Devices<'_> {
    /// The devices that are registered for a user now, the most recent first.
    pub async fn of(self, user: UserId, now: Millis) -> Result<Vec<PushDevice>, StoreError> {
        let mut listed = self.listed(user).await?;
        listed.retain(|device| now < device.registered_at + REGISTRATION_LIFETIME);
        let reads: Vec<_> = listed.iter().map(|device| self.owner(device.address.id())).collect();
        let owners = try_join_all(reads).await?;
        let own = listed.into_iter().zip(owners).filter(|(_, owner)| *owner == Some(user));
        Ok(own.map(|(device, _)| device).collect())
    }

    /// Gives a device to a user, and takes it from any other. Beyond [`MAX_BROWSERS`], the least recently registered device goes.
    pub async fn register(self, user: UserId, new: &PushDevice) -> Result<(), StoreError> {
        let (id, registered_at) = (new.address.id(), new.registered_at);
        let previous = self.owner(id).await?;
        // Apps register at each start, which should not cost two conditional writes.
        let is_recent = |first: &PushDevice| {
            (&first.address, first.key, first.app) == (&new.address, new.key, new.app)
                && first.registered_at.abs_diff(registered_at) < DAY
        };
        if previous == Some(user) && self.listed(user).await?.first().is_some_and(is_recent) {
            return Ok(());
        }
        let owner = DeviceOwner { device: id, user, registered_at };
        Records::new(self.0).change(owner.key(), |_| Some(owner)).await?;
        if let Some(previous) = previous.filter(|previous| *previous != user) {
            self.unlist(previous, id).await?;
        }
        let mut displaced = Vec::new();
        let add = |old: Option<PushDevices>| {
            let others = old.into_iter().flat_map(|old| old.devices).filter(|old| old.address.id() != id);
            let mut devices: Vec<_> = [new.clone()].into_iter().chain(others).collect();
            displaced = devices.split_off(devices.len().min(MAX_BROWSERS));
            Some(PushDevices { user, devices })
        };
        Records::new(self.0).change((user.as_u128(), 0), add).await?;
        for device in displaced {
            self.disown(user, device.address.id()).await?;
        }
        Ok(())
    }

    /// Unregisters a device, if it is this user's.
    pub async fn remove(self, user: UserId, id: RecordId) -> Result<(), StoreError> {
        self.disown(user, id).await?;
        self.unlist(user, id).await
    }

    /// Takes a browser from any other user, for a user whose subscriptions belong to login sessions.
    pub async fn claim(self, user: UserId, id: RecordId, now: Millis) -> Result<(), StoreError> {
        let (owners, owner) = (Records::new(self.0), DeviceOwner { device: id, user, registered_at: now });
        let previous: Option<DeviceOwner> = owners.get(owner.key()).await?;
        // Browsers subscribe at each start, which should not cost a conditional write.
        if previous.is_some_and(|known| known.user == user && known.registered_at.abs_diff(now) < DAY) {
            return Ok(());
        }
        owners.change(owner.key(), |_| Some(owner)).await?;
        let Some(previous) = previous.map(|known| known.user).filter(|known| *known != user) else {
            return Ok(());
        };
        for old in self.0.push_subscriptions(previous).await?.iter().filter(|old| old.id == id.to_bytes()) {
            self.0.delete_push_subscription(previous, old.device, old.id).await?;
        }
        self.unlist(previous, id).await
    }

    /// Whether another user has registered this device last. Subscriptions from before 0.5.0 have no owner until then.
    pub async fn is_taken_from(self, user: UserId, id: RecordId) -> Result<bool, StoreError> {
        Ok(self.owner(id).await?.is_some_and(|owner| owner != user))
    }

    /// Unregisters all devices of a user.
    pub async fn remove_all(self, user: UserId) -> Result<(), StoreError> {
        for device in self.listed(user).await? {
            self.remove(user, device.address.id()).await?;
        }
        Ok(())
    }

    async fn listed(self, user: UserId) -> Result<Vec<PushDevice>, StoreError> {
        let found = Records::<PushDevices>::new(self.0).get((user.as_u128(), 0)).await?;
        Ok(found.map(|found| found.devices).unwrap_or_default())
    }

    async fn owner(self, id: RecordId) -> Result<Option<UserId>, StoreError> {
        Ok(Records::<DeviceOwner>::new(self.0).get((id.as_u128(), 0)).await?.map(|owner| owner.user))
    }

    async fn disown(self, user: UserId, id: RecordId) -> Result<(), StoreError> {
        let owners = Records::<DeviceOwner>::new(self.0);
        owners.delete_if((id.as_u128(), 0), |owner| owner.user == user).await.map(drop)
    }

    async fn unlist(self, user: UserId, id: RecordId) -> Result<(), StoreError> {
        let (records, key) = (Records::<PushDevices>::new(self.0), (user.as_u128(), 0));
        let is_meant = |device: &PushDevice| device.address.id() == id;
        if records.delete_if(key, |list| list.devices.iter().all(is_meant)).await? {
            return Ok(());
        }
        let without = |list: Option<PushDevices>| {
            let mut list = list.filter(|list| list.devices.iter().any(is_meant))?;
            list.devices.retain(|device| !is_meant(device));
            Some(list)
        };
        records.change(key, without).await.map(drop)
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::drivers::memory::MemoryStore;

    const ANN: UserId = UserId::from_u128(1);
    const BOB: UserId = UserId::from_u128(2);

    fn phone(registered_at: Millis) -> PushDevice {
        PushDevice {
            address: PushAddress::Fcm("token".to_owned()),
            key: KeyId(1),
            registered_at,
            app: AppOptions::default(),
        }
    }

    #[tokio::test]
    async fn an_interrupted_change_of_user_leaves_the_device_with_nobody() {
        let store = MemoryStore::default();
        Devices(&store).register(ANN, &phone(0)).await.unwrap();
        let owner = DeviceOwner { device: device_id("token"), user: BOB, registered_at: 0 };
        Records::new(&store).change(owner.key(), |_| Some(owner)).await.unwrap();
        for user in [ANN, BOB] {
            assert_eq!(Devices(&store).of(user, 0).await.unwrap(), []);
        }
        Devices(&store).register(BOB, &phone(0)).await.unwrap();
        Devices(&store).remove_all(ANN).await.unwrap();
        assert_eq!(Devices(&store).of(BOB, 0).await.unwrap(), [phone(0)]);
    }

    #[tokio::test]
    async fn a_registration_expires_unless_it_is_repeated() {
        let store = MemoryStore::default();
        Devices(&store).register(ANN, &phone(0)).await.unwrap();
        assert_eq!(Devices(&store).of(ANN, REGISTRATION_LIFETIME).await.unwrap(), []);
        Devices(&store).register(ANN, &phone(DAY)).await.unwrap();
        assert_eq!(Devices(&store).of(ANN, REGISTRATION_LIFETIME).await.unwrap(), [phone(DAY)]);
    }
}

//! The public keys of users, and the key packages of their devices.

use encryption::{
    api::{Directory, Identity, KeyBox, MAX_PACKAGES, Package},
    server::{is_usable, member_keys},
};
use futures_util::{StreamExt, TryStreamExt, stream};
use protocol::{DeviceId, UserId};
use store::StoreError;

use super::{
    CONCURRENT, KeyStore,
    records::{DevicePackages, UserKeys},
};

impl KeyStore {
    pub(crate) async fn key_box(&self, user: UserId) -> Result<Option<KeyBox>, StoreError> {
        Ok(self.records::<UserKeys>().get((user.as_u128(), 0)).await?.map(|keys| keys.key_box))
    }

    pub(crate) async fn is_signed_in(&self, user: UserId, device: DeviceId) -> Result<bool, StoreError> {
        let sign_in = self.store.sign_in(device).await?;
        Ok(sign_in.is_some_and(|sign_in| sign_in.user == user && sign_in.expires_at > self.clock.now()))
    }

    /// The devices of a key box that are signed in.
    pub(super) async fn signed_in(&self, key_box: &KeyBox) -> Result<Vec<DeviceId>, StoreError> {
        let mut devices = Vec::new();
        for certificate in &key_box.devices {
            if self.is_signed_in(key_box.identity.user, certificate.keys.device).await? {
                devices.push(certificate.keys.device);
            }
        }
        Ok(devices)
    }

    pub(crate) async fn directory(&self, users: Vec<UserId>) -> Result<Directory, StoreError> {
        let keys_of = |user| async move {
            let Some(key_box) = self.key_box(user).await? else { return Ok(member_keys(user, None, &[])) };
            Ok(member_keys(user, Some(&key_box), &self.signed_in(&key_box).await?))
        };
        Ok(Directory { members: for_each(users, keys_of).await? })
    }

    /// The identities of those who have keys.
    pub(crate) async fn identities(&self, users: Vec<UserId>) -> Result<Vec<Identity>, StoreError> {
        let identity = |user| async move { Ok(self.key_box(user).await?.map(|key_box| key_box.identity)) };
        Ok(for_each(users, identity).await?.into_iter().flatten().collect())
    }

    pub(crate) async fn count_packages(
        &self,
        key_box: &KeyBox,
        device: DeviceId,
    ) -> Result<usize, StoreError> {
        let stored = self.records().get((key_box.identity.user.as_u128(), device.as_u128())).await?;
        Ok(self.usable(stored, key_box).len())
    }

    /// Keeps the newest [`MAX_PACKAGES`]. A repeated request adds none twice.
    pub(crate) async fn add_packages(
        &self,
        key_box: &KeyBox,
        device: DeviceId,
        new: &[Package],
    ) -> Result<(), StoreError> {
        let user = key_box.identity.user;
        let add = |stored| {
            let mut packages = self.usable(stored, key_box);
            packages.retain(|package| !new.contains(package));
            packages.extend_from_slice(new);
            packages.drain(..packages.len().saturating_sub(MAX_PACKAGES));
            Some(DevicePackages { user, device, packages })
        };
        self.records().change((user.as_u128(), device.as_u128()), add).await.map(drop)
    }

    /// Uses up one package of each signed-in device of these users that has one.
    pub(crate) async fn claim_packages(
        &self,
        users: Vec<UserId>,
        except: DeviceId,
    ) -> Result<Vec<Package>, StoreError> {
        let claim = |user| async move {
            let mut packages = Vec::new();
            let Some(key_box) = self.key_box(user).await? else { return Ok(packages) };
            for device in self.signed_in(&key_box).await? {
                if device != except {
                    packages.extend(self.take_package(&key_box, device).await?);
                }
            }
            Ok(packages)
        };
        Ok(for_each(users, claim).await?.into_iter().flatten().collect())
    }

    async fn take_package(&self, key_box: &KeyBox, device: DeviceId) -> Result<Option<Package>, StoreError> {
        let (user, mut taken) = (key_box.identity.user, None);
        let take = |stored| {
            let mut packages = self.usable(stored, key_box).into_iter();
            taken = packages.next();
            taken.is_some().then(|| DevicePackages { user, device, packages: packages.collect() })
        };
        self.records().change((user.as_u128(), device.as_u128()), take).await?;
        Ok(taken)
    }

    fn usable(&self, stored: Option<DevicePackages>, key_box: &KeyBox) -> Vec<Package> {
        let Some(DevicePackages { device, mut packages, .. }) = stored else { return Vec::new() };
        packages.retain(|package| is_usable(package, device, key_box, self.clock.now()));
        packages
    }
}

async fn for_each<T, F: Future<Output = Result<T, StoreError>>>(
    users: Vec<UserId>,
    work: impl FnMut(UserId) -> F,
) -> Result<Vec<T>, StoreError> {
    stream::iter(users).map(work).buffered(CONCURRENT).try_collect().await
}

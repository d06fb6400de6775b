//! A user's keys for encrypted rooms: the key box, key packages, and new devices that ask for the keys.

use actors::session::OwnChange;
use encryption::{
    api::{Approval, EncryptedRoom, EncryptedRooms, KeyBox, NewKeyBox, OwnKeys, Package},
    server::{check_key_box, is_usable},
};
use protocol::{DeviceId, ErrorCode, Millis, UserId};
use store::{
    StoreError,
    rules::encryption::KeyOwner,
    traits::{
        documents::{Lifetime, Record},
        members::UserRoom,
        paging::Pager,
    },
};

use super::Encryption;
use crate::{
    error::Error,
    key_store::records::{PendingApproval, UserKeys},
    principal::SignedIn,
};

/// For how long a step of an approval is kept, in milliseconds.
const APPROVAL_LIFETIME: Millis = 10 * 60_000;
/// Rooms that are read at once.
const PAGE: usize = 500;

impl Encryption {
    /// The caller's key box, and the devices that ask for its keys.
    pub async fn own_keys(&self, caller: SignedIn) -> Result<OwnKeys, Error> {
        let (key_box, now) = (self.keys.key_box(caller.user).await?, self.clock.now());
        let signed_in: Vec<_> =
            self.sessions.devices_of(caller.user).await?.iter().map(|one| one.device).collect();
        let packages = match &key_box {
            Some(key_box) => self.keys.count_packages(key_box, caller.device).await?,
            None => 0,
        };
        let mut pending = self.store.records::<PendingApproval>().list(caller.user.as_u128()).await?;
        pending.retain(|one| one.lifetime.until > now && signed_in.contains(&one.approval.keys.device));
        let approvals = pending.into_iter().map(|one| one.approval).collect();
        Ok(OwnKeys { key_box, signed_in, packages, approvals })
    }

    /// Stores the caller's key box. With new keys or fewer devices, their encrypted rooms need a commit.
    pub async fn replace_key_box(
        &self,
        SignedIn { user, device, .. }: SignedIn,
        new: NewKeyBox,
    ) -> Result<(), Error> {
        self.key_limits.key_boxes.take(&self.quotas.quota_holder(user).await?)?;
        self.store.records().create(&KeyOwner { user }).await?;
        self.sessions.schedule_key_check(user).await?;
        let mut outcome = Ok(());
        let change = |stored| replaced(user, device, stored, &new).map_err(|error| outcome = Err(error)).ok();
        self.store.records().change((user.as_u128(), 0), change).await?;
        outcome?;
        self.keys.announce_changes(user).await;
        self.users.own_state_changed(user, OwnChange::Settings);
        Ok(())
    }

    /// Stores the newest step of the approval of one of the caller's devices.
    pub async fn put_device_approval(
        &self,
        SignedIn { user, .. }: SignedIn,
        approval: Approval,
    ) -> Result<(), Error> {
        if !self.keys.is_signed_in(user, approval.keys.device).await? {
            return Err(Error::new(ErrorCode::NotFound, "no such device"));
        }
        let now = self.clock.now();
        let lifetime = Lifetime { from: now, until: now + APPROVAL_LIFETIME };
        let pending = PendingApproval { user, approval, lifetime };
        self.store.records().change(pending.key(), |_| Some(pending.clone())).await?;
        self.users.own_state_changed(user, OwnChange::Settings);
        Ok(())
    }

    /// Adds key packages of the caller's device.
    pub async fn add_key_packages(&self, caller: SignedIn, packages: Vec<Package>) -> Result<(), Error> {
        let (key_box, now) = (self.own_key_box(caller).await?, self.clock.now());
        if !packages.iter().all(|package| is_usable(package, caller.device, &key_box, now)) {
            let reason = "a key package has expired, or is not one of this device's current keys";
            return Err(Error::new(ErrorCode::Conflict, reason));
        }
        self.keys.add_packages(&key_box, caller.device, &packages).await?;
        Ok(())
    }

    /// The encrypted rooms that the caller has joined, or whose keys they still owe.
    pub async fn encrypted_rooms(&self, caller: SignedIn) -> Result<EncryptedRooms, Error> {
        let (mut records, mut pager) = (self.keys.owed_rooms(caller.user).await?, Pager::default());
        while pager.has_more() {
            let page = pager.advance(self.store.rooms_of(caller.user, pager.cursor(), PAGE).await?);
            let joined =
                page.into_iter().filter(|one| one.member.is_joined() && one.room.encryption.is_some());
            records.extend(joined.map(|UserRoom { room, .. }| room));
        }
        records.sort_by_key(|record| record.room);
        records.dedup_by_key(|record| record.room);
        let mut rooms = Vec::new();
        for room in records.into_iter().filter(|room| caller.rights.require_room(Some(room.room)).is_ok()) {
            let Some(newest) = room.encryption else { continue };
            let key = serde_json::from_value(newest.key.as_str().into())
                .map_err(|error| StoreError::Corrupt(format!("room {}: key: {error}", room.room)))?;
            rooms.push(EncryptedRoom { room: room.room, key, needs_commit: newest.needs_commit() });
        }
        Ok(EncryptedRooms { rooms })
    }

    /// The caller's key box, if their device is in it.
    pub(super) async fn own_key_box(&self, caller: SignedIn) -> Result<KeyBox, Error> {
        let has_device =
            |key_box: &KeyBox| key_box.devices.iter().any(|one| one.keys.device == caller.device);
        let key_box = self.keys.key_box(caller.user).await?.filter(has_device);
        key_box.ok_or_else(|| Error::new(ErrorCode::Conflict, "this device does not have your keys"))
    }
}

fn replaced(
    user: UserId,
    device: DeviceId,
    stored: Option<UserKeys>,
    new: &NewKeyBox,
) -> Result<UserKeys, encryption::Error> {
    let concerns_rooms = check_key_box(user, device, stored.as_ref().map(|keys| &keys.key_box), new)?;
    let (mut devices, has_changed, untold) =
        stored.map(|keys| (keys.devices, keys.has_changed, keys.untold)).unwrap_or_default();
    devices.extend(new.key_box.devices.iter().map(|certificate| certificate.keys.device));
    let has_changed = has_changed || concerns_rooms;
    Ok(UserKeys { user, key_box: new.key_box.clone(), devices, has_changed, untold })
}

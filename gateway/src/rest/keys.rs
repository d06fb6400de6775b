//! A user's keys for encrypted rooms: the key box, key packages, and new devices that ask for them.

use axum::{Json as Answer, extract::State};
use encryption::{
    api::{
        Approval, EncryptedRoom, EncryptedRooms, KeyBox, MAX_PACKAGES, MAX_SEALED_BYTES, NewKeyBox, OwnKeys,
        Packages,
    },
    server::{check_key_box, is_usable},
};
use http::StatusCode;
use protocol::{DeviceId, ErrorCode, Millis, UserId};
use store::{
    StoreError,
    documents::{Lifetime, Record},
    encryption::{CheckSubject, KeyOwner, request_check},
    members::UserRoom,
    paging::Pager,
};
use utoipa_axum::{router::OpenApiRouter, routes};

use crate::{
    key_service::records::{PendingApproval, UserKeys},
    rest::{
        context::{Rest, RestContext},
        extract::{Json, LargeJson, SignedIn},
        key_schema as schema,
        problem::Problem,
    },
};

/// For how long a step of an approval is kept, in milliseconds.
const APPROVAL_LIFETIME: Millis = 10 * 60_000;
/// More bytes than a usable key package has as JSON.
const PACKAGE_BYTES: usize = 4 << 10;
/// Rooms that are read at once.
const PAGE: usize = 500;

/// The routes.
pub(crate) fn routes() -> OpenApiRouter<Rest> {
    OpenApiRouter::new()
        .routes(routes!(show, replace))
        .routes(routes!(put_approval))
        .routes(routes!(add_packages))
        .routes(routes!(encrypted_rooms))
}

/// Get your key box, and which of your devices ask for its keys.
#[utoipa::path(get, path = "/v1/me/keys", tag = "encryption", operation_id = "get_own_keys",
    responses((status = 200, body = schema::OwnKeys)))]
async fn show(State(rest): State<Rest>, caller: SignedIn) -> Result<Answer<OwnKeys>, Problem> {
    let (key_box, now) = (rest.keys.key_box(caller.user).await?, rest.clock.now());
    let sign_ins = rest.store.sign_ins(caller.user).await?.into_iter();
    let signed_in: Vec<_> = sign_ins.filter(|one| one.expires_at > now).map(|one| one.device).collect();
    let packages = match &key_box {
        Some(key_box) => rest.keys.count_packages(key_box, caller.device).await?,
        None => 0,
    };
    let mut pending = rest.records::<PendingApproval>().list(caller.user.as_u128()).await?;
    pending.retain(|one| one.lifetime.until > now && signed_in.contains(&one.approval.keys.device));
    let approvals = pending.into_iter().map(|one| one.approval).collect();
    Ok(Answer(OwnKeys { key_box, signed_in, packages, approvals }))
}

/// Store your first key box, or replace it. With new keys or fewer devices, your encrypted rooms need a commit.
#[utoipa::path(put, path = "/v1/me/keys", tag = "encryption", operation_id = "replace_key_box",
    request_body = schema::KeyBoxRequest, responses((status = 204)))]
async fn replace(
    State(rest): State<Rest>,
    SignedIn { user, device, .. }: SignedIn,
    LargeJson(new, _): LargeJson<NewKeyBox, MAX_SEALED_BYTES>,
) -> Result<StatusCode, Problem> {
    rest.rates.key_boxes.take(&user)?;
    rest.records().create(&KeyOwner { user }).await?;
    request_check(&*rest.store, rest.random.bits(), CheckSubject::User(user)).await?;
    let mut outcome = Ok(());
    let change = |stored| replaced(user, device, stored, &new).map_err(|error| outcome = Err(error)).ok();
    rest.records().change((user.as_u128(), 0), change).await?;
    outcome?;
    rest.keys.announce_changes(user).await;
    rest.users.preferences_changed(user);
    Ok(StatusCode::NO_CONTENT)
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

/// Store a step by which one of your devices confirms a new one. It replaces the last step, and is kept for 10 minutes.
#[utoipa::path(put, path = "/v1/me/keys/approvals", tag = "encryption", operation_id = "put_device_approval",
    request_body = schema::DeviceApproval, responses((status = 204)))]
async fn put_approval(
    State(rest): State<Rest>,
    SignedIn { user, .. }: SignedIn,
    Json(approval): Json<Approval>,
) -> Result<StatusCode, Problem> {
    if !rest.keys.is_signed_in(user, approval.keys.device).await? {
        return Err(Problem::new(ErrorCode::NotFound, "no such device"));
    }
    let now = rest.clock.now();
    let lifetime = Lifetime { from: now, until: now + APPROVAL_LIFETIME };
    let pending = PendingApproval { user, approval, lifetime };
    rest.records().change(pending.key(), |_| Some(pending.clone())).await?;
    rest.users.preferences_changed(user);
    Ok(StatusCode::NO_CONTENT)
}

/// Add key packages of this device, with which others add it to rooms. The newest 40 are kept.
#[utoipa::path(post, path = "/v1/me/keys/packages", tag = "encryption", operation_id = "add_key_packages",
    request_body = schema::KeyPackages, responses((status = 204)))]
async fn add_packages(
    State(rest): State<Rest>,
    caller: SignedIn,
    LargeJson(Packages { packages }, _): LargeJson<Packages, { MAX_PACKAGES * PACKAGE_BYTES }>,
) -> Result<StatusCode, Problem> {
    let (key_box, now) = (rest.own_key_box(caller).await?, rest.clock.now());
    if !packages.iter().all(|package| is_usable(package, caller.device, &key_box, now)) {
        let reason = "a key package has expired, or is not one of this device's current keys";
        return Err(Problem::new(ErrorCode::Conflict, reason));
    }
    rest.keys.add_packages(&key_box, caller.device, &packages).await?;
    Ok(StatusCode::NO_CONTENT)
}

/// List the encrypted rooms that you have joined, and direct rooms that you have left while the other user waits for their keys.
#[utoipa::path(get, path = "/v1/me/keys/rooms", tag = "encryption", operation_id = "list_encrypted_rooms",
    responses((status = 200, body = schema::EncryptedRooms)))]
async fn encrypted_rooms(
    State(rest): State<Rest>,
    caller: SignedIn,
) -> Result<Answer<EncryptedRooms>, Problem> {
    let (mut records, mut pager) = (rest.keys.owed_rooms(caller.user).await?, Pager::default());
    while pager.has_more() {
        let page = pager.advance(rest.store.rooms_of(caller.user, pager.cursor(), PAGE).await?);
        let joined = page.into_iter().filter(|one| one.member.is_joined() && one.room.encryption.is_some());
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
    Ok(Answer(EncryptedRooms { rooms }))
}

impl RestContext {
    /// The caller's key box, if their device is in it.
    pub(crate) async fn own_key_box(&self, caller: SignedIn) -> Result<KeyBox, Problem> {
        let has_device =
            |key_box: &KeyBox| key_box.devices.iter().any(|one| one.keys.device == caller.device);
        let key_box = self.keys.key_box(caller.user).await?.filter(has_device);
        key_box.ok_or_else(|| Problem::new(ErrorCode::Conflict, "this device does not have your keys"))
    }
}

//! A user's keys for encrypted rooms: the key box, key packages, and new devices that ask for them.

use axum::{Json as Answer, extract::State};
use encryption::api::{
    Approval, EncryptedRooms, MAX_PACKAGES, MAX_SEALED_BYTES, NewKeyBox, OwnKeys, Packages,
};
use http::StatusCode;
use operations::SignedIn;
use store::rules::programs::bots::Scope;

use crate::{
    context::{Rest, Routes},
    encrypted_rooms::schema,
    extract::{Json, LargeJson},
    problem::Problem,
    routes::{Access, Permission, route},
};

/// More bytes than a usable key package has as JSON.
const PACKAGE_BYTES: usize = 4 << 10;

pub(super) fn routes() -> Routes {
    Routes::default()
        .add(route!(show), Access::of(Permission::SignedIn).for_guests().for_bots(&[Scope::Read]))
        .add(route!(replace), Access::of(Permission::SignedIn).for_guests().for_bots(&[Scope::Read]))
        .add(route!(put_approval), Access::of(Permission::SignedIn).for_guests().for_bots(&[Scope::Read]))
        .add(route!(add_packages), Access::of(Permission::SignedIn).for_guests().for_bots(&[Scope::Read]))
        .add(route!(encrypted_rooms), Access::of(Permission::SignedIn).for_guests().for_bots(&[Scope::Read]))
}

/// Get your key box, and which of your devices ask for its keys.
#[utoipa::path(get, path = "/v1/me/keys", tag = "encryption", operation_id = "get_own_keys",
    responses((status = 200, body = schema::OwnKeys)))]
async fn show(State(rest): State<Rest>, caller: SignedIn) -> Result<Answer<OwnKeys>, Problem> {
    Ok(Answer(rest.encrypted_rooms.own_keys(caller).await?))
}

/// Store your first key box, or replace it. With new keys or fewer devices, your encrypted rooms need a commit.
#[utoipa::path(put, path = "/v1/me/keys", tag = "encryption", operation_id = "replace_key_box",
    request_body = schema::KeyBoxRequest, responses((status = 204)))]
async fn replace(
    State(rest): State<Rest>,
    caller: SignedIn,
    LargeJson(new, _): LargeJson<NewKeyBox, MAX_SEALED_BYTES>,
) -> Result<StatusCode, Problem> {
    rest.encrypted_rooms.replace_key_box(caller, new).await?;
    Ok(StatusCode::NO_CONTENT)
}

/// Store a step by which one of your devices confirms a new one. It replaces the last step, and is kept for 10 minutes.
#[utoipa::path(put, path = "/v1/me/keys/approvals", tag = "encryption", operation_id = "put_device_approval",
    request_body = schema::DeviceApproval, responses((status = 204)))]
async fn put_approval(
    State(rest): State<Rest>,
    caller: SignedIn,
    Json(approval): Json<Approval>,
) -> Result<StatusCode, Problem> {
    rest.encrypted_rooms.put_device_approval(caller, approval).await?;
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
    rest.encrypted_rooms.add_key_packages(caller, packages).await?;
    Ok(StatusCode::NO_CONTENT)
}

/// List the encrypted rooms that you have joined, and direct rooms that you have left while the other user waits for their keys.
#[utoipa::path(get, path = "/v1/me/keys/rooms", tag = "encryption", operation_id = "list_encrypted_rooms",
    responses((status = 200, body = schema::EncryptedRooms)))]
async fn encrypted_rooms(
    State(rest): State<Rest>,
    caller: SignedIn,
) -> Result<Answer<EncryptedRooms>, Problem> {
    Ok(Answer(rest.encrypted_rooms.encrypted_rooms(caller).await?))
}

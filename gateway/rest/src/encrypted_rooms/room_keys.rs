//! The group of an encrypted room: its commits, its members' public keys, and their backups.

use axum::{Json as Answer, extract::State};
use encryption::api::{
    Backup, Commits, Directory, GroupInfo, GroupState, MAX_COMMIT_BYTES, MAX_SEALED_BYTES, NewCommit,
    PackageClaim, Packages, RecoveryKeys,
};
use http::StatusCode;
use operations::{SignedIn, room_access::DeferredRoom};
use serde::Deserialize;
use store::rules::programs::bots::Scope;
use utoipa::IntoParams;

use crate::{
    context::{Rest, Routes},
    encrypted_rooms::schema,
    extract::{Json, LargeJson, Query},
    guard::Checked,
    problem::Problem,
    routes::{Access, Permission, route},
};

/// A bot that only reads has to commit, too.
pub(super) fn routes() -> Routes {
    Routes::default()
        .add(route!(state), Access::of(Permission::Member).deferred().for_bots(&[Scope::Read]))
        .add(route!(commits), Access::of(Permission::Member).deferred().for_bots(&[Scope::Read]))
        .add(route!(commit), Access::of(Permission::Member).deferred().for_bots(&[Scope::Read]))
        .add(route!(info), Access::of(Permission::Member).deferred().for_bots(&[Scope::Read]))
        .add(route!(devices), Access::of(Permission::Member).deferred().for_bots(&[Scope::Read]))
        .add(route!(recovery_keys), Access::of(Permission::Member).deferred().for_bots(&[Scope::Read]))
        .add(route!(claim_packages), Access::of(Permission::Member).deferred().for_bots(&[Scope::Read]))
        .add(route!(backup), Access::of(Permission::Member).deferred().for_bots(&[Scope::Read]))
        .add(route!(replace_backup), Access::of(Permission::Member).deferred().for_bots(&[Scope::Read]))
}

/// Which commits.
#[derive(Deserialize, IntoParams)]
#[into_params(parameter_in = Query)]
struct CommitsQuery {
    /// The number of the first one. Default: 1.
    from: Option<u64>,
}

/// Where to search for keys of the recovery code.
#[derive(Deserialize, IntoParams)]
#[into_params(parameter_in = Query)]
struct RecoveryQuery {
    /// The number of the newest commit to search. Default: the room's newest.
    upto: Option<u64>,
}

/// Get the state of a room's encryption, with summaries of its commits.
#[utoipa::path(get, path = "/v1/rooms/{room}/group", tag = "encryption", operation_id = "get_group_state",
    params(("room" = String, Path), CommitsQuery), responses((status = 200, body = schema::GroupState)))]
async fn state(
    State(rest): State<Rest>,
    caller: SignedIn,
    Checked(room): Checked<DeferredRoom>,
    Query(CommitsQuery { from }): Query<CommitsQuery>,
) -> Result<Answer<GroupState>, Problem> {
    Ok(Answer(rest.encrypted_rooms.group_state(caller, room.unchecked_id(), from).await?))
}

/// Get consecutive commits of a room. If they end before the newest, ask again.
#[utoipa::path(get, path = "/v1/rooms/{room}/group/commits", tag = "encryption", operation_id = "list_commits",
    params(("room" = String, Path), CommitsQuery), responses((status = 200, body = schema::Commits)))]
async fn commits(
    State(rest): State<Rest>,
    caller: SignedIn,
    Checked(room): Checked<DeferredRoom>,
    Query(CommitsQuery { from }): Query<CommitsQuery>,
) -> Result<Answer<Commits>, Problem> {
    Ok(Answer(rest.encrypted_rooms.commits(caller, room.unchecked_id(), from).await?))
}

/// Give a room a new key. The first commit switches encryption on, for good.
///
/// That is for administrators of a private room, and for anybody in a direct room or group conversation. The answer is `conflict`
/// if another commit came first, or the members or their keys have changed.
#[utoipa::path(post, path = "/v1/rooms/{room}/group/commits", tag = "encryption", operation_id = "add_commit",
    params(("room" = String, Path)), request_body = schema::CommitRequest, responses((status = 204)))]
async fn commit(
    State(rest): State<Rest>,
    caller: SignedIn,
    Checked(room): Checked<DeferredRoom>,
    LargeJson(new, bytes): LargeJson<NewCommit, MAX_COMMIT_BYTES>,
) -> Result<StatusCode, Problem> {
    rest.encrypted_rooms.add_commit(caller, room.unchecked_id(), new, bytes).await?;
    Ok(StatusCode::NO_CONTENT)
}

/// Get what a device needs to join a room's group by itself. The answer is `conflict` if a commit has just replaced it.
#[utoipa::path(get, path = "/v1/rooms/{room}/group/info", tag = "encryption", operation_id = "get_group_info",
    params(("room" = String, Path)), responses((status = 200, body = schema::GroupInfo)))]
async fn info(
    State(rest): State<Rest>,
    caller: SignedIn,
    Checked(room): Checked<DeferredRoom>,
) -> Result<Answer<GroupInfo>, Problem> {
    Ok(Answer(rest.encrypted_rooms.group_info(caller, room.unchecked_id()).await?))
}

/// Get room keys that are sealed to your recovery code: those of the newest commit up to a number that has any.
#[utoipa::path(get, path = "/v1/rooms/{room}/group/recovery", tag = "encryption", operation_id = "get_recovery_keys",
    params(("room" = String, Path), RecoveryQuery), responses((status = 200, body = schema::RecoveryKeys)))]
async fn recovery_keys(
    State(rest): State<Rest>,
    caller: SignedIn,
    Checked(room): Checked<DeferredRoom>,
    Query(RecoveryQuery { upto }): Query<RecoveryQuery>,
) -> Result<Answer<RecoveryKeys>, Problem> {
    Ok(Answer(rest.encrypted_rooms.recovery_keys(caller, room.unchecked_id(), upto).await?))
}

/// Get the public keys of a room's members and of their devices.
#[utoipa::path(get, path = "/v1/rooms/{room}/group/devices", tag = "encryption", operation_id = "list_member_keys",
    params(("room" = String, Path)), responses((status = 200, body = schema::KeyDirectory)))]
async fn devices(
    State(rest): State<Rest>,
    caller: SignedIn,
    Checked(room): Checked<DeferredRoom>,
) -> Result<Answer<Directory>, Problem> {
    Ok(Answer(rest.encrypted_rooms.member_keys(caller, room.unchecked_id()).await?))
}

/// Use up one key package of each device of these members, except of the asking one.
#[utoipa::path(post, path = "/v1/rooms/{room}/group/packages", tag = "encryption", operation_id = "claim_key_packages",
    params(("room" = String, Path)), request_body = schema::PackageClaim,
    responses((status = 200, body = schema::KeyPackages)))]
async fn claim_packages(
    State(rest): State<Rest>,
    caller: SignedIn,
    Checked(room): Checked<DeferredRoom>,
    Json(PackageClaim { users }): Json<PackageClaim>,
) -> Result<Answer<Packages>, Problem> {
    Ok(Answer(rest.encrypted_rooms.claim_key_packages(caller, room.unchecked_id(), &users).await?))
}

/// Get your sealed keys of a room.
#[utoipa::path(get, path = "/v1/rooms/{room}/group/backup", tag = "encryption", operation_id = "get_key_backup",
    params(("room" = String, Path)), responses((status = 200, body = schema::KeyBackup)))]
async fn backup(
    State(rest): State<Rest>,
    caller: SignedIn,
    Checked(room): Checked<DeferredRoom>,
) -> Result<Answer<Backup>, Problem> {
    Ok(Answer(rest.encrypted_rooms.key_backup(caller, room.unchecked_id()).await?))
}

/// Replace your sealed keys of a room, from a device that is in your key box.
#[utoipa::path(put, path = "/v1/rooms/{room}/group/backup", tag = "encryption", operation_id = "replace_key_backup",
    params(("room" = String, Path)), request_body = schema::KeyBackup, responses((status = 204)))]
async fn replace_backup(
    State(rest): State<Rest>,
    caller: SignedIn,
    Checked(room): Checked<DeferredRoom>,
    LargeJson(backup, _): LargeJson<Backup, MAX_SEALED_BYTES>,
) -> Result<StatusCode, Problem> {
    rest.encrypted_rooms.replace_key_backup(caller, room.unchecked_id(), backup).await?;
    Ok(StatusCode::NO_CONTENT)
}

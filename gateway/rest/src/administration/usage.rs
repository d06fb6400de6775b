//! How much the server is used: files, active users and messages.

use axum::{Json as Answer, extract::State};
use operations::{
    SignedIn,
    usage::{DayOfUsage, StorageUsage, UserStorage},
};
use protocol::Millis;
use serde::Serialize;
use utoipa::ToSchema;

use super::views::Referenced;
use crate::{
    context::{Rest, Routes},
    problem::Problem,
    routes::{Access, Permission, route},
    views::{All, Profile},
};

pub(super) fn routes() -> Routes {
    Routes::default()
        .add(route!(days), Access::of(Permission::Administrator))
        .add(route!(storage), Access::of(Permission::Administrator))
        .add(route!(measure_storage), Access::of(Permission::Administrator))
}

/// The counts of one day in UTC.
#[derive(Serialize, ToSchema)]
struct DailyUsage {
    /// When the day begins, in milliseconds since 1970.
    day: Millis,
    /// The people who have signed in or refreshed a token, as every open client does. An estimate beyond 1,000.
    active_users: u64,
    /// The messages and replies in all rooms.
    messages: u64,
}

/// The space that files take. Equal files count for each user who has uploaded them.
#[derive(Serialize, ToSchema)]
struct FileStorage {
    /// When it was measured, in milliseconds since 1970. Absent if it never was.
    #[serde(skip_serializing_if = "Option::is_none")]
    measured_at: Option<Millis>,
    /// The number of files.
    files: u64,
    /// Their size.
    bytes: u64,
    /// The 20 users whose files take most space, the largest first.
    largest: Vec<UserFiles>,
}

/// The files of one user.
#[derive(Serialize, ToSchema)]
struct UserFiles {
    /// The user.
    user: Profile,
    /// The number of files.
    files: u64,
    /// Their size.
    bytes: u64,
}

async fn storage_view(rest: &Rest, usage: Option<StorageUsage>) -> Result<Answer<FileStorage>, Problem> {
    let measured_at = usage.as_ref().map(|usage| usage.measured_at);
    let StorageUsage { files, bytes, largest, .. } = usage.unwrap_or_default();
    let found = Referenced::read(rest, largest.iter().map(|one| one.user).collect(), [].into()).await?;
    let view = |UserStorage { user, files, bytes }| Some(UserFiles { user: found.user(user)?, files, bytes });
    Ok(Answer(FileStorage {
        measured_at,
        files,
        bytes,
        largest: largest.into_iter().filter_map(view).collect(),
    }))
}

/// List the active users and the messages of the last 30 days, the oldest first. Other servers add their counts every ten minutes.
#[utoipa::path(get, path = "/v1/admin/usage", tag = "administration", operation_id = "list_daily_usage",
    responses((status = 200, body = All<DailyUsage>)))]
async fn days(State(rest): State<Rest>, caller: SignedIn) -> Result<Answer<All<DailyUsage>>, Problem> {
    let view = |DayOfUsage { day, active_users, messages }| DailyUsage { day, active_users, messages };
    Ok(Answer(All { items: rest.usage.days(caller.into()).await?.into_iter().map(view).collect() }))
}

/// Get the last measurement of the space that files take.
#[utoipa::path(get, path = "/v1/admin/storage", tag = "administration", operation_id = "get_file_storage",
    responses((status = 200, body = FileStorage)))]
async fn storage(State(rest): State<Rest>, caller: SignedIn) -> Result<Answer<FileStorage>, Problem> {
    storage_view(&rest, rest.usage.stored_storage_usage(caller.into()).await?).await
}

/// Measure the space that files take. This reads every account. If the answer is `unknown`, the measurement goes on.
#[utoipa::path(post, path = "/v1/admin/storage/measure", tag = "administration", operation_id = "measure_file_storage",
    responses((status = 200, body = FileStorage)))]
async fn measure_storage(State(rest): State<Rest>, caller: SignedIn) -> Result<Answer<FileStorage>, Problem> {
    storage_view(&rest, Some(rest.usage.measure_storage(caller.into()).await?)).await
}

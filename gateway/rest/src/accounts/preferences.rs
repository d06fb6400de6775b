//! Preferences: values by name, which clients keep for their user on all devices.

use std::collections::BTreeMap;

use axum::{Json as Answer, extract::State};
use operations::SignedIn;
use serde::{Deserialize, Serialize};
use serde_json::Value;
use utoipa::ToSchema;

use crate::{
    context::{Rest, Routes},
    extract::Json,
    problem::Problem,
    routes::{Access, Permission, route},
};

pub(super) fn routes() -> Routes {
    Routes::default()
        .add(route!(show_preferences), Access::of(Permission::SignedIn).for_restricted())
        .add(route!(change_preferences), Access::of(Permission::SignedIn).for_restricted())
}

/// Your preferences.
#[derive(Serialize, ToSchema)]
struct OwnPreferences {
    /// Any JSON values, by name.
    values: BTreeMap<String, Value>,
}

/// Changes to your preferences. A name that is left out keeps its value.
#[derive(Deserialize, ToSchema)]
struct PreferenceUpdate {
    /// New values by name; `null` removes one. A name has 1 to 100 of the characters a to z, 0 to 9, `.`, `_` and `-`. A value is
    /// any JSON of at most 1,024 bytes.
    values: Option<BTreeMap<String, Value>>,
}

/// Get what your clients keep for you on all devices.
#[utoipa::path(get, path = "/v1/me/preferences", tag = "accounts", operation_id = "get_preferences",
    responses((status = 200, body = OwnPreferences)))]
async fn show_preferences(
    State(rest): State<Rest>,
    caller: SignedIn,
) -> Result<Answer<OwnPreferences>, Problem> {
    Ok(Answer(OwnPreferences { values: rest.preferences.all(caller.user).await? }))
}

/// Set and remove preferences. The last write of a name wins.
///
/// You can have 2,000 names. Beyond that the answer is `too_many`, and nothing is changed. The value `true` for
/// `read-receipts` switches read receipts on for your conversations.
#[utoipa::path(patch, path = "/v1/me/preferences", tag = "accounts", operation_id = "update_preferences",
    request_body = PreferenceUpdate, responses((status = 200, body = OwnPreferences)))]
async fn change_preferences(
    State(rest): State<Rest>,
    caller: SignedIn,
    Json(request): Json<PreferenceUpdate>,
) -> Result<Answer<OwnPreferences>, Problem> {
    Ok(Answer(OwnPreferences {
        values: rest.preferences.change(caller.user, request.values.unwrap_or_default()).await?,
    }))
}

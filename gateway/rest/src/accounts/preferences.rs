//! Preferences: values by name, which clients keep for their user on all devices.

use std::collections::BTreeMap;

use axum::{Json as Answer, extract::State};
use operations::SignedIn;
use protocol::ErrorCode;
use serde::{Deserialize, Serialize};
use serde_json::Value;
use store::{
    StoreError,
    rules::read_marks::receipts::{self, ReceiptConsent},
    traits::{
        documents::Record,
        preferences::{MAX_PREFERENCES, PreferenceChanges, PreferenceValues},
    },
};
use utoipa::ToSchema;

use crate::{
    context::{Rest, Routes},
    extract::Json,
    problem::Problem,
    routes::{Access, Permission, route},
};

/// The maximum length of a name, in bytes.
const NAME_BYTES: usize = 100;
/// The maximum length of a value as JSON without spaces, in bytes.
const VALUE_BYTES: usize = 1_024;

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
    Ok(Answer(view(rest.store.preferences(caller.user).await?)?))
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
    let changes = request.values.unwrap_or_default().into_iter().map(checked);
    let changes = changes.collect::<Result<PreferenceChanges, Problem>>()?;
    if changes.is_empty() {
        return show_preferences(State(rest), caller).await;
    }
    // The consent goes first and comes last, so that a failure never leaves receipts on while the preference says otherwise.
    let consent = ReceiptConsent { user: caller.user };
    let wants_receipts = changes.get(receipts::PREFERENCE).map(|value| value.as_deref() == Some("true"));
    if wants_receipts == Some(false) {
        rest.records::<ReceiptConsent>().delete(consent.key()).await?;
    }
    let Some(values) = rest.store.change_preferences(caller.user, &changes).await? else {
        return Err(Problem::new(ErrorCode::TooMany, format!("you can have {MAX_PREFERENCES} preferences")));
    };
    if wants_receipts == Some(true) {
        rest.records().create(&consent).await?;
        rest.users.consented_to_receipts(caller.user);
    }
    rest.users.preferences_changed(caller.user);
    Ok(Answer(view(values)?))
}

/// A change as it is stored.
fn checked((name, value): (String, Value)) -> Result<(String, Option<String>), Problem> {
    let is_allowed = |byte: u8| byte.is_ascii_lowercase() || byte.is_ascii_digit() || b"._-".contains(&byte);
    if !(1..=NAME_BYTES).contains(&name.len()) || !name.bytes().all(is_allowed) {
        let rule = format!("a name has 1 to {NAME_BYTES} of the characters a to z, 0 to 9, . _ and -");
        return Err(Problem::field("values", rule));
    }
    let value = (!value.is_null()).then(|| value.to_string());
    if value.as_ref().is_some_and(|value| value.len() > VALUE_BYTES) {
        return Err(Problem::field(
            "values",
            format!("the value of {name} has more than {VALUE_BYTES} bytes"),
        ));
    }
    Ok((name, value))
}

fn view(values: PreferenceValues) -> Result<OwnPreferences, StoreError> {
    let parse = |(name, value): (String, String)| match serde_json::from_str(&value) {
        Ok(value) => Ok((name, value)),
        Err(_) => Err(StoreError::Corrupt("a preference is not JSON".to_owned())),
    };
    Ok(OwnPreferences { values: values.into_iter().map(parse).collect::<Result<_, _>>()? })
}

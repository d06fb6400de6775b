//! The routes of single sign-on, second factors and device codes. Here nobody has a provider, a factor or a valid secret.

use rookery_gateway_rest::routes::Route;
use serde_json::{Value, json};

use super::Outcome;

/// The routes that fail for everybody who may use them, with the code.
const REFUSED: [(&str, &[&str]); 14] = [
    ("/v1/sso/", &["not_found"]),
    ("/v1/me/sso/", &["not_found"]),
    ("/v1/me/identities/", &["not_found"]),
    ("/v1/me/totp", &["not_found"]),
    ("/v1/me/passkeys/", &["not_found"]),
    ("/v1/me/recovery-codes", &["conflict"]),
    ("/v1/me/confirmation", &["invalid"]),
    ("/v1/passkey-challenges", &["conflict"]),
    ("/v1/second-factor/", &["not_found"]),
    ("/v1/device-codes/", &["not_found"]),
    ("/v1/sessions/sso", &["not_found"]),
    ("/v1/sessions/token", &["not_found"]),
    ("/v1/sessions/device", &["not_found"]),
    ("/v1/sessions/passkey", &["invalid"]),
];

pub(super) fn expected(route: &Route) -> Outcome {
    REFUSED.iter().find(|(start, _)| route.path.starts_with(start)).map_or(Ok(()), |(_, codes)| Err(codes))
}

/// One body has the fields of all of them.
pub(super) fn body(path: &str) -> Option<Value> {
    let is_one = REFUSED.iter().any(|(start, _)| path.starts_with(start))
        || ["/v1/device-codes", "/v1/me/second-factor-setups"].contains(&path);
    let texts =
        ["provider", "secret", "response", "challenge", "setup_token", "code", "token", "device_code"];
    let mut body: Value = texts.into_iter().map(|field| (field, "guessed")).collect();
    (body["purpose"], body["credential"]) = (json!("confirm"), json!({}));
    is_one.then_some(body)
}

//! The routes of encryption in a scene, where nobody has keys. `rest_encryption` uses them with keys.

use rookery_gateway_rest::routes::Route;
use serde_json::{Value, json};

use super::{Kind, Outcome};

fn name(route: &Route) -> (&str, &str) {
    (route.method.as_str(), route.path.trim_start_matches("/v1/rooms/{room}"))
}

pub(super) fn body(route: &Route) -> Option<Value> {
    Some(match name(route).1 {
        "/v1/me/keys" | "/v1/me/keys/approvals" | "/v1/me/keys/packages" => json!({}),
        "/group/commits" => {
            json!({ "number": 2, "group_info": "AAAA", "key": "AAAAAAAAAAAAAAAAAAAAAA==", "shared_keys": [], "wanted": [] })
        }
        "/group/packages" => json!({ "users": [] }),
        "/group/backup" => json!({ "version": 1 }),
        _ => return None,
    })
}

/// What somebody gets who has the route's permission.
pub(super) fn expected(route: &Route, kind: Kind) -> Outcome {
    match name(route) {
        (_, path) if path.starts_with("/group") && kind == Kind::Public => Err(&["forbidden"]),
        ("PUT" | "POST", path) if path.starts_with("/v1/me/keys") => Err(&["invalid"]),
        ("POST", "/group/commits") | ("PUT", "/group/backup") => Err(&["conflict"]),
        (_, "/group/info") => Err(&["not_found"]),
        _ => Ok(()),
    }
}

//! Reads values in the forms that providers send. A value in an unknown form counts as absent.

use jiff::Timestamp;
use percent_encoding::percent_decode_str;
use serde_json::Value;

use crate::Millis;

/// A text that is not blank.
pub(super) fn text(value: &Value) -> Option<&str> {
    single(value).as_str().filter(|text| !text.trim().is_empty())
}

/// Cognito sends `"true"`, and Entra also `"1"`.
pub(super) fn is_true(value: &Value) -> bool {
    let value = single(value);
    *value == true
        || *value == 1
        || text(value).is_some_and(|text| text == "1" || text.eq_ignore_ascii_case("true"))
}

/// A number of seconds, which may be a fraction or a text.
pub(super) fn seconds(value: &Value) -> Option<Millis> {
    let seconds = value.as_f64().or_else(|| text(value)?.parse().ok())?;
    seconds.is_finite().then_some((seconds * 1000.0) as Millis)
}

/// Seconds since 1970, or a date of RFC 3339.
pub(super) fn time(value: &Value) -> Option<Millis> {
    seconds(value).or_else(|| text(value)?.parse::<Timestamp>().ok()?.as_millisecond().try_into().ok())
}

/// The names of groups or roles.
pub(super) fn groups(value: &Value) -> Option<Vec<String>> {
    match value {
        Value::Array(items) => Some(items.iter().flat_map(groups_in_item).collect()),
        // Zitadel's roles are keys.
        Value::Object(roles) => {
            let held = roles.iter().filter(|(_, value)| !matches!(value, Value::Null | Value::Bool(false)));
            Some(held.map(|(role, _)| role.clone()).collect())
        }
        Value::String(text) => Some(list_in(text).unwrap_or_else(|| vec![text.clone()])),
        Value::Number(id) => Some(vec![id.to_string()]),
        Value::Null | Value::Bool(_) => None,
    }
}

/// An item of a list may be a record with a name, as in SCIM.
fn groups_in_item(item: &Value) -> Vec<String> {
    match [item, &item["name"], &item["value"]].into_iter().find_map(Value::as_str) {
        Some(name) => vec![name.to_owned()],
        None => groups(item).unwrap_or_default(),
    }
}

/// A list in JSON, or Cognito's `[a, b]` with form-encoded names. Other texts are not split, because an LDAP name has commas.
fn list_in(text: &str) -> Option<Vec<String>> {
    let names = text.strip_prefix('[')?.strip_suffix(']')?.split(',');
    let decode =
        |name: &str| percent_decode_str(&name.trim().replace('+', " ")).decode_utf8_lossy().into_owned();
    Some(serde_json::from_str(text).unwrap_or_else(|_| names.map(decode).collect()))
}

/// An attribute from a directory may be a list with one item.
fn single(value: &Value) -> &Value {
    match value.as_array().map(Vec::as_slice) {
        Some([only]) => only,
        _ => value,
    }
}

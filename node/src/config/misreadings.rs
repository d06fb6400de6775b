//! Finds values and variables that a server accepts, but that probably don't mean what their author intended.
//!
//! They get a warning instead of an error: a server that has started with them has to start after an update, too.

use std::collections::BTreeMap;

use config::{Value, ValueKind};

use super::{
    HIDDEN, is_secret,
    variables::{OWN, Variables, is_own},
};

/// Values by key, such as `auth.registration`.
pub(super) type Values = BTreeMap<String, Value>;

/// The keys below a table, with their values.
pub(super) fn flatten(table: &Value) -> Values {
    let ValueKind::Table(table) = &table.kind else { return Values::new() };
    let below = |(name, value): (&String, &Value)| match &value.kind {
        ValueKind::Table(_) => {
            flatten(value).into_iter().map(|(key, value)| (format!("{name}.{key}"), value)).collect()
        }
        _ => vec![(name.clone(), value.clone())],
    };
    table.iter().flat_map(below).collect()
}

/// A value that is probably not meant as it is written.
pub(super) struct Correction {
    pub(super) key: String,
    /// What the server uses.
    pub(super) used: Value,
    pub(super) warning: String,
}

/// The chosen values that can only be read by converting them.
pub(super) fn wrong_types(defaults: &Values, chosen: &Values) -> Vec<Correction> {
    let check = |(key, value): (&String, &Value)| {
        let (expected, used) = convert(key, defaults.get(key)?, value)?;
        let warning = format!(
            "{key} is {}, but expects {expected}: the value in use is {}",
            shown(key, value),
            shown(key, &used)
        );
        Some(Correction { key: key.clone(), used, warning })
    };
    chosen.iter().filter_map(check).collect()
}

/// The error for a text that is neither true nor false. The library would quote it in lower case, in which redaction misses a secret.
pub(super) fn unreadable_switch(defaults: &Values, chosen: &Values) -> Option<String> {
    chosen.iter().find_map(|(key, value)| match (&defaults.get(key)?.kind, &value.kind) {
        (ValueKind::Boolean(_), ValueKind::String(text)) if value.clone().into_bool().is_err() => {
            let origin = value.origin().map(|origin| format!(" in {origin}")).unwrap_or_default();
            Some(format!("{key} is {text:?}{origin}: expected a boolean, true or false"))
        }
        _ => None,
    })
}

/// What a key expects, and the value in use. `None` if the value is of the right type, or is refused later.
fn convert(key: &str, default: &Value, value: &Value) -> Option<(&'static str, Value)> {
    let is_switch = match &value.kind {
        ValueKind::Boolean(_) => true,
        ValueKind::String(text) => text.parse::<f64>().is_err() && value.clone().into_bool().is_ok(),
        _ => false,
    };
    match (&default.kind, &value.kind) {
        // Read as 1, it would delete all but one day or one message.
        (ValueKind::I64(_), _)
            if key.starts_with("retention.") && is_switch && value.clone().into_bool().ok()? =>
        {
            Some(("a whole number", default.clone()))
        }
        // Also without a fraction: `1.000` may mean a thousand.
        (ValueKind::I64(_), kind) if is_switch || matches!(kind, ValueKind::Float(_)) => {
            Some(("a whole number", value.clone().into_uint().ok()?.into()))
        }
        (ValueKind::Float(_), _) if is_switch => Some(("a number", value.clone().into_float().ok()?.into())),
        (ValueKind::Boolean(_), ValueKind::I64(..0 | 2..) | ValueKind::Float(_)) => {
            Some(("true or false", value.clone().into_bool().ok()?.into()))
        }
        (ValueKind::String(_), ValueKind::Boolean(_) | ValueKind::Float(_)) => {
            Some(("a text in quotation marks", value.to_string().into()))
        }
        _ => None,
    }
}

/// Warnings about paths that a shell would have expanded, and about an empty data folder.
pub(super) fn of_paths(chosen: &Values) -> Vec<String> {
    let check = |(key, value): (&String, &Value)| match &value.kind {
        ValueKind::String(text) if text.starts_with("~/") && !is_secret(key) => {
            Some(format!("{key} is {text:?}: `~` is the name of a folder here, and not the home folder"))
        }
        ValueKind::String(text) if text.is_empty() && key == "store.folder" => {
            Some(format!("{key} is empty, so the data is stored in the current folder"))
        }
        _ => None,
    };
    chosen.iter().filter_map(check).collect()
}

/// Warnings about variables whose name is almost that of a key, or whose value has quotation marks that no shell has removed.
pub(super) fn of_variables(variables: &Variables, in_use: &Values) -> Vec<String> {
    let check = |(name, text): (&String, &String)| {
        let meant = in_use.iter().find(|(key, _)| words(name) == words(&format!("{OWN}{key}")));
        match meant {
            Some((key, _)) if is_own(name) => is_quoted(text)
                .then(|| format!("the quotation marks in {name} are part of the value of {key}")),
            Some((key, value)) => Some(format!(
                "{name} has no effect, so {key} is {}: the variable's name is {OWN}{}",
                shown(key, value),
                key.replace('.', "__").to_uppercase()
            )),
            None if words(name).starts_with("ROOKERY") && name.contains("__") => {
                Some(format!("{name} has no effect: the names of variables are {OWN}SECTION__KEY"))
            }
            None => None,
        }
    };
    variables.iter().filter_map(check).collect()
}

/// A name without its separators.
fn words(name: &str) -> String {
    name.chars().filter(char::is_ascii_alphanumeric).collect::<String>().to_uppercase()
}

fn is_quoted(text: &str) -> bool {
    text.len() > 1 && ['"', '\''].iter().any(|mark| text.starts_with(*mark) && text.ends_with(*mark))
}

fn shown(key: &str, value: &Value) -> String {
    match &value.kind {
        _ if is_secret(key) => HIDDEN.to_owned(),
        ValueKind::String(text) => format!("{text:?}"),
        _ => value.to_string(),
    }
}

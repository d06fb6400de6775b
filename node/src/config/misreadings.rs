//! Refuses values and variables that would have no effect, or another one than their author intended.

use std::path::Path;

use anyhow::{Result, bail};
use config::{Value, ValueKind};

use super::{
    HIDDEN, Values, is_secret, paths,
    variables::{OWN, Variables, is_own},
};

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

/// Refuses the values that the library would convert, such as `0.4` days to 0.
pub(super) fn check_types(defaults: &Values, chosen: &Values) -> Result<()> {
    for (key, value) in chosen {
        if let Some(expected) = defaults.get(key).and_then(|default| expected_instead(default, value)) {
            let origin = value.origin().map(|origin| format!(" in {origin}")).unwrap_or_default();
            bail!("{key} is {}{origin}: expected {expected}", shown(key, value));
        }
    }
    Ok(())
}

/// What a key with this default expects. `None` if the value is of the right type, or is refused later.
fn expected_instead(default: &Value, value: &Value) -> Option<&'static str> {
    let is_switch = match &value.kind {
        ValueKind::Boolean(_) => true,
        ValueKind::String(text) => text.parse::<f64>().is_err() && value.clone().into_bool().is_ok(),
        _ => false,
    };
    const SWITCH: Option<&str> = Some("a boolean, true or false");
    match (&default.kind, &value.kind) {
        // Also without a fraction: `1.000` may mean a thousand.
        (ValueKind::I64(_), kind) if is_switch || matches!(kind, ValueKind::Float(_)) => {
            Some("a whole number")
        }
        (ValueKind::Float(_), _) if is_switch => Some("a number"),
        (ValueKind::Boolean(_), ValueKind::I64(..0 | 2..) | ValueKind::Float(_)) => SWITCH,
        // The library would quote it in lower case, in which redaction misses a secret.
        (ValueKind::Boolean(_), ValueKind::String(_)) if value.clone().into_bool().is_err() => SWITCH,
        (ValueKind::String(_), ValueKind::Boolean(_) | ValueKind::Float(_)) => {
            Some("a text in quotation marks")
        }
        _ => None,
    }
}

/// Refuses an empty data folder, and paths that a shell would have expanded, unless they exist as they are written.
pub(super) fn check_paths(chosen: &Values) -> Result<()> {
    for (key, value) in chosen.iter().filter(|(key, _)| paths::is_path(key)) {
        let ValueKind::String(text) = &value.kind else { continue };
        if text.starts_with("~/") && !Path::new(text).exists() {
            bail!("{key} is {text:?}, but `~` is not the home folder here: expected the full path");
        }
        if text.is_empty() && key == "store.folder" {
            bail!("{key} is empty: expected a folder, or \".\" for the current one");
        }
    }
    Ok(())
}

/// Refuses variables whose name is almost that of a key, unless the key has that value anyway, or has its own variable.
pub(super) fn check_variables(variables: &Variables, in_use: &Values) -> Result<()> {
    for (name, text) in variables.iter().filter(|(name, text)| !is_own(name) && !is_service_link(text)) {
        match in_use.iter().find(|(key, _)| words(name) == words(&format!("{OWN}{key}"))) {
            Some((key, value)) => {
                let meant = format!("{OWN}{}", key.replace('.', "__").to_uppercase());
                if value.to_string() != *text && !variables.contains_key(&meant) {
                    bail!("the environment variable {name} would have no effect: that of {key} is {meant}");
                }
            }
            None if words(name).starts_with("ROOKERY") && name.contains("__") => {
                bail!("the environment variable {name} would have no effect: expected {OWN}SECTION__KEY")
            }
            None => {}
        }
    }
    Ok(())
}

/// Kubernetes sets such a value in `ROOKERY_MAIL_PORT` if there is a service `rookery-mail`.
fn is_service_link(text: &str) -> bool {
    text.starts_with("tcp://") || text.starts_with("udp://")
}

/// Warnings about quotation marks that no shell has removed. They may belong to the value, as to a password.
pub(super) fn quoted_variables(variables: &Variables) -> impl Iterator<Item = String> {
    let quoted = variables.iter().filter(|(name, text)| is_own(name) && is_quoted(text));
    quoted.map(|(name, _)| format!("the quotation marks in {name} are part of its value"))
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

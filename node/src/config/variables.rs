//! Environment variables: those named after a key, and OpenTelemetry's own.

use std::collections::BTreeMap;

use anyhow::{Result, bail};
use config::{Value, ValueKind};

use super::is_list;

/// How the variables of keys begin: `ROOKERY__SECTION__KEY`.
pub(super) const OWN: &str = "ROOKERY__";
/// How OpenTelemetry's variables begin.
pub(super) const STANDARD: &str = "OTEL_";

/// The variables that can matter, by name.
pub(super) type Variables = BTreeMap<String, String>;

/// Whether a variable sets a key.
pub(super) fn is_own(name: &str) -> bool {
    name.to_uppercase().starts_with(OWN)
}

/// Reads the variables of this process.
pub(super) fn read() -> Result<Variables> {
    let mut variables = Variables::new();
    for (name, value) in std::env::vars_os() {
        let Ok(name) = name.into_string() else { continue };
        // Also names with a wrong separator, to warn about them.
        let can_matter = name.to_uppercase().starts_with("ROOKERY") || name.starts_with(STANDARD);
        match value.into_string() {
            Ok(value) if can_matter => _ = variables.insert(name, value),
            Err(_) if is_own(&name) => bail!("the environment variable {name} is not valid UTF-8"),
            Ok(_) | Err(_) => {}
        }
    }
    Ok(variables)
}

/// Keys and values of the variables that are named after a key. A value is taken as it is written: what it means depends on the
/// key, so that `007` stays a password.
pub(super) fn of_keys(variables: &Variables) -> impl Iterator<Item = (String, Value)> {
    let origin = "the environment".to_owned();
    variables.iter().filter_map(move |(name, text)| {
        let name = name.to_uppercase();
        let key = name.strip_prefix(OWN)?.replace("__", ".").to_lowercase();
        let value = if is_list(&key) { list(text) } else { text.as_str().into() };
        Some((key, Value::new(Some(&origin), value)))
    })
}

fn list(text: &str) -> ValueKind {
    let items = text.split(',').map(str::trim).filter(|item| !item.is_empty());
    ValueKind::Array(items.map(Value::from).collect())
}

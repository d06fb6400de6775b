//! Removes white space around paths, which environment files and templates leave there.

use std::path::Path;

use config::{Value, ValueKind};

use super::Values;

/// A path with white space around it.
pub(super) struct Correction {
    pub(super) key: String,
    /// What the server uses.
    pub(super) used: Value,
    pub(super) warning: String,
}

/// Whether a key holds a path, or a list of paths.
pub(super) fn is_path(key: &str) -> bool {
    let name = key.rsplit('.').next().unwrap_or_default();
    matches!(name, "folder" | "socket" | "certificate" | "key" | "ca" | "development_tls")
        || matches!(name, "scratch_folder" | "signing_key_files" | "seal_secret_file_previous")
        || name.ends_with("_file")
}

/// The chosen paths that begin or end with white space.
pub(super) fn corrections(chosen: &Values) -> Vec<Correction> {
    let check = |(key, value): (&String, &Value)| {
        let mut warnings = Vec::new();
        let used = trimmed(key, value, &mut warnings);
        (!warnings.is_empty()).then(|| Correction { key: key.clone(), used, warning: warnings.join("; ") })
    };
    chosen.iter().filter(|(key, _)| is_path(key)).filter_map(check).collect()
}

fn trimmed(key: &str, value: &Value, warnings: &mut Vec<String>) -> Value {
    match &value.kind {
        ValueKind::Array(items) => {
            ValueKind::Array(items.iter().map(|item| trimmed(key, item, warnings)).collect()).into()
        }
        ValueKind::String(text) if text.trim() != text.as_str() => {
            // An older version may have stored data there. An empty path would switch its feature off.
            let is_kept = Path::new(text).try_exists().unwrap_or(true) || text.trim().is_empty();
            let used = if is_kept { text.as_str() } else { text.trim() };
            warnings.push(format!(
                "{key} is {text:?}, which begins or ends with white space: the path in use is {used:?}"
            ));
            used.into()
        }
        _ => value.clone(),
    }
}

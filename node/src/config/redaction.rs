//! No error, warning or support report shows a secret.
//!
//! Values of the keys in [`super::SECRETS`] are never quoted. This module finds secrets in the values of all other keys, so the
//! checks of those keys can quote them freely.

use std::{cmp::Reverse, path::Path};

use anyhow::{Error, anyhow};
use config::{Value, ValueKind};

use super::{HIDDEN, HiddenText, Values, is_secret, paths::is_path, variables::OWN};

/// A shorter text counts as a secret only if it is the password of a URL.
const SECRET_BYTES: usize = 8;

/// The texts to hide, the longest first.
#[derive(Debug, Clone, Default)]
pub(crate) struct Redaction(Vec<HiddenText>);

impl Redaction {
    pub(super) fn of(chosen: &Values) -> Self {
        let mut texts = Vec::new();
        for (key, value) in chosen.iter().filter(|(key, _)| !is_secret(key)) {
            for secret in secrets_in(key, value) {
                let quoted = format!("{secret:?}");
                texts.push(HiddenText(quoted[1..quoted.len() - 1].to_owned()));
                texts.push(HiddenText(secret.to_owned()));
            }
        }
        texts.sort_by_key(|text| Reverse(text.0.len()));
        Self(texts)
    }

    /// The text without secrets.
    pub(crate) fn text(&self, text: &str) -> String {
        self.0.iter().fold(text.to_owned(), |text, secret| text.replace(secret.0.as_str(), HIDDEN))
    }

    /// The error and its causes without secrets.
    pub(crate) fn error(&self, error: Error) -> Error {
        let whole = format!("{error:#}");
        let redacted = self.text(&whole);
        if redacted == whole { error } else { anyhow!(redacted) }
    }
}

fn secrets_in<'a>(key: &str, value: &'a Value) -> Vec<&'a str> {
    match &value.kind {
        ValueKind::Array(items) => items.iter().flat_map(|item| secrets_in(key, item)).collect(),
        ValueKind::String(text) if is_misplaced(key, text.trim()) => vec![text.trim()],
        ValueKind::String(text) => user_info(text.trim()).into_iter().chain(query(text.trim())).collect(),
        _ => Vec::new(),
    }
}

/// Whether a value may be a secret under the wrong key, or includes the following settings because of a quotation mark.
fn is_misplaced(key: &str, text: &str) -> bool {
    let is_secret_file = is_path(key)
        && ["secret", "password", "token", "key", "headers"].iter().any(|word| key.contains(*word));
    text.len() >= SECRET_BYTES
        && (["\n", "PRIVATE KEY", OWN].iter().any(|sign| text.contains(*sign))
            || key.ends_with(".secret_in_body")
            || (is_secret_file && !looks_like_path(text)))
}

fn looks_like_path(text: &str) -> bool {
    let path = Path::new(text);
    let is_plain = text.bytes().all(|byte| byte.is_ascii_lowercase() || b"/._-".contains(&byte));
    is_plain
        || path.extension().is_some_and(|extension| extension.len() == 3)
        || text.starts_with("~/")
        || path.ancestors().any(|part| part != Path::new("/") && part.exists())
}

/// The `user:password` or the token of a URL. No parser is used, because errors are about malformed URLs.
fn user_info(url: &str) -> Option<&str> {
    let (start, _) = url.rsplit_once('@')?;
    match start.split_once("//").filter(|(scheme, _)| scheme.is_empty() || scheme.ends_with(':')) {
        Some((_, info)) => (info.len() >= SECRET_BYTES || has_password(info)).then_some(info),
        None => (has_password(start) && !start.starts_with("mailto:")).then_some(start),
    }
}

fn has_password(user_info: &str) -> bool {
    user_info.split_once(':').is_some_and(|(_, password)| !password.is_empty())
}

fn query(url: &str) -> Option<&str> {
    url.split_once('?').map(|(_, query)| query).filter(|query| query.len() >= SECRET_BYTES)
}

//! Search in messages, and the OpenSearch that several servers share for it.

use std::path::PathBuf;

use anyhow::{Result, bail};
use hyper::Uri;
use serde::Deserialize;

use super::{
    StoreKind,
    checks::{collector, is_near, secret},
};

#[derive(Debug, Clone, Deserialize)]
#[serde(deny_unknown_fields)]
pub(crate) struct SearchConfig {
    pub(crate) enabled: bool,
}

#[derive(Debug, Clone, Deserialize)]
#[serde(deny_unknown_fields)]
pub(crate) struct OpenSearchConfig {
    pub(crate) url: String,
    user: String,
    pub(crate) password_file: PathBuf,
    pub(crate) prefix: String,
    allow_http: bool,
    pub(crate) ca_file: PathBuf,
}

impl OpenSearchConfig {
    /// User and password; `None` without authentication.
    pub(crate) fn credentials(&self) -> Result<Option<(String, String)>> {
        if self.user.is_empty() {
            return Ok(None);
        }
        let password = secret("opensearch.password_file", "", &self.password_file)?;
        Ok(Some((self.user.clone(), password)))
    }

    pub(super) fn check(&self, store: StoreKind) -> Result<()> {
        if self.url.is_empty() {
            return Ok(());
        }
        if store == StoreKind::Sqlite {
            bail!("opensearch.url is set, but with SQLite the server has an index of its own: remove it");
        }
        collector("opensearch.url", &self.url)?;
        let is_safe = |url: Uri| url.scheme_str() == Some("https") || is_near(&url);
        if !self.allow_http && !self.url.parse().is_ok_and(is_safe) {
            bail!(
                "opensearch.url is {:?}: without https, everybody on the way can read messages. Set opensearch.allow_http to \
                 true if nobody can",
                self.url
            );
        }
        let is_plain = |byte: u8| byte.is_ascii_lowercase() || byte.is_ascii_digit() || b"-_".contains(&byte);
        if !self.prefix.starts_with(|first: char| first.is_ascii_lowercase())
            || !self.prefix.bytes().all(is_plain)
        {
            bail!(
                "opensearch.prefix is {:?}: expected lower-case letters, digits, \"-\" and \"_\", a letter first",
                self.prefix
            );
        }
        if self.user.is_empty() != self.password_file.as_os_str().is_empty() {
            bail!("set opensearch.user and opensearch.password_file, or none of them");
        }
        Ok(())
    }
}

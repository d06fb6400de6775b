//! `[backup]`: where a server with SQLite backs itself up, and what an empty one starts from.

use std::{
    fmt,
    path::{Path, PathBuf},
    time::Duration,
};

use anyhow::{Context, Result, bail, ensure};
use serde::Deserialize;

use super::{Config, StoreKind, checks::at_least};

#[derive(Debug, Clone, Deserialize)]
#[serde(deny_unknown_fields)]
pub(crate) struct BackupConfig {
    to: String,
    interval_s: u32,
    pub(crate) keep: usize,
    pub(crate) allowed_missing_files: u64,
    scratch_folder: PathBuf,
    restore_from: String,
}

/// A folder, or a prefix in a bucket.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) enum BackupLocation {
    Folder(PathBuf),
    Bucket { bucket: String, prefix: PathBuf },
}

impl BackupLocation {
    /// Reads a path, or `s3://BUCKET/PREFIX`.
    pub(crate) fn parse(text: &str) -> Result<Self> {
        let text = text.trim();
        let Some((scheme, rest)) = text.split_once("://") else { return Ok(Self::Folder(text.into())) };
        let (bucket, prefix) = rest.split_once('/').unwrap_or((rest, ""));
        if !scheme.eq_ignore_ascii_case("s3") || bucket.is_empty() || bucket.contains([':', '@']) {
            bail!("expected a folder, or s3://BUCKET/PREFIX with the endpoint and the keys in [s3]");
        }
        Ok(Self::Bucket { bucket: bucket.to_owned(), prefix: prefix.trim_matches('/').into() })
    }

    pub(crate) fn join(&self, name: &str) -> Self {
        self.with_path(self.path().join(name))
    }

    /// Its parent and its last name, if that begins with `start`.
    pub(crate) fn split(&self, start: &str) -> Option<(Self, &str)> {
        let name = self.path().file_name()?.to_str().filter(|name| name.starts_with(start))?;
        Some((self.with_path(self.path().parent()?.to_owned()), name))
    }

    fn path(&self) -> &Path {
        let (Self::Folder(path) | Self::Bucket { prefix: path, .. }) = self;
        path
    }

    fn with_path(&self, path: PathBuf) -> Self {
        match self {
            Self::Folder(_) if path.as_os_str().is_empty() => Self::Folder(".".into()),
            Self::Folder(_) => Self::Folder(path),
            Self::Bucket { bucket, .. } => Self::Bucket { bucket: bucket.clone(), prefix: path },
        }
    }
}

impl fmt::Display for BackupLocation {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Folder(folder) => write!(f, "{}", folder.display()),
            Self::Bucket { bucket, prefix } => write!(f, "s3://{bucket}/{}", prefix.display()),
        }
    }
}

impl BackupConfig {
    /// Where backups go; `None` if the server makes none.
    pub(crate) fn to(&self) -> Option<BackupLocation> {
        location(&self.to).ok().flatten()
    }

    pub(crate) fn restore_from(&self) -> Option<BackupLocation> {
        location(&self.restore_from).ok().flatten()
    }

    /// The time between two backups; `None` if the server makes none.
    pub(crate) fn interval(&self) -> Option<Duration> {
        self.to().map(|_| Duration::from_secs(self.interval_s.into()))
    }

    pub(crate) fn uses_bucket(&self) -> bool {
        [self.to(), self.restore_from()].iter().any(|one| matches!(one, Some(BackupLocation::Bucket { .. })))
    }

    pub(super) fn check(&self, store: StoreKind) -> Result<()> {
        for (key, text) in [("backup.to", &self.to), ("backup.restore_from", &self.restore_from)] {
            let is_set = location(text).context(key)?.is_some();
            ensure!(
                !is_set || store == StoreKind::Sqlite,
                "{key} is set, but only SQLite has such backups: use the snapshots of the database of [scylla]"
            );
        }
        at_least("backup.interval_s", self.interval_s, 1)?;
        at_least("backup.keep", self.keep, 1)
    }
}

impl Config {
    /// Whether scheduled backups contain the keys that sign access tokens, without encryption.
    pub(crate) fn backs_up_unencrypted_keys(&self) -> bool {
        self.backup.to().is_some()
            && self.auth.seal_secret_file.as_os_str().is_empty()
            && self.auth.signing_key_files.is_empty()
    }

    /// Where the temporary copy of the database is made for a backup.
    pub(crate) fn backup_scratch(&self) -> &Path {
        let chosen = &self.backup.scratch_folder;
        if chosen.as_os_str().is_empty() { &self.store.folder } else { chosen }
    }
}

fn location(text: &str) -> Result<Option<BackupLocation>> {
    (!text.trim().is_empty()).then(|| BackupLocation::parse(text)).transpose()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn locations_are_read_as_people_write_them() {
        let read = |text| BackupLocation::parse(text).map(|one| one.join("x").to_string()).ok();
        for (text, expected) in [
            ("s3://chat", Some("s3://chat/x")),
            (" S3://chat/a/b/\n", Some("s3://chat/a/b/x")),
            ("/mnt/backups/", Some("/mnt/backups/x")),
            ("https://s3.example/chat", None),
            ("s3://key:secret@chat", None),
            ("s3:///chat", None),
        ] {
            assert_eq!(read(text).as_deref(), expected, "{text}");
        }
    }
}

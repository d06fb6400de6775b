//! Released servers.

use std::{path::PathBuf, process::Command};

/// A released version, by its commit.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Release {
    D61934f,
    A36f68c,
}

impl Release {
    /// Builds its server unless that was done before, which takes minutes; gives its path.
    pub(crate) fn program(self) -> PathBuf {
        let mut script = Command::new(concat!(env!("CARGO_MANIFEST_DIR"), "/../scripts/released"));
        let commit = format!("{self:?}").to_lowercase();
        let built = tokio::task::block_in_place(|| script.arg(commit).output().unwrap());
        assert!(built.status.success(), "{}", String::from_utf8_lossy(&built.stderr));
        PathBuf::from(String::from_utf8(built.stdout).unwrap().trim_end())
    }

    /// The copy that an update makes of its SQLite database.
    pub(crate) fn copy_before_update(self) -> &'static str {
        match self {
            Self::D61934f => "rookery.schema-2.db",
            Self::A36f68c => "rookery.schema-4.db",
        }
    }
}

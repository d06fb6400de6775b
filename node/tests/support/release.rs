//! Released servers.

use std::{path::PathBuf, process::Command};

/// A release.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) struct Release {
    commit: &'static str,
    /// The copy that an update makes of its SQLite database.
    pub(crate) copy_before_update: &'static str,
}

impl Release {
    /// The one that this build runs beside.
    pub(crate) const PREVIOUS: Self = Self { commit: "bf25a94f", copy_before_update: "rookery.schema-9.db" };
    /// Those of which this build only opens the data.
    pub(crate) const OLDER: [Self; 4] = [
        Self { commit: "1d93bf12", copy_before_update: "rookery.schema-7.db" },
        Self { commit: "8844b0a6", copy_before_update: "rookery.schema-7.db" },
        Self { commit: "a36f68c", copy_before_update: "rookery.schema-4.db" },
        Self { commit: "d61934f", copy_before_update: "rookery.schema-2.db" },
    ];

    /// Builds its server unless that was done before, which takes minutes; gives its path.
    pub(crate) fn program(self) -> PathBuf {
        let mut script = Command::new(concat!(env!("CARGO_MANIFEST_DIR"), "/../scripts/released"));
        let built = tokio::task::block_in_place(|| script.arg(self.commit).output().unwrap());
        assert!(built.status.success(), "{}", String::from_utf8_lossy(&built.stderr));
        PathBuf::from(String::from_utf8(built.stdout).unwrap().trim_end())
    }
}

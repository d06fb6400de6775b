//! The server of the previous release, which this build runs beside.

use std::{path::PathBuf, process::Command};

/// Builds that server unless that was done before, which takes minutes; gives its path.
pub(crate) fn previous_release() -> PathBuf {
    let mut script = Command::new(concat!(env!("CARGO_MANIFEST_DIR"), "/../scripts/released"));
    let built = tokio::task::block_in_place(|| script.output().unwrap());
    assert!(built.status.success(), "{}", String::from_utf8_lossy(&built.stderr));
    PathBuf::from(String::from_utf8(built.stdout).unwrap().trim_end())
}

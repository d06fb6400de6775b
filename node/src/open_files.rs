//! The limit of open files, which also limits connections.

use rustix::process::{Resource, Rlimit, getrlimit, setrlimit};

/// Raises the soft limit to the hard one. Container runtimes and shells set the soft one to 1,024 for the sake of old programs.
pub(crate) fn raise_limit() {
    let Rlimit { current, maximum } = getrlimit(Resource::Nofile);
    match setrlimit(Resource::Nofile, Rlimit { current: maximum, maximum }) {
        Ok(()) => tracing::info!(limit = maximum, before = current, "set the limit of open files"),
        Err(error) => tracing::warn!(%error, limit = current, "can't raise the limit of open files"),
    }
}

//! Installs, starts and connects to the servers that Rookery is compared with.
//!
//! Each has a file with its protocol and the way to start it. `tests/load/peers` has their dependencies, and recorded frames that the tests of
//! the protocols use.

pub(crate) mod baseline;
mod centrifuge;
pub(crate) mod ejabberd;
mod nats;
mod nchan;
mod postgresql;
pub(crate) mod rival;
mod socketio;
pub(crate) mod synapse;
mod tinode;

use std::{
    path::{Path, PathBuf},
    process::Command,
};

use anyhow::{Context, Result, bail};

use crate::{
    engine::dialect::Dialect,
    server::ServerProcess,
    target::{RoomLayouts, Target},
};

/// The names of the other servers: as shown, and for `scripts/peer`.
pub(crate) const PEERS: [(&str, &str); 5] = [
    ("Centrifugo's engine", "centrifuge"),
    ("NATS", "nats"),
    ("nchan", "nchan"),
    ("Socket.IO", "socketio"),
    ("Tinode", "tinode"),
];

/// Installs one of them, and creates users and rooms. The server is stopped.
pub(crate) async fn prepare(name: &str, key: &str, people: usize) -> Result<Target> {
    let (version, folder) = install(key)?;
    let (dialect, start): (&'static Dialect, StartServer) = match key {
        "centrifuge" => (&centrifuge::DIALECT, centrifuge::start),
        "nats" => (&nats::DIALECT, nats::start),
        "nchan" => (&nchan::DIALECT, nchan::start),
        "socketio" => (&socketio::DIALECT, socketio::start),
        _ => return Ok(Target { version, ..tinode::prepare(&folder, people).await? }),
    };
    let (run, layouts) = (tempfile::tempdir()?, RoomLayouts::without_accounts(people));
    Ok(Target { version, ..Target::new(name, Some(dialect), layouts, move || start(&folder, run.path())) })
}

/// Starts a server from the folder where it is installed, with another folder for its data.
type StartServer = fn(&Path, &Path) -> Result<ServerProcess>;

/// Returns the version and the folder.
fn install(key: &str) -> Result<(String, PathBuf)> {
    let root = Path::new(env!("CARGO_MANIFEST_DIR")).ancestors().nth(2).context("no workspace")?;
    let done = Command::new(root.join("scripts/peer")).arg(key).output()?;
    if !done.status.success() {
        let said = String::from_utf8_lossy(&done.stderr);
        bail!("installing it failed: {}", said.trim().lines().last().unwrap_or_default());
    }
    let said = String::from_utf8(done.stdout)?;
    let (version, folder) = said.trim().rsplit_once('\n').context("no folder")?;
    Ok((version.to_owned(), folder.into()))
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeMap;

    use super::*;
    use crate::engine::dialect::FrameKind;

    /// The kind of a recorded frame.
    #[derive(Debug, PartialEq, serde::Deserialize)]
    #[serde(rename_all = "snake_case")]
    enum RecordedKind {
        Messages(usize),
        Subscribed,
        Retry,
        Ignored,
        Unexpected,
        Ping,
    }

    fn classify_recorded(dialect: &Dialect, payload: &[u8]) -> RecordedKind {
        let count = dialect.transport.stamps(payload).filter(|stamp| stamp.message == 3).count();
        match (dialect.classify)(payload) {
            _ if count > 0 => RecordedKind::Messages(count),
            _ if (dialect.pong)(payload).is_some() => RecordedKind::Ping,
            FrameKind::Subscribed => RecordedKind::Subscribed,
            FrameKind::Retry => RecordedKind::Retry,
            FrameKind::Ignored => RecordedKind::Ignored,
            FrameKind::Unexpected => RecordedKind::Unexpected,
        }
    }

    #[test]
    fn recorded_frames_of_each_peer_are_recognised() {
        let dialects: [(&str, &Dialect); 7] = [
            ("centrifuge", &centrifuge::DIALECT),
            ("ejabberd", &ejabberd::DIALECT),
            ("nats", &nats::DIALECT),
            ("nchan", &nchan::DIALECT),
            ("socketio", &socketio::DIALECT),
            ("synapse", &synapse::DIALECT),
            ("tinode", &tinode::DIALECT),
        ];
        let frames: BTreeMap<String, Vec<(RecordedKind, String)>> =
            serde_json::from_str(include_str!("../peers/frames.json")).unwrap();
        assert_eq!(frames.len(), dialects.len());
        for (name, dialect) in dialects {
            for (recorded, frame) in &frames[name] {
                assert_eq!(&classify_recorded(dialect, frame.as_bytes()), recorded, "{name}: {frame}");
            }
        }
    }
}

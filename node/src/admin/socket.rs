//! The Unix socket for admin commands, at a path of any length.

use std::{
    fs::File,
    io::{self, ErrorKind},
    os::{fd::AsRawFd, unix::net::SocketAddr},
    path::{Path, PathBuf},
};

use anyhow::{Result, anyhow};
use tokio::net::{UnixListener, UnixStream};

/// Creates the socket.
pub(super) fn bind(path: &Path) -> io::Result<UnixListener> {
    let (address, _folder) = address(path)?;
    UnixListener::bind(address)
}

/// Connects to the running server. `advice` is added to the error if there is none.
pub(super) async fn connect(path: &Path, advice: &str) -> Result<UnixStream> {
    let connecting = async {
        let (address, _folder) = address(path)?;
        UnixStream::connect(address).await
    };
    connecting.await.map_err(|error| {
        let path = path.display();
        let explanation = match error.kind() {
            ErrorKind::NotFound | ErrorKind::ConnectionRefused => {
                format!("no server is listening on {path}{advice}")
            }
            ErrorKind::PermissionDenied => {
                format!("this user may not open {path}: run the command as the user that runs the server")
            }
            _ => format!("can't connect to {path}"),
        };
        anyhow!(error).context(explanation)
    })
}

/// The address of a socket has at most 107 bytes. A longer path is reached through a descriptor of its folder, and is valid
/// while that is open.
fn address(path: &Path) -> io::Result<(PathBuf, Option<File>)> {
    match (SocketAddr::from_pathname(path), path.parent(), path.file_name()) {
        (Err(_), Some(folder), Some(name)) => {
            let folder = File::open(folder)?;
            Ok((Path::new(&format!("/proc/self/fd/{}", folder.as_raw_fd())).join(name), Some(folder)))
        }
        _ => Ok((path.to_owned(), None)),
    }
}

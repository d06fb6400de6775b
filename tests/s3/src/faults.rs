//! Lets single requests fail, between the relay and the server's Unix socket.

use std::{
    collections::VecDeque,
    io,
    path::PathBuf,
    sync::{
        Arc, Mutex, MutexGuard, PoisonError,
        atomic::{AtomicBool, Ordering},
    },
};

use tokio::{
    io::{AsyncRead, AsyncReadExt, AsyncWrite, AsyncWriteExt, DuplexStream},
    net::UnixStream,
};

/// Bytes that are passed on at once.
const PIECE_BYTES: usize = 16 * 1024;
const NOT_FOUND: &[u8] = b"HTTP/1.1 404 Not Found\r\nContent-Length: 0\r\nConnection: close\r\n\r\n";

/// What happens to one request.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum RequestFault {
    /// The server carries it out, and the connection breaks before the answer.
    LostAnswer,
    /// It does not reach the server, and is answered with 404.
    NotFound,
}

#[derive(Debug)]
pub(crate) struct PlannedFault {
    pub(crate) method: &'static str,
    /// A part of the request's path and query.
    pub(crate) target: &'static str,
    pub(crate) fault: RequestFault,
}

/// The faults that have not happened yet, in the order in which they will.
#[derive(Debug, Clone, Default)]
pub(crate) struct Faults(Arc<Mutex<VecDeque<PlannedFault>>>);

impl Faults {
    pub(crate) fn planned(&self) -> MutexGuard<'_, VecDeque<PlannedFault>> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// Opens a connection to the server on which these faults happen.
    pub(crate) async fn connect(self, socket: PathBuf) -> io::Result<DuplexStream> {
        let server = UnixStream::connect(socket).await?;
        let (outer, inner) = tokio::io::duplex(PIECE_BYTES);
        tokio::spawn(self.inject(inner, server));
        Ok(outer)
    }

    /// Runs until the server closes the connection, or a fault has happened.
    async fn inject(self, mut client: DuplexStream, mut server: UnixStream) -> io::Result<()> {
        let (from_client, to_client) = tokio::io::split(&mut client);
        let (from_server, mut to_server) = server.split();
        let is_lost = AtomicBool::new(false);
        let until_not_found = async {
            let is_not_found = copy_until(from_client, &mut to_server, |piece| {
                let fault = self.take(piece);
                is_lost.fetch_or(fault == Some(RequestFault::LostAnswer), Ordering::Relaxed);
                fault == Some(RequestFault::NotFound)
            });
            if !is_not_found.await {
                // The server may still respond. This fails only if it has closed the connection.
                let _ = to_server.shutdown().await;
                std::future::pending::<()>().await;
            }
        };
        tokio::select! {
            () = until_not_found => {}
            _ = copy_until(from_server, to_client, |_| is_lost.load(Ordering::Relaxed)) => return Ok(()),
        }
        client.write_all(NOT_FOUND).await?;
        // The rest is read, so that the client gets the answer and no reset.
        tokio::io::copy(&mut client, &mut tokio::io::sink()).await.map(drop)
    }

    /// The next planned fault, if these bytes begin its request.
    fn take(&self, piece: &[u8]) -> Option<RequestFault> {
        let mut planned = self.planned();
        let PlannedFault { method, target, .. } = planned.front()?;
        let line = piece.strip_prefix(method.as_bytes())?.split(|byte| *byte == b'\r').next()?;
        let is_meant = String::from_utf8_lossy(line).contains(target);
        is_meant.then(|| planned.pop_front()).flatten().map(|planned| planned.fault)
    }
}

/// Copies up to the first piece for which `stops` holds. Returns `false` if either side is closed before that.
async fn copy_until(
    mut from: impl AsyncRead + Unpin,
    mut to: impl AsyncWrite + Unpin,
    stops: impl Fn(&[u8]) -> bool,
) -> bool {
    let mut piece = vec![0; PIECE_BYTES];
    while let Ok(length @ 1..) = from.read(&mut piece).await {
        if stops(&piece[..length]) {
            return true;
        }
        if to.write_all(&piece[..length]).await.is_err() {
            break;
        }
    }
    false
}

#[cfg(test)]
mod tests {
    use rookery_test_support::{
        ANY_LOOPBACK_PORT,
        relay::{Relay, RelayOptions},
    };
    use tokio::net::{TcpStream, UnixListener};

    use super::*;

    const REQUEST: &[u8] = b"PUT /rookery/file HTTP/1.1\r\n\r\n";
    const OK: &[u8] = b"HTTP/1.1 200 OK\r\n\r\n";

    #[tokio::test]
    async fn planned_faults_happen_once_each_and_in_order() {
        let (folder, faults) = (tempfile::tempdir().unwrap(), Faults::default());
        let (socket, injected) = (folder.path().join("socket"), faults.clone());
        let listener = UnixListener::bind(&socket).unwrap();
        let connect = move || injected.clone().connect(socket.clone());
        let relay = Relay::start(ANY_LOOPBACK_PORT, RelayOptions::default(), connect).unwrap();
        for fault in [RequestFault::LostAnswer, RequestFault::NotFound] {
            faults.planned().push_back(PlannedFault { method: "PUT", target: "/file", fault });
        }
        for expected in [(REQUEST, &b""[..]), (b"", NOT_FOUND), (REQUEST, OK)] {
            let mut client = TcpStream::connect(relay.address()).await.unwrap();
            client.write_all(REQUEST).await.unwrap();
            client.shutdown().await.unwrap();
            let (mut server, _) = listener.accept().await.unwrap();
            let (mut request, mut response) = (Vec::new(), Vec::new());
            server.read_to_end(&mut request).await.unwrap();
            if !request.is_empty() {
                server.write_all(OK).await.unwrap();
            }
            drop(server);
            client.read_to_end(&mut response).await.unwrap();
            assert_eq!((&request[..], &response[..]), expected);
        }
    }
}

//! A port that passes connections on to the server's Unix socket, and fails as a network does.

use std::{
    collections::VecDeque,
    io::{self, Read, Write},
    net::{Shutdown, SocketAddr, TcpListener, TcpStream},
    os::unix::net::UnixStream,
    path::PathBuf,
    sync::{
        Arc, Condvar, Mutex, MutexGuard, PoisonError,
        atomic::{AtomicBool, Ordering},
    },
    thread,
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

#[derive(Debug)]
pub(crate) struct Relay {
    address: SocketAddr,
    state: Arc<State>,
}

#[derive(Debug, Default)]
struct State {
    faults: Mutex<Faults>,
    changed: Condvar,
}

#[derive(Debug, Default)]
struct Faults {
    refuses: bool,
    is_paused: bool,
    connections: Vec<TcpStream>,
    /// In the order in which they happen.
    planned: VecDeque<PlannedFault>,
}

impl Relay {
    /// Listens on a free port. Its thread lives as long as the process.
    pub(crate) fn start(socket: PathBuf) -> io::Result<Self> {
        let listener = TcpListener::bind("127.0.0.1:0")?;
        let address = listener.local_addr()?;
        let state = Arc::new(State::default());
        let shared = Arc::clone(&state);
        thread::Builder::new().name("s3-relay".to_owned()).spawn(move || {
            for client in listener.incoming().flatten() {
                // A connection that fails is one that the client has to bear.
                let _ = shared.connect(client, &socket);
            }
        })?;
        Ok(Self { address, state })
    }

    pub(crate) const fn address(&self) -> SocketAddr {
        self.address
    }

    pub(crate) fn refuse(&self, refuses: bool) {
        self.state.faults().refuses = refuses;
        if refuses {
            self.disconnect();
        }
    }

    pub(crate) fn pause(&self, is_paused: bool) {
        self.state.faults().is_paused = is_paused;
        self.state.changed.notify_all();
    }

    pub(crate) fn plan(&self, fault: PlannedFault) {
        self.state.faults().planned.push_back(fault);
    }

    pub(crate) fn planned(&self) -> usize {
        self.state.faults().planned.len()
    }

    pub(crate) fn disconnect(&self) {
        for connection in self.state.faults().connections.drain(..) {
            let _ = connection.shutdown(Shutdown::Both);
        }
    }
}

impl State {
    fn faults(&self) -> MutexGuard<'_, Faults> {
        self.faults.lock().unwrap_or_else(PoisonError::into_inner)
    }

    fn connect(self: &Arc<Self>, client: TcpStream, socket: &PathBuf) -> io::Result<()> {
        if self.faults().refuses {
            return Ok(());
        }
        let server = UnixStream::connect(socket)?;
        client.set_nodelay(true)?;
        self.faults().connections.push(client.try_clone()?);
        let (from_client, to_client) = (client.try_clone()?, client);
        let (from_server, to_server) = (server.try_clone()?, server);
        let (requests, responses) = (Arc::clone(self), Arc::clone(self));
        let is_lost = Arc::new(AtomicBool::new(false));
        let loses_answer = Arc::clone(&is_lost);
        thread::spawn(move || {
            requests.copy(&from_client, &to_server, |piece| match requests.take_fault(piece) {
                None => true,
                Some(RequestFault::LostAnswer) => {
                    loses_answer.store(true, Ordering::SeqCst);
                    true
                }
                Some(RequestFault::NotFound) => {
                    // The rest is read, so that the client gets the answer and no reset.
                    let _ = (&from_client).write_all(NOT_FOUND);
                    let _ = io::copy(&mut &from_client, &mut io::sink());
                    false
                }
            });
            let _ = to_server.shutdown(Shutdown::Write);
        });
        thread::spawn(move || {
            responses.copy(from_server, &to_client, |_| !is_lost.load(Ordering::SeqCst));
            let _ = to_client.shutdown(Shutdown::Both);
        });
        Ok(())
    }

    /// The next planned fault, if these bytes begin its request.
    fn take_fault(&self, piece: &[u8]) -> Option<RequestFault> {
        let mut faults = self.faults();
        let PlannedFault { method, target, .. } = faults.planned.front()?;
        let line = piece.strip_prefix(method.as_bytes())?.split(|byte| *byte == b'\r').next()?;
        let is_meant = String::from_utf8_lossy(line).contains(target);
        is_meant.then(|| faults.planned.pop_front()).flatten().map(|planned| planned.fault)
    }

    /// Passes bytes on until one side ends, or `passes` says no.
    fn copy(&self, mut from: impl Read, mut to: impl Write, passes: impl Fn(&[u8]) -> bool) {
        let mut piece = vec![0; PIECE_BYTES];
        while let Ok(length @ 1..) = from.read(&mut piece) {
            let waited = self.changed.wait_while(self.faults(), |faults| faults.is_paused);
            drop(waited.unwrap_or_else(PoisonError::into_inner));
            if !passes(&piece[..length]) || to.write_all(&piece[..length]).is_err() {
                return;
            }
        }
    }
}

//! A port before OpenSearch that answers chosen requests itself, as a busy cluster or another proxy would.

use std::{
    io::{self, BufRead, BufReader, Read, Write},
    net::{SocketAddr, TcpListener, TcpStream},
    sync::{Arc, Mutex, MutexGuard, PoisonError},
    thread,
};

/// A running proxy. Its thread lives as long as the process.
#[derive(Debug, Clone)]
pub struct Proxy {
    address: SocketAddr,
    faults: Arc<Mutex<Faults>>,
}

#[derive(Debug, Default)]
struct Faults {
    /// The beginning of a request, and the status and body of its answer.
    once: Option<(String, u16, &'static str)>,
    max_body_bytes: Option<usize>,
}

impl Proxy {
    pub(crate) fn start(server: SocketAddr) -> io::Result<Self> {
        let listener = TcpListener::bind("127.0.0.1:0")?;
        let proxy = Self { address: listener.local_addr()?, faults: Arc::default() };
        let shared = proxy.clone();
        thread::spawn(move || {
            for client in listener.incoming().flatten() {
                let proxy = shared.clone();
                // A connection that fails is one that the client has to bear.
                thread::spawn(move || proxy.serve(&client, server));
            }
        });
        Ok(proxy)
    }

    /// Its URL.
    pub fn url(&self) -> String {
        format!("http://{}", self.address)
    }

    /// Gives this answer to the next request that begins like `request`, such as `DELETE /messages`, and does not pass that on.
    pub fn answer_once(&self, request: &str, status: u16, body: &'static str) {
        self.faults().once = Some((request.to_owned(), status, body));
    }

    /// Whether the answer of [`answer_once`](Self::answer_once) was given.
    pub fn has_answered(&self) -> bool {
        self.faults().once.is_none()
    }

    /// Answers requests with a larger body with 413.
    pub fn limit_bodies(&self, bytes: usize) {
        self.faults().max_body_bytes = Some(bytes);
    }

    fn faults(&self) -> MutexGuard<'_, Faults> {
        self.faults.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// Serves one request.
    fn serve(&self, mut client: &TcpStream, server: SocketAddr) -> io::Result<()> {
        let mut reader = BufReader::new(client);
        let head: Vec<String> =
            reader.by_ref().lines().map_while(Result::ok).take_while(|line| !line.is_empty()).collect();
        let Some(request) = head.first().and_then(|line| line.strip_suffix(" HTTP/1.1")) else {
            return Ok(());
        };
        let length = head.iter().find_map(|line| line.strip_prefix("content-length: ")?.parse().ok());
        let mut body = vec![0; length.unwrap_or(0)];
        reader.read_exact(&mut body)?;
        if let Some((status, answer)) = self.own_answer(request, body.len()) {
            let length = answer.len();
            return write!(
                client,
                "HTTP/1.1 {status} \r\nConnection: close\r\nContent-Length: {length}\r\n\r\n{answer}"
            );
        }
        let mut answer = BufReader::new(crate::send(server, request, &body)?);
        let mut status = String::new();
        answer.read_line(&mut status)?;
        // OpenSearch closes the connection without saying so.
        write!(client, "{status}Connection: close\r\n")?;
        io::copy(&mut answer, &mut client).map(drop)
    }

    fn own_answer(&self, request: &str, body_bytes: usize) -> Option<(u16, &'static str)> {
        let mut faults = self.faults();
        if faults.max_body_bytes.is_some_and(|most| body_bytes > most) {
            return Some((413, ""));
        }
        let (_, status, answer) = faults.once.take_if(|(start, ..)| request.starts_with(start.as_str()))?;
        Some((status, answer))
    }
}

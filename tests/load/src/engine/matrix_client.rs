//! A Matrix client with two HTTP connections: one waits in `/sync`, and the other sends messages one at a time, which keeps their order.

use std::time::Duration;

use anyhow::{Context, Result, bail, ensure};
use client::net::Server;
use http_body_util::BodyExt;
use hyper::{Method, Request, body::Bytes, client::conn::http1, header};
use hyper_util::rt::TokioIo;
use protocol::limits::WINDOW_SENDS;
use serde::Deserialize;
use tokio::{sync::mpsc, task::JoinSet, time::timeout};

/// With the filter `{"room":{"timeline":{"limit":100}}}`. By default, a client that is ten messages behind misses some.
const SYNC: &str =
    "/_matrix/client/v3/sync?filter=%7B%22room%22:%7B%22timeline%22:%7B%22limit%22:100%7D%7D%7D";
/// How long the server keeps a `/sync` without news.
const POLL: Duration = Duration::from_secs(30);
/// Longest wait for a response.
const PATIENCE: Duration = Duration::from_secs(90);
/// Responses that the user has not handled yet. With more, the next `/sync` waits.
const RESPONSES: usize = 1;

pub(super) struct MatrixClient {
    /// Holds a whole send window, so it is never full.
    messages: mpsc::Sender<String>,
    responses: mpsc::Receiver<Bytes>,
    tasks: JoinSet<Result<()>>,
}

impl MatrixClient {
    /// Makes the initial sync, and ignores its messages. Own messages go to `path`.
    pub(super) async fn connect(server: &Server, path: &str, token: &str) -> Result<Self> {
        let mut syncing = KeptConnection::open(server, token).await?;
        let mut sending = KeptConnection::open(server, token).await?;
        let mut since = next_batch(&syncing.call(Method::GET, SYNC, String::new()).await?)?;
        let (messages, mut queued) = mpsc::channel(WINDOW_SENDS);
        let (received, responses) = mpsc::channel(RESPONSES);
        let (mut tasks, path) = (JoinSet::new(), path.to_owned());
        tasks.spawn_local(async move {
            loop {
                let path = format!("{SYNC}&timeout={}&since={since}", POLL.as_millis());
                let response = syncing.call(Method::GET, &path, String::new()).await?;
                since = next_batch(&response)?;
                received.send(response).await?;
            }
        });
        tasks.spawn_local(async move {
            while let Some(message) = queued.recv().await {
                sending.call(Method::PUT, &format!("{path}/{}", rand::random::<u64>()), message).await?;
            }
            Ok(())
        });
        Ok(Self { messages, responses, tasks })
    }

    /// Queues the content of an event.
    pub(super) fn send(&self, message: String) -> Result<()> {
        self.messages.try_send(message).context("a message can't be queued")
    }

    /// Passes the responses of `/sync` to `take` until it returns true. Cancel-safe.
    pub(super) async fn receive(&mut self, mut take: impl FnMut(&[u8]) -> bool) -> Result<()> {
        loop {
            tokio::select! {
                Some(response) = self.responses.recv() => if take(&response) {
                    return Ok(());
                },
                Some(ended) = self.tasks.join_next() => ended??,
                else => bail!("the client has stopped"),
            }
        }
    }
}

fn next_batch(response: &[u8]) -> Result<String> {
    #[derive(Deserialize)]
    struct Position {
        next_batch: String,
    }
    Ok(serde_json::from_slice::<Position>(response)?.next_batch)
}

/// An HTTP connection for many requests.
struct KeptConnection {
    sender: http1::SendRequest<String>,
    authorization: String,
    _task: JoinSet<()>,
}

impl KeptConnection {
    async fn open(server: &Server, token: &str) -> Result<Self> {
        let (sender, connection) = http1::handshake(TokioIo::new(server.connect().await?)).await?;
        let mut task = JoinSet::new();
        // Its errors are those of the responses.
        task.spawn(async move { _ = connection.await });
        Ok(Self { sender, authorization: format!("Bearer {token}"), _task: task })
    }

    /// Returns the body of a successful response.
    async fn call(&mut self, method: Method, path: &str, body: String) -> Result<Bytes> {
        let request = Request::builder()
            .method(method)
            .uri(path)
            .header(header::HOST, "localhost")
            .header(header::AUTHORIZATION, &self.authorization)
            .body(body)?;
        let exchange = async {
            self.sender.ready().await?;
            let (head, body) = self.sender.send_request(request).await?.into_parts();
            let body = body.collect().await?.to_bytes();
            ensure!(head.status.is_success(), "{}: {}", head.status, String::from_utf8_lossy(&body));
            Ok(body)
        };
        timeout(PATIENCE, exchange).await.context("no response in time")?
    }
}

//! The connection of a simulated user, with any [`Transport`].

use anyhow::Result;
use client::net::Server;

use super::{dialect::Transport, frame_socket::FrameSocket, matrix_client::MatrixClient};

pub(super) enum Connection {
    Socket(FrameSocket),
    Matrix(MatrixClient),
}

impl Connection {
    /// `transport` is `None` for Rookery.
    pub(super) async fn open(
        transport: Option<Transport>,
        server: &Server,
        path: &str,
        token: &str,
    ) -> Result<Self> {
        match transport {
            Some(Transport::Matrix) => MatrixClient::connect(server, path, token).await.map(Self::Matrix),
            _ => FrameSocket::connect(server, path).await.map(Self::Socket),
        }
    }

    /// Queues a payload.
    pub(super) fn send(&mut self, text: String) -> Result<()> {
        match self {
            Self::Socket(socket) => socket.send(&text),
            Self::Matrix(client) => client.send(text)?,
        }
        Ok(())
    }

    /// Passes payloads to `take` until it returns true. Cancel-safe.
    pub(super) async fn receive(&mut self, take: impl FnMut(&[u8]) -> bool) -> Result<()> {
        match self {
            Self::Socket(socket) => Ok(socket.receive(take).await?),
            Self::Matrix(client) => client.receive(take).await,
        }
    }
}

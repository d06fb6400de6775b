//! Accepts and dials connections, with TLS and timeouts. The library's own listener and dialer have neither.

use std::{io, net::SocketAddr, sync::Arc, time::Duration};

use ractor_cluster::NodeServerMessage;
use tokio::{
    net::{TcpListener, TcpStream},
    sync::{OwnedSemaphorePermit, Semaphore},
};
use tokio_rustls::{TlsAcceptor, TlsStream};

use super::{
    context::LinkContext,
    message::LinkMessage,
    relay,
    socket::{connect_tcp, connect_tls, with_timeout},
    state::{ConnectionId, Relay},
    stream::{ByteStream, ConnectionInfo, MonitoredStream, prepare},
    tls::{PeerIdentity, RELAY_REQUEST, RELAYED},
};
use crate::NodeName;

/// Maximum number of accepted connections, including those of established links: several times the size of a large
/// cluster. Further connections wait in the kernel's accept queue.
const MAX_ACCEPTED: usize = 256;

/// Pause after a failed accept. The usual cause is a lack of file descriptors, which takes time to resolve.
const ACCEPT_ERROR_PAUSE: Duration = Duration::from_millis(100);

/// Accepts connections until the links stop.
pub(crate) async fn accept(shared: Arc<LinkContext>, listener: TcpListener) {
    let permits = Arc::new(Semaphore::new(MAX_ACCEPTED));
    let mut connection: ConnectionId = 1;
    let stop = shared.stop.clone();
    while let Some(Ok(permit)) = stop.run_until_cancelled(Arc::clone(&permits).acquire_owned()).await {
        match stop.run_until_cancelled(listener.accept()).await {
            Some(Ok((socket, from))) => {
                shared.spawn(accept_handshake(Arc::clone(&shared), connection, socket, from, permit));
                connection += 2;
            }
            Some(Err(error)) => {
                tracing::warn!(%error, "a link connection could not be accepted");
                tokio::time::sleep(ACCEPT_ERROR_PAUSE).await;
            }
            None => break,
        }
    }
}

async fn accept_handshake(
    shared: Arc<LinkContext>,
    connection: ConnectionId,
    socket: TcpStream,
    from: SocketAddr,
    permit: OwnedSemaphorePermit,
) {
    let timeouts = shared.settings.timeouts;
    let acceptor = TlsAcceptor::from(shared.settings.tls.current().server);
    let handshake = async {
        prepare(&socket, timeouts.close)?;
        with_timeout(timeouts.connect, acceptor.accept(Box::new(socket) as ByteStream)).await
    };
    match handshake.await {
        Ok(stream) if stream.get_ref().1.alpn_protocol() == Some(RELAY_REQUEST) => {
            let ended = relay::serve(&shared, stream.into()).await;
            tracing::info!(%from, reason = ended.err().map(tracing::field::display), "a relay request has ended");
        }
        Ok(stream) => {
            let stream = monitor(&shared, connection, stream.into(), Some(permit));
            open(&shared, stream, true);
        }
        Err(error) => {
            shared.totals().handshakes_failed += 1;
            tracing::warn!(%from, %error, "a link connection was refused: its TLS handshake failed");
        }
    }
}

/// Dials a node in a background task. `via`: the node that relays the connection.
pub(crate) fn spawn_dial(
    shared: &Arc<LinkContext>,
    connection: ConnectionId,
    (name, address): (NodeName, SocketAddr),
    via: Option<Relay>,
) {
    let shared = Arc::clone(shared);
    Arc::clone(&shared).spawn(async move {
        let relay = via.as_ref().map(|(relay, _)| tracing::field::display(relay.clone()));
        match dial(&shared, &name, address, via.as_ref()).await {
            Ok(stream) => {
                if relay.is_some() {
                    tracing::warn!(
                        peer = %name,
                        %address,
                        relay,
                        "no direct connection to the node: its link is relayed"
                    );
                }
                let stream = monitor(&shared, connection, stream, None);
                open(&shared, stream, false);
            }
            Err(error) => {
                shared.totals().dials_failed += 1;
                tracing::info!(peer = %name, %address, relay, %error, "the node can't be reached");
                shared.cast(LinkMessage::DialFailed(connection, is_unreachable(&error)));
            }
        }
    });
}

/// Whether the error suggests that there is no network path to the node, rather than that the node refused.
fn is_unreachable(error: &io::Error) -> bool {
    use io::ErrorKind::{HostUnreachable, NetworkUnreachable, TimedOut};
    matches!(error.kind(), TimedOut | HostUnreachable | NetworkUnreachable)
}

/// Checks in a background task whether a node can be reached directly. Reports only success.
pub(crate) fn spawn_probe(shared: &Arc<LinkContext>, name: NodeName, address: SocketAddr) {
    let shared = Arc::clone(shared);
    Arc::clone(&shared).spawn(async move {
        if dial(&shared, &name, address, None).await.is_ok() {
            tracing::info!(peer = %name, "the node can be reached directly again");
            shared.cast(LinkMessage::Reachable(name.peer()));
        }
    });
}

async fn dial(
    shared: &LinkContext,
    name: &NodeName,
    address: SocketAddr,
    via: Option<&Relay>,
) -> io::Result<TlsStream<ByteStream>> {
    match via {
        Some(relay) => {
            connect_tls(shared, name, relay::connect_through(shared, relay, name.id()).await?, Some(RELAYED))
                .await
        }
        None => connect_tls(shared, name, Box::new(connect_tcp(shared, address).await?), None).await,
    }
}

fn monitor(
    shared: &LinkContext,
    connection: ConnectionId,
    stream: TlsStream<ByteStream>,
    permit: Option<OwnedSemaphorePermit>,
) -> Box<MonitoredStream> {
    let tls = stream.get_ref().1;
    let identity = PeerIdentity::of(tls.peer_certificates());
    let info = ConnectionInfo::new(connection, identity, tls.alpn_protocol() == Some(RELAYED), permit);
    shared.connections.insert(connection, Arc::clone(&info));
    Box::new(MonitoredStream { stream, info, stall: shared.settings.timeouts.close })
}

/// Starts a session on the connection. If the node server has stopped, the stream is dropped, and the link actor
/// removes the connection at its next tick.
fn open(shared: &LinkContext, stream: Box<MonitoredStream>, is_server: bool) {
    if let Some(actors) = shared.actors.get() {
        let _ = actors.server.cast(NodeServerMessage::ConnectionOpenedExternal { stream, is_server });
    }
}

//! Relays that choose a target for each connection. Clients reach the servers through one each, as through a load balancer;
//! servers reach their database through another.

use std::{
    io,
    net::SocketAddr,
    ops::Deref,
    sync::{Arc, Mutex},
    time::Duration,
};

use rookery_test_support::relay::{Relay, RelayOptions};
use tokio::net::{TcpSocket, TcpStream};

/// Receive buffer of connections to a server, so that a client that reads nothing is soon noticed there.
const RECEIVE_BUFFER: u32 = 16 * 1024;
const OPTIONS: RelayOptions = RelayOptions { closes_both_directions: true, waits_for_tick: true };

/// Chooses where a new connection goes. `None` refuses it.
pub type Route = Arc<dyn Fn() -> Option<SocketAddr> + Send + Sync>;

/// Where the newest connection went.
pub type Newest = Arc<Mutex<Option<SocketAddr>>>;

/// A [`Relay`] that follows a [`Route`].
#[derive(Debug)]
pub struct RoutedRelay {
    relay: Relay,
    newest: Newest,
}

impl RoutedRelay {
    /// Listens on this address; port 0 takes any free port.
    ///
    /// # Errors
    /// When the address is not free.
    pub fn start(listen: SocketAddr, route: Route) -> io::Result<Self> {
        let newest = Newest::default();
        let recorded = Arc::clone(&newest);
        let relay = Relay::start(listen, OPTIONS, move || {
            let target =
                route().inspect(|target| *recorded.lock().expect("no holder panics") = Some(*target));
            async move { connect(target.ok_or(io::ErrorKind::ConnectionRefused)?).await }
        })?;
        Ok(Self { relay, newest })
    }

    /// Where the newest connection went, now and later.
    pub fn newest(&self) -> Newest {
        Arc::clone(&self.newest)
    }
}

impl Deref for RoutedRelay {
    type Target = Relay;

    fn deref(&self) -> &Relay {
        &self.relay
    }
}

async fn connect(target: SocketAddr) -> io::Result<TcpStream> {
    let socket = if target.is_ipv4() { TcpSocket::new_v4()? } else { TcpSocket::new_v6()? };
    socket.set_recv_buffer_size(RECEIVE_BUFFER)?;
    let connecting = tokio::time::timeout(Duration::from_secs(2), socket.connect(target));
    let stream = connecting.await.map_err(|_| io::ErrorKind::TimedOut)??;
    stream.set_nodelay(true)?;
    Ok(stream)
}

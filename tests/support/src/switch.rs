//! A network between nodes that can be interrupted silently, also in one direction only. Gossip and links run through
//! it.
//!
//! Gossip identifies a node by the address it sends from, and authenticates a datagram together with the address it is
//! sent to. So each node listens on an inner address, and other nodes reach it under an outer address with the same
//! port. Datagrams to the outer address are forwarded from the sender's outer address. All addresses of 127.0.0.0/8
//! belong to this host.
//!
//! Links are opened from the inner address of a node. While they are interrupted, data waits, as it does when TCP
//! retransmits it; datagrams are lost.

use std::{
    collections::HashMap,
    io,
    net::{IpAddr, Ipv4Addr, SocketAddr},
    sync::{
        Arc, Mutex, MutexGuard,
        atomic::{AtomicBool, Ordering},
    },
};

use tokio::net::{TcpListener, TcpStream, UdpSocket};

use crate::{
    relay::{Control, Gate, forward_both},
    runtime::BackgroundRuntime,
};

/// The addresses of a node.
#[derive(Debug)]
pub struct NodeAddresses {
    /// Where it listens for gossip.
    pub gossip: SocketAddr,
    /// Where it listens for links.
    pub link: SocketAddr,
    /// The IP address under which other nodes reach these two ports.
    pub advertise: IpAddr,
}

/// The network. Nodes are numbered from 0 in the order of [`Switch::plug`].
pub struct Switch {
    number: u8,
    network: Arc<Network>,
    runtime: BackgroundRuntime,
}

#[derive(Default)]
struct Network {
    ports: Mutex<Vec<Arc<Port>>>,
    /// By sender and receiver.
    directions: Mutex<HashMap<(usize, usize), Arc<Control>>>,
    /// While set, only links work.
    loses_gossip: AtomicBool,
}

/// The connection of one node.
struct Port {
    number: usize,
    inner: SocketAddr,
    outer: UdpSocket,
}

impl Switch {
    /// Starts a network without nodes. `number` has to differ between the networks of a process.
    ///
    /// # Errors
    /// When the operating system refuses.
    pub fn new(number: u8) -> io::Result<Self> {
        Ok(Self { number, network: Arc::default(), runtime: BackgroundRuntime::start("switch")? })
    }

    /// Connects one more node, and returns its addresses. Blocks, so asynchronous code needs `block_in_place`.
    ///
    /// # Errors
    /// When the node's outer address can't be bound.
    pub fn plug(&self) -> io::Result<NodeAddresses> {
        self.runtime.handle().block_on(self.connect())
    }

    async fn connect(&self) -> io::Result<NodeAddresses> {
        let number = self.network.ports().len();
        let host = number as u8 + 1;
        let inner = Ipv4Addr::new(127, 2, self.number, host);
        let outer = Ipv4Addr::new(127, 1, self.number, host);
        let gossip = UdpSocket::bind((outer, 0)).await?;
        let links = TcpListener::bind((outer, 0)).await?;
        let addresses = NodeAddresses {
            gossip: SocketAddr::from((inner, gossip.local_addr()?.port())),
            link: SocketAddr::from((inner, links.local_addr()?.port())),
            advertise: outer.into(),
        };
        let port = Arc::new(Port { number, inner: addresses.gossip, outer: gossip });
        self.network.ports().push(Arc::clone(&port));
        tokio::spawn(forward_links(links, addresses.link, number, Arc::clone(&self.network)));
        tokio::spawn(forward_gossip(port, Arc::clone(&self.network)));
        Ok(addresses)
    }

    /// Blocks all traffic between the last `count` nodes and the others.
    pub fn cut_off_last(&self, count: usize) {
        let all = self.network.ports().len();
        for one in 0..all - count {
            for other in all - count..all {
                self.block(one, other);
                self.block(other, one);
            }
        }
    }

    /// Blocks the traffic from one node to another.
    pub fn block(&self, from: usize, to: usize) {
        self.network.direction(from, to).gate.send_replace(Gate::HOLD);
    }

    /// Loses all gossip from now on.
    pub fn lose_gossip(&self) {
        self.network.loses_gossip.store(true, Ordering::Relaxed);
    }

    /// Unblocks the traffic between all nodes.
    pub fn heal(&self) {
        for direction in self.network.directions.lock().expect("no holder panics").values() {
            direction.gate.send_replace(Gate::OPEN);
        }
    }
}

impl Network {
    fn ports(&self) -> MutexGuard<'_, Vec<Arc<Port>>> {
        self.ports.lock().expect("no holder panics")
    }

    fn direction(&self, from: usize, to: usize) -> Arc<Control> {
        Arc::clone(self.directions.lock().expect("no holder panics").entry((from, to)).or_default())
    }
}

async fn forward_gossip(to: Arc<Port>, network: Arc<Network>) {
    let mut bytes = vec![0; 65_536];
    while let Ok((length, address)) = to.outer.recv_from(&mut bytes).await {
        let Some(from) = network.ports().iter().find(|port| port.inner == address).cloned() else { continue };
        let is_blocked = network.direction(from.number, to.number).gate.borrow().holds;
        if !is_blocked && !network.loses_gossip.load(Ordering::Relaxed) {
            // An error is a lost datagram.
            let _ = from.outer.send_to(&bytes[..length], to.inner).await;
        }
    }
}

async fn forward_links(listener: TcpListener, target: SocketAddr, to: usize, network: Arc<Network>) {
    while let Ok((client, address)) = listener.accept().await {
        // Connections from other addresses only check whether the port is open, and send nothing.
        let Some(from) = network.ports().iter().position(|port| port.inner.ip() == address.ip()) else {
            continue;
        };
        let Ok(server) = TcpStream::connect(target).await else { continue };
        let (to_server, to_client) = (network.direction(from, to), network.direction(to, from));
        tokio::spawn(async move { forward_both(client, server, &to_server, &to_client).await });
    }
}

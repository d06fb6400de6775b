//! The settings of a cluster on this machine.

use std::net::{TcpListener, UdpSocket};

use anyhow::Result;

use crate::server::Build;

/// Configures nodes that form a cluster. What they share is in the folder of `build`.
pub(super) fn configure(build: &Build, database: &str, keyspace: &str, count: usize) -> Result<Vec<Build>> {
    let (secret, tls) = (build.folder.path().join("secret"), build.folder.path().join("tls"));
    std::fs::write(&secret, "a secret of a measurement on one machine")?;
    // Free ports, which stay taken until all are chosen. Another process could take one before the node does.
    let (mut gossips, mut links, mut seeds) = (Vec::new(), Vec::new(), Vec::new());
    for index in 0..count {
        gossips.push(UdpSocket::bind("127.0.0.1:0")?);
        links.push(TcpListener::bind("127.0.0.1:0")?);
        seeds.push(gossips[index].local_addr()?.to_string());
    }
    let node = |index: usize| {
        let node = build.apart()?;
        Ok(node.with_defaults(&[
            "store.kind=scylla",
            &format!("scylla.contact_points={database}"),
            &format!("scylla.keyspace={keyspace}"),
            "scylla.replication=1",
            "cluster.enabled=true",
            &format!("cluster.node=node-{index}"),
            &format!("cluster.seeds={}", seeds[0]),
            &format!("cluster.secret_file={}", secret.display()),
            &format!("cluster.development_tls={}", tls.display()),
            &format!("cluster.gossip={}", seeds[index]),
            &format!("cluster.link={}", links[index].local_addr()?),
            &format!("admin.socket={}", node.folder.path().join("admin").display()),
        ]))
    };
    (0..count).map(node).collect()
}

//! Runs a cluster for tests in other languages: `rookery-test-cassandra-nodes IP_ADDRESS…` starts a node of the data centre `dc1` at each
//! address, and prints their contact points in one line.
//!
//! It then reads the commands `pause INDEX` and `restart INDEX` from its input, and prints `done` after each. It exits when the input ends.

use std::{
    error::Error,
    io::{self, Write},
    net::Ipv4Addr,
};

use rookery_test_cassandra::{Cluster, ClusterOptions};

fn main() -> Result<(), Box<dyn Error>> {
    let addresses: Vec<Ipv4Addr> =
        std::env::args().skip(1).map(|text| text.parse()).collect::<Result<_, _>>()?;
    let nodes = addresses.len();
    let data_centres = vec!["dc1".to_owned(); nodes];
    let cluster =
        Cluster::start(ClusterOptions { nodes, data_centres, addresses, ..ClusterOptions::default() })?;
    let contact_points: Vec<String> = cluster.contact_points().iter().map(ToString::to_string).collect();
    writeln!(io::stdout(), "{}", contact_points.join(" "))?;
    for line in io::stdin().lines() {
        let line = line?;
        match line.split_once(' ') {
            Some(("pause", index)) => cluster.node(index.parse()?).pause()?,
            Some(("restart", index)) => {
                cluster.node(index.parse()?).restart()?;
                cluster.await_up()?;
            }
            _ => return Err(format!("unknown command: {line}").into()),
        }
        writeln!(io::stdout(), "done")?;
    }
    Ok(())
}

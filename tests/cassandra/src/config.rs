//! What a node is configured with: what both databases share, and the files and command lines of [`cassandra`] and [`scylla`].

pub(crate) mod cassandra;
pub(crate) mod scylla;

use std::net::Ipv4Addr;

/// Who a node is.
#[derive(Clone, Debug)]
pub(crate) struct Identity {
    /// Its place in the cluster, from 0.
    pub(crate) index: usize,
    /// How many nodes the cluster starts with.
    pub(crate) nodes: usize,
    /// Its address.
    pub(crate) address: Ipv4Addr,
    /// The address that drivers are told.
    pub(crate) told_address: Ipv4Addr,
    /// The first node, where all others ask for the rest.
    pub(crate) seed: Ipv4Addr,
    /// Its data centre; `None` for the only one.
    pub(crate) data_centre: Option<String>,
    /// Whether its data has to survive a restart.
    pub(crate) can_restart: bool,
}

impl Identity {
    fn joins_later(&self) -> bool {
        self.index >= self.nodes
    }

    fn snitch(&self) -> &'static str {
        if self.data_centre.is_some() { "GossipingPropertyFileSnitch" } else { "SimpleSnitch" }
    }
}

/// `cassandra-rackdc.properties`, which only nodes of a named data centre read.
pub(crate) fn location(node: &Identity) -> String {
    format!("dc={}\nrack=rack1\n", node.data_centre.as_deref().unwrap_or_default())
}

/// The lines of `own` whose keys `extra` does not set, and then `extra`.
fn merge(own: &str, extra: &str) -> String {
    let is_set = |line: &&str| extra.lines().any(|other| key(other).is_some() && key(other) == key(line));
    let mut lines: Vec<&str> = own.lines().filter(|line| !is_set(line)).collect();
    lines.extend(extra.lines());
    lines.join("\n") + "\n"
}

/// The key that a line sets at the top level.
fn key(line: &str) -> Option<&str> {
    let (key, _) = line.split_once(':')?;
    (!key.starts_with([' ', '#', '-', '\t'])).then_some(key)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_key_that_a_test_sets_is_set_once() {
        let merged = merge("reads: 8\nenabled: false", "tls:\n  enabled: true\nreads: 2");
        assert_eq!(merged, "enabled: false\ntls:\n  enabled: true\nreads: 2\n");
    }
}

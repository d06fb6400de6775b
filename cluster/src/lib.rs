//! Cluster membership, placement, presence and links between nodes. The only crate that uses chitchat and
//! ractor_cluster.
//!
//! In reading order:
//!
//! * [`node_name`]: names of nodes and their generations;
//! * [`gossip`]: membership and failure detection over encrypted UDP;
//! * [`placement`]: which node a room or user is placed on;
//! * [`silence`]: finds a failed machine before gossip does;
//! * [`presence`]: the users who are online, replicated to every node;
//! * [`advice`]: which node a new client should connect to; [`rebalancing`]: how many clients should reconnect;
//! * [`link`]: messages between two nodes;
//! * [`cluster`]: joins and runs all of these; [`peers`]: its side of the contract in [`actors::peers`].

pub mod advice;
pub mod cluster;
mod database_watch;
mod early_states;
pub mod gossip;
pub mod link;
mod mix;
pub mod node_name;
pub mod peers;
pub mod placement;
pub mod presence;
mod readiness;
pub mod rebalancing;
pub mod silence;
mod suspects;
#[cfg(test)]
mod test_support;

pub use cluster::{Cluster, ClusterSettings};
pub use node_name::NodeName;
pub use peers::ClusterPeers;

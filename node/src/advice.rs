//! Advises clients which server to connect to.

use std::sync::{Arc, Mutex, OnceLock, PoisonError};

use actors::Clock;
use cluster::{Cluster, advice::Advisor};
use rest::{Advice, ConnectAdvice, Sockets};

use crate::context::NodeContext;

/// Chooses a server for each new client. Requests may arrive before this server has joined the cluster.
pub(crate) struct ConnectAdvisor {
    cluster: OnceLock<Cluster>,
    advisor: Mutex<Advisor>,
    node: NodeContext,
}

impl ConnectAdvisor {
    pub(crate) fn new(node: &NodeContext) -> Arc<Self> {
        Arc::new(Self { cluster: OnceLock::new(), advisor: Mutex::default(), node: node.clone() })
    }

    /// Chooses among the nodes of this cluster from now on.
    pub(crate) fn open(&self, cluster: &Cluster) {
        // Called once: a process joins one cluster.
        let _ = self.cluster.set(cluster.clone());
    }

    pub(crate) fn advise(self: &Arc<Self>) -> ConnectAdvice {
        let advisor = Arc::clone(self);
        Arc::new(move || advisor.choose())
    }

    pub(crate) fn sockets(self: &Arc<Self>) -> Sockets {
        let advisor = Arc::clone(self);
        Arc::new(move || {
            let endpoints = advisor.cluster.get().map(Cluster::gateway_endpoints).unwrap_or_default();
            endpoints.into_iter().map(|endpoint| endpoint.url).collect()
        })
    }

    fn choose(&self) -> Option<Advice> {
        let cluster = self.cluster.get()?;
        let mut endpoints = cluster.gateway_endpoints();
        // A node that stops is not advised, even before gossip reports it as draining.
        if self.node.leaving.is_cancelled() {
            let me = &cluster.view().me;
            endpoints.retain(|endpoint| endpoint.node != *me);
        }
        let mut advisor = self.advisor.lock().unwrap_or_else(PoisonError::into_inner);
        let chosen = advisor.choose(
            &endpoints,
            self.node.clock.uptime().as_millis() as u64,
            self.node.random.bits(),
        )?;
        Some(Advice { url: chosen.url.clone(), nodes: endpoints.len() })
    }
}

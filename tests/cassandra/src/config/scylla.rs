//! What a ScyllaDB node is configured with: `scylla.yaml` and the command line.

use std::path::Path;

use super::{Identity, merge};
use crate::block::{CQL_PORT, STORAGE_PORT};

/// By default, a node takes the whole machine.
const SMALL: &[&str] = &[
    "--smp=1",
    "--memory=2G",
    "--overprovisioned",
    "--max-networking-io-control-blocks=1000",
    "--blocked-reactor-notify-ms=60000",
    "--collectd=0",
];

/// For a node that never restarts.
const WITHOUT_DISK: &[&str] =
    &["--unsafe-bypass-fsync=1", "--kernel-page-cache=1", "--commitlog-use-o-dsync=0"];

/// `scylla.yaml`. A key that `extra` sets is not set here.
pub(crate) fn yaml(node: &Identity, folder: &Path, extra: &str) -> String {
    let Identity { address, told_address, seed, can_restart, .. } = node;
    let (snitch, folder) = (node.snitch(), folder.display());
    // There is no shard-aware port, because proxies and relays don't listen on it.
    let own = format!(
        r#"cluster_name: tests at {seed}
developer_mode: true
workdir: {folder}
endpoint_snitch: {snitch}
seed_provider: [{{class_name: org.apache.cassandra.locator.SimpleSeedProvider, parameters: [{{seeds: "{seed}"}}]}}]
listen_address: {address}
rpc_address: {address}
api_address: {address}
broadcast_rpc_address: {told_address}
storage_port: {STORAGE_PORT}
native_transport_port: {CQL_PORT}
native_shard_aware_transport_port: 0
prometheus_port: 0
num_tokens: 16
tablets_mode_for_new_keyspaces: enabled
tablets_initial_scale_factor: 2
skip_wait_for_gossip_to_settle: 0
ring_delay_ms: 0
commitlog_sync: batch
commitlog_total_space_in_mb: 256
flush_schema_tables_after_modification: {can_restart}
auto_snapshot: false
"#
    );
    merge(&own, extra)
}

/// The program's arguments.
pub(crate) fn arguments(node: &Identity, folder: &Path) -> Vec<String> {
    let disk = if node.can_restart { &[] } else { WITHOUT_DISK };
    let file = format!("--options-file={}/conf/scylla.yaml", folder.display());
    SMALL.iter().chain(disk).map(|&argument| argument.to_owned()).chain([file]).collect()
}

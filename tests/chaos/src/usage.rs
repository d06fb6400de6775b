//! Memory and CPU time of the processes of a run.

use std::{fs, sync::Arc, time::Duration};

use tokio::time::sleep;

use crate::{cluster::Cluster, database::Database, history::Operation};

/// Between two samples.
const INTERVAL: Duration = Duration::from_secs(2);
/// The size of a memory page in KiB, and clock ticks of a second in the process table: Linux on x86-64 and ARM.
const PAGE_KIB: u64 = 4;
const TICK_MS: u64 = 10;

/// Takes samples until it is dropped.
pub(crate) async fn sample(cluster: Arc<Cluster>) {
    loop {
        sleep(INTERVAL).await;
        for server in &cluster.servers {
            // Whoever holds the lock stops or starts it.
            let Ok(server) = server.try_lock() else { continue };
            let Ok(pid) = server.pid() else { continue };
            note(&cluster, server.name.clone(), pid.as_raw_nonzero().get());
        }
        for (index, pid) in cluster.database.iter().flat_map(Database::process_ids).enumerate() {
            if let Some(pid) = pid {
                note(&cluster, format!("database-{}", index + 1), pid.cast_signed());
            }
        }
    }
}

fn note(cluster: &Cluster, process: String, pid: i32) {
    if let Some((memory_kib, cpu_ms)) = of_process(pid) {
        cluster.common.operations.record(Operation::Usage { process, memory_kib, cpu_ms });
    }
}

/// Resident memory in KiB and CPU time in milliseconds.
fn of_process(pid: i32) -> Option<(u64, u64)> {
    let status = fs::read_to_string(format!("/proc/{pid}/stat")).ok()?;
    // The name may contain spaces; `state` follows it.
    let fields: Vec<&str> = status.rsplit_once(") ")?.1.split(' ').collect();
    let field = |index: usize| fields.get(index)?.parse::<u64>().ok();
    Some((field(21)? * PAGE_KIB, (field(11)? + field(12)?) * TICK_MS))
}

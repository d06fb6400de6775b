//! What the memory of the process is used for, and how much it may have.

use std::{fs, path::Path};

use actors::Rooms;
use gateway::Meter;
use operations::credentials::passwords;
use procfs::{Current as _, Meminfo, process::Process};
use telemetry::metrics::Family;

use crate::stores::OpenStore;

/// Where Linux shows control groups.
const CGROUPS: &str = "/sys/fs/cgroup";

/// Asks the parts of the server that count their memory.
pub(super) fn read(meter: &Meter, rooms: &Rooms, store: &OpenStore) -> Family {
    let cached = match store {
        OpenStore::Sqlite(store) => store.cached_bytes(),
        OpenStore::Scylla(_) => 0,
    };
    parts(&[
        ("sockets", meter.socket_bytes() as u64),
        ("outboxes", meter.unsent().bytes),
        ("fan_out", rooms.waiting().audience_bytes),
        ("recent_entries", actors::recent_entries_bytes() as u64),
        ("log_cache", cached as u64),
        ("password_hashes", passwords::memory_bytes() as u64),
        ("profile", profiler::memory_bytes() as u64),
    ])
}

/// Adds `program` and `other` to the counted parts, so that all add up to the resident memory.
pub(super) fn parts(counted: &[(&str, u64)]) -> Family {
    let status = Process::myself().and_then(|process| process.status()).ok();
    let kib = status.and_then(|status| status.vmrss.zip(status.rssfile));
    let (resident, program) = kib.map_or((0, 0), |(resident, files)| (resident * 1024, files * 1024));
    let other = resident.saturating_sub(program + counted.iter().map(|(_, bytes)| bytes).sum::<u64>());
    let parts = counted.iter().copied().chain([("program", program), ("other", other)]);
    let parts = parts.map(|(part, bytes)| (part.to_owned(), bytes));
    Family::gauges("rookery_memory_bytes", "Resident memory, by what it is used for", "part", parts)
}

/// Empty where `/proc` is not available.
pub(super) fn limit() -> Vec<Family> {
    let machine = Meminfo::current().ok().map(|memory| memory.mem_total);
    let groups = fs::read_to_string("/proc/self/cgroup").unwrap_or_default();
    let limit = machine.into_iter().chain(cgroup_limit(Path::new(CGROUPS), &groups)).min();
    let help = "Memory limit of the container or service, or else the memory of the machine";
    limit.map(|bytes| Family::gauge("rookery_memory_limit_bytes", help, bytes)).into_iter().collect()
}

/// The lowest limit of the process's control group and of those above it. `groups` is the text of `/proc/self/cgroup`.
fn cgroup_limit(root: &Path, groups: &str) -> Option<u64> {
    let limit = |line: &str| {
        let (controllers, group) = line.split_once(':')?.1.split_once(":/")?;
        let (root, file) = match controllers {
            "" => (root.to_owned(), "memory.max"),
            "memory" => (root.join("memory"), "memory.limit_in_bytes"),
            _ => return None,
        };
        // Without a limit the file says "max". A container may see only the last of these folders, as its root.
        let read =
            |group: &Path| fs::read_to_string(root.join(group).join(file)).ok()?.trim().parse::<u64>().ok();
        Path::new(group).ancestors().filter_map(read).min()
    };
    groups.lines().filter_map(limit).min()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_lowest_limit_of_the_control_groups_counts() {
        let root = tempfile::tempdir().unwrap();
        let write = |file: &str, text: &str| {
            let file = root.path().join(file);
            fs::create_dir_all(file.parent().unwrap()).unwrap();
            fs::write(file, text).unwrap();
        };
        let limit = |groups| cgroup_limit(root.path(), groups);
        write("system.slice/rookery.service/memory.max", "max\n");
        assert_eq!(limit("0::/system.slice/rookery.service\n"), None);
        write("system.slice/memory.max", "2000\n");
        assert_eq!(limit("0::/system.slice/rookery.service\n"), Some(2_000));
        write("memory.max", "3000\n");
        assert_eq!(limit("0::/\n"), Some(3_000), "in a container");
        write("memory/memory.limit_in_bytes", "1000\n");
        assert_eq!(limit("5:cpu,cpuacct:/docker/1\n4:memory:/docker/1\n"), Some(1_000), "version 1");
    }
}

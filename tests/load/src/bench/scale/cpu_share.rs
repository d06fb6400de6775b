//! Limits a process to a share of a core, with a cgroup of version 1 or 2.

use std::{
    fs,
    path::{Path, PathBuf},
};

use anyhow::{Context, Result};

use crate::progress;

const CGROUPS: &str = "/sys/fs/cgroup";
/// A process that has used its share waits for the next period. The default of 100 ms would dominate the latency.
const PERIOD_MICROS: u32 = 10_000;

/// A cgroup. Dropping it releases its process and removes it.
pub(super) struct CpuShare {
    folder: PathBuf,
    /// The cgroup of this program, in which its servers start.
    own: PathBuf,
    process: Option<u32>,
}

#[derive(Debug, PartialEq, Eq)]
enum Version {
    One,
    Two,
}

impl CpuShare {
    /// An empty cgroup with so many per cent of a core. The kernel's smallest quota of 1 ms is 10 %.
    pub(super) fn create(percent: u32) -> Result<Self> {
        let (version, own) = own_cgroup(&fs::read_to_string("/proc/self/cgroup")?).context("no cgroups")?;
        // In version 2, a cgroup with processes can't limit its children, unless it is the root.
        let parent = if version == Version::One { &own } else { Path::new(CGROUPS) };
        let folder = parent.join(format!("rookery-load-{:x}", rand::random::<u64>()));
        fs::create_dir(&folder)
            .with_context(|| format!("--share needs the right to create {}", folder.display()))?;
        let (share, quota) = (Self { folder, own, process: None }, PERIOD_MICROS * percent / 100);
        if version == Version::One {
            share.set("cpu.cfs_period_us", &PERIOD_MICROS.to_string())?;
            share.set("cpu.cfs_quota_us", &quota.to_string())?;
        } else {
            share.set("cpu.max", &format!("{quota} {PERIOD_MICROS}"))?;
        }
        Ok(share)
    }

    /// Moves a child of this program into it, with all its threads.
    pub(super) fn with_process(mut self, pid: u32) -> Result<Self> {
        self.set("cgroup.procs", &pid.to_string())?;
        self.process = Some(pid);
        Ok(self)
    }

    fn set(&self, name: &str, value: &str) -> Result<()> {
        let file = self.folder.join(name);
        fs::write(&file, value).with_context(|| format!("{} can't be set to {value}", file.display()))
    }
}

impl Drop for CpuShare {
    fn drop(&mut self) {
        if let Some(pid) = self.process {
            let _ = fs::write(self.own.join("cgroup.procs"), pid.to_string()); // it may have exited
        }
        if let Err(error) = fs::remove_dir(&self.folder) {
            progress(&format!("{} was not removed: {error}", self.folder.display()));
        }
    }
}

/// The cgroup that controls the CPU, from the text of `/proc/self/cgroup`.
fn own_cgroup(text: &str) -> Option<(Version, PathBuf)> {
    let path_of = |controller: &str| {
        let mut lines = text.lines().filter_map(|line| line.split_once(':')?.1.split_once(":/"));
        let (_, path) = lines.find(|(names, _)| names.split(',').any(|name| name == controller))?;
        Some(Path::new(CGROUPS).join(controller).join(path))
    };
    path_of("cpu").map(|path| (Version::One, path)).or_else(|| Some((Version::Two, path_of("")?)))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_cpu_controller_is_found_in_both_versions() {
        let hybrid = "3:cpuset:/a\n2:cpu,cpuacct:/b\n0::/c\n";
        assert_eq!(own_cgroup(hybrid), Some((Version::One, "/sys/fs/cgroup/cpu/b".into())));
        assert_eq!(own_cgroup("0::/c/d\n"), Some((Version::Two, "/sys/fs/cgroup/c/d".into())));
        assert_eq!(own_cgroup("3:cpuset:/a\n"), None);
    }
}

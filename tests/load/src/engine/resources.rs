//! CPU time and memory of the server, of this program and of the whole machine, from the kernel.

use std::{
    fs,
    path::Path,
    time::{Duration, Instant},
};

use anyhow::{Context, Result};

/// The server's processes; none if it runs on another machine.
#[derive(Debug, Clone)]
pub(crate) struct ResourceProbe(pub(crate) Vec<u32>);

/// Measures CPU time from its start.
#[derive(Debug)]
pub(crate) struct CpuMeter {
    probe: ResourceProbe,
    started: Instant,
    before: [Duration; 3],
}

/// Average cores over some time.
#[derive(Debug, Clone, Copy)]
pub(crate) struct CpuUsage {
    pub(crate) seconds: f64,
    pub(crate) server: f64,
    /// This program's clients.
    pub(crate) own: f64,
    /// All other processes on this machine.
    pub(crate) others: f64,
}

impl ResourceProbe {
    pub(crate) fn start_meter(&self) -> Result<CpuMeter> {
        Ok(CpuMeter { probe: self.clone(), before: self.cpu_times()?, started: Instant::now() })
    }

    /// The server's resident memory in KiB.
    pub(crate) fn resident_kib(&self) -> Result<u64> {
        self.processes().into_iter().map(resident_kib).sum::<Result<_>>().context("the server is gone")
    }

    /// Of the server, this program and the machine.
    fn cpu_times(&self) -> Result<[Duration; 3]> {
        let server = self.processes().into_iter().map(cpu).sum::<Result<_>>();
        Ok([server.context("the server is gone")?, own_cpu()?, machine_cpu()?])
    }

    /// The processes and all their descendants.
    fn processes(&self) -> Vec<u32> {
        let (mut all, mut next) = (self.0.clone(), 0);
        while let Some(pid) = all.get(next) {
            for thread in fs::read_dir(format!("/proc/{pid}/task")).into_iter().flatten().flatten() {
                let children = fs::read_to_string(thread.path().join("children")).unwrap_or_default();
                all.extend(children.split_whitespace().flat_map(str::parse::<u32>));
            }
            next += 1;
        }
        all
    }
}

impl CpuMeter {
    pub(crate) fn read(&self) -> Result<CpuUsage> {
        let (now, seconds) = (self.probe.cpu_times()?, self.started.elapsed().as_secs_f64());
        let cores = |index: usize| now[index].saturating_sub(self.before[index]).as_secs_f64() / seconds;
        let [server, own, machine] = [0, 1, 2].map(cores);
        Ok(CpuUsage { seconds, server, own, others: (machine - server - own).max(0.0) })
    }
}

impl CpuUsage {
    /// The server's CPU time in microseconds.
    pub(crate) fn server_micros(&self) -> f64 {
        self.server * self.seconds * 1e6
    }
}

/// CPU time of a process and its ended children, in user and kernel mode.
fn cpu(pid: u32) -> Result<Duration> {
    let stat = fs::read_to_string(format!("/proc/{pid}/stat"))?;
    // The process name, in parentheses, may contain anything.
    let fields = stat.rsplit_once(')').context("no stat")?.1.split_whitespace();
    // utime, stime, cutime, cstime
    let [own, children] =
        [11, 13].map(|at| from_ticks(fields.clone().skip(at).take(2).flat_map(str::parse::<u64>).sum()));
    // Ticks are too coarse for a nearly idle process. The times of its threads are exact, but lack the threads that have exited.
    let threads = fs::read_dir(format!("/proc/{pid}/task"))?.flatten();
    Ok(own.max(threads.flat_map(|thread| thread_cpu(&thread.path())).sum()) + children)
}

/// CPU time of this thread, which runs all clients. Servers that this program has started are not included.
fn own_cpu() -> Result<Duration> {
    thread_cpu(Path::new("/proc/thread-self"))
}

fn thread_cpu(folder: &Path) -> Result<Duration> {
    let stat = fs::read_to_string(folder.join("schedstat"))?;
    let nanos =
        stat.split_whitespace().next().context("the kernel does not count the CPU time of threads")?;
    Ok(Duration::from_nanos(nanos.parse()?))
}

/// CPU time of all processes on this machine.
fn machine_cpu() -> Result<Duration> {
    let stat = fs::read_to_string("/proc/stat")?;
    let fields = stat.lines().next().context("no stat")?.split_whitespace().skip(1);
    let ticks: Vec<u64> = fields.map(|field| field.parse().unwrap_or(0)).collect();
    // user, nice, system, idle, iowait, irq, softirq, steal
    Ok(from_ticks(ticks[0] + ticks[1] + ticks[2] + ticks[5] + ticks[6] + ticks[7]))
}

/// The kernel counts in ticks of 10 ms.
fn from_ticks(ticks: u64) -> Duration {
    Duration::from_millis(ticks * 1_000 / rustix::param::clock_ticks_per_second())
}

/// Resident memory of a process in KiB. Shared pages are counted once.
fn resident_kib(pid: u32) -> Result<u64> {
    let rollup = fs::read_to_string(format!("/proc/{pid}/smaps_rollup"))?;
    let line = rollup.lines().find_map(|line| line.strip_prefix("Pss:")).context("no Pss")?;
    Ok(line.trim().trim_end_matches(" kB").parse()?)
}

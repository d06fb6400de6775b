//! CPU profile and memory use of the running server.
//!
//! The server only sends addresses. `rookery admin profile` reads the program's symbols and draws the flame graph, because that
//! takes hundreds of MiB, which the server would keep.

use std::{
    ops::Range,
    path::{Path, PathBuf},
    time::Duration,
};

use anyhow::{Context, Result, bail};
use procfs::process::{MMapPath, Process};
use profiler::{Profile, Profiler};
use serde_json::{Value, json};

use super::{
    samples::{Call, SAMPLES, Samples, Stack, build_id},
    service::{AdminService, OutputSender, send_item},
};

/// Samples per second of CPU time. Not 100, which would be in step with periodic timers and miss or overstate their work.
const FREQUENCY: u32 = 99;
/// The libraries that unwind stacks. Stack traces can't be taken within them, nor in the one that the kernel provides.
const UNWINDER: [&str; 2] = ["libgcc", "ld-linux"];

impl AdminService {
    /// Samples for so many seconds, and sends the samples and the memory use.
    pub(super) async fn profile(&self, seconds: u64, output: &OutputSender) -> Result<()> {
        self.cluster()?;
        let profiler = Profiler::start(Duration::from_secs(1) / FREQUENCY, excluded_code()?);
        let profiler = profiler.context("can't start profiling")?;
        tokio::time::sleep(Duration::from_secs(seconds)).await;
        let told = tokio::task::spawn_blocking(move || {
            let told = describe(&profiler.finish(), seconds);
            backtrace::clear_symbol_cache();
            profiler::release_free_memory();
            told
        });
        let mut told = told.await??;
        told["memory"] = memory()?;
        send_item(output, told).await
    }
}

fn excluded_code() -> Result<Vec<Range<usize>>> {
    let maps = Process::myself()?.maps()?;
    let excluded = maps.iter().filter(|map| match &map.pathname {
        MMapPath::Path(path) => path
            .file_name()
            .is_some_and(|name| UNWINDER.iter().any(|start| name.to_string_lossy().starts_with(start))),
        other => *other == MMapPath::Vdso,
    });
    Ok(excluded.map(|map| map.address.0 as usize..map.address.1 as usize).collect())
}

fn describe(profile: &Profile, seconds: u64) -> Result<Value> {
    if profile.stacks.is_empty() {
        bail!("the server used almost no CPU time: try more --seconds");
    }
    let program = Program::running()?;
    let stacks = profile.stacks.iter().map(|stack| Stack {
        thread: stack.thread.clone(),
        count: stack.count,
        calls: stack.addresses.iter().map(|address| program.call(*address)).collect(),
    });
    let stacks = stacks.collect();
    let samples = Samples { program: program.file, build_id: program.build_id, stacks };
    let count: usize = profile.stacks.iter().map(|stack| stack.count).sum();
    Ok(json!({
        "seconds": seconds, "samples": count, "dropped_samples": profile.dropped, "samples_a_processor_second": FREQUENCY,
        SAMPLES: samples,
    }))
}

/// The file of this process, and where it is in memory.
struct Program {
    file: PathBuf,
    build_id: String,
    start: u64,
    end: u64,
}

impl Program {
    fn running() -> Result<Self> {
        let process = Process::myself()?;
        let file = process.exe()?;
        let maps = process.maps()?;
        let own = maps.iter().filter(|map| matches!(&map.pathname, MMapPath::Path(path) if *path == file));
        let own: Vec<(u64, u64)> = own.map(|map| map.address).collect();
        let (Some((start, _)), Some((_, end))) = (own.first(), own.last()) else {
            bail!("{} is not in this process's memory", file.display());
        };
        // An update may have replaced the file, but not this one.
        let build_id = build_id(Path::new("/proc/self/exe"))?;
        Ok(Self { build_id, start: *start, end: *end, file })
    }

    fn call(&self, address: usize) -> Call {
        if (self.start..self.end).contains(&(address as u64)) {
            // It is where the call returns to, which may belong to the next statement.
            return Call::Address((address as u64 - self.start).saturating_sub(1));
        }
        let mut name = None;
        // Libraries have few symbols, so this takes little memory.
        backtrace::resolve(std::ptr::without_provenance_mut(address), |symbol| {
            name = name.take().or_else(|| symbol.name().map(|name| name.to_string()));
        });
        Call::Name(name.unwrap_or_default())
    }
}

/// Memory use from the kernel's view. Heap and stacks are anonymous memory.
fn memory() -> Result<Value> {
    let status = Process::myself()?.status()?;
    let bytes = |kib: Option<u64>| kib.map(|kib| kib * 1024);
    Ok(json!({
        "resident_bytes": bytes(status.vmrss), "most_resident_bytes": bytes(status.vmhwm),
        "anonymous_bytes": bytes(status.rssanon), "file_bytes": bytes(status.rssfile),
        "swapped_bytes": bytes(status.vmswap), "threads": status.threads,
    }))
}

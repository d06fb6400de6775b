//! A sampling CPU profiler for Linux that takes memory only while it runs.
//!
//! ```text
//!   timer of CPU time ──SIGPROF──▶ handler, on the interrupted thread ──stack──▶ buffer ──finish──▶ counted stacks
//! ```
//!
//! In reading order: this file, with [`Profiler`]; `buffer`, which holds the samples; `system`, with the signal handler and
//! all unsafe code.

#![deny(unsafe_code)]

mod buffer;
#[expect(unsafe_code, reason = "signal handlers and timers have no safe interface")]
mod system;

use std::{
    io,
    ops::Range,
    sync::{Mutex, MutexGuard, PoisonError},
    time::Duration,
};

use self::buffer::SampleBuffer;
pub use self::{
    buffer::{Profile, Stack},
    system::release_free_memory,
};

/// Addresses that a profile holds: 8 MiB, or about 200 s of CPU time at 99 samples a second. Further samples are dropped and
/// counted.
const BUFFER_WORDS: usize = 1 << 20;

/// The profile that is running. The signal handler never waits for this lock.
static RECORDING: Mutex<Option<Recording>> = Mutex::new(None);

struct Recording {
    buffer: SampleBuffer,
    excluded: Vec<Range<usize>>,
}

fn recording() -> MutexGuard<'static, Option<Recording>> {
    RECORDING.lock().unwrap_or_else(PoisonError::into_inner)
}

/// Samples all threads of the process until it is finished or dropped.
#[derive(Debug)]
pub struct Profiler(());

impl Profiler {
    /// Starts to take a sample after each `interval` of CPU time. Code at the `excluded` addresses is not sampled: exclude the
    /// unwinder, which can't be entered twice by one thread.
    ///
    /// # Errors
    /// When another profile is running, or the system or the processor is not supported.
    pub fn start(interval: Duration, excluded: Vec<Range<usize>>) -> io::Result<Self> {
        match &mut *recording() {
            Some(_) => return Err(io::Error::new(io::ErrorKind::ResourceBusy, "another profile is running")),
            free @ None => *free = Some(Recording { buffer: SampleBuffer::new(BUFFER_WORDS), excluded }),
        }
        let profiler = Self(());
        system::install_handler()?;
        system::set_timer(interval)?;
        Ok(profiler)
    }

    /// Stops sampling, and counts equal stacks.
    pub fn finish(self) -> Profile {
        let buffer = recording().as_mut().map(|recording| recording.buffer.take());
        drop(self);
        buffer.map(|buffer| buffer.profile()).unwrap_or_default()
    }
}

impl Drop for Profiler {
    fn drop(&mut self) {
        // If the timer went on, the handler would find no recording and return.
        let _ = system::set_timer(Duration::ZERO);
        *recording() = None;
    }
}

/// Bytes that the samples of a running profile take.
pub fn memory_bytes() -> usize {
    recording().as_ref().map_or(0, |recording| recording.buffer.bytes())
}

#[cfg(test)]
mod tests {
    use std::time::Instant;

    use super::*;

    const INTERVAL: Duration = Duration::from_millis(2);

    /// One test, because a process has one profiler.
    #[test]
    fn one_profile_at_a_time_samples_busy_threads_and_keeps_nothing() {
        for _ in 0..2 {
            let profiler = Profiler::start(INTERVAL, Vec::new()).unwrap();
            let second = Profiler::start(INTERVAL, Vec::new());
            assert_eq!(second.unwrap_err().kind(), io::ErrorKind::ResourceBusy);
            let work = || {
                let deadline = Instant::now() + Duration::from_secs(60);
                while memory_bytes() < 4_096 {
                    assert!(Instant::now() < deadline, "no samples are taken");
                    (0..1_000_000_u32).for_each(|number| _ = std::hint::black_box(number));
                }
            };
            std::thread::Builder::new().name("busy".into()).spawn(work).unwrap().join().unwrap();
            let stacks = profiler.finish().stacks;
            assert!(
                stacks.iter().any(|stack| stack.thread == "busy" && stack.addresses.len() > 3),
                "{stacks:?}"
            );
            assert_eq!(memory_bytes(), 0);
        }
    }
}

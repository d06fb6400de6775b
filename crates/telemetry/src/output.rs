//! Standard output and standard error of a server. Writing a line never waits for a reader and never fails: lines that
//! can't be written are dropped and counted.

use std::{
    collections::VecDeque,
    fs::File,
    io::{self, Write},
    os::fd::{AsFd, BorrowedFd},
    sync::{
        Arc, Condvar, Mutex, MutexGuard, OnceLock, PoisonError,
        atomic::{AtomicU64, Ordering},
    },
    thread,
    time::{Duration, Instant},
};

/// Bytes of lines that wait for a slow reader. The oldest are dropped first: the last ones say why a process ended.
const QUEUE_BYTES: usize = 1024 * 1024;
/// A reader that takes no line for this long has stalled, and nobody waits for it.
const STALL: Duration = Duration::from_secs(1);
/// Time limit for waiting until a slow reader has all lines.
const FLUSH_TIMEOUT: Duration = Duration::from_secs(3);
/// Between two attempts to write to a full pipe that the parent process has made non-blocking.
const RETRY_PAUSE: Duration = Duration::from_millis(10);

static STDOUT: OnceLock<Output> = OnceLock::new();
static STDERR: OnceLock<Output> = OnceLock::new();

/// Standard output.
pub fn stdout() -> &'static Output {
    STDOUT.get_or_init(|| Output::open(io::stdout().as_fd(), io::stdout()))
}

/// Standard error, which has the log.
pub fn stderr() -> &'static Output {
    STDERR.get_or_init(|| Output::open(io::stderr().as_fd(), io::stderr()))
}

fn opened() -> impl Iterator<Item = &'static Output> {
    [&STDOUT, &STDERR].into_iter().filter_map(OnceLock::get)
}

/// Waits a limited time until all lines are written. Call it before the process ends.
pub fn flush() {
    opened().for_each(Output::wait_until_written);
}

/// The number of lines that were dropped since the start.
pub fn dropped_lines() -> u64 {
    opened().map(|output| output.0.queue().dropped).sum()
}

/// Logs how many lines the log lacks since the last such report, if it can be written again.
pub fn log_dropped() {
    static REPORTED: AtomicU64 = AtomicU64::new(0);
    let Some(dropped) = STDERR.get().and_then(Output::dropped_if_working) else { return };
    let lines = dropped.saturating_sub(REPORTED.swap(dropped, Ordering::Relaxed));
    if lines > 0 {
        tracing::warn!(lines, "log lines were dropped: standard error was too slow, closed or full");
    }
}

/// A stream of lines. Each call of `write` takes whole lines.
pub struct Output(Arc<Shared>);

struct Shared {
    /// Whether a thread writes the lines. Otherwise callers do.
    has_thread: bool,
    sink: Mutex<Sink>,
    queue: Mutex<Queue>,
    changed: Condvar,
}

#[derive(Default)]
struct Queue {
    lines: VecDeque<Vec<u8>>,
    bytes: usize,
    /// When the thread began to write its current line.
    writing_since: Option<Instant>,
    /// Whether the last write failed.
    has_failed: bool,
    dropped: u64,
}

impl Output {
    fn open(descriptor: BorrowedFd<'_>, stream: impl Write + Send + 'static) -> Self {
        let file = descriptor.try_clone_to_owned().map(File::from);
        match file {
            // A regular file has no reader to wait for. Without a queue, it has all lines even after `kill -9`.
            Ok(file) if file.metadata().is_ok_and(|about| about.is_file()) => Self::direct(file),
            Ok(file) => Self::queued(file),
            Err(_) => Self::queued(stream),
        }
    }

    fn new(stream: impl Write + Send + 'static, has_thread: bool) -> Self {
        let sink = Mutex::new(Sink { stream: Box::new(stream), is_in_line: false });
        Self(Arc::new(Shared { has_thread, sink, queue: Mutex::default(), changed: Condvar::new() }))
    }

    fn direct(stream: impl Write + Send + 'static) -> Self {
        Self::new(stream, false)
    }

    fn queued(stream: impl Write + Send + 'static) -> Self {
        let output = Self::new(stream, true);
        let shared = Arc::clone(&output.0);
        // If no thread can start, `wait_until_written` finds the lines and writes them.
        let _ = thread::Builder::new().name("output".to_owned()).spawn(move || shared.write_queued());
        output
    }

    /// Writes a line and its end.
    pub fn print(&self, line: &str) {
        self.push(format!("{line}\n").as_bytes());
    }

    fn push(&self, line: &[u8]) {
        if !self.0.has_thread {
            return self.0.write(line);
        }
        let mut queue = self.0.queue();
        while queue.bytes + line.len() > QUEUE_BYTES && queue.pop().is_some() {
            queue.dropped += 1;
        }
        queue.bytes += line.len();
        queue.lines.push_back(line.to_vec());
        self.0.changed.notify_all();
    }

    fn wait_until_written(&self) {
        let (begun, mut queue) = (Instant::now(), self.0.queue());
        // The thread has the only other reference.
        while Arc::strong_count(&self.0) == 1
            && let Some(line) = queue.pop()
        {
            drop(queue);
            self.0.write(&line);
            queue = self.0.queue();
        }
        while queue.is_busy() && !queue.has_stalled() && begun.elapsed() < FLUSH_TIMEOUT {
            queue = self.0.changed.wait_timeout(queue, STALL / 10).unwrap_or_else(PoisonError::into_inner).0;
        }
    }

    fn dropped_if_working(&self) -> Option<u64> {
        let queue = self.0.queue();
        (!queue.has_failed && !queue.has_stalled()).then_some(queue.dropped)
    }
}

impl Write for &Output {
    fn write(&mut self, line: &[u8]) -> io::Result<usize> {
        self.push(line);
        Ok(line.len())
    }

    fn flush(&mut self) -> io::Result<()> {
        Ok(())
    }
}

impl Shared {
    fn queue(&self) -> MutexGuard<'_, Queue> {
        self.queue.lock().unwrap_or_else(PoisonError::into_inner)
    }

    fn write(&self, line: &[u8]) {
        let written = self.sink.lock().unwrap_or_else(PoisonError::into_inner).write_line(line);
        let mut queue = self.queue();
        queue.has_failed = written.is_err();
        queue.dropped += u64::from(written.is_err());
    }

    fn write_queued(&self) {
        let mut queue = self.queue();
        loop {
            let line = queue.pop();
            queue.writing_since = line.is_some().then(Instant::now);
            if let Some(line) = line {
                drop(queue);
                self.write(&line);
                queue = self.queue();
            } else {
                self.changed.notify_all();
                queue = self.changed.wait(queue).unwrap_or_else(PoisonError::into_inner);
            }
        }
    }
}

impl Queue {
    fn pop(&mut self) -> Option<Vec<u8>> {
        self.lines.pop_front().inspect(|line| self.bytes -= line.len())
    }

    fn is_busy(&self) -> bool {
        self.writing_since.is_some() || !self.lines.is_empty()
    }

    fn has_stalled(&self) -> bool {
        self.writing_since.is_some_and(|since| since.elapsed() >= STALL)
    }
}

struct Sink {
    stream: Box<dyn Write + Send>,
    /// Whether a line was written in part, as on a full disk. It is ended before the next one begins.
    is_in_line: bool,
}

impl Sink {
    fn write_line(&mut self, line: &[u8]) -> io::Result<()> {
        if self.is_in_line {
            self.write_all(b"\n")?;
        }
        self.write_all(line)
    }

    fn write_all(&mut self, mut rest: &[u8]) -> io::Result<()> {
        while !rest.is_empty() {
            match self.stream.write(rest) {
                Ok(0) => return Err(io::ErrorKind::WriteZero.into()),
                Ok(length) => {
                    rest = &rest[length..];
                    self.is_in_line = !rest.is_empty();
                }
                Err(error) if error.kind() == io::ErrorKind::WouldBlock => thread::sleep(RETRY_PAUSE),
                Err(error) if error.kind() == io::ErrorKind::Interrupted => {}
                Err(error) => return Err(error),
            }
        }
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use std::{
        io::{BufRead, BufReader},
        os::unix::net::UnixStream,
    };

    use super::*;

    #[test]
    fn a_stalled_reader_loses_the_oldest_lines_and_gets_the_last() {
        const LINES: u64 = 5_000;
        for is_nonblocking in [false, true] {
            let (reader, writer) = UnixStream::pair().unwrap();
            writer.set_nonblocking(is_nonblocking).unwrap();
            let output = Output::queued(writer);
            (0..LINES).for_each(|number| output.print(&format!("{number:01000}")));
            assert!(output.0.queue().bytes <= QUEUE_BYTES);

            let numbers = BufReader::new(reader).lines().map(|line| line.unwrap().parse::<u64>().unwrap());
            let before_last: Vec<u64> = numbers.take_while(|number| *number != LINES - 1).collect();
            assert!(before_last.is_sorted());
            let dropped = output.0.queue().dropped;
            assert!(dropped > 0);
            assert_eq!(before_last.len() as u64 + 1 + dropped, LINES);
        }
    }

    #[test]
    fn the_end_waits_for_a_working_reader_but_not_for_a_stalled_one() {
        let (reader, writer) = UnixStream::pair().unwrap();
        let output = Output::queued(writer);
        output.print("last words");
        output.wait_until_written();
        reader.set_nonblocking(true).unwrap();
        assert_eq!(BufReader::new(&reader).lines().next().unwrap().unwrap(), "last words");

        output.print(&"x".repeat(QUEUE_BYTES));
        output.wait_until_written();
        assert_eq!(output.dropped_if_working(), None);
    }

    /// Takes as many bytes as it has room for.
    #[derive(Clone, Default)]
    struct Disk(Arc<Mutex<(Vec<u8>, usize)>>);

    impl Write for Disk {
        fn write(&mut self, bytes: &[u8]) -> io::Result<usize> {
            let (content, size) = &mut *self.0.lock().unwrap();
            let length = bytes.len().min(*size - content.len());
            content.extend(&bytes[..length]);
            if length == 0 { Err(io::ErrorKind::StorageFull.into()) } else { Ok(length) }
        }

        fn flush(&mut self) -> io::Result<()> {
            Ok(())
        }
    }

    #[test]
    fn after_a_full_disk_the_next_line_is_whole() {
        let disk = Disk::default();
        let output = Output::direct(disk.clone());
        disk.0.lock().unwrap().1 = 6;
        ["one", "two", "three"].into_iter().for_each(|line| output.print(line));
        assert_eq!(output.dropped_if_working(), None);
        disk.0.lock().unwrap().1 = 100;
        output.print("four");
        assert_eq!(disk.0.lock().unwrap().0, b"one\ntw\nfour\n");
        assert_eq!(output.dropped_if_working(), Some(2));
    }
}

//! Coalesced writes. While tasks wait for a processor, a room or a socket that was just written to pauses, and then gets
//! in one write what has come meanwhile. A room pauses `pacing` times as long as writing took, at most 5 ms, and a socket
//! for up to 68 ms. Acknowledgements and other answers don't wait there, and take along what does. A cluster link pauses for up to
//! 24 ms, with all its messages.

use std::{
    collections::VecDeque,
    sync::{
        Arc, Mutex, MutexGuard, PoisonError,
        atomic::{AtomicBool, Ordering::Relaxed},
    },
    time::{Duration, Instant},
};

use tokio::runtime::Handle;

/// Longest pause of a room. Its senders wait for answers meanwhile.
const MAX_ROOM_PAUSE: Duration = Duration::from_millis(5);
/// The pause of a socket for each unit of `pacing`. It does not follow the time of writes: a short pause ends before more has come, so
/// nothing would be written, and it would stay short.
const SOCKET_PAUSE: Duration = Duration::from_micros(8_500);
/// Longest pause of a socket. It leaves about a third of 100 ms for the rest of a delivery.
const MAX_SOCKET_PAUSE: Duration = Duration::from_millis(68);
/// The pause of a cluster link for each unit of `pacing`.
const LINK_PAUSE: Duration = Duration::from_millis(3);
/// Longest pause of a cluster link. A message to a room of another node crosses two links.
const MAX_LINK_PAUSE: Duration = Duration::from_millis(24);
/// Time between two steps that resume some sockets.
const RESUME_INTERVAL: Duration = Duration::from_millis(5);
/// Sockets written to before other tasks run.
const BURST: usize = 128;
/// Time over which the load is averaged. Shorter bursts, such as one message to thousands of sessions, begin no pauses.
const LOAD_INTERVAL: Duration = Duration::from_millis(300);
/// Pauses begin when the runtime's threads are busy for this share of the time: then tasks wait for them. It is no lower,
/// because a thread also counts as busy while another program has its processor.
const BUSY: f64 = 0.7;
/// Pauses end below this share. They halve the work themselves: with a higher one they would end under the load that began
/// them, and each end would bring an interval of overload.
const CALM: f64 = 0.25;

/// A socket that can pause.
pub trait PausedSocket: Send + Sync + 'static {
    /// Writes what has come during the pause. Returns whether another pause begins.
    fn resume(&self) -> bool;
}

/// Decides how long rooms and sockets pause, and ends the pauses of sockets.
pub struct FlushScheduler {
    pacing: u32,
    is_busy: AtomicBool,
    last: Mutex<LoadSample>,
    /// One queue a core, so that the threads that push don't wait for each other.
    queues: Box<[Mutex<PausedSockets>]>,
}

/// How long the runtime's threads had been busy at some moment, all together.
struct LoadSample {
    at: Instant,
    busy: Duration,
}

#[derive(Default)]
struct PausedSockets {
    sockets: VecDeque<Arc<dyn PausedSocket>>,
    /// A task is going to resume them.
    is_scheduled: bool,
}

impl FlushScheduler {
    /// Pauses grow with `pacing`. With 0 there are no pauses.
    pub fn new(pacing: u32) -> Self {
        let cores = std::thread::available_parallelism().map_or(1, usize::from);
        let last = Mutex::new(LoadSample { at: Instant::now(), busy: Duration::ZERO });
        let queues = std::iter::repeat_with(Mutex::default).take(cores).collect();
        Self { pacing, is_busy: AtomicBool::new(false), last, queues }
    }

    /// Whether rooms and sockets pause after they were written to.
    pub fn is_pausing(&self) -> bool {
        self.is_busy.load(Relaxed)
    }

    /// The runtime's threads were busy for this share of the last time.
    pub fn record_load(&self, share: f64) {
        let limit = if self.is_pausing() { CALM } else { BUSY };
        self.is_busy.store(self.pacing > 0 && share > limit, Relaxed);
    }

    /// How long a room pauses that was written to until `now`.
    pub(crate) fn room_pause(&self, took: Duration, now: Instant) -> Duration {
        self.measure_load(now);
        if self.is_pausing() { took.saturating_mul(self.pacing).min(MAX_ROOM_PAUSE) } else { Duration::ZERO }
    }

    /// How long a cluster link pauses that was just written to.
    pub(crate) fn link_pause(&self, now: Instant) -> Duration {
        self.measure_load(now);
        if self.is_pausing() { (LINK_PAUSE * self.pacing).min(MAX_LINK_PAUSE) } else { Duration::ZERO }
    }

    fn measure_load(&self, now: Instant) {
        if self.pacing == 0 {
            return;
        }
        // If the lock is taken, another room is measuring.
        let Ok(mut last) = self.last.try_lock() else { return };
        let elapsed = now.saturating_duration_since(last.at);
        if elapsed < LOAD_INTERVAL {
            return;
        }
        let metrics = Handle::current().metrics();
        let threads = metrics.num_workers();
        let busy = (0..threads).map(|thread| metrics.worker_total_busy_duration(thread)).sum();
        let before = std::mem::replace(&mut *last, LoadSample { at: now, busy });
        self.record_load(
            busy.saturating_sub(before.busy).as_secs_f64() / elapsed.as_secs_f64() / threads as f64,
        );
    }

    /// Resumes a socket after a pause. It must not be pausing already.
    pub fn pause(self: &Arc<Self>, socket: Arc<dyn PausedSocket>) {
        // Neighbours in memory are at least their size apart: dividing by it spreads them over the queues.
        let place = Arc::as_ptr(&socket).addr() / size_of_val(&*socket).max(1) % self.queues.len();
        let mut queue = self.lock(place);
        queue.sockets.push_back(socket);
        if !std::mem::replace(&mut queue.is_scheduled, true) {
            tokio::spawn(Arc::clone(self).resume_sockets(place));
        }
    }

    /// Resumes the sockets of a queue in turn, until none is pausing. They are spread evenly over the pause: if all were written to at
    /// once, the last ones and all other tasks would wait for that.
    async fn resume_sockets(self: Arc<Self>, place: usize) {
        let mut last_step = tokio::time::Instant::now();
        loop {
            tokio::time::sleep_until(last_step + RESUME_INTERVAL).await;
            let elapsed = std::mem::replace(&mut last_step, tokio::time::Instant::now()).elapsed();
            let count = self.due_count(self.lock(place).sockets.len(), elapsed);
            self.resume_oldest(place, count).await;
            let mut queue = self.lock(place);
            if queue.sockets.is_empty() {
                queue.is_scheduled = false;
                return;
            }
        }
    }

    /// How many of so many sockets to resume for the `elapsed` time.
    fn due_count(&self, paused: usize, elapsed: Duration) -> usize {
        let pause = (SOCKET_PAUSE * self.pacing).clamp(RESUME_INTERVAL, MAX_SOCKET_PAUSE);
        paused.min((paused as u128 * elapsed.as_micros()).div_ceil(pause.as_micros()) as usize)
    }

    async fn resume_oldest(&self, place: usize, mut count: usize) {
        while count > 0 {
            let mut sockets: Vec<_> = self.lock(place).sockets.drain(..count.min(BURST)).collect();
            count -= sockets.len();
            sockets.retain(|socket| socket.resume());
            self.lock(place).sockets.extend(sockets);
            tokio::task::yield_now().await;
        }
    }

    fn lock(&self, place: usize) -> MutexGuard<'_, PausedSockets> {
        self.queues[place].lock().unwrap_or_else(PoisonError::into_inner)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const MS: Duration = Duration::from_millis(1);

    #[test]
    fn rooms_pause_only_while_the_threads_are_busy() {
        let scheduler = FlushScheduler::new(8);
        for (share, is_pausing) in [(0.6, false), (0.75, true), (0.3, true), (0.2, false), (0.6, false)] {
            scheduler.record_load(share);
            assert_eq!(scheduler.is_pausing(), is_pausing, "{share}");
        }
        let never = FlushScheduler::new(0);
        never.record_load(1.0);
        assert!(!never.is_pausing());
    }

    #[test]
    fn links_pause_only_while_the_threads_are_busy() {
        let pause = |pacing, share| {
            let (now, scheduler) = (Instant::now(), FlushScheduler::new(pacing));
            scheduler.record_load(share);
            scheduler.link_pause(now)
        };
        assert_eq!([0, 2, 8, 100].map(|pacing| pause(pacing, 0.9)), [0, 6, 24, 24].map(|ms| ms * MS));
        assert_eq!(pause(8, 0.5), Duration::ZERO);
    }

    #[test]
    fn sockets_are_resumed_evenly_within_a_pause_that_grows_with_pacing() {
        let due = |pacing, paused, elapsed| FlushScheduler::new(pacing).due_count(paused, elapsed);
        assert_eq!([2, 8, 100].map(|pacing| due(pacing, 680, 5 * MS)), [200, 50, 50]);
        assert_eq!([due(8, 1, 5 * MS), due(8, 680, 500 * MS)], [1, 680]);
    }

    #[test]
    fn threads_that_never_rest_begin_pauses_and_idle_ones_end_them() {
        let runtime =
            tokio::runtime::Builder::new_multi_thread().worker_threads(1).enable_all().build().unwrap();
        let scheduler = Arc::new(FlushScheduler::new(8));
        let deadline = Instant::now() + 60_000 * MS;
        let until = async |is_pausing, rest| {
            while scheduler.is_pausing() != is_pausing {
                assert!(Instant::now() < deadline, "{is_pausing}");
                tokio::time::sleep(rest).await;
            }
        };
        let room = Arc::clone(&scheduler);
        let flushing = runtime.spawn(async move {
            loop {
                let began = Instant::now();
                while began.elapsed() < MS {}
                room.room_pause(MS, Instant::now());
                tokio::task::yield_now().await;
            }
        });
        let other = tokio::runtime::Builder::new_current_thread().enable_all().build().unwrap();
        other.block_on(until(true, MS));
        flushing.abort();
        let room = Arc::clone(&scheduler);
        runtime.spawn(async move {
            loop {
                tokio::time::sleep(MS).await;
                room.room_pause(MS, Instant::now());
            }
        });
        other.block_on(until(false, MS));
    }
}

//! A timer wheel for all sessions: an idle connection costs an entry in a list instead of a timer of the runtime.

use std::{
    sync::{Arc, Mutex, PoisonError, Weak},
    time::Duration,
};

use tokio::{sync::Notify, time::sleep};
use tokio_util::sync::CancellationToken;

use crate::{outbox::SocketOutbox, uptime::Uptime};

/// The resolution of timers.
const GRAIN: Duration = Duration::from_millis(100);

/// How far ahead timers reach: 51 s, and at least half of that while the wheel sleeps. A later one fires early, and the session sets it again.
const SLOTS: usize = 512;

pub(crate) struct TimerWheel {
    uptime: Uptime,
    slots: Mutex<Slots>,
    /// A timer was set before the slot for which the wheel waits.
    earlier: Notify,
}

struct Slots {
    /// Timers before this slot have fired.
    next: u64,
    /// The slot for which the wheel waits. All before it are empty.
    awaited: u64,
    timers: Vec<Vec<Timer>>,
}

/// A timer of a session, which may have ended or replaced it.
struct Timer {
    outbox: Weak<SocketOutbox>,
    number: u32,
}

impl TimerWheel {
    pub(crate) fn new(uptime: Uptime) -> Arc<Self> {
        let timers = std::iter::repeat_with(Vec::new).take(SLOTS).collect();
        Arc::new(Self {
            uptime,
            slots: Mutex::new(Slots { next: 0, awaited: 0, timers }),
            earlier: Notify::new(),
        })
    }

    /// Fires at `at`, not before, and at most one grain later. Replaces the session's earlier timer.
    pub(crate) fn set(&self, outbox: &Arc<SocketOutbox>, at: Duration) {
        let timer = Timer { outbox: Arc::downgrade(outbox), number: outbox.next_timer() };
        let mut slots = self.slots.lock().unwrap_or_else(PoisonError::into_inner);
        let slot = slot_of(at + GRAIN).clamp(slots.next, slots.next + SLOTS as u64 - 1);
        slots.timers[slot as usize % SLOTS].push(timer);
        if slot < slots.awaited {
            slots.awaited = slot;
            self.earlier.notify_one();
        }
    }

    /// Fires timers until it is stopped.
    pub(crate) async fn run(self: Arc<Self>, stop: CancellationToken) {
        while stop.run_until_cancelled(self.wait()).await.is_some() {
            self.fire_until(self.uptime.now());
        }
    }

    /// Waits for the first slot with a timer, and at most for half a turn, so that new timers still reach far enough.
    async fn wait(&self) {
        let awaited = {
            let mut slots = self.slots.lock().unwrap_or_else(PoisonError::into_inner);
            let last = slots.next + SLOTS as u64 / 2;
            slots.awaited = (slots.next..last)
                .find(|slot| !slots.timers[*slot as usize % SLOTS].is_empty())
                .unwrap_or(last);
            slots.awaited
        };
        let at = Duration::from_millis(awaited * GRAIN.as_millis() as u64);
        tokio::select! {
            () = sleep(at.saturating_sub(self.uptime.now())) => {}
            () = self.earlier.notified() => {}
        }
    }

    fn fire_until(&self, now: Duration) {
        while let Some(due) = self.next_due(now) {
            for timer in due {
                if let Some(outbox) = timer.outbox.upgrade() {
                    outbox.fire_timer(timer.number);
                }
            }
        }
    }

    fn next_due(&self, now: Duration) -> Option<Vec<Timer>> {
        let mut slots = self.slots.lock().unwrap_or_else(PoisonError::into_inner);
        if slots.next > slot_of(now) {
            return None;
        }
        let slot = slots.next as usize % SLOTS;
        slots.next += 1;
        Some(std::mem::take(&mut slots.timers[slot]))
    }
}

fn slot_of(at: Duration) -> u64 {
    (at.as_millis() / GRAIN.as_millis()) as u64
}

#[cfg(test)]
mod tests {
    use std::task::{Context, Poll, Waker};

    use actors::FlushScheduler;
    use protocol::Encoding;

    use super::*;
    use crate::{outbox::Signal, send_tracer::SendTracer};

    fn has_fired(outbox: &SocketOutbox) -> bool {
        outbox.poll_signal(&Context::from_waker(Waker::noop())) == Poll::Ready(Signal::Tick)
    }

    fn outbox() -> Arc<SocketOutbox> {
        let send_tracer = Arc::new(SendTracer::new(telemetry::Tracer::off(), Arc::default()));
        SocketOutbox::new(None, Encoding::Json, 1024, send_tracer, Arc::new(FlushScheduler::new(0)))
    }

    #[tokio::test(start_paused = true)]
    async fn a_timer_fires_when_it_is_due_and_not_before() {
        let wheel = TimerWheel::new(Uptime::start());
        let outbox = outbox();
        wheel.set(&outbox, 30 * GRAIN);
        wheel.fire_until(30 * GRAIN - Duration::from_millis(1));
        assert!(!has_fired(&outbox));
        wheel.fire_until(31 * GRAIN);
        assert!(has_fired(&outbox));
        wheel.fire_until(10_000 * GRAIN);
        assert!(!has_fired(&outbox), "once");
    }

    #[tokio::test(start_paused = true)]
    async fn a_new_timer_replaces_the_one_before() {
        let wheel = TimerWheel::new(Uptime::start());
        let outbox = outbox();
        wheel.set(&outbox, 10 * GRAIN);
        wheel.set(&outbox, 20 * GRAIN);
        wheel.fire_until(15 * GRAIN);
        assert!(!has_fired(&outbox));
        wheel.fire_until(21 * GRAIN);
        assert!(has_fired(&outbox));
    }

    #[tokio::test(start_paused = true)]
    async fn a_timer_beyond_the_horizon_fires_early_and_one_in_the_past_at_once() {
        let wheel = TimerWheel::new(Uptime::start());
        let (far, past) = (outbox(), outbox());
        wheel.fire_until(100 * GRAIN);
        wheel.set(&far, 100_000 * GRAIN);
        wheel.set(&past, GRAIN);
        wheel.fire_until(101 * GRAIN);
        assert!(has_fired(&past) && !has_fired(&far));
        wheel.fire_until(101 * GRAIN + SLOTS as u32 * GRAIN);
        assert!(has_fired(&far));
    }

    #[tokio::test(start_paused = true)]
    async fn the_wheel_fires_timers_until_it_is_stopped() {
        let wheel = TimerWheel::new(Uptime::start());
        let outbox = outbox();
        wheel.set(&outbox, Duration::from_secs(25));
        let stop = CancellationToken::new();
        let running = tokio::spawn(wheel.clone().run(stop.clone()));
        let signal = std::future::poll_fn(|context| outbox.poll_signal(context));
        assert_eq!(signal.await, Signal::Tick);
        assert!(wheel.uptime.now() >= Duration::from_secs(25));
        stop.cancel();
        running.await.unwrap();
    }
}

//! Many simulated users: connects them, commands them, and measures what they receive.

use std::{
    cell::{Cell, RefCell},
    rc::Rc,
    time::Duration,
};

use anyhow::{Context, Result, ensure};
use tokio::{
    sync::watch,
    task::JoinSet,
    time::{Instant, sleep},
};

use super::{
    progress,
    resources::{CpuUsage, ResourceProbe},
    run_stats::{EventCounts, Latency, LatencyKind},
    session::UserSession,
    virtual_user::{Pace, RunContext, UserCommand, UserPlan, VirtualUser},
};

/// Most users that connect at the same time.
const CONNECTING: usize = 64;
/// Longest wait for a user to connect, and for messages.
const PATIENCE: Duration = Duration::from_secs(60);
/// Deliveries have ended when none has arrived for this time.
const QUIET: Duration = Duration::from_millis(300);

/// The simulated users, and what they share. Dropping the value disconnects them.
pub(crate) struct Crowd {
    pub(crate) run: Rc<RunContext>,
    sessions: Vec<Rc<RefCell<UserSession>>>,
    commands: watch::Sender<UserCommand>,
    /// The channel of users who send on command, so that an exchange does not wake the others.
    senders: watch::Sender<UserCommand>,
    tasks: JoinSet<()>,
}

/// What has happened in an interval.
#[derive(Debug, Clone, Copy)]
pub(crate) struct Measurement {
    pub(crate) counts: EventCounts,
    pub(crate) cpu: CpuUsage,
    /// Of the deliveries in this interval and in all that were measured before.
    pub(crate) latency: Latency,
}

impl Measurement {
    /// Microseconds of CPU that the server used for each delivery.
    pub(crate) fn cpu_us(&self) -> f64 {
        self.cpu.server_micros() / self.counts.delivered as f64
    }

    /// Deliveries a second.
    pub(crate) fn per_second(&self) -> f64 {
        self.counts.delivered as f64 / self.cpu.seconds
    }
}

impl Crowd {
    /// Connects these users, at most so many a second, and waits until all their rooms are open.
    pub(crate) async fn connect(run: RunContext, users: Vec<UserPlan>, per_second: f64) -> Result<Self> {
        let [commands, senders] = [UserCommand::Listen; 2].map(watch::Sender::new);
        let mut crowd =
            Self { run: Rc::new(run), sessions: Vec::new(), commands, senders, tasks: JoinSet::new() };
        let (bar, began) = (progress::count("connections", users.len()), Instant::now());
        for (index, user) in users.into_iter().enumerate() {
            let oldest = index.checked_sub(CONNECTING).map(|oldest| &crowd.sessions[oldest]);
            let has_room = || oldest.is_none_or(|oldest| oldest.borrow().is_ready());
            let is_due = || began.elapsed().as_secs_f64() >= index as f64 / per_second;
            crowd.wait_for("connections", || has_room() && is_due()).await?;
            crowd.add(user, Duration::ZERO);
            bar.inc(1);
        }
        crowd.wait_for("connections", || crowd.connected() == crowd.sessions.len()).await?;
        Ok(crowd)
    }

    /// Adds a user, who connects after this time.
    pub(crate) fn add(&mut self, plan: UserPlan, arrival: Duration) {
        let channel = if matches!(plan.pace, Pace::OnCommand) { &self.senders } else { &self.commands };
        let mut commands = channel.subscribe();
        commands.mark_changed(); // a user who is added later receives the current command, too
        let user = VirtualUser::new(plan, Rc::clone(&self.run), commands);
        self.sessions.push(Rc::clone(&user.session));
        self.tasks.spawn_local(user.run(arrival));
    }

    /// Gives a command to all users. It replaces the previous one for those who have not seen that yet.
    pub(crate) fn command(&self, command: UserCommand) {
        self.commands.send_replace(command);
        self.senders.send_replace(command);
    }

    /// Lets all users act at their pace from now on.
    pub(crate) fn start(&self) {
        self.command(UserCommand::Start { from: self.run.now() });
    }

    /// Users whose rooms are open.
    pub(crate) fn connected(&self) -> usize {
        self.sessions.iter().filter(|session| session.borrow().is_ready()).count()
    }

    /// The events so far.
    pub(crate) fn counts(&self) -> EventCounts {
        self.run.recorder.borrow().stats.counts
    }

    /// Counts events and CPU time, and records latencies, until `interval` has ended.
    pub(crate) async fn measure(
        &self,
        probe: &ResourceProbe,
        interval: impl Future<Output = Result<()>>,
    ) -> Result<Measurement> {
        let (before, meter) = (self.counts(), probe.start_meter()?);
        self.run.recorder.borrow_mut().stats.is_measuring = true;
        interval.await?;
        let stats = &mut self.run.recorder.borrow_mut().stats;
        stats.is_measuring = false;
        let latency = stats.latency(LatencyKind::Delivery);
        Ok(Measurement { counts: stats.counts - before, cpu: meter.read()?, latency })
    }

    /// Sends so many messages at once to each room, and waits until all have arrived. Each user must be in one room, and each room
    /// must have one user who sends on command.
    pub(crate) async fn exchange(&self, messages: usize) -> Result<()> {
        self.senders.send_replace(UserCommand::Send { messages });
        self.wait_delivered(self.counts().delivered + (messages * self.sessions.len()) as u64).await
    }

    /// Waits until all users together have received this many entries.
    pub(crate) async fn wait_delivered(&self, count: u64) -> Result<()> {
        let waited = self.wait_for("messages", || self.counts().delivered >= count).await;
        waited.with_context(|| format!("{} of {count} deliveries", self.counts().delivered))
    }

    /// Pauses the load, and waits until all messages have come back to their senders and the deliveries have ended.
    pub(crate) async fn drain(&self) -> Result<()> {
        self.command(UserCommand::Pause);
        let last_change = Cell::new((self.counts().delivered, Instant::now()));
        let is_drained = || {
            if last_change.get().0 != self.counts().delivered {
                last_change.set((self.counts().delivered, Instant::now()));
            }
            last_change.get().1.elapsed() > QUIET
                && self.sessions.iter().all(|session| session.borrow().on_their_way() == 0)
        };
        self.wait_for("messages", is_drained).await
    }

    /// Ends the load, waits for the last answers and entries, and counts those that don't arrive.
    pub(crate) async fn finish(&self) {
        self.command(UserCommand::Finish);
        let is_settled = || {
            let recorder = self.run.recorder.borrow();
            self.sessions.iter().all(|session| session.borrow().is_settled(&recorder.checker))
        };
        let _ = self.wait_for("entries", is_settled).await; // what has not arrived counts as missing
        let mut recorder = self.run.recorder.borrow_mut();
        self.sessions.iter().for_each(|session| session.borrow().count_missing(&mut recorder));
        let unreceived = recorder.checker.unreceived();
        recorder.stats.unreceived(unreceived);
    }

    /// The refusals, errors and faults so far as text, if there are any.
    pub(crate) fn problems(&self) -> Option<String> {
        let stats = &self.run.recorder.borrow().stats;
        let (EventCounts { refused, errors, .. }, first) = (stats.counts, &stats.error_texts);
        let has_any = refused > 0 || !first.is_empty();
        has_any.then(|| format!("{refused} refused messages and {errors} errors, first {first:?}"))
    }

    async fn wait_for(&self, what: &str, condition: impl Fn() -> bool) -> Result<()> {
        let deadline = Instant::now() + PATIENCE;
        while !condition() {
            let is_complete = self.run.reconnects || self.counts().lost_connections == 0;
            let problems = || self.problems().unwrap_or_else(|| "no errors".to_owned());
            ensure!(is_complete && Instant::now() < deadline, "{what} are missing, with {}", problems());
            sleep(Duration::from_millis(1)).await;
        }
        Ok(())
    }
}

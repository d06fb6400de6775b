//! A simulated user: connects, acts on schedule, receives entries and reconnects.

use std::{cell::RefCell, collections::HashSet, future::pending, rc::Rc, time::Duration};

use anyhow::{Context, Result};
use futures_util::future::LocalBoxFuture;
use protocol::RoomId;
use rand::{RngExt, SeedableRng, rngs::SmallRng, seq::IteratorRandom};
use tokio::{
    sync::watch,
    time::{Instant, sleep, sleep_until, timeout},
};

use super::{
    accounts::Account,
    connection::Connection,
    order_checker::OrderChecker,
    run_stats::RunStats,
    schedule::{ActionMix, ArrivalPattern, Schedule, UserAction},
    session::{Checks, ConnectionEnd, PeerAdapter, RunRecorder, UserSession},
};

/// Timers fire up to so many microseconds late. That delay is not the server's, and not part of the latency.
const TIMER_RESOLUTION: u64 = 2_000;
/// In an overload, users give up a message that they could not send for so many microseconds.
const GIVE_UP_AFTER: u64 = 1_000_000;
/// How long a user who disconnects stays offline, in seconds.
const OFFLINE_SECONDS: std::ops::Range<f64> = 1.0..4.0;
/// Users with fewer rooms don't leave any.
const LEAST_ROOMS: usize = 3;
/// Upper bounds of the wait before reconnecting: of the first one, and of any. The bound doubles in between.
const BACKOFF: (Duration, Duration) = (Duration::from_millis(500), Duration::from_secs(8));
/// Longest wait for the REST requests of a web client that connects.
const PAGE_LOAD: Duration = Duration::from_secs(60);

/// The members of all rooms, as pairs of user and room index.
pub(crate) type Memberships = Rc<RefCell<HashSet<(usize, usize)>>>;

/// What all users of a run share. They run on one thread.
pub(crate) struct RunContext {
    pub(crate) epoch: Instant,
    pub(crate) recorder: RefCell<RunRecorder>,
    /// The rooms that users may join, and the memberships, which they keep up to date.
    pub(crate) rooms: Vec<RoomId>,
    pub(crate) members: Memberships,
    /// The latency of an action that is at most so many microseconds late counts from its start, that of others from when it was due.
    pub(crate) grace: u64,
    /// Whether users reconnect when their connection was lost.
    pub(crate) reconnects: bool,
}

impl RunContext {
    /// For a run in so many rooms, which numbers its messages from `first`.
    pub(crate) fn new(rooms: usize, first: u32) -> Self {
        let (checker, stats) = (OrderChecker::new(rooms, first), RunStats::new(rooms));
        let (recorder, rooms, members) =
            (RefCell::new(RunRecorder { checker, stats }), Vec::new(), Rc::default());
        Self { epoch: Instant::now(), recorder, rooms, members, grace: TIMER_RESOLUTION, reconnects: true }
    }

    /// Counts an error.
    pub(crate) fn error(&self, what: impl FnOnce() -> String) {
        self.recorder.borrow_mut().stats.error(what);
    }

    /// Microseconds since the start of the run.
    pub(crate) fn now(&self) -> u64 {
        self.epoch.elapsed().as_micros() as u64
    }

    fn instant(&self, at: u64) -> Instant {
        self.epoch + Duration::from_micros(at)
    }
}

/// A command to users.
#[derive(Debug, Clone, Copy, PartialEq)]
pub(crate) enum UserCommand {
    /// Only receive.
    Listen,
    /// Act at the planned pace, which begins at this time.
    Start { from: u64 },
    /// Begin the schedule again at this time, at this multiple of the planned rate.
    Restart { from: u64, speed: f64 },
    /// Stop following the schedule, until the next `Restart`.
    Pause,
    /// Send so many messages at once.
    Send { messages: usize },
    /// Drop the connection, and reconnect after this time.
    Disconnect { away: Duration },
    /// Every so many users stop reading for this time, or until the next command.
    StopReading { every: usize, time: Duration },
    /// Send nothing more, but receive what is still to come.
    Finish,
}

/// When a user acts.
#[derive(Debug)]
pub(crate) enum Pace {
    /// Never.
    Silent,
    /// On schedule, whether earlier actions are answered or not.
    OpenLoop(Schedule, ActionMix),
    /// Keeps so many messages on their way: sends the next when one comes back.
    ClosedLoop { window: usize },
    /// On [`UserCommand::Send`].
    OnCommand,
}

impl Pace {
    /// So many actions a second, which may be none. For `phase` see [`Schedule::new`].
    pub(crate) fn at_rate(rate: f64, pattern: ArrivalPattern, phase: f64, mix: ActionMix) -> Self {
        let every = Duration::try_from_secs_f64(1.0 / rate);
        every.map_or(Self::Silent, |every| Self::OpenLoop(Schedule::new(pattern, every, phase), mix))
    }
}

/// Who a user is, and what they do.
pub(crate) struct UserPlan {
    pub(crate) account: Rc<Account>,
    pub(crate) session: UserSession,
    pub(crate) pace: Pace,
    /// Decides their random times and choices.
    pub(crate) seed: u64,
}

/// A simulated user.
pub(super) struct VirtualUser {
    account: Rc<Account>,
    pub(super) session: Rc<RefCell<UserSession>>,
    pace: Pace,
    random: SmallRng,
    run: Rc<RunContext>,
    commands: watch::Receiver<UserCommand>,
    /// When the user began to act, and when the next scheduled action is due, in microseconds since the start of the run.
    from: Option<u64>,
    next: Option<u64>,
    /// The REST request in progress.
    request: Option<LocalBoxFuture<'static, Result<RestRequest>>>,
}

/// A completed REST request, and its effect on the session.
enum RestRequest {
    Joined(usize),
    Left(usize),
    Token(String),
}

impl VirtualUser {
    pub(super) fn new(plan: UserPlan, run: Rc<RunContext>, commands: watch::Receiver<UserCommand>) -> Self {
        let UserPlan { account, session, pace, seed } = plan;
        let (session, random) = (Rc::new(RefCell::new(session)), SmallRng::seed_from_u64(seed));
        Self { account, session, pace, random, run, commands, from: None, next: None, request: None }
    }

    /// Runs until the task is aborted, or a connection is lost in a run without reconnects.
    pub(super) async fn run(mut self, arrival: Duration) {
        if !arrival.is_zero() {
            sleep(arrival).await;
        }
        let mut backoff = BACKOFF.0;
        loop {
            let began = Instant::now();
            let end = self.connect_and_serve().await.unwrap_or_else(|error| {
                self.run.error(|| format!("{error:#}"));
                ConnectionEnd::Lost
            });
            self.session.borrow_mut().lost(self.run.now(), &mut self.run.recorder.borrow_mut());
            // The server may have carried out the request. Without its result, the user could not reconnect with the right rooms or token.
            if let Some(request) = self.request.take() {
                self.request_done(request.await);
            }
            if let ConnectionEnd::Away(time) = end {
                sleep(time).await;
                self.skip_missed();
                continue;
            }
            self.run.recorder.borrow_mut().stats.counts.lost_connections += 1;
            if !self.run.reconnects {
                return;
            }
            if began.elapsed() > BACKOFF.1 {
                backoff = BACKOFF.0;
            }
            sleep(backoff.mul_f64(self.random.random())).await;
            backoff = (backoff * 2).min(BACKOFF.1);
        }
    }

    async fn connect_and_serve(&mut self) -> Result<ConnectionEnd> {
        let mut socket = self.connect().await.context("connecting failed")?;
        loop {
            self.act_on_time();
            if let Some(end) = self.session.borrow().end {
                return Ok(end);
            }
            self.session
                .borrow_mut()
                .outgoing(self.run.now())
                .into_iter()
                .try_for_each(|text| socket.send(text))?;
            self.wait(&mut socket).await?;
        }
    }

    async fn connect(&self) -> Result<Connection> {
        let (begun, path) = (self.run.now(), self.session.borrow().path());
        let token = self.account.token().await?;
        self.load_page().await?;
        let transport = self.session.borrow().peer.as_ref().map(PeerAdapter::transport);
        let socket = Connection::open(transport, self.account.rest.server(), &path, &token).await?;
        self.session.borrow_mut().connect(token, begun);
        Ok(socket)
    }

    async fn load_page(&self) -> Result<()> {
        let page = self.session.borrow().web.as_ref().map(|web| web.page.clone());
        let Some(mut page) = page else { return Ok(()) };
        let loading = Box::pin(page.load(&self.account.rest, || ()));
        timeout(PAGE_LOAD, loading).await.context("the page was not loaded in time")??;
        self.session.borrow_mut().page_loaded(page);
        Ok(())
    }

    /// Receives until there may be something to do.
    async fn wait(&mut self, socket: &mut Connection) -> Result<()> {
        let timer = self.next_timer().map(sleep_until);
        let Self { session, run, commands, request, .. } = self;
        let receive =
            |frame: &[u8]| session.borrow_mut().receive(frame, run.now(), &mut run.recorder.borrow_mut());
        tokio::select! {
            received = socket.receive(receive) => received.context("a connection was lost")?,
            done = or_never(request.as_mut()) => {
                self.request = None;
                self.request_done(done);
            }
            // The sender lives as long as this task.
            _ = commands.changed() => self.handle_command().await,
            () = or_never(timer) => {}
        }
        Ok(())
    }

    /// When there is something to do even if nothing arrives. A user with a full send window waits for an answer instead.
    fn next_timer(&self) -> Option<Instant> {
        let session = self.session.borrow();
        let sends = [self.next.filter(|_| session.can_send()), session.next_send_at(self.run.now())];
        let renewal = self.account.renewal().filter(|_| self.request.is_none());
        sends.into_iter().flatten().map(|at| self.run.instant(at)).chain(renewal).min()
    }

    async fn handle_command(&mut self) {
        let command = *self.commands.borrow_and_update();
        match command {
            UserCommand::Start { from } => {
                self.from = Some(from);
                self.skip_missed();
            }
            UserCommand::Restart { from, speed } => {
                if let Pace::OpenLoop(schedule, _) = &mut self.pace {
                    schedule.restart(speed);
                }
                self.from = Some(from);
                self.next = self.next_time();
            }
            UserCommand::Pause => (self.from, self.next) = (None, None),
            UserCommand::Send { messages } => self.send_now(messages),
            UserCommand::Disconnect { away } => {
                self.session.borrow_mut().end = Some(ConnectionEnd::Away(away))
            }
            UserCommand::StopReading { every, time } if self.number().is_multiple_of(every) => {
                self.session.borrow_mut().checks = Checks::WithoutLatency;
                // With a copy of the receiver, so that the next command is still handled.
                let _ = timeout(time, self.commands.clone().changed()).await;
                self.skip_missed();
            }
            UserCommand::Finish => (self.pace, self.next) = (Pace::Silent, None),
            UserCommand::Listen | UserCommand::StopReading { .. } => {}
        }
    }

    fn number(&self) -> usize {
        self.session.borrow().user as usize
    }

    /// Skips actions that were due in the past, such as while the user was offline.
    fn skip_missed(&mut self) {
        let now = self.run.now();
        self.next = self.next.or_else(|| self.next_time());
        while self.next.is_some_and(|at| at < now) {
            self.next = self.next_time();
        }
    }

    fn next_time(&mut self) -> Option<u64> {
        let Pace::OpenLoop(schedule, _) = &mut self.pace else { return None };
        Some(self.from? + schedule.next(&mut self.random).as_micros() as u64)
    }

    /// Performs all actions that are due.
    fn act_on_time(&mut self) {
        if self.request.is_none() && self.account.renewal().is_some_and(|at| at <= Instant::now()) {
            let account = Rc::clone(&self.account);
            self.request = Some(Box::pin(async move { account.token().await.map(RestRequest::Token) }));
        }
        match &self.pace {
            Pace::OpenLoop(schedule, mix) => self.follow_schedule(*mix, schedule.is_overload()),
            Pace::ClosedLoop { window } if self.from.is_some() => {
                let free = window.saturating_sub(self.session.borrow().on_their_way());
                self.send_now(free);
            }
            Pace::ClosedLoop { .. } | Pace::OnCommand | Pace::Silent => {}
        }
    }

    fn follow_schedule(&mut self, mix: ActionMix, gives_up: bool) {
        let now = self.run.now();
        while gives_up && self.next.is_some_and(|due| due + GIVE_UP_AFTER < now) {
            self.next = self.next_time();
            self.run.recorder.borrow_mut().stats.counts.given_up += 1;
        }
        while let Some(due) = self.next.filter(|due| *due <= now && self.session.borrow().can_send()) {
            self.next = self.next_time();
            let action = mix.draw(&mut self.random);
            self.perform(action, if now - due <= self.run.grace { now } else { due });
        }
    }

    fn send_now(&mut self, messages: usize) {
        let now = self.run.now();
        (0..messages).for_each(|_| self.perform(UserAction::Send, now));
    }

    fn perform(&mut self, action: UserAction, at: u64) {
        let (mut session, recorder) = (self.session.borrow_mut(), &self.run.recorder);
        match action {
            UserAction::Send => session.send(at, &mut self.random, &mut recorder.borrow_mut()),
            UserAction::ReadHistory => session.read_history(at, &mut self.random),
            UserAction::Ping => session.ping(at),
            UserAction::Disconnect => {
                let away = Duration::from_secs_f64(self.random.random_range(OFFLINE_SECONDS));
                session.end = Some(ConnectionEnd::Away(away));
            }
            UserAction::Join if self.request.is_none() => {
                let others =
                    (0..self.run.rooms.len()).filter(|index| session.rooms().all(|room| room != *index));
                let Some(index) = others.choose(&mut self.random) else { return };
                let (account, room) = (Rc::clone(&self.account), self.run.rooms[index]);
                let joining = async move { account.join(room).await.map(|()| RestRequest::Joined(index)) };
                self.request = Some(Box::pin(joining));
            }
            UserAction::Leave if self.request.is_none() && session.rooms().count() > LEAST_ROOMS => {
                let Some(index) = session.start_leaving(&mut self.random) else { return };
                let (account, room) = (Rc::clone(&self.account), self.run.rooms[index]);
                let leaving = async move { account.leave(room).await.map(|()| RestRequest::Left(index)) };
                self.request = Some(Box::pin(leaving));
            }
            UserAction::Join | UserAction::Leave => {}
        }
    }

    fn request_done(&self, request: Result<RestRequest>) {
        let number = self.number();
        let (mut session, mut members) = (self.session.borrow_mut(), self.run.members.borrow_mut());
        match request {
            Ok(RestRequest::Joined(index)) => {
                members.insert((number, index));
                session.joined(index, self.run.rooms[index]);
            }
            Ok(RestRequest::Left(index)) => {
                members.remove(&(number, index));
                session.left(index);
            }
            Ok(RestRequest::Token(token)) => session.refresh(token),
            Err(error) => self.run.error(|| format!("{error:#}")),
        }
    }
}

/// Waits for the future, and without one for ever.
async fn or_never<F: Future>(future: Option<F>) -> F::Output {
    match future {
        Some(future) => future.await,
        None => pending().await,
    }
}

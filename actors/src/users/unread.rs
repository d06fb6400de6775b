//! Tells sessions the heads and unread counts of rooms that they have not opened, at most once a second.
//!
//! One actor for each node knows which sessions belong to members of which room. So a message in a large room costs
//! one update here, not one for each member.
//!
//! * [`state`] decides, and this file acts;
//! * [`query`]: all that the state asks the store and the owners of rooms; [`lists`]: the same for room lists;
//! * [`owners`]: the request for [summaries](crate::room_summary) to the nodes on which rooms are placed;
//! * [`summaries`] and their [`cache`]: what these nodes answer from;
//! * [`exchange`]: updates and summaries on their way between nodes, with entries for their [`followers`];
//! * [`cluster`]: events of the cluster;
//! * [`passes`]: how frames are written to many sessions, which share each [`latest_frame`] and [`preview`].

mod cache;
mod cluster;
mod exchange;
mod followers;
mod latest_frame;
mod lists;
mod owners;
mod passes;
mod preview;
mod query;
mod state;
mod summaries;
#[cfg(test)]
mod tests;

use std::{
    collections::HashMap,
    sync::{Arc, OnceLock},
    time::Duration,
};

use dashmap::DashMap;
use protocol::{RoomId, Seq, SessionId, UserId, server::ThreadHead};
use ractor::{Actor, ActorCell, ActorProcessingErr, ActorRef, SpawnErr};
use store::{
    rules::read_marks::exclusions::Authorship,
    traits::{marks::ReadMark, members::MemberState},
};
use tokio::{sync::oneshot, time::Instant};

use self::{
    followers::Followers,
    owners::Owners,
    passes::{Due, Passes, Unsent, Write},
    query::{Answer, Sources},
    state::{Output, UnreadState},
};
pub(crate) use self::{
    lists::Listed,
    query::RoomLookups,
    summaries::{ClaimStart, Summaries},
};
use crate::{
    environment::Environment,
    peers::PeerId,
    remote::{RemoteNodes, losses::Loss},
    room_counts::HeadUpdate,
    session::{OwnChange, Session, StartGuard},
    ticks::{PeriodicTask, Ticks},
};

/// Stands for all members of a room that was deleted. No user has this id.
pub(crate) const EVERYBODY: UserId = UserId::from_u128(0);
/// How often heads are sent.
const NOTIFY_EVERY: Duration = Duration::from_secs(1);
/// A single server stops ticking after so many ticks without an event. Previews and the cleanup of authors need that many rounds to finish.
const QUIET_TICKS: u32 = 10;
/// Parts of [`ChangedHeads`] with a lock of their own: rooms write to one, the actor reads all.
const HEADS_SHARDS: usize = 16;

/// Rooms of this node that have new entries. The actor empties it whenever it runs. Waking the actor for every entry would
/// cost more than all its other work.
type ChangedHeads = Arc<DashMap<RoomId, HeadUpdate>>;

/// The handle to the actor. Cheap to clone.
#[derive(Clone)]
pub(crate) struct UnreadHandle {
    actor: ActorRef<UnreadMessage>,
    changed_heads: ChangedHeads,
    ticks: Arc<Ticks>,
    sources: Arc<Sources>,
    pub(crate) followers: Arc<Followers>,
}

/// A message to the actor.
enum UnreadMessage {
    /// A session has connected.
    Connect(Session, StartGuard),
    /// A session is gone.
    Disconnect { user: UserId, session: SessionId },
    /// A user has left, and the pause is over.
    Left(UserId),
    /// A session has opened a room, whose stream it gets from now on, or closed it.
    Open { user: UserId, session: SessionId, room: RoomId, open: bool },
    /// Rooms on another node have new entries.
    RemoteUpdates(PeerId, Vec<(RoomId, HeadUpdate)>),
    /// Users have read up to these entries.
    ReadMarks(Vec<ReadMark>),
    /// Something is new in a thread, for these users.
    Thread { users: Vec<UserId>, thread: ThreadHead },
    /// A user's membership has changed.
    Member { user: UserId, room: RoomId, state: MemberState, head: Seq },
    /// A reader of the room has asked for this user's profile.
    Author { user: UserId, room: RoomId },
    /// This user's profile has changed.
    ProfileChanged(UserId),
    /// A part of this user's own state has changed.
    OwnStateChanged(UserId, OwnChange),
    /// Asks for a connected user's counts in at most so many rooms, and for their invitations.
    List { user: UserId, most: usize, answer: oneshot::Sender<Option<(Listed, Vec<RoomId>)>> },
    /// Rooms may be placed on other nodes now.
    PlacementChanged,
    /// This node may have missed read marks of a user.
    MarksOutdated(UserId),
    /// The answer to a query of the state, with the guard of the session that has caused it.
    Answer(Answer, StartGuard),
    /// Send the collected heads.
    Notify,
    /// The tasks of a pass have written everything but these heads.
    PassEnded(Vec<Unsent>),
    /// Send the collected heads to other nodes now, and say so.
    Flush(oneshot::Sender<()>),
}

/// Never leaves this process.
impl ractor::Message for UnreadMessage {}

impl UnreadHandle {
    /// Starts the actor under `parent`.
    pub(crate) async fn start(
        environment: Environment,
        remote: Arc<RemoteNodes>,
        parent: ActorCell,
    ) -> Result<Self, SpawnErr> {
        let changed_heads = Arc::new(DashMap::with_shard_amount(HEADS_SHARDS));
        let owners = Owners::new(Arc::clone(&environment.store), Arc::clone(&remote));
        let (authorship, clock) = (Authorship::default(), Arc::clone(&environment.clock));
        let sources = Arc::new(Sources { owners, rooms: OnceLock::new(), authorship, clock });
        let followers = Arc::new(Followers::default());
        let ticks = Arc::new(Ticks::every(NOTIFY_EVERY));
        let actor = UnreadActor {
            environment,
            remote,
            changed_heads: changed_heads.clone(),
            ticks: ticks.clone(),
            sources: sources.clone(),
            followers: followers.clone(),
        };
        let (actor, _) = UnreadActor::spawn_linked(None, actor, (), parent).await?;
        Ok(Self { actor, changed_heads, ticks, sources, followers })
    }

    /// Sets how rooms are asked. They start after this actor, which they tell of new entries.
    pub(crate) fn ask_rooms_by(&self, lookups: Box<dyn RoomLookups>) {
        let _ = self.sources.rooms.set(lookups); // it is set once, at the start
    }

    /// What this node knows of the rooms that are placed on it.
    pub(crate) fn summaries(&self) -> &Summaries {
        &self.sources.owners.summaries
    }

    fn tell(&self, message: UnreadMessage) {
        let _ = self.actor.cast(message); // fails only while the node stops
    }

    pub(crate) fn connect(&self, session: Session, starting: StartGuard) {
        self.tell(UnreadMessage::Connect(session, starting));
    }

    pub(crate) fn disconnect(&self, user: UserId, session: SessionId) {
        self.tell(UnreadMessage::Disconnect { user, session });
    }

    pub(crate) fn left(&self, user: UserId) {
        self.tell(UnreadMessage::Left(user));
    }

    pub(crate) fn open(&self, user: UserId, session: SessionId, room: RoomId, open: bool) {
        self.tell(UnreadMessage::Open { user, session, room, open });
    }

    /// A room of this node has new entries.
    pub(crate) fn head_changed(&self, room: RoomId, update: HeadUpdate) {
        self.changed_heads.entry(room).or_insert_with(|| update.predecessor()).merge(update);
        self.ticks.request();
    }

    pub(crate) fn mark_read(&self, marks: Vec<ReadMark>) {
        self.tell(UnreadMessage::ReadMarks(marks));
    }

    pub(crate) fn thread(&self, users: Vec<UserId>, thread: ThreadHead) {
        self.tell(UnreadMessage::Thread { users, thread });
    }

    pub(crate) fn add_author(&self, user: UserId, room: RoomId) {
        self.tell(UnreadMessage::Author { user, room });
    }

    pub(crate) fn profile_changed(&self, user: UserId) {
        self.tell(UnreadMessage::ProfileChanged(user));
    }

    pub(crate) fn own_state_changed(&self, user: UserId, change: OwnChange) {
        self.tell(UnreadMessage::OwnStateChanged(user, change));
    }

    pub(crate) fn member(&self, user: UserId, room: RoomId, state: MemberState, head: Seq) {
        if user == EVERYBODY {
            self.summaries().deleted(room);
        }
        self.tell(UnreadMessage::Member { user, room, state, head });
    }

    /// A user's home did not know of this node, and so has passed no read marks on to it.
    pub(crate) fn outdate_marks(&self, user: UserId) {
        self.tell(UnreadMessage::MarksOutdated(user));
    }
}

/// The actor.
struct UnreadActor {
    environment: Environment,
    remote: Arc<RemoteNodes>,
    changed_heads: ChangedHeads,
    ticks: Arc<Ticks>,
    sources: Arc<Sources>,
    followers: Arc<Followers>,
}

/// What has changed in this node's rooms since the other nodes were told.
type Unannounced = HashMap<RoomId, HeadUpdate>;

/// Sends [`UnreadMessage::Notify`] on request.
struct Ticker {
    /// Ticks since the last event.
    quiet_ticks: u32,
    _task: PeriodicTask,
}

impl Actor for UnreadActor {
    type Msg = UnreadMessage;
    type State = (UnreadState, Passes, Unannounced, Ticker);
    type Arguments = ();

    async fn pre_start(
        &self,
        myself: ActorRef<UnreadMessage>,
        (): (),
    ) -> Result<Self::State, ActorProcessingErr> {
        let ticks = Arc::clone(&self.ticks);
        ticks.request();
        let task = tokio::spawn(async move {
            loop {
                ticks.next().await;
                let _ = myself.cast(UnreadMessage::Notify); // fails only while the node stops
            }
        });
        let ticker = Ticker { quiet_ticks: 0, _task: PeriodicTask(task) };
        Ok((UnreadState::new(Arc::clone(&self.remote)), Passes::default(), Unannounced::new(), ticker))
    }

    async fn handle(
        &self,
        myself: ActorRef<UnreadMessage>,
        message: UnreadMessage,
        (state, passes, unannounced, ticker): &mut Self::State,
    ) -> Result<(), ActorProcessingErr> {
        let mut is_quiet = matches!(message, UnreadMessage::Notify);
        self.changed_heads.retain(|room, update| {
            if self.remote.peers().is_some() {
                unannounced.entry(*room).or_insert_with(|| update.predecessor()).merge(update.clone());
            }
            state.update(*room, std::mem::take(update), None);
            is_quiet = false;
            false
        });
        let (out, now) = (&mut Vec::new(), Instant::now());
        let mut starting = None;
        match message {
            UnreadMessage::Connect(session, guard) => {
                state.connect(session, guard.clone(), out);
                starting = guard;
            }
            UnreadMessage::Disconnect { user, session } => state.disconnect(user, session),
            UnreadMessage::Left(user) => state.left(user),
            UnreadMessage::Open { user, session, room, open } => state.open(user, session, room, open),
            UnreadMessage::RemoteUpdates(peer, updates) => {
                updates.into_iter().for_each(|(room, update)| state.update(room, update, Some(peer)));
            }
            UnreadMessage::ReadMarks(marks) => {
                marks.into_iter().for_each(|mark| state.mark_read(mark.user, mark.room, mark.seq, out));
            }
            UnreadMessage::Thread { users, thread } => state.thread(&users, thread, out),
            UnreadMessage::Member { user: EVERYBODY, room, .. } => state.room_deleted(room, out),
            UnreadMessage::Member { user, room, state: to, head } => state.member(user, room, to, head, out),
            UnreadMessage::Author { user, room } => state.add_author(user, room),
            UnreadMessage::ProfileChanged(user) => state.profile_changed(user, out),
            UnreadMessage::OwnStateChanged(user, change) => state.own_state_changed(user, change, out),
            UnreadMessage::List { user, most, answer } => _ = answer.send(state.list(user, most)),
            UnreadMessage::PlacementChanged => state.placement_changed(),
            UnreadMessage::MarksOutdated(user) => state.home_moved(user),
            UnreadMessage::Answer(answer, guard) => {
                if matches!(answer, Answer::Latest(_)) {
                    passes.add_late_news();
                }
                // The lookups that follow a load belong to the session's start, too.
                starting = guard.filter(|_| matches!(answer, Answer::User { .. }));
                state.answered(answer, out);
            }
            UnreadMessage::Notify => {
                self.announce(unannounced);
                self.tick(state, passes, now, out);
            }
            UnreadMessage::PassEnded(unsent) => {
                passes.ended(now);
                state.add_to_backlog(unsent);
            }
            UnreadMessage::Flush(done) => {
                self.announce(unannounced);
                let _ = done.send(()); // the caller has stopped waiting
            }
        }
        state.begin_queries(out);
        out.drain(..).for_each(|output| self.act(&myself, passes, output, &starting));
        self.write(&myself, state, passes.due(now));
        ticker.quiet_ticks = if is_quiet { ticker.quiet_ticks.saturating_add(1) } else { 0 };
        if ticker.quiet_ticks < QUIET_TICKS || state.needs_rounds() {
            self.ticks.request();
        }
        Ok(())
    }
}

impl UnreadActor {
    fn announce(&self, unannounced: &mut Unannounced) {
        let updates = Vec::from_iter(unannounced.drain());
        exchange::announce_updates(&self.remote, &self.followers, &updates);
        self.remote.send_progress();
    }

    fn tick(&self, state: &mut UnreadState, passes: &mut Passes, now: Instant, out: &mut Vec<Output>) {
        self.followers.expire(now);
        if self.remote.losses.is_partitioned(&self.remote.others(), now) {
            self.sources.owners.summaries.outdate(Loss::Any);
        }
        for loss in self.remote.losses.take_due(now) {
            self.sources.owners.summaries.outdate(loss);
            self.remote.feeds.cluster_changed(true);
            self.remote.repeat_relayed(loss);
            state.repair(loss, now);
            if let Loss::Of(failed, _) = loss {
                self.remote.report_failed_substitute(failed);
            }
        }
        state.plan_repairs(now);
        state.tidy();
        if passes.take_news(now) {
            state.send_news(out);
            state.send_totals(out);
            state.send_all_owed(out);
        }
    }

    fn write(&self, myself: &ActorRef<UnreadMessage>, state: &mut UnreadState, due: Due) {
        match due {
            Due::Few(writes) => {
                state.add_to_backlog(
                    writes.into_iter().filter_map(|write| write.perform(&*self.environment.encode)),
                );
            }
            Due::Pass(shares) => {
                let (encoder, myself) = (Arc::clone(&self.environment.encode), myself.clone());
                tokio::spawn(async move {
                    let unsent = passes::run(shares, encoder).await;
                    let _ = myself.cast(UnreadMessage::PassEnded(unsent)); // fails only while the node stops
                });
            }
        }
    }

    fn act(
        &self,
        myself: &ActorRef<UnreadMessage>,
        passes: &mut Passes,
        output: Output,
        starting: &StartGuard,
    ) {
        match output {
            Output::Push(session, frame, class) => passes.add(Write::Frame(session, frame, class)),
            Output::PushLatest(session, latest, heads) => passes.add(Write::Latest(session, latest, heads)),
            Output::Notify(session, notice) => passes.add(Write::Notice(session, notice)),
            Output::Query(query) => {
                // The task keeps the guard, because its reads go on if the session ends.
                let (sources, myself, starting) =
                    (Arc::clone(&self.sources), myself.clone(), starting.clone());
                // A cast fails only while the node stops.
                let tell = move |answer| _ = myself.cast(UnreadMessage::Answer(answer, starting.clone()));
                tokio::spawn(async move { sources.answer(query, tell).await });
            }
            Output::DeleteMentions { user, room, upto } => {
                let store = Arc::clone(&self.environment.store);
                tokio::spawn(async move {
                    if let Err(error) = store.delete_mentions(user, room, upto).await {
                        tracing::debug!(%error, "read mentions stay stored until the room is read again");
                    }
                });
            }
        }
    }
}

//! Tells sessions the heads and unread counts of rooms that they have not opened, at most once a second.
//!
//! One actor for each node knows which sessions belong to members of which room. So a message in a large room costs
//! one update here, not one for each member.
//!
//! * [`state`] decides, and this file acts;
//! * [`query`]: all that the state asks the store and the owners of rooms, and their answers;
//! * [`in_flight`]: which lookups wait for an earlier one;
//! * [`owners`]: the request for counts to the nodes on which rooms are placed;
//! * [`summaries`] and their [`cache`]: what these nodes answer from;
//! * [`overviews`] and [`overview_calls`]: the same for the rest of a room list, such as names and last messages;
//! * [`exchange`]: heads on their way between nodes, with entries for their [`followers`];
//! * [`cluster`] and [`losses`]: which events of the cluster have users loaded again;
//! * [`passes`]: how frames are written to many sessions, which share each [`latest_frame`] and [`preview`].

mod cache;
mod cluster;
mod exchange;
mod followers;
mod in_flight;
mod latest_frame;
mod losses;
mod overview_calls;
mod overviews;
mod owners;
mod passes;
mod preview;
mod query;
mod state;
mod summaries;

use std::{collections::HashMap, sync::Arc, time::Duration};

use dashmap::{DashMap, Entry};
use protocol::{RoomId, Seq, SessionId, UserId, server::ThreadHead};
use ractor::{Actor, ActorCell, ActorProcessingErr, ActorRef, SpawnErr};
use store::{
    StoreError,
    rules::reading::overview::RoomOverview,
    traits::{
        marks::ReadMark,
        members::{MemberRecord, MemberState},
    },
};
use tokio::{sync::oneshot, time::Instant};

use self::{
    followers::Followers,
    in_flight::InFlight,
    losses::Losses,
    overview_calls::OverviewCalls,
    owners::Owners,
    passes::{Due, Passes, Unsent, Write},
    query::{Answer, Sources},
    state::{Output, UnreadState},
    summaries::Summaries,
};
pub(crate) use self::{overviews::Overviews, query::RoomLookups};
use crate::{
    environment::Environment,
    messages::ReadPosition,
    remote::RemoteNodes,
    room_counts::HeadUpdate,
    session::{Session, StartGuard},
};

/// Stands for all members of a room that was deleted. No user has this id.
pub(crate) const EVERYBODY: UserId = UserId::from_u128(0);
/// How often heads are sent.
const NOTIFY_EVERY: Duration = Duration::from_secs(1);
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
    sources: Arc<Sources>,
    overview_calls: Arc<OverviewCalls>,
    losses: Arc<Losses>,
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
    RemoteHeads(Vec<(RoomId, HeadUpdate)>),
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
    /// This node may have missed something of any user.
    Outdated,
    /// This node may have missed read marks of a user.
    MarksOutdated(UserId),
    /// The answer to a query of the state.
    Answer(Answer),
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
        let summaries = Arc::new(Summaries::new(Arc::clone(&environment.store), Arc::clone(&remote)));
        let overview_calls =
            Arc::new(OverviewCalls::new(Arc::clone(&remote), Arc::clone(&summaries.overviews)));
        let owners = Owners::new(Arc::clone(&remote), summaries);
        let sources = Arc::new(Sources::new(Arc::clone(&environment.store), owners));
        let losses = Arc::new(Losses::new(Arc::clone(&remote)));
        let followers = Arc::new(Followers::default());
        let actor = UnreadActor {
            environment,
            remote,
            changed_heads: changed_heads.clone(),
            sources: sources.clone(),
            losses: losses.clone(),
            followers: followers.clone(),
        };
        let (actor, _) = UnreadActor::spawn_linked(None, actor, (), parent).await?;
        Ok(Self { actor, changed_heads, sources, overview_calls, losses, followers })
    }

    /// Sets how rooms are asked. They start after this actor, which they tell of new entries.
    pub(crate) fn ask_rooms_by(&self, lookups: Box<dyn RoomLookups>) {
        let _ = self.sources.rooms.set(lookups); // it is set once, at the start
    }

    /// What this node knows of the rooms that are placed on it.
    pub(crate) fn summaries(&self) -> &Summaries {
        &self.sources.owners.summaries
    }

    /// The overviews of those of a few hundred rooms whose owners give one.
    pub(crate) async fn overviews(&self, rooms: &[RoomId]) -> Result<Vec<Arc<RoomOverview>>, StoreError> {
        self.overview_calls.of(rooms).await
    }

    /// How far a user has read those of these durable rooms that they have joined.
    pub(crate) async fn positions(
        &self,
        user: UserId,
        memberships: &[(RoomId, MemberRecord)],
    ) -> Result<HashMap<RoomId, ReadPosition>, StoreError> {
        self.sources.positions(user, memberships).await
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
        match self.changed_heads.entry(room) {
            Entry::Occupied(mut earlier) => earlier.get_mut().merge(update),
            Entry::Vacant(place) => _ = place.insert(update),
        }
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

    pub(crate) fn member(&self, user: UserId, room: RoomId, state: MemberState, head: Seq) {
        if user == EVERYBODY {
            self.summaries().deleted(room);
        }
        self.tell(UnreadMessage::Member { user, room, state, head });
    }

    /// This node may have missed something that happened on others: all users are loaded again.
    pub(crate) fn outdate(&self) {
        self.summaries().outdate();
        self.tell(UnreadMessage::Outdated);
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
    sources: Arc<Sources>,
    losses: Arc<Losses>,
    followers: Arc<Followers>,
}

impl Actor for UnreadActor {
    type Msg = UnreadMessage;
    type State = (UnreadState, Passes, InFlight);
    type Arguments = ();

    async fn pre_start(
        &self,
        myself: ActorRef<UnreadMessage>,
        (): (),
    ) -> Result<Self::State, ActorProcessingErr> {
        myself.send_interval(NOTIFY_EVERY, || UnreadMessage::Notify);
        Ok((UnreadState::new(self.remote.peers().is_none()), Passes::default(), InFlight::default()))
    }

    async fn handle(
        &self,
        myself: ActorRef<UnreadMessage>,
        message: UnreadMessage,
        (state, passes, in_flight): &mut Self::State,
    ) -> Result<(), ActorProcessingErr> {
        self.changed_heads.retain(|room, update| {
            state.local_head_changed(*room, std::mem::take(update));
            false
        });
        let (out, now) = (&mut Vec::new(), Instant::now());
        let mut starting = None;
        match message {
            UnreadMessage::Connect(session, guard) => {
                let (user, id) = (session.user, session.id);
                state.connect(session, out);
                state.keep_until_told(user, id, guard.clone());
                starting = guard;
            }
            UnreadMessage::Disconnect { user, session } => state.disconnect(user, session),
            UnreadMessage::Left(user) => state.left(user),
            UnreadMessage::Open { user, session, room, open } => state.open(user, session, room, open),
            UnreadMessage::RemoteHeads(updates) => {
                for (room, update) in updates {
                    state.remote_head_changed(room, update);
                }
            }
            UnreadMessage::ReadMarks(marks) => {
                marks
                    .into_iter()
                    .for_each(|ReadMark { user, room, seq }| state.mark_read(user, room, seq, out));
                state::merge_mark_lookups(out);
            }
            UnreadMessage::Thread { users, thread } => state.thread(&users, thread, out),
            UnreadMessage::Member { user: EVERYBODY, room, .. } => state.room_deleted(room, out),
            UnreadMessage::Member { user, room, state: to, head } => state.member(user, room, to, head, out),
            UnreadMessage::Author { user, room } => state.add_author(user, room),
            UnreadMessage::ProfileChanged(user) => state.profile_changed(user, out),
            UnreadMessage::Outdated => self.outdate(state, now),
            UnreadMessage::MarksOutdated(user) => state.outdate_marks(user, now),
            UnreadMessage::Answer(answer) => {
                if matches!(answer, Answer::Latest(_)) {
                    passes.add_late_news();
                }
                out.extend(in_flight.ended(&answer).map(Output::Query));
                state.answered(answer, out);
            }
            UnreadMessage::Notify => self.tick(state, passes, now, out),
            UnreadMessage::PassEnded(unsent) => {
                passes.ended(now);
                state.add_to_backlog(unsent);
            }
            UnreadMessage::Flush(done) => {
                exchange::broadcast_heads(&self.remote, &self.followers, state.take_for_others());
                let _ = done.send(()); // the caller has stopped waiting
            }
        }
        out.drain(..).for_each(|output| self.act(&myself, passes, in_flight, output, &starting));
        self.write(&myself, state, passes.due(now));
        Ok(())
    }
}

impl UnreadActor {
    fn tick(&self, state: &mut UnreadState, passes: &mut Passes, now: Instant, out: &mut Vec<Output>) {
        exchange::broadcast_heads(&self.remote, &self.followers, state.take_for_others());
        self.followers.expire(now);
        let may_be_lost = self.losses.tick(now);
        if may_be_lost || self.losses.is_partitioned(now) {
            self.sources.owners.summaries.outdate();
        }
        if may_be_lost {
            self.outdate(state, now);
        }
        state.look_up_deletions(out);
        if passes.take_news(now) {
            state.send_news(out);
            state.send_totals(out);
            state.send_backlog(out);
        }
        state.reload_outdated(now, out);
    }

    fn outdate(&self, state: &mut UnreadState, now: Instant) {
        state.outdate(now);
        self.remote.feeds.cluster_changed(true);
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
        in_flight: &mut InFlight,
        output: Output,
        starting: &StartGuard,
    ) {
        match output {
            Output::Push(session, frame, class) => passes.add(Write::Frame(session, frame, class)),
            Output::PushLatest(session, latest, heads) => passes.add(Write::Latest(session, latest, heads)),
            Output::PushTotals(session, totals) => passes.add(Write::Totals(session, totals)),
            Output::PushChanged(session, user) => passes.add(Write::Changed(session, user)),
            Output::Notify(session, notice) => passes.add(Write::Notice(session, notice)),
            Output::Query(query) => {
                let Some(query) = in_flight.begin(query) else { return };
                let (sources, myself) = (Arc::clone(&self.sources), myself.clone());
                let starting = starting.clone();
                tokio::spawn(async move {
                    let answer = sources.answer(query).await;
                    drop(starting); // not earlier: the reads go on if the session ends
                    let _ = myself.cast(UnreadMessage::Answer(answer)); // fails only while the node stops
                });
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

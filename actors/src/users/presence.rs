//! Who is online, and which sessions want to know. One actor for each node. Changes are collected and sent together.

use std::{
    collections::{HashMap, HashSet},
    sync::Arc,
};

use protocol::{
    ErrorCode, Millis, ServerFrame, SessionId, UserId,
    client::PresenceStatus,
    limits,
    server::{Changed, Error as ErrorFrame, Presence as PresenceFrame, UserPresence},
};
use ractor::{Actor, ActorProcessingErr, ActorRef};
use tokio::{sync::oneshot, time::Instant};

use crate::{
    bot_owners,
    environment::Environment,
    session::{FrameClass, Session},
};

/// How long a change waits for others, with which it is sent.
const NOTIFY_AFTER: std::time::Duration = std::time::Duration::from_millis(250);

/// The handle to the actor. Cheap to clone.
#[derive(Clone)]
pub(crate) struct PresenceHandle(pub(crate) ActorRef<PresenceMessage>);

/// A message to the actor.
pub(crate) enum PresenceMessage {
    /// What others see of this user from now on.
    Shown { user: UserId, status: PresenceStatus, at: Millis },
    /// A session watches these users. What it may see was looked up from `since` on.
    Watch { session: Session, users: Vec<(UserId, WatchAccess)>, since: Instant },
    /// A session stops watching these users.
    Unwatch { session: SessionId, users: Vec<UserId> },
    /// A session is gone.
    Forget(SessionId),
    /// A user has left a room or blocked somebody. Whoever shares no other room with them must not see their status any
    /// more.
    Left(UserId),
    /// These users share no room with `user` any more.
    StopWatching { user: UserId, others: Vec<UserId> },
    /// This user's profile has changed.
    ProfileChanged(UserId),
    /// Tell what others see of this user.
    Status { user: UserId, reply: oneshot::Sender<PresenceStatus> },
    /// Send the collected changes.
    Notify,
}

/// Never leaves this process.
impl ractor::Message for PresenceMessage {}

/// What a watcher may see of a user.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum WatchAccess {
    /// Nothing, because they share no room.
    Denied,
    /// The status, and when the user was last seen.
    Allowed { last_seen: Option<Millis> },
}

impl PresenceHandle {
    pub(crate) fn cast(&self, message: PresenceMessage) {
        let _ = self.0.cast(message); // fails only while the node stops
    }
}

/// Statuses and watchers.
#[derive(Default)]
pub(crate) struct PresenceState {
    /// Users who are not offline.
    shown: HashMap<UserId, PresenceStatus>,
    watchers: HashMap<UserId, Vec<SessionId>>,
    sessions: HashMap<SessionId, Watcher>,
    changed: HashMap<UserId, Millis>,
    changed_profiles: HashSet<UserId>,
    /// Whether the timer for sending these changes runs.
    is_notifying: bool,
    /// When somebody left a room or blocked somebody last.
    left_at: Option<Instant>,
}

struct Watcher {
    session: Session,
    users: HashSet<UserId>,
}

impl PresenceState {
    fn show(&mut self, user: UserId, status: PresenceStatus, at: Millis) {
        let before = match status {
            PresenceStatus::Offline | PresenceStatus::Invisible => self.shown.remove(&user),
            PresenceStatus::Online | PresenceStatus::Away | PresenceStatus::Dnd => {
                self.shown.insert(user, status)
            }
        };
        if before.unwrap_or(PresenceStatus::Offline) != self.status(user) {
            self.changed.insert(user, at);
        }
    }

    fn status(&self, user: UserId) -> PresenceStatus {
        self.shown.get(&user).copied().unwrap_or(PresenceStatus::Offline)
    }

    /// Starts watching users and returns their status. Users beyond the limit of a session are left out.
    fn watch(&mut self, session: Session, users: Vec<(UserId, WatchAccess)>) -> Vec<UserPresence> {
        let id = session.id;
        let watching = self.sessions.entry(id).or_insert(Watcher { session, users: HashSet::new() });
        let mut now = Vec::with_capacity(users.len());
        for (user, visible) in users {
            let WatchAccess::Allowed { last_seen } = visible else {
                now.push(UserPresence { user, status: PresenceStatus::Offline, last_seen: None });
                continue;
            };
            if watching.users.len() >= limits::WATCHED_USERS && !watching.users.contains(&user) {
                continue;
            }
            if watching.users.insert(user) {
                self.watchers.entry(user).or_default().push(id);
            }
            let status = self.shown.get(&user).copied().unwrap_or(PresenceStatus::Offline);
            let last_seen = last_seen.filter(|_| status == PresenceStatus::Offline);
            now.push(UserPresence { user, status, last_seen });
        }
        now
    }

    fn unwatch(&mut self, session: SessionId, users: &[UserId]) {
        for user in users {
            let watched = self.sessions.get_mut(&session).is_some_and(|watching| watching.users.remove(user));
            if watched {
                self.forget_watcher(*user, session);
            }
        }
    }

    fn forget(&mut self, session: SessionId) {
        let Some(watching) = self.sessions.remove(&session) else { return };
        watching.users.into_iter().for_each(|user| self.forget_watcher(user, session));
    }

    fn forget_watcher(&mut self, user: UserId, session: SessionId) {
        let Some(watchers) = self.watchers.get_mut(&user) else { return };
        watchers.retain(|other| *other != session);
        if watchers.is_empty() {
            self.watchers.remove(&user);
        }
    }

    /// Users whom this user watches, and those who watch them.
    fn seen_with(&self, user: UserId) -> Vec<UserId> {
        let watched_by = self.watchers.get(&user).into_iter().flatten();
        let watching = watched_by.filter_map(|id| Some(self.sessions.get(id)?.session.user));
        let own = self.sessions.values().filter(|watching| watching.session.user == user);
        let seen = own.flat_map(|watching| watching.users.iter().copied());
        let others: HashSet<UserId> = watching.chain(seen).filter(|other| *other != user).collect();
        others.into_iter().collect()
    }

    /// Ends watching between two users; returns the sessions that have to be told, each with the user who disappears.
    fn stop_watching(&mut self, user: UserId, other: UserId) -> Vec<(Session, UserId)> {
        let mut told = Vec::new();
        for (watcher, watched) in [(user, other), (other, user)] {
            for id in self.watchers.get(&watched).cloned().unwrap_or_default() {
                let Some(watching) = self.sessions.get(&id).filter(|its| its.session.user == watcher) else {
                    continue;
                };
                told.push((watching.session.clone(), watched));
                self.unwatch(id, &[watched]);
            }
        }
        told
    }

    /// The changes since the last time, by session.
    fn take_changes(&mut self) -> Vec<(Session, Vec<UserPresence>)> {
        let mut by_session: HashMap<SessionId, Vec<UserPresence>> = HashMap::new();
        for (user, at) in std::mem::take(&mut self.changed) {
            let status = self.status(user);
            let last_seen = (status == PresenceStatus::Offline).then_some(at);
            for session in self.watchers.get(&user).into_iter().flatten() {
                by_session.entry(*session).or_default().push(UserPresence { user, status, last_seen });
            }
        }
        let with_session = |(id, users)| Some((self.sessions.get(&id)?.session.clone(), users));
        by_session.into_iter().filter_map(with_session).collect()
    }

    /// The profiles that have changed since the last time, by session. The sessions of these users themselves were told at once.
    fn take_changed_profiles(&mut self) -> Vec<(Session, Vec<UserId>)> {
        let mut by_session: HashMap<SessionId, (Session, Vec<UserId>)> = HashMap::new();
        for user in std::mem::take(&mut self.changed_profiles) {
            let watchers =
                self.watchers.get(&user).into_iter().flatten().filter_map(|id| self.sessions.get(id));
            for Watcher { session, .. } in watchers.filter(|watcher| watcher.session.user != user) {
                by_session.entry(session.id).or_insert_with(|| (session.clone(), Vec::new())).1.push(user);
            }
        }
        by_session.into_values().collect()
    }
}

/// The actor.
pub(crate) struct PresenceActor {
    pub(crate) environment: Environment,
}

impl PresenceActor {
    /// Looks up which of `others` share no room with `user` any more.
    fn find_strangers(&self, myself: &ActorRef<PresenceMessage>, user: UserId, others: Vec<UserId>) {
        if others.is_empty() {
            return;
        }
        let (store, myself) = (Arc::clone(&self.environment.store), myself.clone());
        tokio::spawn(async move {
            // If the store fails, nobody is shown.
            let sharing = bot_owners::visible_to(&*store, user, &others).await.unwrap_or_default();
            let others = others.into_iter().filter(|other| !sharing.contains(other)).collect();
            let _ = myself.cast(PresenceMessage::StopWatching { user, others }); // fails only while the node stops
        });
    }

    /// Tells a session that some of the users are beyond its limit.
    fn refuse_others(&self, session: &Session, count: usize) {
        let message = format!("{count} users are not watched: at most {} can be", limits::WATCHED_USERS);
        let code = ErrorCode::TooMany;
        let error = ErrorFrame { id: None, code, message, room: None, retry_after_ms: None };
        self.push_frame(session, &ServerFrame::Error(error), FrameClass::Answer);
    }

    fn push(&self, session: &Session, users: Vec<UserPresence>, class: FrameClass) {
        self.push_frame(session, &ServerFrame::Presence(PresenceFrame { users }), class);
    }

    fn push_frame(&self, session: &Session, frame: &ServerFrame, class: FrameClass) {
        let bytes = self.environment.encode.encode(frame, session.outbox.encoding());
        let _ = session.outbox.push(&[bytes], class); // if it is full, presence is dropped first
    }
}

impl Actor for PresenceActor {
    type Msg = PresenceMessage;
    type State = PresenceState;
    type Arguments = ();

    async fn pre_start(
        &self,
        _: ActorRef<PresenceMessage>,
        (): (),
    ) -> Result<PresenceState, ActorProcessingErr> {
        Ok(PresenceState::default())
    }

    async fn handle(
        &self,
        myself: ActorRef<PresenceMessage>,
        message: PresenceMessage,
        state: &mut PresenceState,
    ) -> Result<(), ActorProcessingErr> {
        match message {
            PresenceMessage::Shown { user, status, at } => state.show(user, status, at),
            PresenceMessage::Watch { session, users, since } => {
                if state.left_at.is_some_and(|left| left >= since) {
                    // It may have been looked up just before that.
                    let others = users.iter().map(|(user, _)| *user).filter(|user| *user != session.user);
                    self.find_strangers(&myself, session.user, others.collect());
                }
                let asked = users.len();
                let now = state.watch(session.clone(), users);
                if now.len() < asked {
                    self.refuse_others(&session, asked - now.len());
                }
                if !now.is_empty() {
                    self.push(&session, now, FrameClass::Answer);
                }
            }
            PresenceMessage::Unwatch { session, users } => state.unwatch(session, &users),
            PresenceMessage::Forget(session) => state.forget(session),
            PresenceMessage::Left(user) => {
                state.left_at = Some(Instant::now());
                self.find_strangers(&myself, user, state.seen_with(user));
            }
            PresenceMessage::StopWatching { user, others } => {
                for (session, watched) in
                    others.into_iter().flat_map(|other| state.stop_watching(user, other))
                {
                    let gone =
                        UserPresence { user: watched, status: PresenceStatus::Offline, last_seen: None };
                    self.push(&session, vec![gone], FrameClass::Answer);
                }
            }
            PresenceMessage::ProfileChanged(user) => _ = state.changed_profiles.insert(user),
            PresenceMessage::Status { user, reply } => _ = reply.send(state.status(user)),
            PresenceMessage::Notify => {
                state.is_notifying = false;
                for (session, users) in state.take_changes() {
                    self.push(&session, users, FrameClass::Ephemeral);
                }
                for (session, profiles) in state.take_changed_profiles() {
                    let changed = ServerFrame::Changed(Changed { profiles, preferences: false, all: false });
                    self.push_frame(&session, &changed, FrameClass::Ephemeral);
                }
            }
        }
        if !(state.is_notifying || state.changed.is_empty() && state.changed_profiles.is_empty()) {
            state.is_notifying = true;
            myself.send_after(NOTIFY_AFTER, || PresenceMessage::Notify);
        }
        Ok(())
    }
}

//! The sessions of this node, by id and by user. Messages from other nodes find their sessions here.

use std::sync::{
    Arc,
    atomic::{AtomicU64, Ordering},
};

use dashmap::{DashMap, mapref::entry::Entry::Occupied};
use protocol::{CloseCode, DeviceId, Millis, SessionId, UserId, client::PresenceStatus, limits};
use store::rules::programs::backends::BackendId;
use tokio::sync::oneshot;

use crate::session::{Notice, Refusal, Session};

/// Sign-ins of one user that are remembered while they have no session. One more replaces the oldest, for which the
/// store is asked again.
const MAX_REMEMBERED: usize = 8;

/// The sessions that a sign-out ends.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum SignOutScope {
    /// Those of this sign-in.
    Device(DeviceId),
    /// All of the user but those of this sign-in.
    AllExcept(Option<DeviceId>),
}

/// All sessions of this node whose user is known.
pub(crate) struct LocalSessions {
    users: DashMap<UserId, UserSessions>,
    sessions: DashMap<SessionId, Session>,
    /// Sessions that wait for an answer of a home on another node; each has a deadline.
    waiting: DashMap<SessionId, oneshot::Sender<Option<Refusal>>>,
    per_s: u32,
    burst: u32,
    /// A single node hears of every sign-out. In a cluster some may be missed, so no sign-in is remembered.
    is_single_node: bool,
}

/// The sessions of one user.
struct UserSessions {
    allowance: Arc<Allowance>,
    sockets: Vec<LocalSession>,
    /// Valid sign-ins whose last session has gone.
    remembered: Vec<DeviceId>,
}

/// A session, and the status that its user has chosen on it.
#[derive(Clone)]
pub(crate) struct LocalSession {
    pub(crate) session: Session,
    pub(crate) status: Option<PresenceStatus>,
    sign_in: SignInState,
}

/// What is known of a session's sign-in.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum SignInState {
    /// The store was not asked yet.
    Unknown,
    /// The store knew it, and no sign-out came since.
    Valid,
    /// The user signed out, and the session was told.
    Ended,
}

/// The result of adding a session.
pub(crate) struct Added {
    /// The rate limit that the user's sessions on this node share.
    pub(crate) allowance: Arc<Allowance>,
    /// Whether the sign-in is known to be valid, so that the store need not be asked.
    pub(crate) is_signed_in: bool,
}

impl LocalSessions {
    /// Each user may send `per_s` messages a second, and `burst` at once.
    pub(crate) fn new(per_s: u32, burst: u32, is_single_node: bool) -> Self {
        let (users, sessions, waiting) = (DashMap::new(), DashMap::new(), DashMap::new());
        Self { users, sessions, waiting, per_s, burst, is_single_node }
    }

    /// Adds an identified session, which is told of a sign-out from now on. Ask the store about the sign-in only
    /// after this call: in the other order a sign-out between the two would be missed.
    pub(crate) fn add(&self, session: &Session) -> Added {
        self.sessions.insert(session.id, session.clone());
        let mut local = self.users.entry(session.user).or_insert_with(|| UserSessions {
            allowance: Arc::new(Allowance::new(self.per_s, self.burst)),
            sockets: Vec::with_capacity(1),
            remembered: Vec::new(),
        });
        let is_signed_in = self.is_single_node && local.is_signed_in(session.device);
        if local.sockets.iter().all(|socket| socket.session.id != session.id) {
            let sign_in = if is_signed_in { SignInState::Valid } else { SignInState::Unknown };
            local.sockets.push(LocalSession { session: session.clone(), status: None, sign_in });
        }
        Added { allowance: Arc::clone(&local.allowance), is_signed_in }
    }

    /// Notes that the store knows the session's sign-in.
    pub(crate) fn confirm_sign_in(&self, session: &Session) {
        let Some(mut local) = self.users.get_mut(&session.user) else { return };
        let socket = local.sockets.iter_mut().find(|socket| socket.session.id == session.id);
        if let Some(socket) = socket.filter(|socket| socket.sign_in == SignInState::Unknown) {
            socket.sign_in = SignInState::Valid;
        }
    }

    /// Removes a session. A valid sign-in is remembered until [`Self::forget`].
    pub(crate) fn leave(&self, user: UserId, session: SessionId) {
        self.sessions.remove(&session);
        self.waiting.remove(&session);
        let Occupied(mut entry) = self.users.entry(user) else { return };
        let UserSessions { sockets, remembered, .. } = entry.get_mut();
        let gone = sockets.iter().position(|socket| socket.session.id == session);
        let gone = gone.map(|place| sockets.swap_remove(place));
        let stands = gone.filter(|socket| self.is_single_node && socket.sign_in == SignInState::Valid);
        if let Some(device) = stands.map(|socket| socket.session.device).filter(|it| !remembered.contains(it))
        {
            remembered.truncate(MAX_REMEMBERED - 1);
            remembered.insert(0, device);
        }
        if sockets.is_empty() && remembered.is_empty() {
            entry.remove();
        }
    }

    /// Drops what is remembered of a user who has left.
    pub(crate) fn forget(&self, user: UserId) {
        self.users.remove_if(&user, |_, local| local.sockets.is_empty());
    }

    /// Waits for the user's home, which says whether the session may stay.
    pub(crate) fn await_registration(&self, session: SessionId) -> oneshot::Receiver<Option<Refusal>> {
        let (reply, answer) = oneshot::channel();
        self.waiting.insert(session, reply);
        answer
    }

    /// Passes on the answer of the home: a refusal, if there is one.
    ///
    /// # Errors
    /// The same if nobody waits for it.
    pub(crate) fn registration_answered(
        &self,
        session: SessionId,
        refusal: Option<Refusal>,
    ) -> Result<(), Option<Refusal>> {
        match self.waiting.remove(&session) {
            Some((_, waiting)) => waiting.send(refusal),
            None => Err(refusal),
        }
    }

    pub(crate) fn session(&self, session: SessionId) -> Option<Session> {
        self.sessions.get(&session).map(|session| session.clone())
    }

    /// The sessions of one user.
    pub(crate) fn of(&self, user: UserId) -> Vec<LocalSession> {
        self.users.get(&user).map(|local| local.sockets.clone()).unwrap_or_default()
    }

    /// Users with a session, or with a remembered sign-in.
    pub(crate) fn users(&self) -> Vec<UserId> {
        self.users.iter().map(|local| *local.key()).collect()
    }

    /// How many sessions there are.
    pub(crate) fn len(&self) -> usize {
        self.sessions.len()
    }

    /// Stores the status that a user has chosen on a session.
    pub(crate) fn set_status(&self, user: UserId, session: SessionId, status: PresenceStatus) {
        let Some(mut local) = self.users.get_mut(&user) else { return };
        let socket = local.sockets.iter_mut().find(|socket| socket.session.id == session);
        if let Some(socket) = socket {
            socket.status = Some(status);
        }
    }

    /// Divides the user's rate limit by the number of nodes on which they have sessions.
    pub(crate) fn share(&self, user: UserId, nodes: u16) {
        if let Some(local) = self.users.get(&user) {
            local.allowance.share(nodes);
        }
    }

    /// Ends the sessions of a backend's users, whose clients then get new tokens. Sessions don't know which key has signed theirs.
    pub(crate) fn expire_tokens_of(&self, backend: BackendId) {
        for user in self.users().into_iter().filter(|user| BackendId::of_user(*user) == Some(backend)) {
            self.sign_out(user, SignOutScope::AllExcept(None), CloseCode::TokenExpired);
        }
    }

    /// Ends sessions. They remove themselves.
    pub(crate) fn sign_out(&self, user: UserId, which: SignOutScope, code: CloseCode) {
        let Some(mut local) = self.users.get_mut(&user) else { return };
        let ends = |device: DeviceId| match which {
            SignOutScope::Device(ended) => device == ended,
            SignOutScope::AllExcept(except) => Some(device) != except,
        };
        local.remembered.retain(|device| !ends(*device));
        let mut ended = Vec::new();
        for socket in local.sockets.iter_mut().filter(|socket| ends(socket.session.device)) {
            socket.sign_in = SignInState::Ended;
            ended.push(Arc::clone(&socket.session.outbox));
        }
        drop(local);
        ended.iter().for_each(|outbox| outbox.notify(Notice::End(code)));
    }
}

impl UserSessions {
    /// Whether a sign-in is known to be valid.
    fn is_signed_in(&self, device: DeviceId) -> bool {
        let stands =
            |socket: &LocalSession| socket.session.device == device && socket.sign_in == SignInState::Valid;
        self.remembered.contains(&device) || self.sockets.iter().any(stands)
    }
}

/// Most refused sends whose retries are spread over time: two sessions with a full window.
const SPREAD_RETRIES: Millis = 2 * limits::WINDOW_SENDS as Millis;

/// The rate limit that the sessions of one user share on this node.
///
/// It is the generic cell rate algorithm (ITU-T I.371): a single number says when the allowance will be full again.
#[derive(Debug)]
pub struct Allowance {
    full_at: AtomicU64,
    /// When the last refused send may come again.
    last_retry: AtomicU64,
    /// Milliseconds that one send costs now.
    per_send: AtomicU64,
    /// Milliseconds that one send costs while the user is on one node only.
    alone: Millis,
    burst: Millis,
}

impl Allowance {
    /// Allows `per_s` sends a second and `burst` at once; both are at least 1.
    pub fn new(per_s: u32, burst: u32) -> Self {
        let alone = (1_000 / Millis::from(per_s.max(1))).max(1);
        let burst = alone * Millis::from(burst.max(1));
        let (full_at, last_retry) = (AtomicU64::new(0), AtomicU64::new(0));
        Self { full_at, last_retry, per_send: AtomicU64::new(alone), alone, burst }
    }

    /// Takes one send out of the allowance.
    ///
    /// # Errors
    /// Milliseconds to wait when it is used up. Who is refused later waits longer, so that all who come again when told
    /// are accepted.
    pub fn take(&self, now: Millis) -> Result<(), Millis> {
        let per_send = self.per_send.load(Ordering::Relaxed);
        let mut wait = 0;
        let next = |full_at: Millis| {
            let taken = full_at.max(now) + per_send;
            wait = taken.saturating_sub(now + self.burst.max(per_send));
            (wait == 0).then_some(taken)
        };
        match self.full_at.try_update(Ordering::Relaxed, Ordering::Relaxed, next) {
            Ok(_) => Ok(()),
            Err(_) => Err(self.next_retry(now + wait, per_send) - now),
        }
    }

    /// When the next refused send may come again, if the first one fits at `first`.
    fn next_retry(&self, first: Millis, per_send: Millis) -> Millis {
        let next = |last: Millis| (last + per_send).clamp(first, first + per_send * SPREAD_RETRIES);
        let last = self.last_retry.try_update(Ordering::Relaxed, Ordering::Relaxed, |last| Some(next(last)));
        next(last.unwrap_or_else(|last| last))
    }

    /// Makes each send cost `nodes` times as much: every node enforces its share of the limit.
    fn share(&self, nodes: u16) {
        self.per_send.store(self.alone * Millis::from(nodes.max(1)), Ordering::Relaxed);
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::test_support::session;

    const USER: UserId = UserId::from_u128(1);

    /// Whether the sign-in is known to be valid when another session of it comes.
    fn is_signed_in(sockets: &LocalSessions, device: DeviceId) -> bool {
        let comes = Session { device, ..session(USER, 99).0 };
        let is_signed_in = sockets.add(&comes).is_signed_in;
        sockets.leave(USER, comes.id);
        is_signed_in
    }

    #[test]
    fn a_sign_in_is_remembered_from_its_confirmation_to_its_end() {
        let sockets = LocalSessions::new(1, 1, true);
        let (one, two) = (session(USER, 1).0, session(USER, 2).0);
        assert!(!sockets.add(&one).is_signed_in && !sockets.add(&two).is_signed_in);
        assert!(!is_signed_in(&sockets, one.device), "nobody has looked yet");
        sockets.confirm_sign_in(&one);
        sockets.confirm_sign_in(&two);
        assert!(is_signed_in(&sockets, one.device));
        sockets.leave(USER, one.id);
        sockets.leave(USER, two.id);
        assert!(is_signed_in(&sockets, one.device) && is_signed_in(&sockets, two.device));

        sockets.sign_out(USER, SignOutScope::Device(one.device), CloseCode::SignedOut);
        assert!(!is_signed_in(&sockets, one.device) && is_signed_in(&sockets, two.device));
        sockets.forget(USER);
        assert!(!is_signed_in(&sockets, two.device));
    }

    #[test]
    fn a_sign_in_that_ends_while_the_store_is_asked_is_not_remembered() {
        let sockets = LocalSessions::new(1, 1, true);
        let (one, told) = session(USER, 1);
        sockets.add(&one);
        sockets.sign_out(USER, SignOutScope::AllExcept(None), CloseCode::SignedOut);
        sockets.confirm_sign_in(&one);
        assert!(told.noticed(|notice| *notice == Notice::End(CloseCode::SignedOut)));
        assert!(!is_signed_in(&sockets, one.device));
        sockets.leave(USER, one.id);
        assert!(!is_signed_in(&sockets, one.device) && sockets.users.is_empty());
    }

    #[test]
    fn in_a_cluster_no_sign_in_is_remembered() {
        let sockets = LocalSessions::new(1, 1, false);
        let (one, _) = session(USER, 1);
        sockets.add(&one);
        sockets.confirm_sign_in(&one);
        assert!(!is_signed_in(&sockets, one.device));
        sockets.leave(USER, one.id);
        assert!(!is_signed_in(&sockets, one.device) && sockets.users.is_empty());
    }

    #[test]
    fn a_rate_limit_allows_a_burst_and_then_its_rate() {
        let allowance = Allowance::new(10, 3);
        assert_eq!([(); 3].map(|()| allowance.take(1_000)), [Ok(()); 3]);
        assert_eq!(allowance.take(1_000), Err(100));
        assert_eq!((allowance.take(1_100), allowance.take(1_100)), (Ok(()), Err(100)));
    }

    #[test]
    fn every_send_that_comes_again_when_told_is_accepted() {
        let allowance = Allowance::new(10, 3);
        let waits: Vec<Millis> = (0..33).filter_map(|_| allowance.take(1_000).err()).collect();
        assert_eq!(waits, (1..=30).map(|place| 100 * place).collect::<Vec<_>>());
        assert!(waits.iter().all(|wait| allowance.take(1_000 + wait).is_ok()));
    }

    #[test]
    fn a_rate_limit_is_divided_between_nodes() {
        let allowance = Allowance::new(10, 4);
        allowance.share(2);
        assert_eq!([(); 2].map(|()| allowance.take(1_000)), [Ok(()); 2]);
        assert_eq!(allowance.take(1_000), Err(200));
        allowance.share(1);
        assert_eq!(allowance.take(1_000), Err(300), "100 ms after the one before");
    }
}

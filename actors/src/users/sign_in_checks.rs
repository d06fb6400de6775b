//! Ends sessions whose sign-in has ended without this node being told: a node that signs somebody out tells all others once,
//! and the message is lost if its link is down or it fails just then. The store knows.

use std::{
    collections::HashSet,
    sync::{
        Arc, Mutex, PoisonError,
        atomic::{AtomicUsize, Ordering},
    },
    time::Duration,
};

use protocol::CloseCode;
use store::{
    StoreError,
    rules::{
        people::account_policy::Issued,
        programs::{backends::BackendId, bots::owner_of},
    },
};
use tokio::time::sleep;

use super::Users;
use crate::{
    local_sessions::LocalSession,
    peers::PeerId,
    session::{Notice, Session},
};

/// The pause after a failure of the store.
const RETRY_PAUSE: Duration = Duration::from_secs(1);

/// When sign-ins have to be checked.
#[derive(Debug, Default)]
pub(crate) struct SignInChecks {
    /// Nodes that can't tell this one anything at the moment.
    lost_links: Mutex<HashSet<PeerId>>,
    /// How often a check was requested since the one under way began, counting that one.
    requested: AtomicUsize,
}

impl SignInChecks {
    /// Notes whether the link to a node is up; returns whether it was lost before.
    fn set_link(&self, peer: PeerId, is_up: bool) -> bool {
        let mut lost = self.lost_links.lock().unwrap_or_else(PoisonError::into_inner);
        if is_up { lost.remove(&peer) } else { !lost.insert(peer) }
    }
}

impl Users {
    pub(crate) fn link_lost(&self, peer: PeerId) {
        self.sign_in_checks.set_link(peer, false);
    }

    pub(crate) fn link_up(&self, peer: PeerId) {
        if self.sign_in_checks.set_link(peer, true) {
            self.check_sign_ins();
        }
    }

    /// A node is gone. If it `has_failed`, it may have signed somebody out before it could tell. It may also just be paused, and sign
    /// somebody out before its link is up again, so that link stays lost.
    pub(crate) fn peer_gone(&self, peer: PeerId, has_failed: bool) {
        self.sign_in_checks.set_link(peer, !has_failed);
        if has_failed {
            self.check_sign_ins();
        }
    }

    /// Looks up the sign-ins of all sessions of this node, one after the other, so that the store has time for the rest.
    /// One check runs at a time; requests that come meanwhile share the next one.
    pub(crate) fn check_sign_ins(&self) {
        if self.sign_in_checks.requested.fetch_add(1, Ordering::AcqRel) > 0 {
            return;
        }
        let users = self.clone();
        tokio::spawn(async move {
            let checks = Arc::clone(&users.sign_in_checks);
            loop {
                let served = checks.requested.load(Ordering::Acquire);
                users.end_missed_sign_outs().await;
                if checks.requested.fetch_sub(served, Ordering::AcqRel) == served {
                    return;
                }
            }
        });
    }

    async fn end_missed_sign_outs(&self) {
        let sessions = &self.remote.sessions;
        for LocalSession { session, .. } in sessions.users().into_iter().flat_map(|user| sessions.of(user)) {
            let is_signed_in = loop {
                match self.is_signed_in(&session).await {
                    Ok(is_signed_in) => break is_signed_in,
                    Err(_) => sleep(RETRY_PAUSE).await,
                }
            };
            if !is_signed_in {
                session.outbox.notify(Notice::End(CloseCode::SignedOut));
            }
        }
    }

    async fn is_signed_in(&self, session: &Session) -> Result<bool, StoreError> {
        let (store, user) = (&*self.environment.store, session.user);
        if store.user(user).await?.is_some_and(|account| !account.may_act()) {
            return Ok(false);
        }
        if let Some(owner) = owner_of(store, user).await?
            && !Issued::Bot(user).is_valid(store, owner).await?
        {
            return Ok(false);
        }
        // The users of backends have no stored sign-ins.
        Ok(BackendId::of_user(user).is_some()
            || store
                .committed_sign_in(session.device)
                .await?
                .is_some_and(|one| one.expires_at > self.environment.clock.now()))
    }
}

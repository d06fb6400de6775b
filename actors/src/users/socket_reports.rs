//! Asks other nodes about the sockets of a user, for operators. The gateway writes the reports and reads them; here they
//! are only bytes.

use std::{
    sync::{Arc, OnceLock},
    time::Duration,
};

use futures_util::future::BoxFuture;
use protocol::{SessionId, UserId};
use tokio::sync::Semaphore;

use super::Users;
use crate::{
    peers::PeerId,
    remote::{
        rpc::PendingCalls,
        wire::{PeerMessage, RawId},
    },
};

/// How long another node may take to answer. It waits for its clients for a part of that time.
const ANSWER_TIMEOUT: Duration = Duration::from_secs(4);

/// Reports that are written for other nodes at once. Further requests get no answer.
const MAX_REPORTS: usize = 32;

/// Writes the report on a user's sockets on this node, within a deadline of its own. `None` if that fails.
pub type SocketReporter = Box<dyn Fn(Users, UserId) -> BoxFuture<'static, Option<Vec<u8>>> + Send + Sync>;

/// Why there is no report from another node.
#[derive(Debug, Clone, Copy, PartialEq, Eq, thiserror::Error)]
pub enum NoSocketReport {
    /// The request was not sent, or the link broke before the answer.
    #[error("the link to it is down or full")]
    LinkDown,
    /// The deadline has passed.
    #[error("it did not answer in time")]
    Timeout,
}

pub(crate) struct SocketReports {
    pub(crate) calls: PendingCalls<Vec<u8>>,
    reporter: OnceLock<SocketReporter>,
    permits: Arc<Semaphore>,
}

impl Default for SocketReports {
    fn default() -> Self {
        let permits = Arc::new(Semaphore::new(MAX_REPORTS));
        Self { calls: PendingCalls::default(), reporter: OnceLock::new(), permits }
    }
}

impl Users {
    /// Sets what answers other nodes. Only the first call has an effect.
    pub fn set_socket_reporter(&self, reporter: SocketReporter) {
        let _ = self.socket_reports.reporter.set(reporter);
    }

    /// Calls [`crate::Outbox::request_report`] for at most `limit` sessions of a user on this node. Returns these, and the
    /// number of the others.
    pub fn request_session_reports(&self, user: UserId, limit: usize) -> (Vec<SessionId>, usize) {
        let sockets = self.remote.sessions.of(user);
        let asked = sockets.iter().take(limit).map(|socket| {
            socket.session.outbox.request_report();
            socket.session.id
        });
        (asked.collect(), sockets.len().saturating_sub(limit))
    }

    /// The report of another node on a user's sockets there.
    ///
    /// # Errors
    /// When that node can't be asked, or does not answer.
    pub async fn socket_report_of(&self, peer: PeerId, user: UserId) -> Result<Vec<u8>, NoSocketReport> {
        let mut call = self.socket_reports.calls.begin(peer);
        let request = PeerMessage::RequestSocketReport { call: call.id, user: RawId(user) };
        self.remote.send(peer, &request).map_err(|_| NoSocketReport::LinkDown)?;
        let answer = tokio::time::timeout(ANSWER_TIMEOUT, &mut call.answer).await;
        answer.map_err(|_| NoSocketReport::Timeout)?.map_err(|_| NoSocketReport::LinkDown)
    }

    /// Answers the request of another node.
    pub(crate) fn send_socket_report(&self, peer: PeerId, call: u64, user: UserId) {
        let SocketReports { reporter, permits, .. } = &*self.socket_reports;
        let (Some(reporter), Ok(permit)) = (reporter.get(), Arc::clone(permits).try_acquire_owned()) else {
            return;
        };
        let (report, remote) = (reporter(self.clone(), user), Arc::clone(&self.remote));
        tokio::spawn(async move {
            if let Some(report) = report.await {
                // If it is lost, the other node says that this one did not answer.
                let _ = remote.send(peer, &PeerMessage::SocketReport { call, report: &report });
            }
            drop(permit);
        });
    }
}

//! What servers tell each other apart from rooms and users: that the settings have changed, and how each server is doing. The node
//! writes these reports and reads them; here they are only bytes.

use std::{
    sync::{
        Arc, OnceLock,
        atomic::{AtomicU64, Ordering},
    },
    time::Duration,
};

use futures_util::future::join_all;
use store::rules::programs::backends::BackendId;

use crate::{
    peers::PeerId,
    remote::{RemoteNodes, rpc::PendingCalls, wire::PeerMessage},
};

/// How long another server may take to send its report.
const REPORT_TIMEOUT: Duration = Duration::from_secs(2);

/// Writes the report of this server from memory, without blocking. `None` while the server stops.
pub type ServerReporter = Box<dyn Fn() -> Option<Vec<u8>> + Send + Sync>;

#[derive(Default)]
pub(crate) struct ServerExchange {
    settings_version: AtomicU64,
    reporter: OnceLock<ServerReporter>,
    pub(crate) calls: PendingCalls<Vec<u8>>,
}

impl ServerExchange {
    /// The settings have changed, or this server may have missed that.
    pub(crate) fn outdate_settings(&self) {
        self.settings_version.fetch_add(1, Ordering::SeqCst);
    }
}

/// The servers of the cluster. Cheap to clone.
#[derive(Clone)]
pub struct Servers(pub(crate) Arc<RemoteNodes>);

impl Servers {
    /// A copy of the settings is current while this number is the same as before they were read.
    pub fn settings_version(&self) -> u64 {
        self.0.servers.settings_version.load(Ordering::SeqCst)
    }

    /// Outdates the copies of the settings on all servers.
    pub fn settings_changed(&self) {
        self.0.servers.outdate_settings();
        // A server whose link is down outdates its copy when the link is up again.
        self.tell_others(&PeerMessage::SettingsChanged);
    }

    /// As [`Self::settings_changed`], and waits until the servers that answer have got the news.
    pub async fn distribute_settings(&self) {
        self.settings_changed();
        // A link keeps the order of its messages, so any answer proves that.
        let reports: Vec<_> = self.0.others().iter().map(|peer| self.report_of(*peer)).collect();
        join_all(reports).await;
    }

    /// Closes the connections of a backend's users on all servers, because one of its keys is revoked.
    pub fn key_revoked(&self, backend: BackendId) {
        self.0.sessions.expire_tokens_of(backend);
        self.tell_others(&PeerMessage::KeyRevoked { backend: backend.0 });
    }

    pub(super) fn tell_others(&self, message: &PeerMessage<'_>) {
        for peer in self.0.others().iter() {
            let _ = self.0.send(*peer, message);
        }
    }

    /// Sets what answers other servers. Only the first call has an effect.
    pub fn set_reporter(&self, reporter: ServerReporter) {
        let _ = self.0.servers.reporter.set(reporter);
    }

    /// The report of another server. `None` if that does not answer in time.
    pub async fn report_of(&self, peer: PeerId) -> Option<Vec<u8>> {
        let mut call = self.0.servers.calls.begin(peer);
        self.0.send(peer, &PeerMessage::RequestServerReport { call: call.id }).ok()?;
        tokio::time::timeout(REPORT_TIMEOUT, &mut call.answer).await.ok()?.ok()
    }

    pub(crate) fn send_report(&self, peer: PeerId, call: u64) {
        if let Some(report) = self.0.servers.reporter.get().and_then(|reporter| reporter()) {
            // If it is lost, the other server says that this one did not answer.
            let _ = self.0.send(peer, &PeerMessage::ServerReport { call, report: &report });
        }
    }
}

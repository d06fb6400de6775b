//! The signals of a server. Only SIGTERM and SIGINT stop it.

use std::sync::Arc;

use anyhow::Result;
use cluster::link::NodeTls;
use operations::credentials::CredentialService;
use rustix::process::Signal as Number;
use tokio::signal::unix::{Signal, SignalKind, signal};

/// SIGTERM and SIGINT.
pub(crate) struct StopSignals {
    terminate: Signal,
    interrupt: Signal,
}

impl StopSignals {
    /// Waits for the next signal, and says which it was.
    pub(crate) async fn next(&mut self) -> SignalKind {
        tokio::select! {
            _ = self.terminate.recv() => SignalKind::terminate(),
            _ = self.interrupt.recv() => SignalKind::interrupt(),
        }
    }
}

/// SIGHUP. One that arrives while the server starts is handled afterwards.
pub(crate) struct ReloadSignal(Signal);

impl ReloadSignal {
    /// Reads certificates and keys again at each signal.
    pub(crate) async fn run(
        mut self,
        reload_clients: impl Fn(),
        links: Option<NodeTls>,
        auth: Arc<CredentialService>,
    ) {
        while self.0.recv().await.is_some() {
            reload_clients();
            links.iter().for_each(NodeTls::reload);
            if let Err(error) = auth.reload_keys().await {
                tracing::warn!(%error, "can't reload the signing keys: the keys in use stay");
            }
            tracing::info!("SIGHUP: certificates and keys were read again; other changes need a restart");
        }
    }
}

/// Replaces the default action of signals, which ends the process without a word.
pub(crate) fn listen() -> Result<(StopSignals, ReloadSignal)> {
    let unused = [
        ("SIGUSR1", SignalKind::user_defined1()),
        ("SIGUSR2", SignalKind::user_defined2()),
        ("SIGALRM", SignalKind::alarm()),
    ];
    for (name, kind) in unused {
        let mut received = signal(kind)?;
        tokio::spawn(async move {
            while received.recv().await.is_some() {
                tracing::warn!(signal = name, "ignored a signal: SIGHUP reloads certificates, SIGTERM stops");
            }
        });
    }
    // A write beyond `ulimit -f` then fails like one to a full disk. The handler stays installed.
    drop(signal(SignalKind::from_raw(Number::XFSZ.as_raw()))?);
    let (terminate, interrupt) = (signal(SignalKind::terminate())?, signal(SignalKind::interrupt())?);
    Ok((StopSignals { terminate, interrupt }, ReloadSignal(signal(SignalKind::hangup())?)))
}

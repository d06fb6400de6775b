//! What the tests of the real program share.
//!
//! * [`server`]: a server process with a folder of its own, and what operators ask of it; [`wall_clock`]: its clock;
//! * [`clients`]: its users: clients that reconnect by themselves, and bare sockets; [`keys`]: their devices with keys;
//! * [`administrators`]: administrators of the server; [`sign_in`]: an identity provider, and an authenticator app;
//! * [`browser`]: the requests and frames of the web client; [`busy_user`]: a user with many rooms and threads;
//! * [`view`]: a client that shows a view, and what has to hold for it;
//! * [`uploads`]: files over connections that break; [`imports`]: archives, and what users see of them;
//! * [`programs`]: bots, webhooks and their receivers;
//! * [`release`]: released servers; [`manual`]: the commands of the manual;
//! * [`windows_text`]: files of Windows editors.

pub(crate) mod administrators;
pub(crate) mod browser;
pub(crate) mod busy_user;
mod clients;
pub(crate) mod imports;
pub(crate) mod keys;
pub(crate) mod manual;
pub(crate) mod programs;
mod release;
mod server;
pub(crate) mod sign_in;
pub(crate) mod uploads;
pub(crate) mod view;
mod wall_clock;
pub(crate) mod windows_text;

use std::{
    net::{Ipv4Addr, TcpListener, UdpSocket},
    sync::atomic::{AtomicU64, Ordering},
    time::Duration,
};

pub(crate) use clients::{check, connect, end, frame, frame_that, on, socket};
pub(crate) use release::previous_release;
pub(crate) use server::Server;

/// Longest wait for anything: only a failure takes this long.
pub(crate) const PATIENCE: Duration = Duration::from_secs(60);
/// Between two checks of a condition that can only be polled.
pub(crate) const POLL: Duration = Duration::from_millis(20);
/// The password of all accounts. It must never be in a log.
pub(crate) const PASSWORD: &str = "canary-password-7Qd2";
/// Part of every message body. It must never be in a log.
pub(crate) const CANARY: &str = "canary-body-x81B";

/// Rate limits that a few clients who send without a pause never reach.
pub(crate) const HIGH_LIMITS: &[(&str, &str)] = &[
    ("LIMITS__USER_SENDS_PER_SECOND", "2000"),
    ("LIMITS__USER_SENDS_BURST", "4000"),
    ("LIMITS__FRAMES_PER_SECOND", "2000"),
    ("LIMITS__FRAMES_BURST", "4000"),
    ("LIMITS__UNIDENTIFIED_PER_ADDRESS", "1000"),
];

/// Waits for something; the test fails with its name when it takes too long.
pub(crate) async fn within<T>(what: &str, future: impl Future<Output = T>) -> T {
    tokio::time::timeout(PATIENCE, future).await.unwrap_or_else(|_| panic!("{what} did not come in time"))
}

/// Waits until a condition holds.
pub(crate) async fn until(what: &str, mut holds: impl FnMut() -> bool) {
    within(what, async {
        while !holds() {
            tokio::time::sleep(POLL).await;
        }
    })
    .await;
}

/// A port that is free for UDP and TCP. It lies below the range that the system uses for outgoing connections, so that none of
/// them takes a node's port while the node is down.
pub(crate) fn free_port() -> u16 {
    static NEXT: AtomicU64 = AtomicU64::new(0);
    loop {
        let step = u64::from(std::process::id()) * 64 + NEXT.fetch_add(1, Ordering::Relaxed);
        let port = 12_000 + u16::try_from(step % 20_000).unwrap();
        let place = (Ipv4Addr::LOCALHOST, port);
        if TcpListener::bind(place).is_ok() && UdpSocket::bind(place).is_ok() {
            return port;
        }
    }
}

//! A session with a server other than Rookery: it has one room, and its frames are translated to a [`Dialect`].
//!
//! Such servers don't number their messages. So only the order of each sender is checked, and a message is answered when it comes back.

use std::{collections::HashMap, time::Duration};

use protocol::{ClientFrame, Incarnation};

use super::{Checks, ConnectionEnd, RunRecorder, UserSession};
use crate::engine::{
    dialect::{Dialect, FrameKind, RoomLogin, Transport},
    run_stats::LatencyKind,
};

/// Wait before subscribing again to a room that was not ready.
const RETRY_AFTER: Duration = Duration::from_millis(100);

/// What such a session needs in addition.
#[derive(Debug)]
pub(crate) struct PeerAdapter {
    dialect: &'static Dialect,
    login: RoomLogin,
    /// The answer to a ping, until it is sent.
    pong: Option<&'static str>,
    /// The newest message of each sender.
    newest: HashMap<u32, u32>,
}

impl PeerAdapter {
    pub(crate) fn new(dialect: &'static Dialect, login: RoomLogin) -> Self {
        Self { dialect, login, pong: None, newest: HashMap::new() }
    }

    pub(crate) fn transport(&self) -> Transport {
        self.dialect.transport
    }

    pub(super) fn path(&self) -> String {
        (self.dialect.path)(&self.login.room)
    }

    /// Whether connecting is enough to subscribe.
    pub(super) fn has_no_handshake(&self) -> bool {
        (self.dialect.handshake)(&self.login).is_empty()
    }

    /// The payloads that stand for these frames.
    pub(super) fn translate(&mut self, frames: &[ClientFrame]) -> Vec<String> {
        let Dialect { handshake, message, .. } = self.dialect;
        let mut payloads = Vec::from_iter(self.pong.take().map(str::to_owned));
        for frame in frames {
            match frame {
                ClientFrame::Open(_) => payloads.extend(handshake(&self.login)),
                ClientFrame::Send(send) => {
                    payloads.push(message(&self.login.room, send.n, send.body.as_json()))
                }
                _ => {}
            }
        }
        payloads
    }
}

impl UserSession {
    /// Handles a payload. Returns whether there may be something to do.
    pub(super) fn receive_from_peer(&mut self, payload: &[u8], now: u64, recorder: &mut RunRecorder) -> bool {
        let (Some(peer), [joined]) = (&mut self.peer, &mut self.rooms[..]) else { return false };
        let (mut delivered, mut has_own) = (0, false);
        for stamp in peer.dialect.transport.stamps(payload) {
            delivered += 1;
            has_own |= joined.came_back(stamp.message, 0, now, recorder);
            if self.checks == Checks::All {
                recorder.stats.record(LatencyKind::Delivery, now.saturating_sub(stamp.at));
                if let Err(fault) = recorder.checker.received_unnumbered(&mut peer.newest, stamp.message) {
                    recorder.stats.fault(joined.stream.room_index, stamp.message.into(), fault);
                }
            }
        }
        recorder.stats.count(joined.stream.room_index, |counts| counts.delivered += delivered);
        peer.pong = peer.pong.or((peer.dialect.pong)(payload));
        if delivered > 0 || peer.pong.is_some() {
            return has_own || peer.pong.is_some();
        }
        match (peer.dialect.classify)(payload) {
            FrameKind::Subscribed => self.subscribed(),
            FrameKind::Retry => self.end = Some(ConnectionEnd::Away(RETRY_AFTER)),
            FrameKind::Ignored => return false,
            FrameKind::Unexpected => {
                let text = String::from_utf8_lossy(&payload[..payload.len().min(300)]);
                self.failed(recorder, || format!("the server sent {text}"));
            }
        }
        true
    }

    pub(super) fn subscribed(&mut self) {
        self.rooms[0].stream.opened(0, 0, Incarnation(0));
        self.connecting_since = None;
    }
}

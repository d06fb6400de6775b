//! The engine of Centrifugo, in a small server with the default settings of the library: `tests/load/peers/centrifuge`.

use std::{path::Path, process::Command};

use anyhow::Result;
use memchr::memmem;

use crate::{
    engine::dialect::{Dialect, FrameKind, RoomLogin, Transport},
    server::ServerProcess,
};

pub(super) fn start(installed: &Path, _: &Path) -> Result<ServerProcess> {
    ServerProcess::start(Command::new(installed.join("server")))
}

/// JSON objects; several in one frame are separated by line breaks.
pub(super) const DIALECT: Dialect = Dialect {
    transport: Transport::WebSocket,
    path: |_| "/connection/websocket".to_owned(),
    handshake: |RoomLogin { token, room }| {
        vec![
            format!(r#"{{"id":1,"connect":{{"token":"{token}"}}}}"#),
            format!(r#"{{"id":2,"subscribe":{{"channel":"{room}"}}}}"#),
        ]
    },
    message: |room, n, body| format!(r#"{{"id":{},"publish":{{"channel":"{room}","data":{body}}}}}"#, n + 2),
    classify,
    pong: |payload| (payload.starts_with(b"{}") || payload.ends_with(b"\n{}")).then_some("{}"),
};

fn classify(payload: &[u8]) -> FrameKind {
    let has = |what: &str| memmem::find(payload, what.as_bytes()).is_some();
    if has(r#""error""#) || has(r#""disconnect""#) {
        FrameKind::Unexpected
    } else if has(r#""subscribe":"#) {
        FrameKind::Subscribed
    } else {
        FrameKind::Ignored
    }
}

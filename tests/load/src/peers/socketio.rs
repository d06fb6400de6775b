//! Socket.IO on Node.js, in a small server: `tests/load/peers/socketio`.

use std::{path::Path, process::Command};

use anyhow::Result;

use crate::{
    engine::dialect::{Dialect, FrameKind, RoomLogin, Transport},
    server::ServerProcess,
};

pub(super) fn start(installed: &Path, _: &Path) -> Result<ServerProcess> {
    let mut command = Command::new("node");
    command.arg(installed.join("server.js")).env("NODE_ENV", "production");
    ServerProcess::start(command)
}

/// One digit for the type of the Engine.IO packet, one for that of Socket.IO, then JSON.
pub(super) const DIALECT: Dialect = Dialect {
    transport: Transport::WebSocket,
    path: |_| "/socket.io/?EIO=4&transport=websocket".to_owned(),
    handshake: |RoomLogin { token, room }| vec![format!(r#"40{{"token":"{token}","room":"{room}"}}"#)],
    message: |_, _, body| format!(r#"42["message",{body}]"#),
    classify,
    pong: |payload| (payload == b"2").then_some("3"),
};

fn classify(payload: &[u8]) -> FrameKind {
    match payload {
        [b'4', b'0', ..] => FrameKind::Subscribed,
        [b'0', ..] => FrameKind::Ignored,
        _ => FrameKind::Unexpected,
    }
}

//! Files on their way to the server, and where saved ones are.

use client::{
    files::{FileInfo, body_with, files_of},
    messages::ShownMessage,
};
use protocol::{Body, Kind, Millis, RoomId, Seq};
use serde_json::Value;

use super::{
    Next,
    state::{ChatState, Output},
};
use crate::files::size_of;

/// A command that takes a path.
const UPLOAD: &str = "/upload ";

/// A file that is being uploaded.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct Transfer {
    pub(crate) id: u64,
    pub(crate) room: RoomId,
    /// The first message of the thread that it belongs to.
    pub(crate) thread: Option<Seq>,
    pub(crate) path: String,
    pub(crate) sent: u64,
    pub(crate) size: u64,
}

impl Transfer {
    fn name(&self) -> &str {
        self.path.trim_end_matches(['\'', '"']).rsplit('/').next().unwrap_or_default()
    }
}

/// What becomes of a file.
#[derive(Debug)]
pub(crate) enum TransferNews {
    Progress { id: u64, sent: u64, size: u64 },
    Uploaded { id: u64, file: FileInfo, warning: Option<String> },
    NotUploaded { id: u64, reason: String },
}

impl ChatState {
    pub(crate) fn upload(&mut self, path: String, now: Millis) {
        let Some(room) = self.current else { return self.notice("Open a room first: Ctrl K", now) };
        self.last_transfer += 1;
        let (id, thread) = (self.last_transfer, self.thread);
        let transfer = Transfer { id, room, thread, path, sent: 0, size: 0 };
        self.transfers.push(transfer.clone());
        self.out(Output::Upload(transfer));
    }

    pub(crate) fn transferred(&mut self, news: TransferNews, now: Millis) {
        match news {
            TransferNews::Progress { id, sent, size } => {
                for transfer in self.transfers.iter_mut().filter(|transfer| transfer.id == id) {
                    (transfer.sent, transfer.size) = (sent, size);
                }
            }
            TransferNews::Uploaded { id, file, warning } => {
                let Some(Transfer { room, thread, .. }) = self.end_transfer(id) else { return };
                if let Some(warning) = warning {
                    self.notice(warning, now);
                }
                let body = body_with("", &[file]).and_then(|body| match thread {
                    Some(_) => in_thread(&body),
                    None => Ok(body),
                });
                let kind = if thread.is_some() { Kind::Reply } else { Kind::Message };
                match body {
                    Ok(body) => self.out(Output::Send { room, kind, target: thread, body }),
                    Err(error) => self.notice(error.to_string(), now),
                }
            }
            TransferNews::NotUploaded { id, reason } => {
                if let Some(transfer) = self.end_transfer(id) {
                    self.notice(format!("{} was not sent: {reason}", transfer.name()), now);
                }
            }
        }
    }

    fn end_transfer(&mut self, id: u64) -> Option<Transfer> {
        let at = self.transfers.iter().position(|transfer| transfer.id == id)?;
        // The warning would be wrong from now on.
        if std::mem::take(&mut self.is_warned) {
            self.end_notice();
        }
        Some(self.transfers.remove(at))
    }

    /// How far uploads are; `None` if there is none.
    pub(crate) fn progress(&self) -> Option<String> {
        let (sent, size) =
            self.transfers.iter().fold((0, 0), |(sent, size), one| (sent + one.sent, size + one.size));
        let percent = (sent * 100).checked_div(size).unwrap_or(0);
        match &self.transfers[..] {
            [] => None,
            [one] => Some(format!("sending {} … {percent} % of {}", one.name(), size_of(size))),
            all => Some(format!("sending {} files … {percent} % of {}", all.len(), size_of(size))),
        }
    }

    pub(crate) fn cancel_uploads(&mut self) {
        self.transfers.clear();
        self.out(Output::CancelUploads);
    }

    /// Ends the screen; the first time only if that interrupts no upload.
    pub(crate) fn end(&mut self, next: Next, now: Millis) {
        if self.transfers.is_empty() || self.is_warned {
            return self.out(Output::End(next));
        }
        self.is_warned = true;
        self.notice("A file is still being sent. Quit again to give it up.", now);
    }

    pub(crate) fn save_files(&mut self, message: &ShownMessage, now: Millis) {
        let files = message.body.as_ref().map(files_of).unwrap_or_default();
        let (Some(room), Some(seq), false) = (self.current, message.seq, files.is_empty()) else {
            return self.notice("This message has no files.", now);
        };
        self.notice("Saving …", now);
        self.out(Output::Save { room, seq, files });
    }

    /// The path that Tab completes, if one is being written.
    pub(crate) fn path_before_cursor(&self) -> Option<&str> {
        self.composer.before().strip_prefix(UPLOAD)
    }

    /// Shows a completed path, unless something else was written meanwhile.
    pub(crate) fn completed(&mut self, before: &str, path: &str, names: &[String], now: Millis) {
        if self.path_before_cursor() != Some(before) {
            return;
        }
        self.composer.replace_before(before.len(), path);
        match names {
            [] => self.notice("There is no such file.", now),
            [_] => self.end_notice(),
            _ if path == before => self.notice(names.join("  "), now),
            _ => {}
        }
    }
}

/// The same body for a reply in a thread.
fn in_thread(body: &Body) -> Result<Body, protocol::entry::BodyError> {
    let mut value: Value = body.parse().unwrap_or_default();
    value["thread"] = true.into();
    Body::new(&value)
}

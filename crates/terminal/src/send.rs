//! `rookery send`: one message, stored once.

use std::{
    cell::Cell,
    io::{self, ErrorKind, Read},
    path::{Path, PathBuf},
    time::Duration,
};

use anyhow::{Context, Error, Result, anyhow, ensure};
use client::{
    builder::random_writer,
    encryption::{Draft, EncryptionError},
    files::{FileInfo, body_with},
    rest::{Answer, HttpMethod, Refusal},
};
use protocol::{Body, ErrorCode, Kind, RoomId, Seq, files::MAX_FILES, limits};
use serde::Deserialize;
use serde_json::{Value, json};
use tokio::{
    sync::watch,
    time::{Instant, sleep, timeout, timeout_at},
};

use crate::{
    command::warn,
    encryption::missing_keys,
    exit_status::{Failure, may_pass},
    files, rooms,
    session::Session,
};

/// Wait before the first further attempt; it doubles.
const RETRY: Duration = Duration::from_millis(250);
/// Longest wait between two attempts.
const RETRY_MOST: Duration = Duration::from_secs(5);

/// What to send.
pub(crate) struct Message {
    /// Without it and without files, standard input is sent.
    pub(crate) text: Option<String>,
    pub(crate) files: Vec<PathBuf>,
    pub(crate) reply: Option<Seq>,
}

/// Sends a message, and returns its sequence number if the server still knows it. `patience`: how long to go on without an answer.
pub(crate) async fn run(
    session: &Session,
    room: &str,
    Message { text, files, reply }: Message,
    patience: Duration,
) -> Result<Option<Seq>> {
    ensure!(files.len() <= MAX_FILES, "a message has at most {MAX_FILES} files");
    let text = match text {
        Some(text) => text,
        None if !files.is_empty() => String::new(),
        None => tokio::task::spawn_blocking(read_input).await??,
    };
    let text = text.trim_end_matches(['\r', '\n']);
    let mut deadline = Instant::now() + patience;
    let room = repeat(deadline, || rooms::find(session, room)).await?;
    let mut uploaded = Vec::new();
    for file in &files {
        uploaded.push(upload(session, room, file, patience).await?);
        deadline = Instant::now() + patience;
    }
    let body = if uploaded.is_empty() { Body::text(text)? } else { body_with(text, &uploaded)? };
    let kind = if reply.is_some() { Kind::Reply } else { Kind::Message };
    let writer = random_writer();
    let draft = Draft { id: writer.to_string(), kind, target: reply, body };
    loop {
        let body = repeat(deadline, || wire_body(session, room, &draft)).await?;
        // With a number, a repeated request is recognised, and stores nothing twice.
        let request = json!({ "kind": draft.kind, "target": reply, "body": body, "writer": writer, "n": 1 });
        match post(session, room, &request, deadline).await {
            Err(error) if needs_sealing(&error) && Instant::now() + RETRY < deadline => sleep(RETRY).await,
            posted => return posted,
        }
        session.encryption()?.remember_encrypted(room);
    }
}

/// The body of a draft; sealed if the room is encrypted.
async fn wire_body(session: &Session, room: RoomId, draft: &Draft) -> Result<Body> {
    let Some(encryption) = session.encryption_of(room).await? else { return Ok(draft.body.clone()) };
    match encryption.seal(room, draft, true).await {
        Err(EncryptionError::Locked | EncryptionError::NoAccess) => {
            Err(missing_keys(session, room).await?.into())
        }
        sealed => Ok(sealed?),
    }
}

/// Whether the room has got its first key, or a new one. Then no attempt has stored the message.
fn needs_sealing(error: &Error) -> bool {
    let code = error.downcast_ref::<Refusal>().and_then(|refusal| refusal.code);
    matches!(code, Some(ErrorCode::Encrypted | ErrorCode::StaleKeys))
}

async fn post(session: &Session, room: RoomId, request: &Value, deadline: Instant) -> Result<Option<Seq>> {
    let path = format!("/v1/rooms/{room}/entries");
    // An attempt without an answer may have stored it.
    let is_uncertain = Cell::new(false);
    let sent = repeat(deadline, || async {
        let was_uncertain = is_uncertain.replace(true);
        // Without waiting for the rate limit: a deadline during that wait would make the outcome look unknown.
        let sent =
            session.rest().call(HttpMethod::POST, &path, Some(request.clone())).await.and_then(Answer::parse);
        is_uncertain.set(was_uncertain || sent.as_ref().is_err_and(is_open));
        sent
    });
    match sent.await {
        Ok(Posted { seq }) => Ok(Some(seq)),
        Err(error) => match error.downcast_ref::<Refusal>() {
            Some(refusal) if refusal.code == Some(ErrorCode::Stored) => Ok(refusal.seq),
            _ if is_uncertain.get() && !needs_sealing(&error) => Err(error.context(Failure::Unknown)),
            _ => Err(error),
        },
    }
}

/// Uploads a file. Gives up when nothing arrives for so long.
async fn upload(session: &Session, room: RoomId, path: &Path, patience: Duration) -> Result<FileInfo> {
    let (progress, mut changed) = watch::channel(0);
    let uploading = files::upload(session, room, path, move |sent, _| _ = progress.send(sent));
    let stalled = async { while let Ok(Ok(())) = timeout(patience, changed.changed()).await {} };
    tokio::select! {
        uploaded = uploading => {
            let (file, warning) = uploaded?;
            if let Some(warning) = warning {
                warn(&warning);
            }
            Ok(file)
        }
        () = stalled => Err(Failure::Unreachable.into()),
    }
}

/// Whether the request that failed in this way may have stored the message.
fn is_open(error: &Error) -> bool {
    match error.downcast_ref::<Refusal>() {
        Some(refusal) => refusal.code.is_none_or(|code| code == ErrorCode::Unknown),
        None => !error.chain().any(|cause| {
            cause
                .downcast_ref::<io::Error>()
                .is_some_and(|error| error.kind() == ErrorKind::ConnectionRefused)
        }),
    }
}

#[derive(Deserialize)]
struct Posted {
    seq: Seq,
}

/// The whole standard input, as far as it fits into a message.
fn read_input() -> Result<String> {
    let (mut bytes, most) = (Vec::new(), limits::BODY_BYTES);
    // UTF-16 needs up to twice as many bytes, and its byte order mark.
    let most_read = 2 * most + 2;
    io::stdin()
        .lock()
        .take(most_read as u64 + 1)
        .read_to_end(&mut bytes)
        .context("can't read standard input")?;
    ensure!(bytes.len() <= most_read, "a message has at most {most} bytes");
    let text = operator_files::decode(&bytes).map_err(|error| anyhow!("standard input {error}"))?;
    ensure!(text.len() <= most, "a message has at most {most} bytes");
    Ok(text)
}

/// Repeats a request until it has an answer that is final, or the time is over.
pub(crate) async fn repeat<T, F: Future<Output = Result<T>>>(
    deadline: Instant,
    request: impl Fn() -> F,
) -> Result<T> {
    let mut wait = RETRY;
    loop {
        let Ok(answer) = timeout_at(deadline, request()).await else {
            return Err(Failure::Unreachable.into());
        };
        let error = match answer {
            Ok(answer) => return Ok(answer),
            Err(error) if error.downcast_ref::<Failure>().is_some() => return Err(error),
            Err(error) if error.downcast_ref().is_some_and(|error| !may_pass(error)) => return Err(error),
            Err(error) => error,
        };
        let asked = match error.downcast_ref::<Refusal>() {
            Some(refusal) => {
                let is_transient = refusal.code.map_or(refusal.status >= 500, |code| {
                    code.is_transient() || matches!(code, ErrorCode::Unknown | ErrorCode::Internal)
                });
                if !is_transient {
                    return Err(error);
                }
                refusal.retry_after
            }
            None => None,
        };
        let wait_now = asked.unwrap_or(wait);
        if Instant::now() + wait_now >= deadline {
            return Err(error);
        }
        sleep(wait_now).await;
        wait = (wait * 2).min(RETRY_MOST);
    }
}

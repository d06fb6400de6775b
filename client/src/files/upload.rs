//! The way of one file to the server, by the tus protocol: in parts, and after a broken connection from where it was.

use std::{io, path::Path, time::Duration};

use anyhow::{Context, Result, bail, ensure};
use bytes::Bytes;
use data_encoding::BASE64;
use encryption::api::Array;
use hyper::{HeaderMap, Method};
use protocol::{FileId, RoomId};
use serde::Deserialize;
use tokio::{
    fs::File,
    io::{AsyncRead, AsyncSeek},
    time::{Instant, sleep},
};

use super::{
    FileInfo,
    encrypter::{Encrypter, Prepared, read_at},
    location,
    retries::{LocalFile, Retries},
};
use crate::rest::{Refusal, Rest, RestRequest};

/// The smallest, first and largest part of one request. Parts grow while they arrive, and shrink when one does not.
const PARTS: (usize, usize, usize) = (32 * 1024, 256 * 1024, 4 * 1024 * 1024);
/// Longest wait until a part has arrived.
const PART: Duration = Duration::from_secs(60);
/// Between two questions whether the file is ready. The server answers late by itself.
const LOOK_EVERY: Duration = Duration::from_millis(500);
/// Longest time in which the server looks at a file.
const READY: Duration = Duration::from_secs(15 * 60);
/// How often an upload that the server has forgotten begins anew.
const RESTARTS: u32 = 3;

/// A file on its way to a room. Send its [`FileInfo`] in a message within a day, or the server removes it.
pub struct Upload<R = File> {
    room: RoomId,
    name: String,
    size: u64,
    source: R,
    /// The same as `size` unless the file is encrypted.
    source_size: u64,
    encrypter: Option<Box<Encrypter>>,
    id: Option<FileId>,
    /// How much has arrived; `None` if only the server knows it.
    offset: Option<u64>,
    part: usize,
    arrived: Option<Instant>,
    restarts: u32,
    retries: Retries,
    tell: Box<dyn FnMut(u64) + Send + Sync>,
}

impl<R> std::fmt::Debug for Upload<R> {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("Upload").field("id", &self.id).field("offset", &self.offset).finish_non_exhaustive()
    }
}

/// What the server knows of it.
#[derive(Deserialize)]
struct Known {
    state: State,
    offset: u64,
    file: Option<FileInfo>,
    reason: Option<Reason>,
}

#[derive(Deserialize)]
#[serde(rename_all = "snake_case")]
enum State {
    Receiving,
    Processing,
    Ready,
    Refused,
}

#[derive(Deserialize)]
struct Reason {
    message: String,
}

impl Upload {
    /// The file at this path, under its name.
    ///
    /// # Errors
    /// When it can't be read, or is a folder.
    pub async fn open(room: RoomId, path: impl AsRef<Path>) -> Result<Self> {
        let path = path.as_ref();
        let cannot = || format!("can't read {}", path.display());
        let file = File::open(path).await.with_context(cannot)?;
        let metadata = file.metadata().await.with_context(cannot)?;
        if !metadata.is_file() {
            bail!("{} is not a file", path.display());
        }
        let name = path.file_name().map(|name| name.to_string_lossy().into_owned()).unwrap_or_default();
        Ok(Self::new(room, &name, metadata.len(), file))
    }
}

impl<R: AsyncRead + AsyncSeek + Unpin> Upload<R> {
    /// `size` bytes of any source, such as a [`Cursor`](std::io::Cursor).
    pub fn new(room: RoomId, name: &str, size: u64, source: R) -> Self {
        Self {
            room,
            name: name.to_owned(),
            size,
            source,
            source_size: size,
            encrypter: None,
            id: None,
            offset: None,
            part: PARTS.1,
            arrived: None,
            restarts: 0,
            retries: Retries::new(),
            tell: Box::new(|_| {}),
        }
    }

    /// Encrypts the file with a key of its own, as an encrypted room requires. A picture loses its metadata and gets a thumbnail. The
    /// [`FileInfo`] then has the key, so send it only to that room.
    ///
    /// # Errors
    /// When the file can't be read, or the upload has begun.
    pub async fn encrypted(mut self) -> Result<Self> {
        ensure!(
            self.id.is_none() && self.encrypter.is_none(),
            "the upload has begun or is encrypted already"
        );
        let mut key = [0; 32];
        getrandom::fill(&mut key).expect("the operating system has random numbers");
        let encrypter =
            Encrypter::new(Prepared::read(&mut self.source, self.size).await?, self.size, Array(key))?;
        Ok(Self { size: encrypter.length(), encrypter: Some(Box::new(encrypter)), ..self })
    }

    /// Whether the file is a photo or video from which neither this client nor the server removes the location, such as a TIFF.
    /// Warn the user then. For an encrypted room, call this after [`Self::encrypted`].
    ///
    /// # Errors
    /// When the file can't be read.
    pub async fn may_have_location(&mut self) -> Result<bool> {
        let head = read_at(&mut self.source, 0, self.source_size.min(location::HEAD_BYTES) as usize).await?;
        Ok(location::may_remain(&head, self.source_size, self.encrypter.is_some()))
    }

    /// The bytes that are uploaded.
    pub fn size(&self) -> u64 {
        self.size
    }

    /// Calls `tell` with the number of bytes that have arrived, whenever it changes.
    #[must_use]
    pub fn on_progress(mut self, tell: impl FnMut(u64) + Send + Sync + 'static) -> Self {
        self.tell = Box::new(tell);
        self
    }

    /// Uploads the file, and waits until it can be sent.
    ///
    /// # Errors
    /// A [`Refusal`] when the server does not take it, or the sign-in has ended. Another error when the file can't be read.
    pub async fn finish(&mut self, rest: &Rest) -> Result<FileInfo> {
        loop {
            match self.step(rest).await {
                Ok(Some(file)) => return Ok(file),
                Ok(None) => {}
                Err(error) => {
                    self.offset = None;
                    let status = error.downcast_ref::<Refusal>().map(|refusal| refusal.status);
                    let was_small = self.part == PARTS.0;
                    self.part = (self.part / 2).max(PARTS.0);
                    match status {
                        Some(404) if self.id.is_some() && self.restarts < RESTARTS => {
                            (self.id, self.restarts) = (None, self.restarts + 1);
                        }
                        // A proxy may take less at once than the server.
                        Some(413) if self.id.is_some() && !was_small => {}
                        // Not all servers of the cluster know encrypted files.
                        Some(409) if self.id.is_none() => return Err(error),
                        _ => self.retries.after(error).await?,
                    }
                }
            }
        }
    }

    /// Sends one request.
    async fn step(&mut self, rest: &Rest) -> Result<Option<FileInfo>> {
        let Some(id) = self.id else { return self.begin(rest).await.map(|()| None) };
        match self.offset.filter(|offset| *offset < self.size) {
            Some(offset) => self.send_part(rest, id, offset).await.map(|()| None),
            None => self.look(rest, id).await,
        }
    }

    async fn begin(&mut self, rest: &Rest) -> Result<()> {
        let metadata = match self.encrypter {
            Some(_) => "encrypted".to_owned(),
            None => format!("filename {}", BASE64.encode(self.name.as_bytes())),
        };
        let headers = [("upload-length", self.size.to_string()), ("upload-metadata", metadata)];
        let path = format!("/v1/rooms/{}/uploads", self.room);
        let answer = ask(rest, Method::POST, &path, &headers, Bytes::new()).await?;
        let location = answer.get("location").and_then(|location| location.to_str().ok());
        // Only its last part counts: the way to it is that of all requests.
        let id = location.and_then(|location| location.rsplit('/').next()?.parse().ok());
        (self.id, self.offset) = (Some(id.context("the server does not say where the upload is")?), Some(0));
        Ok(())
    }

    async fn send_part(&mut self, rest: &Rest, id: FileId, offset: u64) -> Result<()> {
        let part = self.read(offset).await.map_err(LocalFile::from)?;
        let next = offset + part.len() as u64;
        let headers = [
            ("upload-offset", offset.to_string()),
            ("content-type", "application/offset+octet-stream".to_owned()),
        ];
        ask(rest, Method::PATCH, &format!("/v1/uploads/{id}"), &headers, part).await?;
        self.offset = Some(next);
        self.part = (self.part * 2).min(PARTS.2);
        self.retries.reset();
        (self.tell)(next);
        Ok(())
    }

    async fn read(&mut self, offset: u64) -> io::Result<Bytes> {
        let left = usize::try_from(self.size - offset).unwrap_or(usize::MAX);
        let length = left.min(self.part);
        let part = match &mut self.encrypter {
            Some(encrypter) => encrypter.read(&mut self.source, offset, length).await?,
            None => read_at(&mut self.source, offset, length).await?,
        };
        Ok(part.into())
    }

    async fn look(&mut self, rest: &Rest, id: FileId) -> Result<Option<FileInfo>> {
        let known: Known = rest.call(Method::GET, &format!("/v1/uploads/{id}"), None).await?.parse()?;
        match known.state {
            State::Receiving => self.offset = Some(known.offset),
            State::Processing if self.arrived.get_or_insert_with(Instant::now).elapsed() > READY => {
                return Err(refused("the server does not get the file ready in time".to_owned()).into());
            }
            State::Processing => sleep(LOOK_EVERY).await,
            State::Ready => {
                let file = self.encrypter.as_ref().map_or(known.file, |own| own.describe(id, &self.name));
                return Ok(Some(file.context("the server does not describe the file")?));
            }
            State::Refused => {
                let reason = known.reason.map(|reason| reason.message);
                let text = reason.unwrap_or_else(|| "the server does not accept the file".to_owned());
                return Err(refused(text).into());
            }
        }
        Ok(None)
    }
}

fn refused(detail: String) -> Refusal {
    Refusal { status: 422, code: None, detail, retry_after: None, seq: None, second_factors: None }
}

/// Sends a request of the tus protocol; returns the headers of the answer.
async fn ask(
    rest: &Rest,
    method: Method,
    path: &str,
    headers: &[(&str, String)],
    body: Bytes,
) -> Result<HeaderMap> {
    let headers = [headers, &[("tus-resumable", "1.0.0".to_owned())]].concat();
    let (headers, answer) =
        rest.exchange(&RestRequest { method, path, headers, body, deadline: PART }).await?;
    if (200..300).contains(&answer.status) { Ok(headers) } else { Err(Refusal::of(&answer).into()) }
}

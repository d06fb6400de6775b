//! Uploads until they are finished. What has arrived is stored in parts, and nowhere else, so any server can continue an upload.
//!
//! ```text
//! uploads/ID/000000000000-500000   the first 5 MiB
//! uploads/ID/000000500000-1f3c     what came until the connection broke
//! uploads/ID/finished              the description of the finished file
//! ```

pub(crate) mod parts;

use std::{
    ops::Range,
    pin::{Pin, pin},
    sync::Arc,
    time::{Duration, SystemTime},
};

use bytes::Bytes;
use futures_util::{Stream, StreamExt, TryStreamExt, stream};
use tokio::time::timeout;
use tokio_util::sync::CancellationToken;

use crate::{
    FileError, UploadId,
    backend::{Backend, PIECE_BYTES, PartDraft},
};
use parts::{Part, Piece};

/// How long the next bytes of a client may take before what has arrived is stored.
const PAUSE: Duration = Duration::from_secs(2);
/// How long the next bytes of a client may take. Then its connection counts as broken, and what has arrived is kept.
const IDLE_TIMEOUT: Duration = Duration::from_secs(60);
/// What an upload's folder is in.
const UPLOADS: &str = "uploads";

/// The folder of an upload.
pub(crate) fn folder(upload: UploadId) -> String {
    format!("{UPLOADS}/{upload}")
}

/// The pieces of an upload that follow each other without a hole.
pub(crate) async fn pieces(backend: &Backend, upload: UploadId) -> Result<Vec<Piece>, FileError> {
    let objects = backend.list(&folder(upload)).await?;
    Ok(parts::sequence(objects.iter().filter_map(|object| Part::parse(&object.name)).collect()))
}

/// A complete upload.
#[derive(Debug, Clone)]
pub(crate) struct Source {
    backend: Backend,
    folder: Arc<str>,
    pieces: Arc<[Piece]>,
    pub(crate) length: u64,
}

impl Source {
    /// Fails if less or more than `length` bytes have arrived.
    pub(crate) async fn open(backend: &Backend, upload: UploadId, length: u64) -> Result<Self, FileError> {
        let pieces = pieces(backend, upload).await?;
        let received = parts::length(&pieces);
        if received != length {
            return Err(FileError::Incomplete { received });
        }
        Ok(Self { backend: backend.clone(), folder: folder(upload).into(), pieces: pieces.into(), length })
    }

    /// The bytes of a range; what is beyond the end is left out.
    pub(crate) fn stream(
        &self,
        range: Range<u64>,
    ) -> impl Stream<Item = Result<Bytes, FileError>> + Send + use<> {
        let source = self.clone();
        let parts = (0..self.pieces.len()).filter_map(move |index| source.part(index, &range));
        let source = self.clone();
        stream::iter(parts)
            .then(move |(part, range)| {
                let source = source.clone();
                async move {
                    let name = format!("{}/{}", source.folder, part.name());
                    Ok(source.backend.read(&name, Some(range)).await?.bytes)
                }
            })
            .try_flatten()
    }

    /// The same in memory.
    pub(crate) async fn read(&self, range: Range<u64>) -> Result<Vec<u8>, FileError> {
        let range = range.start..range.end.min(self.length);
        let mut bytes =
            Vec::with_capacity(usize::try_from(range.end.saturating_sub(range.start)).unwrap_or(0));
        let mut stream = pin!(self.stream(range));
        while let Some(chunk) = stream.try_next().await? {
            bytes.extend_from_slice(&chunk);
        }
        Ok(bytes)
    }

    /// What a part has of a range of the upload, if anything.
    fn part(&self, index: usize, range: &Range<u64>) -> Option<(Part, Range<u64>)> {
        let Piece { part, skip } = self.pieces[index];
        let start = range.start.max(part.offset + skip);
        let end = range.end.min(part.offset + part.length);
        (start < end).then(|| (part, start - part.offset..end - part.offset))
    }
}

/// Bytes of one connection, on their way into parts.
pub(crate) struct Receiver {
    pub(crate) backend: Backend,
    pub(crate) upload: UploadId,
    /// Position of the next byte.
    pub(crate) offset: u64,
    /// Length of the whole upload.
    pub(crate) length: u64,
    /// Ends the connection when the server stops.
    pub(crate) stop: CancellationToken,
}

struct OpenPart {
    offset: u64,
    draft: Box<dyn PartDraft>,
}

impl Receiver {
    /// Stores bytes until they end, break off or are too many. Returns the new offset.
    pub(crate) async fn run<E>(
        mut self,
        bytes: impl Stream<Item = Result<Bytes, E>>,
    ) -> Result<u64, FileError> {
        let mut bytes = pin!(bytes);
        let mut part = None;
        while let Some(mut chunk) = self.next(bytes.as_mut(), &mut part).await? {
            let is_too_long = chunk.len() as u64 > self.length - self.offset;
            if is_too_long {
                chunk.truncate(usize::try_from(self.length - self.offset).unwrap_or(usize::MAX));
            }
            while !chunk.is_empty() {
                self.write(&mut part, chunk.split_to(chunk.len().min(PIECE_BYTES))).await?;
            }
            if is_too_long {
                self.save(part.take()).await?;
                return Err(FileError::TooLong { length: self.length });
            }
        }
        self.save(part).await?;
        Ok(self.offset)
    }

    /// The next bytes, or none if the connection has ended. If they take long, the open part is saved meanwhile, because it may hold
    /// memory that others need.
    async fn next<E>(
        &self,
        mut bytes: Pin<&mut impl Stream<Item = Result<Bytes, E>>>,
        part: &mut Option<OpenPart>,
    ) -> Result<Option<Bytes>, FileError> {
        for wait in [PAUSE, IDLE_TIMEOUT] {
            match self.stop.run_until_cancelled(timeout(wait, bytes.next())).await {
                Some(Ok(Some(Ok(chunk)))) => return Ok(Some(chunk)),
                Some(Err(_)) => self.save(part.take()).await?,
                None | Some(Ok(None | Some(Err(_)))) => return Ok(None),
            }
        }
        Ok(None)
    }

    async fn write(&mut self, part: &mut Option<OpenPart>, piece: Bytes) -> Result<(), FileError> {
        if part.as_mut().is_some_and(|part| !part.draft.reserve(piece.len())) {
            self.save(part.take()).await?;
        }
        let part = match part {
            Some(part) => part,
            None => part.insert(OpenPart { offset: self.offset, draft: self.backend.part().await? }),
        };
        self.offset += piece.len() as u64;
        part.draft.write(piece).await
    }

    async fn save(&self, part: Option<OpenPart>) -> Result<(), FileError> {
        let Some(OpenPart { offset, draft }) = part else { return Ok(()) };
        let part = Part { offset, length: self.offset - offset };
        draft.save(&format!("{}/{}", folder(self.upload), part.name())).await
    }
}

/// Removes uploads to which nothing has come since `before`. Returns how many.
pub(crate) async fn discard_idle(backend: &Backend, before: SystemTime) -> Result<u64, FileError> {
    backend.discard_drafts(before).await?;
    let mut discarded = 0;
    for name in backend.folders(UPLOADS).await? {
        let Ok(upload) = name.parse::<UploadId>() else { continue };
        let objects = backend.list(&folder(upload)).await?;
        if objects.iter().all(|object| object.modified < before) {
            backend.delete_folder(&folder(upload)).await?;
            discarded += 1;
        }
    }
    Ok(discarded)
}

//! What happens between the last byte of an upload and a file that others can get.
//!
//! ```text
//!             ┌─ picture ─ remove metadata ─ decode ─ thumbnails ─┐
//!   upload ─┬─┼─ video ─── overwrite metadata ────────────────────┼─▶ contents/KEY
//!           │ └─ other ───────────────────────────────────────────┘
//!           └─ virus scanner: nothing is stored before its answer
//! ```

mod media;

use std::{
    collections::HashMap,
    sync::{Arc, Mutex, PoisonError, atomic::Ordering::Relaxed},
};

use bytes::Bytes;
use futures_util::{
    FutureExt, StreamExt, TryStreamExt,
    future::{BoxFuture, Shared},
};
use pictures::{
    MAX_PICTURE_BYTES, heif,
    metadata::{self, Cleaned, PictureKind},
    thumbnails::{self, PictureError, Processed},
};
use tokio_util::task::TaskTracker;

use crate::{
    ContentKey, FileError, FinishedFile, ProcessingOptions, UploadId, Variant,
    backend::Backend,
    contents,
    kind::{self, Kind},
    scanner::Scan,
    uploads::{self, Source},
    workers::Workers,
};

/// The description of a finished file, in the folder of its upload. With it, a repeated call is answered.
const RECORD: &str = "finished";

type Running = Shared<BoxFuture<'static, Result<FinishedFile, FileError>>>;

/// Finishes uploads.
#[derive(Clone)]
pub(crate) struct Finisher(Arc<Inner>);

struct Inner {
    backend: Backend,
    options: ProcessingOptions,
    workers: Workers,
    /// Uploads that are being finished here. A client that asks again, because the first answer took too long, gets the same one.
    running: Mutex<HashMap<UploadId, Running>>,
    tasks: TaskTracker,
}

impl Finisher {
    pub(crate) fn new(
        backend: Backend,
        options: ProcessingOptions,
        tasks: TaskTracker,
    ) -> Result<Self, FileError> {
        let workers = Workers::new(options.threads)?;
        Ok(Self(Arc::new(Inner { backend, options, workers, running: Mutex::default(), tasks })))
    }

    /// Goes on if the caller does not wait for it.
    pub(crate) async fn finish(&self, upload: UploadId, length: u64) -> Result<FinishedFile, FileError> {
        let running = {
            let mut running = self.0.running.lock().unwrap_or_else(PoisonError::into_inner);
            running.entry(upload).or_insert_with(|| self.start(upload, length)).clone()
        };
        running.await
    }

    fn start(&self, upload: UploadId, length: u64) -> Running {
        let inner = Arc::clone(&self.0);
        let task = self.0.tasks.spawn(async move {
            let finished = inner.finish(upload, length).await.map_err(FileError::missing_is_temporary);
            inner.running.lock().unwrap_or_else(PoisonError::into_inner).remove(&upload);
            finished
        });
        let interrupted =
            |error| Err(FileError::Unavailable(format!("a file could not be finished: {error}")));
        task.map(move |finished| finished.unwrap_or_else(interrupted)).boxed().shared()
    }

    /// Stores a picture as an avatar.
    pub(crate) async fn avatar(&self, content: ContentKey, bytes: Bytes) -> Result<(), FileError> {
        let [large, small] = self.convert(bytes, thumbnails::avatar).await?;
        self.0.backend.put(&contents::name(content, Variant::Small), small.into()).await?;
        self.0.backend.put(&contents::name(content, Variant::Original), large.into()).await
    }

    /// Checks a picture, and runs `make` with it on a thread for pictures.
    pub(crate) async fn convert<T: Send + 'static>(
        &self,
        bytes: Bytes,
        make: impl FnOnce(PictureKind, &Cleaned, u64) -> Result<T, PictureError> + Send + 'static,
    ) -> Result<T, FileError> {
        let Kind::Picture(kind) = kind::detect(&bytes) else {
            return Err(FileError::NotAPicture("use JPEG, PNG, GIF or WebP".to_owned()));
        };
        self.0.scan(&bytes).await?;
        let turn = self.0.workers.turn().await?;
        let max_pixels = self.0.options.max_pixels;
        let make = move || {
            let cleaned = metadata::clean(kind, &bytes).map_err(|error| error.to_string())?;
            make(kind, &cleaned, max_pixels).map_err(|error| error.to_string())
        };
        let made = self.0.workers.run(turn, make).await.unwrap_or_else(|| Err("it is broken".to_owned()));
        made.map_err(FileError::NotAPicture)
    }
}

impl Inner {
    async fn finish(&self, upload: UploadId, length: u64) -> Result<FinishedFile, FileError> {
        let record = format!("{}/{RECORD}", uploads::folder(upload));
        if let Some(finished) = self.finished(&record).await? {
            return Ok(finished);
        }
        let source = Source::open(&self.backend, upload, length).await?;
        let content = ContentKey::from(upload);
        let finished = match kind::detect(&source.read(0..kind::HEAD_BYTES).await?) {
            Kind::Picture(kind) if length <= MAX_PICTURE_BYTES => {
                self.picture(content, &source, kind).await?
            }
            Kind::Picture(_) => self.file(content, &source, media::Media::new(kind::UNKNOWN)).await?,
            Kind::Heif(media_type) => self.photo(content, &source, media_type).await?,
            Kind::Mp4 => self.file(content, &source, media::mp4(&source).await?).await?,
            Kind::Media(media_type) => {
                self.file(content, &source, media::sound(&self.workers, &source, media_type).await?).await?
            }
            Kind::Other(media_type) => self.file(content, &source, media::Media::new(media_type)).await?,
        };
        let text =
            serde_json::to_vec(&finished).map_err(|error| FileError::Unavailable(error.to_string()))?;
        self.backend.put(&record, text.into()).await?;
        Ok(finished)
    }

    async fn finished(&self, record: &str) -> Result<Option<FinishedFile>, FileError> {
        let opened = match self.backend.read(record, None).await {
            Ok(opened) => opened,
            Err(FileError::NotFound) => return Ok(None),
            Err(error) => return Err(error),
        };
        let text: Vec<Bytes> = opened.bytes.try_collect().await?;
        // One that can't be read comes from another version: the file is finished again.
        Ok(serde_json::from_slice(&text.concat()).ok())
    }

    /// Stores a picture without its metadata, and its thumbnails.
    async fn picture(
        &self,
        content: ContentKey,
        source: &Source,
        kind: PictureKind,
    ) -> Result<FinishedFile, FileError> {
        let turn = self.workers.turn().await?;
        let bytes = source.read(0..source.length).await?;
        self.scan(&bytes).await?;
        let max_pixels = self.options.max_pixels;
        let work = move || {
            let Ok(cleaned) = metadata::clean(kind, &bytes) else { return (bytes, None) };
            let processed = thumbnails::process(kind, &cleaned, max_pixels, thumbnails::SIDES);
            let processed = processed
                .inspect_err(|error| tracing::debug!(%error, "a picture is stored as an ordinary file"));
            (cleaned.bytes, processed.ok())
        };
        let Some((bytes, processed)) = self.workers.run(turn, work).await else {
            tracing::debug!("a picture that can't be decoded is stored as an ordinary file");
            return self.file(content, source, media::Media::new(kind::UNKNOWN)).await;
        };
        if processed.is_none() {
            self.require_complete_scans()?;
        }
        let mut finished = FinishedFile {
            content,
            hash: *blake3::hash(&bytes).as_bytes(),
            size: bytes.len() as u64,
            media_type: kind::UNKNOWN.to_owned(),
            dimensions: None,
            picture: None,
            duration_ms: None,
        };
        if let Some(Processed { dimensions, picture, large, small }) = processed {
            for (variant, thumbnail) in [(Variant::Small, small), (Variant::Large, large)] {
                if let Some(thumbnail) = thumbnail {
                    self.backend.put(&contents::name(content, variant), thumbnail.into()).await?;
                }
            }
            finished.media_type = kind.media_type().to_owned();
            finished.dimensions = Some(dimensions);
            finished.picture = Some(picture);
        }
        // The original is last: with it, the content exists.
        self.backend.put(&contents::name(content, Variant::Original), bytes.into()).await?;
        Ok(finished)
    }

    /// Stores a HEIC or AVIF photo without its metadata. It is refused if that can't be removed.
    async fn photo(
        &self,
        content: ContentKey,
        source: &Source,
        media_type: &str,
    ) -> Result<FinishedFile, FileError> {
        let refusal =
            |reason| FileError::NotAPicture(format!("its location can't be removed, because {reason}"));
        if source.length > heif::MAX_BYTES {
            return Err(refusal("it is larger than 64 MiB"));
        }
        let turn = self.workers.turn().await?;
        let mut bytes = source.read(0..source.length).await?;
        self.require_complete_scans()?;
        self.scan(&bytes).await?;
        let erase = move || heif::erase_metadata(&mut bytes).ok().map(|()| bytes);
        let bytes = self.workers.run(turn, erase).await.flatten().ok_or_else(|| refusal("it is broken"))?;
        let (hash, media_type) = (*blake3::hash(&bytes).as_bytes(), media_type.to_owned());
        self.backend.put(&contents::name(content, Variant::Original), bytes.into()).await?;
        Ok(FinishedFile {
            content,
            hash,
            size: source.length,
            media_type,
            dimensions: None,
            picture: None,
            duration_ms: None,
        })
    }

    /// Holds a file back while the scanner is known to call files clean that it has not read. Only pictures that were decoded pass.
    fn require_complete_scans(&self) -> Result<(), FileError> {
        if self.options.scanner_passes_unscanned.load(Relaxed) {
            return Err(FileError::Unavailable(
                "the virus scanner does not read files completely".to_owned(),
            ));
        }
        Ok(())
    }

    /// Copies a file of any length, while the scanner reads it too.
    async fn file(
        &self,
        content: ContentKey,
        source: &Source,
        media: media::Media,
    ) -> Result<FinishedFile, FileError> {
        self.require_complete_scans()?;
        let mut scan = match &self.options.scanner {
            Some(address) => Some(Scan::begin(address, source.length).await?),
            None => None,
        };
        let mut eraser = media.eraser;
        let mut draft =
            self.backend.draft(&contents::name(content, Variant::Original), source.length).await?;
        let mut hasher = blake3::Hasher::new();
        let mut bytes = source.stream(0..source.length).boxed();
        while let Some(mut chunk) = bytes.try_next().await? {
            if let Some(scan) = &mut scan {
                scan.write(&chunk).await;
            }
            if let Some(eraser) = &mut eraser {
                let mut changed = Vec::from(chunk);
                eraser.apply(&mut changed);
                chunk = changed.into();
            }
            hasher.update(&chunk);
            draft.write(chunk).await?;
        }
        if let Some(scan) = scan {
            scan.verdict().await?;
        }
        draft.save().await?;
        Ok(FinishedFile {
            content,
            hash: *hasher.finalize().as_bytes(),
            size: source.length,
            media_type: media.media_type.to_owned(),
            dimensions: media.dimensions,
            picture: None,
            duration_ms: media.duration_ms,
        })
    }

    /// Lets the scanner read bytes that are in memory.
    async fn scan(&self, bytes: &[u8]) -> Result<(), FileError> {
        let Some(address) = &self.options.scanner else { return Ok(()) };
        let mut scan = Scan::begin(address, bytes.len() as u64).await?;
        scan.write(bytes).await;
        scan.verdict().await
    }
}

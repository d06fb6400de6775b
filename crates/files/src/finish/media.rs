//! Sound and video: what they are, how long they take, and what must be overwritten in them.

use std::io::{self, Read, Seek, SeekFrom};

use lofty::{config::ParseOptions, file::AudioFile, probe::Probe};
use tokio::runtime::Handle;

use crate::{
    FileError,
    file_info::Dimensions,
    kind,
    mp4::{self, Eraser},
    uploads::Source,
    workers::Workers,
};

/// Largest table of contents of a video. One of several hours has a few MiB.
const MAX_MOOV_BYTES: u64 = 32 * 1024 * 1024;
/// Boxes of a file that are looked at. A file has about five, or two for each fragment if it was recorded in fragments.
const MAX_BOXES: usize = 256;
/// Bytes that are read at once to find out how long a sound takes.
const BLOCK_BYTES: u64 = 64 * 1024;
/// Blocks that are read for that. It takes the beginning and the end of a file, and more after a large cover picture.
const MAX_BLOCKS: usize = 512;

/// What is known before the file is copied.
pub(super) struct Media {
    pub(super) media_type: &'static str,
    pub(super) dimensions: Option<Dimensions>,
    pub(super) duration_ms: Option<u64>,
    pub(super) eraser: Option<Eraser>,
}

impl Media {
    pub(super) const fn new(media_type: &'static str) -> Self {
        Self { media_type, dimensions: None, duration_ms: None, eraser: None }
    }
}

/// Finds the metadata of an MP4 file. If it has none of the structure that players need, it is an ordinary file.
pub(super) async fn mp4(source: &Source) -> Result<Media, FileError> {
    let mut erased = Vec::new();
    let mut movie = None;
    let mut is_quicktime = false;
    let mut start = 0;
    for _ in 0..MAX_BOXES {
        let head = source.read(start..start + mp4::HEADER_BYTES).await?;
        let Some(header) = mp4::Header::parse(&head) else { break };
        let end = header.size.map_or(source.length, |size| start.saturating_add(size));
        match &header.kind {
            b"ftyp" => is_quicktime = head.get(8..12) == Some(b"qt  "),
            b"moov" if movie.is_none() && end <= source.length && end - start <= MAX_MOOV_BYTES => {
                movie = mp4::read_movie(&source.read(start..end).await?, start);
            }
            _ => erased.extend(mp4::erase_unknown(start, &header, end)),
        }
        start = end;
        if start >= source.length {
            break;
        }
    }
    let Some(movie) = movie else { return Ok(Media::new(kind::UNKNOWN)) };
    erased.extend(movie.erased);
    let media_type = match (movie.has_video, is_quicktime) {
        (false, _) => "audio/mp4",
        (true, true) => "video/quicktime",
        (true, false) => "video/mp4",
    };
    let eraser = Some(Eraser::new(erased));
    Ok(Media { media_type, dimensions: movie.dimensions, duration_ms: movie.duration_ms, eraser })
}

/// Finds out how long a sound takes. Its tags, such as title and artist, stay.
pub(super) async fn sound(
    workers: &Workers,
    source: &Source,
    media_type: &'static str,
) -> Result<Media, FileError> {
    let mut media = Media::new(media_type);
    if media_type.starts_with("audio/") {
        let turn = workers.turn().await?;
        let reader = Reader {
            source: source.clone(),
            runtime: Handle::current(),
            position: 0,
            block: None,
            blocks: 0,
        };
        media.duration_ms = workers.run(turn, move || duration_ms(reader)).await.flatten();
    }
    Ok(media)
}

fn duration_ms(reader: Reader) -> Option<u64> {
    let options = ParseOptions::new().read_tags(false).read_cover_art(false);
    let file = Probe::new(io::BufReader::new(reader)).options(options).guess_file_type().ok()?.read().ok()?;
    let milliseconds = file.properties().duration().as_millis();
    u64::try_from(milliseconds).ok().filter(|milliseconds| *milliseconds > 0)
}

/// Reads an upload from a thread that may wait.
struct Reader {
    source: Source,
    runtime: Handle,
    position: u64,
    /// The last block that was read, and where it begins.
    block: Option<(u64, Vec<u8>)>,
    blocks: usize,
}

impl Read for Reader {
    fn read(&mut self, buffer: &mut [u8]) -> io::Result<usize> {
        let start = self.position - self.position % BLOCK_BYTES;
        let block = match self.block.take() {
            Some((begin, block)) if begin == start => block,
            _ if self.blocks == MAX_BLOCKS => return Err(io::Error::other("too much to read")),
            _ => {
                self.blocks += 1;
                let block = self.runtime.block_on(self.source.read(start..start + BLOCK_BYTES));
                block.map_err(io::Error::other)?
            }
        };
        let from = usize::try_from(self.position - start).unwrap_or(usize::MAX).min(block.len());
        let read = (&block[from..]).read(buffer)?;
        self.block = Some((start, block));
        self.position += read as u64;
        Ok(read)
    }
}

impl Seek for Reader {
    fn seek(&mut self, to: SeekFrom) -> io::Result<u64> {
        let position = match to {
            SeekFrom::Start(position) => Some(position),
            SeekFrom::End(offset) => self.source.length.checked_add_signed(offset),
            SeekFrom::Current(offset) => self.position.checked_add_signed(offset),
        };
        self.position = position.ok_or_else(|| io::Error::from(io::ErrorKind::InvalidInput))?;
        Ok(self.position)
    }
}

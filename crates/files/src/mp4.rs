//! MP4 and QuickTime: what a video says besides its pictures and sound is overwritten with zeros. The length of the file and the
//! position of everything else stay the same, so it plays as before.
//!
//! Positions are in boxes such as `udta` and `meta`. Action cameras and drones also write them every second, into a track of their
//! own, so only tracks with pictures and sound stay.
//!
//! Pure: [`read_movie`] finds out what to overwrite, [`Eraser`] does it while the file is copied.

use std::{iter::Peekable, ops::Range, vec::IntoIter};

use crate::file_info::Dimensions;

/// Bytes of a box's header with a long length.
pub(crate) const HEADER_BYTES: u64 = 16;
/// Deepest nesting of boxes.
const MAX_DEPTH: usize = 8;
/// The type of a box whose content means nothing.
const FREE: &[u8; 4] = b"free";
/// The boxes of a file that stay: its kind, its pictures and sound, and where they are.
const KEPT: &[&[u8; 4]] = &[b"ftyp", b"styp", b"moov", b"moof", b"mfra", b"mdat", b"sidx", b"ssix", b"pdin"];

/// The beginning of a box.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) struct Header {
    pub(crate) kind: [u8; 4],
    /// Bytes before the content.
    pub(crate) length: u64,
    /// Bytes of the box with its header; none if it goes to the end of the file.
    pub(crate) size: Option<u64>,
}

impl Header {
    /// Reads a header from at least 8 bytes, or 16 if the length is a long one.
    pub(crate) fn parse(bytes: &[u8]) -> Option<Self> {
        let short = u32::from_be_bytes(*bytes.first_chunk()?);
        let kind = *bytes.get(4..)?.first_chunk()?;
        let (length, size) = match short {
            0 => (8, None),
            1 => (16, Some(u64::from_be_bytes(*bytes.get(8..)?.first_chunk()?))),
            size => (8, Some(u64::from(size))),
        };
        size.is_none_or(|size| size >= length).then_some(Self { kind, length, size })
    }
}

/// What the box `moov` says.
#[derive(Debug, Default, PartialEq, Eq)]
pub(crate) struct Movie {
    pub(crate) duration_ms: Option<u64>,
    /// Of the first track with pictures.
    pub(crate) dimensions: Option<Dimensions>,
    pub(crate) has_video: bool,
    /// What must be overwritten, in any order.
    pub(crate) erased: Vec<Erased>,
}

/// Bytes from `start` to `end` become zeros.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) struct Erased {
    pub(crate) start: u64,
    pub(crate) end: u64,
    /// Whether the first four become `free`: the type of a box whose content means nothing.
    pub(crate) is_box: bool,
}

/// A box of the file itself that must be overwritten, if it is not one of those that are needed.
pub(crate) fn erase_unknown(start: u64, header: &Header, end: u64) -> Option<Erased> {
    (!KEPT.contains(&&header.kind)).then_some(Erased { start: start + 4, end, is_box: true })
}

/// One track while it is read.
#[derive(Default)]
struct Track {
    handler: [u8; 4],
    dimensions: Option<Dimensions>,
    /// First sample of each run of chunks, and samples in each of them.
    runs: Vec<(u32, u32)>,
    /// Size of all samples, or of each.
    sample_size: u32,
    sample_sizes: Vec<u32>,
    chunks: Vec<u64>,
}

/// Reads the box `moov`, which begins at `position` of the file. None if it is broken.
pub(crate) fn read_movie(moov: &[u8], position: u64) -> Option<Movie> {
    let header = Header::parse(moov)?;
    let mut movie = Movie::default();
    for (start, header, content) in boxes(moov, usize::try_from(header.length).ok()?) {
        let start = position + start as u64;
        match &header.kind {
            b"mvhd" => movie.duration_ms = times(content, start + header.length, &mut movie.erased),
            b"trak" => {
                let mut track = Track::default();
                track.read(content, start + header.length, 0, &mut movie.erased);
                match &track.handler {
                    b"vide" => {
                        movie.has_video = true;
                        movie.dimensions = movie.dimensions.or(track.dimensions);
                    }
                    b"soun" => {}
                    _ => {
                        movie.erased.extend(track.samples());
                        movie.erased.push(whole(start, &header, content));
                    }
                }
            }
            b"mvex" | b"free" => {}
            _ => movie.erased.push(whole(start, &header, content)),
        }
    }
    Some(movie)
}

impl Track {
    fn read(&mut self, content: &[u8], position: u64, depth: usize, erased: &mut Vec<Erased>) {
        for (start, header, content) in boxes(content, 0) {
            let start = position + start as u64;
            let inner = start + header.length;
            match &header.kind {
                b"mdia" | b"minf" | b"stbl" if depth < MAX_DEPTH => {
                    self.read(content, inner, depth + 1, erased)
                }
                b"tkhd" => {
                    times(content, inner, erased);
                    self.dimensions = dimensions(content);
                }
                b"mdhd" => {
                    times(content, inner, erased);
                }
                b"hdlr" if depth == 1 => {
                    self.handler = content.get(8..).and_then(<[u8]>::first_chunk).copied().unwrap_or_default()
                }
                b"stsc" => {
                    self.runs = table(content, 4, 12).map(|row| (number(row, 0), number(row, 4))).collect()
                }
                b"stsz" => {
                    self.sample_size = number(content, 4);
                    self.sample_sizes = table(content, 8, 4).map(|row| number(row, 0)).collect();
                }
                b"stco" => self.chunks = table(content, 4, 4).map(|row| u64::from(number(row, 0))).collect(),
                b"co64" => {
                    let long = |row: &[u8]| u64::from(number(row, 0)) << 32 | u64::from(number(row, 4));
                    self.chunks = table(content, 4, 8).map(long).collect();
                }
                b"udta" | b"meta" | b"uuid" | b"tref" => erased.push(whole(start, &header, content)),
                _ => {}
            }
        }
    }

    /// Where the samples of this track are.
    fn samples(&self) -> Vec<Erased> {
        let mut runs = self.runs.iter().peekable();
        let mut sizes = self.sample_sizes.iter();
        let mut in_chunk = 0;
        let mut erased = Vec::new();
        for (number, start) in (1_u32..).zip(&self.chunks) {
            if let Some((_, samples)) = runs.next_if(|(first, _)| *first <= number) {
                in_chunk = *samples;
            }
            let size: u64 = match self.sample_size {
                0 => sizes.by_ref().take(in_chunk as usize).map(|size| u64::from(*size)).sum(),
                size => u64::from(size) * u64::from(in_chunk),
            };
            erased.push(Erased { start: *start, end: start.saturating_add(size), is_box: false });
        }
        erased
    }
}

/// The boxes in `bytes` from `start` on, with their positions and contents, up to the first broken one.
fn boxes(bytes: &[u8], mut start: usize) -> impl Iterator<Item = (usize, Header, &[u8])> {
    std::iter::from_fn(move || {
        let rest = bytes.get(start..)?;
        let header = Header::parse(rest)?;
        let size = header.size.map_or(Some(rest.len()), |size| usize::try_from(size).ok())?;
        let content = rest.get(usize::try_from(header.length).ok()?..size)?;
        let found = (start, header, content);
        start += size;
        Some(found)
    })
}

/// A box that becomes `free`, without its content. `start` is where the box begins.
fn whole(start: u64, header: &Header, content: &[u8]) -> Erased {
    Erased { start: start + 4, end: start + header.length + content.len() as u64, is_box: true }
}

/// Erases when something was created and changed. Returns its duration in milliseconds, if it has one.
fn times(content: &[u8], position: u64, erased: &mut Vec<Erased>) -> Option<u64> {
    let is_long = *content.first()? == 1;
    let (end, scale) = if is_long { (20, 20) } else { (12, 12) };
    erased.push(Erased { start: position + 4, end: position + end, is_box: false });
    let ticks = match is_long {
        true => u64::from_be_bytes(*content.get(24..)?.first_chunk()?),
        false => u64::from(u32::from_be_bytes(*content.get(16..)?.first_chunk()?)),
    };
    let scale = u64::from(number(content, scale));
    // All ones mean that it is unknown, and zero that the video comes in fragments.
    let is_known = ticks != 0 && ticks != u64::MAX && (is_long || ticks != u64::from(u32::MAX));
    is_known
        .then(|| u128::from(ticks) * 1_000)
        .and_then(|ticks| ticks.checked_div(scale.into()))
        .and_then(|ms| ms.try_into().ok())
}

/// Width and height of a track, turned upright by its matrix.
fn dimensions(content: &[u8]) -> Option<Dimensions> {
    let matrix = if *content.first()? == 1 { 52 } else { 40 };
    // Fixed-point numbers, 16 bits before the point.
    let (width, height) = (number(content, matrix + 36) >> 16, number(content, matrix + 40) >> 16);
    let is_turned = number(content, matrix) == 0 && number(content, matrix + 4) != 0;
    let (width, height) = if is_turned { (height, width) } else { (width, height) };
    (width > 0 && height > 0).then_some(Dimensions { width, height })
}

/// The rows of a table whose length is at `count`.
fn table(content: &[u8], count: usize, row: usize) -> impl Iterator<Item = &[u8]> {
    let rows = number(content, count) as usize;
    content.get(count + 4..).unwrap_or_default().chunks_exact(row).take(rows)
}

/// A number of 4 bytes, 0 after the end.
fn number(bytes: &[u8], position: usize) -> u32 {
    bytes.get(position..).and_then(<[u8]>::first_chunk).map_or(0, |bytes| u32::from_be_bytes(*bytes))
}

/// Overwrites parts of a file that passes by.
#[derive(Debug)]
pub(crate) struct Eraser {
    /// Ranges that become zeros, sorted and disjoint.
    zeros: Peekable<IntoIter<Range<u64>>>,
    /// Where the types of boxes become `free`, sorted.
    labels: Peekable<IntoIter<u64>>,
    position: u64,
}

impl Eraser {
    pub(crate) fn new(mut erased: Vec<Erased>) -> Self {
        erased.sort_unstable();
        let labels: Vec<u64> =
            erased.iter().filter(|erased| erased.is_box).map(|erased| erased.start).collect();
        let mut zeros: Vec<Range<u64>> = Vec::new();
        for Erased { start, end, .. } in erased {
            match zeros.last_mut() {
                Some(last) if start <= last.end => last.end = last.end.max(end),
                _ => zeros.push(start..end),
            }
        }
        Self { zeros: zeros.into_iter().peekable(), labels: labels.into_iter().peekable(), position: 0 }
    }

    /// The next bytes of the file.
    pub(crate) fn apply(&mut self, bytes: &mut [u8]) {
        let (start, end) = (self.position, self.position + bytes.len() as u64);
        self.position = end;
        while let Some(zeros) = self.zeros.next_if(|zeros| zeros.end <= end) {
            part(bytes, start, zeros).fill(0);
        }
        if let Some(zeros) = self.zeros.peek() {
            part(bytes, start, zeros.clone()).fill(0);
        }
        let is_over = |label: &u64| label + FREE.len() as u64 <= end;
        while let Some(label) = self.labels.next_if(is_over).or_else(|| self.labels.peek().copied()) {
            for (position, letter) in (label..).zip(FREE) {
                part(bytes, start, position..position + 1).fill(*letter);
            }
            if !is_over(&label) {
                break;
            }
        }
    }
}

/// What `bytes`, which begin at `start` of the file, have of a range of the file.
fn part(bytes: &mut [u8], start: u64, range: Range<u64>) -> &mut [u8] {
    let index = |position: u64| {
        usize::try_from(position.saturating_sub(start)).unwrap_or(usize::MAX).min(bytes.len())
    };
    let (from, to) = (index(range.start), index(range.end));
    &mut bytes[from..to.max(from)]
}

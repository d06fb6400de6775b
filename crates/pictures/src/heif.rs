//! Overwrites the metadata of HEIC and AVIF photos (ISO/IEC 23008-12). The length of the file and all positions stay the same.
//!
//! Such a file consists of items: the box `iinf` has their types, and `iloc` their positions. An item with metadata becomes zeros of a type
//! that viewers skip. Rotation and colours are properties of the picture's item, so they stay.

use std::{collections::HashMap, ops::Range};

use crate::metadata::Broken;

/// Largest photo that is loaded into memory. Those of cameras with 100 megapixels fit.
pub const MAX_BYTES: u64 = 64 * 1024 * 1024;

/// The type of a box or an item whose content means nothing.
const FREE: &[u8; 4] = b"free";
/// XMP without these words stays, because it may describe the brightness of an HDR photo.
const PLACE_WORDS: [&str; 5] = ["gps", "latitude", "location", ":city", ":country"];

/// The media type of a file that begins with these bytes, if it is such a photo.
pub fn media_type(head: &[u8]) -> Option<&'static str> {
    match head.get(4..12)?.strip_prefix(b"ftyp")? {
        b"avif" | b"avis" => Some("image/avif"),
        b"mif1" | b"mif2" | b"msf1" | [b'h', b'e', b'i' | b'v', _] => Some("image/heif"),
        _ => None,
    }
}

/// Overwrites the metadata, and what else the photo does not need, such as the video of a motion photo.
///
/// # Errors
/// When the file can't be understood. It may still have a location then.
pub fn erase_metadata(file: &mut [u8]) -> Result<(), Broken> {
    let (mut erased, mut reader) = (Vec::new(), Reader { file, range: 0..file.len() });
    while !reader.range.is_empty() {
        let start = reader.range.start;
        match reader.next_box() {
            Ok((kind, content)) => match &file[kind.clone()] {
                b"ftyp" | b"mdat" => {}
                b"meta" => erased.extend(metadata_items(Reader { file, range: content })?),
                b"moov" => erased.extend(user_data(Reader { file, range: content })?),
                _ => erased.push(Erased { kind: Some(kind), content: vec![content] }),
            },
            // Some phones append data that is no box.
            Err(Broken)
                if start > 0 && !matches!(file.get(start + 4..start + 8), Some(b"meta" | b"mdat")) =>
            {
                erased.push(Erased { kind: None, content: std::iter::once(start..file.len()).collect() });
                break;
            }
            Err(broken) => return Err(broken),
        }
    }
    // Items may name the same bytes many times.
    let mut ranges = Vec::from_iter(erased.iter().flat_map(|one| one.content.iter().cloned()));
    ranges.sort_unstable_by_key(|range| range.start);
    let mut done = 0;
    for range in ranges {
        file[range.start.max(done)..range.end.max(done)].fill(0);
        done = done.max(range.end);
    }
    erased.into_iter().filter_map(|one| one.kind).for_each(|kind| file[kind].copy_from_slice(FREE));
    Ok(())
}

/// A box or an item to overwrite.
struct Erased {
    /// Where its type is.
    kind: Option<Range<usize>>,
    content: Vec<Range<usize>>,
}

/// Reads a part of a file from its beginning.
#[derive(Clone)]
struct Reader<'a> {
    file: &'a [u8],
    range: Range<usize>,
}

impl Reader<'_> {
    fn take(&mut self, length: usize) -> Result<Range<usize>, Broken> {
        let end = self.range.start.checked_add(length).filter(|end| *end <= self.range.end).ok_or(Broken)?;
        Ok(std::mem::replace(&mut self.range.start, end)..end)
    }

    fn number(&mut self, bytes: usize) -> Result<usize, Broken> {
        let add = |sum: usize, byte: &u8| sum.checked_mul(256)?.checked_add(usize::from(*byte));
        self.file[self.take(bytes)?].iter().try_fold(0, add).ok_or(Broken)
    }

    /// Also skips the flags.
    fn version(&mut self) -> Result<usize, Broken> {
        Ok(self.number(4)? >> 24)
    }

    /// Where the type and the content of the next box are.
    fn next_box(&mut self) -> Result<(Range<usize>, Range<usize>), Broken> {
        let (size, kind) = (self.number(4)?, self.take(4)?);
        let length = match size {
            0 => Some(self.range.len()),
            1 => self.number(8)?.checked_sub(16),
            size => size.checked_sub(8),
        };
        Ok((kind, self.take(length.ok_or(Broken)?)?))
    }

    /// The content of the first box of this type.
    fn find(mut self, wanted: &[u8]) -> Result<Self, Broken> {
        loop {
            let (kind, range) = self.next_box()?;
            if self.file[kind] == *wanted {
                return Ok(Self { range, ..self });
            }
        }
    }
}

/// The metadata of an animation.
fn user_data(mut moov: Reader<'_>) -> Result<Vec<Erased>, Broken> {
    let mut erased = Vec::new();
    while !moov.range.is_empty() {
        let (kind, content) = moov.next_box()?;
        if matches!(&moov.file[kind.clone()], b"udta" | b"meta" | b"uuid") {
            erased.push(Erased { kind: Some(kind), content: vec![content] });
        }
    }
    Ok(erased)
}

fn metadata_items(mut meta: Reader<'_>) -> Result<Vec<Erased>, Broken> {
    meta.version()?;
    let (file, mut iinf) = (meta.file, meta.clone().find(b"iinf")?);
    let count_bytes = if iinf.version()? == 0 { 2 } else { 4 };
    iinf.take(count_bytes)?;
    let mut items = HashMap::new();
    while !iinf.range.is_empty() {
        let mut entry = Reader { file, range: iinf.next_box()?.1 };
        let id_bytes = match entry.version()? {
            2 => 2,
            3 => 4,
            _ => return Err(Broken),
        };
        let (id, _protection, kind) = (entry.number(id_bytes)?, entry.take(2)?, entry.take(4)?);
        if matches!(&file[kind.clone()], b"Exif" | b"mime") {
            items.insert(id, Erased { kind: Some(kind), content: Vec::new() });
        }
    }
    if !items.is_empty() {
        locate(&meta, &mut items)?;
    }
    // Bounds the search for words in a file whose items overlap.
    let mut budget = file.len();
    let mut is_harmless = |item: &Erased| {
        let [content] = &item.content[..] else { return false };
        budget = budget.saturating_sub(content.len());
        budget > 0 && is_xmp_without_place(&file[content.clone()])
    };
    Ok(items.into_values().filter(|item| !is_harmless(item)).collect())
}

fn is_xmp_without_place(content: &[u8]) -> bool {
    let text = str::from_utf8(content).unwrap_or_default().to_ascii_lowercase();
    text.contains("xmpmeta") && !PLACE_WORDS.iter().any(|word| text.contains(word))
}

/// Adds the positions of their content to these items.
fn locate(meta: &Reader<'_>, items: &mut HashMap<usize, Erased>) -> Result<(), Broken> {
    let (mut iloc, idat) = (meta.clone().find(b"iloc")?, meta.clone().find(b"idat"));
    let (version, sizes) = (iloc.version()?, iloc.number(2)?);
    let [offset_bytes, length_bytes, base_bytes, index_bytes] =
        [12, 8, 4, 0].map(|shift| sizes >> shift & 15);
    let (id_bytes, has_method) = (if version < 2 { 2 } else { 4 }, version > 0);
    if length_bytes == 0 {
        return Err(Broken);
    }
    for _ in 0..iloc.number(id_bytes)? {
        let (id, method) = (iloc.number(id_bytes)?, if has_method { iloc.number(2)? & 15 } else { 0 });
        let (_other_file, base) = (iloc.take(2)?, iloc.number(base_bytes)?);
        for _ in 0..iloc.number(2)? {
            iloc.take(if has_method { index_bytes } else { 0 })?;
            let (offset, length) = (iloc.number(offset_bytes)?, iloc.number(length_bytes)?);
            let Some(item) = items.get_mut(&id) else { continue };
            let mut source = match method {
                0 => Reader { file: meta.file, range: 0..meta.file.len() },
                1 => idat.clone()?,
                _ => return Err(Broken),
            };
            source.take(base.checked_add(offset).ok_or(Broken)?)?;
            item.content.push(if length == 0 { source.range } else { source.take(length)? });
        }
    }
    Ok(())
}

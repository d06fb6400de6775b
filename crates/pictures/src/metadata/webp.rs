//! WebP: chunks in a RIFF container. Those that are not listed here are removed.

use image::metadata::Orientation;

use super::{Broken, Cleaned, Cursor, exif};

/// Pixels, transparency, colour profile and animation.
const KEPT: &[&[u8; 4]] = &[b"VP8 ", b"VP8L", b"ALPH", b"ICCP", b"ANIM"];
const HAS_EXIF: u8 = 0x08;
const HAS_XMP: u8 = 0x04;
const HAS_ANIMATION: u8 = 0x02;
/// Bytes before the chunks of an animation's frame.
const FRAME_HEADER: usize = 16;

/// The type of a chunk, and its content.
type Chunk<'a> = ([u8; 4], &'a [u8]);

pub(super) fn clean(bytes: &[u8]) -> Result<Cleaned, Broken> {
    let mut input = Cursor(bytes);
    let (riff, length, webp): ([u8; 4], [u8; 4], [u8; 4]) = (input.array()?, input.array()?, input.array()?);
    let length = usize::try_from(u32::from_le_bytes(length)).map_err(|_| Broken)?;
    if &riff != b"RIFF" || &webp != b"WEBP" {
        return Err(Broken);
    }
    let mut chunks = Cursor(input.take(length.checked_sub(4).ok_or(Broken)?)?);
    let mut output = b"RIFF\0\0\0\0WEBP".to_vec();
    let mut orientation = Orientation::NoTransforms;
    let mut is_animated = false;
    let mut flags = None;
    while let Some((kind, content)) = chunk(&mut chunks)? {
        match &kind {
            b"VP8X" if content.len() == 10 && flags.is_none() => {
                flags = Some(output.len() + 8);
                copy(&mut output, kind, &[&[content[0] & !(HAS_EXIF | HAS_XMP)], &content[1..]].concat());
            }
            b"EXIF" => {
                let content = content.strip_prefix(b"Exif\0\0").unwrap_or(content);
                orientation = Orientation::from_exif_chunk(content).unwrap_or(Orientation::NoTransforms);
            }
            b"ANMF" => {
                is_animated = true;
                copy(&mut output, kind, &frame(content)?);
            }
            kind if KEPT.contains(&kind) => copy(&mut output, *kind, content),
            _ => {}
        }
    }
    if let (Some(flags), true) = (flags, orientation != Orientation::NoTransforms) {
        output[flags] |= HAS_EXIF;
        copy(&mut output, *b"EXIF", &exif(orientation));
    }
    let length = u32::try_from(output.len() - 8).map_err(|_| Broken)?;
    output[4..8].copy_from_slice(&length.to_le_bytes());
    Ok(Cleaned { bytes: output, orientation, is_animated })
}

pub(super) fn announces_animation(head: &[u8]) -> bool {
    head.get(8..16) == Some(b"WEBPVP8X".as_slice())
        && head.get(20).is_some_and(|flags| flags & HAS_ANIMATION != 0)
}

/// A frame of an animation, in which there may be chunks as well.
fn frame(content: &[u8]) -> Result<Vec<u8>, Broken> {
    let (header, chunks) = content.split_at_checked(FRAME_HEADER).ok_or(Broken)?;
    let mut output = header.to_vec();
    let mut chunks = Cursor(chunks);
    while let Some((kind, content)) = chunk(&mut chunks)? {
        if [b"VP8 ", b"VP8L", b"ALPH"].contains(&&kind) {
            copy(&mut output, kind, content);
        }
    }
    Ok(output)
}

fn chunk<'a>(input: &mut Cursor<'a>) -> Result<Option<Chunk<'a>>, Broken> {
    if input.0.is_empty() {
        return Ok(None);
    }
    let kind = input.array()?;
    let length = usize::try_from(u32::from_le_bytes(input.array()?)).map_err(|_| Broken)?;
    let content = input.take(length)?;
    // An odd length is filled up. Some programs forget that after the last chunk.
    if length % 2 == 1 && !input.0.is_empty() {
        input.byte()?;
    }
    Ok(Some((kind, content)))
}

fn copy(output: &mut Vec<u8>, kind: [u8; 4], content: &[u8]) {
    output.extend(kind);
    output.extend(u32::try_from(content.len()).unwrap_or(u32::MAX).to_le_bytes());
    output.extend(content);
    if content.len() % 2 == 1 {
        output.push(0);
    }
}

//! JPEG: segments that begin with a marker, and compressed pixels after each `SOS`.

use image::metadata::Orientation;

use super::{Broken, Cleaned, Cursor, exif};

const SOI: u8 = 0xd8;
const EOI: u8 = 0xd9;
const SOS: u8 = 0xda;
const COMMENT: u8 = 0xfe;
const APP0: u8 = 0xe0;
const APP1: u8 = 0xe1;
const APP2: u8 = 0xe2;
const APP14: u8 = 0xee;
const APP15: u8 = 0xef;
/// Restart markers are part of the compressed pixels.
const RESTARTS: std::ops::RangeInclusive<u8> = 0xd0..=0xd7;
const EXIF: &[u8] = b"Exif\0\0";

pub(super) fn clean(bytes: &[u8]) -> Result<Cleaned, Broken> {
    let mut input = Cursor(bytes);
    if input.array()? != [0xff, SOI] {
        return Err(Broken);
    }
    let mut output = Vec::with_capacity(bytes.len());
    output.extend([0xff, SOI]);
    let mut orientation = Orientation::NoTransforms;
    loop {
        match marker(&mut input)? {
            // What follows is a second picture, a video or what its maker added.
            EOI => {
                output.extend([0xff, EOI]);
                return Ok(Cleaned { bytes: output, orientation, is_animated: false });
            }
            SOS => {
                copy(&mut output, SOS, segment(&mut input)?);
                output.extend(pixels(&mut input));
                if input.0.is_empty() {
                    // Cut off. Viewers show what there is.
                    return Ok(Cleaned { bytes: output, orientation, is_animated: false });
                }
            }
            APP1 => {
                let Some(found) = segment(&mut input)?.strip_prefix(EXIF) else { continue };
                let Some(found) = Orientation::from_exif_chunk(found) else { continue };
                if orientation == Orientation::NoTransforms && found != Orientation::NoTransforms {
                    orientation = found;
                    copy(&mut output, APP1, &[EXIF, &exif(orientation)].concat());
                }
            }
            marker @ (APP0..=APP15 | COMMENT) => {
                let content = segment(&mut input)?;
                match marker {
                    // Without the thumbnail that may follow.
                    APP0 if content.starts_with(b"JFIF\0") && content.len() >= 14 => {
                        copy(&mut output, APP0, &[&content[..12], &[0, 0]].concat());
                    }
                    APP2 if content.starts_with(b"ICC_PROFILE\0") => copy(&mut output, APP2, content),
                    // Says how the colours are stored.
                    APP14 if content.starts_with(b"Adobe") => copy(&mut output, APP14, content),
                    _ => {}
                }
            }
            0x02..=0xbf | SOI => return Err(Broken),
            marker => copy(&mut output, marker, segment(&mut input)?),
        }
    }
}

/// The next marker, before which there may be any number of bytes `ff`.
fn marker(input: &mut Cursor<'_>) -> Result<u8, Broken> {
    if input.byte()? != 0xff {
        return Err(Broken);
    }
    loop {
        match input.byte()? {
            0xff => {}
            0x00 => return Err(Broken),
            marker => return Ok(marker),
        }
    }
}

/// What a segment has after its length.
fn segment<'a>(input: &mut Cursor<'a>) -> Result<&'a [u8], Broken> {
    let length = usize::from(u16::from_be_bytes(input.array()?));
    input.take(length.checked_sub(2).ok_or(Broken)?)
}

fn copy(output: &mut Vec<u8>, marker: u8, content: &[u8]) {
    // It was at least as long where it came from.
    let length = u16::try_from(content.len() + 2).unwrap_or(u16::MAX);
    output.extend([0xff, marker]);
    output.extend(length.to_be_bytes());
    output.extend(content);
}

/// Compressed pixels, up to the next marker.
fn pixels<'a>(input: &mut Cursor<'a>) -> &'a [u8] {
    let mut end = 0;
    loop {
        let Some(found) = input.0[end..].iter().position(|byte| *byte == 0xff) else {
            return std::mem::take(&mut input.0);
        };
        end += found;
        match input.0.get(end + 1) {
            Some(0x00) => end += 2,
            Some(next) if RESTARTS.contains(next) => end += 2,
            Some(_) => break,
            None => return std::mem::take(&mut input.0),
        }
    }
    let (pixels, rest) = input.0.split_at(end);
    input.0 = rest;
    pixels
}

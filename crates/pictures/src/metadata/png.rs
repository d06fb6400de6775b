//! PNG: a signature and chunks. Those that are not listed here are removed.

use image::metadata::Orientation;

use super::{Broken, Cleaned, Cursor, exif};

const SIGNATURE: [u8; 8] = *b"\x89PNG\r\n\x1a\n";
/// Pixels, colours, transparency, resolution and animation.
const KEPT: &[&[u8; 4]] = &[
    b"IHDR", b"PLTE", b"IDAT", b"IEND", b"tRNS", b"bKGD", b"hIST", b"sBIT", b"gAMA", b"cHRM", b"sRGB",
    b"iCCP", b"cICP", b"mDCV", b"cLLI", b"pHYs", b"acTL", b"fcTL", b"fdAT",
];

pub(super) fn clean(bytes: &[u8]) -> Result<Cleaned, Broken> {
    let mut input = Cursor(bytes);
    if input.array()? != SIGNATURE {
        return Err(Broken);
    }
    let mut output = Vec::with_capacity(bytes.len());
    output.extend(SIGNATURE);
    let mut orientation = Orientation::NoTransforms;
    let mut is_animated = false;
    loop {
        let length = u32::from_be_bytes(input.array()?);
        let kind: [u8; 4] = input.array()?;
        let content = input.take(usize::try_from(length).map_err(|_| Broken)?)?;
        let sum: [u8; 4] = input.array()?;
        match &kind {
            b"eXIf" => {
                orientation = Orientation::from_exif_chunk(content).unwrap_or(Orientation::NoTransforms);
                if orientation != Orientation::NoTransforms {
                    copy(&mut output, kind, &exif(orientation));
                }
            }
            kind if KEPT.contains(&kind) => {
                is_animated |= kind == b"acTL" && content.first_chunk() > Some(&1_u32.to_be_bytes());
                output.extend(length.to_be_bytes());
                output.extend(kind);
                output.extend(content);
                output.extend(sum);
            }
            _ => {}
        }
        if &kind == b"IEND" {
            return Ok(Cleaned { bytes: output, orientation, is_animated });
        }
    }
}

/// The chunk of an animation comes before the pixels.
pub(super) fn announces_animation(head: &[u8]) -> Result<bool, Broken> {
    let mut input = Cursor(head.strip_prefix(&SIGNATURE).ok_or(Broken)?);
    loop {
        let length = u32::from_be_bytes(input.array()?);
        match &input.array::<4>()? {
            b"acTL" => return Ok(u32::from_be_bytes(input.array()?) > 1),
            b"IDAT" => return Ok(false),
            _ => input.take(usize::try_from(length).map_err(|_| Broken)?.saturating_add(4))?,
        };
    }
}

fn copy(output: &mut Vec<u8>, kind: [u8; 4], content: &[u8; 26]) {
    output.extend(26_u32.to_be_bytes());
    let begin = output.len();
    output.extend(kind);
    output.extend(content);
    let sum = crc32fast::hash(&output[begin..]);
    output.extend(sum.to_be_bytes());
}

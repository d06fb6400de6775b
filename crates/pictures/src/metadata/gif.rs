//! GIF: a header and blocks. Comments and the data of applications are removed, except what repeats an animation.

use image::metadata::Orientation;

use super::{Broken, Cleaned, Cursor};

const EXTENSION: u8 = 0x21;
const IMAGE: u8 = 0x2c;
const TRAILER: u8 = 0x3b;
const GRAPHIC_CONTROL: u8 = 0xf9;
const APPLICATION: u8 = 0xff;
/// How often the animation is shown, and the colour profile.
const KEPT_APPLICATIONS: [&[u8; 11]; 3] = [b"NETSCAPE2.0", b"ANIMEXTS1.0", b"ICCRGBG1012"];

pub(super) fn clean(bytes: &[u8]) -> Result<Cleaned, Broken> {
    let mut input = Cursor(bytes);
    let header: [u8; 13] = input.array()?;
    if !header.starts_with(b"GIF87a") && !header.starts_with(b"GIF89a") {
        return Err(Broken);
    }
    let size = |bytes: &[u8]| u32::from(u16::from_le_bytes([bytes[0], bytes[1]]));
    let canvas = (size(&header[6..]), size(&header[8..]));
    let mut output = Vec::with_capacity(bytes.len());
    output.extend(header);
    output.extend(input.take(colours(header[10]))?);
    // Applies to the image that follows, and goes with what is removed.
    let mut control: &[u8] = &[];
    let mut images = 0;
    loop {
        let block = input.0;
        match input.byte()? {
            EXTENSION => {
                let kind = input.byte()?;
                let application = input.0.get(1..12);
                skip_data(&mut input)?;
                let block = &block[..block.len() - input.0.len()];
                match kind {
                    GRAPHIC_CONTROL => control = block,
                    APPLICATION
                        if KEPT_APPLICATIONS.iter().any(|kept| Some(kept.as_slice()) == application) =>
                    {
                        output.extend(block);
                    }
                    // A text that is drawn over the picture, which no viewer does.
                    0x01 => control = &[],
                    _ => {}
                }
            }
            IMAGE => {
                let frame: [u8; 9] = input.array()?;
                if size(&frame) + size(&frame[4..]) > canvas.0
                    || size(&frame[2..]) + size(&frame[6..]) > canvas.1
                {
                    return Err(Broken);
                }
                input.take(colours(frame[8]) + 1)?;
                skip_data(&mut input)?;
                output.extend(std::mem::take(&mut control));
                output.extend(&block[..block.len() - input.0.len()]);
                images += 1;
            }
            TRAILER => {
                output.push(TRAILER);
                let orientation = Orientation::NoTransforms;
                return Ok(Cleaned { bytes: output, orientation, is_animated: images > 1 });
            }
            _ => return Err(Broken),
        }
    }
}

/// Bytes of the colour table that these flags announce.
const fn colours(flags: u8) -> usize {
    if flags & 0x80 == 0 { 0 } else { 3 << ((flags & 0x07) + 1) }
}

/// Skips blocks of data, each with its length before it, up to the empty one.
fn skip_data(input: &mut Cursor<'_>) -> Result<(), Broken> {
    while let length @ 1.. = input.byte()? {
        input.take(usize::from(length))?;
    }
    Ok(())
}

//! Pictures with and without metadata, made here. Everything that nobody else may see contains [`SECRET`].

use image::{
    ExtendedColorType, ImageEncoder, Rgba, RgbaImage,
    codecs::{jpeg::JpegEncoder, png::PngEncoder, webp::WebPEncoder},
    metadata::Orientation,
};

/// What must be gone from every picture.
pub(crate) const SECRET: &[u8] = b"47.3769N 8.5417E";

/// A picture whose quarters have the colours red, green (above), blue and white (below).
pub(crate) fn quarters(width: u32, height: u32) -> RgbaImage {
    RgbaImage::from_fn(width, height, |x, y| match (x < width / 2, y < height / 2) {
        (true, true) => Rgba([255, 0, 0, 255]),
        (false, true) => Rgba([0, 255, 0, 255]),
        (true, false) => Rgba([0, 0, 255, 255]),
        (false, false) => Rgba([255, 255, 255, 255]),
    })
}

/// EXIF data with an orientation, a position and the maker's name, in big-endian order as cameras write it.
pub(crate) fn exif(orientation: Orientation) -> Vec<u8> {
    let mut exif = b"MM\0\x2a\0\0\0\x08\0\x03".to_vec();
    let mut entry = |tag: u16, kind: u16, count: u32, value: [u8; 4]| {
        exif.extend(tag.to_be_bytes());
        exif.extend(kind.to_be_bytes());
        exif.extend(count.to_be_bytes());
        exif.extend(value);
    };
    let text = SECRET.len() as u32 + 1;
    entry(0x010f, 2, text, 50_u32.to_be_bytes());
    entry(0x0112, 3, 1, [0, orientation.to_exif(), 0, 0]);
    entry(0x8825, 4, 1, (50 + text).to_be_bytes());
    exif.extend([0; 4]);
    exif.extend(SECRET);
    // The directory for positions: the area of the reading, as text.
    exif.extend(b"\0\0\x01\0\x1c\0\x02");
    exif.extend(text.to_be_bytes());
    exif.extend(50_u32.to_be_bytes());
    exif.extend([0; 4]);
    exif
}

pub(crate) fn jpeg(picture: &RgbaImage) -> Vec<u8> {
    let mut jpeg = Vec::new();
    let pixels = image::DynamicImage::from(picture.clone()).into_rgb8();
    let encoder = JpegEncoder::new_with_quality(&mut jpeg, 95);
    encoder.write_image(&pixels, picture.width(), picture.height(), ExtendedColorType::Rgb8).expect("a JPEG");
    jpeg
}

/// A JPEG as phones write it: with EXIF, XMP, a comment, and a second picture behind the first.
pub(crate) fn jpeg_from_phone(picture: &RgbaImage, orientation: Orientation) -> Vec<u8> {
    let jpeg = jpeg(picture);
    let segment = |marker: u8, parts: &[&[u8]]| {
        let content = parts.concat();
        [&[0xff, marker], (content.len() as u16 + 2).to_be_bytes().as_slice(), &content].concat()
    };
    [
        &jpeg[..2],
        &segment(0xe1, &[b"Exif\0\0", &exif(orientation)]),
        &segment(0xe1, &[b"http://ns.adobe.com/xap/1.0/\0<x:xmpmeta>", SECRET]),
        &segment(0xe2, &[b"MPF\0", SECRET]),
        &segment(0xed, &[b"Photoshop 3.0\0", SECRET]),
        &segment(0xfe, &[SECRET]),
        &jpeg[2..],
        &jpeg,
        SECRET,
    ]
    .concat()
}

pub(crate) fn png(picture: &RgbaImage) -> Vec<u8> {
    let mut png = Vec::new();
    let encoder = PngEncoder::new(&mut png);
    encoder.write_image(picture, picture.width(), picture.height(), ExtendedColorType::Rgba8).expect("a PNG");
    png
}

pub(crate) fn png_chunk(kind: &[u8; 4], content: &[u8]) -> Vec<u8> {
    let body = [kind, content].concat();
    [&(content.len() as u32).to_be_bytes(), body.as_slice(), &crc32fast::hash(&body).to_be_bytes()].concat()
}

/// Bytes of a PNG before its pixels: the signature and the header.
pub(crate) const PNG_HEAD: usize = 8 + 25;

pub(crate) fn png_with_metadata(picture: &RgbaImage, orientation: Orientation) -> Vec<u8> {
    let png = png(picture);
    [
        &png[..PNG_HEAD],
        &png_chunk(b"tEXt", &[b"Comment\0", SECRET].concat()),
        &png_chunk(b"iTXt", &[b"XML:com.adobe.xmp\0\0\0\0\0", SECRET].concat()),
        &png_chunk(b"eXIf", &exif(orientation)),
        &png_chunk(b"prVt", SECRET),
        &png[PNG_HEAD..],
        SECRET,
    ]
    .concat()
}

/// An animated PNG: the picture, and the same again as a second frame.
pub(crate) fn animated_png(picture: &RgbaImage) -> Vec<u8> {
    let png = png(picture);
    let frame = |number: u32| {
        let (width, height) = (picture.width().to_be_bytes(), picture.height().to_be_bytes());
        // No offset, and ten frames a second.
        let rest = [0, 0, 0, 0, 0, 0, 0, 0, 0, 1, 0, 10, 0, 0];
        png_chunk(b"fcTL", &[number.to_be_bytes().as_slice(), &width, &height, &rest].concat())
    };
    let mut pixels = Vec::new();
    let mut rest = &png[PNG_HEAD..];
    while !rest.is_empty() {
        let length = u32::from_be_bytes(rest[..4].try_into().expect("four bytes")) as usize;
        if &rest[4..8] == b"IDAT" {
            pixels.extend(&rest[8..8 + length]);
        }
        rest = &rest[12 + length..];
    }
    [
        &png[..PNG_HEAD],
        &png_chunk(b"acTL", &[0, 0, 0, 2, 0, 0, 0, 0]),
        &frame(0),
        &png_chunk(b"IDAT", &pixels),
        &frame(1),
        &png_chunk(b"fdAT", &[&2_u32.to_be_bytes(), pixels.as_slice()].concat()),
        &png_chunk(b"tEXt", &[b"Comment\0", SECRET].concat()),
        &png_chunk(b"IEND", &[]),
    ]
    .concat()
}

/// A GIF with as many frames as there are pictures.
pub(crate) fn gif(frames: &[RgbaImage]) -> Vec<u8> {
    let mut gif = Vec::new();
    let mut encoder = image::codecs::gif::GifEncoder::new(&mut gif);
    encoder.set_repeat(image::codecs::gif::Repeat::Infinite).expect("repeats");
    encoder.encode_frames(frames.iter().map(|frame| image::Frame::new(frame.clone()))).expect("a GIF");
    drop(encoder);
    gif
}

pub(crate) fn gif_with_metadata(frames: &[RgbaImage]) -> Vec<u8> {
    let gif = gif(frames);
    // After the header and the colours that all frames share, if there are any.
    let head = 13 + if gif[10] & 0x80 == 0 { 0 } else { 3 << ((gif[10] & 7) + 1) };
    let length = SECRET.len() as u8;
    [
        &gif[..head],
        &[0x21, 0xfe, length],
        SECRET,
        b"\0\x21\xff\x0bXMP DataXMP",
        &[length],
        SECRET,
        &[0],
        &gif[head..],
        SECRET,
    ]
    .concat()
}

pub(crate) fn webp_chunk(kind: &[u8; 4], content: &[u8]) -> Vec<u8> {
    let padding = &[0][..content.len() % 2];
    [kind, (content.len() as u32).to_le_bytes().as_slice(), content, padding].concat()
}

fn webp_file(chunks: &[&[u8]]) -> Vec<u8> {
    let chunks = chunks.concat();
    [b"RIFF", (chunks.len() as u32 + 4).to_le_bytes().as_slice(), b"WEBP", &chunks].concat()
}

fn webp_canvas(picture: &RgbaImage, flags: u8) -> Vec<u8> {
    let (width, height) = ((picture.width() - 1).to_le_bytes(), (picture.height() - 1).to_le_bytes());
    webp_chunk(b"VP8X", &[&[flags, 0, 0, 0], &width[..3], &height[..3]].concat())
}

/// The chunk with the pixels.
fn webp_pixels(picture: &RgbaImage) -> Vec<u8> {
    let mut webp = Vec::new();
    let encoder = WebPEncoder::new_lossless(&mut webp);
    encoder
        .write_image(picture, picture.width(), picture.height(), ExtendedColorType::Rgba8)
        .expect("a WebP");
    webp.split_off(12)
}

pub(crate) fn webp_with_metadata(picture: &RgbaImage, orientation: Orientation) -> Vec<u8> {
    webp_file(&[
        &webp_canvas(picture, 0x1c),
        &webp_pixels(picture),
        &webp_chunk(b"EXIF", &exif(orientation)),
        &webp_chunk(b"XMP ", SECRET),
        &webp_chunk(b"prVt", SECRET),
    ])
}

pub(crate) fn animated_webp(frames: &[RgbaImage]) -> Vec<u8> {
    let mut chunks = vec![webp_canvas(&frames[0], 0x12), webp_chunk(b"ANIM", &[0; 6])];
    for frame in frames {
        let (width, height) = ((frame.width() - 1).to_le_bytes(), (frame.height() - 1).to_le_bytes());
        let header = [&[0; 6], &width[..3], &height[..3], &[100, 0, 0, 0]].concat();
        let secret = webp_chunk(b"prVt", SECRET);
        chunks.push(webp_chunk(b"ANMF", &[header, webp_pixels(frame), secret].concat()));
    }
    webp_file(&chunks.iter().map(Vec::as_slice).collect::<Vec<_>>())
}

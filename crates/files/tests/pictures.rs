//! What others get of a picture: upright thumbnails, and nothing that is not in the picture itself.

use std::io::Cursor;

use crate::support::{
    folder, folder_with, new_upload, noise,
    pictures::{self, PNG_HEAD, SECRET, png_chunk, quarters},
    read, upload,
};
use image::{
    AnimationDecoder, DynamicImage, GenericImageView, ImageDecoder, ImageReader, metadata::Orientation,
};
use rookery_files::{
    ContentKey, Dimensions, FileError, FileStorage, FinishedFile, ProcessingOptions, Variant,
    is_shown_in_place,
};

const RED: [u8; 3] = [255, 0, 0];
const GREEN: [u8; 3] = [0, 255, 0];
const BLUE: [u8; 3] = [0, 0, 255];
const WHITE: [u8; 3] = [255, 255, 255];

fn contains(bytes: &[u8], part: &[u8]) -> bool {
    bytes.windows(part.len()).any(|window| window == part)
}

/// The picture as a viewer shows it, and its orientation before.
fn decode(bytes: &[u8]) -> (DynamicImage, Orientation) {
    let reader = ImageReader::new(Cursor::new(bytes)).with_guessed_format().unwrap();
    let mut decoder = reader.into_decoder().unwrap();
    let orientation = decoder.orientation().unwrap();
    let mut picture = DynamicImage::from_decoder(decoder).unwrap();
    picture.apply_orientation(orientation);
    (picture, orientation)
}

/// The colours of the quarters, line by line.
fn colours(picture: &DynamicImage) -> [[u8; 3]; 4] {
    let (width, height) = picture.dimensions();
    let colour = |x: u32, y: u32| {
        let pixel = picture.get_pixel(width * x / 4, height * y / 4).0;
        // Lossy compression changes them a little.
        [pixel[0], pixel[1], pixel[2]].map(|part| if part > 127 { 255 } else { 0 })
    };
    [colour(1, 1), colour(3, 1), colour(1, 3), colour(3, 3)]
}

async fn check_picture(
    storage: &FileStorage,
    finished: &FinishedFile,
    size: (u32, u32),
    expected: [[u8; 3]; 4],
) {
    assert!(is_shown_in_place(&finished.media_type), "{}", finished.media_type);
    assert_eq!(finished.dimensions, Some(Dimensions { width: size.0, height: size.1 }));
    let longer = size.0.max(size.1);
    for variant in Variant::ALL {
        let (found, bytes) = read(storage, finished.content, variant).await;
        assert!(!contains(&bytes, SECRET), "{variant:?}");
        let (picture, orientation) = decode(&bytes);
        assert_eq!(colours(&picture), expected, "{variant:?} {orientation:?}");
        let longest = match found {
            Variant::Original => longer,
            Variant::Large => 1_280,
            Variant::Small => 320,
        };
        assert_eq!(picture.width().max(picture.height()), longest);
        let ratio = f64::from(picture.width()) / f64::from(picture.height());
        assert!((ratio / (f64::from(size.0) / f64::from(size.1)) - 1.0).abs() < 0.01, "{variant:?}");
    }
}

#[tokio::test]
async fn a_photo_loses_its_metadata_and_nothing_else() {
    let (storage, _folder) = folder().await;
    let photo = quarters(2_000, 1_500);
    let bytes = pictures::jpeg_from_phone(&photo, Orientation::NoTransforms);
    assert!(contains(&bytes, SECRET));
    let finished = upload(&storage, &bytes).await.unwrap();
    assert_eq!(finished.media_type, "image/jpeg");
    check_picture(&storage, &finished, (2_000, 1_500), [RED, GREEN, BLUE, WHITE]).await;
    let picture = finished.picture.unwrap();
    assert!(picture.has_small && picture.has_large && !picture.is_animated);
    let (_, stored) = read(&storage, finished.content, Variant::Original).await;
    assert_eq!(decode(&stored).0, decode(&bytes).0, "the pixels are the same");
    assert_eq!(stored.len() as u64, finished.size);
    assert_eq!(*blake3::hash(&stored).as_bytes(), finished.hash);
}

#[tokio::test]
async fn a_turned_picture_is_shown_upright() {
    let (storage, _folder) = folder().await;
    let expected = [
        (Orientation::Rotate90, (450, 600), [BLUE, RED, WHITE, GREEN]),
        (Orientation::Rotate180, (600, 450), [WHITE, BLUE, GREEN, RED]),
        (Orientation::Rotate270FlipH, (450, 600), [WHITE, GREEN, BLUE, RED]),
    ];
    for (orientation, size, colours) in expected {
        let picture = quarters(600, 450);
        for bytes in [
            pictures::jpeg_from_phone(&picture, orientation),
            pictures::png_with_metadata(&picture, orientation),
            pictures::webp_with_metadata(&picture, orientation),
        ] {
            let finished = upload(&storage, &bytes).await.unwrap();
            check_picture(&storage, &finished, size, colours).await;
        }
    }
}

#[tokio::test]
async fn an_animation_loses_its_metadata_and_still_moves() {
    let (storage, _folder) = folder().await;
    let frames = [quarters(600, 400), image::imageops::rotate180(&quarters(600, 400))];
    let gif = pictures::gif_with_metadata(&frames);
    let webp = pictures::animated_webp(&frames);
    let png = pictures::animated_png(&frames[0]);
    for (bytes, media_type) in [(gif, "image/gif"), (webp, "image/webp"), (png, "image/png")] {
        assert!(contains(&bytes, SECRET));
        let finished = upload(&storage, &bytes).await.unwrap();
        assert_eq!(finished.media_type, media_type);
        check_picture(&storage, &finished, (600, 400), [RED, GREEN, BLUE, WHITE]).await;
        assert!(storage.may_move(finished.content, finished.size).await.unwrap(), "{media_type}");
        assert!(finished.picture.unwrap().is_animated);
        let stored = Cursor::new(read(&storage, finished.content, Variant::Original).await.1);
        let frames = match media_type {
            "image/gif" => image::codecs::gif::GifDecoder::new(stored).unwrap().into_frames(),
            "image/webp" => image::codecs::webp::WebPDecoder::new(stored).unwrap().into_frames(),
            _ => image::codecs::png::PngDecoder::new(stored).unwrap().apng().unwrap().into_frames(),
        };
        assert_eq!(frames.collect_frames().unwrap().len(), 2);
    }
}

#[tokio::test]
async fn a_small_picture_is_its_own_thumbnail() {
    let (storage, _folder) = folder().await;
    let finished = upload(&storage, &pictures::png(&quarters(400, 300))).await.unwrap();
    let picture = finished.picture.unwrap();
    assert!(!picture.has_small && !picture.has_large);
    assert_eq!(read(&storage, finished.content, Variant::Small).await.0, Variant::Original);
    let (width, height, pixels) = thumbhash::thumb_hash_to_rgba(&picture.preview).unwrap();
    let preview = image::RgbaImage::from_raw(width as u32, height as u32, pixels).unwrap();
    assert_eq!(colours(&preview.into()), [RED, GREEN, BLUE, WHITE]);
}

#[tokio::test]
async fn a_picture_that_can_not_be_decoded_is_an_ordinary_file() {
    let options = ProcessingOptions { max_pixels: 1_000_000, ..ProcessingOptions::default() };
    let (storage, _folder) = folder_with(options).await;
    let small = pictures::png(&quarters(100, 100));
    let header = png_chunk(b"IHDR", &[&[0, 0, 0xff, 0xff, 0, 0, 0xff, 0xff], &small[24..29]].concat());
    let huge_header = [&small[..8], &header, &small[PNG_HEAD..]].concat();
    let mut huge_jpeg = pictures::jpeg(&quarters(100, 100));
    let size = huge_jpeg.windows(2).position(|marker| marker == [0xff, 0xc0]).unwrap() + 5;
    huge_jpeg[size..size + 4].fill(0xff);
    let truncated = &small[..small.len() / 2];
    let only_a_head = [b"\xff\xd8\xff\xe0".as_slice(), &noise(1_000)].concat();
    let too_large = pictures::png(&quarters(1_001, 1_000));
    for bytes in [&huge_header, &huge_jpeg, truncated, &only_a_head, &too_large] {
        let finished = upload(&storage, bytes).await.unwrap();
        assert_eq!((finished.picture, finished.dimensions), (None, None));
        assert!(!is_shown_in_place(&finished.media_type));
        assert_eq!(
            read(&storage, finished.content, Variant::Small).await,
            (Variant::Original, bytes.to_vec())
        );
    }
}

#[tokio::test]
async fn a_file_is_what_its_bytes_say() {
    let (storage, _folder) = folder().await;
    let id3 = [b"ID3\x04\0\0\0\0\0\0".as_slice(), &[0; 100]].concat();
    for (bytes, media_type, is_shown) in [
        (b"Hello, \xc3\xa4nd welcome".to_vec(), "text/plain", false),
        (b"<!DOCTYPE html><script>alert(1)</script>".to_vec(), "text/html", false),
        (b"<svg xmlns=\"http://www.w3.org/2000/svg\"><script/></svg>".to_vec(), "text/plain", false),
        (b"%PDF-1.7 \xff".to_vec(), "application/pdf", false),
        (id3.clone(), "audio/mpeg", true),
        ([id3, b"<Script>alert(1)</Script>".to_vec()].concat(), "application/octet-stream", false),
        (b"II*\0\x08\0\0\0\0\0\0\0".to_vec(), "image/tiff", false),
        (vec![0; 100], "application/octet-stream", false),
    ] {
        let finished = upload(&storage, &bytes).await.unwrap();
        assert_eq!(finished.media_type, media_type);
        assert_eq!(is_shown_in_place(&finished.media_type), is_shown, "{media_type}");
        assert_eq!(read(&storage, finished.content, Variant::Original).await.1, bytes);
    }
}

#[tokio::test]
async fn an_avatar_is_the_middle_of_a_picture_in_two_sizes() {
    let (storage, _folder) = folder().await;
    let content = ContentKey::from(new_upload());
    // Only the middle is seen, so the colours at the sides are cut off.
    let picture = pictures::jpeg_from_phone(&quarters(900, 300), Orientation::Rotate90);
    storage.avatar(content, picture.into()).await.unwrap();
    for (variant, side) in [(Variant::Original, 256), (Variant::Small, 64)] {
        let (found, bytes) = read(&storage, content, variant).await;
        assert_eq!(found, variant);
        assert!(!contains(&bytes, SECRET));
        let (avatar, _) = decode(&bytes);
        assert_eq!(avatar.dimensions(), (side, side));
        assert_eq!(colours(&avatar), [BLUE, RED, WHITE, GREEN]);
    }
    let refused = storage.avatar(content, b"<svg/>".as_slice().into()).await;
    assert!(matches!(refused, Err(FileError::NotAPicture(_))));
}

//! Decodes pictures and makes smaller ones. Everything here takes milliseconds or more of a processor.

use std::io::Cursor;

use fast_image_resize::{
    PixelTrait, ResizeOptions, Resizer,
    images::{TypedImage, TypedImageRef},
    pixels::{U8x3, U8x4},
};
use image::{
    DynamicImage, ImageDecoder, ImageFormat, ImageReader, Limits, RgbImage, RgbaImage, metadata::Orientation,
};
use moxcms::{ColorProfile, DataColorSpace, Layout, TransformOptions};

use crate::{
    Dimensions, Picture,
    metadata::{Cleaned, PictureKind},
};

/// Longer sides of the server's two thumbnails in pixels.
pub const SIDES: [u32; 2] = [1_280, 320];
/// Sides of an avatar in pixels.
const AVATAR_LARGE: u32 = 256;
const AVATAR_SMALL: u32 = 64;
/// ThumbHash accepts at most 100 pixels.
const PREVIEW: u32 = 100;
/// WebP qualities, 0 to 100, at which thumbnails show no flaws on a screen.
const QUALITY: f32 = 80.0;
/// Memory for a pixel while it is decoded.
const BYTES_PER_PIXEL: u64 = 8;

/// A picture can't be shown here.
#[derive(Debug, thiserror::Error)]
pub enum PictureError {
    /// Its width and height.
    #[error("{0} × {1} pixels are too many")]
    TooLarge(u32, u32),
    /// It is broken.
    #[error(transparent)]
    Decode(#[from] image::ImageError),
    /// A thumbnail could not be made.
    #[error("the picture can't be made smaller")]
    Encode,
}

/// What others get besides the picture itself.
pub struct Processed {
    /// Its size.
    pub dimensions: Dimensions,
    /// Its blurred copy, and what else clients need.
    pub picture: Picture,
    /// A thumbnail as WebP, if the picture is clearly larger.
    pub large: Option<Vec<u8>>,
    /// The same for the smaller side.
    pub small: Option<Vec<u8>>,
}

/// Makes thumbnails of a picture with these longer sides. Equal sides give only the large one.
pub fn process(
    kind: PictureKind,
    cleaned: &Cleaned,
    max_pixels: u64,
    [large, small]: [u32; 2],
) -> Result<Processed, PictureError> {
    let mut pixels = decode(kind, &cleaned.bytes, max_pixels)?;
    let dimensions = upright(pixels.width, pixels.height, cleaned.orientation);
    let mut thumbnail = |side| {
        // A picture that is only a little larger is shown as it is.
        if pixels.width.max(pixels.height) * 4 <= side * 5 {
            return Ok(None);
        }
        pixels = pixels.fit(side)?;
        pixels.encode(cleaned.orientation).map(Some)
    };
    let large = thumbnail(large)?;
    let small = thumbnail(small)?;
    let preview = pixels.fit(PREVIEW)?.turned(cleaned.orientation).into_rgba8();
    let (width, height) = (preview.width() as usize, preview.height() as usize);
    let picture = Picture {
        preview: thumbhash::rgba_to_thumb_hash(width, height, preview.as_raw()),
        has_small: small.is_some(),
        has_large: large.is_some(),
        is_animated: cleaned.is_animated,
    };
    Ok(Processed { dimensions, picture, large, small })
}

/// The middle of a picture in the two sizes of an avatar, the larger first.
pub fn avatar(kind: PictureKind, cleaned: &Cleaned, max_pixels: u64) -> Result<[Vec<u8>; 2], PictureError> {
    let pixels = decode(kind, &cleaned.bytes, max_pixels)?;
    let square = |side| pixels.resize(side, side)?.encode(cleaned.orientation);
    Ok([square(AVATAR_LARGE)?, square(AVATAR_SMALL)?])
}

/// A picture as WebP, with at most `side` pixels on its longer side.
pub fn thumbnail(
    kind: PictureKind,
    cleaned: &Cleaned,
    max_pixels: u64,
    side: u32,
) -> Result<(Vec<u8>, Dimensions), PictureError> {
    let pixels = decode(kind, &cleaned.bytes, max_pixels)?.fit(side)?;
    Ok((pixels.encode(cleaned.orientation)?, upright(pixels.width, pixels.height, cleaned.orientation)))
}

/// Decoded pixels of 3 or 4 bytes, in the colours of screens.
struct Pixels {
    width: u32,
    height: u32,
    has_alpha: bool,
    bytes: Vec<u8>,
    profile: Option<ColorProfile>,
}

fn decode(kind: PictureKind, bytes: &[u8], max_pixels: u64) -> Result<Pixels, PictureError> {
    let format = match kind {
        PictureKind::Jpeg => ImageFormat::Jpeg,
        PictureKind::Png => ImageFormat::Png,
        PictureKind::Gif => ImageFormat::Gif,
        PictureKind::WebP => ImageFormat::WebP,
    };
    let mut reader = ImageReader::with_format(Cursor::new(bytes), format);
    let mut limits = Limits::no_limits();
    limits.max_alloc = Some(max_pixels * BYTES_PER_PIXEL);
    reader.limits(limits);
    let mut decoder = reader.into_decoder()?;
    let (width, height) = decoder.dimensions();
    if u64::from(width) * u64::from(height) > max_pixels {
        return Err(PictureError::TooLarge(width, height));
    }
    let profile = decoder.icc_profile().ok().flatten();
    let profile = profile.and_then(|profile| ColorProfile::new_from_slice(&profile).ok());
    let image = DynamicImage::from_decoder(decoder)?;
    let has_alpha = image.color().has_alpha();
    let bytes = if has_alpha { image.into_rgba8().into_raw() } else { image.into_rgb8().into_raw() };
    Ok(Pixels {
        width,
        height,
        has_alpha,
        bytes,
        profile: profile.filter(|profile| profile.color_space == DataColorSpace::Rgb),
    })
}

impl Pixels {
    /// As large as possible with at most so many pixels on the longer side.
    fn fit(&self, side: u32) -> Result<Self, PictureError> {
        let longer = self.width.max(self.height).max(1);
        let scaled = |length: u32| {
            let length = u64::from(length) * u64::from(side.min(longer)) + u64::from(longer) / 2;
            u32::try_from(length / u64::from(longer)).unwrap_or(side).max(1)
        };
        self.resize(scaled(self.width), scaled(self.height))
    }

    /// The middle of the picture, in exactly this size and in sRGB.
    fn resize(&self, width: u32, height: u32) -> Result<Self, PictureError> {
        let resize = if self.has_alpha { Self::resize_as::<U8x4> } else { Self::resize_as::<U8x3> };
        let bytes = self.in_srgb(resize(self, width, height).ok_or(PictureError::Encode)?);
        Ok(Self { width, height, has_alpha: self.has_alpha, bytes, profile: None })
    }

    /// `Resizer::resize` would add code for eleven more pixel formats to the program, which is megabytes.
    fn resize_as<P: PixelTrait>(&self, width: u32, height: u32) -> Option<Vec<u8>> {
        let from = TypedImageRef::<P>::from_buffer(self.width, self.height, &self.bytes).ok()?;
        let mut bytes = vec![0; width as usize * height as usize * size_of::<P>()];
        let mut to = TypedImage::<P>::from_buffer(width, height, &mut bytes).ok()?;
        let options = ResizeOptions::new().fit_into_destination(None);
        Resizer::new().resize_typed(&from, &mut to, &options).ok()?;
        Some(bytes)
    }

    /// Converts the colours, because thumbnails have no profile. Without a usable one they stay as they are.
    fn in_srgb(&self, bytes: Vec<u8>) -> Vec<u8> {
        let Some(profile) = &self.profile else { return bytes };
        let layout = if self.has_alpha { Layout::Rgba } else { Layout::Rgb };
        let screen = ColorProfile::new_srgb();
        let mut converted = vec![0; bytes.len()];
        let transform = profile.create_transform_8bit(layout, &screen, layout, TransformOptions::default());
        match transform.and_then(|transform| transform.transform(&bytes, &mut converted)) {
            Ok(()) => converted,
            Err(_) => bytes,
        }
    }

    fn turned(self, orientation: Orientation) -> DynamicImage {
        let (width, height) = (self.width, self.height);
        let image = if self.has_alpha {
            RgbaImage::from_raw(width, height, self.bytes).map(DynamicImage::from)
        } else {
            RgbImage::from_raw(width, height, self.bytes).map(DynamicImage::from)
        };
        let mut image = image.unwrap_or_default();
        image.apply_orientation(orientation);
        image
    }

    fn encode(&self, orientation: Orientation) -> Result<Vec<u8>, PictureError> {
        let copy = Self { bytes: self.bytes.clone(), profile: None, ..*self };
        let image = copy.turned(orientation);
        let (width, height) = (image.width(), image.height());
        let encoder = match self.has_alpha {
            true => webp::Encoder::from_rgba(image.as_bytes(), width, height),
            false => webp::Encoder::from_rgb(image.as_bytes(), width, height),
        };
        encoder
            .encode_simple(false, QUALITY)
            .map(|encoded| encoded.to_vec())
            .map_err(|_| PictureError::Encode)
    }
}

const fn upright(width: u32, height: u32, orientation: Orientation) -> Dimensions {
    match orientation {
        Orientation::Rotate90
        | Orientation::Rotate270
        | Orientation::Rotate90FlipH
        | Orientation::Rotate270FlipH => Dimensions { width: height, height: width },
        Orientation::NoTransforms
        | Orientation::Rotate180
        | Orientation::FlipHorizontal
        | Orientation::FlipVertical => Dimensions { width, height },
    }
}

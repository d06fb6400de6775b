//! Prepares a file for an encrypted room, and encrypts any range of it when the upload asks.

use std::io::{self, Cursor, SeekFrom};

use data_encoding::BASE64;
use encryption::api::Array;
use pictures::{
    MAX_PICTURE_BYTES, heif,
    metadata::{self, PictureKind},
    thumbnails,
};
use protocol::{
    FileId,
    encryption::file_format::{CHUNK_BYTES, HEADER, MAX_THUMBNAIL_BYTES, TAG_BYTES, part_bytes},
};
use serde_json::{Map, Value, json};
use tokio::io::{AsyncRead, AsyncReadExt, AsyncSeek, AsyncSeekExt};

use super::{
    FileInfo,
    cipher::{FIELD, FileKeys, Part, PartCipher, Thumbnail},
};

/// Bytes at the beginning of a file that tell its type.
const HEAD_BYTES: u64 = 8 * 1024;
/// The longer side of a thumbnail in pixels.
const THUMBNAIL_SIDE: u32 = 800;
/// Larger pictures get no thumbnail, as on a server with the default settings.
const MAX_PIXELS: u64 = 50_000_000;
const UNKNOWN_TYPE: &str = "application/octet-stream";

/// What the server would find out of a file in another room.
#[derive(Default)]
pub(super) struct Prepared {
    media_type: Option<&'static str>,
    /// A picture without its metadata, which is sent instead of the source.
    cleaned: Option<Vec<u8>>,
    thumbnail: Option<Vec<u8>>,
    is_animated: bool,
    /// Further fields of the descriptor.
    more: Map<String, Value>,
}

impl Prepared {
    pub(super) async fn read(
        source: &mut (impl AsyncRead + AsyncSeek + Unpin),
        size: u64,
    ) -> io::Result<Self> {
        let head = read_at(source, 0, size.min(HEAD_BYTES) as usize).await?;
        match PictureKind::of(&head) {
            Some(kind) if size <= MAX_PICTURE_BYTES => {
                let bytes = read_at(source, 0, size as usize).await?;
                Ok(tokio::task::spawn_blocking(move || Self::picture(kind, &bytes)).await?)
            }
            Some(_) => Ok(Self::default()),
            None if let Some(media_type) = heif::media_type(&head) => {
                let refusal = || {
                    io::Error::new(
                        io::ErrorKind::InvalidData,
                        "the location can't be removed from this photo",
                    )
                };
                if size > heif::MAX_BYTES {
                    return Err(refusal());
                }
                let mut bytes = read_at(source, 0, size as usize).await?;
                heif::erase_metadata(&mut bytes).map_err(|_| refusal())?;
                Ok(Self { media_type: Some(media_type), cleaned: Some(bytes), ..Self::default() })
            }
            None => {
                Ok(Self { media_type: infer::get(&head).map(|found| found.mime_type()), ..Self::default() })
            }
        }
    }

    /// A picture that can't be decoded becomes an ordinary file.
    fn picture(kind: PictureKind, bytes: &[u8]) -> Self {
        let Ok(cleaned) = metadata::clean(kind, bytes) else { return Self::default() };
        let Ok(processed) = thumbnails::process(kind, &cleaned, MAX_PIXELS, [THUMBNAIL_SIDE; 2]) else {
            return Self { cleaned: Some(cleaned.bytes), ..Self::default() };
        };
        let more = [
            ("width", json!(processed.dimensions.width)),
            ("height", json!(processed.dimensions.height)),
            ("preview", json!(BASE64.encode(&processed.picture.preview))),
        ];
        Self {
            media_type: Some(kind.media_type()),
            is_animated: cleaned.is_animated,
            cleaned: Some(cleaned.bytes),
            thumbnail: processed.large.filter(|thumbnail| thumbnail.len() as u64 <= MAX_THUMBNAIL_BYTES),
            more: more.into_iter().map(|(name, value)| (name.to_owned(), value)).collect(),
        }
    }
}

/// One file with its own key.
pub(super) struct Encrypter {
    prepared: Prepared,
    key: Array<32>,
    /// The header and the encrypted thumbnail.
    start: Vec<u8>,
    thumbnail: Option<Thumbnail>,
    content: PartCipher,
    /// Plain bytes of the content.
    size: u64,
}

impl Encrypter {
    /// `size` is that of the source. `key` must be new.
    pub(super) fn new(mut prepared: Prepared, size: u64, key: Array<32>) -> io::Result<Self> {
        let size = prepared.cleaned.as_ref().map_or(size, |bytes| bytes.len() as u64);
        let (mut start, mut thumbnail) = (HEADER.to_vec(), None);
        if let Some(bytes) = prepared.thumbnail.take() {
            let size = bytes.len() as u64;
            let mut cipher = PartCipher::new(&key, Part::Thumbnail, size);
            for (index, chunk) in (0..).zip(bytes.chunks(CHUNK_BYTES as usize)) {
                let mut chunk = chunk.to_vec();
                cipher.encrypt(index, &mut chunk)?;
                start.extend(chunk);
            }
            thumbnail =
                cipher.hash().map(|hash| Thumbnail { media_type: "image/webp".to_owned(), size, hash });
        }
        Ok(Self {
            prepared,
            key,
            start,
            thumbnail,
            content: PartCipher::new(&key, Part::Content, size),
            size,
        })
    }

    /// The length of the encrypted file.
    pub(super) fn length(&self) -> u64 {
        self.start.len() as u64 + part_bytes(self.size)
    }

    /// A range of the encrypted file. It must not begin behind what was read before.
    pub(super) async fn read(
        &mut self,
        source: &mut (impl AsyncRead + AsyncSeek + Unpin),
        offset: u64,
        length: usize,
    ) -> io::Result<Vec<u8>> {
        let mut bytes = self.start.get(offset as usize..).unwrap_or_default().to_vec();
        let in_content = offset.saturating_sub(self.start.len() as u64);
        let mut index = in_content / (CHUNK_BYTES + TAG_BYTES);
        let mut skipped = (in_content % (CHUNK_BYTES + TAG_BYTES)) as usize;
        while bytes.len() < length {
            let (at, plain) = (index * CHUNK_BYTES, self.content.length(index));
            let mut chunk = match &self.prepared.cleaned {
                Some(picture) => read_at(&mut Cursor::new(picture), at, plain).await?,
                None => read_at(source, at, plain).await?,
            };
            self.content.encrypt(index, &mut chunk)?;
            bytes.extend(&chunk[std::mem::take(&mut skipped)..]);
            index += 1;
        }
        bytes.truncate(length);
        Ok(bytes)
    }

    /// The descriptor, once all of the file was read.
    pub(super) fn describe(&self, id: FileId, name: &str) -> Option<FileInfo> {
        let (animated, thumbnail) = (self.prepared.is_animated, self.thumbnail.clone());
        let keys = FileKeys { key: self.key, hash: self.content.hash()?, animated, thumbnail };
        let mut more = self.prepared.more.clone();
        more.insert(FIELD.to_owned(), json!(keys));
        let media_type = self.prepared.media_type.unwrap_or(UNKNOWN_TYPE).to_owned();
        Some(FileInfo { id, name: name.to_owned(), media_type, size: self.size, more })
    }
}

pub(super) async fn read_at(
    source: &mut (impl AsyncRead + AsyncSeek + Unpin),
    offset: u64,
    length: usize,
) -> io::Result<Vec<u8>> {
    let mut bytes = vec![0; length];
    source.seek(SeekFrom::Start(offset)).await?;
    source.read_exact(&mut bytes).await?;
    Ok(bytes)
}

#[cfg(test)]
mod tests {
    use data_encoding::HEXLOWER;
    use ring::digest::{SHA256, digest};
    use serde::Deserialize;

    use super::{super::cipher::Decrypter, *};

    const CHUNK: usize = (CHUNK_BYTES + TAG_BYTES) as usize;

    fn counted(size: usize) -> Vec<u8> {
        (0..size).map(|at| (at % 251) as u8).collect()
    }

    fn encrypter(size: usize, thumbnail: Option<Vec<u8>>) -> Encrypter {
        let key = Array(std::array::from_fn(|at| at as u8));
        Encrypter::new(Prepared { thumbnail, ..Prepared::default() }, size as u64, key).unwrap()
    }

    /// Reads it in parts that overlap, as an upload does that is interrupted.
    async fn encrypt(plain: &[u8], thumbnail: Option<Vec<u8>>) -> (Vec<u8>, FileInfo) {
        let (mut encrypter, mut bytes) = (encrypter(plain.len(), thumbnail), Vec::new());
        while let left @ 1.. = encrypter.length() as usize - bytes.len() {
            let part = encrypter.read(&mut Cursor::new(plain), bytes.len() as u64, left.min(70_000)).await;
            bytes.extend(part.unwrap().into_iter().take(50_001));
        }
        (bytes, encrypter.describe(FileId::from_u128(7), "a").unwrap())
    }

    fn decrypt(bytes: &[u8], file: &FileInfo) -> io::Result<Vec<u8>> {
        let mut decrypter = Decrypter::new(&FileKeys::deserialize(&file.more[FIELD]).unwrap(), file.size);
        let mut plain = Vec::new();
        for piece in bytes[decrypter.start as usize..].chunks(30_000) {
            plain.extend(decrypter.push(piece)?);
        }
        decrypter.finish().map(|_| plain)
    }

    #[tokio::test]
    async fn files_are_encrypted_as_by_another_implementation_and_decrypted_again() {
        let known: Value =
            serde_json::from_str(include_str!("../../../crates/encryption/fixtures/file.json")).unwrap();
        for case in known["cases"].as_array().unwrap() {
            let bytes_of = |size: &Value| size.as_u64().map(|size| counted(size as usize));
            let plain = bytes_of(&case["size"]).unwrap();
            let (bytes, file) = encrypt(&plain, bytes_of(&case["encrypted"]["thumbnail"]["size"])).await;
            assert_eq!(file.more[FIELD], case["encrypted"]);
            assert_eq!(HEXLOWER.encode(digest(&SHA256, &bytes).as_ref()), case["sha256"]);
            assert!(decrypt(&bytes, &file).unwrap() == plain);
        }
    }

    #[tokio::test]
    async fn a_changed_cut_extended_reordered_or_replaced_file_is_refused() {
        let plain = counted(3 * CHUNK_BYTES as usize);
        let (bytes, file) = encrypt(&plain, None).await;
        let (header, chunks) = bytes.split_at(HEADER.len());
        let [first, second, last] = [0, 1, 2].map(|index| &chunks[index * CHUNK..][..CHUNK]);
        let mut flipped = bytes.clone();
        flipped[CHUNK] ^= 1;
        for (what, wrong) in [
            ("flipped", flipped),
            ("cut after a chunk", [header, first, second].concat()),
            ("cut inside a chunk", bytes[..bytes.len() - 1].to_vec()),
            ("extended", [&bytes[..], &[0]].concat()),
            ("reordered", [header, second, first, last].concat()),
            ("replaced by somebody who has the key", encrypt(&vec![0; plain.len()], None).await.0),
        ] {
            assert_eq!(decrypt(&wrong, &file).unwrap_err().kind(), io::ErrorKind::InvalidData, "{what}");
        }
    }

    #[tokio::test]
    async fn a_chunk_that_has_changed_is_not_encrypted_with_the_same_nonce_again() {
        let mut encrypter = encrypter(100, None);
        encrypter.read(&mut Cursor::new([1; 100]), 0, 50).await.unwrap();
        assert!(encrypter.read(&mut Cursor::new([2; 100]), 20, 50).await.is_err());
    }
}

//! The format of encrypted files: AES-256-GCM in chunks, whose nonces say where each belongs. `docs/reference/encryption-design.md` describes it.

use std::io;

use encryption::api::Array;
use protocol::encryption::file_format::{
    CHUNK_BYTES, HEADER, MAX_THUMBNAIL_BYTES, TAG_BYTES, chunks, part_bytes,
};
use ring::{
    aead::{AES_256_GCM, Aad, LessSafeKey, Nonce, UnboundKey},
    digest::{Context, SHA256, digest},
};
use serde::{Deserialize, Serialize};

/// The field of a descriptor that has its [`FileKeys`].
pub(super) const FIELD: &str = "encrypted";

/// What opens a file. The author signs it with the message.
#[derive(Clone, Serialize, Deserialize)]
pub(super) struct FileKeys {
    pub(super) key: Array<32>,
    /// Of the content. With the key alone, any member could make another file that opens.
    pub(super) hash: Array<32>,
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub(super) animated: bool,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(super) thumbnail: Option<Thumbnail>,
}

#[derive(Clone, Serialize, Deserialize)]
pub(super) struct Thumbnail {
    #[serde(rename = "type")]
    pub(super) media_type: String,
    pub(super) size: u64,
    pub(super) hash: Array<32>,
}

/// The first byte of a nonce.
#[derive(Clone, Copy)]
pub(super) enum Part {
    Content = 0,
    Thumbnail = 1,
}

/// One part of a file, whose chunks are encrypted or decrypted.
pub(super) struct PartCipher {
    key: LessSafeKey,
    part: Part,
    /// Plain bytes.
    size: u64,
    /// Of the encrypted chunks that have passed.
    hashes: Vec<[u8; 32]>,
}

impl PartCipher {
    pub(super) fn new(key: &Array<32>, part: Part, size: u64) -> Self {
        let key = UnboundKey::new(&AES_256_GCM, &key.0).expect("the key has 32 bytes");
        Self { key: LessSafeKey::new(key), part, size, hashes: Vec::new() }
    }

    /// The plain bytes of a chunk.
    pub(super) fn length(&self, index: u64) -> usize {
        self.size.saturating_sub(index * CHUNK_BYTES).min(CHUNK_BYTES) as usize
    }

    /// Encrypts the next chunk, or an earlier one again.
    ///
    /// # Errors
    /// If an earlier one has changed: two contents with one nonce would reveal both.
    pub(super) fn encrypt(&mut self, index: u64, chunk: &mut Vec<u8>) -> io::Result<()> {
        self.key.seal_in_place_append_tag(self.nonce(index), Aad::empty(), chunk).expect("a chunk is short");
        let hash = hash_of(chunk);
        match self.hashes.get(index as usize) {
            Some(earlier) if *earlier == hash => {}
            None if index == self.next() => self.hashes.push(hash),
            Some(_) | None => return Err(io::Error::other("the file has changed while it was being sent")),
        }
        Ok(())
    }

    /// Decrypts the next chunk.
    fn decrypt<'a>(&mut self, chunk: &'a mut [u8]) -> io::Result<&'a [u8]> {
        let nonce = self.nonce(self.next());
        self.hashes.push(hash_of(chunk));
        Ok(self.key.open_in_place(nonce, Aad::empty(), chunk).map_err(|_| damaged())?)
    }

    /// The hash of the part, once all its chunks have passed.
    pub(super) fn hash(&self) -> Option<Array<32>> {
        let mut all = Context::new(&SHA256);
        self.hashes.iter().for_each(|hash| all.update(hash));
        self.is_complete().then(|| Array(all.finish().as_ref().try_into().expect("SHA-256 has 32 bytes")))
    }

    fn next(&self) -> u64 {
        self.hashes.len() as u64
    }

    fn is_complete(&self) -> bool {
        self.next() == chunks(self.size)
    }

    fn nonce(&self, index: u64) -> Nonce {
        let mut nonce = [0; 12];
        nonce[0] = self.part as u8;
        nonce[3..11].copy_from_slice(&index.to_be_bytes());
        nonce[11] = u8::from(index + 1 == chunks(self.size));
        Nonce::assume_unique_for_key(nonce)
    }
}

/// Decrypts the content of a file as it arrives.
pub(super) struct Decrypter {
    cipher: PartCipher,
    hash: Array<32>,
    /// Where the content begins in the encrypted file.
    pub(super) start: u64,
    /// The beginning of the next chunk.
    rest: Vec<u8>,
}

impl std::fmt::Debug for Decrypter {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("Decrypter").finish_non_exhaustive()
    }
}

impl Decrypter {
    pub(super) fn new(keys: &FileKeys, size: u64) -> Self {
        let thumbnail =
            keys.thumbnail.as_ref().map_or(0, |one| part_bytes(one.size.min(MAX_THUMBNAIL_BYTES)));
        let cipher = PartCipher::new(&keys.key, Part::Content, size);
        Self { cipher, hash: keys.hash, start: HEADER.len() as u64 + thumbnail, rest: Vec::new() }
    }

    /// The plain bytes of the chunks that these bytes complete.
    pub(super) fn push(&mut self, bytes: &[u8]) -> io::Result<Vec<u8>> {
        self.rest.extend(bytes);
        let (mut plain, mut used) = (Vec::new(), 0);
        while !self.cipher.is_complete() {
            let end = used + self.cipher.length(self.cipher.next()) + TAG_BYTES as usize;
            let Some(chunk) = self.rest.get_mut(used..end) else { break };
            plain.extend(self.cipher.decrypt(chunk)?);
            used = end;
        }
        self.rest.drain(..used);
        if self.cipher.is_complete() && !self.rest.is_empty() { Err(damaged()) } else { Ok(plain) }
    }

    /// The plain length, if the whole content has arrived and is the one that its author has signed.
    pub(super) fn finish(&self) -> io::Result<u64> {
        if self.cipher.hash() == Some(self.hash) { Ok(self.cipher.size) } else { Err(damaged()) }
    }
}

fn hash_of(chunk: &[u8]) -> [u8; 32] {
    digest(&SHA256, chunk).as_ref().try_into().expect("SHA-256 has 32 bytes")
}

pub(super) fn damaged() -> io::Error {
    io::Error::new(io::ErrorKind::InvalidData, "the file is damaged, or is not the one that was sent")
}

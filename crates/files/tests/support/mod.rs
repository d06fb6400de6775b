//! Storages, uploads and files for the tests. Each test program uses a part of it.

#![allow(dead_code, reason = "each test program uses a part of it")]

pub(crate) mod pictures;

use std::sync::atomic::{AtomicU8, Ordering};

use bytes::Bytes;
use futures_util::{TryStreamExt, stream};
use rookery_files::{
    ContentKey, FileError, FileStorage, FinishedFile, ProcessingOptions, StorageOptions, UploadId, Variant,
};
use tempfile::TempDir;

/// A storage in a folder that ends with the test.
pub(crate) async fn folder() -> (FileStorage, TempDir) {
    folder_with(ProcessingOptions::default()).await
}

pub(crate) async fn folder_with(options: ProcessingOptions) -> (FileStorage, TempDir) {
    let folder = tempfile::tempdir().expect("a folder");
    let storage = FileStorage::open(StorageOptions::Folder(folder.path().to_owned()), options).await;
    (storage.expect("a storage"), folder)
}

/// An id that no other upload of this test program has.
pub(crate) fn new_upload() -> UploadId {
    static NEXT: AtomicU8 = AtomicU8::new(0);
    let mut bytes = *b"an upload: .....";
    bytes[15] = NEXT.fetch_add(1, Ordering::Relaxed);
    UploadId::from_bytes(bytes)
}

/// Bytes in which every position looks different.
pub(crate) fn noise(length: usize) -> Vec<u8> {
    let mut hash = blake3::Hasher::new().finalize_xof();
    let mut bytes = vec![0; length];
    hash.fill(&mut bytes);
    bytes
}

/// Bytes as they come from a connection, in pieces.
pub(crate) fn connection(
    bytes: &[u8],
) -> impl futures_util::Stream<Item = Result<Bytes, std::io::Error>> + Send + 'static {
    let pieces: Vec<_> = bytes.chunks(60_000).map(|piece| Ok(Bytes::copy_from_slice(piece))).collect();
    stream::iter(pieces)
}

/// Uploads a file over one connection, and finishes it.
pub(crate) async fn upload(storage: &FileStorage, bytes: &[u8]) -> Result<FinishedFile, FileError> {
    let (upload, length) = (new_upload(), bytes.len() as u64);
    assert_eq!(storage.receive(upload, 0, length, connection(bytes)).await?, length);
    let finished = storage.finish(upload, length).await;
    storage.discard(upload).await?;
    finished
}

/// All bytes of a variant, and which one it was.
pub(crate) async fn read(storage: &FileStorage, content: ContentKey, variant: Variant) -> (Variant, Vec<u8>) {
    let file = storage.read(content, variant, None).await.expect("a file");
    let bytes: Vec<Bytes> = file.bytes.try_collect().await.expect("its bytes");
    assert_eq!(bytes.iter().map(Bytes::len).sum::<usize>() as u64, file.size);
    (file.variant, bytes.concat())
}

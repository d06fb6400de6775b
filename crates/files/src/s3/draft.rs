//! Files on their way into the bucket.

use async_trait::async_trait;
use bytes::Bytes;
use object_store::{
    MultipartId, ObjectStoreExt, PutPayload,
    multipart::{MultipartStore, PartId},
    path::Path,
};

use super::{Bucket, failed, memory::PartBuffer, multipart_record};
use crate::{
    FileError,
    backend::{Draft, ObjectStorage, PART_BYTES, PartDraft},
};

/// A file that fits into memory, and gets its name at the end.
pub(super) struct S3Part {
    pub(super) bucket: Bucket,
    pub(super) buffer: PartBuffer,
}

#[async_trait]
impl PartDraft for S3Part {
    fn reserve(&mut self, bytes: usize) -> bool {
        self.buffer.reserve(bytes)
    }

    async fn write(&mut self, bytes: Bytes) -> Result<(), FileError> {
        self.buffer.push(&bytes);
        Ok(())
    }

    async fn save(mut self: Box<Self>, name: &str) -> Result<(), FileError> {
        self.bucket.put_path(&self.bucket.path(name), self.buffer.take()).await
    }
}

/// A file of any length. If it has more than one part, it is a multipart upload, which the bucket keeps until it is completed or
/// aborted. So a record of it is written first.
pub(super) struct S3Draft {
    bucket: Bucket,
    name: Path,
    /// Bytes of the whole file.
    length: u64,
    buffer: PartBuffer,
    multipart: Option<Multipart>,
}

struct Multipart {
    id: MultipartId,
    parts: Vec<PartId>,
    record: String,
}

impl S3Draft {
    pub(super) const fn new(bucket: Bucket, name: Path, length: u64, buffer: PartBuffer) -> Self {
        Self { bucket, name, length, buffer, multipart: None }
    }

    async fn write_part(&mut self) -> Result<(), FileError> {
        let payload: PutPayload = self.buffer.take();
        let multipart = match &mut self.multipart {
            Some(multipart) => multipart,
            None => {
                let begun = self.begin().await?;
                self.multipart.insert(begun)
            }
        };
        let part = self.bucket.store.put_part(&self.name, &multipart.id, multipart.parts.len(), payload);
        multipart.parts.push(part.await.map_err(failed)?);
        Ok(())
    }

    async fn begin(&self) -> Result<Multipart, FileError> {
        let id = self.bucket.store.create_multipart(&self.name).await.map_err(failed)?;
        let record = multipart_record(&id);
        self.bucket.put(&record, format!("{}\n{id}", self.name).into()).await?;
        Ok(Multipart { id, parts: Vec::new(), record })
    }
}

#[async_trait]
impl Draft for S3Draft {
    async fn write(&mut self, mut bytes: Bytes) -> Result<(), FileError> {
        while !bytes.is_empty() {
            // Before the buffer is full, it is not known whether this part is the last one.
            if self.buffer.len() == PART_BYTES {
                self.write_part().await?;
            }
            let piece = bytes.split_to(bytes.len().min(PART_BYTES - self.buffer.len()));
            self.buffer.push(&piece);
        }
        Ok(())
    }

    /// Completes the file, which is invisible until then.
    async fn save(mut self: Box<Self>) -> Result<(), FileError> {
        if self.multipart.is_none() {
            let payload = self.buffer.take();
            return self.bucket.put_path(&self.name, payload).await;
        }
        self.write_part().await?;
        let Some(multipart) = self.multipart else { return Ok(()) };
        let store = &self.bucket.store;
        match store.complete_multipart(&self.name, &multipart.id, multipart.parts).await {
            Ok(_) => {}
            // The request is repeated if its answer is lost, and a multipart upload that is complete does not exist any more. A name
            // is never used for other bytes.
            Err(object_store::Error::NotFound { .. })
                if store.head(&self.name).await.is_ok_and(|object| object.size == self.length) => {}
            Err(error) => return Err(failed(error)),
        }
        self.bucket.delete(&multipart.record).await
    }
}

//! Files on their way into the bucket.

use bytes::Bytes;
use object_store::{
    MultipartId, ObjectStoreExt, PutPayload,
    multipart::{MultipartStore, PartId},
    path::Path,
};

use super::{Bucket, failed, memory::PartBuffer, multipart_record};
use crate::{FileError, backend::PART_BYTES};

/// A file that fits into memory, and gets its name at the end.
pub(crate) struct S3Part {
    pub(super) bucket: Bucket,
    pub(super) buffer: PartBuffer,
}

impl S3Part {
    /// Makes room for so many more bytes. False if the part must be saved first.
    pub(crate) fn reserve(&mut self, bytes: usize) -> bool {
        self.buffer.reserve(bytes)
    }

    pub(crate) fn write(&mut self, bytes: &Bytes) {
        self.buffer.push(bytes);
    }

    pub(crate) async fn save(mut self, name: &str) -> Result<(), FileError> {
        let payload = self.buffer.take();
        self.bucket.put(name, payload).await
    }
}

/// A file of any length. If it has more than one part, it is a multipart upload, which the bucket keeps until it is completed or
/// aborted. So a record of it is written first.
pub(crate) struct S3Draft {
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

    pub(crate) async fn write(&mut self, mut bytes: Bytes) -> Result<(), FileError> {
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
    pub(crate) async fn save(mut self) -> Result<(), FileError> {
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

    async fn write_part(&mut self) -> Result<(), FileError> {
        let payload: PutPayload = self.buffer.take();
        if self.multipart.is_none() {
            self.multipart = Some(self.begin().await?);
        }
        if let Some(multipart) = &mut self.multipart {
            let number = multipart.parts.len();
            let part = self
                .bucket
                .store
                .put_part(&self.name, &multipart.id, number, payload)
                .await
                .map_err(failed)?;
            multipart.parts.push(part);
        }
        Ok(())
    }

    async fn begin(&self) -> Result<Multipart, FileError> {
        let id = self.bucket.store.create_multipart(&self.name).await.map_err(failed)?;
        let record = multipart_record(&id);
        self.bucket.put(&record, format!("{}\n{id}", self.name).into()).await?;
        Ok(Multipart { id, parts: Vec::new(), record })
    }
}

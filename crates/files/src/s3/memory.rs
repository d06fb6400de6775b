//! Memory for bytes on their way to the bucket, which accepts a part only as a whole.
//!
//! Each connection takes blocks as its bytes arrive. With many connections the parts become smaller, so that slow clients don't keep
//! others waiting.

use std::{
    sync::{
        Arc,
        atomic::{AtomicUsize, Ordering},
    },
    time::Duration,
};

use bytes::Bytes;
use object_store::{PutPayload, PutPayloadMut};
use tokio::{
    sync::{OwnedSemaphorePermit, Semaphore},
    time::timeout,
};

use crate::{
    FileError,
    backend::{PART_BYTES, PIECE_BYTES},
};

/// Memory that a part takes at once.
const BLOCK_BYTES: usize = PIECE_BYTES;
const BLOCKS_OF_A_PART: usize = PART_BYTES / BLOCK_BYTES;
/// Four parts: 20 MiB. When no block is free, connections wait.
const BLOCKS: usize = 4 * BLOCKS_OF_A_PART;
/// How long a connection waits for its first block. Normally a part is on its way to the bucket and frees some soon.
const MAX_WAIT: Duration = Duration::from_secs(60);

/// Blocks of memory that all writers share.
#[derive(Debug, Clone)]
pub(super) struct PartMemory {
    blocks: Arc<Semaphore>,
    /// Number of buffers that exist.
    buffers: Arc<AtomicUsize>,
}

/// Bytes that will be written together.
pub(super) struct PartBuffer {
    memory: PartMemory,
    payload: PutPayloadMut,
    blocks: OwnedSemaphorePermit,
}

impl PartMemory {
    pub(super) fn new() -> Self {
        Self { blocks: Arc::new(Semaphore::new(BLOCKS)), buffers: Arc::default() }
    }

    /// A buffer that grows while there is memory.
    pub(super) async fn growing(&self) -> Result<PartBuffer, FileError> {
        // Room for any first piece.
        self.buffer(2).await
    }

    /// A buffer with room for a whole part.
    pub(super) async fn whole(&self) -> Result<PartBuffer, FileError> {
        self.buffer(BLOCKS_OF_A_PART + 1).await
    }

    async fn buffer(&self, blocks: usize) -> Result<PartBuffer, FileError> {
        let blocks = u32::try_from(blocks).unwrap_or(u32::MAX);
        let permits = timeout(MAX_WAIT, Arc::clone(&self.blocks).acquire_many_owned(blocks)).await;
        let Ok(Ok(blocks)) = permits else {
            return Err(FileError::Unavailable("too many uploads at the same time".to_owned()));
        };
        self.buffers.fetch_add(1, Ordering::Relaxed);
        let payload = PutPayloadMut::new().with_block_size(BLOCK_BYTES);
        Ok(PartBuffer { memory: self.clone(), payload, blocks })
    }

    /// Bytes after which a part ends, so that all buffers fit.
    fn share(&self) -> usize {
        let buffers = self.buffers.load(Ordering::Relaxed).max(1);
        (BLOCKS * BLOCK_BYTES / buffers).clamp(BLOCK_BYTES, PART_BYTES)
    }
}

impl PartBuffer {
    pub(super) fn len(&self) -> usize {
        self.payload.content_length()
    }

    /// Makes room for so many more bytes, at most a block. False if the part must be written first.
    pub(super) fn reserve(&mut self, bytes: usize) -> bool {
        let needed = self.len() + bytes;
        // A block more, because the payload begins the next one when the last is full.
        let missing = (needed / BLOCK_BYTES + 1).saturating_sub(self.blocks.num_permits());
        if missing == 0 {
            return true;
        }
        let missing = u32::try_from(missing).unwrap_or(u32::MAX);
        let more = (needed <= self.memory.share())
            .then(|| Arc::clone(&self.memory.blocks).try_acquire_many_owned(missing).ok())
            .flatten();
        more.map(|more| self.blocks.merge(more)).is_some()
    }

    pub(super) fn push(&mut self, bytes: &Bytes) {
        self.payload.extend_from_slice(bytes);
    }

    /// The bytes so far. The memory stays taken, because they are still in it, and is used again for the next part.
    pub(super) fn take(&mut self) -> PutPayload {
        std::mem::replace(&mut self.payload, PutPayloadMut::new().with_block_size(BLOCK_BYTES)).freeze()
    }
}

impl Drop for PartBuffer {
    fn drop(&mut self) {
        self.memory.buffers.fetch_sub(1, Ordering::Relaxed);
    }
}

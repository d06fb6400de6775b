//! The working memory of Argon2.
//!
//! If each hash allocated its own, glibc would keep many of these blocks for good. So each hashing thread has one, which it
//! reuses, and which goes back to the system when the idle thread ends.

use std::{
    cell::RefCell,
    sync::atomic::{AtomicUsize, Ordering::Relaxed},
};

use argon2::{Argon2, Block};

/// The smallest allocation. glibc maps more than 32 MiB apart from its heap, and unmaps it when it is freed. Pages that are
/// never written take no memory.
const MAPPED_BYTES: usize = 33 << 20;

/// Bytes that all threads have written.
static USED_BYTES: AtomicUsize = AtomicUsize::new(0);

thread_local! {
    static MEMORY: RefCell<WorkingMemory> = RefCell::default();
}

#[derive(Default)]
struct WorkingMemory(Vec<Block>);

impl WorkingMemory {
    fn new(blocks: usize) -> Result<Self, argon2::Error> {
        let mut memory = Vec::new();
        let capacity = blocks.max(MAPPED_BYTES / Block::SIZE);
        memory.try_reserve_exact(capacity).map_err(|_| argon2::Error::OutOfMemory)?;
        // In pieces: without optimisation, `resize` would take longer than the hash.
        let piece = [Block::new(); 8];
        while memory.len() < blocks {
            memory.extend_from_slice(&piece[..piece.len().min(blocks - memory.len())]);
        }
        USED_BYTES.fetch_add(blocks * Block::SIZE, Relaxed);
        Ok(Self(memory))
    }
}

impl Drop for WorkingMemory {
    fn drop(&mut self) {
        USED_BYTES.fetch_sub(self.0.len() * Block::SIZE, Relaxed);
    }
}

/// Computes a hash in the memory of this thread.
pub(super) fn hash_into(
    argon2: &Argon2<'_>,
    password: &[u8],
    salt: &[u8],
    hash: &mut [u8],
) -> Result<(), argon2::Error> {
    let blocks = argon2.params().block_count();
    MEMORY.with_borrow_mut(|memory| {
        if memory.0.len() != blocks {
            // The old one goes first, so that a thread never has two.
            *memory = WorkingMemory::default();
            *memory = WorkingMemory::new(blocks)?;
        }
        argon2.hash_password_into_with_memory(password, salt, hash, memory.0.as_mut_slice())
    })
}

/// Frees the memory of this thread.
pub(super) fn release() {
    drop(MEMORY.take());
}

/// Bytes that password hashes take in this process now.
pub fn memory_bytes() -> usize {
    USED_BYTES.load(Relaxed)
}

//! Holds samples. Adding one never allocates, so a signal handler may do it.

use std::collections::HashMap;

/// Bytes of a thread's name on Linux, with the zeros at its end.
pub(crate) const NAME_BYTES: usize = 16;
const WORD_BYTES: usize = size_of::<usize>();
const NAME_WORDS: usize = NAME_BYTES / WORD_BYTES;

/// The result of sampling.
#[derive(Debug, Default, PartialEq, Eq)]
pub struct Profile {
    /// Each stack once, in no order.
    pub stacks: Vec<Stack>,
    /// Samples that did not fit into the buffer.
    pub dropped: usize,
}

/// Where a thread was.
#[derive(Debug, PartialEq, Eq)]
pub struct Stack {
    /// The name of the thread.
    pub thread: String,
    /// The interrupted instruction, and then return addresses from the innermost call on.
    pub addresses: Vec<usize>,
    /// How often it was seen.
    pub count: usize,
}

/// Each sample is its length, the thread's name, and the addresses.
pub(crate) struct SampleBuffer {
    words: Vec<usize>,
    dropped: usize,
}

impl SampleBuffer {
    pub(crate) fn new(words: usize) -> Self {
        Self { words: Vec::with_capacity(words), dropped: 0 }
    }

    pub(crate) fn push(&mut self, thread: &[u8; NAME_BYTES], addresses: &[usize]) {
        let length = NAME_WORDS + addresses.len();
        if self.words.capacity() - self.words.len() <= length {
            self.dropped += 1;
            return;
        }
        self.words.push(length);
        self.words.extend(thread.as_chunks::<WORD_BYTES>().0.iter().map(|word| usize::from_ne_bytes(*word)));
        self.words.extend_from_slice(addresses);
    }

    /// Moves the samples out, and leaves a buffer without room.
    pub(crate) fn take(&mut self) -> Self {
        std::mem::replace(self, Self::new(0))
    }

    pub(crate) fn bytes(&self) -> usize {
        self.words.len() * WORD_BYTES
    }

    pub(crate) fn profile(&self) -> Profile {
        let mut counts = HashMap::<&[usize], usize>::new();
        let mut rest = self.words.as_slice();
        while let Some((length, after)) = rest.split_first() {
            let sample;
            (sample, rest) = after.split_at(*length);
            *counts.entry(sample).or_default() += 1;
        }
        let stacks = counts.into_iter().map(|(sample, count)| {
            let (name, addresses) = sample.split_at(NAME_WORDS);
            let name = name.iter().flat_map(|word| word.to_ne_bytes()).take_while(|byte| *byte != 0);
            let thread = String::from_utf8_lossy(&name.collect::<Vec<u8>>()).into_owned();
            Stack { thread, addresses: addresses.to_vec(), count }
        });
        Profile { stacks: stacks.collect(), dropped: self.dropped }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn equal_stacks_are_counted_and_a_full_buffer_drops_samples() {
        let words = 2 * (1 + NAME_WORDS + 3);
        let mut buffer = SampleBuffer::new(words);
        for _ in 0..5 {
            buffer.push(b"tokio-worker\0\0\0\0", &[1, 2, 3]);
        }
        let stack = Stack { thread: "tokio-worker".into(), addresses: vec![1, 2, 3], count: 2 };
        assert_eq!(buffer.profile(), Profile { stacks: vec![stack], dropped: 3 });
        assert_eq!(buffer.words.capacity(), words);
    }
}

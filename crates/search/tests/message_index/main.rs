//! One suite for every index.

#![expect(clippy::unwrap_used, reason = "a test that can't go on fails")]

mod embedded;
mod opensearch;
mod opensearch_faults;
mod suite;

//! Frames on a link between two servers, and the messages in them.

#![no_main]

use libfuzzer_sys::fuzz_target;

fuzz_target!(|bytes: &[u8]| cluster::link::read_all(bytes));

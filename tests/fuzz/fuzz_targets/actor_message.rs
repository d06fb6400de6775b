//! Messages between the actors of two servers.

#![no_main]

use libfuzzer_sys::fuzz_target;

fuzz_target!(|bytes: &[u8]| actors::fuzzing::read_message(bytes));

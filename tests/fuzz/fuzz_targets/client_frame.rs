//! What clients send, in both encodings: a frame that can be read means the same after it was written again.

#![no_main]

use libfuzzer_sys::fuzz_target;
use protocol::Encoding;

fuzz_target!(|bytes: &[u8]| {
    for encoding in Encoding::ALL {
        if let Ok(frame) = encoding.decode_client(bytes) {
            let again = encoding.decode_client(&encoding.encode_client(&frame));
            assert_eq!(again.expect("an encoded frame can be read"), frame);
        }
    }
});

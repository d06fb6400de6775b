//! What clients read, in both encodings: a frame that can be read means the same after it was written again.

#![no_main]

use libfuzzer_sys::fuzz_target;
use protocol::Encoding;

fuzz_target!(|bytes: &[u8]| {
    for encoding in Encoding::ALL {
        if let Ok(frame) = encoding.decode_server(bytes)
            // A profile is any JSON, whose fractions need not survive a round trip.
            && !matches!(frame, protocol::ServerFrame::Profiles(_))
        {
            let again = encoding.decode_server(&encoding.encode_server(&frame));
            assert_eq!(again.expect("an encoded frame can be read"), frame);
        }
    }
});

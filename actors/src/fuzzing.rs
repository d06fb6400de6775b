//! A decoder for the fuzz targets in `tests/fuzz/`. Only their builds have this module.

use crate::remote::wire::{self, PeerMessage};

/// Reads a message of another node, and the entries in it.
pub fn read_message(bytes: &[u8]) {
    let Ok(message) = PeerMessage::decode(bytes) else { return };
    let again = message.encode();
    assert_eq!(PeerMessage::decode(&again).expect("an encoded message can be read"), message);
    if let PeerMessage::Group(group) = &message {
        let _ = wire::entries(&group.entries); // a body may not be JSON
    }
}

//! What servers tell each other about who is online: values in gossip, requests, and pages of an answer.

#![no_main]

use cluster::{
    NodeName,
    presence::{Directory, HEAD_KEY, PresencePublisher},
};
use data_encoding::BASE64URL_NOPAD;
use libfuzzer_sys::fuzz_target;

fuzz_target!(|bytes: &[u8]| {
    let (own, other) = (NodeName::new("own", 1).expect("a name"), NodeName::new("other", 1).expect("a name"));
    let mut directory = Directory::new(&own, 1);
    // One half of the bytes is a batch of changes, the other half says what all changes amount to.
    let (batch, head) = bytes.split_at(bytes.len() / 2);
    let (batch, head) = (BASE64URL_NOPAD.encode(batch), BASE64URL_NOPAD.encode(head));
    directory.alive(&other, [("p/1", &*batch), (HEAD_KEY, &*head)], 1);
    directory.poll(2);
    directory.receive_page(&other, bytes, 3);
    directory.poll(1_000_000);
    if let Ok(pages) = PresencePublisher::new(&own).answer(bytes) {
        pages.for_each(drop);
    }
});

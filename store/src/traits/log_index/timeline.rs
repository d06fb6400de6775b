//! The records of the index behind [pages of messages](crate::rules::reading::timeline), and their stored form.

use std::collections::BTreeMap;

use protocol::Seq;

use crate::traits::log::BUCKET_ROWS;

/// Where an entry is shown. The numbers are stored.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Place {
    /// A message or reply that the room shows.
    Room = 0,
    /// A reply that only its thread shows.
    Thread = 1,
    /// An entry of the server, such as a join.
    Event = 2,
    /// An edit, a reaction or a deletion.
    Nowhere = 3,
}

/// The [`Place`] of each entry in a bucket, as far as the bucket is indexed.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct BucketLayout {
    /// The bucket.
    pub bucket: u64,
    /// The layout and the [`ChangeList`]s of this bucket are complete up to this entry.
    pub upto: Seq,
    /// Two bits for each entry, the lowest bits first. Zero bytes at the end are left out.
    pub places: Vec<u8>,
}

impl BucketLayout {
    /// The layout of a bucket that is not indexed.
    pub const fn empty(bucket: u64) -> Self {
        Self { bucket, upto: bucket * BUCKET_ROWS, places: Vec::new() }
    }

    /// Adds the next entry.
    pub fn push(&mut self, place: Place) {
        self.upto += 1;
        if place != Place::Room {
            let offset = usize::from(offset_of(self.upto));
            self.places.resize(offset / 4 + 1, 0);
            self.places[offset / 4] |= (place as u8) << (offset % 4 * 2);
        }
    }

    /// The place of an entry of this bucket; nowhere if it is after `upto`.
    pub fn place(&self, seq: Seq) -> Place {
        if seq > self.upto {
            return Place::Nowhere;
        }
        let offset = usize::from(offset_of(seq));
        let bits = self.places.get(offset / 4).map_or(0, |byte| (byte >> (offset % 4 * 2)) & 3);
        [Place::Room, Place::Thread, Place::Event, Place::Nowhere][usize::from(bits)]
    }
}

/// What an entry does to its target. The numbers are stored.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub enum Change {
    /// Edits it.
    Edit = 0,
    /// Replies in its thread.
    Reply = 1,
    /// Adds or removes a reaction.
    Reaction = 2,
    /// The same, but the bucket has a later entry of this user with this emoji. It counts only if that entry is deleted.
    ReplacedReaction = 3,
}

/// The entries of one bucket that change one message.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct ChangeList {
    /// The message.
    pub target: Seq,
    /// The bucket of the entries.
    pub bucket: u64,
    /// The entries.
    pub changes: BTreeMap<Seq, Change>,
}

/// The bits of an entry's offset in its bucket.
const OFFSET_BITS: u32 = BUCKET_ROWS.ilog2();

impl ChangeList {
    /// Two bytes for each entry, big-endian: the change, and then 12 bits of its offset in the bucket.
    pub(crate) fn encode(&self) -> Vec<u8> {
        let codes =
            self.changes.iter().map(|(seq, change)| ((*change as u16) << OFFSET_BITS) | offset_of(*seq));
        codes.flat_map(u16::to_be_bytes).collect()
    }

    pub(crate) fn decode(target: Seq, bucket: u64, bytes: &[u8]) -> Self {
        let all = [Change::Edit, Change::Reply, Change::Reaction, Change::ReplacedReaction];
        let codes = bytes.as_chunks().0.iter().map(|pair| u16::from_be_bytes(*pair));
        let change = |code: u16| {
            let seq = bucket * BUCKET_ROWS + u64::from(code) % BUCKET_ROWS + 1;
            (seq, all[usize::from(code >> OFFSET_BITS) % all.len()])
        };
        Self { target, bucket, changes: codes.map(change).collect() }
    }
}

const fn offset_of(seq: Seq) -> u16 {
    ((seq - 1) % BUCKET_ROWS) as u16
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_stored_forms_are_fixed() {
        let changes = [(4_097, Change::Reply), (8_192, Change::ReplacedReaction)].into();
        let list = ChangeList { target: 7, bucket: 1, changes };
        assert_eq!(list.encode(), [0x10, 0x00, 0x3f, 0xff]);
        assert_eq!(ChangeList::decode(7, 1, &list.encode()), list);

        let places = [Place::Event, Place::Room, Place::Thread, Place::Nowhere, Place::Room];
        let mut layout = BucketLayout::empty(1);
        places.into_iter().for_each(|place| layout.push(place));
        assert_eq!(layout.places, [0b1101_0010]);
        assert_eq!((4_097..=layout.upto).map(|seq| layout.place(seq)).collect::<Vec<_>>(), places);
    }
}

//! Group conversations: private rooms of a few people, who are all their owners. Their id says that they are one, so that
//! nothing has to be stored for it.

use std::collections::BTreeSet;

use protocol::{RoomId, UserId, entry::HistoryAccess};

/// Most people in a group conversation.
pub const GROUP_MEMBERS: usize = 20;
/// Bytes of the id that are a hash of the people. The others are a hash of these.
const PEOPLE_BYTES: usize = 10;

/// The id of a group conversation of these people. `number` counts those whose members have changed since.
pub fn group_room(people: &BTreeSet<UserId>, number: u8) -> RoomId {
    let mut hasher = blake3::Hasher::new_derive_key("rookery 2026-12 group conversation id");
    hasher.update(&[number]);
    people.iter().for_each(|user| _ = hasher.update(&user.to_bytes()));
    let mut id = [0; 16];
    id[..PEOPLE_BYTES].copy_from_slice(&hasher.finalize().as_bytes()[..PEOPLE_BYTES]);
    let mark = mark(&id);
    id[PEOPLE_BYTES..].copy_from_slice(&mark);
    RoomId::from_bytes(id)
}

/// Whether a room is a group conversation.
pub fn is_group(room: RoomId) -> bool {
    let id = room.to_bytes();
    id[PEOPLE_BYTES..] == mark(&id)
}

/// How far back the members of a room read, if `chosen` is its setting. Earlier releases let members open the history of a group
/// conversation; that has no effect.
pub(crate) fn history_of(room: RoomId, chosen: HistoryAccess) -> HistoryAccess {
    if chosen == HistoryAccess::All && is_group(room) { HistoryAccess::SinceJoined } else { chosen }
}

fn mark(id: &[u8; 16]) -> [u8; 16 - PEOPLE_BYTES] {
    let mut hasher = blake3::Hasher::new_derive_key("rookery 2026-12 mark of a group conversation");
    hasher.update(&id[..PEOPLE_BYTES]);
    let mut mark = [0; 16 - PEOPLE_BYTES];
    mark.copy_from_slice(&hasher.finalize().as_bytes()[..16 - PEOPLE_BYTES]);
    mark
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_same_people_have_the_same_conversation() {
        let people = |ids: [u128; 3]| ids.map(UserId::from_u128).into_iter().collect::<BTreeSet<_>>();
        let room = group_room(&people([1, 2, 3]), 0);
        assert_eq!(room, group_room(&people([3, 1, 2]), 0));
        assert_ne!(room, group_room(&people([1, 2, 4]), 0));
        assert_ne!(room, group_room(&people([1, 2, 3]), 1));
        assert!(is_group(room));
        assert!(!is_group(RoomId::from_u128(room.as_u128() + 1)) && !is_group(RoomId::from_u128(7)));
    }
}

//! Documents go with their owner, for every declared kind.

use std::sync::Arc;

use rookery_store::{
    Store,
    rules::{
        encryption::commit_parent,
        removal::ownership::{delete_of_room, delete_of_user},
    },
    traits::{
        documents::DocumentKey,
        kinds::{Kind, Owner, Retention, SLOTS},
        members::{DerivedUpdates, MemberRecord, MemberState},
    },
};

use crate::support::{BOB, ROOM, record};

/// A document of each kind, which belongs to Bob and to the room as far as it can.
pub(crate) fn one_of_each() -> Vec<(Kind, DocumentKey)> {
    let (user, room) = (BOB.as_u128(), ROOM.as_u128());
    let document = |&kind: &Kind| {
        let (parent, id) = match kind.owner {
            Owner::User => (user, 1),
            Owner::Room => (room, 1),
            Owner::UserAndRoom => (user, room),
            Owner::RoomAndUser => (room, user),
            Owner::Commit => (commit_parent(ROOM, 1), 1),
            Owner::ListedUser => (user % SLOTS, user),
            Owner::Server | Owner::Nobody => (SLOTS - 1, 1),
        };
        (kind, DocumentKey { kind: kind.name, parent, id })
    };
    Kind::all().iter().map(document).collect()
}

/// Whether a copy of a store without encrypted rooms has this kind.
pub(crate) fn is_copied(kind: Kind) -> bool {
    kind.retention == Retention::Permanent && kind.owner != Owner::Commit
}

pub(crate) async fn documents_are_deleted_with_their_user_or_room(store: Arc<dyn Store>) {
    let room = record(ROOM, "Room");
    let bob = MemberRecord { state: MemberState::Left, changed_seq: 2, ..MemberRecord::non_member(BOB) };
    let derived =
        DerivedUpdates { room: Some(room.clone()), members: vec![bob], ..DerivedUpdates::default() };
    store.put_derived(ROOM, &derived).await.unwrap();
    let of_user = [Owner::User, Owner::UserAndRoom, Owner::RoomAndUser, Owner::ListedUser];
    let of_room = [Owner::Room, Owner::UserAndRoom, Owner::RoomAndUser, Owner::Commit];
    for owners in [of_user, of_room] {
        for (_, key) in one_of_each() {
            store.replace_document(key, None, "{}", None).await.unwrap();
        }
        if owners == of_user {
            delete_of_user(&*store, BOB).await.unwrap();
        } else {
            delete_of_room(&*store, &room).await.unwrap();
        }
        for (kind, key) in one_of_each() {
            assert_eq!(
                store.document(key).await.unwrap().is_none(),
                owners.contains(&kind.owner),
                "{kind:?}"
            );
        }
    }
}

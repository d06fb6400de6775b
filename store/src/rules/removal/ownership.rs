//! Deletes all documents of a user or of a room, as [`crate::traits::kinds`] declares them. Every function can be
//! repeated after a failure, and fails only when a store does.

use protocol::UserId;

use crate::{
    Store, StoreError,
    rules::{encryption::commit_parent, people::strangers::rooms_ever_of},
    traits::{
        documents::{DocumentKey, MAX_DOCUMENTS},
        kinds::{Kind, OtherUsers, Owner, SLOTS},
        members::RoomRecord,
        paging::Pager,
    },
};

/// Members that are read at once.
const PAGE: usize = 500;

/// Deletes the documents of a user, and removes the user from those of the server. The MLS commits that the user has made stay, because they belong to their rooms.
pub async fn delete_of_user(store: &dyn Store, user: UserId) -> Result<(), StoreError> {
    let id = user.as_u128();
    remove_from_lists(store, user).await?;
    for room in rooms_ever_of(store, user).await? {
        delete_one(store, Owner::RoomAndUser, room.as_u128(), id).await?;
    }
    delete_all(store, &[Owner::User, Owner::UserAndRoom], id).await?;
    delete_one(store, Owner::ListedUser, id % SLOTS, id).await
}

/// Deletes the documents of a room.
pub async fn delete_of_room(store: &dyn Store, room: &RoomRecord) -> Result<(), StoreError> {
    let id = room.room.as_u128();
    // First, because these have the secrets.
    delete_all(store, &[Owner::Room, Owner::RoomAndUser], id).await?;
    // The number after the newest commit may have commits that never got into the log.
    for number in 1..=room.commits() + 1 {
        delete_all(store, &[Owner::Commit], commit_parent(room.room, number)).await?;
    }
    let mut pager = Pager::default();
    while pager.has_more() {
        for member in pager.advance(store.members(room.room, None, pager.cursor(), PAGE).await?) {
            delete_one(store, Owner::UserAndRoom, member.user.as_u128(), id).await?;
        }
    }
    Ok(())
}

async fn remove_from_lists(store: &dyn Store, user: UserId) -> Result<(), StoreError> {
    for kind in Kind::all() {
        let OtherUsers::Removed(forget) = kind.other_users else { continue };
        for (id, old) in store.documents(kind.name, 0, 0).await? {
            let (key, mut old) = (DocumentKey { kind: kind.name, parent: 0, id }, Some(old));
            while let Some(new) = old.as_deref().and_then(|old| forget(old, &[user].into()))
                && !store.replace_document(key, old.as_deref(), &new, None).await?
            {
                old = store.document(key).await?;
            }
        }
    }
    Ok(())
}

fn kinds_of(owners: &[Owner]) -> Vec<Kind> {
    Kind::all().iter().copied().filter(|kind| owners.contains(&kind.owner)).collect()
}

async fn delete_all(store: &dyn Store, owners: &[Owner], parent: u128) -> Result<(), StoreError> {
    for kind in kinds_of(owners) {
        let (kind, mut is_full) = (kind.name, true);
        while is_full {
            let page = store.documents(kind, parent, 0).await?;
            is_full = page.len() == MAX_DOCUMENTS;
            for (id, _) in page {
                store.delete_document(DocumentKey { kind, parent, id }).await?;
            }
        }
    }
    Ok(())
}

async fn delete_one(store: &dyn Store, owner: Owner, parent: u128, id: u128) -> Result<(), StoreError> {
    for kind in kinds_of(&[owner]) {
        let key = DocumentKey { kind: kind.name, parent, id };
        // Most don't exist, and a read is far cheaper than a conditional write.
        if store.document(key).await?.is_some() {
            store.delete_document(key).await?;
        }
    }
    Ok(())
}

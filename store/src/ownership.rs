//! Deletes and copies all documents of a user, of a room or of the server, as [`crate::kinds`] declares them. Every function can be
//! repeated after a failure, and fails only when a store does.

use protocol::{RoomId, UserId};

use crate::{
    Store, StoreError,
    documents::{DocumentKey, MAX_DOCUMENTS},
    encryption::commit_parent,
    kinds::{Kind, Owner, Retention, SLOTS},
    members::RoomRecord,
    paging::Pager,
    strangers::rooms_ever_of,
};

/// Members that are read at once.
const PAGE: usize = 500;

/// Deletes the documents of a user. The MLS commits that the user has made stay, because they belong to their rooms.
pub async fn delete_of_user(store: &dyn Store, user: UserId) -> Result<(), StoreError> {
    let id = user.as_u128();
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

/// The documents with one parent, of the kinds that have one of these owners.
pub(crate) struct Partition(&'static [Owner], u128);

impl Partition {
    pub(crate) fn of_user(user: UserId) -> Self {
        Self(&[Owner::User, Owner::UserAndRoom], user.as_u128())
    }

    pub(crate) fn of_room(room: RoomId, commits: u64) -> impl Iterator<Item = Self> {
        let of_commits = (1..=commits).map(move |number| Self(&[Owner::Commit], commit_parent(room, number)));
        of_commits.chain([Self(&[Owner::Room, Owner::RoomAndUser], room.as_u128())])
    }

    pub(crate) fn of_server() -> impl Iterator<Item = Self> {
        (0..SLOTS).map(|slot| Self(&[Owner::Server, Owner::ListedUser], slot))
    }

    /// Copies the documents that don't expire.
    ///
    /// # Errors
    /// Also [`StoreError::Invalid`] if the target has another document under one of the keys.
    pub(crate) async fn copy(&self, from: &dyn Store, to: &dyn Store) -> Result<(), StoreError> {
        let &Self(owners, parent) = self;
        for kind in kinds_of(owners).into_iter().filter(|kind| kind.retention() == Retention::Permanent) {
            let (kind, mut next) = (kind.name(), Some(0));
            while let Some(first) = next {
                let page = from.documents(kind, parent, first).await?;
                next = page.get(MAX_DOCUMENTS - 1).and_then(|(last, _)| last.checked_add(1));
                for (id, json) in page {
                    copy_document(to, DocumentKey { kind, parent, id }, json).await?;
                }
            }
        }
        Ok(())
    }
}

async fn copy_document(to: &dyn Store, key: DocumentKey, json: String) -> Result<(), StoreError> {
    // An earlier attempt may have copied it.
    if to.replace_document(key, None, &json, None).await? || to.document(key).await? == Some(json) {
        return Ok(());
    }
    Err(StoreError::Invalid(format!("{} {:032x}: the target store holds different data", key.kind, key.id)))
}

fn kinds_of(owners: &[Owner]) -> Vec<Kind> {
    Kind::ALL.iter().copied().filter(|kind| owners.contains(&kind.owner())).collect()
}

async fn delete_all(store: &dyn Store, owners: &[Owner], parent: u128) -> Result<(), StoreError> {
    for kind in kinds_of(owners) {
        let (kind, mut is_full) = (kind.name(), true);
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
        let key = DocumentKey { kind: kind.name(), parent, id };
        // Most don't exist, and a read is far cheaper than a conditional write.
        if store.document(key).await?.is_some() {
            store.delete_document(key).await?;
        }
    }
    Ok(())
}

//! Restores documents as their [kinds](store::traits::kinds::Restore) declare.

use std::collections::BTreeSet;

use protocol::{RoomId, UserId};
use store::traits::{
    documents::DocumentKey,
    inventory::StoredDocument,
    kinds::{Kind, OtherUsers, Owner, Restore, SLOTS},
    paging::Pager,
};

use super::Comparison;
use crate::error::Error;

impl Comparison<'_> {
    pub(super) async fn mirror_server_documents(&mut self) -> Result<(), Error> {
        for slot in 0..SLOTS {
            self.mirror_declared(Owner::Server, slot).await?;
        }
        Ok(())
    }

    pub(super) async fn mirror_room_documents(&mut self, room: RoomId) -> Result<(), Error> {
        self.mirror_declared(Owner::Room, room.as_u128()).await
    }

    pub(super) async fn mirror_user_documents(&mut self, user: UserId) -> Result<(), Error> {
        let id = user.as_u128();
        self.mirror_declared(Owner::User, id).await?;
        for (kind, what) in mirrored(Owner::ListedUser) {
            self.mirror_as(what, kind, (id % SLOTS, id)).await?;
        }
        // Those in rooms that are newer than the backup stay lost with their rooms.
        for (kind, what) in mirrored(Owner::UserAndRoom) {
            for key @ (_, room) in self.keys_in_either(kind, id).await? {
                if !self.except.contains(&room)
                    && self.restored.store.room(RoomId::from_u128(room)).await?.is_some()
                {
                    self.mirror_as(what, kind, key).await?;
                }
            }
        }
        Ok(())
    }

    async fn mirror_declared(&mut self, owner: Owner, parent: u128) -> Result<(), Error> {
        for (kind, what) in mirrored(owner) {
            for key in self.keys_in_either(kind, parent).await? {
                self.mirror_as(what, kind, key).await?;
            }
        }
        Ok(())
    }

    /// Deletes what was used up, or has ended.
    pub(super) async fn delete_what_has_ended(&self) -> Result<(), Error> {
        let (store, mut pager) = (&*self.restored.store, Pager::default());
        while pager.has_more() {
            for StoredDocument { key, json, .. } in
                pager.advance(store.all_documents(pager.cursor(), 0).await?)
            {
                let has_ended = match Kind::named(key.kind).map(|kind| kind.restore) {
                    Some(Restore::SingleUse(_)) => self.replaced.document(key).await? != Some(json),
                    Some(Restore::UnlessDeleted) => self.replaced.document(key).await?.is_none(),
                    _ => false,
                };
                if has_ended {
                    store.delete_document(key).await?;
                }
            }
        }
        Ok(())
    }

    /// The keys of a parent's documents in either database.
    pub(super) async fn keys_in_either(
        &self,
        kind: Kind,
        parent: u128,
    ) -> Result<BTreeSet<(u128, u128)>, Error> {
        let mut documents = self.restored.store.documents(kind.name, parent, 0).await?;
        documents.extend(self.replaced.documents(kind.name, parent, 0).await?);
        Ok(documents.into_iter().map(|(id, _)| (parent, id)).collect())
    }

    /// Makes a permanent document what it is in the replaced database, or deletes it. A change is counted as `what`.
    pub(super) async fn mirror(
        &mut self,
        what: &'static str,
        kind: Kind,
        key: (u128, u128),
    ) -> Result<(), Error> {
        self.mirror_as(Some(what), kind, key).await
    }

    pub(super) async fn mirror_as(
        &mut self,
        what: Option<&'static str>,
        kind: Kind,
        (parent, id): (u128, u128),
    ) -> Result<(), Error> {
        let (store, key) = (&*self.restored.store, DocumentKey { kind: kind.name, parent, id });
        let without_lost = |json: String| match kind.other_users {
            OtherUsers::Removed(forget) => forget(&json, &self.lost).unwrap_or(json),
            _ => json,
        };
        match (store.document(key).await?, self.replaced.document(key).await?.map(without_lost)) {
            (old, new) if old == new => return Ok(()),
            (old, Some(new)) => store.replace_document(key, old.as_deref(), &new, None).await?,
            (_, None) => store.delete_document(key).await?,
        };
        what.into_iter().for_each(|what| self.count(what));
        Ok(())
    }
}

/// The mirrored kinds of an owner, each with the name under which it is counted.
fn mirrored(owner: Owner) -> impl Iterator<Item = (Kind, Option<&'static str>)> {
    Kind::all().iter().filter(move |kind| kind.owner == owner).filter_map(|kind| match kind.restore {
        Restore::Mirror(what) => Some((*kind, Some(what))),
        Restore::MirrorUncounted => Some((*kind, None)),
        _ => None,
    })
}

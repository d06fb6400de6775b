//! Undoes again the imports that were undone, and keeps the repeat of a lost import from bringing back what was removed since.

use std::collections::{BTreeMap, BTreeSet, HashSet};

use protocol::{
    Kind as EntryKind, RoomId, UserId,
    entry::{MembershipChange, RoomChange, Visibility},
};
use store::traits::{
    accounts::{AccountKind, AccountState, NewUser, UserRecord},
    documents::{Record, Records},
    kinds::SLOTS,
    members::{MemberState, RoomRecord},
    paging::Pager,
};

use super::{
    Comparison, PAGE,
    logs::{member_in, roster},
};
use crate::{
    archives::import::{
        ids::{Excluded, ImportExclusion, ImportedId},
        survey::read_rows,
    },
    error::Error,
};

impl Comparison<'_> {
    /// Before the rooms are changed, because that changes which entries both logs share.
    pub(super) async fn repeat_for_imports(&mut self) -> Result<(), Error> {
        self.free_names_of_removed_accounts().await?;
        let mut imported = HashSet::new();
        for slot in 0..SLOTS {
            let later = Records::<ImportedId>::new(self.replaced).list_all(slot).await?;
            let mut keys = BTreeSet::from_iter(
                self.restored.store.records::<ImportedId>().list_all(slot).await?.iter().map(Record::key),
            );
            for id in later {
                // What the operator has chosen may be lost itself, and an import must not create it.
                if !id.is_chosen || self.exists(id).await? {
                    keys.insert(id.key());
                    imported.insert(id.room());
                    self.keep_restricted(id.user()).await?;
                }
            }
            for key in keys {
                self.mirror_as(None, ImportedId::KIND, key).await?;
            }
        }
        let mut pager = Pager::default();
        while pager.has_more() {
            for later in pager.advance(self.replaced.all_rooms(pager.cursor(), PAGE).await?) {
                if !self.except.contains(&later.room.as_u128()) {
                    self.exclude_removed(&later, imported.contains(&later.room)).await?;
                }
            }
        }
        Ok(())
    }

    /// The next import may have given these names to its own accounts.
    async fn free_names_of_removed_accounts(&self) -> Result<(), Error> {
        let mut pager = Pager::default();
        while pager.has_more() {
            for later in pager.advance(self.replaced.all_users(pager.cursor(), PAGE).await?) {
                if later.is_removed() && !self.except.contains(&later.user.as_u128()) {
                    self.restored.store.rename_user(later.user, &later.name).await?;
                }
            }
        }
        Ok(())
    }

    async fn exists(&self, id: ImportedId) -> Result<bool, Error> {
        let store = &self.restored.store;
        Ok(store.user(id.user()).await?.is_some() || store.room(id.room()).await?.is_some())
    }

    /// A lost account that is erased, disabled, suspended or a guest is created without its credentials, so that an import finds it so.
    async fn keep_restricted(&mut self, user: UserId) -> Result<(), Error> {
        let (restored, store) = (self.restored, &*self.restored.store);
        let Some(later) = self.replaced.user(user).await? else { return Ok(()) };
        let is_restricted = later.state != AccountState::Active || later.kind == AccountKind::Guest;
        if !is_restricted
            || store.user(user).await?.is_some()
            || restored.archives.is_placeholder(&later).await?
        {
            return Ok(());
        }
        let state = match later.state {
            AccountState::Erasing => AccountState::Erased,
            AccountState::Suspended => AccountState::Disabled,
            state => state,
        };
        let mut account =
            UserRecord { password_hash: String::new(), protected: false, avatar: None, state, ..later };
        if store.create_user(&account).await? == NewUser::NameTaken {
            account.name = format!("user-{:08x}", user.as_u128() as u32);
            store.create_user(&account).await?;
        }
        if account.is_erased() {
            store.erase_profile(user).await?;
        } else if account.kind.is_person() {
            restored.directory.offer_account(user, false).await?;
            if let Some(email) = &account.email {
                restored.directory.list_imported_address(user, email).await?;
            }
        }
        self.count(match state {
            AccountState::Erased => "erased_users",
            AccountState::Active => "guests",
            _ => "disabled_users",
        });
        Ok(())
    }

    async fn exclude_removed(&mut self, later: &RoomRecord, is_imported: bool) -> Result<(), Error> {
        let (room, restored) = (later.room, self.restored);
        let is_lost = restored.store.room(room).await?.is_none();
        let earlier = Records::<ImportExclusion>::new(self.replaced).list_all(room.as_u128()).await?;
        let mut excluded = Vec::from_iter(earlier.iter().map(|exclusion| exclusion.of));
        if later.deleted {
            excluded.extend((is_lost && is_imported).then_some(Excluded::Room));
        } else {
            excluded.extend(self.removed_from_lost_part(room).await?);
        }
        for of in excluded {
            if restored.store.records().create(&ImportExclusion { room, of }).await? {
                self.count("import_exclusions");
            }
        }
        Ok(())
    }

    /// What was removed here from the imported entries that the restored log lacks.
    async fn removed_from_lost_part(&self, room: RoomId) -> Result<Vec<Excluded>, Error> {
        let (mut messages, mut members, mut was_public, mut removed) =
            (BTreeMap::new(), BTreeSet::new(), false, Vec::new());
        read_rows(self.replaced, room, self.shared_head(room).await?.seq(), |row| {
            match (&row.kind, &row.body) {
                (EntryKind::Membership, Some(body)) if row.is_imported() || !members.is_empty() => {
                    members.extend(body.parse().ok().map(|one: MembershipChange| one.user));
                }
                _ if !row.is_imported() => {
                    removed.extend(
                        row.deletion().and_then(|one| messages.remove(&one.target)).map(Excluded::Message),
                    );
                }
                (EntryKind::Room, Some(body)) => {
                    was_public |= body
                        .parse()
                        .is_ok_and(|change: RoomChange| change.visibility == Some(Visibility::Public));
                }
                (kind, _) => messages.extend(kind.is_message().then_some((row.seq, row.writer))),
            }
        })
        .await?;
        let later = if members.is_empty() { None } else { roster(self.replaced, room).await? };
        let Some(later) = later else { return Ok(removed) };
        removed.extend(
            (was_public && later.room.visibility != Visibility::Public).then_some(Excluded::Publicity),
        );
        for member in members.into_iter().map(|user| member_in(&later, user)) {
            if !member.is_joined()
                && self
                    .replaced
                    .rows_at(room, &[member.changed_seq].into())
                    .await?
                    .iter()
                    .any(|row| !row.is_imported())
            {
                let is_banned = member.state == MemberState::Banned;
                removed.push(if is_banned {
                    Excluded::Banned(member.user)
                } else {
                    Excluded::Member(member.user)
                });
            }
        }
        Ok(removed)
    }
}

//! Removes what the import of an archive has created, so that it can be repeated with another plan. Each step can be repeated.
//!
//! A room is *removed* if the import has created it. It is only *emptied* of the import's messages and members if it existed before, or
//! if its id is fixed, as that of a backend's room or of the direct room of two accounts that stay.

use std::{
    collections::{BTreeMap, BTreeSet, HashMap, HashSet},
    time::Duration,
};

use actors::{imported::ImportedContent, rooms::direct_room};
use archive::format::{Id, Room, User, UserKind};
use futures_util::{StreamExt, TryStreamExt, stream};
use protocol::{RoomId, UserId, entry::Visibility};
use serde::Serialize;
use store::{
    rules::{people::strangers::rooms_ever_of, programs::backends::BackendId, reading::reader::RoomMembers},
    traits::{
        accounts::{AccountState, UserRecord},
        documents::Record,
        kinds::SLOTS,
    },
};

use super::{
    Import,
    ids::{ImportExclusion, ImportedId},
    survey::Survey,
};
use crate::{
    archives::{invalid, unavailable},
    error::Error,
    notices::NOTICES_BOT,
};

/// How often a room is read again because it has changed before its removal.
const TRIES: usize = 5;
const OTHER_EXPORT: &str = "it has messages of another export";
/// Rooms that are purged at the same time.
const CONCURRENT_PURGES: usize = 32;
/// The parts of the id that marks a source while its import is being undone.
const UNDOING: &[&str] = &["undoing"];

/// What undoing an import has removed, or would remove. `rookery admin` prints it as JSON, so the fields are public names.
#[derive(Debug, Default, Serialize)]
pub struct UndoTotals {
    source: String,
    dry_run: bool,
    removed_rooms: u64,
    emptied_rooms: u64,
    kept_rooms: u64,
    removed_users: u64,
    kept_users: u64,
}

/// A room of this server that has the messages of these rooms of the archive.
struct Imported<'a> {
    rooms: Vec<&'a Room>,
    roster: RoomMembers,
    is_chosen: bool,
}

enum Fate {
    Removed,
    Emptied,
    Kept(&'static str),
}

pub(super) struct Undo<'a> {
    import: &'a Import<'a>,
    /// The accounts and rooms that the operator has chosen for another source, or for a record that this archive lacks.
    chosen_by_others: HashSet<u128>,
    /// The users who stay because of a room that stays.
    needed: BTreeSet<UserId>,
    /// The rooms that are not removed.
    remaining: BTreeSet<RoomId>,
    /// The rooms of the archive that are not kept, whatever has happened in them.
    included: HashSet<&'a Id>,
    /// The removed rooms, whose content is still stored.
    removed: Vec<RoomId>,
    totals: UndoTotals,
}

impl<'a> Undo<'a> {
    pub(super) async fn run(import: &'a Import<'a>) -> Result<UndoTotals, Error> {
        let (source, dry_run) = (import.source().to_owned(), import.options.is_dry_run);
        let totals = UndoTotals { source, dry_run, ..UndoTotals::default() };
        let (included, (needed, remaining, removed)) = (included_rooms(import).await?, Default::default());
        let chosen_by_others = chosen_by_others(import).await?;
        let mut undo = Self { import, chosen_by_others, needed, remaining, included, removed, totals };
        import.assign_id(UNDOING, 0, false).await?;
        let rooms = undo.imported_rooms().await?;
        // Whether a direct room can be removed depends on whether its users stay.
        let mut direct = Vec::new();
        for room in rooms.values() {
            if room.roster.room.visibility == Visibility::Direct
                && undo.obstacle(room, &undo.survey(room).await?).await?.is_none()
            {
                direct.push(room);
            } else {
                undo.undo_room(room, None).await?;
            }
        }
        let users = import.placeholders();
        let users = Vec::from_iter(import.archive.users.values().chain(&users));
        let mut accounts = HashMap::new();
        for &user in &users {
            if let Some(id) = import.assigned_id(&["user", &user.id]).await? {
                accounts.insert(id.user(), (id.is_chosen, undo.reason_to_keep(user, id, &rooms).await?));
            }
        }
        for room in direct {
            undo.undo_room(room, Some(&accounts)).await?;
        }
        for user in users {
            undo.undo_user(user, &rooms).await?;
        }
        for id in import.archive.rooms.keys() {
            import.forget_id(&["skipped room", id]).await?;
            import.forget_id(&["included room", id]).await?;
        }
        undo.release_members().await?;
        // Each purge waits for the search index.
        let purge = |room: &RoomId| import.operations.deletion.purge(*room);
        stream::iter(&undo.removed).map(Ok).try_for_each_concurrent(CONCURRENT_PURGES, purge).await?;
        import.forget_id(UNDOING).await?;
        undo.note_consequences();
        Ok(undo.totals)
    }

    fn note_consequences(&self) {
        let (notes, totals) = (&self.import.archive.notes, &self.totals);
        if totals.removed_users > 0 {
            notes.note("until the next import, the removed people are unknown here, and get new accounts if they register or use single sign-on", "");
        }
        if totals.removed_rooms
            + totals.emptied_rooms
            + totals.kept_rooms
            + totals.removed_users
            + totals.kept_users
            == 0
        {
            notes.note("nothing of this archive is imported: check --source", &totals.source);
        }
    }

    async fn imported_rooms(&mut self) -> Result<BTreeMap<RoomId, Imported<'a>>, Error> {
        let (import, mut found) = (self.import, BTreeMap::<_, Imported<'_>>::new());
        for room in import.archive.rooms.values() {
            let assigned = import.assigned_id(&["room", &room.id]).await?;
            let Some(id) = assigned.map(|id| id.room()).or(import.room_of_backend(room)) else { continue };
            match import.roster(id).await?.filter(|roster| !roster.room.deleted) {
                Some(roster) => {
                    let is_chosen = assigned.is_some_and(|id| id.is_chosen);
                    let imported =
                        found.entry(id).or_insert(Imported { rooms: Vec::new(), roster, is_chosen });
                    imported.rooms.push(room);
                    imported.is_chosen &= is_chosen;
                }
                None => self.forget_missing(room, id).await?,
            }
        }
        Ok(found)
    }

    /// A room that was deleted here stays deleted.
    async fn forget_missing(&mut self, room: &Room, id: RoomId) -> Result<(), Error> {
        let (import, operations) = (self.import, self.import.operations);
        let exists = operations.store.room(id).await?.is_some() || import.roster(id).await?.is_some();
        if exists && import.keys_of(id).await?.is_undone() && BackendId::of_room(id).is_none() {
            self.clean_up(id).await?;
        } else if self.included.contains(&room.id) {
            import.archive.notes.note(
                "a room that was deleted here arrives again with the next import",
                import.label_of(room),
            );
        } else if exists
            || !operations.store.records::<ImportExclusion>().list(id.as_u128()).await?.is_empty()
        {
            import.archive.notes.note(
                "a room that was deleted or changed here stays so, unless --include names it",
                import.label_of(room),
            );
            return Ok(());
        }
        import.forget_id(&["room", &room.id]).await
    }

    async fn survey(&self, room: &Imported<'_>) -> Result<Survey, Error> {
        Survey::of(&*self.import.operations.store, room.roster.room.room).await
    }

    async fn obstacle(&self, room: &Imported<'_>, survey: &Survey) -> Result<Option<&'static str>, Error> {
        let id = room.roster.room.room.as_u128();
        let exclusions = self.import.operations.store.records::<ImportExclusion>().list(id).await?;
        let is_shared = self.chosen_by_others.contains(&id) && !room.is_chosen;
        Ok(survey
            .change
            .or((!exclusions.is_empty()).then_some("something was removed from it before a restore"))
            .or(is_shared.then_some("another import uses it")))
    }

    /// `accounts` are given for a direct room: whether each was chosen, and why it stays.
    async fn undo_room(
        &mut self,
        room: &Imported<'a>,
        accounts: Option<&HashMap<UserId, (bool, Option<&str>)>>,
    ) -> Result<(), Error> {
        let (import, id) = (self.import, room.roster.room.room);
        let of_members = || room.roster.members.iter().filter_map(|member| accounts?.get(&member.user));
        let is_fixed = BackendId::of_room(id).is_some()
            || accounts.is_some() && of_members().all(|(_, reason)| reason.is_some());
        let is_included = room.rooms.iter().any(|room| self.included.contains(&room.id));
        for _ in 0..TRIES {
            let survey = self.survey(room).await?;
            let fate = match self.obstacle(room, &survey).await? {
                Some(_) if is_included && import.empty_room(&room.rooms, id, &survey).await? => {
                    let text = "what was deleted in a room here, and who was removed from it, arrives again with the next import";
                    room.rooms.iter().for_each(|room| import.archive.notes.note(text, import.label_of(room)));
                    Fate::Emptied
                }
                Some(_) if is_included => Fate::Kept(OTHER_EXPORT),
                Some(reason) => Fate::Kept(reason),
                None if is_fixed && accounts.is_some() && !of_members().any(|(is_chosen, _)| *is_chosen) => {
                    Fate::Kept("both its users stay, so another plan would not change it")
                }
                None if survey.is_created && !is_fixed && !room.is_chosen => Fate::Removed,
                None if import.empty_room(&room.rooms, id, &survey).await? => Fate::Emptied,
                None => Fate::Kept(OTHER_EXPORT),
            };
            if !matches!(fate, Fate::Removed) || self.remove_room(id, &survey).await? {
                return self.conclude(room, &fate, survey).await;
            }
        }
        Err(unavailable(format!("{} keeps changing: run the command again", import.label_of(room.rooms[0]))))
    }

    /// `false` if the room has changed since the survey.
    async fn remove_room(&mut self, id: RoomId, survey: &Survey) -> Result<bool, Error> {
        let import = self.import;
        if import.options.is_dry_run {
            return Ok(true);
        }
        // First, so that a repeat can tell the room from one that was deleted here.
        import.mark_as_undone(id).await?;
        if !import.operations.append_at_head(id, survey.head, ImportedContent::Removal).await? {
            return import.forget_id(&["undone room", &id.to_string()]).await.map(|()| false);
        }
        self.clean_up(id).await.map(|()| true)
    }

    async fn clean_up(&mut self, id: RoomId) -> Result<(), Error> {
        if !self.import.options.is_dry_run {
            self.import.operations.deletion.schedule_clean_up(id, Duration::ZERO).await?;
            self.removed.push(id);
        }
        Ok(())
    }

    async fn conclude(&mut self, room: &Imported<'_>, fate: &Fate, survey: Survey) -> Result<(), Error> {
        let (import, record) = (self.import, &room.roster.room);
        // Options name a room as the archive does.
        let mut label = Vec::from_iter(room.rooms.iter().map(|room| import.label_of(room))).join("; ");
        if import.is_channel(room.rooms[0]) && label != record.name {
            label = format!("{label} (here: {})", record.name);
        }
        match fate {
            Fate::Removed => {
                self.totals.removed_rooms += 1;
                import.archive.notes.note("a room is removed", label);
            }
            Fate::Emptied => {
                self.totals.emptied_rooms += 1;
                self.remaining.insert(record.room);
                import.archive.notes.note("a room stays, but the import's messages in it are deleted", label);
            }
            Fate::Kept(reason) => {
                self.totals.kept_rooms += 1;
                self.remaining.insert(record.room);
                self.needed.extend(survey.people);
                if !crate::directory::is_named(record) {
                    self.needed.extend(room.roster.members.iter().map(|member| member.user));
                }
                import.archive.notes.note(
                    &format!(
                        "a room is kept with its messages and its readers, because {reason} (see --include)"
                    ),
                    label,
                );
                return Ok(());
            }
        }
        for room in &room.rooms {
            import.forget_id(&["room", &room.id]).await?;
        }
        Ok(())
    }

    async fn reason_to_keep(
        &self,
        user: &User,
        id: ImportedId,
        rooms: &BTreeMap<RoomId, Imported<'_>>,
    ) -> Result<Option<&'static str>, Error> {
        let operations = self.import.operations;
        let Some(account) = operations.store.user(id.user()).await? else { return Ok(None) };
        if account.name == account.user.to_string() && !id.is_chosen {
            return Ok(None);
        }
        let claim = operations.directory.claim_of(account.user).await?;
        let is_author_only = !account.kind.is_person()
            || user.kind == UserKind::Placeholder && account.is_closed()
            || operations.is_placeholder(&account).await?;
        let was_disabled = user.disabled
            || claim.as_ref().map_or(account.kind.is_person(), |claim| claim.is_disabled_by_import);
        Ok(Some(match account.state {
            _ if id.is_chosen => "it existed before, so only the import's choice of it is forgotten",
            AccountState::Erasing | AccountState::Erased => "it was erased here",
            _ if !operations.directory.is_unused(&account).await? || claim.is_none() && !is_author_only => {
                "it is claimed"
            }
            AccountState::Disabled | AccountState::Deleted if !was_disabled => "it was disabled here",
            _ if self.needed.contains(&account.user) => "it is an author in a room that is kept",
            _ if self.is_used_elsewhere(account.user, rooms).await? => {
                "it has other rooms, a role, or the history of another import"
            }
            _ => return Ok(None),
        }))
    }

    async fn is_used_elsewhere(
        &self,
        user: UserId,
        rooms: &BTreeMap<RoomId, Imported<'_>>,
    ) -> Result<bool, Error> {
        let operations = self.import.operations;
        let mut others = rooms_ever_of(&*operations.store, user).await?;
        others.retain(|room| !rooms.contains_key(room) && *room != direct_room(NOTICES_BOT, user));
        Ok(self.chosen_by_others.contains(&user.as_u128())
            || operations.server_rights.administration().await?.administrators.contains(&user)
            || operations.store.rooms(&Vec::from_iter(others)).await?.iter().any(|room| !room.deleted))
    }

    async fn undo_user(&mut self, user: &User, rooms: &BTreeMap<RoomId, Imported<'_>>) -> Result<(), Error> {
        let import = self.import;
        let Some(id) = import.assigned_id(&["user", &user.id]).await? else { return Ok(()) };
        let (reason, account) =
            (self.reason_to_keep(user, id, rooms).await?, import.operations.store.user(id.user()).await?);
        match (reason, account) {
            (Some(reason), Some(account)) => {
                self.totals.kept_users += 1;
                import
                    .archive
                    .notes
                    .note(&format!("an account is kept, because {reason}"), account.shown_name());
            }
            (None, Some(account)) => {
                self.totals.removed_users += 1;
                import.archive.notes.note("an unclaimed account is removed", &account.name);
                self.remove_account(&account).await?;
            }
            (_, None) => {}
        }
        if reason.is_none() || id.is_chosen {
            import.forget_id(&["user", &user.id]).await?;
        }
        // A renamed user of Mattermost has a second id.
        let name = Id::new(&user.name);
        if (reason.is_none() || id.is_chosen)
            && import.assigned_id(&["user", &name]).await?.is_some_and(|other| other.local == id.local)
        {
            import.forget_id(&["user", &name]).await?;
        }
        Ok(())
    }

    /// Its messages have gone with their rooms. The record stays, because a restore relies on accounts never being deleted.
    async fn remove_account(&self, account: &UserRecord) -> Result<(), Error> {
        let (operations, user) = (self.import.operations, account.user);
        if self.import.options.is_dry_run {
            return Ok(());
        }
        operations.store.rename_user(user, &user.to_string()).await?;
        operations.directory.unlist_imported_address(account).await?;
        operations.store.erase_profile(user).await?;
        operations.users.profile_changed(user);
        operations.account_states.delete_documents_of(user).await?;
        Ok(operations.store.put_file_checks(&[user.as_u128()], operations.clock.now()).await?)
    }

    /// Takes the removed accounts out of the rooms that stay.
    async fn release_members(&self) -> Result<(), Error> {
        for &room in self.remaining.iter().filter(|_| !self.import.options.is_dry_run) {
            self.import.release_removed_members(room).await?;
        }
        Ok(())
    }
}

/// The rooms that `--include` names now, or has named in an interrupted undo.
async fn included_rooms<'a>(import: &'a Import<'a>) -> Result<HashSet<&'a Id>, Error> {
    let named = import.options.included.iter().map(|name| Ok(&import.room_named("--include", name)?.id));
    let mut included: HashSet<_> = named.collect::<Result<_, Error>>()?;
    for id in import.archive.rooms.keys() {
        if included.contains(id) {
            import.assign_id(&["included room", id], 0, false).await?;
        } else if import.assigned_id(&["included room", id]).await?.is_some() {
            included.insert(id);
        }
    }
    Ok(included)
}

async fn chosen_by_others(import: &Import<'_>) -> Result<HashSet<u128>, Error> {
    let users = import.archive.users.keys().map(|id| import.hash(&["user", id]));
    let own: HashSet<u128> =
        users.chain(import.archive.rooms.keys().map(|id| import.hash(&["room", id]))).collect();
    let mut chosen = HashSet::new();
    for slot in 0..SLOTS {
        let ids = import.operations.store.records::<ImportedId>().list_all(slot).await?.into_iter();
        chosen
            .extend(ids.filter(|id| id.is_chosen && !own.contains(&id.key().1)).map(|id| id.local.as_u128()));
    }
    Ok(chosen)
}

impl Import<'_> {
    /// An import would take the half-removed rooms and accounts for ones that were deleted here.
    pub(super) async fn refuse_unfinished_undo(&self) -> Result<(), Error> {
        match self.assigned_id(UNDOING).await? {
            Some(_) => Err(invalid("an undo of this import was interrupted: finish it with --undo --yes")),
            None => Ok(()),
        }
    }
}

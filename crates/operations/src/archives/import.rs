//! Imports an archive. An import keeps no record of its progress: each run compares the archive with what the server has.
//!
//! ```text
//!   read and check everything ─▶ plan ─▶ people ─▶ targets ─▶ for each room: read its log ─▶ members ─▶ messages ─▶ threads ─▶ pins
//! ```
//!
//! * `ids`: what the source's ids stand for here; `keys`: how entries are recognised;
//! * `collisions`: what exists with the same address or name; `plan`: what the operator has decided;
//! * `people`: new accounts; `corrections`: existing ones; `renames`: Mattermost's renamed users; `targets`: which room gets which messages;
//! * `room`: appends to one room; `parts`: fits a message into entries; `links`: links between messages; `files`: stores attachments;
//! * `team`: user groups and custom emoji;
//! * `undo`: removes an import; `survey`: what has happened in a room since.

mod collisions;
mod corrections;
mod files;
pub(crate) mod ids;
mod keys;
mod links;
mod parts;
mod people;
mod plan;
mod renames;
mod room;
pub(crate) mod survey;
mod targets;
mod team;
mod undo;

use std::{
    cell::RefCell,
    collections::{HashMap, HashSet},
    fs::File,
    path::PathBuf,
    sync::Arc,
};

use archive::{
    Archive, ArchiveInput, Container, Format,
    format::{Id, RoomKind},
    notes::Note,
    plan::Decisions,
};
use async_trait::async_trait;
use futures_util::{StreamExt, TryStreamExt, stream};
use protocol::UserId;
use serde::Serialize;
use store::rules::programs::backends::Backend;
use tokio::sync::{Semaphore, watch};

pub use self::undo::UndoTotals;
use self::{
    links::{Destination, Links},
    people::People,
    plan::Choices,
    undo::Undo,
};
use super::{Archives, invalid, reachable};
use crate::{
    audit::Action,
    error::Error,
    file_service::{FileAccess, FileService},
    principal::Principal::Operator,
};

/// Rooms that are filled at the same time. Each has one batch under way.
const CONCURRENT_ROOMS: usize = 4;

/// What to import, and how.
pub struct ImportOptions {
    /// The archive.
    pub input: ArchiveInput,
    /// A folder for temporary data.
    pub scratch: PathBuf,
    /// Whether to change nothing.
    pub is_dry_run: bool,
    /// Replaces the archive's name for its source.
    pub source: Option<String>,
    /// Users of the archive with their existing accounts, each by id or name.
    pub mapping: Vec<(String, String)>,
    /// Whether public rooms become private.
    pub is_private: bool,
    /// Present if files that are only URLs are wanted.
    pub fetcher: Option<Box<dyn FileFetcher>>,
    /// What the people and rooms become.
    pub plan: Option<Decisions>,
    /// Whether that plan may give history more readers than it had in the source.
    pub allows_more_readers: bool,
    /// Whether the report is to have a plan.
    pub writes_plan: bool,
    /// Rooms of the archive that become public with all their history, each by id or name.
    pub opened: Vec<String>,
    /// Rooms of the archive in which the import is undone although they would be kept, each by id or name.
    pub included: Vec<String>,
}

/// The existing accounts that the operator has chosen for users of the archive.
type Mapping = HashMap<Id, UserId>;

/// What an import has done, or would do.
pub struct ImportReport {
    /// What was left out or changed.
    pub notes: Vec<Note>,
    /// What was added.
    pub totals: ImportTotals,
    /// The plan as CSV, if it was asked for.
    pub plan: Option<Vec<u8>>,
}

/// Downloads files.
#[async_trait]
pub trait FileFetcher: Send + Sync {
    /// Writes the first `most_bytes` of a file.
    ///
    /// # Errors
    /// The reason for the report. It must not quote the URL, which may hold a token.
    async fn fetch(&self, url: &str, most_bytes: u64, into: &mut File) -> Result<(), String>;
}

/// How far an import is.
#[derive(Debug, Clone, Copy, Default)]
pub struct ImportProgress {
    /// Files and records that were read.
    pub read: u64,
    /// The messages of the archive, once all of it is read.
    pub total: Option<u64>,
    /// Those that are dealt with.
    pub done: u64,
    /// The accounts that are still to be found or created, which happens before the first message.
    pub accounts_left: usize,
}

/// What an import has added, or would add. `rookery admin` prints it as JSON, so the fields are public names.
#[derive(Debug, Default, Serialize)]
pub struct ImportTotals {
    format: Option<Format>,
    source: String,
    dry_run: bool,
    users: u64,
    rooms: u64,
    #[serde(flatten)]
    content: ContentCounts,
    existing_users: u64,
    existing_rooms: u64,
    /// New messages that are older than retention allows.
    beyond_retention: u64,
    /// New messages in the buckets that retention removes next.
    retention_removes: u64,
}

#[derive(Debug, Default, Serialize)]
struct ContentCounts {
    messages: u64,
    reactions: u64,
    files: u64,
    pins: u64,
    changed_messages: u64,
    existing_messages: u64,
}

impl ContentCounts {
    const fn add(&mut self, more: &Self) {
        self.messages += more.messages;
        self.reactions += more.reactions;
        self.files += more.files;
        self.pins += more.pins;
        self.changed_messages += more.changed_messages;
        self.existing_messages += more.existing_messages;
    }
}

/// One run. It stays on one thread.
struct Import<'a> {
    operations: &'a Archives,
    options: ImportOptions,
    archive: Archive,
    container: RefCell<Container>,
    files: Option<Arc<FileService>>,
    backends: HashMap<String, Backend>,
    people: People,
    totals: RefCell<ImportTotals>,
    progress: watch::Sender<ImportProgress>,
    choices: Choices,
    /// The rooms that were public, even if they become private.
    public_in_source: HashSet<Id>,
    /// The new names of renamed users of Mattermost, with their accounts.
    renamed: Vec<(Id, UserId)>,
}

impl Archives {
    /// Imports an archive for the operator. Dropping the future interrupts that, and a repeat continues it.
    ///
    /// # Errors
    /// `invalid` for a wrong archive, mapping or plan, before anything has changed.
    pub async fn import(
        self: &Arc<Self>,
        options: ImportOptions,
        files: &FileAccess,
        progress: watch::Sender<ImportProgress>,
    ) -> Result<ImportReport, Error> {
        self.with_archive(options, reachable(files)?, progress, async |import| import.run().await).await
    }

    /// Removes what the import of an archive has created, as far as nobody has used it. A repeat continues an interrupted call.
    pub async fn undo_import(
        self: &Arc<Self>,
        options: ImportOptions,
        progress: watch::Sender<ImportProgress>,
    ) -> Result<(Vec<Note>, UndoTotals), Error> {
        self.with_archive(options, None, progress, async |import| {
            // What the import would leave out is of no interest here.
            import.archive.notes.take();
            import.audit(Action::ArchiveImportUndone).await?;
            let totals = Undo::run(&import).await?;
            Ok((import.archive.notes.take(), totals))
        })
        .await
    }

    /// Reads the archive, and runs `work` on a thread of its own.
    async fn with_archive<T: Send + 'static>(
        self: &Arc<Self>,
        options: ImportOptions,
        files: Option<Arc<FileService>>,
        progress: watch::Sender<ImportProgress>,
        work: impl AsyncFnOnce(Import<'_>) -> Result<T, Error> + Send + 'static,
    ) -> Result<T, Error> {
        self.on_own_thread(async move |operations, stop| {
            let counter = progress.clone();
            let goes_on = || {
                counter.send_modify(|progress| progress.read += 1);
                !stop.is_cancelled()
            };
            let (archive, container) = Archive::read(&options.input, &options.scratch, &goes_on)?;
            let (backends, people, totals, choices, public_in_source, renamed) = Default::default();
            let container = RefCell::new(container);
            let mut import = Import {
                operations,
                options,
                archive,
                container,
                files,
                backends,
                people,
                totals,
                progress,
                choices,
                public_in_source,
                renamed,
            };
            import.add_planned_mapping();
            if import.archive.format == Format::Mattermost {
                import.follow_renames(&goes_on).await?;
            }
            import.backends = import.named_backends().await?;
            Box::pin(work(import)).await
        })
        .await
    }
}

impl Import<'_> {
    /// Reads the archive again if users have other ids than their names.
    async fn follow_renames(&mut self, goes_on: &dyn Fn() -> bool) -> Result<(), Error> {
        let (ids, renamed) = self.renamed_users().await?;
        if !ids.is_empty() {
            let (archive, container) =
                Archive::read_with_ids(&self.options.input, &self.options.scratch, goes_on, ids)?;
            (self.archive, self.container, self.renamed) = (archive, RefCell::new(container), renamed);
        }
        Ok(())
    }

    async fn run(mut self) -> Result<ImportReport, Error> {
        self.refuse_own_export().await?;
        self.refuse_unfinished_undo().await?;
        let mapping = self.checked_mapping().await?;
        if self.archive.format == Format::Mattermost && self.options.source.is_none() {
            self.refuse_namesakes(&mapping).await?;
        }
        let collisions = self.find_collisions().await?;
        self.apply_visibility();
        Box::pin(self.apply_plan(&collisions, &mapping)).await?;
        self.choose_opened()?;
        self.note_collisions(&collisions, &mapping).await?;
        let total = self.archive.staging.rooms().values().map(|room| room.messages).sum();
        self.progress.send_modify(|progress| progress.total = Some(total));
        self.audit(Action::ArchiveImported).await?;
        self.people = Box::pin(self.add_people(&mapping)).await?;
        let plan =
            if self.options.writes_plan { Some(self.draft_plan(&collisions, &mapping).await?) } else { None };
        self.fill_rooms().await?;
        Box::pin(self.add_user_groups()).await?;
        Box::pin(self.add_custom_emoji()).await?;
        let (format, source, dry_run) =
            (Some(self.archive.format), self.source().to_owned(), self.options.is_dry_run);
        let totals = ImportTotals { format, source, dry_run, ..self.totals.take() };
        Ok(ImportReport { notes: self.archive.notes.take(), totals, plan })
    }

    async fn audit(&self, action: Action) -> Result<(), Error> {
        if self.options.is_dry_run {
            Ok(())
        } else {
            self.operations.audit.try_record(Operator.action(action, self.source())).await
        }
    }

    fn apply_visibility(&mut self) {
        for room in self.archive.rooms.values_mut() {
            if room.kind == RoomKind::Public || room.is_public_in_source {
                self.public_in_source.insert(room.id.clone());
                room.kind = if self.options.is_private { RoomKind::Private } else { room.kind };
            }
        }
    }

    /// All rooms begin, but only some have their turn: one that waits for another gives it up.
    async fn fill_rooms(&self) -> Result<(), Error> {
        let (turns, mut destinations, mut rooms) =
            (Semaphore::new(CONCURRENT_ROOMS), HashMap::new(), Vec::new());
        for target in self.targets().await? {
            let (room, number, (filled, filled_before)) = (target.new.room, target.number, watch::channel(0));
            let keys = self.keys_of(room).await?;
            for id in &target.ids {
                destinations.insert(
                    id.clone(),
                    Destination { room, number, keys, filled_before: filled_before.clone() },
                );
            }
            rooms.push((target, filled));
        }
        let (links, turns) = (&Links { import: self, destinations }, &turns);
        let fill = async |(target, filled)| {
            let turn = room::Turn::take(turns, filled).await;
            Box::pin(self.fill_room(target, links, turn)).await
        };
        stream::iter(rooms).map(Ok).try_for_each_concurrent(None, fill).await
    }

    fn source(&self) -> &str {
        self.options.source.as_ref().unwrap_or(&self.archive.header.source)
    }

    /// The backend of a user or room with this field.
    fn backend(&self, own: Option<&String>) -> Option<&Backend> {
        self.backends.get(own.or(self.archive.header.backend.as_ref())?)
    }

    async fn named_backends(&self) -> Result<HashMap<String, Backend>, Error> {
        let Archive { header, users, rooms, .. } = &self.archive;
        let names = users.values().map(|user| &user.backend).chain(rooms.values().map(|room| &room.backend));
        let mut backends = HashMap::new();
        for name in names.chain([&header.backend]).flatten() {
            if !backends.contains_key(name) {
                backends.insert(name.clone(), self.operations.existing_backend(name).await?);
            }
        }
        Ok(backends)
    }

    /// Mattermost's ids are names. If an earlier import had some of them, an equal e-mail address has to show that it is the same server.
    async fn refuse_namesakes(&self, mapping: &Mapping) -> Result<(), Error> {
        let mut has_namesake = false;
        for user in self.archive.users.values().filter(|user| !user.email.is_empty()) {
            let Some(id) = self.assigned_id(&["user", &user.id]).await? else { continue };
            let Some(account) = self.operations.store.user(id.user()).await? else { continue };
            if mapping.contains_key(&user.id)
                || account.email.is_some_and(|email| email.eq_ignore_ascii_case(user.email.trim()))
            {
                return Ok(());
            }
            has_namesake = true;
        }
        let has_addresses = self.archive.users.values().any(|user| !user.email.is_empty());
        for room in self.archive.rooms.keys().filter(|_| has_addresses) {
            if !has_namesake && let Some(id) = self.assigned_id(&["room", room]).await? {
                has_namesake = self.operations.store.room(id.room()).await?.is_some();
            }
        }
        if has_namesake {
            return Err(invalid(
                "an earlier import had the same names, but other people: give this Mattermost server a name with --source NAME, \
                 or confirm that it is the same with --source mattermost",
            ));
        }
        Ok(())
    }

    /// It would double everything, and bring back what was deleted since.
    async fn refuse_own_export(&self) -> Result<(), Error> {
        for room in self.archive.rooms.values().filter_map(|room| room.origin) {
            if self.options.source.is_none() && self.operations.store.room(room).await?.is_some() {
                return Err(invalid(
                    "this server has exported the archive: to import it as a copy, give it a new name with --source",
                ));
            }
        }
        Ok(())
    }
}

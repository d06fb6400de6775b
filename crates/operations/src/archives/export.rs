//! Writes an archive. It has messages as they are now, and no passwords, tokens or keys. `rooms` writes a room with its messages;
//! `team` writes user groups and custom emoji; `omissions` names what no archive has.

mod omissions;
mod polls;
mod rooms;
mod team;

use std::{
    cell::RefCell,
    collections::{BTreeSet, HashMap},
    io,
    io::Write,
    rc::Rc,
    sync::Arc,
    time::Duration,
};

use archive::{
    ArchiveError, ArchiveWriter,
    format::{Header, Id, Record, User, UserKind, VERSION},
    notes::{Note, Notes},
};
use bytes::Bytes;
use files::{FileError, Variant};
use futures_util::TryStreamExt;
use protocol::{FileId, RoomId, UserId};
use serde::Serialize;
use store::{
    rules::{
        people::strangers::rooms_ever_of,
        programs::backends::{Backend, BackendId, UserDetails},
    },
    traits::{
        accounts::{AccountKind, AccountState, UserRecord},
        files::{FileRecord, FileState},
        paging::Pager,
    },
};
use tokio::sync::mpsc;

use super::{Archives, reachable, unavailable};
use crate::{
    audit::Action,
    error::Error,
    file_service::{FileAccess, FileService, key_of},
    principal::Principal,
};

/// Chunks of an archive that wait for their reader. When the queue is full, the export waits.
pub const EXPORT_QUEUE: usize = 4;
/// Most bytes of such a chunk.
const CHUNK_BYTES: usize = 64 * 1024;
/// An export ends if its reader takes nothing for so long.
const IDLE: Duration = Duration::from_secs(60);
/// Accounts or rooms that are read at once.
const PAGE: usize = 200;

/// What to export.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum ExportScope {
    /// All users and rooms.
    Server,
    /// A room, with its members and authors.
    Room(RoomId),
    /// The users and rooms of a backend.
    Backend(BackendId),
    /// A user's profile, messages and files. Of other users, it has only the names of those in the user's conversations.
    User(UserId),
}

/// What an export has written. `rookery admin` prints it as JSON, so the fields are public names.
#[derive(Debug, Default, Serialize)]
pub struct ExportTotals {
    users: u64,
    rooms: u64,
    messages: u64,
    files: u64,
}

/// Takes what the writer of the archive, which can't wait, has written since the last [`Output::send`].
#[derive(Clone)]
struct Output {
    written: Rc<RefCell<Vec<u8>>>,
    reader: mpsc::Sender<Bytes>,
}

impl Write for Output {
    fn write(&mut self, bytes: &[u8]) -> io::Result<usize> {
        self.written.borrow_mut().write(bytes)
    }

    fn flush(&mut self) -> io::Result<()> {
        Ok(())
    }
}

impl Output {
    async fn send(&self) -> Result<(), Error> {
        let mut bytes = Bytes::from(self.written.take());
        while !bytes.is_empty() {
            let chunk = bytes.split_to(bytes.len().min(CHUNK_BYTES));
            self.reader.send_timeout(chunk, IDLE).await.map_err(|_| ArchiveError::Interrupted)?;
        }
        Ok(())
    }
}

/// One run. It stays on one thread.
struct Export<'a> {
    operations: &'a Archives,
    scope: ExportScope,
    files: Option<Arc<FileService>>,
    backends: HashMap<BackendId, Backend>,
    writer: ArchiveWriter<Output>,
    output: Output,
    /// The users whom the records so far name.
    named: BTreeSet<UserId>,
    notes: Notes,
    totals: ExportTotals,
}

impl Archives {
    /// The scope for the backend with this name.
    pub async fn backend_scope(&self, name: &str) -> Result<ExportScope, Error> {
        Ok(ExportScope::Backend(self.existing_backend(name).await?.id))
    }

    /// Sends a zip archive to `reader`, for the operator. After an error, the archive is incomplete.
    pub async fn export(
        self: &Arc<Self>,
        scope: ExportScope,
        files: &FileAccess,
        reader: mpsc::Sender<Bytes>,
    ) -> Result<(Vec<Note>, ExportTotals), Error> {
        let subject = match scope {
            ExportScope::Server => "server".to_owned(),
            ExportScope::Room(room) => self.directory.named_room(room).await?.room.to_string(),
            ExportScope::Backend(backend) => backend.system_user().to_string(),
            ExportScope::User(user) => user.to_string(),
        };
        let files = reachable(files)?;
        self.audit.try_record(Principal::Operator.action(Action::ArchiveExported, subject)).await?;
        self.write_archive(scope, files, reader).await
    }

    pub(super) async fn write_archive(
        self: &Arc<Self>,
        scope: ExportScope,
        files: Option<Arc<FileService>>,
        reader: mpsc::Sender<Bytes>,
    ) -> Result<(Vec<Note>, ExportTotals), Error> {
        let backends =
            self.store.records::<Backend>().list_all(0).await?.into_iter().map(|one| (one.id, one)).collect();
        self.on_own_thread(async move |operations, _| {
            let (output, (named, notes, totals)) =
                (Output { written: Rc::default(), reader }, Default::default());
            let writer = ArchiveWriter::new(output.clone());
            let export = Export { operations, scope, files, backends, writer, output, named, notes, totals };
            Box::pin(export.run()).await
        })
        .await
    }
}

impl Export<'_> {
    async fn run(mut self) -> Result<(Vec<Note>, ExportTotals), Error> {
        for room in self.room_ids().await? {
            Box::pin(self.write_room(room)).await?;
        }
        self.write_user_groups().await?;
        self.write_emoji().await?;
        self.write_users().await?;
        for omission in omissions::all() {
            self.notes.left_out(
                "passwords, permissions, settings and what else the format has no place for",
                omission,
            );
        }
        // The ids of all servers are random, so they need no source each. A user's archive has only a part of its rooms.
        let source = self.only_user().map_or("rookery".to_owned(), |user| format!("rookery-user-{user}"));
        let notes = self.notes.take();
        self.writer
            .finish(Header { version: VERSION, source, backend: None }, &notes)
            .map_err(ArchiveError::Write)?;
        self.output.send().await?;
        Ok((notes, self.totals))
    }

    const fn only_user(&self) -> Option<UserId> {
        if let ExportScope::User(user) = self.scope { Some(user) } else { None }
    }

    /// Whether the scope has all users and rooms of this backend, or of none.
    fn has_all_of(&self, backend: Option<BackendId>) -> bool {
        self.scope == ExportScope::Server || backend.map(ExportScope::Backend) == Some(self.scope)
    }

    async fn room_ids(&self) -> Result<BTreeSet<RoomId>, Error> {
        let store = &*self.operations.store;
        match self.scope {
            ExportScope::Room(room) => Ok([room].into()),
            ExportScope::User(user) => Ok(rooms_ever_of(store, user).await?),
            ExportScope::Server | ExportScope::Backend(_) => {
                let (mut rooms, mut pager) = (BTreeSet::new(), Pager::default());
                while pager.has_more() {
                    let page = pager.advance(store.all_rooms(pager.cursor(), PAGE).await?);
                    rooms.extend(
                        page.iter()
                            .map(|room| room.room)
                            .filter(|room| self.has_all_of(BackendId::of_room(*room))),
                    );
                }
                Ok(rooms)
            }
        }
    }

    async fn write_users(&mut self) -> Result<(), Error> {
        let (store, mut pager) = (&self.operations.store, Pager::default());
        while matches!(self.scope, ExportScope::Server | ExportScope::Backend(_)) && pager.has_more() {
            for account in pager.advance(store.all_users(pager.cursor(), PAGE).await?) {
                if account.kind.is_person()
                    && !account.is_erased()
                    && self.has_all_of(BackendId::of_user(account.user))
                {
                    self.named.insert(account.user);
                }
            }
        }
        self.named.extend(self.only_user());
        for users in Vec::from_iter(std::mem::take(&mut self.named)).chunks(PAGE) {
            for account in store.users(users).await? {
                let user = self.user(account).await?;
                self.totals.users += 1;
                self.write(&Record::User(user)).await?;
            }
        }
        Ok(())
    }

    async fn user(&mut self, account: UserRecord) -> Result<User, Error> {
        let (operations, id) = (self.operations, account.user);
        let mut user = User { id: Id::new(id), kind: UserKind::Placeholder, ..User::default() };
        if matches!(account.state, AccountState::Erasing | AccountState::Erased) {
            return Ok(User { disabled: true, ..user });
        }
        if self.only_user().is_some_and(|own| own != id) {
            let name = if account.kind == AccountKind::BackendUser { String::new() } else { account.name };
            return Ok(User { name, display_name: account.display_name, ..user });
        }
        user.kind = match account.kind {
            AccountKind::Member | AccountKind::BackendUser => UserKind::Member,
            AccountKind::Guest => UserKind::Guest,
            AccountKind::Bot | AccountKind::RoomBot => UserKind::Bot,
            AccountKind::System => UserKind::System,
        };
        (user.disabled, user.display_name) = (account.state != AccountState::Active, account.display_name);
        let profile = operations.profiles.profile_details(id).await?;
        user.title = profile.title.unwrap_or_default();
        user.time_zone = profile.zone.map(String::from).unwrap_or_default();
        let is_own =
            |backend: &&Backend| BackendId::of_user(id) == Some(backend.id) || backend.id.system_user() == id;
        if let Some(backend) = self.backends.values().find(is_own) {
            let (details, subject) = (
                UserDetails::of(&*operations.store, id).await?,
                backend.subject_of(&*operations.store, id).await?,
            );
            (user.backend, user.external_id) = (Some(backend.name.clone()), subject.map(Id));
            return Ok(User {
                kind: if details.is_bot { UserKind::Bot } else { user.kind },
                picture: details.picture,
                data: details.own.data,
                trusted: details.own.trusted,
                ..user
            });
        }
        if account.protected {
            self.notes.left_out("the second factor or single sign-on of a user", &account.name);
        }
        if account.state == AccountState::Suspended {
            self.notes.note("a suspended user arrives disabled", &account.name);
        }
        if let Some(avatar) = account.avatar {
            user.picture = self.write_file(avatar, |_| true).await?.map(|(_, path)| path);
        }
        Ok(User {
            name: account.name,
            full_name: account.full_name.unwrap_or_default(),
            email: account.email.unwrap_or_default(),
            administrator: operations.server_rights.administration().await?.administrators.contains(&id),
            ..user
        })
    }

    /// Copies a file into the archive, and returns its name and its path there. `belongs` checks it, because a message can name any id.
    async fn write_file(
        &mut self,
        id: FileId,
        belongs: impl Fn(&FileRecord) -> bool,
    ) -> Result<Option<(String, String)>, Error> {
        let record = self
            .operations
            .store
            .files(&[id])
            .await?
            .pop()
            .flatten()
            .filter(|file| belongs(file) && !file.is_encrypted());
        let found = match (&self.files, record) {
            (Some(files), Some(FileRecord { name, state: FileState::Ready(content), .. })) => files
                .storage
                .read(key_of(content.key), Variant::Original, None)
                .await
                .map(|opened| (name, opened)),
            _ => Err(FileError::NotFound),
        };
        if matches!(found, Err(FileError::NotFound)) {
            self.notes.left_out("a file that this server does not have", id);
            return Ok(None);
        }
        let (name, mut opened) = found.map_err(unavailable)?;
        let shown = if name.is_empty() { "picture.webp" } else { &name };
        let (path, file) = self.writer.add_file(shown, opened.size).map_err(ArchiveError::Write)?;
        while let Some(chunk) = opened.bytes.try_next().await.map_err(unavailable)? {
            file.write_all(&chunk).map_err(ArchiveError::Write)?;
            self.output.send().await?;
        }
        self.totals.files += 1;
        Ok(Some((name, path)))
    }

    async fn write(&mut self, record: &Record) -> Result<(), Error> {
        self.writer.add(record).map_err(ArchiveError::Write)?;
        self.output.send().await
    }

    /// The id of a user whose record the archive needs.
    fn name(&mut self, user: UserId) -> Id {
        self.named.insert(user);
        Id::new(user)
    }
}

//! What the operator and the administrators look at: the activity log, and all accounts, rooms and files. [`names`] makes ids readable.

pub mod names;

use std::{collections::HashSet, ops::RangeInclusive, sync::Arc};

use files::ContentKey;
use protocol::{Entry, ErrorCode, Kind, RoomId, Seq, entry::RoomChange};
use store::{
    Listing, Store, fold,
    rules::reading::reader::to_entry,
    traits::{
        accounts::{Among, UserRecord},
        audit::{AuditQuery, AuditRecord, audit_names_of},
        files::{FileRecord, FileState},
        members::RoomRecord,
        paging::Pager,
    },
};

use crate::{
    audit::{Action, Audit},
    error::Error,
    file_service::key_of,
    principal::Principal,
    reports::Reports,
};

/// Items that are read at once.
const PAGE: usize = 200;
/// The action that records the deletion of a room.
pub const ROOM_DELETED: &str = "room.deleted";
/// Rooms of one name that are searched for. With more, the operator has to name one by its id.
const MAX_ROOMS: usize = 100;
/// Entries at the end of a deleted room's log among which its deletion is.
const LAST_ENTRIES: u64 = 64;

/// Reads the whole installation. Its callers have checked that they act for the operator or an administrator.
pub struct Inspection {
    pub(crate) store: Arc<dyn Store>,
    pub(crate) audit: Arc<Audit>,
    pub(crate) reports: Arc<Reports>,
}

impl Inspection {
    /// A page of the activity log, the newest first. Administrators don't see reports about themselves while another one does.
    pub async fn activity(
        &self,
        by: Principal,
        query: &AuditQuery,
        cursor: Option<&str>,
        limit: usize,
    ) -> Result<Listing<AuditRecord>, Error> {
        let without_reports_of = match by {
            Principal::User(user, _) if !self.reports.sees_own_reports(user).await? => Some(user),
            _ => None,
        };
        Ok(AuditQuery { without_reports_of, ..query.clone() }.find(&*self.store, cursor, limit).await?)
    }

    /// The texts by which the activity log refers to a name or an id.
    pub async fn names_in_activity(&self, about: Option<&str>) -> Result<Vec<String>, Error> {
        let Some(about) = about else { return Ok(Vec::new()) };
        Ok(audit_names_of(&*self.store, about).await?)
    }

    /// The deletion of a room as its own log has it. That outlasts the activity log, and a crash can't lose it.
    pub async fn deletion_of(&self, room: RoomId) -> Result<Option<AuditRecord>, Error> {
        let head = self.store.heads(&[room]).await?.first().copied().unwrap_or(0);
        let rows = self.store.rows_after(room, head.saturating_sub(LAST_ENTRIES), head, PAGE).await?;
        let deletion = rows.into_iter().filter(|row| row.kind == Kind::Room).find(|row| {
            row.body
                .as_ref()
                .and_then(|body| body.parse::<RoomChange>().ok())
                .is_some_and(|change| change.deleted)
        });
        Ok(deletion.map(|row| AuditRecord {
            at: row.at,
            actor: Some(row.from),
            action: ROOM_DELETED.to_owned(),
            subject: room.to_string(),
            address: None,
            detail: "from the room's log".to_owned(),
        }))
    }

    /// The account with this id or name.
    pub async fn find_account(&self, user: &str) -> Result<Option<UserRecord>, Error> {
        Ok(match user.parse() {
            Ok(id) => self.store.user(id).await?,
            Err(_) => self.store.user_by_name(user).await?,
        })
    }

    /// A page of the accounts with a name that begins with `prefix`.
    pub async fn accounts(&self, prefix: &str, cursor: Option<&str>) -> Result<Listing<UserRecord>, Error> {
        Ok(self.store.search_users(Among::All, prefix, cursor, PAGE).await?)
    }

    /// The room with this id, or else all with this name, whatever its case and accents. Deleted rooms keep their names until their purge.
    pub async fn find_rooms(&self, room: &str) -> Result<Vec<RoomRecord>, Error> {
        if let Ok(id) = room.parse()
            && let Some(found) = self.store.room(id).await?
        {
            return Ok(vec![found]);
        }
        let name = fold(room.trim());
        let mut found = Vec::new();
        let mut pager = Pager::default();
        while pager.has_more() {
            let rooms = pager.advance(self.store.all_rooms(pager.cursor(), PAGE).await?);
            found.extend(rooms.into_iter().filter(|room| !name.is_empty() && fold(&room.name) == name));
            Error::limit(
                found.len(),
                MAX_ROOMS,
                format!("more than {MAX_ROOMS} rooms are named {room:?}: use an id from list-rooms"),
            )?;
        }

        Ok(found)
    }

    /// A page of all rooms.
    pub async fn rooms(&self, cursor: Option<&str>) -> Result<Listing<RoomRecord>, Error> {
        Ok(self.store.all_rooms(cursor, PAGE).await?)
    }

    /// The sequence number of each room's newest entry.
    pub async fn heads(&self, rooms: &[RoomId]) -> Result<Vec<Seq>, Error> {
        Ok(self.store.heads(rooms).await?)
    }

    /// Records that the operator exports a room. Returns the sequence numbers of its log.
    pub async fn begin_export(&self, room: RoomId) -> Result<RangeInclusive<Seq>, Error> {
        let head = self.store.heads(&[room]).await?.first().copied().unwrap_or(0);
        if head == 0 && self.store.room(room).await?.is_none() {
            return Err(Error::new(ErrorCode::NotFound, format!("there is no room {room}")));
        }
        self.audit.try_record(Principal::Operator.action(Action::RoomExported, room)).await?;
        Ok(self.store.retention_state(room).await?.first()..=head)
    }

    /// The first of these entries, each as its sender sees it.
    pub async fn entries(&self, room: RoomId, seqs: &RangeInclusive<Seq>) -> Result<Vec<Entry>, Error> {
        let rows = self.store.rows_after(room, seqs.start() - 1, *seqs.end(), PAGE).await?;
        Ok(rows.iter().map(|row| to_entry(row, Some(row.from))).collect())
    }

    /// The bytes that files use, from the table of files itself, and the files whose bytes are not among `stored`.
    pub async fn used_contents(
        &self,
        stored: &HashSet<ContentKey>,
    ) -> Result<(HashSet<ContentKey>, Vec<(ContentKey, FileRecord)>), Error> {
        let (mut used, mut missing) = (HashSet::new(), Vec::new());
        let mut pager = Pager::default();
        while pager.has_more() {
            let ids = pager.advance(self.store.all_files(pager.cursor()).await?);
            for file in self.store.files(&ids).await?.into_iter().flatten() {
                used.insert(key_of(file.file));
                let FileState::Ready(content) = &file.state else { continue };
                let key = key_of(content.key);
                used.insert(key);
                if !stored.contains(&key) {
                    missing.push((key, file));
                }
            }
        }
        Ok((used, missing))
    }
}

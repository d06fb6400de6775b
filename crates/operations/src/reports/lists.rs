//! The open reports of a room, and of the server.

use std::collections::{BTreeSet, HashMap};

use protocol::{Millis, RoomId, UserId, entry::Durability};
use store::{
    Listing, StoreError,
    rules::reading::{openings::first_for_member, readable::Readable, reader::ReadAs},
    traits::{
        accounts::UserRecord,
        members::RoomRecord,
        paging::{Listed, visible_page},
        people::{Report, SERVER_REPORTS, report_lifetime},
    },
};

use super::text::versions_in;
use crate::{error::Error, reports::Reports, room_access::RoomAccess};

/// The maximum number of reports in a page.
const LISTED: usize = 200;

/// A report in a list.
pub struct OpenReport {
    /// With the text of the newest version.
    pub report: Report,
    /// When it is deleted.
    pub expires_at: Millis,
    /// The room of the message, unless that is purged.
    pub room: Option<RoomRecord>,
    /// Who has written the message.
    pub author: UserRecord,
    /// Who has reported it.
    pub reporter: UserRecord,
    /// The versions of an encrypted message before the newest.
    pub earlier_texts: Vec<String>,
    /// Whether the server has decrypted the texts itself.
    pub is_verified: bool,
}

/// A report that the store may not have deleted yet.
struct Expiring {
    report: Report,
    expires_at: Millis,
    room: Option<RoomRecord>,
}

impl Listed for Expiring {
    fn cursor(&self) -> String {
        self.report.cursor()
    }
}

impl Reports {
    /// The reports of a room that `reader` administers, without those of their own messages, and of messages that they may not read.
    pub async fn of_room(
        &self,
        reader: UserId,
        access: RoomAccess,
        cursor: Option<String>,
        limit: Option<usize>,
    ) -> Result<Listing<OpenReport>, Error> {
        let room = access.id();
        if access.room.durability == Durability::Durable {
            let readable = Readable::if_any(&*self.store, reader, ReadAs::Member, room).await?;
            return self
                .page(room, cursor, limit, |report| {
                    report.author != reader && readable.is_some_and(|of| of.contains(report.seq))
                })
                .await;
        }
        // The messages of an ephemeral room are not in its log, so only times can be compared.
        let openings = self.store.openings(room).await?;
        let first = first_for_member(access.room.history, &openings, access.member.joined_seq);
        let rows = self.store.rows_after(room, first.saturating_sub(1), first, 1).await?;
        let since = rows.first().map_or(0, |row| row.at);
        self.page(room, cursor, limit, |report| report.author != reader && report.at >= since).await
    }

    /// The reports of all rooms, for an administrator of the server.
    pub async fn of_server(
        &self,
        reader: UserId,
        cursor: Option<String>,
        limit: Option<usize>,
    ) -> Result<Listing<OpenReport>, Error> {
        let sees_own = self.sees_own_reports(reader).await?;
        self.page(SERVER_REPORTS, cursor, limit, |report| sees_own || report.author != reader).await
    }

    async fn page(
        &self,
        to: RoomId,
        cursor: Option<String>,
        limit: Option<usize>,
        may_read: impl Fn(&Report) -> bool,
    ) -> Result<Listing<OpenReport>, Error> {
        let (now, limit) = (self.clock.now(), limit.unwrap_or(LISTED).clamp(1, LISTED));
        let read = |cursor, limit| self.expiring_reports(to, cursor, limit);
        let is_visible = |one: &Expiring| one.expires_at > now && may_read(&one.report);
        let Listing { items, next } = visible_page(cursor, limit, read, is_visible).await?;
        let people =
            BTreeSet::from_iter(items.iter().flat_map(|one| [one.report.author, one.report.reporter]));
        let people = self.store.users(&Vec::from_iter(people)).await?;
        let people: HashMap<UserId, UserRecord> = people.into_iter().map(|user| (user.user, user)).collect();
        let open = |Expiring { mut report, expires_at, room }| {
            let (author, reporter) =
                (people.get(&report.author)?.clone(), people.get(&report.reporter)?.clone());
            let mut earlier_texts = versions_in(&report.text).unwrap_or_default();
            let newest = earlier_texts.pop();
            let is_verified = newest.is_some() && room.as_ref().is_some_and(|room| room.encryption.is_some());
            report.text = newest.unwrap_or(report.text);
            Some(OpenReport { report, expires_at, room, author, reporter, earlier_texts, is_verified })
        };
        Ok(Listing { items: items.into_iter().filter_map(open).collect(), next })
    }

    async fn expiring_reports(
        &self,
        to: RoomId,
        cursor: Option<String>,
        limit: usize,
    ) -> Result<Listing<Expiring>, StoreError> {
        let Listing { items, next } = self.store.reports(to, cursor.as_deref(), limit).await?;
        let mut rooms: Vec<RoomId> = items.iter().map(|report| report.room).collect();
        rooms.dedup();
        let rooms = self.store.rooms(&rooms).await?.into_iter();
        let rooms: HashMap<RoomId, RoomRecord> = rooms.map(|room| (room.room, room)).collect();
        let expiring = |report: Report| {
            let room = rooms.get(&report.room).cloned();
            let lifetime = report_lifetime(room.as_ref().map_or(Durability::Durable, |room| room.durability));
            Expiring { expires_at: report.at + lifetime, report, room }
        };
        Ok(Listing { items: items.into_iter().map(expiring).collect(), next })
    }
}

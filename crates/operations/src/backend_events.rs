//! Tells backends of reports, blocks, erasures and rooms without an agent. Each function does nothing if no backend is concerned.

use std::sync::Arc;

use actors::{Clock, Rooms, SecureRandom};
use protocol::{RoomId, UserId};
use store::{
    Store,
    rules::programs::{
        backends::{BackendId, RoomDetails},
        feed::{FeedNotice, Happening, Journal, ReportReason},
        integrations::RecordId,
        staff::{Staff, Standing},
    },
    traits::{
        members::{RoomRecord, UserRoom},
        paging::{Pager, joined_rooms},
        people::Report,
    },
};

use crate::{credentials::CredentialService, directory::Directory, error::Error};

/// Members that are read at once.
const PAGE: usize = 200;

/// Adds events to the feeds of backends.
pub struct BackendEvents {
    pub(crate) store: Arc<dyn Store>,
    pub(crate) rooms: Rooms,
    pub(crate) credentials: Arc<CredentialService>,
    pub(crate) clock: Arc<dyn Clock>,
    pub(crate) random: Arc<dyn SecureRandom>,
    pub(crate) directory: Arc<Directory>,
}

impl BackendEvents {
    /// A repeated report has the same event id.
    pub async fn tell_backend_of_report(&self, report: &Report) -> Result<(), Error> {
        let &Report { room, seq, reporter: user, author, at, .. } = report;
        let Some(backend) = BackendId::of_room(room) else { return Ok(()) };
        let Some(backend) = self.credentials.backend(backend).await? else { return Ok(()) };
        let id = RecordId::from_u128(
            backend.derive("report", &[&room.to_bytes(), &seq.to_be_bytes(), &user.to_bytes()]),
        );
        if !report.reason.is_empty() {
            self.store
                .records()
                .create(&ReportReason { user, notice: id, at, text: report.reason.clone() })
                .await?;
        }
        let notice = FeedNotice { id, at, user, what: Happening::Report { seq, author } };
        self.tell_backend(backend.id, notice, self.directory.room_details(room).await?).await
    }

    /// Only the blocks that a backend's own users set or lift concern it.
    pub async fn tell_backend_of_block(
        &self,
        user: UserId,
        other: UserId,
        is_blocked: bool,
    ) -> Result<(), Error> {
        let Some(backend) = BackendId::of_user(user) else { return Ok(()) };
        let what = if is_blocked { Happening::Block { other } } else { Happening::Unblock { other } };
        let notice =
            FeedNotice { id: RecordId::from_u128(self.random.bits()), at: self.clock.now(), user, what };
        self.tell_backend(backend, notice, None).await
    }

    /// A repeat has the same event id.
    pub(crate) async fn tell_backend_of_erasure(&self, user: UserId) -> Result<(), Error> {
        let Some(backend) = BackendId::of_user(user) else { return Ok(()) };
        self.tell_backend(
            backend,
            FeedNotice {
                id: RecordId::from_u128(user.as_u128()),
                at: self.clock.now(),
                user,
                what: Happening::Erasure,
            },
            None,
        )
        .await
    }

    /// Call this when an account can't act any more. Events with the same `cause` have the same ids.
    pub(crate) async fn tell_backends_of_absence(&self, user: UserId, cause: u128) -> Result<(), Error> {
        let Staff { backends, .. } = Staff::of(&*self.store, user).await?;
        if backends.is_empty() {
            return Ok(());
        }
        let is_theirs =
            |one: &UserRoom| BackendId::of_room(one.room.room).is_some_and(|id| backends.contains(&id));
        for joined in joined_rooms(&*self.store, user, is_theirs).await? {
            self.tell_backend_if_unattended(&joined.room, Some(user), cause).await?;
        }
        Ok(())
    }

    /// The absence of `agent` has to be stored already. Then, of two agents who go at once, at least one finds the other gone.
    pub(crate) async fn tell_backend_if_unattended(
        &self,
        record: &RoomRecord,
        agent: Option<UserId>,
        cause: u128,
    ) -> Result<(), Error> {
        let room = record.room;
        let Some(backend) = BackendId::of_room(room).filter(|_| !record.archived && !record.deleted) else {
            return Ok(());
        };
        let Some(last) = self.last_absent_agent(backend, room).await? else { return Ok(()) };
        let Some(backend) = self.credentials.backend(backend).await? else { return Ok(()) };
        let user = agent.unwrap_or(last);
        let id = backend.derive("unattended", &[&room.to_bytes(), &user.to_bytes(), &cause.to_be_bytes()]);
        let notice = FeedNotice {
            id: RecordId::from_u128(id),
            at: self.clock.now(),
            user,
            what: Happening::Unattended,
        };
        self.tell_backend(backend.id, notice, self.directory.room_details(room).await?).await
    }

    async fn tell_backend(
        &self,
        backend: BackendId,
        notice: FeedNotice,
        room: Option<RoomDetails>,
    ) -> Result<(), Error> {
        Journal::of(&*self.store, backend).add_notice(notice, room).await?;
        self.rooms.servers().feed_changed(backend);
        Ok(())
    }

    /// An agent who can't work for the backend any more, if the room has had one, and has no other agent now.
    async fn last_absent_agent(&self, backend: BackendId, room: RoomId) -> Result<Option<UserId>, Error> {
        let (mut pager, mut absent) = (Pager::default(), None);
        while pager.has_more() {
            for member in pager.advance(self.store.members(room, None, pager.cursor(), PAGE).await?) {
                match Staff::standing(&*self.store, backend, member.user).await? {
                    Standing::Active if member.is_joined() => return Ok(None),
                    Standing::Absent => absent = absent.max(Some((member.joined_seq, member.user))),
                    Standing::Active | Standing::None => {}
                }
            }
        }
        Ok(absent.map(|(_, user)| user))
    }
}

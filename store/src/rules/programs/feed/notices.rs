//! Events that are in no room's log. Each is a page of its own, which the server that causes it adds before it answers.

use std::num::NonZeroU64;

use protocol::{Millis, Seq, UserId};
use serde::{Deserialize, Serialize};

use super::{FeedItem, FeedPage, Journal, KEPT_FOR, page_key};
use crate::{
    StoreError,
    backoff::Backoff,
    rules::programs::{backends::RoomDetails, integrations::RecordId},
    traits::{
        documents::{Lifetime, Record},
        kinds::kind,
    },
};

/// How often a notice is tried while other pages come first: for some seconds.
const TRIES: u32 = 12;

/// Something that a user has done, or that has happened to them.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct FeedNotice {
    /// The id of its event.
    pub id: RecordId,
    /// When it happened.
    pub at: Millis,
    /// The user.
    pub user: UserId,
    /// What happened.
    pub what: Happening,
}

/// The kinds of notices.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(tag = "type", rename_all = "snake_case")]
#[expect(missing_docs, reason = "the variant says what the fields are")]
pub enum Happening {
    /// The user has reported the message `seq` of `author`.
    Report { seq: Seq, author: UserId },
    /// The user has blocked `other`.
    Block { other: UserId },
    /// That has ended.
    Unblock { other: UserId },
    /// The user is being erased. So is the product's id for them, which may be an e-mail address.
    Erasure,
    /// The user was the last agent in the room, and can't work for the backend any more.
    Unattended,
}

impl Happening {
    /// The `type` of its event.
    pub const fn name(&self) -> &'static str {
        match self {
            Self::Report { .. } => "report",
            Self::Block { .. } => "block",
            Self::Unblock { .. } => "unblock",
            Self::Erasure => "erasure",
            Self::Unattended => "unattended",
        }
    }
}

/// The words of a report. They are not in the journal, so that they are erased with their author.
#[derive(Debug, Clone, Serialize, Deserialize)]
pub struct ReportReason {
    /// Who has reported.
    pub user: UserId,
    /// The id of the notice.
    pub notice: RecordId,
    /// The time of the notice.
    pub at: Millis,
    /// The reason.
    pub text: String,
}

impl Record for ReportReason {
    kind! {
        name: "report_reason", owner: User, retention: Expiring, since: V0_3, other_users: Absent,
        restore: AsInBackup("it describes the restored log"), archive: Omitted("reports of messages, and the activity log"),
    }

    fn key(&self) -> (u128, u128) {
        (self.user.as_u128(), self.notice.as_u128())
    }

    fn lifetime(&self) -> Option<Lifetime> {
        Some(Lifetime { from: self.at, until: self.at + KEPT_FOR })
    }
}

impl Journal<'_> {
    /// Appends a notice, which may be about a room.
    pub async fn add_notice(&self, notice: FeedNotice, room: Option<RoomDetails>) -> Result<(), StoreError> {
        let (backend, at, incarnation) =
            (self.backend, notice.at, NonZeroU64::new(self.store.incarnation_offset()));
        let (room, id) = room.map_or((backend.first_room(), String::new()), |room| (room.room, room.id));
        let items = vec![FeedItem { room, id, after: 0, upto: 0, unread_by: None, notice: Some(notice) }];
        let mut page =
            FeedPage { backend, number: 0, at, items, incarnation, replay_from: None, checked: Vec::new() };
        let mut backoff = Backoff::unseeded();
        while backoff.tries() < TRIES {
            page.number = self.end().await?.page;
            let last = self.pages().get(page_key(backend, page.number.saturating_sub(1))).await?;
            page.replay_from = last.and_then(|last| last.replay_from);
            if self.pages().create(&page).await? {
                return self.raise_end(page.number + 1).await;
            }
            backoff.wait().await;
        }
        Err(StoreError::Unavailable("too many concurrent changes of a feed".to_owned()))
    }
}

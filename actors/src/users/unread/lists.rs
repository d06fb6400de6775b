//! What a user's room list needs of the summaries.

use std::{
    collections::{BTreeMap, HashMap},
    sync::Arc,
};

use protocol::{RoomId, Seq, UserId};
use store::{
    StoreError,
    rules::{
        read_marks::exclusions::{Exclusions, UnreadPart},
        reading::overview::RoomOverview,
    },
    traits::{
        log::LogCounts,
        marks,
        members::{MemberRecord, Mention},
    },
};
use tokio::sync::oneshot;

use super::{UnreadHandle, UnreadMessage, owners::Wanted};
use crate::{
    messages::ReadPosition,
    room_summary::{Counts, Request},
};

/// What is known of some rooms of a user. A room's overview is not older than its position.
#[derive(Default)]
pub(crate) struct Listed {
    /// Of those that the user has joined. Ignore it for ephemeral and deleted rooms.
    pub(crate) positions: HashMap<RoomId, ReadPosition>,
    /// Of those whose owners give one.
    pub(crate) overviews: HashMap<RoomId, Arc<RoomOverview>>,
    /// Without ticks if no room has unread messages.
    pub(crate) exclusions: Exclusions,
}

impl UnreadHandle {
    /// As [`Self::list`], with the counts that the user's sessions are told, which need no read. They may be a second behind. `None`
    /// if this node lacks one of them, or if the user has more than `most` rooms.
    pub(crate) async fn list_connected(
        &self,
        user: UserId,
        most: usize,
    ) -> Result<Option<Listed>, StoreError> {
        let (answer, answered) = oneshot::channel();
        self.tell(UnreadMessage::List { user, most, answer });
        let Ok(Some((mut listed, invitations))) = answered.await else { return Ok(None) };
        let rooms = Vec::from_iter(listed.positions.keys().copied().chain(invitations));
        self.add_overviews(&mut listed, rooms).await?;
        Ok(Some(listed))
    }

    async fn add_overviews(&self, listed: &mut Listed, mut rooms: Vec<RoomId>) -> Result<(), StoreError> {
        rooms.retain(|room| !listed.overviews.contains_key(room));
        let wanted = Vec::from_iter(rooms.into_iter().map(|room| with_overview(room, None)));
        let overviews =
            self.sources.owners.get_all(&wanted).await?.into_iter().filter_map(|summary| summary.overview);
        listed.overviews.extend(overviews.map(|overview| (overview.rules.record.room, overview)));
        Ok(())
    }

    pub(crate) async fn list(
        &self,
        user: UserId,
        memberships: &[(RoomId, MemberRecord)],
    ) -> Result<Listed, StoreError> {
        let (owners, mut listed) = (&self.sources.owners, Listed::default());
        let joined = Vec::from_iter(memberships.iter().filter(|(_, member)| member.is_joined()));
        let ids = Vec::from_iter(joined.iter().map(|(room, _)| *room));
        let stored = if ids.is_empty() { Vec::new() } else { owners.store.read_marks(user, &ids).await? };
        let marks =
            Vec::from_iter(joined.iter().zip(stored).map(|((_, member), mark)| mark.max(member.joined_seq)));
        let counted =
            Vec::from_iter(ids.iter().zip(&marks).map(|(room, mark)| with_overview(*room, Some(*mark))));
        let mut logs = Vec::new();
        // After a crash, the store lacks a room's last mentions until the room is used again.
        let mut mentions = BTreeMap::new();
        for ((room, mark), summary) in ids.into_iter().zip(marks).zip(owners.get_all(&counted).await?) {
            if let Counts::Durable(_, recent) = &summary.counts {
                let own = recent.all.iter().filter(|mention| mention.user == user);
                mentions.extend(own.map(|mention| ((room, mention.seq), *mention)));
            }
            match summary.counts {
                Counts::Durable(log, _) if log.authors.iter().any(|author| author.user == user) => {
                    logs.push((room, self.sources.after_stored_mark(user, room, mark, *log).await?));
                    continue; // these counts are newer than the overview
                }
                Counts::Durable(log, _) => logs.push((room, (mark, *log))),
                Counts::Unknown | Counts::Deleted | Counts::Ephemeral => {
                    logs.push((room, Default::default()))
                }
            }
            listed.overviews.extend(summary.overview.map(|overview| (room, overview)));
        }
        self.add_overviews(&mut listed, memberships.iter().map(|(room, _)| *room).collect()).await?;
        let unread = Vec::from_iter(
            logs.iter().filter(|(_, (_, log))| log.unread().messages > 0).map(|(room, _)| *room),
        );
        if !unread.is_empty() {
            let stored = marks::mentions_in_rooms(&*owners.store, user, &unread).await?;
            mentions.extend(stored.into_iter().map(|(room, mention)| ((room, mention.seq), mention)));
        }
        listed.exclusions = if unread.is_empty() {
            Exclusions::new(owners.store.blocked_by(user).await?, [])
        } else {
            self.exclusions(user).await?
        };
        for (room, (mark, log)) in logs {
            let own =
                Vec::from_iter(mentions.range((room, 0)..=(room, Seq::MAX)).map(|(_, mention)| *mention));
            listed.positions.insert(room, self.position(&listed.exclusions, room, mark, log, &own).await?);
        }
        Ok(listed)
    }

    pub(crate) async fn exclusions(&self, user: UserId) -> Result<Exclusions, StoreError> {
        Exclusions::load(&*self.sources.owners.store, user, self.sources.clock.now()).await
    }

    /// A member's position in a durable room whose log was counted from `mark` on.
    pub(crate) async fn position(
        &self,
        exclusions: &Exclusions,
        room: RoomId,
        mark: Seq,
        mut log: LogCounts,
        mentions: &[Mention],
    ) -> Result<ReadPosition, StoreError> {
        if log.unread().messages > 0 && exclusions.apply_after(room, mark) {
            let part = UnreadPart {
                room,
                mark,
                head: log.head,
                mentions: mentions.iter().map(|it| it.seq).collect(),
                has_room_mentions: log.total.since(log.read).room_mentions > 0,
            };
            log.deleted.merge(
                &self.sources.authorship.excluded(&*self.sources.owners.store, exclusions, &part).await?,
            );
        }
        Ok(ReadPosition::counted(mark, &log, mentions.iter().copied()))
    }
}

fn with_overview(room: RoomId, mark: Option<Seq>) -> Wanted {
    (Request { mark, with_overview: true, ..Request::of(room) }, true)
}

//! Repeats what was done in rooms, apart from what is in their logs: see `members` for that.

use std::{sync::Arc, time::Duration};

use actors::imported::ImportedContent;
use protocol::{RoomId, Seq};
use store::{
    rules::{
        programs::integrations::{Command, IncomingHook, OutgoingHook},
        reading::reader::RoomMembers,
    },
    traits::{members::RoomRecord, paging::Pager},
};

use super::{
    Comparison, PAGE,
    logs::{SharedHead, is_gone, roster},
    members::RoomChanges,
};
use crate::{
    directory::is_named,
    error::Error,
    principal::{OPERATOR, Principal::Operator},
};

impl Comparison<'_> {
    pub(super) async fn repeat_in_rooms(&mut self) -> Result<(), Error> {
        let (store, mut pager) = (&*self.restored.store, Pager::default());
        while pager.has_more() {
            for RoomRecord { room, .. } in pager.advance(store.all_rooms(pager.cursor(), PAGE).await?) {
                let rosters = roster(store, room).await?.zip(roster(self.replaced, room).await?);
                match rosters.filter(|_| !self.except.contains(&room.as_u128())) {
                    Some((restored, later)) if later.room.deleted => {
                        self.delete(&restored.room, &later.room).await?
                    }
                    Some((restored, later)) if !restored.room.deleted => {
                        Box::pin(self.repeat_in(restored, later)).await?
                    }
                    Some(_) | None => {}
                }
            }
        }
        Ok(())
    }

    async fn delete(&mut self, record: &RoomRecord, later: &RoomRecord) -> Result<(), Error> {
        if !record.deleted {
            // They would otherwise be back until the purge.
            self.delete_messages(record.room, self.shared_head(record.room).await?).await?;
            if is_named(record) {
                self.restored.deletion.delete_as_administrator(Operator, record.room).await?;
            } else {
                // Only `import --undo` deletes a conversation.
                self.restored
                    .archives
                    .append_at_head(record.room, Seq::MAX, ImportedContent::Removal)
                    .await?;
                self.restored.deletion.schedule_clean_up(record.room, Duration::ZERO).await?;
            }
            self.count("deleted_rooms");
        }
        // Only a purge leaves a room without a name.
        if later.name.is_empty() && !record.name.is_empty() {
            self.restored.deletion.purge_rooms(Operator, Some(record.room)).await?;
        }
        Ok(())
    }

    async fn repeat_in(&mut self, roster: RoomMembers, later: RoomMembers) -> Result<(), Error> {
        let (room, shared) = (roster.room.room, self.shared_head(roster.room.room).await?);
        let retention = self.replaced.retention_policy(room).await?;
        if retention != self.restored.store.retention_policy(room).await? {
            self.restored.store.set_retention_policy(room, retention).await?;
            self.count("retention_policies");
        }
        self.repeat_for_integrations(room).await?;
        self.mirror_room_documents(room).await?;
        self.close_reports(room).await?;
        self.delete_messages(room, shared).await?;
        if later.room.encryption.is_some() && roster.room.encryption.is_none() {
            self.result.not_repeated.push(format!("a member has to encrypt room {room} again"));
        }
        RoomChanges::new(self, roster, later, shared).await?.repeat().await
    }

    async fn repeat_for_integrations(&mut self, room: RoomId) -> Result<(), Error> {
        let (id, lost) = (room.as_u128(), Arc::clone(&self.lost));
        // What was handed over to an account that is lost stays with its creator, so that it can be handed over again.
        let creator = |old, later| if lost.contains(&later) { old } else { later };
        let take_over = |hook: IncomingHook, later: IncomingHook| IncomingHook {
            created_by: creator(hook.created_by, later.created_by),
            ..later
        };
        self.update("webhooks", id, take_over).await?;
        // A command of the same name may have been created again, with a bot that the backup lacks.
        let take_over = |command: Command, later: Command| Command {
            bot: command.bot,
            created_by: creator(command.created_by, later.created_by),
            ..later
        };
        self.update("commands", id, take_over).await?;
        // Its position belongs to the restored log.
        let take_over = |hook: OutgoingHook, later: OutgoingHook| OutgoingHook {
            created_by: creator(hook.created_by, later.created_by),
            after: hook.after,
            deliveries: hook.deliveries,
            failures: if later.state == hook.state { hook.failures } else { later.failures },
            ..later
        };
        self.update("webhooks", id, take_over).await
    }

    async fn delete_messages(&mut self, room: RoomId, shared: SharedHead) -> Result<(), Error> {
        let known = shared.deleted(&*self.restored.store, room).await?;
        for seq in shared.deleted(self.replaced, room).await? {
            if known.binary_search(&seq).is_err() && !is_gone(&*self.restored.store, room, seq).await? {
                self.restored.deletion.delete_entry(room, seq, OPERATOR).await?;
                self.count("deleted_messages");
            }
        }
        Ok(())
    }
}

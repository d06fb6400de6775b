//! Logs what clients do directly in a room, through any protocol: deleting the messages of others, and inviting, joining and leaving in a
//! private room.

use std::sync::Arc;

use actors::rooms::is_group;
use protocol::{
    Entry, Kind, RoomId, Seq, UserId,
    entry::{Durability, Membership, MembershipChange, Visibility},
};
use store::{
    StoreError,
    rules::programs::backends::BackendId,
    traits::{audit::AuditRecord, members::RoomRecord},
};

use super::{Action, Audit};
use crate::principal::OPERATOR;

/// The entry with which a room's creator joins it.
const CREATORS_JOIN: Seq = 2;

impl Audit {
    pub(crate) fn observe_rooms(self: &Arc<Self>) {
        let this = Arc::downgrade(self);
        self.rooms.observe_changes(Box::new(move |record, entry| {
            let Some(audit) = this.upgrade() else { return };
            let (room, by, seq, tasks) = (record.room, entry.from, entry.seq, audit.tasks.clone());
            if let Some((action, user)) = change_of_members(record, entry) {
                tasks.spawn(async move { audit.audit_entry_of(by, action, user, room.to_string()).await });
            } else if let Some(target) = entry.target.filter(|_| entry.kind == Kind::Deletion)
                && record.durability == Durability::Durable
            {
                tasks.spawn(async move {
                    match audit.author_of_moderated(room, target, by, seq).await {
                        Ok(Some(author)) => {
                            audit
                                .audit_entry_of(
                                    by,
                                    Action::MessageDeleted,
                                    author,
                                    format!("{target} in {room}"),
                                )
                                .await;
                        }
                        Ok(None) => {}
                        Err(error) => {
                            tracing::error!(%error, "a deletion may be missing from the activity log")
                        }
                    }
                });
            }
        }));
    }

    /// `None` if the deletion at `seq` is that of the author, or the message was deleted before.
    async fn author_of_moderated(
        &self,
        room: RoomId,
        target: Seq,
        by: UserId,
        seq: Seq,
    ) -> Result<Option<UserId>, StoreError> {
        let row = self.store.rows_after(room, target.saturating_sub(1), target, 1).await?.pop();
        let Some(author) = row.map(|row| row.from).filter(|author| *author != by) else { return Ok(None) };
        let deletions = self.store.deletions(room, target, target).await?;
        Ok(deletions.iter().all(|deletion| deletion.by >= seq).then_some(author))
    }

    /// A room does not know the IP address of an entry's sender.
    async fn audit_entry_of(&self, by: UserId, action: Action, user: UserId, detail: String) {
        let (actor, action) = (Some(by).filter(|by| *by != OPERATOR), action.name().to_owned());
        let record = AuditRecord {
            at: self.clock.now(),
            actor,
            action,
            subject: user.to_string(),
            address: None,
            detail,
        };
        if let Err(error) = self.store.record(&record).await {
            tracing::error!(%error, record.action, "an action is missing from the activity log");
        }
    }
}

/// The operations log the other changes themselves. Backends have their feeds, and conversations are private.
fn change_of_members(record: &RoomRecord, entry: &Entry) -> Option<(Action, UserId)> {
    let is_private = record.visibility == Visibility::Private
        && !is_group(record.room)
        && BackendId::of_room(record.room).is_none();
    let body = entry
        .body
        .as_ref()
        .filter(|_| is_private && entry.kind == Kind::Membership && entry.seq > CREATORS_JOIN)?;
    let MembershipChange { user, change, .. } = body.parse().ok()?;
    let action = match change {
        Membership::Invited => Action::MemberInvited,
        Membership::Joined if user == entry.from => Action::MemberJoined,
        Membership::Left if user == entry.from => Action::MemberLeft,
        _ => return None,
    };
    Some((action, user))
}

//! Shows the activity log.

use anyhow::{Result, ensure};
use operations::{
    Principal::Operator,
    inspection::{
        ROOM_DELETED,
        names::{Names, ids_in},
    },
};
use protocol::RoomId;
use serde_json::{Value, json};
use store::{
    Listing,
    traits::audit::{AuditQuery, AuditRecord},
};

use super::{
    activity_filter::ActivityFilter,
    service::{AdminService, OutputSender, PAGE, send_item},
};
use crate::times::readable_time;

impl AdminService {
    /// Sends entries, newest first; if there are more than the limit, also the cursor for the next ones.
    pub(super) async fn audit(&self, filter: ActivityFilter, output: &OutputSender) -> Result<()> {
        let query = self.query(&filter).await?;
        let (mut left, mut cursor) = (filter.limit, filter.cursor);
        while left > 0 {
            let Listing { items, next } =
                self.inspection.activity(Operator, &query, cursor.as_deref(), left.min(PAGE)).await?;
            left -= items.len().min(left);
            for act in items {
                let AuditRecord { at, actor, action, subject, address, detail } = act;
                let line = json!({
                    "at": at, "actor": actor, "action": action, "subject": subject, "address": address,
                    "detail": detail,
                });
                send_item(output, line).await?;
            }
            cursor = next;
            if cursor.is_none() {
                return Ok(());
            }
        }
        send_item(output, json!({ "next": cursor })).await
    }

    /// The same with names and readable times, and only about the rooms with this name or id, if one is given.
    pub(super) async fn activity(
        &self,
        room: Option<&str>,
        filter: ActivityFilter,
        output: &OutputSender,
    ) -> Result<()> {
        let query = self.query(&filter).await?;
        let rooms = match room {
            Some(room) => self.inspection.find_rooms(room).await?,
            None => Vec::new(),
        };
        if let Some(room) = room {
            ensure!(!rooms.is_empty(), "there is no room {room:?}: expected a name or an id from list-rooms");
        }
        let ids: Vec<String> = rooms.iter().map(|room| room.room.to_string()).collect();
        // Deletions that were not listed yet. With a cursor, an earlier command may have listed them.
        let mut deleted: Vec<RoomId> = rooms
            .iter()
            .filter(|room| room.deleted && filter.cursor.is_none())
            .map(|room| room.room)
            .collect();
        let (mut left, mut cursor) = (filter.limit, filter.cursor);
        while left > 0 {
            let Listing { mut items, next } =
                self.inspection.activity(Operator, &query, cursor.as_deref(), left.min(PAGE)).await?;
            items.retain(|act| ids.is_empty() || ids_in(act).any(|id| ids.iter().any(|room| room == id)));
            left -= items.len().min(left);
            for act in items.iter().filter(|act| act.action == ROOM_DELETED) {
                deleted.retain(|room| room.to_string() != act.subject);
            }
            self.send_readable(&items, output).await?;
            cursor = next;
            if cursor.is_none() {
                let mut unlisted = Vec::new();
                for room in deleted {
                    unlisted
                        .extend(self.inspection.deletion_of(room).await?.filter(|act| query.matches(act)));
                }
                return self.send_readable(&unlisted, output).await;
            }
        }
        send_item(output, json!({ "next": cursor })).await
    }

    async fn query(&self, filter: &ActivityFilter) -> Result<AuditQuery> {
        let about = self.inspection.names_in_activity(filter.about.as_deref()).await?;
        let now = self.clock.now();
        let since = filter.since.map_or(0, |ago| now.saturating_sub(ago));
        let until = filter.until.map_or(u64::MAX, |ago| now.saturating_sub(ago));
        Ok(AuditQuery { action: filter.action.clone(), about, since, until, ..AuditQuery::default() })
    }

    async fn send_readable(&self, acts: &[AuditRecord], output: &OutputSender) -> Result<()> {
        let names = self.inspection.names_in(acts).await?;
        for act in acts {
            send_item(output, readable(act, &names)).await?;
        }
        Ok(())
    }
}

fn readable(act: &AuditRecord, names: &Names) -> Value {
    json!({
        "time": readable_time(act.at), "action": act.action, "actor": act.actor,
        "actor_name": act.actor.and_then(|actor| names.user(actor)), "subject": act.subject, "user_name": names.user_in(act),
        "room_name": names.room_in(act), "address": act.address, "detail": act.detail,
    })
}

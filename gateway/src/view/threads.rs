//! The items `threads/ROOM/ROOT`.

use std::collections::BTreeSet;

use operations::{Error, messages::followed_threads::ThreadFilter};
use protocol::{RoomId, Seq, server::ThreadHead};
use serde_json::json;

use super::{News, View, batch::Batch, inbox::mentions_of, rooms::thread_of};

#[derive(Default)]
pub(super) struct ThreadRows(Vec<Row>);

/// With these numbers, a new reply needs no read.
struct Row {
    room: RoomId,
    root: Seq,
    last: Seq,
    replies: u64,
    unread: u64,
}

impl ThreadRows {
    /// How many have unread replies.
    pub(super) fn unread(&self) -> usize {
        self.0.iter().filter(|row| row.unread > 0).count()
    }

    fn get(&mut self, room: RoomId, root: Seq) -> Option<&mut Row> {
        self.0.iter_mut().find(|row| (row.room, row.root) == (room, root))
    }

    pub(super) fn remove(&mut self, room: RoomId, batch: &mut Batch) {
        self.0.extract_if(.., |row| row.room == room).for_each(|row| batch.delete(key(room, row.root)));
    }
}

impl View {
    pub(super) async fn load_threads(&mut self, batch: &mut Batch) -> Result<(), Error> {
        self.threads.0 = Vec::new();
        let filter = ThreadFilter { only_unread: self.request.only_unread_threads, room: None, root: None };
        self.refill.threads =
            self.read_threads(filter, batch).await? && self.threads.unread() == self.threads.0.len();
        Ok(())
    }

    /// Reads one thread of a room again, or all.
    pub(super) async fn reload_threads(
        &mut self,
        room: RoomId,
        root: Option<Seq>,
        batch: &mut Batch,
    ) -> Result<(), Error> {
        let is_meant = |row: &mut Row| row.room == room && root.is_none_or(|root| root == row.root);
        self.threads.0.extract_if(.., is_meant).for_each(|row| batch.delete(key(room, row.root)));
        self.read_threads(ThreadFilter { only_unread: false, room: Some(room), root }, batch).await.map(drop)
    }

    /// Returns whether there are more.
    async fn read_threads(&mut self, filter: ThreadFilter, batch: &mut Batch) -> Result<bool, Error> {
        if self.request.threads == 0 {
            return Ok(false);
        }
        let messages = &self.sources.operations.messages;
        let (page, _) =
            messages.followed_threads(self.user, filter, None, Some(self.request.threads)).await?;
        for thread in page.items {
            let (room, root, last) = (thread.room, thread.root.entry.seq, thread.last.entry.seq);
            self.threads.0.push(Row { room, root, last, replies: thread.replies, unread: thread.unread });
            batch.put_in(room, key(room, root), (self.sources.forms.thread)(thread));
        }
        Ok(page.next.is_some())
    }

    pub(super) async fn take_thread_heads(
        &mut self,
        heads: Vec<ThreadHead>,
        batch: &mut Batch,
    ) -> Result<(), Error> {
        for ThreadHead { room, root, head, read } in heads {
            self.inbox.mark_read(room, Some(root), read.unwrap_or(0), batch);
            // The reply itself follows among the room's entries.
            if head.is_none() || self.threads.get(room, root).is_none() {
                self.reload_threads(room, Some(root), batch).await?;
            }
        }
        Ok(())
    }

    pub(super) async fn update_threads(&mut self, news: &News<'_>, batch: &mut Batch) -> Result<(), Error> {
        let (room, mut outdated) = (news.room, BTreeSet::new());
        for (reply, root) in news.entries.iter().filter_map(|entry| Some((entry, thread_of(entry)?.root))) {
            if reply.from == self.user {
                // It may have moved the user's read mark.
                self.reload_inbox(room, &BTreeSet::new(), batch).await?;
                outdated.insert(root);
            } else if mentions_of(reply).is_some_and(|all| all.users.contains(&self.user)) {
                outdated.insert(root);
            } else if let Some(row) = self.threads.get(room, root).filter(|row| row.last < reply.seq) {
                (row.last, row.replies, row.unread) =
                    (reply.seq, row.replies + 1, row.unread + u64::from(!reply.is_imported()));
                batch.update_in(
                    room,
                    key(room, root),
                    json!({ "last": reply, "replies": row.replies, "unread": row.unread }),
                );
            }
        }
        let is_rewritten = |row: &&Row| {
            row.room == room && [row.root, row.last].iter().any(|seq| news.rewritten.contains(seq))
        };
        outdated.extend(self.threads.0.iter().filter(is_rewritten).map(|row| row.root));
        for root in outdated {
            self.reload_threads(room, Some(root), batch).await?;
        }
        Ok(())
    }
}

fn key(room: RoomId, root: Seq) -> String {
    format!("threads/{room}/{root}")
}

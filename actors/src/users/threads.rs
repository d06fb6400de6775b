//! Tells the followers of threads of new and deleted replies. The store derives from the log who follows: see [`store::traits::threads::Participants`].

use std::{collections::BTreeSet, sync::Arc, time::Duration};

use dashmap::{DashMap, DashSet};
use futures_util::{StreamExt, future::join, stream};
use protocol::{
    Entry, Kind, RoomId, Seq, UserId, server::ThreadHead, threads::ThreadReply, unread::keeps_read_mark,
};
use store::{StoreError, rules::reading::thread_readers::followers_who_may_read};

use super::Users;
use crate::{
    remote::wire::{PeerMessage, RawId},
    ticks::Ticks,
};

/// How often followers are told: once for all replies of this time.
const TELL_EVERY: Duration = Duration::from_millis(500);
/// Threads that are worked on at the same time.
const CONCURRENT: usize = 16;
/// Followers in one message to other nodes: 16 KB.
const MAX_NAMED: usize = 1_000;
/// Attempts for one reply while the store fails or lags: five minutes or more. Then followers find it when they list their threads.
const MAX_ATTEMPTS: u32 = 600;

/// What has changed in the threads of this node's rooms, until their followers were told. Cheap to clone.
#[derive(Clone)]
pub(crate) struct ThreadChanges {
    /// The newest reply of each thread, by room and root.
    replies: Arc<DashMap<(RoomId, Seq), NewReply>>,
    /// Deleted entries, which may be replies. Emptied with each tick.
    deleted: Arc<DashSet<(RoomId, Seq)>>,
    reply_ticks: Arc<Ticks>,
    deletion_ticks: Arc<Ticks>,
}

impl Default for ThreadChanges {
    fn default() -> Self {
        let [reply_ticks, deletion_ticks] = [TELL_EVERY; 2].map(Ticks::every).map(Arc::new);
        Self { replies: Arc::default(), deleted: Arc::default(), reply_ticks, deletion_ticks }
    }
}

#[derive(Clone, Copy)]
struct NewReply {
    seq: Seq,
    /// Its author, unless the reply leaves their read mark where it is.
    reader: Option<UserId>,
    attempts: u32,
}

impl ThreadChanges {
    /// Notes a stored entry, if it is a reply in a thread or a deletion. `keeps_mark` is that of its row.
    pub(crate) fn sent(&self, room: RoomId, entry: &Entry, keeps_mark: bool) {
        if let Some(body) = &entry.body
            && let Some(ThreadReply { root, .. }) = ThreadReply::of(&entry.kind, entry.target, body)
        {
            self.replied(
                room,
                root,
                entry.seq,
                (!keeps_mark && !keeps_read_mark(body)).then_some(entry.from),
            );
        }
        if let (Kind::Deletion, Some(target)) = (&entry.kind, entry.target) {
            self.deleted.insert((room, target));
            self.deletion_ticks.request();
        }
    }

    /// Notes a stored reply in the thread of `root`.
    pub(crate) fn replied(&self, room: RoomId, root: Seq, seq: Seq, reader: Option<UserId>) {
        self.replies.insert((room, root), NewReply { seq, reader, attempts: 0 });
        self.reply_ticks.request();
    }

    /// Tells followers until the task is aborted.
    pub(crate) async fn run(self, users: Users) {
        join(self.tell_of_replies(&users), self.tell_of_deletions(&users)).await;
    }

    async fn tell_of_replies(&self, users: &Users) {
        loop {
            self.reply_ticks.next().await;
            let threads: Vec<_> = self.replies.iter().map(|thread| *thread.key()).collect();
            let threads = threads.into_iter().filter_map(|thread| self.replies.remove(&thread));
            let tell = async |(thread, reply): (_, NewReply)| {
                let is_told = users.tell_followers(thread, reply).await.unwrap_or_else(|error| {
                    tracing::debug!(%error, "can't read the followers of a thread: trying again");
                    false
                });
                if !is_told && reply.attempts < MAX_ATTEMPTS {
                    self.replies.entry(thread).or_insert(NewReply { attempts: reply.attempts + 1, ..reply });
                    self.reply_ticks.request();
                }
            };
            stream::iter(threads).for_each_concurrent(CONCURRENT, tell).await;
        }
    }

    async fn tell_of_deletions(&self, users: &Users) {
        loop {
            self.deletion_ticks.next().await;
            let mut deleted = Vec::new();
            self.deleted.retain(|entry| {
                deleted.push(*entry);
                false
            });
            let mut threads = BTreeSet::new();
            for (room, seq) in deleted {
                if let Err(error) = users.tell_of_deleted_reply(room, seq, &mut threads).await {
                    tracing::debug!(%error, "followers find that a reply is deleted when they list their threads");
                }
            }
        }
    }
}

impl Users {
    /// Returns `false` if the store has not derived the followers yet. It marks the reply as read by its author last.
    async fn tell_followers(&self, (room, root): (RoomId, Seq), reply: NewReply) -> Result<bool, StoreError> {
        let store = &self.environment.store;
        let derived_upto = match reply.reader {
            Some(author) => store.thread_of(author, room, root).await?.read,
            None => store.derived_progress(room).unwrap_or(Seq::MAX),
        };
        if derived_upto < reply.seq {
            return Ok(false);
        }
        let followers = followers_who_may_read(&**store, room, root).await?;
        self.tell_of_thread(followers, ThreadHead { room, root, head: Some(reply.seq), read: None });
        Ok(true)
    }

    /// Tells the followers if a deleted entry is a reply, and its thread is not among those that were `told` of.
    async fn tell_of_deleted_reply(
        &self,
        room: RoomId,
        seq: Seq,
        told: &mut BTreeSet<(RoomId, Seq)>,
    ) -> Result<(), StoreError> {
        let store = &self.environment.store;
        let row = store.rows_after(room, seq.saturating_sub(1), seq, 1).await?.pop();
        let root = row.filter(|row| row.kind == Kind::Reply).and_then(|row| row.target);
        let Some(root) = root.filter(|root| told.insert((room, *root))) else { return Ok(()) };
        let followers = followers_who_may_read(&**store, room, root).await?;
        if !followers.is_empty() {
            self.tell_of_thread(followers, ThreadHead { room, root, head: None, read: None });
        }
        Ok(())
    }

    /// Tells all devices of a user how far they have read a thread.
    pub fn thread_read(&self, user: UserId, room: RoomId, root: Seq, read: Seq) {
        self.tell_of_thread(vec![user], ThreadHead { room, root, head: None, read: Some(read) });
    }

    /// Tells all devices of a user to request a thread again.
    pub fn thread_changed(&self, user: UserId, room: RoomId, root: Seq) {
        self.tell_of_thread(vec![user], ThreadHead { room, root, head: None, read: None });
    }

    /// Tells the sessions of these users on all nodes.
    fn tell_of_thread(&self, users: Vec<UserId>, thread: ThreadHead) {
        let ThreadHead { room, root, head, read } = thread;
        let message = |users: &[UserId]| {
            let users = users.iter().copied().map(RawId).collect();
            PeerMessage::Thread { room: RawId(room), root, head, read, users }
        };
        // The way through a user's home takes two messages.
        if 2 * users.len() <= self.remote.others().len() {
            users.iter().for_each(|user| self.send_to_nodes_of(*user, &message(&[*user])));
        } else {
            users.chunks(MAX_NAMED).for_each(|users| self.remote.announce(&message(users)));
        }
        self.unread.thread(users, thread);
    }
}

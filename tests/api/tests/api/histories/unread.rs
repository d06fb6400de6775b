//! Every consumer of "unread", compared with the definition applied to the whole log.

use std::{collections::BTreeSet, sync::Arc};

use actors::Clock;
use protocol::{Entry, RoomId, Seq, UserId, mentions::Mentions, threads::ThreadReply};
use rookery_test_fakes::FakeClock;
use serde_json::Value;
use store::{
    rules::{
        notifications::notify::NotificationRule,
        read_marks::{
            exclusions::BLOCK_DEPTH,
            log_summary::{LogSummary, read_tail},
            read_state::ReadState,
        },
        reading::{readable::Readable, reader::ReadAs},
    },
    traits::emails::{Digest, DigestChoice},
};

use crate::support::rest::{RestServer, SignedInUser};

const DAY: u64 = 24 * 60 * 60_000;

/// A member, and the entries whose content they can read.
struct Reader<'a> {
    server: &'a RestServer,
    user: &'a SignedInUser,
    room: RoomId,
    log: Vec<Entry>,
    first: Seq,
    head: Seq,
    joined: Seq,
    mark: Seq,
    blocked: Vec<UserId>,
}

pub(super) async fn check(server: &RestServer, room: RoomId, users: &[SignedInUser]) {
    let store = &*server.store;
    for user in users {
        let Some(log) = Readable::if_any(store, user.id, ReadAs::Member, room).await.unwrap() else {
            continue;
        };
        let Some(member) = store.member(room, user.id).await.unwrap().filter(|it| it.is_joined()) else {
            continue;
        };
        let (first, head) = (log.first(), log.head());
        let mut log = log.range(0, log.head(), log.head() as usize).await.unwrap();
        log.retain(|entry| entry.body.is_some());
        let shown = server.get(&format!("/v1/rooms/{room}")).by(user).send().await.expect(200).json();
        let mark = shown["read_seq"].as_u64().unwrap();
        let blocked = store.blocked_by(user.id).await.unwrap();
        let reader =
            Reader { server, user, room, log, first, head, joined: member.joined_seq, mark, blocked };
        reader.check_counts(&shown).await;
        reader.check_threads().await;
        reader.check_inbox().await;
        reader.check_digest(&reader.check_rule().await).await;
    }
}

fn thread_of(entry: &Entry) -> Option<ThreadReply> {
    ThreadReply::of(&entry.kind, entry.target, entry.body.as_ref()?)
}

fn is_in_room(entry: &Entry) -> bool {
    thread_of(entry).is_none_or(|reply| reply.also_in_room)
}

fn mentions_of(entry: &Entry) -> Mentions {
    Mentions::of(&entry.kind, entry.body.as_ref().unwrap()).unwrap_or_default()
}

impl Reader<'_> {
    async fn get(&self, path: &str) -> Value {
        self.server.get(path).by(self.user).send().await.expect(200).json()
    }

    /// The items of a list that belong to the room.
    async fn listed(&self, list: &str, key: &str) -> Vec<Value> {
        let page = self.get(&format!("/v1/{list}?limit=100")).await;
        page["items"]
            .as_array()
            .unwrap()
            .iter()
            .filter(|item| item[key] == self.room.to_string())
            .cloned()
            .collect()
    }

    fn messages_after(&self, mark: Seq) -> impl Iterator<Item = &Entry> {
        self.log.iter().filter(move |entry| entry.kind.is_message() && entry.seq > mark)
    }

    /// The user's own message is after their mark if it would have skipped a mention.
    fn counts(&self, entry: &Entry) -> bool {
        entry.from != self.user.id && !self.blocked.contains(&entry.from)
    }

    /// The counts of a room find a blocked user's messages only among its newest entries, and by their mentions of the user.
    fn is_too_old_to_subtract(&self, entry: &Entry) -> bool {
        self.blocked.contains(&entry.from) && entry.seq + BLOCK_DEPTH <= self.head
    }

    fn counts_in_room(&self, entry: &Entry) -> bool {
        self.counts(entry)
            || self.is_too_old_to_subtract(entry) && !mentions_of(entry).users.contains(&self.user.id)
    }

    fn is_mentioned(&self, entry: &Entry) -> bool {
        let Mentions { users, room } = mentions_of(entry);
        room || users.contains(&self.user.id)
    }

    /// The read mark of a thread, and whether the user follows it.
    async fn thread(&self, root: Seq) -> (Seq, bool) {
        let thread = self.server.store.thread_of(self.user.id, self.room, root).await.unwrap();
        (thread.read, thread.following == Some(true))
    }

    async fn is_unread(&self, entry: &Entry) -> bool {
        match thread_of(entry) {
            Some(ThreadReply { root, also_in_room: false }) if root >= self.first => {
                entry.seq > self.thread(root).await.0
            }
            Some(_) | None => entry.seq > self.mark,
        }
    }

    async fn check_counts(&self, shown: &Value) {
        let unread = |mark| self.messages_after(mark).filter(|entry| is_in_room(entry));
        let mentions = unread(self.mark)
            .filter(|entry| self.counts_in_room(entry) && self.is_mentioned(entry))
            .count() as u64;
        let count = unread(self.mark).filter(|entry| self.counts_in_room(entry)).count() as u64;
        for room in [shown, &self.listed("rooms", "id").await[0], &self.listed("me/rooms", "id").await[0]] {
            assert_eq!(
                ["unread", "mentions"].map(|key| room[key].as_u64().unwrap_or(0)),
                [count, mentions],
                "{room}"
            );
        }
        let all = self.get(&format!("/v1/rooms/{}/unread", self.room)).await;
        assert_eq!(
            all["unread"],
            unread(0)
                .filter(|entry| !self.blocked.contains(&entry.from) || self.is_too_old_to_subtract(entry))
                .count(),
            "all messages that the user can read"
        );
        let (rows, derived_upto) = read_tail(&*self.server.store, self.room, self.mark).await.unwrap();
        if let Some(log) = LogSummary::of(&rows, derived_upto).counts(self.mark) {
            assert_eq!(
                log.unread().messages,
                unread(self.mark).count() as u64,
                "the summary of a cluster's node"
            );
        }
    }

    async fn check_threads(&self) {
        for thread in self.listed("threads", "room").await {
            let replies = self
                .messages_after(thread["read_seq"].as_u64().unwrap())
                .filter(|entry| self.counts(entry))
                .filter_map(thread_of);
            let unread = replies.filter(|reply| thread["root"]["seq"] == reply.root).count();
            assert_eq!(thread["unread"], unread, "{thread}");
        }
    }

    async fn check_inbox(&self) {
        for item in self.listed("inbox", "room").await {
            let entry = self.log.iter().find(|entry| item["entry"]["seq"] == entry.seq);
            let entry = entry.unwrap_or_else(|| panic!("the user can't read {item}"));
            assert_eq!(item["unread"], self.is_unread(entry).await, "{item}");
        }
    }

    /// Checks the rule as push asks it, and as a backend's feed does. Returns the messages that notify in an ordinary room.
    async fn check_rule(&self) -> BTreeSet<Seq> {
        let (store, user) = (&*self.server.store, self.user.id);
        let rule = NotificationRule::load(store, user, self.server.clock.now()).await.unwrap();
        let mut read = ReadState::load(store, user, self.room, self.joined).await.unwrap();
        let mut notifying = BTreeSet::new();
        for entry in self.messages_after(0) {
            let (seen, follows) = match thread_of(entry) {
                Some(reply) => self.thread(reply.root).await,
                None => (0, false),
            };
            let is_news =
                self.is_unread(entry).await && entry.seq > seen.max(self.joined) && self.counts(entry);
            let is_meant = is_news && (follows || self.is_mentioned(entry));
            assert_eq!(rule.notifies(&mut read, true, entry).await.unwrap(), is_news, "{entry:?}");
            assert_eq!(rule.notifies(&mut read, false, entry).await.unwrap(), is_meant, "{entry:?}");
            notifying.extend(is_meant.then_some(entry.seq));
        }
        notifying
    }

    /// Tomorrow's mail counts the mentions that notify; in threads, those by name.
    async fn check_digest(&self, notifying: &BTreeSet<Seq>) {
        let (server, user) = (self.server, self.user.id);
        let is_mailed = |entry: &&Entry| {
            let Mentions { users, room } = mentions_of(entry);
            notifying.contains(&entry.seq) && (users.contains(&user) || room && is_in_room(entry))
        };
        let address = format!("{user}@example.org");
        server.store.confirm_email(user, &address).await.unwrap();
        let digest = Digest { user, choice: DigestChoice::Rooms, secret: Default::default(), next_at: 1 };
        server.store.put_digest(&digest).await.unwrap();
        let clock = Arc::new(FakeClock::default());
        clock.advance(server.clock.now() + DAY - clock.now());
        let mails = crate::rest_digest::attempted(server, clock, Ok(())).await;
        let mail = mails.into_iter().find(|mail| mail.to == address);
        let text = mail.map(|mail| mail.text).unwrap_or_default();
        let title = text.split("\n\n").find(|part| part.contains(&self.room.to_string()));
        let mailed: usize = title.map_or(0, |title| title.split(' ').next().unwrap().parse().unwrap());
        assert_eq!(mailed, self.log.iter().filter(is_mailed).count(), "{text}");
    }
}

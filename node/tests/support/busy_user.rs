//! A user whose rooms, threads and messages grow with a factor, for counting the database requests of their actions.

use client::{Rest, rest::HttpMethod};
use futures_util::{StreamExt, future::join_all, stream};
use protocol::{RoomId, Seq};
use rookery_test_support::Random;
use serde_json::{Value, json};

use super::{
    Server,
    browser::{Browser, get},
    programs::create,
};

/// Rates that allow [`BusyUser::create`].
pub(crate) const REST_LIMITS: &[(&str, &str)] =
    &[("LIMITS__REQUESTS_PER_ADDRESS_BURST", "10000"), ("LIMITS__REQUESTS_PER_USER_BURST", "10000")];

/// The rows of the table in `docs/internals/benchmarks.md`.
#[derive(Debug, Clone, Copy)]
pub(crate) enum Action {
    Messages,
    RecentRooms,
    NamedRoom,
    UnreadThreads,
    OneThread,
    NewAuthor,
}

impl Action {
    pub(crate) const ALL: [Self; 6] = [
        Self::Messages,
        Self::RecentRooms,
        Self::NamedRoom,
        Self::UnreadThreads,
        Self::OneThread,
        Self::NewAuthor,
    ];
}

/// For each unit of the factor, the user has 60 rooms, 20 read threads in 4 of them, and one tab. The last room is open, and its 50
/// messages have 50 edits and 50 reactions for each unit.
pub(crate) struct BusyUser {
    user: Rest,
    author: Rest,
    pub(crate) rooms: Vec<RoomId>,
    thread: (RoomId, Seq),
    tabs: Vec<Browser>,
}

impl BusyUser {
    pub(crate) async fn create(server: &Server, factor: usize) -> Self {
        let (user, author) = (server.user("busy").await, server.user("author").await);
        let new_room = async |_| user.create_room("Order").await.unwrap();
        let rooms: Vec<RoomId> = stream::iter(0..60 * factor).map(new_room).buffered(8).collect().await;
        let post = async |room: RoomId, kind: &str, target: Option<Seq>, body: Value| {
            let entry = json!({ "kind": kind, "target": target, "body": body });
            create(&user, &format!("/v1/rooms/{room}/entries"), entry).await["seq"].as_u64().unwrap()
        };
        let new_thread = async |number: usize| {
            let room = rooms[number / 5];
            let root = post(room, "message", None, json!({ "text": "Why?" })).await;
            post(room, "reply", Some(root), json!({ "text": "So", "thread": true })).await;
            (room, root)
        };
        let threads: Vec<_> = stream::iter(0..20 * factor).map(new_thread).buffered(8).collect().await;
        let open = rooms[rooms.len() - 1];
        author.join(open).await.unwrap();
        let new_message = async |_| {
            let target = Some(post(open, "message", None, json!({ "text": "Hello" })).await);
            for (number, emoji) in ('😀'..).take(factor).enumerate() {
                post(open, "edit", target, json!({ "text": format!("Hello {number}") })).await;
                post(open, "reaction", target, json!({ "emoji": emoji })).await;
            }
        };
        stream::iter(0..50).for_each_concurrent(8, new_message).await;
        let random = &mut Random(1);
        let mut tabs = join_all((0..factor).map(|_| Browser::connect(&user, random.writer()))).await;
        join_all(tabs.iter_mut().map(|tab| tab.open(open))).await;
        Self { user, author, rooms, thread: threads[0], tabs }
    }

    /// Makes the server forget the author's profile.
    pub(crate) async fn change_author(&self) {
        let changed =
            self.author.call(HttpMethod::PUT, "/v1/me/status", Some(json!({ "text": "Here" }))).await;
        assert!(changed.unwrap().status < 300);
    }

    pub(crate) async fn act(&mut self, action: Action) {
        let (open, (room, root)) = (self.rooms[self.rooms.len() - 1], self.thread);
        let (path, items) = match action {
            Action::Messages => (format!("/v1/rooms/{open}/timeline"), 50),
            Action::RecentRooms => ("/v1/me/rooms".to_owned(), 50),
            Action::NamedRoom => (format!("/v1/me/rooms?ids={open}"), 1),
            Action::UnreadThreads => ("/v1/threads?unread=true".to_owned(), 0),
            Action::OneThread => (format!("/v1/threads?room={room}&root={root}"), 1),
            Action::NewAuthor => {
                let author = self.author.session().user.id;
                join_all(self.tabs.iter_mut().map(|tab| tab.load_author(open, author))).await;
                return;
            }
        };
        assert_eq!(get(&self.user, &path).await["items"].as_array().unwrap().len(), items, "{path}");
    }
}

//! The rule for which [unread](crate::rules::read_marks::read_state) messages notify. Push, e-mail digests and a backend's `unread` events all ask it.

use protocol::{Entry, Kind, Millis, RoomId, Seq, UserId, mentions::Mentions, threads::ThreadReply};

use crate::{
    Store, StoreError,
    rules::{
        notifications::quiet_times::QuietTimes, programs::backends::BackendId,
        read_marks::read_state::ReadState,
    },
    traits::notifications::{NotificationLevel, NotificationSettings},
};

/// What one user wants to be notified of, at one moment.
pub struct NotificationRule {
    /// What the user has chosen.
    pub settings: NotificationSettings,
    quiet_times: QuietTimes,
    may_receive: bool,
    blocked: Vec<UserId>,
    now: Millis,
}

impl NotificationRule {
    /// Reads the user's account, settings and blocks.
    ///
    /// # Errors
    /// When the store fails.
    pub async fn load(store: &dyn Store, user: UserId, now: Millis) -> Result<Self, StoreError> {
        let (account, settings, quiet_times, blocked) = tokio::try_join!(
            store.user(user),
            store.notification_settings(user),
            QuietTimes::load(store, user),
            store.blocked_by(user)
        )?;
        let may_receive = account.is_some_and(|account| account.may_receive());
        Ok(Self { settings, quiet_times, may_receive, blocked, now })
    }

    /// The level that applies to a room now, after mutes and quiet times. In a conversation, and in a backend's room, the default
    /// is all messages.
    pub fn level(&self, room: RoomId, is_conversation: bool) -> NotificationLevel {
        let chosen = self.settings.of_room(room);
        let is_silent = chosen.muted_until > self.now
            || self.quiet_times.localised(self.settings.user.quiet, self.now).contain(self.now)
            || self.quiet_times.contain(self.now);
        if self.may_receive && !is_silent {
            chosen.level(is_conversation || BackendId::of_room(room).is_some())
        } else {
            NotificationLevel::Nothing
        }
    }

    /// Whether an entry notifies. It has to be an unread message that is not ticked off, sent since the user joined by somebody whom
    /// they have not blocked. Mentions and replies in followed threads then notify at both levels. [`NotificationLevel::All`] adds what
    /// the room shows, and all threads of a conversation.
    ///
    /// # Errors
    /// When the store fails.
    pub async fn notifies(
        &self,
        read: &mut ReadState<'_>,
        is_conversation: bool,
        entry: &Entry,
    ) -> Result<bool, StoreError> {
        let is_news = entry.kind.is_message() && entry.seq > read.joined_seq;
        let Some(body) = entry.body.as_ref().filter(|_| is_news) else { return Ok(false) };
        let level = self.level(read.room, is_conversation);
        if level == NotificationLevel::Nothing
            || self.blocked.contains(&entry.from)
            || !read.is_unread(entry).await?
        {
            return Ok(false);
        }
        let wants_all = level == NotificationLevel::All;
        let is_mentioned =
            Mentions::of(&entry.kind, body).is_some_and(|all| all.room || all.users.contains(&read.user));
        let notifies = match ThreadReply::of(&entry.kind, entry.target, body) {
            None => wants_all || is_mentioned,
            // The room may still count a reply that the user has seen in its thread.
            Some(ThreadReply { root, .. }) if read.thread(root).await?.read >= entry.seq => false,
            Some(ThreadReply { root, also_in_room }) => {
                is_mentioned || wants_all && (also_in_room || is_conversation) || follows(read, root).await?
            }
        };
        let is_item = is_mentioned || is_conversation || entry.kind == Kind::Reply;
        Ok(notifies && !(is_item && read.is_ticked_off(entry.seq, self.now).await?))
    }
}

/// The author of a thread's first message follows it, but may not be listed yet at its first reply.
async fn follows(read: &mut ReadState<'_>, root: Seq) -> Result<bool, StoreError> {
    if let Some(following) = read.thread(root).await?.following {
        return Ok(following);
    }
    let first = read.store.rows_after(read.room, root.saturating_sub(1), root, 1).await?;
    Ok(first.iter().any(|row| row.from == read.user))
}

#[cfg(test)]
mod tests {
    use serde_json::{Value, json};

    use super::{
        NotificationLevel::{All, Mentions, Nothing},
        *,
    };
    use crate::{
        Threads,
        drivers::memory::MemoryStore,
        rules::read_marks::item_states::ItemStates,
        traits::{
            documents::{Record, Records},
            notifications::{QuietHours, RoomNotifications},
        },
    };

    const USER: UserId = UserId::from_u128(1);
    const AUTHOR: UserId = UserId::from_u128(2);
    const ROOM: RoomId = RoomId::from_u128(1);
    const NOON: Millis = 20_000 * 86_400_000 + 12 * 3_600_000;
    const EVERYTHING: &[&str] = &["plain", "mention", "followed", "unfollowed"];

    fn rule(level: Option<NotificationLevel>, muted_until: Millis) -> NotificationRule {
        let rooms = vec![(ROOM, RoomNotifications { level, muted_until })];
        let settings = NotificationSettings { rooms, ..NotificationSettings::default() };
        NotificationRule {
            settings,
            quiet_times: QuietTimes::none(USER),
            may_receive: true,
            blocked: Vec::new(),
            now: NOON,
        }
    }

    /// Which of some replies notify with the room's mark at this entry. Each is entry 9.
    async fn notifying(rule: &NotificationRule, is_conversation: bool, mark: Seq) -> Vec<&'static str> {
        let store = MemoryStore::default();
        store.follow_thread(USER, ROOM, 2, true, NOON).await.unwrap();
        store.put_thread_mark(USER, ROOM, 4, 9).await.unwrap();
        let (mut read, mut found) = (ReadState::new(&store, USER, ROOM, 1, mark), Vec::new());
        for (name, target, body) in [
            ("plain", 2, json!({})),
            ("mention", 2, json!({ "mentions": { "users": [USER] } })),
            ("followed", 2, json!({ "thread": true })),
            ("unfollowed", 3, json!({ "thread": true })),
            ("read in its thread", 4, json!({ "thread": true, "also_in_room": true })),
            ("deleted", 2, Value::Null),
        ] {
            let entry =
                json!({ "seq": 9, "at": 0, "from": AUTHOR, "kind": "reply", "target": target, "body": body });
            let entry = serde_json::from_value(entry).unwrap();
            found.extend(rule.notifies(&mut read, is_conversation, &entry).await.unwrap().then_some(name));
        }
        found
    }

    #[tokio::test]
    async fn the_level_says_which_messages_notify() {
        let meant: &[&str] = &["mention", "followed"];
        for (level, in_room, in_conversation) in [
            (None, meant, EVERYTHING),
            (Some(All), &["plain", "mention", "followed"], EVERYTHING),
            (Some(Mentions), meant, meant),
            (Some(Nothing), &[], &[]),
        ] {
            assert_eq!(notifying(&rule(level, 0), false, 0).await, in_room, "{level:?}");
            assert_eq!(notifying(&rule(level, 0), true, 0).await, in_conversation, "{level:?}");
        }
    }

    #[tokio::test]
    async fn reading_the_room_does_not_read_its_threads() {
        assert_eq!(notifying(&rule(None, 0), true, 9).await, ["followed", "unfollowed"]);
    }

    #[tokio::test]
    async fn a_direct_message_that_is_ticked_off_does_not_notify() {
        let (store, mut states) = (MemoryStore::default(), ItemStates::none(USER, ROOM));
        states.set(8, false, NOON);
        Records::new(&store).change(states.key(), |_| Some(states.clone())).await.unwrap();
        let mut read = ReadState::new(&store, USER, ROOM, 1, 0);
        for (seq, notifies) in [(8, false), (9, true)] {
            let entry = json!({ "seq": seq, "at": 0, "from": AUTHOR, "kind": "message", "body": {} });
            let entry = serde_json::from_value(entry).unwrap();
            assert_eq!(rule(None, 0).notifies(&mut read, true, &entry).await.unwrap(), notifies);
        }
    }

    #[tokio::test]
    async fn nothing_notifies_in_a_muted_room_in_quiet_hours_from_a_blocked_user_or_to_a_closed_account() {
        let mut quiet = rule(None, 0);
        quiet.settings.user.quiet = QuietHours { from: 11 * 60, until: 13 * 60, utc_offset: 0 };
        let blocking = NotificationRule { blocked: vec![AUTHOR], ..rule(None, 0) };
        let closed = NotificationRule { may_receive: false, ..rule(None, 0) };
        for silent in [rule(None, NOON + 1), quiet, blocking, closed] {
            assert!(notifying(&silent, true, 0).await.is_empty());
        }
        assert_eq!(notifying(&rule(None, NOON), true, 0).await, EVERYTHING);
    }
}

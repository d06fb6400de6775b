//! Mails about unread messages: at most one every so many hours for each user who has chosen them.
//!
//! Every server looks for users whose next mail is due. Before it reads their rooms it claims them in the store, so that only one
//! server sends the mail. If that server crashes in between, the next mail has the same messages.

use std::{collections::HashMap, sync::Arc, time::Duration};

use actors::{Clock, rooms::is_group};
use protocol::{
    Entry, Kind, Millis, RoomId, Seq, UserId,
    client::HistoryFrom,
    entry::{Durability, Visibility},
    files,
    limits::PAGE_ENTRIES,
    mentions::Mentions,
    threads::ThreadReply,
};
use store::{
    Store, StoreError,
    emails::{Digest, DigestChoice, confirmed_email},
    members::{RoomRecord, UserRoom},
    notifications::NotificationLevel,
    reader::{self, ReadAs, ReadError},
};
use tokio_util::sync::CancellationToken;

use crate::{
    auth::secret::EndSecret,
    mail::{self, Mail, Mailer},
};

/// How often a server looks for users whose next mail is due.
const SEARCH_INTERVAL: Duration = Duration::from_secs(5 * 60);
/// If there is nothing to send to a user, their rooms are read again after this time.
const CHECK_INTERVAL: Millis = 60 * 60 * 1_000;
/// Younger messages wait for the next mail: people may just be reading them.
const MIN_AGE: Millis = 60 * 60 * 1_000;
/// Users who are read from the store at once.
const BATCH: usize = 100;
/// Most rooms of a user that are looked at.
const MAX_ROOMS: usize = 1_000;
/// Most rooms in a mail. The next one has others, if these were read.
const MAX_LISTED: usize = 20;
/// Most pages of unread entries that are read of a room.
const MAX_PAGES: usize = 5;
/// Most messages of a room whose text is in a mail.
const MAX_TEXTS: usize = 5;
/// Most characters of a text, or of a name, in a mail.
const MAX_CHARS: usize = 300;

/// Sends mails about unread messages.
pub struct Digests {
    /// The database.
    pub store: Arc<dyn Store>,
    /// The wall clock.
    pub clock: Arc<dyn Clock>,
    /// Queues the mails.
    pub mailer: Mailer,
    /// The public URL of this server, with which links begin.
    pub public_url: String,
    /// Time between two mails to one user.
    pub interval: Millis,
}

/// An unread message that is for the user.
struct Unread {
    seq: Seq,
    from: UserId,
    text: String,
}

/// A room with unread messages that may be for the user.
struct Candidate {
    room: RoomRecord,
    /// How far the user has read.
    mark: Seq,
    /// Whether it is a direct room or a group conversation. These have no names of their own.
    is_conversation: bool,
    /// Whether only mentions are for the user, and not all messages.
    only_mentions: bool,
}

impl Digests {
    /// Sends mails until `stop`.
    pub async fn run(self, stop: CancellationToken) {
        while stop.run_until_cancelled(tokio::time::sleep(SEARCH_INTERVAL)).await.is_some() {
            if let Some(Err(error)) = stop.run_until_cancelled(self.send_due()).await {
                tracing::warn!(%error, "can't look for unread messages to mail: trying again in 5 minutes");
            }
        }
    }

    /// Sends the mails that are due.
    ///
    /// # Errors
    /// When the store can't say whose mails are due, or a claim fails.
    pub async fn send_due(&self) -> Result<(), StoreError> {
        loop {
            let now = self.clock.now();
            // Later times come from a clock that was ahead.
            let latest = now + self.interval + 2 * CHECK_INTERVAL;
            let due = self.store.due_digests(now, latest, BATCH).await?;
            for digest in &due {
                self.send(digest).await?;
            }
            if due.len() < BATCH {
                return Ok(());
            }
        }
    }

    async fn send(&self, digest: &Digest) -> Result<(), StoreError> {
        let (user, now) = (digest.user, self.clock.now());
        let check_again = now + CHECK_INTERVAL;
        if !self.store.claim_digest(user, digest.next_at, check_again).await? {
            return Ok(());
        }
        let mail = self.compose(digest).await.unwrap_or_else(|error| {
            tracing::warn!(%user, %error, "can't read a user's unread messages: trying again in an hour");
            None
        });
        let Some(mail) = mail else { return Ok(()) };
        // Fails if the user has chosen something else meanwhile.
        if self.store.claim_digest(user, check_again, now + self.interval).await? {
            self.mailer.send(mail);
        }
        Ok(())
    }

    /// The mail for a user; `None` without a confirmed address or without anything to say.
    async fn compose(&self, digest: &Digest) -> Result<Option<Mail>, StoreError> {
        let user = self.store.user(digest.user).await?.filter(|user| !user.disabled);
        let Some(user) = user else { return Ok(None) };
        let Some(email) = confirmed_email(&*self.store, &user).await? else { return Ok(None) };
        let blocked = self.store.blocked_by(user.user).await?;
        let mut parts = Vec::new();
        for candidate in self.candidates(user.user).await? {
            let unread = self.unread(user.user, &candidate, &blocked).await?;
            if !unread.is_empty() {
                parts.push(self.part(&candidate, &unread, digest.choice).await?);
            }
            if parts.len() == MAX_LISTED {
                break;
            }
        }
        let end = end_token(digest);
        Ok((!parts.is_empty()).then(|| mail::digest(&email, &self.public_url, &parts, &end)))
    }

    /// The rooms in which there may be something for the user, by the counts in the store.
    async fn candidates(&self, user: UserId) -> Result<Vec<Candidate>, StoreError> {
        let rooms = self.store.rooms_of(user, None, MAX_ROOMS).await?.items;
        let is_read =
            |item: &UserRoom| item.member.is_joined() && item.room.durability == Durability::Durable;
        let rooms: Vec<_> = rooms.into_iter().filter(is_read).collect();
        let ids: Vec<RoomId> = rooms.iter().map(|item| item.room.room).collect();
        let marks = self.store.read_marks(user, &ids).await?.into_iter().zip(&rooms);
        let marks: Vec<_> =
            marks.map(|(mark, item)| (item.room.room, mark.max(item.unread_after()))).collect();
        let logs = store::marks::count_unread(&*self.store, user, &marks).await?;
        let by_name = self.store.mentions(user).await?;
        let settings = self.store.notification_settings(user).await?;
        let mut found = Vec::new();
        for ((item, (id, _)), (mark, log)) in rooms.into_iter().zip(marks).zip(logs) {
            let unread = log.unread();
            let is_conversation = item.room.visibility == Visibility::Direct || is_group(id);
            let chosen = settings.of_room(id);
            let level = chosen.level(is_conversation);
            if level == NotificationLevel::Nothing || chosen.muted_until > self.clock.now() {
                continue;
            }
            let only_mentions = !is_conversation || level == NotificationLevel::Mentions;
            let is_mentioned = || by_name.iter().any(|(room, seq)| *room == id && *seq > mark);
            if unread.messages > 0 && (!only_mentions || unread.room_mentions > 0 || is_mentioned()) {
                found.push(Candidate { room: item.room, mark, is_conversation, only_mentions });
            }
        }
        Ok(found)
    }

    /// The messages for the user that are old enough, as they are after later edits and deletions.
    async fn unread(
        &self,
        user: UserId,
        candidate: &Candidate,
        blocked: &[UserId],
    ) -> Result<Vec<Unread>, StoreError> {
        let now = self.clock.now();
        // The age of a message from the future is unknown.
        let is_old = |at: Millis| at.abs_diff(now) >= MIN_AGE;
        let (mut after, mut found) = (candidate.mark, Vec::<Unread>::new());
        for _ in 0..MAX_PAGES {
            let (store, from) = (Arc::clone(&self.store), Some(HistoryFrom::After(after)));
            let room = candidate.room.room;
            let page = match reader::page_on_reader(store, user, ReadAs::Member, room, from, PAGE_ENTRIES)
                .await
            {
                Ok(page) => page,
                Err(ReadError::Store(error)) => return Err(error),
                // Not a member any more.
                Err(ReadError::NotFound | ReadError::NotAMember | ReadError::Banned) => return Ok(Vec::new()),
            };
            for entry in &page.entries {
                after = entry.seq;
                if entry.kind == Kind::Edit {
                    let edited = |message: &&mut Unread| {
                        Some(message.seq) == entry.target && message.from == entry.from
                    };
                    if let (Some(message), Some(text)) = (found.iter_mut().find(edited), text_of(entry)) {
                        message.text = text;
                    }
                } else if is_old(entry.at)
                    && !blocked.contains(&entry.from)
                    && is_for(user, entry, candidate.only_mentions)
                {
                    let text = text_of(entry).unwrap_or_default();
                    found.push(Unread { seq: entry.seq, from: entry.from, text });
                }
            }
            if after >= page.head || page.entries.is_empty() {
                break;
            }
        }
        Ok(found)
    }

    /// What a mail says about one room.
    async fn part(
        &self,
        candidate: &Candidate,
        unread: &[Unread],
        choice: DigestChoice,
    ) -> Result<String, StoreError> {
        let mut authors: Vec<UserId> = unread.iter().map(|message| message.from).collect();
        authors.sort_unstable();
        authors.dedup();
        let names =
            self.store.users(&authors).await?.into_iter().map(|user| (user.user, format!("@{}", user.name)));
        let names: HashMap<UserId, String> = names.collect();
        let name_of = |user: &UserId| names.get(user).map_or("somebody", String::as_str);
        let what = counted(unread.len(), if candidate.only_mentions { "mention" } else { "message" });
        let title = if candidate.is_conversation {
            let names: Vec<&str> = authors.iter().map(name_of).collect();
            format!("{what} from {}", names.join(", "))
        } else {
            format!("{what} in {}", one_line(&candidate.room.name))
        };
        let mut part = format!("{title}\n{}/#/room/{}\n", self.public_url, candidate.room.room);
        if choice == DigestChoice::Messages {
            for message in unread.iter().take(MAX_TEXTS) {
                part += &format!("    {}: {}\n", name_of(&message.from), one_line(&message.text));
            }
        }
        Ok(part)
    }
}

/// What ends a user's digests without signing in.
pub(crate) fn end_token(digest: &Digest) -> String {
    format!("{}.{}", digest.user, EndSecret::from_bytes(digest.secret).text())
}

/// Whether this is a message that the user is told of.
fn is_for(user: UserId, entry: &Entry, only_mentions: bool) -> bool {
    let Some(body) = &entry.body else { return false };
    if entry.from == user || !ThreadReply::is_room_message(&entry.kind, entry.target, Some(body)) {
        return false;
    }
    let is_mentioned = |mentions: Mentions| mentions.room || mentions.users.contains(&user);
    !only_mentions || Mentions::of(&entry.kind, body).is_some_and(is_mentioned)
}

fn text_of(entry: &Entry) -> Option<String> {
    files::text_of(entry.body.as_ref()?)
}

fn counted(count: usize, what: &str) -> String {
    if count == 1 { format!("1 {what}") } else { format!("{count} {what}s") }
}

/// The beginning of a text without line breaks and control characters: what users write must not look like the mail's own lines.
fn one_line(text: &str) -> String {
    let words = text.split(|c: char| c.is_whitespace() || c.is_control()).filter(|word| !word.is_empty());
    let line = words.collect::<Vec<_>>().join(" ");
    match line.char_indices().nth(MAX_CHARS) {
        Some((end, _)) => format!("{}…", &line[..end]),
        None => line,
    }
}

//! Mails about unread messages: at most one every so many hours for each user who has chosen them.
//!
//! Every server looks for users whose next mail is due. Before it reads their rooms it claims them in the store, so that only one
//! server sends the mail. If that server crashes in between, the next mail has the same messages.

use std::{collections::HashMap, sync::Arc, time::Duration};

use actors::{Clock, rooms::is_group};
use protocol::{
    Entry, Millis, RoomId, Seq, UserId,
    client::HistoryFrom,
    current::CurrentMessage,
    entry::{Durability, Visibility},
    limits::PAGE_ENTRIES,
    mentions::Mentions,
    threads::ThreadReply,
};
use store::{
    Store, StoreError,
    emails::{Digest, DigestChoice, confirmed_email},
    history,
    members::{MemberRecord, RoomRecord, UserRoom},
    notifications::NotificationLevel,
    paging::joined_rooms,
    readable::Readable,
    reader::{ReadAs, ReadError},
    strangers::{is_from_stranger, know_each_other},
};
use tokio_util::sync::CancellationToken;

use crate::{
    auth::secret::EndSecret,
    mail::{self, Mail, Mailer},
    sign_in::sso::lacks_provider_session,
};

/// How often a server looks for users whose next mail is due.
const SEARCH_INTERVAL: Duration = Duration::from_secs(5 * 60);
/// If there is nothing to send to a user, their rooms are read again after this time.
const CHECK_INTERVAL: Millis = 60 * 60 * 1_000;
/// Younger messages wait for the next mail: people may just be reading them.
const MIN_AGE: Millis = 60 * 60 * 1_000;
/// Users who are read from the store at once.
const BATCH: usize = 100;
/// Most rooms in a mail. The next one has others, if these were read.
const MAX_LISTED: usize = 20;
/// Most direct rooms from strangers among them. They come last.
const MAX_FROM_STRANGERS: usize = 5;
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
    from: UserId,
    text: String,
}

/// A room with unread messages that may be for the user.
struct Candidate {
    room: RoomRecord,
    member: MemberRecord,
    /// How far the user has read.
    mark: Seq,
    /// Whether it is a direct room or a group conversation. These have no names of their own.
    is_conversation: bool,
    /// Whether only mentions are for the user, and not all messages.
    only_mentions: bool,
    /// The unread messages that mention the user by name.
    by_name: Vec<Seq>,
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

    /// The mail for a user; `None` without a confirmed address, without anything to say, or if their provider may have disabled them.
    async fn compose(&self, digest: &Digest) -> Result<Option<Mail>, StoreError> {
        let user = self.store.user(digest.user).await?.filter(|user| user.may_receive());
        let Some(user) = user else { return Ok(None) };
        let Some(email) = confirmed_email(&*self.store, &user).await? else { return Ok(None) };
        if lacks_provider_session(&*self.store, &user).await? {
            return Ok(None);
        }
        let blocked = self.store.blocked_by(user.user).await?;
        let (mut parts, mut from_strangers) = (Vec::new(), Vec::new());
        for candidate in self.candidates(user.user).await? {
            let unread = self.unread(user.user, &candidate, &blocked).await?;
            let Some(first) = unread.first() else { continue };
            if !is_from_stranger(&*self.store, &candidate.room, &candidate.member, first.from).await? {
                parts.push(self.part(&candidate, &unread, digest.choice).await?);
            } else if from_strangers.len() < MAX_FROM_STRANGERS {
                from_strangers.push(self.part(&candidate, &unread, digest.choice).await?);
            }
            if parts.len() == MAX_LISTED {
                break;
            }
        }
        parts.append(&mut from_strangers);
        parts.truncate(MAX_LISTED);
        let end = end_token(digest);
        Ok((!parts.is_empty()).then(|| mail::digest(&email, &self.public_url, &parts, &end)))
    }

    /// The rooms in which there may be something for the user, by the counts in the store.
    async fn candidates(&self, user: UserId) -> Result<Vec<Candidate>, StoreError> {
        let is_stored = |item: &UserRoom| item.room.durability == Durability::Durable;
        let rooms = joined_rooms(&*self.store, user, is_stored).await?.items;
        let ids: Vec<RoomId> = rooms.iter().map(|item| item.room.room).collect();
        let marks = self.store.read_marks(user, &ids).await?.into_iter().zip(&rooms);
        let marks: Vec<_> =
            marks.map(|(mark, item)| (item.room.room, mark.max(item.unread_after()))).collect();
        let logs = store::marks::count_unread(&*self.store, user, &marks).await?;
        let by_name = store::marks::mentions_in_rooms(&*self.store, user, &ids).await?;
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
            let by_name = by_name.iter().filter(|(room, seq)| *room == id && *seq > mark);
            let by_name: Vec<Seq> = by_name.map(|(_, seq)| *seq).collect();
            if unread.messages > 0 && (!only_mentions || unread.room_mentions > 0 || !by_name.is_empty()) {
                let UserRoom { room, member } = item;
                found.push(Candidate { room, member, mark, is_conversation, only_mentions, by_name });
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
        let is_wanted = |entry: &Entry| {
            is_old(entry.at) && !blocked.contains(&entry.from) && is_for(user, entry, candidate.only_mentions)
        };
        let (room, mut after, mut seqs) = (candidate.room.room, candidate.mark, Vec::new());
        for _ in 0..MAX_PAGES {
            let (store, from) = (Arc::clone(&self.store), Some(HistoryFrom::After(after)));
            let page = match history::page_on_reader(store, user, ReadAs::Member, room, from, PAGE_ENTRIES)
                .await
            {
                Ok(page) => page,
                Err(ReadError::Store(error)) => return Err(error),
                // Not a member any more.
                Err(ReadError::NotFound | ReadError::NotAMember | ReadError::Banned) => return Ok(Vec::new()),
            };
            after = page.entries.last().map_or(after, |entry| entry.seq);
            seqs.extend(page.entries.iter().filter(|entry| is_wanted(entry)).map(|entry| entry.seq));
            if after >= page.head || page.entries.is_empty() {
                break;
            }
        }
        seqs.extend(candidate.by_name.iter().filter(|seq| **seq > after));
        let Some(readable) = Readable::if_any(&*self.store, user, ReadAs::Member, room).await? else {
            return Ok(Vec::new());
        };
        let messages =
            readable.messages(&seqs).await?.into_iter().filter(|message| is_wanted(&message.entry));
        let unread = |message: CurrentMessage| Unread {
            from: message.entry.from,
            text: message.plain_text().unwrap_or_default(),
        };
        Ok(messages.map(unread).collect())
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
        let mut names = HashMap::new();
        for author in self.store.users(&authors).await? {
            let harmless = mail::without_link(&author.name);
            let is_kept = harmless == author.name
                || know_each_other(&*self.store, candidate.member.user, author.user).await?;
            names.insert(author.user, format!("@{}", if is_kept { author.name } else { harmless }));
        }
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
            for message in unread.iter().filter(|message| !message.text.is_empty()).take(MAX_TEXTS) {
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

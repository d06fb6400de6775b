//! Mails about unread messages: at most one every so many hours for each user who has chosen them.
//!
//! Every server looks for users whose next mail is due. Before it reads their rooms it claims them in the store, so that only one
//! server sends the mail. The mail counts as sent only when the mail server has accepted it; otherwise it is due again when the claim
//! ends. A server writes one mail at a time, just before it sends it, so a slow mail server delays digests and loses none.

mod unread;

use std::{
    collections::{BTreeSet, HashMap},
    sync::Arc,
    time::Duration,
};

use actors::{Clock, rooms::is_group};
use protocol::{
    Millis, RoomId, Seq, UserId,
    entry::{Durability, Visibility},
};
use store::{
    Store, StoreError,
    rules::{
        notifications::{
            inbox::{InboxRecord, KEPT_FOR},
            notify::NotificationRule,
        },
        people::strangers::{is_from_stranger, know_each_other},
    },
    traits::{
        documents::Records,
        emails::{Digest, DigestChoice, confirmed_email},
        members::{MemberRecord, RoomRecord, UserRoom},
        notifications::NotificationLevel,
        paging::joined_rooms,
    },
};
use tokio_util::sync::CancellationToken;

use self::unread::Unread;
use crate::{
    credentials::secret::EndSecret,
    mail,
    mail::{Mail, MailFailure},
    provider_sessions::lacks_provider_session,
};

/// How often a server looks for users whose next mail is due.
const SEARCH_INTERVAL: Duration = Duration::from_secs(5 * 60);
/// If there is nothing to send to a user, their rooms are read again after this time.
const CHECK_INTERVAL: Millis = 60 * 60 * 1_000;
/// Users who are read from the store at once.
const BATCH: usize = 1_000;
/// Most rooms in a mail. The mail says if there are more.
const MAX_LISTED: usize = 20;
/// Most direct rooms from strangers among them. They come last.
const MAX_FROM_STRANGERS: usize = 5;
/// Entries of a room, or mentions, that are examined together. The first such part with unread messages is listed, and the mail says
/// "at least".
const MAX_ENTRIES: usize = 1_000;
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
    /// The public URL of this server, with which links begin.
    pub public_url: String,
    /// Time between two mails to one user.
    pub interval: Millis,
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
    /// Whether the room's totals have such messages after the mark.
    has_counted: bool,
    /// The messages that mention the user by name or reply to them, in the room and in its threads. Some may be read.
    addressed: BTreeSet<Seq>,
    /// Whether there is more to examine than [`MAX_ENTRIES`].
    is_partial: bool,
}

impl Digests {
    /// Sends mails with `send` until `stop`.
    pub async fn run<F>(self, mut send: impl FnMut(Mail) -> F, stop: CancellationToken)
    where
        F: Future<Output = Result<(), MailFailure>>,
    {
        while stop.run_until_cancelled(tokio::time::sleep(SEARCH_INTERVAL)).await.is_some() {
            if let Some(Err(error)) = stop.run_until_cancelled(Box::pin(self.send_due(&mut send))).await {
                tracing::warn!(%error, "can't look for unread messages to mail: trying again in 5 minutes");
            }
        }
    }

    /// Sends the mails that are due. `send` makes one attempt to hand a mail to the mail server.
    ///
    /// # Errors
    /// When the store can't say whose mails are due, or a claim fails.
    pub async fn send_due<F>(&self, mut send: impl FnMut(Mail) -> F) -> Result<(), StoreError>
    where
        F: Future<Output = Result<(), MailFailure>>,
    {
        let mut after = None;
        loop {
            let now = self.clock.now();
            // Later times come from a clock that was ahead.
            let latest = now + self.interval + 2 * CHECK_INTERVAL;
            let due = self.store.due_digests(now, latest, after, BATCH).await?;
            for digest in &due {
                let now = self.clock.now();
                let claimed = Digest { next_at: now + CHECK_INTERVAL, ..digest.clone() };
                if self.store.claim_digest(digest.user, digest.next_at, claimed.next_at).await?
                    && let Some(mail) = self.current_mail(&claimed).await?
                    && send(mail).await != Err(MailFailure::Temporary)
                {
                    self.store.claim_digest(digest.user, claimed.next_at, now + self.interval).await?;
                }
            }
            let Some(last) = due.get(BATCH - 1) else { return Ok(()) };
            after = Some(last.user);
        }
    }

    /// `None` also if the user has chosen something else meanwhile.
    async fn current_mail(&self, claimed: &Digest) -> Result<Option<Mail>, StoreError> {
        let user = claimed.user;
        let mail = self.compose(claimed).await.unwrap_or_else(|error| {
            tracing::warn!(%user, %error, "can't read a user's unread messages: trying again in an hour");
            None
        });
        let Some(mail) = mail else { return Ok(None) };
        Ok((self.store.digest(user).await?.as_ref() == Some(claimed)).then_some(mail))
    }

    /// The mail for a user; `None` without a confirmed address, without anything to say, or if their provider may have disabled them.
    async fn compose(&self, digest: &Digest) -> Result<Option<Mail>, StoreError> {
        let user = self.store.user(digest.user).await?.filter(|user| user.may_receive());
        let Some(user) = user else { return Ok(None) };
        let Some(email) = confirmed_email(&*self.store, &user).await? else { return Ok(None) };
        if lacks_provider_session(&*self.store, &user).await? {
            return Ok(None);
        }
        let rule = NotificationRule::load(&*self.store, user.user, self.clock.now()).await?;
        let (mut parts, mut from_strangers, mut found) = (Vec::new(), Vec::new(), 0);
        for candidate in self.candidates(user.user, &rule).await? {
            let unread = unread::find(&*self.store, &candidate, &rule, self.clock.now()).await?;
            let Some(first) = unread.first() else { continue };
            found += 1;
            if !is_from_stranger(&*self.store, &candidate.room, &candidate.member, first.from).await? {
                parts.push(self.part(&candidate, &unread, digest.choice).await?);
            } else if from_strangers.len() < MAX_FROM_STRANGERS {
                from_strangers.push(self.part(&candidate, &unread, digest.choice).await?);
            }
            if parts.len() > MAX_LISTED {
                break;
            }
        }
        parts.append(&mut from_strangers);
        parts.truncate(MAX_LISTED);
        if found > parts.len() {
            parts.push("More rooms have unread messages for you.\n".to_owned());
        }
        let end = end_token(digest);
        Ok((!parts.is_empty()).then(|| mail::digest(&email, &self.public_url, &parts, &end)))
    }

    /// The rooms in which there may be something for the user, by the counts in the store.
    async fn candidates(&self, user: UserId, rule: &NotificationRule) -> Result<Vec<Candidate>, StoreError> {
        let is_stored = |item: &UserRoom| item.room.durability == Durability::Durable;
        let rooms = joined_rooms(&*self.store, user, is_stored).await?;
        let ids: Vec<RoomId> = rooms.iter().map(|item| item.room.room).collect();
        let marks = self.store.read_marks(user, &ids).await?.into_iter().zip(&rooms);
        let marks: Vec<_> =
            marks.map(|(mark, item)| (item.room.room, mark.max(item.unread_after()))).collect();
        let logs = store::traits::marks::count_unread(&*self.store, user, &marks).await?;
        let mut addressed = self.addressed(user, &ids).await?;
        let mut found = Vec::new();
        for (UserRoom { room, member }, (mark, log)) in rooms.into_iter().zip(logs) {
            let is_conversation = room.visibility == Visibility::Direct || is_group(room.room);
            let (only_mentions, unread) = match rule.level(room.room, is_conversation) {
                NotificationLevel::All => (false, log.unread().messages),
                NotificationLevel::Mentions => (true, log.unread().room_mentions),
                NotificationLevel::Nothing => continue,
            };
            let addressed = addressed.remove(&room.room).unwrap_or_default();
            let is_partial =
                addressed.len() > MAX_ENTRIES || unread > 0 && log.head > mark + MAX_ENTRIES as u64;
            if unread > 0 || !addressed.is_empty() {
                let has_counted = unread > 0;
                found.push(Candidate {
                    room,
                    member,
                    mark,
                    is_conversation,
                    only_mentions,
                    has_counted,
                    addressed,
                    is_partial,
                });
            }
        }
        Ok(found)
    }

    /// [`Candidate::addressed`] of these rooms. Only the inbox has the mentions in threads.
    async fn addressed(
        &self,
        user: UserId,
        rooms: &[RoomId],
    ) -> Result<HashMap<RoomId, BTreeSet<Seq>>, StoreError> {
        let by_name = store::traits::marks::mentions_in_rooms(&*self.store, user, rooms).await?;
        let mut inbox = Records::<InboxRecord>::new(&*self.store).list_all(user.as_u128()).await?;
        let since = self.clock.now().saturating_sub(KEPT_FOR);
        inbox.retain(|record| record.reaction.is_none() && record.at > since);
        let by_name = by_name.into_iter().map(|(room, mention)| (room, mention.seq));
        let mut addressed: HashMap<RoomId, BTreeSet<Seq>> = HashMap::new();
        for (room, seq) in inbox.iter().map(|record| (record.room, record.seq)).chain(by_name) {
            addressed.entry(room).or_default().insert(seq);
        }
        Ok(addressed)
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
        let what = if candidate.is_partial { format!("At least {what}") } else { what };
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

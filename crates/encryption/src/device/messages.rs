//! Seals what the user writes, and decides what to show of each entry.

use std::collections::BTreeSet;

use protocol::{
    Body, ErrorCode, Kind, RoomId, Seq,
    current::{CurrentMessage, MAX_MESSAGES},
    encryption::COMMIT,
};
use serde::Deserialize;

use super::{
    Device,
    plan::Intent,
    room::Room,
    rooms::Updated,
    seen::{PAGE, Seen},
};
use crate::{
    api::Certificate,
    attachments,
    crypto::hash,
    error::{Error, require},
    host::Host,
    message::{Content, Original, SealedBody},
    status::{Access, Draft, Opened},
};

#[derive(Deserialize)]
pub(super) struct MessageList {
    pub(super) items: Vec<CurrentMessage>,
}

/// Writing and reading.
impl<H: Host> Device<H> {
    /// Returns the body to send. If the server refuses it as `stale_keys`, call again with `refresh`; otherwise this rarely needs
    /// the network, except for edits.
    ///
    /// # Errors
    /// [`Error::Locked`], [`Error::NoAccess`] or [`Error::TooLarge`]; `not_found` for an edit of a message that is deleted or unreadable.
    pub async fn seal(&mut self, room: RoomId, draft: &Draft, refresh: bool) -> Result<Body, Error> {
        require(has_content(&draft.kind), "only messages, replies, edits and reactions are sealed")?;
        let (body, files) = attachments::hide(&draft.kind, &draft.body);
        let body = match (&draft.kind, draft.target) {
            (Kind::Edit, Some(target)) => self.original(room, target).await?.add_to(&body),
            _ => body,
        };
        let (mut account, mut room) = (self.load_account().await?, self.load_room(room).await?);
        let newest = Seen::new(self, &room).newest().await?.map_or(0, |(seq, _)| seq);
        let is_long = |room: &Room| {
            room.keyring.commits.last().is_some_and(|head| newest.saturating_sub(head.seq) > PAGE)
        };
        let is_ready = self.me(&account).is_ok_and(|me| room.is_member(&me.certificate))
            && !room.has_lost_device(account.key_box()?)
            && room.is_backed_up(&account)
            && !room.needs_commit;
        if refresh || is_long(&room) || !is_ready {
            Updated { account, room, .. } = self.update(room.id, Intent::Write).await?;
        }
        if is_long(&room) {
            Updated { account, room, .. } = self.update(room.id, Intent::Renew).await?;
        }
        let me = self.me(&account)?;
        let key = room.key.as_ref().filter(|_| room.is_member(&me.certificate)).ok_or(Error::NoAccess)?;
        let mut reader = Reader::new(self, &room);
        reader.look_up(draft.target.into_iter().collect()).await?;
        let content = Content {
            author: me.certificate.clone(),
            id: hash("message id", &draft.id).0,
            kind: draft.kind.clone(),
            target: draft.target,
            target_id: if let Some(target) = draft.target { reader.seen.at(target).await? } else { None },
            after: reader.seen.newest().await?,
            body,
        };
        content.seal(room.id, room.keyring.head(), key, &me, &files)
    }

    /// Says what to show of each entry. Pass all entries of an encrypted room, also those that are not sealed. If anything is
    /// missing or wrong, the room is synchronised first.
    pub async fn open(&mut self, room: RoomId, entries: &[CurrentMessage]) -> Result<Vec<Opened>, Error> {
        let known = self.load_room(room).await?;
        let (opened, seen) = Reader::new(self, &known).open(entries).await?;
        let last_commit = known.keyring.commits.last().map_or(0, |head| head.seq);
        let is_behind = opened.contains(&Opened::Waiting)
            || entries.iter().any(|one| one.entry.kind.as_str() == COMMIT && one.entry.seq > last_commit);
        let is_odd = |one: &Opened| {
            matches!(one, Opened::Rejected { .. } | Opened::Decrypted { is_out_of_place: true, .. })
        };
        if !is_behind && !opened.iter().any(is_odd) {
            return seen.store().await.map(|()| opened);
        }
        let failure = self.update(room, Intent::Read).await.err().filter(|error| *error != Error::Locked);
        let known = self.load_room(room).await?;
        let (opened, seen) = Reader::new(self, &known).open(entries).await?;
        match failure {
            Some(error) if opened.contains(&Opened::Waiting) => Err(error),
            _ => seen.store().await.map(|()| opened),
        }
    }

    /// Reads a message that the user edits.
    async fn original(&mut self, room: RoomId, seq: Seq) -> Result<Original, Error> {
        let mut found = self.messages(room, &[seq]).await?;
        found.retain(|message| message.entry.kind.is_message() && message.entry.body.is_some());
        match found.first().zip(Box::pin(self.open(room, &found)).await?.first()) {
            Some((message, Opened::Decrypted { body, .. })) => Ok(Original::of(&message.entry, Some(body))),
            Some((message, Opened::Unchanged)) => {
                Ok(Original::of(&message.entry, message.entry.body.as_ref()))
            }
            Some((_, Opened::Waiting)) if self.sync_room(room).await?.access != Access::Ready => {
                Err(Error::NoAccess)
            }
            // Its key may never come, and later messages must not wait for it.
            Some(_) | None => Err(Error::Refused {
                code: ErrorCode::NotFound,
                message: "this device can't read the message".to_owned(),
            }),
        }
    }

    async fn messages(&self, room: RoomId, seqs: &[Seq]) -> Result<Vec<CurrentMessage>, Error> {
        let list = seqs.iter().map(Seq::to_string).collect::<Vec<_>>().join(",");
        let MessageList { mut items } = self.get(format!("/v1/rooms/{room}/messages?seqs={list}")).await?;
        items.retain(|message| seqs.contains(&message.entry.seq));
        Ok(items)
    }
}

fn has_content(kind: &Kind) -> bool {
    kind.is_sendable() && *kind != Kind::Deletion
}

fn rejected(error: Error) -> Opened {
    Opened::Rejected { reason: error.to_string() }
}

/// A message that its author has signed for this room, epoch, kind and target.
struct Authentic {
    content: Content,
    body: Body,
    /// The place of the commit that began its epoch.
    commit: Seq,
    is_out_of_place: bool,
}

/// Opens the entries of one call.
struct Reader<'a, H> {
    device: &'a Device<H>,
    room: &'a Room,
    seen: Seen<'a, H>,
    /// Those whose signatures are checked.
    certificates: Vec<Certificate>,
}

impl<'a, H: Host> Reader<'a, H> {
    fn new(device: &'a Device<H>, room: &'a Room) -> Self {
        Self { device, room, seen: Seen::new(device, room), certificates: Vec::new() }
    }

    /// Notes the places of all messages first, since they may refer to each other in any order.
    async fn open(mut self, entries: &[CurrentMessage]) -> Result<(Vec<Opened>, Seen<'a, H>), Error> {
        let mut read = Vec::new();
        for entry in entries {
            read.push(self.read(entry).await?);
        }
        let contents = read.iter().flatten().map(|message| &message.content);
        let mut targets: BTreeSet<_> =
            contents.filter_map(|content| content.target_id.and(content.target)).collect();
        entries.iter().for_each(|one| _ = targets.remove(&one.entry.seq));
        self.look_up(targets).await?;
        let mut opened = Vec::new();
        for (entry, message) in entries.iter().zip(read) {
            opened.push(match message {
                Ok(message) => self.check_references(entry, message).await?,
                Err(other) => other,
            });
        }
        Ok((opened, self.seen))
    }

    /// Reads those of these messages that were not seen yet. Without the network, references to them stay unchecked.
    async fn look_up(&mut self, seqs: BTreeSet<Seq>) -> Result<(), Error> {
        let mut unseen = Vec::new();
        for seq in seqs {
            unseen.extend(self.seen.at(seq).await?.is_none().then_some(seq));
        }
        for seqs in unseen.chunks(MAX_MESSAGES) {
            let Ok(messages) = self.device.messages(self.room.id, seqs).await else { break };
            for message in messages {
                self.read(&message).await?.ok();
            }
        }
        Ok(())
    }

    /// Decrypts an entry and notes its place. The inner error is what to show instead.
    async fn read(&mut self, current: &CurrentMessage) -> Result<Result<Authentic, Opened>, Error> {
        let mut message = match self.decrypt(current) {
            Ok(message) => message,
            other => return Ok(other),
        };
        let seq = current.entry.seq;
        let id = if current.edited_at.is_some() {
            message.content.target_id
        } else {
            Some(message.content.message_id())
        };
        let Some(id) = id else { return Ok(Ok(message)) };
        let elsewhere = self.seen.elsewhere(id, seq, message.commit).await?;
        if elsewhere.is_some_and(|first| first < seq) {
            return Ok(Err(rejected(Error::invalid("it repeats an earlier message"))));
        }
        message.is_out_of_place = self.seen.note(seq, id).await? || elsewhere.is_some();
        Ok(Ok(message))
    }

    fn decrypt(&mut self, current: &CurrentMessage) -> Result<Authentic, Opened> {
        let (entry, keyring) = (&current.entry, &self.room.keyring);
        // The server empties edits of messages that the user may not read.
        let is_empty = |body: &Body| entry.kind == Kind::Edit && body.as_json() == "{}";
        let body = entry
            .body
            .as_ref()
            .filter(|body| has_content(&entry.kind) && !is_empty(body))
            .ok_or(Opened::Unchanged)?;
        let is_before = entry.seq < keyring.commit(1).ok_or(Opened::Waiting)?.seq;
        let sealed: SealedBody = match body.parse() {
            Ok(sealed) if !is_before || current.edited_at.is_some() => sealed,
            _ if is_before => return Err(Opened::Unchanged),
            _ => return Err(rejected(Error::invalid("it is not encrypted"))),
        };
        let commit = keyring.commit(sealed.commit).ok_or(Opened::Waiting)?;
        let is_in_epoch = commit.key == sealed.key
            && (commit.seq < entry.seq || current.edited_at.is_some())
            && keyring.commit(commit.number + 1).is_none_or(|next| entry.seq < next.seq);
        require(is_in_epoch, "its key is not the newest at its place").map_err(rejected)?;
        let known =
            self.room.known.as_ref().filter(|known| commit.epoch <= known.epoch).ok_or(Opened::Waiting)?;
        let is_withheld =
            known.roster.person(self.device.user).is_some_and(|me| commit.epoch < me.reads_from);
        let key = keyring.key(commit).ok_or(if is_withheld { Opened::Withheld } else { Opened::Waiting })?;

        let content = Content::open(&sealed, key, entry.from).map_err(rejected)?;
        let is_member =
            known.is_author(&content.author.identity, key.epoch) && self.is_valid(&content.author);
        require(is_member, "it is signed with keys that were not let in").map_err(rejected)?;
        check_place(&content, current).map_err(rejected)?;
        let body = content.body(current.edited_at.map(|_| entry)).map_err(rejected)?;
        Ok(Authentic { content, body, commit: commit.seq, is_out_of_place: false })
    }

    fn is_valid(&mut self, certificate: &Certificate) -> bool {
        if !self.certificates.contains(certificate) && certificate.is_valid() {
            self.certificates.push(certificate.clone());
        }
        self.certificates.contains(certificate)
    }

    /// Compares what the author had at other places with what this device has there.
    async fn check_references(
        &mut self,
        current: &CurrentMessage,
        message: Authentic,
    ) -> Result<Opened, Error> {
        let Authentic { content, body, mut is_out_of_place, .. } = message;
        if let Some(target) = content.target
            && let Some(seen) = self.seen.at(target).await?
        {
            let edits_other = content.kind == Kind::Edit && seen.author != content.message_id().author;
            if edits_other || content.target_id.is_some_and(|meant| meant != seen) {
                return Ok(rejected(Error::invalid("it is about another message")));
            }
        }
        if let Some((seq, id)) = content.after {
            is_out_of_place |= seq >= current.entry.seq && current.edited_at.is_none();
            is_out_of_place |= self.seen.at(seq).await?.is_some_and(|seen| seen != id);
        }
        Ok(Opened::Decrypted { body, is_out_of_place })
    }
}

/// An edited message has the body of its newest edit.
fn check_place(content: &Content, current: &CurrentMessage) -> Result<(), Error> {
    let entry = &current.entry;
    let place = if current.edited_at.is_some() {
        (&Kind::Edit, Some(entry.seq))
    } else {
        (&entry.kind, entry.target)
    };
    require((&content.kind, content.target) == place, "its author gave it another kind or target")?;
    let is_own = content.target_id.is_none_or(|target| target.author == entry.from.to_bytes());
    require(content.kind != Kind::Edit || is_own, "it edits somebody else's message")
}

//! Messages that come with a key of their own. The server does for them what clients otherwise do: it finds whom the text mentions,
//! and keeps what an edit does not name.
//!
//! The key is the message's writer, so the room's log remembers it for as long as the room exists.

use std::collections::{BTreeSet, HashMap};

use actors::{rooms::NewEntry, session::Refusal};
use protocol::{
    Body, ErrorCode, Kind, Millis, RoomId, Seq, UserId,
    current::{REPLACED, TRUSTED},
    encryption::is_sealed,
    entry::Durability,
    markup,
    mentions::{MAX_USERS, Mentions},
    threads::ThreadReply,
};
use serde_json::{Map, Value, json};
use store::{
    records::request_writers::request_writer,
    rules::{people::member_search::MemberSearch, programs::backends::BackendId},
    traits::{
        accounts::AccountKind,
        members::{MemberState, RoomRecord},
    },
};

use super::{Messages, root_of};
use crate::{error::Error, team::groups::UserGroup};

/// The name that always stands for everybody in the room.
const EVERYBODY: &str = "room";
/// Names that do so unless a member has them.
const ALIASES_OF_EVERYBODY: [&str; 3] = ["here", "channel", "everyone"];

type Fields = Map<String, Value>;

impl Messages {
    /// Completes an entry whose writer is its key, and appends it. A repeat has the same result as the first attempt.
    ///
    /// # Errors
    /// Those of the room; `conflict` if the key belongs to another message.
    pub async fn post_keyed(&self, room: RoomId, sent: NewEntry) -> Result<(Seq, Millis), Error> {
        let mut entry = sent.clone();
        match self.complete(room, &mut entry).await {
            // An earlier attempt may have been stored before the reason arose. The room knows.
            Err(Error::Refused(refusal))
                if matches!(
                    refusal.code,
                    ErrorCode::NotFound | ErrorCode::NotAMember | ErrorCode::Banned
                ) =>
            {
                entry = sent.clone();
            }
            completed => completed?,
        }
        if self.rooms.durability(room).await.is_ok_and(|durability| durability == Durability::Ephemeral) {
            // Such a room has space for few writers, and forgets these at once.
            entry.writer = request_writer(entry.writer.as_u128());
        }
        match self.rooms.post(room, entry).await {
            Err(refusal) if matches!(refusal.code, ErrorCode::Stored | ErrorCode::Conflict) => {
                self.first_attempt(room, &sent, refusal.seq).await
            }
            posted => Ok(posted?),
        }
    }

    /// The entry that has this key, if it is the same message. Its body may have been completed differently.
    async fn first_attempt(
        &self,
        room: RoomId,
        sent: &NewEntry,
        seq: Option<Seq>,
    ) -> Result<(Seq, Millis), Error> {
        let not_yet = || {
            Refusal::new(ErrorCode::Unavailable, "the first attempt is still being stored").retry_after(100)
        };
        let seq = match seq {
            Some(seq) => seq,
            None => self.store.writer_mark(room, sent.writer).await?.ok_or_else(not_yet)?.seq,
        };
        let Some(row) = self.store.rows_at(room, &[seq].into()).await?.pop() else {
            let expired =
                Refusal::new(ErrorCode::Stored, "a message with this key was stored, and has expired");
            return Err(Refusal { definite: false, seq: Some(seq), ..expired }.into());
        };
        let (stored, said) = (row.body.as_ref().map(fields_of), fields_of(&sent.body));
        let has_same_fields = |stored: Fields| {
            let is_same =
                |(name, value): (&String, &Value)| value.is_null() || stored.get(name) == Some(value);
            row.kind == Kind::Deletion || stored.contains_key(REPLACED) || said.iter().all(is_same)
        };
        let has_same_target =
            row.target == sent.target || ThreadReply::of(&sent.kind, sent.target, &sent.body).is_some();
        if (row.from, row.n, &row.kind) == (sent.user, 1, &sent.kind)
            && has_same_target
            && stored.is_none_or(has_same_fields)
        {
            Ok((seq, row.at))
        } else {
            Err(Error::new(ErrorCode::Conflict, "this key was used for another message"))
        }
    }

    async fn complete(&self, room: RoomId, entry: &mut NewEntry) -> Result<(), Error> {
        if is_sealed(&entry.body) {
            return Ok(());
        }
        let mut fields = fields_of(&entry.body);
        let target = match entry.target.filter(|_| matches!(entry.kind, Kind::Reply | Kind::Edit)) {
            Some(seq) => {
                self.rooms.messages(entry.user, room, &[seq]).await?.pop().map(|message| message.entry)
            }
            None => None,
        };
        if entry.kind == Kind::Edit {
            let mut kept =
                target.and_then(|message| message.body).as_ref().map(fields_of).unwrap_or_default();
            // Only a backend writes these.
            kept.retain(|name, _| ![TRUSTED, REPLACED].contains(&name.as_str()));
            kept.extend(fields);
            kept.retain(|_, value| !value.is_null());
            fields = kept;
        } else if entry.kind.is_message() {
            let is_in_thread = ThreadReply::of(&entry.kind, entry.target, &entry.body).is_some();
            if is_in_thread {
                entry.target = target.as_ref().map(root_of).or(entry.target);
            }
            if fields.get("mentions").is_none_or(Value::is_null) {
                let replied_to = target.filter(|_| !is_in_thread).map(|message| message.from);
                self.add_mentions(room, entry.user, replied_to, &mut fields).await?;
            }
        }
        entry.body =
            Body::new(&fields.into()).map_err(|error| Error::new(ErrorCode::TooLarge, error.to_string()))?;
        Ok(())
    }

    /// Adds `mentions` for the members and groups that the text names, and `groups`.
    async fn add_mentions(
        &self,
        room: RoomId,
        author: UserId,
        replied_to: Option<UserId>,
        fields: &mut Fields,
    ) -> Result<(), Error> {
        let names = BTreeSet::from_iter(
            fields.get("text").and_then(Value::as_str).map(markup::names).unwrap_or_default(),
        );
        Error::limit(
            names.len(),
            MAX_USERS,
            format!("a message names at most {MAX_USERS} users and groups"),
        )?;
        let (mut users, mut mentions_room, mut groups) =
            (BTreeSet::from_iter(replied_to), false, BTreeSet::new());
        if !names.is_empty() {
            let record = self.joined_room(room, author).await?;
            let members = self.members_named(&record, author, &names).await?;
            for name in &names {
                let stands_for = |wanted: &[&str]| {
                    markup::person_in(name, |name| wanted.contains(&name).then_some(())).is_some()
                };
                let member = markup::person_in(name, |name| members.get(name).copied());
                if stands_for(&[EVERYBODY]) || member.is_none() && stands_for(&ALIASES_OF_EVERYBODY) {
                    mentions_room = true;
                } else if let Some(member) = member {
                    users.insert(member);
                } else {
                    groups.insert(name);
                }
            }
        }
        let groups = self.groups_named(author, &groups).await?;
        for member in BTreeSet::from_iter(groups.iter().flat_map(|group| &group.members)) {
            users.extend(
                self.store.member(room, *member).await?.filter(|it| it.is_joined()).map(|it| it.user),
            );
        }
        users.remove(&author);
        Error::limit(users.len(), MAX_USERS, format!("a message mentions at most {MAX_USERS} users"))?;
        if mentions_room || !users.is_empty() {
            fields.insert(
                "mentions".to_owned(),
                json!(Mentions { users: Vec::from_iter(users), room: mentions_room }),
            );
        }
        if !groups.is_empty() {
            fields.entry("groups").or_insert(json!(Vec::from_iter(groups.iter().map(|group| &group.name))));
        }
        Ok(())
    }

    async fn joined_room(&self, room: RoomId, user: UserId) -> Result<RoomRecord, Error> {
        let (record, member) = tokio::try_join!(self.store.room(room), self.store.member(room, user))?;
        let record = record.filter(|_| member.is_some_and(|member| member.is_joined()));
        record.ok_or_else(|| Error::new(ErrorCode::NotAMember, "you are not a member of this room"))
    }

    async fn members_named(
        &self,
        room: &RoomRecord,
        author: UserId,
        names: &BTreeSet<String>,
    ) -> Result<HashMap<String, UserId>, Error> {
        let sees_accounts = BackendId::of_user(author).is_none();
        let search = MemberSearch { store: &*self.store, room, state: MemberState::Joined, sees_accounts };
        let found =
            search.by_names(&Vec::from_iter(names.iter().map(|name| name.trim_start_matches('@')))).await?;
        Ok(found.into_iter().map(|(name, (member, _))| (name, member.user)).collect())
    }

    /// Groups are known only to full members of the server.
    async fn groups_named(&self, author: UserId, names: &BTreeSet<&String>) -> Result<Vec<UserGroup>, Error> {
        if names.is_empty()
            || self
                .store
                .user(author)
                .await?
                .is_none_or(|account| matches!(account.kind, AccountKind::Guest | AccountKind::BackendUser))
        {
            return Ok(Vec::new());
        }
        let mut all = self.store.records::<UserGroup>().list(0).await?;
        let named = |name: &&String| {
            markup::person_in(name, |name| {
                all.iter().any(|group| group.name == name).then(|| name.to_owned())
            })
        };
        let named = BTreeSet::from_iter(names.iter().filter_map(named));
        all.retain(|group| named.contains(&group.name));
        Ok(all)
    }
}

fn fields_of(body: &Body) -> Fields {
    body.parse().unwrap_or_default()
}

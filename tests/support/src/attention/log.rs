//! What a room's log means for the counts of one user.

use std::{
    collections::{BTreeMap, BTreeSet, HashMap},
    ops::RangeInclusive,
};

use protocol::{
    Entry, Kind, Millis, Seq, UserId,
    entry::{Membership, MembershipChange},
    mentions::Mentions,
    threads::ThreadReply,
    unread::{keeps_read_mark, marks_read},
};

/// How long a deleted message may still count without faults, in milliseconds: a server may have to read the deletion in the database.
const DELETION_LAG: Millis = 5_000;
/// Bytes of a text by which a preview is compared. A preview may cut the rest.
const COMPARED_BYTES: usize = 24;

/// The start of an entry's text; `None` if it has no body.
pub(super) fn text_start(entry: &Entry) -> Option<String> {
    let text = protocol::files::text_of(entry.body.as_ref()?).unwrap_or_default();
    Some(text[..text.floor_char_boundary(COMPARED_BYTES)].to_owned())
}

/// A room's log, as far as counts and previews follow from it. All lists are in order.
#[derive(Debug, Default)]
pub struct Log {
    /// The time and the [`text_start`] of each entry.
    pub(super) entries: BTreeMap<Seq, (Millis, Option<String>)>,
    /// The messages that the room shows, and those of them that mention everybody.
    pub(super) messages: Vec<Seq>,
    room_mentions: Vec<Seq>,
    authors: HashMap<Seq, UserId>,
    /// The messages whose bodies are erased. They may have mentioned anybody.
    erased: Vec<Seq>,
    /// The first deletion of each deleted entry.
    pub(super) deleted: BTreeMap<Seq, Seq>,
    users: HashMap<UserId, UserFacts>,
}

#[derive(Debug, Default)]
pub(super) struct UserFacts {
    /// The messages that mention the user by name.
    mentions: Vec<Seq>,
    /// The user's messages that may have left their read mark where it was.
    own: Vec<Seq>,
    /// The field `shown` of the user's messages: the last entry that their device had when it wrote them.
    pub(super) shown: BTreeMap<Seq, Seq>,
    /// The user's joins and other messages, each of which is a read mark.
    pub(super) marks: Vec<Seq>,
    pub(super) last_join: Seq,
    /// From each removal to the next join.
    pub(super) absences: Vec<(Seq, Seq)>,
}

#[derive(serde::Deserialize)]
struct Shown {
    shown: Seq,
}

fn between(seqs: &[Seq], after: Seq, upto: Seq) -> &[Seq] {
    let count = |limit: Seq| seqs.partition_point(|seq| *seq <= limit);
    &seqs[count(after.min(upto))..count(upto)]
}

impl Log {
    /// Takes the next entry.
    pub fn add(&mut self, entry: &Entry) {
        let Entry { seq, from, target, ref kind, ref body, .. } = *entry;
        self.entries.insert(seq, (entry.at, text_start(entry)));
        if let (Kind::Deletion, Some(target)) = (kind, target) {
            self.deleted.entry(target).or_insert(seq);
        }
        let change = body.as_ref().filter(|_| *kind == Kind::Membership).and_then(|body| body.parse().ok());
        if let Some(MembershipChange { user, change, .. }) = change {
            self.users.entry(user).or_default().change(seq, change);
        }
        if !ThreadReply::is_room_message(kind, target, body.as_ref()) {
            return;
        }
        self.messages.push(seq);
        self.authors.insert(seq, from);
        self.erased.extend(body.is_none().then_some(seq));
        let mentions = body.as_ref().and_then(|body| Mentions::of(kind, body)).unwrap_or_default();
        self.room_mentions.extend(mentions.room.then_some(seq));
        mentions.by_name(from).for_each(|user| self.users.entry(user).or_default().mentions.push(seq));
        let author = self.users.entry(from).or_default();
        author.marks.extend(marks_read(kind, target, body.as_ref()).then_some(seq));
        let shown = body.as_ref().and_then(|body| body.parse::<Shown>().ok()).map(|body| (seq, body.shown));
        author.own.extend((shown.is_some() || body.as_ref().is_some_and(keeps_read_mark)).then_some(seq));
        author.shown.extend(shown);
    }

    /// Whether this message of the user would skip another user's message that they were not shown, if it moved their read mark
    /// from `mark`.
    pub(super) fn would_skip(&self, user: UserId, seq: Seq, mark: Seq) -> bool {
        let is_of_others = |seq: &Seq| !self.deleted.contains_key(seq) && self.authors[seq] != user;
        let skips =
            |shown: &Seq| between(&self.messages, mark.max(*shown), seq).iter().rev().any(is_of_others);
        self.user(user).shown.get(&seq).is_some_and(skips)
    }

    pub(super) fn head(&self) -> Seq {
        self.entries.last_key_value().map_or(0, |(seq, _)| *seq)
    }

    pub(super) fn user(&self, user: UserId) -> &UserFacts {
        static NONE: UserFacts = UserFacts {
            mentions: Vec::new(),
            own: Vec::new(),
            shown: BTreeMap::new(),
            marks: Vec::new(),
            last_join: 0,
            absences: Vec::new(),
        };
        self.users.get(&user).unwrap_or(&NONE)
    }

    /// The messages between two entries that are news for a user, and those of them that mention the user or everybody.
    pub(super) fn news(
        &self,
        user: UserId,
        ticked: &BTreeSet<Seq>,
        after: Seq,
        upto: Seq,
    ) -> (u64, Vec<Seq>) {
        let UserFacts { mentions, own, .. } = self.user(user);
        let is_news = |seq: &&Seq| {
            !self.deleted.contains_key(seq) && own.binary_search(seq).is_err() && !ticked.contains(seq)
        };
        let mentions = between(mentions, after, upto).iter().chain(between(&self.room_mentions, after, upto));
        let mut mentions = Vec::from_iter(mentions.filter(is_news).copied());
        mentions.sort_unstable();
        (between(&self.messages, after, upto).iter().filter(is_news).count() as u64, mentions)
    }

    /// The counts of unread messages and of mentions that follow from a mark, one of these heads, and deletions and ticks that existed. During
    /// faults a server may also lack mentions by name. Unless `is_calm`, it may have missed any deletion.
    pub(super) fn allowed(
        &self,
        user: UserId,
        ticked: &BTreeSet<Seq>,
        mark: Seq,
        heads: &RangeInclusive<Seq>,
        is_calm: bool,
    ) -> [RangeInclusive<u64>; 2] {
        let (lowest, highest) = (*heads.start(), *heads.end());
        let (fewest, mentions) = self.news(user, ticked, mark, lowest);
        let time = |seq: Seq| self.entries.get(&seq).map_or(0, |(at, _)| *at);
        let is_known = |by: &Seq| is_calm && *by <= lowest && time(*by) + DELETION_LAG <= time(lowest);
        let most = |seqs: &[Seq]| {
            between(seqs, mark, highest)
                .iter()
                .filter(|seq| !self.deleted.get(seq).is_some_and(is_known))
                .count() as u64
        };
        let of_room =
            mentions.iter().filter(|seq| self.room_mentions.binary_search(seq).is_ok()).count() as u64;
        let mentioning = [&self.room_mentions, &self.user(user).mentions, &self.erased];
        [fewest..=most(&self.messages), of_room..=mentioning.into_iter().map(|seqs| most(seqs)).sum()]
    }
}

impl UserFacts {
    fn change(&mut self, seq: Seq, change: Membership) {
        match (change, self.absences.last_mut().filter(|(_, until)| *until == Seq::MAX)) {
            (Membership::Joined, absence) => {
                absence.into_iter().for_each(|(_, until)| *until = seq);
                self.marks.push(seq);
                self.last_join = seq;
            }
            (Membership::Left | Membership::Kicked | Membership::Banned, None) => {
                self.absences.push((seq, Seq::MAX))
            }
            _ => {}
        }
    }
}

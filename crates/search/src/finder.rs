//! Answers queries: asks the index for messages, and shows those that the log has and the user may read.

use std::{
    cmp::Reverse,
    collections::{BTreeMap, BTreeSet, HashMap, HashSet},
    sync::Arc,
};

use futures_util::{StreamExt, TryStreamExt, stream};
use protocol::{Entry, Kind, Millis, RoomId, Seq, UserId, limits::MAX_COUNTER, threads::ThreadReply};
use store::{
    Store, StoreError,
    rules::reading::{readable::Readable, reader::ReadAs},
};

use crate::{
    document::{Content, content, mentions_of},
    excerpt::{Part, excerpt},
    index::{Candidate, Candidates, IndexError, IndexQuery, MessageIndex, Place},
    query::Term,
    words::{Word, words},
};

/// The newest messages among which the best are chosen.
pub const BEST_OF: usize = 200;
/// How often the index is asked for one page, if the log has none of what it found.
const MAX_ROUNDS: usize = 4;
/// Rooms that are read at the same time.
const CONCURRENT: usize = 3;
/// Up to so many rooms, the user's rights are looked up before the index is asked at all. So not even the time of an answer
/// tells strangers what a room has.
const FEW_ROOMS: usize = 10;
/// Rows per query for what the index doesn't have yet.
const TAIL_ROWS: usize = 1000;
/// The rows of a room that the index may lack. If there are more, the room's messages are not found yet: their edits are unknown.
const MAX_TAIL: usize = 4 * TAIL_ROWS;

/// The order of hits.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default)]
pub enum Sort {
    /// The newest first.
    #[default]
    Newest,
    /// Of the newest [`BEST_OF`], those first that have the words more often, side by side and in short texts. One page.
    Best,
}

/// What a user looks for.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Search {
    /// Who asks.
    pub user: UserId,
    /// Which messages. `limit` is the size of the page.
    pub query: IndexQuery,
    /// In which order.
    pub sort: Sort,
}

/// A message that was found.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Hit {
    /// The room.
    pub room: RoomId,
    /// The message.
    pub seq: Seq,
    /// When it was sent.
    pub at: Millis,
    /// Who has sent it.
    pub from: UserId,
    /// The message that began the thread, if it is a reply in one.
    pub thread: Option<Seq>,
    /// Whether it was edited.
    pub is_edited: bool,
    /// Its text around the words.
    pub text: Vec<Part>,
    /// The names of its files.
    pub files: Vec<Vec<Part>>,
}

/// A page of hits.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Hits {
    /// In the order of the search.
    pub items: Vec<Hit>,
    /// Where the next page begins; `None` on the last one.
    pub next: Option<Place>,
    /// Whether the index lacks much of one of the rooms. In a cluster, another server may be indexing it.
    pub is_partial: bool,
}

/// Why a search failed.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub enum SearchError {
    /// The index failed.
    #[error(transparent)]
    Index(#[from] IndexError),
    /// The store failed.
    #[error(transparent)]
    Store(#[from] StoreError),
}

/// Answers queries. Cheap to clone.
#[derive(Clone)]
pub struct Finder {
    store: Arc<dyn Store>,
    index: Arc<dyn MessageIndex>,
}

/// The newest edit of each message.
type Edits = HashMap<Seq, Seq>;

/// The candidates of one room, as the user may read them.
#[derive(Default)]
struct CandidateEntries {
    /// The messages and their newest edits.
    entries: BTreeMap<Seq, Entry>,
    edits: Edits,
}

/// What the user may read of the rooms that were looked up; `None`: nothing.
type Rights<'a> = HashMap<RoomId, Option<Readable<'a>>>;

/// What the index finds, as the log has it.
struct Confirmed {
    hits: Vec<(Place, Hit)>,
    /// Where to continue.
    next: Option<Place>,
    is_partial: bool,
}

impl Finder {
    /// A finder for this log and its index.
    pub fn new(store: Arc<dyn Store>, index: Arc<dyn MessageIndex>) -> Self {
        Self { store, index }
    }

    /// Finds messages that the user may read now.
    ///
    /// # Errors
    /// When the index or the store fails.
    pub async fn find(&self, mut search: Search) -> Result<Hits, SearchError> {
        let mut checked = Rights::new();
        if search.query.rooms.len() <= FEW_ROOMS {
            let rooms = search.query.rooms.clone();
            self.restrict(&mut search, rooms, &mut checked).await?;
        }
        match search.sort {
            Sort::Newest => self.newest(search, checked).await,
            Sort::Best => self.best(search, checked).await,
        }
    }

    async fn newest<'a>(&'a self, mut search: Search, mut checked: Rights<'a>) -> Result<Hits, SearchError> {
        let wanted = search.query.limit.max(1);
        let mut page = Hits::default();
        for _ in 0..MAX_ROUNDS {
            let Confirmed { hits, next, is_partial } = self.confirmed(&mut search, &mut checked).await?;
            page.is_partial |= is_partial;
            for (place, hit) in hits {
                page.items.push(hit);
                if page.items.len() == wanted {
                    page.next = Some(place);
                    return Ok(page);
                }
            }
            page.next = next;
            if next.is_none() {
                break;
            }
            search.query.after = next;
        }
        Ok(page)
    }

    async fn best<'a>(&'a self, mut search: Search, mut checked: Rights<'a>) -> Result<Hits, SearchError> {
        let wanted = search.query.limit.max(1);
        search.query.limit = BEST_OF;
        let Confirmed { hits, is_partial, .. } = self.confirmed(&mut search, &mut checked).await?;
        let mut hits: Vec<(u32, Hit)> =
            hits.into_iter().map(|(_, hit)| (relevance(&hit, search.query.terms.len()), hit)).collect();
        hits.sort_by_key(|(relevance, _)| Reverse(*relevance));
        Ok(Hits {
            items: hits.into_iter().take(wanted).map(|(_, hit)| hit).collect(),
            next: None,
            is_partial,
        })
    }

    /// Restricts the query to what the user may read of these rooms, unless they are `checked` already.
    async fn restrict<'a>(
        &'a self,
        search: &mut Search,
        mut rooms: Vec<RoomId>,
        checked: &mut Rights<'a>,
    ) -> Result<(), StoreError> {
        let user = search.user;
        rooms.retain(|room| !checked.contains_key(room));
        let read =
            |room: RoomId| async move { Ok::<_, StoreError>((room, self.readable(user, room).await?)) };
        let rights: Rights<'a> = stream::iter(BTreeSet::from_iter(rooms))
            .map(read)
            .buffer_unordered(CONCURRENT)
            .try_collect()
            .await?;
        for (room, readable) in rights {
            match readable.map(|readable| readable.first()) {
                Some(first) => search.query.first.extend((first > 1).then_some((room, first))),
                None => search.query.rooms.retain(|other| *other != room),
            }
            checked.insert(room, readable);
        }
        Ok(())
    }

    /// What the index finds among the messages that the user may read. An answer with others is not used, because its length and
    /// its end tell of them: the index is asked again, each time with the rights of at least one more room.
    async fn candidates<'a>(
        &'a self,
        search: &mut Search,
        checked: &mut Rights<'a>,
    ) -> Result<Candidates, SearchError> {
        loop {
            let answer = self.index.find(search.query.clone()).await?;
            let known = checked.len();
            let rooms: Vec<RoomId> = answer.found.iter().map(|found| found.room).collect();
            self.restrict(search, rooms, checked).await?;
            let query = &search.query;
            let is_readable =
                |one: &Candidate| query.rooms.contains(&one.room) && query.reaches(one.room, one.seq);
            if checked.len() == known || answer.found.iter().all(is_readable) {
                return Ok(answer);
            }
        }
    }

    async fn confirmed<'a>(
        &'a self,
        search: &mut Search,
        checked: &mut Rights<'a>,
    ) -> Result<Confirmed, SearchError> {
        // Asked first: what the index gets meanwhile can only be newer.
        let rooms = &search.query.rooms;
        let positions: HashMap<RoomId, Seq> =
            rooms.iter().copied().zip(self.index.positions(rooms).await?).collect();
        let positions = &positions;
        let Candidates { found, next } = self.candidates(search, checked).await?;
        let search = &*search;
        let places: BTreeSet<RoomId> = found.iter().map(|candidate| candidate.room).collect();
        let (checked, found) = (&*checked, &found);
        let read = |room: RoomId| async move {
            let readable = checked.get(&room).copied().flatten();
            Ok::<_, StoreError>((
                room,
                self.read_candidates(readable, found, positions_of(positions, room)).await?,
            ))
        };
        let logs: HashMap<RoomId, Option<CandidateEntries>> =
            stream::iter(places).map(read).buffer_unordered(CONCURRENT).try_collect().await?;
        let hit = |candidate: &Candidate| {
            Some((candidate.place, confirm(&search.query, candidate, logs.get(&candidate.room)?.as_ref()?)?))
        };
        let hits = found.iter().filter_map(hit).collect();
        let is_partial = logs.values().any(Option::is_none) || self.lacks_a_room(search, positions).await?;
        Ok(Confirmed { hits, next, is_partial })
    }

    /// Reads the candidates of one room together. `None` if the index lacks too much of the room, which it has up to `position`.
    async fn read_candidates(
        &self,
        readable: Option<Readable<'_>>,
        found: &[Candidate],
        position: Seq,
    ) -> Result<Option<CandidateEntries>, StoreError> {
        let Some(readable) = readable else { return Ok(Some(CandidateEntries::default())) };
        let Some(newer) = self.edits_after(readable.room(), position).await? else { return Ok(None) };
        let own = || found.iter().filter(|candidate| candidate.room == readable.room());
        let edits: Edits =
            own().filter_map(|one| Some((one.seq, newer.get(&one.seq).copied().max(one.edit)?))).collect();
        let seqs: Vec<Seq> = own().map(|candidate| candidate.seq).chain(edits.values().copied()).collect();
        Ok(Some(CandidateEntries { entries: readable.entries(&seqs).await?, edits }))
    }

    /// Whether a shared index has nothing of a room that the user may read, or only what older servers have found in it. Of an
    /// index of its own, this server's indexer knows that.
    async fn lacks_a_room(
        &self,
        search: &Search,
        positions: &HashMap<RoomId, Seq>,
    ) -> Result<bool, SearchError> {
        if self.index.is_on_this_machine() {
            return Ok(false);
        }
        let rooms = &search.query.rooms;
        let current = self.index.current_positions(rooms).await?;
        for (room, current) in rooms.iter().zip(current) {
            if (current == 0 || current < positions_of(positions, *room))
                && self.readable(search.user, *room).await?.is_some()
            {
                return Ok(true);
            }
        }
        Ok(false)
    }

    /// The edits after a position; `None` if there is too much to look through.
    async fn edits_after(&self, room: RoomId, position: Seq) -> Result<Option<Edits>, StoreError> {
        let (mut edits, mut at, mut read) = (Edits::new(), position, 0);
        while read < MAX_TAIL {
            let rows = self.store.rows_after(room, at, MAX_COUNTER, TAIL_ROWS).await?;
            read += rows.len();
            for row in rows.iter().filter(|row| row.kind == Kind::Edit) {
                edits.extend(row.target.map(|target| (target, row.seq)));
            }
            match rows.last() {
                Some(last) if rows.len() == TAIL_ROWS => at = last.seq,
                _ => return Ok(Some(edits)),
            }
        }
        Ok(None)
    }

    /// `None` if the user may read nothing of the room.
    async fn readable(&self, user: UserId, room: RoomId) -> Result<Option<Readable<'_>>, StoreError> {
        Readable::if_any(&*self.store, user, ReadAs::Anybody, room).await
    }
}

/// The message as it is now, if the user may read it and it still has what is looked for.
fn confirm(query: &IndexQuery, candidate: &Candidate, log: &CandidateEntries) -> Option<Hit> {
    let Candidate { room, seq, .. } = *candidate;
    let (message, edit) = (log.entries.get(&seq)?, log.edits.get(&seq));
    let said = message.body.as_ref().filter(|_| message.kind.is_message())?;
    let content = content(log.entries.get(edit.unwrap_or(&seq))?)?;
    let mentions = mentions_of(&message.kind, said);
    let is_wanted = (query.from.is_empty() || query.from.contains(&message.from))
        && !query.not_from.contains(&message.from)
        && query.mentions.is_none_or(|user| mentions.room || mentions.users.contains(&user))
        && query.has_file.is_none_or(|has| has != content.files.is_empty())
        && query.has_link.is_none_or(|has| has == content.has_link());
    let (text, files) = highlighted(query, &content).filter(|_| is_wanted)?;
    let thread = ThreadReply::of(&message.kind, message.target, said).map(|reply| reply.root);
    let (at, from, is_edited) = (message.written_at(), message.from, edit.is_some());
    Some(Hit { room, seq, at, from, thread, is_edited, text, files })
}

fn positions_of(positions: &HashMap<RoomId, Seq>, room: RoomId) -> Seq {
    positions.get(&room).copied().unwrap_or(0)
}

/// The content without markup, with the words marked; `None` if one of them is missing, or an excluded one is there.
fn highlighted(query: &IndexQuery, content: &Content) -> Option<(Vec<Part>, Vec<Vec<Part>>)> {
    let texts = content.shown();
    let divided: Vec<Vec<Word>> = texts.iter().map(|text| words(text)).collect();
    let written = words(&content.text);
    let has = |term: &Term| divided.iter().chain([&written]).any(|words| !term.find(words).is_empty());
    if !query.terms.iter().all(has) || query.excluded.iter().any(has) {
        return None;
    }
    let mut parts = texts
        .iter()
        .zip(&divided)
        .map(|(text, words)| excerpt(text, query.terms.iter().flat_map(|term| term.find(words)).collect()));
    Some((parts.next()?, parts.collect()))
}

/// How well a hit fits: whether the words stand together, how many hits it has, and how little else.
fn relevance(hit: &Hit, terms: usize) -> u32 {
    let parts = || hit.text.iter().chain(hit.files.iter().flatten());
    let found: HashSet<String> =
        parts().filter(|part| part.is_hit).map(|part| store::fold(&part.text)).collect();
    let hits = parts().filter(|part| part.is_hit).count();
    let others: usize = parts().filter(|part| !part.is_hit).map(|part| part.text.chars().count()).sum();
    // Between words that stand together there is one character.
    let gaps = hit
        .text
        .windows(3)
        .filter(|place| place[0].is_hit && place[2].is_hit && place[1].text.chars().count() == 1);
    let together = gaps.count().min(terms.saturating_sub(1));
    let score = 1000 * together + 200 * hits.min(5) + 50 * found.len().min(5) + 1000 / (1 + others / 50);
    u32::try_from(score).unwrap_or(u32::MAX)
}

//! Pages of messages as they are now, without reading the log around or after them.
//!
//! An index says where each entry is shown, and which entries change each message. As the [`log_index`](crate::traits::log_index), it is extended
//! by its readers and may be lost. It has its own positions, because version 0.3.0 advances the two separately. It holds only sequence
//! numbers: texts, emoji and users come from the log, so deletion, erasure and purge leave nothing in it.
//!
//! `window` chooses the entries of a page, `index` looks up their changes, and `items` applies them. `indexing` extends the index.
//! `lists` has other uses of it. `counts` shortens the pages of large rooms.

mod counts;
mod index;
mod indexing;
mod items;
mod lists;
mod window;

use std::collections::{BTreeMap, BTreeSet};

use protocol::{
    Incarnation, Kind, Seq, UserId,
    server::Page,
    timeline::{MemberRun, TimelineItem, TimelinePage, TimelineQuery},
};

pub(crate) use self::lists::amendments;
use self::{
    counts::{Moves, SPANNED_ENTRIES},
    index::{Index, seqs_of},
    indexing::classify,
    window::Window,
};
pub use self::{
    counts::{abridge_items, abridge_reactions},
    indexing::{BucketWatch, FullBucket},
    lists::{participants, thread_replies, versions},
};
use crate::{
    StoreError,
    rules::reading::readable::Readable,
    traits::{
        log::{BUCKET_ROWS, DURABLE_INCARNATION, Row, bucket_of},
        log_index::{Change, Place},
    },
};

/// A page whose messages have more reactions than this gets fewer messages.
const PAGE_REACTIONS: usize = 10_000;

/// A page of a durable room, without the reader's state in a thread. `None` if the thread does not begin with a readable message.
///
/// # Errors
/// When the store fails.
pub async fn page(log: &Readable<'_>, query: TimelineQuery) -> Result<Option<TimelinePage>, StoreError> {
    Ok(read(log, query, false).await?.map(|(page, _)| page))
}

/// As [`page`], with long runs of joins and leaves as counts.
///
/// # Errors
/// When the store fails.
pub async fn page_with_runs(
    log: &Readable<'_>,
    query: TimelineQuery,
) -> Result<Option<(TimelinePage, Vec<MemberRun>)>, StoreError> {
    read(log, query, true).await
}

async fn read(
    log: &Readable<'_>,
    query: TimelineQuery,
    has_runs: bool,
) -> Result<Option<(TimelinePage, Vec<MemberRun>)>, StoreError> {
    let (store, room, head) = (log.store(), log.room(), log.head());
    let first = log.first().max(log.first_kept().await?).min(head + 1);
    let (mut index, mut window) = (Index::new(log), Window::new(query, first, head));
    if has_runs {
        window.capacity = SPANNED_ENTRIES;
    }
    match query.thread {
        None => choose_in_room(&mut index, &mut window, first, head).await?,
        Some(root) if (first..=head).contains(&root) => {
            choose_in_thread(&mut index, &mut window, root).await?
        }
        Some(_) => return Ok(None),
    }
    let moves = if has_runs { Moves::read(log, &mut window).await? } else { Moves::default() };
    let shown = |window: &Window| {
        Vec::from_iter(query.thread.into_iter().chain(window.seqs()).filter(|seq| !moves.contains(*seq)))
    };
    let mut rows = log.rows(&shown(&window)).await?;
    let mut targets = quoted_by(&rows, first);
    targets.extend(rows.iter().map(|row| row.seq));
    let changes = index.changes(&targets).await?;

    window.shorten(PAGE_REACTIONS, |seq| {
        changes.get(&seq).map_or(0, |all| seqs_of(all, Change::Reaction).len())
    });
    let seqs = shown(&window);
    rows.retain(|row| seqs.contains(&row.seq));
    let (named, runs) = moves.divide(&window.seqs());
    let quoted = quoted_by(&rows, first).into_iter().filter(|seq| !moves.contains(*seq));
    rows.extend(log.rows(&Vec::from_iter(quoted.chain(named))).await?);
    let mut items = items::read(log, &rows, changes).await?;
    for (seq, item) in &mut items {
        if item.entry.kind == Kind::Reply && item.entry.body.is_none() {
            item.thread_only = index.layout(bucket_of(*seq)).await?.place(*seq) == Place::Thread;
        }
    }
    let incarnation = Incarnation(DURABLE_INCARNATION.0 + store.incarnation_offset());
    let bounds = Page { id: None, room, incarnation, head, first, entries: Vec::new() };
    Ok(assemble(&bounds, &window, query.thread, items).map(|page| (page, runs)))
}

/// As [`page`], from all entries that an ephemeral room still has.
pub fn page_of_entries(log: &Page, user: UserId, query: TimelineQuery) -> Option<TimelinePage> {
    let (mut places, mut items) = (Vec::new(), BTreeMap::new());
    for entry in &log.entries {
        let (place, change) = classify(entry);
        if query.thread.is_none() || (change == Some(Change::Reply) && entry.target == query.thread) {
            places.push((entry.seq, place));
        }
        let mut item = TimelineItem::from(entry.clone());
        item.apply_all(&log.entries, Some(user));
        items.insert(entry.seq, item);
    }
    let mut window = Window::new(query, log.first, log.head);
    window.fill(&places);
    assemble(log, &window, query.thread, items)
}

async fn choose_in_room(
    index: &mut Index<'_>,
    window: &mut Window,
    first: Seq,
    head: Seq,
) -> Result<(), StoreError> {
    let mut end = window.pivot;
    while end > first {
        let layout = index.layout(bucket_of(end - 1)).await?;
        let start = first.max(layout.bucket * BUCKET_ROWS + 1);
        if !(start..end).rev().all(|seq| window.offer(seq, layout.place(seq))) {
            break;
        }
        end = start;
    }
    let mut start = window.pivot;
    while start <= head {
        let layout = index.layout(bucket_of(start)).await?;
        let last = head.min((layout.bucket + 1) * BUCKET_ROWS);
        if !(start..=last).all(|seq| window.offer(seq, layout.place(seq))) {
            break;
        }
        start = last + 1;
    }
    Ok(())
}

async fn choose_in_thread(index: &mut Index<'_>, window: &mut Window, root: Seq) -> Result<(), StoreError> {
    let changes = index.changes(&[root]).await?.remove(&root).unwrap_or_default();
    window
        .fill(&Vec::from_iter(seqs_of(&changes, Change::Reply).into_iter().map(|seq| (seq, Place::Thread))));
    Ok(())
}

/// The other entries from `first` on that replies among these rows refer to.
fn quoted_by(rows: &[Row], first: Seq) -> Vec<Seq> {
    let targets: BTreeSet<Seq> =
        rows.iter().filter(|row| row.kind == Kind::Reply).filter_map(|row| row.target).collect();
    targets.range(first..).copied().filter(|target| rows.iter().all(|row| row.seq != *target)).collect()
}

fn assemble(
    &Page { room, incarnation, head, first, .. }: &Page,
    window: &Window,
    thread: Option<Seq>,
    mut all: BTreeMap<Seq, TimelineItem>,
) -> Option<TimelinePage> {
    let items: Vec<_> = window.seqs().iter().filter_map(|seq| all.remove(seq)).collect();
    all.retain(|_, item| item.entry.kind.is_message());
    let root = match thread {
        Some(root) => Some(all.remove(&root)?),
        None => None,
    };
    let targets: BTreeSet<Seq> = items.iter().chain(&root).filter_map(|item| item.entry.target).collect();
    let quoted = targets.iter().filter_map(|seq| all.remove(seq)).collect();
    let (older, newer, following, read_seq) = (window.older(), window.newer(), None, None);
    Some(TimelinePage {
        room,
        incarnation,
        head,
        first,
        older,
        newer,
        items,
        quoted,
        root,
        following,
        read_seq,
    })
}

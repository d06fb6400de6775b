//! The embedded index with many messages: how fast it is built, how large it is, and how long searches take, with rights and
//! texts from the log.
//!
//! `--messages N` for another number of them. The words are made up, and as frequent as in a natural language (Zipf's law).

#![allow(clippy::unwrap_used, clippy::print_stdout, missing_docs, reason = "a failure ends the measurement")]

use std::{
    collections::BTreeMap,
    fs,
    sync::Arc,
    time::{Duration, Instant},
};

use protocol::{
    Body, Kind, Millis, RoomId, UserId, WriterId,
    entry::{Durability, HistoryAccess, Membership, MembershipChange, RoomChange, Visibility},
};
use rookery_search::{
    EmbeddedIndex, Finder, Indexer, Query, Search, Sort, embedded::FILE, index::IndexQuery,
};
use rookery_test_support::Random;
use serde::Serialize;
use store::{
    RoomLog, Store,
    drivers::sqlite::{SqliteOptions, SqliteStore, Synchronous},
    rules::owner::{AppendBatch, AppendResult, Ownership, claim},
    traits::{
        log::Row,
        members::{DerivedUpdates, MemberRecord, RoomRecord},
    },
};
use tokio_util::sync::CancellationToken;

const MESSAGES: usize = 1_000_000;
/// The most frequent one has a tenth of all messages.
const ROOMS: usize = 2_000;
const WORDS: usize = 60_000;
const WORDS_PER_MESSAGE: f64 = 10.0;
const AUTHORS: u64 = 2_000;
/// Searches of one kind.
const SEARCHES: usize = 100;
const START: Millis = 1_760_000_000_000;
/// Who searches, and is a member of all rooms.
const READER: UserId = UserId::from_u128(1);
const PART: usize = 200;

/// Draws numbers of which each is the less frequent the higher it is.
struct Zipf(Vec<f64>);

impl Zipf {
    fn new(count: usize) -> Self {
        let mut sum = 0.0;
        Self(
            (0..count)
                .map(|at| {
                    sum += 1.0 / (at as f64 + 3.0);
                    sum
                })
                .collect(),
        )
    }

    fn draw(&self, random: &mut Random) -> usize {
        let wanted = random.fraction() * self.0.last().unwrap();
        self.0.partition_point(|sum| *sum < wanted).min(self.0.len() - 1)
    }
}

/// A word of two to five syllables; short ones are frequent.
fn word(number: usize) -> String {
    const SYLLABLES: [&str; 50] = [
        "ba", "be", "bi", "bo", "bu", "da", "de", "di", "do", "du", "fa", "fe", "fi", "fo", "fu", "ka", "ke",
        "ki", "ko", "ku", "la", "le", "li", "lo", "lu", "ma", "me", "mi", "mo", "mu", "na", "ne", "ni", "no",
        "nu", "ra", "re", "ri", "ro", "ru", "sa", "se", "si", "so", "su", "ta", "te", "ti", "to", "tu",
    ];
    let (mut rest, mut word) = (number + SYLLABLES.len(), String::new());
    while rest > 0 {
        word.push_str(SYLLABLES[rest % SYLLABLES.len()]);
        rest /= SYLLABLES.len();
    }
    word
}

fn text(words: &Zipf, random: &mut Random) -> String {
    let length = 1 + (-random.fraction().max(1e-9).ln() * (WORDS_PER_MESSAGE - 1.0)) as usize;
    let words: Vec<String> = (0..length.min(200)).map(|_| word(words.draw(random))).collect();
    words.join(" ")
}

fn body(value: &impl Serialize) -> Body {
    Body::new(&serde_json::to_value(value).unwrap()).unwrap()
}

fn row(owner: &Ownership, place: u64, at: Millis, from: UserId, kind: Kind, body: Body) -> Row {
    let (seq, epoch, writer) = (owner.head() + 1 + place, owner.epoch(), WriterId::from_u128(9));
    Row {
        seq,
        epoch,
        writer,
        n: seq,
        from,
        at,
        kind,
        target: None,
        body: Some(body),
        counts: None,
        keeps_mark: false,
    }
}

async fn append(
    store: &SqliteStore,
    owner: Box<Ownership>,
    rows: Vec<Row>,
    derived: DerivedUpdates,
) -> Box<Ownership> {
    let write_id = u128::from(rows[0].seq);
    match owner.append(store, AppendBatch { rows, write_id, derived }).await {
        AppendResult::Committed(owner) => owner,
        other => panic!("{other:?}"),
    }
}

/// A room with the reader in it.
async fn create(store: &SqliteStore, room: RoomId) -> Box<Ownership> {
    let mut nonce = room.as_u128() << 64;
    let mut nonces = || {
        nonce += 1;
        nonce
    };
    let owner = claim(store, room, &mut nonces).await.unwrap().ownership;
    let change = RoomChange {
        created: true,
        name: Some("Room".to_owned()),
        visibility: Some(Visibility::Private),
        history: Some(HistoryAccess::All),
        durability: Some(Durability::Durable),
        ..RoomChange::default()
    };
    let joined =
        MembershipChange { user: READER, change: Membership::Joined, role: None, until: None, invite: None };
    let mut member = MemberRecord::non_member(READER);
    member.apply(&joined, 2);
    let record = RoomRecord {
        room,
        visibility: Visibility::Private,
        durability: Durability::Durable,
        history: HistoryAccess::All,
        name: "Room".to_owned(),
        topic: String::new(),
        slow_mode_s: 0,
        archived: false,
        permissions: Default::default(),
        created_at: START,
        created_by: READER,
        joined: 1,
        avatar: None,
        encryption: None,
        deleted: false,
        applied_seq: 2,
    };
    let rows = vec![
        row(&owner, 0, START, READER, Kind::Room, body(&change)),
        row(&owner, 1, START, READER, Kind::Membership, body(&joined)),
    ];
    append(
        store,
        owner,
        rows,
        DerivedUpdates { room: Some(record), members: vec![member], ..DerivedUpdates::default() },
    )
    .await
}

/// Time, author and content.
type Message = (Millis, UserId, Body);

async fn write(store: &SqliteStore, messages: usize) {
    let (mut random, words, rooms) = (Random(1), Zipf::new(WORDS), Zipf::new(ROOMS));
    let mut owners: BTreeMap<usize, (Box<Ownership>, Vec<Message>)> = BTreeMap::new();
    for room in 0..ROOMS {
        owners.insert(room, (create(store, RoomId::from_u128(room as u128 + 1)).await, Vec::new()));
    }
    for number in 0..messages {
        let room = rooms.draw(&mut random);
        let from = UserId::from_u128(u128::from(2 + random.below(AUTHORS)));
        let message = (START + number as u64 * 100, from, Body::text(&text(&words, &mut random)).unwrap());
        let (owner, waiting) = owners.get_mut(&room).unwrap();
        waiting.push(message);
        if waiting.len() == PART.min(owner.free_rows() as usize) {
            let (owner, waiting) = owners.remove(&room).unwrap();
            owners.insert(room, (flush(store, owner, waiting).await, Vec::new()));
        }
    }
    for (_, (owner, waiting)) in owners {
        if !waiting.is_empty() {
            flush(store, owner, waiting).await;
        }
    }
}

async fn flush(store: &SqliteStore, owner: Box<Ownership>, waiting: Vec<Message>) -> Box<Ownership> {
    let rows = waiting.into_iter().zip(0..);
    let rows =
        rows.map(|((at, from, body), place)| row(&owner, place, at, from, Kind::Message, body)).collect();
    append(store, owner, rows, DerivedUpdates::default()).await
}

/// The queries of one kind: the numbers of their words say how frequent these are.
fn queries(kind: &str, random: &mut Random) -> String {
    let frequent = |random: &mut Random| word(random.index(20));
    let middling = |random: &mut Random| word(200 + random.index(2_000));
    let rare = |random: &mut Random| word(20_000 + random.index(40_000));
    match kind {
        "a frequent word" => format!("{} ", frequent(random)),
        "a middling word" => format!("{} ", middling(random)),
        "a rare word" => format!("{} ", rare(random)),
        "two frequent words" => format!("{} {} ", frequent(random), frequent(random)),
        "a frequent and a rare word" => format!("{} {} ", frequent(random), rare(random)),
        "a phrase of two words" => format!("\"{} {}\"", frequent(random), middling(random)),
        "the first two letters" => middling(random)[..2].to_owned(),
        "the first four letters" => middling(random)[..4].to_owned(),
        _ => unreachable!("there is no other kind"),
    }
}

const KINDS: [&str; 8] = [
    "a frequent word",
    "a middling word",
    "a rare word",
    "two frequent words",
    "a frequent and a rare word",
    "a phrase of two words",
    "the first two letters",
    "the first four letters",
];

fn quantile(times: &mut [Duration], share: f64) -> f64 {
    times.sort_unstable();
    times[((times.len() - 1) as f64 * share) as usize].as_secs_f64() * 1000.0
}

/// A number for people, such as 1,000,000.
fn grouped(number: usize) -> String {
    let digits = number.to_string();
    let parts = digits.as_bytes().rchunks(3).rev().map(|part| String::from_utf8_lossy(part));
    parts.collect::<Vec<_>>().join(",")
}

fn main() {
    let arguments: Vec<String> = std::env::args().collect();
    let chosen =
        arguments.iter().position(|argument| argument == "--messages").and_then(|at| arguments.get(at + 1));
    let messages = chosen.map_or(MESSAGES, |number| number.parse().unwrap());
    let runtime = tokio::runtime::Runtime::new().unwrap();
    runtime.block_on(measure(messages));
}

async fn measure(messages: usize) {
    let folder = tempfile::tempdir().unwrap();
    let options = SqliteOptions { synchronous: Synchronous::Normal, ..SqliteOptions::default() };
    let store = Arc::new(SqliteStore::open(folder.path(), options).unwrap());
    write(&store, messages).await;
    let index = Arc::new(EmbeddedIndex::open(folder.path(), store.incarnation_offset()).unwrap());
    let (indexer, _handle) =
        Indexer::new(Arc::clone(&store) as Arc<dyn Store>, Arc::clone(&index) as _, Arc::new(|_| true));
    let begun = Instant::now();
    assert!(indexer.index_all(&CancellationToken::new()).await.unwrap());
    let took = begun.elapsed();
    let mib = |name: &str| fs::metadata(folder.path().join(name)).map_or(0, |file| file.len()) / 1024 / 1024;
    println!("{} messages in {} rooms\n", grouped(messages), grouped(ROOMS));
    println!("| | |\n|---|---|");
    println!("| indexed per second | {} |", grouped((messages as f64 / took.as_secs_f64()) as usize));
    println!("| size of the index | {} MiB |", mib(FILE));
    println!("| size of the database | {} MiB |\n", mib("rookery.db"));

    let finder = Finder::new(store, index);
    let all: Vec<RoomId> = (1..=ROOMS as u128).map(RoomId::from_u128).collect();
    let few = |random: &mut Random| (0..5).map(|_| all[random.index(ROOMS)]).collect::<Vec<_>>();
    let some = |random: &mut Random| (0..200).map(|_| all[random.index(ROOMS)]).collect::<Vec<_>>();
    let (mut random, mut total) = (Random(2), Vec::new());
    println!("| search for | 5 rooms: p50 | p99 | 200 rooms: p50 | p99 | {ROOMS} rooms: p50 | p99 |");
    println!("|---|---|---|---|---|---|---|");
    for kind in KINDS {
        let mut line = format!("| {kind} |");
        for size in ["few", "some", "all"] {
            let mut times = Vec::new();
            for _ in 0..SEARCHES {
                let rooms = match size {
                    "few" => few(&mut random),
                    "some" => some(&mut random),
                    _ => all.clone(),
                };
                let terms = Query::parse(&queries(kind, &mut random), 0).unwrap().terms;
                let query = IndexQuery { terms, rooms, limit: 30, ..IndexQuery::default() };
                let begun = Instant::now();
                finder.find(Search { user: READER, query, sort: Sort::Newest }).await.unwrap();
                times.push(begun.elapsed());
            }
            line += &format!(" {:.1} ms | {:.1} ms |", quantile(&mut times, 0.5), quantile(&mut times, 0.99));
            total.extend(times);
        }
        println!("{line}");
    }
    println!("| all | | | | | {:.1} ms | {:.1} ms |", quantile(&mut total, 0.5), quantile(&mut total, 0.99));
}

//! What every index has to do.

use std::{collections::HashMap, ops::RangeInclusive, sync::Arc};

use protocol::{Body, Millis, RoomId, Seq, UserId, mentions::Mentions};
use rookery_search::{
    MessageIndex, Query,
    document::Document,
    index::{Candidate, Forget, IndexQuery, RoomUpdate},
};
use serde_json::{Value, json};

const HOUR: Millis = 3_600_000;

fn user(id: u128) -> UserId {
    UserId::from_u128(id)
}

fn document(seq: Seq, from: u128, at: Millis, body: &Value) -> Document {
    let body = Body::new(body).unwrap();
    Document { seq, edit: None, at, from: user(from), mentions: Mentions::default(), body }
}

/// Messages of one author, an hour apart.
pub(crate) fn update(
    room: RoomId,
    from: u128,
    seqs: RangeInclusive<Seq>,
    text: impl Fn(Seq) -> String,
) -> RoomUpdate {
    let upto = *seqs.end();
    let documents = seqs.map(|seq| document(seq, from, seq * HOUR, &json!({ "text": text(seq) }))).collect();
    RoomUpdate { room, upto, documents, deleted: Vec::new(), first: 1 }
}

fn query(text: &str, rooms: &[RoomId]) -> IndexQuery {
    let Query { terms, excluded, has_file, has_link, since, until, .. } = Query::parse(text, 0).unwrap();
    IndexQuery {
        terms,
        excluded,
        has_file,
        has_link,
        since,
        until,
        rooms: rooms.to_vec(),
        limit: 100,
        ..IndexQuery::default()
    }
}

async fn found(index: &dyn MessageIndex, query: IndexQuery) -> Vec<Seq> {
    index.find(query).await.unwrap().found.into_iter().map(|found| found.seq).collect()
}

/// Runs all checks, each in rooms of its own.
pub(crate) async fn run(index: Arc<dyn MessageIndex>) {
    let index = &*index;
    finds_words_in_all_scripts(index, RoomId::from_u128(10)).await;
    finds_by_author_time_files_and_mentions(index, RoomId::from_u128(20)).await;
    finds_in_the_given_rooms_only(index, [30, 31, 32].map(RoomId::from_u128)).await;
    continues_where_a_page_has_ended(index, RoomId::from_u128(40)).await;
    follows_edits_and_deletions(index, RoomId::from_u128(50)).await;
    passes_over_what_lies_before_the_first_entry(index, RoomId::from_u128(80)).await;
    words_of_other_rooms_hide_nothing(index, [90, 91].map(RoomId::from_u128)).await;
    forgets(index, [60, 61].map(RoomId::from_u128)).await;
    tells_milliseconds_apart_with_many_messages(index, RoomId::from_u128(70)).await;
}

async fn finds_words_in_all_scripts(index: &dyn MessageIndex, room: RoomId) {
    let texts = [
        "Un bel été à Łódź",
        "新東京都庁へ",
        "서울에서 만나요",
        "release notes 1.2",
        "notes of the release",
        "🎉 party",
        "⭐️ un**believ**able www.example.org",
    ];
    let messages = update(room, 1, 1..=7, |seq| texts[seq as usize - 1].to_owned());
    index.update(vec![messages]).await.unwrap();
    for (wanted, seqs) in [
        ("ETE ", &[1][..]),
        ("lodz", &[1]),
        ("東京", &[2]),
        ("京", &[2]),
        ("京東", &[]),
        ("서울", &[3]),
        ("release notes ", &[5, 4]),
        ("\"release notes\"", &[4]),
        ("rel", &[5, 4]),
        ("rel ", &[]),
        ("\"notes 1.2\"", &[4]),
        ("🎉", &[6]),
        ("release missing ", &[]),
        ("⭐", &[7]),
        ("unbelievable has:link", &[7]),
        ("\"the releas", &[5]),
        ("\"the releax", &[]),
        ("release -the", &[4]),
        ("release -th", &[5, 4]),
        ("release -\"release notes\" -party", &[5]),
        ("-release -東京 -서울", &[7, 6, 1]),
        ("notes of the release ".repeat(20).as_str(), &[5]),
    ] {
        assert_eq!(found(index, query(wanted, &[room])).await, seqs, "{wanted}");
    }
}

async fn finds_by_author_time_files_and_mentions(index: &dyn MessageIndex, room: RoomId) {
    let file = json!({ "text": "", "files": [{ "name": "Plan.pdf" }] });
    let mut documents = vec![
        document(1, 1, HOUR, &json!({ "text": "see https://a.example/plan" })),
        document(2, 2, 2 * HOUR, &file),
        document(3, 2, 30 * HOUR, &json!({ "text": "plan" })),
        document(4, 1, 31 * HOUR, &json!({ "text": "a plan for all" })),
    ];
    documents[2].mentions.users = vec![user(7)];
    documents[3].mentions.room = true;
    let first = RoomUpdate { room, upto: 4, documents, deleted: Vec::new(), first: 1 };
    index.update(vec![first]).await.unwrap();
    let all = query("plan", &[room]);
    assert_eq!(found(index, all.clone()).await, [4, 3, 2, 1]);
    assert_eq!(found(index, IndexQuery { from: vec![user(2), user(9)], ..all.clone() }).await, [3, 2]);
    assert_eq!(found(index, IndexQuery { not_from: vec![user(2)], ..all.clone() }).await, [4, 1]);
    assert_eq!(found(index, query("-has:file -has:link", &[room])).await, [4, 3]);
    assert_eq!(found(index, IndexQuery { mentions: Some(user(7)), ..all.clone() }).await, [4, 3]);
    assert_eq!(found(index, IndexQuery { mentions: Some(user(8)), ..all }).await, [4]);
    assert_eq!(found(index, query("has:file", &[room])).await, [2]);
    assert_eq!(found(index, query("has:link plan", &[room])).await, [1]);
    assert_eq!(found(index, query("on:1970-01-01", &[room])).await, [2, 1]);
    assert_eq!(found(index, query("plan after:1970-01-01", &[room])).await, [4, 3]);
}

async fn finds_in_the_given_rooms_only(index: &dyn MessageIndex, rooms: [RoomId; 3]) {
    let updates = rooms.map(|room| update(room, 1, 1..=2, |_| "everywhere".to_owned()));
    index.update(updates.to_vec()).await.unwrap();
    let found = index.find(query("everywhere", &rooms[..2])).await.unwrap().found;
    let mut places: Vec<(RoomId, Seq)> = found.iter().map(|found| (found.room, found.seq)).collect();
    places.sort_unstable();
    assert_eq!(places, [(rooms[0], 1), (rooms[0], 2), (rooms[1], 1), (rooms[1], 2)]);
    assert!(index.find(query("everywhere", &[])).await.unwrap().found.is_empty());
    // More rooms than are named in the query to the engine.
    let mut many: Vec<RoomId> = (10_000..11_500).map(RoomId::from_u128).collect();
    let others = many.iter().map(|room| update(*room, 1, 1..=1, |_| "elsewhere".to_owned())).collect();
    index.update(others).await.unwrap();
    many.push(rooms[2]);
    let found = index.find(query("everywhere", &many)).await.unwrap().found;
    assert_eq!(found.iter().map(|found| found.room).collect::<Vec<_>>(), [rooms[2]; 2]);
    let first = index.find(IndexQuery { limit: 5, ..query("on:1970-01-01", &many) }).await.unwrap();
    assert_eq!(first.found.len(), 5);
}

async fn words_of_other_rooms_hide_nothing(index: &dyn MessageIndex, [own, other]: [RoomId; 2]) {
    let similar = update(other, 1, 1..=300, |seq| format!("internationa{seq}"));
    index.update(vec![update(own, 1, 1..=1, |_| "an international plan".to_owned()), similar]).await.unwrap();
    assert_eq!(found(index, query("\"an internat", &[own])).await, [1]);
}

async fn passes_over_what_lies_before_the_first_entry(index: &dyn MessageIndex, room: RoomId) {
    index.update(vec![update(room, 1, 1..=200, |_| "early".to_owned())]).await.unwrap();
    // Alone, and among more rooms than are named in the query to the engine.
    for others in [0, 600] {
        let others = (20_000..20_000 + others).map(|id| (RoomId::from_u128(id), 1_000));
        let first: HashMap<RoomId, Seq> = others.chain([(room, 199)]).collect();
        let rooms: Vec<RoomId> = first.keys().copied().collect();
        let answer = index.find(IndexQuery { first, limit: 3, ..query("early", &rooms) }).await.unwrap();
        let seqs: Vec<Seq> = answer.found.iter().map(|found| found.seq).collect();
        assert_eq!((seqs, answer.next), (vec![200, 199], None));
    }
}

async fn tells_milliseconds_apart_with_many_messages(index: &dyn MessageIndex, room: RoomId) {
    let mut messages = update(room, 1, 1..=100, |_| "busy".to_owned());
    messages.documents.iter_mut().for_each(|document| document.at = HOUR + document.seq / 51);
    index.update(vec![messages]).await.unwrap();
    let first = IndexQuery { until: Some(HOUR + 1), ..query("busy", &[room]) };
    assert_eq!(found(index, first).await.len(), 50);
}

async fn continues_where_a_page_has_ended(index: &dyn MessageIndex, room: RoomId) {
    // Many of the same millisecond, and more than one page of the engine may have.
    let mut messages = update(room, 1, 1..=500, |_| "page".to_owned());
    messages.documents.iter_mut().for_each(|document| document.at = HOUR + document.seq / 400);
    index.update(vec![messages]).await.unwrap();
    let (mut seen, mut after): (Vec<Candidate>, _) = (Vec::new(), None);
    loop {
        let page = index.find(IndexQuery { after, limit: 70, ..query("page", &[room]) }).await.unwrap();
        seen.extend(page.found);
        after = page.next;
        if after.is_none() {
            break;
        }
    }
    assert!(seen.is_sorted_by(|one, next| one.place > next.place), "newest first");
    let mut seqs: Vec<Seq> = seen.into_iter().map(|found| found.seq).collect();
    seqs.sort_unstable();
    assert_eq!(seqs, (1..=500).collect::<Vec<_>>());
}

async fn follows_edits_and_deletions(index: &dyn MessageIndex, room: RoomId) {
    index.update(vec![update(room, 1, 1..=4, |seq| format!("draft n{seq}"))]).await.unwrap();
    let edited = Document { edit: Some(5), ..document(2, 1, 2 * HOUR, &json!({ "text": "final" })) };
    let change = RoomUpdate { room, upto: 6, documents: vec![edited], deleted: vec![3], first: 1 };
    for _ in 0..2 {
        index.update(vec![change.clone()]).await.unwrap();
        assert_eq!(index.positions(&[room, RoomId::from_u128(404)]).await.unwrap(), [6, 0]);
        assert_eq!(found(index, query("draft", &[room])).await, [4, 1]);
        let found = index.find(query("final", &[room])).await.unwrap().found;
        assert_eq!(found.iter().map(|found| (found.seq, found.edit)).collect::<Vec<_>>(), [(2, Some(5))]);
    }
    let retention = RoomUpdate { room, upto: 6, documents: Vec::new(), deleted: Vec::new(), first: 4 };
    index.update(vec![retention]).await.unwrap();
    assert_eq!(found(index, query("draft", &[room])).await, [4]);
    assert_eq!(found(index, query("final", &[room])).await, [0; 0]);
}

async fn forgets(index: &dyn MessageIndex, rooms: [RoomId; 2]) {
    let [one, other] = rooms;
    let mut mixed = update(one, 1, 1..=2, |_| "ours".to_owned());
    mixed.documents.extend(update(one, 2, 3..=4, |_| "ours".to_owned()).documents);
    mixed.upto = 4;
    index.update(vec![mixed, update(other, 1, 1..=1, |_| "ours".to_owned())]).await.unwrap();
    index.forget(Forget::Author(one, user(1))).await.unwrap();
    assert_eq!(found(index, query("ours", &[one])).await, [4, 3]);
    assert_eq!(index.positions(&rooms).await.unwrap(), [4, 1], "nothing is indexed again");
    index.forget(Forget::Room(one)).await.unwrap();
    assert_eq!(found(index, query("ours", &rooms)).await, [1]);
    assert_eq!(index.positions(&rooms).await.unwrap(), [0, 1]);
    index.forget(Forget::All).await.unwrap();
    assert_eq!(found(index, query("ours", &rooms)).await, [0; 0]);
    index.update(vec![update(other, 1, 1..=1, |_| "again".to_owned())]).await.unwrap();
    assert_eq!(found(index, query("again", &rooms)).await, [1]);
}

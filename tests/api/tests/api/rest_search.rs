//! Search in messages over REST: what is found, and that nobody finds what they may not read.

use std::{
    sync::Arc,
    time::{Duration, Instant},
};

use operations::Principal::Operator;
use protocol::{RoomId, Seq};
use search::{
    EmbeddedIndex, IndexError, Indexer, MessageIndex,
    index::{Candidates, Forget, IndexQuery, RoomUpdate},
    query::Term,
};
use serde_json::{Value, json};
use tokio_util::sync::CancellationToken;

use crate::support::{
    administrators::column,
    rest::{RestServer, SignedInUser, server_with_search},
};

fn path(query: &str) -> String {
    let escaped: String = query.bytes().map(|byte| format!("%{byte:02X}")).collect();
    format!("/v1/search?q={escaped}")
}

async fn search(server: &RestServer, by: &SignedInUser, query: &str) -> Value {
    server.get(&path(query)).by(by).send().await.expect(200).json()
}

/// The numbers of the messages that a query finds.
async fn found(server: &RestServer, by: &SignedInUser, query: &str) -> Vec<Seq> {
    let items = search(server, by, query).await["items"].as_array().unwrap().clone();
    items.iter().map(|item| item["seq"].as_u64().unwrap()).collect()
}

/// Waits until the index has a message with this word, which comes last.
async fn indexed(server: &RestServer, by: &SignedInUser, word: &str) {
    let begun = Instant::now();
    while found(server, by, word).await.is_empty() {
        assert!(begun.elapsed() < Duration::from_secs(60), "{word} is never found");
        tokio::time::sleep(Duration::from_millis(50)).await;
    }
}

async fn post(server: &RestServer, by: &SignedInUser, room: RoomId, entry: Value) -> Seq {
    let posted = server.post(&format!("/v1/rooms/{room}/entries")).by(by).json(entry).send().await;
    posted.expect(201).json()["seq"].as_u64().unwrap()
}

fn texts(parts: &Value) -> String {
    let mark = |part: &Value| {
        let text = part["text"].as_str().unwrap();
        if part["hit"] == true { format!("[{text}]") } else { text.to_owned() }
    };
    parts.as_array().unwrap().iter().map(mark).collect()
}

#[tokio::test]
async fn words_phrases_and_filters_find_messages_with_their_hits() {
    let folder = tempfile::tempdir().unwrap();
    let server = server_with_search(folder.path()).await;
    let (ann, bob) = (server.sign_up("ann").await, server.sign_up("bob").await);
    let garden = server.create_room(&ann, json!({ "name": "Le Jardin d'Été", "visibility": "public" })).await;
    server.join(&bob, garden).await;
    let roses = server.send_message(&ann, garden, "The Rosé roses bloom: https://roses.example").await;
    let files = json!({ "text": "", "files": [{ "id": "0", "name": "Roses (2026).pdf" }] });
    let file = post(&server, &bob, garden, json!({ "kind": "message", "body": files })).await;
    let mention = json!({ "text": "water the roses @ann", "mentions": { "users": [ann.id] } });
    let mention = post(&server, &bob, garden, json!({ "kind": "message", "body": mention })).await;
    let reply =
        json!({ "kind": "reply", "target": roses, "body": { "text": "東京都の薔薇", "thread": true } });
    let reply = post(&server, &bob, garden, reply).await;
    server.send_message(&ann, garden, "lastword").await;
    indexed(&server, &ann, "lastword").await;
    for (query, expected) in [
        ("ROSES", &[mention, file, roses][..]),
        ("ros", &[mention, file, roses]),
        ("\"the roses\"", &[mention]),
        ("roses from:bob", &[mention, file]),
        ("roses from:me", &[roses]),
        ("roses in:\"le jardin d'ete\"", &[mention, file, roses]),
        ("roses has:file", &[file]),
        ("has:link", &[roses]),
        ("mentions:me", &[mention]),
        ("東京", &[reply]),
        ("薔", &[reply]),
        ("before:1960-01-01 roses", &[]),
    ] {
        assert_eq!(found(&server, &ann, query).await, expected, "{query}");
    }
    let answer = search(&server, &ann, "bloom rose").await;
    let hit = &answer["items"][0];
    assert_eq!(texts(&hit["text"]), "The [Rosé] [roses] [bloom]: https://[roses].example");
    assert_eq!((&hit["room"], &hit["from"]), (&json!(garden), &json!(ann.id)));
    assert_eq!(answer["complete"], true);
    assert_eq!(texts(&search(&server, &ann, "pdf").await["items"][0]["files"][0]), "Roses (2026).[pdf]");
    assert_eq!(search(&server, &ann, "東京").await["items"][0]["thread"], roses);

    let page = server.get("/v1/search?q=roses&limit=2").by(&ann).send().await.expect(200).json();
    let next = page["next"].as_str().unwrap();
    let rest =
        server.get(&format!("/v1/search?q=roses&limit=2&cursor={next}")).by(&ann).send().await.expect(200);
    assert_eq!((&rest.json()["items"][0]["seq"], &rest.json()["next"]), (&json!(roses), &Value::Null));
    let best = server.get("/v1/search?q=roses&sort=best").by(&ann).send().await.expect(200).json();
    assert_eq!(best["items"][0]["seq"], roses, "has the word twice");
}

#[tokio::test]
async fn what_was_edited_deleted_or_erased_is_never_found_again() {
    let folder = tempfile::tempdir().unwrap();
    let server = server_with_search(folder.path()).await;
    let (ann, bob) = (server.sign_up("ann").await, server.sign_up("bob").await);
    let room = server.create_room(&ann, json!({ "name": "Room", "visibility": "public" })).await;
    server.join(&bob, room).await;
    let edited = server.send_message(&ann, room, "secret one").await;
    let deleted = server.send_message(&ann, room, "secret two").await;
    let kept = server.send_message(&ann, room, "secret three").await;
    let erased = server.send_message(&bob, room, "secret four").await;
    indexed(&server, &ann, "four").await;
    assert_eq!(found(&server, &bob, "secret").await, [erased, kept, deleted, edited]);

    // At once, long before the index has it.
    let edit = json!({ "kind": "edit", "target": edited, "body": { "text": "harmless" } });
    post(&server, &ann, room, edit).await;
    assert_eq!(found(&server, &bob, "secret").await, [erased, kept, deleted]);
    post(&server, &ann, room, json!({ "kind": "deletion", "target": deleted, "body": {} })).await;
    assert_eq!(found(&server, &bob, "secret").await, [erased, kept]);
    server.actors.rooms.erase(room, bob.id).await.unwrap();
    assert_eq!(found(&server, &ann, "secret").await, [kept]);

    indexed(&server, &ann, "harmless").await;
    let hit = &search(&server, &ann, "harmless").await["items"][0];
    assert_eq!((&hit["seq"], &hit["edited"]), (&json!(edited), &json!(true)));
    server.indexer.forget(Forget::Author(room, bob.id)).await.unwrap();
    assert_eq!(found(&server, &ann, "secret").await, [kept]);
    // An index that is built anew finds the same.
    server.indexer.forget(Forget::All).await.unwrap();
    indexed(&server, &ann, "harmless").await;
    assert_eq!(found(&server, &ann, "secret").await, [kept]);
}

#[tokio::test]
async fn people_find_only_what_they_may_read_at_that_moment() {
    let folder = tempfile::tempdir().unwrap();
    let server = server_with_search(folder.path()).await;
    let (ann, bob) = (server.sign_up("ann").await, server.sign_up("bob").await);
    let eve = server.sign_up("eve").await;
    let secret = server.create_room(&ann, json!({ "name": "Cellar", "visibility": "private" })).await;
    let open = server.create_room(&ann, json!({ "name": "Market", "visibility": "public" })).await;
    let late = json!({ "name": "Late", "visibility": "public", "history": "since_joined" });
    let late = server.create_room(&ann, late).await;
    let in_secret = server.send_message(&ann, secret, "apples below").await;
    let in_open = server.send_message(&ann, open, "apples for all").await;
    server.send_message(&ann, late, "apples of yesterday").await;
    let act = async |person: &SignedInUser, act: &str| {
        let path = format!("/v1/rooms/{secret}/members/{}/{act}", person.id);
        server.post(&path).by(&ann).send().await.expect(204);
    };
    act(&bob, "invite").await;
    indexed(&server, &ann, "yesterday").await;
    indexed(&server, &ann, "below").await;
    assert_eq!(found(&server, &bob, "apples").await, [0; 0], "invited, but no member");
    server.join(&bob, secret).await;
    assert_eq!(found(&server, &bob, "apples").await, [in_secret]);
    act(&bob, "ban").await;
    assert_eq!(found(&server, &bob, "apples").await, [0; 0]);
    assert_eq!(found(&server, &bob, &format!("apples in:{secret}")).await, [0; 0]);

    assert_eq!(found(&server, &eve, "apples").await, [0; 0]);
    assert_eq!(found(&server, &eve, "apples in:market").await, [in_open], "a public room");
    assert_eq!(found(&server, &eve, &format!("apples in:{secret}")).await, [0; 0]);
    server.join(&eve, late).await;
    assert_eq!(found(&server, &eve, "apples in:late").await, [0; 0], "from before she joined");
    // A private room is like one that doesn't exist.
    let named = server.get("/v1/search?q=in:cellar").by(&eve).send().await.expect(400);
    assert_eq!(named.fields(), ["q"]);
}

#[tokio::test]
async fn people_and_rooms_are_named_as_they_are_shown_and_hits_have_no_markup() {
    let folder = tempfile::tempdir().unwrap();
    let server = server_with_search(folder.path()).await;
    let (ann, cd, cm) =
        (server.sign_up("ann").await, server.sign_up("cd1").await, server.sign_up("cm2").await);
    let room = server.create_room(&ann, json!({ "name": "Ann's Back Yard", "visibility": "public" })).await;
    for (person, name) in [(&cd, "Chloé Dupont"), (&cm, "Chloé O'Neil")] {
        server.patch("/v1/me").by(person).json(json!({ "display_name": name })).send().await.expect(200);
        server.join(person, room).await;
    }
    let sentence =
        "we plan to meet at the old mill by the river on the first day of spring if it does not rain";
    let long = server.send_message(&ann, room, sentence).await;
    let star = server.send_message(&cd, room, "the **final** plan ⭐").await;
    let draft = server.send_message(&cm, room, "a draft plan: www.example.org").await;
    indexed(&server, &ann, "draft").await;
    for (query, expected) in [
        ("from:Chloé", &[draft, star][..]),
        ("from:chloe plan", &[draft, star]),
        ("from:Dupont", &[star]),
        ("from:Chloé Dupont plan", &[star]),
        ("from: “chloe o’neil”", &[draft]),
        ("from:@cd1 from:me", &[star, long]),
        ("plan -from:Chloé", &[long]),
        ("in:Ann’s Back Yard final", &[star]),
        ("plan -in:\"ann's back yard\"", &[]),
        ("plan -draft", &[star, long]),
        ("„final plan“", &[star]),
        ("„plan final“", &[]),
        ("⭐", &[star]),
        ("plan?! \"fin", &[star]),
        ("has:link", &[draft]),
        (sentence, &[long]),
    ] {
        assert_eq!(found(&server, &ann, query).await, expected, "{query}");
    }
    assert_eq!(texts(&search(&server, &ann, "final").await["items"][0]["text"]), "the [final] plan ⭐");

    // It is 08:00 UTC on 15 January. Nine hours behind, that is the day before.
    for (offsets, count) in [("", 0), ("2027-01-15:-480", 0), ("2027-01-14:0,2027-01-15:-540", 3)] {
        let path = format!("{}&day_offsets={offsets}", path("on:2027-01-14"));
        let answer = server.get(&path).by(&ann).send().await.expect(200).json();
        assert_eq!(answer["items"].as_array().unwrap().len(), count, "{offsets}");
    }
}

#[tokio::test]
async fn what_somebody_may_not_read_leaves_no_trace_in_an_answer() {
    let folder = tempfile::tempdir().unwrap();
    let server = server_with_search(folder.path()).await;
    let (ann, bob) = (server.sign_up("ann").await, server.sign_up("bob").await);
    let eve = server.sign_up("eve").await;
    server.put(&format!("/v1/direct/{}", bob.id)).by(&ann).send().await;
    let direct = actors::rooms::direct_room(ann.id, bob.id);
    let late = json!({ "name": "Late", "visibility": "public", "history": "since_joined" });
    let (late, opened) = (server.create_room(&ann, late.clone()).await, server.create_room(&ann, late).await);
    // More rooms than are looked up in advance, with an older message that she may read.
    let mut readable = 0;
    for number in 0..12 {
        let own = server.create_room(&eve, json!({ "name": "Own", "visibility": "private" })).await;
        if number == 0 {
            readable = server.send_message(&eve, own, "apples").await;
        }
    }
    server.clock.advance(1_000);
    for room in [direct, late, opened] {
        for _ in 0..6 {
            server.send_message(&ann, room, "secret apples").await;
        }
        server.send_message(&ann, room, &format!("last{room}")).await;
        indexed(&server, &ann, &format!("last{room}")).await;
    }
    let all = json!({ "history": "all" });
    server.patch(&format!("/v1/rooms/{opened}")).by(&ann).json(all).send().await.expect(200);
    server.join(&eve, late).await;
    server.join(&eve, opened).await;
    let answer = async |query: &str, more: &str| {
        server.get(&format!("{}&limit=1{more}", path(query))).by(&eve).send().await.expect(200).text
    };
    let nothing = answer(&format!("secret in:{}", RoomId::from_u128(404)), "").await;
    for place in [
        format!("in:{direct}"),
        format!("in:{late}"),
        format!("in:{opened}"),
        "in:late".into(),
        String::new(),
    ] {
        for more in ["", "&sort=best", "&cursor=9000000000000000000"] {
            for words in ["secret", "never", "from:ann", "-apples"] {
                assert_eq!(
                    answer(&format!("{words} {place}"), more).await,
                    nothing,
                    "{words} {place} {more}"
                );
            }
        }
    }
    let first: Value = serde_json::from_str(&answer("apples", "").await).unwrap();
    assert_eq!(first["items"][0]["seq"], readable, "hidden messages don't fill the page");
}

/// An index that only older servers have written.
struct OlderIndex(EmbeddedIndex);

#[async_trait::async_trait]
impl MessageIndex for OlderIndex {
    async fn positions(&self, rooms: &[RoomId]) -> Result<Vec<Seq>, IndexError> {
        self.0.positions(rooms).await
    }

    async fn current_positions(&self, rooms: &[RoomId]) -> Result<Vec<Seq>, IndexError> {
        Ok(vec![0; rooms.len()])
    }

    async fn update(&self, updates: Vec<RoomUpdate>) -> Result<(), IndexError> {
        self.0.update(updates).await
    }

    async fn forget(&self, what: Forget) -> Result<(), IndexError> {
        self.0.forget(what).await
    }

    async fn find(&self, query: IndexQuery) -> Result<Candidates, IndexError> {
        self.0.find(query).await
    }
}

#[tokio::test]
async fn what_older_servers_have_indexed_is_indexed_again() {
    let server = crate::support::rest::server().await;
    let ann = server.sign_up("ann").await;
    let room = server.create_room(&ann, json!({ "name": "Room", "visibility": "public" })).await;
    let upto = server.send_message(&ann, room, "⭐").await;
    let folder = tempfile::tempdir().unwrap();
    let index = Arc::new(OlderIndex(EmbeddedIndex::open(folder.path(), 0).unwrap()));
    let without_words = RoomUpdate { room, upto, documents: Vec::new(), deleted: Vec::new(), first: 1 };
    index.update(vec![without_words]).await.unwrap();
    let (indexer, _handle) =
        Indexer::new(Arc::clone(&server.store), Arc::clone(&index) as _, Arc::new(|_| true));
    assert!(indexer.index_all(&CancellationToken::new()).await.unwrap());
    let terms = Term::of("⭐", false).into_iter().collect();
    let query = IndexQuery { terms, rooms: vec![room], limit: 10, ..IndexQuery::default() };
    assert_eq!(index.find(query).await.unwrap().found.len(), 1);
}

#[tokio::test]
async fn a_query_that_means_nothing_is_refused_with_its_field() {
    let folder = tempfile::tempdir().unwrap();
    let server = server_with_search(folder.path()).await;
    let ann = server.sign_up("ann").await;
    for query in ["", "!!", "has:fun", "from:nobody x", "in:nowhere x", "on:never", &"x".repeat(501)] {
        let refused = server.get(&path(query)).by(&ann).send().await.expect(400);
        assert_eq!(refused.fields(), ["q"], "{query}");
    }
    let refused = server.get("/v1/search?q=x&cursor=y").by(&ann).send().await.expect(400);
    assert_eq!(refused.fields(), ["cursor"]);
}

#[tokio::test]
async fn a_search_covers_the_public_rooms_that_its_user_may_read_on_request() {
    let folder = tempfile::tempdir().unwrap();
    let server = server_with_search(folder.path()).await;
    let (ann, own) = server.ann_and_room().await;
    let (bob, guest) =
        (server.new_member(&ann, own, "bob").await, server.new_member(&ann, own, "guest").await);
    server.operations.accounts.set_guest(Operator, guest.id, true).await.unwrap();
    let customer = server.backend("shop").await.sign_in("42").await;
    server.send_message(&ann, own, "apple own").await;
    for (name, visibility, history) in [
        ("open", "public", "all"),
        ("banning", "public", "all"),
        ("recent", "public", "since_joined"),
        ("closed", "private", "all"),
    ] {
        let wish = json!({ "name": name, "visibility": visibility, "history": history });
        let room = server.create_room(&ann, wish).await;
        if name == "banning" {
            server.join(&bob, room).await;
            server.moderate(&ann, room, bob.id, "ban").await.expect(204);
        }
        server.send_message(&ann, room, &format!("apple {name}")).await;
    }
    for word in ["own", "open", "banning", "recent", "closed"] {
        indexed(&server, &ann, word).await;
    }
    for (user, query, public, expected, rooms) in [
        (&bob, "apple", false, &["own"][..], &[][..]),
        (&bob, "apple", true, &["open", "own"], &["open"]),
        (&bob, "apple -in:open", true, &["own"], &[]),
        (&bob, "apple in:open", true, &["open"], &["open"]),
        (&guest, "apple", true, &["own"], &[]),
        (&customer, "apple", true, &[], &[]),
    ] {
        let path = format!("{}&public={public}", path(query));
        let page = server.get(&path).by(user).send().await.expect(200).json();
        let mut words: Vec<String> =
            column(&page["items"], "/text/1/text").iter().map(|word| word.trim().to_owned()).collect();
        words.sort();
        assert_eq!(words, expected, "{} {query}", user.name);
        assert_eq!(column(page.get("rooms").unwrap_or(&json!([])), "/name"), rooms);
    }
}

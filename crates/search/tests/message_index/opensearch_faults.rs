//! An OpenSearch that refuses requests, does a part of them, or loses an index. All cases share one server, each with its own indexes.

use protocol::{RoomId, Seq, UserId};
use rookery_search::{
    IndexError, MessageIndex, OpenSearchIndex, OpenSearchOptions, Query,
    index::{Forget, IndexQuery, RoomUpdate},
};
use rookery_test_opensearch::{OpenSearch, Proxy};

use crate::suite;

const ROOM: RoomId = RoomId::from_u128(1);
const BUSY: &str = r#"{"error":{"type":"process_cluster_event_timeout_exception"},"status":503}"#;

pub(crate) async fn run(server: &OpenSearch) {
    no_request_ends_between_a_message_and_its_action(&Scene::new(server, "cut").await).await;
    a_refused_message_stops_no_other(&Scene::new(server, "refused").await).await;
    errors_inside_a_200_are_errors(&Scene::new(server, "partial").await).await;
    positions_end_with_their_index_whichever_request_fails(&Scene::new(server, "lost").await).await;
    a_loss_is_noticed_although_another_server_has_repaired_it(&Scene::new(server, "shared").await).await;
    positions_of_older_servers_count_for_their_index_only(&Scene::new(server, "older").await).await;
    what_older_servers_have_indexed_is_found_until_it_is_replaced(&Scene::new(server, "mixed").await).await;
}

struct Scene<'a> {
    server: &'a OpenSearch,
    proxy: Proxy,
    prefix: &'static str,
    index: OpenSearchIndex,
}

impl<'a> Scene<'a> {
    /// An index with the messages 1 to 3.
    async fn new(server: &'a OpenSearch, prefix: &'static str) -> Self {
        let proxy = server.proxy().unwrap();
        let index = open(&proxy, prefix);
        index.update(vec![messages(1, 3)]).await.unwrap();
        Self { server, proxy, prefix, index }
    }

    /// Changes something behind the index's back.
    fn admin(&self, request: &str, body: &str) {
        let answer = self.server.send(request, body).unwrap();
        assert!(answer.starts_with("HTTP/1.1 20"), "{request}: {answer}");
    }

    async fn position(&self) -> Result<Seq, IndexError> {
        Ok(self.index.positions(&[ROOM]).await?[0])
    }

    async fn found(&self, text: &str) -> Result<Vec<Seq>, IndexError> {
        let terms = Query::parse(text, 0).unwrap().terms;
        let query = IndexQuery { terms, rooms: vec![ROOM], limit: 5_000, ..IndexQuery::default() };
        Ok(self.index.find(query).await?.found.iter().rev().map(|found| found.seq).collect())
    }
}

fn open(proxy: &Proxy, prefix: &str) -> OpenSearchIndex {
    let (url, prefix) = (proxy.url(), prefix.to_owned());
    OpenSearchIndex::new(OpenSearchOptions { url, prefix, refresh: true, ..OpenSearchOptions::default() })
        .unwrap()
}

fn messages(first: Seq, last: Seq) -> RoomUpdate {
    suite::update(ROOM, 1, first..=last, |_| "word".to_owned())
}

async fn no_request_ends_between_a_message_and_its_action(scene: &Scene<'_>) {
    // A deletion has one line, and a message two.
    let deletion =
        RoomUpdate { deleted: vec![1], ..suite::update(RoomId::from_u128(2), 1, 2..=2, |_| String::new()) };
    scene.index.update(vec![deletion, messages(4, 1_200)]).await.unwrap();
    assert_eq!(scene.found("word").await.unwrap().len(), 1_200);
}

async fn a_refused_message_stops_no_other(scene: &Scene<'_>) {
    // With this field, OpenSearch refuses messages that mention somebody.
    scene.admin(
        "PUT /refused-messages/_mapping",
        r#"{"properties":{"mentions":{"type":"keyword","fields":{"ip":{"type":"ip"}}}}}"#,
    );
    let mut update = messages(4, 9);
    update.documents[3].mentions.users = vec![UserId::from_u128(5)];
    scene.index.update(vec![update]).await.unwrap();
    assert_eq!(
        (scene.position().await, scene.found("word").await),
        (Ok(9), Ok(vec![1, 2, 3, 4, 5, 6, 8, 9]))
    );

    scene.proxy.limit_bodies(2_000);
    let long = |seq| "long ".repeat(if seq == 12 { 1_000 } else { 100 });
    scene.index.update(vec![suite::update(ROOM, 1, 10..=15, long)]).await.unwrap();
    assert_eq!((scene.position().await, scene.found("long").await), (Ok(15), Ok(vec![10, 11, 13, 14, 15])));

    // If every message is refused, none is left out.
    scene.admin(
        "PUT /refused-messages/_mapping",
        r#"{"properties":{"from":{"type":"keyword","fields":{"ip":{"type":"ip"}}}}}"#,
    );
    let refused = scene.index.update(vec![messages(16, 20)]).await.unwrap_err().to_string();
    assert!(refused.contains(&format!("{ROOM}-16")), "{refused}");
    assert_eq!(scene.position().await, Ok(15));
}

async fn errors_inside_a_200_are_errors(scene: &Scene<'_>) {
    let Scene { proxy, index, .. } = scene;
    for answer in [
        r#"{"timed_out":true,"_shards":{"total":1,"successful":1,"failed":0},"hits":{"hits":[]}}"#,
        r#"{"timed_out":false,"_shards":{"total":2,"successful":1,"failed":1},"hits":{"hits":[]}}"#,
    ] {
        proxy.answer_once("POST /partial-messages/_search", 200, answer);
        assert!(scene.found("word").await.is_err(), "{answer}");
    }
    for (path, status, answer) in [
        ("_refresh", 200, r#"{"_shards":{"total":2,"successful":0,"failed":1}}"#),
        ("_refresh", 503, BUSY),
        ("_delete_by_query", 200, r#"{"timed_out":false,"failures":[{"status":429}]}"#),
        ("_delete_by_query", 404, "404 page not found"),
    ] {
        proxy.answer_once(&format!("POST /partial-messages/{path}"), status, answer);
        assert!(index.forget(Forget::Author(ROOM, UserId::from_u128(1))).await.is_err(), "{answer}");
    }
    // As with `action.auto_create_index: false`, for an index that was deleted just now.
    let missing = r#"{"items":[{"index":{"status":404,"error":{"type":"index_not_found_exception"}}}]}"#;
    proxy.answer_once("POST /partial-messages/_bulk", 200, missing);
    assert!(index.update(vec![messages(4, 4)]).await.is_err());
    assert_eq!(scene.position().await, Ok(3));

    scene.admin("POST /partial-rooms/_close", "");
    assert!(scene.position().await.is_err());
    assert_eq!(*index.losses().borrow(), 0);
}

async fn positions_end_with_their_index_whichever_request_fails(scene: &Scene<'_>) {
    for request in ["DELETE /lost-rooms", "PUT /lost-messages", "PUT /lost-rooms"] {
        let losses = scene.index.losses();
        scene.admin("DELETE /lost-messages", "");
        scene.proxy.answer_once(request, 503, BUSY);
        for _ in 0..2 {
            assert!(scene.index.update(vec![messages(4, 4)]).await.is_err(), "{request}");
            assert_eq!(scene.position().await, Ok(0), "{request}");
        }
        assert!(scene.proxy.has_answered() && losses.has_changed().unwrap());
        scene.index.update(vec![messages(1, 3)]).await.unwrap();
        assert_eq!((scene.position().await, scene.found("word").await), (Ok(3), Ok(vec![1, 2, 3])));
    }

    scene.admin("DELETE /lost-rooms", "");
    assert!(scene.index.update(vec![messages(4, 4)]).await.is_err());
    assert!(
        scene.server.ask("GET /lost-rooms").unwrap().contains("200"),
        "it is not left to OpenSearch to create it"
    );
    scene.index.update(vec![messages(1, 3)]).await.unwrap();

    // A write that was on its way makes OpenSearch create an index with other fields.
    scene.admin("DELETE /lost-messages", "");
    scene.admin("PUT /lost-messages/_doc/late", r#"{"room":"late"}"#);
    assert_eq!(scene.position().await, Ok(0));
    assert!(scene.index.update(vec![messages(4, 4)]).await.is_err());
    scene.index.update(vec![suite::update(ROOM, 1, 1..=1, |_| "🎉".to_owned())]).await.unwrap();
    assert!(scene.server.ask("GET /lost-messages/_doc/late").unwrap().contains("404"));
    assert_eq!(scene.found("🎉").await, Ok(vec![1]));
}

async fn a_loss_is_noticed_although_another_server_has_repaired_it(scene: &Scene<'_>) {
    scene.admin("DELETE /shared-messages", "");
    let other_room = suite::update(RoomId::from_u128(2), 1, 1..=1, |_| "other".to_owned());
    let other_server = open(&scene.proxy, scene.prefix);
    assert!(other_server.update(vec![other_room.clone()]).await.is_err(), "it finds old positions");
    other_server.update(vec![other_room]).await.unwrap();
    assert!(scene.index.update(vec![messages(4, 4)]).await.is_err(), "it would continue after lost messages");
    // A position that was on its way.
    scene.admin(&format!("PUT /shared-rooms/_doc/{ROOM}"), r#"{"upto":3,"messages":"the lost one"}"#);
    assert_eq!(scene.position().await, Ok(0));
}

async fn what_older_servers_have_indexed_is_found_until_it_is_replaced(scene: &Scene<'_>) {
    let current = async || scene.index.current_positions(&[ROOM]).await.unwrap()[0];
    // An older server owns the room for a while. It takes the star for punctuation.
    let version = "version=4&version_type=external_gte&refresh=true";
    let document = format!(r#"{{"room":"{ROOM}","seq":4,"place":{},"text":"gold "}}"#, 1_u64 << 60);
    scene.admin(&format!("PUT /mixed-messages/_doc/{ROOM}-4?{version}"), &document);
    scene.admin(&format!("PUT /mixed-rooms/_doc/{ROOM}?{version}"), r#"{"upto":4}"#);
    assert_eq!((scene.position().await, current().await), (Ok(4), 3));
    assert_eq!((scene.found("gold").await, scene.found("⭐").await), (Ok(vec![4]), Ok(vec![])));
    scene.index.update(vec![suite::update(ROOM, 1, 4..=4, |_| "gold ⭐".to_owned())]).await.unwrap();
    assert_eq!((scene.found("⭐").await, current().await), (Ok(vec![4]), 4));
    scene.index.forget(Forget::Room(ROOM)).await.unwrap();
    assert_eq!((scene.position().await, current().await), (Ok(0), 0));
}

async fn positions_of_older_servers_count_for_their_index_only(scene: &Scene<'_>) {
    scene.admin(&format!("PUT /older-rooms/_doc/{ROOM}"), r#"{"upto":3}"#);
    assert_eq!(scene.position().await, Ok(3), "an update indexes nothing again");
    // An older server has created the messages anew, and failed to delete the positions.
    scene.admin("DELETE /older-messages", "");
    scene.admin("PUT /older-messages", "");
    assert_eq!(open(&scene.proxy, scene.prefix).positions(&[ROOM]).await, Ok(vec![0]));
}

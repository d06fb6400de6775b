//! Previews of links. What is read from a page is tested in the crate `cards`.

use std::io::Write;

use axum::{
    body::Body,
    response::{Html, IntoResponse, Redirect, Response},
};
use flate2::{Compression, write::GzEncoder};
use futures_util::{StreamExt, future::join_all, stream};
use http::{StatusCode, header};
use protocol::RoomId;
use serde_json::{Value, json};

use crate::support::{
    other_servers::{BLOCKED_DOMAIN, OtherServer, Received},
    rest::{ORIGIN, PICTURE, RestServer, SignedInUser, server_with_previews},
};

const PAGE: &str = r#"<title>Bread</title><meta name="description" content="How to bake"><meta property="og:image" content="loaf.png">"#;

struct Scene {
    server: RestServer,
    ann: SignedInUser,
    room: RoomId,
    site: OtherServer,
}

fn serve(request: &Received) -> Response {
    match request.path.split_once('?').unwrap_or((&request.path, "")) {
        ("/recipes/bread", _) => Html(PAGE).into_response(),
        ("/recipes/loaf.png", _) => ([(header::CONTENT_TYPE, "image/png")], PICTURE).into_response(),
        ("/endless", _) => {
            let rest = stream::repeat(" ".repeat(8_192));
            let chunks = stream::iter(["<title>Long</title>".to_owned()]).chain(rest);
            Html(Body::from_stream(chunks.map(Ok::<_, std::io::Error>))).into_response()
        }
        ("/archive", _) => ([(header::CONTENT_TYPE, "application/zip")], PAGE).into_response(),
        ("/fussy", _) if !request.headers.contains_key(header::COOKIE) => {
            ([(header::SET_COOKIE, "seen=1; Path=/")], Redirect::to("/fussy")).into_response()
        }
        ("/fussy", _) => {
            let mut page = GzEncoder::new(Vec::new(), Compression::default());
            page.write_all(PAGE.as_bytes()).unwrap();
            let headers = [
                (header::CONTENT_ENCODING, "gzip".to_owned()),
                (header::CONTENT_SECURITY_POLICY, "x".repeat(20_000)),
            ];
            (headers, Html(page.finish().unwrap())).into_response()
        }
        ("/loaf.png", _) => PICTURE.into_response(),
        ("/loop", _) => Redirect::to("/loop").into_response(),
        ("/to", target) => Redirect::to(target).into_response(),
        _ => (StatusCode::NOT_FOUND, Html("<title>Not found</title>")).into_response(),
    }
}

async fn scene() -> Scene {
    let server = server_with_previews().await;
    let (ann, room) = server.ann_and_room().await;
    Scene { server, ann, room, site: OtherServer::start(serve).await }
}

impl Scene {
    async fn say(&self, text: &str) -> u64 {
        self.server.send_message(&self.ann, self.room, &text.replace("SITE", &self.site.url)).await
    }

    /// What a reader gets for a message; null if nothing.
    async fn previews(&self, reader: &SignedInUser, seq: u64) -> Value {
        let asked = self
            .server
            .post(&format!("/v1/rooms/{}/previews", self.room))
            .by(reader)
            .json(json!({ "seqs": [seq] }));
        asked.send().await.expect(200).json()["items"][0].clone()
    }

    async fn previews_of(&self, text: &str) -> Value {
        self.previews(&self.ann, self.say(text).await).await["previews"].clone()
    }
}

#[tokio::test]
async fn a_page_and_its_picture_are_fetched_once_for_all_readers() {
    let scene = scene().await;
    let seq = scene.say("See SITE/to?/recipes/bread#crust, not `SITE/code`").await;
    let answers = join_all([(); 5].map(|()| scene.previews(&scene.ann, seq))).await;
    assert!(answers.iter().all(|answer| *answer == answers[0]), "{answers:?}");
    let preview = &answers[0]["previews"][0];
    assert_eq!((&preview["title"], &preview["text"]), (&json!("Bread"), &json!("How to bake")));
    assert_eq!(scene.previews_of("Again: SITE/to?/recipes/bread").await[0]["picture"], preview["picture"]);
    let paths: Vec<_> = scene.site.received().into_iter().map(|request| request.path).collect();
    assert_eq!(paths, ["/to?/recipes/bread", "/recipes/bread", "/recipes/loaf.png"]);
    let picture = scene.server.get(preview["picture"]["url"].as_str().unwrap()).send().await.expect(200);
    assert_eq!((&picture.bytes[8..12], &preview["picture"]["width"]), (&b"WEBP"[..], &json!(2)));
}

#[tokio::test]
async fn a_site_with_a_cookie_long_headers_compression_and_an_untyped_picture_has_a_preview() {
    let preview = &scene().await.previews_of("SITE/fussy").await[0];
    assert_eq!((&preview["title"], &preview["picture"]["width"]), (&json!("Bread"), &json!(2)));
}

#[tokio::test]
async fn each_redirect_is_checked_like_the_link_itself() {
    let scene = scene().await;
    let internal = OtherServer::start_at("127.0.0.2", async |request| serve(&request)).await;
    let blocked = scene.site.url.replace("127.0.0.1", BLOCKED_DOMAIN);
    for target in [&internal.url, &blocked] {
        assert_eq!(
            scene.previews_of(&format!("{target}/recipes/bread SITE/to?{target}/recipes/bread")).await,
            Value::Null
        );
    }
    assert_eq!((internal.received().len(), scene.site.received().len()), (0, 2));
}

#[tokio::test]
async fn what_has_no_end_is_cut_off_and_what_is_no_page_is_not_asked_again() {
    let scene = scene().await;
    assert_eq!(scene.previews_of("SITE/endless").await[0]["title"], "Long");
    for _ in 0..2 {
        assert_eq!(
            scene.previews_of("SITE/loop SITE/missing SITE/archive SITE/recipes/bread").await,
            Value::Null,
            "three links count"
        );
        assert_eq!(scene.site.received().len(), 1 + 6 + 2);
    }
}

#[tokio::test]
async fn nothing_is_fetched_for_a_message_that_is_hidden_deleted_or_in_a_room_without_previews() {
    let scene = scene().await;
    let (entries, link) =
        (format!("/v1/rooms/{}/entries", scene.room), format!("{}/recipes/bread", scene.site.url));
    for (kind, body) in [("edit", json!({ "text": link, "previews": false })), ("deletion", json!({}))] {
        let seq = scene.say(&link).await;
        scene
            .server
            .post(&entries)
            .by(&scene.ann)
            .json(json!({ "kind": kind, "target": seq, "body": body }))
            .send()
            .await
            .expect(201);
        assert_eq!(scene.previews(&scene.ann, seq).await, Value::Null, "{kind}");
    }
    let settings = scene.server.put(&format!("/v1/rooms/{}/previews/settings", scene.room)).by(&scene.ann);
    assert_eq!(
        settings.json(json!({ "enabled": false })).send().await.json(),
        json!({ "enabled": false, "on_server": true })
    );
    assert_eq!(scene.previews_of(&link).await, Value::Null);
    assert_eq!(scene.site.received().len(), 0);
}

#[tokio::test]
async fn a_message_of_this_server_is_shown_only_to_those_who_may_read_it() {
    let scene = scene().await;
    let bob = scene.server.new_member(&scene.ann, scene.room, "bob").await;
    let cellar =
        scene.server.create_room(&scene.ann, json!({ "name": "Cellar", "visibility": "private" })).await;
    let secret = scene.server.send_message(&scene.ann, cellar, "The **secret**").await;
    let seq = scene.say(&format!("{ORIGIN}/#/room/{cellar}/{secret}")).await;
    let preview = &scene.previews(&scene.ann, seq).await["previews"][0];
    let shown = ["type", "room_name", "from", "text"].map(|field| &preview[field]);
    assert_eq!(json!(shown), json!(["message", "Cellar", scene.ann.id, "The secret"]));
    assert_eq!(scene.previews(&bob, seq).await, Value::Null);
}

#[tokio::test]
async fn the_pictures_of_a_bots_cards_come_from_this_server() {
    let scene = scene().await;
    let url = format!("{}/recipes/loaf.png", scene.site.url);
    let hook = scene.server.create_hook(&scene.ann, scene.room).await;
    scene
        .server
        .post(&hook)
        .json(json!({ "attachments": [{ "title": "Load", "image_url": url }] }))
        .send()
        .await
        .expect(200);
    let message = &scene.server.entries_of_kind(&scene.ann, scene.room, "message").await[0];
    let found = scene.previews(&scene.ann, message["seq"].as_u64().unwrap()).await;
    scene.server.get(found["pictures"][&url].as_str().unwrap()).send().await.expect(200);
}

#[tokio::test]
async fn a_new_message_gets_a_preview_that_is_at_most_an_hour_old() {
    let scene = scene().await;
    let fetches = |scene: &Scene| {
        scene.site.received().iter().filter(|request| request.path == "/recipes/bread").count()
    };
    let old = scene.say("SITE/recipes/bread").await;
    scene.previews(&scene.ann, old).await;
    scene.server.clock.advance(61 * 60_000);
    let scene = Scene { ann: scene.server.sign_in("ann").await, ..scene };
    assert_eq!(
        (&scene.previews(&scene.ann, old).await["previews"][0]["title"], fetches(&scene)),
        (&json!("Bread"), 1)
    );
    assert_eq!(
        (&scene.previews_of("SITE/recipes/bread").await[0]["title"], fetches(&scene)),
        (&json!("Bread"), 2)
    );
}

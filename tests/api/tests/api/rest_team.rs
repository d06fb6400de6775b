//! The meeting service, user groups and custom emoji.

use operations::{Principal, team::UserGroup};
use protocol::UserId;
use serde_json::{Value, json};

use crate::support::{
    administrators::column,
    rest::{PICTURE, RestServer, SignedInUser, TestResponse, server},
};

const MEET: &str = "https://meet.example.org/{room}";

async fn get(server: &RestServer, by: &SignedInUser, path: &str) -> Value {
    server.get(path).by(by).send().await.expect(200).json()
}

async fn set_group(server: &RestServer, by: &SignedInUser, name: &str, members: &[UserId]) -> TestResponse {
    server.administer(by, &format!("PUT user-groups/{name}"), json!({ "members": members })).await
}

pub(crate) async fn add_emoji(
    server: &RestServer,
    by: &SignedInUser,
    name: &str,
    picture: &[u8],
) -> TestResponse {
    server.post(&format!("/v1/admin/emoji/{name}")).by(by).raw(picture.to_vec()).send().await
}

/// A GIF with a screen of this width, and so many frames of one pixel.
fn gif(width: u16, frames: usize) -> Vec<u8> {
    let frame = b"\x21\xf9\x04\0\x0a\0\0\0\x2c\0\0\0\0\x01\0\x01\0\0\x02\x02\x44\x01\0".repeat(frames);
    [b"GIF89a", &width.to_le_bytes()[..], b"\x40\0\x80\0\0colour", &frame, b"\x3b"].concat()
}

#[tokio::test]
async fn only_signed_in_users_learn_the_meeting_service_and_there_is_none_by_default() {
    let server = server().await;
    let (boss, ann) = (server.administrator("boss").await, server.sign_up("ann").await);
    assert_eq!(get(&server, &ann, "/v1/call-service").await, json!({}));
    assert_eq!(server.change_settings(&boss, json!({ "call_url": MEET })).await["call_url"], MEET);
    assert_eq!(get(&server, &ann, "/v1/call-service").await, json!({ "call_url": MEET }));
    assert_eq!(server.get("/v1/server").send().await.json(), json!({ "calls": true }));
    server.change_settings(&boss, json!({ "call_url": "" })).await;
    assert_eq!(server.refresh(&ann.refresh).await.json()["server"], json!({}));
}

#[tokio::test]
async fn a_template_names_one_secure_host_and_is_one_link() {
    let server = server().await;
    let boss = server.administrator("boss").await;
    for template in [
        "https://meet.example.org:8443/team-{room}#config.startWithVideoMuted=true",
        "https://meet.example.org/?room={room}&lang=de",
        "http://127.0.0.1:9/{room}/",
    ] {
        server.change_settings(&boss, json!({ "call_url": template })).await;
    }
    for template in [
        "meet.example.org/{room}",
        "http://meet.example.org/{room}",
        "javascript://meet.example.org/{room}",
        "https://meet.example.org/",
        "https://meet.example.org{room}",
        "https://{room}.example.org/",
        "https://{room}.example.org/{room}",
        "https://meet.example.org/{room}/{room}",
        "https://user@meet.example.org/{room}",
        "https://meet.example.org:0/{room}",
        "https:///{room}",
        "https://meet.example.org/{room} now",
        "https://meet.example.org/{room}.",
        &format!("{MEET}{}", "a".repeat(256)),
    ] {
        let answer = server.administer(&boss, "PATCH settings", json!({ "call_url": template })).await;
        assert_eq!(answer.fields(), ["call_url"], "{template}");
    }
}

#[tokio::test]
async fn a_group_keeps_disabled_members_and_loses_erased_ones() {
    let server = server().await;
    let (boss, ann) = (server.administrator("boss").await, server.sign_up("ann").await);
    let (bob, eve) = (server.sign_up("bob").await, server.sign_up("eve").await);
    set_group(&server, &boss, "OPS", &[ann.id]).await.expect(200);
    set_group(&server, &boss, "ops", &[bob.id, eve.id, eve.id]).await.expect(200);
    server.operations.administration.disable_account(Principal::Operator, bob.id).await.unwrap();
    server.operations.deletion.erase_user(Principal::Operator, eve.id, &()).await.unwrap();
    let expected = json!([{ "name": "ops", "description": "", "members": [bob.id] }]);
    assert_eq!(get(&server, &ann, "/v1/user-groups").await["items"], expected);
    assert_eq!(set_group(&server, &boss, "ops", &[eve.id]).await.fields(), ["members"]);

    server.administer(&boss, "DELETE user-groups/ops", json!({})).await.expect(204);
    server.administer(&boss, "DELETE user-groups/ops", json!({})).await.refused("not_found");
    assert_eq!(get(&server, &ann, "/v1/user-groups").await["items"], json!([]));
    assert!(server.actions().await.contains(&"user_group.deleted".to_owned()));
}

#[tokio::test]
async fn a_group_has_a_free_name_and_only_people_of_the_team() {
    let server = server().await;
    let boss = server.administrator("boss").await;
    set_group(&server, &boss, "Boss", &[]).await.refused("taken");
    for name in ["here", "qa", "design.", "two%20words"] {
        assert_eq!(set_group(&server, &boss, name, &[]).await.fields(), ["name"], "{name}");
    }
    let customer = server.backend("shop").await.sign_in("42").await;
    for stranger in [customer.id, UserId::from_u128(7)] {
        assert_eq!(set_group(&server, &boss, "design", &[stranger]).await.fields(), ["members"]);
    }
    // A later namesake does not lock the group.
    set_group(&server, &boss, "design", &[]).await.expect(200);
    server.sign_up("design").await;
    set_group(&server, &boss, "design", &[boss.id]).await.expect(200);

    for number in 1..200 {
        let (name, description, members) = (format!("group{number}"), String::new(), [].into());
        server.store.records().create(&UserGroup { name, description, members }).await.unwrap();
    }
    set_group(&server, &boss, "one-more", &[]).await.refused("too_many");
    set_group(&server, &boss, "design", &[]).await.expect(200);
}

#[tokio::test]
async fn the_picture_of_an_emoji_is_served_until_the_emoji_is_deleted() {
    let server = server().await;
    let (boss, ann) = (server.administrator("boss").await, server.sign_up("ann").await);
    let added = add_emoji(&server, &boss, "Rook", PICTURE).await.expect(201).json();
    add_emoji(&server, &boss, "rook", PICTURE).await.refused("taken");
    let expected = json!([{ "name": "rook", "picture": added["picture"] }]);
    assert_eq!(get(&server, &ann, "/v1/emoji").await["items"], expected);
    let url = format!("/v1/emoji-pictures/{}", added["picture"].as_str().unwrap());
    assert_eq!(server.get(&url).send().await.expect(200).headers["content-type"], "image/png");

    server.administer(&boss, "DELETE emoji/rook", json!({})).await.expect(204);
    server.get(&url).send().await.refused("not_found");
    assert_eq!(get(&server, &ann, "/v1/emoji").await["items"], json!([]));
}

#[tokio::test]
async fn large_pictures_are_reduced_and_animations_are_kept_within_limits() {
    let server = server().await;
    let boss = server.administrator("boss").await;
    for (name, picture, media_type) in
        [("still", gif(600, 1), "image/webp"), ("moving", gif(300, 2), "image/gif")]
    {
        let id = add_emoji(&server, &boss, name, &picture).await.expect(201).json()["picture"].take();
        let served = server.get(&format!("/v1/emoji-pictures/{}", id.as_str().unwrap())).send().await;
        assert_eq!(served.headers["content-type"], media_type);
    }
    add_emoji(&server, &boss, "long", &gif(64, 10_000)).await.refused("too_large");
    for picture in [&gif(600, 2)[..], b"<svg xmlns='http://www.w3.org/2000/svg'/>", &PICTURE[..40]] {
        assert!(add_emoji(&server, &boss, "wrong", picture).await.status.is_client_error());
    }
    add_emoji(&server, &boss, "tada", PICTURE).await.refused("taken");
    assert_eq!(add_emoji(&server, &boss, "a:b", PICTURE).await.fields(), ["name"]);
    assert_eq!(column(&get(&server, &boss, "/v1/emoji").await["items"], "/name"), ["moving", "still"]);
}

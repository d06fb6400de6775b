//! What users get who come through a provider: the set-up, their invitation, their name and their address.

use operations::Principal::Operator;
use serde_json::{Value, json};

use super::{
    provider::{TestProvider, check, claims, staff_and_leads},
    server_of,
};
use crate::{
    rest_mail::confirmed,
    support::{
        administrators::{column, invite_in},
        rest::{PASSWORD, SignedInUser, signed_in},
    },
};

#[tokio::test]
async fn an_administrator_by_group_sees_the_setup_and_keeps_the_role() {
    let provider = TestProvider::start("staff").await;
    let server = server_of(vec![provider.with(staff_and_leads)]).await;
    server.backend("shop").await.room("order", &["customer"]).await;
    let ann = provider.new_user(&server, "ann", &["staff"]).await;
    let lead = provider.new_user(&server, "lead", &["staff", "leads"]).await;
    assert_eq!(server.me(&ann).await["permissions"]["needs_setup"], Value::Null);
    assert_eq!(server.me(&lead).await["permissions"]["needs_setup"], true);
    assert_eq!(server.room_names(&lead).await, ["general"]);
    server.change_settings(&lead, json!({})).await;
    assert_eq!(server.me(&lead).await["permissions"]["needs_setup"], Value::Null);

    let (boss, request) = (server.administrator("boss").await, format!("PUT users/{}/role", lead.id));
    let refusal =
        server.administer(&boss, &request, json!({ "administrator": false })).await.refused("conflict");
    assert!(refusal.text.contains("the group leads at staff"), "{}", refusal.text);
}

#[tokio::test]
async fn an_invitation_counts_for_new_and_existing_users_but_overrides_no_limit() {
    let provider = TestProvider::start("staff").await;
    let server = server_of(vec![provider.with(staff_and_leads)]).await;
    let (boss, (ann, room)) = (server.administrator("boss").await, server.ann_and_room().await);
    let arrive = async |name: &str, group: &str, link: &Value| {
        provider.account(name, claims(name, &[group])).await;
        let mut request = provider.visit(&server, name).await;
        request["invite"] = invite_in(&link["url"]);
        server.post_json("/v1/sessions/sso", request).await
    };
    let rooms_with = async |name: &str, link: &Value| {
        server.room_names(&signed_in(&arrive(name, "staff", link).await.expect(200))).await
    };
    let invite =
        async |wish: Value| server.post("/v1/invites").by(&boss).json(wish).send().await.expect(201).json();
    let link = invite(json!({ "rooms": [room], "max_uses": 2 })).await;
    arrive("eve", "alumni", &link).await.refused("forbidden");
    provider.new_user(&server, "old", &["staff"]).await;
    for name in ["new", "new", "old"] {
        assert_eq!(rooms_with(name, &link).await, ["Ovens"]);
    }
    assert!(rooms_with("late", &link).await.is_empty(), "the link is used up");
    assert_eq!(
        column(&server.admin_get(&boss, "invites").await["items"][0]["used_by"], "/name"),
        ["old", "new"]
    );

    let of_room = server.post(&format!("/v1/rooms/{room}/invites")).by(&ann).send().await.expect(201).json();
    assert_eq!(rooms_with("friend", &of_room).await, ["Ovens"]);
    let for_guests = invite(json!({ "rooms": [room], "guest": true })).await;
    assert_eq!(arrive("guest", "staff", &for_guests).await.json()["user"]["guest"], true);
    assert_eq!(arrive("late", "staff", &for_guests).await.expect(200).json()["user"]["guest"], Value::Null);
}

#[tokio::test]
async fn a_colleague_with_an_account_is_asked_to_link_it() {
    let provider = TestProvider::start("staff").await;
    let server = server_of(vec![provider.plain()]).await;
    let kim = confirmed(&server, "kim", "kim@example.org").await;
    provider.account("1", claims("Kim", &[])).await;
    assert_eq!(
        provider.try_sign_in(&server, "1").await.refused("forbidden").json()["next_step"],
        "link_account"
    );
    assert_eq!(server.methods_of(&kim).await["identities"], json!([]));
    provider.visit_for("link", &server, &kim, "1").await.expect(200);
    assert_eq!(provider.sign_in(&server, "1").await.id, kim.id);

    provider.account("2", claims("kim", &[])).await;
    assert_eq!(provider.sign_in(&server, "2").await.name, "kim2", "the provider has reused the address");
    assert_eq!(server.store.user_by_email("kim@example.org").await.unwrap().unwrap().user, kim.id);
}

#[tokio::test]
async fn the_display_name_and_a_verified_address_follow_the_provider_but_the_user_name_stays() {
    let provider = TestProvider::start("staff").await;
    let server = server_of(vec![provider.plain()]).await;
    confirmed(&server, "kim", "kim@x.org").await;
    provider.account("1", json!({ "preferred_username": "Søren.Groß", "name": "Søren Groß" })).await;
    let user = provider.sign_in(&server, "1").await;
    server.patch("/v1/me").by(&user).json(json!({ "display_name": "Sø" })).send().await.expect(200);
    for (name, email, is_verified, expected) in [
        ("Søren Groß", "gross@x.org", true, ["Sø", "gross@x.org"]),
        ("Søren Berg", "berg@x.org", false, ["Søren Berg", "gross@x.org"]),
        ("Søren Berg", "berg@x.org", true, ["Søren Berg", "berg@x.org"]),
        ("Søren Berg", "kim@x.org", true, ["Søren Berg", ""]),
    ] {
        provider.account("1", json!({ "name": name, "email": email, "email_verified": is_verified })).await;
        check(&server).await;
        let account = server.store.user(user.id).await.unwrap().unwrap();
        assert_eq!(account.name, "soren.gross");
        assert_eq!([account.display_name, account.email.unwrap_or_default()], expected);
    }
}

#[tokio::test]
async fn a_mailed_invitation_applies_without_its_link_and_gives_one_account() {
    let provider = TestProvider::start("staff").await;
    let server = server_of(vec![provider.plain()]).await;
    let (boss, (_, room)) = (server.administrator("boss").await, server.ann_and_room().await);
    for guest in [false, true] {
        let list = json!({ "recipients": "gus@x.org", "rooms": [room], "guest": guest });
        server.administer(&boss, "POST invite-lists", list).await.expect(200);
    }
    assert_eq!(column(&server.admin_get(&boss, "invites").await["items"], "/email"), ["gus@x.org"]);
    provider.account("gus", json!({ "email": "Gus@x.org", "email_verified": true })).await;
    let gus = provider.sign_in(&server, "gus").await;
    assert_eq!(server.admin_get(&boss, &format!("users/{}", gus.id)).await["kind"], "guest");
    assert_eq!(server.room_names(&gus).await, ["Ovens"]);

    let link =
        server.post("/v1/invites").by(&boss).json(json!({ "email": "gus@x.org" })).send().await.expect(201);
    server
        .register_with("gus2", json!({ "invite": invite_in(&link.json()["url"]) }))
        .await
        .refused("invite_invalid");
}

#[tokio::test]
async fn administrators_hear_of_a_second_account_that_no_confirmed_address_has_prevented() {
    let provider = TestProvider::start("staff").await;
    let server = server_of(vec![provider.plain()]).await;
    let boss = server.administrator("boss").await;
    server.sign_up("dan").await;
    for name in ["dan", "eve"] {
        provider.new_user(&server, name, &[]).await;
    }
    let notice = json!({ "type": "similar_account", "user": "dan2", "to": "dan", "provider": "staff" });
    assert_eq!(server.notices(&boss).await, [notice]);
}

#[tokio::test]
async fn an_account_that_no_client_has_registered_is_welcomed_once() {
    let provider = TestProvider::start("staff").await;
    let server = server_of(vec![provider.with(staff_and_leads)]).await;
    let welcome = async |user: &SignedInUser| {
        server.get("/v1/me/preferences").by(user).send().await.expect(200).json()["values"]["welcome"].take()
    };
    server.operations.accounts.create_account(Operator, "bob", PASSWORD).await.unwrap();
    let ann = provider.new_user(&server, "ann", &["staff"]).await;
    assert_eq!([welcome(&ann).await, welcome(&server.sign_in("bob").await).await], [true, true]);
    assert_eq!(welcome(&server.sign_up("eve").await).await, Value::Null);

    let dismissal = json!({ "values": { "welcome": null } });
    server.patch("/v1/me/preferences").by(&ann).json(dismissal).send().await.expect(200);
    let again = server.post_json("/v1/sessions/sso", provider.visit(&server, "ann").await).await;
    assert_eq!(welcome(&signed_in(&again.expect(200))).await, Value::Null);
}

//! Invitations by mail: pasted lists, the invited address, and guests.

use serde_json::{Value, json};

use crate::{
    rest_mail::confirmed,
    support::{
        administrators::{column, invite_in},
        rest::{ORIGIN, RestServer, SignedInUser, server, signed_in},
    },
};

async fn outcomes(server: &RestServer, by: &SignedInUser, list: Value) -> Vec<String> {
    column(&server.administer(by, "POST invite-lists", list).await.expect(200).json()["items"], "/outcome")
}

#[tokio::test]
async fn a_pasted_list_invites_each_new_address_once() {
    let server = server().await;
    let boss = server.administrator("boss").await;
    confirmed(&server, "kim", "kim@x.org").await;
    let list = "\"Brook, Ann\" <ann@x.org>; KIM@x.org\r\nBob\tbob@x.org\tSales\r\ncleo.x.org\r\nANN@x.org";
    for (dry_run, new, mails) in [(true, "invited", 0), (false, "invited", 2), (false, "already_invited", 0)]
    {
        let found = outcomes(&server, &boss, json!({ "recipients": list, "dry_run": dry_run })).await;
        assert_eq!(found, [new, "has_account", new, "invalid"]);
        assert_eq!(server.mails().await.len(), mails);
    }
    for id in column(&server.admin_get(&boss, "invites").await["items"], "/id") {
        server.administer(&boss, &format!("DELETE invites/{id}"), json!({})).await.expect(204);
    }
    assert_eq!(outcomes(&server, &boss, json!({ "recipients": "ann@x.org" })).await, ["invited"]);
}

#[tokio::test]
async fn a_list_has_up_to_500_recipients() {
    let server = server().await;
    let boss = server.administrator("boss").await;
    let list = |count: usize| {
        let rows: Vec<_> =
            (0..count).map(|n| format!("Ann Brook\tann.brook{n}@example.org\tSales")).collect();
        json!({ "recipients": rows.join("\n") })
    };
    server.administer(&boss, "POST invite-lists", list(501)).await.refused("too_many");
    assert_eq!(outcomes(&server, &boss, list(500)).await, ["invited"; 500]);
    assert_eq!(server.mails().await.len(), 500);
}

#[tokio::test]
async fn the_mail_names_company_and_sender_and_its_link_gives_address_kind_and_rooms() {
    let server = server().await;
    let (boss, (_, room)) = (server.administrator("boss").await, server.ann_and_room().await);
    let lobby = server.create_room(&boss, json!({ "name": "Lobby", "visibility": "public" })).await;
    server.patch("/v1/me").by(&boss).json(json!({ "display_name": "Bea Öz" })).send().await.expect(200);
    server
        .change_settings(
            &boss,
            json!({ "name": "Acme", "default_rooms": [lobby], "default_rooms_for_api": true }),
        )
        .await;
    let nowhere = json!({ "recipients": "guest@x.org", "guest": true });
    assert_eq!(server.administer(&boss, "POST invite-lists", nowhere).await.fields(), ["rooms"]);
    for (kind, rooms) in [("member", &["Lobby", "Ovens"][..]), ("guest", &["Ovens"])] {
        let email = format!("{kind}@x.org");
        outcomes(&server, &boss, json!({ "recipients": email, "rooms": [room], "guest": kind == "guest" }))
            .await;
        let mail = server.mails().await.remove(0);
        assert_eq!(mail.subject, "Bea Öz has invited you to the chat of Acme");
        let invite = invite_in(&mail.text.lines().find(|line| line.starts_with(ORIGIN)).into());
        assert_eq!(server.post("/v1/invites/check").json(invite.clone()).send().await.json()["email"], email);
        let user = signed_in(&server.register_with(kind, json!({ "invite": invite })).await.expect(201));
        assert_eq!(server.sign_in(&email).await.id, user.id);
        assert_eq!(server.room_names(&user).await, rooms);
        assert_eq!(server.admin_get(&boss, &format!("users/{}", user.id)).await["kind"], kind);
        assert!(server.mails().await.is_empty(), "the address needs no confirmation");
        server.post("/v1/invites/check").json(invite).send().await.refused("invite_invalid");
    }
}

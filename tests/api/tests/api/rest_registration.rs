//! Who can create an account, as the operator has decided.

use std::sync::Arc;

use operations::{Policy, Principal, Registration, accounts::server_invites::InviteWish};
use protocol::{InviteId, RoomId};
use serde_json::{Value, json};
use store::{
    drivers::memory::MemoryStore,
    traits::accounts::{AccountState, SERVER_INVITES},
};

use crate::support::rest::{
    ORIGIN, PASSWORD, RestServer, SignedInUser, TestResponse, server_with_policy, signed_in,
};

async fn server(registration: Registration) -> RestServer {
    server_with_policy(
        Arc::new(MemoryStore::new()),
        Policy { registration: Some(registration), ..Policy::default() },
    )
    .await
}

/// A server that needs invitations, and a user from before that.
async fn server_with_ann() -> (RestServer, SignedInUser) {
    let before = server(Registration::Open).await;
    before.sign_up("ann").await;
    let policy = Policy { registration: Some(Registration::Invited), ..Policy::default() };
    let server = server_with_policy(before.store.clone(), policy).await;
    let ann = server.sign_in("ann").await;
    (server, ann)
}

async fn register(server: &RestServer, name: &str, invite: Option<&Value>) -> TestResponse {
    let body = json!({ "name": name, "password": PASSWORD, "invite": invite });
    server.post("/v1/accounts").json(body).send().await
}

/// A link to the server itself, as an account is created with it.
async fn server_invite(server: &RestServer, max_uses: u32) -> (InviteId, Value) {
    let wish = InviteWish { lifetime: 60_000, max_uses: Some(max_uses), ..InviteWish::default() };
    let made = server.operations.accounts.create_server_invite(Principal::Operator, wish).await;
    let (invite, url) = made.unwrap();
    let path = url.strip_prefix(ORIGIN).unwrap().strip_prefix("/#/invite/").unwrap();
    let (room, secret) = path.split_once('/').unwrap();
    (invite.invite, json!({ "room": room, "secret": secret }))
}

async fn room_invite(server: &RestServer, owner: &SignedInUser, options: Value) -> (RoomId, Value) {
    let room = server.create_room(owner, json!({ "name": "Room", "visibility": "private" })).await;
    let path = format!("/v1/rooms/{room}/invites");
    let made = server.post(&path).by(owner).json(options).send().await.expect(201).json();
    (room, json!({ "room": room, "secret": made["secret"] }))
}

#[tokio::test]
async fn everybody_can_ask_who_may_create_an_account() {
    for (registration, word) in
        [(Registration::Open, "open"), (Registration::Invited, "invited"), (Registration::Closed, "closed")]
    {
        let told = server(registration).await.get("/v1/registration").send().await.expect(200).json();
        let sign_in = json!({ "passwords": true, "providers": [] });
        assert_eq!(told, json!({ "registration": word, "mail": true, "server": {}, "sign_in": sign_in }));
    }
}

#[tokio::test]
async fn a_closed_server_creates_no_accounts_whatever_is_shown() {
    let before = server(Registration::Invited).await;
    let (_, invite) = server_invite(&before, 1).await;
    let policy = Policy { registration: Some(Registration::Closed), ..Policy::default() };
    let server = server_with_policy(before.store.clone(), policy).await;
    for shown in [None, Some(&invite)] {
        register(&server, "bob", shown).await.expect(403).refused("forbidden");
    }
    assert_eq!(server.store.user_by_name("bob").await.unwrap(), None);
}

#[tokio::test]
async fn an_open_server_needs_no_invitation_and_ignores_a_wrong_one() {
    let server = server(Registration::Open).await;
    let wrong = json!({ "room": RoomId::from_u128(5), "secret": "nonsense" });
    register(&server, "bob", Some(&wrong)).await.expect(201);
}

#[tokio::test]
async fn a_link_of_an_administrator_creates_as_many_accounts_as_it_allows() {
    let server = server(Registration::Invited).await;
    register(&server, "bob", None).await.expect(403).refused("forbidden");
    let (_, invite) = server_invite(&server, 2).await;
    register(&server, "bob", Some(&invite)).await.expect(201);
    register(&server, "bob", Some(&invite)).await.expect(409).refused("taken");
    let (one, other) =
        tokio::join!(register(&server, "cleo", Some(&invite)), register(&server, "dan", Some(&invite)));
    let mut statuses = [one.status.as_u16(), other.status.as_u16()];
    statuses.sort_unstable();
    assert_eq!(statuses, [201, 410], "a name that was taken did not use it up");
    register(&server, "eve", Some(&invite)).await.refused("invite_invalid");
}

#[tokio::test]
async fn a_link_that_expired_or_was_withdrawn_creates_no_account() {
    let server = server(Registration::Invited).await;
    let (id, withdrawn) = server_invite(&server, 1).await;
    server.store.revoke_invite(SERVER_INVITES, id).await.unwrap();
    register(&server, "bob", Some(&withdrawn)).await.refused("invite_invalid");
    let (_, expired) = server_invite(&server, 1).await;
    server.clock.advance(60_000);
    register(&server, "bob", Some(&expired)).await.refused("invite_invalid");
    let made_up = json!({ "room": SERVER_INVITES, "secret": "AAAAAAAAAAAAAAAAAAAAAA" });
    register(&server, "bob", Some(&made_up)).await.refused("invite_invalid");
}

#[tokio::test]
async fn a_link_to_a_room_creates_an_account_that_is_a_member() {
    let (server, ann) = server_with_ann().await;
    let (room, invite) = room_invite(&server, &ann, json!({ "max_uses": 1 })).await;
    let bob = signed_in(&register(&server, "bob", Some(&invite)).await.expect(201));
    let seen = server.get(&format!("/v1/rooms/{room}")).by(&bob).send().await.expect(200).json();
    assert_eq!(seen["state"], "joined");
    register(&server, "cleo", Some(&invite)).await.refused("invite_invalid");
}

#[tokio::test]
async fn one_link_to_a_room_does_not_create_two_accounts_at_the_same_moment() {
    let (server, ann) = server_with_ann().await;
    let (_, invite) = room_invite(&server, &ann, json!({ "max_uses": 1 })).await;
    let (one, other) =
        tokio::join!(register(&server, "bob", Some(&invite)), register(&server, "cleo", Some(&invite)));
    let created = [&one, &other].iter().filter(|reply| reply.status == 201).count();
    assert_eq!(created, 1, "{} {}", one.text, other.text);
    let refused = if one.status == 201 { "cleo" } else { "bob" };
    let left = server.store.user_by_name(refused).await.unwrap();
    assert!(left.is_none_or(|user| user.is_closed()));
}

#[tokio::test]
async fn a_link_to_a_deleted_room_creates_no_account() {
    let (server, ann) = server_with_ann().await;
    let (room, invite) = room_invite(&server, &ann, json!({})).await;
    server.delete(&format!("/v1/rooms/{room}")).by(&ann).send().await.expect(204);
    register(&server, "bob", Some(&invite)).await.refused("invite_invalid");
    assert_eq!(server.store.user_by_name("bob").await.unwrap(), None);
}

#[tokio::test]
async fn the_links_of_a_disabled_or_erased_administrator_lead_nowhere() {
    for is_erased in [false, true] {
        let (server, ann) = server_with_ann().await;
        let (room, invite) = room_invite(&server, &ann, json!({})).await;
        let (_, other) = server_invite(&server, 1).await;
        let bob = signed_in(&register(&server, "bob", Some(&other)).await.expect(201));
        let preview = async || server.post("/v1/invites/preview").by(&bob).json(invite.clone()).send().await;
        preview().await.expect(200);
        if is_erased {
            server.store.erase_profile(ann.id).await.unwrap();
        } else {
            server.store.change_state(ann.id, AccountState::Active, AccountState::Disabled).await.unwrap();
        }
        preview().await.refused("invite_invalid");
        let join = server.post(&format!("/v1/rooms/{room}/join")).by(&bob);
        join.json(json!({ "invite_secret": invite["secret"] })).send().await.refused("invite_invalid");
        register(&server, "eve", Some(&invite)).await.refused("invite_invalid");
        assert_eq!(server.store.user_by_name("eve").await.unwrap(), None);
    }
}

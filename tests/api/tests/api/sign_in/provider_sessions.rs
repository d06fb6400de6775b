//! How sessions, the role and rooms follow what the provider says later.

use actors::Notice;
use operations::{Policy, Principal};
use protocol::{CloseCode, RoomId};
use serde_json::{Value, json};
use store::traits::members::MemberState;

use super::{
    MINUTE, nth_server,
    provider::{TestProvider, check},
    server_of,
};
use crate::support::rest::{RestServer, SignedInUser, signed_in};

#[tokio::test]
async fn groups_give_the_role_and_rooms_and_take_away_only_what_they_gave() {
    let provider = TestProvider::start("staff").await;
    let before = server_of(Vec::new()).await;
    let owner = before.sign_up("owner").await;
    let secret = before.create_room(&owner, json!({ "name": "Secret", "visibility": "private" })).await;
    let open = before.create_room(&owner, json!({ "name": "Open", "visibility": "public" })).await;
    before.actors.stop(std::time::Duration::ZERO).await;
    let configured = provider.with(|settings| {
        (settings.groups, settings.admin_groups) = (vec!["staff".into()], vec!["leads".into()]);
        settings.rooms =
            [secret, open, RoomId::from_u128(7)].map(|room| ("leads".into(), room.as_u128())).into();
    });
    let server = nth_server(1, before.store.clone(), vec![configured], Policy::default()).await;
    provider.account("ann", json!({ "groups": ["staff"] })).await;
    let ann = provider.sign_in(&server, "ann").await;
    server.join(&ann, open).await;
    let with_groups = async |groups: Value| {
        provider.account("ann", json!({ "groups": groups })).await;
        check(&server).await;
        let is_in = async |room| {
            server
                .store
                .member(room, ann.id)
                .await
                .unwrap()
                .is_some_and(|one| one.state == MemberState::Joined)
        };
        let is_administrator =
            server.operations.server_rights.permissions(ann.id).await.unwrap().administration.is_some();
        [is_administrator, is_in(secret).await, is_in(open).await]
    };
    assert_eq!(with_groups(json!(["staff", "leads"])).await, [true, true, true]);
    assert_eq!(
        with_groups(json!(["staff"])).await,
        [false, false, true],
        "she had joined the open room herself"
    );
    assert_eq!(with_groups(json!(["staff", "leads"])).await, [true, true, true]);
    assert_eq!(with_groups(json!(["leads"])).await, [false, false, true]);
    assert_eq!(server.state_of(&ann).await, "expired", "she may no longer enter");

    server.operations.administrators.appoint(Principal::Operator, ann.id).await.unwrap();
    provider.account("ann", json!({ "groups": ["staff", "leads"] })).await;
    provider.configure(json!({ "claims_in": "userinfo", "refresh_tokens": false })).await;
    provider.sign_in(&server, "ann").await;
    // Now only the UserInfo endpoint is asked, and it leaves the claim out.
    assert_eq!(with_groups(Value::Null).await, [true, false, true], "the operator has appointed her");
}

async fn states<const N: usize>(server: &RestServer, devices: [&SignedInUser; N]) -> Vec<String> {
    futures_util::future::join_all(devices.map(|device| server.state_of(device))).await
}

#[tokio::test]
async fn a_logout_expires_the_sessions_that_it_names_and_their_devices_can_resume() {
    let provider = TestProvider::start("staff").await;
    let server = server_of(vec![provider.plain()]).await;
    provider.account("ann", json!({})).await;
    provider.account("bob", json!({})).await;
    let (laptop, bob) = (provider.sign_in(&server, "ann").await, provider.sign_in(&server, "bob").await);
    for names_user in [true, false] {
        let phone = provider.sign_in(&server, "ann").await;
        let (terminal, socket) = (server.approved_by(&phone).await, server.connect(&phone).await);
        let token =
            provider.control("logout", json!({ "sub": "ann", "sid": true, "only_sid": !names_user })).await;
        provider.log_out(&server, &token).await.expect(200);
        assert_eq!(states(&server, [&phone, &terminal, &laptop]).await, ["expired", "expired", "active"]);
        assert!(socket.notices().contains(&Notice::End(CloseCode::SignedOut)));
        server.get("/v1/me").by(&phone).send().await.refused("unauthenticated");
        server.refresh(&phone.refresh).await.refused("unauthenticated");
    }

    let (of_ann, of_bob) = (
        provider.control("logout", json!({ "sub": "ann" })).await,
        provider.control("logout", json!({ "sub": "bob" })).await,
    );
    let part =
        |token: &Value, at| token["logout_token"].as_str().unwrap().split('.').nth(at).unwrap().to_owned();
    let fetches = async || provider.control("stats", json!({})).await["jwks"].as_u64().unwrap();
    let (before, begun) = (fetches().await, std::time::Instant::now());
    for (header, signature) in [
        (part(&of_ann, 0), part(&of_ann, 2)),
        (data_encoding::BASE64URL_NOPAD.encode(br#"{"alg":"none"}"#), String::new()),
    ] {
        let forged = json!({ "logout_token": format!("{header}.{}.{signature}", part(&of_bob, 1)) });
        provider.log_out(&server, &forged).await.refused("invalid");
    }
    assert!(
        fetches().await - before <= 1 + begun.elapsed().as_secs() / 5,
        "forged tokens don't flood the provider"
    );
    provider.log_out(&server, &of_ann).await.expect(200);
    assert_eq!(states(&server, [&laptop, &bob]).await, ["expired", "active"]);

    let mut again = provider.visit(&server, "ann").await;
    again["resume"] = json!([laptop.device]);
    assert_eq!(
        signed_in(&server.post_json("/v1/sessions/sso", again).await.expect(200)).device,
        laptop.device
    );
    server.refresh(&laptop.refresh).await.refused("unauthenticated");
    assert_eq!(server.state_of(&laptop).await, "active");
}

#[tokio::test]
async fn a_disabled_user_is_out_after_one_check_but_an_outage_or_a_new_key_signs_nobody_out() {
    let provider = TestProvider::start("staff").await;
    let server = server_of(vec![provider.plain()]).await;
    let other = nth_server(1, server.store.clone(), vec![provider.plain()], Policy::default()).await;
    provider.account("ann", json!({})).await;
    provider.account("bob", json!({})).await;
    let ann = provider.sign_in(&server, "ann").await;
    provider.control("rotate-keys", json!({})).await;
    let bob = provider.sign_in(&server, "bob").await;
    let requests = async || provider.control("stats", json!({})).await["token"].as_u64().unwrap();
    let before = requests().await;
    tokio::join!(check(&server), check(&other));
    assert_eq!(requests().await - before, 2, "each refresh token is used by one server");
    for is_down in [true, false] {
        provider.control("down", json!({ "is_down": is_down })).await;
        check(&server).await;
        assert_eq!(states(&server, [&ann, &bob]).await, ["active", "active"]);
    }
    provider.control("disable", json!({ "sub": "ann" })).await;
    check(&server).await;
    assert_eq!(states(&server, [&ann, &bob]).await, ["expired", "active"]);

    server.delete("/v1/sessions/current").by(&bob).send().await.expect(204);
    let before = requests().await;
    check(&server).await;
    assert_eq!(requests().await, before, "users without a session cost nothing");
}

#[tokio::test]
async fn a_provider_without_refresh_tokens_and_session_ids_is_asked_while_its_access_token_lasts() {
    let provider = TestProvider::start("staff").await;
    provider.configure(json!({ "refresh_tokens": false, "sid": false })).await;
    let server = server_of(vec![provider.plain()]).await;
    provider.account("ann", json!({})).await;
    provider.account("bob", json!({})).await;
    let (laptop, phone, bob) = (
        provider.sign_in(&server, "ann").await,
        provider.sign_in(&server, "ann").await,
        provider.sign_in(&server, "bob").await,
    );
    provider.control("disable", json!({ "sub": "ann" })).await;
    check(&server).await;
    assert_eq!(states(&server, [&laptop, &phone, &bob]).await, ["expired", "expired", "active"]);
    for (hours, state) in [(23, "active"), (2, "expired")] {
        server.clock.advance(hours * 60 * MINUTE);
        check(&server).await;
        assert_eq!(server.state_of(&bob).await, state);
    }
}

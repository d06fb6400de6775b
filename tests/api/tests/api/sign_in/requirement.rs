//! Unlinking, and the setting that requires single sign-on.

use std::sync::Arc;

use operations::{Policy, Principal::Operator};
use serde_json::{Value, json};
use store::{
    drivers::memory::MemoryStore,
    traits::accounts::AccountState::{Active, Suspended},
};

use super::{MINUTE, nth_server, provider::TestProvider, server_of};
use crate::{
    rest_mail::confirmed,
    support::{administrators::invite_in, rest::signed_in},
};

#[tokio::test]
async fn administrators_are_told_of_an_unlinking_and_can_make_a_password_good_only_for_linking() {
    let provider = TestProvider::start("staff").await;
    let server = server_of(vec![provider.plain()]).await;
    let (boss, ann) = (server.administrator("boss").await, server.sign_up("ann").await);
    provider.account("a", json!({})).await;
    provider.visit_for("link", &server, &ann, "a").await.expect(200);
    server.delete("/v1/me/identities/staff").by(&ann).send().await.expect(204);
    assert_eq!(
        server.notices(&boss).await,
        [json!({ "type": "unlinked", "user": "ann", "provider": "staff" })]
    );

    server.change_settings(&boss, json!({ "require_sso": true })).await;
    server.register_with("eve", json!({})).await.refused("forbidden");
    server.administer(&boss, &format!("POST users/{}/suspend", boss.id), json!({})).await.refused("conflict");
    server.operations.account_states.suspend_account(Operator, ann.id).await.unwrap();
    let refusal = server.try_password("ann", None).await.refused("forbidden").json();
    assert_eq!(refusal["next_step"], "use_provider");
    assert_eq!(server.account_state(&ann).await, Suspended);
    let link = async |options: Value| {
        let mut request = provider.visit_in("laptop", &server, "a", options).await;
        request["link_token"] = refusal["link_token"].clone();
        server.post_json("/v1/sessions/sso", request).await
    };
    assert_eq!(link(json!({})).await.refused("forbidden").json()["next_step"], "reauthenticate");
    let linked = signed_in(&link(json!({ "reauthenticate": true })).await.expect(200));
    assert_eq!((linked.id, server.account_state(&ann).await), (ann.id, Active));
    link(json!({ "reauthenticate": true })).await.refused("not_found");
    server.delete("/v1/me/identities/staff").by(&linked).send().await.refused("forbidden");
}

#[tokio::test]
async fn unlinked_members_are_asked_once_and_then_suspended_but_guests_are_not() {
    let provider = TestProvider::start("staff").await;
    let policy = Policy { provider_grace: MINUTE, ..Policy::default() };
    let server = nth_server(0, Arc::new(MemoryStore::new()), vec![provider.plain()], policy).await;
    let linked = provider.new_user(&server, "linked", &[]).await;
    server.clock.set_error(0);
    let (boss, (ann, room)) = (server.administrator("boss").await, server.ann_and_room().await);
    confirmed(&server, "kim", "kim@example.org").await;
    server.clock.advance(2 * MINUTE);
    server.change_settings(&boss, json!({ "require_sso": true })).await;
    let link = server.post("/v1/invites").by(&boss).json(json!({ "guest": true, "rooms": [room] }));
    let invite = invite_in(&link.send().await.expect(201).json()["url"]);
    let guest = signed_in(&server.register_with("guest", json!({ "invite": invite })).await.expect(201));
    for clock_error in [0, 60 * MINUTE, 0] {
        server.clock.set_error(clock_error.cast_signed());
        server.operations.sign_in.check_unlinked_members().await.unwrap();
    }
    assert_eq!(server.notices(&ann).await, [json!({ "type": "sso_required", "days": 1 })]);
    let mails: Vec<_> = server.mails().await.into_iter().map(|mail| [mail.to, mail.subject]).collect();
    assert_eq!(mails, [["kim@example.org", "Link your account to single sign-on"]]);
    server.clock.advance(MINUTE);
    server.operations.sign_in.check_unlinked_members().await.unwrap();
    assert_eq!(server.account_state(&ann).await, Active, "only the provider's uptime counts");
    assert!(
        server
            .operations
            .provider_sessions
            .count_provider_uptime(std::time::Duration::from_millis(MINUTE))
            .await
            .unwrap()
    );
    server.operations.sign_in.check_unlinked_members().await.unwrap();
    for (user, state) in [(&ann, Suspended), (&boss, Suspended), (&guest, Active), (&linked, Active)] {
        assert_eq!(server.account_state(user).await, state, "{}", user.name);
    }
    server.sign_in("guest").await;

    // The way back for an administrator who has locked themselves out.
    let (link, _) = server.operations.sign_in.create_sign_in_link(boss.id).await.unwrap();
    let session = server.post_json("/v1/sessions/token", json!({ "token": link.rsplit('/').next() })).await;
    server.change_settings(&signed_in(&session.expect(200)), json!({ "require_sso": false })).await;
    server.me(&server.sign_in("ann").await).await;
}

#[tokio::test]
async fn it_cannot_be_required_without_a_provider() {
    let server = server_of(Vec::new()).await;
    let boss = server.administrator("boss").await;
    let response = server.administer(&boss, "PATCH settings", json!({ "require_sso": true })).await;
    assert_eq!(response.fields(), ["require_sso"]);
}

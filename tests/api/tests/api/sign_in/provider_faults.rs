//! Checks at providers that limit their rate, fail, or say too little.

use std::{
    sync::Arc,
    time::{Duration, Instant},
};

use operations::Policy;
use serde_json::{Value, json};
use store::{
    drivers::memory::MemoryStore,
    traits::{accounts::AccountState, documents::DocumentKey, kinds::SLOTS},
};
use tokio_util::sync::CancellationToken;

use super::{
    MINUTE, nth_server,
    provider::{TestProvider, check, staff_and_leads},
    server_of,
};
use crate::support::{
    PATIENCE, eventually,
    rest::{RestServer, SignedInUser},
};

/// The state of a user's session after so many checks.
async fn state_after(checks: usize, server: &RestServer, user: &SignedInUser) -> String {
    for _ in 0..checks {
        check(server).await;
    }
    server.state_of(user).await
}

#[tokio::test]
async fn a_rate_limit_pauses_all_checks_and_a_failure_ends_a_session_only_while_others_are_renewed() {
    let provider = TestProvider::start("staff").await;
    let server = server_of(vec![provider.plain()]).await;
    let (ann, bob) =
        (provider.new_user(&server, "ann", &[]).await, provider.new_user(&server, "bob", &[]).await);
    let fail_with = async |renewal: Value| {
        for sub in ["ann", "bob"] {
            provider.control("quirks", json!({ "sub": sub, "renewal": renewal })).await;
        }
    };
    fail_with(json!({ "status": 429, "error": "access_denied", "retry_after_s": 60 })).await;
    check(&server).await;
    let before = provider.token_requests().await;
    fail_with(Value::Null).await;
    assert_eq!(state_after(4, &server, &ann).await, "active");
    assert_eq!(provider.token_requests().await, before);
    server.clock.advance(MINUTE);
    check(&server).await;
    assert_eq!(provider.token_requests().await, before + 2);

    fail_with(json!({ "status": 500, "error": "invalid_request" })).await;
    assert_eq!(state_after(6, &server, &ann).await, "active");
    provider.control("quirks", json!({ "sub": "bob" })).await;
    assert_eq!(state_after(4, &server, &ann).await, "expired");
    assert_eq!(server.state_of(&bob).await, "active");
}

#[tokio::test]
async fn a_session_ends_when_user_info_repeatedly_says_less_than_before() {
    let provider = TestProvider::start("staff").await;
    let server = server_of(vec![provider.with(staff_and_leads)]).await;
    for quirk in ["empty", "refused"] {
        let user = provider.new_user(&server, quirk, &["staff"]).await;
        for (response, checks, state) in [
            (quirk, 2, "active"),
            ("", 1, "active"),
            (quirk, 2, "active"),
            ("down", 1, "active"),
            (quirk, 1, "expired"),
        ] {
            provider.control("quirks", json!({ "sub": quirk, "userinfo": response })).await;
            assert_eq!(state_after(checks, &server, &user).await, state, "{quirk}");
        }
        assert_eq!(server.account_state(&user).await, AccountState::Active);
    }
    let user = provider.sign_in(&server, "refused").await;
    assert_eq!(state_after(3, &server, &user).await, "active", "UserInfo has never worked in this session");
}

#[tokio::test]
async fn the_checks_of_a_slot_are_spread_over_its_window() {
    let provider = TestProvider::start("staff").await;
    let server = server_of(vec![provider.plain()]).await;
    let slot = provider.new_user(&server, "ann", &[]).await.id.as_u128() % SLOTS;
    let (before, stop) = (provider.token_requests().await, CancellationToken::new());
    let check_within =
        |window| server.operations.sign_in.check_provider_sessions(slot, Duration::ZERO, window, &stop);
    let (slow, ()) = tokio::join!(check_within(Duration::from_secs(3_600)), async {
        let begun = Instant::now();
        check_within(Duration::from_secs(1)).await.unwrap();
        assert!(begun.elapsed() >= Duration::from_millis(500));
        stop.cancel();
    });
    slow.unwrap();
    assert_eq!(provider.token_requests().await, before + 1);
}

#[tokio::test]
async fn a_new_refresh_token_survives_a_failure_of_the_store() {
    let (provider, store) = (TestProvider::start("staff").await, Arc::new(MemoryStore::new()));
    let server = nth_server(0, store.clone(), vec![provider.plain()], Policy::default()).await;
    let ann = provider.new_user(&server, "ann", &[]).await;
    let id = ann.id.as_u128();
    let key = DocumentKey { kind: "provider_access", parent: id % SLOTS, id };
    let read = async || server.store.document(key).await.unwrap().unwrap();
    let unclaimed = read().await;
    let outage = async {
        // This runs in the task of the check, so it sees the claim before the provider has responded.
        while read().await == unclaimed {
            tokio::task::yield_now().await;
        }
        let claimed = read().await;
        assert!(server.store.replace_document(key, Some(&claimed), "unreadable", None).await.unwrap());
        let before = store.accesses();
        eventually("the write is repeated", || store.accesses() >= before + 2).await;
        assert!(server.store.replace_document(key, Some("unreadable"), &claimed, None).await.unwrap());
    };
    tokio::join!(check(&server), tokio::time::timeout(PATIENCE, outage)).1.unwrap();
    assert_eq!(state_after(1, &server, &ann).await, "active");
}

#[tokio::test]
async fn a_session_ends_at_its_longest_age_although_it_is_renewed() {
    let provider = TestProvider::start("staff").await;
    let server =
        server_of(vec![provider.with(|settings| settings.max_session = Some(Duration::from_secs(30 * 60)))])
            .await;
    let ann = provider.new_user(&server, "ann", &[]).await;
    for state in ["active", "expired"] {
        server.clock.advance(20 * MINUTE);
        assert_eq!(state_after(1, &server, &ann).await, state);
    }
}

#[tokio::test]
async fn omitted_groups_are_explained_once_and_suspend_nobody_at_once() {
    let provider = TestProvider::start("staff").await;
    let server = server_of(vec![provider.with(staff_and_leads)]).await;
    let boss = server.administrator("boss").await;
    let ann = provider.new_user(&server, "ann", &["staff", "leads"]).await;
    provider.account("ann", json!({ "name": "Ann", "hasgroups": true })).await;
    assert_eq!(state_after(2, &server, &ann).await, "expired");
    assert!(provider.try_sign_in(&server, "ann").await.refused("forbidden").text.contains("too many"));
    assert_eq!(server.account_state(&ann).await, AccountState::Active);
    assert!(server.operations.server_rights.permissions(ann.id).await.unwrap().administration.is_none());
    assert_eq!(
        server.notices(&boss).await,
        [json!({ "type": "groups_omitted", "user": "ann", "provider": "staff" })]
    );
    assert_eq!(server.mail_subjects().await, ["Your groups could not be checked"]);
}

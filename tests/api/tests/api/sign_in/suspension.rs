//! When the user of a provider is suspended, who is told, and what lifts the suspension.

use std::{sync::Arc, time::Duration};

use actors::Clock;
use operations::Policy;
use rookery_test_fakes::START;
use serde_json::json;
use store::{
    drivers::memory::MemoryStore,
    traits::{
        accounts::AccountState::{Active, Suspended},
        documents::DocumentKey,
    },
};

use super::{
    MINUTE, nth_server,
    provider::{TestProvider, check, claims, staff_and_leads},
};
use crate::{
    admin_integrations::one_of_each,
    support::{
        administrators::{column, invite_in},
        eventually_async,
        rest::{RestServer, SignedInUser, TestResponse},
    },
};

/// A seventh of the grace period. It is short, so that tokens outlast the period.
const STEP: Duration = Duration::from_secs(5);

struct Company {
    provider: TestProvider,
    server: RestServer,
    boss: SignedInUser,
    ann: SignedInUser,
}

impl Company {
    async fn start() -> Self {
        let (provider, store) = (TestProvider::start("staff").await, Arc::new(MemoryStore::new()));
        let policy = Policy { provider_grace: 7 * STEP.as_millis() as u64, ..Policy::default() };
        let server = nth_server(0, store, vec![provider.with(staff_and_leads)], policy).await;
        let boss = server.administrator("boss").await;
        let ann = provider.new_user(&server, "ann", &["staff"]).await;
        Self { provider, server, boss, ann }
    }

    /// Lets time pass, and returns whether it has counted.
    async fn count(&self, steps: u32) -> bool {
        self.server.clock.advance((STEP * steps).as_millis() as u64);
        let has_counted =
            self.server.operations.provider_sessions.count_provider_uptime(STEP * steps).await.unwrap();
        check(&self.server).await;
        has_counted
    }

    /// On a busy machine, a slow provider may count as down.
    async fn pass(&self, steps: u32) {
        eventually_async("the provider works", async || self.count(steps).await).await;
    }

    async fn act_on(&self, user: &SignedInUser, action: &str) -> TestResponse {
        self.server.administer(&self.boss, &format!("POST users/{}/{action}", user.id), json!({})).await
    }
}

async fn notice_types(server: &RestServer, user: &SignedInUser) -> Vec<String> {
    column(&server.notices(user).await.into(), "/type")
}

#[tokio::test]
async fn a_user_who_is_no_longer_admitted_is_suspended_at_once_until_their_next_sign_in() {
    let company = Company::start().await;
    let Company { provider, server, boss, ann, .. } = &company;
    let room = server.create_room(ann, json!({ "name": "Ovens", "visibility": "private" })).await;
    let (bot, alerts, _receiver) = one_of_each(server, ann, room).await;
    let link = server.post(&format!("/v1/rooms/{room}/invites")).by(ann).send().await.expect(201).json();
    provider.account("ann", claims("ann", &["alumni"])).await;
    check(server).await;
    assert_eq!(server.account_state(ann).await, Suspended);
    server.get("/v1/me").by(&bot).send().await.refused("disabled");
    server.post_json("/v1/invites/check", invite_in(&link["url"])).await.refused("invite_invalid");
    assert!(server.post_json(&alerts, json!({ "text": "fire" })).await.status.is_success());
    provider.try_sign_in(server, "ann").await.refused("forbidden");
    company.act_on(ann, "enable").await.refused("conflict");
    let notice =
        json!({ "type": "suspended", "user": "ann", "bots": ["timer"], "webhooks": 1, "commands": 1 });
    assert_eq!(server.notices(boss).await, [notice]);
    assert_eq!(
        column(&server.admin_get(boss, "users?state=suspended").await["items"], "/user/name"),
        ["ann"]
    );

    let ann = provider.new_user(server, "ann", &["staff", "leads"]).await;
    assert_eq!(server.me(&ann).await["permissions"]["administration"], "full");
    server.me(&bot).await;
    server.post_json("/v1/invites/check", invite_in(&link["url"])).await.expect(200);

    provider.account("ann", claims("ann", &["alumni"])).await;
    provider.try_sign_in(server, "ann").await.refused("forbidden");
    assert_eq!(server.account_state(&ann).await, Suspended, "a refused sign-in needs no check");
}

#[tokio::test]
async fn the_grace_period_runs_however_the_last_session_has_ended_and_warns_once() {
    let company = Company::start().await;
    let Company { provider, server, boss, ann, .. } = &company;
    server.create_bot(ann, "timer", json!({ "scopes": ["read"] })).await;
    let disabled = provider.new_user(server, "disabled", &["staff"]).await;
    let logged_out = provider.new_user(server, "logged-out", &["staff"]).await;
    let present = provider.new_user(server, "present", &["staff"]).await;
    company.pass(3).await;
    server.delete("/v1/sessions/current").by(ann).send().await.expect(204);
    provider.control("disable", json!({ "sub": "disabled" })).await;
    let token = provider.control("logout", json!({ "sub": "logged-out" })).await;
    provider.log_out(server, &token).await.expect(200);
    for (steps, state, notices) in
        [(4, Active, 0), (1, Active, 1), (1, Active, 1), (1, Suspended, 2), (1, Suspended, 2)]
    {
        company.pass(steps).await;
        for user in [ann, &disabled, &logged_out] {
            assert_eq!(server.account_state(user).await, state, "{}", user.name);
        }
        assert_eq!(notice_types(server, boss).await, ["suspension_ahead", "suspended"][..notices]);
    }
    server.me(&present).await;
    assert_eq!(
        server.mail_subjects().await,
        ["Sign in to keep your bots and webhooks working", "Your bots and webhooks are paused"]
    );
    assert_eq!(
        notice_types(server, &provider.sign_in(server, "ann").await).await,
        ["suspension_ahead", "suspended"]
    );

    company.act_on(&disabled, "enable").await.expect(204);
    for (steps, state) in [(0, Active), (6, Active), (1, Suspended)] {
        company.pass(steps).await;
        assert_eq!(server.account_state(&disabled).await, state, "the period has begun again");
    }
}

#[tokio::test]
async fn neither_an_outage_nor_a_clock_jump_counts() {
    let company = Company::start().await;
    let Company { provider, server, ann, .. } = &company;
    server.delete("/v1/sessions/current").by(ann).send().await.expect(204);
    check(server).await;
    company.pass(1).await;

    provider.control("down", json!({ "is_down": true })).await;
    assert!(!company.count(8).await);
    provider.control("down", json!({ "is_down": false })).await;
    let next_year = server.clock.now() + 365 * 24 * 60 * MINUTE;
    server.clock.set_error(next_year.cast_signed() - START.cast_signed());
    company.pass(1).await;
    server.use_real_time();
    server.clock.advance(10 * MINUTE);
    for (steps, state) in [(4, Active), (1, Suspended)] {
        company.pass(steps).await;
        assert_eq!(server.account_state(ann).await, state);
    }
}

#[tokio::test]
async fn administrators_suspend_at_once_and_exempt_what_has_to_keep_working() {
    let company = Company::start().await;
    let Company { server, boss, ann, .. } = &company;
    let room = server.create_room(ann, json!({ "name": "Ovens", "visibility": "private" })).await;
    let (bot, _, _receiver) = one_of_each(server, ann, room).await;
    let listed = async || server.admin_get(boss, "integrations").await["items"].as_array().unwrap().clone();
    let count = async |flag: &str| listed().await.iter().filter(|one| one[flag] == true).count();
    let exempt_all = async |exempt: bool| {
        for one in listed().await {
            let request = format!("PUT integrations/{}/exemption", one["id"].as_str().unwrap());
            let status = if one["kind"] == "incoming_webhook" { 409 } else { 204 };
            server.administer(boss, &request, json!({ "exempt": exempt })).await.expect(status);
        }
    };
    company.act_on(&server.sign_up("local").await, "suspend").await.refused("conflict");
    exempt_all(true).await;
    company.act_on(ann, "suspend").await.expect(204);
    assert_eq!(server.state_of(ann).await, "expired");
    assert_eq!([count("exempt").await, count("paused").await], [3, 0]);
    assert!(server.notices(boss).await.is_empty(), "nothing has paused");
    server.me(&bot).await;

    exempt_all(false).await;
    assert_eq!([count("exempt").await, count("paused").await], [0, 3]);
    server.get("/v1/me").by(&bot).send().await.refused("disabled");
    exempt_all(true).await;
    company.act_on(ann, "disable").await.expect(204);
    assert_eq!(
        count("paused").await,
        4,
        "an exemption holds only during a suspension, and her incoming webhook stops too"
    );
}

#[tokio::test]
async fn a_job_finishes_a_suspension_that_has_failed_halfway() {
    let company = Company::start().await;
    let Company { server, boss, ann, .. } = &company;
    let bot = server.create_bot(ann, "timer", json!({ "scopes": ["read"] })).await;
    let key = DocumentKey { kind: "exemption", parent: ann.id.as_u128(), id: bot.id.as_u128() };
    server.store.replace_document(key, None, "unreadable", None).await.unwrap();
    assert!(company.act_on(ann, "suspend").await.status.is_server_error());
    server.store.delete_document(key).await.unwrap();
    for caller in [ann, &bot] {
        assert!(server.get("/v1/me").by(caller).send().await.status.is_client_error());
    }
    assert!(server.notices(boss).await.is_empty());
    server.run_jobs();
    eventually_async("the job mails the owner last", async || !server.mails().await.is_empty()).await;
    assert_eq!(notice_types(server, boss).await, ["suspended"]);
    assert_eq!(server.state_of(ann).await, "expired");
    assert!(server.actions().await.contains(&"account.suspended".to_owned()));
}

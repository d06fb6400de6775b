//! Runs every way to lose access against everything that a user can hold or have issued.
//!
//! Each [`Loss`] happens to a user of its own, who has every [`Holding`] that their account allows. Then the test tries each holding once. It
//! judges by the effect, such as a message in the room, because a request can be refused and still leave something behind.
//!
//! * [`table`]: both lists, and the expected results; [`completeness`]: ties them to the enums of the product;
//! * [`case`]: creates a user with all holdings; [`losses`]: takes access away; [`attempts`]: tries the holdings;
//! * [`mail`]: the same for the holdings that need a confirmed address; [`scheduled`]: for a message that the server sends by itself.

mod attempts;
mod case;
mod completeness;
mod losses;
mod mail;
mod scheduled;
mod table;

use futures_util::{StreamExt, future::join_all, stream};
use serde_json::json;

use self::{
    attempts::Phase,
    case::Case,
    table::{Email, Holding, Loss},
};
use crate::{
    accounts::SHOP,
    features::fcm_credentials,
    installation::Installation,
    storage::Engine,
    support::{POLL, programs::create_key, within},
};

/// The administrator of the server who takes access away.
const ADMINISTRATOR: &str = "olga";
/// A user who is in no room, and uses the invitations.
const OUTSIDER: &str = "otto";
/// The group that the identity provider admits.
const STAFF: &str = "staff";
/// Few enough that no ticket expires before it is tried.
const CONCURRENT_CASES: usize = 6;

const SETTINGS: &[(&str, &str)] = &[
    ("ADMIN__LISTEN", "127.0.0.1:0"),
    ("AUTH__PROVIDER_CHECK_S", "1"),
    ("AUTH__PROVIDER_GRACE_S", "2"),
    ("SSO__STAFF__GROUPS", STAFF),
    ("SSO__STAFF__GROUPS_CLAIM", "teams"),
];

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn every_loss_has_the_expected_results_on_sqlite() {
    Box::pin(run(Engine::Sqlite)).await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn every_loss_has_the_expected_results_on_cql() {
    Box::pin(run(Engine::Cql)).await;
}

async fn run(engine: Engine) {
    let mut site = Installation::start(1, engine, usize::from(engine == Engine::Cql), SETTINGS).await;
    site.violations.begin_step(format!(
        "{} losses and {} holdings on {engine:?}",
        Loss::ALL.len(),
        Holding::ALL.len()
    ));
    site.register(ADMINISTRATOR, json!({})).await;
    site.register(OUTSIDER, json!({})).await;
    site.admin(&format!("appoint {ADMINISTRATOR}"));
    site.sessions.insert(ADMINISTRATOR.to_owned(), case::confirmed_session(&site, ADMINISTRATOR).await);
    site.api_key = create_key(&site.server);
    site.sessions.insert(SHOP.to_owned(), site.server.rest().with_token(&site.api_key));
    site.send(SHOP, "PUT /v1/backend/fcm", fcm_credentials(&site)).await;

    check_cases(&site).await;
    let mentioned = mail::check_links(&site).await;

    site.stop().await;
    mail::check_digests(&site, mentioned).await;
    site.storage.discard().await;
    site.server.assert_quiet(&[]);
    site.violations.assert_none();
}

async fn check_cases(site: &Installation) {
    let begin = async |loss: &Loss| {
        let mut case = Case::create(site, *loss, Email::Unconfirmed).await;
        let due_at = case.schedule_messages().await;
        case.lose_access().await;
        case.expect_message_after(due_at);
        case.check_account().await;
        case.send_news().await;
        case.check(Phase::Requests).await;
        case
    };
    let mut cases: Vec<_> =
        stream::iter(Loss::ALL).map(begin).buffer_unordered(CONCURRENT_CASES).collect().await;

    for case in &mut cases {
        case.check(Phase::Timers).await;
    }

    // The server's notices cause notifications, too, and the receiver can't tell them from those for a mention.
    await_notifications(site).await;
    join_all(cases.iter().map(Case::mention_and_await_controls)).await;
    await_notifications(site).await;

    for phase in [Phase::Deliveries, Phase::Changes] {
        stream::iter(&mut cases).for_each_concurrent(CONCURRENT_CASES, |case| case.check(phase)).await;
    }
}

async fn await_notifications(site: &Installation) {
    within("the last notification", async {
        while site.server.metric("rookery_notifications_waiting").await > 0 {
            tokio::time::sleep(POLL * 5).await;
        }
    })
    .await;
}

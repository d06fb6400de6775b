//! Webhooks with a real Alertmanager, under a flood, and while servers and receivers die.

use std::{
    fs::{self, File},
    path::{Path, PathBuf},
    process::{Child, Command},
    time::{Duration, Instant},
};

use client::{Rest, net::Server as Address, rest::HttpMethod};
use rookery_test_support::Random;
use serde_json::json;
use tokio::time::{interval, sleep};

use crate::support::{
    POLL, Server, free_port,
    programs::{ALLOW_LOOPBACK, Receiver, create_bot, create_hook, say},
    within,
};

const METRICS: (&str, &str) = ("ADMIN__LISTEN", "127.0.0.1:0");
const POSTPONED: &str = "rookery_webhook_requests_total{outcome=\"postponed\"}";

/// A running Alertmanager, killed when dropped.
struct Alertmanager {
    child: Child,
    rest: Rest,
}

impl Alertmanager {
    /// Sends each alert to this address at once, and never a second time after it was taken.
    fn start(folder: &Path, url: &str) -> Self {
        let script = concat!(env!("CARGO_MANIFEST_DIR"), "/../scripts/prometheus");
        let found = Command::new("sh").args([script, "prometheus-alertmanager"]).output().unwrap();
        assert!(found.status.success(), "{}", String::from_utf8_lossy(&found.stderr));
        let config = json!({
            "route": { "receiver": "rookery", "group_by": ["alertname"], "group_wait": "0s", "group_interval": "1h" },
            "receivers": [{ "name": "rookery", "slack_configs": [{ "api_url": url }] }],
        });
        fs::write(folder.join("alertmanager.yml"), config.to_string()).unwrap();
        let address = format!("127.0.0.1:{}", free_port());
        let programs = PathBuf::from(String::from_utf8(found.stdout).unwrap().trim_end());
        let child = Command::new(programs.join("prometheus-alertmanager"))
            .arg(format!("--config.file={}/alertmanager.yml", folder.display()))
            .arg(format!("--storage.path={}/alerts", folder.display()))
            .arg("--cluster.listen-address=")
            .arg(format!("--web.listen-address={address}"))
            .env_clear()
            .current_dir(programs)
            .stderr(File::create(folder.join("alertmanager.log")).unwrap())
            .spawn()
            .unwrap();
        Self { child, rest: Rest::new(Address::at(&format!("http://{address}")).unwrap()) }
    }

    async fn fire(&self, names: &[String]) {
        let alerts =
            json!(names.iter().map(|name| json!({ "labels": { "alertname": name } })).collect::<Vec<_>>());
        let fire = || self.rest.call(HttpMethod::POST, "/api/v2/alerts", Some(alerts.clone()));
        while !fire().await.is_ok_and(|answer| answer.status == 200) {
            sleep(POLL).await;
        }
    }
}

impl Drop for Alertmanager {
    fn drop(&mut self) {
        // It may have ended by itself.
        let _ = self.child.kill();
        let _ = self.child.wait();
    }
}

#[tokio::test]
#[ignore = "needs Alertmanager: make test-services"]
async fn an_alertmanager_that_is_limited_loses_no_alert() {
    let server =
        Server::start(&[METRICS, ("WEBHOOKS__INCOMING_PER_SECOND", "3"), ("WEBHOOKS__INCOMING_BURST", "2")]);
    let ann = server.user("ann").await;
    let room = ann.create_room("alerts").await.unwrap();
    let url = create_hook(&ann, room).await;
    let (alertmanager, names) = (
        Alertmanager::start(&server.folder(), &url),
        ["A", "B", "C", "D", "E", "F"].map(|oven| format!("Oven{oven}")),
    );
    within("the start of Alertmanager", alertmanager.fire(&names)).await;
    let titles = within("all alerts", async {
        loop {
            let log = ann.log(room).await.unwrap();
            let bodies = log.iter().filter(|entry| entry.kind.is_message()).map(|entry| json!(entry.body));
            let titles: Vec<String> =
                bodies.map(|body| body["cards"][0]["title"]["text"].to_string()).collect();
            if titles.len() >= names.len() {
                return titles;
            }
            sleep(5 * POLL).await;
        }
    })
    .await;
    assert!(
        names.iter().all(|name| titles.iter().filter(|title| title.contains(name)).count() == 1),
        "{titles:?}"
    );
    assert!(server.metric(POSTPONED).await > 0, "it was never limited");
    assert!(!server.log().contains(url.rsplit('/').next().unwrap()));
}

/// Posts 1,000 messages a second to a webhook for this long, from the address of a person who writes in the same room.
#[expect(clippy::print_stdout, reason = "the figures of the long run")]
async fn flood(duration: Duration) {
    const SENDERS: u32 = 20;
    let server = Server::start(&[METRICS, ("LIMITS__REQUESTS_PER_ADDRESS_BURST", "400")]);
    let (ann, mut random) = (server.user("ann").await, Random(1));
    let room = ann.create_room("alerts").await.unwrap();
    // Some senders add a slash.
    let (flooded, other) = (create_hook(&ann, room).await, create_hook(&ann, room).await + "/");
    let post = |url: &str| {
        let (rest, path) = (server.rest(), url.strip_prefix(server.url()).unwrap().to_owned());
        async move { rest.call(HttpMethod::POST, &path, Some(json!({ "text": "Again" }))).await.unwrap().status }
    };
    let send = async || {
        let (mut ticks, mut statuses) = (interval(Duration::from_millis(SENDERS.into())), Vec::new());
        for _ in 0..duration.as_millis() / u128::from(SENDERS) {
            ticks.tick().await;
            statuses.push(post(&flooded).await);
        }
        statuses
    };
    let mut write = async || {
        let (mut ticks, mut times) = (interval(duration / 10), Vec::new());
        for _ in 0..10 {
            ticks.tick().await;
            let entry = json!({ "kind": "message", "body": { "text": random.draw().to_string() } });
            let begun = Instant::now();
            let answer =
                ann.call(HttpMethod::POST, &format!("/v1/rooms/{room}/entries"), Some(entry)).await.unwrap();
            times.push(begun.elapsed());
            assert_eq!((answer.status, post(&other).await), (201, 200));
        }
        times.sort();
        times
    };
    let begun = Instant::now();
    let (statuses, times) =
        tokio::join!(futures_util::future::join_all((0..SENDERS).map(|_| send())), write());
    let (statuses, seconds) = (statuses.concat(), begun.elapsed().as_secs() + 1);
    let taken = statuses.iter().filter(|status| **status == 200).count();
    println!("{} requests in {seconds} s, {taken} taken; a person waited {times:?}", statuses.len());
    assert!(
        statuses.iter().all(|status| [200, 503].contains(status)) && taken as u64 <= 100 + 10 * seconds,
        "{taken}"
    );
    assert_eq!(server.metric(POSTPONED).await, (statuses.len() - taken) as u64);
    assert_eq!(
        ann.log(room).await.unwrap().iter().filter(|entry| entry.kind.is_message()).count(),
        taken + 20
    );
}

#[tokio::test]
async fn a_flood_of_one_webhook_takes_nothing_from_others() {
    flood(Duration::from_secs(1)).await;
}

#[tokio::test]
#[ignore = "takes minutes: make test-integrations"]
async fn a_long_flood_of_one_webhook_takes_nothing_from_others() {
    flood(Duration::from_secs(30)).await;
}

/// In each round the receiver dies with an event that it has read, and the server is killed while it works off the rest.
async fn deliver_through_kills(rounds: usize) {
    let mut server = Server::start(&[ALLOW_LOOPBACK, ("LIMITS__REQUESTS_PER_USER_PER_SECOND", "1000")]);
    let (ann, mut random, mut sent) = (server.user("ann").await, Random(rounds as u64), Vec::new());
    let room = ann.create_room("events").await.unwrap();
    let mut receiver = Receiver::of(&ann, room).await;
    for _ in 0..rounds {
        receiver.restart(random.below(5) as usize).await;
        for _ in 0..20 {
            sent.push(say(&ann, room, &mut random).await);
        }
        receiver.died().await;
        receiver.restart(usize::MAX).await;
        server.kill();
        server.run();
        sleep(Duration::from_millis(random.below(30))).await; // only chooses the moment of the kill
        server.kill();
        server.run();
    }
    assert!(receiver.assert_got(&sent).await >= rounds, "each death of the receiver causes a repeat");
    server.assert_quiet(&[ann]);
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn every_event_is_delivered_in_order_although_server_and_receiver_die() {
    deliver_through_kills(2).await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "takes minutes: make test-integrations"]
async fn every_event_is_delivered_in_order_although_server_and_receiver_die_often() {
    deliver_through_kills(50).await;
}

#[tokio::test]
async fn an_operator_who_signs_somebody_out_ends_the_tokens_of_their_bots() {
    let server = Server::start(&[]);
    let (token, _) = create_bot(&server.user("ann").await, "helper").await;
    let me =
        async || server.rest().with_token(&token).call(HttpMethod::GET, "/v1/me", None).await.unwrap().status;
    assert_eq!(me().await, 200);
    server.admin(&["revoke", "ann"], "");
    assert_eq!(me().await, 401);
}

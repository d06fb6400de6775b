//! What 0.4.0 has stored of drafts, user groups, emoji, inbox states, reminders that repeat and planned imports keeps its effect, and its
//! export can be imported.

use std::collections::BTreeMap;

use client::Rest;
use data_encoding::HEXLOWER;
use ring::digest::{SHA256, digest};
use serde_json::{Value, json};

use super::{
    FIXTURES, assert_act, contains,
    integrations::text,
    prepare, set_clock_back,
    team::{sign_in, write_import},
    told_by,
};
use crate::support::{
    POLL, Server,
    browser::{get, room_list},
    uploads::open,
    within,
};

pub(super) const RELEASE: &str = "652ede7e";
const WEEK: u64 = 7 * 24 * 60 * 60_000;

/// The SHA-256 of what a URL serves.
pub(super) async fn hash_at(server: &Server, url: &str) -> String {
    HEXLOWER.encode(digest(&SHA256, &open(server, url).await.body).as_ref())
}

pub(super) async fn assert_emoji_pictures(server: &Server, told: &Value) {
    for picture in told["workday"]["pictures"].as_array().unwrap() {
        assert_eq!(hash_at(server, text(&picture[0])).await, picture[1]);
    }
}

#[tokio::test]
async fn drafts_groups_emoji_profiles_and_inbox_states_are_shown_and_continued() {
    let (mut server, told) = prepare(RELEASE, &[]);
    set_clock_back(&mut server, &told);
    server.run();
    let workday = &told["workday"];
    let mut callers =
        BTreeMap::from([("market", server.rest().with_token(text(&told["team"]["tokens"]["market"])))]);
    for name in workday["people"].as_array().unwrap() {
        callers.insert(text(name), sign_in(&server, &told, text(name)).await);
    }
    let timed = workday["timed"].as_array().unwrap().iter().map(|timed| &timed[1]);
    for act in workday["acts"].as_array().unwrap().iter().chain(timed) {
        assert_act(act, |name| callers[name].clone()).await;
    }
    assert_emoji_pictures(&server, &told).await;
}

/// The number of entries with this text in a user's rooms.
async fn count_entries(who: &Rest, part: &str) -> usize {
    let mut count = 0;
    for room in room_list(who).await {
        let log = who.log(text(&room["id"]).parse().unwrap()).await.unwrap();
        count += log.iter().filter(|entry| json!(entry.body).to_string().contains(part)).count();
    }
    count
}

#[tokio::test]
async fn a_reminder_that_repeats_comes_due_once_and_continues_its_series() {
    let (mut server, told) = prepare(RELEASE, &[]);
    let now = set_clock_back(&mut server, &told);
    server.run();
    let ria = sign_in(&server, &told, text(&told["workday"]["people"][0])).await;
    let mut reminders = told["workday"]["reminders"].as_array().unwrap().clone();
    let overdue = reminders.iter_mut().find(|one| one["item"]["at"].as_u64().unwrap() < now).unwrap();
    assert_eq!(overdue["item"]["repeat"]["every"], "week");
    overdue["item"]["at"] = json!(overdue["first"].as_u64().unwrap() + WEEK);
    overdue["notices"] = json!(1);
    within("the next time of each series", async {
        loop {
            let page = get(&ria, "/v1/me/scheduled").await;
            let listed = page["items"].as_array().unwrap();
            if reminders.iter().all(|reminder| listed.iter().any(|one| contains(one, &reminder["item"]))) {
                return;
            }
            tokio::time::sleep(POLL).await;
        }
    })
    .await;
    for reminder in &reminders {
        assert_eq!(
            reminder["notices"],
            count_entries(&ria, text(&reminder["item"]["note"])).await,
            "{reminder}"
        );
    }
}

#[test]
fn an_import_with_a_plan_can_be_undone_and_remembers_its_plan() {
    let (mut server, told) = prepare(RELEASE, &[]);
    let plan = &told["workday"]["plan"];
    server.run();
    write_import(&server, "planned", plan);
    let totals = server.import(&["planned", "--undo", "--dry-run"]);
    assert!(contains(&totals, &plan["undo"]), "{totals}");
    let totals = server.import(&["planned"]);
    assert!(contains(&totals, &plan["again"]), "{totals}");
}

#[test]
fn a_new_server_follows_a_plan_that_the_release_has_written() {
    let server = Server::start(&[]);
    write_import(&server, "planned", &told_by(RELEASE)["workday"]["plan"]);
    let totals = server.import(&["planned", "--plan", &format!("{FIXTURES}/{RELEASE}/plan.csv")]);
    assert!(contains(&totals, &json!({ "users": 3, "rooms": 2, "messages": 6 })), "{totals}");
}

#[tokio::test]
async fn a_new_server_imports_the_export_with_its_groups_emoji_and_job_titles() {
    let (server, told) = (Server::start(&[]), told_by(RELEASE));
    for backend in told["export"]["backends"].as_array().unwrap() {
        server.admin(&["create-key", text(backend)], "");
    }
    let mut found = server.import(&[&format!("{FIXTURES}/{RELEASE}/export.zip")]);
    let newcomer = server.user("newcomer").await;
    let list = async |path| get(&newcomer, path).await["items"].as_array().unwrap().clone();
    let (groups, emoji) = (list("/v1/user-groups").await, list("/v1/emoji").await);
    let size = |group: &Value| json!([group["name"], group["members"].as_array().unwrap().len()]);
    found["user_groups"] = groups.iter().map(size).collect();
    found["emoji"] = emoji.iter().map(|one| one["name"].clone()).collect();
    assert!(contains(&found, &told["export"]["totals"]), "{found}");

    for (one, released) in emoji.iter().zip(told["workday"]["pictures"].as_array().unwrap()) {
        assert_eq!(
            hash_at(&server, &format!("/v1/emoji-pictures/{}", text(&one["picture"]))).await,
            released[1]
        );
    }
    let mut profiles = Vec::new();
    for member in groups[0]["members"].as_array().unwrap() {
        profiles.push(get(&newcomer, &format!("/v1/users/{}", text(member))).await);
    }
    let ria = json!({ "name": "ria", "title": "Gärtnerin 日本", "time_zone": "Europe/Berlin" });
    assert!(profiles.iter().any(|profile| contains(profile, &ria)), "{profiles:?}");
}

//! The requests in `fixtures/`, as their senders post them.

use protocol::markup;
use serde_json::{Value, json};

use super::{FORM, JSON, LEFT_OUT, body, shown};
use crate::{PayloadError, People, Post, github, slack};

fn fixture(name: &str) -> Vec<u8> {
    std::fs::read(format!("{}/fixtures/{name}", env!("CARGO_MANIFEST_DIR"))).unwrap()
}

fn parse(name: &str) -> Result<Post, PayloadError> {
    slack::parse(if name.ends_with(".form") { FORM } else { JSON }, &fixture(name), &People::default())
}

/// The body without its `text`, and that as plain words.
fn posted(name: &str) -> (Value, String) {
    let mut body = body(&parse(name).unwrap());
    let text = body.as_object_mut().unwrap().remove("text").unwrap();
    (body, markup::plain(text.as_str().unwrap()))
}

#[test]
fn bad_requests_get_the_words_of_slack() {
    for (name, word) in [
        ("bad-json.json", "invalid_payload"),
        ("bad-no-payload.form", "invalid_payload"),
        ("bad-no-text.json", "no_text"),
        ("github-repository.json", "no_text"),
    ] {
        assert_eq!(parse(name).unwrap_err().to_string(), word, "{name}");
    }
}

#[test]
fn alertmanager_fires() {
    let (body, words) = posted("alertmanager-firing.json");
    let card = json!({
        "colour": "#d50200",
        "title": { "text": "[FIRING:2] OvenTooHot (critical)", "url": "http://alerts.example:9093/#/alerts?receiver=ok" },
        "text": "**Oven 1 is > 250 °C & rising**\n@here see [the dashboard](https://grafana.example/d/oven)\n\
                 **Oven 2 is > 250 °C**\nno dashboard",
        "fields": [{ "title": "Severity", "value": "critical" }],
        "buttons": [{ "text": "Runbook", "url": "https://wiki.example/runbooks/oven?a=1&b=2" }],
    });
    assert_eq!(
        body,
        json!({ "cards": [card], "sender": { "name": "Alertmanager" }, "mentions": { "room": true } })
    );
    assert_eq!(
        words,
        "[FIRING:2] OvenTooHot (critical) Oven 1 is > 250 °C & rising @here see the dashboard \
         Oven 2 is > 250 °C no dashboard Severity: critical Runbook"
    );
}

#[test]
fn grafana_fires() {
    let post = parse("grafana-firing.json").unwrap();
    let [card] = &post.message.cards[..] else { panic!("{post:?}") };
    assert!(post.mentions_room);
    assert_eq!(card.pretext.as_deref(), Some("@channel @group @U0FERN"));
    assert_eq!(card.colour.as_deref(), Some("#d63232"));
    assert_eq!(card.title.as_ref().unwrap().text, "[FIRING:1] OvenTooHot Bakery (oven-1)");
    assert_eq!(
        shown(card.text.as_ref().unwrap()),
        "{bold Firing}\n\nValue: A=261, C=1\nLabels:\
         {item alertname = OvenTooHot}{item grafana_folder = Bakery}{item instance = oven-1}\
         Annotations:{item summary = Oven 1 is too hot}\
         Source: {https://grafana.example/alerting/grafana/abc/view?orgId=1}\n\
         Silence: {https://grafana.example/alerting/silence/new?alertmanager=grafana&matcher=alertname%3DOvenTooHot}"
    );
    let picture = card.picture.as_ref().unwrap();
    assert_eq!(picture.url.as_deref(), Some("https://grafana.example/public/img/attachments/x.png"));
    assert_eq!((card.footer.as_deref(), card.at), (Some("Grafana v12.1.0"), Some(1_774_684_800_000)));
}

#[test]
fn a_pipeline_of_gitlab_fails() {
    let (body, words) = posted("gitlab-pipeline.form");
    let field = |title, text, path| json!({ "title": title, "value": format!("[{text}](https://gitlab.example/bakery/oven/-/{path})"), "short": true });
    let card = json!({
        "colour": "#d50200",
        "author": { "text": "Fern Greenleaf (fern)" },
        "title": { "text": "Pipeline #42 has failed in 03:05", "url": "https://gitlab.example/bakery/oven/-/pipelines/42/failures" },
        "fields": [
            field("Branch", "main", "commits/main"),
            field("Commit", "Heat slower & longer", "commit/1a2b3c4d"),
            field("Failed job", "bake", "jobs/7"),
        ],
        "footer": "Oven",
        "at": 1_774_684_985_000_u64,
    });
    assert_eq!(body, json!({ "cards": [card], "sender": { "name": "GitLab" } }));
    assert_eq!(
        words,
        "Fern Greenleaf (fern) Pipeline #42 has failed in 03:05 Branch: main Commit: Heat slower & longer \
         Failed job: bake Oven"
    );
}

#[test]
fn gitlab_reports_a_push() {
    let (body, words) = posted("gitlab-push.form");
    assert_eq!(markup::links(body["lead"].as_str().unwrap()).len(), 3);
    let text =
        "[1a2b3c4d](https://gitlab.example/bakery/oven/-/commit/1a2b3c4d): Heat slower - Fern Greenleaf";
    assert_eq!(body["cards"], json!([{ "colour": "#334455", "text": text }]));
    assert_eq!(
        words,
        "Fern Greenleaf (fern) pushed to branch main of Bakery / Oven (Compare changes) \
         1a2b3c4d: Heat slower - Fern Greenleaf"
    );
}

#[test]
fn jenkins_is_shown_once_and_not_again_as_its_fallback() {
    let text = "oven-firmware - #42 Failure after 3 min 5 sec ([Open](https://jenkins.example/job/oven-firmware/42/))\n\
                Changes:\n- Heat <slower> & longer [Fern Greenleaf]";
    let expected = json!({ "text": text, "cards": [{ "colour": "#d50200", "fields": [{ "value": text }] }] });
    assert_eq!(body(&parse("jenkins.json").unwrap()), expected);
}

#[test]
fn the_blocks_of_a_github_action_replace_its_text() {
    let (body, words) = posted("github-action.json");
    let text =
        "**Build**: failure\n[1a2b3c4d](https://github.example/bakery/oven/commit/1a2b3c4d) & more\n\n---";
    assert_eq!(body, json!({ "cards": [{ "text": text, "footer": "by fern" }, { "text": LEFT_OUT }] }));
    assert_eq!(words, "Build: failure 1a2b3c4d & more by fern Part of this message was left out.");
}

#[test]
fn a_repository_of_github_reports_a_push() {
    let post = github::parse(github::Forge::GitHub, "push", JSON, &fixture("github-repository.json"))
        .unwrap()
        .unwrap();
    assert_eq!(markup::plain(&post.message.text), "fern pushed 1 commit to main of bakery/oven: Heat slower");
    assert_eq!(markup::links(&post.message.text), ["https://github.example/bakery/oven/commit/1a2b3c4d"]);
}

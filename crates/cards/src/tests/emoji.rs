//! Emoji by name.

use serde_json::json;

use super::post;

fn text(mrkdwn: &str) -> String {
    post(&json!({ "text": mrkdwn })).message.text
}

#[test]
fn every_name_of_slack_is_known() {
    let (_, table) = include_str!("../slack/emoji_names.txt").rsplit_once("\n\n").unwrap();
    assert!(table.lines().count() > 1_700);
    for (name, emoji) in table.lines().map(|line| line.split_once(' ').unwrap()) {
        assert_eq!(text(&format!("a :{name}:")), format!("a {emoji}"));
    }
    assert_eq!(text(":flag-de: :flag-cq: :flag-scotland:").matches(':').count(), 0);
}

#[test]
fn slack_decides_where_github_has_the_same_name_for_another_emoji() {
    assert_eq!(text(":satellite: :artificial_satellite:"), "🛰️ 🛰️");
}

#[test]
fn a_skin_tone_becomes_part_of_its_emoji() {
    assert_eq!(text(":v::skin-tone-2: :female-technologist::skin-tone-5:"), "✌🏻 👩🏾‍💻");
    assert_eq!(text(":people_holding_hands::skin-tone-2-6:"), "🧑🏻‍🤝‍🧑🏿");
    assert_eq!(text(":wave::skin-tone-9:"), "👋:skin-tone-9:");
    let elements = json!([{ "type": "emoji", "name": "wave", "skin_tone": 4 }]);
    let post = post(&json!({
        "icon_emoji": ":wave::skin-tone-4:",
        "blocks": [{ "type": "rich_text", "elements": [{ "type": "rich_text_section", "elements": elements }] }],
    }));
    assert_eq!(post.message.text, "👋🏽");
    assert_eq!(post.message.sender.unwrap().emoji.as_deref(), Some("👋🏽"));
}

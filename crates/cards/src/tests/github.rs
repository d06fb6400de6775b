//! GitHub's events.

use protocol::markup;
use serde_json::{Value, json};

use super::{FORM, JSON, shown};
use crate::{PayloadError, Post, github};

fn deliver(event: &str, payload: Value) -> Option<Post> {
    deliver_from(github::Forge::GitHub, event, payload)
}

fn deliver_from(forge: github::Forge, event: &str, mut payload: Value) -> Option<Post> {
    payload["sender"] = json!({ "login": "fern" });
    payload["repository"] = json!({ "full_name": "bakery/oven", "html_url": "https://git.example/oven" });
    github::parse(forge, event, JSON, payload.to_string().as_bytes()).unwrap()
}

fn words(event: &str, payload: Value) -> Option<String> {
    deliver(event, payload).map(|post| markup::plain(&post.message.text))
}

#[test]
fn a_push_says_what_happened_to_which_branch_or_tag() {
    let commit =
        json!({ "id": "1a2b3c4d5e", "message": "Heat *slower*\n\nWhy", "url": "https://git.example/c" });
    for (payload, expected) in [
        (json!({ "ref": "refs/tags/v1", "created": true }), "fern pushed tag v1 of bakery/oven"),
        (json!({ "ref": "refs/tags/v1", "deleted": true }), "fern deleted tag v1 of bakery/oven"),
        (json!({ "ref": "refs/heads/a/b", "deleted": true }), "fern deleted branch a/b of bakery/oven"),
        (json!({ "ref": "refs/heads/a", "created": true }), "fern created branch a of bakery/oven"),
        (json!({ "ref": "refs/heads/a", "forced": true }), "fern force-pushed to a of bakery/oven"),
        (
            json!({ "ref": "refs/heads/a", "commits": [commit, commit] }),
            "fern pushed 2 commits to a of bakery/oven 1a2b3c4 Heat *slower* 1a2b3c4 Heat *slower*",
        ),
    ] {
        assert_eq!(words("push", payload).as_deref(), Some(expected));
    }
    let many = words("push", json!({ "ref": "refs/heads/a", "commits": vec![commit; 25] })).unwrap();
    assert!(many.starts_with("fern pushed 25 commits") && many.ends_with("… and 15 more"), "{many}");
}

#[test]
fn each_event_is_a_sentence() {
    let item = json!({ "number": 7, "title": "Rye", "body": "Text", "merged": true });
    let linked = json!({ "number": 7, "title": "Rye", "pull_request": {} });
    let comment = json!({ "body": "Good" });
    let run = json!({ "name": "CI", "conclusion": "failure", "head_branch": "main", "display_title": "Rye" });
    for (event, payload, expected) in [
        ("ping", json!({}), "bakery/oven is connected to this room"),
        (
            "issues",
            json!({ "action": "opened", "issue": item }),
            "fern opened issue #7 of bakery/oven: Rye Text",
        ),
        (
            "pull_request",
            json!({ "action": "closed", "pull_request": item }),
            "fern merged pull request #7 of bakery/oven: Rye",
        ),
        (
            "pull_request_review",
            json!({ "action": "submitted", "pull_request": item, "review": { "state": "approved", "body": null } }),
            "fern approved pull request #7 of bakery/oven: Rye",
        ),
        (
            "pull_request_review_comment",
            json!({ "action": "created", "pull_request": item, "comment": comment }),
            "fern commented on pull request #7 of bakery/oven: Rye Good",
        ),
        (
            "issue_comment",
            json!({ "action": "created", "issue": linked, "comment": comment }),
            "fern commented on pull request #7 of bakery/oven: Rye Good",
        ),
        (
            "release",
            json!({ "action": "published", "release": { "name": null, "tag_name": "v1" } }),
            "fern published release v1 of bakery/oven",
        ),
        (
            "workflow_run",
            json!({ "action": "completed", "workflow_run": run }),
            "Workflow CI failed on main of bakery/oven: Rye",
        ),
    ] {
        assert_eq!(words(event, payload).as_deref(), Some(expected));
    }
}

#[test]
fn noise_and_repetitions_post_nothing() {
    for (event, payload) in [
        ("star", json!({ "action": "created" })),
        ("create", json!({ "ref": "v1", "ref_type": "tag" })),
        ("delete", json!({ "ref": "a", "ref_type": "branch" })),
        ("issues", json!({ "action": "labeled" })),
        ("issue_comment", json!({ "action": "edited" })),
        ("pull_request", json!({ "action": "synchronize" })),
        ("pull_request_review", json!({ "action": "submitted", "review": { "state": "commented" } })),
        ("release", json!({ "action": "released", "release": { "tag_name": "v1" } })),
        ("workflow_run", json!({ "action": "in_progress", "workflow_run": { "name": "CI" } })),
    ] {
        assert_eq!(deliver(event, payload), None, "{event}");
    }
}

#[test]
fn a_stranger_can_neither_mention_the_room_nor_redirect_the_link() {
    let issue = json!({
        "number": 7, "title": "a](https://b.example) <!here> <@fern> @fern", "html_url": "https://git.example/7",
        "body": "<!-- template -->\r\n**@room** <!channel>",
    });
    let post = deliver("issues", json!({ "action": "opened", "issue": issue })).unwrap();
    assert!(!post.mentions_room && post.wanted.is_empty());
    assert_eq!(markup::links(&post.message.text), ["https://git.example/7"]);
    assert_eq!(shown(post.message.cards[0].text.as_ref().unwrap()), "{bold @room} <!channel>");
}

#[test]
fn a_delivery_may_be_a_form() {
    assert!(github::parse(github::Forge::GitHub, "ping", FORM, b"payload=%7B%7D").unwrap().is_some());
    assert_eq!(
        github::parse(github::Forge::GitHub, "ping", FORM, b"zen=1"),
        Err(PayloadError::InvalidPayload)
    );
}

fn words_of_gitea(event: &str, payload: Value) -> Option<String> {
    deliver_from(github::Forge::Gitea, event, payload).map(|post| markup::plain(&post.message.text))
}

#[test]
fn gitea_reports_reviews() {
    for (event, content, expected) in [
        ("pull_request_approved", "", "fern approved pull request #7 of bakery/oven: Rye"),
        (
            "pull_request_rejected",
            "Salt",
            "fern requested changes to pull request #7 of bakery/oven: Rye Salt",
        ),
        ("pull_request_comment", "Why?", "fern reviewed pull request #7 of bakery/oven: Rye Why?"),
        ("pull_request_comment", "", "fern reviewed pull request #7 of bakery/oven: Rye"),
    ] {
        let request = json!({ "number": 7, "title": "Rye" });
        let payload =
            json!({ "action": "reviewed", "pull_request": request, "review": { "content": content } });
        assert_eq!(words_of_gitea(event, payload).as_deref(), Some(expected));
    }
}

#[test]
fn gitea_reports_branches_and_tags() {
    for (event, kind, reference, expected) in [
        ("delete", "branch", "a/b", "fern deleted branch a/b of bakery/oven"),
        ("delete", "tag", "v1", "fern deleted tag v1 of bakery/oven"),
        ("create", "branch", "refs/heads/a", "fern created branch a of bakery/oven"),
        ("create", "tag", "v1", "fern created tag v1 of bakery/oven"),
    ] {
        let payload = json!({ "ref": reference, "ref_type": kind });
        assert_eq!(words_of_gitea(event, payload).as_deref(), Some(expected));
    }
    let none = "0".repeat(40);
    assert_eq!(words_of_gitea("push", json!({ "ref": "refs/tags/v1", "after": none })), None);
    assert_eq!(words_of_gitea("push", json!({ "ref": "refs/heads/a", "before": none })), None);
    assert!(words_of_gitea("push", json!({ "ref": "refs/tags/v1", "before": none })).is_some());
}

#[test]
fn a_push_from_gitea_counts_the_commits_that_it_does_not_list() {
    let commits = json!([{ "id": "1a2b3c4d", "message": "Rye" }]);
    let payload = json!({ "ref": "refs/heads/a", "commits": commits, "total_commits": 8 });
    let expected = "fern pushed 8 commits to a of bakery/oven 1a2b3c4 Rye … and 7 more";
    assert_eq!(words_of_gitea("push", payload).as_deref(), Some(expected));
}

#[test]
fn a_request_for_a_review_names_the_reviewer() {
    for (mut payload, expected) in [
        (
            json!({ "action": "review_requested", "requested_reviewer": { "login": "otto" } }),
            "otto to review",
        ),
        (json!({ "action": "review_requested", "requested_team": { "name": "Bakers" } }), "Bakers to review"),
        (json!({ "action": "review_requested" }), "for a review of"),
        (json!({ "action": "ready_for_review" }), "for a review of"),
    ] {
        payload["pull_request"] = json!({ "number": 7, "title": "Rye" });
        let expected = format!("fern asks {expected} pull request #7 of bakery/oven: Rye");
        assert_eq!(words("pull_request", payload), Some(expected));
    }
}

#[test]
fn changes_of_the_wiki_are_reported() {
    let page = json!({ "title": "Rye", "action": "edited", "summary": "Salt" });
    let expected = Some("fern edited wiki page Rye of bakery/oven: Salt".to_owned());
    assert_eq!(words("gollum", json!({ "pages": [page] })), expected);
    assert_eq!(
        words_of_gitea("wiki", json!({ "action": "edited", "page": "Rye", "comment": "Salt" })),
        expected
    );
    let several = words("gollum", json!({ "pages": [page, { "page_name": "Oat" }] }));
    assert_eq!(several.as_deref(), Some("fern changed 2 wiki pages of bakery/oven Rye: Salt Oat"));
}

#[test]
fn forgejo_reports_finished_workflows() {
    for (event, status, outcome) in [
        ("action_run_failure", "failure", "failed"),
        ("action_run_failure", "cancelled", "was cancelled"),
        ("action_run_success", "success", "succeeded"),
        ("action_run_recover", "success", "recovered"),
    ] {
        let run = json!({
            "title": "Rye", "workflow_id": "ci.yml", "prettyref": "main", "status": status,
            "html_url": "https://git.example/1", "repository": { "full_name": "bakery/oven" },
        });
        let payload = json!({ "run": run }).to_string();
        let post = github::parse(github::Forge::Gitea, event, JSON, payload.as_bytes()).unwrap().unwrap();
        let title = post.message.cards[0].title.clone().unwrap();
        assert_eq!(title.text, format!("Workflow ci.yml {outcome} on main of bakery/oven: Rye"));
        assert_eq!(title.url.as_deref(), Some("https://git.example/1"));
    }
}

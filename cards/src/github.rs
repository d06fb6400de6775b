//! The events that GitHub's repositories post. Each becomes one card, whose title is a sentence that links to what has happened.
//!
//! Anybody may write an issue in a public repository, so no event mentions anybody.

use protocol::cards::Card;

use crate::{
    json::Json,
    markdown::{self, Run},
    payload::{self, PayloadError},
    plain,
    post::Post,
};

/// Most commits that a push lists.
const COMMITS: usize = 10;
/// Longest name, title or subject of a commit, in characters.
const NAME_CHARS: usize = 200;
/// About how much of a description or a comment is shown, in bytes.
const EXCERPT_BYTES: usize = 1_000;

const GREEN: &str = "#2da44e";
const RED: &str = "#cf222e";
const PURPLE: &str = "#8250df";
const GREY: &str = "#6e7781";

/// Reads a delivery: JSON, or a form with JSON in its field `payload`. `event` is the header `X-GitHub-Event`.
///
/// `None` if there is nothing to post: for unknown events, for actions such as labelling and editing, and for `create` and
/// `delete`, because a `push` reports the same branch or tag.
///
/// # Errors
/// When the body is neither.
pub fn parse(event: &str, content_type: Option<&str>, body: &[u8]) -> Result<Option<Post>, PayloadError> {
    let json = payload::read(content_type, body)?;
    let delivery = Delivery::new(&json);
    let card = match event.trim() {
        "ping" => Some(delivery.ping()),
        "push" => delivery.push(),
        "pull_request" => delivery.pull_request(),
        "pull_request_review" => delivery.review(),
        "pull_request_review_comment" => delivery.comment("pull_request"),
        "issues" => delivery.issue(),
        "issue_comment" => delivery.comment("issue"),
        "release" => delivery.release(),
        "workflow_run" => delivery.workflow_run(),
        _ => None,
    };
    Ok(card.map(|card| Post::new(None, vec![card])))
}

/// A payload, and what all events have.
struct Delivery<'a> {
    json: &'a Json,
    action: &'a str,
    sender: String,
    repository: String,
}

impl<'a> Delivery<'a> {
    fn new(json: &'a Json) -> Self {
        let sender = [json.get("sender").text("login"), json.get("pusher").text("name")];
        let repository = [json.get("repository").text("full_name"), json.get("organization").text("login")];
        Self {
            json,
            action: json.text("action"),
            sender: first_name(sender).unwrap_or_else(|| "Somebody".to_owned()),
            repository: first_name(repository).unwrap_or_else(|| "GitHub".to_owned()),
        }
    }

    fn home(&self) -> &str {
        self.json.get("repository").text("html_url")
    }

    fn ping(&self) -> Card {
        card(&format!("{} is connected to this room", self.repository), self.home(), GREY, None)
    }

    fn push(&self) -> Option<Card> {
        let Self { json, sender, repository, .. } = self;
        let (kind, reference) = match json.text("ref").strip_prefix("refs/tags/") {
            Some(tag) => ("tag", name(tag)?),
            None => ("branch", name(json.text("ref").strip_prefix("refs/heads/")?)?),
        };
        let has = |flag| json.flag(flag) == Some(true);
        let verb = if has("forced") { "force-pushed" } else { "pushed" };
        let url = Some(json.text("compare")).filter(|url| !url.is_empty()).unwrap_or(self.home());
        let commits = json.list("commits");
        let (what, url, list) = match commits {
            _ if has("deleted") => (format!("deleted {kind}"), self.home(), None),
            _ if kind == "tag" => (format!("{verb} tag"), url, None),
            [] if has("created") => ("created branch".to_owned(), url, None),
            [] => (format!("{verb} to"), url, None),
            [commit] => {
                let sentence = format!("{sender} {verb} 1 commit to {reference} of {repository}");
                return Some(card(&titled(sentence, subject(commit)), commit.text("url"), GREY, None));
            }
            _ => (format!("{verb} {} commits to", commits.len()), url, Some(list_of(commits))),
        };
        Some(card(&format!("{sender} {what} {reference} of {repository}"), url, GREY, list))
    }

    fn pull_request(&self) -> Option<Card> {
        let request = self.json.get("pull_request");
        let (verb, colour, text) = match self.action {
            "opened" if request.flag("draft") == Some(true) => ("drafted", GREY, excerpt(request)),
            "opened" => ("opened", GREEN, excerpt(request)),
            "reopened" => ("reopened", GREEN, None),
            "ready_for_review" => ("asks for a review of", GREEN, None),
            "closed" if request.flag("merged") == Some(true) => ("merged", PURPLE, None),
            "closed" => ("closed", RED, None),
            _ => return None,
        };
        Some(card(&self.about(verb, "pull_request"), request.text("html_url"), colour, text))
    }

    fn review(&self) -> Option<Card> {
        let review = self.json.get("review");
        let text = excerpt(review);
        let (verb, colour) = match (self.action, review.text("state").to_ascii_lowercase().as_str()) {
            ("submitted", "approved") => ("approved", GREEN),
            ("submitted", "changes_requested") => ("requested changes to", RED),
            // Each comment on a line also comes as a review without a text.
            ("submitted", _) if text.is_some() => ("reviewed", GREY),
            _ => return None,
        };
        Some(card(&self.about(verb, "pull_request"), review.text("html_url"), colour, text))
    }

    fn issue(&self) -> Option<Card> {
        let issue = self.json.get("issue");
        let (colour, text) = match self.action {
            "opened" => (GREEN, excerpt(issue)),
            "reopened" => (GREEN, None),
            "closed" => (PURPLE, None),
            _ => return None,
        };
        Some(card(&self.about(self.action, "issue"), issue.text("html_url"), colour, text))
    }

    fn comment(&self, key: &str) -> Option<Card> {
        let comment = self.json.get("comment");
        (self.action == "created")
            .then(|| card(&self.about("commented on", key), comment.text("html_url"), GREY, excerpt(comment)))
    }

    /// One release causes `created`, `published` and `released`.
    fn release(&self) -> Option<Card> {
        let Self { json, sender, repository, .. } = self;
        let release = json.get("release");
        let title = first_name([release.text("name"), release.text("tag_name")])?;
        let kind = if release.flag("prerelease") == Some(true) { "pre-release" } else { "release" };
        let sentence = format!("{sender} published {kind} {title} of {repository}");
        (self.action == "published")
            .then(|| card(&sentence, release.text("html_url"), GREEN, excerpt(release)))
    }

    fn workflow_run(&self) -> Option<Card> {
        let run = self.json.get("workflow_run");
        let (outcome, colour) = match (self.action, run.text("conclusion")) {
            ("completed", "success") => ("succeeded", GREEN),
            ("completed", "failure" | "startup_failure") => ("failed", RED),
            ("completed", "timed_out") => ("timed out", RED),
            ("completed", "cancelled") => ("was cancelled", GREY),
            ("completed", "action_required") => ("needs approval", GREY),
            _ => return None,
        };
        let workflow = first_name([run.text("name"), self.json.get("workflow").text("name")])?;
        let place = name(run.text("head_branch")).map_or("in".to_owned(), |branch| format!("on {branch} of"));
        let sentence = format!("Workflow {workflow} {outcome} {place} {}", self.repository);
        Some(card(&titled(sentence, name(run.text("display_title"))), run.text("html_url"), colour, None))
    }

    /// What the sender did to the issue or pull request under `key`. In comments, a pull request is an issue that links to one.
    fn about(&self, verb: &str, key: &str) -> String {
        let Self { json, sender, repository, .. } = self;
        let item = json.get(key);
        let is_request = key == "pull_request" || matches!(item.get("pull_request"), Json::Object(_));
        let kind = if is_request { "pull request" } else { "issue" };
        let number = name(item.text("number")).unwrap_or_default();
        titled(format!("{sender} {verb} {kind} #{number} of {repository}"), name(item.text("title")))
    }
}

fn card(sentence: &str, url: &str, colour: &str, text: Option<String>) -> Card {
    let mut card = Card::default();
    card.title = plain::label(sentence, markdown::url(url));
    card.colour = Some(colour.to_owned());
    card.text = text;
    card
}

fn name(text: &str) -> Option<String> {
    plain::line(text, NAME_CHARS)
}

fn first_name(texts: [&str; 2]) -> Option<String> {
    texts.into_iter().find_map(name)
}

fn titled(sentence: String, title: Option<String>) -> String {
    match title {
        Some(title) => format!("{sentence}: {title}"),
        None => sentence,
    }
}

fn subject(commit: &Json) -> Option<String> {
    commit.text("message").lines().find_map(name)
}

fn list_of(commits: &[Json]) -> String {
    let line = |commit: &Json| {
        let id: String = commit.text("id").chars().filter(char::is_ascii_hexdigit).take(7).collect();
        let subject = Run::text(format!(" {}", subject(commit).unwrap_or_default()));
        markdown::inline(&[Run::link(id, markdown::url(commit.text("url"))), subject])
    };
    let mut lines: Vec<String> = commits.iter().take(COMMITS).map(line).collect();
    if commits.len() > COMMITS {
        lines.push(format!("… and {} more", commits.len() - COMMITS));
    }
    lines.join("\n")
}

/// The beginning of an item's `body`, without the HTML comments that templates leave in it.
fn excerpt(item: &Json) -> Option<String> {
    let mut text = String::new();
    let mut rest = item.text("body");
    while let Some((before, comment)) = rest.split_once("<!--")
        && let Some((_, after)) = comment.split_once("-->")
    {
        text.push_str(before);
        rest = after;
    }
    markdown::foreign(&markdown::shortened((text + rest).trim(), EXCERPT_BYTES))
}

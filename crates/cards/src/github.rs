//! The events that repositories on GitHub, Gitea and Forgejo post. Each becomes one card, whose title is a sentence that links to
//! what has happened.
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

/// Most commits or wiki pages that a card lists.
const LISTED: usize = 10;
/// Longest name, title or subject of a commit, in characters.
const NAME_CHARS: usize = 200;
/// About how much of a description or a comment is shown, in bytes.
const EXCERPT_BYTES: usize = 1_000;

const GREEN: &str = "#2da44e";
const RED: &str = "#cf222e";
const PURPLE: &str = "#8250df";
const GREY: &str = "#6e7781";

/// The kind of server that sends a delivery. Both kinds use the header `X-GitHub-Event`, but report branches and tags differently.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Forge {
    /// GitHub.
    GitHub,
    /// Gitea or Forgejo, whose requests also have the header `X-Gitea-Event`.
    Gitea,
}

/// Reads a delivery: JSON, or a form with JSON in its field `payload`. `event` is the header `X-GitHub-Event`.
///
/// `None` if there is nothing to post: for unknown events, for actions such as labelling and editing, and for GitHub's `create`
/// and `delete`, because a `push` reports the same branch or tag.
///
/// # Errors
/// When the body is neither.
pub fn parse(
    forge: Forge,
    event: &str,
    content_type: Option<&str>,
    body: &[u8],
) -> Result<Option<Post>, PayloadError> {
    let json = payload::read(content_type, body)?;
    let delivery = Delivery::new(&json);
    let is_gitea = forge == Forge::Gitea;
    let card = match event.trim() {
        "ping" => Some(delivery.ping()),
        "create" if is_gitea => delivery.reference("created"),
        "delete" if is_gitea => delivery.reference("deleted"),
        "push" if is_gitea && delivery.repeats_reference() => None,
        "push" => delivery.push(),
        "pull_request_approved" | "pull_request_review_approved" => {
            Some(delivery.gitea_review("approved", GREEN))
        }
        "pull_request_rejected" | "pull_request_review_rejected" => {
            Some(delivery.gitea_review("requested changes to", RED))
        }
        "pull_request_comment" | "pull_request_review_comment" if delivery.action == "reviewed" => {
            Some(delivery.gitea_review("reviewed", GREY))
        }
        "pull_request_comment" => delivery.comment("issue"),
        "pull_request" => delivery.pull_request(),
        "pull_request_review" => delivery.review(),
        "pull_request_review_comment" => delivery.comment("pull_request"),
        "issues" => delivery.issue(),
        "issue_comment" => delivery.comment("issue"),
        "release" => delivery.release(),
        "workflow_run" => delivery.workflow_run(),
        "action_run_success" => delivery.action_run("succeeded", GREEN),
        "action_run_recover" => delivery.action_run("recovered", GREEN),
        // Forgejo reports every other outcome as a failure.
        "action_run_failure" => match json.get("run").text("status") {
            "cancelled" => delivery.action_run("was cancelled", GREY),
            "skipped" => None,
            _ => delivery.action_run("failed", RED),
        },
        "gollum" => delivery.gollum(),
        "wiki" => delivery.gitea_wiki(),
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
        // Forgejo's events for workflows name the repository only within the run.
        let owner = if json.has("repository") { json } else { json.get("run") };
        let repository = [owner.get("repository").text("full_name"), json.get("organization").text("login")];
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

    /// A branch or tag that was created or deleted.
    fn reference(&self, verb: &str) -> Option<Card> {
        let Self { json, sender, repository, .. } = self;
        let kind = if json.text("ref_type") == "tag" { "tag" } else { "branch" };
        let full = json.text("ref");
        let short = ["refs/heads/", "refs/tags/"].into_iter().find_map(|prefix| full.strip_prefix(prefix));
        let reference = name(short.unwrap_or(full))?;
        Some(card(&format!("{sender} {verb} {kind} {reference} of {repository}"), self.home(), GREY, None))
    }

    /// Whether a push from Gitea says only what its `create` or `delete` says: it deletes something, or creates a branch without
    /// commits. The push of a new tag is posted, because Gitea's webhooks send only pushes by default.
    fn repeats_reference(&self) -> bool {
        let json = self.json;
        let is_missing =
            |key| !json.text(key).is_empty() && json.text(key).bytes().all(|digit| digit == b'0');
        let is_branch = json.text("ref").starts_with("refs/heads/");
        is_missing("after") || (is_missing("before") && is_branch && json.list("commits").is_empty())
    }

    fn push(&self) -> Option<Card> {
        let Self { json, sender, repository, .. } = self;
        let (kind, reference) = match json.text("ref").strip_prefix("refs/tags/") {
            Some(tag) => ("tag", name(tag)?),
            None => ("branch", name(json.text("ref").strip_prefix("refs/heads/")?)?),
        };
        let has = |flag| json.flag(flag) == Some(true);
        let verb = if has("forced") { "force-pushed" } else { "pushed" };
        let url = json.first_text(&["compare", "compare_url"]);
        let url = if url.is_empty() { self.home() } else { url };
        let commits = json.list("commits");
        // Gitea lists only the latest commits.
        let total = json.text("total_commits").parse().unwrap_or(0).max(commits.len());
        let (what, url, list) = match commits {
            _ if has("deleted") => (format!("deleted {kind}"), self.home(), None),
            _ if kind == "tag" => (format!("{verb} tag"), url, None),
            [] if has("created") => ("created branch".to_owned(), url, None),
            [] => (format!("{verb} to"), url, None),
            [commit] if total == 1 => {
                let sentence = format!("{sender} {verb} 1 commit to {reference} of {repository}");
                return Some(card(&titled(sentence, subject(commit)), commit.text("url"), GREY, None));
            }
            _ => (format!("{verb} {total} commits to"), url, Some(list_of(commits, total))),
        };
        Some(card(&format!("{sender} {what} {reference} of {repository}"), url, GREY, list))
    }

    fn pull_request(&self) -> Option<Card> {
        let request = self.json.get("pull_request");
        let (verb, colour, text) = match self.action {
            "review_requested" => (&*self.review_request(), GREY, None),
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

    /// GitHub sends one event for each user or team that is asked.
    fn review_request(&self) -> String {
        let asked =
            [self.json.get("requested_reviewer").text("login"), self.json.get("requested_team").text("name")];
        first_name(asked).map_or("asks for a review of".to_owned(), |name| format!("asks {name} to review"))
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

    /// Gitea names the verdict in the event. It sends no event for comments on lines, so a review without a text is posted too.
    fn gitea_review(&self, verb: &str, colour: &str) -> Card {
        let url = self.json.get("pull_request").text("html_url");
        card(&self.about(verb, "pull_request"), url, colour, excerpt(self.json.get("review")))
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
        let sentence = self.about_workflow(&workflow, outcome, run.text("head_branch"));
        Some(card(&titled(sentence, name(run.text("display_title"))), run.text("html_url"), colour, None))
    }

    /// Forgejo names the outcome in the event, and the workflow by its file.
    fn action_run(&self, outcome: &str, colour: &str) -> Option<Card> {
        let run = self.json.get("run");
        let workflow = first_name([run.text("workflow_id"), run.text("title")])?;
        let sentence = self.about_workflow(&workflow, outcome, run.text("prettyref"));
        Some(card(&titled(sentence, name(run.text("title"))), run.text("html_url"), colour, None))
    }

    fn about_workflow(&self, workflow: &str, outcome: &str, branch: &str) -> String {
        let place = name(branch).map_or("in".to_owned(), |branch| format!("on {branch} of"));
        format!("Workflow {workflow} {outcome} {place} {}", self.repository)
    }

    /// GitHub's event for wiki pages that were created or edited.
    fn gollum(&self) -> Option<Card> {
        let title = |page: &Json| first_name([page.text("title"), page.text("page_name")]);
        let line = |page: &Json| {
            let link = Run::link(title(page).unwrap_or_default(), markdown::url(page.text("html_url")));
            let summary = name(page.text("summary")).map(|summary| format!(": {summary}"));
            markdown::inline(&[link, Run::text(summary.unwrap_or_default())])
        };
        match self.json.list("pages") {
            [] => None,
            [page] => self.wiki_page(
                page.text("action"),
                &title(page)?,
                page.text("summary"),
                page.text("html_url"),
            ),
            pages => {
                let sentence =
                    format!("{} changed {} wiki pages of {}", self.sender, pages.len(), self.repository);
                Some(card(
                    &sentence,
                    &self.wiki_url(),
                    GREY,
                    Some(listed(pages.iter().map(line), pages.len())),
                ))
            }
        }
    }

    /// Gitea does not send the URL of the page.
    fn gitea_wiki(&self) -> Option<Card> {
        self.wiki_page(
            self.action,
            &name(self.json.text("page"))?,
            self.json.text("comment"),
            &self.wiki_url(),
        )
    }

    fn wiki_page(&self, action: &str, title: &str, summary: &str, url: &str) -> Option<Card> {
        let sentence = format!("{} {} wiki page {title} of {}", self.sender, name(action)?, self.repository);
        Some(card(&titled(sentence, name(summary)), url, GREY, None))
    }

    fn wiki_url(&self) -> String {
        format!("{}/wiki", self.home())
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

fn list_of(commits: &[Json], total: usize) -> String {
    let line = |commit: &Json| {
        let id: String = commit.text("id").chars().filter(char::is_ascii_hexdigit).take(7).collect();
        let subject = Run::text(format!(" {}", subject(commit).unwrap_or_default()));
        markdown::inline(&[Run::link(id, markdown::url(commit.text("url"))), subject])
    };
    listed(commits.iter().map(line), total)
}

/// The first lines of a list, and how many more of the `total` there are.
fn listed(lines: impl Iterator<Item = String>, total: usize) -> String {
    let mut lines: Vec<String> = lines.take(LISTED).collect();
    if total > lines.len() {
        lines.push(format!("… and {} more", total - lines.len()));
    }
    lines.join("\n")
}

/// The beginning of an item's text, without the HTML comments that templates leave in it.
fn excerpt(item: &Json) -> Option<String> {
    let mut text = String::new();
    let mut rest = item.first_text(&["body", "content"]);
    while let Some((before, comment)) = rest.split_once("<!--")
        && let Some((_, after)) = comment.split_once("-->")
    {
        text.push_str(before);
        rest = after;
    }
    markdown::foreign(&markdown::shortened((text + rest).trim(), EXCERPT_BYTES))
}

//! Tells Markdown from mrkdwn. Mattermost accepts Slack's payloads but reads their texts as Markdown, and a payload does not say
//! which of the two its sender wrote. The main difference is that one asterisk is bold in mrkdwn and italic in Markdown.

use super::{
    commonmark::{self, Segment},
    mrkdwn::{Converter, Syntax},
};
use crate::markdown;

/// Converts a text that may be in either dialect. Without clear signs of Markdown, it is mrkdwn that may have Markdown's links.
pub(super) fn convert(text: &str, syntax: Syntax, converter: &mut Converter) -> Option<String> {
    if syntax < Syntax::Unmistakable {
        converter.convert(text, syntax)
    } else if is_markdown(text) {
        commonmark::convert(text, converter)
    } else {
        converter.convert(&with_slack_links(text), syntax)
    }
}

/// Whether a text has a heading, a table, or bold text beside a link or a code block's language, all in Markdown's notation.
pub(super) fn is_markdown(text: &str) -> bool {
    let segments = commonmark::segments(text).map(|segment| match segment {
        Segment::Prose(prose) => prose,
        Segment::Code(_) => "code",
    });
    let prose: String = segments.collect();
    let has_bold = prose.contains("**");
    // Slack's links beside single asterisks are mrkdwn, even if the text quotes a heading from elsewhere.
    let is_mrkdwn = prose.contains("<http") && prose.contains('*') && !has_bold;
    let has_block = || prose.lines().any(|line| is_heading(line) || is_table_divider(line));
    !is_mrkdwn && (has_block() || (has_bold && (has_link(&prose) || text.lines().any(names_language))))
}

/// Whether a text has a link in Markdown's notation.
pub(super) fn has_link(text: &str) -> bool {
    with_slack_links(text) != text
}

/// `# of errors` and `# a comment` are not headings, so a single sign needs a title that does not begin in lower case.
fn is_heading(line: &str) -> bool {
    let title = line.trim_start_matches('#');
    let first = title.strip_prefix(' ').and_then(|title| title.trim_start().chars().next());
    match line.len() - title.len() {
        1 => first.is_some_and(|first| !first.is_lowercase()),
        2..=6 => first.is_some(),
        _ => false,
    }
}

fn names_language(line: &str) -> bool {
    let language = line.trim().strip_prefix("```").unwrap_or_default();
    !language.is_empty() && language.bytes().all(|byte| byte.is_ascii_lowercase())
}

fn is_table_divider(line: &str) -> bool {
    let is_mark = |mark: &str| {
        let dashes = mark.trim().trim_matches(':');
        !dashes.is_empty() && dashes.bytes().all(|byte| byte == b'-')
    };
    line.contains('|') && line.trim().trim_matches('|').split('|').all(is_mark)
}

/// The text with each `[label](url)` outside of code as `<url|label>`.
pub(super) fn with_slack_links(text: &str) -> String {
    let mut converted = String::new();
    let mut rest = text;
    // Within Slack's own links, brackets are a part of the label.
    let mut is_in_link = false;
    while let Some(char) = rest.chars().next() {
        // `list[0](…)` is an expression.
        let may_begin =
            !is_in_link && !converted.ends_with(|last: char| last.is_ascii_alphanumeric() || last == '\\');
        if may_begin
            && let Some((label, target, after)) = commonmark::split_link(rest)
            && let Some(url) = markdown::url(target)
        {
            let escaped = |text: &str| text.replace('<', "&lt;").replace('>', "&gt;");
            converted.extend(["<", &escaped(&url).replace('|', "%7C"), "|", &escaped(label), ">"]);
            rest = after;
            continue;
        }
        is_in_link = rest.starts_with("<http") || (is_in_link && !matches!(char, '>' | '\n'));
        let (taken, after) = rest.split_at(commonmark::code_length(rest).unwrap_or(char.len_utf8()));
        converted.push_str(taken);
        rest = after;
    }
    converted
}

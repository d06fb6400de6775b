//! Messages as lines of the screen. They are made again when something has changed, not for each drawing.

use std::collections::HashMap;

use client::{messages::ShownMessage, record::Outcome, streamed::UnfinishedMessage, timeline::Timeline};
use protocol::{
    Millis, RoomId, Seq, StreamedId, UserId,
    entry::Mask,
    markup,
    streamed::{EndReason, StreamedMark},
};
use ratatui::{
    layout::Rect,
    style::{Color, Modifier, Style, Stylize},
    text::{Line, Span},
};
use unicode_segmentation::UnicodeSegmentation;
use unicode_width::UnicodeWidthStr;

use super::{
    completion::with_emoji,
    paragraphs::{Paragraph, paragraphs, wrap},
    state::{ChatState, reason},
    streamed::end_note,
    unfinished_markup::{closed, settled},
};
use crate::{
    log::{local_time, text_with_files, warning},
    text::{inline, lines},
};

/// Columns before the text of a message: the time and a space.
const INDENT: usize = 6;
/// Longest name of an author, in columns.
const NAME: usize = 20;
/// Longest part of a quoted message, in columns.
const QUOTE: usize = 40;
/// Lines before the first loaded one at which older messages are loaded.
const NEAR: usize = 10;
/// Text in a message that is not its content.
const NOTE: Style = Style::new().fg(Color::DarkGray).add_modifier(Modifier::ITALIC);
/// Colours of names: those of the terminal's theme, without the ones for errors and for what is dim.
const COLOURS: [Color; 10] = [
    Color::Green,
    Color::Yellow,
    Color::Blue,
    Color::Magenta,
    Color::Cyan,
    Color::LightGreen,
    Color::LightYellow,
    Color::LightBlue,
    Color::LightMagenta,
    Color::LightCyan,
];

/// Identifies a message on the screen: by its position, or as one that is not stored yet.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash)]
pub(crate) enum MessageKey {
    Stored(Seq),
    Pending(usize),
}

impl MessageKey {
    pub(crate) fn of(message: &ShownMessage) -> Self {
        message.seq.map_or(Self::Pending(message.pending.unwrap_or_default()), Self::Stored)
    }
}

/// A line, and the message that it belongs to.
#[derive(Debug)]
struct Row {
    line: Line<'static>,
    /// `None` for an unfinished message, which can't be selected.
    key: Option<MessageKey>,
    /// Identifies a streamed message before and after its end.
    streamed: Option<(UserId, StreamedId)>,
}

impl Row {
    /// A line between messages.
    fn rule(text: &str, width: usize, colour: Color) -> Self {
        let text = format!("── {text} ");
        let rest = "─".repeat(width.saturating_sub(text.width()));
        Self { line: Line::styled(text + &rest, colour), key: None, streamed: None }
    }

    /// The first line of this row's message among `rows`.
    fn first_in(&self, rows: &[Self]) -> Option<usize> {
        rows.iter().position(|row| {
            if self.key.is_some() { row.key == self.key } else { row.streamed == self.streamed }
        })
    }
}

/// The lines of all loaded messages, and what the screen shows of them.
#[derive(Debug, Default)]
pub(crate) struct Layout {
    rows: Vec<Row>,
    width: usize,
    pub(crate) is_stale: bool,
    /// Lines below the screen.
    pub(crate) scroll: usize,
    /// Lines of the screen.
    pub(crate) height: usize,
    /// The selected message has to be visible.
    pub(crate) follows_selection: bool,
    /// Where messages are on the screen.
    pub(crate) area: Rect,
    /// The rooms of the list, by their lines on the screen.
    pub(crate) rooms: Vec<(u16, RoomId)>,
    pub(crate) rooms_width: u16,
}

impl Layout {
    pub(crate) fn is_near_top(&self) -> bool {
        self.rows.len().saturating_sub(self.scroll + self.height) < NEAR
    }

    /// Whether a message after this entry is above the screen.
    pub(crate) fn has_above(&self, after: Seq) -> bool {
        let above = &self.rows[..self.rows.len().saturating_sub(self.scroll + self.height)];
        matches!(above.iter().rev().find_map(|row| row.key), Some(MessageKey::Stored(seq)) if seq > after)
    }

    pub(crate) fn room_at(&self, column: u16, row: u16) -> Option<RoomId> {
        let found = self.rooms.iter().find(|(line, _)| *line == row && column < self.rooms_width);
        found.map(|(_, room)| *room)
    }

    pub(crate) fn message_at(&self, column: u16, row: u16) -> Option<MessageKey> {
        let is_inside = self.area.contains(ratatui::layout::Position { x: column, y: row });
        let from_bottom = usize::from(self.area.bottom().checked_sub(row + 1).filter(|_| is_inside)?);
        let index = self.rows.len().checked_sub(self.scroll + from_bottom + 1)?;
        self.rows.get(index)?.key
    }

    /// The last line of a message, and how many lines it has.
    fn place_of(&self, key: MessageKey) -> Option<(usize, usize)> {
        let last = self.rows.iter().rposition(|row| row.key == Some(key))?;
        let count = self.rows[..=last].iter().rev().take_while(|row| row.key == Some(key)).count();
        Some((last, count))
    }

    /// Takes new lines. A screen that was scrolled back stays where it is.
    fn replace(&mut self, rows: Vec<Row>) {
        let bottom = self.rows.len().checked_sub(self.scroll + 1).filter(|_| self.scroll > 0);
        let moved = bottom.and_then(|bottom| {
            let anchor =
                self.rows[..=bottom].iter().rfind(|row| row.key.is_some() || row.streamed.is_some())?;
            // Counted from the first line of the message, because it may grow at its end.
            Some(anchor.first_in(&rows)? + bottom - anchor.first_in(&self.rows)?)
        });
        let moved = moved.or_else(|| self.bottom_for_hidden_message(&rows));
        self.rows = rows;
        if let Some(bottom) = moved {
            self.scroll = self.rows.len().saturating_sub(bottom + 1);
        }
    }

    /// If a new message has arrived above an unfinished one that fills the screen: the last line of a screen that shows it.
    fn bottom_for_hidden_message(&self, rows: &[Row]) -> Option<usize> {
        let newest = rows.iter().rposition(|row| row.key.is_some())?;
        let was_followed =
            rows.last().is_some_and(|last| last.streamed.is_some() && last.first_in(&self.rows).is_some());
        let is_hidden = rows.len() - 1 - newest > self.height * 3 / 4;
        (was_followed && is_hidden && rows[newest].first_in(&self.rows).is_none())
            .then_some(newest + self.height / 2)
    }

    fn show_selection(&mut self, selected: Option<MessageKey>) {
        if !std::mem::take(&mut self.follows_selection) {
            return;
        }
        let Some((last, count)) = selected.and_then(|key| self.place_of(key)) else { return };
        let below = self.rows.len() - 1 - last;
        let first = below + count;
        if self.scroll > below {
            self.scroll = below;
        } else if first > self.scroll + self.height {
            self.scroll = first - self.height;
        }
    }
}

impl ChatState {
    /// The lines that fit on a screen of this size.
    pub(crate) fn visible_lines(&mut self, area: Rect) -> Vec<Line<'static>> {
        let (width, height) = (usize::from(area.width), usize::from(area.height));
        if self.layout.is_stale || self.layout.width != width {
            let rows = self.rows(width);
            self.layout.replace(rows);
            (self.layout.is_stale, self.layout.width) = (false, width);
        }
        (self.layout.area, self.layout.height) = (area, height);
        self.layout.show_selection(self.selected);
        let count = self.layout.rows.len();
        self.layout.scroll = self.layout.scroll.min(count.saturating_sub(height));
        let end = count - self.layout.scroll;
        let rows = self.layout.rows[end.saturating_sub(height)..end].iter();
        let line = |row: &Row| {
            let is_selected = row.key.is_some() && row.key == self.selected;
            if is_selected { row.line.clone().reversed() } else { row.line.clone() }
        };
        let empty = height.saturating_sub(rows.len());
        std::iter::repeat_n(Line::default(), empty).chain(rows.map(line)).collect()
    }

    fn rows(&self, width: usize) -> Vec<Row> {
        let (loaded, replies) =
            (self.loaded(), self.current_timeline().map(Timeline::thread_sizes).unwrap_or_default());
        let by_seq: HashMap<Seq, &ShownMessage> =
            loaded.iter().filter_map(|message| Some((message.seq?, message))).collect();
        let mut rows = Vec::new();
        let mut day = String::new();
        let mut has_mark = false;
        let mut key_lines = self.key_lines().into_iter().peekable();
        let key_row = |(_, text): (Seq, String)| Row::rule(&inline(&text), width, Color::DarkGray);
        let shown = loaded.iter().filter(|message| self.is_shown(message)).map(|message| (message, None));
        let unfinished = self.shown_unfinished().map(|one| (&one.message, Some(one)));
        for (message, unfinished) in shown.chain(unfinished) {
            while let Some(line) = key_lines.next_if(|(at, _)| message.seq.is_none_or(|seq| *at < seq)) {
                rows.push(key_row(line));
            }
            // An unfinished message may have begun on the day before the newest entry.
            let at = message.at.filter(|_| unfinished.is_none() || day.is_empty());
            let today = at.map(|at| local_time(at, "%A, %-d %B %Y")).unwrap_or_else(|| day.clone());
            if today != day {
                rows.push(Row::rule(&today, width, Color::DarkGray));
                day = today;
            }
            let is_new = self.unread_after.is_some_and(|after| message.seq.is_some_and(|seq| seq > after));
            if is_new && message.from != self.me && !std::mem::replace(&mut has_mark, true) {
                rows.push(Row::rule("new", width, Color::Red));
            }
            let quote = message.reply_to.filter(|_| message.thread.is_none());
            let quote = quote.map(|seq| by_seq.get(&seq).copied());
            let replies =
                message.seq.and_then(|seq| replies.get(&seq)).copied().filter(|_| self.thread.is_none());
            let key = unfinished.is_none().then(|| MessageKey::of(message));
            let id =
                unfinished.map(|one| one.id).or_else(|| Some(StreamedMark::of(message.body.as_ref()?)?.id));
            let streamed = id.map(|id| (message.from, id));
            let lines = self.message_lines(message, unfinished, quote, replies, width);
            rows.extend(lines.into_iter().map(|line| Row { line, key, streamed }));
        }
        rows.extend(key_lines.map(key_row));
        rows
    }

    fn message_lines(
        &self,
        message: &ShownMessage,
        unfinished: Option<&UnfinishedMessage>,
        quote: Option<Option<&ShownMessage>>,
        replies: Option<u64>,
        width: usize,
    ) -> Vec<Line<'static>> {
        let dim = Style::new().fg(Color::DarkGray);
        let mut all = Vec::new();
        if let Some(quoted) = quote {
            let text = quoted.map_or_else(String::new, |quoted| {
                format!("{}: {}", self.name_of(quoted.from), gist(quoted))
            });
            let text = shortened(&inline(&text), QUOTE.min(width.saturating_sub(INDENT + 2)));
            all.push(Line::from(vec![" ".repeat(INDENT).into(), Span::styled(format!("┌ {text}"), dim)]));
        }
        let name = shortened(&inline(self.name_of(message.from)), NAME);
        let is_for_me = message.mentions.room || message.mentions.users.contains(&self.me);
        let mut name_style = Style::new().fg(colour_of(message.from.as_u128())).add_modifier(Modifier::BOLD);
        if is_for_me && message.from != self.me {
            name_style = name_style.add_modifier(Modifier::REVERSED);
        }
        let stored_at = message.at.filter(|_| unfinished.is_none());
        let time = stored_at.map_or_else(|| "  …  ".to_owned(), |at: Millis| local_time(at, "%H:%M"));
        let first = name.width() + 1;
        let mut content = unfinished.map_or_else(|| content(message), unfinished_content);
        if let Some(last) = content.last_mut().filter(|_| unfinished.is_none()) {
            let notes = end_note(message).into_iter().chain(message.is_edited.then_some(" (edited)"));
            last.spans.extend(notes.map(|note| Span::styled(note, dim)));
        }
        let columns = width.saturating_sub(INDENT).max(1);
        let wrapped = content.iter().enumerate();
        let wrapped = wrapped.flat_map(|(index, one)| wrap(one, columns, if index == 0 { first } else { 0 }));
        for (index, spans) in wrapped.enumerate() {
            let start = if index == 0 {
                vec![
                    Span::styled(format!("{time} "), dim),
                    Span::styled(name.clone(), name_style),
                    " ".into(),
                ]
            } else {
                vec![" ".repeat(INDENT).into()]
            };
            all.push(Line::from([start, spans].concat()));
        }
        let mut notes: Vec<Span> = Vec::new();
        for (emoji, users) in &message.reactions {
            let style =
                if users.contains(&self.me) { Style::new().add_modifier(Modifier::BOLD) } else { dim };
            notes.push(Span::styled(format!("{} {}  ", shortened(&inline(emoji), 8), users.len()), style));
        }
        if let Some(replies) = replies {
            let noun = if replies == 1 { "reply" } else { "replies" };
            notes.push(Span::styled(
                format!("└ {replies} {noun} in the thread"),
                Style::new().fg(Color::Cyan),
            ));
        }
        notes.extend(warning(self.state_of(message)).map(|warning| Span::styled(warning, Color::Red)));
        let failed = match message.outcome {
            Outcome::Refused(code) => Some(format!("not sent: {}", reason(code))),
            Outcome::Unknown => Some("nobody can tell whether it was sent".to_owned()),
            Outcome::Open | Outcome::Acked(_) | Outcome::Stored(_) => None,
        };
        if let Some(failed) = failed {
            notes.push(Span::styled(format!("{failed}  (select it: s sends again, x discards)"), Color::Red));
        }
        if !notes.is_empty() {
            notes.insert(0, " ".repeat(INDENT).into());
            all.push(Line::from(notes));
        }
        all
    }
}

/// The text of a message and its files, or why there is nothing to show. At least one paragraph.
fn content(message: &ShownMessage) -> Vec<Paragraph> {
    let mark = message.body.as_ref().and_then(StreamedMark::of);
    let completed = mark.filter(|mark| mark.end != EndReason::Finished).map(|_| closed(&message.text));
    let text = completed.as_ref().unwrap_or(&message.text);
    let mut all = if markup::is_blank(text) { Vec::new() } else { paragraphs(text) };
    if let Some(files) =
        message.body.as_ref().map(|body| text_with_files("", body)).filter(|files| !files.is_empty())
    {
        all.extend(lines(&files).into_iter().map(|file| Paragraph::styled(file, Style::new())));
    }
    if all.is_empty() {
        let note = match message.masked {
            Some(Mask::Deleted) => "deleted",
            Some(Mask::Erased) => "erased",
            None => "no visible text",
        };
        all.push(Paragraph::styled(note.to_owned(), NOTE));
    }
    all
}

/// The text so far, and the status. At least one paragraph.
fn unfinished_content(one: &UnfinishedMessage) -> Vec<Paragraph> {
    let text = closed(&settled(&one.message.text));
    let mut all = if markup::is_blank(&text) { Vec::new() } else { paragraphs(&text) };
    let status = one.status.as_deref().or(all.is_empty().then_some("…"));
    all.extend(status.map(|status| Paragraph::styled(inline(status), NOTE)));
    all
}

/// A message without its markup, and its files.
fn gist(message: &ShownMessage) -> String {
    message
        .body
        .as_ref()
        .map_or_else(String::new, |body| text_with_files(&markup::plain(&with_emoji(&message.text)), body))
}

/// The same person always has the same colour.
pub(crate) fn colour_of(id: u128) -> Color {
    COLOURS[(id % COLOURS.len() as u128) as usize]
}

/// The beginning of a text that fits into so many columns.
pub(crate) fn shortened(text: &str, columns: usize) -> String {
    if text.width() <= columns {
        return text.to_owned();
    }
    let mut short = String::new();
    for part in text.graphemes(true) {
        if short.width() + part.width() >= columns {
            break;
        }
        short.push_str(part);
    }
    short + "…"
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_long_name_is_cut_to_its_columns() {
        assert_eq!(shortened("日本語です", 6), "日本…");
        assert_eq!(shortened("ada", 3), "ada");
    }
}

//! The whole screen. It uses the colours of the terminal's theme only.

use client::{files::files_of, messages::ShownMessage, record::Outcome};
use protocol::{Millis, client::PresenceStatus, markup};
use ratatui::{
    Frame,
    layout::{Constraint, Layout as Split, Position, Rect},
    style::{Color, Modifier, Style, Stylize},
    text::{Line, Span},
    widgets::{Block, Clear, Paragraph},
};
use unicode_width::UnicodeWidthStr;

use super::{
    completion::suggestions,
    encrypted::LOCK,
    layout::{MessageKey, shortened},
    roomlist::marked,
    state::{Action, ChatState},
};
use crate::{rooms::Room, text::inline};

/// Columns of the list of rooms, and the screen's width from which it is shown.
const ROOMS: (u16, u16) = (22, 60);
/// Most lines of what is being written that are shown.
const COMPOSER: usize = 6;
/// Destinations that the switcher shows at once.
const SWITCHER_LINES: usize = 12;
/// Columns of a dialog.
const DIALOG: u16 = 76;
const DIM: Style = Style::new().fg(Color::DarkGray);
const BOLD: Style = Style::new().add_modifier(Modifier::BOLD);

/// The keys, for `/help`.
const HELP: &[(&str, &str)] = &[
    ("Enter", "send"),
    ("Alt Enter, Ctrl J", "new line"),
    ("Tab", "complete @people #rooms :emoji /commands"),
    ("Ctrl K", "find a room, a person, an account"),
    ("Ctrl N, Ctrl P", "next, previous room; also Alt with ↓ ↑"),
    ("Ctrl G", "next room with unread messages"),
    ("Ctrl X", "stop the answer that is being written to you"),
    ("Page ↑ ↓, wheel", "scroll"),
    ("↑ or click", "select a message; then:"),
    ("  r  e  d", "reply, edit, delete"),
    ("  +  t", "react, open the thread"),
    ("  y  o  f", "copy the text, copy the link, save the files"),
    ("  s  x", "send again, discard what has failed"),
    ("Esc", "back"),
    ("Ctrl C, Ctrl Q", "quit"),
];

/// Draws everything.
pub(crate) fn draw(frame: &mut Frame<'_>, state: &mut ChatState, now: Millis) {
    let area = frame.area();
    let has_list = area.width >= ROOMS.1;
    let [list, main] =
        Split::horizontal([Constraint::Length(if has_list { ROOMS.0 } else { 0 }), Constraint::Min(1)])
            .areas(area);
    state.layout.rooms.clear();
    state.layout.rooms_width = list.width;
    if has_list {
        draw_rooms(frame, state, list);
    }
    let (lines, cursor) = composer_lines(state, usize::from(main.width));
    let height = lines.len() as u16;
    let [top, messages, told, composer] = Split::vertical([
        Constraint::Length(1),
        Constraint::Min(1),
        Constraint::Length(1),
        Constraint::Length(height),
    ])
    .areas(main);
    frame.render_widget(title(state, usize::from(top.width)), top);
    let shown = state.visible_lines(messages);
    frame.render_widget(Paragraph::new(shown), messages);
    if state.current.is_none() {
        frame.render_widget(Paragraph::new(welcome(state)), messages);
    }
    frame.render_widget(below(state, now, usize::from(told.width)), told);
    frame.render_widget(Paragraph::new(lines), composer);
    if state.selected.is_none() && state.switcher.is_none() && state.dialog.is_none() {
        let (column, line) = cursor;
        frame.set_cursor_position(Position { x: composer.x + column as u16, y: composer.y + line as u16 });
        draw_suggestions(frame, state, Rect { height: told.bottom().saturating_sub(main.y), ..main });
    }
    draw_switcher(frame, state, area);
    if let Some(dialog) = &mut state.dialog {
        let inside = |size: u16| usize::from(size.saturating_sub(2));
        let lines = dialog.lines(inside(DIALOG.min(area.width)), inside(area.height));
        draw_box(frame, area, "", lines, DIALOG);
    }
    if state.shows_help {
        let lines: Vec<Line> = HELP
            .iter()
            .map(|(key, what)| Line::from(vec![Span::styled(format!("{key:<18}"), BOLD), (*what).into()]))
            .collect();
        draw_box(frame, area, "Keys", lines, 66);
    }
}

fn welcome(state: &ChatState) -> Vec<Line<'static>> {
    let lines: &[&str] = match (state.has_rooms, state.is_online) {
        (true, _) => &[
            "You have no rooms yet. Write:",
            "",
            "/join ROOM    to join a public one",
            "/create NAME  to open one",
            "/dm PERSON    to write to somebody",
        ],
        (false, true) => &["Loading your rooms …"],
        (false, false) => &["Connecting …"],
    };
    let lines = lines.iter().map(|line| Line::styled(format!("  {line}"), DIM));
    std::iter::once(Line::default()).chain(lines).collect()
}

fn title(state: &ChatState, width: usize) -> Line<'static> {
    let connection = if state.is_online { String::new() } else { " offline ".to_owned() };
    let room = state.room();
    let mut name = room.map(marked).unwrap_or_default();
    if room.is_some_and(|room| state.is_encrypted(room.id)) {
        name.insert_str(0, LOCK);
    }
    if state.thread.is_some() {
        name.push_str(" › thread");
    }
    let name = shortened(&inline(&name), width.saturating_sub(connection.width()));
    let topic = room.map(|room| inline(&room.topic)).unwrap_or_default();
    let rest = width.saturating_sub(name.width() + connection.width() + 2);
    let topic = shortened(&topic, rest);
    let space = " ".repeat(rest.saturating_sub(topic.width()));
    Line::from(vec![
        Span::styled(name, BOLD),
        "  ".into(),
        Span::styled(topic, DIM),
        space.into(),
        Span::styled(connection, Style::new().fg(Color::Red).add_modifier(Modifier::REVERSED)),
    ])
}

/// The line between messages and composer: a notice, who is typing, or what the keys do.
fn below(state: &ChatState, now: Millis, width: usize) -> Line<'static> {
    if let Some(notice) = state.notice_text() {
        return Line::styled(shortened(&inline(notice), width), Color::Yellow);
    }
    if let Some(message) = state.selected.and_then(|key| state.message(key)) {
        return Line::styled(shortened(&keys_for(state, &message), width), DIM);
    }
    if let Some(notice) = state.key_notice() {
        return Line::styled(shortened(&inline(&notice), width), Color::Yellow);
    }
    let here = state.typing.iter().filter(|(room, _, until)| Some(*room) == state.current && *until > now);
    let names: Vec<&str> =
        here.map(|(_, user, _)| state.name_of(*user)).filter(|name| !name.is_empty()).collect();
    let text = match *names {
        [] if state.progress().is_some() => state.progress().unwrap_or_default(),
        [] if state.layout.scroll > 0 => "↓ newer messages: Esc".to_owned(),
        [] if state.is_being_answered() => "Stop the answer: Ctrl X".to_owned(),
        [] if state.thread.is_none()
            && state.unread_after.is_some_and(|after| state.layout.has_above(after)) =>
        {
            "↑ new messages begin further up: Page ↑".to_owned()
        }
        [] => String::new(),
        [one] => format!("{one} is typing …"),
        [one, two] => format!("{one} and {two} are typing …"),
        [one, ..] => format!("{one} and {} others are typing …", names.len() - 1),
    };
    Line::styled(shortened(&inline(&text), width), DIM)
}

/// The keys that act on a selected message.
fn keys_for(state: &ChatState, message: &ShownMessage) -> String {
    let (is_stored, is_mine) = (message.seq.is_some(), message.from == state.me);
    let has_files = message.body.as_ref().is_some_and(|body| !files_of(body).is_empty());
    let has_failed = matches!(message.outcome, Outcome::Refused(_) | Outcome::Unknown);
    let keys = [
        ("s send again", has_failed),
        ("x discard", has_failed),
        ("r reply", is_stored),
        ("f save", has_files && is_stored),
        ("o link", !markup::links(&message.text).is_empty()),
        ("e edit", is_stored && is_mine),
        ("d delete", is_stored),
        ("+ react", is_stored),
        ("t thread", is_stored),
        ("y copy", true),
    ];
    let keys: Vec<&str> = keys.into_iter().filter(|(_, is_useful)| *is_useful).map(|(key, _)| key).collect();
    keys.join("  ")
}

/// What is being written, and where the cursor is.
fn composer_lines(state: &ChatState, width: usize) -> (Vec<Line<'static>>, (usize, usize)) {
    let sign = match state.action {
        Action::Message => "> ".to_owned(),
        Action::Reply(seq) => {
            let message = state.message(MessageKey::Stored(seq));
            format!("reply to {}> ", message.map_or("", |message| state.name_of(message.from)))
        }
        Action::Edit(_) => "edit> ".to_owned(),
        Action::React(_) => "react> ".to_owned(),
    };
    let sign = shortened(&inline(&sign), width / 2);
    let columns = width.saturating_sub(sign.width() + 1).max(1);
    let (mut lines, mut cursor) = (Vec::new(), (0, 0));
    let at = state.composer.before().len();
    let mut start = 0;
    for line in state.composer.text().split('\n') {
        // A tab takes one column here, and is sent as it is.
        let (mut part, mut used) = (String::new(), 0);
        let graphemes = unicode_segmentation::UnicodeSegmentation::grapheme_indices(line, true);
        for (index, char) in graphemes {
            if used + char.width() > columns {
                lines.push(std::mem::take(&mut part));
                used = 0;
            }
            if start + index == at {
                cursor = (used, lines.len());
            }
            part.push_str(if char == "\t" { " " } else { char });
            used += char.width();
        }
        if start + line.len() == at {
            cursor = (used, lines.len());
        }
        lines.push(part);
        start += line.len() + 1;
    }
    // The lines around the cursor.
    let first = (cursor.1 + 1).saturating_sub(COMPOSER);
    let shown = lines.into_iter().skip(first).take(COMPOSER).enumerate().map(|(index, line)| {
        let sign = if index == 0 { sign.clone() } else { " ".repeat(sign.width()) };
        Line::from(vec![Span::styled(sign, Color::Cyan), line.into()])
    });
    (shown.collect(), (cursor.0 + sign.width(), cursor.1 - first))
}

fn draw_rooms(frame: &mut Frame<'_>, state: &mut ChatState, area: Rect) {
    let width = usize::from(area.width.saturating_sub(2));
    let mut lines = vec![(own_line(state, width), None)];
    lines.extend(state.has_more_rooms.then(|| (Line::styled("All rooms: Ctrl K", DIM), None)));
    for (name, rooms) in state.sections() {
        lines.push((Line::styled(name, DIM), None));
        for room in rooms {
            lines.push((room_line(state, room, width), Some(room.id)));
        }
    }
    // The open room stays visible in a long list.
    let height = usize::from(area.height);
    let current =
        lines.iter().position(|(_, room)| room.is_some() && *room == state.current).unwrap_or_default();
    let first = (current + 2).saturating_sub(height).min(lines.len().saturating_sub(height));
    let shown: Vec<_> = lines.into_iter().skip(first).take(height).collect();
    let at = |index: usize| area.y + index as u16;
    state.layout.rooms =
        shown.iter().enumerate().filter_map(|(index, (_, room))| Some((at(index), (*room)?))).collect();
    let lines: Vec<Line> = shown.into_iter().map(|(line, _)| line).collect();
    let block = Block::new().borders(ratatui::widgets::Borders::RIGHT).border_style(DIM);
    frame.render_widget(Paragraph::new(lines).block(block), area);
}

fn own_line(state: &ChatState, width: usize) -> Line<'static> {
    let (sign, colour) = if state.is_online { sign_of(state.status) } else { ("○", Color::DarkGray) };
    let label = shortened(&inline(&state.label), width.saturating_sub(2));
    Line::from(vec![Span::styled(format!("{sign} "), colour), Span::styled(label, BOLD)])
}

fn sign_of(status: PresenceStatus) -> (&'static str, Color) {
    match status {
        PresenceStatus::Online => ("●", Color::Green),
        PresenceStatus::Away => ("◐", Color::Yellow),
        PresenceStatus::Dnd => ("●", Color::Red),
        PresenceStatus::Invisible | PresenceStatus::Offline => ("○", Color::DarkGray),
    }
}

fn room_line(state: &ChatState, room: &Room, width: usize) -> Line<'static> {
    let count = match (room.mentions, room.unread) {
        (0, 0) => String::new(),
        (0, unread) => format!(" {}", unread.min(999)),
        (mentions, _) => format!(" @{}", mentions.min(999)),
    };
    let (sign, colour) = match &room.peer {
        Some(peer) => sign_of(state.presence.get(&peer.id).copied().unwrap_or(PresenceStatus::Offline)),
        None if room.is_conversation() => ("&", Color::DarkGray),
        None => ("#", Color::DarkGray),
    };
    let sign = match (state.is_encrypted(room.id), &room.peer) {
        (true, Some(_)) => format!("{LOCK}{sign} "),
        (true, None) => LOCK.to_owned(),
        (false, _) => format!("{sign} "),
    };
    let name = shortened(&inline(&room.title()), width.saturating_sub(sign.width() + count.width()));
    let space = " ".repeat(width.saturating_sub(sign.width() + name.width() + count.width()));
    let name_style = if room.unread > 0 { BOLD } else { Style::new() };
    let count_style =
        if room.mentions > 0 { Style::new().fg(Color::Red).add_modifier(Modifier::BOLD) } else { BOLD };
    let line = Line::from(vec![
        Span::styled(sign, colour),
        Span::styled(name, name_style),
        space.into(),
        Span::styled(count, count_style),
    ]);
    if state.current == Some(room.id) { line.reversed() } else { line }
}

fn draw_suggestions(frame: &mut Frame<'_>, state: &ChatState, area: Rect) {
    let suggested = suggestions(state, state.composer.before());
    if suggested.is_empty() {
        return;
    }
    let height = (suggested.len() as u16).min(area.height);
    let area = Rect { y: area.bottom() - height, height, ..area };
    let width = usize::from(area.width);
    let lines: Vec<Line> = suggested
        .iter()
        .enumerate()
        .map(|(index, one)| {
            let line = Line::from(format!(" {}", shortened(&inline(&one.label), width.saturating_sub(2))));
            if index == state.suggestion { line.reversed() } else { line }
        })
        .collect();
    frame.render_widget(Clear, area);
    frame.render_widget(Paragraph::new(lines), area);
}

fn draw_switcher(frame: &mut Frame<'_>, state: &ChatState, area: Rect) {
    let Some(switcher) = &state.switcher else { return };
    let mut lines = vec![Line::from(vec![
        Span::styled("> ", Color::Cyan),
        inline(switcher.filter.before()).into(),
        Span::styled(" ", Style::new().add_modifier(Modifier::REVERSED)),
    ])];
    let found = state.destinations(switcher.filter.text());
    let first = (switcher.at + 1).saturating_sub(SWITCHER_LINES);
    for (index, (text, _)) in found.iter().enumerate().skip(first).take(SWITCHER_LINES) {
        let line = Line::from(format!(" {}", shortened(&inline(text), 46)));
        lines.push(if index == switcher.at { line.reversed() } else { line });
    }
    let more = found.len().saturating_sub(first + SWITCHER_LINES);
    lines.extend((more > 0).then(|| Line::styled(format!(" ↓ {more} more"), DIM)));
    draw_box(frame, area, "Go to", lines, 50);
}

/// A box in the middle of the screen.
fn draw_box(frame: &mut Frame<'_>, area: Rect, title: &'static str, lines: Vec<Line<'_>>, width: u16) {
    let (width, height) = (width.min(area.width), (lines.len() as u16 + 2).min(area.height));
    let (x, y) = (area.x + (area.width - width) / 2, area.y + (area.height - height) / 3);
    let area = Rect { x, y, width, height };
    frame.render_widget(Clear, area);
    frame.render_widget(Paragraph::new(lines).block(Block::bordered().title(title)), area);
}

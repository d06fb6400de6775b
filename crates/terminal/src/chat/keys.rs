//! Keys, pasted text and the mouse.

use client::messages::ShownMessage;
use crossterm::event::{
    Event, KeyCode, KeyEvent, KeyEventKind, KeyModifiers, MouseButton, MouseEvent, MouseEventKind,
};
use protocol::{Body, ClientFrame, Kind, Millis, client::Typing, markup};

use super::{
    Next,
    completion::suggestions,
    composer::Composer,
    layout::MessageKey,
    roomlist::Switcher,
    state::{Action, ChatState, Output},
};

/// Shortest time between two signs of typing.
const TYPING_EVERY: Millis = 3_000;
/// Lines that a turn of the mouse wheel scrolls.
const WHEEL: usize = 3;

impl ChatState {
    pub(crate) fn terminal(&mut self, event: Event, now: Millis) {
        let Some(event) = self.hold(event, now) else { return };
        match event {
            Event::Key(key) if key.kind != KeyEventKind::Release => self.key(key, now),
            Event::Paste(text) => self.write(&text, now),
            Event::Mouse(mouse) if self.dialog.is_none() => self.mouse(mouse),
            Event::FocusGained => self.has_focus = true,
            Event::FocusLost => self.has_focus = false,
            Event::Key(_) | Event::Mouse(_) | Event::Resize(..) => {}
        }
    }

    fn key(&mut self, key: KeyEvent, now: Millis) {
        if self.dialog.is_some() {
            return self.dialog_key(key);
        }
        let has_control = key.modifiers.contains(KeyModifiers::CONTROL);
        if std::mem::take(&mut self.shows_help) {
            return;
        }
        match key.code {
            KeyCode::Char('q') if has_control => return self.end(Next::Quit, now),
            KeyCode::Char('k') if has_control => {
                self.load_all_rooms();
                self.switcher = if self.switcher.is_some() { None } else { Some(Switcher::default()) };
                return;
            }
            KeyCode::Char('x') if has_control => return self.stop_answers(false, now),
            KeyCode::F(1) => return self.shows_help = true,
            _ => {}
        }
        if self.switcher.is_some() {
            self.switcher_key(key, now);
        } else if let Some(selected) = self.selected {
            self.selected_key(key, selected, now);
        } else {
            self.writing_key(key, now);
        }
    }

    /// In the list of rooms and people.
    fn switcher_key(&mut self, key: KeyEvent, now: Millis) {
        let Some(switcher) = &mut self.switcher else { return };
        match key.code {
            KeyCode::Esc => self.switcher = None,
            KeyCode::Up => switcher.at = switcher.at.saturating_sub(1),
            KeyCode::Down | KeyCode::Tab => switcher.at += 1,
            KeyCode::Enter => {
                let (filter, at) = (switcher.filter.text().to_owned(), switcher.at);
                let mut found = self.destinations(&filter);
                if !found.is_empty() {
                    let at = at.min(found.len() - 1);
                    self.go_to(found.swap_remove(at).1, now);
                }
            }
            _ => {
                edit(&mut switcher.filter, key);
                switcher.at = 0;
            }
        }
        let count =
            self.switcher.as_ref().map_or(0, |switcher| self.destinations(switcher.filter.text()).len());
        if let Some(switcher) = &mut self.switcher {
            switcher.at = switcher.at.min(count.saturating_sub(1));
        }
    }

    /// While a message is selected, letters act on it.
    fn selected_key(&mut self, key: KeyEvent, selected: MessageKey, now: Millis) {
        let was_deleting = std::mem::take(&mut self.is_deleting);
        match key.code {
            KeyCode::Esc | KeyCode::Char('i' | 'q') => self.selected = None,
            KeyCode::Up | KeyCode::Char('k') => self.select(-1),
            KeyCode::Down | KeyCode::Char('j') => self.select(1),
            KeyCode::PageUp => self.select(-5),
            KeyCode::PageDown => self.select(5),
            _ => {
                if let Some(message) = self.message(selected) {
                    self.act_on(&message, key.code, was_deleting, now);
                }
            }
        }
    }

    fn act_on(&mut self, message: &ShownMessage, code: KeyCode, was_deleting: bool, now: Millis) {
        let is_mine = message.from == self.me && message.masked.is_none();
        match (code, message.seq, message.pending) {
            (KeyCode::Char('r') | KeyCode::Enter, Some(seq), _) => self.begin(Action::Reply(seq), ""),
            (KeyCode::Char('e'), Some(seq), _) if is_mine => self.begin(Action::Edit(seq), &message.text),
            (KeyCode::Char('+' | ':'), Some(seq), _) => self.begin(Action::React(seq), ":"),
            (KeyCode::Char('t'), Some(seq), _) => {
                let root = message.thread.map_or(seq, |thread| thread.root);
                self.show_thread(Some(root));
            }
            (KeyCode::Char('d'), Some(_), _) if !was_deleting => {
                self.is_deleting = true;
                self.notice("Press d again to delete this message for everybody.", now);
            }
            (KeyCode::Char('d'), Some(seq), _) => {
                self.selected = None;
                self.end_notice();
                if let Some(room) = self.current {
                    let (kind, target, body) = (Kind::Deletion, Some(seq), Body::empty());
                    self.out(Output::Send { room, kind, target, body });
                }
            }
            (KeyCode::Char('y'), ..) => {
                self.out(Output::Copy(message.text.clone()));
                self.notice("The text is in the clipboard, if your terminal allows it.", now);
            }
            (KeyCode::Char('o'), ..) => match markup::links(&message.text).first() {
                Some(link) => {
                    self.out(Output::Copy(link.clone()));
                    self.notice(format!("In the clipboard: {link}"), now);
                }
                None => self.notice("This message has no link.", now),
            },
            (KeyCode::Char('f'), ..) => self.save_files(message, now),
            (KeyCode::Char('s'), _, Some(pending)) => self.out(Output::Retry(pending)),
            (KeyCode::Char('x'), _, Some(pending)) => {
                self.selected = None;
                self.out(Output::Discard(pending));
            }
            _ => {}
        }
        self.refresh();
    }

    /// Selects the message that is so many further down; behind the last one is the line for writing.
    pub(crate) fn select(&mut self, by: isize) {
        let keys: Vec<MessageKey> = self.shown().iter().map(MessageKey::of).collect();
        let at = self.selected.and_then(|key| keys.iter().position(|one| *one == key)).unwrap_or(keys.len());
        let to = at.saturating_add_signed(by);
        self.selected = if keys.is_empty() { None } else { keys.get(to).copied() };
        self.layout.follows_selection = true;
        if self.selected.is_none() {
            self.layout.scroll = 0;
        }
    }

    fn writing_key(&mut self, key: KeyEvent, now: Millis) {
        let has_control = key.modifiers.contains(KeyModifiers::CONTROL);
        let has_alt = key.modifiers.contains(KeyModifiers::ALT);
        let suggested = suggestions(self, self.composer.before()).len();
        match key.code {
            KeyCode::Char('c') if has_control && self.composer.is_empty() => {
                self.end(Next::Quit, now);
            }
            KeyCode::Char('c') if has_control => _ = self.composer.take(),
            KeyCode::Char('n') if has_control => self.open_neighbour(1),
            KeyCode::Char('p') if has_control => self.open_neighbour(-1),
            KeyCode::Down if has_alt => self.open_neighbour(1),
            KeyCode::Up if has_alt => self.open_neighbour(-1),
            KeyCode::Char('g') if has_control => self.open_unread(),
            KeyCode::Enter if has_alt => self.composer.insert("\n"),
            KeyCode::Char('j') if has_control => self.composer.insert("\n"),
            KeyCode::Enter => self.submit(now),
            KeyCode::Tab => self.complete(),
            KeyCode::Up if suggested > 0 => self.suggestion = self.suggestion.saturating_sub(1),
            KeyCode::Down if suggested > 0 => self.suggestion = (self.suggestion + 1).min(suggested - 1),
            KeyCode::Up if !self.composer.before().contains('\n') => self.select(-1),
            KeyCode::PageUp => self.layout.scroll += self.layout.height.saturating_sub(2),
            KeyCode::PageDown => {
                self.layout.scroll = self.layout.scroll.saturating_sub(self.layout.height.saturating_sub(2));
            }
            KeyCode::Esc if self.action != Action::Message => self.cancel_action(),
            KeyCode::Esc if self.layout.scroll > 0 => self.layout.scroll = 0,
            KeyCode::Esc if self.thread.is_some() => self.show_thread(None),
            KeyCode::Char(char) if !has_control && !has_alt => self.write(char.encode_utf8(&mut [0; 4]), now),
            _ => edit(&mut self.composer, key),
        }
    }

    /// Adds text to what is being written.
    fn write(&mut self, text: &str, now: Millis) {
        if let Some(dialog) = &mut self.dialog {
            return dialog.answer.insert(text);
        }
        if let Some(switcher) = &mut self.switcher {
            return switcher.filter.insert(text);
        }
        (self.selected, self.suggestion) = (None, 0);
        self.composer.insert(text);
        let is_message = matches!(self.action, Action::Message | Action::Reply(_));
        let is_command = self.composer.text().starts_with('/');
        let Some(room) = self.current.filter(|_| is_message && !is_command && self.is_online) else { return };
        if now.saturating_sub(self.typed_at) >= TYPING_EVERY {
            self.typed_at = now;
            self.out(Output::Frame(ClientFrame::Typing(Typing { room })));
        }
    }

    fn complete(&mut self) {
        if let Some(path) = self.path_before_cursor() {
            return self.out(Output::CompletePath(path.to_owned()));
        }
        let mut suggested = suggestions(self, self.composer.before());
        if suggested.is_empty() {
            return;
        }
        let chosen = suggested.swap_remove(self.suggestion.min(suggested.len() - 1));
        self.composer.replace_before(chosen.replaces, &chosen.text);
        self.suggestion = 0;
    }

    fn mouse(&mut self, mouse: MouseEvent) {
        match mouse.kind {
            MouseEventKind::ScrollUp => self.layout.scroll += WHEEL,
            MouseEventKind::ScrollDown => self.layout.scroll = self.layout.scroll.saturating_sub(WHEEL),
            MouseEventKind::Down(MouseButton::Left) => {
                if let Some(room) = self.layout.room_at(mouse.column, mouse.row) {
                    self.open(room);
                } else {
                    self.selected = self.layout.message_at(mouse.column, mouse.row);
                }
            }
            _ => {}
        }
    }
}

/// The keys of all lines in which people write.
pub(super) fn edit(composer: &mut Composer, key: KeyEvent) {
    let has_control = key.modifiers.contains(KeyModifiers::CONTROL);
    match key.code {
        KeyCode::Left => composer.left(),
        KeyCode::Right => composer.right(),
        KeyCode::Home => composer.home(),
        KeyCode::End => composer.end(),
        KeyCode::Char('a') if has_control => composer.home(),
        KeyCode::Char('e') if has_control => composer.end(),
        KeyCode::Char('w') if has_control => composer.delete_word(),
        KeyCode::Char('u') if has_control => composer.delete_to_start(),
        KeyCode::Backspace if key.modifiers.contains(KeyModifiers::ALT) => composer.delete_word(),
        KeyCode::Backspace => composer.backspace(),
        KeyCode::Delete => composer.delete(),
        KeyCode::Char(char) if !has_control && !key.modifiers.contains(KeyModifiers::ALT) => {
            composer.insert(char.encode_utf8(&mut [0; 4]));
        }
        _ => {}
    }
}

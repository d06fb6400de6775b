//! The box in which a dialog runs. It takes all keys, so that no answer becomes a draft or a message.

use crossterm::event::{KeyCode, KeyEvent, KeyModifiers};
use ratatui::{
    style::{Color, Style, Stylize},
    text::{Line, Span},
};

use super::{
    composer::Composer,
    keys::edit,
    paragraphs::{Paragraph, wrap},
    state::{ChatState, Output},
};
use crate::{
    dialog::{Prompt, Question},
    encryption::Task,
    text::{inline, lines},
};

const WORKING: &str = "One moment …";

#[derive(Default)]
pub(crate) struct DialogBox {
    text: String,
    question: Option<Question>,
    pub(crate) answer: Composer,
    /// Lines of the text above the box.
    scroll: usize,
    /// The end of the text is below the box.
    has_more: bool,
    has_ended: bool,
}

impl DialogBox {
    fn showing(text: &str) -> Self {
        Self { text: text.to_owned(), ..Self::default() }
    }

    /// Its content, for so many columns and lines.
    pub(crate) fn lines(&mut self, width: usize, height: usize) -> Vec<Line<'static>> {
        let paragraphs = lines(&self.text).into_iter().map(|line| Paragraph::styled(line, Style::new()));
        let text: Vec<Line> =
            paragraphs.flat_map(|one| wrap(&one, width.max(1), 0)).map(Line::from).collect();
        let height = height.saturating_sub(2).max(1);
        self.scroll = self.scroll.min(text.len().saturating_sub(height));
        self.has_more = self.scroll + height < text.len();
        text.into_iter().skip(self.scroll).take(height).chain([Line::default(), self.last_line()]).collect()
    }

    fn last_line(&self) -> Line<'static> {
        match &self.question {
            _ if self.has_more => Line::styled("↓ more", Color::Yellow),
            Some(Question { label, is_secret, .. }) => {
                let typed = self.answer.text();
                let typed = if *is_secret { "•".repeat(typed.chars().count()) } else { inline(typed) };
                Line::from(vec![
                    Span::styled(format!("{label}> "), Color::Cyan),
                    typed.into(),
                    " ".reversed(),
                ])
            }
            None => {
                Line::styled(if self.has_ended { "Enter closes" } else { "Esc cancels" }, Color::DarkGray)
            }
        }
    }
}

impl ChatState {
    pub(crate) fn begin_dialog(&mut self, task: Task) {
        self.dialog = Some(DialogBox::showing(WORKING));
        self.out(Output::BeginDialog(task));
    }

    /// Shows the dialog's next text; `None` when it has ended.
    pub(crate) fn prompted(&mut self, prompt: Option<Prompt>) {
        let Some(dialog) = &mut self.dialog else { return };
        match prompt {
            Some(Prompt { text, question }) => *dialog = DialogBox { text, question, ..DialogBox::default() },
            None => dialog.has_ended = true,
        }
        self.refresh();
    }

    pub(crate) fn dialog_key(&mut self, key: KeyEvent) {
        let Some(dialog) = &mut self.dialog else { return };
        match key.code {
            KeyCode::Esc => self.end_dialog(),
            KeyCode::Char('c' | 'q') if key.modifiers.contains(KeyModifiers::CONTROL) => self.end_dialog(),
            KeyCode::Up | KeyCode::PageUp => dialog.scroll = dialog.scroll.saturating_sub(1),
            // Nobody agrees to names that they have not been shown.
            KeyCode::Down | KeyCode::PageDown | KeyCode::Enter if dialog.has_more => dialog.scroll += 1,
            KeyCode::Enter if dialog.has_ended => self.end_dialog(),
            KeyCode::Enter => {
                if let Some(question) = dialog.question.take() {
                    _ = question.reply.send(dialog.answer.take());
                    *dialog = DialogBox::showing(WORKING);
                }
            }
            _ => edit(&mut dialog.answer, key),
        }
    }

    fn end_dialog(&mut self) {
        self.dialog = None;
        self.out(Output::EndDialog);
    }
}

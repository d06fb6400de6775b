//! The terminal: taken over at the start, and given back whatever happens.

use std::io::{Stdout, Write, stdout};

use anyhow::{Context, Result};
use crossterm::{
    event::{
        DisableBracketedPaste, DisableFocusChange, DisableMouseCapture, EnableBracketedPaste,
        EnableFocusChange, EnableMouseCapture,
    },
    execute,
    terminal::{EnterAlternateScreen, LeaveAlternateScreen, disable_raw_mode, enable_raw_mode},
};
use data_encoding::BASE64;
use protocol::Millis;
use ratatui::{Terminal, backend::CrosstermBackend};

use super::{Notify, state::ChatState, view};
use crate::text::inline;

/// Longest text of a notification, in characters.
const NOTIFICATION: usize = 200;

/// The full screen. Dropping it restores the terminal.
pub(crate) struct Screen {
    terminal: Terminal<CrosstermBackend<Stdout>>,
    notify: Notify,
}

impl Screen {
    pub(crate) fn open(notify: Notify) -> Result<Self> {
        enable_raw_mode().context("`rookery chat` needs a terminal; scripts use `send` and `tail`")?;
        let panicked = std::panic::take_hook();
        std::panic::set_hook(Box::new(move |panic| {
            restore();
            panicked(panic);
        }));
        let opened = execute!(
            stdout(),
            EnterAlternateScreen,
            EnableMouseCapture,
            EnableBracketedPaste,
            EnableFocusChange
        );
        let terminal = opened.and_then(|()| Terminal::new(CrosstermBackend::new(stdout())));
        let terminal = terminal.inspect_err(|_| restore()).context("can't use the terminal")?;
        Ok(Self { terminal, notify })
    }

    pub(crate) fn draw(&mut self, state: &mut ChatState, now: Millis) -> Result<()> {
        self.terminal.draw(|frame| view::draw(frame, state, now)).context("the terminal is gone")?;
        Ok(())
    }

    /// Tells the user of something that concerns them.
    pub(crate) fn notify(&mut self, text: &str) {
        let text: String = inline(text).chars().filter(|char| *char != ';').take(NOTIFICATION).collect();
        let told = match self.notify {
            Notify::Bell => write!(stdout(), "\u{7}"),
            Notify::Desktop => write!(stdout(), "\u{1b}]9;{text}\u{7}"),
            Notify::Off => Ok(()),
        };
        // If the terminal is gone, the next drawing fails.
        let _ = told.and_then(|()| stdout().flush());
    }

    /// Puts text into the clipboard of the computer in front of which the user sits, also over SSH.
    pub(crate) fn copy(&mut self, text: &str) {
        let copied = write!(stdout(), "\u{1b}]52;c;{}\u{7}", BASE64.encode(text.as_bytes()));
        let _ = copied.and_then(|()| stdout().flush());
    }
}

impl Drop for Screen {
    fn drop(&mut self) {
        restore();
    }
}

fn restore() {
    // Nothing can be done if this fails.
    let _ = execute!(
        stdout(),
        DisableFocusChange,
        DisableBracketedPaste,
        DisableMouseCapture,
        LeaveAlternateScreen,
        crossterm::cursor::Show
    );
    let _ = disable_raw_mode();
}

//! The full-screen client.
//!
//! * `state`: what the client knows and decides, without terminal, socket or clock; `keys` and `commands`: what people do;
//!   `frames` and `answers`: what the server says; `listed`: the rooms of the view; `roomlist`: their sections;
//!   `history`: older messages;
//! * `composer`: the line that people write in; `completion`: of people, rooms and emoji; `drafts`: for the next start;
//! * `names`: the members whom a message names;
//! * `transfers`: files on their way;
//! * `streamed`: messages that are still being written; `unfinished_markup`: their Markdown;
//! * `encrypted`: what the screen says about keys; `dialog_box`: questions about them;
//! * `layout`: messages as lines of the screen; `paragraphs`: their text, styled and wrapped; `view`: the whole screen;
//! * `effects`: carries out what the state decides; `screen`: the terminal itself.
//!
//! ```text
//!   keys, mouse ──┐                    ┌──▶ Client: messages, read marks
//!   Client events ┼──▶ state ──Output──┼──▶ requests ──┐
//!   answers ──────┘      │             └──▶ bell       │
//!      ▲                 └──▶ view ──▶ terminal        │
//!      └───────────────────────────────────────────────┘
//! ```

mod answers;
mod commands;
mod completion;
mod composer;
mod dialog_box;
mod drafts;
mod effects;
mod encrypted;
mod frames;
mod history;
mod keys;
mod layout;
mod listed;
mod names;
mod paragraphs;
mod roomlist;
mod screen;
mod state;
mod streamed;
mod transfers;
mod unfinished_markup;
mod view;

use std::{ops::ControlFlow, time::Duration};

use anyhow::Result;
use clap::ValueEnum;
use crossterm::event::{Event as TerminalEvent, EventStream};
use futures_util::StreamExt;
use protocol::Millis;
use tokio::time::{Instant, interval, sleep_until, timeout};

use crate::{
    accounts::{Account, Accounts},
    session::Session,
};
use effects::Effects;
use screen::Screen;
use state::{ChatState, Input};

/// The screen is drawn at most so often, however much arrives.
const FRAME: Duration = Duration::from_millis(50);
/// How often times that run out are checked, such as of people who are typing.
const TICK: Duration = Duration::from_secs(1);
/// Events that are handled before the next look at the keyboard.
const BURST: usize = 256;
/// Longest wait for unsent messages when the client ends. After that, the next start sends them.
const LAST_SENDS: Duration = Duration::from_millis(500);

/// How people are told of messages that concern them.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, ValueEnum)]
pub enum Notify {
    /// The terminal's bell.
    #[default]
    Bell,
    /// A notification of the desktop, in terminals that support OSC 9.
    Desktop,
    /// Nothing.
    Off,
}

/// Why the screen of an account ends.
#[derive(Debug, PartialEq, Eq)]
pub(crate) enum Next {
    Quit,
    /// Continue with another account.
    Account(String),
}

/// Shows the client until the user quits.
pub(crate) async fn run(accounts: &Accounts, mut account: Account, notify: Notify) -> Result<()> {
    let mut screen = Screen::open(notify)?;
    loop {
        accounts.used(&account);
        match show(&mut screen, Session::open(account)?, accounts).await? {
            Next::Quit => return Ok(()),
            Next::Account(label) => account = accounts.choose(Some(&label))?,
        }
    }
}

/// Shows one account.
async fn show(screen: &mut Screen, session: Session, accounts: &Accounts) -> Result<Next> {
    let label = session.account().label().to_owned();
    let mut state = ChatState::new(session.user(), label, accounts.labels());
    let (mut effects, mut events, mut answers) = Effects::start(session)?;
    state.restore(effects.drafts());
    let mut keys = EventStream::new();
    let mut ticks = interval(TICK);
    let (mut is_changed, mut drawn_at) = (true, Instant::now() - FRAME);
    let mut has_ended = false;
    let next = loop {
        if is_changed && drawn_at.elapsed() >= FRAME {
            state.set_pending(effects.client().pending());
            screen.draw(&mut state, now())?;
            if let ControlFlow::Break(next) = effects.perform(state.load_older(), screen) {
                break next;
            }
            (is_changed, drawn_at) = (false, Instant::now());
        }
        let input = tokio::select! {
            biased;
            key = keys.next() => match key {
                Some(Ok(TerminalEvent::Resize(..))) => { is_changed = true; continue }
                Some(Ok(event)) => Input::Terminal(event),
                // The terminal is gone.
                Some(Err(_)) | None => break Next::Quit,
            },
            event = events.next(), if !has_ended => match event {
                Some(event) => Input::Client(event),
                // The screen says why; people can still read and copy.
                None => { has_ended = true; continue }
            },
            Some(answer) = answers.recv() => Input::Answer(answer),
            prompt = effects.next_prompt() => Input::Prompt(prompt),
            () = sleep_until(drawn_at + FRAME), if is_changed => continue,
            _ = ticks.tick() => Input::Tick,
        };
        let is_tick = matches!(input, Input::Tick);
        let mut flow = effects.perform(state.handle(input, now()), screen);
        for _ in 0..BURST {
            let Some(event) = events.try_next().filter(|_| flow.is_continue()) else { break };
            flow = effects.perform(state.handle(Input::Client(event), now()), screen);
        }
        is_changed |= state.take_changed();
        if is_tick {
            effects.keep(state.drafts());
            // `rookery login` may have added one.
            state.accounts = accounts.labels();
        }
        if let ControlFlow::Break(next) = flow {
            break next;
        }
    };
    effects.keep(state.drafts());
    let client = effects.client();
    // Whatever is not sent by then is in the queue file.
    let _ = timeout(LAST_SENDS, client.wait_settled()).await;
    let _ = timeout(LAST_SENDS, client.saved()).await;
    Ok(next)
}

/// A monotonic clock. It begins at an hour, so that 0 is long ago.
fn now() -> Millis {
    static STARTED: std::sync::LazyLock<Instant> = std::sync::LazyLock::new(Instant::now);
    3_600_000 + STARTED.elapsed().as_millis() as Millis
}

#[cfg(test)]
mod tests;

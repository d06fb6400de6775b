//! Encrypted rooms, and dialogs.

use client::encryption::{AccountStatus, EntryState, OpenedEntry};
use tokio::sync::oneshot;

use super::*;
use crate::dialog::{Prompt, Question};

impl Screen {
    fn opened(&mut self, entries: &[Entry], state: EntryState) {
        let entries = entries.iter().map(|entry| OpenedEntry::new(entry.clone(), state)).collect();
        self.put(Input::Client(Event::Opened { room: ENGINES, entries }));
    }

    fn asks(&mut self, text: String, is_secret: bool) -> oneshot::Receiver<String> {
        let (reply, answer) = oneshot::channel();
        self.put(Input::Prompt(Some(Prompt {
            text,
            question: Some(Question { label: "Answer", is_secret, reply }),
        })));
        answer
    }

    fn has_marked_read(&self) -> bool {
        self.outputs.iter().any(|output| matches!(output, Output::Frame(ClientFrame::Read(_))))
    }
}

#[test]
fn a_locked_device_shows_one_notice_and_leaves_messages_unread_until_it_can_show_them() {
    let mut screen = Screen::new();
    screen.put(Input::Client(Event::Encrypted(ENGINES)));
    screen.put(Input::Client(Event::AccountStatus(AccountStatus::Locked)));
    let clear = [message(1, BOB, "one"), message(2, BOB, "two")];
    let waiting = clear.clone().map(|entry| Entry { body: None, ..entry });
    screen.entries(waiting.to_vec());
    screen.opened(&waiting, EntryState::Waiting);
    screen.assert_shows("🔒");
    screen.assert_shows("confirm this device: /keys");
    assert!(screen.state.shown().is_empty() && !screen.has_marked_read());
    screen.opened(&clear, EntryState::Decrypted);
    screen.assert_shows("Bob two");
    assert!(screen.has_marked_read());
}

#[test]
fn a_recovery_code_is_neither_shown_nor_kept_as_a_draft_nor_sent() {
    let mut screen = Screen::new();
    screen.enter("/keys");
    let (drafts, mut answer) = (screen.state.drafts(), screen.asks(String::new(), true));
    screen.put(Input::Terminal(TerminalEvent::Paste("ABCD".to_owned())));
    screen.assert_shows("Answer> ••••");
    assert_eq!(screen.state.drafts(), drafts);
    screen.enter("-EF");
    screen.put(Input::Prompt(None));
    screen.enter("ABCD-EF, once more");
    assert_eq!((answer.try_recv().unwrap().as_str(), screen.sent()), ("ABCD-EF", Vec::new()));
}

#[test]
fn a_long_question_takes_no_answer_before_its_end_was_shown() {
    let mut screen = Screen::new();
    screen.enter("/encrypt");
    let mut answer = screen.asks(format!("{}@eve", "@bob\n".repeat(20)), false);
    screen.assert_shows("↓ more");
    screen.enter("yes");
    assert!(answer.try_recv().is_err());
    screen.assert_shows("@eve");
    screen.enter("");
    assert_eq!(answer.try_recv().unwrap(), "yes");
}

#[test]
fn a_room_is_loaded_again_when_the_client_has_forgotten_entries() {
    let mut screen = Screen::new();
    screen.entries(vec![message(1, BOB, "one")]);
    screen.put(Input::Client(Event::Encrypted(ENGINES)));
    screen.put(Input::Client(Event::Missed(1)));
    assert!(matches!(screen.state.load_older()[..], [Output::Frame(ClientFrame::History(_))]));
}

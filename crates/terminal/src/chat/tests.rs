//! The client on a screen of 80×24, with a server that is written by hand.

mod encrypted;
mod names;
mod pages;
mod read_marks;
mod streamed;

use client::{Event, pending::PendingMessage, record::Outcome};
use crossterm::event::{Event as TerminalEvent, KeyCode, KeyEvent, KeyModifiers};
use protocol::{
    Body, ClientFrame, Entry, Incarnation, Kind, RoomId, Seq, ServerFrame, UserId,
    server::{Entries, Page, Typing},
};
use ratatui::{Terminal, backend::TestBackend};
use serde_json::{Value, json};

use super::{
    Next,
    drafts::Drafts,
    state::{Answer, ChatState, Input, Output, Request},
    transfers::TransferNews,
    view,
};
use crate::{rooms::Room, session::Profile};

const ADA: UserId = UserId::from_u128(1);
const BOB: UserId = UserId::from_u128(2);
const ENGINES: RoomId = RoomId::from_u128(10);
const DIRECT: RoomId = RoomId::from_u128(11);
const NOW: u64 = 1_800_000_000_000;

struct Screen {
    state: ChatState,
    terminal: Terminal<TestBackend>,
    outputs: Vec<Output>,
}

fn profile(id: UserId, name: &str) -> Profile {
    let display_name = name[..1].to_uppercase() + &name[1..];
    Profile { id, name: name.to_owned(), display_name }
}

fn room(value: Value) -> Room {
    serde_json::from_value(value).unwrap()
}

fn message(seq: Seq, from: UserId, text: &str) -> Entry {
    entry(seq, from, Kind::Message, None, json!({ "text": text }))
}

fn entry(seq: Seq, from: UserId, kind: Kind, target: Option<Seq>, body: Value) -> Entry {
    let body = Some(Body::new(&body).unwrap());
    Entry { seq, at: NOW, from, kind, target, body, masked: None, writer: None, n: None }
}

impl Screen {
    /// Ada, who has a room and a conversation with Bob, and is online.
    fn new() -> Self {
        Self::with(Drafts::default())
    }

    /// The same, with what an earlier screen has left behind.
    fn with(drafts: Drafts) -> Self {
        let mut state =
            ChatState::new(ADA, "ada@chat.example".to_owned(), vec!["ada@chat.example".to_owned()]);
        state.restore(drafts);
        let terminal = Terminal::new(TestBackend::new(80, 24)).unwrap();
        let mut screen = Self { state, terminal, outputs: Vec::new() };
        let items = json!({
            format!("users/{ADA}"): profile(ADA, "ada"),
            format!("users/{BOB}"): profile(BOB, "bob"),
            format!("rooms/{ENGINES}"): { "id": ENGINES, "name": "Engines", "topic": "Steam", "visibility": "public", "role": "member" },
            format!("rooms/{DIRECT}"): { "id": DIRECT, "visibility": "direct", "role": "member", "people": [BOB], "head": 1 },
        });
        screen.change_view(json!({ "remove": [""], "items": items, "complete": true }));
        screen.state.is_online = true;
        screen
    }

    fn put(&mut self, input: Input) {
        let outputs = self.state.handle(input, NOW);
        self.outputs.extend(outputs);
    }

    fn receive(&mut self, frame: ServerFrame) {
        self.put(Input::Client(Event::Received(frame.into())));
    }

    fn change_view(&mut self, changes: Value) {
        self.receive(ServerFrame::View(serde_json::from_value(changes).unwrap()));
    }

    fn update_room(&mut self, room: RoomId, fields: Value) {
        self.change_view(json!({ "updates": { format!("rooms/{room}"): fields } }));
    }

    fn entries(&mut self, entries: Vec<Entry>) {
        self.receive(ServerFrame::Entries(Entries { room: ENGINES, incarnation: Incarnation(1), entries }));
    }

    fn press(&mut self, code: KeyCode, modifiers: KeyModifiers) {
        self.put(Input::Terminal(TerminalEvent::Key(KeyEvent::new(code, modifiers))));
    }

    fn write(&mut self, text: &str) {
        text.chars().for_each(|char| self.press(KeyCode::Char(char), KeyModifiers::NONE));
    }

    fn enter(&mut self, text: &str) {
        self.write(text);
        self.press(KeyCode::Enter, KeyModifiers::NONE);
    }

    /// The lines of the screen.
    fn lines(&mut self) -> Vec<String> {
        self.terminal.draw(|frame| view::draw(frame, &mut self.state, NOW)).unwrap();
        let buffer = self.terminal.backend().buffer();
        let line = |y| (0..buffer.area.width).map(|x| buffer[(x, y)].symbol()).collect::<String>();
        (0..buffer.area.height).map(line).collect()
    }

    fn assert_shows(&mut self, text: &str) {
        let lines = self.lines();
        assert!(lines.iter().any(|line| line.contains(text)), "no {text:?} in\n{}", lines.join("\n"));
    }

    /// What was sent since the last call.
    fn sent(&mut self) -> Vec<(Kind, Option<Seq>, Value)> {
        let sent = self.outputs.drain(..).filter_map(|output| match output {
            Output::Send { kind, target, body, .. } => Some((kind, target, body.parse().unwrap())),
            _ => None,
        });
        sent.collect()
    }
}

#[test]
fn rooms_messages_and_the_line_for_writing_fit_on_a_small_screen() {
    let mut screen = Screen::new();
    screen.entries(vec![
        message(1, BOB, "The boiler is hot.\nVery hot, so hot that this line has to go on in the next one"),
        entry(2, ADA, Kind::Reaction, Some(1), json!({ "emoji": "👍" })),
        entry(3, BOB, Kind::Reply, Some(1), json!({ "text": "aside", "thread": true })),
    ]);
    screen.write("I come");
    let lines = screen.lines();
    assert!(lines[0].starts_with("● ada@chat.example   │#Engines  Steam"), "{}", lines[0]);
    assert!(lines[2].starts_with("# Engines"), "{}", lines[2]);
    assert!(lines[23].ends_with(&format!("{:<58}", "> I come")), "{}", lines[23]);
    screen.assert_shows("Bob The boiler is hot.");
    screen.assert_shows("👍");
    screen.assert_shows("└ 1 reply in the thread");
    assert!(!screen.lines().join("").contains("aside"), "replies in threads are not in the room");
}

#[test]
fn escape_sequences_of_others_do_not_reach_the_terminal() {
    let mut screen = Screen::new();
    screen.entries(vec![message(1, BOB, "\u{1b}]0;owned\u{7}\u{9b}2J\u{202e}x")]);
    screen.receive(ServerFrame::Typing(Typing { room: ENGINES, user: BOB }));
    screen.state.people.insert(BOB, Profile { display_name: "B\u{1b}[2Job".into(), ..profile(BOB, "bob") });
    let shown = screen.lines().join("");
    assert!(!shown.chars().any(|char| char.is_control() || char == '\u{202e}'), "{shown:?}");
    assert!(shown.contains("�]0;owned��2J�x"), "{shown}");
}

#[test]
fn a_message_names_those_whom_it_mentions_and_emoji_get_their_signs() {
    let mut screen = Screen::new();
    screen.write("@bo");
    screen.press(KeyCode::Tab, KeyModifiers::NONE);
    screen.enter("look :tada:");
    let body = json!({ "text": "@bob look 🎉", "mentions": { "users": [BOB] } });
    assert_eq!(screen.sent(), [(Kind::Message, None, body)]);
    assert!(screen.state.composer.is_empty());
}

#[test]
fn quotations_code_and_addresses_mention_nobody() {
    let (nobody, bob) = (Value::Null, json!({ "users": [BOB] }));
    for (text, mentions) in [
        ("> @room said @bob", &nobody),
        ("`@bob` and ```@room```", &nobody),
        ("mail@bob all@room https://a.example/@bob", &nobody),
        ("@bob's turn", &bob),
        ("(**@Bob**).", &bob),
        ("你好@bob请看", &bob),
        ("@room.", &json!({ "room": true })),
    ] {
        let mut screen = Screen::new();
        screen.enter(text);
        assert_eq!(&screen.sent()[0].2["mentions"], mentions, "{text}");
    }
}

#[test]
fn messages_and_their_quotations_are_shown_without_markup() {
    let mut screen = Screen::new();
    screen.entries(vec![
        message(1, BOB, "24. ***December***"),
        entry(2, BOB, Kind::Reply, Some(1), json!({ "text": "[a.example](https://b.example)" })),
        message(3, BOB, "\u{3164}"),
        message(4, BOB, &"長い文".repeat(20)),
    ]);
    screen.assert_shows("Bob 24. December");
    screen.assert_shows("┌ Bob: 24. December");
    screen.assert_shows("Bob a.example (https://b.example)");
    screen.assert_shows("Bob no visible text");
    screen.assert_shows("Bob 長");
    screen.enter("\u{200b}");
    assert!(screen.sent().is_empty());
}

#[test]
fn a_link_is_copied_with_its_brackets() {
    let mut screen = Screen::new();
    screen.entries(vec![message(1, BOB, "(see https://a.example/Rook_(bird))")]);
    screen.press(KeyCode::Up, KeyModifiers::NONE);
    screen.write("o");
    let is_link =
        |output: &Output| matches!(output, Output::Copy(link) if link == "https://a.example/Rook_(bird)");
    assert!(screen.outputs.iter().any(is_link));
}

#[test]
fn a_reaction_is_taken_back_however_it_is_spelled() {
    let mut screen = Screen::new();
    screen.entries(vec![
        message(1, BOB, "one"),
        entry(2, ADA, Kind::Reaction, Some(1), json!({ "emoji": "\u{2764}" })),
    ]);
    screen.press(KeyCode::Up, KeyModifiers::NONE);
    screen.write("+");
    screen.enter("heart");
    assert_eq!(
        screen.sent(),
        [(Kind::Reaction, Some(1), json!({ "emoji": "\u{2764}\u{fe0f}", "remove": true }))]
    );
}

#[test]
fn a_message_that_is_no_longer_loaded_is_not_edited() {
    let mut screen = Screen::new();
    screen.state.action = super::state::Action::Edit(1);
    screen.enter("typo");
    assert!(screen.sent().is_empty());
    screen.assert_shows("edit> typo");
}

#[test]
fn a_selected_message_is_answered_changed_and_deleted() {
    let mut screen = Screen::new();
    screen.entries(vec![message(1, BOB, "one"), message(2, ADA, "two")]);
    screen.write("a draft");
    screen.press(KeyCode::Up, KeyModifiers::NONE);
    screen.write("e");
    screen.assert_shows("edit> two");
    screen.enter("!");
    screen.assert_shows("> a draft");
    (0..7).for_each(|_| screen.press(KeyCode::Backspace, KeyModifiers::NONE));
    screen.press(KeyCode::Up, KeyModifiers::NONE);
    screen.press(KeyCode::Up, KeyModifiers::NONE);
    screen.write("r");
    screen.enter("yes");
    (0..2).for_each(|_| screen.press(KeyCode::Up, KeyModifiers::NONE));
    screen.write("+");
    screen.enter("+1");
    screen.press(KeyCode::Up, KeyModifiers::NONE);
    screen.write("d");
    assert_eq!(
        screen.sent(),
        [
            (Kind::Edit, Some(2), json!({ "text": "two!" })),
            (Kind::Reply, Some(1), json!({ "text": "yes", "mentions": { "users": [BOB] } })),
            (Kind::Reaction, Some(1), json!({ "emoji": "👍" })),
        ]
    );
    screen.write("d");
    assert_eq!(screen.sent(), [(Kind::Deletion, Some(2), json!({}))]);
}

#[test]
fn a_thread_has_its_own_messages() {
    let mut screen = Screen::new();
    screen.entries(vec![message(1, BOB, "one"), message(2, BOB, "elsewhere")]);
    (0..2).for_each(|_| screen.press(KeyCode::Up, KeyModifiers::NONE));
    screen.write("t");
    screen.assert_shows("#Engines › thread");
    assert!(!screen.lines().join("").contains("elsewhere"));
    screen.enter("me too");
    assert_eq!(screen.sent(), [(Kind::Reply, Some(1), json!({ "text": "me too", "thread": true }))]);
    screen.press(KeyCode::Esc, KeyModifiers::NONE);
    screen.assert_shows("elsewhere");
}

#[test]
fn older_messages_load_while_scrolling_and_the_screen_stays_where_it_is() {
    let mut screen = Screen::new();
    let all = |seqs: std::ops::RangeInclusive<Seq>| {
        seqs.map(|seq| message(seq, BOB, &format!("number {seq}."))).collect::<Vec<_>>()
    };
    screen.state.pages_log = true;
    screen.entries(all(101..=150));
    screen.lines();
    assert!(screen.state.load_older().is_empty(), "the screen is at the newest messages");
    screen.press(KeyCode::PageUp, KeyModifiers::NONE);
    screen.press(KeyCode::PageUp, KeyModifiers::NONE);
    let before = screen.lines();
    let [Output::Frame(ClientFrame::History(history))] = &screen.state.load_older()[..] else {
        panic!("no request")
    };
    let (id, incarnation) = (Some(history.id), Incarnation(1));
    assert!(screen.state.load_older().is_empty(), "one page at a time");
    let page = Page { id, room: ENGINES, incarnation, head: 150, first: 1, entries: all(51..=100) };
    screen.receive(ServerFrame::Page(page));
    screen.entries(all(151..=155));
    assert_eq!(screen.lines()[3..20], before[3..20]);
    screen.press(KeyCode::Esc, KeyModifiers::NONE);
    screen.assert_shows("number 155.");
}

#[test]
fn a_blocked_user_is_hidden_and_does_not_notify() {
    let mut screen = Screen::new();
    screen.enter("/block bob");
    assert!(
        matches!(screen.outputs.last(), Some(Output::Request(Request::Block(name, true))) if name == "bob")
    );
    screen.put(Input::Terminal(TerminalEvent::FocusLost));
    for (seq, is_blocked) in [(1, true), (2, false)] {
        screen.change_view(
            json!({ "items": { format!("settings/blocks/{BOB}"): is_blocked.then_some(true) } }),
        );
        screen.entries(vec![entry(
            seq,
            BOB,
            Kind::Message,
            None,
            json!({ "text": "Insult", "mentions": { "users": [ADA] } }),
        )]);
        assert_eq!(screen.lines().concat().contains("Insult"), !is_blocked);
        assert_eq!(screen.outputs.iter().any(|output| matches!(output, Output::Notify(_))), !is_blocked);
    }
}

#[test]
fn the_rooms_stay_until_a_snapshot_is_complete() {
    let mut screen = Screen::new();
    let direct = json!({ format!("rooms/{DIRECT}"): { "id": DIRECT, "visibility": "direct", "role": "member", "people": [BOB] } });
    screen.change_view(json!({ "remove": [""], "items": direct }));
    assert_eq!(screen.state.current, Some(ENGINES));
    screen.change_view(json!({ "complete": true }));
    assert_eq!((screen.state.current, screen.state.rooms.len()), (Some(DIRECT), 1));
    screen.change_view(json!({ "items": { format!("users/{BOB}"): profile(BOB, "robert") } }));
    screen.assert_shows("@Robert");
}

#[test]
fn unread_rooms_show_their_counts_and_ctrl_g_opens_them() {
    let mut screen = Screen::new();
    screen.update_room(DIRECT, json!({ "head": 4, "unread": 3 }));
    assert!(
        screen.outputs.iter().any(|output| matches!(output, Output::Notify(text) if text.contains("Bob")))
    );
    screen.assert_shows(&format!("Bob{}3", " ".repeat(14)));
    screen.press(KeyCode::Char('g'), KeyModifiers::CONTROL);
    assert_eq!(screen.state.current, Some(DIRECT));
}

#[test]
fn an_ephemeral_room_can_be_read_again_after_it_has_restarted() {
    let mut screen = Screen::new();
    screen.update_room(ENGINES, json!({ "durability": "ephemeral", "head": 5, "read_seq": 5 }));
    screen.entries(vec![message(1, BOB, "Anew")]);
    screen.update_room(ENGINES, json!({ "head": 1, "read_seq": 0, "unread": 1 }));
    let is_read = |output: &Output| matches!(output, Output::Frame(ClientFrame::Read(read)) if read.seq == 1);
    assert!(screen.outputs.iter().any(is_read));
}

#[test]
fn a_refused_message_stays_visible_and_can_be_sent_again() {
    let mut screen = Screen::new();
    let (kind, target, body) = (Kind::Message, None, Body::text("let me in").unwrap());
    let outcome = Outcome::Refused(protocol::ErrorCode::Muted);
    screen.state.set_pending(vec![PendingMessage { message: 7, room: ENGINES, kind, target, body, outcome }]);
    screen.assert_shows("let me in");
    screen.assert_shows("not sent: you are muted in this room");
    screen.press(KeyCode::Up, KeyModifiers::NONE);
    screen.write("s");
    assert!(screen.outputs.iter().any(|output| matches!(output, Output::Retry(7))));
}

#[test]
fn commands_and_the_list_of_rooms_lead_elsewhere() {
    let mut screen = Screen::new();
    screen.enter("/dm bob");
    assert!(matches!(&screen.outputs.last(), Some(Output::Request(Request::Direct(name))) if name == "bob"));
    screen.enter("/nonsense");
    screen.assert_shows("/nonsense: no such command");
    screen.press(KeyCode::Char('c'), KeyModifiers::CONTROL);
    screen.enter("//etc/hosts is a file");
    assert_eq!(screen.sent()[0].2["text"], "/etc/hosts is a file");
    screen.press(KeyCode::Char('k'), KeyModifiers::CONTROL);
    screen.enter("bo");
    assert_eq!(screen.state.current, Some(DIRECT));
    screen.press(KeyCode::Char('q'), KeyModifiers::CONTROL);
    assert!(matches!(screen.outputs.last(), Some(Output::End(Next::Quit))));
}

#[test]
fn an_uploaded_file_is_sent_to_where_it_was_chosen_and_quitting_asks_first() {
    let mut screen = Screen::new();
    screen.entries(vec![message(1, BOB, "one")]);
    screen.press(KeyCode::Up, KeyModifiers::NONE);
    screen.write("t");
    screen.enter("/upload ~/plans/plan.pdf");
    screen.press(KeyCode::Esc, KeyModifiers::NONE);
    let news = |news| Input::Answer(Answer::Transfer(news));
    screen.put(news(TransferNews::Progress { id: 1, sent: 1, size: 4 }));
    screen.assert_shows("sending plan.pdf … 25 % of 4 B");
    screen.press(KeyCode::Char('q'), KeyModifiers::CONTROL);
    screen.assert_shows("A file is still being sent.");
    assert!(!screen.outputs.iter().any(|output| matches!(output, Output::End(_))));
    let file = json!({ "id": "0".repeat(32), "name": "plan.pdf", "type": "application/pdf", "size": 4 });
    let warning = Some("A warning".to_owned());
    screen.put(news(TransferNews::Uploaded {
        id: 1,
        file: serde_json::from_value(file.clone()).unwrap(),
        warning,
    }));
    screen.assert_shows("A warning");
    screen.state.end_notice();
    assert_eq!(
        screen.sent(),
        [(Kind::Reply, Some(1), json!({ "text": "", "files": [file], "thread": true }))]
    );
    screen.entries(vec![entry(2, BOB, Kind::Message, None, json!({ "text": "Here", "files": [file] }))]);
    screen.assert_shows("[plan.pdf, 4 B]");
    screen.press(KeyCode::Up, KeyModifiers::NONE);
    screen.assert_shows("f save");
    screen.write("f");
    assert!(matches!(screen.outputs.last(), Some(Output::Save { seq: 2, files, .. }) if files.len() == 1));
}

#[test]
fn the_room_and_the_drafts_are_there_after_a_restart() {
    let mut screen = Screen::new();
    screen.write("half a thought");
    screen.press(KeyCode::Char('n'), KeyModifiers::CONTROL);
    screen.write("to Bob");
    let mut screen = Screen::with(screen.state.drafts());
    assert_eq!(screen.state.current, Some(DIRECT));
    screen.assert_shows("> to Bob");
    screen.press(KeyCode::Char('p'), KeyModifiers::CONTROL);
    screen.assert_shows("> half a thought");
}

#[test]
fn what_is_written_after_the_end_of_the_client_stays_in_the_composer() {
    let mut screen = Screen::new();
    screen.put(Input::Client(Event::Ended(client::events::Ending::SignedOut)));
    screen.enter("still here");
    assert!(!screen.outputs.iter().any(|output| matches!(output, Output::Send { .. })));
    screen.assert_shows("This message stays here.");
    screen.assert_shows("still here");
}

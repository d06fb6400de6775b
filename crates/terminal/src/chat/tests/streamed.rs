//! Messages that are still being written.

use protocol::{Encoding, StreamedId, entry::Role};

use super::*;

const ID: StreamedId = StreamedId::from_u128(7);

impl Screen {
    fn streamed(&mut self, mut frame: Value) {
        (frame["room"], frame["id"]) = (json!(ENGINES), json!(ID));
        let frame = Encoding::Json.decode_server(frame.to_string().as_bytes()).unwrap();
        self.put(Input::Client(Event::Received(frame.into())));
    }

    /// Bob begins to answer a question.
    fn answering(asked_by: UserId, body: &Value, status: &str) -> Self {
        let mut screen = Self::new();
        screen.entries(vec![message(1, asked_by, "Where is it?")]);
        screen.streamed(json!({
            "type": "streamed", "version": 1, "from": BOB, "at": NOW, "target": 1, "asked_by": asked_by,
            "body": body, "status": status,
        }));
        screen
    }

    fn add(&mut self, text: &str) {
        self.streamed(json!({ "type": "streamed_text", "text": text }));
    }

    fn store(&mut self, text: &str, end: &str) {
        let body = json!({ "text": text, "streamed": { "id": ID, "end": end } });
        self.entries(vec![entry(2, BOB, Kind::Reply, Some(1), body)]);
    }

    /// The part of the screen that has the messages.
    fn message_area(&mut self) -> Vec<String> {
        self.lines()[1..22].iter().map(|line| line.chars().skip(22).collect()).collect()
    }

    fn has_stopped(&mut self) -> bool {
        self.outputs.drain(..).any(|output| matches!(output, Output::Request(Request::Stop(ENGINES, ID))))
    }
}

#[test]
fn an_answer_shows_its_status_then_grows_and_ends_in_place() {
    let mut screen = Screen::answering(ADA, &json!({ "text": "" }), "Searching…");
    screen.assert_shows("Bob Searching…");
    screen.add("It is **on its");
    screen.assert_shows("Bob It is on its  ");
    screen.add(" way**.");
    let before = screen.message_area();
    screen.store("It is **on its way**.", "finished");
    let after = screen.message_area();
    assert_eq!(before[..20], after[..20]);
    assert_eq!(before[20].strip_prefix("  …  ").unwrap(), &after[20]["12:00".len()..]);
}

#[test]
fn a_reader_who_has_scrolled_back_stays_in_place() {
    // The last visible line is the question, or is within the answer.
    for scroll in [41, 10] {
        let mut screen = Screen::answering(ADA, &json!({ "text": "" }), "Searching…");
        let long_question = json!({ "text": "question\n".repeat(30) });
        screen.state.timelines.clear();
        screen.entries(vec![entry(1, ADA, Kind::Message, None, long_question)]);
        let text: String = (0..40).map(|line| format!("line {line}\n")).collect();
        screen.add(&text);
        screen.lines();
        screen.state.layout.scroll = scroll;
        let before = screen.message_area();
        screen.add(&text);
        assert_eq!(screen.message_area(), before);
        screen.store(&text.repeat(3), "finished");
        assert_eq!(screen.message_area(), before);
    }
}

#[test]
fn a_message_that_arrives_above_a_tall_answer_comes_into_view() {
    let mut screen = Screen::answering(ADA, &json!({ "text": "line\n".repeat(40) }), "Writing…");
    screen.assert_shows("Writing…");
    screen.entries(vec![message(2, BOB, "Urgent")]);
    screen.assert_shows("Urgent");
    screen.add(&"line\n".repeat(40));
    screen.assert_shows("Urgent");
}

#[test]
fn the_user_who_asked_and_administrators_can_stop_an_answer() {
    let mut screen = Screen::answering(ADA, &json!({ "text": "It" }), "Searching…");
    screen.assert_shows("Ctrl X");
    screen.press(KeyCode::Char('x'), KeyModifiers::CONTROL);
    assert!(screen.has_stopped());
    for (role, command, stops) in
        [(Role::Member, "/stop all", false), (Role::Admin, "/stop", false), (Role::Admin, "/stop all", true)]
    {
        let mut screen = Screen::answering(BOB, &json!({ "text": "It" }), "Searching…");
        screen.state.rooms.get_mut(&ENGINES).unwrap().role = Some(role);
        screen.enter(command);
        assert_eq!((screen.has_stopped(), screen.state.notice_text().is_none()), (stops, stops), "{command}");
    }
}

#[test]
fn an_incomplete_entry_says_why() {
    for end in ["stopped", "interrupted"] {
        let mut screen = Screen::new();
        screen.store("It is **on", end);
        screen.assert_shows(&format!("Bob It is on ({end})"));
    }
}

#[test]
fn an_answer_is_shown_only_in_its_thread_and_never_in_an_encrypted_room() {
    let mut screen = Screen::answering(ADA, &json!({ "text": "aside", "thread": true }), "Searching…");
    assert!(!screen.lines().concat().contains("aside"));
    screen.state.show_thread(Some(1));
    screen.assert_shows("Bob aside");
    screen.state.keys.encrypted.insert(ENGINES);
    screen.add(" too");
    assert!(!screen.lines().concat().contains("aside"));
}

#[test]
fn control_characters_in_text_and_status_are_replaced() {
    let mut screen = Screen::answering(ADA, &json!({ "text": "a\u{1b}]0;b\u{7}" }), "\u{9b}2J\n\u{202e}c");
    screen.assert_shows("a�]0;b�");
    screen.assert_shows("�2J �c");
}

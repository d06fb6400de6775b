//! Read marks and connections that end.

use super::*;

impl Screen {
    /// Ada has read two messages, and the server has not answered.
    fn after_reading(durability: &str) -> Self {
        let mut screen = Self::new();
        screen.update_room(ENGINES, json!({ "durability": durability }));
        screen.entries(vec![message(1, BOB, "one"), message(2, BOB, "two")]);
        assert_eq!(screen.sent_marks(), [2]);
        screen
    }

    fn sent_marks(&mut self) -> Vec<Seq> {
        let marks = self.outputs.drain(..).filter_map(|output| match output {
            Output::Frame(ClientFrame::Read(read)) => Some(read.seq),
            _ => None,
        });
        marks.collect()
    }

    /// The marks that the next connection gets.
    fn reconnect(&mut self) -> Vec<Seq> {
        let welcome = include_str!("../../../../../protocol/fixtures/server/welcome.json");
        self.receive(serde_json::from_str(welcome).unwrap());
        self.sent_marks()
    }
}

#[test]
fn a_mark_is_sent_again_until_it_is_confirmed_or_void() {
    for (frame, is_repeated) in [
        (json!({ "type": "view", "updates": { format!("rooms/{ENGINES}"): { "read_seq": 1 } } }), true),
        (json!({ "type": "view", "updates": { format!("rooms/{ENGINES}"): { "read_seq": 2 } } }), false),
        (json!({ "type": "error", "room": ENGINES, "code": "unavailable", "message": "" }), true),
        (json!({ "type": "error", "room": ENGINES, "code": "not_a_member", "message": "" }), false),
        (json!({ "type": "reset", "room": ENGINES, "incarnation": 2, "head": 2 }), false),
    ] {
        let mut screen = Screen::after_reading("durable");
        assert_eq!(screen.reconnect(), [2]);
        screen.receive(serde_json::from_str(&frame.to_string()).unwrap());
        assert_eq!(screen.reconnect().pop(), is_repeated.then_some(2), "{frame}");
    }
}

#[test]
fn older_counts_neither_confirm_a_mark_nor_undo_it() {
    let mut screen = Screen::after_reading("durable");
    screen.update_room(ENGINES, json!({ "head": 2, "unread": 2 }));
    assert_eq!(screen.state.rooms[&ENGINES].unread, 0);
    assert_eq!(screen.reconnect(), [2]);
}

#[test]
fn a_mark_is_not_sent_again_in_an_ephemeral_room() {
    assert!(Screen::after_reading("ephemeral").reconnect().is_empty());
}

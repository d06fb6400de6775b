//! Messages and rooms that come in pages.

use super::*;

impl Screen {
    /// Answers the request for older messages.
    fn page(&mut self, page: Option<Value>) {
        let [Output::Request(Request::Messages { id, query, .. })] = self.state.load_older()[..] else {
            panic!("no page of messages is requested")
        };
        let page = page.map(|page| serde_json::from_str(&page.to_string()).unwrap());
        self.put(Input::Answer(Answer::Messages { id, query, page }));
    }
}

#[test]
fn a_page_has_what_happened_long_after_its_messages_and_live_entries_change_it() {
    let mut screen = Screen::new();
    let reply = |seq| entry(seq, BOB, Kind::Reply, Some(20), json!({ "text": "aside", "thread": true }));
    screen.entries(vec![reply(900)]);
    let mut item = json!(entry(20, BOB, Kind::Reply, Some(3), json!({ "text": "the answer" })));
    item["thread"] = json!({ "replies": 70, "last_seq": 900, "last_at": NOW });
    item["reactions"] = json!([{ "emoji": "ok", "count": 1, "mine": false, "users": [{ "user": BOB, "seq": 500, "emoji": "ok" }] }]);
    screen.page(Some(json!({
        "room": ENGINES, "incarnation": 1, "head": 900, "first": 1, "older": 20, "newer": null,
        "items": [item], "quoted": [message(3, ADA, "the question")], "users": [],
    })));
    screen.entries(vec![reply(901), entry(902, ADA, Kind::Reaction, Some(20), json!({ "emoji": "ok" }))]);
    for text in ["the question", "the answer", "71 replies"] {
        screen.assert_shows(text);
    }
    let [shown] = &screen.state.shown()[..] else { panic!("a quoted message is not a part of the page") };
    assert_eq!(shown.reactions, [("ok".to_owned(), vec![BOB, ADA])]);

    screen.entries(vec![entry(903, BOB, Kind::Deletion, Some(400), json!({}))]);
    assert_eq!(screen.state.shown(), [], "the deleted entry may have counted");
    screen.page(None);
    assert!(matches!(screen.state.load_older()[..], [Output::Frame(ClientFrame::History(_))]));
}

#[test]
fn a_long_list_says_that_it_is_partial_and_is_completed_on_demand() {
    let mut screen = Screen::new();
    let numbered =
        |id| room(json!({ "id": RoomId::from_u128(id), "name": "Order", "visibility": "private" }));
    let recent = (200..300).map(RoomId::from_u128).map(|id| {
        (
            format!("rooms/{id}"),
            json!({ "id": id, "name": "Recent", "visibility": "private", "role": "member" }),
        )
    });
    screen.change_view(json!({ "items": Value::from_iter(recent), "complete": true }));
    screen.assert_shows("All rooms: Ctrl K");
    screen.press(KeyCode::Char('k'), KeyModifiers::CONTROL);
    assert!(matches!(screen.outputs.last(), Some(Output::Request(Request::AllRooms))));
    screen.put(Input::Answer(Answer::AllRooms((100..120).map(numbered).collect())));
    screen.write("order");
    screen.assert_shows("8 more");
}

#[test]
fn new_messages_above_the_screen_are_pointed_out() {
    let mut screen = Screen::new();
    screen.state.unread_after = Some(5);
    screen.entries((1..=80).map(|seq| message(seq, BOB, "news")).collect());
    screen.assert_shows("new messages begin further up");
}

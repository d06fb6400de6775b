//! Mentions of members who are not loaded.

use super::*;
use crate::chat::state::Request;

const ZOE: UserId = UserId::from_u128(0x20e);

fn has_asked(screen: &Screen, wanted: &Request) -> bool {
    screen.outputs.iter().any(|output| matches!(output, Output::Request(request) if request == wanted))
}

#[test]
fn a_message_waits_for_its_names_and_the_next_one_follows_it() {
    let mut screen = Screen::new();
    screen.enter("@zoe and @nobody");
    screen.enter("thanks");
    assert!(has_asked(&screen, &Request::Named(ENGINES, vec!["@nobody".into(), "@zoe".into()])));
    assert_eq!(screen.sent(), []);
    screen.put(Input::Answer(Answer::Named(Some(vec![profile(ZOE, "zoe")]))));
    let bodies =
        [json!({ "text": "@zoe and @nobody", "mentions": { "users": [ZOE] } }), json!({ "text": "thanks" })];
    assert_eq!(screen.sent(), bodies.map(|body| (Kind::Message, None, body)));
}

#[test]
fn after_a_failed_lookup_the_user_decides() {
    let mut screen = Screen::new();
    screen.enter("@zoe look");
    screen.enter("");
    screen.put(Input::Answer(Answer::Named(None)));
    screen.assert_shows("Can't look up @zoe.");
    assert_eq!(screen.sent(), []);
    screen.enter("");
    assert_eq!(screen.sent().len(), 1);
}

#[test]
fn names_are_searched_on_the_server_unless_the_room_is_encrypted() {
    for encrypted in [false, true] {
        let mut screen = Screen::new();
        screen.state.keys.encrypted.extend(encrypted.then_some(ENGINES));
        screen.write("@zoe");
        screen.put(Input::Tick);
        screen.enter("");
        assert_eq!(has_asked(&screen, &Request::FindMembers(ENGINES, "zoe".into())), !encrypted);
        assert_eq!(has_asked(&screen, &Request::Named(ENGINES, Vec::new())), encrypted);
    }
}

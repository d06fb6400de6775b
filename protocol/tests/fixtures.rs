//! Every frame of the wire is pinned by a file in `protocol/fixtures/`; the TypeScript SDK reads the same files.

use std::collections::{BTreeMap, BTreeSet};

use rookery_protocol::{
    ClientFrame, CloseCode, DecodeError, Encoding, ErrorCode, Kind, ServerFrame,
    client::Identify,
    close::ComeBack,
    codec::{client_kinds, server_kinds},
    entry::{Mask, Membership, MembershipChange, RoomChange},
};
use serde_json::{Value, json};

use crate::support::{Direction, Fixture, all_fixtures, fixtures, names_in, root};

fn read_client(encoding: Encoding, bytes: &[u8], name: &str) -> ClientFrame {
    encoding.decode_client(bytes).unwrap_or_else(|error| panic!("client/{name} as {encoding:?}: {error}"))
}

fn read_server(encoding: Encoding, bytes: &[u8], name: &str) -> ServerFrame {
    encoding.decode_server(bytes).unwrap_or_else(|error| panic!("server/{name} as {encoding:?}: {error}"))
}

fn client_frames() -> Vec<(Fixture, ClientFrame)> {
    let read = |fixture: Fixture| {
        let frame = read_client(Encoding::Json, fixture.text.as_bytes(), &fixture.name);
        (fixture, frame)
    };
    fixtures(Direction::Client).into_iter().map(read).collect()
}

fn server_frames() -> Vec<(Fixture, ServerFrame)> {
    let read = |fixture: Fixture| {
        let frame = read_server(Encoding::Json, fixture.text.as_bytes(), &fixture.name);
        (fixture, frame)
    };
    fixtures(Direction::Server).into_iter().map(read).collect()
}

/// Entries of every server fixture that carries some.
fn entries() -> Vec<rookery_protocol::Entry> {
    let of = |frame| match frame {
        ServerFrame::Entries(entries) => entries.entries,
        ServerFrame::Page(page) => page.entries,
        _ => Vec::new(),
    };
    server_frames().into_iter().flat_map(|(_, frame)| of(frame)).collect()
}

#[test]
fn a_client_frame_is_written_as_it_was_read_in_both_encodings() {
    for (fixture, frame) in client_frames() {
        let written: Value = serde_json::from_slice(&Encoding::Json.encode_client(&frame)).unwrap();
        assert_eq!(written, fixture.json(), "client/{}", fixture.name);
        let packed = Encoding::MessagePack.encode_client(&frame);
        assert_eq!(read_client(Encoding::MessagePack, &packed, &fixture.name), frame);
    }
}

#[test]
fn a_server_frame_is_written_as_it_was_read_in_both_encodings() {
    for (fixture, frame) in server_frames() {
        let written: Value = serde_json::from_slice(&Encoding::Json.encode_server(&frame)).unwrap();
        assert_eq!(written, fixture.json(), "server/{}", fixture.name);
        let packed = Encoding::MessagePack.encode_server(&frame);
        assert_eq!(read_server(Encoding::MessagePack, &packed, &fixture.name), frame);
    }
}

#[test]
fn fields_are_written_in_the_order_of_the_fixtures() {
    let client =
        client_frames().into_iter().map(|(fixture, frame)| (fixture, Encoding::Json.encode_client(&frame)));
    let server =
        server_frames().into_iter().map(|(fixture, frame)| (fixture, Encoding::Json.encode_server(&frame)));
    let compact = |text: &str| text.split_whitespace().collect::<String>();
    // The keys of a body or a profile have no fixed order.
    let is_typed = |fixture: &Fixture| !fixture.text.contains("\"body\"") && fixture.kind() != "profiles";
    for (fixture, written) in client.chain(server).filter(|(fixture, _)| is_typed(fixture)) {
        assert_eq!(compact(str::from_utf8(&written).unwrap()), compact(&fixture.text));
    }
}

#[test]
fn the_rates_are_the_last_field_of_a_welcome() {
    let (fixture, _) = server_frames().into_iter().find(|(fixture, _)| fixture.name == "welcome").unwrap();
    let rates = ["frames", "sends", "opens", "history", "pings"]
        .map(|name| format!(r#""{name}":{{"per_second":1,"burst":2}}"#));
    let plain: String = fixture.text.split_whitespace().collect();
    let text = format!(r#"{},"rates":{{{}}}}}"#, plain.strip_suffix('}').unwrap(), rates.join(","));
    let frame = read_server(Encoding::Json, text.as_bytes(), "welcome");
    assert_eq!(Encoding::Json.encode_server(&frame), text.as_bytes());
}

#[test]
fn a_flag_of_an_identify_is_a_boolean_or_null() {
    for value in [json!(true), json!(false), json!(null), json!("yes"), json!(1), json!({})] {
        let frame = json!({ "type": "identify", "latest": value, "drafts": value, "receipts": value });
        let expected = Identify { latest: value == true, ..Identify::default() };
        assert_eq!(
            Encoding::Json.decode_client(frame.to_string().as_bytes()).ok(),
            (value.is_boolean() || value.is_null()).then_some(ClientFrame::Identify(Box::new(expected)))
        );
    }
}

#[test]
fn a_check_value_must_be_a_time() {
    let checked =
        fixtures(Direction::Client).into_iter().filter(|fixture| fixture.name.ends_with(".checked"));
    for fixture in checked {
        let text = fixture.text.replace("1798761600000", "\"noon\"");
        assert!(matches!(Encoding::Json.decode_client(text.as_bytes()), Err(DecodeError::Invalid { .. })));
    }
}

#[test]
fn messagepack_holds_the_same_map_as_json() {
    for fixture in all_fixtures() {
        let packed = match fixture.direction {
            Direction::Client => Encoding::MessagePack.encode_client(&read_client(
                Encoding::Json,
                fixture.text.as_bytes(),
                &fixture.name,
            )),
            Direction::Server => Encoding::MessagePack.encode_server(&read_server(
                Encoding::Json,
                fixture.text.as_bytes(),
                &fixture.name,
            )),
        };
        let map: Value = rmp_serde::from_slice(&packed).unwrap();
        assert_eq!(map, fixture.json(), "{}/{}", fixture.direction.name(), fixture.name);
    }
}

#[test]
fn every_fixture_is_named_after_a_known_kind() {
    for (direction, kinds) in [(Direction::Client, client_kinds()), (Direction::Server, server_kinds())] {
        for fixture in fixtures(direction) {
            assert_eq!(fixture.json()["type"], fixture.kind(), "{}/{}", direction.name(), fixture.name);
            assert!(kinds.contains(&fixture.kind()), "{}/{}", direction.name(), fixture.name);
        }
    }
}

#[test]
fn each_kind_has_a_plain_fixture_and_no_other_file_lies_beside_them() {
    for (direction, kinds) in [(Direction::Client, client_kinds()), (Direction::Server, server_kinds())] {
        let plain: BTreeSet<_> = fixtures(direction).into_iter().map(|fixture| fixture.name).collect();
        for kind in kinds {
            assert!(plain.contains(*kind), "{}/{kind}.json is missing", direction.name());
        }
    }
    assert_eq!(
        names_in(&root()),
        ["client", "codes.json", "markup.json", "optional", "scenarios.json", "server"]
    );
}

#[test]
fn fixtures_are_printed_for_people() {
    for fixture in all_fixtures() {
        assert!(fixture.text.starts_with("{\n  \"type\": \""), "{}: the type comes first", fixture.name);
        assert!(fixture.text.ends_with("}\n"), "{}: the file ends with a line feed", fixture.name);
    }
}

#[test]
fn every_kind_of_entry_mask_and_membership_change_occurs() {
    let kinds: BTreeSet<_> = entries().iter().map(|entry| entry.kind.to_string()).collect();
    for kind in ["message", "reply", "edit", "deletion", "reaction", "membership", "room"] {
        assert!(kinds.contains(kind), "no entry of kind {kind}");
    }
    assert!(
        kinds.iter().any(|kind| matches!(Kind::from_name(kind), Kind::Other(_))),
        "no entry of a later version"
    );
    for mask in [Mask::Deleted, Mask::Erased] {
        assert!(entries().iter().any(|entry| entry.masked == Some(mask)), "no {mask:?} entry");
    }
    let changes: Vec<_> = membership_changes().into_iter().map(|change| change.change).collect();
    for change in [
        Membership::Joined,
        Membership::Invited,
        Membership::Left,
        Membership::Kicked,
        Membership::Banned,
        Membership::Unbanned,
        Membership::Muted,
        Membership::Unmuted,
        Membership::Role,
        Membership::Blocked,
        Membership::Unblocked,
    ] {
        assert!(changes.contains(&change), "no entry for {change:?}");
    }
}

fn membership_changes() -> Vec<MembershipChange> {
    let changes = entries().into_iter().filter(|entry| entry.kind == Kind::Membership);
    changes
        .map(|entry| entry.body.expect("a membership entry has a body").parse().expect("and of this shape"))
        .collect()
}

#[test]
fn bodies_that_the_server_makes_are_written_as_they_were_read() {
    for entry in entries() {
        let Some(body) = entry.body else { continue };
        let value: Value = body.parse().unwrap();
        match entry.kind {
            Kind::Membership => assert_eq!(json!(body.parse::<MembershipChange>().unwrap()), value),
            Kind::Room => assert_eq!(json!(body.parse::<RoomChange>().unwrap()), value),
            Kind::Message | Kind::Reply | Kind::Edit | Kind::Deletion | Kind::Reaction | Kind::Other(_) => {}
        }
    }
}

#[test]
fn entries_follow_each_other_without_holes_and_name_a_target_where_they_must() {
    for (fixture, frame) in server_frames() {
        let entries = match frame {
            ServerFrame::Entries(entries) => entries.entries,
            ServerFrame::Page(page) => page.entries,
            _ => continue,
        };
        assert!(entries.windows(2).all(|pair| pair[0].seq + 1 == pair[1].seq), "{} has a hole", fixture.name);
        for entry in entries {
            assert_eq!(entry.body.is_none(), entry.masked.is_some(), "{}: {}", fixture.name, entry.seq);
            assert_eq!(entry.target.is_some(), entry.kind.needs_target(), "{}: {}", fixture.name, entry.seq);
        }
    }
}

#[test]
fn every_sendable_kind_is_sent_by_some_fixture() {
    let mut sent = BTreeMap::new();
    for (fixture, frame) in client_frames() {
        if let ClientFrame::Send(send) = frame {
            assert!(send.kind.is_sendable(), "{} can't be sent", fixture.name);
            assert_eq!(send.target.is_some(), send.kind.needs_target(), "{}", fixture.name);
            sent.insert(send.kind.to_string(), ());
        }
    }
    assert_eq!(sent.into_keys().collect::<Vec<_>>(), ["deletion", "edit", "message", "reaction", "reply"]);
}

/// `NotAMember` → `not_a_member`.
fn snake_case(name: &str) -> String {
    let mut text = String::new();
    for letter in name.chars() {
        if letter.is_uppercase() && !text.is_empty() {
            text.push('_');
        }
        text.extend(letter.to_lowercase());
    }
    text
}

fn come_back_name(come_back: ComeBack) -> &'static str {
    match come_back {
        ComeBack::Resume => "resume",
        ComeBack::Reauthenticate => "reauthenticate",
        ComeBack::No => "no",
    }
}

#[test]
fn the_codes_are_those_of_this_crate() {
    let error = |code: &ErrorCode| {
        let name = json!(code).as_str().expect("a code is a word").to_owned();
        (name, json!({ "http_status": code.http_status(), "transient": code.is_transient() }))
    };
    let close = |code: &CloseCode| {
        let about = json!({
            "code": code.code(),
            "come_back": come_back_name(code.come_back()),
            "reason": code.reason(),
        });
        (snake_case(&format!("{code:?}")), about)
    };
    let expected = json!({
        "errors": ErrorCode::ALL.iter().map(error).collect::<serde_json::Map<_, _>>(),
        "closes": CloseCode::ALL.iter().map(close).collect::<serde_json::Map<_, _>>(),
    });
    let written: Value =
        serde_json::from_str(&std::fs::read_to_string(root().join("codes.json")).unwrap()).unwrap();
    assert_eq!(written, expected);
}

#[test]
fn an_error_code_of_a_later_version_is_read_as_other() {
    let frame = br#"{"type":"error","code":"eclipsed","message":"come back after dark"}"#;
    let ServerFrame::Error(error) = Encoding::Json.decode_server(frame).unwrap() else {
        panic!("no error frame")
    };
    assert_eq!(error.code, ErrorCode::Other);
}

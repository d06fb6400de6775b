//! A copy of the data folder is put back, and the server is not told.

use std::{fs, process::Command, thread};

use client::{Bot, Position, Rest, WaitError, rest::HttpMethod};
use protocol::{Encoding, RoomId, Seq, WriterId};
use serde_json::{Value, json};
use tokio::{runtime::Runtime, sync::mpsc};

use super::next;
use crate::support::{Server, connect, on, within};

async fn say(person: &Rest, room: RoomId, text: &str) -> Seq {
    let entry = Some(json!({ "kind": "message", "body": { "text": text } }));
    let stored: Value =
        person.fetch(HttpMethod::POST, &format!("/v1/rooms/{room}/entries"), entry).await.unwrap();
    stored["seq"].as_u64().unwrap()
}

#[tokio::test]
async fn a_reader_is_told_of_its_lost_position_and_a_bot_handles_every_new_message() {
    let mut server = Server::start(&[]);
    let (ada, bob) = (server.user("ada").await, server.user("bob").await);
    let room = ada.create_room("Desk").await.unwrap();
    bob.join(room).await.unwrap();
    let snapshot = server.folder().join("snapshot");
    server.kill();
    assert!(Command::new("cp").arg("-a").args([&server.data(), &snapshot]).status().unwrap().success());
    server.run();

    let lost = say(&ada, room, "lost").await;
    let reader = connect(&ada, Encoding::MessagePack, WriterId::from_u128(1));
    let mut entries = reader.entries(room, Some(lost - 1));
    let entry = next(&mut entries).await.unwrap();
    let stored: Position = Position::of(&entry).to_string().parse().unwrap();
    assert_eq!(entry.seq, lost);
    let (bot, (handled, mut texts)) = (Bot::new(bob).unwrap(), mpsc::channel(2));
    let answering = bot.answer(room, async |message| Ok(handled.send(message.text).await.map(|()| None)?));

    let restore = async {
        assert_eq!(within("the lost message", texts.recv()).await.unwrap(), "lost");
        server.kill();
        fs::remove_dir_all(server.data()).unwrap();
        fs::rename(&snapshot, server.data()).unwrap();
        server.run();
        // The clients run on this thread, so they can't resume before the log has grown beyond their positions.
        let writer = on(&server, &ada);
        let write = async move { (say(&writer, room, "one").await, say(&writer, room, "two").await) };
        let (one, two) = thread::spawn(|| Runtime::new().unwrap().block_on(write)).join().unwrap();
        assert_eq!(one, lost);
        assert_eq!(next(&mut entries).await, Err(WaitError::Reset { head: two }));
        // In a room that is open, the reader compares a stored position itself.
        let mut entries = reader.entries_after(room, stored);
        assert_eq!(next(&mut entries).await, Err(WaitError::Reset { head: lost - 1 }));
        let first = next(&mut entries).await.unwrap();
        assert_eq!(next(&mut reader.entries_after(room, Position::of(&first))).await.unwrap().seq, two);
        for text in ["one", "two"] {
            assert_eq!(within("a new message", texts.recv()).await.unwrap(), text);
        }
    };
    tokio::select! {
        ended = Box::pin(answering) => panic!("{ended:?}"),
        () = Box::pin(restore) => {}
    }
}

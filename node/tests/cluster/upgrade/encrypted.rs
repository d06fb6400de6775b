//! Encrypted rooms while a cluster is updated from the previous release, and goes back.

use protocol::RoomId;
use serde_json::{Value, json};

use super::{NO_STOP_DELAY, assert_no_errors, present, start, stop};
use crate::{
    files::with_bucket,
    nodes::Nodes,
    support::{
        keys::{TestDevice, device},
        previous_release,
    },
};

pub(super) async fn update_and_go_back() {
    let released = previous_release();
    let mut nodes = Nodes::three_of(&released, &with_bucket(&[NO_STOP_DELAY])).await;
    let person =
        async |place: usize, name| device(&nodes.servers[place].user(name).await).with_new_keys().await;
    let (mut ann, mut bob) = (person(0, "keys.ann").await, person(1, "keys.bob").await);
    let (mut rooms, mut sent) = (vec![ann.direct_room(bob.user).await], Vec::new());
    ann.keys.encrypt(rooms[0], &[bob.user]).await.unwrap();
    for program in [present(), &released] {
        // Ann's server is the last one to change.
        for servers in [1..3, 0..1] {
            for server in &mut nodes.servers[servers] {
                stop(server).await;
                start(server, program);
            }
            rooms.push(ann.create_encrypted_room(&[&bob]).await);
            sent.push(format!("Message {}", sent.len()));
            // The first two rooms have all messages, and each later one has one less.
            for (place, room) in rooms.iter().enumerate() {
                assert_only_sealed_messages_pass(&mut ann, &mut bob, *room, &sent[place.saturating_sub(1)..])
                    .await;
            }
            let path = format!("/v1/rooms/{}/uploads?encrypted=true", rooms[0]);
            ann.call("GET", &path, Value::Null).await.expect("encrypted files are accepted");
        }
    }
    nodes.servers.iter().for_each(assert_no_errors);
}

/// Bob writes the last of these texts, and Ann reads all of them.
async fn assert_only_sealed_messages_pass(
    ann: &mut TestDevice,
    bob: &mut TestDevice,
    room: RoomId,
    texts: &[String],
) {
    for person in [&*ann, &*bob] {
        assert_eq!(person.post(room, json!({ "text": "In the clear" })).await.unwrap_err(), "encrypted");
    }
    bob.say(room, texts.last().unwrap()).await;
    assert_eq!(ann.read(room).await, texts);
}

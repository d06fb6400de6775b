//! Encrypted rooms while a cluster goes back to the previous release, and is updated again.

use protocol::RoomId;
use serde_json::{Value, json};

use super::{assert_no_errors, present, start, stop};
use crate::{
    files::with_bucket,
    nodes::Nodes,
    support::{
        POLL, Release,
        keys::{TestDevice, device},
        within,
    },
};

pub(super) async fn go_back_and_update_again() {
    let released = Release::PREVIOUS.program();
    let mut nodes = Nodes::three_with(&with_bucket(&[])).await;
    let person =
        async |place: usize, name| device(&nodes.servers[place].user(name).await).with_new_keys().await;
    let (mut ann, mut bob) = (person(0, "keys.ann").await, person(1, "keys.bob").await);
    let (mut rooms, mut sent) = (vec![ann.direct_room(bob.user).await], Vec::new());
    ann.keys.encrypt(rooms[0], &[bob.user]).await.unwrap();
    let refusals_of_files = [[Some("conflict"), Some("encrypted")], [Some("encrypted"), None]];
    for (program, refusals) in [&*released, present()].into_iter().zip(refusals_of_files) {
        // Ann's server is the last one to change.
        for (servers, refusal) in [1..3, 0..1].into_iter().zip(refusals) {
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
            within("encrypted files wait for all servers", async {
                while ann.call("GET", &path, Value::Null).await.err().as_deref() != refusal {
                    tokio::time::sleep(POLL).await;
                }
            })
            .await;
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

//! Encrypted rooms while a cluster goes back to a release, and is updated again.

use std::path::Path;

use client::Rest;
use protocol::RoomId;
use serde_json::{Value, json};

use super::{assert_no_errors, present, start, stop};
use crate::{
    nodes::Nodes,
    support::{
        Release, Server,
        keys::{TestDevice, device},
    },
};

pub(super) async fn go_back_and_update_again(release: Release) {
    let released = release.program();
    let mut nodes = Nodes::three().await;
    let mut rooms = EncryptedRooms::create(&nodes.servers[0]).await;
    replace(&mut nodes.servers[1..], &released).await;
    assert_it_cannot_be_switched_on(&nodes.servers[0].user("late").await).await;
    replace(&mut nodes.servers[..1], &released).await;
    rooms.assert_nobody_writes().await;
    replace(&mut nodes.servers, present()).await;
    rooms.assert_they_go_on().await;
    nodes.servers.iter().for_each(assert_no_errors);
}

async fn replace(servers: &mut [Server], program: &Path) {
    for server in servers {
        stop(server).await;
        start(server, program);
    }
}

/// People on one server, with a private and a direct room.
struct EncryptedRooms {
    ann: TestDevice,
    bob: TestDevice,
    /// Invited to the private room.
    cleo: TestDevice,
    private: RoomId,
    direct: RoomId,
}

async fn assert_it_cannot_be_switched_on(user: &Rest) {
    let mut user = device(user).with_new_keys().await;
    let room = user.create_room(&[]).await;
    assert_eq!(user.keys.encrypt(room, &[]).await.unwrap_err().code(), "unsupported");
}

impl EncryptedRooms {
    async fn create(server: &Server) -> Self {
        let person = async |name| device(&server.user(name).await).with_new_keys().await;
        let (mut ann, bob, cleo) =
            (person("keys.ann").await, person("keys.bob").await, person("keys.cleo").await);
        let (private, direct) = (ann.create_encrypted_room(&[&bob]).await, ann.direct_room(bob.user).await);
        ann.keys.encrypt(direct, &[bob.user]).await.unwrap();
        ann.moderate(private, cleo.user, "invite").await.unwrap();
        ann.keys.add(private, &[cleo.user]).await.unwrap();
        ann.say(private, "Before").await;
        ann.say(direct, "Before").await;
        Self { ann, bob, cleo, private, direct }
    }

    /// With released servers only. Removes Cleo.
    async fn assert_nobody_writes(&self) {
        let Self { ann, bob, cleo, private, direct } = self;
        cleo.call("POST", &format!("/v1/rooms/{private}/join"), Value::Null).await.unwrap();
        for (action, method) in [("mute", "PUT"), ("unmute", "DELETE")] {
            ann.moderate(*private, bob.user, action).await.unwrap();
            ann.call(method, &format!("/v1/me/blocks/{}", bob.user), Value::Null).await.unwrap();
        }
        for (room, people, code) in
            [(private, &[ann, bob, cleo][..], "blocked"), (direct, &[ann, bob], "muted")]
        {
            for person in people {
                assert_eq!(person.post(*room, json!({ "text": "In the clear" })).await.unwrap_err(), code);
                person.get(&format!("/v1/rooms/{room}/entries")).await;
                person.get("/v1/rooms").await;
            }
        }
        ann.moderate(*private, cleo.user, "kick").await.unwrap();
    }

    /// After the next update.
    async fn assert_they_go_on(&mut self) {
        assert!(self.ann.needs_commit(self.private).await, "a released server has removed Cleo");
        for room in [self.private, self.direct] {
            assert_eq!(
                self.bob.post(room, json!({ "text": "In the clear" })).await.unwrap_err(),
                "encrypted"
            );
            self.bob.say(room, "After").await;
            assert_eq!(self.ann.read(room).await, ["Before", "After"]);
        }
    }
}

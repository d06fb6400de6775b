//! Profiles of authors through the socket.

use serde_json::json;

use crate::support::{
    rest::server,
    socket::{SocketClient, gateway_of},
};

#[tokio::test]
async fn a_reader_gets_the_profiles_of_an_open_room_and_hears_of_their_changes() {
    let server = server().await;
    let (ann, room) = server.ann_and_room().await;
    let (bob, eve) = (server.new_member(&ann, room, "bob").await, server.sign_up("eve").await);
    let gateway = gateway_of(&server).await;
    let identify = json!({ "type": "identify", "token": bob.token });
    let mut reader = SocketClient::identified_by(&gateway, identify).await;
    reader.receive("heads").await;
    let request = json!({ "type": "authors", "id": 7, "room": room, "users": [ann.id, eve.id] });
    reader.send_frame(request.clone()).await;
    assert_eq!(reader.receive("error").await["message"], "the room is not open");
    reader.send_frame(json!({ "type": "open", "id": 1, "room": room })).await;
    reader.receive("opened").await;
    reader.send_frame(json!({ "type": "authors", "id": 8, "room": room, "users": vec![ann.id; 21] })).await;
    assert_eq!(reader.receive("error").await["code"], "too_many");
    for status in ["At lunch", "Back"] {
        let profile = server.get(&format!("/v1/users/{}", ann.id)).by(&bob).send().await.expect(200).json();
        reader.send_frame(request.clone()).await;
        assert_eq!(
            reader.receive("profiles").await,
            json!({ "type": "profiles", "id": 7, "users": [profile] })
        );
        server.put("/v1/me/status").by(&ann).json(json!({ "text": status })).send().await.expect(204);
        assert_eq!(reader.receive("changed").await["profiles"], json!([ann.id]));
    }
}

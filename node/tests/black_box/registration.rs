//! Who can create an account, and under which names the server is reached.

use client::rest::HttpMethod;
use serde_json::{Value, json};
use tokio::{
    io::{AsyncReadExt, AsyncWriteExt},
    net::TcpStream,
};

use crate::support::{PASSWORD, Server, administrators::done, within};

async fn register(server: &Server, name: &str, invite: Option<&Value>) -> u16 {
    let body = json!({ "name": name, "password": PASSWORD, "invite": invite });
    server.rest().call(HttpMethod::POST, "/v1/accounts", Some(body)).await.unwrap().status
}

/// The parts of an invitation link.
fn parts(url: &Value) -> Value {
    let mut parts = url.as_str().unwrap().rsplit('/');
    let (secret, room) = (parts.next().unwrap(), parts.next().unwrap());
    json!({ "room": room, "secret": secret })
}

#[tokio::test]
async fn people_with_a_link_of_an_administrator_create_accounts() {
    let mut server = Server::start(&[("AUTH__REGISTRATION", "invited")]);
    assert!(server.log().contains("people need an invitation link"), "{}", server.log());
    assert_eq!(register(&server, "alice", None).await, 403);
    let made = server.admin(&["create-invite", "--max-uses", "2"], "");
    assert!(made[0]["url"].as_str().unwrap().starts_with(&format!("{}/#/invite/", server.url())));
    let invite = parts(&made[0]["url"]);
    assert_eq!(register(&server, "alice", Some(&invite)).await, 201);
    let listed = server.admin(&["list-invites"], "");
    assert_eq!((&listed[0]["invite"], &listed[0]["uses"]), (&made[0]["invite"], &json!(1)));
    assert!(listed[0].get("url").is_none(), "the secret is shown once");
    server.admin(&["revoke-invite", made[0]["invite"].as_str().unwrap()], "");
    assert_eq!(register(&server, "bob", Some(&invite)).await, 410);
    assert!(server.admin(&["list-invites"], "").is_empty());
    assert!(server.admin_error(&["revoke-invite", &format!("{:032x}", 1)], "").contains("no invitation"));
    server.signal("INT");
    server.ended().await;
    let offline = server.admin(&["--offline", "create-invite"], "");
    server.run();
    assert_eq!(register(&server, "bob", Some(&parts(&offline[0]["url"]))).await, 201);
}

#[tokio::test]
async fn links_end_with_the_account_and_do_not_come_back_with_it() {
    let server = Server::start(&[("AUTH__REGISTRATION", "invited")]);
    server.admin(&["create-user", "alice"], &format!("{PASSWORD}\n"));
    let alice = server.rest().sign_in("alice", PASSWORD).await.unwrap();
    let path = format!("/v1/rooms/{}/invites", alice.create_room("Garden").await.unwrap());
    let invite = parts(&alice.call(HttpMethod::POST, &path, None).await.unwrap().body["url"]);
    assert_eq!(register(&server, "bob", Some(&invite)).await, 201);
    for command in ["disable", "enable"] {
        server.admin(&[command, "alice"], "");
        assert_eq!(register(&server, "eve", Some(&invite)).await, 410, "after {command}");
    }
}

#[tokio::test]
async fn on_a_closed_server_only_administrators_create_accounts() {
    let server = Server::start(&[("AUTH__REGISTRATION", "closed")]);
    assert!(server.log().contains("only administrators create accounts"), "{}", server.log());
    assert_eq!(register(&server, "alice", None).await, 403);
    assert!(server.admin_error(&["create-invite"], "").contains("auth.registration"));
    server.admin(&["create-user", "alice"], &format!("{PASSWORD}\n"));
    server.rest().sign_in("alice", PASSWORD).await.unwrap();
}

#[tokio::test]
async fn a_server_that_others_can_reach_admits_only_invited_people_until_somebody_opens_it() {
    let proxy = ("LISTEN__TRUSTED_PROXIES", "127.0.0.1/32");
    let server = Server::start(&[proxy]);
    assert_eq!(register(&server, "eve", None).await, 403);
    server.admin(&["create-user", "alice"], &format!("{PASSWORD}\n"));
    server.admin(&["appoint", "alice"], "");
    let alice = server.rest().sign_in("alice", PASSWORD).await.unwrap();
    for (change, status) in [(json!({ "name": "Bakery" }), 403), (json!({ "registration": "open" }), 201)] {
        done(&alice, "PATCH /v1/admin/settings", change).await;
        assert_eq!(register(&server, "eve", None).await, status);
    }
    assert_eq!(register(&Server::start(&[proxy, ("AUTH__REGISTRATION", "open")]), "eve", None).await, 201);
}

#[tokio::test]
async fn a_request_through_a_tunnel_closes_registration() {
    let server = Server::start(&[]);
    assert_eq!(register(&server, "alice", None).await, 201);
    status(&server, "/v1/registration", "tunnel.example").await;
    assert_eq!(register(&server, "eve", None).await, 403);
}

/// The status of a request with this `Host` header.
async fn status(server: &Server, path: &str, host: &str) -> String {
    let (_, address) = server.url().split_once("//").unwrap();
    let mut socket = TcpStream::connect(address).await.unwrap();
    let request = format!("GET {path} HTTP/1.1\r\nhost: {host}\r\nconnection: close\r\n\r\n");
    socket.write_all(request.as_bytes()).await.unwrap();
    let mut answer = String::new();
    within("the answer", socket.read_to_string(&mut answer)).await.unwrap();
    answer.split(' ').nth(1).unwrap().to_owned()
}

#[tokio::test]
async fn a_page_elsewhere_can_not_point_its_name_at_a_server_on_this_machine() {
    let server = Server::start(&[("LISTEN__HOSTS", "other.example")]);
    let (_, port) = server.url().rsplit_once(':').unwrap();
    for path in ["/", "/v1/registration", "/v1/socket"] {
        assert_eq!(status(&server, path, &format!("page.example:{port}")).await, "421", "{path}");
    }
    for host in ["localhost", "127.0.0.1", "[::1]", "other.example"] {
        assert_eq!(status(&server, "/v1/registration", &format!("{host}:{port}")).await, "200", "{host}");
    }
    assert_eq!(status(&server, "/v1/registration", "chat.example").await, "200", "through a proxy");
}

//! Uploads and downloads over plain HTTP connections, which may break.

use std::collections::BTreeMap;

use client::{Rest, rest::HttpMethod};
use data_encoding::BASE64;
use protocol::{RoomId, Seq};
use serde_json::{Value, json};
use tokio::{
    io::{AsyncReadExt, AsyncWriteExt},
    net::TcpStream,
};

use super::{POLL, Server, within};

/// An answer.
#[derive(Debug)]
pub(crate) struct HttpAnswer {
    pub(crate) status: u16,
    /// By their names in lower case.
    pub(crate) headers: BTreeMap<String, String>,
    pub(crate) body: Vec<u8>,
}

impl HttpAnswer {
    pub(crate) fn json(&self) -> Value {
        serde_json::from_slice(&self.body).unwrap()
    }
}

/// Sends a request on a connection of its own, with the first `sent` bytes of the body.
async fn begin(
    server: &Server,
    (method, path): (&str, &str),
    headers: &[(&str, &str)],
    body: &[u8],
    sent: usize,
) -> TcpStream {
    let host = server.url().split_once("//").unwrap().1;
    let mut socket = TcpStream::connect(host).await.unwrap();
    let mut head = format!("{method} {path} HTTP/1.1\r\nhost: {host}\r\nconnection: close\r\n");
    for (name, value) in headers {
        head += &format!("{name}: {value}\r\n");
    }
    head += &format!("content-length: {}\r\n\r\n", body.len());
    socket.write_all(head.as_bytes()).await.unwrap();
    socket.write_all(&body[..sent]).await.unwrap();
    socket
}

/// Sends a request, and waits for the answer.
pub(crate) async fn ask(
    server: &Server,
    request: (&str, &str),
    headers: &[(&str, &str)],
    body: &[u8],
) -> HttpAnswer {
    let mut socket = begin(server, request, headers, body, body.len()).await;
    let mut answer = Vec::new();
    within("an answer", socket.read_to_end(&mut answer)).await.unwrap();
    let end = answer.windows(4).position(|four| four == b"\r\n\r\n").unwrap();
    let head = String::from_utf8(answer[..end].to_vec()).unwrap();
    let mut lines = head.lines();
    let status = lines.next().unwrap().split(' ').nth(1).unwrap().parse().unwrap();
    let headers = lines.filter_map(|line| line.split_once(": "));
    let headers = headers.map(|(name, value)| (name.to_lowercase(), value.to_owned())).collect();
    HttpAnswer { status, headers, body: answer[end + 4..].to_vec() }
}

/// An upload that can go on at any server.
pub(crate) struct Upload {
    path: String,
    token: String,
}

impl Upload {
    pub(crate) async fn begin(
        server: &Server,
        person: &Rest,
        room: RoomId,
        name: &str,
        length: usize,
    ) -> Self {
        let token = format!("Bearer {}", person.session().access_token);
        let (length, name) = (length.to_string(), format!("filename {}", BASE64.encode(name.as_bytes())));
        let headers = [
            ("authorization", token.as_str()),
            ("tus-resumable", "1.0.0"),
            ("upload-length", &length),
            ("upload-metadata", &name),
        ];
        let begun = ask(server, ("POST", &format!("/v1/rooms/{room}/uploads")), &headers, b"").await;
        assert_eq!(begun.status, 201, "{begun:?}");
        let path = begun.headers["location"].clone();
        Self { path, token }
    }

    /// Sends `POST` in place of another method.
    pub(crate) async fn post_as(&self, server: &Server, method: &str, body: &[u8]) -> HttpAnswer {
        let headers = self.headers("0");
        let mut headers: Vec<_> = headers.iter().map(|(name, value)| (*name, value.as_str())).collect();
        headers.push(("x-http-method-override", method));
        ask(server, ("POST", &self.path), &headers, body).await
    }

    /// Where to go on.
    pub(crate) async fn offset(&self, server: &Server) -> usize {
        let headers = [("authorization", self.token.as_str()), ("tus-resumable", "1.0.0")];
        let head = ask(server, ("HEAD", &self.path), &headers, b"").await;
        assert_eq!(head.status, 200, "{head:?}");
        head.headers["upload-offset"].parse().unwrap()
    }

    /// Sends all bytes from `offset` on.
    pub(crate) async fn append(&self, server: &Server, bytes: &[u8], offset: usize) -> HttpAnswer {
        let headers = self.headers(&offset.to_string());
        let headers: Vec<_> = headers.iter().map(|(name, value)| (*name, value.as_str())).collect();
        ask(server, ("PATCH", &self.path), &headers, &bytes[offset..]).await
    }

    /// Sends `sent` bytes from `offset` on, and waits until the server has stored them. The connection breaks when it is dropped.
    pub(crate) async fn append_part(
        &self,
        server: &Server,
        bytes: &[u8],
        offset: usize,
        sent: usize,
    ) -> TcpStream {
        let headers = self.headers(&offset.to_string());
        let headers: Vec<_> = headers.iter().map(|(name, value)| (*name, value.as_str())).collect();
        let connection = begin(server, ("PATCH", &self.path), &headers, &bytes[offset..], sent).await;
        within("stored bytes", async {
            while self.offset(server).await < offset + sent {
                tokio::time::sleep(POLL).await;
            }
        })
        .await;
        connection
    }

    fn headers(&self, offset: &str) -> [(&'static str, String); 4] {
        [
            ("authorization", self.token.clone()),
            ("tus-resumable", "1.0.0".to_owned()),
            ("content-type", "application/offset+octet-stream".to_owned()),
            ("upload-offset", offset.to_owned()),
        ]
    }

    /// Waits until the file can be sent, and returns its descriptor.
    pub(crate) async fn file(&self, server: &Server) -> Value {
        within("the file", async {
            loop {
                let headers = [("authorization", self.token.as_str())];
                let upload = ask(server, ("GET", &self.path), &headers, b"").await.json();
                match upload["state"].as_str() {
                    Some("ready") => return upload["file"].clone(),
                    Some("processing") => {}
                    _ => panic!("{upload}"),
                }
            }
        })
        .await
    }
}

/// Uploads a whole file.
pub(crate) async fn upload(server: &Server, person: &Rest, room: RoomId, name: &str, bytes: &[u8]) -> Value {
    let upload = Upload::begin(server, person, room, name, bytes.len()).await;
    let answer = upload.append(server, bytes, 0).await;
    assert_eq!(answer.status, 204, "{answer:?}");
    upload.file(server).await
}

/// Sends a message that shows a file.
pub(crate) async fn send_file(person: &Rest, room: RoomId, file: &Value) -> Seq {
    let body = json!({ "kind": "message", "body": { "text": "", "files": [file] } });
    let sent = person.call(HttpMethod::POST, &format!("/v1/rooms/{room}/entries"), Some(body)).await.unwrap();
    sent.body["seq"].as_u64().unwrap()
}

/// The address of a file in a message, if this user may open it.
pub(crate) async fn link(person: &Rest, room: RoomId, seq: Seq, file: &Value) -> Option<Value> {
    let wanted = json!({ "files": [{ "seq": seq, "file": file["id"] }] });
    let links =
        person.call(HttpMethod::POST, &format!("/v1/rooms/{room}/links"), Some(wanted)).await.unwrap();
    links.body["links"].get(0).cloned()
}

/// Opens a file by its address.
pub(crate) async fn open(server: &Server, url: &str) -> HttpAnswer {
    ask(server, ("GET", url), &[], b"").await
}

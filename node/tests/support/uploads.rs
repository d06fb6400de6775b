//! Uploads and downloads over plain HTTP connections, which may break.

use std::{
    collections::BTreeMap,
    sync::atomic::{AtomicU64, Ordering},
};

use client::{Rest, rest::HttpMethod};
use data_encoding::BASE64;
use protocol::{RoomId, Seq};
use rookery_test_support::Random;
use serde_json::{Value, json};
use tokio::{
    io::{AsyncReadExt, AsyncWriteExt},
    net::TcpStream,
};

use super::{POLL, Server, within};

/// The status with which a server asks to try again, for example while its database is slow or a room moves.
const UNAVAILABLE: u16 = 503;

/// A picture with one pixel.
pub(crate) const GIF: &[u8] =
    b"GIF89a\x01\0\x01\0\x80\0\0colour\x2c\0\0\0\0\x01\0\x01\0\0\x02\x02\x44\x01\0\x3b";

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
    // A server that refuses the request may close the connection before it has read the body.
    let _ = socket.write_all(&body[..sent]).await;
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
    within("an answer", read_answer(&mut socket)).await.expect("an answer")
}

/// Repeats a request while it gets 503.
pub(crate) async fn ask_until_available(
    server: &Server,
    request: (&str, &str),
    headers: &[(&str, &str)],
    body: &[u8],
) -> HttpAnswer {
    within("an available server", async {
        loop {
            let answer = ask(server, request, headers, body).await;
            if answer.status != UNAVAILABLE {
                return answer;
            }
            tokio::time::sleep(POLL).await;
        }
    })
    .await
}

/// `None` if the connection breaks first.
async fn read_answer(socket: &mut TcpStream) -> Option<HttpAnswer> {
    let mut answer = Vec::new();
    socket.read_to_end(&mut answer).await.ok()?;
    let end = answer.windows(4).position(|four| four == b"\r\n\r\n")?;
    let head = String::from_utf8(answer[..end].to_vec()).unwrap();
    let mut lines = head.lines();
    let status = lines.next().unwrap().split(' ').nth(1).unwrap().parse().unwrap();
    let headers = lines.filter_map(|line| line.split_once(": "));
    let headers = headers.map(|(name, value)| (name.to_lowercase(), value.to_owned())).collect();
    Some(HttpAnswer { status, headers, body: answer[end + 4..].to_vec() })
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
        let head = ask_until_available(server, ("HEAD", &self.path), &headers, b"").await;
        assert_eq!(head.status, 200, "{head:?}");
        head.headers["upload-offset"].parse().unwrap()
    }

    /// Sends all bytes from `offset` on. After a 503 it asks where to go on, as clients have to.
    pub(crate) async fn append(&self, server: &Server, bytes: &[u8], mut offset: usize) -> HttpAnswer {
        within("the end of the upload", async {
            loop {
                let mut connection = self.begin_append(server, bytes, offset, bytes.len()).await;
                match read_answer(&mut connection).await.filter(|answer| answer.status != UNAVAILABLE) {
                    Some(answer) => return answer,
                    None => offset = self.offset(server).await,
                }
            }
        })
        .await
    }

    /// Sends `sent` bytes from `offset` on, and waits until the server has stored them. The connection breaks when it is dropped.
    pub(crate) async fn append_part(
        &self,
        server: &Server,
        bytes: &[u8],
        offset: usize,
        sent: usize,
    ) -> TcpStream {
        let end = offset + sent;
        let mut connection = self.begin_append(server, bytes, offset, end).await;
        within("stored bytes", async {
            while self.offset(server).await < end {
                if tokio::time::timeout(POLL, connection.peek(&mut [0])).await.is_ok() {
                    let refusal = read_answer(&mut connection).await;
                    assert!(
                        refusal.as_ref().is_none_or(|answer| answer.status == UNAVAILABLE),
                        "{refusal:?}"
                    );
                    connection = self.begin_append(server, bytes, self.offset(server).await, end).await;
                }
            }
        })
        .await;
        connection
    }

    /// Announces all bytes from `offset` on, and sends those before `end`.
    async fn begin_append(&self, server: &Server, bytes: &[u8], offset: usize, end: usize) -> TcpStream {
        let headers = self.headers(&offset.to_string());
        let headers: Vec<_> = headers.iter().map(|(name, value)| (*name, value.as_str())).collect();
        begin(server, ("PATCH", &self.path), &headers, &bytes[offset..], end - offset).await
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
                let upload = ask_until_available(server, ("GET", &self.path), &headers, b"").await.json();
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
    static NEXT_WRITER: AtomicU64 = AtomicU64::new(0xf11e);
    let writer = Random(NEXT_WRITER.fetch_add(1, Ordering::Relaxed)).writer();
    let entry =
        json!({ "kind": "message", "body": { "text": "", "files": [file] }, "writer": writer, "n": 1 });
    post_until_available(person, &format!("/v1/rooms/{room}/entries"), entry).await["seq"].as_u64().unwrap()
}

async fn post_until_available(person: &Rest, path: &str, body: Value) -> Value {
    within("an available server", async {
        loop {
            let answer = person.call(HttpMethod::POST, path, Some(body.clone())).await.unwrap();
            if answer.status != UNAVAILABLE {
                return answer.body;
            }
            tokio::time::sleep(POLL).await;
        }
    })
    .await
}

/// The address of a file in a message, if this user may open it.
pub(crate) async fn link(person: &Rest, room: RoomId, seq: Seq, file: &Value) -> Option<Value> {
    let wanted = json!({ "files": [{ "seq": seq, "file": file["id"] }] });
    post_until_available(person, &format!("/v1/rooms/{room}/links"), wanted).await["links"].get(0).cloned()
}

/// Opens a file by its address.
pub(crate) async fn open(server: &Server, url: &str) -> HttpAnswer {
    ask_until_available(server, ("GET", url), &[], b"").await
}

//! Streamed messages on the Rust SDK: a bot writes them, and a member reads and stops them.

use std::{convert::Infallible, time::Duration};

use client::{
    Bot, BotAnswer, Client, Events, Rest,
    rest::HttpMethod,
    streamed::{NewStream, StreamItem, StreamWriter, UnfinishedMessage, UnfinishedMessages},
};
use futures_util::{Stream, stream};
use protocol::{Encoding, RoomId, Seq, streamed::EndReason};
use serde_json::{Value, json};
use tokio::sync::mpsc;

use crate::support::{Server, programs::create, within};

/// A room with a bot, and its owner, who has it open.
struct Desk {
    server: Server,
    ada: Rest,
    bot: Rest,
    room: RoomId,
    _client: Client,
    events: Events,
    unfinished: UnfinishedMessages,
}

impl Desk {
    async fn start(encoding: Encoding) -> Self {
        let server = Server::start(&[]);
        let ada = server.user("ada").await;
        let room = ada.create_room("Desk").await.unwrap();
        let bot = create(&ada, "/v1/bots", json!({ "name": "desk" })).await;
        let path = format!("/v1/bots/{}", bot["id"].as_str().unwrap());
        ada.fetch::<Value>(HttpMethod::PUT, &format!("{path}/rooms/{room}"), None).await.unwrap();
        let token = create(&ada, &format!("{path}/tokens"), json!({ "scopes": ["read", "write"] })).await;
        let bot = server.rest().sign_in_with_token(token["token"].as_str().unwrap()).await.unwrap();
        let client = Client::builder(ada.clone()).encoding(encoding).streamed().start().unwrap();
        let events = client.events();
        client.open(room);
        Self { server, ada, bot, room, _client: client, events, unfinished: UnfinishedMessages::default() }
    }

    async fn post(&self, entry: Value) -> Seq {
        let path = format!("/v1/rooms/{}/entries", self.room);
        self.ada.fetch::<Value>(HttpMethod::POST, &path, Some(entry)).await.unwrap()["seq"].as_u64().unwrap()
    }

    /// Waits until the owner sees an unfinished message with this text, or none.
    async fn shows(&mut self, text: Option<&str>) -> Option<UnfinishedMessage> {
        loop {
            let shown = self.unfinished.of(self.room).first();
            if shown.map(|one| one.message.text.as_str()) == text {
                return shown.cloned();
            }
            let event = within(&format!("the text {text:?}"), self.events.next()).await.unwrap();
            self.unfinished.apply(&event, Duration::ZERO);
        }
    }

    /// The text and end of each of the bot's messages.
    async fn stored(&self) -> Vec<[String; 2]> {
        let log = self.ada.log(self.room).await.unwrap().into_iter();
        let own = log.filter(|entry| entry.kind.is_message() && entry.from == self.bot.session().user.id);
        let bodies = own.map(|entry| entry.body.unwrap().parse::<Value>().unwrap());
        bodies
            .map(|body| {
                [&body["text"], &body["streamed"]["end"]].map(|field| field.as_str().unwrap().to_owned())
            })
            .collect()
    }
}

/// A stream whose items the test sends.
fn model() -> (mpsc::Sender<StreamItem>, impl Stream<Item = StreamItem>) {
    let (sender, mut items) = mpsc::channel(4);
    (sender, stream::poll_fn(move |context| items.poll_recv(context)))
}

#[tokio::test]
async fn a_bots_answer_grows_in_its_thread_until_it_is_stopped() {
    let mut desk = Desk::start(Encoding::MessagePack).await;
    let root = desk.post(json!({ "kind": "message", "body": { "text": "Order 17" } })).await;
    desk.post(json!({ "kind": "reply", "target": root, "body": { "text": "Where?", "thread": true } })).await;
    let (bot, (model, items)) = (Bot::new(desk.bot.clone()).unwrap(), model());
    let (room, mut answer) = (desk.room, Some(BotAnswer::stream(items)));
    let answering = tokio::spawn(async move {
        bot.answer(room, async move |message| Ok(answer.take_if(|_| message.text == "Where?"))).await
    });

    model.try_send(StreamItem::Status("Searching…".to_owned())).unwrap();
    assert_eq!(desk.shows(Some("")).await.unwrap().status.unwrap(), "Searching…");
    model.try_send(Ok::<_, Infallible>("On its").into()).unwrap();
    let shown = desk.shows(Some("On its")).await.unwrap();
    assert_eq!((shown.status, shown.asked_by), (None, Some(desk.ada.session().user.id)));
    assert_eq!(shown.message.thread.unwrap().root, root);

    desk.ada.stop_stream(room, shown.id).await.unwrap();
    within("the drop of the stream", model.closed()).await;
    desk.shows(None).await;
    assert_eq!(desk.stored().await, [["On its", "stopped"]]);
    assert!(!answering.is_finished());
}

#[tokio::test]
async fn a_long_message_survives_a_killed_server_and_is_stored_once() {
    let mut desk = Desk::start(Encoding::Json).await;
    let (writer, message) = (StreamWriter::new(desk.bot.clone()), NewStream::new(desk.room, "report/17 é"));
    // Without a space, the first part is filled to its capacity.
    let ((model, items), rest) = (model(), "\"é".repeat(5_000));
    let (sent, ()) = tokio::join!(within("the end", writer.send(&message, items)), async {
        model.try_send("One".into()).unwrap();
        desk.shows(Some("One")).await;
        desk.server.kill();
        model.try_send("Two".into()).unwrap();
        desk.server.run();
        desk.shows(Some("OneTwo")).await;
        model.try_send(rest.as_str().into()).unwrap();
        drop(model);
    });
    let sent = sent.unwrap();
    assert_eq!((sent.seqs.len(), sent.end), (2, Some(EndReason::Finished)));
    assert_eq!(writer.send(&message, stream::iter(["Another text"])).await.unwrap(), sent);
    let (text, ends): (String, Vec<String>) =
        desk.stored().await.into_iter().map(|[text, end]| (text, end)).unzip();
    assert_eq!(text, format!("OneTwo{rest}"));
    assert_eq!(ends, ["continued", "finished"]);
}

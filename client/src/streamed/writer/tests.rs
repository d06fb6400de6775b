//! A writer against scripted responses, with a paused clock.

use futures_util::{future::join_all, stream};
use protocol::Seq;
use serde_json::Value;
use tokio::io::{AsyncBufReadExt, AsyncReadExt, AsyncWriteExt, BufReader, DuplexStream};

use super::*;
use crate::net::{self, Server};

/// The path and body of each request.
type Log = Arc<Mutex<Vec<(String, Value)>>>;

async fn read_request(connection: &mut BufReader<DuplexStream>) -> (String, Value) {
    let mut head = String::new();
    while connection.read_line(&mut head).await.unwrap() > 2 {}
    let length = head.lines().find_map(|line| line.strip_prefix("content-length: ")).unwrap_or("0");
    let mut body = vec![0; length.parse().unwrap()];
    connection.read_exact(&mut body).await.unwrap();
    (head.split(' ').nth(1).unwrap().to_owned(), serde_json::from_slice(&body).unwrap_or_default())
}

/// A writer whose server calls `respond` for each addition and each other request. After a null, it does not respond.
fn served_by(respond: impl FnMut(&Value) -> Value + Send + 'static) -> (StreamWriter, Log) {
    let (respond, log) = (Arc::new(Mutex::new(respond)), Log::default());
    let requests = Arc::clone(&log);
    let server = Server::through(move || {
        let (client, connection) = tokio::io::duplex(4_096);
        let (respond, log, mut connection) =
            (Arc::clone(&respond), Arc::clone(&log), BufReader::new(connection));
        tokio::spawn(async move {
            let (path, body) = read_request(&mut connection).await;
            let respond = |request: &Value| respond.lock().unwrap()(request);
            let response = match body["additions"].as_array() {
                Some(additions) => json!({ "results": additions.iter().map(respond).collect::<Value>() }),
                None => respond(&body),
            };
            log.lock().unwrap().push((path, body));
            if response["results"] == json!([null]) {
                std::future::pending::<()>().await;
            }
            let response =
                format!("HTTP/1.1 {} X\r\n\r\n{response}", response["status"].as_u64().unwrap_or(200));
            connection.write_all(response.as_bytes()).await.unwrap();
        });
        Box::pin(async { Ok(Box::new(client) as Box<dyn net::Stream>) })
    });
    (StreamWriter::new(Rest::new(server)), requests)
}

fn scripted(responses: Vec<Value>) -> (StreamWriter, Log) {
    let mut responses = responses.into_iter();
    served_by(move |_| responses.next().unwrap())
}

fn open(length: usize) -> Value {
    json!({ "state": "open", "stream": "s", "length": length, "capacity": 100 })
}

fn state(state: &str) -> Value {
    json!({ "state": state, "stream": "s" })
}

fn ended(seq: Seq, end: &str, text: &str) -> Value {
    json!({ "state": "ended", "seq": seq, "end": end, "text": text })
}

fn message() -> NewStream {
    NewStream::new("r", "answer-1").reply_to(1)
}

/// A field of all additions that have it.
fn sent(log: &Log, field: &str) -> Vec<Value> {
    log.lock().unwrap().iter().filter_map(|(_, body)| body["additions"][0].get(field).cloned()).collect()
}

fn hanging(text: &'static str) -> Source<'static> {
    source_of(stream::iter([text]).chain(stream::pending()))
}

#[tokio::test(start_paused = true)]
async fn a_writer_repeats_what_a_failed_server_has_lost_and_notices_a_stop() {
    let (busy, stopped) = (json!({ "state": "refused", "code": "unavailable" }), ended(2, "stopped", ""));
    let (writer, log) =
        scripted(vec![open(0), open(3), Value::Null, busy, open(1), stopped.clone(), stopped]);
    let result = timeout(Duration::from_secs(4), writer.send(&message(), hanging("abc"))).await.unwrap();
    assert_eq!(result.unwrap(), SentStream { seqs: vec![2], end: Some(EndReason::Stopped) });
    assert_eq!(sent(&log, "text"), ["abc", "", "", "", "bc"]);
}

#[tokio::test(start_paused = true)]
async fn a_waiting_copy_never_polls_its_stream() {
    let done = ended(2, "finished", "");
    let (writer, _) = scripted(vec![state("held"), state("held"), done.clone(), done]);
    let items = stream::repeat_with(|| -> String { panic!("the stream was polled") });
    assert_eq!(writer.send(&message(), items).await.unwrap().seqs, [2]);
}

#[tokio::test(start_paused = true)]
async fn a_copy_takes_over_a_later_part_without_repeating_the_stored_text() {
    let (first, stopped) = (ended(2, "continued", "one "), ended(3, "stopped", ""));
    let (writer, log) =
        scripted(vec![first, state("held"), state("vacant"), open(0), stopped.clone(), stopped]);
    assert_eq!(writer.send(&message(), hanging("one two")).await.unwrap().seqs, [2, 3]);
    assert_eq!(sent(&log, "text"), ["two"]);
    assert_eq!(log.lock().unwrap()[3].0, "/v1/rooms/r/streams/answer-1.2");
}

#[tokio::test(start_paused = true)]
async fn a_replaced_writer_waits_for_the_end_unless_it_can_get_a_new_stream() {
    for (on_failure, requests) in [(OnFailure::End, 6), (OnFailure::Repeat, 4)] {
        let end = ended(2, "interrupted", "");
        let (writer, log) =
            scripted(vec![open(0), state("held"), state("held"), state("vacant"), end.clone(), end]);
        let result = writer.write(&message(), hanging("a"), on_failure).await.unwrap();
        assert_eq!((result.is_ok(), log.lock().unwrap().len()), (on_failure == OnFailure::End, requests));
    }
}

#[tokio::test(start_paused = true)]
async fn a_failed_stream_interrupts_its_message_unless_it_is_repeated() {
    for (on_failure, ends) in [(OnFailure::End, vec!["interrupted"]), (OnFailure::Repeat, vec![])] {
        let end = ended(2, "interrupted", "");
        let (writer, log) = scripted(vec![open(0), end.clone(), end]);
        let items = source_of(stream::iter([Err::<String, _>(anyhow!("no model"))]));
        let error = writer.write(&message(), items, on_failure).await.unwrap().unwrap_err();
        assert_eq!(error.to_string(), "no model");
        assert_eq!(sent(&log, "end"), ends);
    }
}

#[tokio::test(start_paused = true)]
async fn an_endless_text_is_interrupted_in_its_last_part() {
    let part = |end| [open(0), ended(2, end, ""), ended(2, end, &"x".repeat(100))];
    let ends: Vec<_> = std::iter::repeat_n("continued", MAX_PARTS - 1).chain(["interrupted"]).collect();
    let (writer, log) = scripted(ends.iter().copied().flat_map(part).collect());
    let error = writer.send(&message(), stream::repeat("x".repeat(100_000))).await.unwrap_err();
    assert!(error.is::<TooLong>(), "{error}");
    assert_eq!(sent(&log, "end"), ends);
}

#[tokio::test(start_paused = true)]
async fn a_refused_start_is_an_error_and_sends_no_text() {
    for refusal in [json!({ "status": 409, "code": "conflict" }), json!({ "status": 404 })] {
        let (writer, log) = scripted(vec![refusal]);
        assert!(writer.send(&message(), stream::iter(["a", "b"])).await.unwrap_err().is::<Refusal>());
        assert_eq!(log.lock().unwrap().len(), 1);
    }
}

#[tokio::test(start_paused = true)]
async fn an_encrypted_room_gets_no_text() {
    let (plain, encrypted) = (json!({}), json!({ "encrypted": true }));
    let refusal = json!({ "status": 409, "code": "encrypted" });
    for responses in [vec![encrypted], vec![plain, refusal]] {
        let (writer, log) = scripted(responses);
        let message = NewStream::new(RoomId::from_u128(1), "answer-1");
        let error = writer.send(&message, stream::iter(["secret"])).await.unwrap_err();
        assert_eq!(error.downcast_ref::<Refusal>().unwrap().code, Some(ErrorCode::Encrypted));
        assert!(!format!("{log:?}").contains("secret"));
    }
}

#[tokio::test(start_paused = true)]
async fn many_messages_share_few_requests() {
    let (writer, log) = served_by(|request| match request.get("stream") {
        Some(_) => state("ended"),
        None => json!({ "state": "open", "stream": request["lease"], "capacity": 100 }),
    });
    let messages: Vec<_> = (0..300).map(|id| NewStream::new("r", id)).collect();
    assert!(
        join_all(messages.iter().map(|one| writer.send(one, hanging("a")))).await.iter().all(Result::is_ok)
    );
    let log = log.lock().unwrap();
    let sizes: Vec<_> =
        log.iter().filter_map(|(_, body)| body["additions"].as_array()).map(Vec::len).collect();
    assert!(sizes.len() <= 3 && sizes.iter().all(|size| *size <= 256), "{sizes:?}");
}

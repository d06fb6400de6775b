//! A streamed answer is unfinished during every step. Afterwards its writer goes on, and the room has the answer exactly once.

use serde_json::{Value, json};

use crate::{accounts::SHOP, installation::Installation};

const LEASE: &str = "11111111111111111111111111111111";
const BEGINNING: &str = "On its ";
const WHOLE: &str = "On its way";

impl Installation {
    pub(crate) async fn finish_and_begin_answers(&mut self) {
        let next = self.marker("answer");
        if let Some(id) = self.model.unfinished_answer.replace(next.clone()) {
            self.write_answer(&id, json!({ "text": WHOLE, "end": "finished" })).await;
            self.check_answer(&id).await;
        }
        self.write_answer(&next, json!({ "text": BEGINNING })).await;
    }

    /// The backup's answer has ended since, and may have been deleted. From a checkpoint, the server would post it again.
    pub(crate) async fn check_no_answer_is_unfinished(&self) {
        let dump = self.storage.dump().await;
        if dump["document"].iter().any(|row| row.get("kind") == "unfinished_message") {
            self.violations.add("a restore brings back the checkpoint of an ended answer".to_owned());
        }
    }

    async fn write_answer(&self, id: &str, mut addition: Value) {
        let start = json!({ "lease": LEASE, "data": { "answer": id } });
        let started = self.send(SHOP, &format!("PUT /v1/backend/rooms/desk/streams/{id}"), start).await;
        if started["state"] == "open" {
            addition["stream"] = started["stream"].clone();
            (addition["lease"], addition["offset"]) = (LEASE.into(), 0.into());
            self.send(SHOP, "POST /v1/backend/streams", json!({ "additions": [addition] })).await;
        }
    }

    async fn check_answer(&self, id: &str) {
        let page = self.ask(SHOP, "GET /v1/backend/rooms/desk/timeline").await;
        let bodies = page["items"].as_array().unwrap().iter().map(|item| &item["body"]);
        let answers: Vec<_> = bodies.filter(|body| body["data"]["answer"] == id).collect();
        // After a slow step, the server has given up on the writer.
        let is_intact = |body: &Value| body["text"] == WHOLE || body["streamed"]["end"] == "interrupted";
        if !matches!(answers[..], [body] if is_intact(body)) {
            self.violations.add(format!("an unfinished answer has become {answers:?}"));
        }
    }
}

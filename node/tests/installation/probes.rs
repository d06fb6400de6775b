//! Asks the public API whether something is there, and compares the result with the model.

use serde_json::json;

use crate::{
    installation::{Call, Installation},
    model::State,
    storage::Engine,
    support::uploads,
};

#[derive(Clone, Debug)]
pub(crate) enum Probe {
    Succeeds(Call),
    /// The request succeeds, and its response contains the text.
    Shows(Call, String),
    /// The request succeeds, and its response does not contain the text.
    Lacks(Call, String),
    /// The response links to a file that begins with the text.
    Downloads(Call, String),
    /// The account with this name can sign in as it did at first.
    SignsIn(String),
    /// A search by `ann` finds the word.
    Finds(String),
}

impl Probe {
    pub(crate) fn shows(by: &str, path: &str, text: &str) -> Self {
        Self::Shows(Call::new(by, &format!("GET {path}")), text.to_owned())
    }
}

impl Installation {
    /// Sends a message with a file. Returns its sequence number, and a probe in which `reader` downloads the file.
    pub(crate) async fn share_file(&self, by: &str, reader: &str, room: &str, content: &str) -> (u64, Probe) {
        let upload = uploads::upload(
            &self.server,
            &self.sessions[by],
            room.parse().unwrap(),
            "paper.txt",
            content.as_bytes(),
        );
        let file = upload.await;
        let seq = self.append(by, room, "message", None, json!({ "text": "", "files": [file] })).await;
        let links = Call::new(reader, &format!("POST /v1/rooms/{room}/links"))
            .with(json!({ "files": [{ "seq": seq, "file": file["id"] }] }));
        (seq, Probe::Downloads(links, content.to_owned()))
    }

    pub(crate) async fn check_probes(&self) {
        let mut open: Vec<_> = self.model.invariants.iter().map(|probe| ("invariant", probe, true)).collect();
        for subject in &self.model.subjects {
            open.extend(
                subject.probes.iter().map(|probe| (subject.name, probe, subject.state == State::Present)),
            );
        }
        // With CQL, search needs OpenSearch.
        open.retain(|(_, probe, _)| {
            self.storage.engine() == Engine::Sqlite || !matches!(probe, Probe::Finds(_))
        });
        let check = async || {
            let mut violations = Vec::new();
            for (name, probe, expected) in std::mem::take(&mut open) {
                if self.holds(probe).await != expected {
                    violations.push(format!("{name}: should be {expected}: {probe:?}"));
                    open.push((name, probe, expected));
                }
            }
            violations
        };
        self.violations.eventually(check).await;
    }

    async fn holds(&self, probe: &Probe) -> bool {
        let response = async |call: &Call| {
            let answer = self.call(call).await;
            if answer.status >= 500 {
                self.violations.add(format!("{} gets {}", call.request, answer.status));
            }
            (answer.status < 300).then_some(answer.body)
        };
        match probe {
            Probe::Succeeds(call) => response(call).await.is_some(),
            Probe::Shows(call, text) => {
                response(call).await.is_some_and(|body| body.to_string().contains(text))
            }
            Probe::Lacks(call, text) => {
                response(call).await.is_some_and(|body| !body.to_string().contains(text))
            }
            Probe::Downloads(call, content) => {
                let body = response(call).await.unwrap_or_default();
                let Some(url) = body.get("links").unwrap_or(&body["items"])[0]["url"].as_str() else {
                    return false;
                };
                uploads::open(&self.server, url).await.body.starts_with(content.as_bytes())
            }
            Probe::SignsIn(name) => self.sign_in(name, &[]).await.is_ok(),
            Probe::Finds(word) => {
                let hits = response(&Call::new("ann", &format!("GET /v1/search?q={word}"))).await;
                hits.is_some_and(|hits| hits["items"][0].is_object())
            }
        }
    }
}

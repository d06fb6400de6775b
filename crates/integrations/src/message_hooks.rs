//! Asks a backend whether a message of one of its users may be stored.

use std::{
    collections::HashMap,
    sync::{Arc, Mutex, PoisonError},
    time::Duration,
};

use actors::{
    Clock,
    message_hooks::{HookCaller, Verdict, fingerprint},
    rooms::NewEntry,
    session::Refusal,
};
use bytes::Bytes;
use futures_util::future::{BoxFuture, try_join};
use http::Response;
use outbound::RequestError;
use protocol::{Body, ErrorCode, Kind, RoomId, current::REPLACED, files::files_of};
use serde_json::{Value, json};
use store::{
    Store, StoreError,
    rules::programs::{
        backends::{Backend, BackendId, DataObject, RoomDetails},
        integrations::{Receiver, RecordId},
    },
    traits::{documents::Records, files::FileRecord},
};

use crate::receivers::{Receivers, SignedRequest, reason};

/// How long a request may wait for this server's limits. With the longest deadline of a hook, that is less than the time after which a
/// session repeats a send.
const MAX_WAIT: Duration = Duration::from_secs(1);

/// Most characters of a reason. A longer one ends with "…".
const REASON_CHARS: usize = 256;

/// Most characters of a file's name, as for an upload.
const FILE_NAME_CHARS: usize = 150;

/// A server records one failure of a hook in this time.
const FAILURE_INTERVAL: Duration = Duration::from_secs(10);

/// Calls the hooks of all backends.
pub struct MessageHooks {
    store: Arc<dyn Store>,
    receivers: Receivers,
    clock: Arc<dyn Clock>,
    /// The uptime at which each backend's last failure was recorded.
    recorded: Mutex<HashMap<BackendId, Duration>>,
}

/// Why there is no verdict.
#[derive(Debug, PartialEq)]
enum Failure {
    /// The hook has not decided, so its setting for failures does.
    Undecided(String),
    /// The hook does not want the original, but its replacement can't be stored.
    BadReplacement(String),
}

impl HookCaller for MessageHooks {
    fn call(&self, backend: Arc<Backend>, room: RoomId, entry: NewEntry) -> BoxFuture<'_, Verdict> {
        Box::pin(async move {
            self.ask(&backend, room, &entry).await.unwrap_or_else(|error| {
                tracing::warn!(%error, "a message hook waits for the database");
                try_again(ErrorCode::Unavailable, "the database is not available")
            })
        })
    }
}

impl MessageHooks {
    /// For [`actors::Rooms::set_hook_caller`].
    pub fn new(store: Arc<dyn Store>, receivers: Receivers, clock: Arc<dyn Clock>) -> Self {
        Self { store, receivers, clock, recorded: Mutex::default() }
    }

    async fn ask(&self, backend: &Backend, room: RoomId, entry: &NewEntry) -> Result<Verdict, StoreError> {
        let Some(hook) = &backend.message_hook else { return Ok(Verdict::Accept) };
        if hook.receiver.is_paused() {
            return Ok(self.after_failure(backend, Receiver::PAUSE_REASON, hook.accepts_on_failure).await);
        }
        let original = fingerprint(backend, entry);
        let id = format!("{room}_{original}");
        let Some(body) = self.request_body(backend, room, entry, &id).await? else {
            return Ok(Verdict::Refuse(Refusal::new(
                ErrorCode::NotFound,
                "the user or the room is being deleted",
            )));
        };
        let request = SignedRequest {
            id: &id,
            content_type: "application/json",
            body,
            trace: entry.trace,
            is_repeatable: true,
        };
        let receivers =
            self.receivers.with_deadlines(MAX_WAIT, Duration::from_millis(hook.timeout_ms.into()));
        let outcome = match receivers.post(entry.user, &hook.receiver, request).await {
            Ok(response) => verdict_of(&response, entry, original),
            // Not a failure of the hook. Otherwise a flood would get messages past one that accepts on failure.
            Err(RequestError::Busy) => {
                Ok(try_again(ErrorCode::Overloaded, "too many messages are being checked"))
            }
            Err(error) => Err(Failure::Undecided(reason(&error))),
        };
        let (error, is_accepted) = match outcome {
            Ok(Verdict::Replace(body)) => {
                return self.rename_files(entry, &body).await.map(|()| Verdict::Replace(body));
            }
            Ok(verdict) => return Ok(verdict),
            Err(Failure::Undecided(error)) => (error, hook.accepts_on_failure),
            Err(Failure::BadReplacement(error)) => (format!("its replacement is invalid: {error}"), false),
        };
        Ok(self.after_failure(backend, &error, is_accepted).await)
    }

    async fn after_failure(&self, backend: &Backend, error: &str, is_accepted: bool) -> Verdict {
        self.record_failure(backend, error).await;
        if is_accepted { Verdict::Accept } else { rejection("the message could not be checked") }
    }

    async fn request_body(
        &self,
        backend: &Backend,
        room: RoomId,
        entry: &NewEntry,
        id: &str,
    ) -> Result<Option<String>, StoreError> {
        let rooms = Records::<RoomDetails>::new(&*self.store);
        let (room, from) =
            try_join(rooms.get(RoomDetails::key_of(room)), backend.subject_of(&*self.store, entry.user))
                .await?;
        let Some((room, from)) = room.zip(from) else { return Ok(None) };
        let body: Value = entry.body.parse().unwrap_or_default();
        let text = match &body[text_field(&entry.kind)] {
            Value::Null => String::new(),
            Value::String(text) => text.clone(),
            // A client may show a number, too.
            other => other.to_string(),
        };
        let mut request = json!({ "id": id, "type": entry.kind, "room": room.id, "from": from, "text": text, "body": body });
        if let Some(target) = entry.target {
            request["target"] = target.into();
        }
        Ok(Some(request.to_string()))
    }

    /// Gives the sender's files the names that they have in a replacement. A download would otherwise reveal the original ones.
    async fn rename_files(&self, entry: &NewEntry, replacement: &Body) -> Result<(), StoreError> {
        let ids = files_of(&entry.kind, replacement);
        if ids.is_empty() {
            return Ok(());
        }
        let fields: Value = replacement.parse().unwrap_or_default();
        for file in self.store.files(&ids).await?.into_iter().flatten().filter(|file| file.user == entry.user)
        {
            let listed = fields["files"]
                .as_array()
                .into_iter()
                .flatten()
                .find(|listed| listed["id"] == json!(file.file));
            // An empty name would mark the file as encrypted.
            let name = listed
                .and_then(|listed| listed["name"].as_str())
                .filter(|name| !name.is_empty())
                .unwrap_or("file");
            let name: String = name.chars().take(FILE_NAME_CHARS).collect();
            if name != file.name && !self.store.change_file(&FileRecord { name, ..file }).await? {
                return Err(StoreError::Unavailable("a file was changed while it was renamed".to_owned()));
            }
        }
        Ok(())
    }

    /// Tells the operator and the backend's developer.
    async fn record_failure(&self, backend: &Backend, error: &str) {
        if !self.is_record_due(backend.id) {
            return;
        }
        tracing::warn!(backend = backend.name, error, "a message hook has failed");
        let add = |stored: Option<Backend>| {
            let mut stored = stored?;
            stored.message_hook.as_mut()?.last_failure = Some((self.clock.now(), error.to_owned()));
            Some(stored)
        };
        if let Err(error) = Records::new(&*self.store).change(Backend::key_of(backend.id), add).await {
            tracing::warn!(%error, "can't store the failure of a message hook");
        }
    }

    fn is_record_due(&self, backend: BackendId) -> bool {
        let (mut recorded, now) =
            (self.recorded.lock().unwrap_or_else(PoisonError::into_inner), self.clock.uptime());
        let is_due = recorded.get(&backend).is_none_or(|last| now >= *last + FAILURE_INTERVAL);
        recorded.extend(is_due.then_some((backend, now)));
        is_due
    }
}

fn verdict_of(response: &Response<Bytes>, entry: &NewEntry, original: RecordId) -> Result<Verdict, Failure> {
    if !response.status().is_success() {
        return Err(Failure::Undecided(format!("it answered {}", response.status())));
    }
    if response.body().trim_ascii().is_empty() {
        return Ok(Verdict::Accept);
    }
    let answer: Value = serde_json::from_slice(response.body()).unwrap_or_default();
    match answer["action"].as_str() {
        Some("accept") => Ok(Verdict::Accept),
        Some("reject") => Ok(rejection(reason_in(&answer).as_deref().unwrap_or("the message was rejected"))),
        Some("replace") => {
            replacement(&answer, entry, original).map(Verdict::Replace).map_err(Failure::BadReplacement)
        }
        _ => Err(Failure::Undecided(
            "its answer is not JSON with the `action` accept, replace or reject".to_owned(),
        )),
    }
}

fn replacement(answer: &Value, entry: &NewEntry, original: RecordId) -> Result<Body, String> {
    let given = |name: &str| answer.get(name).filter(|value| !value.is_null());
    let (text, data, body) = (given("text"), given("data"), given("body"));
    let has_right_types =
        text.is_none_or(Value::is_string) && data.into_iter().chain(body).all(Value::is_object);
    if !has_right_types || text.or(data).or(body).is_none() {
        return Err("it needs a string as `text`, or an object as `data` or `body`".to_owned());
    }
    let mut fields: DataObject =
        body.and_then(Value::as_object).cloned().unwrap_or_else(|| entry.body.parse().unwrap_or_default());
    fields.extend(text.map(|text| (text_field(&entry.kind).to_owned(), text.clone())));
    fields.extend(data.map(|data| ("data".to_owned(), data.clone())));
    let mut replaced = json!({ "original": original });
    if let Some(reason) = reason_in(answer) {
        replaced["reason"] = reason.into();
    }
    fields.insert(REPLACED.to_owned(), replaced);
    Body::new(&fields.into()).map_err(|error| error.to_string())
}

fn reason_in(answer: &Value) -> Option<String> {
    let reason = answer["reason"].as_str()?.trim();
    if reason.chars().count() > REASON_CHARS {
        return Some(reason.chars().take(REASON_CHARS - 1).chain(['…']).collect());
    }
    (!reason.is_empty()).then(|| reason.to_owned())
}

fn text_field(kind: &Kind) -> &'static str {
    if *kind == Kind::Reaction { "emoji" } else { "text" }
}

fn rejection(reason: &str) -> Verdict {
    Verdict::Refuse(Refusal::new(ErrorCode::Rejected, reason))
}

fn try_again(code: ErrorCode, message: &str) -> Verdict {
    Verdict::Refuse(Refusal::new(code, message).retry_after(1_000))
}

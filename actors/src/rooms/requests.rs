//! Requests that a caller waits for: repeated until the room's owner answers, on whichever node that is.

use protocol::{ErrorCode, Millis, RoomId, entry::Durability};
use telemetry::TraceContext;
use tokio::{
    sync::oneshot,
    time::{Instant, sleep, timeout},
};

use super::{ANSWER_DEADLINE, LONG_DEADLINE, OPEN_BYTES, RETRY_PAUSE, Rooms, room_restarts};
use crate::{
    bot_owners,
    messages::{
        AdminCommand, CommandRequest, NewEntry, RecentRequest, ReplyTo, Responder, RoomCommand, SendRequest,
    },
    peers::{PeerId, Priority},
    remote::{
        Location,
        rpc::{CallOutcome, RoomRequest, RoomResponse, unknown_outcome},
        wire::{PeerMessage, RawId},
    },
    room::{RoomMessage, state::io::ImportCall},
    session::Refusal,
    streamed::StreamedCall,
};

/// A room that moves or restarts asks to come again within this time, in milliseconds. Whoever waits for an answer gets
/// it from the next owner instead.
const BRIEF_RETRY: Millis = 200;

/// The result of one try.
enum Attempt {
    Answered(Result<RoomResponse, Refusal>),
    /// Nothing was done: the room is on another node, moves or restarts.
    NotDone,
    /// No answer came. It may have been done.
    Unknown,
}

impl Attempt {
    fn of(answer: Result<RoomResponse, Refusal>) -> Self {
        match answer {
            Err(refusal) if refusal.code == ErrorCode::Unknown => Self::Unknown,
            Err(refusal) if is_brief(&refusal) => Self::NotDone,
            answer => Self::Answered(answer),
        }
    }
}

fn is_brief(refusal: &Refusal) -> bool {
    refusal.definite
        && refusal.code == ErrorCode::Unavailable
        && refusal.retry_after_ms.is_some_and(|wait| wait <= BRIEF_RETRY)
}

impl Rooms {
    /// Repeats a request until it is answered or its time is over.
    pub(super) async fn request(&self, room: RoomId, request: RoomRequest) -> Result<RoomResponse, Refusal> {
        let patience = if request.has_long_deadline() { LONG_DEADLINE } else { ANSWER_DEADLINE };
        let deadline = Instant::now() + patience;
        let mut may_be_done = false;
        loop {
            let tried = match self.locate(room) {
                Location::Local => Attempt::of(self.request_local(room, request.clone()).await),
                Location::Remote(peer) => self.request_remote(peer, room, &request, deadline).await,
                Location::Unknown => Attempt::NotDone,
            };
            match tried {
                Attempt::Answered(Err(refusal)) if may_be_done => {
                    // The refusal of a repeat does not say what has become of the first try.
                    let refusal = if refusal.code.is_transient() {
                        unknown_outcome()
                    } else {
                        Refusal { definite: false, ..refusal }
                    };
                    return self.done_before(room, &request).await.ok_or(refusal);
                }
                Attempt::Answered(answer) => return answer,
                Attempt::Unknown if !self.is_repeatable(room, &request).await => {
                    return Err(unknown_outcome());
                }
                Attempt::Unknown => may_be_done = true,
                Attempt::NotDone => {}
            }
            if Instant::now() + RETRY_PAUSE >= deadline {
                return Err(if may_be_done { unknown_outcome() } else { out_of_reach() });
            }
            sleep(RETRY_PAUSE).await;
        }
    }

    /// Whether the request may be repeated when its outcome is unknown. An ephemeral room does not recognise a message
    /// that it had before it moved, and would deliver it twice.
    async fn is_repeatable(&self, room: RoomId, request: &RoomRequest) -> bool {
        !matches!(request, RoomRequest::Post(_)) || self.durability(room).await == Ok(Durability::Durable)
    }

    /// The room, if it is refused only because an earlier try has created or deleted it already.
    async fn done_before(&self, room: RoomId, request: &RoomRequest) -> Option<RoomResponse> {
        let record = self.context.environment.store.room(room).await.ok()??;
        let is_done = match request {
            RoomRequest::Create(new) => record.created_by == new.by && !record.deleted,
            RoomRequest::Command {
                command: RoomCommand::Delete | RoomCommand::Administer(AdminCommand::Delete),
                ..
            } => record.deleted,
            _ => false,
        };
        is_done.then(|| RoomResponse::Room(Box::new(record)))
    }

    async fn request_remote(
        &self,
        peer: PeerId,
        room: RoomId,
        request: &RoomRequest,
        deadline: Instant,
    ) -> Attempt {
        let remote = &self.context.remote;
        let mut call = remote.calls.begin(peer);
        let json = serde_json::to_vec(request).expect("a request has a JSON form");
        let message = PeerMessage::Call { call: call.id, room: RawId(room), request: &json };
        if remote.send_bytes(peer, Priority::Required, message.encode().into(), request.trace()).is_err() {
            return Attempt::NotDone;
        }
        match tokio::time::timeout_at(deadline, &mut call.answer).await {
            Ok(Ok(CallOutcome::Answered(answer))) => Attempt::of(answer),
            Ok(Ok(CallOutcome::Moved)) => Attempt::NotDone,
            Ok(Err(_)) | Err(_) => Attempt::Unknown,
        }
    }

    /// Asks the room's actor on this node.
    pub(crate) async fn request_local(
        &self,
        room: RoomId,
        request: RoomRequest,
    ) -> Result<RoomResponse, Refusal> {
        let (store, unavailable) = (&*self.context.environment.store, |error| Refusal::unavailable(&error));
        match request {
            RoomRequest::Post(draft) => {
                let (reply, answer) = oneshot::channel();
                self.send_local(room, draft, ReplyTo::Request(reply))?;
                answered(answer).await.map(|(seq, at)| RoomResponse::Posted(seq, at))
            }
            RoomRequest::DeleteReported { deletion, reported_at } => {
                let (reply, answer) = oneshot::channel();
                self.cast(room, OPEN_BYTES, |permit| {
                    let send = SendRequest::new(deletion, ReplyTo::Request(reply), Some(permit));
                    RoomMessage::Send(Box::new(SendRequest { reported_at: Some(reported_at), ..send }))
                })?;
                answered(answer).await.map(|(seq, at)| RoomResponse::Posted(seq, at))
            }
            RoomRequest::PostForBackend(draft) => {
                let (reply, answer) = oneshot::channel();
                self.cast(room, draft.body.as_json().len(), |permit| {
                    let send = SendRequest::new(draft, ReplyTo::Request(reply), Some(permit));
                    RoomMessage::Send(Box::new(SendRequest { is_from_backend: true, ..send }))
                })?;
                answered(answer).await.map(|(seq, at)| RoomResponse::Posted(seq, at))
            }
            RoomRequest::Create(new) => {
                let accounts = new.peer.into_iter().chain([new.by]).collect();
                let bots = bot_owners::of_accounts(store, accounts).await.map_err(unavailable)?;
                let (reply, answer) = oneshot::channel();
                self.cast(room, OPEN_BYTES, |permit| {
                    RoomMessage::Create(Box::new(new), bots, Responder::new(reply, Some(permit)))
                })?;
                answered(answer).await.map(|record| RoomResponse::Room(Box::new(record)))
            }
            RoomRequest::Command { by, command } => {
                let bots = bot_owners::of_command(store, by, &command).await.map_err(unavailable)?;
                let (reply, answer) = oneshot::channel();
                self.cast(room, OPEN_BYTES, |permit| {
                    let (reply, trace) = (Responder::new(reply, Some(permit)), TraceContext::NONE);
                    RoomMessage::Command(Box::new(CommandRequest { by, command, bots, reply, trace }))
                })?;
                answered(answer).await.map(|record| RoomResponse::Room(Box::new(record)))
            }
            RoomRequest::Recent { user, from, limit } => {
                let (reply, answer) = oneshot::channel();
                self.cast(room, OPEN_BYTES, |permit| {
                    let reply = Responder::new(reply, Some(permit));
                    RoomMessage::Recent(RecentRequest { user, from, limit, reply, is_confirmed: false })
                })?;
                match timeout(ANSWER_DEADLINE, answer).await {
                    Ok(Ok(page)) => page.map(RoomResponse::Page),
                    Ok(Err(_)) => Err(room_restarts()),
                    Err(_) => Err(out_of_reach()),
                }
            }
            RoomRequest::Streamed(request) => {
                let ((reply, answer), counts) = (oneshot::channel(), self.context.unfinished.clone());
                self.cast(room, OPEN_BYTES + request.bytes(), |permit| {
                    RoomMessage::Streamed(Box::new(StreamedCall {
                        request,
                        counts,
                        reply: Responder::new(reply, Some(permit)),
                    }))
                })?;
                answered(answer).await.map(RoomResponse::Streamed)
            }
            RoomRequest::Import(batch) => {
                let (reply, answer) = oneshot::channel();
                self.cast(room, batch.entries.iter().map(|entry| entry.bytes()).sum(), |permit| {
                    RoomMessage::Import(Box::new(ImportCall {
                        batch,
                        reply: ReplyTo::Request(reply),
                        permit: Some(permit),
                    }))
                })?;
                answered(answer).await.map(|(seq, at)| RoomResponse::Posted(seq, at))
            }
            RoomRequest::Retain => {
                let (reply, answer) = oneshot::channel();
                self.cast(room, OPEN_BYTES, |permit| {
                    RoomMessage::Retain(Responder::new(reply, Some(permit)))
                })?;
                answer.await.unwrap_or_else(|_| Err(room_restarts())).map(RoomResponse::Retained)
            }
            RoomRequest::Erase { user } => {
                let (reply, answer) = oneshot::channel();
                self.cast(room, OPEN_BYTES, |permit| RoomMessage::Erase {
                    user,
                    reply: Responder::new(reply, Some(permit)),
                })?;
                answer.await.unwrap_or_else(|_| Err(room_restarts())).map(RoomResponse::Erased)
            }
        }
    }

    pub(super) fn send_local(&self, room: RoomId, draft: NewEntry, reply: ReplyTo) -> Result<(), Refusal> {
        let bytes = draft.body.as_json().len();
        self.cast(room, bytes, |permit| {
            RoomMessage::Send(Box::new(SendRequest::new(draft, reply, Some(permit))))
        })
    }
}

async fn answered<T>(answer: oneshot::Receiver<Result<T, Refusal>>) -> Result<T, Refusal> {
    match timeout(ANSWER_DEADLINE, answer).await {
        Ok(Ok(result)) => result,
        Ok(Err(_)) | Err(_) => Err(unknown_outcome()),
    }
}

/// Definite: no owner has taken the request.
fn out_of_reach() -> Refusal {
    Refusal::new(ErrorCode::Unavailable, "the room can't be reached at the moment").retry_after(1_000)
}

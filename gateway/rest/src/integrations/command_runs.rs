//! Uses of commands, and the answers of their programs. An answer for the user alone is in no log: the run keeps it for half an hour.

use actors::session::Refusal;
use axum::{
    Json as Answer,
    body::{Body as RequestBody, Bytes},
    extract::{Path as RawPath, State},
};
use cards::PayloadError;
use http::{HeaderMap, Response, StatusCode};
use integrations::commands::{CommandCall, CommandError};
use operations::{SignedIn, credentials::secret::KeyedSecret, room_access::RoomAccess};
use protocol::{Body, Entry, ErrorCode, Millis, Seq, limits, threads::ThreadReply};
use serde::{Deserialize, Serialize};
use store::{
    rules::programs::integrations::{CommandRun, RecordId},
    traits::documents::Lifetime,
};
use utoipa::ToSchema;

use crate::{
    context::{Rest, Routes},
    extract::MaybeJson,
    guard::{Checked, Item},
    integrations::hooks::switched_off,
    problem::Problem,
    routes::{Access, Owned, Permission, route},
    schema,
    senders::{OK, SenderError, payload},
};

/// How many later answers a program may send, and for how long: as at Slack.
const LATER_ANSWERS: u32 = 5;
const LIFETIME: Millis = 30 * 60_000;

pub(super) fn routes() -> Routes {
    Routes::default()
        .add(route!(run), Access::of(Permission::Send))
        .add(route!(show), Access::of(Permission::Own(Owned::CommandRun)).for_restricted())
        .add(route!(respond), Access::of(Permission::Proof))
}

/// A use of a command.
#[derive(Default, Deserialize, ToSchema)]
struct RunRequest {
    /// What follows its name: at most 16 KiB.
    text: Option<String>,
    /// The message that began the thread in which the command is used. Answers to the room are then replies in that thread.
    thread: Option<Seq>,
}

/// A use of a command, with the answers that only you see. Answers to the room are messages.
#[derive(Serialize, ToSchema)]
#[schema(as = CommandRun)]
struct RunView {
    /// Its id.
    #[schema(value_type = String)]
    id: RecordId,
    /// When it is forgotten, in milliseconds since 1970.
    expires_at: Millis,
    /// Whether more answers may come.
    is_open: bool,
    /// The answers so far, as bodies of messages.
    #[schema(value_type = Vec<schema::EntryBody>)]
    answers: Vec<Body>,
}

/// Use a command. Its program is called once.
#[utoipa::path(post, path = "/v1/rooms/{room}/commands/{command}/runs", tag = "commands", operation_id = "run_command",
    params(("room" = String, Path), ("command" = String, Path)), request_body = Option<RunRequest>,
    responses((status = 201, body = RunView),
        (status = 202, description = "The program has not answered within 3 seconds, and may do so later", body = RunView)))]
async fn run(
    State(rest): State<Rest>,
    caller: SignedIn,
    Checked(access): Checked<RoomAccess>,
    Item(name): Item<String>,
    MaybeJson(request): MaybeJson<RunRequest>,
) -> Result<(StatusCode, Answer<RunView>), Problem> {
    let room = access.id();
    let (text, now) = (request.text.unwrap_or_default(), rest.clock.now());
    if text.len() > limits::BODY_BYTES {
        return Err(Problem::new(ErrorCode::TooLarge, "the text of a command has at most 16 KiB"));
    }
    let room_name = access.not_encrypted("commands")?.room.name;
    let command = rest.bots.slash_command(room, &name).await?;
    if command.switched_off {
        return Err(switched_off());
    }
    rest.bots.require_valid_creator(&command).await?;
    let thread = match request.thread {
        Some(seq) => {
            let message = rest.messages(caller.user, room, &[seq]).await?.pop();
            Some(root_of(&message.ok_or_else(|| Problem::field("thread", "no such message"))?.entry))
        }
        None => None,
    };
    rest.rates.commands.take(&caller.user)?;
    let id = RecordId::from_u128(rest.random.bits());
    let token = KeyedSecret::new((id.as_u128(), room.as_u128()), &*rest.random);
    let run = CommandRun {
        id,
        room,
        name: command.name.clone(),
        bot: command.bot,
        user: caller.user,
        user_name: rest.directory.own_record(caller.user).await?.name,
        hash: token.hash(),
        answers_left: LATER_ANSWERS,
        answers: Vec::new(),
        thread,
        posted: None,
        lifetime: Lifetime { from: now, until: now + LIFETIME },
    };
    rest.records().create(&run).await?;
    let server = &rest.settings.public_url;
    let response_url = &format!("{server}/v1/command-responses/{}", token.text());
    let call = CommandCall { text: text.trim(), room_name: &room_name, server, response_url };
    let status = match rest.integrations.receivers.run(&command, &run, call).await {
        Ok(response) => show_first_answer(&rest, &run, response).await.map(|()| StatusCode::CREATED)?,
        Err(CommandError::Late) => StatusCode::ACCEPTED,
        Err(failed) => return Err(program_failed(failed.to_string())),
    };
    Ok((status, view(rest.bots.own_run(caller, room, id).await?)))
}

/// Get the answers to your use of a command.
#[utoipa::path(get, path = "/v1/rooms/{room}/commands/{command}/runs/{run}", tag = "commands", operation_id = "get_command_run",
    params(("room" = String, Path), ("command" = String, Path), ("run" = String, Path)), responses((status = 200, body = RunView)))]
async fn show(Checked(run): Checked<CommandRun>) -> Answer<RunView> {
    view(run)
}

fn view(run: CommandRun) -> Answer<RunView> {
    Answer(RunView {
        id: run.id,
        expires_at: run.lifetime.until,
        is_open: run.answers_left > 0,
        answers: run.answers,
    })
}

/// Answer a command later, at its `response_url`: five times within 30 minutes, in Slack's format. `replace_original` and
/// `delete_original` change the newest answer. Errors are plain words, and a refused request does not count.
#[utoipa::path(post, path = "/v1/command-responses/{token}", tag = "commands", operation_id = "answer_command",
    params(("token" = String, Path)), request_body = serde_json::Value, security(()),
    responses((status = 200, description = "`ok`", body = String, content_type = "text/plain")))]
async fn respond(
    State(rest): State<Rest>,
    RawPath(token): RawPath<String>,
    headers: HeaderMap,
    body: RequestBody,
) -> Result<&'static str, SenderError> {
    let ended = |word| SenderError::new(StatusCode::NOT_FOUND, word);
    let token = KeyedSecret::parse(&token).ok_or_else(|| ended("expired_url"))?;
    let run = rest
        .bots
        .valid_run(token.key())
        .await?
        .filter(|run| run.hash == token.hash())
        .ok_or_else(|| ended("expired_url"))?;
    if !rest.bots.takes_answers(&run).await? {
        return Err(ended("expired_url"));
    }
    let response = rest.read_response(&run, headers, payload(body).await?).await??;
    if response.is_empty() {
        return Err(PayloadError::NoText.into());
    }
    match rest.apply_response(&run, &response, true).await {
        Ok(true) => Ok(OK),
        Ok(false) => Err(ended("used_url")),
        // Somebody has deleted the answer that it would replace.
        Err(refusal) if refusal.code == ErrorCode::Invalid => Err(ended("message_not_found")),
        Err(refusal) => Err(refusal.into()),
    }
}

/// The root of the thread that an entry is in or begins.
fn root_of(entry: &Entry) -> Seq {
    let reply = entry.body.as_ref().and_then(|body| ThreadReply::of(&entry.kind, entry.target, body));
    reply.map_or(entry.seq, |reply| reply.root)
}

async fn show_first_answer(rest: &Rest, run: &CommandRun, response: Response<Bytes>) -> Result<(), Problem> {
    let (head, payload) = response.into_parts();
    let read = rest.read_response(run, head.headers, payload).await.map_err(not_shown)?;
    let response = read.map_err(|error| {
        program_failed(format!("the answer of this command's program can't be read: {error}"))
    })?;
    match rest.apply_response(run, &response, false).await {
        // The program can't repeat this answer, so its user gets it if the room takes none now.
        Err(refusal)
            if matches!(
                refusal.code,
                ErrorCode::RateLimited | ErrorCode::NotAMember | ErrorCode::Banned | ErrorCode::Muted
            ) =>
        {
            rest.apply_response(run, &response.into_private(), false).await
        }
        applied => applied,
    }
    .map(drop)
    .map_err(not_shown)
}

fn not_shown(refusal: Refusal) -> Problem {
    program_failed(format!(
        "the command was carried out, but its answer could not be shown: {}",
        refusal.message
    ))
}

/// Not a transient code: the program may have acted, so a client must not repeat the request by itself.
fn program_failed(detail: String) -> Problem {
    Problem::new(ErrorCode::Unknown, detail).with_status(StatusCode::BAD_GATEWAY)
}

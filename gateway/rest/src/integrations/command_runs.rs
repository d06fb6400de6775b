//! Uses of commands, and the answers of their programs. An answer for the user alone is in no log: the run keeps it for half an hour.

use actors::session::Refusal;
use axum::{
    Json as Answer,
    body::{Body as RequestBody, Bytes},
    extract::{Path as RawPath, State},
};
use cards::{PayloadError, People, slack::parse_command_answer};
use http::{HeaderMap, Response, StatusCode};
use integrations::commands::{CommandCall, CommandError};
use operations::{
    SignedIn, bots::command_answers::ProgramResponse, credentials::secret::KeyedSecret,
    room_access::RoomAccess,
};
use protocol::{Body, ErrorCode, Millis, Seq, limits};
use serde::{Deserialize, Serialize};
use store::rules::programs::integrations::{CommandRun, RecordId};
use utoipa::ToSchema;

use crate::{
    context::{Rest, Routes},
    extract::MaybeJson,
    guard::{Checked, Item},
    problem::Problem,
    routes::{Access, Owned, Permission, route},
    schema,
    senders::{OK, SenderError, header_text, payload},
};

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
    let (room, room_name, text) = (access.id(), access.room.name.clone(), request.text.unwrap_or_default());
    if text.len() > limits::BODY_BYTES {
        return Err(Problem::new(ErrorCode::TooLarge, "the text of a command has at most 16 KiB"));
    }
    let (command, run, token) = rest.bots.start_run(caller.user, access, &name, request.thread).await?;
    let server = &rest.settings.public_url;
    let response_url = &format!("{server}/v1/command-responses/{}", token.text());
    let call = CommandCall { text: text.trim(), room_name: &room_name, server, response_url };
    let status = match rest.integrations.receivers.run(&command, &run, call).await {
        Ok(response) => show_first_answer(&rest, &run, response).await.map(|()| StatusCode::CREATED)?,
        Err(CommandError::Late) => StatusCode::ACCEPTED,
        Err(failed) => return Err(program_failed(failed.to_string())),
    };
    Ok((status, view(rest.bots.own_run(caller, room, run.id).await?)))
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
    let run = rest.bots.open_run(&token).await?.ok_or_else(|| ended("expired_url"))?;
    let response = read_response(&rest, &run, headers, payload(body).await?).await??;
    if response.is_empty() {
        return Err(PayloadError::NoText.into());
    }
    match rest.bots.apply_response(&run, &response, true).await {
        Ok(true) => Ok(OK),
        Ok(false) => Err(ended("used_url")),
        // Somebody has deleted the answer that it would replace.
        Err(refusal) if refusal.code == ErrorCode::Invalid => Err(ended("message_not_found")),
        Err(refusal) => Err(refusal.into()),
    }
}

async fn show_first_answer(rest: &Rest, run: &CommandRun, response: Response<Bytes>) -> Result<(), Problem> {
    let (head, payload) = response.into_parts();
    let read = read_response(rest, run, head.headers, payload).await.map_err(not_shown)?;
    let response = read.map_err(|error| {
        program_failed(format!("the answer of this command's program can't be read: {error}"))
    })?;
    rest.bots.apply_first_response(run, response).await.map_err(not_shown)
}

async fn read_response(
    rest: &Rest,
    run: &CommandRun,
    headers: HeaderMap,
    payload: Bytes,
) -> Result<Result<ProgramResponse, PayloadError>, Refusal> {
    let (room, run) = (run.room, run.clone());
    let convert = move |payload: &[u8], people: &People| {
        Ok(ProgramResponse::new(
            &run,
            parse_command_answer(header_text(&headers, "content-type"), payload, people)?,
        ))
    };
    rest.convert_with_people(room, payload, convert).await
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

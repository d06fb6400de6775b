//! The commands of a room, such as `/deploy`. [`crate::integrations::command_runs`] uses them.

use axum::{Json as Answer, extract::State};
use futures_util::future::try_join_all;
use http::StatusCode;
use integrations::receivers::host_of;
use operations::{RoomBotState, SignedIn, bots::commands::CommandWish, room_access::RoomAccess};
use protocol::{Millis, RoomId, UserId};
use serde::{Deserialize, Serialize};
use store::rules::programs::integrations::Command;
use utoipa::ToSchema;

use crate::{
    context::{Rest, Routes},
    extract::Json,
    guard::{Checked, Item},
    problem::Problem,
    routes::{Access, Permission, route},
    schema,
    views::All,
};

pub(super) fn routes() -> Routes {
    Routes::default()
        .add(route!(list), Access::of(Permission::Member))
        .add(route!(create), Access::of(Permission::Admin))
        .add(route!(restore), Access::of(Permission::Admin))
        .add(route!(delete), Access::of(Permission::Admin))
}

/// A new command.
#[derive(Deserialize, ToSchema)]
struct CommandRequest {
    /// Its name: 1 to 32 of the characters a to z, 0 to 9, `_` and `-`. Case and a leading slash are ignored.
    name: String,
    /// The address of the program that answers it.
    url: String,
    /// What it does: at most 100 characters.
    description: Option<String>,
    /// Its arguments, such as `[branch]`: at most 100 characters.
    usage: Option<String>,
    /// The secret that signs requests, if the program has one already: `whsec_` and 24 to 64 bytes in base64. Default: a new one.
    secret: Option<String>,
}

/// A command of a room.
#[derive(Serialize, ToSchema)]
#[schema(as = Command)]
struct CommandView {
    /// Its name, without the slash.
    name: String,
    /// What it does; may be empty.
    description: String,
    /// Its arguments; may be empty.
    usage: String,
    /// The id of the author of its answers to the room.
    #[schema(value_type = String)]
    bot: UserId,
    /// The host that gets what people write behind it.
    host: String,
    /// The id of the user who has made it.
    #[schema(value_type = String)]
    created_by: UserId,
    /// When, in milliseconds since 1970.
    created_at: Millis,
    /// Whether its bot can write in the room.
    #[schema(value_type = schema::RoomBotState)]
    state: RoomBotState,
    /// Whether an administrator of the server has switched it off. Absent otherwise.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    #[schema(required = false)]
    switched_off: bool,
    /// The secret that signs requests. Only in the answer that creates it.
    #[serde(skip_serializing_if = "Option::is_none")]
    secret: Option<String>,
}

async fn view(rest: &Rest, command: Command) -> Result<CommandView, Problem> {
    let Command { room, name, description, usage, receiver, bot, created_by, created_at, switched_off } =
        command;
    let (host, state) = (host_of(&receiver), rest.bots.room_bot_state(room, bot).await?);
    Ok(CommandView {
        name,
        description,
        usage,
        bot,
        host,
        created_by,
        created_at,
        state,
        switched_off,
        secret: None,
    })
}

/// Create a command. Its program gets the form that Slack sends.
#[utoipa::path(post, path = "/v1/rooms/{room}/commands", tag = "commands", operation_id = "create_command",
    params(("room" = String, Path)), request_body = CommandRequest, responses((status = 201, body = CommandView)))]
async fn create(
    State(rest): State<Rest>,
    caller: SignedIn,
    Checked(room): Checked<RoomId>,
    Json(request): Json<CommandRequest>,
) -> Result<(StatusCode, Answer<CommandView>), Problem> {
    let CommandRequest { name, url, description, usage, secret } = request;
    let wish = CommandWish { name, url, description, usage, secret };
    let command = rest.bots.create_command(caller, room, wish, &rest.integrations.receivers).await?;
    Ok((
        StatusCode::CREATED,
        Answer(CommandView { secret: Some(command.receiver.secret.clone()), ..view(&rest, command).await? }),
    ))
}

/// List the commands of a room, by name.
#[utoipa::path(get, path = "/v1/rooms/{room}/commands", tag = "commands", operation_id = "list_commands",
    params(("room" = String, Path)), responses((status = 200, body = All<CommandView>)))]
async fn list(
    State(rest): State<Rest>,
    Checked(room): Checked<RoomId>,
) -> Result<Answer<All<CommandView>>, Problem> {
    let commands = rest.bots.commands(room).await?;
    Ok(Answer(All { items: try_join_all(commands.into_iter().map(|command| view(&rest, command))).await? }))
}

/// Put the bot of a command back into its room, and unmute it.
#[utoipa::path(post, path = "/v1/rooms/{room}/commands/{command}/restore", tag = "commands", operation_id = "restore_command",
    params(("room" = String, Path), ("command" = String, Path)), responses((status = 200, body = CommandView)))]
async fn restore(
    State(rest): State<Rest>,
    caller: SignedIn,
    Checked(access): Checked<RoomAccess>,
    Item(name): Item<String>,
) -> Result<Answer<CommandView>, Problem> {
    let command = rest.bots.restore_command(caller, access, &name).await?;
    view(&rest, command).await.map(Answer)
}

/// Delete a command.
#[utoipa::path(delete, path = "/v1/rooms/{room}/commands/{command}", tag = "commands", operation_id = "delete_command",
    params(("room" = String, Path), ("command" = String, Path)), responses((status = 204)))]
async fn delete(
    State(rest): State<Rest>,
    caller: SignedIn,
    Checked(access): Checked<RoomAccess>,
    Item(name): Item<String>,
) -> Result<StatusCode, Problem> {
    rest.bots.delete_command(caller, access, &name).await?;
    Ok(StatusCode::NO_CONTENT)
}

//! Bots, webhooks, commands and link previews.

mod answers;
mod bot_tokens;
mod bots;
mod command_runs;
mod commands;
mod feed;
mod hooks;
mod outgoing_hooks;
mod posting;
mod previews;
mod streams;

use super::context::Routes;

pub(super) fn routes() -> Routes {
    bots::routes()
        .merge(bot_tokens::routes())
        .merge(answers::routes())
        .merge(streams::routes())
        .merge(feed::routes())
        .merge(hooks::routes())
        .merge(outgoing_hooks::routes())
        .merge(commands::routes())
        .merge(command_runs::routes())
        .merge(previews::routes())
}

//! Rookery in a terminal: commands for scripts, and a full-screen client. `node/` adds them to the program `rookery`.
//!
//! In reading order:
//!
//! * `command`: the commands and their options; `exit_status`: what their exit codes mean;
//! * `login`: signs in; `accounts`: who is signed in, and where; `session`: requests as one of them;
//! * `rooms`: the user's rooms, and how people name them;
//! * `text`: makes texts of others harmless for a terminal;
//! * `files`: sends and saves files;
//! * `dialog`: questions and answers; `encryption`: those about keys and encrypted rooms;
//! * `send` and `log`: the commands for scripts;
//! * `chat`: the full-screen client.
//!
//! ```text
//!   command ──▶ accounts ──▶ session ──┬──▶ send, log ──▶ standard output
//!                                      └──▶ chat: state ◀── keys, events of the client
//!                                                 state ──▶ view ──▶ screen
//! ```

mod accounts;
mod chat;
mod command;
mod dialog;
mod encryption;
mod exit_status;
mod files;
mod log;
mod login;
mod rooms;
mod send;
mod session;
mod text;

pub use command::TerminalCommand;

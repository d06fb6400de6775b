//! The commands and their options.

use std::{
    io::{Write, stderr, stdout},
    path::{Path, PathBuf},
    process::ExitCode,
    time::Duration,
};

use anyhow::{Context, Result};
use clap::{Args, Subcommand};
use client::{
    encryption::EntryState,
    files::files_of,
    net::Server,
    rest::{HttpMethod, Refusal},
};
use protocol::{Millis, RoomId, Seq, server::Page};
use serde_json::{Value, json};
use tokio::{runtime::Builder, time::Instant};

use crate::{
    accounts::Accounts,
    chat,
    dialog::Dialog,
    encryption::{KeysAction, Task, confirm_losing_kept_keys, confirm_losing_keys, missing_keys},
    exit_status::{Failure, status_of},
    files, log,
    login::{Way, login, with_scheme},
    rooms, send,
    session::Session,
    text::{inline, json_line},
};

/// The server of a command without a URL.
const LOCAL: &str = "http://127.0.0.1:8080";

/// Commands for people and scripts who use a server.
#[derive(Debug, Subcommand)]
#[expect(missing_docs, reason = "groups of options are documented where they are defined")]
pub enum TerminalCommand {
    /// Chat in the terminal.
    Chat {
        /// URL of the server. Without it, the account that signed in or chatted last.
        url: Option<String>,
        /// How to tell you of messages that concern you.
        #[arg(long, value_enum, default_value_t)]
        notify: chat::Notify,
        #[command(flatten)]
        choice: AccountChoice,
    },
    /// Sign in, and stay signed in. A script gives the password on standard input, and a one-time code in the next line.
    Login {
        /// URL of the server.
        #[arg(default_value = LOCAL)]
        url: String,
        /// Your user name. Without it, you are asked.
        #[arg(long)]
        name: Option<String>,
        /// Create the account.
        #[arg(long)]
        register: bool,
        /// Sign in through your browser: with an identity provider, a passkey, or the session that you have there.
        #[arg(long, conflicts_with_all = ["name", "register"])]
        browser: bool,
        /// The same with a browser on another device, into which you type a code.
        #[arg(long, conflicts_with_all = ["name", "register", "browser"])]
        device_code: bool,
        #[command(flatten)]
        files: Files,
    },
    /// Sign out, and forget the account, its keys and its unsent messages.
    Logout {
        #[command(flatten)]
        choice: AccountChoice,
    },
    /// List your rooms.
    Rooms {
        /// Print a JSON object for each room.
        #[arg(long)]
        json: bool,
        #[command(flatten)]
        choice: ScriptAccount,
    },
    /// Send a message, once. Prints its number when it is stored.
    Send {
        /// Name or id of the room, or @NAME of a person.
        room: String,
        /// The message. Without it and without files, standard input is sent.
        text: Option<String>,
        /// File to send with the message; up to 10.
        #[arg(long = "file", value_name = "PATH")]
        files: Vec<PathBuf>,
        /// Number of the message to reply to.
        #[arg(long, value_name = "SEQ")]
        reply: Option<Seq>,
        /// Seconds to go on trying if the server can't be reached.
        #[arg(long, value_name = "SECONDS", default_value_t = 30)]
        timeout: u64,
        #[command(flatten)]
        choice: ScriptAccount,
    },
    /// Save the files of a message, and print where they are. Replaces no other file.
    Download {
        /// Name or id of the room, or @NAME of a person.
        room: String,
        /// Number of the message.
        seq: Seq,
        /// Folder for the files.
        #[arg(long, value_name = "FOLDER", default_value = ".")]
        to: PathBuf,
        #[command(flatten)]
        choice: ScriptAccount,
    },
    /// Print new messages of a room until Ctrl C, also after a broken connection.
    Tail {
        /// Name or id of the room, or @NAME of a person.
        room: String,
        /// Begin behind this entry instead of the newest one.
        #[arg(long, value_name = "SEQ")]
        after: Option<Seq>,
        /// The field `at` of that entry. With it, a log that a volume snapshot has replaced is reported.
        #[arg(long, value_name = "AT", requires = "after")]
        check: Option<Millis>,
        /// Print a JSON object for each entry, also for edits, reactions and joins.
        #[arg(long)]
        json: bool,
        #[command(flatten)]
        choice: ScriptAccount,
    },
    /// Print the newest messages of a room.
    History {
        /// Name or id of the room, or @NAME of a person.
        room: String,
        /// How many entries to read.
        #[arg(long, default_value_t = 50)]
        limit: usize,
        /// Read the entries before this one.
        #[arg(long, value_name = "SEQ", conflicts_with = "after")]
        before: Option<Seq>,
        /// Read the entries after this one.
        #[arg(long, value_name = "SEQ")]
        after: Option<Seq>,
        /// Print a JSON object for each entry, also for edits, reactions and joins.
        #[arg(long)]
        json: bool,
        #[command(flatten)]
        choice: ScriptAccount,
    },
    /// Invite somebody to a room. In an encrypted room, they get its keys.
    Invite {
        /// Name or id of the room, or @NAME of a person.
        room: String,
        /// Their user name.
        person: String,
        #[command(flatten)]
        choice: AccountChoice,
    },
    /// Encrypt a private room or a conversation end to end, for good (beta). Asks first.
    Encrypt {
        /// Name or id of the room, or @NAME of a person.
        room: String,
        /// Create a private room with this name.
        #[arg(long)]
        create: bool,
        #[command(flatten)]
        choice: AccountChoice,
    },
    /// Manage your keys for encrypted rooms. A script gives its answers on standard input.
    Keys {
        /// What to do. Without it, you are asked.
        #[arg(value_enum)]
        action: Option<KeysAction>,
        #[command(flatten)]
        choice: AccountChoice,
    },
    /// List who can read an encrypted room, let somebody in, or compare safety numbers.
    Trust {
        /// Name or id of the room, or @NAME of a person.
        room: String,
        /// User name of the person to let in or to compare with.
        person: Option<String>,
        #[command(flatten)]
        choice: AccountChoice,
    },
}

/// Where the client keeps its files.
#[derive(Debug, Args)]
pub struct Files {
    /// Folder for accounts and unsent messages. Default: ~/.local/share/rookery.
    #[arg(long, value_name = "FOLDER", env = "ROOKERY_CLIENT_FOLDER")]
    client_folder: Option<PathBuf>,
}

/// Which account to use.
#[derive(Debug, Args)]
pub struct AccountChoice {
    /// Account to use: NAME, or NAME@HOST. Default: the one that signed in or chatted last.
    #[arg(long, env = "ROOKERY_ACCOUNT")]
    account: Option<String>,
    #[command(flatten)]
    files: Files,
}

/// Which account a script uses: one that has signed in, or a bot.
#[derive(Debug, Args)]
pub struct ScriptAccount {
    /// Token of a bot, instead of an account. Prefer the variable: other users of this computer can see arguments.
    #[arg(
        long,
        env = "ROOKERY_TOKEN",
        hide_env_values = true,
        requires = "server",
        conflicts_with = "account"
    )]
    token: Option<String>,
    /// URL of the server that the token is for.
    #[arg(long, value_name = "URL", env = "ROOKERY_SERVER", requires = "token")]
    server: Option<String>,
    #[command(flatten)]
    choice: AccountChoice,
}

impl AccountChoice {
    fn session(&self) -> Result<Session> {
        Session::open(self.files.open()?.choose(self.account.as_deref())?)
    }

    /// For a command that writes. The default among several accounts changes with each sign-in and chat, so this names it.
    fn announced_session(&self) -> Result<Session> {
        let session = self.session()?;
        if self.account.is_none() && self.files.open()?.list()?.len() > 1 {
            warn(&format!("using the account {}; --account chooses another one", session.account().label()));
        }
        Ok(session)
    }

    async fn run(&self, task: Task) -> Result<()> {
        task.run(&self.announced_session()?, &Dialog::Console).await.map(drop)
    }

    async fn run_in(&self, room: &str, task: impl FnOnce(RoomId) -> Task) -> Result<()> {
        let session = self.announced_session()?;
        task(rooms::find(&session, room).await?).run(&session, &Dialog::Console).await.map(drop)
    }
}

impl ScriptAccount {
    async fn session(&self) -> Result<Session> {
        match self.bot()? {
            Some((server, token)) => Session::with_token(&server, token).await,
            None => self.choice.session(),
        }
    }

    /// The session for sending. It goes on trying for so long if the server has to be asked about a token.
    async fn session_within(&self, patience: Duration) -> Result<Session> {
        let Some((server, token)) = self.bot()? else { return self.choice.announced_session() };
        send::repeat(Instant::now() + patience, || Session::with_token(&server, token)).await
    }

    fn bot(&self) -> Result<Option<(Server, &str)>> {
        let (Some(url), Some(token)) = (&self.server, &self.token) else { return Ok(None) };
        Ok(Some((Server::new(&with_scheme(url))?, token)))
    }
}

impl Files {
    fn open(&self) -> Result<Accounts> {
        let folder = match &self.client_folder {
            Some(folder) => folder.clone(),
            None => std::env::home_dir()
                .filter(|home| !home.as_os_str().is_empty())
                .context("there is no home folder: set --client-folder")?
                .join(".local/share/rookery"),
        };
        Accounts::open(folder)
    }
}

impl TerminalCommand {
    /// Runs the command, and reports errors on standard error.
    pub fn run(self) -> ExitCode {
        let runtime = match Builder::new_current_thread().enable_all().build() {
            Ok(runtime) => runtime,
            Err(error) => return status_of(&error.into()),
        };
        let done = runtime.block_on(Box::pin(self.execute()));
        // A read of standard input can't be interrupted, and must not keep the process.
        runtime.shutdown_background();
        match done {
            Ok(()) => ExitCode::SUCCESS,
            Err(error) => {
                warn(&format!("{error:#}"));
                status_of(&error)
            }
        }
    }

    async fn execute(self) -> Result<()> {
        match self {
            Self::Chat { url, notify, choice } => {
                let accounts = choice.files.open()?;
                let account = match &url {
                    Some(url) => match accounts.at(url, choice.account.as_deref())? {
                        Some(account) => account,
                        None => login(&accounts, url, Way::Password(choice.account)).await?,
                    },
                    None if accounts.list()?.is_empty() => {
                        login(&accounts, LOCAL, Way::Password(choice.account)).await?
                    }
                    None => accounts.choose(choice.account.as_deref())?,
                };
                chat::run(&accounts, account, notify).await
            }
            Self::Login { url, name, register, browser, device_code, files } => {
                let way = match name {
                    _ if browser => Way::Browser,
                    _ if device_code => Way::DeviceCode,
                    name if register => Way::Register(name),
                    name => Way::Password(name),
                };
                let account = login(&files.open()?, &url, way).await?;
                say(&format!("signed in as {}", account.label()))
            }
            Self::Logout { choice } => logout(&choice).await,
            Self::Rooms { json, choice } => list_rooms(&choice.session().await?, json).await,
            Self::Send { room, text, files, reply, timeout, choice } => {
                let message = send::Message { text, files, reply };
                let patience = Duration::from_secs(timeout);
                let seq =
                    send::run(&choice.session_within(patience).await?, &room, message, patience).await?;
                say(&seq.map_or_else(String::new, |seq| seq.to_string()))
            }
            Self::Download { room, seq, to, choice } => {
                download(&choice.session().await?, &room, seq, &to).await
            }
            Self::Tail { room, after, check, json, choice } => {
                log::tail(choice.session().await?, &room, after, check, json).await
            }
            Self::History { room, limit, before, after, json, choice } => {
                log::history(&choice.session().await?, &room, log::Part { limit, before, after }, json).await
            }
            Self::Invite { room, person, choice } => {
                choice.run_in(&room, |room| Task::Invite(room, person)).await
            }
            Self::Encrypt { room, create: true, choice } => choice.run(Task::Create(room)).await,
            Self::Encrypt { room, create: false, choice } => choice.run_in(&room, Task::Encrypt).await,
            Self::Keys { action, choice } => choice.run(Task::Keys(action)).await,
            Self::Trust { room, person, choice } => {
                choice.run_in(&room, |room| Task::Trust(room, person)).await
            }
        }
    }
}

async fn logout(choice: &AccountChoice) -> Result<()> {
    let accounts = choice.files.open()?;
    let account = accounts.choose(choice.account.as_deref())?;
    let label = account.label().to_owned();
    let session = Session::open(account.clone())?;
    confirm_losing_keys(&session).await?;
    let ended = session.call::<Value>(HttpMethod::DELETE, "/v1/sessions/current", None).await;
    // Without an answer the sign-in may still be valid: the file stays, so that the next attempt can end it.
    if let Err(error) = ended {
        if !error.downcast_ref::<Refusal>().is_some_and(Refusal::ends_sign_in) {
            return Err(error).context("still signed in");
        }
        confirm_losing_kept_keys(&account).await?;
    }
    accounts.remove(&account)?;
    say(&format!("signed out {label}"))
}

async fn list_rooms(session: &Session, as_json: bool) -> Result<()> {
    for room in rooms::joined(session).await? {
        let (title, unread, mentions) = (room.title(), room.unread, room.mentions);
        say(&if as_json {
            let mut line = json!({ "id": room.id, "name": title, "unread": unread, "mentions": mentions });
            if room.encrypted {
                line["encrypted"] = true.into();
            }
            json_line(&line)
        } else {
            format!("{}  {unread:>5}  {}", room.id, inline(&title))
        })?;
    }
    Ok(())
}

async fn download(session: &Session, room: &str, seq: Seq, folder: &Path) -> Result<()> {
    let room = rooms::find(session, room).await?;
    let path = format!("/v1/rooms/{room}/entries?limit=1&after={}", seq.saturating_sub(1));
    let page: Page = session.call(HttpMethod::GET, &path, None).await?;
    let mut entry = page.entries.into_iter().find(|entry| entry.seq == seq);
    if let Some(encryption) = session.encryption_of(room).await? {
        let opened = encryption.open(room, Vec::from_iter(entry)).await?.pop();
        if opened.as_ref().is_some_and(|opened| opened.state == EntryState::Waiting) {
            return Err(missing_keys(session, room).await?.into());
        }
        entry = opened.map(|opened| opened.entry);
    }
    let found = entry.and_then(|entry| entry.body).as_ref().map(files_of).unwrap_or_default();
    if found.is_empty() {
        return Err(Failure::NotFound(format!("the message {seq} has no files")).into());
    }
    for file in &found {
        say(&files::save(session, (room, seq), file, folder).await?.display().to_string())?;
    }
    Ok(())
}

/// Prints a line. Fails if nobody reads standard output any more.
pub(crate) fn say(line: &str) -> Result<()> {
    let mut out = stdout().lock();
    writeln!(out, "{line}").and_then(|()| out.flush()).context("standard output is closed")
}

/// Prints a line on standard error, which may be closed.
pub(crate) fn warn(line: &str) {
    _ = writeln!(stderr(), "rookery: {}", inline(line));
}

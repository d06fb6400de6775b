//! Answers each message of a room exactly once. The server keeps all that this takes: the position up to which the account has
//! handled the room, and at most one answer of the account to each entry. So the position may lag behind, and any request may be
//! repeated.

mod message;
mod room;

use std::{
    fmt,
    io::{self, Write},
    num::NonZeroU32,
};

use anyhow::{Error, Result};
use protocol::{RoomId, Seq};

pub use self::message::{BotAnswer, BotMessage};
use self::room::RoomBot;
use crate::{
    client::Client, credentials::explain_refused_token, encryption::Encryption, rest::Rest,
    streamed::StreamWriter,
};

const ATTEMPTS: NonZeroU32 = NonZeroU32::new(3).expect("3 is not 0");
const FAILURE_TEXT: &str = "Sorry, I can't answer right now.";

/// An account that answers messages, with one connection for all its rooms.
///
/// ```no_run
/// use rookery_client::{Bot, BotAnswer, Rest, net::Server, protocol::RoomId};
///
/// # async fn run(token: &str, room: RoomId) -> anyhow::Result<()> {
/// let rest = Rest::new(Server::new("http://127.0.0.1:8080")?).sign_in_with_token(token).await?;
/// Bot::new(rest)?.answer(room, async |message| Ok((message.text == "ping").then(|| BotAnswer::text("pong")))).await
/// # }
/// ```
pub struct Bot {
    rest: Rest,
    client: Client,
    writer: StreamWriter,
    encryption: Option<Encryption>,
    includes_bots: bool,
    includes_history: bool,
    attempts: NonZeroU32,
    failure_text: String,
    report: Box<dyn Fn(BotProblem) + Send + Sync>,
}

impl Bot {
    /// Connects in the background. Call it within a tokio runtime.
    ///
    /// # Errors
    /// As [`ClientBuilder::start`](crate::ClientBuilder::start).
    ///
    /// # Panics
    /// When `rest` is not signed in.
    pub fn new(rest: Rest) -> Result<Self> {
        let client = Client::builder(rest.clone()).start()?;
        Ok(Self::with_client(rest, client, None))
    }

    /// A bot with the sign-in of these keys, which also answers in encrypted rooms. It waits for a message's key.
    ///
    /// # Errors
    /// As [`Self::new`].
    pub fn with_encryption(encryption: Encryption) -> Result<Self> {
        let rest = encryption.rest().clone();
        let client = Client::builder(rest.clone()).encryption(encryption.clone()).start()?;
        Ok(Self::with_client(rest, client, Some(encryption)))
    }

    fn with_client(rest: Rest, client: Client, encryption: Option<Encryption>) -> Self {
        // Not a log event: a program without a subscriber would fail in silence.
        let report = Box::new(|problem| _ = writeln!(io::stderr(), "{problem}"));
        Self {
            writer: StreamWriter::new(rest.clone()),
            rest,
            client,
            encryption,
            includes_bots: false,
            includes_history: false,
            attempts: ATTEMPTS,
            failure_text: FAILURE_TEXT.to_owned(),
            report,
        }
    }

    /// Also handles the messages of other bots and of webhooks. Two bots that do so can answer each other for ever.
    #[must_use]
    pub fn include_bots(self) -> Self {
        Self { includes_bots: true, ..self }
    }

    /// The first start in a room begins where the bot has joined. Without this, it leaves out messages that are older than 10 minutes.
    #[must_use]
    pub fn include_history(self) -> Self {
        Self { includes_history: true, ..self }
    }

    /// How often the handler may fail for one message. Default: 3.
    #[must_use]
    pub fn attempts(self, attempts: NonZeroU32) -> Self {
        Self { attempts, ..self }
    }

    /// The answer after the last attempt. Default: "Sorry, I can't answer right now."
    #[must_use]
    pub fn failure_text(self, text: impl Into<String>) -> Self {
        Self { failure_text: text.into(), ..self }
    }

    /// Passes problems to `report`, instead of printing them on standard error.
    #[must_use]
    pub fn on_problem(self, report: impl Fn(BotProblem) + Send + Sync + 'static) -> Self {
        Self { report: Box::new(report), ..self }
    }

    /// Calls `handler` for each message of a durable room that this account has not handled, one at a time and in order. Each gets
    /// at most one answer and none is left out, whenever the process is killed, and however many copies of it run. A handler that
    /// fails is called again, up to [`Self::attempts`] times in all; later messages of the room wait. The first start in a room
    /// leaves out old messages, unless the bot has [`Self::include_history`].
    ///
    /// It returns only with an error. To stop, drop the future at any time. For several rooms, join one call for each. Beyond
    /// the 50 rooms that a connection has open, messages arrive about a second later.
    ///
    /// # Errors
    /// When the token is withdrawn or expires, or the bot may not read or write in the room. It waits for a server that is
    /// unreachable or busy.
    pub async fn answer(
        &self,
        room: RoomId,
        handler: impl AsyncFnMut(BotMessage) -> Result<Option<BotAnswer>>,
    ) -> Result<()> {
        // Boxed, so that the futures of callers stay small.
        Box::pin(RoomBot::new(self, room).run(handler)).await.map_err(explain_refused_token)
    }
}

/// A failure that does not end a [`Bot`].
#[derive(Debug)]
#[non_exhaustive]
pub struct BotProblem {
    /// The room.
    pub room: RoomId,
    /// The message that it is about, if it is about one.
    pub seq: Option<Seq>,
    /// `true`: an answer was given up or refused for good, or entries are left out; the bot continues after them. `false`: it tries
    /// again.
    pub is_skipped: bool,
    /// What has failed.
    pub error: Error,
}

impl fmt::Display for BotProblem {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let message = self.seq.map(|seq| format!(", message {seq}")).unwrap_or_default();
        let outcome = if self.is_skipped { "skipped" } else { "retrying" };
        write!(f, "room {}{message}: {outcome}: {:#}", self.room, self.error)
    }
}

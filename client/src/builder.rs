//! Sets up a client.

use std::path::PathBuf;

use anyhow::Result;
use protocol::view::ViewRequest;
use protocol::{Encoding, WriterId};

use crate::{
    client::Client, encryption::Encryption, observe::Observer, rest::Rest, session_file::SessionFile,
    shared::Settings,
};

/// A new writer, for a program that numbers its messages itself.
///
/// # Panics
/// When the system has no random numbers.
pub fn random_writer() -> WriterId {
    let mut writer = [0; 16];
    getrandom::fill(&mut writer).expect("the system has random numbers");
    WriterId::from_bytes(writer)
}

/// What a [`Client`] needs to start, from [`Client::builder`].
///
/// ```no_run
/// use rookery_client::{Client, Event, SessionFile, protocol::{Body, Kind, RoomId, ServerFrame}};
///
/// # async fn run(room: RoomId) -> anyhow::Result<()> {
/// let file = SessionFile::new("session.json");
/// let rest = file.load()?.expect("signed in before");
/// let client = Client::builder(rest).session_file(file).queue_file("unsent.json").start()?;
/// let mut events = client.events();
/// client.open(room);
/// client.try_send(room, Kind::Message, None, Body::text("Sent also if the server is down now")?)?;
/// while let Some(event) = events.next().await {
///     match event {
///         Event::Received(frame) => match &*frame {
///             ServerFrame::Entries(new) => println!("{} new entries", new.entries.len()),
///             ServerFrame::Typing(typing) => println!("{} is typing", typing.user),
///             _ => {}
///         },
///         Event::Disconnected => println!("offline"),
///         _ => {}
///     }
/// }
/// # Ok(())
/// # }
/// ```
#[derive(Debug)]
#[must_use = "nothing happens before `start`"]
pub struct ClientBuilder {
    pub(crate) settings: Settings,
    pub(crate) session_file: Option<SessionFile>,
    pub(crate) queue_file: Option<PathBuf>,
    pub(crate) observer: Option<Observer>,
    pub(crate) encryption: Option<Encryption>,
    pub(crate) has_paged_room_list: bool,
    pub(crate) wants_streamed: bool,
    pub(crate) view: Option<ViewRequest>,
}

impl ClientBuilder {
    /// JSON, a random writer, and no files.
    ///
    /// # Panics
    /// When the system has no random numbers.
    pub fn new(rest: Rest) -> Self {
        let settings = Settings::new(rest, random_writer());
        Self {
            settings,
            session_file: None,
            queue_file: None,
            observer: None,
            encryption: None,
            has_paged_room_list: false,
            wants_streamed: false,
            view: None,
        }
    }

    /// Uses MessagePack or JSON.
    pub fn encoding(mut self, encoding: Encoding) -> Self {
        self.settings.encoding = encoding;
        self
    }

    /// Asks the server before each connection which one of its cluster to use.
    pub fn spread(mut self) -> Self {
        self.settings.asks = true;
        self
    }

    /// For an application that loads its rooms in pages, by `GET /v1/me/rooms`. If the user has more than 100 rooms, a connection then
    /// does not begin with the heads of all.
    pub fn paged_room_list(self) -> Self {
        Self { has_paged_room_list: true, ..self }
    }

    /// Asks each connection for a [view](protocol::view) in place of `heads`. Pass its frames to
    /// [`View::apply`](protocol::view::View::apply). The client tries again if a server has no views.
    pub fn view(self, request: ViewRequest) -> Self {
        Self { view: Some(request), ..self }
    }

    /// Also receives the messages of open rooms while they are being written, for
    /// [`UnfinishedMessages`](crate::streamed::UnfinishedMessages).
    pub fn streamed(self) -> Self {
        Self { wants_streamed: true, ..self }
    }

    /// Refreshes the sign-in together with other processes that use this file.
    pub fn session_file(mut self, file: SessionFile) -> Self {
        self.session_file = Some(file);
        self
    }

    /// Keeps unanswered messages in this file. The next client with the same file sends them, each stored once. Only one client
    /// can use the file at a time.
    pub fn queue_file(mut self, path: impl Into<PathBuf>) -> Self {
        self.queue_file = Some(path.into());
        self
    }

    /// Reads and writes encrypted rooms with these keys. Without them, messages to such rooms are refused. An observer gets frames as
    /// they are on the wire.
    pub fn encryption(mut self, encryption: Encryption) -> Self {
        self.encryption = Some(encryption);
        self
    }

    /// Tells an observer everything that the client sends and receives.
    pub fn observer(mut self, observer: Observer) -> Self {
        self.observer = Some(observer);
        self
    }

    /// Starts the client; it connects in the background. Call it within a tokio runtime.
    ///
    /// # Errors
    /// When the queue file can't be read, belongs to another user, or another client uses it. When it has sealed messages and there
    /// are no keys, or the keys are those of another sign-in.
    ///
    /// # Panics
    /// When the [`Rest`] is not signed in.
    pub fn start(self) -> Result<Client> {
        Client::run_built(self)
    }
}

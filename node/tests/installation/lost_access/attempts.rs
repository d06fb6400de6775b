//! Tries the holdings after a loss, and compares the results with the table.

use client::{
    Rest,
    net::{Message, Received, Socket},
};
use protocol::{Encoding, ServerFrame};
use serde_json::{Value, json};
use tokio::sync::Mutex;

use super::{
    ADMINISTRATOR,
    case::{Case, id, login, secret_of},
    table::{Holding, Loss, Origin, expected},
};
use crate::{
    accounts::SHOP,
    installation::call_as,
    support::{until, uploads, within},
};

/// The text of the messages that are sent after the loss.
pub(super) const NEWS: &str = "Confidential news";

/// A server runs fewer exports at once than there are cases.
static DOWNLOADS: Mutex<()> = Mutex::const_new(());

/// How a holding is tried.
pub(super) enum Attempt {
    /// The request succeeds, and its response contains `shows`.
    Request {
        token: Option<String>,
        request: String,
        body: Value,
        shows: String,
    },
    /// After the request, whatever its response, the second attempt succeeds.
    Effect(Box<[Self; 2]>),
    /// The response to this anonymous request has an access token of the user.
    Session(&'static str, Value),
    /// The link changes the password of the user with this name.
    PasswordReset {
        token: String,
        name: String,
    },
    /// The receiver is called for the request.
    Call(Box<Self>),
    /// The user's scheduled message is in the room.
    Scheduled {
        is_conclusive: bool,
    },
    /// A new connection is accepted with this ticket.
    Identify(String),
    /// The connection receives the news, or can open the room again: with so many messages, or for its entries.
    Listen(Box<Socket>, Option<usize>),
    /// The URL has content with this text.
    Download(String, &'static str),
    /// The receiver is told of the news.
    Receive,
    SignIn,
}

impl Attempt {
    /// Uses only the access token, which the client would otherwise refresh.
    pub(super) fn request(by: &Rest, request: &str, shows: &str) -> Self {
        let token = Some(by.session().access_token.clone());
        Self::Request { token, request: request.to_owned(), body: Value::Null, shows: shows.to_owned() }
    }

    pub(super) fn anonymous(request: &str, body: Value) -> Self {
        Self::Request { token: None, request: request.to_owned(), body, shows: String::new() }
    }

    pub(super) fn with_body(token: &str, request: &str, body: Value) -> Self {
        Self::Request {
            token: Some(token.to_owned()),
            request: request.to_owned(),
            body,
            shows: String::new(),
        }
    }

    pub(super) fn password_reset(link: &Value, name: &str) -> Self {
        Self::PasswordReset { token: secret_of(link), name: name.to_owned() }
    }

    pub(super) fn proven_by(self, proof: Self) -> Self {
        Self::Effect(Box::new([self, proof]))
    }
}

/// When a holding is tried.
#[derive(Clone, Copy)]
pub(super) enum Phase {
    /// Right after the loss.
    Requests,
    /// When the scheduled message is due.
    Timers,
    /// When the user's connections are closed, because connected users get no notifications.
    Deliveries,
    /// Last, because these attempts change passwords or lift a suspension.
    Changes,
}

impl Phase {
    fn includes(self, holding: Holding) -> bool {
        match self {
            Self::Requests => holding < Holding::ScheduledMessage,
            Self::Timers => holding == Holding::ScheduledMessage,
            Self::Deliveries => (Holding::PushSubscription..Holding::IssuedResetLink).contains(&holding),
            Self::Changes => (Holding::IssuedResetLink..Holding::Digest).contains(&holding),
        }
    }
}

pub(super) async fn open_room(socket: &mut Socket, room: &str, messages: Option<usize>) {
    // If the connection is closed, the next read shows that.
    _ = socket
        .send_raw(Message::text(
            json!({ "type": "open", "id": 1, "room": room, "messages": messages }).to_string(),
        ))
        .await;
}

/// Whether a welcome, an opened room or the news arrive before a request is refused or the connection closes.
async fn is_served(socket: &mut Socket) -> bool {
    loop {
        match within("a frame", socket.receive()).await {
            Received::Frame(frame) => match *frame {
                ServerFrame::Welcome(_) | ServerFrame::Opened(_) => return true,
                ServerFrame::Entries(new) if json!(new.entries).to_string().contains(NEWS) => return true,
                ServerFrame::View(changes) if json!(changes).to_string().contains(NEWS) => return true,
                ServerFrame::Error(error) if error.id.is_some() => return false,
                _ => {}
            },
            Received::End(_) => return false,
            Received::Alive | Received::Unreadable(_) => {}
        }
    }
}

impl Case<'_> {
    pub(super) async fn send_news(&self) {
        if self.loss != Loss::RoomDeleted {
            self.post(json!({ "text": NEWS })).await;
        }
    }

    /// Mentions the user and then the colleague, and waits for the colleague's deliveries. What the user has not received by then was
    /// withheld.
    pub(super) async fn mention_and_await_controls(&self) {
        let receivers = &self.site.receivers;
        let [push, hook] =
            [Holding::PushSubscription, Holding::OutgoingWebhook].map(|holding| self.control_path(holding));
        receivers.take(&self.path(Holding::PushSubscription));
        receivers.take(&push);
        if self.loss == Loss::RoomDeleted {
            return;
        }
        if self.loss.origin() == Origin::Backend {
            let app = self.control_path(Holding::PushApp);
            receivers.take(&self.path(Holding::PushApp));
            receivers.take(&app);
            let request = format!("PUT /v1/backend/rooms/{}/messages/news", self.name);
            self.site.send(SHOP, &request, json!({ "text": NEWS })).await;
            return until(&app, || !receivers.take(&app).is_empty()).await;
        }
        self.post(json!({ "text": NEWS, "mentions": { "users": [id(&self.user)] } })).await;
        let administrator = &self.site.sessions[ADMINISTRATOR];
        self.in_room(&self.colleague, &format!("POST /members/{}/invite", id(administrator)), Value::Null)
            .await;
        self.in_room(administrator, "POST /join", Value::Null).await;
        let body = json!({ "text": "Control", "mentions": { "users": [id(&self.colleague)] } });
        self.in_room(administrator, "POST /entries", json!({ "kind": "message", "body": body })).await;
        until(&push, || !receivers.take(&push).is_empty()).await;
        until(&hook, || json!(receivers.take(&hook)).to_string().contains("Control")).await;
    }

    pub(super) async fn check(&mut self, phase: Phase) {
        let due: Vec<_> = self.attempts.extract_if(.., |holding, _| phase.includes(*holding)).collect();
        for (holding, attempt) in due {
            let works = Box::pin(self.works(holding, attempt)).await;
            if Some(works) != expected(self.loss, holding) {
                let result = if works { "still works" } else { "does not work" };
                self.site.violations.add(format!("after {:?}, {holding:?} {result}", self.loss));
            }
        }
    }

    async fn works(&self, holding: Holding, attempt: Attempt) -> bool {
        let server = &self.site.server;
        match attempt {
            Attempt::Request { token, request, body, shows } => {
                let by = token.map_or_else(|| server.rest(), |token| server.rest().with_token(&token));
                self.response(&by, &request, &body)
                    .await
                    .is_some_and(|body| body.to_string().contains(&shows))
            }
            Attempt::Effect(both) => {
                let [request, proof] = *both;
                Box::pin(self.works(holding, request)).await;
                Box::pin(self.works(holding, proof)).await
            }
            Attempt::Session(request, body) => self.yields_session(request, &body).await,
            Attempt::PasswordReset { token, name } => self.changes_password(holding, &token, &name).await,
            Attempt::Call(request) => {
                Box::pin(self.works(holding, *request)).await;
                self.has_received(holding).await
            }
            Attempt::Scheduled { is_conclusive } => {
                let is_sent = self.is_scheduled_message_sent().await;
                if is_conclusive { is_sent } else { expected(self.loss, holding) == Some(true) }
            }
            Attempt::Identify(ticket) => {
                let mut socket = Socket::connect(&server.address(), Encoding::Json, "").await.unwrap();
                let identify = json!({ "type": "identify", "ticket": ticket });
                socket.send_raw(Message::text(identify.to_string())).await.unwrap();
                is_served(&mut socket).await
            }
            Attempt::Listen(mut socket, messages) => {
                open_room(&mut socket, &self.room, messages).await;
                is_served(&mut socket).await
            }
            Attempt::Download(url, shows) => {
                let _turn = DOWNLOADS.lock().await;
                String::from_utf8_lossy(&uploads::open(server, &url).await.body).contains(shows)
            }
            Attempt::Receive => self.has_received(holding).await,
            Attempt::SignIn => {
                let (request, body) = login(self.site, self.loss.origin(), &self.name).await;
                self.yields_session(request, &body).await
            }
        }
    }

    async fn yields_session(&self, request: &str, body: &Value) -> bool {
        let rest = self.site.server.rest();
        let response = self.response(&rest, request, body).await.unwrap_or_default();
        let Some(token) = response["access_token"].as_str() else { return false };
        let me = self.response(&rest.with_token(token), "GET /v1/me", &Value::Null).await;
        // The grace period is so short that it may have ended the new session already.
        let is_suspended =
            || self.site.admin(&format!("list-users {}", self.name)).unwrap()["state"] == "suspended";
        me.map_or_else(is_suspended, |me| me["id"] == id(&self.user))
    }

    async fn changes_password(&self, holding: Holding, token: &str, name: &str) -> bool {
        let (server, password) = (&self.site.server, format!("a password from {holding:?}"));
        let reset = json!({ "token": token, "new_password": password });
        self.response(&server.rest(), "PUT /v1/password-reset", &reset).await;
        let body = json!({ "name": name, "password": password });
        let answer = self.site.post_from_new_network("/v1/sessions", &body).await;
        // A disabled account is refused in another way than a wrong password.
        answer.body["code"] != "unauthenticated"
    }

    /// `None` for a refusal. A rate limit or a failure of the server must not pass for one.
    async fn response(&self, by: &Rest, request: &str, body: &Value) -> Option<Value> {
        let answer = call_as(by, request, body).await;
        if answer.status == 429 || answer.status >= 500 {
            self.site.violations.add(format!("after {:?}, {request} gets {}", self.loss, answer.body));
        }
        (answer.status < 300).then_some(answer.body)
    }

    async fn has_received(&self, holding: Holding) -> bool {
        let path = self.path(holding);
        // Notifications are encrypted, and the receiver of a command gets no messages.
        let is_webhook = matches!(holding, Holding::OutgoingWebhook | Holding::ExemptWebhook);
        let is_news = |body: &Value| !is_webhook || body.to_string().contains(NEWS);
        let has_arrived = || self.site.receivers.take(&path).iter().any(is_news);
        if expected(self.loss, holding) == Some(true) {
            until(&format!("{holding:?} after {:?}", self.loss), has_arrived).await;
            return true;
        }
        has_arrived()
    }
}

//! A user with every holding. They administer the server, and a private room that a colleague owns.

use std::collections::BTreeMap;

use client::{
    Rest,
    net::{Message, Socket},
};
use protocol::{Encoding, ServerFrame};
use serde_json::{Value, json};

use super::{
    ADMINISTRATOR, OUTSIDER, STAFF,
    attempts::{Attempt, NEWS, open_room},
    mail::address_of,
    table::{Email, Holding, Loss, Origin, expected},
};
use crate::{
    accounts::SHOP,
    features::push_subscription,
    installation::{Installation, call_as, text},
    support::{PASSWORD, frame_that, programs::customer_token, until, uploads, view::everything},
};

/// The signature of a file in a ZIP archive.
const ZIP_ENTRY: &str = "PK\x03\x04";

pub(super) struct Case<'a> {
    pub(super) site: &'a Installation,
    pub(super) loss: Loss,
    pub(super) name: String,
    pub(super) user: Rest,
    /// Loses nothing. For the user of a backend, it is another user of that backend.
    pub(super) colleague: Rest,
    pub(super) room: String,
    /// The holdings that have not been tried yet.
    pub(super) attempts: BTreeMap<Holding, Attempt>,
    bot: Option<Rest>,
}

/// Sends a request that has to succeed.
pub(super) async fn send(by: &Rest, request: &str, body: Value) -> Value {
    let answer = call_as(by, request, &body).await;
    assert!(answer.status < 300, "{request}: {}", answer.body);
    answer.body
}

pub(super) fn id(user: &Rest) -> String {
    user.session().user.id.to_string()
}

/// A session of an administrator that needs no password for sensitive actions.
pub(super) async fn confirmed_session(site: &Installation, name: &str) -> Rest {
    new_session(site, "POST /v1/sessions/token", sign_in_link(site, name)).await
}

async fn new_session(site: &Installation, request: &str, body: Value) -> Rest {
    site.session_from(send(&site.server.rest(), request, body).await)
}

fn sign_in_link(site: &Installation, name: &str) -> Value {
    json!({ "token": secret_of(&site.admin(&format!("sign-in-link {name}")).unwrap()) })
}

pub(super) fn secret_of(link: &Value) -> String {
    text(&link["url"]).rsplit('/').next().unwrap().to_owned()
}

/// Creates or changes the user's account at the provider.
pub(super) async fn set_group(site: &Installation, name: &str, group: &str) {
    let claims = json!({ "preferred_username": name, "teams": [group], "email": address_of(name), "email_verified": true });
    site.provider.control("account", json!({ "sub": name, "claims": claims })).await;
}

/// The request with which a user signs in on a new device.
pub(super) async fn login(site: &Installation, origin: Origin, name: &str) -> (&'static str, Value) {
    match origin {
        Origin::Password => ("POST /v1/sessions", json!({ "name": name, "password": PASSWORD })),
        Origin::Provider => {
            ("POST /v1/sessions/sso", site.provider.authorize(name, None, &site.server).await)
        }
        Origin::Backend => {
            ("POST /v1/sessions/external", json!({ "token": customer_token(&site.api_key, name) }))
        }
    }
}

pub(super) async fn sign_in(site: &Installation, origin: Origin, name: &str) -> Rest {
    let (request, body) = login(site, origin, name).await;
    new_session(site, request, body).await
}

async fn create_user(site: &Installation, origin: Origin, name: &str) -> Rest {
    match origin {
        Origin::Password => {
            let account = json!({ "name": name, "password": PASSWORD, "email": address_of(name) });
            return new_session(site, "POST /v1/accounts", account).await;
        }
        Origin::Provider => set_group(site, name, STAFF).await,
        Origin::Backend => {}
    }
    sign_in(site, origin, name).await
}

impl<'a> Case<'a> {
    pub(super) async fn create(site: &'a Installation, loss: Loss, email: Email) -> Self {
        let [name, other] =
            ["user", "colleague"].map(|label| format!("{label}{}{:02}", email as u8, loss as u8));
        let user = create_user(site, loss.origin(), &name).await;
        let (colleague, room);
        if loss.origin() == Origin::Backend {
            colleague = create_user(site, Origin::Backend, &other).await;
            let members = json!({ "members": [name, other] });
            room = text(&site.send(SHOP, &format!("PUT /v1/backend/rooms/{name}"), members).await["room_id"]);
        } else {
            colleague = site.server.user(&other).await;
            let private = json!({ "name": name, "visibility": "private" });
            room = text(&send(&colleague, "POST /v1/rooms", private).await["id"]);
        }
        let mut case = Self { site, loss, name, user, colleague, room, attempts: BTreeMap::new(), bot: None };
        if loss.origin() != Origin::Backend {
            case.add_roles().await;
            match email {
                Email::Unconfirmed => case.add_controls_and_bot().await,
                Email::Confirmed => case.confirm_email().await,
            }
        }
        let has = |holding: &&Holding| holding.needs() == email && expected(loss, **holding).is_some();
        // Backwards, so that the ticket is the newest.
        for &holding in Holding::ALL.iter().rev().filter(has) {
            let attempt = Box::pin(case.acquire(holding)).await;
            case.attempts.insert(holding, attempt);
        }
        case
    }

    /// Sends a request such as `POST /leave` to the room.
    pub(super) async fn in_room(&self, by: &Rest, request: &str, body: Value) -> Value {
        send(by, &self.room_request(request), body).await
    }

    /// Sends a request such as `POST /disable` about the user, as an administrator.
    pub(super) async fn administer(&self, request: &str, body: Value) -> Value {
        let request = request.replacen(' ', &format!(" /v1/admin/users/{}", id(&self.user)), 1);
        self.site.send(ADMINISTRATOR, &request, body).await
    }

    /// The path at the receiver for the colleague's holding of this kind.
    pub(super) fn control_path(&self, holding: Holding) -> String {
        format!("{}/control", self.path(holding))
    }

    /// The path at the receiver for a holding.
    pub(super) fn path(&self, holding: Holding) -> String {
        format!("/{}/{holding:?}", self.name)
    }

    fn room_request(&self, request: &str) -> String {
        request.replacen(' ', &format!(" /v1/rooms/{}", self.room), 1)
    }

    async fn add_roles(&self) {
        let (user, colleague) = (id(&self.user), &self.colleague);
        self.administer("PUT /role", json!({ "administrator": true })).await;
        self.in_room(colleague, &format!("POST /members/{user}/invite"), Value::Null).await;
        self.in_room(&self.user, "POST /join", Value::Null).await;
        self.in_room(colleague, &format!("PUT /members/{user}/role"), json!({ "role": "admin" })).await;
    }

    async fn add_controls_and_bot(&mut self) {
        let colleague = &self.colleague;
        let url = |holding| self.site.receivers.url(&self.control_path(holding));
        self.in_room(colleague, "POST /outgoing-hooks", json!({ "url": url(Holding::OutgoingWebhook) }))
            .await;
        send(colleague, "PUT /v1/me/push", push_subscription(&url(Holding::PushSubscription))).await;
        let bot = self.create_bot("bot").await;
        send(&self.user, &format!("PUT /v1/bots/{}/rooms/{}", id(&bot), self.room), Value::Null).await;
        self.bot = Some(bot);
    }

    /// Gives the user a holding, and returns how to try it.
    async fn acquire(&self, holding: Holding) -> Attempt {
        let Self { site, name, user, colleague, .. } = self;
        let (bot, url) = (|| self.bot.as_ref().unwrap(), site.receivers.url(&self.path(holding)));
        let history = self.room_request("GET /entries?after=0");
        match holding {
            Holding::Ticket => {
                Attempt::Identify(text(&send(user, "POST /v1/tickets", Value::Null).await["ticket"]))
            }
            Holding::AccessToken => Attempt::request(user, "GET /v1/me", &id(user)),
            Holding::RefreshToken => Attempt::Session(
                "POST /v1/sessions/refresh",
                json!({ "refresh_token": user.session().refresh_token }),
            ),
            Holding::ApprovedDeviceCode => self.device_code().await,
            Holding::SetupToken => {
                let token = send(user, "POST /v1/me/second-factor-setups", json!({})).await;
                let request = "POST /v1/second-factor/totp".to_owned();
                Attempt::Request { token: None, request, body: token, shows: "otpauth://".into() }
            }
            Holding::ExportLink => Attempt::Download(
                text(&send(user, "POST /v1/me/export", Value::Null).await["url"]),
                ZIP_ENTRY,
            ),
            Holding::AdministratorRole => Attempt::request(user, "GET /v1/admin/settings", "room_creators"),
            Holding::History => Attempt::request(user, &history, NEWS),
            Holding::Socket => self.listen(user, None).await,
            Holding::View => self.listen(user, Some(10)).await,
            Holding::LateAnswer => {
                let run = text(&self.in_room(user, "POST /commands/command/runs", Value::Null).await["id"]);
                // Otherwise this call would pass for that of the command's own attempt.
                let called = self.path(Holding::Command);
                until(&called, || !site.receivers.take(&called).is_empty()).await;
                Attempt::request(user, &self.room_request(&format!("GET /commands/command/runs/{run}")), &run)
            }
            Holding::FileUrl => self.file_url(user).await,
            // Its time depends on that of the loss.
            Holding::ScheduledMessage => Attempt::Scheduled { is_conclusive: true },
            Holding::CustomerRoom => {
                let path = format!("/v1/backend/rooms/{name}");
                let ticket = site.ask(SHOP, &format!("PUT {path}")).await;
                site.ask(SHOP, &format!("PUT {path}/staff/{name}")).await;
                site.send(SHOP, &format!("PUT {path}/messages/1"), json!({ "text": "Complaint" })).await;
                Attempt::request(
                    user,
                    &format!("GET /v1/rooms/{}/entries", text(&ticket["room_id"])),
                    "Complaint",
                )
            }
            Holding::Assignment => {
                let path = format!("/v1/backend/rooms/next-{name}");
                site.ask(ADMINISTRATOR, &format!("PUT /v1/admin/backends/shop/staff/{}", id(user))).await;
                site.ask(SHOP, &format!("PUT {path}")).await;
                let (token, request) = (Some(site.api_key.clone()), format!("GET {path}/members"));
                Attempt::with_body(&site.api_key, &format!("PUT {path}/staff/{}", id(user)), Value::Null)
                    .proven_by(Attempt::Request { token, request, body: Value::Null, shows: id(user) })
            }
            Holding::BotFileUrl => self.file_url(bot()).await,
            Holding::BotToken => Attempt::request(bot(), "GET /v1/me", &id(bot())),
            Holding::BotHistory => Attempt::request(bot(), &history, NEWS),
            Holding::BotSocket => self.listen(bot(), None).await,
            Holding::BotStream => {
                let (request, body) =
                    (format!("PUT /v1/rooms/{}/streams/1", self.room), json!({ "lease": self.room }));
                let shows = text(&send(bot(), &request, body.clone()).await["stream"]);
                Attempt::Request { token: Some(bot().session().access_token.clone()), request, body, shows }
            }
            Holding::ExemptBotToken => {
                let bot = self.create_bot("exempt").await;
                self.exempt(&id(&bot)).await;
                Attempt::request(&bot, "GET /v1/me", &id(&bot))
            }
            Holding::Command | Holding::ExemptCommand => {
                let name = format!("{holding:?}").to_lowercase();
                let command = self.in_room(user, "POST /commands", json!({ "name": name, "url": url })).await;
                if holding == Holding::ExemptCommand {
                    self.exempt(&text(&command["bot"])).await;
                }
                let request = self.room_request(&format!("POST /commands/{name}/runs"));
                Attempt::Call(Box::new(Attempt::request(colleague, &request, "")))
            }
            Holding::IncomingWebhook => {
                let hook = self.in_room(user, "POST /hooks", json!({ "name": "Alerts" })).await;
                Attempt::anonymous(
                    &format!("POST /v1/hooks/{}", secret_of(&hook)),
                    json!({ "text": "The oven is hot" }),
                )
                .proven_by(Attempt::request(colleague, &history, "The oven is hot"))
            }
            Holding::RoomInvitation => self.room_invitation().await,
            Holding::ServerInvitation => self.server_invitation().await,
            Holding::SearchResult => {
                Attempt::request(colleague, &format!("GET /v1/users?prefix={name}"), &id(user))
            }
            Holding::PushSubscription => {
                send(user, "PUT /v1/me/push", push_subscription(&url)).await;
                Attempt::Receive
            }
            Holding::PushApp => {
                send(user, "PUT /v1/me/push/fcm", json!({ "token": self.path(holding) })).await;
                send(colleague, "PUT /v1/me/push/fcm", json!({ "token": self.control_path(holding) })).await;
                Attempt::Receive
            }
            Holding::OutgoingWebhook | Holding::ExemptWebhook => {
                let hook = self.in_room(user, "POST /outgoing-hooks", json!({ "url": url })).await;
                if holding == Holding::ExemptWebhook {
                    self.exempt(&text(&hook["id"])).await;
                }
                Attempt::Receive
            }
            Holding::IssuedResetLink => {
                Attempt::password_reset(&self.issue_reset_link().await, &colleague.session().user.name)
            }
            Holding::ConfirmationLink => {
                let token = site.receivers.mailed_token(&address_of(name), "confirm-email").await;
                Attempt::anonymous("PUT /v1/email-confirmation", json!({ "token": token }))
                    .proven_by(self.account_search(&address_of(name), &id(user)))
            }
            Holding::MailedResetLink => self.mailed_reset_link().await,
            Holding::Digest => {
                send(user, "PUT /v1/me/digest", json!({ "digest": "messages" })).await;
                Attempt::Receive
            }
            Holding::Login => Attempt::SignIn,
            Holding::SignInLink => Attempt::Session("POST /v1/sessions/token", sign_in_link(site, name)),
            Holding::ReceivedResetLink => {
                Attempt::password_reset(&self.administer("POST /reset-link", json!({})).await, name)
            }
        }
    }

    async fn create_bot(&self, label: &str) -> Rest {
        let bot = send(&self.user, "POST /v1/bots", json!({ "name": format!("{label}{}", self.name) })).await;
        let request = format!("POST /v1/bots/{}/tokens", text(&bot["id"]));
        let token = send(&self.user, &request, json!({ "scopes": ["read", "write", "files"] })).await;
        let user = json!({ "id": bot["id"], "name": label });
        self.site.session_from(json!({ "user": user, "device": token["id"], "access_token": token["token"] }))
    }

    async fn exempt(&self, id: &str) {
        let request = format!("PUT /v1/admin/integrations/{id}/exemption");
        self.site.send(ADMINISTRATOR, &request, json!({ "exempt": true })).await;
    }

    /// With `messages`, the connection has a view.
    async fn listen(&self, by: &Rest, messages: Option<usize>) -> Attempt {
        let mut socket = Socket::connect(by.server(), Encoding::Json, "").await.unwrap();
        let identify = json!({ "type": "identify", "token": by.session().access_token, "view": messages.map(|_| everything()) });
        socket.send_raw(Message::text(identify.to_string())).await.unwrap();
        open_room(&mut socket, &self.room, messages).await;
        frame_that(&mut socket, |frame| matches!(frame, ServerFrame::Opened(_)).then_some(())).await;
        Attempt::Listen(Box::new(socket), messages)
    }

    async fn device_code(&self) -> Attempt {
        let code = send(&self.site.server.rest(), "POST /v1/device-codes", json!({})).await;
        send(&self.user, &format!("POST /v1/device-codes/{}/approval", text(&code["user_code"])), json!({}))
            .await;
        Attempt::Session("POST /v1/sessions/device", json!({ "device_code": code["device_code"] }))
    }

    async fn file_url(&self, by: &Rest) -> Attempt {
        let room = self.room.parse().unwrap();
        let file = uploads::upload(&self.site.server, &self.colleague, room, "plan.txt", b"The plan").await;
        let seq = self.post(json!({ "text": "", "files": [file] })).await;
        let links =
            self.in_room(by, "POST /links", json!({ "files": [{ "seq": seq, "file": file["id"] }] })).await;
        Attempt::Download(text(&links["links"][0]["url"]), "The plan")
    }

    async fn room_invitation(&self) -> Attempt {
        let (link, outsider) =
            (self.in_room(&self.user, "POST /invites", json!({})).await, &self.site.sessions[OUTSIDER]);
        let (token, body) =
            (outsider.session().access_token.clone(), json!({ "invite_secret": secret_of(&link) }));
        Attempt::with_body(&token, &self.room_request("POST /join"), body).proven_by(Attempt::request(
            &self.colleague,
            &self.room_request("GET /members"),
            &id(outsider),
        ))
    }

    /// Registration is open, so the effect of the link is that the new account joins its room.
    async fn server_invitation(&self) -> Attempt {
        let name = format!("invited{}", self.name);
        let lobby = json!({ "name": format!("lobby{}", self.name), "visibility": "private" });
        let lobby = text(&send(&self.colleague, "POST /v1/rooms", lobby).await["id"]);
        let url = text(&send(&self.user, "POST /v1/invites", json!({ "rooms": [lobby] })).await["url"]);
        let mut parts = url.rsplit('/');
        let invite = json!({ "secret": parts.next(), "room": parts.next() });
        Attempt::anonymous(
            "POST /v1/accounts",
            json!({ "name": name, "password": PASSWORD, "invite": invite }),
        )
        .proven_by(Attempt::request(
            &self.colleague,
            &format!("GET /v1/rooms/{lobby}/members"),
            &name,
        ))
    }

    /// An administrator finds an account by its address only if that is confirmed.
    fn account_search(&self, query: &str, shows: &str) -> Attempt {
        Attempt::request(&self.site.sessions[ADMINISTRATOR], &format!("GET /v1/admin/users?q={query}"), shows)
    }

    async fn issue_reset_link(&self) -> Value {
        let request = format!("POST /v1/admin/users/{}/reset-link", id(&self.colleague));
        if self.loss.origin() == Origin::Password {
            return send(&self.user, &request, json!({ "password": PASSWORD })).await;
        }
        let confirmed = confirmed_session(self.site, &self.name).await;
        let link = send(&confirmed, &request, json!({})).await;
        // The grace period would wait for this session.
        send(&confirmed, &format!("DELETE /v1/sessions/{}", confirmed.session().device), Value::Null).await;
        link
    }

    /// Sends a message as the colleague, and returns its sequence number.
    pub(super) async fn post(&self, body: Value) -> Value {
        self.in_room(&self.colleague, "POST /entries", json!({ "kind": "message", "body": body })).await["seq"].take()
    }
}

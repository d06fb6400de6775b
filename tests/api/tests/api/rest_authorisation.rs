//! Every route for everybody: nobody, a stranger, somebody whom the owner has written to, a member, a muted, a blocked and
//! a banned one, an administrator, a removed one, an owner, and somebody whose account is disabled; in a private and in a
//! public room. Strangers get the same answer for a private room as for one that never existed. The list of routes says what to expect; a
//! route without a request here fails the test. `guests` does the same for restricted users, and `backend_keys` for each scope of a key.

mod encryption;
mod integrations;
mod sign_in;

use std::time::Duration;

use http::Method;
use protocol::{FileId, InviteId, RoomId};
use rookery_gateway_rest::routes::{Permission, Route};
use rookery_test_fakes::START;
use serde_json::{Value, json};
use store::traits::{
    accounts::AccountState,
    files::{FileContent, FilePurpose, FileRecord, FileState},
};

use crate::support::{
    Caller,
    rest::{PASSWORD, PICTURE, ROUTES, RestServer, SignedInUser, TestRequest, TestResponse, server},
};

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Kind {
    Private,
    Public,
}

/// What a request may be answered: with success, or with one of these codes.
type Outcome = Result<(), &'static [&'static str]>;

/// The whole policy.
fn expected(permission: Permission, caller: Caller, kind: Kind) -> Outcome {
    match (permission, caller) {
        (Permission::Anyone, _) => return Ok(()),
        (Permission::Proof, _) => unreachable!("expected by route"),
        (_, Caller::Anonymous) | (Permission::Backend(_), _) => return Err(&["unauthenticated"]),
        (_, Caller::Disabled) => return Err(&["disabled"]),
        // Nobody here has a role on the server: `admin_rights` has those who do.
        (Permission::Administrator | Permission::LimitedAdministrator, _) => return Err(&["forbidden"]),
        // It belongs to somebody else here.
        (Permission::Own(_), _) => return Err(&["not_found"]),
        // The room has no backend: `backend_staff` has one that does.
        (Permission::Staff, Caller::Owner) => return Err(&["forbidden"]),
        (Permission::SignedIn, _) | (_, Caller::Owner) => return Ok(()),
        // The users' handle answers a banned user like anybody who is not a member.
        (Permission::Member, Caller::Banned) => return Err(&["banned", "not_a_member"]),
        (_, Caller::Banned) => return Err(&["banned"]),
        _ => {}
    }
    let open = kind == Kind::Public;
    match (permission, caller) {
        // The users' handle knows only members.
        (Permission::Member, Caller::NonMember | Caller::DirectOnly) => Err(&["not_a_member"]),
        (_, Caller::NonMember | Caller::DirectOnly) if !open => Err(&["not_found"]),
        (Permission::Leave, _) => Ok(()),
        (
            Permission::Enter | Permission::See | Permission::Read,
            Caller::NonMember | Caller::DirectOnly | Caller::RemovedAdmin,
        ) if open => Ok(()),
        (Permission::Enter, Caller::RemovedAdmin) => Err(&["forbidden"]),
        (_, Caller::NonMember | Caller::DirectOnly | Caller::RemovedAdmin) => Err(&["not_a_member"]),
        (Permission::Enter | Permission::See | Permission::Read | Permission::Member, _) => Ok(()),
        (Permission::Send, Caller::Muted) => Err(&["muted"]),
        (Permission::Send, _) => Ok(()),
        (Permission::Admin, Caller::Admin) => Ok(()),
        (Permission::Admin | Permission::Owner | Permission::OwnerOrStaff | Permission::Staff, _) => {
            Err(&["forbidden"])
        }
        (
            Permission::Anyone
            | Permission::Proof
            | Permission::SignedIn
            | Permission::Administrator
            | Permission::LimitedAdministrator
            | Permission::Backend(_)
            | Permission::Own(_),
            _,
        ) => {
            unreachable!("answered above")
        }
    }
}

/// Where the route itself judges what is shown.
fn expected_of_proof(route: &Route, caller: Caller) -> Outcome {
    match (route.path.as_str(), caller) {
        ("/v1/accounts" | "/v1/invites/check", _) => Ok(()),
        ("/v1/setup/check", _) => Err(&["invite_invalid"]),
        ("/v1/password-reset", _) if route.method == Method::POST => Ok(()),
        (
            "/v1/password-reset"
            | "/v1/email-confirmation"
            | "/v1/account-claim"
            | "/v1/exports/{token}"
            | "/v1/digest-end/{token}"
            | "/v1/files/{token}/{name}"
            | "/v1/avatars/{avatar}"
            | "/v1/emoji-pictures/{picture}"
            | "/v1/preview-pictures/{picture}",
            _,
        ) => Err(&["not_found"]),
        ("/v1/hooks/{token}" | "/v1/hooks/{token}/github" | "/v1/hooks/{token}/slack", _) => {
            Err(&["no_service"])
        }
        ("/v1/command-responses/{token}", _) => Err(&["expired_url"]),
        (_, Caller::Anonymous) | ("/v1/sessions/external", _) => Err(&["unauthenticated"]),
        ("/v1/sessions/current", Caller::Disabled) => Err(&["unauthenticated"]),
        (_, Caller::Disabled) => Err(&["disabled"]),
        _ => Ok(()),
    }
}

struct Scene {
    server: RestServer,
    room: RoomId,
    invite: InviteId,
    secret: String,
    message: u64,
    /// A file of the owner that the message shows.
    file: FileId,
    asker: Option<SignedInUser>,
    elsewhere: Option<SignedInUser>,
    subject: SignedInUser,
    outsider: SignedInUser,
    outcast: SignedInUser,
}

/// A room with everybody in it, and the caller.
async fn scene(caller: Caller, kind: Kind) -> Scene {
    let server = server().await;
    let owner = server.sign_up("owner").await;
    let subject = server.sign_up("subject").await;
    let outsider = server.sign_up("outsider").await;
    let outcast = server.sign_up("outcast").await;
    let visibility = if kind == Kind::Public { "public" } else { "private" };
    let room = server.create_room(&owner, json!({ "name": "Room", "visibility": visibility })).await;
    let enter = async |person: &SignedInUser| {
        let path = format!("/v1/rooms/{room}/members/{}/invite", person.id);
        server.post(&path).by(&owner).send().await.expect(204);
        server.join(person, room).await;
    };
    enter(&subject).await;
    enter(&outcast).await;
    let act = async |person: &SignedInUser, act: &str| {
        let path = format!("/v1/rooms/{room}/members/{}/{act}", person.id);
        server.post(&path).by(&owner).send().await.expect(204);
    };
    act(&outcast, "ban").await;
    let file = known_file(&server, room, &owner).await;
    let body = json!({ "kind": "message", "body": { "text": "hello", "files": [{ "id": file }] } });
    let sent = server.post(&format!("/v1/rooms/{room}/entries")).by(&owner).json(body).send().await;
    let message = sent.expect(201).json()["seq"].as_u64().unwrap();
    let path = format!("/v1/rooms/{room}/invites");
    let invite = server.post(&path).by(&owner).send().await.expect(201).json();
    let (asker, elsewhere) = match caller {
        Caller::Anonymous => (None, None),
        _ => {
            let asker = server.sign_up("asker").await;
            let elsewhere = server.sign_in("asker").await;
            (Some(asker), Some(elsewhere))
        }
    };
    if let Some(asker) = &asker {
        match caller {
            Caller::NonMember => {}
            Caller::DirectOnly => {
                server.put(&format!("/v1/direct/{}", asker.id)).by(&owner).send().await.expect(200);
            }
            _ => enter(asker).await,
        }
        let role = match caller {
            Caller::Admin | Caller::RemovedAdmin => Some("admin"),
            Caller::Owner | Caller::Disabled => Some("owner"),
            _ => None,
        };
        if let Some(role) = role {
            let path = format!("/v1/rooms/{room}/members/{}/role", asker.id);
            server.put(&path).by(&owner).json(json!({ "role": role })).send().await.expect(204);
        }
        match caller {
            Caller::Muted => act(asker, "mute").await,
            Caller::Banned => act(asker, "ban").await,
            Caller::RemovedAdmin => act(asker, "kick").await,
            Caller::Blocked => {
                for person in [&owner, &subject, &outsider] {
                    let path = format!("/v1/me/blocks/{}", asker.id);
                    server.put(&path).by(person).send().await.expect(204);
                }
            }
            Caller::Disabled => assert!(
                server
                    .store
                    .change_state(asker.id, AccountState::Active, AccountState::Disabled)
                    .await
                    .unwrap()
            ),
            _ => {}
        }
    }
    integrations::add_to(&server, room, asker.as_ref().unwrap_or(&owner).id).await;
    server.health.set_ready(true);
    server.health.set_started(true);
    Scene {
        invite: invite["id"].as_str().unwrap().parse().unwrap(),
        secret: invite["secret"].as_str().unwrap().to_owned(),
        message,
        file,
        server,
        room,
        asker,
        elsewhere,
        subject,
        outsider,
        outcast,
    }
}

/// A file whose bytes nobody asks for.
async fn known_file(server: &RestServer, room: RoomId, owner: &SignedInUser) -> FileId {
    let file = FileId::from_u128(0xf11e);
    let content = FileContent {
        key: file,
        hash: [7; 32],
        media_type: "text/plain".to_owned(),
        dimensions: None,
        picture: None,
        duration_ms: None,
    };
    let record = FileRecord {
        file,
        purpose: FilePurpose::Message,
        room,
        user: owner.id,
        name: "a.txt".to_owned(),
        size: 10,
        created_at: 0,
        state: FileState::Ready(content),
        busy_until: 0,
        version: 1,
    };
    server.store.create_file(&record, u64::MAX >> 1).await.unwrap();
    file
}

impl Scene {
    fn path(&self, route: &Route) -> String {
        let user = if route.path.ends_with("/unban") {
            self.outcast.id
        } else if route.path.ends_with("/invite") || !route.path.contains("{room}") {
            self.outsider.id
        } else {
            self.subject.id
        };
        let device = self.elsewhere.as_ref().map_or(self.subject.device, |elsewhere| elsewhere.device);
        integrations::path(route.path.as_str())
            .replace("{room}", &self.room.to_string())
            .replace("{user}", &user.to_string())
            .replace("{device}", &device.to_string())
            .replace("{invite}", &self.invite.to_string())
            .replace("{subscription}", &"0".repeat(32))
            .replace("{upload}", &self.file.to_string())
            .replace("{avatar}", &"0".repeat(32))
            .replace("{name}", "a.txt")
            .replace("{seq}", &self.message.to_string())
            .replace("{token}", "guessed")
            .replace("{provider}", "guessed")
            .replace("{code}", "guessed")
            .replace("{passkey}", &"0".repeat(32))
            .replace("{id}", "1")
            .replace("{item}", &"0".repeat(32))
            .replace("{file}", &self.file.to_string())
            .replace("{staff}", "owner")
            .replace("{group}", "design")
            .replace("{emoji}", "rook")
            + match (route.method.as_str(), route.path.as_str()) {
                ("GET", "/v1/rooms/{room}/threads") => "?from=1&to=9",
                ("GET", "/v1/rooms/{room}/messages") => "?seqs=1,3",
                ("GET", "/v1/search") => "?q=hello",
                ("DELETE", "/v1/rooms/{room}/draft") => "?base=00000000000000000000000000000001",
                _ => "",
            }
    }

    /// A request that the right person is granted.
    fn body(&self, route: &Route) -> Option<Value> {
        let asker = self.asker.as_ref();
        let body = match (route.method.as_str(), route.path.as_str()) {
            ("GET", _) | ("DELETE", _) => return None,
            ("POST", "/v1/accounts") => json!({ "name": "newcomer", "password": PASSWORD }),
            ("POST", "/v1/sessions") => match asker {
                Some(asker) => json!({ "name": asker.name, "password": PASSWORD }),
                None => json!({ "name": "owner", "password": "no idea of it" }),
            },
            ("POST", "/v1/sessions/refresh") => json!({ "refresh_token": asker.map(|asker| &asker.refresh) }),
            ("POST", "/v1/tickets") => return None,
            ("HEAD" | "PATCH", "/v1/uploads/{upload}") | ("POST", "/v1/rooms/{room}/uploads") => return None,
            ("PUT", "/v1/me/avatar" | "/v1/bots/{bot}/avatar" | "/v1/rooms/{room}/avatar") => return None,
            ("POST", "/v1/rooms/{room}/files") => {
                json!({ "room": self.room, "seq": self.message, "file": self.file })
            }
            ("POST", "/v1/rooms/{room}/links") => {
                json!({ "files": [{ "seq": self.message, "file": self.file }] })
            }
            ("PATCH", "/v1/me") => json!({ "display_name": "Me" }),
            ("PUT", "/v1/me/password") => {
                json!({ "old_password": PASSWORD, "new_password": "another long one" })
            }
            ("PUT", "/v1/me/email") => json!({ "email": "asker@example.org", "password": PASSWORD }),
            ("PUT", "/v1/me/digest") => json!({ "digest": "off" }),
            ("POST", "/v1/digest-end/{token}") => return None,
            ("PUT", "/v1/email-confirmation") => json!({ "token": "guessed" }),
            ("POST", "/v1/password-reset") => json!({ "name": "owner" }),
            ("POST", "/v1/account-claim") => json!({ "token": "guessed" }),
            ("POST", "/v1/me/export") => return None,
            ("PUT", "/v1/password-reset" | "/v1/account-claim") => {
                json!({ "token": "guessed", "new_password": PASSWORD })
            }
            ("PUT", "/v1/me/blocks/{user}") => return None,
            ("PATCH", "/v1/me/preferences") => json!({ "values": { "theme": "dark" } }),
            ("PUT", "/v1/me/status") => json!({ "text": "working" }),
            ("POST", "/v1/rooms/{room}/entries/{seq}/report") => json!({ "reason": "spam" }),
            ("PUT", "/v1/me/notifications") | ("PUT", "/v1/rooms/{room}/notifications") => json!({}),
            ("PATCH", "/v1/me/notifications") => json!({ "paused_until": START + 1 }),
            ("PUT", "/v1/rooms/{room}/draft") => json!({ "body": { "text": "unsent" } }),
            ("PUT", "/v1/me/push") => {
                let key =
                    "BCVxsr7N_eNgVRqvHtD0zTZsEc6-VV-JvLexhqUzORcxaOzi6-AYWXvTBHm4bjyPjs7Vd8pZGH6SRpkNtoIAiw4";
                let keys = json!({ "p256dh": key, "auth": "BTBZMqHH6r4Tts7J_aSIgg" });
                json!({ "endpoint": "https://push.example/1", "keys": keys })
            }
            ("PUT", "/v1/me/push/fcm") => json!({ "token": "phone" }),
            ("POST", "/v1/push-removals") => json!({ "user": self.subject.id, "address": "phone" }),
            ("POST", "/v1/users/query") => json!({ "ids": [self.outsider.id] }),
            ("PUT", "/v1/direct/{user}") => return None,
            ("PUT", "/v1/groups") => json!({ "users": [self.outsider.id, self.subject.id] }),
            ("POST", "/v1/rooms") => json!({ "name": "Mine", "visibility": "private" }),
            ("POST", "/v1/rooms/people") => json!({ "rooms": [self.room] }),
            ("PUT" | "PATCH", "/v1/me/scheduled/{item}") => {
                json!({ "type": "reminder", "room": "0".repeat(32), "at": START + 1 })
            }
            ("PATCH", "/v1/rooms/{room}/permissions") => json!({ "post": "admins" }),
            ("PUT", "/v1/rooms/{room}/archive" | "/v1/rooms/{room}/staff/{user}") => return None,
            ("PATCH", "/v1/rooms/{room}") => json!({ "topic": "news" }),
            ("POST", "/v1/rooms/{room}/join") | ("POST", "/v1/rooms/{room}/leave") => return None,
            ("POST", "/v1/rooms/{room}/members/{user}/invite")
            | ("POST", "/v1/rooms/{room}/members/{user}/kick")
            | ("POST", "/v1/rooms/{room}/members/{user}/ban")
            | ("POST", "/v1/rooms/{room}/members/{user}/unban")
            | ("POST", "/v1/rooms/{room}/members/{user}/mute")
            | ("POST", "/v1/rooms/{room}/members/{user}/unmute") => return None,
            ("PUT", "/v1/rooms/{room}/members/{user}/role") => json!({ "role": "admin" }),
            ("POST", "/v1/rooms/{room}/entries") => json!({ "kind": "message", "body": { "text": "hi" } }),
            ("PUT", "/v1/rooms/{room}/pins/{seq}") => return None,
            ("PUT", "/v1/rooms/{room}/threads/{seq}") => json!({ "following": true }),
            ("PATCH", "/v1/rooms/{room}/inbox") => json!({ "done": [1] }),
            ("PUT", "/v1/rooms/{room}/read") => json!({ "seq": 1 }),
            ("POST", "/v1/rooms/{room}/invites") => json!({}),
            (_, path) if path.starts_with("/v1/admin/") || path.starts_with("/v1/backend/") => return None,
            ("PUT", "/v1/me/data" | "/v1/rooms/{room}/data") => json!({ "data": {} }),
            ("POST", "/v1/invites") => return None,
            ("POST", "/v1/setup/check" | "/v1/sessions/external") => json!({ "token": "guessed" }),
            ("POST", "/v1/invites/preview" | "/v1/invites/check") => {
                json!({ "room": self.room, "secret": self.secret })
            }
            (method, path) => integrations::body(path)
                .or_else(|| encryption::body(route))
                .or_else(|| sign_in::body(path))
                .unwrap_or_else(|| panic!("{method} {path} needs a request here")),
        };
        Some(body)
    }

    /// The answer to the same request for a room that never existed.
    async fn ask_for_nothing(&self, route: &Route) -> TestResponse {
        let path = self.path(route).replace(&self.room.to_string(), &RoomId::from_u128(0xdead).to_string());
        self.ask_at(route, &path).await
    }

    async fn ask(&self, route: &Route) -> TestResponse {
        self.ask_at(route, &self.path(route)).await
    }

    async fn ask_at(&self, route: &Route, path: &str) -> TestResponse {
        let mut ask: TestRequest<'_> = self.server.request(route.method.clone(), path);
        if let Some(asker) = &self.asker {
            ask = ask.by(asker);
        }
        if route.path.ends_with("/uploads") {
            ask = ask.header("tus-resumable", "1.0.0").header("upload-length", "10");
        }
        if route.method == Method::PUT && route.path.ends_with("/avatar") {
            return ask.raw(PICTURE).send().await;
        }
        match self.body(route) {
            Some(body) => ask.send_known(body).await,
            None => ask.send().await,
        }
    }
}

/// What is wrong with the answer to a request.
async fn check(scene: &Scene, route: &Route, caller: Caller, kind: Kind) -> Vec<String> {
    let mut wrong = Vec::new();
    let reply = scene.ask(route).await;
    if kind == Kind::Private && is_stranger(caller) && is_about_a_room(&route) {
        let nothing = scene.ask_for_nothing(route).await;
        if (reply.status, &reply.text) != (nothing.status, &nothing.text) {
            wrong.push(format!(
                "{} {} by {caller:?}: {} for a private room, {} for none",
                route.method,
                route.path.as_str(),
                reply.text,
                nothing.text
            ));
        }
    }
    let expected = expected_of(route, caller, kind);
    let as_expected = match expected {
        Ok(()) => reply.status.is_success(),
        // Its answer has no body.
        Err(_) if route.method == Method::HEAD => reply.status.is_client_error(),
        Err(codes) => {
            reply.status.is_client_error()
                && codes.iter().any(|code| *code == reply.code() || *code == reply.text)
        }
    };
    if !as_expected {
        wrong.push(format!(
            "{} {} by {caller:?} in a {kind:?} room: expected {expected:?}, got {} {}",
            route.method,
            route.path.as_str(),
            reply.status,
            reply.text
        ));
    }
    wrong
}

fn expected_of(route: &Route, caller: Caller, kind: Kind) -> Outcome {
    match route.access.permission {
        // Whom one has blocked can't open a conversation.
        _ if matches!(route.path.as_str(), "/v1/direct/{user}" | "/v1/groups")
            && caller == Caller::Blocked =>
        {
            Err(&["blocked"])
        }
        Permission::Proof => sign_in::expected(route).and(expected_of_proof(route, caller)),
        // Neither the item nor its room exists.
        permission if route.path.ends_with("{item}") => {
            expected(permission, caller, kind).and(Err(&["not_found"]))
        }
        // Only the users and rooms of backends have data, and only these users have apps.
        _ if matches!(route.path.as_str(), "/v1/me/data" | "/v1/me/push/fcm") => {
            expected(Permission::SignedIn, caller, kind).and(Err(&["forbidden"]))
        }
        permission if route.path.ends_with("/data") => {
            expected(permission, caller, kind).and(Err(&["forbidden"]))
        }
        permission => expected(permission, caller, kind)
            .and(encryption::expected(route, kind))
            .and(sign_in::expected(route)),
    }
}

/// Requests that may change something get a scene each. The others of a caller share one.
async fn check_all<'a>(routes: impl Iterator<Item = &'a Route> + Clone, kind: Kind) {
    let mut wrong = Vec::new();
    for caller in Caller::ALL {
        let (changing, others): (Vec<_>, Vec<_>) = routes.clone().partition(|route| {
            // A wrong proof is counted, or ends a sign-in.
            let is_proof = matches!(route.access.permission, Permission::Proof);
            route.method != Method::GET && (is_proof || expected_of(route, caller, kind).is_ok())
        });
        for routes in changing.chunks(1).chain([&others[..]]) {
            let scene = scene(caller, kind).await;
            for route in routes {
                wrong.extend(check(&scene, route, caller, kind).await);
            }
            scene.server.actors.stop(Duration::ZERO).await;
        }
    }
    assert!(wrong.is_empty(), "{}", wrong.join("\n"));
}

fn is_stranger(caller: Caller) -> bool {
    matches!(caller, Caller::NonMember | Caller::DirectOnly)
}

fn is_about_a_room(route: &&Route) -> bool {
    route.path.contains("{room}")
}

#[tokio::test]
async fn every_route_outside_of_rooms_keeps_to_its_permission() {
    check_all(ROUTES.iter().filter(|route| !is_about_a_room(route)), Kind::Private).await;
}

#[tokio::test]
async fn every_route_of_a_private_room_keeps_to_its_permission() {
    check_all(ROUTES.iter().filter(is_about_a_room), Kind::Private).await;
}

#[tokio::test]
async fn every_route_of_a_public_room_keeps_to_its_permission() {
    check_all(ROUTES.iter().filter(is_about_a_room), Kind::Public).await;
}

#[tokio::test]
async fn a_direct_room_of_others_is_like_one_that_never_existed() {
    let mut scene = scene(Caller::NonMember, Kind::Private).await;
    let owner = scene.server.sign_in("owner").await;
    let path = format!("/v1/direct/{}", scene.subject.id);
    let direct = scene.server.put(&path).by(&owner).send().await.expect(200).json();
    scene.room = direct["id"].as_str().unwrap().parse().unwrap();
    scene.server.send_message(&owner, scene.room, "between us").await;
    for route in ROUTES.iter().filter(is_about_a_room) {
        let (found, nothing) = (scene.ask(route).await, scene.ask_for_nothing(route).await);
        assert_eq!((found.status, found.text), (nothing.status, nothing.text), "{route:?}");
    }
}

#[tokio::test]
async fn the_document_describes_exactly_the_routes_of_the_list() {
    let server = server().await;
    let api = server.get("/v1/openapi.json").send().await.expect(200).json();
    let mut described: Vec<(Method, String)> = Vec::new();
    for (path, item) in api["paths"].as_object().unwrap() {
        for (method, operation) in item.as_object().unwrap() {
            if let Ok(method) = Method::from_bytes(method.to_uppercase().as_bytes()) {
                assert!(operation["responses"]["default"].is_object(), "{path} says how it refuses");
                described.push((method, path.clone()));
            }
        }
    }
    let mut listed: Vec<_> = ROUTES.iter().map(|route| (route.method.clone(), route.path.clone())).collect();
    let order = |one: &(Method, String)| (one.1.clone(), one.0.to_string());
    described.sort_by_key(order);
    listed.sort_by_key(order);
    assert_eq!(described, listed);
}

/// The gateway's own `Path` refuses the routes of rooms. These are the ways around it.
#[test]
fn handlers_have_no_other_way_to_the_room_in_their_path() {
    const ONLY_IN: [(&str, &str); 4] = [
        ("unchecked_id", "encrypted_rooms/room_keys.rs"),
        ("RawPathParams", "guard/checked.rs"),
        ("axum::extract::Path", "extract.rs"),
        ("DeferredRoom::new", "guard/permissions.rs"),
    ];
    let mut paths = vec![std::path::Path::new(env!("CARGO_MANIFEST_DIR")).join("../../gateway/rest/src")];
    while let Some(path) = paths.pop() {
        if path.is_dir() {
            paths.extend(path.read_dir().unwrap().map(|entry| entry.unwrap().path()));
            continue;
        }
        let source = std::fs::read_to_string(&path).unwrap();
        for (name, file) in ONLY_IN {
            assert!(!source.contains(name) || path.ends_with(file), "{path:?} uses {name}");
        }
        for handler in source.split("path = \"/v1/rooms/{room}").skip(1) {
            let signature = handler.split(") -> ").next().unwrap();
            let reads_path =
                ["Path<", "Uri", ": Request,", ": Parts"].iter().any(|name| signature.contains(name));
            assert!(signature.contains("Checked<") && !reads_path, "{path:?}: {signature}");
        }
    }
}

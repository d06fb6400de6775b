//! What happens at Enter: messages and `/commands`.

use clap::ValueEnum;
use client::messages::is_same_emoji;
use protocol::{
    Body, Kind, Millis, RoomId, Seq, UserId, client::PresenceStatus, entry::BodyError, markup, mentions,
};
use serde_json::{Map, Value, json};

use super::{
    Next,
    completion::with_emoji,
    layout::MessageKey,
    state::{Action, ChatState, Output, Request},
};
use crate::encryption::{KeysAction, Task};

/// The name that mentions everybody in a room.
pub(crate) const EVERYBODY: &str = "room";

/// The commands, and what each does.
pub(crate) const COMMANDS: &[(&str, &str)] = &[
    ("join", "ROOM  join a room, or accept an invitation"),
    ("leave", "leave this room"),
    ("create", "NAME  create a public room"),
    ("dm", "PERSON  write to somebody"),
    ("invite", "PERSON  invite somebody to this room"),
    ("block", "PERSON  hide what somebody writes"),
    ("unblock", "PERSON  show it again"),
    ("encrypt", "[NAME]  encrypt this room, or a new one (beta)"),
    ("keys", "your devices and your recovery code"),
    ("trust", "[PERSON]  who can read this encrypted room"),
    ("upload", "PATH  send a file"),
    ("cancel", "end uploads"),
    ("stop", "[all]  stop the answers to you, or to everybody"),
    ("online", "show yourself as online"),
    ("away", "show yourself as away"),
    ("dnd", "get no notifications here"),
    ("invisible", "show yourself as offline"),
    ("account", "NAME@HOST  use another account"),
    ("help", "show all keys"),
    ("quit", "end the client"),
];

impl ChatState {
    /// Sends what was written, or does what it says.
    pub(crate) fn submit(&mut self, now: Millis) {
        let text = self.composer.text().trim_end().to_owned();
        if markup::is_blank(&text) {
            return;
        }
        if self.action == Action::Message
            && let Some(command) = text.strip_prefix('/').filter(|rest| !rest.starts_with('/'))
        {
            return self.command(command, now);
        }
        let Some(room) = self.current else { return self.notice("Open a room first: Ctrl K", now) };
        // Two slashes stand for one at the beginning of a message.
        let text = text.strip_prefix('/').filter(|rest| rest.starts_with('/')).unwrap_or(&text).to_owned();
        // An edit repeats the rest of the body, so without the message it would remove its files.
        if matches!(self.action, Action::Edit(seq) if self.message(MessageKey::Stored(seq)).is_none()) {
            return self.notice("The message is no longer loaded. Scroll back to it first.", now);
        }
        if self.awaits_names(&text, now) {
            return;
        }
        match self.entry_of(&text) {
            Ok((kind, target, body)) => self.send(room, kind, target, body, now),
            Err(BodyError::TooLarge) => self.notice("The message is too long.", now),
            Err(error) => self.notice(error.to_string(), now),
        }
    }

    fn send(&mut self, room: RoomId, kind: Kind, target: Option<Seq>, body: Body, now: Millis) {
        if self.has_ended {
            return self.notice("Disconnected for good. This message stays here.", now);
        }
        if self.is_full() {
            return self.notice("Too many messages wait for the server. This one stays here.", now);
        }
        self.out(Output::Send { room, kind, target, body });
        _ = self.composer.take();
        self.cancel_action();
        (self.layout.scroll, self.typed_at) = (0, 0);
        self.refresh();
    }

    /// The entry for what was written.
    fn entry_of(&self, text: &str) -> Result<(Kind, Option<Seq>, Body), BodyError> {
        let text = with_emoji(text);
        let (kind, target, body) = match (self.action, self.thread) {
            (Action::Message, None) => (Kind::Message, None, self.body_of(&text, None)),
            (Action::Reply(seq), None) => {
                let author = self.message(MessageKey::Stored(seq)).map(|message| message.from);
                (Kind::Reply, Some(seq), self.body_of(&text, author))
            }
            (Action::Message | Action::Reply(_), Some(root)) => {
                let mut body = self.body_of(&text, None);
                body.insert("thread".to_owned(), true.into());
                (Kind::Reply, Some(root), body)
            }
            (Action::Edit(seq), _) => {
                // Other fields of the body, such as files, stay.
                let body =
                    self.message(MessageKey::Stored(seq)).and_then(|message| message.body?.parse().ok());
                let mut body: Map<String, Value> = body.unwrap_or_default();
                body.insert("text".to_owned(), text.into());
                (Kind::Edit, Some(seq), body)
            }
            (Action::React(seq), _) => {
                let name = text.trim().trim_matches(':');
                let emoji = emojis::get_by_shortcode(name).or_else(|| emojis::get(name));
                let emoji = emoji.map_or(name, emojis::Emoji::as_str);
                let chosen = self.message(MessageKey::Stored(seq)).is_some_and(|message| {
                    message
                        .reactions
                        .iter()
                        .any(|(one, users)| is_same_emoji(one, emoji) && users.contains(&self.me))
                });
                let mut body = Map::from_iter([("emoji".to_owned(), emoji.into())]);
                if chosen {
                    body.insert("remove".to_owned(), true.into());
                }
                (Kind::Reaction, Some(seq), body)
            }
        };
        Ok((kind, target, Body::new(&Value::Object(body))?))
    }

    /// A text with those whom it mentions: the people that it names, and the author of the message that it answers.
    fn body_of(&self, text: &str, answered: Option<UserId>) -> Map<String, Value> {
        let mut body = Map::from_iter([("text".to_owned(), text.into())]);
        let people = self.known_people();
        let is_known = |name: &str| name == EVERYBODY || people.iter().any(|person| person.name == name);
        let named = |name: &String| markup::person_in(name, |name| is_known(name).then(|| name.to_owned()));
        let names: Vec<String> = markup::names(text).iter().filter_map(named).collect();
        let users =
            people.iter().filter(|person| names.contains(&person.name) || Some(person.id) == answered);
        let users: Vec<Value> =
            users.take(mentions::MAX_USERS).map(|one| one.id.to_string().into()).collect();
        if names.iter().any(|name| name == EVERYBODY) {
            body.insert("mentions".to_owned(), json!({ "room": true }));
        } else if !users.is_empty() {
            body.insert("mentions".to_owned(), json!({ "users": users }));
        }
        body
    }

    fn command(&mut self, command: &str, now: Millis) {
        let (name, rest) = command.split_once(' ').unwrap_or((command, ""));
        let (rest, room) = (rest.trim().to_owned(), self.current);
        match (name, rest.is_empty(), room) {
            ("join", true, Some(room)) => self.out(Output::Request(Request::Join(room.to_string()))),
            ("join", false, _) => self.out(Output::Request(Request::Join(rest))),
            ("leave", _, Some(room)) => self.out(Output::Request(Request::Leave(room))),
            ("create", false, _) => self.out(Output::Request(Request::Create(rest))),
            ("dm", false, _) => {
                self.out(Output::Request(Request::Direct(rest.trim_start_matches('@').to_owned())));
            }
            ("invite", false, Some(room)) => self.begin_dialog(Task::Invite(room, rest)),
            ("block" | "unblock", false, _) => {
                self.out(Output::Request(Request::Block(rest, name == "block")))
            }
            ("encrypt", true, Some(room)) => self.begin_dialog(Task::Encrypt(room)),
            ("encrypt", false, _) => self.begin_dialog(Task::Create(rest)),
            // Anything else may be the recovery code, which must not stay in the draft.
            ("keys", ..) => self.begin_dialog(Task::Keys(KeysAction::from_str(&rest, true).ok())),
            ("trust", is_empty, Some(room)) => {
                self.begin_dialog(Task::Trust(room, (!is_empty).then_some(rest)))
            }
            ("upload", false, Some(_)) => self.upload(rest, now),
            ("cancel", ..) => self.cancel_uploads(),
            ("stop", is_empty, Some(_)) if is_empty || rest == "all" => self.stop_answers(!is_empty, now),
            ("online", ..) => self.set_status(PresenceStatus::Online),
            ("away", ..) => self.set_status(PresenceStatus::Away),
            ("dnd", ..) => self.set_status(PresenceStatus::Dnd),
            ("invisible", ..) => self.set_status(PresenceStatus::Invisible),
            ("account", false, _) if self.accounts.contains(&rest) => {
                self.end(Next::Account(rest), now);
            }
            ("account", ..) => return self.notice(format!("Signed in: {}", self.accounts.join(", ")), now),
            ("help", ..) => self.shows_help = true,
            ("quit", ..) => self.end(Next::Quit, now),
            _ => {
                return self.notice(format!("/{name}: no such command, or something is missing. /help"), now);
            }
        }
        _ = self.composer.take();
    }
}

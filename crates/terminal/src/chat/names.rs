//! Asks the server for the members whom a message names. The client loads only the first page of a room's members.

use std::collections::BTreeSet;

use crossterm::event::{Event, KeyCode};
use protocol::{Millis, RoomId, markup, mentions};

use super::{
    commands::EVERYBODY,
    completion::last_word,
    state::{Action, ChatState, Output, Request},
};
use crate::session::Profile;

/// Keys that wait for a lookup, far more than anybody types until its deadline. One more ends the wait as a failure.
const HELD_EVENTS: usize = 10_000;

/// The lookups of the message that is being written.
#[derive(Default)]
pub(crate) struct Lookups {
    room: Option<RoomId>,
    /// The text whose `names` were looked up, with or without success.
    text: String,
    names: Vec<String>,
    /// While it waits for the server: what was typed after Enter, which belongs to the next message.
    held: Option<Vec<Event>>,
    /// The word that suggestions were last requested for.
    word: String,
}

impl ChatState {
    /// Whether the message has to stay in the line, because it has names that are not looked up yet.
    pub(crate) fn awaits_names(&mut self, text: &str, now: Millis) -> bool {
        let is_known = |name: &str| name == EVERYBODY || self.people.values().any(|one| one.name == name);
        let is_unknown =
            |name: &String| markup::person_in(name, |name| is_known(name).then_some(())).is_none();
        let unknown: BTreeSet<String> = markup::names(text).into_iter().filter(is_unknown).collect();
        let names: Vec<String> = unknown.into_iter().take(mentions::MAX_USERS).collect();
        let is_settled = std::mem::take(&mut self.lookups.text) == text || names.is_empty();
        let is_message = matches!(self.action, Action::Message | Action::Reply(_));
        let Some(room) = self.room().filter(|_| is_message && !is_settled) else { return false };
        // The server must not learn the words of an encrypted room, whose members fit into one page.
        let request =
            Request::Named(room.id, if self.is_encrypted(room.id) { Vec::new() } else { names.clone() });
        self.lookups = Lookups {
            room: self.current,
            text: text.to_owned(),
            names,
            held: Some(Vec::new()),
            word: String::new(),
        };
        if self.is_online {
            self.out(Output::Request(request));
        } else {
            self.names_arrived(None, now);
        }
        true
    }

    /// Keeps an event for later while a message waits. Otherwise returns it.
    pub(crate) fn hold(&mut self, event: Event, now: Millis) -> Option<Event> {
        let Some(held) = &mut self.lookups.held else { return Some(event) };
        held.push(event);
        if held.len() > HELD_EVENTS {
            self.names_arrived(None, now);
        }
        None
    }

    /// Sends the message that has waited. `None`: the lookup has failed, and the user decides.
    pub(crate) fn names_arrived(&mut self, people: Option<Vec<Profile>>, now: Millis) {
        let Some(mut held) = self.lookups.held.take() else { return };
        if let Some(people) = people {
            self.people.extend(people.into_iter().map(|person| (person.id, person)));
            // The user may have been removed from the room meanwhile. The line then has another room's draft.
            if self.current == self.lookups.room {
                self.submit(now);
            }
        } else {
            let names = self.lookups.names.join(", ");
            self.notice(format!("Can't look up {names}. Enter sends without notifying them."), now);
            held.retain(|event| !matches!(event, Event::Key(key) if key.code == KeyCode::Enter));
        }
        for event in held {
            self.terminal(event, now);
        }
    }

    /// Requests the members whose names begin like the word before the cursor.
    pub(crate) fn suggest_members(&mut self) {
        let word = last_word(self.composer.before()).strip_prefix('@').unwrap_or_default().to_owned();
        let Some(room) =
            self.room().filter(|room| self.is_online && !self.is_encrypted(room.id)).map(|room| room.id)
        else {
            return;
        };
        if std::mem::replace(&mut self.lookups.word, word.clone()) != word && !word.is_empty() {
            self.out(Output::Request(Request::FindMembers(room, word)));
        }
    }
}

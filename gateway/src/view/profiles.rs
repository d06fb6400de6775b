//! Adds the profiles that a batch needs, and hides the messages of blocked and erased users in it.

use std::collections::BTreeSet;

use operations::Error;
use protocol::{UserId, entry::Mask};
use serde_json::{Value, json};
use store::traits::accounts::ERASED_NAME;

use super::{
    View,
    batch::{Batch, Fields},
};

/// So many profiles are read one by one, together with the other views that need them. More are read with one request.
const SHARED_READS: usize = 2;
/// Profiles that a view remembers to have sent. With more, it forgets all, and sends them again when they are needed.
const MAX_KNOWN: usize = 10_000;
/// The fields of a message that have what its author wrote, or what belongs to that.
const CONTENT: [&str; 4] = ["body", "original", "changes", "reactions"];

/// The profiles that the client has, each list in order.
#[derive(Default)]
pub(super) struct KnownProfiles {
    users: Vec<UserId>,
    erased: Vec<UserId>,
}

impl KnownProfiles {
    /// Has those of these profiles sent again that the client has.
    pub(super) fn reload(&mut self, changed: &[UserId], batch: &mut Batch) {
        self.users.extract_if(.., |user| changed.contains(user)).for_each(|user| batch.renew_profile(user));
    }
}

impl View {
    pub(super) async fn complete(&mut self, batch: &mut Batch) -> Result<(), Error> {
        let mut people = std::mem::take(&mut batch.people);
        batch.visit_messages(|room, message| people.extend(named_in(message).map(|user| (user, Some(room)))));
        people.retain(|(user, _)| self.profiles.users.binary_search(user).is_err());
        for (user, room) in people.iter().filter_map(|(user, room)| Some((*user, (*room)?))) {
            self.sources.users.follow_author(user, room);
        }
        let users = Vec::from_iter(BTreeSet::from_iter(people.into_iter().map(|(user, _)| user)));
        for profile in self.read_profiles(&users).await? {
            let Some(user) = id_in(&profile["id"]) else { continue };
            if profile["disabled"] == true && profile["display_name"] == ERASED_NAME {
                insert(&mut self.profiles.erased, user);
                // Their messages may be anywhere in the view.
                self.needs_snapshot |= batch.renewed.contains(&user);
            }
            batch.put(format!("users/{user}"), profile);
        }
        if self.profiles.users.len() + users.len() > MAX_KNOWN {
            self.profiles.users.clear();
        }
        users.into_iter().for_each(|user| insert(&mut self.profiles.users, user));
        batch.visit_messages(|_, message| self.hide_content(message));
        Ok(())
    }

    async fn read_profiles(&self, users: &[UserId]) -> Result<Vec<Value>, Error> {
        let (sources, mut profiles) = (&self.sources, Vec::new());
        if users.len() > SHARED_READS {
            return Ok(sources
                .operations
                .profiles
                .of(users)
                .await?
                .into_iter()
                .map(sources.forms.read_profile)
                .collect());
        }
        for &user in users {
            let read = |store| (sources.forms.profile)(store, user, sources.clock.now());
            profiles.extend(sources.users.shared_profile(user, read).await?);
        }
        Ok(profiles)
    }

    /// An erasure changes the profile first, and the logs a moment later.
    fn hide_content(&self, message: &mut Fields) {
        message.retain(|name, _| name != "writer" && name != "n");
        let Some(author) = message.get("from").and_then(id_in) else { return };
        let (name, reason) = if self.profiles.erased.binary_search(&author).is_ok() {
            ("masked", json!(Mask::Erased))
        } else if self.blocked.binary_search(&author).is_ok() {
            ("blocked", true.into())
        } else {
            return;
        };
        message.retain(|name, _| !CONTENT.contains(&name.as_str()));
        message.entry(name).or_insert(reason);
    }
}

/// A message's author, and the users whom its reactions list.
fn named_in(message: &Fields) -> impl Iterator<Item = UserId> {
    let reactions = message.get("reactions").and_then(Value::as_array).into_iter().flatten();
    let reactors =
        reactions.filter_map(|reaction| reaction["users"].as_array()).flatten().map(|one| &one["user"]);
    message.get("from").into_iter().chain(reactors).filter_map(id_in)
}

fn id_in(value: &Value) -> Option<UserId> {
    value.as_str()?.parse().ok()
}

fn insert(sorted: &mut Vec<UserId>, user: UserId) {
    if let Err(place) = sorted.binary_search(&user) {
        sorted.insert(place, user);
    }
}

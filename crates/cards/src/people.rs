//! The users that a payload may mention. This crate looks nobody up, so its caller supplies them.

use std::collections::HashMap;

use protocol::{UserId, limits::USER_NAME_CHARS};

/// Shortest user name, in characters.
const SHORTEST_NAME: usize = 3;

/// How a payload refers to a user.
#[derive(Debug, Clone, PartialEq, Eq, Hash)]
pub enum Person {
    /// By id.
    Id(UserId),
    /// By user name, in lower case and without `@`.
    Name(String),
}

impl Person {
    /// `None` if the text can be neither an id nor a user name.
    pub(crate) fn parse(text: &str) -> Option<Self> {
        let is_part = |byte: u8| byte.is_ascii_alphanumeric() || b"_.-".contains(&byte);
        let is_name = (SHORTEST_NAME..=USER_NAME_CHARS).contains(&text.len()) && text.bytes().all(is_part);
        let text = text.to_ascii_lowercase();
        text.parse().map(Self::Id).ok().or_else(|| is_name.then_some(Self::Name(text)))
    }
}

/// Known users. A mention shows the name of a known user, but notifies only members of the room.
#[derive(Debug, Clone, Default)]
pub struct People(HashMap<Person, User>);

#[derive(Debug, Clone)]
pub(crate) struct User {
    pub(crate) id: UserId,
    pub(crate) name: String,
    pub(crate) is_member: bool,
}

impl People {
    /// Adds a user. `name` is the user name, not the display name.
    pub fn insert(&mut self, id: UserId, name: &str, is_member: bool) {
        let user = User { id, name: name.to_owned(), is_member };
        self.0.insert(Person::Name(name.to_lowercase()), user.clone());
        self.0.insert(Person::Id(id), user);
    }

    pub(crate) fn get(&self, person: &Person) -> Option<&User> {
        self.0.get(person)
    }
}

//! Collects the mentions in the texts of one message, and decides how each is shown.

use std::collections::HashMap;

use protocol::{UserId, markup, mentions::MAX_USERS};

use crate::{
    people::{People, Person, User},
    plain,
    post::Post,
};

/// The names that mean the whole room in Slack, Discord, Mattermost and Rookery.
pub(super) const EVERYBODY: [&str; 5] = ["here", "channel", "everyone", "all", "room"];

/// Shown instead of an id that belongs to no known user.
const UNKNOWN: &str = "(unknown user)";
/// Punctuation that may end either a user name or the sentence around it.
const ENDINGS: [char; 3] = ['.', '_', '-'];

/// The mentions that were found so far. Each list stops growing at [`MAX_USERS`].
pub(super) struct Mentions<'a> {
    people: &'a People,
    /// Whether a plain `@name` is a mention.
    pub(super) links_names: bool,
    /// Whether everybody was mentioned.
    pub(super) room: bool,
    /// The users behind the display names in a card of Teams.
    aliases: HashMap<String, Person>,
    members: Vec<UserId>,
    wanted: Vec<Person>,
    /// Less likely readings, such as the name `ada.` for `@ada.`. They must not displace anybody from `wanted`.
    unlikely: Vec<Person>,
}

impl<'a> Mentions<'a> {
    pub(super) fn new(people: &'a People, links_names: bool) -> Self {
        Self {
            people,
            links_names,
            room: false,
            aliases: HashMap::new(),
            members: Vec::new(),
            wanted: Vec::new(),
            unlikely: Vec::new(),
        }
    }

    /// Mentions the user with the id or name `target`, and returns the text to show. `label` stands in for an unknown user.
    pub(super) fn user(&mut self, target: &str, label: &str) -> String {
        let target = target.trim().trim_start_matches('@');
        let person = self.aliases.get(target).cloned().or_else(|| Person::parse(target));
        if let Some(person) = &person {
            add(&mut self.wanted, person.clone());
            if let Some(user) = self.people.get(person) {
                self.notify(user);
                return format!("@{}", user.name);
            }
        }
        let is_id = |text: &str| matches!(Person::parse(text), Some(Person::Id(_)));
        let mut names =
            [label.trim().trim_start_matches('@'), target].into_iter().filter(|name| !is_id(name));
        let name = names.find_map(|name| plain::line(name, plain::LABEL_CHARS));
        name.map_or_else(|| UNKNOWN.to_owned(), |name| format!("@{name}"))
    }

    /// Lets `name` stand for the user with the id or name `target`.
    pub(super) fn alias(&mut self, name: &str, target: &str) {
        self.aliases.extend(Person::parse(target).map(|person| (name.trim().to_owned(), person)));
    }

    /// Mentions everybody by one of [`EVERYBODY`], and returns the text to show.
    pub(super) fn everybody(&mut self, name: &str) -> String {
        self.room = true;
        format!("@{name}")
    }

    /// Finds the plain `@name`s in converted Markdown. As in a user's message, those in code, links, quotations and e-mail
    /// addresses don't count.
    pub(super) fn scan(&mut self, markdown: &str) {
        if !self.links_names || !markdown.contains('@') {
            return;
        }
        let people = self.people;
        for written in markup::names(markdown) {
            let name = written.trim_start_matches('@').to_lowercase();
            let shortest = name.trim_end_matches(ENDINGS);
            if EVERYBODY.contains(&shortest) {
                self.room = true;
                continue;
            }
            let mut readings =
                (shortest.len()..=name.len()).filter_map(|end| Person::parse(name.get(..end)?));
            if let Some(likeliest) = readings.next() {
                add(&mut self.wanted, likeliest);
            }
            readings.for_each(|person| add(&mut self.unlikely, person));
            if let Some(user) = markup::person_in(&name, |name| people.get(&Person::parse(name)?)) {
                self.notify(user);
            }
        }
    }

    /// A number that grows whenever somebody new is mentioned.
    pub(super) fn count(&self) -> usize {
        self.wanted.len() + usize::from(self.room)
    }

    pub(super) fn add_to(mut self, post: &mut Post) {
        self.unlikely.into_iter().for_each(|person| add(&mut self.wanted, person));
        post.mentions_room = self.room;
        post.mentioned = self.members;
        post.wanted = self.wanted;
    }

    fn notify(&mut self, user: &User) {
        if user.is_member {
            add(&mut self.members, user.id);
        }
    }
}

fn add<T: PartialEq>(list: &mut Vec<T>, item: T) {
    if list.len() < MAX_USERS && !list.contains(&item) {
        list.push(item);
    }
}

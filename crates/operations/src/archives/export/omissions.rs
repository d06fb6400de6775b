//! Names everything that a server stores and an archive does not.

use std::collections::BTreeSet;

use store::traits::kinds::{Archive, Kind};

/// What the tables other than that of documents have.
const IN_TABLES: [&str; 11] = [
    "passwords and login sessions",
    "whether e-mail addresses are confirmed",
    "users' status texts, colours and last visits",
    "users' preferences, such as saved messages",
    "the users whom users have blocked",
    "settings of notifications, push subscriptions and mails about unread messages",
    "read marks, and which threads users follow",
    "earlier versions of messages, and the notices of joins and of changes to rooms",
    "reports of messages, and the activity log",
    "invitation links and reset links",
    "the server's signing keys",
];

pub(super) fn all() -> BTreeSet<&'static str> {
    let omitted = |kind: &Kind| match kind.archive {
        Archive::Omitted(what) => Some(what),
        Archive::Carried | Archive::Internal => None,
    };
    Kind::all().iter().filter_map(omitted).chain(IN_TABLES).collect()
}

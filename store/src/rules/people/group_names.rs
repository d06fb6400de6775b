//! The names of group conversations, and how the names of erased users leave them.
//!
//! A group's first name lists the display names that its people had then. After an erasure nobody knows what the erased user was
//! called. So the list keeps the names that the others still have, loses the rest, and ends with [`ERASED_NAME`] for each erased
//! user. What it loses, and the user names of the erased, is replaced in the names that members gave the group later.

use std::collections::BTreeSet;

use protocol::{
    Body, Kind, RoomId, Seq, UserId,
    entry::{MembershipChange, RoomChange},
    limits::ROOM_NAME_CHARS,
};

use crate::{
    Store, StoreError,
    traits::{
        accounts::{ERASED_NAME, UserRecord},
        log::Row,
        paging::Pager,
    },
};

/// Between two names in a list.
const SEPARATOR: &str = ", ";
/// Rows or members per query.
const PAGE: usize = 1_000;

/// The first name of a group of these people, for clients that don't know group conversations.
pub fn first_name(users: &[UserRecord]) -> String {
    let names: Vec<&str> = users.iter().map(|user| user.display_name.as_str()).collect();
    cut(&names.join(SEPARATOR))
}

/// The names of a group without those of erased users.
#[derive(Debug, Clone, PartialEq)]
pub struct GroupNames {
    /// One of the erased users.
    pub erased: UserId,
    /// The name that the group has to have.
    pub name: String,
    /// The entries that name the group, with their bodies as they are stored now.
    pub entries: Vec<(Seq, Body)>,
    /// Whether this run has changed any of them.
    pub has_changed: bool,
}

/// Removes the names of erased users from a group's entries up to `upto`. `being_erased` counts as erased, although the account
/// still has its display name. `None` if nobody in the group is erased.
///
/// Any server may do this. The room's record, and entries in memory, are for the room's owner to change.
///
/// # Errors
/// When the store fails. Run it again.
pub async fn erase(
    store: &dyn Store,
    room: RoomId,
    upto: Seq,
    being_erased: Option<UserId>,
) -> Result<Option<GroupNames>, StoreError> {
    let Some(record) = store.room(room).await? else { return Ok(None) };
    let (named, people) = read_log(store, room, upto).await?;
    let is_erased = |user: &UserRecord| user.is_erased() || Some(user.user) == being_erased;
    let people: Vec<UserId> = with_members(store, room, people).await?.into_iter().collect();
    let (erased, others): (Vec<_>, Vec<_>) = store.users(&people).await?.into_iter().partition(is_erased);
    let Some(one) = erased.first().map(|user| user.user) else { return Ok(None) };
    let list = match named.first() {
        Some((row, name)) => (row.seq == 1).then_some(name.as_str()),
        // Retention has removed the entries. A name that a member has chosen is unlikely to list one of the others.
        None => Some(record.name.as_str()).filter(|name| parts(name).any(|part| is_of(&others, part))),
    };
    let eraser = NameEraser::new(list, &erased, &others);
    let name = eraser.apply(named.last().map_or(record.name.as_str(), |(_, name)| name.as_str()));
    let mut names = GroupNames { erased: one, name, entries: Vec::new(), has_changed: false };
    // The first entry last: a run that is repeated learns from it what to look for.
    for (row, old) in named.iter().rev() {
        let new = eraser.apply(old);
        let body = with_name(row, &new)?;
        if new != *old {
            if !store.replace_body(room, row, &body).await? {
                return Err(StoreError::Unavailable(format!("row {} has changed meanwhile", row.seq)));
            }
            names.has_changed = true;
        }
        names.entries.push((row.seq, body));
    }
    Ok(Some(names))
}

/// The rows that name the room, with the names; and the users of membership entries, which the tables may lack yet.
async fn read_log(
    store: &dyn Store,
    room: RoomId,
    upto: Seq,
) -> Result<(Vec<(Row, String)>, BTreeSet<UserId>), StoreError> {
    let (mut named, mut people, mut after) = (Vec::new(), BTreeSet::new(), 0);
    loop {
        let rows = store.rows_after(room, after, upto, PAGE).await?;
        let Some(last) = rows.last() else { return Ok((named, people)) };
        after = last.seq;
        for row in rows {
            let Some(body) = &row.body else { continue };
            if row.kind == Kind::Membership {
                people.extend(body.parse::<MembershipChange>().ok().map(|change| change.user));
            } else if row.kind == Kind::Room
                && let Some(name) = body.parse::<RoomChange>().ok().and_then(|change| change.name)
            {
                named.push((row, name));
            }
        }
    }
}

/// Adds everybody who is or was in the room: retention may have removed their entries.
async fn with_members(
    store: &dyn Store,
    room: RoomId,
    mut people: BTreeSet<UserId>,
) -> Result<BTreeSet<UserId>, StoreError> {
    let mut pager = Pager::default();
    while pager.has_more() {
        let members = pager.advance(store.members(room, None, pager.cursor(), PAGE).await?);
        people.extend(members.iter().map(|member| member.user));
    }
    Ok(people)
}

/// The body of a room entry with another name. Keeps fields that this version does not know.
fn with_name(row: &Row, name: &str) -> Result<Body, StoreError> {
    let corrupt = || StoreError::Corrupt(format!("entry {} is not a valid room entry", row.seq));
    let fields = row.body.as_ref().and_then(|body| body.parse().ok());
    let mut fields: serde_json::Map<String, serde_json::Value> = fields.ok_or_else(corrupt)?;
    fields.insert("name".to_owned(), name.into());
    Body::new(&serde_json::Value::Object(fields)).map_err(|_| corrupt())
}

/// Removes the names of erased users from the names of one group.
struct NameEraser {
    /// The group's first name, and what remains of it.
    list: Option<(String, String)>,
    /// What is replaced in other names, the longest first.
    erased: Vec<String>,
}

impl NameEraser {
    fn new(list: Option<&str>, erased: &[UserRecord], others: &[UserRecord]) -> Self {
        // A list that has lost the names of all of them must not lose more when others change theirs.
        let list = list.filter(|list| list.matches(ERASED_NAME).count() < erased.len());
        let (mut kept, mut lost): (Vec<&str>, Vec<&str>) =
            parts(list.unwrap_or_default()).partition(|part| is_of(others, part));
        // A long list ends in the middle of a name.
        let is_long = list.is_some_and(|list| list.chars().count() + 1 >= ROOM_NAME_CHARS);
        let cut_off =
            list.and_then(|list| parts(list).last()).filter(|last| is_long && lost.last() == Some(last));
        let whole =
            cut_off.and_then(|last| others.iter().flat_map(names_of).find(|name| name.starts_with(last)));
        if let Some(whole) = whole {
            lost.pop();
            kept.push(whole);
        }
        if !lost.is_empty() {
            kept.extend(std::iter::repeat_n(ERASED_NAME, erased.len()));
        }
        let remains = cut(&kept.join(SEPARATOR));
        // The beginning of a name may be any word.
        lost.retain(|name| Some(*name) != cut_off);
        lost.extend(erased.iter().flat_map(|user| [user.name.as_str(), user.display_name.as_str()]));
        lost.retain(|name| *name != ERASED_NAME && !is_of(others, name));
        lost.sort_by_key(|name| std::cmp::Reverse(name.len()));
        let erased = lost.into_iter().map(str::to_owned).collect();
        Self { list: list.map(|list| (list.to_owned(), remains)), erased }
    }

    fn apply(&self, name: &str) -> String {
        if let Some((_, remains)) = self.list.as_ref().filter(|(list, _)| list == name) {
            return remains.clone();
        }
        let (mut new, mut rest) = (String::new(), name);
        while let Some(next) = rest.chars().next() {
            let begins_word = !new.ends_with(is_in_word);
            let behind = rest.strip_prefix(ERASED_NAME).or_else(|| {
                self.erased.iter().filter(|_| begins_word).find_map(|erased| strip_word(rest, erased))
            });
            if let Some(behind) = behind {
                new.push_str(ERASED_NAME);
                rest = behind;
            } else {
                new.push(next);
                rest = &rest[next.len_utf8()..];
            }
        }
        cut(&new)
    }
}

/// What follows `word` if `text` begins with it, in any case, and no longer word.
fn strip_word<'a>(text: &'a str, word: &str) -> Option<&'a str> {
    let mut chars = text.chars();
    let is_next = |wanted: char| chars.next().is_some_and(|c| c.to_lowercase().eq(wanted.to_lowercase()));
    let is_equal = word.chars().all(is_next);
    Some(chars.as_str()).filter(|rest| is_equal && !word.is_empty() && !rest.starts_with(is_in_word))
}

/// Only in scripts with upper and lower case: many others have no spaces between words.
fn is_in_word(c: char) -> bool {
    c.is_lowercase() || c.is_uppercase() || c.is_ascii_digit()
}

fn parts(list: &str) -> impl Iterator<Item = &str> {
    list.split(',').map(str::trim).filter(|part| !part.is_empty())
}

/// What a user may be called in a list. A display name may have commas, too.
fn names_of(user: &UserRecord) -> impl Iterator<Item = &str> {
    parts(&user.display_name).chain([user.name.as_str()])
}

fn is_of(users: &[UserRecord], part: &str) -> bool {
    users.iter().flat_map(names_of).any(|name| name == part)
}

fn cut(name: &str) -> String {
    name.chars().take(ROOM_NAME_CHARS).collect::<String>().trim().to_owned()
}

#[cfg(test)]
mod tests {
    use super::*;

    fn user(name: &str, display_name: &str) -> UserRecord {
        UserRecord {
            user: UserId::from_u128(1),
            name: name.to_owned(),
            display_name: display_name.to_owned(),
            full_name: None,
            email: None,
            colour: String::new(),
            password_hash: String::new(),
            kind: crate::traits::accounts::AccountKind::Member,
            protected: false,
            state: crate::traits::accounts::AccountState::Active,
            created_at: 0,
            avatar: None,
        }
    }

    #[test]
    fn lists_keep_the_others_and_chosen_names_keep_their_other_words() {
        let others = [user("ann", "Ann"), user("bob", "Smith, Bob")];
        let list = "Ann, Zoë, the Great, Smith, Bob";
        let eraser = NameEraser::new(Some(list), &[user("zed", ERASED_NAME)], &others);
        for (name, expected) in [
            (list, "Ann, Smith, Bob, (erased)"),
            ("ZOË's party with Ann", "(erased)'s party with Ann"),
            ("@zed and Zeds, amazed", "@(erased) and Zeds, amazed"),
            ("和zed一起", "和(erased)一起"),
            ("Holidays", "Holidays"),
        ] {
            assert_eq!(eraser.apply(name), expected);
            assert_eq!(eraser.apply(expected), expected, "a second run changes nothing");
        }
        let done = "Ann, Robert, (erased)";
        let eraser = NameEraser::new(Some(done), &[user("zed", ERASED_NAME)], &others);
        assert_eq!(eraser.apply(done), done, "Robert has changed his name since");
    }

    #[test]
    fn a_name_that_is_cut_off_stays_only_if_it_is_of_another_one() {
        let (long, zed) = (user("ann", &"a".repeat(58)), user("zed", "Zedekiah"));
        let (others, erased) = ([long.clone(), user("bob", "Robert")], [user("zed", ERASED_NAME)]);
        let remains = |users: &[UserRecord]| {
            let list = first_name(users);
            NameEraser::new(Some(&list), &erased, &others).apply(&list)
        };
        assert_eq!(remains(&[long.clone(), zed.clone()]), format!("{}, (era", long.display_name));
        assert_eq!(remains(&others), first_name(&others));
        assert_eq!(remains(&[zed]), ERASED_NAME);
    }
}

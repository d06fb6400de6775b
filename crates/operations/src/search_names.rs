//! The people and rooms that a search names.
//!
//! Profiles and public rooms are open to everybody who is signed in, apart from restricted users. No answer depends on any other room than the user's own.

use std::{
    collections::{BTreeSet, HashSet},
    sync::Arc,
};

use actors::rooms::direct_room;
use protocol::{
    RoomId, UserId,
    entry::{Durability, HistoryAccess},
};
use search::{
    index::IndexQuery,
    query::{Name, Term},
    words::words,
};
use store::{
    Store,
    traits::{members::UserRoom, paging::Pager},
};

use crate::{error::Error, people::People, principal::SignedIn};

/// Rooms or people per query of the store.
const PAGE: usize = 1_000;
/// Rooms that one search covers, the user's own first. With more, its response is not `complete`; `in:` reaches all of them.
const MAX_ROOMS: usize = 10_000;
/// Pages of people or public rooms that are looked through for one name.
const MAX_PAGES: usize = 10;
/// Most authors that a search names.
const MAX_PEOPLE: usize = 1_000;

/// The rooms of a search.
pub struct Coverage {
    /// Whether the query has all rooms that the user has asked for.
    pub has_all_rooms: bool,
    /// The user's own searchable rooms, in the query or not.
    pub joined: BTreeSet<RoomId>,
}

/// Finds the people and rooms that a search names.
pub struct SearchNames {
    pub(crate) store: Arc<dyn Store>,
    pub(crate) people: Arc<People>,
}

impl SearchNames {
    /// Adds to a query the authors and rooms that it names, and the words that are no part of a name. If it names no room, it gets
    /// the user's rooms, and `with_public` all public ones. The finder leaves out what the user may not read of these.
    pub async fn resolve(
        &self,
        caller: SignedIn,
        names: &[Name],
        with_public: bool,
        query: &mut IndexQuery,
    ) -> Result<Coverage, Error> {
        let joined = self.searchable_rooms(caller.user).await?;
        let (mut rooms, mut not_in) = (BTreeSet::<RoomId>::new(), BTreeSet::<RoomId>::new());
        for name in names {
            let taken = if name.is_room {
                let (taken, named) = self.rooms_named(caller, name, &joined).await?;
                let list = if name.is_excluded { &mut not_in } else { &mut rooms };
                list.extend(named);
                taken
            } else {
                let (taken, named) = self.people_named(caller, name).await?;
                let list = if name.is_excluded { &mut query.not_from } else { &mut query.from };
                list.extend(named);
                taken
            };
            query.terms.extend(name.terms_after(taken));
        }
        if query.from.len() + query.not_from.len() > MAX_PEOPLE {
            return Err(too_common());
        }
        let own: BTreeSet<RoomId> = joined.iter().map(|mine| mine.room.room).collect();
        let (mut rooms, mut has_all_rooms) = (Vec::from_iter(rooms), true);
        if rooms.is_empty() {
            rooms.extend(&own);
            if with_public && !caller.rights.is_restricted() {
                let (public, is_complete) = self.searchable_public_rooms().await?;
                rooms.extend(public.into_iter().filter(|room| !own.contains(room)));
                has_all_rooms = is_complete;
            }
        }
        rooms.retain(|room| !not_in.contains(room));
        has_all_rooms &= rooms.len() <= MAX_ROOMS;
        let rooms: BTreeSet<RoomId> = rooms.into_iter().take(MAX_ROOMS).collect();
        // Known without asking. The finder looks up the rest.
        let limited = joined.iter().filter(|mine| {
            mine.room.history == HistoryAccess::SinceJoined && rooms.contains(&mine.room.room)
        });
        query.first = limited.map(|mine| (mine.room.room, mine.member.joined_seq)).collect();
        query.rooms = rooms.into_iter().collect();
        Ok(Coverage { has_all_rooms, joined: own })
    }

    /// The public rooms that store their messages, and whether these are all.
    async fn searchable_public_rooms(&self) -> Result<(Vec<RoomId>, bool), Error> {
        let (mut rooms, mut pager) = (Vec::new(), Pager::default());
        while pager.has_more() && pager.pages() < MAX_PAGES {
            let page = pager.advance(self.store.search_rooms("", pager.cursor(), PAGE).await?);
            rooms.extend(
                page.iter().filter(|room| room.durability == Durability::Durable).map(|room| room.room),
            );
        }
        Ok((rooms, !pager.has_more()))
    }

    async fn searchable_rooms(&self, user: UserId) -> Result<Vec<UserRoom>, Error> {
        let is_searchable =
            |mine: &UserRoom| mine.member.is_joined() && mine.room.durability == Durability::Durable;
        let (mut rooms, mut pager) = (Vec::new(), Pager::default());
        while pager.has_more() {
            let page = pager.advance(self.store.rooms_of(user, pager.cursor(), PAGE).await?);
            rooms.extend(page.into_iter().filter(is_searchable));
        }
        Ok(rooms)
    }

    /// The rooms that `in:` means, and how many further words their name has. The user's own come before public ones.
    async fn rooms_named(
        &self,
        caller: SignedIn,
        name: &Name,
        joined: &[UserRoom],
    ) -> Result<(usize, Vec<RoomId>), Error> {
        if let Ok(room) = name.text.parse::<RoomId>() {
            return Ok((0, vec![room]));
        }
        if name.text.starts_with('@') {
            let (taken, people) = self.people_named(caller, name).await?;
            return Ok((taken, people.into_iter().map(|other| direct_room(caller.user, other)).collect()));
        }
        let readings = name.readings();
        let own: Vec<(RoomId, String)> =
            joined.iter().map(|mine| (mine.room.room, room_key(&mine.room.name))).collect();
        if let Some(found) = longest_match(&readings, &own) {
            return Ok(found);
        }
        let public = match caller.rights.is_restricted() {
            true => Vec::new(),
            false => self.public_rooms_with(name.text.trim_start_matches('#')).await?,
        };
        longest_match(&readings, &public)
            .ok_or_else(|| Error::field("q", format!("in: there is no room {}", name.text)))
    }

    /// The public rooms whose name may have this text, with their keys.
    async fn public_rooms_with(&self, text: &str) -> Result<Vec<(RoomId, String)>, Error> {
        let mut found = Vec::new();
        for text in spellings(text) {
            let mut pager = Pager::default();
            while pager.has_more() && pager.pages() < MAX_PAGES {
                let page = pager.advance(self.store.search_rooms(&text, pager.cursor(), PAGE).await?);
                found.extend(page.iter().map(|room| (room.room, room_key(&room.name))));
            }
            if pager.has_more() {
                let most = MAX_PAGES * PAGE;
                return Err(Error::field(
                    "q",
                    format!("in: more than {most} rooms have such a name: use the room's id"),
                ));
            }
        }
        Ok(found)
    }

    /// The people that a name means, and how many further words it has: `me`, an id, `@` and a user name; else the most words
    /// that some display name has. A single word is a user name if there is one.
    async fn people_named(&self, caller: SignedIn, name: &Name) -> Result<(usize, Vec<UserId>), Error> {
        if name.text.eq_ignore_ascii_case("me") {
            return Ok((0, vec![caller.user]));
        }
        if let Ok(id) = name.text.parse::<UserId>() {
            return Ok((0, vec![id]));
        }
        let account = self
            .store
            .user_by_name(name.text.trim_start_matches('@'))
            .await?
            .filter(|account| !account.is_erased());
        let account =
            self.people.known_among(caller, Vec::from_iter(account.map(|account| account.user))).await?.pop();
        for (taken, reading) in name.readings() {
            let people = match &account {
                Some(account) if taken == 0 => vec![*account],
                Some(_) if name.text.starts_with('@') => continue,
                Some(_) | None => {
                    self.people.known_among(caller, self.people_called(&reading).await?).await?
                }
            };
            if !people.is_empty() {
                return Ok((taken, people));
            }
        }
        Err(Error::field("q", format!("there is no user {}", name.text)))
    }

    /// All whose display name has these words side by side, or whose user name is this without its accents.
    async fn people_called(&self, text: &str) -> Result<Vec<UserId>, Error> {
        // Display names are listed from each word on.
        let text = text.trim_start_matches(|c: char| !c.is_alphanumeric());
        let Some(term) = Term::of(text, false) else { return Ok(Vec::new()) };
        let folded = store::fold(text);
        let mut found = HashSet::new();
        for text in spellings(text) {
            let mut pager = Pager::default();
            while pager.has_more() && pager.pages() < MAX_PAGES {
                for one in pager.advance(self.store.users_by_prefix(&text, pager.cursor(), PAGE).await?) {
                    if store::fold(&one.name) == folded || !term.find(&words(&one.display_name)).is_empty() {
                        found.insert(one.user);
                    }
                }
            }
            if pager.has_more() {
                return Err(too_common());
            }
        }
        Ok(found.into_iter().collect())
    }
}

fn too_common() -> Error {
    Error::field("q", "too many people have this name: use a user name, such as from:@ada")
}

/// A text with straight apostrophes, and with those that phones write.
fn spellings(text: &str) -> BTreeSet<String> {
    BTreeSet::from([text.replace('’', "'"), text.replace('\'', "’")])
}

/// The form in which names of rooms are compared.
fn room_key(name: &str) -> String {
    store::fold(name.trim_start_matches('#')).replace('’', "'")
}

/// The first of the readings that is the key of some rooms, and these.
fn longest_match(readings: &[(usize, String)], rooms: &[(RoomId, String)]) -> Option<(usize, Vec<RoomId>)> {
    readings.iter().find_map(|(taken, reading)| {
        let wanted = room_key(reading);
        let named = rooms.iter().filter(|(_, key)| !key.is_empty() && *key == wanted);
        let named: Vec<RoomId> = named.map(|(room, _)| *room).collect();
        (!named.is_empty()).then_some((*taken, named))
    })
}

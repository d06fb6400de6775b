//! A user's rooms by their latest activity.
//!
//! No table has this order, because a message would have to update it for each member. So a request walks through the user's rooms,
//! whose owners have them in memory, and keeps one page.

use std::{
    cmp::Reverse,
    collections::{BTreeMap, BTreeSet},
};

use actors::rooms::{ListedRoom, is_group};
use protocol::{Millis, RoomId, UserId, entry::Visibility, server::Totals};
use store::{
    Listing, fold,
    traits::{
        accounts::{AccountKind, UserRecord},
        members::UserRoom,
        paging::Pager,
    },
};

use super::others;
use crate::{error::Error, principal::SignedIn, room_lists::RoomLists};

/// Which of a user's rooms to list. A room has to pass all filters.
#[derive(Default)]
#[expect(missing_docs, reason = "each flag is a property that a room has to have, or to lack")]
pub struct RecentQuery<'a> {
    pub unread: Option<bool>,
    pub mentioned: Option<bool>,
    pub archived: Option<bool>,
    pub invited: Option<bool>,
    pub direct: Option<bool>,
    pub encrypted: Option<bool>,
    /// A part of the room's name, or of a name of its people.
    pub text: Option<&'a str>,
    /// Only these rooms, which also limits the sums.
    pub ids: Option<BTreeSet<RoomId>>,
    /// The size of the page.
    pub limit: usize,
    /// Whether the list is for a session that hears of all later changes: see [`actors::Rooms::survey_connected`].
    pub is_followed: bool,
}

impl RecentQuery<'_> {
    /// Whether a room passes the filters that are true or false.
    fn admits(&self, listed: &ListedRoom) -> bool {
        let (UserRoom { room, member }, position) = (&listed.mine, listed.position.unwrap_or_default());
        let filters = [
            (self.unread, position.unread > 0),
            (self.mentioned, position.mentions > 0),
            (self.archived, room.archived),
            (self.invited, !member.is_joined()),
            (self.direct, room.visibility == Visibility::Direct || is_group(room.room)),
            (self.encrypted, room.encryption.is_some()),
        ];
        filters.into_iter().all(|(wanted, actual)| wanted.is_none_or(|wanted| wanted == actual))
    }
}

/// A page of rooms, and sums over all of the user's rooms.
#[derive(Default)]
pub struct RecentPage {
    /// The most recently active first.
    pub rooms: Vec<ListedRoom>,
    /// The cursor of the next page.
    pub next: Option<String>,
    /// Over the rooms that the user has joined.
    pub totals: Totals,
    /// The rooms that the user is invited to.
    pub invitations: u64,
    /// The encrypted rooms that the user has joined.
    pub encrypted: u64,
}

impl RecentPage {
    fn count(&mut self, ListedRoom { mine, position, .. }: &ListedRoom) {
        self.encrypted += u64::from(mine.member.is_joined() && mine.room.encryption.is_some());
        match position {
            Some(position) => self.totals.add_room(position.unread, position.mentions),
            None => self.invitations += 1,
        }
    }
}

/// The place of a room in the list.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
struct Place {
    active_at: Reverse<Millis>,
    room: RoomId,
}

impl Place {
    fn of(ListedRoom { mine, last, .. }: &ListedRoom) -> Self {
        let active_at = last.as_ref().map_or(mine.room.created_at, |last| last.entry.at);
        Self { active_at: Reverse(active_at), room: mine.room.room }
    }

    fn cursor(self) -> String {
        format!("{}.{}", self.active_at.0, self.room)
    }

    fn parse(cursor: &str) -> Option<Self> {
        let (at, room) = cursor.split_once('.')?;
        Some(Self { active_at: Reverse(at.parse().ok()?), room: room.parse().ok()? })
    }
}

impl RoomLists {
    /// A page of the caller's rooms by their latest activity.
    pub async fn recent(
        &self,
        caller: SignedIn,
        query: &RecentQuery<'_>,
        cursor: Option<&str>,
    ) -> Result<RecentPage, Error> {
        self.recent_of(caller.user, caller.rights.only_room(), query, cursor).await
    }

    /// As [`Self::recent`]. `only` is the room to which the user's token is limited.
    pub async fn recent_of(
        &self,
        user: UserId,
        only: Option<RoomId>,
        query: &RecentQuery<'_>,
        cursor: Option<&str>,
    ) -> Result<RecentPage, Error> {
        let invalid = || Error::field("cursor", "belongs to another list");
        let after = cursor.map(|cursor| Place::parse(cursor).ok_or_else(invalid)).transpose()?;
        let named = match &query.ids {
            Some(ids) => {
                Some(ids.iter().copied().filter(|room| only.is_none_or(|only| only == *room)).collect())
            }
            None => only.map(|room| vec![room]),
        };
        let (mut page, mut first, mut pager) = (RecentPage::default(), BTreeMap::new(), Pager::default());
        while pager.has_more() {
            let listing = match &named {
                Some(ids) => Listing { items: self.rooms.survey_of(user, ids).await?, next: None },
                None if query.is_followed && pager.cursor().is_none() => {
                    self.rooms.survey_connected(user).await?
                }
                None => self.rooms.survey(user, pager.cursor()).await?,
            };
            let mut rooms = pager.advance(listing);
            rooms.iter().for_each(|listed| page.count(listed));
            rooms.retain(|listed| query.admits(listed) && Some(Place::of(listed)) > after);
            if let Some(text) = query.text {
                self.retain_named(&mut rooms, &fold(text.trim())).await?;
            }
            first.extend(rooms.into_iter().map(|listed| (Place::of(&listed), listed)));
            while first.len() > query.limit {
                first.pop_last();
                page.next = first.keys().next_back().map(|place| place.cursor());
            }
        }
        page.rooms = self.rooms.for_display(user, first.into_values().collect()).await?;
        Ok(page)
    }

    /// Keeps the rooms that have this folded text in their name, or in a name of their people.
    async fn retain_named(&self, rooms: &mut Vec<ListedRoom>, text: &str) -> Result<(), Error> {
        let people: BTreeSet<UserId> = rooms.iter().flat_map(others).collect();
        let people =
            if people.is_empty() { Vec::new() } else { self.store.users(&Vec::from_iter(people)).await? };
        let has_text = |name: &str| fold(name).contains(text);
        // The names of a backend's users are generated.
        let is_named = |user: &&UserRecord| {
            has_text(&user.display_name)
                || (user.kind != AccountKind::BackendUser && has_text(&user.shown_name()))
        };
        let named: BTreeSet<UserId> = people.iter().filter(is_named).map(|user| user.user).collect();
        rooms.retain(|listed| {
            has_text(&listed.mine.room.name) || others(listed).any(|user| named.contains(&user))
        });
        Ok(())
    }
}

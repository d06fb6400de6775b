//! Pages of messages as they are now, with everything that a screen shows.

use std::collections::BTreeSet;

use protocol::{
    Kind, Seq, UserId,
    entry::{Durability, MembershipChange},
    timeline::{MemberRun, TimelinePage, TimelineQuery},
};
use serde::Serialize;
use store::rules::{
    programs::backends::BackendId,
    reading::{
        readable::Readable,
        reader::ReadAs,
        timeline::{page_with_runs, participants},
    },
};

use crate::{error::Error, messages::Messages, principal::SignedIn, room_access::DeferredRoom};

/// The users of each reaction whose profiles come with a page. A client looks up the others when it lists them.
const NAMED_REACTORS: usize = 3;

/// Who takes part in a thread.
#[derive(Serialize)]
pub struct ThreadParticipants {
    root: Seq,
    users: Vec<UserId>,
}

impl Messages {
    /// A page of messages as they are now. `None` if the thread does not begin with a message that the caller may read.
    pub async fn timeline_page(
        &self,
        caller: SignedIn,
        DeferredRoom(room): DeferredRoom,
        query: TimelineQuery,
    ) -> Result<Option<TimelinePage>, Error> {
        let mut page = self.rooms.timeline(caller.user, room, query).await?;
        if let (Some(page), Some(root)) = (&mut page, query.thread) {
            let thread = self.store.thread_of(caller.user, room, root).await?;
            (page.following, page.read_seq) = (Some(thread.following == Some(true)), Some(thread.read));
        }
        Ok(page)
    }

    /// As [`Self::timeline_page`], with long runs of joins and leaves as counts. Threads and ephemeral rooms have none.
    pub async fn timeline_page_with_runs(
        &self,
        caller: SignedIn,
        room: DeferredRoom,
        query: TimelineQuery,
    ) -> Result<Option<(TimelinePage, Vec<MemberRun>)>, Error> {
        if query.thread.is_none()
            && self.store.room(room.0).await?.is_some_and(|room| room.durability == Durability::Durable)
            && let Some(log) = Readable::if_any(&*self.store, caller.user, ReadAs::Anybody, room.0).await?
        {
            return Ok(page_with_runs(&log, query).await?);
        }
        Ok(self.timeline_page(caller, room, query).await?.map(|page| (page, Vec::new())))
    }

    /// Who takes part in the threads that begin on a page.
    pub async fn participants_in(
        &self,
        reader: UserId,
        page: &TimelinePage,
    ) -> Result<Vec<ThreadParticipants>, Error> {
        let roots: Vec<Seq> =
            page.items.iter().filter(|item| item.thread.is_some()).map(|item| item.entry.seq).collect();
        if roots.is_empty() {
            return Ok(Vec::new());
        }
        let Some(log) = Readable::if_any(&*self.store, reader, ReadAs::Anybody, page.room).await? else {
            return Ok(Vec::new());
        };
        let found = participants(&log, &roots).await?;
        Ok(found.into_iter().map(|(root, users)| ThreadParticipants { root, users }).collect())
    }

    /// The users of a page whose profiles the caller may see.
    pub async fn known_in_page(
        &self,
        caller: SignedIn,
        page: &TimelinePage,
        threads: &[ThreadParticipants],
    ) -> Result<Vec<UserId>, Error> {
        let mut known = members_in(page);
        known.extend(threads.iter().flat_map(|thread| &thread.users));
        let others: BTreeSet<UserId> =
            page.items.iter().map(|item| item.entry.from).filter(|user| !known.contains(user)).collect();
        let all: Vec<UserId> = known.union(&others).copied().collect();
        let is_open = |user: UserId| !caller.rights.is_restricted() && BackendId::of_user(user).is_none();
        if all.iter().copied().all(is_open) {
            return Ok(all);
        }
        if !self.store.member(page.room, caller.user).await?.is_some_and(|member| member.is_joined()) {
            return self.people.known_among(caller, all).await;
        }
        // A member knows everybody who was in the room. An event may also come from an administrator of the server.
        for user in others {
            if is_open(user) || self.store.member(page.room, user).await?.is_some() {
                known.insert(user);
            }
        }
        Ok(known.into_iter().collect())
    }
}

/// The present and former members whom a page names.
pub(crate) fn members_in(page: &TimelinePage) -> BTreeSet<UserId> {
    let mut users = BTreeSet::new();
    for item in page.all_items() {
        let entry = &item.entry;
        users.extend(entry.kind.is_message().then_some(entry.from));
        let membership = entry.body.as_ref().filter(|_| entry.kind == Kind::Membership);
        users.extend(
            membership.and_then(|body| body.parse().ok()).map(|change: MembershipChange| change.user),
        );
        let reactors = item.reactions.iter().flat_map(|reaction| reaction.users.iter().take(NAMED_REACTORS));
        users.extend(reactors.map(|reactor| reactor.user));
    }
    users
}

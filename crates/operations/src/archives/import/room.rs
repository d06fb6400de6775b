//! Fills one room. Each step makes a [`Plan`] from the archive and from what the log has. After a conflict or an unknown outcome, the step
//! reads the new end of the log and plans again.
//!
//! `log` reads and appends; `members` and `messages` plan; `posts` recognises Mattermost's edited posts; `forecast` says
//! what retention will do; `threads` adds followers; `reversal` empties or opens a room later.

mod forecast;
mod log;
mod members;
mod messages;
mod posts;
mod reversal;
mod threads;

use std::collections::{BTreeSet, HashMap, HashSet};

use actors::{
    imported::{ImportedContent, ImportedEntry},
    rooms::is_group,
};
use archive::{
    format::MemberRole,
    notes::Notes,
    staging::{Position, StagedMessage},
};
use protocol::{
    ErrorCode, Millis, RoomId, Seq, UserId, WriterId,
    entry::{HistoryAccess, Visibility},
};
use store::rules::{programs::feed::FeedRoom, reading::reader::RoomMembers};
use tokio::sync::{Semaphore, SemaphorePermit, watch};

use self::{forecast::Forecast, messages::Pin};
use super::{
    ContentCounts, Import,
    files::StoredFile,
    ids::{Excluded, ImportExclusion},
    keys::Keys,
    links::{Destination, Links},
    people::is_erased,
    targets::{Seat, Target, present},
};
use crate::{error::Error, policy::Registration};

const DELETED_HERE: &str = "a room that was deleted here";

/// Entries to append, and what the report says about them.
#[derive(Default)]
struct Plan {
    entries: Vec<Planned>,
    keys: HashSet<WriterId>,
    counts: ContentCounts,
    notes: Notes,
}

struct Planned {
    entry: ImportedEntry,
    /// The key of the message that it refers to, which is in the log or earlier in the plan.
    target: Option<WriterId>,
}

impl Plan {
    fn push(&mut self, entry: ImportedEntry, target: Option<WriterId>) {
        self.keys.insert(entry.key);
        self.entries.push(Planned { entry, target });
    }
}

struct RoomImport<'a> {
    import: &'a Import<'a>,
    target: Target,
    id: RoomId,
    /// The staging database has the imported entries and the deletions up to here.
    known_upto: Seq,
    keys: Keys<'a>,
    /// The oldest entry that retention has left. Nothing says whether earlier ones were imported.
    first_stored: Seq,
    /// The imported membership entries.
    imported_memberships: HashSet<Seq>,
    /// Those of them with which an undone import has removed its members.
    released_memberships: HashSet<Seq>,
    excluded: HashSet<Excluded>,
    /// Retention has removed entries up to this time, and their keys with them.
    removed_upto: Millis,
    /// Those of the present page's authors who are not erased.
    live_authors: BTreeSet<UserId>,
    /// The files of the present page, by the key of their entry and their index, so that a second plan does not store them again.
    stored_files: HashMap<(WriterId, usize), StoredFile>,
    /// The keys of changed posts that could be any of several imported ones.
    ambiguous_posts: HashSet<WriterId>,
    pins: Vec<Pin>,
    forecast: Forecast,
}

/// A room's turn to work, and its word to the rooms that wait for its messages.
pub(super) struct Turn<'a> {
    turns: &'a Semaphore,
    permit: Option<SemaphorePermit<'a>>,
    filled_before: watch::Sender<Millis>,
}

impl<'a> Turn<'a> {
    pub(super) async fn take(turns: &'a Semaphore, filled_before: watch::Sender<Millis>) -> Self {
        Self { turns, permit: turns.acquire().await.ok(), filled_before }
    }

    /// Lets other rooms work until `other` has the messages of this time, or is done.
    async fn wait_for(&mut self, other: &Destination<'_>, at: Millis) {
        self.permit = None;
        _ = other.filled_before.clone().wait_for(|before| *before > at).await;
        self.permit = self.turns.acquire().await.ok();
    }
}

impl Import<'_> {
    pub(super) async fn fill_room(
        &self,
        target: Target,
        links: &Links<'_>,
        turn: Turn<'_>,
    ) -> Result<(), Error> {
        let mut room = RoomImport::new(self, target).await?;
        let roster = self.roster(room.id).await?;
        // A purged room has only its record.
        let is_purged = roster.is_none()
            && self.operations.store.room(room.id).await?.is_some_and(|record| record.deleted);
        let is_deleted = is_purged || room.excluded.contains(&Excluded::Room);
        let reason = roster.as_ref().and_then(|roster| obstacle(&room.target, roster));
        if let Some(reason) = is_deleted.then_some(DELETED_HERE).or(reason) {
            self.archive.notes.left_out(reason, &room.target.label);
            return Ok(());
        }
        room.apply_exclusions();
        if roster.is_some() {
            self.totals.borrow_mut().existing_rooms += 1;
        } else {
            self.prepare_room(&room.target).await?;
        }
        match room.fill(links, turn).await {
            Err(Error::Refused(refusal))
                if matches!(refusal.code, ErrorCode::NotFound | ErrorCode::Encrypted) =>
            {
                self.archive.notes.left_out(
                    "the rest of a room that was deleted or encrypted meanwhile",
                    &room.target.label,
                );
                Ok(())
            }
            result => result,
        }
    }

    async fn prepare_room(&self, target: &Target) -> Result<(), Error> {
        let operations = self.operations;
        self.totals.borrow_mut().rooms += 1;
        if target.new.visibility == Visibility::Public
            && operations.server_rights.settings().await?.registration == Registration::Open
        {
            let text = "registration is open, so anybody can read a public room: restrict it, or import with --private";
            self.archive.notes.note(text, &target.label);
        }
        if let Some(details) = target.details.as_ref().filter(|_| !self.options.is_dry_run) {
            operations
                .store
                .records()
                .create(&FeedRoom { room: details.room, id: details.id.clone(), upto: 0, checked: 0 })
                .await?;
            operations.store.records().create(details).await?;
        }
        Ok(())
    }
}

/// Why an existing room can't take the archive's messages.
fn obstacle(target: &Target, roster: &RoomMembers) -> Option<&'static str> {
    let room = &roster.room;
    let is_conversation = is_group(room.room) || room.visibility == Visibility::Direct;
    if room.deleted {
        Some(DELETED_HERE)
    } else if room.encryption.is_some() {
        Some("a room that is encrypted here")
    } else if room.visibility == Visibility::Public && target.new.visibility != Visibility::Public {
        Some(
            "a private room that is public here: make it private and import again, or let a plan make it public",
        )
    } else if room.history == HistoryAccess::All && target.new.history != HistoryAccess::All {
        Some("a room whose history is open here, but not in the archive")
    } else if is_conversation && present(roster).iter().any(|user| !target.members.contains_key(user)) {
        Some("a conversation that has further members here")
    } else {
        None
    }
}

impl<'a> RoomImport<'a> {
    async fn new(import: &'a Import<'a>, target: Target) -> Result<Self, Error> {
        let (id, operations) = (target.new.room, import.operations);
        let policy = operations.store.retention_policy(id).await?.unwrap_or(operations.policy.retention);
        let exclusions = operations.store.records::<ImportExclusion>().list_all(id.as_u128()).await?;
        Ok(Self {
            import,
            target,
            id,
            known_upto: 0,
            first_stored: Seq::MAX,
            keys: import.keys_of(id).await?,
            imported_memberships: HashSet::new(),
            released_memberships: HashSet::new(),
            excluded: exclusions.iter().map(|exclusion| exclusion.of).collect(),
            removed_upto: 0,
            live_authors: BTreeSet::new(),
            stored_files: HashMap::new(),
            ambiguous_posts: HashSet::new(),
            pins: Vec::new(),
            forecast: Forecast::new(policy, operations.clock.now()),
        })
    }

    fn apply_exclusions(&mut self) {
        let Target { new, members, label, .. } = &mut self.target;
        for excluded in &self.excluded {
            match excluded {
                Excluded::Publicity if new.visibility == Visibility::Public => {
                    new.visibility = Visibility::Private
                }
                Excluded::Member(user) if new.visibility != Visibility::Direct => _ = members.remove(user),
                Excluded::Banned(user) => {
                    _ = members
                        .insert(*user, Seat { role: MemberRole::Banned, reads_from: 0, is_active: false })
                }
                Excluded::Room | Excluded::Publicity | Excluded::Member(_) | Excluded::Message(_) => {}
            }
        }
        if !self.excluded.is_empty() {
            self.import.archive.notes.note("what was removed from a room before a restore stays away", label);
        }
    }

    async fn fill(&mut self, links: &Links<'_>, mut turn: Turn<'_>) -> Result<(), Error> {
        self.read_log().await?;
        self.recognise_posts().await?;
        if self.target.ids.iter().any(|id| self.import.choices.opened.contains(id)) {
            self.open_history().await?;
            self.read_log().await?;
        }
        self.removed_upto = self.retention_horizon().await?;
        self.commit(async |room| room.plan_members(0).await).await?;
        if self.add_messages(links, &mut turn).await? && !self.import.options.is_dry_run {
            self.add_followers().await?;
        }
        self.commit(async |room| room.plan_pins().await).await?;
        if self.target.is_archived && !self.import.options.is_dry_run {
            self.import.operations.room_management.allow_unarchiving(self.id).await?;
        }
        self.commit(async |room| room.plan_archival()).await?;
        let mut totals = self.import.totals.borrow_mut();
        totals.beyond_retention += self.forecast.too_old;
        totals.retention_removes += self.forecast.removed(self.known_upto);
        Ok(())
    }

    /// Members who may not read everything join between the messages. Returns whether any message is in a thread.
    async fn add_messages(&mut self, links: &Links<'_>, turn: &mut Turn<'_>) -> Result<bool, Error> {
        let mut joins = BTreeSet::from_iter(
            self.target.members.values().map(|seat| seat.reads_from).filter(|at| *at > 0),
        );
        let (mut position, mut has_news, mut has_threads) = (Position::default(), false, false);
        loop {
            let mut page = self.import.archive.staging.page(self.target.number, position)?;
            let before_join =
                page.iter().take_while(|one| joins.first().is_none_or(|at| one.message.at.0 < *at)).count();
            page.truncate(before_join);
            self.await_linked(&mut page, links, turn).await?;
            let Some(last) = page.last() else {
                let Some(at) = joins.pop_first() else { break };
                self.commit(async |room| room.plan_members(at).await).await?;
                continue;
            };
            position = last.position;
            has_threads |= page.iter().any(|staged| staged.message.thread);
            self.live_authors = self.without_erased(self.authors_of(&page)).await?;
            // Only an archive with new messages can be taken for a newer one.
            if !has_news && self.has_new_message(&page)? {
                has_news = true;
                self.commit(async |room| room.plan_departures(true).await).await?;
            }
            self.commit(async |room| room.plan_messages(&page, links).await).await?;
            self.stored_files.clear();
            self.repeat_erasures().await?;
            self.import.progress.send_modify(|progress| progress.done += page.len() as u64);
        }
        if !has_news {
            self.commit(async |room| room.plan_departures(false).await).await?;
        }
        Ok(has_threads)
    }

    /// Waits for the targets of the first message's links, and ends the page before a message whose targets are missing.
    async fn await_linked(
        &self,
        page: &mut Vec<StagedMessage>,
        links: &Links<'_>,
        turn: &mut Turn<'_>,
    ) -> Result<(), Error> {
        let Some(next) = page.first().map(|first| first.position.at()) else { return Ok(()) };
        turn.filled_before.send_replace(next);
        while let Some((other, at)) = links.awaited(&page[0], self.id, next)? {
            turn.wait_for(other, at).await;
        }
        for index in 1..page.len() {
            if links.awaited(&page[index], self.id, next)?.is_some() {
                page.truncate(index);
                break;
            }
        }
        Ok(())
    }

    fn authors_of(&self, page: &[StagedMessage]) -> BTreeSet<UserId> {
        let ids = page.iter().flat_map(|StagedMessage { message, .. }| {
            message.reactions.iter().flat_map(|reaction| &reaction.users).chain([&message.from])
        });
        ids.filter_map(|id| self.import.people.get(id)).map(|person| person.user).collect()
    }

    async fn without_erased(&self, mut users: BTreeSet<UserId>) -> Result<BTreeSet<UserId>, Error> {
        for account in self.import.operations.store.users(&Vec::from_iter(users.clone())).await? {
            if is_erased(account.state) {
                users.remove(&account.user);
            }
        }
        Ok(users)
    }

    /// An erasure that has begun since the page was planned may have passed this room before the page arrived.
    async fn repeat_erasures(&self) -> Result<(), Error> {
        if !self.import.options.is_dry_run {
            for user in self.live_authors.difference(&self.without_erased(self.live_authors.clone()).await?) {
                self.import.operations.deletion.erase_in_room(self.id, *user).await?;
            }
        }
        Ok(())
    }

    /// Once, so a room that was made writable here stays so.
    fn plan_archival(&self) -> Result<Plan, Error> {
        let (mut plan, key) = (Plan::default(), self.key(&["archived"]));
        if self.target.is_archived && self.stored(key)?.is_none() {
            plan.push(
                ImportedEntry { key, from: self.target.new.by, at: 0, content: ImportedContent::Archival },
                None,
            );
        }
        Ok(plan)
    }

    fn key(&self, parts: &[&str]) -> WriterId {
        self.keys.of(parts)
    }
}

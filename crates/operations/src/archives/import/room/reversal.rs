//! What an import does later with the messages that it has added to a room: it deletes them when it is undone, or opens them to everybody.

use std::collections::HashSet;

use actors::imported::{ImportedContent, ImportedEntry};
use archive::{format::Room, staging::Position};
use protocol::{
    RoomId, Seq,
    entry::{HistoryAccess, Membership, Visibility},
};
use store::{
    rules::{programs::backends::is_system_user, reading::openings::in_force},
    traits::members::MemberRecord,
};

use super::{Plan, RoomImport};
use crate::{
    archives::{
        import::{Import, survey::Survey},
        unavailable,
    },
    directory::is_named,
    error::Error,
    principal::OPERATOR,
};

impl Import<'_> {
    /// Deletes the messages of these rooms of the archive, and removes the members that imports have added. Returns `false` instead if
    /// the log has other imported messages: a later import would no longer recognise them.
    pub(in crate::archives::import) async fn empty_room(
        &self,
        rooms: &[&Room],
        id: RoomId,
        survey: &Survey,
    ) -> Result<bool, Error> {
        let mut room = RoomImport::new(self, self.existing_target(rooms, id)?).await?;
        room.read_log().await?;
        room.recognise_posts().await?;
        if !room.has_all(&survey.messages).await? {
            return Ok(false);
        }
        let mut position = Position::default();
        while let page = self.archive.staging.page(room.target.number, position)?
            && let Some(last) = page.last()
            && !self.options.is_dry_run
        {
            position = last.position;
            let delete = async |room: &mut RoomImport<'_>| {
                let mut plan = Plan::default();
                page.iter()
                    .try_for_each(|staged| room.plan_deletion(&staged.message, OPERATOR, &mut plan))
                    .map(|()| plan)
            };
            room.commit(delete).await?;
        }
        let is_added = |room: &RoomImport<'_>, member: &MemberRecord| {
            room.imported_memberships.contains(&member.joined_seq)
        };
        room.commit(async |room| room.plan_release(|member| is_added(room, member)).await).await?;
        self.mark_as_undone(id).await.map(|()| true)
    }

    /// Takes the accounts that were removed with their import out of a room.
    pub(in crate::archives::import) async fn release_removed_members(&self, id: RoomId) -> Result<(), Error> {
        let members = self
            .roster(id)
            .await?
            .into_iter()
            .flat_map(|roster| roster.members)
            .filter(MemberRecord::is_joined);
        let mut removed =
            self.operations.store.users(&Vec::from_iter(members.map(|member| member.user))).await?;
        removed.retain(|account| account.is_removed());
        let removed: HashSet<_> = removed.iter().map(|account| account.user).collect();
        if removed.is_empty() {
            return Ok(());
        }
        let mut room = RoomImport::new(self, self.existing_target(&[], id)?).await?;
        room.read_log().await?;
        room.commit(async |room| room.plan_release(|member| removed.contains(&member.user)).await).await
    }
}

impl RoomImport<'_> {
    /// The entries have the operator as their author, so the next import may add these members again.
    async fn plan_release(&self, is_meant: impl Fn(&MemberRecord) -> bool) -> Result<Plan, Error> {
        let (roster, mut plan) = (self.import.roster(self.id).await?, Plan::default());
        for member in roster.iter().filter(|roster| is_named(&roster.room)).flat_map(|roster| &roster.members)
        {
            if member.is_joined() && !is_system_user(member.user) && is_meant(member) {
                plan.push(
                    ImportedEntry { from: OPERATOR, ..self.membership(member, Membership::Left, None) },
                    None,
                );
            }
        }
        Ok(plan)
    }

    /// Whether the archive has all these messages of the log.
    async fn has_all(&self, messages: &HashSet<Seq>) -> Result<bool, Error> {
        let (mut position, mut found, plan) = (Position::default(), 0, Plan::default());
        loop {
            let page = self.import.archive.staging.page(self.target.number, position)?;
            let Some(last) = page.last() else { return Ok(found == messages.len()) };
            position = last.position;
            for message in page.iter().map(|staged| &staged.message) {
                for index in 0..self.part_count(message, &plan)? {
                    found += usize::from(
                        self.stored(self.current_key(message, index)?)?
                            .is_some_and(|seq| messages.contains(&seq)),
                    );
                }
            }
            tokio::task::yield_now().await;
        }
    }

    /// Makes the room public with all its history, if that has only messages that were public in the source or here.
    pub(super) async fn open_history(&self) -> Result<(), Error> {
        let (import, label) = (self.import, &self.target.label);
        let survey = Survey::of(&*import.operations.store, self.id).await?;
        let Some(roster) = import.roster(self.id).await? else { return Ok(()) };
        let is_open =
            (roster.room.visibility, roster.room.history) == (Visibility::Public, HistoryAccess::All);
        let public_from = match in_force(&roster.openings).last() {
            None if is_open => return Ok(()),
            Some(opening) if is_open => opening.seq,
            Some(_) | None => Seq::MAX,
        };
        let obstacle = if survey.first_written.is_some_and(|seq| seq < public_from) {
            Some("people have written in it here while it was not public")
        } else if !self.has_all(&survey.messages).await? {
            Some("it has messages that this export lacks")
        } else {
            None
        };
        if let Some(reason) = obstacle {
            import
                .archive
                .notes
                .left_out(&format!("the history of a room stays closed, because {reason}"), label);
        } else if import.options.is_dry_run
            || import.operations.append_at_head(self.id, survey.head, ImportedContent::Opening).await?
        {
            import.archive.notes.note("a room becomes public, with all its history", label);
        } else {
            return Err(unavailable(format!("{label} has changed meanwhile: run the command again")));
        }
        Ok(())
    }
}

//! Keeps data from being shown again that was withdrawn since the backup: parts of profiles, and the texts and files of closed reports.

use std::collections::BTreeSet;

use protocol::RoomId;
use store::traits::{
    accounts::{ProfileChange, UserRecord},
    paging::Pager,
    people::{Report, SERVER_REPORTS, first_report_to},
};

use super::{Comparison, PAGE};
use crate::error::Error;

impl Comparison<'_> {
    pub(super) async fn repeat_in_profile(
        &mut self,
        account: &UserRecord,
        later: &UserRecord,
    ) -> Result<(), Error> {
        let (store, user, mut has_changed) = (&*self.restored.store, account.user, false);
        if (&account.display_name, &account.full_name) != (&later.display_name, &later.full_name) {
            let change = ProfileChange {
                display_name: Some(later.display_name.clone()),
                full_name: Some(later.full_name.clone().unwrap_or_default()),
                colour: None,
            };
            has_changed = store.update_profile(user, &change).await?.is_some();
        }
        // A later picture is newer than the backup, and so is lost.
        if let Some(avatar) = account.avatar.filter(|avatar| later.avatar != Some(*avatar)) {
            store.put_file_checks(&[avatar.as_u128()], self.restored.clock.now()).await?;
            store.set_avatar(user, None).await?;
            has_changed = true;
        }
        let status = self.replaced.status_texts(&[user]).await?.pop().flatten();
        if status != store.status_texts(&[user]).await?.pop().flatten() {
            store.set_status_text(user, status.as_ref()).await?;
            has_changed = true;
        }
        let (chosen, earlier) =
            (self.replaced.notification_settings(user).await?, store.notification_settings(user).await?);
        if chosen.user != earlier.user {
            store.set_user_notifications(user, chosen.user).await?;
            has_changed = true;
        }
        for room in BTreeSet::from_iter(chosen.rooms.iter().chain(&earlier.rooms).map(|(room, _)| *room)) {
            if chosen.of_room(room) != earlier.of_room(room) && store.member(room, user).await?.is_some() {
                store.set_room_notifications(user, room, chosen.of_room(room)).await?;
                has_changed = true;
            }
        }
        if has_changed {
            self.count("profiles");
        }
        Ok(())
    }

    /// For the administrators of a room, or those of [`SERVER_REPORTS`].
    pub(super) async fn close_reports(&mut self, to: RoomId) -> Result<(), Error> {
        let (store, mut pager) = (&*self.restored.store, Pager::default());
        while pager.has_more() {
            for Report { room, seq, author, .. } in
                pager.advance(store.reports(to, pager.cursor(), PAGE).await?)
            {
                let is_excepted =
                    [room.as_u128(), author.as_u128()].iter().any(|id| self.except.contains(id));
                if is_excepted || first_report_to(self.replaced, to, room, seq).await?.is_some() {
                    continue;
                }
                if to == SERVER_REPORTS {
                    self.restored.reports.forget_evidence(room, seq).await?;
                }
                store.delete_reports(to, room, seq).await?;
                self.count("closed_reports");
            }
        }
        Ok(())
    }
}

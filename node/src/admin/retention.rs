//! Commands that delete messages: retention, and erasing a user. Rooms delete their own entries; these commands ask one room
//! after the other and add up the results.

use anyhow::{Context, Result, bail};
use protocol::{RoomId, Seq, UserId};
use search::index::Forget;
use serde_json::json;
use store::{
    erasure::Erased,
    group_names,
    log::BUCKET_ROWS,
    notifications::{RoomNotifications, UserNotifications},
    paging::Pager,
    retention::RetentionPolicy,
};

use super::service::{AdminService, OutputSender, PAGE, send_item};
use crate::{erased_names, settings};

impl AdminService {
    pub(super) async fn set_retention(
        &self,
        room: RoomId,
        policy: Option<RetentionPolicy>,
        output: &OutputSender,
    ) -> Result<()> {
        self.store.room(room).await?.with_context(|| format!("there is no room {room}"))?;
        self.store.set_retention_policy(room, policy).await?;
        self.note("room.retention_set", room).await?;
        let chosen = policy.map(|RetentionPolicy { max_age_days, max_entries }| {
            json!({ "max_age_days": max_age_days, "max_entries": max_entries })
        });
        send_item(output, json!({ "room": room, "retention": chosen })).await
    }

    pub(super) async fn confirm_time(&self, today: &str, output: &OutputSender) -> Result<()> {
        self.clock_check.confirm(today).await?;
        self.note("time.confirmed", today).await?;
        send_item(output, json!({ "confirmed": self.clock.now() })).await
    }

    /// Applies retention now. Reports each room in which something was deleted or that failed, and at last the totals.
    pub(super) async fn retain(&self, room: Option<RoomId>, output: &OutputSender) -> Result<()> {
        let mut totals = RetentionTotals::default();
        match room {
            Some(room) => {
                self.store.room(room).await?.with_context(|| format!("there is no room {room}"))?;
                self.retain_one(room, &mut totals, output).await?;
            }
            None => self.retain_all(&mut totals, output).await?,
        }
        let RetentionTotals { rooms, removed, failures, waiting } = totals;
        self.note("rooms.retained", room.map_or_else(|| "all rooms".to_owned(), |room| room.to_string()))
            .await?;
        let mut told = json!({ "rooms": rooms, "removed": removed, "failures": failures });
        if waiting > 0 {
            told["waiting_for_clock"] = waiting.into();
        }
        send_item(output, told).await?;
        if failures > 0 {
            bail!("{failures} of {rooms} rooms failed: run the command again to finish them");
        }
        Ok(())
    }

    async fn retain_all(&self, totals: &mut RetentionTotals, output: &OutputSender) -> Result<()> {
        let mut pager = Pager::default();
        while pager.has_more() {
            let rooms = pager.advance(self.store.all_rooms(pager.cursor(), PAGE).await?);
            let ids: Vec<RoomId> = rooms.iter().map(|room| room.room).collect();
            let heads = self.store.heads(&ids).await?;
            // Skips rooms with a single block, which is always kept, so that they need not be loaded.
            for (room, _) in ids.into_iter().zip(heads).filter(|(_, head)| *head > BUCKET_ROWS) {
                self.retain_one(room, totals, output).await?;
            }
        }
        Ok(())
    }

    async fn retain_one(
        &self,
        room: RoomId,
        totals: &mut RetentionTotals,
        output: &OutputSender,
    ) -> Result<()> {
        totals.rooms += 1;
        if self.clock.trusted_now().is_none() {
            let default = settings::actors(&self.config).retention;
            let policy = self.store.retention_policy(room).await?.unwrap_or(default);
            totals.waiting += u64::from(policy.max_age_days.is_some());
        }
        match self.rooms.retain(room).await {
            Ok(done) => {
                totals.removed += done.removed;
                if done.removed == 0 {
                    return Ok(());
                }
                send_item(output, json!({ "room": room, "first": done.first, "removed": done.removed })).await
            }
            Err(refusal) => {
                totals.failures += 1;
                send_item(output, json!({ "room": room, "error": refusal.message })).await
            }
        }
    }
}

impl AdminService {
    /// Disables the account first, so that no new messages arrive behind the erasure; then erases the user's messages in every
    /// room that the user ever joined. Reports each room with such messages, each that failed, and at last the totals.
    pub(super) async fn erase_user(&self, user: &str, yes: bool, output: &OutputSender) -> Result<()> {
        let user = self.find(user).await?.user;
        if !yes {
            bail!("this permanently erases everything that {user} has written: confirm with --yes");
        }
        self.disable(user).await?;
        // While the display name is still known. The owners of these rooms do the rest below.
        for group in erased_names::groups_of(&*self.store, user).await? {
            group_names::erase(&*self.store, group, Seq::MAX, Some(user)).await?;
        }
        self.store.erase_profile(user).await?;
        if let Some(users) = self.connected() {
            users.profile_changed(user);
        }
        self.erase_notification_settings(user).await?;
        self.note("account.erased", user).await?;
        let mut totals = ErasureTotals::default();
        let mut pager = Pager::default();
        while pager.has_more() {
            for room in pager.advance(self.store.rooms_ever_of(user, pager.cursor(), PAGE).await?) {
                self.erase_in(room, user, &mut totals, output).await?;
            }
        }
        self.store.erase_reports(user).await?;
        // Their files go with the messages. Those in rooms that failed stay until the command is repeated.
        self.store.put_file_checks(&[user.as_u128()], self.clock.now()).await?;
        self.keys().erase(user).await.context("the keys are not erased yet: run the command again")?;
        let ErasureTotals { rooms, erased, already_erased, failures } = totals;
        let told = json!({
            "user": user, "rooms": rooms, "erased": erased, "already_erased": already_erased, "failures": failures,
        });
        send_item(output, told).await?;
        if failures > 0 {
            bail!("{failures} of {rooms} rooms failed: run the command again to finish them");
        }
        Ok(())
    }

    /// Subscriptions have ended with the sign-ins.
    async fn erase_notification_settings(&self, user: UserId) -> Result<()> {
        let settings = self.store.notification_settings(user).await?;
        self.store.set_user_notifications(user, UserNotifications::default()).await?;
        for (room, _) in settings.rooms {
            self.store.set_room_notifications(user, room, RoomNotifications::default()).await?;
        }
        Ok(())
    }

    async fn erase_in(
        &self,
        room: RoomId,
        user: UserId,
        totals: &mut ErasureTotals,
        output: &OutputSender,
    ) -> Result<()> {
        totals.rooms += 1;
        let erased = self.rooms.erase(room, user).await;
        // Even what is erased already: the index may not have known.
        if let Some(search) = &self.search
            && erased.is_ok()
            && let Err(error) = search.forget(Forget::Author(room, user)).await
        {
            totals.failures += 1;
            return send_item(output, json!({ "room": room, "error": format!("search: {error}") })).await;
        }
        match erased {
            Ok(Erased { erased, already }) => {
                totals.erased += erased;
                totals.already_erased += already;
                if erased + already == 0 {
                    return Ok(());
                }
                send_item(output, json!({ "room": room, "erased": erased, "already_erased": already })).await
            }
            Err(refusal) => {
                totals.failures += 1;
                send_item(output, json!({ "room": room, "error": refusal.message })).await
            }
        }
    }
}

#[derive(Default)]
struct ErasureTotals {
    rooms: u64,
    erased: u64,
    already_erased: u64,
    failures: u64,
}

#[derive(Default)]
struct RetentionTotals {
    rooms: u64,
    removed: u64,
    failures: u64,
    /// Rooms whose limit of age was not applied, because the clock is not trusted.
    waiting: u64,
}

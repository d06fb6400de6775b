//! After a restore without the replaced database, ends what works once and may have been used since the backup.
//!
//! All of it is cheap to issue again. Recovery codes are not, so they stay: a user who has lost their device has no other way in, and
//! a code is worthless without the password.

use std::collections::BTreeMap;

use protocol::RoomId;
use store::{
    rules::notifications::devices::{DeviceOwner, PushDevices},
    traits::{
        accounts::SERVER_INVITES,
        documents::Record,
        kinds::{Kind, Restore},
        paging::Pager,
    },
};

use super::{PAGE, Restorer, uses_left};
use crate::{error::Error, scheduled::HoldCause};

impl Restorer {
    /// Ends all links and steps for one use, and holds overdue scheduled messages until their authors confirm them. Returns the counts
    /// that are not 0, under the names that `rookery admin` prints. No server may run. It can be repeated.
    pub async fn end_what_may_have_been_used(&self) -> Result<BTreeMap<&'static str, u64>, Error> {
        let mut ended = BTreeMap::from([
            ("claim_links", self.directory.revoke_claim_links().await?),
            ("reset_and_confirmation_links", self.end_mail_links().await?),
            ("setup_links", self.end_setup_link().await?),
            ("invitations", self.end_invites_for_one_use().await?),
            ("scheduled_messages", self.hold_overdue_messages().await?),
            // A device may have another user by now.
            ("push_devices", self.end_push_devices().await?),
        ]);
        for kind in Kind::all() {
            if let Restore::SingleUse(what) = kind.restore {
                ended.insert(what, self.delete_all(*kind).await?);
            }
        }
        ended.retain(|_, count| *count > 0);
        Ok(ended)
    }

    /// An administrator's reset link is stored like a link in a mail.
    async fn end_mail_links(&self) -> Result<u64, Error> {
        let mut count = 0;
        for (hash, _) in self.store.all_mail_links().await? {
            count += u64::from(self.store.take_mail_link(hash).await?);
        }
        self.links.delete_reset_links(|_| true).await?;
        Ok(count)
    }

    async fn end_setup_link(&self) -> Result<u64, Error> {
        let mut had_link = false;
        self.server_rights
            .change_administration(|document| {
                had_link = document.setup_link.take().is_some();
                Ok(())
            })
            .await?;
        Ok(had_link.into())
    }

    async fn end_push_devices(&self) -> Result<u64, Error> {
        self.delete_all(PushDevices::KIND).await?;
        self.delete_all(DeviceOwner::KIND).await
    }

    async fn delete_all(&self, kind: Kind) -> Result<u64, Error> {
        let (mut count, mut pager) = (0, Pager::default());
        while pager.has_more() {
            for document in pager.advance(self.store.all_documents(pager.cursor(), 0).await?) {
                if document.key.kind == kind.name {
                    count += u64::from(self.store.delete_document(document.key).await?);
                }
            }
        }
        Ok(count)
    }

    async fn end_invites_for_one_use(&self) -> Result<u64, Error> {
        let (mut count, mut pager) = (self.end_last_uses(SERVER_INVITES).await?, Pager::default());
        while pager.has_more() {
            for record in pager.advance(self.store.all_rooms(pager.cursor(), PAGE).await?) {
                count += self.end_last_uses(record.room).await?;
            }
        }
        Ok(count)
    }

    async fn end_last_uses(&self, room: RoomId) -> Result<u64, Error> {
        let mut count = 0;
        for invite in self.store.invites(room, self.clock.now()).await? {
            if uses_left(&invite) == Some(1) {
                count += u64::from(self.store.revoke_invite(room, invite.invite).await?);
            }
        }
        Ok(count)
    }

    async fn hold_overdue_messages(&self) -> Result<u64, Error> {
        let (mut count, mut pager) = (0, Pager::default());
        while pager.has_more() {
            for account in pager.advance(self.store.all_users(pager.cursor(), PAGE).await?) {
                count += Box::pin(self.scheduled.hold_scheduled(
                    account.user,
                    self.clock.now(),
                    HoldCause::Restored,
                ))
                .await?;
            }
        }
        Ok(count)
    }
}

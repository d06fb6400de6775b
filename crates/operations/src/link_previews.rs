//! Whether the links in a room get previews. The crate `integrations` fetches them.

use std::sync::Arc;

use protocol::RoomId;
use serde::{Deserialize, Serialize};
use store::{Store, kind, traits::documents::Record};

use crate::{
    audit::{Action, Audit},
    error::Error,
    principal::SignedIn,
    room_access::RoomAccess,
};

/// Whether links in a room get previews. Without this record they do. Its JSON is a stored format.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct PreviewSetting {
    room: RoomId,
    pub(crate) enabled: bool,
}

impl Record for PreviewSetting {
    kind! {
        name: "preview_setting", owner: Room, retention: Permanent, since: V0_3, other_users: Absent,
        restore: Mirror("link_previews"), archive: Omitted("link previews, and whether rooms allow them"),
    }

    fn key(&self) -> (u128, u128) {
        (self.room.as_u128(), 0)
    }
}

/// Switches the previews of links on and off.
pub struct LinkPreviews {
    pub(crate) store: Arc<dyn Store>,
    pub(crate) audit: Arc<Audit>,
}

impl LinkPreviews {
    /// Whether a room has previews.
    pub async fn are_enabled(&self, room: RoomId) -> Result<bool, Error> {
        let setting = self.store.records::<PreviewSetting>().get((room.as_u128(), 0)).await?;
        Ok(setting.is_none_or(|setting| setting.enabled))
    }

    /// Changes that in a room that the caller administers.
    pub async fn set_enabled(
        &self,
        caller: SignedIn,
        access: RoomAccess,
        enabled: bool,
    ) -> Result<(), Error> {
        let room = access.may_administer()?.not_encrypted("previews of links")?.id();
        let setting = PreviewSetting { room, enabled };
        self.store.records().change(setting.key(), |_| Some(setting.clone())).await?;
        self.audit.record(caller.action(Action::RoomChanged, room)).await;
        Ok(())
    }
}

//! Who sees whose read marks. Read receipts are these marks, so reading stores nothing more.

use futures_util::future::try_join_all;
use protocol::{RoomId, UserId, entry::Visibility};
use serde::{Deserialize, Serialize};

use crate::{
    Store, StoreError,
    records::groups::is_group,
    rules::programs::{
        backends::{BackendId, without_backend_bots},
        bots::is_bot,
    },
    traits::{
        documents::{Record, Records},
        kinds::{SLOTS, kind},
        members::{MemberRecord, MemberState},
    },
};

/// The preference with which clients show and change a [`ReceiptConsent`].
pub const PREFERENCE: &str = "read-receipts";

/// Larger rooms have no receipts, whose cost grows with the square of their size.
const MAX_PEOPLE: usize = 20;

/// Members that are read, including bots.
const MAX_MEMBERS: usize = 2 * MAX_PEOPLE;

/// Exists while a user has switched receipts on for their conversations.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub struct ReceiptConsent {
    /// The user.
    pub user: UserId,
}

impl Record for ReceiptConsent {
    kind! {
        name: "receipt_consent", owner: ListedUser, retention: Permanent, since: V0_3, other_users: Absent,
        restore: Custom("accounts"), archive: Omitted("users' consent to read receipts"),
    }

    fn key(&self) -> (u128, u128) {
        (self.user.as_u128() % SLOTS, self.user.as_u128())
    }
}

/// The members who see each other's read marks. For a backend's room, the caller has checked that the backend wants receipts.
///
/// # Errors
/// When the store fails.
pub async fn participants(store: &dyn Store, room: RoomId) -> Result<Vec<UserId>, StoreError> {
    let Some(record) = store.room(room).await?.filter(|record| !record.deleted) else {
        return Ok(Vec::new());
    };
    let (is_direct, has_backend) =
        (record.visibility == Visibility::Direct, BackendId::of_room(room).is_some());
    if record.joined > MAX_MEMBERS as u64 || !(is_direct || has_backend || is_group(room)) {
        return Ok(Vec::new());
    }
    let members = store.members(room, Some(MemberState::Joined), None, MAX_MEMBERS).await?.items;
    // As with presence, a stranger learns nothing before the other user has accepted the room.
    let takes_part = |member: &&MemberRecord| {
        !is_bot(member.user) && !member.blocked && (!is_direct || member.has_accepted())
    };
    let people: Vec<UserId> = members.iter().filter(takes_part).map(|member| member.user).collect();
    if people.len() > MAX_PEOPLE {
        return Ok(Vec::new());
    }
    if has_backend {
        without_backend_bots(store, people, |user| *user).await
    } else {
        consenting(store, &people).await
    }
}

async fn consenting(store: &dyn Store, people: &[UserId]) -> Result<Vec<UserId>, StoreError> {
    let consents = Records::<ReceiptConsent>::new(store);
    let reads: Vec<_> = people.iter().map(|&user| consents.get(ReceiptConsent { user }.key())).collect();
    Ok(try_join_all(reads).await?.into_iter().flatten().map(|consent| consent.user).collect())
}

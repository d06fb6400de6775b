//! How far the other members of a room have read.

use futures_util::future::try_join_all;
use protocol::{RoomId, Seq, UserId};
use store::rules::programs::backends::BackendId;

use crate::{error::Error, messages::Messages};

impl Messages {
    /// The read marks that `reader` may see; `None` if the room has no receipts for them.
    pub async fn receipts(&self, reader: UserId, room: RoomId) -> Result<Option<Vec<(UserId, Seq)>>, Error> {
        let Some(partners) = self.users.receipt_partners(reader, room).await? else {
            return Ok(None);
        };
        // An erased user stays a member.
        let accounts = self.store.users(&partners).await?.into_iter().filter(|account| !account.is_erased());
        let (mut partners, rooms) = (Vec::from_iter(accounts.map(|account| account.user)), [room]);
        if BackendId::of_room(room).is_some() {
            let reads: Vec<_> = partners.iter().map(|user| self.store.blocked_by(*user)).collect();
            let mut blocks = try_join_all(reads).await?.into_iter();
            partners.retain(|_| blocks.next().is_some_and(|blocked| !blocked.contains(&reader)));
        }
        let reads: Vec<_> = partners.iter().map(|user| self.store.read_marks(*user, &rooms)).collect();
        let marks = try_join_all(reads).await?.concat();

        Ok(Some(partners.into_iter().zip(marks).collect()))
    }
}

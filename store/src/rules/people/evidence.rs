//! The files of reported messages, which are kept for as long as the report is open.

use protocol::{FileId, Millis, RoomId, Seq, UserId};
use serde::{Deserialize, Serialize};
use serde_json::Value;

use crate::{
    Store, StoreError,
    traits::{
        documents::{Lifetime, Record, Records},
        files::FileRecord,
        kinds::kind,
        people::first_report_of,
    },
};

/// The files that the reports of a message prove. It outlasts the message and the room.
#[derive(Clone, Serialize, Deserialize)]
pub struct ReportedFiles {
    /// The room of the message.
    pub room: RoomId,
    /// Its sequence number.
    pub seq: Seq,
    /// Its author.
    pub author: UserId,
    /// The descriptor of each file as the author has sent it, from the oldest version on. That of an encrypted file has its key.
    pub files: Vec<(FileId, Value)>,
    /// That of the newest report.
    pub lifetime: Lifetime,
}

impl ReportedFiles {
    /// Whether this file is among them. An author can name any id, but a message shows only the author's files of its room.
    pub fn includes(&self, file: &FileRecord) -> bool {
        (file.room, file.user) == (self.room, self.author)
            && self.files.iter().any(|(id, _)| *id == file.file)
    }
}

impl Record for ReportedFiles {
    kind! {
        name: "reported_files", owner: Nobody, retention: Expiring, since: V0_3, other_users: IdsStay,
        restore: Custom("withdrawals"), archive: Omitted("reports of messages, and the activity log"),
    }

    fn key(&self) -> (u128, u128) {
        (self.room.as_u128(), self.seq.into())
    }

    fn lifetime(&self) -> Option<Lifetime> {
        Some(self.lifetime)
    }
}

/// Whether an open report needs this file. Without a trusted time, no report counts as expired.
///
/// # Errors
/// When the store fails.
pub async fn is_evidence(
    store: &dyn Store,
    file: &FileRecord,
    now: Option<Millis>,
) -> Result<bool, StoreError> {
    for kept in Records::<ReportedFiles>::new(store).list_all(file.room.as_u128()).await? {
        if kept.includes(file)
            && now < Some(kept.lifetime.until)
            && first_report_of(store, kept.room, kept.seq).await?.is_some()
        {
            return Ok(true);
        }
    }
    Ok(false)
}

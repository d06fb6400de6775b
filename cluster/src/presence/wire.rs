//! Formats of presence messages between nodes: batches and heads are sent through gossip, requests and pages through
//! links.
//!
//! All are encoded with postcard after a leading format byte ([`FORMAT`]). Invalid or oversized messages result in an
//! error, never in a panic. Gossip carries text, so its values are base64 of the same encoding.

use data_encoding::BASE64URL_NOPAD;
use protocol::{Millis, UserId};
use serde::{Deserialize, Serialize, de::DeserializeOwned};

use super::record::{SetChecksum, TimedStatus, UserKey, UserRecord};

/// Version of all formats in this file. Readers reject others, so a release that introduces a new format must also read
/// the old one.
const FORMAT: u8 = 1;

/// Maximum size of a record in bytes: 16 for the user, 1 for the status, 7 for the age.
const RECORD: usize = 24;
/// Maximum size of everything else in bytes: the format, integers of up to ten bytes, and lengths.
const OVERHEAD: usize = 64;

/// Maximum length of a gossip value in bytes. It must fit into a datagram together with other values, and 64 of them
/// are kept per node.
pub(super) const MAX_VALUE_BYTES: usize = 16 * 1024;
/// Maximum number of records in a batch. They fit into a gossip value whatever their ages are.
pub(super) const MAX_BATCH_RECORDS: usize = 500;
/// Maximum length of a snapshot page in bytes. Well below the maximum message length of a link, so that other messages
/// don't wait long behind it.
pub const MAX_PAGE_BYTES: usize = 256 * 1024;
/// Maximum number of records in a page. They fit whatever their ages are.
pub(super) const MAX_PAGE_RECORDS: usize = 10_000;

const _: () = assert!((MAX_BATCH_RECORDS * RECORD + OVERHEAD).div_ceil(3) * 4 <= MAX_VALUE_BYTES);
const _: () = assert!(MAX_PAGE_RECORDS * RECORD + OVERHEAD <= MAX_PAGE_BYTES);

/// Why a message can't be decoded. The sender has another version or a bug.
#[derive(Debug, Clone, Copy, PartialEq, Eq, thiserror::Error)]
pub enum PresenceDecodeError {
    /// Too long, truncated, followed by extra bytes, or with invalid values.
    #[error("invalid presence message")]
    Invalid,
    /// A format that this version does not support.
    #[error("unsupported presence format {0}")]
    Format(u8),
    /// The request is for another generation of this node.
    #[error("the request is for another generation of this node")]
    OtherGeneration,
}

/// The gossip value under `p/000` to `p/063`: a batch of changes.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(super) struct StatusBatch {
    /// Starts at 1 for each generation of a node, and increases by 1.
    pub(super) seq: u64,
    pub(super) records: Vec<UserRecord>,
}

/// The gossip value under `p/head`: the latest sequence number, and the checksum of all users at that point.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize)]
pub(super) struct PresenceHead {
    pub(super) seq: u64,
    pub(super) sum: SetChecksum,
}

/// Requests the users of another node.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub(super) struct SnapshotRequest {
    /// A random number that is returned in the answer.
    pub(super) id: u64,
    /// The generation of the requested node.
    pub(super) generation: u64,
    /// The last known sequence number, to get only later changes; `None` requests all users.
    pub(super) since: Option<u64>,
}

/// A page of the answer to a request.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(super) struct SnapshotPage {
    pub(super) header: PageHeader,
    pub(super) records: Vec<UserRecord>,
}

/// The header of every page.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub(super) struct PageHeader {
    /// Id of the request.
    pub(super) request: u64,
    /// Index of the page, from 0.
    pub(super) index: u32,
    /// Whether this is the last page.
    pub(super) is_last: bool,
    /// Whether the snapshot contains all users. Otherwise it contains the changes since the requested sequence number.
    pub(super) is_full: bool,
    /// The head of the node after this snapshot.
    pub(super) head: PresenceHead,
}

impl StatusBatch {
    pub(super) fn encode(seq: u64, records: &[UserRecord]) -> String {
        BASE64URL_NOPAD.encode(&encode(&(seq, PackedRecords::pack(records))))
    }

    pub(super) fn decode(text: &str) -> Result<Self, PresenceDecodeError> {
        let (seq, records): (u64, PackedRecords) = decode(&from_text(text)?)?;
        let records = records.unpack(MAX_BATCH_RECORDS)?;
        if seq == 0 { Err(PresenceDecodeError::Invalid) } else { Ok(Self { seq, records }) }
    }
}

impl PresenceHead {
    pub(super) fn encode(&self) -> String {
        BASE64URL_NOPAD.encode(&encode(self))
    }

    pub(super) fn decode(text: &str) -> Result<Self, PresenceDecodeError> {
        decode(&from_text(text)?)
    }
}

impl SnapshotRequest {
    pub(super) fn encode(&self) -> Vec<u8> {
        encode(self)
    }

    pub(super) fn decode(bytes: &[u8]) -> Result<Self, PresenceDecodeError> {
        decode(bytes)
    }
}

impl SnapshotPage {
    pub(super) fn encode(header: PageHeader, records: &[UserRecord]) -> Vec<u8> {
        encode(&(header, PackedRecords::pack(records)))
    }

    pub(super) fn decode(bytes: &[u8]) -> Result<Self, PresenceDecodeError> {
        if bytes.len() > MAX_PAGE_BYTES {
            return Err(PresenceDecodeError::Invalid);
        }
        let (header, records): (PageHeader, PackedRecords) = decode(bytes)?;
        Ok(Self { header, records: records.unpack(MAX_PAGE_RECORDS)? })
    }
}

/// Records with their times stored as ages relative to the newest one. Ages of recent records take one or two bytes.
#[derive(Serialize, Deserialize)]
struct PackedRecords {
    newest: Millis,
    packed: Vec<PackedRecord>,
}

#[derive(Serialize, Deserialize)]
struct PackedRecord {
    user: [u8; 16],
    status: u8,
    age: Millis,
}

impl PackedRecords {
    fn pack(records: &[UserRecord]) -> Self {
        let newest = records.iter().map(|record| record.state.at()).max().unwrap_or_default();
        let pack = |record: &UserRecord| {
            let (status, at) = record.state.parts();
            PackedRecord { user: record.user.id().to_bytes(), status, age: newest - at }
        };
        Self { newest, packed: records.iter().map(pack).collect() }
    }

    fn unpack(self, at_most: usize) -> Result<Vec<UserRecord>, PresenceDecodeError> {
        if self.packed.len() > at_most {
            return Err(PresenceDecodeError::Invalid);
        }
        let unpack = |packed: &PackedRecord| {
            let at = self.newest.checked_sub(packed.age)?;
            let user = UserKey::new(UserId::from_bytes(packed.user));
            Some(UserRecord { user, state: TimedStatus::from_parts(packed.status, at)? })
        };
        self.packed.iter().map(unpack).collect::<Option<_>>().ok_or(PresenceDecodeError::Invalid)
    }
}

fn from_text(text: &str) -> Result<Vec<u8>, PresenceDecodeError> {
    if text.len() > MAX_VALUE_BYTES {
        return Err(PresenceDecodeError::Invalid);
    }
    BASE64URL_NOPAD.decode(text.as_bytes()).map_err(|_| PresenceDecodeError::Invalid)
}

fn encode<T: Serialize>(content: &T) -> Vec<u8> {
    postcard::to_vec(&(FORMAT, content)).expect("numbers and lists of known length always encode")
}

fn decode<T: DeserializeOwned>(bytes: &[u8]) -> Result<T, PresenceDecodeError> {
    match bytes.split_first() {
        Some((&FORMAT, content)) => {
            postcard::from_bytes_exact(content).map_err(|_| PresenceDecodeError::Invalid)
        }
        Some((format, _)) => Err(PresenceDecodeError::Format(*format)),
        None => Err(PresenceDecodeError::Invalid),
    }
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;
    use protocol::client::PresenceStatus;

    use super::*;

    fn record(user: u128, status: PresenceStatus, at: Millis) -> UserRecord {
        UserRecord { user: UserKey::new(UserId::from_u128(user)), state: TimedStatus::new(status, at) }
    }

    fn head() -> PresenceHead {
        PresenceHead { seq: 300, sum: SetChecksum { users: 2, hash: 0x0102_0304 } }
    }

    fn page() -> (PageHeader, [UserRecord; 1]) {
        let header = PageHeader { request: 7, index: 1, is_last: true, is_full: false, head: head() };
        (header, [record(1, PresenceStatus::Dnd, 1_700_000_000_000)])
    }

    #[test]
    fn encoded_messages_are_decoded() {
        let (header, records) = page();
        assert_eq!(
            SnapshotPage::decode(&SnapshotPage::encode(header, &records)),
            Ok(SnapshotPage { header, records: records.into() })
        );
        let text = StatusBatch::encode(9, &records);
        assert_eq!(StatusBatch::decode(&text), Ok(StatusBatch { seq: 9, records: records.into() }));
        assert_eq!(PresenceHead::decode(&head().encode()), Ok(head()));
    }

    #[test]
    fn messages_of_maximum_size_stay_within_their_limits() {
        let old_and_new =
            |index| record(u128::MAX - index, PresenceStatus::Dnd, [0, u64::MAX][index as usize % 2]);
        let many: Vec<_> = (0..MAX_PAGE_RECORDS as u128).map(old_and_new).collect();
        let most = StatusBatch::encode(u64::MAX, &many[..MAX_BATCH_RECORDS]);
        assert!(most.len() <= MAX_VALUE_BYTES && StatusBatch::decode(&most).is_ok(), "{}", most.len());
        let widest = PresenceHead { seq: u64::MAX, sum: SetChecksum { users: u64::MAX, hash: u64::MAX } };
        let header = PageHeader { request: u64::MAX, index: u32::MAX, head: widest, ..page().0 };
        let most = SnapshotPage::encode(header, &many);
        assert!(most.len() <= MAX_PAGE_BYTES && SnapshotPage::decode(&most).is_ok(), "{}", most.len());
    }

    #[test]
    fn invalid_messages_are_refused() {
        let [text, later] = [head().encode(), BASE64URL_NOPAD.encode(&[2, 0, 0, 0])];
        assert_eq!(PresenceHead::decode(&later), Err(PresenceDecodeError::Format(2)));
        assert_eq!(PresenceHead::decode(&text[..text.len() - 2]), Err(PresenceDecodeError::Invalid));
        assert_eq!(PresenceHead::decode(&format!("{text}AA")), Err(PresenceDecodeError::Invalid));
        assert_eq!(
            StatusBatch::decode(&StatusBatch::encode(0, &[])),
            Err(PresenceDecodeError::Invalid),
            "batch numbers start at 1"
        );
        let too_many = vec![record(1, PresenceStatus::Away, 5); MAX_BATCH_RECORDS + 1];
        assert_eq!(
            StatusBatch::decode(&StatusBatch::encode(1, &too_many)),
            Err(PresenceDecodeError::Invalid)
        );
        let packed = vec![PackedRecord { user: [0; 16], status: 1, age: 6 }];
        let before_time = encode(&(1u64, PackedRecords { newest: 5, packed }));
        assert_eq!(
            StatusBatch::decode(&BASE64URL_NOPAD.encode(&before_time)),
            Err(PresenceDecodeError::Invalid)
        );
    }

    proptest! {
        #[test]
        fn arbitrary_bytes_never_cause_a_panic(mut bytes in prop::collection::vec(any::<u8>(), 0..200), valid: bool) {
            if let (true, Some(first)) = (valid, bytes.first_mut()) {
                *first = FORMAT;
            }
            let text = BASE64URL_NOPAD.encode(&bytes);
            let _ = (StatusBatch::decode(&text), PresenceHead::decode(&text), SnapshotRequest::decode(&bytes), SnapshotPage::decode(&bytes));
            let _ = StatusBatch::decode(&String::from_utf8_lossy(&bytes));
        }
    }
}

//! Conversion between values and columns, and of SQLite's errors.

use std::path::Path;

use protocol::{Body, DeviceId, FileId, InviteId, Kind, RoomId, UserId, WriterId};
use rusqlite::{ErrorCode, types::FromSql};

use crate::{
    StoreError,
    traits::{
        enum_names::NamedEnum,
        log::{self, MessageCounts},
    },
};

/// Why a job on a connection failed.
#[derive(Debug)]
pub(super) enum SqliteError {
    Sqlite(rusqlite::Error),
    Store(StoreError),
}

impl From<rusqlite::Error> for SqliteError {
    fn from(error: rusqlite::Error) -> Self {
        Self::Sqlite(error)
    }
}

impl From<StoreError> for SqliteError {
    fn from(error: StoreError) -> Self {
        Self::Store(error)
    }
}

impl SqliteError {
    /// Converts the error of a job that was rolled back or has written nothing.
    pub(super) fn without_effect(self) -> StoreError {
        let error = match self {
            Self::Store(error) => return error,
            Self::Sqlite(error) => error,
        };
        let text = error.to_string();
        match error.sqlite_error_code() {
            Some(ErrorCode::DiskFull) => StoreError::Full(text),
            Some(ErrorCode::DatabaseCorrupt | ErrorCode::NotADatabase | ErrorCode::ConstraintViolation) => {
                StoreError::Corrupt(text)
            }
            Some(_) => StoreError::Unavailable(text),
            // A column has an unexpected type.
            None => StoreError::Corrupt(text),
        }
    }

    /// Converts the error of a failed commit. If the disk was full or the file locked, nothing was written. After any
    /// other error, above all a failed sync, the commit may still be found after a crash.
    pub(super) fn at_commit(self) -> StoreError {
        match self {
            Self::Sqlite(error) => match error.sqlite_error_code() {
                Some(ErrorCode::DiskFull) => StoreError::Full(error.to_string()),
                Some(ErrorCode::DatabaseBusy) => StoreError::Unavailable(error.to_string()),
                _ => StoreError::Unknown(error.to_string()),
            },
            Self::Store(error) => error,
        }
    }

    /// Converts an error from opening `file`.
    pub(super) fn at_open(self, file: &Path) -> StoreError {
        let file = file.display();
        match self.without_effect() {
            StoreError::Unavailable(text) => StoreError::Unavailable(format!("{file}: {text}")),
            StoreError::Full(text) => StoreError::Full(format!("{file}: {text}")),
            StoreError::Corrupt(text) => StoreError::Corrupt(format!("{file}: {text}")),
            StoreError::Invalid(text) => StoreError::Invalid(format!("{file}: {text}")),
            other => other,
        }
    }
}

/// A number as SQLite stores it. The bits are the same, so `Millis::MAX` becomes negative.
pub(super) const fn int(number: u64) -> i64 {
    number.cast_signed()
}

/// A limit for `LIMIT`.
pub(super) fn rows(limit: usize) -> i64 {
    i64::try_from(limit).unwrap_or(i64::MAX)
}

/// Typed access to the columns of a result row.
pub(super) trait RowExt {
    fn number(&self, place: usize) -> Result<u64, SqliteError>;
    fn optional_number(&self, place: usize) -> Result<Option<u64>, SqliteError>;
    fn bits(&self, place: usize) -> Result<u128, SqliteError>;
    fn value<T: FromSql>(&self, place: usize) -> Result<T, SqliteError>;
    fn named<T: NamedEnum>(&self, place: usize) -> Result<T, SqliteError>;
}

impl RowExt for rusqlite::Row<'_> {
    fn number(&self, place: usize) -> Result<u64, SqliteError> {
        Ok(self.get::<_, i64>(place)?.cast_unsigned())
    }

    fn optional_number(&self, place: usize) -> Result<Option<u64>, SqliteError> {
        Ok(self.get::<_, Option<i64>>(place)?.map(i64::cast_unsigned))
    }

    fn bits(&self, place: usize) -> Result<u128, SqliteError> {
        Ok(u128::from_be_bytes(self.get(place)?))
    }

    fn value<T: FromSql>(&self, place: usize) -> Result<T, SqliteError> {
        Ok(self.get(place)?)
    }

    fn named<T: NamedEnum>(&self, place: usize) -> Result<T, SqliteError> {
        let name = self.get_ref(place)?.as_str().map_err(rusqlite::Error::from)?;
        Ok(T::from_name(name)?)
    }
}

/// The columns of [`log_row`].
pub(super) const LOG_COLUMNS: &str =
    "seq, epoch, writer, n, sender, at, kind, target, body, crc, messages, room_mentions, keeps_mark";

/// Reads a log row and verifies its checksum.
pub(super) fn log_row(room: RoomId, row: &rusqlite::Row<'_>) -> Result<log::Row, SqliteError> {
    let seq = row.number(0)?;
    let corrupt = |what: &str| StoreError::Corrupt(format!("room {room}: row {seq}: {what}"));
    let body: Option<String> = row.value(8)?;
    let found = log::Row {
        seq,
        epoch: row.number(1)?,
        writer: WriterId::from_u128(row.bits(2)?),
        n: row.number(3)?,
        from: UserId::from_u128(row.bits(4)?),
        at: row.number(5)?,
        kind: Kind::from_name(row.get_ref(6)?.as_str().map_err(rusqlite::Error::from)?),
        target: row.optional_number(7)?,
        body: body.map(Body::from_stored).transpose().map_err(|_| corrupt("its body is not JSON"))?,
        counts: match (row.optional_number(10)?, row.optional_number(11)?) {
            (Some(messages), Some(room_mentions)) => Some(MessageCounts { messages, room_mentions }),
            _ => None,
        },
        keeps_mark: row.optional_number(12)?.is_some(),
    };
    if i64::from(found.checksum()) != row.value::<i64>(9)? {
        return Err(corrupt("its checksum is wrong").into());
    }
    Ok(found)
}

/// Converts all rows of a result.
pub(super) fn collect<T>(
    mut rows: rusqlite::Rows<'_>,
    decode: impl Fn(&rusqlite::Row<'_>) -> Result<T, SqliteError>,
) -> Result<Vec<T>, SqliteError> {
    let mut found = Vec::new();
    while let Some(row) = rows.next()? {
        found.push(decode(row)?);
    }
    Ok(found)
}

/// Converts the first row of a result.
pub(super) fn first<T>(
    mut rows: rusqlite::Rows<'_>,
    decode: impl Fn(&rusqlite::Row<'_>) -> Result<T, SqliteError>,
) -> Result<Option<T>, SqliteError> {
    rows.next()?.map(decode).transpose()
}

pub(super) fn room_id(row: &rusqlite::Row<'_>, place: usize) -> Result<RoomId, SqliteError> {
    Ok(RoomId::from_u128(row.bits(place)?))
}

pub(super) fn user_id(row: &rusqlite::Row<'_>, place: usize) -> Result<UserId, SqliteError> {
    Ok(UserId::from_u128(row.bits(place)?))
}

pub(super) fn file_id(row: &rusqlite::Row<'_>, place: usize) -> Result<FileId, SqliteError> {
    Ok(FileId::from_u128(row.bits(place)?))
}

pub(super) fn optional_file_id(row: &rusqlite::Row<'_>, place: usize) -> Result<Option<FileId>, SqliteError> {
    let id: Option<[u8; 16]> = row.value(place)?;
    Ok(id.map(FileId::from_bytes))
}

pub(super) fn device_id(row: &rusqlite::Row<'_>, place: usize) -> Result<DeviceId, SqliteError> {
    Ok(DeviceId::from_u128(row.bits(place)?))
}

pub(super) fn invite_id(row: &rusqlite::Row<'_>, place: usize) -> Result<InviteId, SqliteError> {
    Ok(InviteId::from_u128(row.bits(place)?))
}

#[cfg(test)]
mod tests {
    use rusqlite::ffi;

    use super::*;

    fn sqlite(code: std::ffi::c_int) -> SqliteError {
        SqliteError::Sqlite(rusqlite::Error::SqliteFailure(ffi::Error::new(code), None))
    }

    #[test]
    fn after_a_failed_sync_nobody_knows() {
        assert!(matches!(sqlite(ffi::SQLITE_IOERR_FSYNC).at_commit(), StoreError::Unknown(_)));
        assert!(matches!(sqlite(ffi::SQLITE_IOERR_WRITE).at_commit(), StoreError::Unknown(_)));
    }

    #[test]
    fn what_was_rolled_back_did_not_happen() {
        assert!(matches!(sqlite(ffi::SQLITE_FULL).at_commit(), StoreError::Full(_)));
        assert!(matches!(sqlite(ffi::SQLITE_BUSY).at_commit(), StoreError::Unavailable(_)));
        assert!(matches!(sqlite(ffi::SQLITE_IOERR_WRITE).without_effect(), StoreError::Unavailable(_)));
        assert!(matches!(sqlite(ffi::SQLITE_CORRUPT).without_effect(), StoreError::Corrupt(_)));
    }
}

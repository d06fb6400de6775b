-- Files that were uploaded, or are being uploaded. `state` is JSON.
CREATE TABLE file (
    file BLOB NOT NULL PRIMARY KEY,
    purpose TEXT NOT NULL,
    room BLOB NOT NULL,
    user BLOB NOT NULL,
    name TEXT NOT NULL,
    size INTEGER NOT NULL,
    created_at INTEGER NOT NULL,
    state TEXT NOT NULL,
    busy_until INTEGER NOT NULL,
    version INTEGER NOT NULL
) STRICT, WITHOUT ROWID;
CREATE INDEX file_by_user ON file (user, file, size);
CREATE INDEX file_by_room ON file (room, file, size);

-- Where bytes are kept, by their hash, and the files that use them.
CREATE TABLE content (
    hash BLOB NOT NULL PRIMARY KEY,
    key BLOB NOT NULL
) STRICT, WITHOUT ROWID;
CREATE TABLE content_user (
    hash BLOB NOT NULL,
    file BLOB NOT NULL,
    PRIMARY KEY (hash, file)
) STRICT, WITHOUT ROWID;

-- Entries that show files.
CREATE TABLE file_use (
    room BLOB NOT NULL,
    seq INTEGER NOT NULL,
    file BLOB NOT NULL,
    PRIMARY KEY (room, seq, file)
) STRICT, WITHOUT ROWID;
CREATE INDEX file_use_by_file ON file_use (file, room, seq);

-- Files that are removed if nothing shows them. The subject is a file, or a room or user for all of theirs.
CREATE TABLE file_check (
    at INTEGER NOT NULL,
    subject BLOB NOT NULL,
    PRIMARY KEY (at, subject)
) STRICT, WITHOUT ROWID;

-- Pictures of users and rooms.
ALTER TABLE account ADD COLUMN avatar BLOB;
ALTER TABLE room ADD COLUMN avatar BLOB;

-- What a user has got from people whom they don't know. `counts` is JSON.
CREATE TABLE stranger_counts (
    user BLOB NOT NULL PRIMARY KEY,
    counts TEXT NOT NULL
) STRICT;

-- What clients keep for a user on all devices. `value` is JSON.
CREATE TABLE preference (
    user BLOB NOT NULL,
    name TEXT NOT NULL,
    value TEXT NOT NULL,
    PRIMARY KEY (user, name)
) STRICT, WITHOUT ROWID;

-- Edits, by the message that they change.
CREATE TABLE edit (
    room BLOB NOT NULL,
    target INTEGER NOT NULL,
    seq INTEGER NOT NULL,
    PRIMARY KEY (room, target, seq)
) STRICT, WITHOUT ROWID;

-- Up to which entry the edits in a bucket of the log are listed, and its newest message up to there.
CREATE TABLE bucket_index (
    room BLOB NOT NULL,
    bucket INTEGER NOT NULL,
    upto INTEGER NOT NULL,
    last_message INTEGER NOT NULL,
    PRIMARY KEY (room, bucket)
) STRICT, WITHOUT ROWID;

-- Rows as they were appended, of all rooms together. A room's log gets its own later, several at a time; until then they
-- are above what the log has. `write_id` and `dev_upto` are those that the room's bucket gets with the row.
CREATE TABLE arrival (
    id INTEGER PRIMARY KEY,
    room BLOB NOT NULL,
    seq INTEGER NOT NULL,
    epoch INTEGER NOT NULL,
    writer BLOB NOT NULL,
    n INTEGER NOT NULL,
    sender BLOB NOT NULL,
    at INTEGER NOT NULL,
    kind TEXT NOT NULL,
    target INTEGER,
    body TEXT,
    crc INTEGER NOT NULL,
    write_id BLOB NOT NULL,
    dev_upto INTEGER NOT NULL
) STRICT;

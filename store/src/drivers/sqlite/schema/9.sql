-- The program fills these columns at the end of the migration.
ALTER TABLE account ADD COLUMN kind TEXT;
ALTER TABLE account ADD COLUMN state TEXT;
ALTER TABLE account ADD COLUMN protected INTEGER;

-- Earlier schemas have this in bit 30 of `slow_mode_s`.
ALTER TABLE room ADD COLUMN archived INTEGER NOT NULL DEFAULT 0;
UPDATE room SET archived = 1, slow_mode_s = slow_mode_s - (1 << 30) WHERE slow_mode_s & (1 << 30);

-- JSON; null if the room has decided nothing.
ALTER TABLE room ADD COLUMN permissions TEXT;

-- Where the entries in a bucket of the log are shown, up to `upto`.
CREATE TABLE timeline_bucket (
    room BLOB NOT NULL,
    bucket INTEGER NOT NULL,
    upto INTEGER NOT NULL,
    places BLOB NOT NULL,
    PRIMARY KEY (room, bucket)
) STRICT, WITHOUT ROWID;

-- The edits, reactions and thread replies of a message that are in the bucket `source`, up to `upto`.
CREATE TABLE timeline_change (
    room BLOB NOT NULL,
    target INTEGER NOT NULL,
    source INTEGER NOT NULL,
    upto INTEGER NOT NULL,
    changes BLOB NOT NULL,
    PRIMARY KEY (room, target, source)
) STRICT, WITHOUT ROWID;

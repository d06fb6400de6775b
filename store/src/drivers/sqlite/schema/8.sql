-- The conversions of old data that have finished.
CREATE TABLE conversion (
    name TEXT PRIMARY KEY
) STRICT, WITHOUT ROWID;

-- What is added to the incarnations of rooms since the last restore. Earlier schemas have that in `PRAGMA user_version`.
ALTER TABLE schema_version ADD COLUMN incarnation_offset INTEGER;

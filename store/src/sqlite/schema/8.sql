-- The conversions of old data that have finished.
CREATE TABLE conversion (
    name TEXT PRIMARY KEY
) STRICT, WITHOUT ROWID;

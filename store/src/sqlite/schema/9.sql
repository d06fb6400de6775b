-- The program fills these columns at the end of the migration.
ALTER TABLE account ADD COLUMN kind TEXT;
ALTER TABLE account ADD COLUMN state TEXT;
ALTER TABLE account ADD COLUMN protected INTEGER;

-- Earlier schemas have this in bit 30 of `slow_mode_s`.
ALTER TABLE room ADD COLUMN archived INTEGER NOT NULL DEFAULT 0;
UPDATE room SET archived = 1, slow_mode_s = slow_mode_s - (1 << 30) WHERE slow_mode_s & (1 << 30);

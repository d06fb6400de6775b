-- The entries up to this one have expired: they are hidden, and have no content.
ALTER TABLE room_kept ADD COLUMN expired INTEGER NOT NULL DEFAULT 0;

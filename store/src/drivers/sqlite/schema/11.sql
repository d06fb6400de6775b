-- The entries up to this one have expired: they are hidden, and have no content.
ALTER TABLE room_kept ADD COLUMN expired INTEGER NOT NULL DEFAULT 0;

-- 1 if a message leaves its author's read mark where it is.
ALTER TABLE room_log ADD COLUMN keeps_mark INTEGER;
ALTER TABLE arrival ADD COLUMN keeps_mark INTEGER;

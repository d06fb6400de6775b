-- Null if the message mentions the user. Otherwise it is the user's own, and this says whether it mentions everybody.
ALTER TABLE mention ADD COLUMN own_mentions_room INTEGER;

-- Null if the mark stays.
ALTER TABLE writer_mark ADD COLUMN expires_at INTEGER;
CREATE INDEX writer_mark_by_expiry ON writer_mark (expires_at) WHERE expires_at IS NOT NULL;

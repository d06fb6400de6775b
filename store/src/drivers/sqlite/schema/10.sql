-- Null if the message mentions the user. Otherwise it is the user's own, and this says whether it mentions everybody.
ALTER TABLE mention ADD COLUMN own_mentions_room INTEGER;

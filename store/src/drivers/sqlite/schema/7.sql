-- The newest commit of an encrypted room, as JSON.
ALTER TABLE room ADD COLUMN encryption TEXT;

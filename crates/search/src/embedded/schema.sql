CREATE TABLE about (key TEXT PRIMARY KEY, value) WITHOUT ROWID;
-- Up to which entry a room is indexed.
CREATE TABLE rooms (id INTEGER PRIMARY KEY, room BLOB NOT NULL UNIQUE, upto INTEGER NOT NULL);
-- The id of a message is 256 times its time, and a number from 0 on: ids are in the order of hits.
CREATE TABLE messages (id INTEGER PRIMARY KEY, room INTEGER NOT NULL, seq INTEGER NOT NULL, edit INTEGER);
CREATE UNIQUE INDEX messages_by_seq ON messages (room, seq);
-- Words are folded and divided before they get here; `marks` has room, author, mentions, file and link.
CREATE VIRTUAL TABLE words USING fts5 (marks, text, tokenize = 'ascii', content = '', contentless_delete = 1, prefix = '2 3');
-- Bytes of changes that are collected in memory. With the usual 1 MB, a large batch becomes several parts, which are merged later.
INSERT INTO words (words, rank) VALUES ('hashsize', 16777216);

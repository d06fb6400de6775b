-- Messages and replies in the room up to this entry, and those of them that mention everybody. Null in rows of earlier
-- versions.
ALTER TABLE room_log ADD COLUMN messages INTEGER;
ALTER TABLE room_log ADD COLUMN room_mentions INTEGER;
ALTER TABLE arrival ADD COLUMN messages INTEGER;
ALTER TABLE arrival ADD COLUMN room_mentions INTEGER;

-- Unread messages that mention a user.
CREATE TABLE mention (
    user BLOB NOT NULL,
    room BLOB NOT NULL,
    seq INTEGER NOT NULL,
    PRIMARY KEY (user, room, seq)
) STRICT, WITHOUT ROWID;

-- What users want others to know now.
CREATE TABLE status_text (
    user BLOB PRIMARY KEY NOT NULL,
    text TEXT NOT NULL,
    until INTEGER
) STRICT, WITHOUT ROWID;

-- Messages that were reported to the administrators of a room or of the server.
CREATE TABLE report (
    recipient BLOB NOT NULL,
    room BLOB NOT NULL,
    seq INTEGER NOT NULL,
    reporter BLOB NOT NULL,
    author BLOB NOT NULL,
    at INTEGER NOT NULL,
    reason TEXT NOT NULL,
    text TEXT NOT NULL,
    PRIMARY KEY (recipient, room, seq, reporter)
) STRICT, WITHOUT ROWID;

-- Replies in threads.
CREATE TABLE thread_entry (
    room BLOB NOT NULL,
    root INTEGER NOT NULL,
    seq INTEGER NOT NULL,
    PRIMARY KEY (room, root, seq)
) STRICT, WITHOUT ROWID;

-- How users see threads. `following` is null until they are in it.
CREATE TABLE thread_view (
    user BLOB NOT NULL,
    room BLOB NOT NULL,
    root INTEGER NOT NULL,
    following INTEGER,
    read INTEGER NOT NULL DEFAULT 0,
    PRIMARY KEY (user, room, root)
) STRICT, WITHOUT ROWID;
CREATE INDEX thread_view_by_thread ON thread_view (room, root);

-- What users have chosen for all rooms. Hours without notifications are in minutes after midnight of the user's time; equal
-- ones stand for none.
CREATE TABLE user_notification (
    user BLOB NOT NULL PRIMARY KEY,
    quiet_from INTEGER NOT NULL,
    quiet_until INTEGER NOT NULL,
    utc_offset INTEGER NOT NULL,
    shows_text INTEGER NOT NULL
) STRICT, WITHOUT ROWID;

-- What they have chosen for single rooms. An empty level stands for the default, and a muting until 0 for none.
CREATE TABLE room_notification (
    user BLOB NOT NULL,
    room BLOB NOT NULL,
    level TEXT NOT NULL,
    muted_until INTEGER NOT NULL,
    PRIMARY KEY (user, room)
) STRICT, WITHOUT ROWID;
CREATE INDEX notified_of_all ON room_notification (room, user) WHERE level = 'all';

-- Browsers and apps that show notifications. They end with their sign-in.
CREATE TABLE push_subscription (
    user BLOB NOT NULL,
    device BLOB NOT NULL,
    id BLOB NOT NULL,
    endpoint TEXT NOT NULL,
    public_key BLOB NOT NULL,
    secret BLOB NOT NULL,
    created_at INTEGER NOT NULL,
    PRIMARY KEY (user, device, id)
) STRICT, WITHOUT ROWID;
CREATE INDEX push_subscription_by_device ON push_subscription (device);

-- Private keys that all servers share.
CREATE TABLE server_key (
    name TEXT NOT NULL PRIMARY KEY,
    private BLOB NOT NULL
) STRICT, WITHOUT ROWID;

-- Who has confirmed an e-mail address.
CREATE TABLE confirmed_email (
    email_key TEXT NOT NULL PRIMARY KEY,
    user BLOB NOT NULL UNIQUE
) STRICT, WITHOUT ROWID;

-- Links in mails, by the hash of their secret.
CREATE TABLE mail_link (
    hash BLOB NOT NULL PRIMARY KEY,
    user BLOB NOT NULL,
    purpose TEXT NOT NULL,
    email TEXT NOT NULL,
    account_state BLOB NOT NULL,
    expires_at INTEGER NOT NULL
) STRICT, WITHOUT ROWID;
CREATE INDEX mail_link_by_expiry ON mail_link (expires_at);

-- Who gets mails about unread messages.
CREATE TABLE digest (
    user BLOB NOT NULL PRIMARY KEY,
    choice TEXT NOT NULL,
    secret BLOB NOT NULL,
    next_at INTEGER NOT NULL
) STRICT, WITHOUT ROWID;
CREATE INDEX digest_by_time ON digest (next_at);

-- Tables that were added after version 1. Released servers ignore them. Each statement can be repeated.

-- Unread messages that mention a user. The timestamp is the entry's number.
CREATE TABLE IF NOT EXISTS mention (
    user blob,
    room blob,
    seq bigint,
    PRIMARY KEY (user, room, seq)
) WITH {small} AND gc_grace_seconds = 864000;

-- What users want others to know now.
CREATE TABLE IF NOT EXISTS status_text (
    user blob PRIMARY KEY,
    text text,
    until bigint
) WITH {small} AND gc_grace_seconds = 864000;

-- Messages that were reported to the administrators of a room or of the server. They go after 90 days.
CREATE TABLE IF NOT EXISTS report (
    recipient blob,
    room blob,
    seq bigint,
    reporter blob,
    author blob,
    at bigint,
    reason text,
    text text,
    PRIMARY KEY (recipient, room, seq, reporter)
) WITH {small} AND gc_grace_seconds = 864000 AND default_time_to_live = 7776000;

-- Replies in threads. The bucket is that of the message that began the thread.
CREATE TABLE IF NOT EXISTS thread_entry (
    room blob,
    bucket bigint,
    root bigint,
    seq bigint,
    PRIMARY KEY ((room, bucket), root, seq)
) WITH {small} AND gc_grace_seconds = 864000;

-- Who follows a thread.
CREATE TABLE IF NOT EXISTS thread_follower (
    room blob,
    root bigint,
    user blob,
    following boolean,
    PRIMARY KEY ((room, root), user)
) WITH {small} AND gc_grace_seconds = 864000;

-- How users see threads.
CREATE TABLE IF NOT EXISTS followed_thread (
    user blob,
    room blob,
    root bigint,
    following boolean,
    read bigint,
    PRIMARY KEY (user, room, root)
) WITH {small} AND gc_grace_seconds = 864000;

-- What users have chosen for all rooms. Hours without notifications are in minutes after midnight of the user's time; equal
-- ones stand for none.
CREATE TABLE IF NOT EXISTS user_notification (
    user blob PRIMARY KEY,
    quiet_from int,
    quiet_until int,
    utc_offset int,
    shows_text boolean
) WITH {small} AND gc_grace_seconds = 864000;

-- What they have chosen for single rooms. An empty level stands for the default, and a muting until 0 for none.
CREATE TABLE IF NOT EXISTS room_notification (
    user blob,
    room blob,
    level text,
    muted_until bigint,
    PRIMARY KEY (user, room)
) WITH {overwritten} AND gc_grace_seconds = 864000;

-- Who has, or had, chosen to be notified of all messages of a room.
CREATE TABLE IF NOT EXISTS notified_of_all (
    room blob,
    user blob,
    wants_all boolean,
    PRIMARY KEY (room, user)
) WITH {overwritten} AND gc_grace_seconds = 864000;

-- Browsers and apps that show notifications. They end with their sign-in.
CREATE TABLE IF NOT EXISTS push_subscription (
    user blob,
    device blob,
    id blob,
    endpoint text,
    public_key blob,
    secret blob,
    created_at bigint,
    PRIMARY KEY (user, device, id)
) WITH {small} AND gc_grace_seconds = 864000;

-- Private keys that all servers share. Conditional.
CREATE TABLE IF NOT EXISTS server_key (
    name text PRIMARY KEY,
    private blob
) WITH {small} AND gc_grace_seconds = 864000;

-- Links in mails, by the hash of their secret. Conditional. A link is valid for a day at most; a day later it is gone whether
-- it was used or not.
CREATE TABLE IF NOT EXISTS mail_link (
    hash blob PRIMARY KEY,
    user blob,
    purpose text,
    email text,
    account_state blob,
    expires_at bigint
) WITH {small} AND gc_grace_seconds = 864000 AND default_time_to_live = 172800;

-- Who gets mails about unread messages. Conditional. The slot is the first four bits of the user.
CREATE TABLE IF NOT EXISTS digest (
    slot int,
    user blob,
    choice text,
    secret blob,
    next_at bigint,
    PRIMARY KEY (slot, user)
) WITH {small} AND gc_grace_seconds = 864000;

-- Files that were uploaded, or are being uploaded. Conditional. `state` is JSON.
CREATE TABLE IF NOT EXISTS file (
    file blob PRIMARY KEY,
    purpose text,
    room blob,
    user blob,
    name text,
    size bigint,
    created_at bigint,
    state text,
    busy_until bigint,
    version bigint
) WITH {small} AND gc_grace_seconds = 864000;

-- The files of users and rooms. The timestamp is the version of the file.
CREATE TABLE IF NOT EXISTS owned_file (
    owner blob,
    file blob,
    size bigint,
    PRIMARY KEY (owner, file)
) WITH {small} AND gc_grace_seconds = 864000;

-- Where bytes are kept, by their hash, and the files that use them. Conditional.
CREATE TABLE IF NOT EXISTS content (
    hash blob,
    file blob,
    key blob static,
    version bigint static,
    PRIMARY KEY (hash, file)
) WITH {small} AND gc_grace_seconds = 864000;

-- Entries that show a file.
CREATE TABLE IF NOT EXISTS file_use (
    room blob,
    file blob,
    seq bigint,
    PRIMARY KEY ((room, file), seq)
) WITH {small} AND gc_grace_seconds = 864000;

-- Files that entries of a bucket of the log show.
CREATE TABLE IF NOT EXISTS file_in_bucket (
    room blob,
    bucket bigint,
    file blob,
    PRIMARY KEY ((room, bucket), file)
) WITH {small} AND gc_grace_seconds = 864000;

-- Files that are removed if nothing shows them. The subject is a file, or a room or user for all of theirs; the slot is its first
-- four bits. A deleted row that comes back does no harm.
CREATE TABLE IF NOT EXISTS file_check (
    slot int,
    at bigint,
    subject blob,
    PRIMARY KEY (slot, at, subject)
) WITH {small} AND gc_grace_seconds = 3600;

-- What a user has got from people whom they don't know. Conditional. `counts` is JSON.
CREATE TABLE IF NOT EXISTS stranger_counts (
    user blob PRIMARY KEY,
    counts text
) WITH {small} AND gc_grace_seconds = 864000;

-- What clients keep for a user on all devices. Conditional. `value` is JSON.
CREATE TABLE IF NOT EXISTS preference (
    user blob,
    name text,
    value text,
    version bigint static,
    PRIMARY KEY (user, name)
) WITH {overwritten} AND gc_grace_seconds = 864000;

-- Edits, by the message that they change. The bucket is that of the message.
CREATE TABLE IF NOT EXISTS edit (
    room blob,
    bucket bigint,
    target bigint,
    seq bigint,
    PRIMARY KEY ((room, bucket), target, seq)
) WITH {small} AND gc_grace_seconds = 864000;

-- Up to which entry the edits in a bucket of the log are listed, and its newest message up to there. The timestamp is `upto`.
CREATE TABLE IF NOT EXISTS bucket_index (
    room blob,
    bucket bigint,
    upto bigint,
    last_message bigint,
    PRIMARY KEY (room, bucket)
) WITH {overwritten} AND gc_grace_seconds = 864000;

-- Bots, webhooks, commands and previews of links. `content` is JSON. Only conditional writes; some have a time to live.
CREATE TABLE IF NOT EXISTS document (
    kind text,
    parent blob,
    id blob,
    content text,
    PRIMARY KEY ((kind, parent), id)
) WITH {overwritten} AND gc_grace_seconds = 864000;

-- The conversions of old data that have finished. Conditional.
CREATE TABLE IF NOT EXISTS conversion (
    name text PRIMARY KEY
) WITH {small} AND gc_grace_seconds = 864000;

-- Where the entries in a bucket of the log are shown, up to `upto`. The timestamp is `upto`.
CREATE TABLE IF NOT EXISTS timeline_bucket (
    room blob,
    bucket bigint,
    upto bigint,
    places blob,
    PRIMARY KEY (room, bucket)
) WITH {overwritten} AND gc_grace_seconds = 864000;

-- The edits, reactions and thread replies of a message that are in the bucket `source`. `bucket` is that of the message. The timestamp
-- is the entry up to which the list is complete.
CREATE TABLE IF NOT EXISTS timeline_change (
    room blob,
    bucket bigint,
    target bigint,
    source bigint,
    changes blob,
    PRIMARY KEY ((room, bucket), target, source)
) WITH {overwritten} AND gc_grace_seconds = 864000;

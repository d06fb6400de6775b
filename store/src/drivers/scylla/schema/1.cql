-- Ids, nonces and hashes are blobs, which compare byte by byte; times are milliseconds; choices are words. No column is
-- ever set to null: what is absent is 0, an empty blob or an empty text, so that no write leaves a tombstone.
--
-- Tables marked "conditional" are written by conditional writes alone: mixing in plain ones would let clocks decide.
-- All others are plain upserts whose timestamp is a number that only moves forward (a sequence number, a count, a time),
-- so that an older state never wins.

-- A room's log, 4,096 rows a bucket; what the bucket knows beside its rows is static. Conditional, but for the one range
-- delete of retention. Newest first: a condition on statics alone reads the first live row of the partition.
-- Written once and then at rest, but for bodies that are erased, which become empty texts; so rows are compacted by age
-- of their files; nothing is deleted row by row.
CREATE TABLE IF NOT EXISTS room_log (
    room blob,
    bucket bigint,
    seq bigint,
    epoch bigint static,
    last_seq bigint static,
    owner blob static,
    write_id blob static,
    dev_upto bigint static,
    member_seq bigint static,
    e bigint,
    writer blob,
    n bigint,
    sender blob,
    at bigint,
    kind text,
    target bigint,
    body text,
    crc bigint,
    PRIMARY KEY ((room, bucket), seq)
) WITH CLUSTERING ORDER BY (seq DESC) AND {log} AND gc_grace_seconds = 864000;

-- The bucket where to begin to look for the newest, which is a hint; and how far retention has come: buckets below
-- `oldest` are not read, those below `emptied` have no rows.
CREATE TABLE IF NOT EXISTS room_head (
    room blob PRIMARY KEY,
    bucket bigint,
    oldest bigint,
    emptied bigint
) WITH {small} AND gc_grace_seconds = 864000;

-- What an operator has chosen to keep of a room, or has chosen and taken back; 0 is without limit. The latest choice
-- counts.
CREATE TABLE IF NOT EXISTS room_retention (
    room blob PRIMARY KEY,
    chosen boolean,
    max_age_days bigint,
    max_entries bigint
) WITH {small} AND gc_grace_seconds = 864000;

-- The newest send of each writer, for senders that the room has forgotten. Overwritten often, never deleted.
CREATE TABLE IF NOT EXISTS writer_mark (
    room blob,
    writer blob,
    n bigint,
    seq bigint,
    PRIMARY KEY (room, writer)
) WITH {overwritten} AND gc_grace_seconds = 864000;

-- Entries that a later one deletes, in the buckets of the log.
CREATE TABLE IF NOT EXISTS room_state (
    room blob,
    bucket bigint,
    target bigint,
    by_seq bigint,
    PRIMARY KEY ((room, bucket), target)
) WITH {small} AND gc_grace_seconds = 864000;

CREATE TABLE IF NOT EXISTS room (
    room blob PRIMARY KEY,
    visibility text,
    durability text,
    history text,
    name text,
    topic text,
    slow_mode_s bigint,
    created_at bigint,
    created_by blob,
    joined bigint,
    deleted boolean,
    applied_seq bigint
) WITH {overwritten} AND gc_grace_seconds = 864000;

-- All rooms in the order of their ids: a partition for each first byte.
CREATE TABLE IF NOT EXISTS room_index (
    slot int,
    room blob,
    PRIMARY KEY (slot, room)
) WITH {small} AND gc_grace_seconds = 864000;

-- Rooms that are, or were, found by their names: a partition for each value of the first four bits of the id.
CREATE TABLE IF NOT EXISTS room_directory (
    slot int,
    room blob,
    name_key text,
    listed boolean,
    PRIMARY KEY (slot, room)
) WITH {overwritten} AND gc_grace_seconds = 864000;

CREATE TABLE IF NOT EXISTS member (
    room blob,
    user blob,
    state text,
    role text,
    muted_until bigint,
    blocked boolean,
    joined_seq bigint,
    changed_seq bigint,
    invite blob,
    PRIMARY KEY (room, user)
) WITH {overwritten} AND gc_grace_seconds = 864000;

-- The same by user.
CREATE TABLE IF NOT EXISTS user_room (
    user blob,
    room blob,
    state text,
    role text,
    muted_until bigint,
    blocked boolean,
    joined_seq bigint,
    changed_seq bigint,
    invite blob,
    PRIMARY KEY (user, room)
) WITH {overwritten} AND gc_grace_seconds = 864000;

-- The count of uses is derived from the log: its timestamp is the count.
CREATE TABLE IF NOT EXISTS invite (
    room blob,
    invite blob,
    secret_hash blob,
    created_by blob,
    created_at bigint,
    expires_at bigint,
    max_uses bigint,
    uses bigint,
    revoked boolean,
    PRIMARY KEY (room, invite)
) WITH {small} AND gc_grace_seconds = 864000;

CREATE TABLE IF NOT EXISTS invite_by_secret (
    room blob,
    secret_hash blob,
    invite blob,
    PRIMARY KEY ((room, secret_hash))
) WITH {small} AND gc_grace_seconds = 864000;

-- Conditional. Not an account before `ready`: first its name and address have to be its own.
CREATE TABLE IF NOT EXISTS account (
    user blob PRIMARY KEY,
    name text,
    display_name text,
    full_name text,
    email text,
    colour text,
    password_hash text,
    disabled boolean,
    created_at bigint,
    ready boolean
) WITH {small} AND gc_grace_seconds = 864000;

-- Who holds a name or an address (`what` says which). Conditional.
CREATE TABLE IF NOT EXISTS account_key (
    what text,
    key text,
    user blob,
    PRIMARY KEY ((what, key))
) WITH {small} AND gc_grace_seconds = 864000;

-- Names in their order: a partition for each first byte.
CREATE TABLE IF NOT EXISTS account_name (
    slot int,
    name_key text,
    user blob,
    PRIMARY KEY (slot, name_key)
) WITH {small} AND gc_grace_seconds = 864000;

CREATE TABLE IF NOT EXISTS block (
    user blob,
    other blob,
    PRIMARY KEY (user, other)
) WITH {small} AND gc_grace_seconds = 864000;

-- Conditional.
CREATE TABLE IF NOT EXISTS sign_in (
    device blob PRIMARY KEY,
    user blob,
    label text,
    created_at bigint,
    last_used_at bigint,
    expires_at bigint,
    current_token blob,
    previous_token blob,
    rotated_at bigint
) WITH {overwritten} AND gc_grace_seconds = 864000;

CREATE TABLE IF NOT EXISTS sign_in_by_user (
    user blob,
    device blob,
    PRIMARY KEY (user, device)
) WITH {small} AND gc_grace_seconds = 864000;

-- Conditional. A ticket lives for a minute; a day later it is gone whether it was used or not.
CREATE TABLE IF NOT EXISTS ticket (
    hash blob PRIMARY KEY,
    user blob,
    device blob,
    expires_at bigint
) WITH {small} AND gc_grace_seconds = 864000 AND default_time_to_live = 86400;

-- Conditional. One partition of a few keys.
CREATE TABLE IF NOT EXISTS signing_key (
    slot int,
    key_id text,
    private blob,
    created_at bigint,
    PRIMARY KEY (slot, key_id)
) WITH {small} AND gc_grace_seconds = 864000;

CREATE TABLE IF NOT EXISTS read_mark (
    user blob,
    room blob,
    seq bigint,
    PRIMARY KEY (user, room)
) WITH {overwritten} AND gc_grace_seconds = 864000;

CREATE TABLE IF NOT EXISTS last_seen (
    user blob PRIMARY KEY,
    at bigint
) WITH {overwritten} AND gc_grace_seconds = 864000;

-- Acts by day, and the days on which there were some.
CREATE TABLE IF NOT EXISTS audit (
    day bigint,
    at bigint,
    id blob,
    actor blob,
    action text,
    subject text,
    address text,
    detail text,
    PRIMARY KEY (day, at, id)
) WITH CLUSTERING ORDER BY (at DESC, id DESC) AND {log} AND gc_grace_seconds = 864000;

CREATE TABLE IF NOT EXISTS audit_day (
    slot int,
    day bigint,
    PRIMARY KEY (slot, day)
) WITH CLUSTERING ORDER BY (day DESC) AND {small} AND gc_grace_seconds = 864000;

//! All prepared statements. Most bind a whole partition key, so the driver can send them to a node that has the data. Those that
//! list users read one small partition of each, which saves round trips.

use scylla::{
    client::session::Session,
    statement::{prepared::PreparedStatement, unprepared::Statement},
};

use super::session::Profiles;
use crate::StoreError;

/// Page size of results. Larger than any bounded read, so that these fit into one page.
const PAGE_ROWS: i32 = 5_000;

/// Each line is `name: kind = "CQL";`, with `{ks}` for the keyspace.
macro_rules! statements {
    ($($name:ident: $kind:ident = $cql:expr;)+) => {
        pub(super) struct Statements {
            $(pub(super) $name: PreparedStatement,)+
        }

        impl Statements {
            pub(super) async fn prepare(
                session: &Session,
                profiles: &Profiles,
                keyspace: &str,
            ) -> Result<Self, StoreError> {
                // A loop: with an `await` for each line, this function has 700 KB of code.
                let mut prepared = Vec::new();
                for (kind, cql) in [$((Kind::$kind, $cql)),+] {
                    prepared.push(prepare(session, profiles, keyspace, kind, cql).await?);
                }
                let Ok([$($name),+]) = <[_; _]>::try_from(prepared) else { unreachable!("one for each line") };
                Ok(Self { $($name),+ })
            }
        }
    };
}

#[derive(Debug, Clone, Copy)]
enum Kind {
    Conditional,
    Serial,
    Read,
    Upsert,
}

async fn prepare(
    session: &Session,
    profiles: &Profiles,
    keyspace: &str,
    kind: Kind,
    cql: &str,
) -> Result<PreparedStatement, StoreError> {
    let text = cql.replace("{ks}", keyspace);
    let prepared = session.prepare(Statement::new(text.as_str())).await;
    let mut prepared = prepared.map_err(|error| StoreError::Unavailable(format!("{text}: {error}")))?;
    prepared.set_page_size(PAGE_ROWS);
    let (profile, is_idempotent) = match kind {
        // Not marked as idempotent, because the driver would retry it and send it to two nodes.
        Kind::Conditional => (&profiles.conditional, false),
        Kind::Serial => (&profiles.serial, false),
        Kind::Read => (&profiles.read, true),
        Kind::Upsert => (&profiles.upsert, true),
    };
    prepared.set_execution_profile_handle(Some(profile.clone()));
    prepared.set_is_idempotent(is_idempotent);
    Ok(prepared)
}

statements! {
    // Which cluster uses the keyspace.
    lease_holder: Serial = "SELECT holder FROM {ks}.schema_lock WHERE slot = ?";
    lease_version: Read = "SELECT version FROM {ks}.schema_lock WHERE slot = ?";
    renew_lease: Conditional = "UPDATE {ks}.schema_lock USING TTL ? SET holder = ?, version = ? WHERE slot = ? IF holder = ?";
    create_lease: Conditional =
        "INSERT INTO {ks}.schema_lock (slot, holder, version) VALUES (?, ?, ?) IF NOT EXISTS USING TTL ?";
    // Updates.
    update_state: Serial = "SELECT version, pending_update FROM {ks}.schema_version WHERE slot = 0";
    replace_update_state: Conditional =
        "UPDATE {ks}.schema_version SET version = ?, pending_update = ? WHERE slot = 0 IF version = ? AND pending_update = ?";
    incarnation_offset: Read = "SELECT incarnation_offset FROM {ks}.schema_version WHERE slot = 0";
    set_incarnation_offset: Conditional = "UPDATE {ks}.schema_version SET incarnation_offset = ? WHERE slot = 0 IF EXISTS";
    conversion: Read = "SELECT name FROM {ks}.conversion WHERE name = ?";
    put_conversion: Conditional = "INSERT INTO {ks}.conversion (name) VALUES (?) IF NOT EXISTS";
    drop_conversion: Conditional = "DELETE FROM {ks}.conversion WHERE name = ? IF EXISTS";
    // Whole tables.
    all_accounts: Read =
        "SELECT user, name, display_name, full_name, email, colour, password_hash, disabled, created_at, ready,
         avatar, kind, state, protected FROM {ks}.account";
    accounts_after: Read =
        "SELECT user, name, display_name, full_name, email, colour, password_hash, disabled, created_at, ready,
         avatar, kind, state, protected FROM {ks}.account WHERE token(user) > token(?)";
    all_files: Read = "SELECT file FROM {ks}.file";
    all_documents: Read = "SELECT kind, parent, id, content, ttl(content) FROM {ks}.document";
    all_mail_links: Read = "SELECT hash, user FROM {ks}.mail_link";
    count_accounts: Read = "SELECT ready FROM {ks}.account";
    count_rooms: Read = "SELECT room FROM {ks}.room";
    count_files: Read = "SELECT version FROM {ks}.file";
    count_documents: Read = "SELECT ttl(content) FROM {ks}.document";
    // The log.
    log_create: Conditional =
        "INSERT INTO {ks}.room_log (room, bucket, epoch, last_seq, owner, write_id, dev_upto, member_seq)
         VALUES (?, ?, ?, ?, ?, ?, ?, ?) IF NOT EXISTS";
    log_take_over: Conditional =
        "UPDATE {ks}.room_log SET epoch = ?, owner = ? WHERE room = ? AND bucket = ? IF epoch = ?";
    log_take_over_exact: Conditional =
        "UPDATE {ks}.room_log SET epoch = ?, owner = ? WHERE room = ? AND bucket = ? IF epoch = ? AND last_seq = ?";
    log_append: Conditional =
        "UPDATE {ks}.room_log SET last_seq = ?, write_id = ?, dev_upto = ?, member_seq = ?
         WHERE room = ? AND bucket = ? IF epoch = ? AND last_seq = ?";
    log_row: Conditional =
        "INSERT INTO {ks}.room_log (room, bucket, seq, e, writer, n, sender, at, kind, target, body, crc, messages,
         room_mentions, keeps_mark) VALUES (?, ?, ?, ?, ?, ?, ?, ?, ?, ?, ?, ?, ?, ?, ?)";
    // The condition is the unchanged row. An empty text marks an erased body.
    log_erase: Conditional =
        "UPDATE {ks}.room_log SET body = '', crc = ? WHERE room = ? AND bucket = ? AND seq = ? IF crc = ?";
    log_replace_body: Conditional =
        "UPDATE {ks}.room_log SET body = ?, crc = ? WHERE room = ? AND bucket = ? AND seq = ? IF crc = ?";
    log_header: Serial =
        "SELECT epoch, last_seq, owner, write_id, dev_upto, member_seq FROM {ks}.room_log
         WHERE room = ? AND bucket = ? LIMIT 1";
    log_header_quorum: Read =
        "SELECT epoch, last_seq, owner, write_id, dev_upto, member_seq FROM {ks}.room_log
         WHERE room = ? AND bucket = ? LIMIT 1";
    log_after: Read =
        "SELECT seq, e, writer, n, sender, at, kind, target, body, crc, messages, room_mentions, keeps_mark, last_seq
         FROM {ks}.room_log WHERE room = ? AND bucket = ? AND seq > ? AND seq <= ? ORDER BY seq ASC LIMIT ?";
    log_at: Read =
        "SELECT seq, e, writer, n, sender, at, kind, target, body, crc, messages, room_mentions, keeps_mark, last_seq
         FROM {ks}.room_log WHERE room = ? AND bucket = ? AND seq IN ?";
    log_before: Read =
        "SELECT seq, e, writer, n, sender, at, kind, target, body, crc, messages, room_mentions, keeps_mark, last_seq
         FROM {ks}.room_log WHERE room = ? AND bucket = ? AND seq < ? LIMIT ?";
    // Without a condition on `seq`, an empty bucket would give a row of static columns.
    log_end: Read =
        "SELECT seq, e, writer, n, sender, at, kind, target, body, crc, messages, room_mentions, keeps_mark, dev_upto
         FROM {ks}.room_log WHERE room = ? AND bucket = ? AND seq > 0 LIMIT ?";
    // With all columns of the rows, because a read repairs only what it selects.
    log_readable_end: Read =
        "SELECT seq, e, writer, n, sender, at, kind, target, body, crc, messages, room_mentions, keeps_mark, last_seq, dev_upto, member_seq
         FROM {ks}.room_log WHERE room = ? AND bucket = ? AND seq > 0 LIMIT ?";
    head: Read = "SELECT bucket, oldest, emptied, expired FROM {ks}.room_head WHERE room = ?";
    put_head: Upsert = "UPDATE {ks}.room_head USING TIMESTAMP ? SET bucket = ? WHERE room = ?";
    put_oldest: Upsert = "UPDATE {ks}.room_head USING TIMESTAMP ? SET oldest = ? WHERE room = ?";
    put_expired: Upsert = "UPDATE {ks}.room_head USING TIMESTAMP ? SET expired = ? WHERE room = ?";
    put_emptied: Upsert = "UPDATE {ks}.room_head USING TIMESTAMP ? SET emptied = ? WHERE room = ?";
    // Deletes only rows, because a range of clustering keys does not include static columns.
    log_empty: Upsert =
        "DELETE FROM {ks}.room_log USING TIMESTAMP ? WHERE room = ? AND bucket = ? AND seq > ? AND seq <= ?";
    retention: Read = "SELECT chosen, max_age_days, max_entries FROM {ks}.room_retention WHERE room = ?";
    put_retention: Upsert =
        "INSERT INTO {ks}.room_retention (room, chosen, max_age_days, max_entries) VALUES (?, ?, ?, ?)";
    mark: Read = "SELECT n, seq FROM {ks}.writer_mark WHERE room = ? AND writer = ?";
    marks: Read = "SELECT writer, n, seq FROM {ks}.writer_mark WHERE room = ? AND writer > ? LIMIT ?";
    marks_between: Read = "SELECT writer, n, seq FROM {ks}.writer_mark WHERE room = ? AND writer > ? AND writer < ? LIMIT ?";
    put_mark: Upsert = "INSERT INTO {ks}.writer_mark (room, writer, n, seq) VALUES (?, ?, ?, ?) USING TTL ? AND TIMESTAMP ?";

    // Rooms, members and invitations.
    room: Read =
        "SELECT room, visibility, durability, history, name, topic, slow_mode_s, created_at, created_by, joined, deleted,
         applied_seq, avatar, encryption, archived, permissions FROM {ks}.room WHERE room = ?";
    put_room: Upsert =
        "INSERT INTO {ks}.room (room, visibility, durability, history, name, topic, slow_mode_s, created_at, created_by,
         joined, deleted, applied_seq, avatar, encryption, archived, permissions)
         VALUES (?, ?, ?, ?, ?, ?, ?, ?, ?, ?, ?, ?, ?, ?, ?, ?) USING TIMESTAMP ?";
    erase_room_texts: Upsert = "UPDATE {ks}.room USING TIMESTAMP ? SET name = '', topic = '' WHERE room = ?";
    rooms_of_slot: Read = "SELECT room FROM {ks}.room_index WHERE slot = ? AND room > ? LIMIT ?";
    put_index: Upsert = "INSERT INTO {ks}.room_index (slot, room) VALUES (?, ?) USING TIMESTAMP 1";
    directory: Read = "SELECT room, name_key, listed, WRITETIME(name_key) FROM {ks}.room_directory WHERE slot = ?";
    put_directory: Upsert =
        "INSERT INTO {ks}.room_directory (slot, room, name_key, listed) VALUES (?, ?, ?, ?) USING TIMESTAMP ?";
    member: Read =
        "SELECT user, state, role, muted_until, blocked, joined_seq, changed_seq, invite, locked_by FROM {ks}.member
         WHERE room = ? AND user = ?";
    members: Read =
        "SELECT user, state, role, muted_until, blocked, joined_seq, changed_seq, invite, locked_by FROM {ks}.member
         WHERE room = ? AND user > ? LIMIT ?";
    put_member: Upsert =
        "INSERT INTO {ks}.member (room, user, state, role, muted_until, blocked, joined_seq, changed_seq, invite)
         VALUES (?, ?, ?, ?, ?, ?, ?, ?, ?) USING TIMESTAMP ?";
    rooms_of_user: Read =
        "SELECT room, state, role, muted_until, blocked, joined_seq, changed_seq, invite FROM {ks}.user_room
         WHERE user = ? AND room > ? LIMIT ?";
    memberships: Read =
        "SELECT user, room, state, role, muted_until, blocked, joined_seq, changed_seq, invite FROM {ks}.user_room
         WHERE user IN ?";
    put_user_room: Upsert =
        "INSERT INTO {ks}.user_room (room, user, state, role, muted_until, blocked, joined_seq, changed_seq, invite)
         VALUES (?, ?, ?, ?, ?, ?, ?, ?, ?) USING TIMESTAMP ?";
    deletions: Read =
        "SELECT target, by_seq FROM {ks}.room_state WHERE room = ? AND bucket = ? AND target >= ? AND target <= ?";
    put_mask: Upsert =
        "INSERT INTO {ks}.room_state (room, bucket, target, by_seq) VALUES (?, ?, ?, ?) USING TIMESTAMP ?";

    // Invitations.
    invite: Read =
        "SELECT invite, secret_hash, created_by, created_at, expires_at, max_uses, uses, revoked FROM {ks}.invite
         WHERE room = ? AND invite = ?";
    invites: Read =
        "SELECT invite, secret_hash, created_by, created_at, expires_at, max_uses, uses, revoked FROM {ks}.invite
         WHERE room = ? AND invite > ? LIMIT ?";
    invite_by_secret: Read = "SELECT invite FROM {ks}.invite_by_secret WHERE room = ? AND secret_hash = ?";
    put_invite: Upsert =
        "INSERT INTO {ks}.invite (room, invite, secret_hash, created_by, created_at, expires_at, max_uses)
         VALUES (?, ?, ?, ?, ?, ?, ?) USING TIMESTAMP 1";
    put_invite_secret: Upsert =
        "INSERT INTO {ks}.invite_by_secret (room, secret_hash, invite) VALUES (?, ?, ?) USING TIMESTAMP 1";
    put_invite_uses: Upsert = "UPDATE {ks}.invite USING TIMESTAMP ? SET uses = ? WHERE room = ? AND invite = ?";
    revoke_invite: Upsert =
        "UPDATE {ks}.invite USING TIMESTAMP 1 SET revoked = true WHERE room = ? AND invite = ?";

    // Accounts.
    account: Serial =
        "SELECT user, name, display_name, full_name, email, colour, password_hash, disabled, created_at, ready,
         avatar, kind, state, protected FROM {ks}.account WHERE user = ?";
    account_quorum: Read =
        "SELECT user, name, display_name, full_name, email, colour, password_hash, disabled, created_at, ready,
         avatar, kind, state, protected FROM {ks}.account WHERE user = ?";
    accounts: Read =
        "SELECT user, name, display_name, full_name, email, colour, password_hash, disabled, created_at, ready,
         avatar, kind, state, protected FROM {ks}.account WHERE user IN ?";
    create_account: Conditional =
        "INSERT INTO {ks}.account (user, name, display_name, full_name, email, colour, password_hash, disabled,
         kind, state, protected, created_at, ready) VALUES (?, ?, ?, ?, ?, ?, ?, ?, ?, ?, ?, ?, false) IF NOT EXISTS";
    make_ready: Conditional = "UPDATE {ks}.account SET ready = true WHERE user = ? IF ready = false";
    drop_unready: Conditional = "DELETE FROM {ks}.account WHERE user = ? IF ready = false";
    update_profile: Conditional =
        "UPDATE {ks}.account SET display_name = ?, full_name = ?, colour = ? WHERE user = ?
         IF ready = true AND display_name = ? AND full_name = ? AND colour = ?";
    set_name: Conditional = "UPDATE {ks}.account SET name = ? WHERE user = ? IF ready = true AND name = ?";
    set_avatar: Conditional = "UPDATE {ks}.account SET avatar = ? WHERE user = ? IF ready = true";
    set_access: Conditional =
        "UPDATE {ks}.account SET password_hash = ?, disabled = ?, kind = ?, state = ?, protected = ? WHERE user = ?
         IF ready = true AND password_hash = ? AND disabled = ? AND kind = ? AND state = ? AND protected = ?";
    erase_profile: Conditional =
        "UPDATE {ks}.account SET display_name = ?, full_name = '', email = '', avatar = null, disabled = true, state = ?
         WHERE user = ? IF ready = true";
    set_email: Conditional = "UPDATE {ks}.account SET email = ? WHERE user = ? IF ready = true";
    key_holder: Serial = "SELECT user FROM {ks}.account_key WHERE what = ? AND key = ?";
    key_holder_quorum: Read = "SELECT user FROM {ks}.account_key WHERE what = ? AND key = ?";
    take_key: Conditional = "INSERT INTO {ks}.account_key (what, key, user) VALUES (?, ?, ?) IF NOT EXISTS";
    leave_key: Conditional = "DELETE FROM {ks}.account_key WHERE what = ? AND key = ? IF user = ?";
    names: Read = "SELECT name_key, user FROM {ks}.account_name WHERE slot = ? AND name_key > ? LIMIT ?";
    put_name: Upsert = "INSERT INTO {ks}.account_name (slot, name_key, user) VALUES (?, ?, ?)";
    drop_name: Upsert = "DELETE FROM {ks}.account_name WHERE slot = ? AND name_key = ?";
    block: Upsert = "INSERT INTO {ks}.block (user, other) VALUES (?, ?)";
    unblock: Upsert = "DELETE FROM {ks}.block WHERE user = ? AND other = ?";
    blockers: Read = "SELECT user FROM {ks}.block WHERE user IN ? AND other = ?";
    blocks: Read = "SELECT other FROM {ks}.block WHERE user = ? LIMIT 10000";

    // Sign-ins, tickets and signing keys.
    create_sign_in: Conditional =
        "INSERT INTO {ks}.sign_in (device, user, label, created_at, last_used_at, expires_at, current_token,
         previous_token, rotated_at) VALUES (?, ?, ?, ?, ?, ?, ?, ?, ?) IF NOT EXISTS";
    sign_in: Serial =
        "SELECT device, user, label, created_at, last_used_at, expires_at, current_token, previous_token, rotated_at
         FROM {ks}.sign_in WHERE device = ?";
    sign_in_quorum: Read =
        "SELECT device, user, label, created_at, last_used_at, expires_at, current_token, previous_token, rotated_at
         FROM {ks}.sign_in WHERE device = ?";
    rotate_tokens: Conditional =
        "UPDATE {ks}.sign_in SET current_token = ?, previous_token = ?, rotated_at = ?, last_used_at = ?, expires_at = ?
         WHERE device = ? IF current_token = ?";
    end_sign_in: Conditional = "DELETE FROM {ks}.sign_in WHERE device = ? IF EXISTS";
    sign_ins_of: Read = "SELECT device FROM {ks}.sign_in_by_user WHERE user = ? LIMIT 10000";
    put_sign_in_of: Upsert = "INSERT INTO {ks}.sign_in_by_user (user, device) VALUES (?, ?) USING TIMESTAMP 1";
    drop_sign_in_of: Upsert = "DELETE FROM {ks}.sign_in_by_user USING TIMESTAMP 2 WHERE user = ? AND device = ?";
    stranger_counts: Serial = "SELECT counts FROM {ks}.stranger_counts WHERE user = ?";
    create_stranger_counts: Conditional = "INSERT INTO {ks}.stranger_counts (user, counts) VALUES (?, ?) IF NOT EXISTS";
    replace_stranger_counts: Conditional = "UPDATE {ks}.stranger_counts SET counts = ? WHERE user = ? IF counts = ?";
    drop_stranger_counts: Conditional = "DELETE FROM {ks}.stranger_counts WHERE user = ? IF EXISTS";
    put_ticket: Conditional =
        "INSERT INTO {ks}.ticket (hash, user, device, expires_at) VALUES (?, ?, ?, ?) IF NOT EXISTS";
    ticket: Serial = "SELECT user, device, expires_at FROM {ks}.ticket WHERE hash = ?";
    take_ticket: Conditional = "DELETE FROM {ks}.ticket WHERE hash = ? IF EXISTS";
    put_mail_link: Conditional =
        "INSERT INTO {ks}.mail_link (hash, user, purpose, email, account_state, expires_at) VALUES (?, ?, ?, ?, ?, ?)
         IF NOT EXISTS";
    mail_link: Serial =
        "SELECT user, purpose, email, account_state, expires_at FROM {ks}.mail_link WHERE hash = ?";
    take_mail_link: Conditional = "DELETE FROM {ks}.mail_link WHERE hash = ? IF EXISTS";
    digest: Serial = "SELECT choice, secret, next_at FROM {ks}.digest WHERE slot = ? AND user = ?";
    create_digest: Conditional =
        "INSERT INTO {ks}.digest (choice, secret, next_at, slot, user) VALUES (?, ?, ?, ?, ?) IF NOT EXISTS";
    change_digest: Conditional =
        "UPDATE {ks}.digest SET choice = ?, secret = ?, next_at = ? WHERE slot = ? AND user = ? IF EXISTS";
    claim_digest: Conditional =
        "UPDATE {ks}.digest SET next_at = ? WHERE slot = ? AND user = ? IF next_at = ?";
    drop_digest: Conditional = "DELETE FROM {ks}.digest WHERE slot = ? AND user = ? IF EXISTS";
    digests_after: Read = "SELECT user, choice, secret, next_at FROM {ks}.digest WHERE slot = ? AND user > ? LIMIT ?";
    signing_keys: Serial = "SELECT key_id, private, created_at FROM {ks}.signing_key WHERE slot = 0";
    put_signing_key: Conditional =
        "INSERT INTO {ks}.signing_key (slot, key_id, private, created_at) VALUES (0, ?, ?, ?) IF NOT EXISTS";
    drop_signing_key: Conditional = "DELETE FROM {ks}.signing_key WHERE slot = 0 AND key_id = ? IF EXISTS";

    // Status texts and reports.
    status_texts: Read = "SELECT user, text, until FROM {ks}.status_text WHERE user IN ?";
    put_status_text: Upsert = "INSERT INTO {ks}.status_text (user, text, until) VALUES (?, ?, ?)";
    drop_status_text: Upsert = "DELETE FROM {ks}.status_text WHERE user = ?";
    reports: Read =
        "SELECT room, seq, reporter, author, at, reason, text FROM {ks}.report
         WHERE recipient = ? AND (room, seq, reporter) > (?, ?, ?) LIMIT ?";
    reported_by: Read = "SELECT room, seq FROM {ks}.report WHERE recipient = ? AND reporter = ? ALLOW FILTERING";
    all_reports: Read = "SELECT recipient, room, seq, reporter, author, at FROM {ks}.report";
    drop_report: Upsert = "DELETE FROM {ks}.report WHERE recipient = ? AND room = ? AND seq = ? AND reporter = ?";
    put_report: Upsert =
        "INSERT INTO {ks}.report (recipient, room, seq, reporter, author, at, reason, text)
         VALUES (?, ?, ?, ?, ?, ?, ?, ?)";
    drop_reports: Upsert = "DELETE FROM {ks}.report WHERE recipient = ? AND room = ? AND seq = ?";

    // The index of the logs.
    edits: Read =
        "SELECT seq FROM {ks}.edit WHERE room = ? AND bucket = ? AND target = ? ORDER BY target DESC, seq DESC LIMIT ?";
    listed_edits: Read = "SELECT target, seq FROM {ks}.edit WHERE room = ? AND bucket = ? AND target IN ? LIMIT ?";
    put_edit: Upsert = "INSERT INTO {ks}.edit (room, bucket, target, seq) VALUES (?, ?, ?, ?)";
    drop_edits: Upsert = "DELETE FROM {ks}.edit WHERE room = ? AND bucket = ?";
    bucket_indexes: Read = "SELECT bucket, upto, last_message FROM {ks}.bucket_index WHERE room = ? AND bucket >= ?";
    put_bucket_index: Upsert =
        "INSERT INTO {ks}.bucket_index (room, bucket, upto, last_message) VALUES (?, ?, ?, ?) USING TIMESTAMP ?";
    drop_bucket_index: Upsert = "DELETE FROM {ks}.bucket_index WHERE room = ? AND bucket = ?";
    timeline_layouts: Read =
        "SELECT bucket, upto, places FROM {ks}.timeline_bucket WHERE room = ? AND bucket >= ? AND bucket <= ?";
    timeline_positions: Read = "SELECT bucket, upto FROM {ks}.timeline_bucket WHERE room = ? AND bucket >= ?";
    put_timeline_layout: Upsert =
        "INSERT INTO {ks}.timeline_bucket (room, bucket, upto, places) VALUES (?, ?, ?, ?) USING TIMESTAMP ?";
    drop_timeline_layout: Upsert = "DELETE FROM {ks}.timeline_bucket WHERE room = ? AND bucket = ?";
    timeline_changes: Read =
        "SELECT target, source, changes FROM {ks}.timeline_change WHERE room = ? AND bucket = ? AND target IN ?";
    put_timeline_change: Upsert =
        "INSERT INTO {ks}.timeline_change (room, bucket, target, source, changes) VALUES (?, ?, ?, ?, ?) USING TIMESTAMP ?";
    drop_timeline_changes: Upsert = "DELETE FROM {ks}.timeline_change WHERE room = ? AND bucket = ?";

    // Threads.
    thread_entries: Read =
        "SELECT root, seq FROM {ks}.thread_entry WHERE room = ? AND bucket = ? AND root >= ? AND root <= ? LIMIT ?";
    put_thread_entry: Upsert = "INSERT INTO {ks}.thread_entry (room, bucket, root, seq) VALUES (?, ?, ?, ?)";
    drop_threads: Upsert = "DELETE FROM {ks}.thread_entry WHERE room = ? AND bucket = ?";
    thread_followers: Read =
        "SELECT user, following FROM {ks}.thread_follower WHERE room = ? AND root = ?";
    put_thread_follower: Upsert =
        "UPDATE {ks}.thread_follower USING TIMESTAMP ? SET following = ? WHERE room = ? AND root = ? AND user = ?";
    threads_in: Read =
        "SELECT room, root, following, read FROM {ks}.followed_thread WHERE user = ? AND room = ?
         ORDER BY room DESC, root DESC LIMIT ?";
    threads_after: Read = "SELECT room, root, following, read FROM {ks}.followed_thread WHERE user = ? AND room > ? LIMIT ?";
    thread_of: Read =
        "SELECT following, read FROM {ks}.followed_thread WHERE user = ? AND room = ? AND root = ?";
    following_written: Read =
        "SELECT writetime(following) FROM {ks}.followed_thread WHERE user = ? AND room = ? AND root = ?";
    put_followed_thread: Upsert =
        "UPDATE {ks}.followed_thread USING TIMESTAMP ? SET following = ? WHERE user = ? AND room = ? AND root = ?";
    put_thread_mark: Upsert =
        "UPDATE {ks}.followed_thread USING TIMESTAMP ? SET read = ? WHERE user = ? AND room = ? AND root = ?";

    // Files.
    file: Read =
        "SELECT file, purpose, room, user, name, size, created_at, state, busy_until, version FROM {ks}.file
         WHERE file = ?";
    create_file: Conditional =
        "INSERT INTO {ks}.file (file, purpose, room, user, name, size, created_at, state, busy_until, version)
         VALUES (?, ?, ?, ?, ?, ?, ?, ?, ?, ?) IF NOT EXISTS";
    change_file: Conditional =
        "UPDATE {ks}.file SET name = ?, size = ?, state = ?, busy_until = ?, version = ? WHERE file = ? IF version = ?";
    drop_file: Conditional = "DELETE FROM {ks}.file WHERE file = ? IF EXISTS";
    put_owned_file: Upsert = "INSERT INTO {ks}.owned_file (owner, file, size) VALUES (?, ?, ?) USING TIMESTAMP ?";
    drop_owned_file: Upsert = "DELETE FROM {ks}.owned_file USING TIMESTAMP ? WHERE owner = ? AND file = ?";
    owned_files: Read = "SELECT file FROM {ks}.owned_file WHERE owner = ? AND file > ? LIMIT ?";
    file_space: Read = "SELECT count(*), sum(size) FROM {ks}.owned_file WHERE owner = ?";
    file_usage: Read = "SELECT file, size, writetime(size) FROM {ks}.owned_file WHERE owner = ? AND file > ? LIMIT ?";
    content: Serial = "SELECT file, key, version FROM {ks}.content WHERE hash = ? LIMIT ?";
    change_content: Conditional =
        "UPDATE {ks}.content SET key = ?, version = ? WHERE hash = ? IF version = ?";
    // The version stays for two days, so that a delayed request does not take the row for a new one.
    drop_content: Conditional =
        "UPDATE {ks}.content USING TTL 172800 SET key = null, version = ? WHERE hash = ? IF version = ?";
    put_content_user: Conditional = "INSERT INTO {ks}.content (hash, file) VALUES (?, ?)";
    drop_content_user: Conditional = "DELETE FROM {ks}.content WHERE hash = ? AND file = ?";
    file_uses: Read = "SELECT seq FROM {ks}.file_use WHERE room = ? AND file = ?";
    put_file_use: Upsert = "INSERT INTO {ks}.file_use (room, file, seq) VALUES (?, ?, ?) USING TIMESTAMP 1";
    drop_file_uses: Upsert =
        "DELETE FROM {ks}.file_use USING TIMESTAMP 2 WHERE room = ? AND file = ? AND seq <= ?";
    files_in_bucket: Read = "SELECT file FROM {ks}.file_in_bucket WHERE room = ? AND bucket = ?";
    put_file_in_bucket: Upsert =
        "INSERT INTO {ks}.file_in_bucket (room, bucket, file) VALUES (?, ?, ?) USING TIMESTAMP 1";
    drop_files_in_bucket: Upsert =
        "DELETE FROM {ks}.file_in_bucket USING TIMESTAMP 2 WHERE room = ? AND bucket = ?";
    file_checks: Read = "SELECT at, subject FROM {ks}.file_check WHERE slot = ? AND at <= ? LIMIT ?";
    file_checks_after: Read = "SELECT at, subject FROM {ks}.file_check WHERE slot = ? AND at > ? LIMIT ?";
    put_file_check: Upsert = "INSERT INTO {ks}.file_check (slot, at, subject) VALUES (?, ?, ?)";
    drop_file_check: Upsert = "DELETE FROM {ks}.file_check WHERE slot = ? AND at = ? AND subject = ?";

    // Read marks, last-seen times and the audit log.
    read_marks: Read = "SELECT room, seq FROM {ks}.read_mark WHERE user = ? AND room IN ?";
    mentions: Read = "SELECT room, seq, own_mentions_room FROM {ks}.mention WHERE user = ? LIMIT ?";
    mentions_upto: Read =
        "SELECT seq, own_mentions_room FROM {ks}.mention WHERE user = ? AND room = ? AND seq <= ? ORDER BY room DESC, seq DESC LIMIT ?";
    put_mention: Upsert = "INSERT INTO {ks}.mention (user, room, seq) VALUES (?, ?, ?) USING TIMESTAMP ?";
    put_own_message: Upsert = "INSERT INTO {ks}.mention (user, room, seq, own_mentions_room) VALUES (?, ?, ?, ?) USING TIMESTAMP ?";
    drop_mentions: Upsert =
        "DELETE FROM {ks}.mention USING TIMESTAMP ? WHERE user = ? AND room = ? AND seq <= ?";
    put_read_mark: Upsert = "UPDATE {ks}.read_mark USING TIMESTAMP ? SET seq = ? WHERE user = ? AND room = ?";
    last_seen: Read = "SELECT user, at FROM {ks}.last_seen WHERE user IN ?";
    last_seen_written: Read = "SELECT at, writetime(at) FROM {ks}.last_seen WHERE user = ?";
    put_last_seen: Upsert = "UPDATE {ks}.last_seen USING TIMESTAMP ? SET at = ? WHERE user = ?";
    drop_last_seen: Upsert = "DELETE FROM {ks}.last_seen USING TIMESTAMP ? WHERE user = ?";
    put_audit: Upsert =
        "INSERT INTO {ks}.audit (day, at, id, actor, action, subject, address, detail) VALUES (?, ?, ?, ?, ?, ?, ?, ?)";
    put_audit_day: Upsert = "INSERT INTO {ks}.audit_day (slot, day) VALUES (0, ?)";
    drop_audit: Upsert = "DELETE FROM {ks}.audit WHERE day = ?";
    drop_audit_day: Upsert = "DELETE FROM {ks}.audit_day WHERE slot = 0 AND day = ?";
    audit_days: Read = "SELECT day FROM {ks}.audit_day WHERE slot = 0 AND day <= ? LIMIT ?";
    audit: Read =
        "SELECT at, id, actor, action, subject, address, detail FROM {ks}.audit
         WHERE day = ? AND (at, id) < (?, ?) LIMIT ?";

    // Preferences.
    preferences: Read = "SELECT name, value, version FROM {ks}.preference WHERE user = ?";
    change_preferences: Conditional = "UPDATE {ks}.preference SET version = ? WHERE user = ? IF version = ?";
    put_preference: Conditional = "INSERT INTO {ks}.preference (user, name, value) VALUES (?, ?, ?)";
    drop_preference: Conditional = "DELETE FROM {ks}.preference WHERE user = ? AND name = ?";

    // Documents.
    document: Read = "SELECT content FROM {ks}.document WHERE kind = ? AND parent = ? AND id = ?";
    documents: Read = "SELECT id, content FROM {ks}.document WHERE kind = ? AND parent = ? AND id >= ? AND id <= ? LIMIT ?";
    documents_of_parents: Read = "SELECT content FROM {ks}.document WHERE kind = ? AND parent IN ?";
    put_document: Upsert =
        "UPDATE {ks}.document USING TTL ? AND TIMESTAMP ? SET content = ? WHERE kind = ? AND parent = ? AND id = ?";
    replace_document: Conditional =
        "UPDATE {ks}.document USING TTL ? SET content = ? WHERE kind = ? AND parent = ? AND id = ? IF content = ?";
    delete_unchanged_document: Conditional = "DELETE FROM {ks}.document WHERE kind = ? AND parent = ? AND id = ? IF content = ?";
    delete_document: Conditional = "DELETE FROM {ks}.document WHERE kind = ? AND parent = ? AND id = ? IF EXISTS";

    // Notifications.
    user_notification: Read =
        "SELECT quiet_from, quiet_until, utc_offset, shows_text FROM {ks}.user_notification WHERE user = ?";
    put_user_notification: Upsert =
        "INSERT INTO {ks}.user_notification (user, quiet_from, quiet_until, utc_offset, shows_text)
         VALUES (?, ?, ?, ?, ?)";
    room_notifications: Read =
        "SELECT room, level, muted_until FROM {ks}.room_notification WHERE user = ? LIMIT 5000";
    put_room_notification: Upsert =
        "INSERT INTO {ks}.room_notification (user, room, level, muted_until) VALUES (?, ?, ?, ?)";
    drop_room_notification: Upsert = "DELETE FROM {ks}.room_notification WHERE user = ? AND room = ?";
    notified_of_all: Read = "SELECT user, wants_all FROM {ks}.notified_of_all WHERE room = ?";
    put_notified_of_all: Upsert = "INSERT INTO {ks}.notified_of_all (room, user, wants_all) VALUES (?, ?, ?)";
    push_subscriptions: Read =
        "SELECT device, id, endpoint, public_key, secret, created_at FROM {ks}.push_subscription
         WHERE user = ? LIMIT 5000";
    put_push_subscription: Upsert =
        "INSERT INTO {ks}.push_subscription (user, device, id, endpoint, public_key, secret, created_at)
         VALUES (?, ?, ?, ?, ?, ?, ?)";
    drop_push_subscription: Upsert =
        "DELETE FROM {ks}.push_subscription WHERE user = ? AND device = ? AND id = ?";
    drop_push_subscriptions: Upsert = "DELETE FROM {ks}.push_subscription WHERE user = ? AND device = ?";
    server_key: Serial = "SELECT private FROM {ks}.server_key WHERE name = ?";
    create_server_key: Conditional = "INSERT INTO {ks}.server_key (name, private) VALUES (?, ?) IF NOT EXISTS";
    replace_server_key: Conditional = "UPDATE {ks}.server_key SET private = ? WHERE name = ? IF private = ?";
}

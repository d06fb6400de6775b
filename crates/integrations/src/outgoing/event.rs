//! The events that a receiver gets.

use std::collections::BTreeSet;

use cards::slack;
use jiff::Timestamp;
use protocol::{Entry, Millis, Seq, threads::ThreadReply};
use serde_json::{Value, json};
use store::{
    rules::programs::{
        bots::is_bot,
        integrations::{EventFormat, OutgoingHook},
    },
    traits::log::Row,
};

/// One event of a room.
pub(super) struct Event {
    /// The same in each attempt, on every node.
    pub(super) id: String,
    /// The position of the webhook once it is delivered.
    pub(super) seq: Seq,
    pub(super) body: Value,
}

/// The roots of threads whose rows [`events`] needs for these entries.
pub(super) fn thread_roots(hook: &OutgoingHook, entries: &[Entry]) -> BTreeSet<Seq> {
    entries.iter().filter(|_| hook.format == EventFormat::Slack).filter_map(thread_root).collect()
}

fn thread_root(entry: &Entry) -> Option<Seq> {
    Some(ThreadReply::of(&entry.kind, entry.target, entry.body.as_ref()?)?.root)
}

/// The first entry of a page, if the webhook is to be told of a gap before it.
pub(super) fn after_gap<'a>(hook: &OutgoingHook, entries: &'a [Entry]) -> Option<&'a Entry> {
    entries.first().filter(|first| first.seq > hook.after + 1 && hook.format == EventFormat::Rookery)
}

/// The events of a page that begins behind the webhook's position. `dated_from`: see [`store::rules::recovery::restores::dated_keys_from`].
pub(super) fn events(
    hook: &OutgoingHook,
    entries: &[Entry],
    roots: &[Row],
    imported: &BTreeSet<Seq>,
    dated_from: Option<Millis>,
) -> Vec<Event> {
    let gap = after_gap(hook, entries).map(|first| {
        let (mut id, upto) = (format!("gap_{}_{}", hook.id, hook.after), first.seq - 1);
        if dated_from.is_some_and(|from| first.at >= from) {
            id = format!("{id}_{}", first.at);
        }
        let data = json!({ "room": hook.room, "after": hook.after, "upto": upto });
        Event { id, seq: upto, body: envelope("gap", first.at, &data) }
    });
    let wanted =
        entries.iter().filter(|entry| hook.events.contains(&entry.kind) && !imported.contains(&entry.seq));
    gap.into_iter().chain(wanted.filter_map(|entry| event(hook, entry, roots))).collect()
}

fn event(hook: &OutgoingHook, entry: &Entry, roots: &[Row]) -> Option<Event> {
    // With the time: after a backup was restored, a sequence number may belong to another entry.
    let id = format!("msg_{}_{}_{}", hook.id, entry.seq, entry.at);
    let body = match hook.format {
        EventFormat::Rookery => {
            // These are for the maker's own clients.
            let shown = Entry { writer: None, n: None, ..entry.clone() };
            let data = json!({ "room": hook.room, "entry": shown, "from_bot": is_bot(entry.from) });
            envelope(entry.kind.as_str(), entry.at, &data)
        }
        EventFormat::Slack => {
            let event = slack_message(hook, entry, roots)?;
            json!({ "type": "event_callback", "team_id": hook.room, "event_id": id, "event_time": entry.at / 1_000, "event": event })
        }
    };
    Some(Event { id, seq: entry.seq, body })
}

fn envelope(kind: &str, at: Millis, data: &Value) -> Value {
    let at = Timestamp::from_millisecond(at.cast_signed()).unwrap_or(Timestamp::MAX);
    json!({ "type": kind, "timestamp": format!("{at:.3}"), "data": data })
}

/// `None` for a deleted message.
fn slack_message(hook: &OutgoingHook, entry: &Entry, roots: &[Row]) -> Option<Value> {
    let body = entry.body.as_ref()?;
    let text = slack::escape(body.parse::<Value>().ok()?["text"].as_str().unwrap_or_default());
    let ts = slack_time(entry.at, entry.seq);
    let mut event = json!({
        "type": "message", "channel": hook.room, "channel_type": "channel", "user": entry.from, "text": text,
        "ts": ts, "event_ts": ts, "seq": entry.seq,
    });
    if let Some(root) = thread_root(entry) {
        // Retention may have removed the root.
        let at = roots.iter().find(|row| row.seq == root).map_or(0, |row| row.at);
        (event["thread_ts"], event["thread_seq"]) = (slack_time(at, root).into(), root.into());
    }
    if is_bot(entry.from) {
        event["bot_id"] = json!(entry.from);
    }
    Some(event)
}

/// Receivers take it as a time and as the id of the message.
fn slack_time(at: Millis, seq: Seq) -> String {
    format!("{}.{:03}{:03}", at / 1_000, at % 1_000, seq % 1_000)
}

#[cfg(test)]
mod tests {
    use protocol::{RoomId, UserId};
    use store::rules::programs::integrations::{HookState, Receiver, RecordId};

    use super::*;

    #[test]
    fn only_the_id_of_a_gap_from_after_a_restore_has_a_time() {
        let hook = OutgoingHook {
            room: RoomId::from_u128(1),
            id: RecordId::from_u128(2),
            receiver: Receiver { url: String::new(), secret: String::new() },
            events: Vec::new(),
            format: EventFormat::Rookery,
            created_by: UserId::from_u128(3),
            created_at: 0,
            state: HookState::Active,
            after: 4,
            failures: 0,
            deliveries: Vec::new(),
            switched_off: false,
            first_creator: None,
        };
        let entry = json!({ "seq": 9, "at": 500, "from": hook.created_by, "kind": "message" }).to_string();
        let page = [serde_json::from_str(&entry).unwrap()];
        let id = |restored_at| events(&hook, &page, &[], &BTreeSet::new(), restored_at).remove(0).id;
        let expected = ["4", "4", "4_500"].map(|end| format!("gap_{}_{end}", hook.id));
        assert_eq!([None, Some(501), Some(500)].map(id), expected);
    }
}

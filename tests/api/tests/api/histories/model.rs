//! A reader's whole log, folded in the plainest way. It shares no code with the server's pages.

use std::collections::{BTreeMap, BTreeSet};

use protocol::{Seq, client::HistoryFrom, timeline::TimelineQuery};
use serde_json::{Value, json};

use super::steps::History;
use crate::support::rest::SignedInUser;

pub(super) struct Model<'a> {
    history: &'a History<'a>,
    me: Value,
    log: &'a BTreeMap<Seq, Value>,
}

/// All entries that a user may read, or the status of the refusal.
pub(super) async fn whole_log(
    history: &History<'_>,
    user: &SignedInUser,
) -> Result<BTreeMap<Seq, Value>, u16> {
    let mut log = BTreeMap::new();
    loop {
        let after = log.keys().next_back().copied().unwrap_or(0);
        let path = format!("/v1/rooms/{}/entries?after={after}&limit=200", history.room);
        let response = history.server.get(&path).by(user).send().await;
        if response.status.is_client_error() {
            return Err(response.status.as_u16());
        }
        let page = response.expect(200).json();
        log.extend(page["entries"].as_array().unwrap().iter().map(|entry| (seq_of(entry), entry.clone())));
        if log.contains_key(&page["head"].as_u64().unwrap()) {
            return Ok(log);
        }
    }
}

fn seq_of(entry: &Value) -> Seq {
    entry["seq"].as_u64().unwrap()
}

fn is_message(entry: &Value) -> bool {
    entry["kind"] == "message" || entry["kind"] == "reply"
}

impl<'a> Model<'a> {
    pub(super) fn new(history: &'a History<'a>, user: &SignedInUser, log: &'a BTreeMap<Seq, Value>) -> Self {
        Self { history, me: json!(user.id), log }
    }

    fn was_sent_with(&self, entry: &Value, flag: &str) -> bool {
        self.history.sent.get(&seq_of(entry)).is_some_and(|sent| sent.body[flag] == true)
    }

    fn is_thread_only(&self, entry: &Value) -> bool {
        self.was_sent_with(entry, "thread") && !self.was_sent_with(entry, "also_in_room")
    }

    pub(super) fn page(&self, query: TimelineQuery) -> Value {
        let is_shown = |entry: &&Value| match query.thread {
            Some(root) => entry["target"] == root && self.was_sent_with(entry, "thread"),
            None if is_message(entry) => query.replies || !self.is_thread_only(entry),
            None => query.events && entry["target"].is_null(),
        };
        let all: Vec<&Value> = self.log.values().filter(is_shown).collect();
        let (pivot, before, in_all) = match query.from {
            None => (Seq::MAX, query.limit, 0),
            Some(HistoryFrom::Before(seq)) => (seq, query.limit, 0),
            Some(HistoryFrom::After(seq)) => (seq + 1, 0, query.limit),
            Some(HistoryFrom::Around(seq)) => (seq, query.limit / 2, query.limit),
        };
        let [mut start, mut end] = [all.partition_point(|entry| seq_of(entry) < pivot); 2];
        let messages = |entries: &[&Value]| entries.iter().filter(|entry| is_message(entry)).count();
        while start > 0 && messages(&all[start..end]) < before {
            start -= 1;
        }
        while end < all.len() && messages(&all[start..end]) < in_all {
            end += 1;
        }
        let shown: BTreeSet<Seq> = all[start..end].iter().copied().map(seq_of).chain(query.thread).collect();
        let targets: BTreeSet<Seq> =
            shown.iter().filter_map(|seq| self.log[seq]["target"].as_u64()).collect();
        let quoted = targets.difference(&shown).filter(|seq| self.log.contains_key(seq));
        // A page covers the log from its position to its outermost items.
        let (first, head) = (*self.log.keys().next().unwrap(), *self.log.keys().next_back().unwrap());
        let (pivot, seqs) = (pivot.clamp(first, head + 1), || all[start..end].iter().copied().map(seq_of));
        json!({
            "first": first,
            "head": head,
            "older": (start > 0).then(|| seqs().fold(pivot, Seq::min)),
            "newer": (end < all.len()).then(|| seqs().fold(pivot - 1, Seq::max)),
            "items": Vec::from_iter(all[start..end].iter().map(|entry| self.item(seq_of(entry)))),
            "quoted": Vec::from_iter(quoted.map(|seq| self.item(*seq))),
            "root": query.thread.map(|root| self.item(root)),
        })
    }

    fn item(&self, seq: Seq) -> Value {
        let mut item = self.log[&seq].clone();
        let later: Vec<&Value> =
            self.log.range(seq..).map(|(_, entry)| entry).filter(|entry| entry["target"] == seq).collect();
        let readable = |kind: &'static str| {
            later.iter().copied().filter(move |one| one["kind"] == kind && one["body"].is_object())
        };
        if let Some(edit) = readable("edit").next_back().filter(|_| item["body"].is_object()) {
            item["original"] = item["body"].clone();
            item["original"].as_object_mut().unwrap().remove("text");
            item["body"]["text"] = edit["body"]["text"].clone();
            (item["edited_at"], item["edit_seq"]) = (edit["at"].clone(), edit["seq"].clone());
        }
        let reactions = self.reactions(readable("reaction"));
        if !reactions.is_empty() {
            item["reactions"] = json!(reactions);
        }
        let replies = Vec::from_iter(
            later.iter().filter(|one| self.was_sent_with(one, "thread") && one["masked"] != "deleted"),
        );
        if let Some(last) = replies.last() {
            item["thread"] =
                json!({ "replies": replies.len(), "last_seq": last["seq"], "last_at": last["at"] });
        }
        if self.is_thread_only(&item) {
            item["thread_only"] = json!(true);
        }
        item
    }

    fn reactions<'b>(&self, entries: impl Iterator<Item = &'b Value>) -> Vec<Value> {
        let key = |one: &Value| one["emoji"].as_str().unwrap().replace('\u{fe0f}', "");
        let mut standing: Vec<Value> = Vec::new();
        for entry in entries {
            standing.retain(|one| one["user"] != entry["from"] || key(one) != key(&entry["body"]));
            if entry["body"]["remove"] != true {
                standing.push(
                    json!({ "user": entry["from"], "seq": entry["seq"], "emoji": entry["body"]["emoji"] }),
                );
            }
        }
        let mut reactions = Vec::new();
        while let Some(first) = standing.first().cloned() {
            let users: Vec<Value> = standing.extract_if(.., |one| key(one) == key(&first)).collect();
            let mine = users.iter().any(|one| one["user"] == self.me);
            reactions
                .push(json!({ "emoji": first["emoji"], "count": users.len(), "mine": mine, "users": users }));
        }
        reactions
    }
}

//! Messages as people see them: with their edits, reactions and deletions. Made from a [`Timeline`] and from what is being sent.

use std::collections::BTreeMap;

use protocol::{Body, Kind, Millis, Seq, UserId, entry::Mask, mentions::Mentions, threads::ThreadReply};
use serde::Deserialize;

use crate::{pending::PendingMessage, record::Outcome, timeline::Timeline};

/// A message or reply as it is now.
#[derive(Debug, Clone, PartialEq)]
pub struct ShownMessage {
    /// Its position; `None` until it is stored.
    pub seq: Option<Seq>,
    /// For [`Client::retry`](crate::Client::retry) and `discard`, while it is not stored.
    pub pending: Option<usize>,
    /// When it was stored; `None` until then.
    pub at: Option<Millis>,
    /// Its author.
    pub from: UserId,
    /// The present text; empty if the message is masked.
    pub text: String,
    /// The present content, with the fields that applications have added; `None` if the message is masked.
    pub body: Option<Body>,
    /// Whether its author has changed the text.
    pub is_edited: bool,
    /// Why the text is gone.
    pub masked: Option<Mask>,
    /// Whom it mentions.
    pub mentions: Mentions,
    /// Emoji with those who have chosen them, in the order in which they were added first.
    pub reactions: Vec<(String, Vec<UserId>)>,
    /// The message that it answers.
    pub reply_to: Option<Seq>,
    /// Its place in a thread, if it belongs to one.
    pub thread: Option<ThreadReply>,
    /// [`Outcome::Open`] while it is being sent.
    pub outcome: Outcome,
}

/// What happened to a message after it was sent.
#[derive(Default)]
struct Changes {
    body: Option<Body>,
    is_deleted: bool,
    reactions: Vec<(String, Vec<UserId>)>,
}

#[derive(Deserialize)]
struct Text {
    #[serde(default)]
    text: String,
}

#[derive(Deserialize)]
struct Reaction {
    emoji: String,
    #[serde(default, deserialize_with = "protocol::input::or_default")]
    remove: bool,
}

fn text_of(body: &Body) -> String {
    body.parse::<Text>().map(|body| body.text).unwrap_or_default()
}

/// Whether two reactions are the same. Keyboards differ in whether they add the variation selector U+FE0F, as to ❤.
pub fn is_same_emoji(one: &str, other: &str) -> bool {
    let is_kept = |char: &char| *char != '\u{fe0f}';
    one.chars().filter(is_kept).eq(other.chars().filter(is_kept))
}

/// The messages of a room, oldest first; behind them those that `me` is sending to it.
pub fn messages(timeline: &Timeline, pending: &[PendingMessage], me: UserId) -> Vec<ShownMessage> {
    let mut changes: BTreeMap<Seq, Changes> = BTreeMap::new();
    for entry in timeline.entries_to_fold() {
        collect(&mut changes, entry.from, &entry.kind, entry.target, entry.body.as_ref());
    }
    // The user's own changes show at once, unless they have failed.
    for change in pending.iter().filter(|change| change.outcome == Outcome::Open) {
        collect(&mut changes, me, &change.kind, change.target, Some(&change.body));
    }
    let stored = timeline.entries_to_fold().filter(|entry| entry.kind.is_message()).map(|entry| {
        let changes = changes.remove(&entry.seq).unwrap_or_default();
        let masked = entry.masked.or_else(|| changes.is_deleted.then_some(Mask::Deleted));
        let is_edited = masked.is_none() && changes.body.is_some();
        let body = changes.body.as_ref().or(entry.body.as_ref()).filter(|_| masked.is_none());
        ShownMessage {
            seq: Some(entry.seq),
            at: Some(entry.written_at()),
            outcome: Outcome::Acked(entry.seq),
            masked,
            is_edited,
            text: body.map(text_of).unwrap_or_default(),
            body: body.cloned(),
            reactions: if masked.is_none() { changes.reactions } else { Vec::new() },
            ..shown(entry.from, &entry.kind, entry.target, entry.body.as_ref())
        }
    });
    let mut all: Vec<ShownMessage> = stored.collect();
    all.extend(pending.iter().filter(|message| message.kind.is_message()).map(|message| ShownMessage {
        pending: Some(message.message),
        outcome: message.outcome,
        ..shown(me, &message.kind, message.target, Some(&message.body))
    }));
    all
}

pub(crate) fn shown(from: UserId, kind: &Kind, target: Option<Seq>, body: Option<&Body>) -> ShownMessage {
    ShownMessage {
        seq: None,
        pending: None,
        at: None,
        from,
        text: body.map(text_of).unwrap_or_default(),
        body: body.cloned(),
        is_edited: false,
        masked: None,
        mentions: body.and_then(|body| Mentions::of(kind, body)).unwrap_or_default(),
        reactions: Vec::new(),
        reply_to: target.filter(|_| *kind == Kind::Reply),
        thread: body.and_then(|body| ThreadReply::of(kind, target, body)),
        outcome: Outcome::Open,
    }
}

fn collect(
    all: &mut BTreeMap<Seq, Changes>,
    from: UserId,
    kind: &Kind,
    target: Option<Seq>,
    body: Option<&Body>,
) {
    let (Some(target), Some(body)) = (target, body) else { return };
    match kind {
        Kind::Edit => all.entry(target).or_default().body = Some(body.clone()),
        Kind::Deletion => all.entry(target).or_default().is_deleted = true,
        Kind::Reaction => {
            let Ok(Reaction { emoji, remove }) = body.parse() else { return };
            let reactions = &mut all.entry(target).or_default().reactions;
            if !reactions.iter().any(|(known, _)| is_same_emoji(known, &emoji)) {
                reactions.push((emoji.clone(), Vec::new()));
            }
            for (known, users) in reactions.iter_mut().filter(|(known, _)| is_same_emoji(known, &emoji)) {
                // With the selector it is shown in colour.
                if emoji.len() > known.len() {
                    known.clone_from(&emoji);
                }
                users.retain(|user| *user != from);
                if !remove {
                    users.push(from);
                }
            }
            reactions.retain(|(_, users)| !users.is_empty());
        }
        Kind::Message | Kind::Reply | Kind::Membership | Kind::Room | Kind::Other(_) => {}
    }
}

#[cfg(test)]
mod tests {
    use protocol::{Entry, Incarnation, RoomId, ServerFrame, server::Entries};
    use serde_json::json;

    use super::*;

    const ROOM: RoomId = RoomId::from_u128(1);
    const ADA: UserId = UserId::from_u128(2);
    const BOB: UserId = UserId::from_u128(3);

    fn timeline(entries: &[(UserId, Kind, Option<Seq>, serde_json::Value)]) -> Timeline {
        let entries = entries.iter().zip(1..).map(|((from, kind, target, body), seq)| Entry {
            seq,
            at: seq,
            from: *from,
            kind: kind.clone(),
            target: *target,
            body: Some(Body::new(body).unwrap()),
            masked: None,
            writer: None,
            n: None,
        });
        let mut timeline = Timeline::new(ROOM);
        let entries = entries.collect();
        timeline.apply(&ServerFrame::Entries(Entries { room: ROOM, incarnation: Incarnation(1), entries }));
        timeline
    }

    fn pending(kind: Kind, target: Option<Seq>, body: serde_json::Value, outcome: Outcome) -> PendingMessage {
        PendingMessage { message: 7, room: ROOM, kind, target, body: Body::new(&body).unwrap(), outcome }
    }

    #[test]
    fn edits_reactions_and_deletions_belong_to_their_messages() {
        let timeline = timeline(&[
            (ADA, Kind::Message, None, json!({ "text": "helo" })),
            (ADA, Kind::Edit, Some(1), json!({ "text": "hello" })),
            (BOB, Kind::Reaction, Some(1), json!({ "emoji": "👍" })),
            (ADA, Kind::Reaction, Some(1), json!({ "emoji": "🎉" })),
            (ADA, Kind::Reaction, Some(1), json!({ "emoji": "🎉", "remove": true })),
            (BOB, Kind::Reply, Some(1), json!({ "text": "hi", "thread": true })),
            (BOB, Kind::Message, None, json!({ "text": "oops" })),
            (BOB, Kind::Deletion, Some(7), json!({})),
        ]);
        let shown = messages(&timeline, &[], ADA);
        assert_eq!(shown.len(), 3);
        assert_eq!((shown[0].text.as_str(), shown[0].is_edited), ("hello", true));
        assert_eq!(shown[0].reactions, [("👍".to_owned(), vec![BOB])]);
        assert_eq!(shown[1].thread, Some(ThreadReply { root: 1, also_in_room: false }));
        assert_eq!((shown[2].text.as_str(), shown[2].masked), ("", Some(Mask::Deleted)));
    }

    #[test]
    fn an_emoji_with_and_without_its_variation_selector_is_one_reaction() {
        let (bare, selected) = ("\u{2764}", "\u{2764}\u{fe0f}");
        let timeline = timeline(&[
            (ADA, Kind::Message, None, json!({ "text": "one" })),
            (ADA, Kind::Reaction, Some(1), json!({ "emoji": bare })),
            (BOB, Kind::Reaction, Some(1), json!({ "emoji": selected })),
        ]);
        assert_eq!(messages(&timeline, &[], ADA)[0].reactions, [(selected.to_owned(), vec![ADA, BOB])]);
        let removal =
            pending(Kind::Reaction, Some(1), json!({ "emoji": selected, "remove": true }), Outcome::Open);
        assert_eq!(messages(&timeline, &[removal], ADA)[0].reactions, [(selected.to_owned(), vec![BOB])]);
    }

    #[test]
    fn what_is_being_sent_shows_at_once_and_a_failed_edit_does_not() {
        let timeline = timeline(&[(ADA, Kind::Message, None, json!({ "text": "one" }))]);
        let refused = Outcome::Refused(protocol::ErrorCode::Muted);
        let all = [
            pending(Kind::Reaction, Some(1), json!({ "emoji": "👍" }), Outcome::Open),
            pending(Kind::Edit, Some(1), json!({ "text": "two" }), refused),
            pending(Kind::Message, None, json!({ "text": "three" }), refused),
        ];
        let shown = messages(&timeline, &all, ADA);
        assert_eq!((shown[0].text.as_str(), shown[0].reactions.len()), ("one", 1));
        assert_eq!((shown[1].text.as_str(), shown[1].seq, shown[1].outcome), ("three", None, refused));
    }
}

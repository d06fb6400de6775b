//! Decides whether a message moves its author's read mark: only if they had been shown the messages that the mark would pass. The
//! decision is stored in the message's row, from which the mark is derived.

use protocol::{
    Body, Kind, Millis, Seq, UserId, WriterId, entry::Durability, mentions::Mentions, threads::ThreadReply,
    unread::keeps_read_mark,
};
use store::StoreError;

use super::{RoomState, io::RoomOutput};
use crate::messages::{NewEntry, Seen, SendRequest};

/// An accepted or committed entry.
struct Earlier<'a> {
    seq: Seq,
    from: UserId,
    kind: &'a Kind,
    target: Option<Seq>,
    body: Option<&'a Body>,
}

impl RoomState {
    /// Whether this accepted or recent message leaves its author's read mark where it is, whatever its body says.
    pub(crate) fn keeps_mark(&self, seq: Seq) -> bool {
        self.kept_marks.contains(&seq)
    }

    /// Asks for the author's read mark if that decides. It asks only once for each send.
    pub(super) fn read_mark_question(&self, send: &mut SendRequest) -> Option<RoomOutput> {
        let SendRequest { entry, read_mark, .. } = send;
        if read_mark.is_some() || !matches!(entry.seen, Seen::Marked | Seen::AllButMentions) {
            return None;
        }
        *read_mark = Some(0);
        let is_by_mentions =
            entry.seen == Seen::AllButMentions && root_of(&entry.kind, entry.target, &entry.body).is_none();
        let forgotten = self.recent_entries.first().map_or(self.last_seq, |first| first - 1);
        let (writer, user, mentions_upto) =
            (entry.writer, entry.user, if is_by_mentions { forgotten } else { 0 });
        let question = RoomOutput::LoadReadMark { writer, user, thread: only_thread(entry), mentions_upto };
        self.has_unseen(entry, 0).then_some(question)
    }

    /// The answer holds for all waiting sends of the writer that go to the same place as the first.
    pub(super) fn read_mark_loaded(
        &mut self,
        writer: WriterId,
        mark: Result<Seq, StoreError>,
        now: Millis,
        out: &mut Vec<RoomOutput>,
    ) {
        let Some(parked) = self.parked.get_mut(&writer) else { return };
        let place = |send: &SendRequest| (send.entry.user, only_thread(&send.entry));
        let (asked, mark) = (parked.sends.front().map(place), mark.unwrap_or(0)); // without it, the mark stays
        for send in parked.sends.iter_mut().filter(|send| Some(place(send)) == asked) {
            send.read_mark = Some(mark);
        }
        self.unpark(writer, now, out);
    }

    /// To be called right before a send is queued.
    pub(super) fn decide_read_mark(&mut self, send: &SendRequest) {
        let seen = match send.entry.seen {
            Seen::All => return,
            Seen::UpTo(seq) => seq,
            Seen::Marked | Seen::AllButMentions => send.read_mark.unwrap_or(0),
        };
        if self.has_unseen(&send.entry, seen) {
            self.kept_marks = self.kept_marks.split_off(&self.recent_entries.first().unwrap_or(0));
            self.kept_marks.insert(self.last_seq + 1);
        }
    }

    /// Whether the read marks that a message moves may pass another user's message after `seen`.
    fn has_unseen(&self, entry: &NewEntry, seen: Seq) -> bool {
        if !entry.kind.is_message()
            || keeps_read_mark(&entry.body)
            || self.durability() != Durability::Durable
        {
            return false;
        }
        let (thread, only_thread) = (root_of(&entry.kind, entry.target, &entry.body), only_thread(entry));
        let seen = seen.max(self.member(entry.user).joined_seq).max(only_thread.unwrap_or(0));
        let mut oldest = self.last_seq + 1;
        for Earlier { seq, from, kind, target, body } in self.newest_first().take_while(|it| it.seq > seen) {
            oldest = seq;
            let Some(body) = body else { continue };
            let shares_room = only_thread.is_none() && ThreadReply::is_room_message(kind, target, Some(body));
            let shares_thread = thread.is_some() && thread == root_of(kind, target, body);
            if from == entry.user {
                let has_read = !self.keeps_mark(seq) && !keeps_read_mark(body);
                if has_read && if only_thread.is_some() { shares_thread } else { shares_room } {
                    return false;
                }
            } else if (shares_room || shares_thread)
                && (entry.seen != Seen::AllButMentions || mentions(kind, body, entry.user))
            {
                return true;
            }
        }
        // Older entries are not in memory.
        oldest - 1 > seen
    }

    fn newest_first(&self) -> impl Iterator<Item = Earlier<'_>> {
        let accepted = self.in_flight.iter().chain(&self.queue).map(|waiting| {
            let NewEntry { user, kind, target, body, .. } = &waiting.entry;
            Earlier { seq: waiting.seq, from: *user, kind, target: *target, body: Some(body) }
        });
        let committed = self.recent_entries.iter().map(|entry| Earlier {
            seq: entry.seq,
            from: entry.from,
            kind: &entry.kind,
            target: entry.target,
            body: entry.body.as_ref(),
        });
        committed.chain(accepted).rev()
    }
}

fn root_of(kind: &Kind, target: Option<Seq>, body: &Body) -> Option<Seq> {
    ThreadReply::of(kind, target, body).map(|reply| reply.root)
}

/// The thread of a reply that the room does not show.
fn only_thread(entry: &NewEntry) -> Option<Seq> {
    ThreadReply::of(&entry.kind, entry.target, &entry.body)
        .filter(|reply| !reply.also_in_room)
        .map(|reply| reply.root)
}

fn mentions(kind: &Kind, body: &Body, user: UserId) -> bool {
    Mentions::of(kind, body).is_some_and(|all| all.room || all.users.contains(&user))
}

use std::{sync::Arc, time::Duration};

use protocol::{Entry, ErrorCode, RoomId, Seq, ServerFrame, entry::Durability, server};

use super::{ClientState, StreamState};
use crate::{
    events::Event,
    observe::Observed,
    pacer::RateKind,
    record::{Line, Seen},
};

/// Wait before a refused request is repeated, unless the server says how long.
const RETRY: Duration = Duration::from_millis(500);

impl ClientState {
    /// Handles a frame from the server.
    pub(crate) fn received(&mut self, frame: ServerFrame, now: Duration) {
        if !self.is_hidden(&frame) && !self.hold_frame(&frame) {
            self.events.send(|| Event::Received(Arc::new(frame.clone())));
        }
        self.observe(Observed::Received(&frame));
        self.follow_keys(&frame);
        match frame {
            ServerFrame::Welcome(welcome) => self.welcomed(&welcome),
            ServerFrame::Opened(opened) => self.opened(&opened),
            ServerFrame::Closed(closed) => self.closed(&closed, now),
            ServerFrame::Entries(entries) => self.entries(&entries, now),
            ServerFrame::Gap(gap) => self.gap(gap),
            ServerFrame::Reset(reset) => self.reset(reset),
            ServerFrame::Page(page) => self.paged(&page, now),
            ServerFrame::Ack(ack) => {
                self.record.acks.push(ack);
                self.answered(ack.room, ack.writer, now, |sends| sends.acked(ack));
            }
            ServerFrame::Refused(refused) => {
                if refused.code == ErrorCode::RateLimited {
                    self.pacer.slow_down(RateKind::Sends, now);
                }
                if !self.seal_again(&refused, now) {
                    self.answered(refused.room, refused.writer, now, |sends| sends.refused_at(&refused, now));
                }
            }
            ServerFrame::Error(error) => self.failed(&error, now),
            other => {
                for (room, head) in self.closed_heads(&other) {
                    self.room(room).head_announced(head);
                }
            }
        }
    }

    /// The heads that a frame announces for known rooms that are not open.
    pub(super) fn closed_heads(&self, frame: &ServerFrame) -> Vec<(RoomId, Seq)> {
        let stream = |room| self.rooms.get(&room).map(|room| room.stream);
        match frame {
            ServerFrame::Heads(heads) => heads
                .rooms
                .iter()
                .map(|it| (it.room, it.head))
                .filter(|(room, _)| stream(*room).is_some())
                .collect(),
            ServerFrame::View(changes) => changes
                .heads()
                .filter(|(room, _)| stream(*room).is_some_and(|it| it != StreamState::Open))
                .collect(),
            _ => Vec::new(),
        }
    }

    fn welcomed(&mut self, welcome: &server::Welcome) {
        (self.is_connected, self.connect_error) = (true, None);
        self.limits = welcome.limits;
        self.pacer.set_rates(welcome.rates.as_deref().copied());
        self.record.connections += 1;
    }

    fn opened(&mut self, opened: &server::Opened) {
        let room = self.room(opened.room);
        let asked = match room.stream {
            StreamState::Opening { after, .. } => after,
            StreamState::Closed | StreamState::Open | StreamState::Closing => {
                room.position.map(|(seq, _)| seq)
            }
        };
        room.stream = StreamState::Open;
        if let Some(inbox) = &mut room.inbox {
            inbox.opened(opened.head);
        }
        room.skip_to(opened.after);
        room.is_ephemeral = opened.durability == Durability::Ephemeral;
        room.position = Some((opened.after, opened.incarnation));
        let server::Opened { after, head, incarnation, .. } = *opened;
        self.saw(opened.room, Seen::Opened { asked, after, head, incarnation });
    }

    fn closed(&mut self, closed: &server::Closed, now: Duration) {
        let room = self.room(closed.room);
        if matches!(room.stream, StreamState::Opening { id: Some(_), .. }) {
            // The server sent it before it got the request, whose answer decides.
            return;
        }
        room.stream = StreamState::Closed;
        match closed.code {
            // A reader waits for its next entry, and can't open the room again.
            Some(code) if may_pass(code) && room.inbox.is_some() => room.opens_not_before = now + RETRY,
            Some(code) => room.give_up(Some(code)),
            None => {}
        }
        self.saw(closed.room, Seen::Closed(closed.code));
    }

    fn entries(&mut self, entries: &server::Entries, now: Duration) {
        if let (Some(first), Some(last)) = (entries.entries.first(), entries.entries.last()) {
            let room = self.room(entries.room);
            room.skip_to(first.seq.saturating_sub(1));
            room.position = Some((last.seq, entries.incarnation));
        }
        for entry in &entries.entries {
            self.keep(entries.room, entry, Seen::Entry(Line::of(entry)));
            self.settle_own(entries.room, entry, now);
        }
    }

    /// Own entries that are read from the log carry `writer` and `n`, and answer their send: no `ack` need follow.
    fn settle_own(&mut self, room: RoomId, entry: &Entry, now: Duration) {
        if let (Some(writer), Some(n)) = (entry.writer, entry.n) {
            self.answered(room, writer, now, |sends| sends.seen(n, entry.seq));
        }
    }

    fn gap(&mut self, gap: server::Gap) {
        let has_events = self.unsettled.is_some();
        let room = self.room(gap.room);
        if let Some((seq, _)) = &mut room.position {
            *seq = gap.upto;
        }
        room.skip_to(gap.upto);
        // An application with events and without a reader pages through the log itself.
        if room.inbox.is_none() && !has_events {
            room.gaps.push((gap.after, gap.upto));
        }
        self.saw(gap.room, Seen::Gap { after: gap.after, upto: gap.upto });
    }

    fn reset(&mut self, reset: server::Reset) {
        let room = self.room(reset.room);
        (room.position, room.newest) = (Some((reset.head, reset.incarnation)), None);
        room.gaps.clear();
        if let Some(inbox) = &mut room.inbox {
            inbox.reset(reset.head);
        }
        self.saw(reset.room, Seen::Reset { head: reset.head, incarnation: reset.incarnation });
    }

    fn paged(&mut self, page: &server::Page, now: Duration) {
        let Some(room) = self.rooms.get_mut(&page.room) else { return };
        room.head_received(page);
        if room.page != page.id {
            return;
        }
        room.page = None;
        if room.follows_heads && room.position.is_some_and(|(_, known)| known != page.incarnation) {
            room.follows_heads = false;
            return;
        }
        let Some((after, upto)) = room.gaps.first_mut() else { return };
        let inside: Vec<&Entry> = page.entries.iter().filter(|entry| entry.seq <= *upto).collect();
        // An empty page can't fill anything: asking for it again would never end.
        *after = inside.last().map_or(*upto, |last| last.seq);
        if after >= upto {
            room.gaps.remove(0);
        }
        for entry in inside {
            self.keep(page.room, entry, Seen::Paged { line: Line::of(entry), head: page.head });
            self.settle_own(page.room, entry, now);
        }
    }

    fn failed(&mut self, error: &server::Error, now: Duration) {
        self.record.told.push((format!("{:?}", error.code), error.message.clone()));
        if error.code == ErrorCode::RateLimited {
            self.pacer.slow_down(RateKind::Frames, now);
        }
        let wait = error.retry_after_ms.map_or(RETRY, Duration::from_millis);
        for room in self.rooms.values_mut() {
            let about_page = error.id.is_some() && room.page == error.id
                || room.head_request.take_if(|(id, _)| Some(*id) == error.id).is_some();
            // A resume is refused with `closed`. An error that names a room and no request is about a read mark.
            let about_open =
                matches!(room.stream, StreamState::Opening { id, .. } if id.is_some() && id == error.id);
            if about_page {
                room.page = None;
                room.opens_not_before = now + wait;
            }
            if about_open {
                room.stream = StreamState::Closed;
                room.opens_not_before = now + wait;
            }
            if (about_open || (about_page && room.inbox.is_some())) && !may_pass(error.code) {
                room.give_up(Some(error.code));
            }
        }
    }
}

/// Whether the same request may succeed later.
fn may_pass(code: ErrorCode) -> bool {
    code.is_transient() || code == ErrorCode::Internal
}

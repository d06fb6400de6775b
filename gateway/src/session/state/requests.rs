//! Requests of the client that need the store or other actors: queued, done one at a time, and answered.

use std::time::Duration;

use actors::session::Refusal;
use operations::credentials::{Identity, refusals::refusal_text};
use protocol::{
    CloseCode, ErrorCode, ServerFrame,
    client::{Authors, History, HistoryFrom, RequestId},
    server::{Page, Refreshed},
};

use super::{SessionState, catch_up::entry_bytes, limited, refused};
use crate::session::messages::{Now, SessionAction, SocketEnd, Work, WorkResult};

/// How long to wait before a session registers with its user's home again.
const RECONNECT: Duration = Duration::from_secs(1);

impl SessionState {
    /// Whether there may be something to do.
    pub(crate) fn has_work(&self) -> bool {
        !self.pending.is_empty() || self.rooms.is_any_behind()
    }

    /// The next thing to do, when nothing is being done. Pages are read only when the outbox is calm, so that they fit.
    pub(crate) fn next_work(&mut self, now: Now, is_calm: bool) -> Option<Work> {
        let missed = |state: &mut Self| if is_calm { state.next_catch_up(now) } else { None };
        let first = if self.pending.catch_up_is_next { missed(self) } else { None };
        let work = first.or_else(|| self.pending.next(is_calm)).or_else(|| missed(self));
        self.pending.catch_up_is_next = !matches!(work, Some(Work::CatchUp { .. }));
        work
    }

    fn next_catch_up(&mut self, now: Now) -> Option<Work> {
        let (room, catch_up) = self.rooms.next_behind(now.uptime)?;
        Some(Work::CatchUp { room, at: catch_up.at(), limit: catch_up.limit() })
    }

    /// Queues a request.
    pub(super) fn work(&mut self, id: Option<RequestId>, work: Work) -> Vec<SessionAction> {
        if self.pending.add(work) {
            return Vec::new();
        }
        let refusal = Refusal::new(ErrorCode::RateLimited, "too many requests at once").retry_after(1_000);
        vec![SessionAction::error(id, None, refusal)]
    }

    pub(super) fn history(&mut self, now: Now, history: History) -> Vec<SessionAction> {
        match self.history.take(self.settings.history, now.uptime) {
            Ok(()) => self.work(Some(history.id), Work::Page(history)),
            Err(wait) => limited(Some(history.id), wait),
        }
    }

    pub(super) fn authors(&mut self, request: Authors) -> Vec<SessionAction> {
        let id = Some(request.id);
        if request.users.len() > Authors::MAX_USERS {
            return refused(id, ErrorCode::TooMany, format!("at most {} users at once", Authors::MAX_USERS));
        }
        if !self.rooms.is_subscribed(request.room) {
            return refused(id, ErrorCode::Invalid, "the room is not open".into());
        }
        self.work(id, Work::Authors(request))
    }

    pub(super) fn work_done(&mut self, now: Now, result: WorkResult) -> Vec<SessionAction> {
        match result {
            WorkResult::Page(history, Ok(page)) => {
                let page = Page { id: Some(history.id), ..fit(page, history.from, self.page_bytes()) };
                vec![SessionAction::PushPage(Box::new(page), Work::Page(history))]
            }
            WorkResult::Page(history, Err(refusal)) => {
                vec![SessionAction::error(Some(history.id), Some(history.room), refusal)]
            }
            WorkResult::CatchUp { room, at, read } => self.catch_up_read(now, room, at, read),
            WorkResult::Mark(room, Err(refusal)) => vec![SessionAction::error(None, Some(room), refusal)],
            WorkResult::Watch(Err(refusal)) => vec![SessionAction::error(None, None, refusal)],
            WorkResult::Authors(id, Err(refusal)) => vec![SessionAction::error(Some(id), None, refusal)],
            WorkResult::Mark(_, Ok(())) | WorkResult::Authors(_, Ok(())) | WorkResult::Watch(Ok(())) => {
                Vec::new()
            }
            WorkResult::Refresh(id, Ok(identity)) => self.refreshed(id, &identity),
            WorkResult::Refresh(_, Err(ErrorCode::Disabled)) => {
                vec![SessionAction::End(SocketEnd::Close(CloseCode::Disabled))]
            }
            WorkResult::Refresh(id, Err(code)) => refused(Some(id), code, refusal_text(code).into()),
            WorkResult::Connect(Ok(_)) => {
                let open = self.rooms.all().filter(|room| self.rooms.is_subscribed(*room));
                open.map(|room| SessionAction::WatchRoom { room, open: true }).collect()
            }
            WorkResult::Connect(Err(refusal)) if refusal.code == ErrorCode::TooMany => {
                vec![SessionAction::End(SocketEnd::Close(CloseCode::TooManyConnections))]
            }
            WorkResult::Connect(Err(_)) => {
                self.pending.reconnect_later(now.uptime + RECONNECT);
                Vec::new()
            }
        }
    }

    /// Bytes of a page's frame, at most. A calm outbox is half full at most: the page fits, with an eighth to spare.
    fn page_bytes(&self) -> usize {
        self.settings.outbox_bytes * 3 / 8
    }

    fn refreshed(&mut self, id: RequestId, identity: &Identity) -> Vec<SessionAction> {
        if (identity.user, identity.device) != (self.user, self.device) {
            return refused(Some(id), ErrorCode::Forbidden, "the token belongs to another sign-in".into());
        }
        self.expires_at = self.expires_at.max(identity.expires_at);
        vec![SessionAction::SendFrame(ServerFrame::Refreshed(Refreshed { id, expires_at: self.expires_at }))]
    }
}

/// The page with as many entries around where it begins as `most` bytes hold, at least one. The client goes on from
/// either end.
fn fit(page: Page, from: Option<HistoryFrom>, most: usize) -> Page {
    let entries = &page.entries;
    let Some(last) = entries.len().checked_sub(1) else { return page };
    let begin = match from {
        Some(HistoryFrom::After(_)) => 0,
        Some(HistoryFrom::Around(seq)) => entries.partition_point(|entry| entry.seq < seq).min(last),
        Some(HistoryFrom::Before(_)) | None => last,
    };
    let mut left = most.saturating_sub(entry_bytes(&entries[begin]));
    let mut take = |place: usize| {
        let rest = entries.get(place).and_then(|entry| left.checked_sub(entry_bytes(entry)));
        rest.map(|rest| left = rest).is_some()
    };
    let mut kept = begin..begin + 1;
    loop {
        let after = take(kept.end);
        kept.end += usize::from(after);
        let before = kept.start > 0 && take(kept.start - 1);
        kept.start -= usize::from(before);
        if !after && !before {
            break;
        }
    }
    let entries = page.entries.into_iter().skip(kept.start).take(kept.len()).collect();
    Page { entries, ..page }
}

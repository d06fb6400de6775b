//! Loads older messages while the user scrolls back.

use protocol::{client::RequestId, timeline::TimelineQuery};

use super::state::{ChatState, MessagePage, Output, Request};

/// Entries in a page of the log.
const PAGE: u32 = 50;

impl ChatState {
    /// Requests older messages if the screen is near the first loaded one. Call it after drawing.
    pub(crate) fn load_older(&mut self) -> Vec<Output> {
        if !self.is_online || self.page.is_some() || !self.layout.is_near_top() {
            return Vec::new();
        }
        let id = self.last_request + 1;
        let Some(request) = self.older(id) else { return Vec::new() };
        (self.page, self.last_request) = (Some(id), id);
        vec![request]
    }

    /// A page or a refusal has arrived.
    pub(crate) fn page_ended(&mut self, id: Option<RequestId>) {
        self.page.take_if(|page| Some(*page) == id);
    }

    pub(crate) fn messages_arrived(
        &mut self,
        id: RequestId,
        query: TimelineQuery,
        page: Option<Box<MessagePage>>,
    ) {
        self.page_ended(Some(id));
        self.pages_log |= page.is_none();
        let Some(MessagePage { messages, users }) = page.map(|page| *page) else { return };
        self.people.extend(users.into_iter().map(|person| (person.id, person)));
        // In an encrypted room, only what the client has decrypted may be shown.
        if !self.is_encrypted(messages.room)
            && let Some(timeline) = self.timelines.get_mut(&messages.room)
        {
            timeline.add_messages(query, &messages);
        }
    }

    fn older(&self, id: RequestId) -> Option<Output> {
        let (room, timeline) =
            self.current.filter(|room| !self.hides_many(*room)).zip(self.current_timeline())?;
        if self.pages_log || self.is_encrypted(room) {
            return timeline.older(id, PAGE).map(Output::Frame);
        }
        Some(Output::Request(Request::Messages { id, room, query: timeline.older_messages(self.thread)? }))
    }
}

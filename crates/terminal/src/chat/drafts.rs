//! What was written and not sent: the next start shows it again.

use protocol::{RoomId, Seq};
use serde::{Deserialize, Serialize};

use super::{composer::Composer, state::ChatState};

/// What one screen leaves behind.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct Drafts {
    /// The room that was shown.
    room: Option<RoomId>,
    drafts: Vec<Draft>,
}

#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
struct Draft {
    room: RoomId,
    thread: Option<Seq>,
    text: String,
}

impl ChatState {
    pub(crate) fn drafts(&self) -> Drafts {
        let here = self
            .current
            .map(|room| ((room, self.thread), self.interrupted.as_ref().unwrap_or(&self.composer)));
        let others = self.drafts.iter().map(|(place, composer)| (*place, composer));
        let all = others.chain(here).filter(|(_, composer)| !composer.is_empty());
        let mut drafts: Vec<Draft> = all
            .map(|((room, thread), composer)| Draft { room, thread, text: composer.text().to_owned() })
            .collect();
        drafts.sort_unstable();
        Drafts { room: self.current.or(self.last_room), drafts }
    }

    pub(crate) fn restore(&mut self, Drafts { room, drafts }: Drafts) {
        self.last_room = room;
        let place = |draft: Draft| ((draft.room, draft.thread), Composer::of(&draft.text));
        self.drafts = drafts.into_iter().map(place).collect();
    }
}

//! Such a room stays closed. Each `heads` frame leaves a gap before the new head, which pages fill like any other.

use protocol::{
    ClientFrame, RoomId, Seq,
    client::{History, RequestId},
    server::Page,
};

use super::RoomState;

impl RoomState {
    /// Unlike a `heads` frame, a page names the incarnation, and is refused if the user may not read the room.
    pub(super) fn request_head(&mut self, room: RoomId, id: RequestId) -> ClientFrame {
        self.head_request = Some((id, 0));
        ClientFrame::History(History { id, room, from: None, limit: Some(1) })
    }

    /// Handles a page if it answers that request.
    pub(super) fn head_received(&mut self, page: &Page) {
        let request = self.head_request.take_if(|(id, _)| Some(*id) == page.id);
        let Some(((_, announced), inbox)) = request.zip(self.inbox.as_mut()) else { return };
        if self.position.is_some_and(|(_, known)| known != page.incarnation)
            || inbox.after() > Some(page.head)
        {
            inbox.reset(page.head);
            self.gaps.clear();
        }
        inbox.opened(page.head);
        (self.position, self.follows_heads) = (Some((page.head, page.incarnation)), true);
        self.head_announced(announced.max(page.head));
    }

    pub(super) fn head_announced(&mut self, head: Seq) {
        match (&mut self.head_request, &mut self.position) {
            (Some((_, announced)), _) => *announced = head,
            (None, Some((seq, _))) if self.follows_heads && head >= *seq => {
                *seq = head;
                self.skip_to(head);
            }
            // The frame is late, or the log has restarted.
            (None, _) => self.follows_heads = false,
        }
    }
}

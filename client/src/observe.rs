//! For programs that record what a client does, and for frames that [`Client`](crate::Client) has no method for.

use std::{fmt, sync::Arc};

use protocol::{ClientFrame, RoomId, ServerFrame};

use crate::record::Seen;

/// What passes between a client and its server.
#[derive(Debug)]
pub enum Observed<'a> {
    /// The client sends a frame.
    Sent(&'a ClientFrame),
    /// The server has sent a frame. What it means for a stream follows as [`Self::Seen`].
    Received(&'a ServerFrame),
    /// Something happened to the stream of a room. With an observer, this is not kept in
    /// [`Record::rooms`](crate::Record::rooms), so that the client's memory does not grow with what it receives.
    Seen(RoomId, Seen),
    /// The connection has ended.
    Lost,
}

/// Is called with everything that passes, in order. It must neither wait nor call the client.
#[derive(Clone)]
pub struct Observer {
    observe: Arc<dyn Fn(Observed<'_>) + Send + Sync>,
    pub(crate) wants_previews: bool,
}

impl Observer {
    /// Calls this function.
    pub fn new(observe: impl Fn(Observed<'_>) + Send + Sync + 'static) -> Self {
        Self { observe: Arc::new(observe), wants_previews: false }
    }

    /// Has the client ask for the previews of rooms that are not open, which arrive as [`ServerFrame::Latest`].
    #[must_use]
    pub fn with_previews(self) -> Self {
        Self { wants_previews: true, ..self }
    }

    pub(crate) fn tell(&self, observed: Observed<'_>) {
        (self.observe)(observed);
    }
}

impl fmt::Debug for Observer {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("Observer")
    }
}

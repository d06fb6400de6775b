//! Writes to sessions. The actor writes a few frames itself. Many make a *pass*, in which tasks write the shares of the sessions.
//!
//! A session gets its frames in order: all of a pass are in one share, and later ones wait until the pass has ended.

use std::{sync::Arc, time::Duration};

use bytes::Bytes;
use protocol::{RoomId, ServerFrame, SessionId, UserId};
use tokio::{
    task::{JoinSet, yield_now},
    time::Instant,
};

use super::latest_frame::LatestFrame;
use crate::session::{FrameClass, FrameEncoder, Notice, PushOutcome, Session};

/// Most writes that the actor does itself, and the size of a share unless there are [`MAX_SHARES`]: some 8 ms.
const SHARE: usize = 1_000;
/// Tasks of one pass. Messages of open rooms wait for a turn of each.
const MAX_SHARES: usize = 16;
/// Writes of a task in one turn.
const TURN: usize = 32;
/// After a pass that takes longer, news pause for three times as long as it took.
const SLOW_PASS: Duration = Duration::from_millis(250);
/// Rooms in one `heads` frame: some 80 KB, which fit into the smallest outbox.
pub(super) const MAX_HEADS: usize = 1_000;

/// Rooms whose heads a session has not received.
pub(crate) struct Unsent {
    pub(super) user: UserId,
    pub(super) session: SessionId,
    pub(super) rooms: Vec<RoomId>,
}

/// Something for one session.
pub(super) enum Write {
    Frame(Session, ServerFrame, FrameClass),
    /// Entries, and then heads.
    Latest(Session, Vec<Arc<LatestFrame>>, Option<ServerFrame>),
    Notice(Session, Notice),
}

impl Write {
    pub(super) fn perform(self, encoder: &dyn FrameEncoder) -> Option<Unsent> {
        match self {
            Self::Frame(session, frame, class) => return push(&session, Vec::new(), frame, class, encoder),
            Self::Latest(session, latest, heads) => {
                let encoding = session.outbox.encoding();
                let entries: Vec<_> = latest.iter().map(|frame| frame.encoded(encoder, encoding)).collect();
                match heads {
                    Some(heads) => return push(&session, entries, heads, FrameClass::Ephemeral, encoder),
                    None => _ = session.outbox.push(&entries, FrameClass::Ephemeral), // best effort
                }
            }
            Self::Notice(session, notice) => session.outbox.notify(notice),
        }
        None
    }

    fn share(&self, shares: usize) -> usize {
        let (Self::Frame(session, ..) | Self::Latest(session, ..) | Self::Notice(session, _)) = self;
        let id = session.id.as_u128();
        ((id ^ (id >> 64)) % shares as u128) as usize
    }
}

/// Pushes a frame, after `latest` frames if these fit too.
fn push(
    session: &Session,
    mut latest: Vec<Bytes>,
    mut frame: ServerFrame,
    class: FrameClass,
    encoder: &dyn FrameEncoder,
) -> Option<Unsent> {
    let (outbox, mut rooms) = (&session.outbox, Vec::new());
    if let ServerFrame::Heads(heads) = &mut frame
        && heads.rooms.len() > MAX_HEADS
    {
        // Unread rooms come first.
        heads.rooms.sort_by_key(|head| head.unread == 0);
        rooms.extend(heads.rooms.drain(MAX_HEADS..).map(|head| head.room));
    }
    let bytes = encoder.encode(&frame, outbox.encoding());
    // Together, or else the entries could take the place of the heads.
    let is_pushed = !latest.is_empty() && {
        latest.push(bytes.clone());
        outbox.push(&latest, class) != PushOutcome::Full
    };
    if !is_pushed
        && outbox.push(&[bytes], class) == PushOutcome::Full
        && let ServerFrame::Heads(heads) = frame
    {
        rooms.extend(heads.rooms.iter().map(|head| head.room));
    }
    (!rooms.is_empty()).then_some(Unsent { user: session.user, session: session.id, rooms })
}

/// Decides when what is written.
#[derive(Default)]
pub(super) struct Passes {
    /// When the pass under way began, and whether it has news.
    running: Option<(Instant, bool)>,
    /// What has come since: the news of one tick at most, and the answers to the requests of that time.
    waiting: Vec<Write>,
    waiting_has_news: bool,
    news_pause_until: Option<Instant>,
}

/// What to write now.
pub(super) enum Due {
    Few(Vec<Write>),
    /// For [`run`]. [`Passes::ended`] has to follow.
    Pass(Vec<Vec<Write>>),
}

impl Passes {
    /// Whether the next news may be added. Until then, the state merges them.
    pub(super) fn take_news(&mut self, now: Instant) -> bool {
        let has_news = self.waiting_has_news || self.running.is_some_and(|(_, has_news)| has_news);
        let takes = !has_news && self.news_pause_until.is_none_or(|until| now >= until);
        self.waiting_has_news |= takes;
        takes
    }

    /// Counts the next writes as news, for heads that have waited for their entries since [`Self::take_news`].
    pub(super) fn add_late_news(&mut self) {
        self.waiting_has_news = true;
    }

    pub(super) fn add(&mut self, write: Write) {
        self.waiting.push(write);
    }

    pub(super) fn due(&mut self, now: Instant) -> Due {
        if self.running.is_some() {
            return Due::Few(Vec::new());
        }
        let (writes, has_news) =
            (std::mem::take(&mut self.waiting), std::mem::take(&mut self.waiting_has_news));
        if writes.len() <= SHARE {
            return Due::Few(writes);
        }
        self.running = Some((now, has_news));
        let count = writes.len().div_ceil(SHARE).min(MAX_SHARES);
        let mut shares: Vec<Vec<Write>> = std::iter::repeat_with(Vec::new).take(count).collect();
        writes.into_iter().for_each(|write| shares[write.share(count)].push(write));
        Due::Pass(shares)
    }

    pub(super) fn ended(&mut self, now: Instant) {
        if let Some((began, true)) = self.running.take()
            && now - began > SLOW_PASS
        {
            self.news_pause_until = Some(now + 3 * (now - began));
        }
    }
}

/// Writes the shares of a pass at the same time.
pub(super) async fn run(shares: Vec<Vec<Write>>, encoder: Arc<dyn FrameEncoder>) -> Vec<Unsent> {
    let mut tasks = JoinSet::new();
    for share in shares {
        let encoder = Arc::clone(&encoder);
        tasks.spawn(async move {
            let mut unsent = Vec::new();
            for (number, write) in share.into_iter().enumerate() {
                unsent.extend(write.perform(&*encoder));
                if (number + 1).is_multiple_of(TURN) {
                    yield_now().await;
                }
            }
            unsent
        });
    }
    let mut unsent = Vec::new();
    while let Some(share) = tasks.join_next().await {
        unsent.extend(share.unwrap_or_default());
    }
    unsent
}

#[cfg(test)]
mod tests {
    use protocol::server::ReadMark;

    use super::*;
    use crate::test_support::{ANN, PlainFrames, ROOM, session};

    fn mark(seq: u64) -> ServerFrame {
        ServerFrame::ReadMark(ReadMark { room: ROOM, seq, unread: 0, mentions: 0 })
    }

    fn add(passes: &mut Passes, session: &Session, seq: u64) {
        passes.add(Write::Frame(session.clone(), mark(seq), FrameClass::Answer));
    }

    #[tokio::test]
    async fn each_session_gets_its_frames_in_order_within_a_pass_and_after_it() {
        let (mut passes, now) = (Passes::default(), Instant::now());
        let sessions: Vec<_> = (0..SHARE as u128 + 1).map(|number| session(ANN, number)).collect();
        for seq in [1, 2] {
            sessions.iter().for_each(|(session, _)| add(&mut passes, session, seq));
        }
        let Due::Pass(shares) = passes.due(now) else { panic!("too many for the actor") };
        assert!(shares.len() == 3 && shares.iter().all(|share| share.len() < SHARE));
        add(&mut passes, &sessions[0].0, 3);
        assert!(matches!(passes.due(now), Due::Few(writes) if writes.is_empty()), "it would overtake");
        run(shares, Arc::new(PlainFrames)).await;
        assert!(sessions.iter().all(|(_, sees)| *sees.frames.lock().unwrap() == [mark(1), mark(2)]));
        passes.ended(now);
        assert!(matches!(passes.due(now), Due::Few(writes) if writes.len() == 1));
    }

    #[test]
    fn news_wait_for_the_last_ones_and_longer_if_these_were_slow() {
        let (mut passes, mut now, (session, _)) = (Passes::default(), Instant::now(), session(ANN, 1));
        for (took, pause) in [(SLOW_PASS, Duration::ZERO), (2 * SLOW_PASS, 6 * SLOW_PASS)] {
            assert!(passes.take_news(now));
            (0..=SHARE).for_each(|_| add(&mut passes, &session, 1));
            assert!(matches!(passes.due(now), Due::Pass(_)));
            now += took;
            assert!(!passes.take_news(now));
            passes.ended(now);
            assert!(pause.is_zero() || !passes.take_news(now + pause - Duration::from_millis(1)));
            now += pause;
        }
        assert!(passes.take_news(now));
    }
}

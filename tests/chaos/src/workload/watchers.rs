//! Users who have no room open and read now and then: their clients show what is unread.

use std::{
    collections::BTreeMap,
    sync::{Arc, Mutex},
    time::Duration,
};

use anyhow::Result;
use client::{
    Client,
    observe::{Observed, Observer},
};
use protocol::{ClientFrame, RoomId, Seq, ServerFrame, client::Read, server::Head};
use rookery_test_support::Random;
use tokio::{
    sync::watch,
    time::{Instant, timeout},
};

use super::{Access, account::Account, recording::Rooms};
use crate::{
    history::{ClientEvent, Recorder},
    relay::RoutedRelay,
};

/// Between two things that such a user does.
const PACE: Duration = Duration::from_secs(3);

/// The newest entry of each room that the client was told of.
type Heads = Arc<Mutex<BTreeMap<RoomId, Seq>>>;

/// A user who watches.
pub(super) struct Watcher {
    client: Client,
    heads: Heads,
    rooms: Arc<Rooms>,
    recorder: Recorder,
    _relay: Option<RoutedRelay>,
}

impl Watcher {
    /// Joins all rooms that are open to everybody, and connects.
    pub(super) async fn start(
        account: &Account,
        rooms: &Arc<Rooms>,
        recorder: &Recorder,
        access: &Access,
        random: &mut Random,
        began: Instant,
    ) -> Result<Self> {
        for room in (0..rooms.len()).filter(|room| !rooms.is_direct(*room)) {
            account.join(rooms.id(room)).await?;
        }
        let (settings, relay, connected) = account.device(access, random).await?;
        let heads = Heads::default();
        let observer = observer(Arc::clone(rooms), recorder.clone(), connected, Arc::clone(&heads));
        let client = Client::start_observed(settings, began, observer);
        Ok(Self { client, heads, rooms: Arc::clone(rooms), recorder: recorder.clone(), _relay: relay })
    }

    /// Reads rooms and reconnects until the run is over.
    pub(super) async fn run(self: Arc<Self>, mut random: Random, mut over: watch::Receiver<bool>) {
        loop {
            let pause = PACE.mul_f64(0.5 + random.fraction());
            if timeout(pause, over.wait_for(|over| *over)).await.is_ok() {
                return;
            }
            if random.once_in(5) {
                self.client.cut();
                continue;
            }
            let heads: Vec<_> = self.heads.lock().expect("no holder panics").clone().into_iter().collect();
            if heads.is_empty() {
                continue;
            }
            let (room, head) = *random.pick(&heads);
            // Not always everything.
            let seq = head - random.below(5).min(head);
            self.recorder.record(ClientEvent::Reads { room: self.rooms.index(room), seq });
            self.client.request(ClientFrame::Read(Read { room, seq }));
        }
    }
}

fn observer(
    rooms: Arc<Rooms>,
    recorder: Recorder,
    connected_to: impl Fn() -> String + Send + Sync + 'static,
    heads: Heads,
) -> Observer {
    Observer::new(move |observed| match observed {
        Observed::Received(ServerFrame::Welcome(_)) => {
            recorder.record(ClientEvent::Connected { server: connected_to() });
        }
        Observed::Received(ServerFrame::Heads(told)) => {
            for Head { room, head, unread, .. } in &told.rooms {
                heads.lock().expect("no holder panics").insert(*room, *head);
                recorder.record(ClientEvent::Unread {
                    room: rooms.index(*room),
                    head: *head,
                    unread: *unread,
                });
            }
        }
        Observed::Received(ServerFrame::ReadMark(mark)) => {
            recorder.record(ClientEvent::ReadMark { room: rooms.index(mark.room), seq: mark.seq });
        }
        _ => {}
    })
}

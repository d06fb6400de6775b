//! Users who have no room open, as in the room list of the web client. Each has two devices: one stays connected, and the other reads
//! now and then, and reconnects. Their read marks skip messages, so they have the mentions among these kept new, and tick some off.

use std::{
    collections::{BTreeMap, BTreeSet},
    sync::{Arc, Mutex},
    time::Duration,
};

use anyhow::Result;
use client::{
    Client,
    observe::{Observed, Observer},
    rest::HttpMethod,
};
use protocol::{ClientFrame, RoomId, Seq, ServerFrame, client::Read};
use rookery_test_support::{
    Random,
    attention::{Event, FIRST_COUNTS_WITHIN},
};
use serde_json::{Value, json};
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
/// The kept mentions of a room that a user leaves when clearing older ones. Each change reads all of them, and hundreds for every user
/// would overload a database that shares two cores with the servers.
const LEFT_NEW: usize = 20;

/// The newest entry of each room that a device was told of.
type Heads = Arc<Mutex<BTreeMap<RoomId, Seq>>>;

/// The rooms whose counts a device has got on its present connection; `None` without a connection.
type Counted = Option<BTreeSet<RoomId>>;

/// A user who watches.
pub(super) struct Watcher {
    pub(super) account: Account,
    /// The first one reads.
    devices: Vec<Device>,
    heads: Heads,
    rooms: Arc<Rooms>,
}

struct Device {
    client: Client,
    recorder: Recorder,
    counted: watch::Receiver<Counted>,
    _relay: Option<RoutedRelay>,
}

impl Watcher {
    /// Joins all rooms that are open to everybody, and connects a device for each recorder.
    pub(super) async fn start(
        account: Account,
        rooms: &Arc<Rooms>,
        recorders: Vec<Recorder>,
        access: &Access,
        random: &mut Random,
        began: Instant,
    ) -> Result<Self> {
        for room in (0..rooms.len()).filter(|room| !rooms.is_direct(*room)) {
            account.join(rooms.id(room)).await?;
        }
        let (heads, mut devices) = (Heads::default(), Vec::new());
        for recorder in recorders {
            let (settings, relay, connected) = account.device(access, random).await?;
            let (counts, counted) = watch::channel(None);
            let observer =
                observer(Arc::clone(rooms), recorder.clone(), connected, Arc::clone(&heads), counts);
            devices.push(Device {
                client: Client::start_observed(settings, began, observer),
                recorder,
                counted,
                _relay: relay,
            });
        }
        Ok(Self { account, devices, heads, rooms: Arc::clone(rooms) })
    }

    fn record(&self, event: &Event) {
        self.devices.iter().for_each(|device| device.recorder.record(ClientEvent::Attention(event.clone())));
    }

    /// Reads rooms and reconnects until the faults are over. So the last read marks are set during faults, and no later one hides their loss.
    pub(super) async fn run(self: Arc<Self>, mut random: Random, mut is_calm: watch::Receiver<bool>) {
        let mut marks: BTreeMap<RoomId, Seq> = BTreeMap::new();
        while timeout(PACE.mul_f64(0.5 + random.fraction()), is_calm.wait_for(|calm| *calm)).await.is_err() {
            let heads: Vec<_> = self.heads.lock().expect("no holder panics").clone().into_iter().collect();
            if random.once_in(5) || heads.is_empty() {
                self.devices[0].client.cut();
                continue;
            }
            let (room, head) = *random.pick(&heads);
            // Not always everything.
            let (mark, seq) = (marks.entry(room).or_default(), head - random.below(5).min(head));
            if seq > *mark {
                self.keep(room, std::mem::replace(mark, seq), seq, &mut random).await;
            }
            self.record(&Event::Reads { room: self.rooms.index(room), seq });
            self.devices[0].client.request(ClientFrame::Read(Read { room, seq, thread: None }));
        }
    }

    /// Has the mentions among skipped entries kept new, ticks one off, and clears the oldest. Servers refuse that until an update
    /// is finalised.
    async fn keep(&self, id: RoomId, after: Seq, upto: Seq, random: &mut Random) {
        let (room, path) = (self.rooms.index(id), format!("/v1/rooms/{id}/inbox"));
        let change = async |body| {
            self.account.call(HttpMethod::PATCH, &path, Some(body)).await.ok().filter(|it| it.status == 200)
        };
        let Some(answer) = change(json!({ "keep": { "after": after, "upto": upto } })).await else { return };
        self.record(&Event::Kept { room, after, upto });
        let new = new_items(&answer.body, id);
        if !new.is_empty() && random.once_in(2) {
            let (oldest, left) = new.split_at(new.len().saturating_sub(LEFT_NEW));
            let (seq, cleared) = (*random.pick(left), oldest.last().copied().unwrap_or(0));
            self.record(&Event::Ticks { room, seq });
            self.record(&Event::Clears { room, upto: cleared });
            let asked_at = self.devices[0].recorder.now();
            change(json!({ "done_upto": cleared, "done": [seq] })).await;
            self.record(&Event::Changes { asked_at });
            // As a request that arrives late.
            change(json!({ "keep": { "after": seq - 1, "upto": seq } })).await;
        }
    }

    /// A device may have just moved to another server. If its counts don't come in time, the checker reports that.
    async fn await_first_counts(&self, room: RoomId) {
        for device in &self.devices {
            let mut counted = device.counted.clone();
            let has_counts =
                counted.wait_for(|rooms| rooms.as_ref().is_none_or(|rooms| rooms.contains(&room)));
            let _ = timeout(Duration::from_micros(FIRST_COUNTS_WITHIN), has_counts).await;
        }
    }

    /// Reads the list of rooms and the inbox, when everything has to be current.
    pub(super) async fn look_at_lists(&self) -> Result<()> {
        let get = async |path: &str| self.account.call(HttpMethod::GET, path, None).await?.parse::<Value>();
        let mut pages = vec![get("/v1/inbox/states").await?];
        while let Some(next) = pages.last().and_then(|page| page["next"].as_str()) {
            pages.push(get(&format!("/v1/inbox/states?cursor={next}")).await?);
        }
        for listed in get("/v1/rooms?limit=100").await?["items"].as_array().into_iter().flatten() {
            let id = serde_json::from_value(listed["id"].clone())?;
            let [head, mark, unread, mentions] =
                ["head", "read_seq", "unread", "mentions"].map(|name| listed[name].as_u64().unwrap_or(0));
            let room = self.rooms.index(id);
            self.await_first_counts(id).await;
            self.record(&Event::Listed {
                room,
                head,
                mark,
                unread,
                mentions,
                last: listed["last"]["seq"].as_u64(),
            });
            self.record(&Event::Inbox {
                room,
                new: pages.iter().flat_map(|page| new_items(page, id)).collect(),
            });
        }
        Ok(())
    }
}

/// The items of a room in a list of states that are new.
fn new_items(list: &Value, room: RoomId) -> Vec<Seq> {
    let items = list["items"].as_array().into_iter().flatten();
    let new = items.filter(|item| item["unread"] == true && item["room"] == room.to_string());
    new.filter_map(|item| item["entry"]["seq"].as_u64()).collect()
}

fn observer(
    rooms: Arc<Rooms>,
    recorder: Recorder,
    connected_to: impl Fn() -> String + Send + Sync + 'static,
    heads: Heads,
    counts: watch::Sender<Counted>,
) -> Observer {
    let observer = Observer::new(move |observed| match observed {
        Observed::Received(frame) => {
            match frame {
                ServerFrame::Welcome(_) => {
                    counts.send_replace(Some(BTreeSet::new()));
                    recorder.record(ClientEvent::Connected { server: connected_to() });
                }
                ServerFrame::Heads(told) => {
                    heads
                        .lock()
                        .expect("no holder panics")
                        .extend(told.rooms.iter().map(|it| (it.room, it.head)));
                }
                ServerFrame::ReadMark(mark) => {
                    recorder.record(ClientEvent::ReadMark { room: rooms.index(mark.room), seq: mark.seq })
                }
                _ => {}
            }
            let events = Event::in_frame(frame, |room| Some(rooms.index(room)));
            events.into_iter().for_each(|event| recorder.record(ClientEvent::Attention(event)));
            // After the counts are in the history.
            if let ServerFrame::Heads(told) = frame {
                counts.send_modify(|rooms| {
                    rooms.get_or_insert_default().extend(told.rooms.iter().map(|it| it.room))
                });
            }
        }
        Observed::Lost => {
            recorder.record(ClientEvent::Attention(Event::Lost));
            counts.send_replace(None);
        }
        Observed::Sent(_) | Observed::Seen(..) => {}
    });
    observer.with_previews()
}

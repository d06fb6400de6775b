//! People with 60 rooms each, who are connected only during the fault `crowd-restart`. Each has one room open and reads nothing,
//! while a speaker writes in 20 of the rooms.

use std::{
    collections::HashMap,
    sync::{Arc, Mutex},
    time::Duration,
};

use anyhow::{Context, Result, bail};
use client::{
    Client,
    observe::{Observed, Observer},
    record::Outcome,
    rest::HttpMethod,
};
use futures_util::future::try_join_all;
use protocol::{Body, Kind, RoomId, Seq, ServerFrame, server::Page};
use rookery_test_support::Random;
use tokio::time::{Instant, sleep, timeout};

use super::{Access, PREPARATION, account::Account};
use crate::relay::RoutedRelay;

/// People, besides the speaker. Each costs 60 requests before the run, so there are few, with a device on every server.
const PEOPLE: usize = 10;
/// Rooms, which all of them are in.
pub(crate) const ROOMS: usize = 60;
/// Those in which the speaker writes.
const BUSY_ROOMS: usize = 20;
/// Between two looks at the counts.
const POLL: Duration = Duration::from_millis(100);

/// The accounts and rooms.
pub(crate) struct Crowd {
    speaker: Account,
    people: Vec<Account>,
    /// Each with its newest entry once everybody had joined. All later ones are unread messages.
    rooms: Arc<Vec<(RoomId, Seq)>>,
    random: Mutex<Random>,
}

/// What a client was told.
#[derive(Default)]
struct Told {
    heads: HashMap<RoomId, Seq>,
    wrong_counts: u64,
    lost_connections: u64,
}

/// The client of one device.
struct Device {
    client: Client,
    open: RoomId,
    told: Arc<Mutex<Told>>,
    /// Whether their server keeps running.
    is_bystander: bool,
    _relay: Option<RoutedRelay>,
}

/// The crowd while it is connected.
pub(crate) struct ConnectedCrowd {
    speaker: Device,
    devices: Vec<Device>,
    rooms: Arc<Vec<(RoomId, Seq)>>,
    /// The newest acknowledged entry of each room.
    heads: Mutex<HashMap<RoomId, Seq>>,
}

impl Crowd {
    pub(crate) async fn create(access: &Access, random: Random) -> Result<Self> {
        let speaker = Account::register(access, "chaos-speaker").await?;
        let mut people = Vec::new();
        for number in 0..PEOPLE {
            people.push(Account::register(access, &format!("chaos-crowd-{number}")).await?);
        }
        let mut rooms = Vec::new();
        for number in 0..ROOMS {
            let room = speaker.create_room(&format!("crowd {number}")).await?;
            try_join_all(people.iter().map(|person| person.join(room))).await?;
            let path = format!("/v1/rooms/{room}/entries?limit=1");
            let Page { head, .. } = speaker.call(HttpMethod::GET, &path, None).await?.parse()?;
            rooms.push((room, head));
        }
        Ok(Self { speaker, people, rooms: Arc::new(rooms), random: Mutex::new(random) })
    }

    /// Connects each person to each of these servers, of which the first one will restart, and waits until all have their counts.
    pub(crate) async fn connect(&self, servers: &[Access]) -> Result<ConnectedCrowd> {
        let speaker = self.sign_in(&self.speaker, 1, servers).await?;
        let mut devices = Vec::new();
        for number in 0..PEOPLE * servers.len() {
            devices.push(self.sign_in(&self.people[number / servers.len()], number, servers).await?);
        }
        // Signing in is slow. Earlier connections would be the oldest of their servers by now, which rebalancing closes first.
        let (speaker, devices) = (speaker(), devices.into_iter().map(|connect| connect()).collect());
        let heads = Mutex::new(self.rooms.iter().copied().collect());
        let crowd = ConnectedCrowd { speaker, devices, rooms: Arc::clone(&self.rooms), heads };
        timeout(PREPARATION, crowd.speak()).await.context("the crowd could not open its rooms")??;
        if crowd.stale_counts(PREPARATION).await > 0 {
            bail!("the crowd did not get its unread counts");
        }
        Ok(crowd)
    }

    /// Signs a device in, and returns the function that connects it.
    async fn sign_in(
        &self,
        account: &Account,
        number: usize,
        servers: &[Access],
    ) -> Result<impl FnOnce() -> Device + use<>> {
        let (mut random, server) =
            (self.random.lock().expect("no holder panics").fork(), number % servers.len());
        let (settings, _relay, _) = account.device(&servers[server], &mut random).await?;
        let told = Arc::<Mutex<Told>>::default();
        let observer = observer(Arc::clone(&self.rooms), Arc::clone(&told));
        let (open, _) = self.rooms[number % BUSY_ROOMS];
        Ok(move || {
            let client = Client::start_observed(settings, Instant::now(), observer);
            client.open(open);
            Device { client, open, told, is_bystander: server != 0, _relay }
        })
    }
}

impl ConnectedCrowd {
    /// The number of its clients.
    pub(crate) fn clients(&self) -> u64 {
        self.devices.len() as u64 + 1
    }

    /// Sends a message to each busy room, and waits until the bystanders who have it open have received it.
    pub(crate) async fn speak(&self) -> Result<()> {
        let speaker = &self.speaker.client;
        let mut messages = Vec::new();
        for (room, _) in &self.rooms[..BUSY_ROOMS] {
            messages.push((*room, speaker.try_send(*room, Kind::Message, None, Body::text("news")?)?));
        }
        for (room, message) in messages {
            let seq = match speaker.wait_answered(message).await? {
                Outcome::Acked(seq) | Outcome::Stored(Some(seq)) => seq,
                other => bail!("a message to the crowd has the outcome {other:?}"),
            };
            self.heads.lock().expect("no holder panics").insert(room, seq);
            for device in self.devices.iter().filter(|device| device.is_bystander && device.open == room) {
                device.client.wait_caught_up(room, seq).await?;
            }
        }
        Ok(())
    }

    /// Waits at most so long until everybody knows the newest entry of all closed rooms. Returns how many counts are still behind.
    pub(crate) async fn stale_counts(&self, patience: Duration) -> u64 {
        let (deadline, heads) =
            (Instant::now() + patience, self.heads.lock().expect("no holder panics").clone());
        let stale = |device: &Device| {
            let told = device.told.lock().expect("no holder panics");
            heads
                .iter()
                .filter(|(room, head)| **room != device.open && told.heads.get(room) < Some(head))
                .count()
        };
        loop {
            let stale: usize = self.devices.iter().map(stale).sum();
            if stale == 0 || Instant::now() > deadline {
                return stale as u64;
            }
            sleep(POLL).await;
        }
    }

    /// How often anybody was told a wrong count.
    pub(crate) fn wrong_counts(&self) -> u64 {
        self.devices.iter().map(|device| device.told.lock().expect("no holder panics").wrong_counts).sum()
    }

    /// The connections that bystanders have lost, or those that the others have.
    pub(crate) fn lost_connections(&self, of_bystanders: bool) -> u64 {
        let devices = self.devices.iter().chain([&self.speaker]);
        let devices = devices.filter(|device| device.is_bystander == of_bystanders);
        devices.map(|device| device.told.lock().expect("no holder panics").lost_connections).sum()
    }
}

fn observer(rooms: Arc<Vec<(RoomId, Seq)>>, told: Arc<Mutex<Told>>) -> Observer {
    Observer::new(move |observed| {
        let mut told = told.lock().expect("no holder panics");
        match observed {
            // Attempts that were turned away before `welcome` had no heads, and don't count.
            Observed::Lost if !told.heads.is_empty() => {
                told.heads.clear();
                told.lost_connections += 1;
            }
            Observed::Received(ServerFrame::Heads(heads)) => {
                for head in &heads.rooms {
                    let joined = rooms.iter().find(|(room, _)| *room == head.room);
                    let unread = joined.and_then(|(_, joined)| head.head.checked_sub(*joined));
                    told.wrong_counts += u64::from(unread != Some(head.unread));
                    told.heads.insert(head.room, head.head);
                }
            }
            _ => {}
        }
    })
}

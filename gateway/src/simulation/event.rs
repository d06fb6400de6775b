//! What happens in a run: drawn from the seed before it begins, so that a failing run can be shortened.

use std::time::Duration;

use protocol::Kind;
use rookery_test_support::Random;
use serde::{Deserialize, Serialize};

use super::{
    servers::PLACES,
    world::{PEOPLE, ROOMS},
};

/// Something that happens, and the time before it.
#[derive(Debug, Clone, Serialize, Deserialize)]
pub(super) struct Step {
    pub(super) after: Duration,
    pub(super) event: Event,
}

/// How a member is removed from a room.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub(super) enum Removal {
    Leaves,
    IsKicked,
    IsBanned,
}

/// What a body has beside its text.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub(super) enum Extra {
    None,
    /// It mentions the user with this number.
    Mention(u8),
    MentionOfRoom,
    /// A reply is in a thread.
    Thread,
    /// It leaves its author's read mark where it is, as a scheduled message does.
    Unread,
}

#[derive(Debug, Clone, Serialize, Deserialize)]
pub(super) enum Event {
    /// Somebody sends an entry; `which` chooses the target of those that need one.
    Say { who: usize, room: usize, kind: Kind, which: u64, bytes: usize, extra: Extra },
    /// Somebody sends more at once than a slow reader's outbox holds.
    Flood { who: usize, room: usize },
    /// Somebody reads an old page, or marks the room as read.
    Look { who: usize, room: usize, marks: bool },
    /// Somebody is removed from a room, and joins it again after a while.
    Remove { who: usize, room: usize, how: Removal, away: Duration },
    /// A client's connection breaks; if the server is not told, it has to find out.
    CutClient { who: usize, tells_server: bool },
    /// A device that opens no room connects again.
    CutWatcher { which: usize },
    /// The user of such a device has the newest mentions kept new, also those that they have ticked off before, and ticks one off.
    Tick { which: usize, room: usize },
    /// Nothing moves on a client's connection.
    StallClient { who: usize, time: Duration },
    /// A server ends at once, alone or with its machine, and is started again.
    Kill { place: usize, with_machine: bool, away: Duration },
    /// A server stands still.
    Pause { place: usize, time: Duration },
    /// A server is stopped and started again.
    Restart { place: usize, away: Duration },
    /// Servers can't reach another one, in one direction or in both.
    Block { from: usize, to: usize, is_mutual: bool, time: Duration },
    /// A server can't reach any other.
    Isolate { place: usize, time: Duration },
    /// Messages between servers take up to so long.
    SlowNetwork { latency_ms: u64, time: Duration },
    /// Of a hundred writes to the database, so many fail, and requests take up to so long.
    Database { faults: u64, latency_ms: u64, time: Duration },
    /// The database is away.
    NoDatabase { time: Duration },
}

impl Step {
    /// The steps of a run.
    pub(super) fn draw(random: &mut Random, count: usize) -> Vec<Self> {
        (0..count)
            .map(|_| Self { after: Duration::from_millis(random.below(20)), event: Event::draw(random) })
            .collect()
    }
}

impl Event {
    /// Whether it is a fault of a server, or of the network between servers.
    pub(super) fn affects_servers(&self) -> bool {
        matches!(
            self,
            Self::Kill { .. }
                | Self::Pause { .. }
                | Self::Restart { .. }
                | Self::Block { .. }
                | Self::Isolate { .. }
                | Self::SlowNetwork { .. }
        )
    }

    fn draw(random: &mut Random) -> Self {
        let (who, room) = (random.index(PEOPLE), random.index(ROOMS));
        let place = random.index(PLACES);
        let mut within = |from: u64, to: u64| Duration::from_millis(from + random.below(to - from));
        let (short, long) = (within(10, 2_000), within(1_000, 9_000));
        match random.below(1_000) {
            0..770 => Self::Say {
                who,
                room,
                kind: kind(random),
                which: random.draw(),
                bytes: bytes(random),
                extra: extra(random),
            },
            770..780 => Self::Tick { which: who, room },
            780..880 => Self::Look { who, room, marks: random.percent(50) },
            880..885 => Self::CutWatcher { which: who },
            885..940 => Self::CutClient { who, tells_server: random.percent(70) },
            940..960 => Self::StallClient { who, time: long },
            960..964 => Self::Flood { who, room },
            964..976 => {
                let how = [Removal::Leaves, Removal::IsKicked, Removal::IsBanned][random.index(3)];
                Self::Remove { who, room, how, away: short }
            }
            976..979 => Self::Kill { place, with_machine: random.percent(30), away: short },
            979..983 => Self::Pause { place, time: long },
            983..985 => Self::Restart { place, away: short },
            985..988 => {
                let to = (place + 1 + random.index(PLACES - 1)) % PLACES;
                Self::Block { from: place, to, is_mutual: random.percent(50), time: long }
            }
            988..991 => Self::Isolate { place, time: long },
            991..993 => Self::SlowNetwork { latency_ms: 5 + random.below(400), time: long },
            993..998 => Self::Database { faults: random.below(60), latency_ms: random.below(80), time: long },
            _ => Self::NoDatabase { time: long },
        }
    }
}

fn kind(random: &mut Random) -> Kind {
    match random.below(20) {
        0 | 1 => Kind::Reply,
        2 => Kind::Edit,
        3 | 4 => Kind::Deletion,
        5 => Kind::Reaction,
        _ => Kind::Message,
    }
}

fn bytes(random: &mut Random) -> usize {
    if random.percent(2) { 8_000 } else { 0 }
}

fn extra(random: &mut Random) -> Extra {
    match random.below(20) {
        0..4 => Extra::Mention(1 + random.below(3) as u8),
        4 => Extra::MentionOfRoom,
        5 => Extra::Unread,
        6..12 => Extra::Thread,
        _ => Extra::None,
    }
}

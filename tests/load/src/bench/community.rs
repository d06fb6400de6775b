//! Users of the web client with their rooms, in two layouts.

use std::rc::Rc;

use anyhow::Result;
use protocol::{RoomId, entry::Durability};

use super::clients::MESSAGES;
use crate::engine::{
    accounts::{Account, all},
    crowd::Crowd,
    schedule::{ArrivalPattern, SEND_ONLY},
    session::UserSession,
    virtual_user::{Pace, RunContext, UserPlan},
};

/// Each user has a direct room with so many users before them, and so many after them.
const NEIGHBOURS: usize = 3;
/// Members of the two larger rooms of each user.
const SIZES: [usize; 2] = [20, 200];
const BUSY_ROOMS: usize = 10;

pub(super) struct Community {
    pub(super) people: Rc<[Account]>,
    /// The number of rooms.
    rooms: usize,
    /// The rooms of each user, with their numbers.
    memberships: Vec<Vec<(usize, RoomId)>>,
    /// The place of the open room among a user's rooms.
    open: fn(usize) -> usize,
}

fn open_small_room(person: usize) -> usize {
    let (following, preceding) = (SIZES.len(), SIZES.len() + NEIGHBOURS);
    match person % 10 {
        // Two users have the same direct room open.
        0 | 2 => following,
        1 | 3 => preceding,
        // The peer has it closed.
        4..=6 => following + 1,
        7 | 8 => 0,
        _ => 1,
    }
}

impl Community {
    /// Each user is in 3 to 10 of ten rooms. A tenth of the users has each room open.
    pub(super) async fn in_busy_rooms(people: Rc<[Account]>) -> Result<Self> {
        let rooms = all(
            "rooms",
            (0..BUSY_ROOMS).map(|room| {
                people[(room * people.len()).div_ceil(BUSY_ROOMS)].create_room("bench", Durability::Durable)
            }),
        )
        .await?;
        // Neighbours are on different servers, so they get the same open room.
        let rooms_of = |person: usize| {
            let numbers = (person * BUSY_ROOMS / people.len()..).take(3 + person % 8);
            numbers.map(|number| (number % BUSY_ROOMS, rooms[number % BUSY_ROOMS])).collect()
        };
        let memberships: Vec<Vec<_>> = (0..people.len()).map(rooms_of).collect();
        let joins = people
            .iter()
            .zip(&memberships)
            .flat_map(|(person, own)| own.iter().map(|(_, room)| person.join(*room)));
        all("members", Vec::from_iter(joins).into_iter()).await?;
        Ok(Self { people, rooms: BUSY_ROOMS, memberships, open: |_| 0 })
    }

    /// A user's rooms are the larger ones, the direct ones with the following users, and those with the preceding users.
    pub(super) async fn in_small_rooms(people: Rc<[Account]>) -> Result<Self> {
        let count = people.len();
        let mut community = Self {
            people: Rc::clone(&people),
            rooms: 0,
            memberships: vec![Vec::new(); count],
            open: open_small_room,
        };
        for size in SIZES {
            let create =
                people.iter().step_by(size).map(|owner| owner.create_room("bench", Durability::Durable));
            let rooms = all("rooms", create).await?;
            all("members", (0..count).map(|person| people[person].join(rooms[person / size]))).await?;
            community.add_rooms((0..count).map(|person| (person / size, rooms[person / size])));
            community.rooms += rooms.len();
        }
        // Both users open a direct room: otherwise they don't see each other's presence.
        for is_following in [true, false] {
            for distance in 1..=NEIGHBOURS {
                let peer =
                    |person: usize| (person + if is_following { distance } else { count - distance }) % count;
                let open = (0..count).map(|person| people[person].open_direct(&people[peer(person)]));
                let rooms = all("direct rooms", open).await?.into_iter().enumerate();
                let index =
                    |person| (distance - 1) * count + if is_following { person } else { peer(person) };
                community.add_rooms(rooms.map(|(person, room)| (index(person), room)));
            }
        }
        community.rooms += NEIGHBOURS * count;
        Ok(community)
    }

    /// Gives each user one more room. Indexes count from the rooms so far.
    fn add_rooms(&mut self, rooms: impl Iterator<Item = (usize, RoomId)>) {
        for (own, (index, room)) in self.memberships.iter_mut().zip(rooms) {
            own.push((self.rooms + index, room));
        }
    }

    /// Connects all users. Once started, they send so many messages a second together.
    pub(super) async fn connect(&self, round: usize, rate: f64) -> Result<Crowd> {
        let count = self.people.len();
        let user = |person: usize| UserPlan {
            account: Rc::new(self.people[person].clone()),
            session: UserSession::web_client(
                person as u32,
                MESSAGES,
                &self.memberships[person],
                (self.open)(person),
            ),
            pace: Pace::at_rate(rate / count as f64, ArrivalPattern::Poisson, 0.0, SEND_ONLY),
            seed: (round * count + person) as u64,
        };
        let run = RunContext { reconnects: false, ..RunContext::new(self.rooms, 0) };
        Crowd::connect(run, (0..count).map(user).collect(), f64::INFINITY).await
    }
}

//! Creates accounts, rooms and memberships over REST before a measurement. Later measurements reuse them.

use std::{
    collections::{BTreeSet, HashSet},
    rc::Rc,
};

use anyhow::{Context, Result};
use client::net::Server;
use protocol::{RoomId, entry::Durability};
use tokio::time::Instant;

use super::plan::Plan;
use crate::engine::{
    accounts::{Account, all},
    virtual_user::Memberships,
};

/// All accounts, rooms and memberships of a run.
pub(crate) struct Population {
    servers: Vec<Server>,
    /// The start of the run.
    pub(crate) epoch: Instant,
    /// The number of the next message: numbers continue over all measurements.
    pub(crate) next_message: u32,
    /// Prefix of all names of this run.
    prefix: String,
    durability: Durability,
    /// Owns all rooms, and measures pings.
    pub(crate) owner: Rc<Account>,
    pub(crate) accounts: Vec<Rc<Account>>,
    pub(crate) rooms: Vec<RoomId>,
    pub(crate) members: Memberships,
}

impl Population {
    /// Creates the owner, and nothing else yet.
    pub(crate) async fn new(servers: Vec<Server>, prefix: String, durability: Durability) -> Result<Self> {
        let first = servers.first().context("no server")?;
        let owner = Rc::new(Account::register(first, format!("{prefix}-host")).await?);
        let (accounts, rooms, members) = (Vec::new(), Vec::new(), Memberships::default());
        let (epoch, next_message) = (Instant::now(), 0);
        Ok(Self { servers, epoch, next_message, prefix, durability, owner, accounts, rooms, members })
    }

    /// The rooms of this user.
    pub(crate) fn rooms_of(&self, number: usize) -> Vec<(usize, RoomId)> {
        let members = self.members.borrow();
        let rooms = self.rooms.iter().copied().enumerate();
        rooms.filter(|(index, _)| members.contains(&(number, *index))).collect()
    }

    /// Creates missing accounts and rooms, and adjusts the memberships to the plan.
    pub(crate) async fn apply(&mut self, plan: &Plan) -> Result<()> {
        let (servers, prefix, owner, durability) =
            (&self.servers, &self.prefix, &self.owner, self.durability);
        let register =
            |number: usize| Account::register(&servers[number % servers.len()], format!("{prefix}-{number}"));
        let accounts = all("accounts", (self.accounts.len()..plan.memberships.len()).map(register)).await?;
        self.accounts.extend(accounts.into_iter().map(Rc::new));
        let create =
            |number| async move { owner.create_room(&format!("{prefix} {number}"), durability).await };
        let rooms = all("rooms", (self.rooms.len()..plan.rooms).map(create)).await?;
        self.rooms.extend(rooms);
        self.update_memberships(plan).await
    }

    async fn update_memberships(&self, plan: &Plan) -> Result<()> {
        let memberships = plan.memberships.iter().enumerate();
        let wanted: HashSet<_> =
            memberships.flat_map(|(account, rooms)| rooms.iter().map(move |room| (account, *room))).collect();
        let there = self.members.replace(wanted.clone());
        // Sorted, so that runs with the same seed do the same.
        let sorted = |pairs: HashSet<(usize, usize)>| BTreeSet::from_iter(pairs).into_iter();
        let join = |(account, room): (usize, usize)| self.accounts[account].join(self.rooms[room]);
        all("members", sorted(&wanted - &there).map(join)).await?;
        let leave = |(account, room): (usize, usize)| self.accounts[account].leave(self.rooms[room]);
        all("members who leave", sorted(&there - &wanted).map(leave)).await.map(drop)
    }
}

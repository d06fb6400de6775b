//! Creates accounts, rooms and memberships over REST before a measurement. Later measurements reuse them.

use std::{
    collections::{BTreeSet, HashSet},
    ops::Range,
    path::PathBuf,
    rc::Rc,
};

use anyhow::{Context, Result};
use client::net::Server;
use protocol::{RoomId, entry::Durability};
use tokio::time::Instant;

use super::plan::Plan;
use crate::{
    copied_accounts,
    engine::{
        accounts::{Account, all},
        virtual_user::Memberships,
    },
};

/// All accounts, rooms and memberships of a run.
pub(crate) struct Population {
    servers: Vec<Server>,
    /// The SQLite database of a server that this program has started. Accounts are copied in it, which is much faster.
    database: Option<PathBuf>,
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
    pub(crate) async fn new(
        servers: Vec<Server>,
        database: Option<PathBuf>,
        prefix: String,
        durability: Durability,
    ) -> Result<Self> {
        let first = servers.first().context("no server")?;
        let owner = Rc::new(Account::register(first, format!("{prefix}-host")).await?);
        let (accounts, rooms, members) = (Vec::new(), Vec::new(), Memberships::default());
        let (epoch, next_message) = (Instant::now(), 0);
        Ok(Self {
            servers,
            database,
            epoch,
            next_message,
            prefix,
            durability,
            owner,
            accounts,
            rooms,
            members,
        })
    }

    /// The rooms of this user.
    pub(crate) fn rooms_of(&self, number: usize) -> Vec<(usize, RoomId)> {
        let members = self.members.borrow();
        let rooms = self.rooms.iter().copied().enumerate();
        rooms.filter(|(index, _)| members.contains(&(number, *index))).collect()
    }

    /// Creates missing accounts and rooms, and adjusts the memberships to the plan.
    pub(crate) async fn apply(&mut self, plan: &Plan) -> Result<()> {
        let accounts = self.create_accounts(self.accounts.len()..plan.memberships.len()).await?;
        self.accounts.extend(accounts.into_iter().map(Rc::new));
        let (prefix, owner, durability) = (&self.prefix, &self.owner, self.durability);
        let create =
            |number| async move { owner.create_room(&format!("{prefix} {number}"), durability).await };
        let rooms = all("rooms", (self.rooms.len()..plan.rooms).map(create)).await?;
        self.rooms.extend(rooms);
        self.update_memberships(plan).await
    }

    async fn create_accounts(&self, numbers: Range<usize>) -> Result<Vec<Account>> {
        let (servers, name) = (&self.servers, |number| format!("{}-{number}", self.prefix));
        let Some(database) = &self.database else {
            let register = |number: usize| Account::register(&servers[number % servers.len()], name(number));
            return all("accounts", numbers.map(register)).await;
        };
        let copies =
            copied_accounts::copy(database, &self.owner.rest.current_session(), numbers.map(name).collect())?;
        all("accounts", copies.into_iter().map(|copy| Account::refreshed(&servers[0], copy))).await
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

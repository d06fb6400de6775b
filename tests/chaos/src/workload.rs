//! What users do during a run: an open loop of messages, and beside it everything else that a chat has.
//!
//! In reading order:
//!
//! * [`account`]: a user and their requests;
//! * [`recording`]: writes down what a client sends and receives;
//! * [`participant`]: a client with its connection, which can be slow, cut or offline;
//! * [`messages`]: messages, replies, edits and deletions, at times that no answer delays;
//! * [`members`]: users are removed from rooms and join again;
//! * [`posts`]: messages through REST; [`keyed`]: messages with keys;
//! * [`watchers`]: users who have no room open, and see what is unread;
//! * [`long_room`]: messages that retention could delete;
//! * [`shop`]: a backend's repeated calls, and erasures that the job queue has to finish;
//! * [`assistant`]: streamed answers of backends that are killed;
//! * [`crowd`]: people with many rooms, for the restart of one server;
//! * [`visitors`]: users and rooms that come and go, for the soak test;
//! * [`settle`]: waits until everything has arrived, and reads all logs through REST.

mod account;
pub(crate) mod assistant;
pub(crate) mod crowd;
mod keyed;
mod long_room;
mod members;
mod messages;
mod participant;
mod posts;
mod recording;
mod settle;
mod shop;
pub(crate) mod visitors;
mod watchers;

use std::{path::Path, sync::Arc, time::Duration};

use anyhow::{Context, Result};
use client::{net::Server, rest::HttpMethod};
use futures_util::{StreamExt, TryStreamExt, stream};
use protocol::RoomId;
use rookery_test_support::Random;
use serde::Deserialize;
use tokio::{sync::watch, task::JoinSet, time::Instant};

use self::{account::Account, participant::Participant, recording::Rooms, watchers::Watcher};
pub(crate) use self::{long_room::LongRoom, shop::Shop};
use crate::{
    history::{ClientInfo, Folder, Recorder, RoomInfo},
    relay::Route,
};

/// Longest wait for an answer while the run is prepared.
const PREPARATION: Duration = Duration::from_secs(60);
/// Watchers that create their accounts and join rooms at the same time.
const PREPARED_AT_ONCE: usize = 16;
/// So many of the watchers also send messages.
const KEYED_SENDERS: usize = 2;

/// How much happens.
#[derive(Debug, Clone)]
pub struct Size {
    /// Users; every fourth one has two clients.
    pub users: usize,
    /// Further users, who have no room open.
    pub watchers: usize,
    /// Rooms besides direct ones. The first has everybody in it and most messages, the others ever fewer.
    pub rooms: usize,
    /// Messages a second.
    pub rate: f64,
}

/// How clients reach the servers.
#[derive(Clone)]
pub enum Access {
    /// Each through a relay of its own, which connects to the server that this chooses.
    Relayed(Route),
    /// Directly.
    Direct(Server),
}

/// All users, and what they are doing.
pub struct Workload {
    participants: Arc<Vec<Participant>>,
    /// They stay connected until the end.
    watching: Vec<Arc<Watcher>>,
    rooms: Arc<Rooms>,
    recorders: Vec<(ClientInfo, Recorder)>,
    reader: Recorder,
    is_calm: watch::Sender<bool>,
    is_over: watch::Sender<bool>,
    /// When the last message had its answer, in microseconds.
    pub(crate) quiet_from: u64,
    tasks: JoinSet<()>,
}

impl Workload {
    /// Creates accounts and rooms, and connects everybody. Nothing is sent yet.
    ///
    /// # Errors
    /// When the servers refuse something or don't answer.
    pub async fn prepare(
        size: &Size,
        access: &Access,
        random: &mut Random,
        folder: &Folder,
        began: Instant,
    ) -> Result<Self> {
        let prefix = format!("chaos-{:06x}", random.below(1 << 24));
        let mut accounts = Vec::new();
        for number in 0..size.users.max(4) {
            let name = format!("{prefix}-{number}");
            accounts.push(Arc::new(Account::register(access, &name).await?));
        }
        let rooms = Arc::new(Rooms::new(create_rooms(&accounts, size.rooms, random).await?));
        let mut participants = Vec::new();
        let mut recorders = Vec::new();
        let history_of = |name: String, account: &Account| {
            let recorder = Recorder::create(&folder.client(&name), began.into_std())?;
            anyhow::Ok((ClientInfo { name, user: account.user() }, recorder))
        };
        for (number, account) in accounts.iter().enumerate() {
            // One in four has a phone beside the laptop.
            for device in 0..=usize::from(number % 4 == 0) {
                let (info, recorder) = history_of(format!("user-{number}-{device}"), account)?;
                let room_indexes = rooms.of(number);
                let participant = Participant::start(
                    number,
                    Arc::clone(account),
                    room_indexes,
                    &rooms,
                    &recorder,
                    access,
                    random,
                    began,
                );
                participants.push(participant.await?);
                recorders.push((info, recorder));
            }
        }
        let (info, reader) = history_of("reader".to_owned(), &accounts[0])?;
        recorders.push((info, reader.clone()));
        let (info, recorder) = history_of("poster".to_owned(), &accounts[1])?;
        recorders.push((info, recorder.clone()));
        let account = accounts[1].another(access).await?;
        let poster = posts::Poster::new(account, rooms.of(1), Arc::clone(&rooms), recorder, random);
        let watchers = (0..size.watchers).map(|number| {
            let (mut random, rooms, prefix) = (random.fork(), &rooms, &prefix);
            async move {
                let account = Account::register(access, &format!("{prefix}-w{number}")).await?;
                let histories =
                    [0, 1].map(|device| history_of(format!("watcher-{number}-{device}"), &account));
                let histories = histories.into_iter().collect::<Result<Vec<_>>>()?;
                let recorders = histories.iter().map(|(_, recorder)| recorder.clone()).collect();
                let watcher = Watcher::start(account, rooms, recorders, access, &mut random, began).await?;
                anyhow::Ok((Arc::new(watcher), histories))
            }
        });
        let watchers: Vec<_> = stream::iter(watchers).buffered(PREPARED_AT_ONCE).try_collect().await?;
        let (watching, watching_recorders): (Vec<_>, Vec<_>) = watchers.into_iter().unzip();
        recorders.extend(watching_recorders.into_iter().flatten());
        let mut keyed_senders = Vec::new();
        for (number, watcher) in watching.iter().take(KEYED_SENDERS).enumerate() {
            let (info, recorder) = history_of(format!("keyed-{number}"), &watcher.account)?;
            recorders.push((info, recorder.clone()));
            let account = watcher.account.another(access).await?;
            keyed_senders.push(keyed::KeyedSender::new(account, Arc::clone(&rooms), recorder, random));
        }
        let participants = Arc::new(participants);
        let everybody = async {
            for participant in participants.iter() {
                participant.ready().await?;
            }
            anyhow::Ok(())
        };
        tokio::time::timeout(PREPARATION, everybody)
            .await
            .context("not all clients could open their rooms")??;
        let ((is_calm, calm), (is_over, over)) = (watch::channel(false), watch::channel(false));
        let mut tasks = JoinSet::new();
        tasks.spawn(messages::send(
            Arc::clone(&participants),
            Arc::clone(&rooms),
            watching.iter().map(|watcher| watcher.account.user()).collect(),
            size.rate,
            random.fork(),
            over.clone(),
        ));
        tasks.spawn(members::change(
            Arc::clone(&participants),
            Arc::clone(&rooms),
            random.fork(),
            over.clone(),
        ));
        tasks.spawn(poster.run(over.clone()));
        for sender in keyed_senders {
            tasks.spawn(sender.run(over.clone()));
        }
        for watcher in &watching {
            tasks.spawn(Arc::clone(watcher).run(random.fork(), calm.clone()));
        }
        for number in 0..participants.len() {
            tasks.spawn(participant::live(Arc::clone(&participants), number, random.fork(), over.clone()));
        }
        Ok(Self { participants, watching, rooms, recorders, reader, is_calm, is_over, quiet_from: 0, tasks })
    }

    /// The rooms, in the order of their indexes.
    pub fn rooms(&self) -> Vec<RoomInfo> {
        self.rooms.infos()
    }

    /// The clients.
    pub fn clients(&self) -> Vec<ClientInfo> {
        self.recorders.iter().map(|(info, _)| info.clone()).collect()
    }

    /// Messages that were answered and that wait, for the display of progress.
    pub fn progress(&self) -> (u64, usize) {
        let waiting = self.participants.iter().map(Participant::unsettled).sum();
        (self.rooms.acked(), waiting)
    }

    /// The faults are over.
    pub fn calm(&self) {
        self.is_calm.send_replace(true);
    }

    /// Ends the sending, waits until everything has arrived, and reads all logs through REST.
    ///
    /// # Errors
    /// When a log can't be read. Messages without an answer are no error here: the check finds them.
    pub async fn settle(&mut self) -> Result<()> {
        self.calm();
        self.is_over.send_replace(true);
        while self.tasks.join_next().await.is_some() {}
        settle::arrive(&self.participants, &self.rooms).await;
        self.quiet_from = self.reader.now();
        settle::see_each_other(&self.participants).await;
        for watcher in &self.watching {
            watcher.look_at_lists().await?;
        }
        settle::read_marks(&self.participants, &self.rooms).await?;
        settle::read_logs(&self.participants, &self.reader, &self.rooms).await
    }

    /// Writes the logs as the API shows them, for runs without access to the database.
    ///
    /// # Errors
    /// When a log can't be read or written.
    pub async fn write_logs(&self, path: &Path) -> Result<()> {
        let senders =
            Vec::from_iter(self.watching.iter().take(KEYED_SENDERS).map(|watcher| &watcher.account));
        settle::write_logs(&self.participants, &senders, &self.rooms, path).await
    }

    /// Writes the rest of the history.
    ///
    /// # Errors
    /// When the disk is full.
    pub fn finish(self) -> Result<()> {
        drop(self.watching);
        self.participants.iter().for_each(Participant::write_messages);
        self.recorders.iter().try_for_each(|(_, recorder)| recorder.flush())
    }
}

/// Creates the rooms, and makes the users members. Each room has half as many members as the one before, at least three.
async fn create_rooms(
    accounts: &[Arc<Account>],
    count: usize,
    random: &mut Random,
) -> Result<Vec<(RoomInfo, Vec<usize>)>> {
    let mut rooms = Vec::new();
    for number in 0..count {
        let mut members: Vec<usize> = (1..accounts.len()).collect();
        random.shuffle(&mut members);
        members.truncate((accounts.len() >> number).max(2));
        // The first user owns all rooms, and is the administrator who removes others.
        members.push(0);
        let name = format!("room {number}");
        let id = accounts[0].create_room(&name).await?;
        for member in members.iter().filter(|member| **member != 0) {
            accounts[*member].join(id).await?;
        }
        members.sort_unstable();
        rooms.push((RoomInfo { id, name }, members));
    }
    for pair in [[1, 2], [2, 3]] {
        #[derive(Deserialize)]
        struct Direct {
            id: RoomId,
        }
        let [one, other] = pair;
        let path = format!("/v1/direct/{}", accounts[other].user());
        let direct: Direct = accounts[one].call(HttpMethod::PUT, &path, None).await?.parse()?;
        rooms.push((RoomInfo { id: direct.id, name: format!("direct {one} and {other}") }, pair.to_vec()));
    }
    Ok(rooms)
}

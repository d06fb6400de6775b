//! The server's routes and a room's log, in memory. A clone is a backup.

use std::collections::{BTreeMap, BTreeSet};

use protocol::{
    Body, DeviceId, Entry, ErrorCode, Incarnation, Kind, Millis, RoomId, Seq, UserId,
    current::CurrentMessage,
    encryption::{COMMIT, KEYS_CHANGED, SealedBody},
};
use serde::de::DeserializeOwned;
use serde_json::{Value, json};

use crate::{
    Error, Request,
    api::*,
    server::{self, CheckedCommit},
};

/// Small, so that devices have to ask for more.
const PAGE: usize = 7;

pub(super) type Caller = (UserId, DeviceId);

#[derive(Clone, Default)]
pub(super) struct ModelServer {
    pub(super) now: Millis,
    pub(super) incarnation: u64,
    pub(super) signed_in: BTreeSet<Caller>,
    pub(super) key_boxes: BTreeMap<UserId, KeyBox>,
    pub(super) packages: BTreeMap<DeviceId, Vec<Package>>,
    pub(super) approvals: BTreeMap<Caller, Approval>,
    pub(super) rooms: BTreeMap<RoomId, ModelRoom>,
    /// They may read whatever the server has, even if they are signed out or no members.
    pub(super) accomplices: BTreeSet<DeviceId>,
}

#[derive(Clone, Default)]
pub(super) struct ModelRoom {
    pub(super) members: BTreeSet<UserId>,
    pub(super) shares_history: bool,
    pub(super) needs_commit: bool,
    pub(super) log: Vec<Entry>,
    pub(super) commits: Vec<(Seq, CheckedCommit)>,
    pub(super) backups: BTreeMap<UserId, Backup>,
}

pub(super) fn refused(code: ErrorCode) -> Error {
    Error::Refused { code, message: code.as_str().to_owned() }
}

fn body<T: DeserializeOwned>(request: &Request) -> T {
    serde_json::from_str(request.body.as_ref().unwrap()).unwrap()
}

impl ModelRoom {
    pub(super) fn append(&mut self, from: UserId, kind: Kind, target: Option<Seq>, body: Body) -> Seq {
        let seq = self.log.len() as Seq + 1;
        self.log.push(Entry {
            seq,
            at: 0,
            from,
            kind,
            target,
            body: Some(body),
            masked: None,
            writer: None,
            n: None,
        });
        seq
    }

    pub(super) fn remove(&mut self, user: UserId) {
        self.needs_commit |= self.members.remove(&user);
    }

    pub(super) fn head(&self) -> Option<&CheckedCommit> {
        self.commits.last().map(|(_, commit)| commit)
    }

    pub(super) fn current(&self, seq: Seq) -> Option<CurrentMessage> {
        let message = CurrentMessage::from(self.log.get(seq as usize - 1)?.clone());
        self.log.iter().rev().find_map(|edit| message.edited(edit)).or(Some(message))
    }

    /// As if a server of release `8844b0a6` had stored the commits.
    pub(super) fn drop_recovery_keys(&mut self) {
        for (_, checked) in &mut self.commits {
            let mut stored = json!(checked.commit);
            stored["recovery_keys"] = json!([]);
            checked.commit = serde_json::from_value(stored).unwrap();
        }
    }

    pub(super) fn groups(&self) -> usize {
        self.commits.iter().filter(|(_, commit)| commit.is_start).count()
    }
}

impl ModelServer {
    pub(super) fn room(&mut self, room: RoomId) -> &mut ModelRoom {
        self.rooms.entry(room).or_default()
    }

    pub(super) fn restore(&mut self, backup: &Self) {
        *self = Self { now: self.now, incarnation: self.incarnation + 1, ..backup.clone() };
    }

    pub(super) fn sign_out(&mut self, caller: Caller) {
        self.signed_in.remove(&caller);
        self.keys_changed(caller.0);
    }

    pub(super) fn post(
        &mut self,
        caller: Caller,
        room: RoomId,
        kind: Kind,
        target: Option<Seq>,
        body: Body,
    ) -> Result<Seq, Error> {
        self.authorise(caller, Some(room))?;
        let (room, sealed) = (self.room(room), SealedBody::of(&body).unwrap());
        if room.needs_commit || room.head().is_none_or(|head| head.summary.key.to_string() != sealed.key) {
            return Err(refused(ErrorCode::StaleKeys));
        }
        Ok(room.append(caller.0, kind, target, body))
    }

    pub(super) fn commit(&mut self, (user, device): Caller, id: RoomId, new: NewCommit) -> Result<(), Error> {
        let directory = self.directory(id);
        let room = self.room(id);
        let checked =
            server::check_commit(id, user, device, room.head().map(|head| &head.group), new, &directory)?;
        room.needs_commit = checked.needs_commit;
        let seq = room.append(user, Kind::from_name(COMMIT), None, Body::empty());
        room.commits.push((seq, checked));
        Ok(())
    }

    pub(super) fn handle(&mut self, caller: Caller, request: &Request) -> Result<Value, Error> {
        let (path, query) = request.path.split_once('=').unwrap_or((&request.path, ""));
        let room = path.strip_prefix("/v1/rooms/").map(|rest| (rest[..32].parse().unwrap(), &rest[32..]));
        if request.method != "GET" || !self.accomplices.contains(&caller.1) {
            self.authorise(caller, room.map(|(room, _)| room))?;
        }
        match room {
            Some((room, route)) if request.method == "GET" => self.read_room(caller, room, route, query),
            Some((room, route)) => self.change_room(caller, room, route, request),
            None => self.own_keys(caller, request),
        }
    }

    fn own_keys(&mut self, (user, device): Caller, request: &Request) -> Result<Value, Error> {
        match (request.method, request.path.as_str()) {
            ("GET", "/v1/me/keys") => {
                let asking = self.approvals.iter().filter(|((of, _), _)| *of == user);
                return Ok(json!(OwnKeys {
                    approvals: asking.map(|(_, approval)| approval.clone()).collect(),
                    key_box: self.key_boxes.get(&user).cloned(),
                    signed_in: self.devices(user),
                    packages: self.usable_packages((user, device)).len(),
                }));
            }
            ("GET", "/v1/me/keys/rooms") => {
                let own = self.rooms.iter().filter(|(_, room)| room.members.contains(&user));
                let rooms = own.filter_map(|(id, room)| {
                    Some(EncryptedRoom {
                        room: *id,
                        key: room.head()?.summary.key,
                        needs_commit: room.needs_commit,
                    })
                });
                return Ok(json!(EncryptedRooms { rooms: rooms.collect() }));
            }
            ("PUT", "/v1/me/keys") => {
                let new = body(request);
                if server::check_key_box(user, device, self.key_boxes.get(&user), &new)? {
                    self.keys_changed(user);
                }
                self.key_boxes.insert(user, new.key_box);
            }
            ("PUT", "/v1/me/keys/approvals") => {
                let approval: Approval = body(request);
                self.approvals.insert((user, approval.keys.device), approval);
            }
            ("POST", _) => {
                self.packages.entry(device).or_default().extend(body::<Packages>(request).packages)
            }
            (_, path) => self.sign_out((user, path.strip_prefix("/v1/sessions/").unwrap().parse().unwrap())),
        }
        Ok(Value::Null)
    }

    fn read_room(
        &self,
        (user, device): Caller,
        id: RoomId,
        route: &str,
        query: &str,
    ) -> Result<Value, Error> {
        let room = &self.rooms[&id];
        let page = || room.commits.iter().skip(query.parse::<usize>().unwrap() - 1).take(PAGE);
        let is_outside =
            |user: &&UserId| room.needs_commit || room.head().is_none_or(|head| !head.people.contains(user));
        Ok(match route {
            "/group?from" => json!(GroupState {
                incarnation: Incarnation(self.incarnation),
                head: room.commits.len() as u64,
                needs_commit: room.needs_commit,
                shares_history: room.shares_history,
                members: room.members.iter().copied().collect(),
                identities: room
                    .members
                    .iter()
                    .filter(is_outside)
                    .filter_map(|user| Some(self.key_boxes.get(user)?.identity.clone()))
                    .collect(),
                commits: page().map(|(seq, commit)| commit.summary.for_device(*seq, device)).collect(),
            }),
            "/group/commits?from" => {
                json!(Commits { commits: page().map(|(_, one)| one.commit.for_device(device)).collect() })
            }
            "/group/recovery?upto" => {
                let searched = room.commits[..query.parse().unwrap()].iter().rev().take(PAGE);
                let mut all = searched.map(|(_, one)| RecoveryKeys {
                    number: one.summary.number,
                    sealed: one.commit.clone().recovery_keys(user),
                });
                json!(all.clone().find(|keys| keys.sealed.is_some()).or(all.next_back()))
            }
            "/group/info" => json!(room.head().ok_or(refused(ErrorCode::NotFound))?.group),
            "/group/devices" => json!(self.directory(id)),
            "/group/backup" => json!(room.backups.get(&user).cloned().unwrap_or_default()),
            _ => {
                let items = query.split(',').filter_map(|seq| room.current(seq.parse().unwrap()));
                json!({ "items": items.collect::<Vec<_>>() })
            }
        })
    }

    fn change_room(
        &mut self,
        caller: Caller,
        id: RoomId,
        route: &str,
        request: &Request,
    ) -> Result<Value, Error> {
        match route {
            "/group/commits" => self.commit(caller, id, body(request))?,
            "/group/backup" => {
                let (new, stored): (Backup, _) =
                    (body(request), self.room(id).backups.entry(caller.0).or_default());
                if new.version != stored.version + 1 {
                    return Err(refused(ErrorCode::Conflict));
                }
                *stored = new;
            }
            _ => {
                let PackageClaim { users } = body(request);
                let others = self
                    .signed_in
                    .clone()
                    .into_iter()
                    .filter(|other| users.contains(&other.0) && *other != caller);
                return Ok(json!(Packages {
                    packages: others.filter_map(|other| self.usable_packages(other).pop()).collect()
                }));
            }
        }
        Ok(Value::Null)
    }

    fn authorise(&self, caller: Caller, room: Option<RoomId>) -> Result<(), Error> {
        if !self.signed_in.contains(&caller) {
            return Err(refused(ErrorCode::Unauthenticated));
        }
        if room.is_some_and(|room| !self.rooms[&room].members.contains(&caller.0)) {
            return Err(refused(ErrorCode::NotAMember));
        }
        Ok(())
    }

    fn keys_changed(&mut self, user: UserId) {
        for room in
            self.rooms.values_mut().filter(|room| room.members.contains(&user) && room.head().is_some())
        {
            room.needs_commit = true;
            room.append(user, Kind::from_name(KEYS_CHANGED), None, Body::empty());
        }
    }

    fn devices(&self, user: UserId) -> Vec<DeviceId> {
        self.signed_in.iter().filter(|(of, _)| *of == user).map(|(_, device)| *device).collect()
    }

    fn directory(&self, room: RoomId) -> Directory {
        let keys = |user: &UserId| server::member_keys(*user, self.key_boxes.get(user), &self.devices(*user));
        Directory { members: self.rooms[&room].members.iter().map(keys).collect() }
    }

    fn usable_packages(&mut self, (user, device): Caller) -> &mut Vec<Package> {
        let (packages, key_box) = (self.packages.entry(device).or_default(), self.key_boxes.get(&user));
        packages.retain(|package| {
            key_box.is_some_and(|key_box| server::is_usable(package, device, key_box, self.now))
        });
        packages
    }
}

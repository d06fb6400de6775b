//! The group of an encrypted room: its commits, its members' public keys, and their backups.

use std::{sync::Arc, time::Duration};

use actors::rooms::RoomCommand;
use axum::{Json as Answer, extract::State};
use encryption::{
    api::{
        Backup, Commits, Directory, GroupInfo, GroupState, MAX_COMMIT_BYTES, MAX_PEOPLE, MAX_SEALED_BYTES,
        NewCommit, PackageClaim, Packages, RecoveryKeys,
    },
    server::{CheckedCommit, check_commit},
};
use http::StatusCode;
use protocol::{
    DeviceId, ErrorCode, Incarnation, RoomId, Seq, UserId,
    entry::{HistoryAccess, Visibility},
    limits,
};
use serde::Deserialize;
use store::{
    bots::Scope,
    documents::Record,
    log::{DURABLE_INCARNATION, newest_bucket},
    members::{MemberState, RoomRecord},
    reader::{RoomMembers, room_members},
};
use tokio::{task::spawn_blocking, time::timeout};
use utoipa::IntoParams;
use utoipa_axum::{router::OpenApiRouter, routes};

use crate::{
    key_service::records::{CommitName, RoomBackup, SummaryRecord},
    rest::{
        access::require_joined,
        context::Rest,
        extract::{Json, LargeJson, Path, Query, SignedIn},
        key_schema as schema,
        problem::Problem,
    },
};

/// How long a commit waits for its turn to be checked. Then its sender has to repeat it.
const TURN_DEADLINE: Duration = Duration::from_secs(10);

/// The routes.
pub(crate) fn routes() -> OpenApiRouter<Rest> {
    OpenApiRouter::new()
        .routes(routes!(state))
        .routes(routes!(commits, commit))
        .routes(routes!(info))
        .routes(routes!(devices))
        .routes(routes!(recovery_keys))
        .routes(routes!(claim_packages))
        .routes(routes!(backup, replace_backup))
}

/// Which commits.
#[derive(Deserialize, IntoParams)]
#[into_params(parameter_in = Query)]
struct CommitsQuery {
    /// The number of the first one. Default: 1.
    from: Option<u64>,
}

/// Where to search for keys of the recovery code.
#[derive(Deserialize, IntoParams)]
#[into_params(parameter_in = Query)]
struct RecoveryQuery {
    /// The number of the newest commit to search. Default: the room's newest.
    upto: Option<u64>,
}

/// A room that is encrypted or could be, as its log has it.
struct GroupRoom {
    record: RoomRecord,
    /// The entry up to which it was read.
    upto: Seq,
    /// Who may have its keys.
    members: Vec<UserId>,
    /// Who has left a direct room, unless one of the two has blocked the other.
    absent: Option<UserId>,
    newest: Option<SummaryRecord>,
}

impl GroupRoom {
    /// Refuses everybody who has not joined, and does not owe the room's keys.
    async fn read(rest: &Rest, room: RoomId, user: UserId) -> Result<Self, Problem> {
        // Before all members of a large room are read.
        require_group_member(rest, room, user).await?;
        let upto = newest_bucket(&*rest.store, room).await?.ok_or_else(no_such_room)?.1.member_seq;
        let found = room_members(&*rest.store, room, upto).await?.filter(|found| !found.room.deleted);
        let RoomMembers { room: record, members, .. } = found.ok_or_else(no_such_room)?;
        let is_open = record.visibility == Visibility::Direct && members.iter().all(|one| !one.blocked);
        let absent = members.iter().find(|one| is_open && !one.is_joined()).map(|one| one.user);
        if absent != Some(user) {
            require_joined(
                members.iter().find(|one| one.user == user).map_or(MemberState::Left, |own| own.state),
            )?;
        }
        let members: Vec<_> =
            members.iter().filter(|one| record.may_have_keys(one)).map(|one| one.user).collect();
        require_encryptable(&record, members.len() as u64)?;
        let newest = rest.keys.newest_commit(&record).await?;
        Ok(Self { record, upto, members, absent, newest })
    }

    /// The group after the newest commit, if there is one.
    async fn group(&self, rest: &Rest) -> Result<Option<GroupInfo>, Problem> {
        let Some(newest) = &self.newest else { return Ok(None) };
        rest.keys.group(newest.name).await?.map(Some).ok_or_else(lost_race)
    }
}

async fn require_group_member(rest: &Rest, room: RoomId, user: UserId) -> Result<(), Problem> {
    if let Err(refusal) = rest.require_member(room, user).await
        && !rest.keys.owes_keys(user, room).await?
    {
        return Err(refusal);
    }
    let record = rest.store.room(room).await?.filter(|room| !room.deleted).ok_or_else(no_such_room)?;
    require_encryptable(&record, record.joined)
}

fn require_encryptable(room: &RoomRecord, people: u64) -> Result<(), Problem> {
    match room.encryption {
        None if !room.is_encryptable() => {
            Err(Problem::new(ErrorCode::Forbidden, "public and ephemeral rooms can't be encrypted"))
        }
        None if people > MAX_PEOPLE as u64 => Err(Problem::new(
            ErrorCode::TooMany,
            format!("an encrypted room has at most {MAX_PEOPLE} people"),
        )),
        Some(_) | None => Ok(()),
    }
}

fn no_such_room() -> Problem {
    Problem::new(ErrorCode::NotFound, "no such room")
}

fn lost_race() -> Problem {
    Problem::new(ErrorCode::Conflict, "another commit came first")
}

/// Get the state of a room's encryption, with summaries of its commits.
#[utoipa::path(get, path = "/v1/rooms/{room}/group", tag = "encryption", operation_id = "get_group_state",
    params(("room" = String, Path), CommitsQuery), responses((status = 200, body = schema::GroupState)))]
async fn state(
    State(rest): State<Rest>,
    caller: SignedIn,
    Path(room): Path<RoomId>,
    Query(CommitsQuery { from }): Query<CommitsQuery>,
) -> Result<Answer<GroupState>, Problem> {
    let GroupRoom { record, members, absent, newest, .. } = GroupRoom::read(&rest, room, caller.user).await?;
    let needs_commit = record.encryption.as_ref().is_some_and(|newest| newest.needs_commit());
    let (summaries, people) = match newest {
        Some(newest) => (rest.keys.summaries(&newest, from.unwrap_or(1).max(1)).await?, newest.people),
        None => Default::default(),
    };
    let unknown = members.iter().copied().filter(|user| needs_commit || !people.contains(user)).collect();
    let identities = rest.keys.identities(unknown).await?;
    if let Some(absent) = absent.filter(|absent| people == [*absent] && *absent != caller.user)
        && identities.iter().any(|identity| identity.user == caller.user)
        && rest.keys.note_owed(absent, room).await?
    {
        // Their clients look for work in encrypted rooms whenever they hear this.
        rest.users.preferences_changed(absent);
    }
    Ok(Answer(GroupState {
        incarnation: Incarnation(DURABLE_INCARNATION.0 + rest.store.incarnation_offset()),
        head: record.commits(),
        needs_commit,
        shares_history: record.history == HistoryAccess::All,
        identities,
        members,
        commits: summaries.iter().map(|one| one.summary.for_device(one.seq, caller.device)).collect(),
    }))
}

/// Get consecutive commits of a room. If they end before the newest, ask again.
#[utoipa::path(get, path = "/v1/rooms/{room}/group/commits", tag = "encryption", operation_id = "list_commits",
    params(("room" = String, Path), CommitsQuery), responses((status = 200, body = schema::Commits)))]
async fn commits(
    State(rest): State<Rest>,
    caller: SignedIn,
    Path(room): Path<RoomId>,
    Query(CommitsQuery { from }): Query<CommitsQuery>,
) -> Result<Answer<Commits>, Problem> {
    let commits = match GroupRoom::read(&rest, room, caller.user).await?.newest {
        Some(newest) => rest.keys.commits(&newest, from.unwrap_or(1).max(1), caller.device).await?,
        None => Vec::new(),
    };
    Ok(Answer(Commits { commits }))
}

/// Give a room a new key. The first commit switches encryption on, for good.
///
/// That is for administrators of a private room, and for anybody in a direct room or group conversation. The answer is `conflict`
/// if another commit came first, or the members or their keys have changed.
#[utoipa::path(post, path = "/v1/rooms/{room}/group/commits", tag = "encryption", operation_id = "add_commit",
    params(("room" = String, Path)), request_body = schema::CommitRequest, responses((status = 204)))]
async fn commit(
    State(rest): State<Rest>,
    caller: SignedIn,
    Path(room): Path<RoomId>,
    LargeJson(new, bytes): LargeJson<NewCommit, MAX_COMMIT_BYTES>,
) -> Result<StatusCode, Problem> {
    let found = GroupRoom::read(&rest, room, caller.user).await?;
    if new.number != found.record.commits() + 1 {
        return Err(lost_race());
    }
    admit(&rest, caller, &new, bytes)?;
    let name = CommitName { room, number: new.number, id: rest.random.bits() as u64 % limits::MAX_COUNTER };
    let directory = rest.keys.directory(found.members.clone()).await?;
    let devices = devices_in(&directory);
    let checked = check(&rest, caller, &found, new, directory).await?;
    rest.keys.append_commit(name, caller.user, checked, found.upto).await?;
    if name.number == 1 {
        rest.audit(caller.action("room.encrypted", room)).await;
        // A sign-out since the check has passed this room over, because it was not encrypted yet.
        if devices_in(&rest.keys.directory(found.members).await?) != devices {
            rest.rooms.command(room, caller.user, RoomCommand::KeysChanged).await?;
        }
    }
    Ok(StatusCode::NO_CONTENT)
}

fn admit(rest: &Rest, caller: SignedIn, new: &NewCommit, bytes: usize) -> Result<(), Problem> {
    if new.number == 1 {
        caller.rights.require(Scope::Write)?;
    }
    if new.message.is_none() {
        rest.rates.group_starts.take(&caller.user)?;
    }
    rest.rates.commits.take(&caller.user)?;
    Ok(rest.rates.commit_kib.take_many(&caller.user, bytes.div_ceil(1024) as u32)?)
}

async fn check(
    rest: &Rest,
    SignedIn { user, device, .. }: SignedIn,
    found: &GroupRoom,
    new: NewCommit,
    directory: Directory,
) -> Result<CheckedCommit, Problem> {
    let overloaded =
        || Problem::new(ErrorCode::Overloaded, "too many commits are waiting").retry_after(2_000);
    let _place = rest.waiting_commits.try_acquire().map_err(|_| overloaded())?;
    let (room, last) = (found.record.room, found.group(rest).await?);
    let Ok(Ok(turn)) = timeout(TURN_DEADLINE, Arc::clone(&rest.commit_checks).acquire_owned()).await else {
        return Err(overloaded());
    };
    let checked = spawn_blocking(move || {
        let _turn = turn;
        check_commit(room, user, device, last.as_ref(), new, &directory)
    });
    Ok(checked.await??)
}

fn devices_in(directory: &Directory) -> Vec<DeviceId> {
    directory.members.iter().flat_map(|member| &member.devices).map(|one| one.keys.device).collect()
}

/// Get what a device needs to join a room's group by itself. The answer is `conflict` if a commit has just replaced it.
#[utoipa::path(get, path = "/v1/rooms/{room}/group/info", tag = "encryption", operation_id = "get_group_info",
    params(("room" = String, Path)), responses((status = 200, body = schema::GroupInfo)))]
async fn info(
    State(rest): State<Rest>,
    caller: SignedIn,
    Path(room): Path<RoomId>,
) -> Result<Answer<GroupInfo>, Problem> {
    let group = GroupRoom::read(&rest, room, caller.user).await?.group(&rest).await?;
    group.map(Answer).ok_or_else(|| Problem::new(ErrorCode::NotFound, "this room is not encrypted"))
}

/// Get room keys that are sealed to your recovery code: those of the newest commit up to a number that has any.
#[utoipa::path(get, path = "/v1/rooms/{room}/group/recovery", tag = "encryption", operation_id = "get_recovery_keys",
    params(("room" = String, Path), RecoveryQuery), responses((status = 200, body = schema::RecoveryKeys)))]
async fn recovery_keys(
    State(rest): State<Rest>,
    caller: SignedIn,
    Path(room): Path<RoomId>,
    Query(RecoveryQuery { upto }): Query<RecoveryQuery>,
) -> Result<Answer<RecoveryKeys>, Problem> {
    let head = GroupRoom::read(&rest, room, caller.user).await?.record.commits();
    Ok(Answer(rest.keys.recovery_keys(room, upto.unwrap_or(head).min(head), caller.user).await?))
}

/// Get the public keys of a room's members and of their devices.
#[utoipa::path(get, path = "/v1/rooms/{room}/group/devices", tag = "encryption", operation_id = "list_member_keys",
    params(("room" = String, Path)), responses((status = 200, body = schema::KeyDirectory)))]
async fn devices(
    State(rest): State<Rest>,
    caller: SignedIn,
    Path(room): Path<RoomId>,
) -> Result<Answer<Directory>, Problem> {
    let members = GroupRoom::read(&rest, room, caller.user).await?.members;
    Ok(Answer(rest.keys.directory(members).await?))
}

/// Use up one key package of each device of these members, except of the asking one.
#[utoipa::path(post, path = "/v1/rooms/{room}/group/packages", tag = "encryption", operation_id = "claim_key_packages",
    params(("room" = String, Path)), request_body = schema::PackageClaim,
    responses((status = 200, body = schema::KeyPackages)))]
async fn claim_packages(
    State(rest): State<Rest>,
    caller: SignedIn,
    Path(room): Path<RoomId>,
    Json(PackageClaim { users }): Json<PackageClaim>,
) -> Result<Answer<Packages>, Problem> {
    let mut members = GroupRoom::read(&rest, room, caller.user).await?.members;
    rest.rates.package_claims.take(&caller.user)?;
    members.retain(|member| users.contains(member));
    Ok(Answer(Packages { packages: rest.keys.claim_packages(members, caller.device).await? }))
}

/// Get your sealed keys of a room.
#[utoipa::path(get, path = "/v1/rooms/{room}/group/backup", tag = "encryption", operation_id = "get_key_backup",
    params(("room" = String, Path)), responses((status = 200, body = schema::KeyBackup)))]
async fn backup(
    State(rest): State<Rest>,
    caller: SignedIn,
    Path(room): Path<RoomId>,
) -> Result<Answer<Backup>, Problem> {
    require_group_member(&rest, room, caller.user).await?;
    let stored = rest.records::<RoomBackup>().get((room.as_u128(), caller.user.as_u128())).await?;
    Ok(Answer(stored.map(|stored| stored.backup).unwrap_or_default()))
}

/// Replace your sealed keys of a room, from a device that is in your key box.
#[utoipa::path(put, path = "/v1/rooms/{room}/group/backup", tag = "encryption", operation_id = "replace_key_backup",
    params(("room" = String, Path)), request_body = schema::KeyBackup, responses((status = 204)))]
async fn replace_backup(
    State(rest): State<Rest>,
    caller: SignedIn,
    Path(room): Path<RoomId>,
    LargeJson(backup, _): LargeJson<Backup, MAX_SEALED_BYTES>,
) -> Result<StatusCode, Problem> {
    require_group_member(&rest, room, caller.user).await?;
    rest.own_key_box(caller).await?;
    let new = RoomBackup { room, user: caller.user, backup };
    let replace = |stored: Option<RoomBackup>| {
        (new.backup.version == stored.map_or(0, |stored| stored.backup.version) + 1).then(|| new.clone())
    };
    match rest.records().change(new.key(), replace).await? {
        Some(_) => Ok(StatusCode::NO_CONTENT),
        None => Err(Problem::new(ErrorCode::Conflict, "another backup came first")),
    }
}

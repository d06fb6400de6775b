//! The admin commands and their output, as they are sent between `rookery admin` and the server.

use std::{fmt, fs::File, path::PathBuf, sync::Arc};

use bytes::Bytes;
use clap::{Args, Subcommand, builder::PossibleValuesParser, value_parser};
use protocol::{InviteId, RoomId};
use serde::{Deserialize, Serialize};
use serde_json::Value;
use store::rules::programs::backends::KeyScope;

use super::activity_filter::ActivityFilter;
use crate::{backups::problems::RecoveryProblem, console::is_pipe};

/// An admin command.
#[derive(Debug, Clone, Subcommand, Serialize, Deserialize)]
#[serde(tag = "command", rename_all = "snake_case")]
pub(crate) enum AdminRequest {
    /// Create a link with which the first administrator creates their account. It is valid once, and for an hour.
    SetupLink,
    /// Make a user an administrator of the server.
    Appoint {
        /// Name or id of the user.
        user: String,
    },
    /// Take that role from a user, unless they are the last administrator.
    RemoveAdministrator {
        /// Name or id of the user.
        user: String,
    },
    /// List the administrators, and the accounts in admin.accounts.
    ListAdministrators,
    /// Create an account. Asks for the password, or reads it from standard input.
    CreateUser {
        /// User name: 3 to 32 characters of a to z, 0 to 9, `_`, `.` and `-`.
        name: String,
        #[arg(skip)]
        password: NewPassword,
    },
    /// Set a new password and sign the user out everywhere. Asks for it, or reads it from standard input.
    ResetPassword {
        /// Name or id of the user.
        user: String,
        #[arg(skip)]
        password: NewPassword,
    },
    /// Create a link with which a user chooses a new password within 24 hours. The user is told.
    ResetLink {
        /// Name or id of the user.
        user: String,
    },
    /// Create a link that signs an administrator in without password, second factor or identity provider. It is valid once, and for 15
    /// minutes.
    SignInLink {
        /// Name or id of the administrator.
        user: String,
    },
    /// Remove a user's passkeys, authenticator app and recovery codes. The user is told.
    ResetSecondFactor {
        /// Name or id of the user.
        user: String,
    },
    /// Unlink an account from its identity providers. Its login sessions expire, and its password works again if it has one.
    Unlink {
        /// Name or id of the user.
        user: String,
    },
    /// Change the name that a user signs in with, or their display name.
    Rename {
        /// Name or id of the user.
        user: String,
        /// New user name.
        #[arg(long, required_unless_present = "display_name")]
        name: Option<String>,
        /// New display name.
        #[arg(long)]
        display_name: Option<String>,
    },
    /// Give the rooms, bots and webhooks of a user to another one.
    HandOver(HandOverArguments),
    /// Disable an account: its connections close, and it can't sign in.
    Disable {
        /// Name or id of the user.
        user: String,
    },
    /// Suspend a user of an identity provider: their bots, outgoing webhooks, commands and links pause until their next sign-in.
    Suspend {
        /// Name or id of the user.
        user: String,
    },
    /// Enable a disabled account, or lift a suspension.
    Enable {
        /// Name or id of the user.
        user: String,
    },
    /// Sign a user out everywhere.
    Revoke {
        /// Name or id of the user.
        user: String,
    },
    /// List active and suspended accounts by name.
    ListUsers {
        /// Only names with this prefix.
        #[arg(default_value = "")]
        prefix: String,
    },
    /// Create a link with which people can create an account, unless registration is closed.
    CreateInvite {
        /// Number of accounts that can be created with it, 1 to 10000.
        #[arg(long, default_value_t = 1, value_parser = value_parser!(u32).range(1..=10_000))]
        max_uses: u32,
        /// Days until it expires, 1 to 365.
        #[arg(long, default_value_t = 7, value_parser = value_parser!(u32).range(1..=365))]
        days: u32,
        /// Id of a room that these accounts join. Can be repeated.
        #[arg(long = "room", value_name = "ROOM")]
        #[serde(default)]
        rooms: Vec<RoomId>,
        /// Make these accounts guests. Needs --room.
        #[arg(long)]
        #[serde(default)]
        guest: bool,
    },
    /// List the links with which people can create an account.
    ListInvites,
    /// Withdraw such a link.
    RevokeInvite {
        /// Id of the link, from list-invites.
        invite: InviteId,
    },
    /// Make an account a guest, who knows only their own rooms and the people in them.
    MakeGuest {
        /// Name or id of the user.
        user: String,
        /// Make it an ordinary account again.
        #[arg(long)]
        undo: bool,
    },
    /// Create an API key for the backend of another product. The key is shown only now.
    CreateKey {
        /// Name of the backend, such as "shop": 3 to 32 characters of a to z, 0 to 9, `_`, `.` and `-`. It is created if it is new.
        backend: String,
        /// Name under which its system messages appear.
        #[arg(long)]
        display_name: Option<String>,
        /// What the key allows, separated by commas. Default: what the replaced key allows, or everything.
        #[arg(long, value_delimiter = ',', value_parser = PossibleValuesParser::new(KeyScope::ALL.map(KeyScope::name)))]
        scopes: Option<Vec<String>>,
        /// Id of a key that then works for 24 more hours.
        #[arg(long, value_name = "KEY_ID")]
        replaces: Option<String>,
    },
    /// List the API keys of all backends.
    ListKeys,
    /// Revoke an API key and the tokens that it has signed, and pause the hooks that it has set.
    RevokeKey {
        /// Name of the backend.
        backend: String,
        /// Id of the key, from list-keys.
        key: String,
    },
    /// Delete the webhook and the message hook of a backend, for example after its key has leaked.
    DeleteHooks {
        /// Name of the backend.
        backend: String,
    },
    /// Make an account staff of a backend, which may then add it to its rooms.
    AddStaff {
        /// Name of the backend.
        backend: String,
        /// Name or id of the user.
        user: String,
    },
    /// Remove an account from the staff of a backend, and from all its rooms.
    RemoveStaff {
        /// Name of the backend.
        backend: String,
        /// Name or id of the user.
        user: String,
    },
    /// List all rooms, including deleted ones.
    ListRooms,
    /// Print the log of a room: one JSON object for each entry, including the sender's writer id and counter.
    ExportRoom {
        /// Id of the room.
        room: RoomId,
    },
    /// Make a member the owner of a room whose owners' accounts are all disabled or erased.
    SetOwner {
        /// Id of the room.
        room: RoomId,
        /// Name or id of the member.
        user: String,
    },
    /// Make a user the only owner of any room. The earlier owners become administrators of the room.
    TransferRoom {
        /// Id of the room.
        room: RoomId,
        /// Name or id of the user.
        user: String,
    },
    /// Make a user a member of a room.
    AddMember {
        /// Id of the room.
        room: RoomId,
        /// Name or id of the user.
        user: String,
    },
    /// Make a room read-only.
    ArchiveRoom {
        /// Id of the room.
        room: RoomId,
        /// Make it writable again.
        #[arg(long)]
        undo: bool,
    },
    /// Delete a room. Can't be undone.
    DeleteRoom {
        /// Id of the room.
        room: RoomId,
        /// Confirm the deletion.
        #[arg(long)]
        yes: bool,
    },
    /// Remove the messages and names of deleted rooms now, also of those that earlier releases have deleted. Can't be undone.
    PurgeRooms {
        /// Id of a deleted room. Default: all of them.
        room: Option<RoomId>,
        /// Confirm the purge.
        #[arg(long)]
        yes: bool,
    },
    /// Set how many messages of a room are kept, instead of the server's default. Without options: all.
    SetRetention {
        /// Id of the room.
        room: RoomId,
        /// Delete messages that are older than this many days.
        #[arg(long)]
        max_age_days: Option<u32>,
        /// Keep at least this many of the newest messages.
        #[arg(long)]
        max_entries: Option<u64>,
        /// Use the server's default again.
        #[arg(long, conflicts_with_all = ["max_age_days", "max_entries"])]
        default: bool,
    },
    /// Apply retention now: delete messages beyond its limits, in one room or in all.
    Retain {
        /// Id of the room.
        room: Option<RoomId>,
    },
    /// Confirm that the server's clock is right. Deletions for age wait for this, or for a week, after the first start and after the
    /// clock has moved ahead by more than a day.
    ConfirmTime {
        /// Today's date, such as 2026-12-24. The command fails if the server's clock shows another one.
        today: String,
    },
    /// Erase a user: disable the account, clear the profile and delete the content of all their messages. Can't be undone.
    EraseUser {
        /// Name or id of the user.
        user: String,
        /// Confirm the erasure.
        #[arg(long)]
        yes: bool,
    },
    /// Show which users' files take most space, and the totals.
    Files {
        /// Number of users.
        #[arg(long, default_value_t = 20)]
        limit: usize,
    },
    /// Delete stored bytes that belong to no file, and list files whose bytes are missing. Both can be after a restore.
    CleanFiles,
    /// Import users, rooms and messages from an export of Slack, Mattermost or Rookery. Run it again to continue, or to add what a newer
    /// export has. Only over the admin socket.
    Import(ImportArguments),
    /// Create the links with which people take over their imported accounts. Each is valid once, and for 14 days.
    ClaimLinks {
        /// Names or ids of users, whose earlier links end. Default: all unclaimed accounts without a valid link.
        #[serde(default)]
        users: Vec<String>,
        /// Mail each link to its user instead of printing it. Default users: all who have no valid link from a mail.
        #[arg(long)]
        #[serde(default)]
        mail: bool,
    },
    /// Write users, rooms, messages and files to a zip archive that `import` reads. It has no secrets. Only over the admin socket.
    Export(ExportArguments),
    /// Copy all data to an empty database and verify it. No server may use either. If interrupted, run it again to continue.
    CopyStore {
        /// Configuration file with the other database.
        to: PathBuf,
        /// Do nothing if this copy was completed before, even if servers have used it since.
        #[arg(long)]
        #[serde(default)]
        once: bool,
    },
    /// Copy the embedded database to a new file, also while the server runs, and people's files to a folder. The file contains every
    /// secret of the server.
    Backup(BackupArguments),
    /// Make a backup in backup.to now.
    BackUpNow,
    /// List the backups that servers have made by themselves, the oldest first.
    ListBackups {
        /// A folder, or s3://BUCKET/PREFIX. Default: backup.to, or else backup.restore_from.
        from: Option<String>,
    },
    /// Create the embedded database from a backup, copy people's files back, and sign everybody out. No server may run.
    Restore(RestoreArguments),
    /// Remove a problem that a restore or a snapshot has left in Health, after you have dealt with it.
    DismissProblem {
        /// Code of the problem.
        problem: RecoveryProblem,
    },
    /// Replace keys in the database by new ones, because their encryption secret is lost or they have leaked. Needs --offline. Can't
    /// be undone.
    DiscardKeys {
        /// Names of the keys. Default: those that can't be decrypted. The signing keys are always replaced.
        #[arg(value_parser = PossibleValuesParser::new(super::discard_keys::key_names()))]
        #[serde(default)]
        keys: Vec<String>,
        /// Confirm. Without it, the command says what would stop working.
        #[arg(long)]
        #[serde(default)]
        yes: bool,
    },
    /// Sign everybody out after a restore of ScyllaDB or Cassandra, or of a volume's snapshot. Devices keep their encryption keys. Needs --offline.
    ExpireSessions {
        #[command(flatten)]
        #[serde(skip)]
        replaced: Replaced,
    },
    /// Show the activity log, newest first: sign-ins, changes to rooms and roles, actions of administrators.
    Audit(ActivityFilter),
    /// Show the activity log with names of users and rooms, and readable times. Shows, for example, who has deleted a room.
    Activity {
        /// Only entries about this room, which may be deleted: its name or id.
        #[arg(long)]
        room: Option<String>,
        #[command(flatten)]
        filter: ActivityFilter,
    },
    /// Show the sockets of a user on all servers: round trip, what waits for them, last errors, and why earlier ones have closed.
    Sockets {
        /// Name or id of the user.
        user: String,
    },
    /// List the nodes of the cluster as this server sees them, with its cluster links to them and the state of the update.
    Nodes,
    /// Finalise the update now, even if it is held. Afterwards, the previous release can't start. Can't be undone.
    #[command(alias = "finalize-update")]
    FinaliseUpdate,
    /// Keep the update from being finalised automatically, so that you can still go back to the previous release.
    HoldUpdate {
        /// Let it be finalised automatically again.
        #[arg(long)]
        undo: bool,
    },
    /// Confirm that a server of the previous release has stopped, after it vanished without leaving. It no longer blocks the update.
    ConfirmStopped {
        /// Name of that server.
        node: String,
    },
    /// Show which node a room is placed on, and whether it is active on this server.
    Where {
        /// Id of the room.
        room: RoomId,
    },
    /// List the rooms that are active on this server.
    Rooms,
    /// Count the connected users of each node, or show which node manages the connections of one user.
    Users {
        /// Name or id of the user.
        user: Option<String>,
    },
    /// Draw a flame graph of where this server spends CPU time, and show its memory use. Only over the admin socket.
    Profile {
        /// Duration in seconds, 1 to 60.
        #[arg(long, default_value_t = 10, value_parser = value_parser!(u64).range(1..=60))]
        seconds: u64,
        #[command(flatten)]
        #[serde(skip)]
        drawing: Drawing,
    },
    /// Print what somebody needs who helps you from afar: versions, configuration, problems, state of the cluster, metrics. It
    /// contains no secrets, messages or users.
    SupportBundle,
    /// Stop this server as SIGTERM does: its rooms move to the other nodes first.
    Drain {
        /// Name of this server, as a safeguard against stopping another one.
        node: Option<String>,
    },
}

impl AdminRequest {
    /// The password that the command needs. It is no argument, because other users can see the arguments of a process.
    pub(crate) fn password(&mut self) -> Option<&mut NewPassword> {
        match self {
            Self::CreateUser { password, .. } | Self::ResetPassword { password, .. } => Some(password),
            _ => None,
        }
    }

    /// Whether the command makes sense before the first start of a server.
    pub(crate) fn may_create_database(&self) -> bool {
        matches!(
            self,
            Self::Import(ImportArguments { dry_run: false, undo: false, .. })
                | Self::SetupLink
                | Self::CreateUser { .. }
                | Self::CreateInvite { .. }
                | Self::CreateKey { .. }
        )
    }

    /// Whether the command leaves the database as it is, apart from an entry in the activity log.
    pub(crate) fn only_reads(&self) -> bool {
        matches!(
            self,
            Self::ListAdministrators
                | Self::ListUsers { .. }
                | Self::ListInvites
                | Self::ListKeys
                | Self::ListRooms
                | Self::ExportRoom { .. }
                | Self::Files { .. }
                | Self::Import(
                    ImportArguments { dry_run: true, .. } | ImportArguments { undo: true, yes: false, .. }
                )
                | Self::Export(_)
                | Self::Audit(_)
                | Self::Activity { .. }
                | Self::Sockets { .. }
                | Self::Nodes
                | Self::Where { .. }
                | Self::Rooms
                | Self::Users { .. }
                | Self::Profile { .. }
                | Self::SupportBundle
        )
    }

    /// Whether the command can take hours, and shows its progress.
    pub(crate) fn is_long(&self) -> bool {
        matches!(self, Self::Import(_) | Self::Export(_) | Self::BackUpNow)
    }

    /// Whether the command writes a file to standard output.
    pub(crate) fn takes_output(&self) -> bool {
        match self {
            Self::Backup(BackupArguments { file, .. }) | Self::Export(ExportArguments { file, .. }) => {
                is_pipe(file)
            }
            Self::Import(ImportArguments { write_plan: Some(file), .. }) => is_pipe(file),
            Self::Profile { drawing, .. } => !drawing.raw && is_pipe(&drawing.output),
            _ => false,
        }
    }

    /// Whether the command removes words from the search index.
    pub(crate) fn changes_index(&self) -> bool {
        matches!(
            self,
            Self::EraseUser { .. }
                | Self::PurgeRooms { .. }
                | Self::Import(ImportArguments { undo: true, .. })
        )
    }

    /// How to draw a flame graph, if the command draws one.
    pub(crate) fn drawing(&self) -> Option<&Drawing> {
        match self {
            Self::Profile { drawing, .. } => Some(drawing),
            _ => None,
        }
    }

    /// Whether the command is only allowed over the admin socket: profiling slows the server down and reveals its internals.
    /// Import and export name the server's files.
    pub(crate) fn is_local(&self) -> bool {
        matches!(self, Self::Profile { .. } | Self::Import(_) | Self::Export(_))
    }

    /// The path that the server opens for the command.
    pub(crate) fn path(&mut self) -> Option<&mut PathBuf> {
        match self {
            Self::Import(ImportArguments { path, .. }) | Self::Export(ExportArguments { file: path, .. }) => {
                Some(path).filter(|path| !is_pipe(path))
            }
            _ => None,
        }
    }
}

/// What to import, and how.
#[derive(Debug, Clone, Default, Args, Serialize, Deserialize)]
#[serde(default)]
pub(crate) struct ImportArguments {
    /// A zip archive, a folder or a file of JSON Lines, which the server has to be able to read. `-`: standard input.
    pub(crate) path: PathBuf,
    /// What has come from standard input.
    #[arg(skip)]
    #[serde(skip)]
    pub(crate) input: Option<Arc<File>>,
    /// Change nothing, and report what would happen.
    #[arg(long)]
    pub(crate) dry_run: bool,
    /// Download the files of which the archive has only URLs, as Slack's does.
    #[arg(long)]
    pub(crate) fetch_files: bool,
    /// Give a user of the archive an existing account, each by name or id. Can be repeated.
    #[arg(long, value_name = "THEIRS=OURS", value_parser = pair)]
    pub(crate) map: Vec<(String, String)>,
    /// Make public rooms private, so that only their members can read them.
    #[arg(long)]
    pub(crate) private: bool,
    /// A name for the system that the archive comes from. Imports with the same name continue each other, so give each Mattermost
    /// server its own. Default: "slack", "mattermost", or the name in the archive.
    #[arg(long, value_name = "NAME")]
    pub(crate) source: Option<String>,
    /// With --dry-run: write what each person and room will become to this new CSV file. `-`: standard output.
    #[arg(long, value_name = "FILE", requires = "dry_run", conflicts_with = "plan")]
    pub(crate) write_plan: Option<PathBuf>,
    /// Follow this plan, which --write-plan has written and you have edited. `-`: standard input, before a zip archive that comes from
    /// there too.
    #[arg(long, value_name = "FILE")]
    pub(crate) plan: Option<PathBuf>,
    /// The bytes of that plan.
    #[arg(skip)]
    #[serde(skip)]
    pub(crate) plan_content: Bytes,
    /// Their number, in a request whose body begins with them.
    #[arg(skip)]
    pub(crate) plan_length: usize,
    /// Confirm a plan that gives history more readers than it had.
    #[arg(long, requires = "plan")]
    pub(crate) allow_more_readers: bool,
    /// Make this room of the archive public with all its history, if that was public in the source. By name or id. Can be repeated.
    #[arg(long, value_name = "ROOM")]
    pub(crate) open: Vec<String>,
    /// Remove the rooms and the unclaimed accounts that the import of this archive has created. Without --yes, only say what would happen.
    #[arg(long, conflicts_with_all = ["fetch_files", "map", "private", "write_plan", "plan", "open"])]
    pub(crate) undo: bool,
    /// With --undo: delete the import's messages in this room of the archive and remove its members, although people have used it. By
    /// name or id. Can be repeated.
    #[arg(long, value_name = "ROOM", requires = "undo")]
    pub(crate) include: Vec<String>,
    /// Confirm --undo.
    #[arg(long, requires = "undo")]
    pub(crate) yes: bool,
}

fn pair(text: &str) -> Result<(String, String), &'static str> {
    let (theirs, ours) = text.rsplit_once('=').ok_or("expected THEIRS=OURS")?;
    Ok((theirs.trim().to_owned(), ours.trim().to_owned()))
}

/// What to export. Default: the whole server.
#[derive(Debug, Clone, Args, Serialize, Deserialize)]
pub(crate) struct ExportArguments {
    /// File to create. It must not exist, and the server has to be able to write there. `-`: standard output.
    pub(crate) file: PathBuf,
    /// Only the room with this id.
    #[arg(long, group = "scope")]
    pub(crate) room: Option<RoomId>,
    /// Only the users and rooms of the backend with this name.
    #[arg(long, group = "scope")]
    pub(crate) backend: Option<String>,
    /// Only the profile, messages and files of the user with this name or id.
    #[arg(long, group = "scope")]
    pub(crate) user: Option<String>,
}

/// Where a backup goes.
#[derive(Debug, Clone, Args, Serialize, Deserialize)]
pub(crate) struct BackupArguments {
    /// File to create. It must not exist. `-`: a tar archive with the database and people's files on standard output.
    pub(super) file: PathBuf,
    /// Folder for people's files. If it has those of an earlier backup, only new ones are copied. Default: FILE.files, unless they
    /// are in a bucket.
    #[arg(long, value_name = "FOLDER")]
    #[serde(default)]
    pub(super) files: Option<PathBuf>,
    /// Succeed although uploaded files can't be found.
    #[arg(long)]
    #[serde(default)]
    pub(super) allow_missing: bool,
}

/// What to restore, and how.
#[derive(Debug, Clone, Args, Serialize, Deserialize)]
pub(crate) struct RestoreArguments {
    /// The backup: a file, `-` for standard input, or a folder or bucket in the form of backup.restore_from.
    pub(super) file: PathBuf,
    /// Folder with people's files. Default: FILE.files
    #[arg(long, value_name = "FOLDER")]
    #[serde(default)]
    pub(super) files: Option<PathBuf>,
    #[command(flatten)]
    #[serde(skip)]
    pub(super) replaced: Replaced,
    /// Replace the database in the data folder, and repeat its revocations as --replaced does. It is kept there for 14 days.
    #[arg(long, group = "comparison")]
    #[serde(skip)]
    pub(super) in_place: bool,
    /// With --in-place: repeat nothing, because that database is unreadable, or an intruder has changed it.
    #[arg(long, requires = "in_place", conflicts_with = "except")]
    #[serde(skip)]
    pub(super) skip_revocations: bool,
    /// For a rollback: print the rights and protections that differ from those in this data folder, but repeat nothing, and migrate
    /// neither database.
    #[arg(long, value_name = "FOLDER", conflicts_with = "comparison")]
    #[serde(skip)]
    pub(super) compare_with: Option<PathBuf>,
    /// Succeed although uploaded files are missing or damaged.
    #[arg(long)]
    #[serde(skip)]
    pub(super) allow_missing: bool,
    /// Change nothing, and print the report. A server may be running.
    #[arg(long)]
    #[serde(skip)]
    pub(super) dry_run: bool,
}

/// Whose rooms, bots and webhooks go to whom.
#[derive(Debug, Clone, Args, Serialize, Deserialize)]
pub(crate) struct HandOverArguments {
    /// Name or id of the user who leaves.
    pub(super) user: String,
    /// Name or id of the recipient.
    pub(super) to: String,
    /// Keep all tokens, webhooks, commands and URLs working, although the user knows their secrets. Otherwise, both of the following
    /// options apply.
    #[arg(long)]
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub(super) keep_secrets: bool,
    /// Also with --keep-secrets: revoke the tokens of the bots, and switch outgoing webhooks and commands off, so that the user can't read
    /// on with them. That includes those of earlier hand-overs.
    #[arg(long)]
    #[serde(default)]
    pub(super) replace_secrets: bool,
    /// Also with --keep-secrets: give the incoming webhooks whose URLs the user has received new ones, and print them. Their senders need
    /// the new URLs.
    #[arg(long)]
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub(super) renew_urls: bool,
}

/// The database that a restore replaces.
#[derive(Debug, Clone, Default, Args)]
pub(crate) struct Replaced {
    /// Repeat the revocations, erasures and deletions since the backup, and take over what was granted since: passwords, roles,
    /// memberships, API keys and the tokens of bots. Don't use it if an intruder has changed the replaced database. PATH is the data
    /// folder that you have moved away, or a configuration file that names that database.
    #[arg(long, value_name = "PATH", group = "comparison")]
    pub(crate) replaced: Option<PathBuf>,
    /// Id of a user or room that stays as in the backup, for example because it was deleted by mistake. Can be repeated.
    #[arg(long, value_name = "ID", requires = "comparison")]
    pub(crate) except: Vec<RoomId>,
}

/// What to make of the samples of a profile.
#[derive(Debug, Clone, Default, Args)]
pub(crate) struct Drawing {
    /// File for the flame graph, an SVG image. `-`: standard output.
    #[arg(short, long, default_value = "flame.svg")]
    pub(crate) output: PathBuf,
    /// File with the program's symbols, if they are not in the program or beside it.
    #[arg(long, value_name = "FILE")]
    pub(crate) symbols: Option<PathBuf>,
    /// Print the samples and draw nothing, where the symbols are on another machine.
    #[arg(long, conflicts_with = "from")]
    pub(crate) raw: bool,
    /// Draw the samples in this file, printed with --raw, and ask no server. `-`: standard input.
    #[arg(long, value_name = "FILE")]
    pub(crate) from: Option<PathBuf>,
}

/// A password that debug output hides.
#[derive(Clone, Default, Serialize, Deserialize)]
#[serde(transparent)]
pub(crate) struct NewPassword(pub(crate) String);

impl fmt::Debug for NewPassword {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("NewPassword")
    }
}

/// A line of output.
#[derive(Debug, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub(crate) enum OutputLine {
    /// A result.
    Item(Value),
    /// The next bytes of a file for standard output, in base64.
    Bytes(String),
    /// How far a long command is, for people.
    Progress(String),
    /// The end: the command succeeded.
    Done(bool),
    /// The end: the command failed with this message.
    Error(String),
}

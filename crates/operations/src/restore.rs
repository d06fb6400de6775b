//! After a restore, gives everybody the rights and protections that they had before it, and reports where that is not possible.
//!
//! The restored database is compared with the one that it replaces. That finds changes for which the activity log has no entry, or no
//! longer has one. Secrets become those of the replaced database. Accounts and rooms that are newer than the backup stay lost.
//!
//! * what is repeated: this file for the server's own documents; `accounts` for users and bots; `rooms` for messages and webhooks;
//!   `members` for the members and settings of a room, on top of `logs`; `withdrawals` for profiles and reports; `imports` for lost and undone imports;
//!   `documents` for what follows from the declarations of their kinds;
//! * what is reported: `differences`, between the `facts` of both databases;
//! * `single_use`: what is left to do if there is no replaced database.

mod accounts;
pub(crate) mod differences;
mod documents;
mod facts;
mod imports;
mod logs;
mod members;
mod rooms;
mod single_use;
mod withdrawals;

use std::{
    collections::{BTreeMap, BTreeSet},
    sync::Arc,
};

use actors::{Clock, Rooms, SecureRandom};
use protocol::{ErrorCode, Millis, RoomId, UserId};
use store::{
    Store,
    rules::{
        notifications::fcm::FcmCredentials,
        programs::{backends::Backend, bots::is_bot, feed::FeedWebhook},
        recovery::restores,
    },
    traits::{
        accounts::SERVER_INVITES,
        documents::{Record, Records},
        members::InviteRecord,
        notifications::{BACKENDS_KEY, FILES_KEY, PUSH_KEY, SIGN_IN_KEY},
        paging::Pager,
        people::SERVER_REPORTS,
    },
};

pub use self::differences::Difference;
use crate::{
    account_states::AccountStates,
    administration::Administration,
    archives::Archives,
    credentials::secret::RandomSecret,
    deletion::Deletion,
    directory::Directory,
    error::Error,
    links::Links,
    provider_sessions::ProviderSessions,
    reports::Reports,
    scheduled::Scheduler,
    server_rights::{
        ServerRights,
        settings::{AdministrationRecord, Settings},
    },
    sessions::Sessions,
};

/// Accounts, rooms or members that are read at once.
const PAGE: usize = 500;

/// What was repeated, and what was not.
#[derive(Debug, Default)]
pub struct Revocations {
    /// How many changes of each kind, such as `erased_users`. `rookery admin` prints these names.
    pub repeated: BTreeMap<&'static str, u64>,
    /// What the operator has to do, such as the restrictions that rooms have refused, with the reasons.
    pub not_repeated: Vec<String>,
    /// The rights and protections that still differ from those in the replaced database.
    pub differences: Vec<Difference>,
}

/// One comparison.
struct Comparison<'a> {
    restored: &'a Restorer,
    replaced: &'a dyn Store,
    /// The ids of users and rooms that stay as they are in the backup.
    except: &'a [u128],
    /// The accounts that are newer than the backup.
    lost: Arc<BTreeSet<UserId>>,
    result: Revocations,
}

/// Repeats changes in a restored database.
pub struct Restorer {
    pub(crate) store: Arc<dyn Store>,
    pub(crate) rooms: Rooms,
    pub(crate) clock: Arc<dyn Clock>,
    pub(crate) random: Arc<dyn SecureRandom>,
    pub(crate) server_rights: Arc<ServerRights>,
    pub(crate) directory: Arc<Directory>,
    pub(crate) scheduled: Arc<Scheduler>,
    pub(crate) sessions: Arc<Sessions>,
    pub(crate) provider_sessions: Arc<ProviderSessions>,
    pub(crate) links: Arc<Links>,
    pub(crate) account_states: Arc<AccountStates>,
    pub(crate) reports: Arc<Reports>,
    pub(crate) deletion: Arc<Deletion>,
    pub(crate) administration: Arc<Administration>,
    pub(crate) archives: Arc<Archives>,
}

impl Restorer {
    /// Repeats the changes of rights and the deletions that `replaced` has, except for the rooms and users with these ids, and their
    /// bots. No server may run. It can be repeated.
    ///
    /// # Errors
    /// `conflict`, before anything has changed, unless `replaced` is a later state of this database.
    pub async fn repeat_revocations(
        &self,
        replaced: &dyn Store,
        except: &[u128],
    ) -> Result<Revocations, Error> {
        let mut with_bots = except.to_vec();
        for id in except {
            with_bots.extend(
                self.directory.bots_of(UserId::from_u128(*id)).await?.iter().map(|bot| bot.as_u128()),
            );
        }
        let mut comparison = Comparison {
            restored: self,
            replaced,
            except: &with_bots,
            lost: Arc::default(),
            result: Revocations::default(),
        };
        comparison.check_origin().await?;
        comparison.repeat_on_server().await?;
        Box::pin(comparison.prepare_accounts()).await?;
        Box::pin(comparison.mirror_server_documents()).await?;
        // Before the erasures, which visit the rooms of their users.
        Box::pin(comparison.repeat_in_rooms()).await?;
        Box::pin(comparison.repeat_for_accounts()).await?;
        Box::pin(comparison.find_differences()).await?;
        Ok(comparison.result)
    }

    /// The names of the bots whose tokens a restore has ended.
    pub async fn bots_needing_tokens(&self) -> Result<Vec<String>, Error> {
        let (mut names, mut pager) = (Vec::new(), Pager::default());
        while pager.has_more() {
            for account in pager.advance(self.store.all_users(pager.cursor(), PAGE).await?) {
                if is_bot(account.user)
                    && self.store.sign_ins(account.user).await?.iter().any(|token| token.expires_at == 0)
                {
                    names.push(account.name);
                }
            }
        }
        names.sort();
        Ok(names)
    }

    /// Whether the database was restored, and [`Self::finish`] has not been called since.
    pub async fn is_unfinished(&self) -> Result<bool, Error> {
        Ok(restores::is_unfinished(&*self.store).await?)
    }

    /// Notes that a restore is complete.
    pub async fn finish(&self) -> Result<(), Error> {
        Ok(restores::finish(&*self.store, self.clock.now()).await?)
    }
}

impl Comparison<'_> {
    /// Accounts are never deleted, so a later state has all of them. An earlier state would bring old passwords back.
    async fn check_origin(&self) -> Result<(), Error> {
        let mut pager = Pager::default();
        let times = last_action_of_a_user(self.replaced)
            .await?
            .zip(last_action_of_a_user(&*self.restored.store).await?);
        let mut is_later = times.is_none_or(|(replaced, restored)| replaced >= restored);
        while is_later && pager.has_more() {
            let accounts = pager.advance(self.restored.store.all_users(pager.cursor(), PAGE).await?);
            let ids = Vec::from_iter(accounts.iter().map(|account| account.user));
            is_later = self.replaced.users(&ids).await?.len() == ids.len();
        }
        let reason = "the replaced database is older than the backup, or belongs to another installation";
        is_later.then_some(()).ok_or_else(|| Error::new(ErrorCode::Conflict, reason))
    }

    /// A key may have been created since the backup, or deleted because it had leaked.
    async fn replace_server_keys(&self) -> Result<(), Error> {
        let store = &*self.restored.store;
        for name in [PUSH_KEY, FILES_KEY, BACKENDS_KEY, SIGN_IN_KEY] {
            let restored = store.server_key(name).await?;
            let later = match self.replaced.server_key(name).await? {
                Some(later) => later,
                // These are created again only when they are needed.
                None if restored.is_some() && [BACKENDS_KEY, SIGN_IN_KEY].contains(&name) => {
                    RandomSecret::<32>::random(&*self.restored.random).bytes().to_vec()
                }
                None => continue,
            };
            store.replace_server_key(name, restored.as_deref(), &later).await?;
        }
        let later = self.replaced.signing_keys().await?;
        for key in &later {
            store.put_signing_key(key).await?;
        }
        if let Some(oldest) = later.last() {
            store.delete_signing_keys_before(oldest.created_at).await?;
        }
        Ok(())
    }

    async fn repeat_on_server(&mut self) -> Result<(), Error> {
        self.replace_server_keys().await?;
        self.revoke_invites(SERVER_INVITES, false).await?;
        self.close_reports(SERVER_REPORTS).await?;
        self.update("backends", 0, |_, later: Backend| later).await?;
        self.update("webhooks", 0, |hook, later: FeedWebhook| FeedWebhook {
            receiver: later.receiver,
            set_by: later.set_by,
            ..hook
        })
        .await?;
        for backend in self.restored.store.records::<Backend>().list(0).await? {
            self.mirror("fcm_credentials", FcmCredentials::KIND, backend.key()).await?;
        }
        self.repeat_administration().await
    }

    async fn repeat_administration(&mut self) -> Result<(), Error> {
        let Some(later) =
            Records::<AdministrationRecord>::new(self.replaced).get(AdministrationRecord::KEY).await?
        else {
            return Ok(());
        };
        let (store, before) = (&*self.restored.store, self.restored.server_rights.administration().await?);
        let is_excepted = |user: &UserId| self.except.contains(&user.as_u128());
        let mut administrators = Vec::new();
        for user in later.administrators.into_iter().filter(|user| !is_excepted(user)) {
            administrators.extend(store.user(user).await?.map(|_| user));
        }
        administrators.extend(before.administrators.iter().copied().filter(is_excepted));
        let mut default_rooms = Vec::new();
        for &room in &later.settings.default_rooms {
            default_rooms.extend(store.room(room).await?.map(|_| room));
        }
        // The logo is a file, which may be newer than the backup.
        let Settings { name, colour, logo, .. } = before.settings.clone();
        let settings = Settings { name, colour, logo, default_rooms, ..later.settings };
        let take_over = |document: &mut AdministrationRecord| {
            document.administrators.clone_from(&administrators);
            (document.settings, document.setup_link) = (settings.clone(), later.setup_link);
            document.is_registration_chosen = later.is_registration_chosen;
            document.is_sso_binding = later.is_sso_binding;
            Ok(())
        };
        self.restored.server_rights.change_administration(take_over).await?;
        if self.restored.server_rights.administration().await? != before {
            self.count("administrators_and_settings");
        }
        Ok(())
    }

    /// Revokes the invitations that were revoked or used up, or `all`.
    async fn revoke_invites(&mut self, room: RoomId, all: bool) -> Result<(), Error> {
        let (store, now) = (&self.restored.store, self.restored.clock.now());
        let has_uses = |invite: &InviteRecord| !invite.revoked && uses_left(invite) != Some(0);
        let valid = self.replaced.invites(room, now).await?;
        for invite in store.invites(room, now).await? {
            let is_valid = valid.iter().any(|later| later.invite == invite.invite && has_uses(later));
            if has_uses(&invite) && (all || !is_valid) {
                store.revoke_invite(room, invite.invite).await?;
                self.count("revoked_invitations");
            }
        }
        Ok(())
    }

    /// Deletes the records of a parent that the replaced database lacks, and lets `merge` update the others from their later versions.
    async fn update<R: Record + PartialEq>(
        &mut self,
        what: &'static str,
        parent: u128,
        merge: impl Fn(R, R) -> R + Send + Sync,
    ) -> Result<(), Error> {
        let records = self.restored.store.records::<R>();
        for record in records.list_all(parent).await? {
            match Records::new(self.replaced)
                .get(record.key())
                .await?
                .map(|later| merge(record.clone(), later))
            {
                Some(merged) if merged == record => continue,
                Some(merged) => _ = records.change(record.key(), |_| Some(merged.clone())).await?,
                None => _ = records.delete(record.key()).await?,
            }
            self.count(what);
        }
        Ok(())
    }

    fn count(&mut self, what: &'static str) {
        *self.result.repeated.entry(what).or_default() += 1;
    }
}

/// `None` if the link has no limit.
fn uses_left(invite: &InviteRecord) -> Option<u32> {
    invite.max_uses.map(|most| most.saturating_sub(invite.uses))
}

/// Not of the operator, whose commands go on in the restored database.
async fn last_action_of_a_user(store: &dyn Store) -> Result<Option<Millis>, Error> {
    Ok(store
        .audit(None, PAGE)
        .await?
        .items
        .iter()
        .find(|record| record.actor.is_some())
        .map(|record| record.at))
}

//! After a restore, repeats what has taken access away or deleted data since the backup.
//!
//! The restored database is compared with the one that it replaces. That finds changes for which the activity log has no entry, or no
//! longer has one. Secrets become those of the replaced database. Accounts and rooms that are newer than the backup stay lost.
//!
//! * this file: the server's own documents; `accounts`: users and bots; `rooms`: members, messages and webhooks.

mod accounts;
mod rooms;

use std::collections::BTreeMap;

use protocol::{ErrorCode, Millis, RoomId, UserId};
use store::{
    Store,
    rules::programs::{backends::Backend, bots::is_bot, feed::FeedWebhook},
    traits::{
        accounts::SERVER_INVITES,
        documents::{Record, Records},
        members::InviteRecord,
        notifications::{BACKENDS_KEY, FILES_KEY, PUSH_KEY, SIGN_IN_KEY},
        paging::Pager,
    },
};

use crate::{
    auth::secret::RandomSecret,
    context::Operations,
    error::Error,
    server::settings::{Administration, Settings},
};

/// Accounts, rooms or members that are read at once.
const PAGE: usize = 500;

/// What was repeated.
#[derive(Debug, Default)]
pub struct Revocations {
    /// How many changes of each kind, such as `erased_users`. `rookery admin` prints these names.
    pub repeated: BTreeMap<&'static str, u64>,
    /// The changes that rooms have refused, with the reasons.
    pub not_repeated: Vec<String>,
}

/// One comparison.
struct Comparison<'a> {
    restored: &'a Operations,
    replaced: &'a dyn Store,
    /// The ids of users and rooms that stay as they are in the backup.
    except: &'a [u128],
    result: Revocations,
}

impl Operations {
    /// Repeats the revocations and deletions that `replaced` has, except for the rooms and users with these ids, and their bots. No
    /// server may run. It can be repeated.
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
            with_bots.extend(self.bots_of(UserId::from_u128(*id)).await?.iter().map(|bot| bot.as_u128()));
        }
        let mut comparison =
            Comparison { restored: self, replaced, except: &with_bots, result: Revocations::default() };
        comparison.check_origin().await?;
        comparison.repeat_on_server().await?;
        // Before the accounts: rooms refuse commands about bots whose owner has changed.
        comparison.repeat_in_rooms().await?;
        comparison.repeat_for_accounts().await?;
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
        Ok(())
    }

    async fn repeat_on_server(&mut self) -> Result<(), Error> {
        self.replace_server_keys().await?;
        self.revoke_invites(SERVER_INVITES, false).await?;
        self.update("backends", 0, |_, later: Backend| later).await?;
        self.update("webhooks", 0, |hook, later: FeedWebhook| FeedWebhook {
            receiver: later.receiver,
            ..hook
        })
        .await?;
        let Some(later) = Records::<Administration>::new(self.replaced).get(Administration::KEY).await?
        else {
            return Ok(());
        };
        let (before, except) = (self.restored.administration().await?, self.except);
        let restrict = |document: &mut Administration| {
            document
                .administrators
                .retain(|user| later.administrators.contains(user) || except.contains(&user.as_u128()));
            document.setup_link = later.setup_link;
            // The other settings name rooms and files, which may be newer than the backup.
            let Settings {
                registration,
                inviters,
                room_creators,
                bot_creators,
                second_factor,
                second_factor_since,
                sso_required_since,
                ..
            } = later.settings;
            document.settings = Settings {
                registration,
                inviters,
                room_creators,
                bot_creators,
                second_factor,
                second_factor_since,
                sso_required_since,
                ..document.settings.clone()
            };
            Ok(())
        };
        self.restored.change_administration(restrict).await?;
        if self.restored.administration().await? != before {
            self.count("administrators_and_settings");
        }
        Ok(())
    }

    /// Revokes the invitations that were revoked or used up, or `all`.
    async fn revoke_invites(&mut self, room: RoomId, all: bool) -> Result<(), Error> {
        let (store, now) = (&self.restored.store, self.restored.clock.now());
        let has_uses =
            |invite: &InviteRecord| !invite.revoked && invite.max_uses.is_none_or(|most| invite.uses < most);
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
        merge: fn(R, R) -> R,
    ) -> Result<(), Error> {
        let records = self.restored.records::<R>();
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

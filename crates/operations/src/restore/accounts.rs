//! Repeats what was done to accounts and to their credentials.

use std::collections::{BTreeMap, BTreeSet};

use actors::users::SignOutScope;
use protocol::{CloseCode, Millis, UserId};
use serde_json::{Map, Value, json};
use store::{
    Store,
    rules::{
        notifications::devices::Devices,
        programs::{
            backends::{BackendId, ExternalIdentity},
            bots::{Bot, BotToken, DeletedBot, OwnedBot, is_bot, owner_of},
            integrations::RecordId,
        },
        read_marks::{receipts, receipts::ReceiptConsent},
    },
    traits::{
        accounts::{AccountKind, AccountState, SignIn, UserRecord},
        documents::{DocumentKey, Record, Records},
        emails::confirmed_email,
        kinds::SLOTS,
        paging::Pager,
    },
};

use super::{Comparison, PAGE};
use crate::{
    audit::Action,
    directory::{identities::IdentityOwner, is_being_erased},
    error::Error,
    principal::Principal::Operator,
    provider_sessions::ProviderAccess,
    scheduled::Scheduled,
    sign_in::second_factor::record::SecondFactors,
};

/// The fields of a [`ProviderAccess`] that say which role and rooms a user has only because of their groups.
const GRANTS: [&str; 4] = ["wanted", "applied", "owned", "profiles"];

impl Comparison<'_> {
    /// What has to be done before the rooms are changed, and before any credentials are taken over.
    pub(super) async fn prepare_accounts(&mut self) -> Result<(), Error> {
        self.keep_out_newer_backend_users().await?;
        Box::pin(self.repeat_for_imports()).await?;
        self.find_lost_accounts().await?;
        let mut pager = Pager::default();
        while pager.has_more() {
            for account in pager.advance(self.restored.store.all_users(pager.cursor(), PAGE).await?) {
                let Some(later) = self.later_account(account.user).await? else { continue };
                Box::pin(self.enable(&account, &later)).await?;
                // A room removes a bot with its owner.
                if owner_of(self.replaced, account.user).await?.is_some()
                    && !self.keeps_its_owner(account.user).await?
                {
                    self.mirror("bots", Bot::KIND, (account.user.as_u128(), 0)).await?;
                }
            }
        }
        Ok(())
    }

    pub(super) async fn repeat_for_accounts(&mut self) -> Result<(), Error> {
        self.repeat_erasures_of_enabled_accounts().await?;
        let (mut pager, mut closed) = (Pager::default(), Vec::new());
        while pager.has_more() {
            for account in pager.advance(self.restored.store.all_users(pager.cursor(), PAGE).await?) {
                // Also for an erased user, whose erasure must not find the bots that were handed over.
                self.mirror_bots_of(account.user).await?;
                Box::pin(self.mirror_push_devices(account.user)).await?;
                let Some(later) = self.later_account(account.user).await? else { continue };
                if !later.is_erased() {
                    Box::pin(self.replace_credentials(&account, &later)).await?;
                    self.repeat_sign_outs(account.user).await?;
                    Box::pin(self.mirror_user_documents(account.user)).await?;
                    Box::pin(self.repeat_in_profile(&account, &later)).await?;
                }
                let is_erased = matches!(later.state, AccountState::Erasing | AccountState::Erased);
                if is_erased && !account.is_erased() || later.is_closed() && !account.is_closed() {
                    closed.push(later);
                }
            }
        }
        for later in closed {
            self.close(&later).await?;
        }
        self.mirror_mail_links().await?;
        self.delete_what_has_ended().await
    }

    async fn find_lost_accounts(&mut self) -> Result<(), Error> {
        let (mut lost, mut pager) = (BTreeSet::new(), Pager::default());
        while pager.has_more() {
            let accounts = pager.advance(self.replaced.all_users(pager.cursor(), PAGE).await?);
            let ids = Vec::from_iter(accounts.iter().map(|account| account.user));
            lost.extend(ids.iter().copied());
            for known in self.restored.store.users(&ids).await? {
                lost.remove(&known.user);
            }
        }
        self.lost = lost.into();
        Ok(())
    }

    /// Whether a bot was handed over to an account that is lost, and stays with its owner so that it can be handed over again. Not if
    /// that owner's erasure is repeated, which would erase the bot.
    async fn keeps_its_owner(&self, bot: UserId) -> Result<bool, Error> {
        if !owner_of(self.replaced, bot).await?.is_some_and(|later| self.lost.contains(&later)) {
            return Ok(false);
        }
        let Some(owner) = owner_of(&*self.restored.store, bot).await? else { return Ok(false) };
        Ok(self.account_afterwards(owner).await?.is_some_and(|account| !is_being_erased(&account)))
    }

    /// An account in the replaced database, unless it stays as it is in the backup.
    async fn later_account(&self, user: UserId) -> Result<Option<UserRecord>, Error> {
        Ok(self.replaced.user(user).await?.filter(|_| !self.except.contains(&user.as_u128())))
    }

    /// An account as it will be after the restore.
    pub(super) async fn account_afterwards(&self, user: UserId) -> Result<Option<UserRecord>, Error> {
        let Some(restored) = self.restored.store.user(user).await? else { return Ok(None) };
        Ok(self.later_account(user).await?.or(Some(restored)))
    }

    /// Also takes an account from one closed state to another. An erasure that the backup shows as unfinished goes on.
    async fn enable(&mut self, account: &UserRecord, later: &UserRecord) -> Result<(), Error> {
        use AccountState::{Active, Deleted, Disabled, Erased, Suspended};
        let (user, from) = (account.user, account.state);
        match (from, later.state) {
            (Disabled | Erased, Active | Suspended) | (Suspended, Active) => {
                self.restored.provider_sessions.restart_grace_period(user).await?;
                self.restored.account_states.store_state(user, &[from], Active).await?;
                self.count("enabled_users");
            }
            (Erased, to @ Disabled) | (Disabled, to @ Deleted) => {
                self.restored.store.change_state(user, from, to).await?;
                self.count("disabled_users");
            }
            _ => {}
        }
        Ok(())
    }

    /// Once an erased account is enabled again, only the activity log shows its erasure.
    async fn repeat_erasures_of_enabled_accounts(&mut self) -> Result<(), Error> {
        let store = &*self.restored.store;
        for (user, _) in &erasures(self.replaced).await? - &erasures(store).await? {
            let is_enabled = self.replaced.user(user).await?.is_some_and(|later| !later.is_erased());
            if is_enabled && !self.except.contains(&user.as_u128()) && store.user(user).await?.is_some() {
                // The erasure has not reached the bots that were handed over before it.
                for bot in self.restored.directory.bots_of(user).await? {
                    if self.replaced.user(bot).await?.is_some_and(|later| !later.is_erased()) {
                        self.restored
                            .store
                            .records::<OwnedBot>()
                            .delete(OwnedBot { owner: user, bot }.key())
                            .await?;
                    }
                }
                self.restored.deletion.start_erasure(Operator, user, &()).await?;
                store.change_state(user, AccountState::Erased, AccountState::Active).await?;
                self.count("erased_users");
            }
        }
        Ok(())
    }

    /// A backend's token creates its user, so one who is disabled or erased needs an account to stay out.
    async fn keep_out_newer_backend_users(&mut self) -> Result<(), Error> {
        let (store, mut pager) = (&*self.restored.store, Pager::default());
        while pager.has_more() {
            for later in pager.advance(self.replaced.all_users(pager.cursor(), PAGE).await?) {
                if later.is_closed()
                    && BackendId::of_user(later.user).is_some()
                    && store.user(later.user).await?.is_none()
                {
                    for identity in
                        Records::<ExternalIdentity>::new(self.replaced).list(later.user.as_u128()).await?
                    {
                        self.restored.store.records().create(&identity).await?;
                    }
                    store.create_user(&later).await?;
                    self.count(if later.is_erased() { "erased_users" } else { "disabled_users" });
                }
            }
        }
        Ok(())
    }

    async fn close(&mut self, later: &UserRecord) -> Result<(), Error> {
        self.count(if later.is_erased() { "erased_users" } else { "disabled_users" });
        if matches!(later.state, AccountState::Erasing | AccountState::Erased) {
            self.restored.deletion.erase_user(Operator, later.user, &()).await
        } else if is_bot(later.user) {
            // A bot that is switched off keeps its tokens.
            Ok(self
                .restored
                .store
                .change_state(later.user, AccountState::Active, later.state)
                .await
                .map(drop)?)
        } else {
            self.restored.administration.disable_account(Operator, later.user).await
        }
    }

    async fn replace_credentials(&mut self, account: &UserRecord, later: &UserRecord) -> Result<(), Error> {
        let (store, user) = (&*self.restored.store, account.user);
        if account.password_hash != later.password_hash {
            store.set_password(user, &later.password_hash).await?;
            self.count("changed_passwords");
        }
        if account.name != later.name && store.rename_user(user, &later.name).await? {
            self.count("renamed_users");
        }
        if account.kind != later.kind && later.kind.is_person() {
            store.set_kind(user, later.kind).await?;
            self.count(if later.kind == AccountKind::Guest { "guests" } else { "former_guests" });
        }
        if (account.state, later.state) == (AccountState::Active, AccountState::Suspended) {
            store.change_state(user, account.state, later.state).await?;
            self.count("suspended_users");
        }
        // Whoever has the old address could reset the password.
        let email = confirmed_email(self.replaced, later).await?;
        if email != confirmed_email(store, account).await? {
            store.remove_email(user).await?;
            if let Some(email) = email {
                store.confirm_email(user, &email).await?;
            }
            self.count("changed_addresses");
        }
        if account.protected || later.protected {
            self.replace_sign_in_methods(user).await?;
            store.set_protected(user, later.protected).await?;
        }
        self.mirror_blocks(user).await?;
        let consent = ReceiptConsent { user }.key();
        if Records::<ReceiptConsent>::new(self.replaced).get(consent).await?.is_none()
            && self.restored.store.records::<ReceiptConsent>().delete(consent).await?
        {
            store.change_preferences(user, &[(receipts::PREFERENCE.to_owned(), None)].into()).await?;
            self.count("read_receipts");
        }
        // What was changed or cancelled must not be sent as it was.
        self.update("scheduled_items", user.as_u128(), |_, later: Scheduled| later).await?;
        self.restored.scheduled.enqueue_scheduled_again(user).await
    }

    async fn replace_sign_in_methods(&mut self, user: UserId) -> Result<(), Error> {
        let id = user.as_u128();
        for store in [&*self.restored.store, self.replaced] {
            for ExternalIdentity { issuer, subject, .. } in Records::new(store).list(id).await? {
                self.mirror("sign_in_methods", IdentityOwner::KIND, IdentityOwner::key_of(&issuer, &subject))
                    .await?;
            }
        }
        for kind in [SecondFactors::KIND, ExternalIdentity::KIND] {
            for key in self.keys_in_either(kind, id).await? {
                self.mirror("sign_in_methods", kind, key).await?;
            }
        }
        self.restored.provider_sessions.copy_sign_out_time(self.replaced, user).await?;
        self.mirror_grants(id).await
    }

    /// A role or a room that a group has granted since the backup must still be taken away with that group.
    async fn mirror_grants(&self, id: u128) -> Result<(), Error> {
        let store = &*self.restored.store;
        let key = DocumentKey { kind: ProviderAccess::KIND.name, parent: id % SLOTS, id };
        let parse = |json: &str| serde_json::from_str::<Map<String, Value>>(json).ok();
        let Some(mut later) = self.replaced.document(key).await?.as_deref().and_then(parse) else {
            return Ok(());
        };
        let old = store.document(key).await?;
        let mut merged = old.as_deref().and_then(parse).unwrap_or_else(|| {
            let mut without_sessions = later.clone();
            without_sessions.insert("sessions".to_owned(), json!([]));
            without_sessions.remove("grace");
            without_sessions
        });
        for field in GRANTS {
            merged.remove(field);
            merged.extend(later.remove_entry(field));
        }
        if old.as_deref().and_then(parse).as_ref() != Some(&merged) {
            store.replace_document(key, old.as_deref(), &Value::Object(merged).to_string(), None).await?;
        }
        Ok(())
    }

    async fn mirror_blocks(&self, user: UserId) -> Result<(), Error> {
        let store = &*self.restored.store;
        let known = BTreeSet::from_iter(store.blocked_by(user).await?);
        let later = BTreeSet::from_iter(self.replaced.blocked_by(user).await?);
        for &other in known.difference(&later) {
            store.unblock(user, other).await?;
        }
        for &other in later.difference(&known) {
            if store.user(other).await?.is_some() {
                store.block(user, other).await?;
            }
        }
        Ok(())
    }

    /// Revokes the sessions that were revoked, and gives a bot the tokens that it had last.
    async fn repeat_sign_outs(&mut self, user: UserId) -> Result<(), Error> {
        let store = &*self.restored.store;
        let mut later: BTreeMap<_, _> = self
            .replaced
            .sign_ins(user)
            .await?
            .into_iter()
            .map(|session| (session.device, session))
            .collect();
        // Its later tokens belong to the lost account.
        let keeps_its_owner = self.keeps_its_owner(user).await?;
        if keeps_its_owner {
            later.clear();
        }
        for SignIn { device, tokens, .. } in store.sign_ins(user).await? {
            match later.remove(&device) {
                Some(token) if is_bot(user) => {
                    _ = store
                        .rotate_tokens(
                            device,
                            tokens.current,
                            token.tokens,
                            token.last_used_at,
                            token.expires_at,
                        )
                        .await?
                }
                Some(_) => {}
                None => {
                    self.restored
                        .sessions
                        .revoke_sessions(user, SignOutScope::Device(device), CloseCode::SignedOut)
                        .await?;
                    self.count("revoked_sessions");
                }
            }
        }
        if is_bot(user) && !keeps_its_owner {
            for token in later.values() {
                store.create_sign_in(token).await?;
            }
            for kind in [Bot::KIND, BotToken::KIND] {
                for key in self.keys_in_either(kind, user.as_u128()).await? {
                    self.mirror("bots", kind, key).await?;
                }
            }
        }
        Ok(())
    }

    /// A user who stays as in the backup loses their devices, which may have other users by now.
    async fn mirror_push_devices(&mut self, user: UserId) -> Result<(), Error> {
        if BackendId::of_user(user).is_none() {
            return self.end_taken_subscriptions(user).await;
        }
        let (devices, now) = (Devices(&*self.restored.store), self.restored.clock.now());
        let mut later = Devices(self.replaced).of(user, now).await?;
        later.retain(|_| !self.except.contains(&user.as_u128()));
        if devices.of(user, now).await? != later {
            devices.remove_all(user).await?;
            for device in later.iter().rev() {
                devices.register(user, device).await?;
            }
            self.count("push_devices");
        }
        Ok(())
    }

    /// A browser that another user has registered since the backup must not get this user's notifications again.
    async fn end_taken_subscriptions(&mut self, user: UserId) -> Result<(), Error> {
        let store = &*self.restored.store;
        for old in store.push_subscriptions(user).await? {
            if Devices(self.replaced).is_taken_from(user, RecordId::from_bytes(old.id)).await? {
                store.delete_push_subscription(user, old.device, old.id).await?;
                self.count("push_devices");
            }
        }
        Ok(())
    }

    async fn mirror_bots_of(&mut self, owner: UserId) -> Result<(), Error> {
        for kind in [OwnedBot::KIND, DeletedBot::KIND] {
            for key @ (_, bot) in self.keys_in_either(kind, owner.as_u128()).await? {
                let is_known = self.restored.store.user(UserId::from_u128(bot)).await?.is_some();
                if is_known
                    && !self.except.contains(&bot)
                    && !self.keeps_its_owner(UserId::from_u128(bot)).await?
                {
                    self.mirror("bots", kind, key).await?;
                }
            }
        }
        Ok(())
    }

    /// That includes the reset links of administrators.
    async fn mirror_mail_links(&self) -> Result<(), Error> {
        let (store, now) = (&*self.restored.store, self.restored.clock.now());
        for (hash, _) in store.all_mail_links().await? {
            if self.replaced.mail_link(hash, 0).await?.is_none() {
                store.take_mail_link(hash).await?;
            }
        }
        for (hash, user) in self.replaced.all_mail_links().await? {
            if !self.except.contains(&user.as_u128())
                && store.user(user).await?.is_some()
                && store.mail_link(hash, 0).await?.is_none()
                && let Some(link) = self.replaced.mail_link(hash, now).await?
            {
                store.put_mail_link(hash, &link).await?;
            }
        }
        Ok(())
    }
}

/// Who was erased when, according to the activity log.
async fn erasures(store: &dyn Store) -> Result<BTreeSet<(UserId, Millis)>, Error> {
    let (mut found, mut pager) = (BTreeSet::new(), Pager::default());
    while pager.has_more() {
        let records = pager.advance(store.audit(pager.cursor(), PAGE).await?);
        let erasures = records.iter().filter(|record| record.action == Action::AccountErased.name());
        found.extend(erasures.filter_map(|record| Some((record.subject.parse().ok()?, record.at))));
    }
    Ok(found)
}

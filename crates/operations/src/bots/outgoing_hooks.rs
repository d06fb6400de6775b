//! Outgoing webhooks: programs that get the entries of a room. The crate `integrations` delivers them.

use integrations::{Integrations, receivers::host_of};
use protocol::{ErrorCode, Kind, RoomId, UserId, entry::Durability, moderation};
use store::{
    rules::programs::integrations::{EventFormat, HookState, ListedHook, OutgoingHook, RecordId},
    traits::documents::{MAX_DOCUMENTS, Record},
};

use crate::{
    audit::Action,
    bots::{Bots, room_integrations::switched_off},
    error::Error,
    principal::SignedIn,
    receivers::ReceiverWish,
    room_access::RoomAccess,
    validate::Validator,
};

/// Most outgoing webhooks that one person has made, and of the server. Each node reads the list of all at once.
const PER_MAKER: usize = 100;
const PER_SERVER: usize = MAX_DOCUMENTS - 1_000;

/// A new outgoing webhook.
pub struct OutgoingHookWish {
    /// Where its program is.
    pub url: String,
    /// The kinds of entries that it gets; messages and replies by default.
    pub events: Option<Vec<Kind>>,
    /// The form of the requests.
    pub format: Option<EventFormat>,
    /// Signs the requests; random by default.
    pub secret: Option<String>,
}

impl Bots {
    /// Creates an outgoing webhook, which gets the entries from now on.
    pub async fn create_outgoing_hook(
        &self,
        caller: SignedIn,
        room: RoomId,
        wish: OutgoingHookWish,
        integrations: &Integrations,
    ) -> Result<OutgoingHook, Error> {
        let (mut rules, format) = (Validator::default(), wish.format.unwrap_or_default());
        let receiver = ReceiverWish::new(&mut rules, &integrations.receivers, &wish.url, wish.secret)
            .receiver(None, &*self.random);
        let events = events(&mut rules, wish.events, format);
        rules.finish()?;
        if self.room_for_integration::<OutgoingHook>(room, caller.user).await?.durability
            != Durability::Durable
        {
            return Err(Error::new(ErrorCode::Invalid, "an ephemeral room has no log to deliver from"));
        }
        let hook = OutgoingHook {
            room,
            id: RecordId::from_u128(self.random.bits()),
            receiver,
            events,
            format,
            created_by: caller.user,
            created_at: self.clock.now(),
            state: HookState::Active,
            after: self.rooms.page(caller.user, room, None, 1).await?.head,
            failures: 0,
            deliveries: Vec::new(),
            switched_off: false,
            first_creator: None,
        };
        self.store_integration(&hook, room, None).await?;
        if let Err(error) = self
            .quotas
            .create_within_limit(&ListedHook::of(&hook, 0), |all| check_count(all, caller.user))
            .await
        {
            self.store.records::<OutgoingHook>().delete(hook.key()).await?;
            return Err(error);
        }
        integrations.outgoing.list_changed();
        let detail = format!("{room} {}", host_of(&hook.receiver));
        self.audit.record(caller.action(Action::OutgoingHookCreated, hook.id).with_detail(detail)).await;
        Ok(hook)
    }

    /// The outgoing webhooks of a room, the oldest first.
    pub async fn outgoing_hooks(&self, room: RoomId) -> Result<Vec<OutgoingHook>, Error> {
        let mut hooks = self.store.records::<OutgoingHook>().list(room.as_u128()).await?;
        hooks.sort_by_key(|hook| hook.created_at);
        Ok(hooks)
    }

    /// Lets a webhook of the caller try again now.
    pub async fn resume_outgoing_hook(
        &self,
        caller: SignedIn,
        access: RoomAccess,
        id: RecordId,
        integrations: &Integrations,
    ) -> Result<(), Error> {
        let room = access.id();
        access.not_encrypted("webhooks")?;
        let resumed = |hook: Option<OutgoingHook>| {
            let own = hook.filter(|hook| hook.created_by == caller.user)?;
            Some(OutgoingHook { state: HookState::Active, failures: 0, ..own })
        };
        let hook = self
            .store
            .records()
            .change((room.as_u128(), id.as_u128()), resumed)
            .await?
            .ok_or_else(no_such_hook)?;
        if hook.switched_off {
            return Err(switched_off());
        }
        // The room's server notices the new count, and tries again.
        let listed = |before: Option<ListedHook>| {
            Some(ListedHook::of(&hook, before.map_or(0, |before| before.resumed + 1)))
        };
        self.store.records().change(ListedHook::of(&hook, 0).key(), listed).await?;
        integrations.outgoing.list_changed();
        Ok(())
    }

    /// Deletes an outgoing webhook.
    pub async fn delete_outgoing_hook(
        &self,
        caller: SignedIn,
        room: RoomId,
        id: RecordId,
        integrations: &Integrations,
    ) -> Result<(), Error> {
        let hooks = self.store.records::<OutgoingHook>();
        let hook = hooks.get((room.as_u128(), id.as_u128())).await?.ok_or_else(no_such_hook)?;
        hooks.delete(hook.key()).await?;
        self.audit.record(caller.action(Action::OutgoingHookDeleted, id).with_detail(room)).await;
        self.store.records::<ListedHook>().delete(ListedHook::of(&hook, 0).key()).await?;
        integrations.outgoing.list_changed();
        Ok(())
    }
}

fn check_count(all: &[ListedHook], maker: UserId) -> Result<(), Error> {
    let own = all.iter().filter(|hook| hook.created_by == maker).count();
    Error::limit(own, PER_MAKER, format!("you can have {PER_MAKER} outgoing webhooks"))?;
    Error::limit(all.len(), PER_SERVER, format!("this server can have {PER_SERVER} outgoing webhooks"))
}

fn events(rules: &mut Validator, chosen: Option<Vec<Kind>>, format: EventFormat) -> Vec<Kind> {
    let mut events =
        chosen.filter(|chosen| !chosen.is_empty()).unwrap_or_else(|| vec![Kind::Message, Kind::Reply]);
    events.sort_by(|one, other| one.as_str().cmp(other.as_str()));
    events.dedup();
    let is_known = |kind: &Kind| !matches!(kind, Kind::Other(_)) || moderation::is_for_administrators(kind);
    rules.require(events.iter().all(is_known), "events", "must name kinds of entries, such as message");
    let is_possible = format != EventFormat::Slack || events.iter().all(Kind::is_message);
    rules.require(is_possible, "events", "only message and reply exist in Slack's format");
    events
}

fn no_such_hook() -> Error {
    Error::new(ErrorCode::NotFound, "no such webhook")
}

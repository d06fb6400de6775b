//! What follows from the kind and the state of an account: whether it may act, may receive, and lends its rights to what it has issued.
//!
//! Everything asks at the time of use. So a new state takes effect with its one write, even if the server crashes right afterwards.

use protocol::UserId;
use serde::{Deserialize, Serialize};

use crate::{
    Store, StoreError,
    rules::programs::integrations::RecordId,
    traits::{
        accounts::{AccountKind, AccountState, UserRecord},
        documents::{Record, Records},
        kinds::kind,
    },
};

impl AccountKind {
    /// Whether such users know only their own rooms and the people in them.
    pub const fn is_restricted(self) -> bool {
        matches!(self, Self::Guest | Self::BackendUser)
    }

    /// Whether such accounts belong to people, and not to programs.
    pub const fn is_person(self) -> bool {
        matches!(self, Self::Member | Self::Guest | Self::BackendUser)
    }
}

impl UserRecord {
    /// Whether its requests and connections are accepted.
    pub fn may_act(&self) -> bool {
        self.state == AccountState::Active && (self.kind.is_person() || self.kind == AccountKind::Bot)
    }

    /// Whether it is told of messages: by push, by mail, or by way of its backend.
    pub fn may_receive(&self) -> bool {
        self.state == AccountState::Active && self.kind.is_person()
    }

    /// Whether searches offer it to other users.
    pub fn is_offered(&self) -> bool {
        self.may_act() && self.kind != AccountKind::BackendUser
    }

    /// Whether it is out of use, and its user can't change that by signing in.
    pub const fn is_closed(&self) -> bool {
        match self.state {
            AccountState::Active | AccountState::Suspended => false,
            AccountState::Disabled | AccountState::Deleted | AccountState::Erasing | AccountState::Erased => {
                true
            }
        }
    }

    /// Whether others can start a conversation with it, or add it to a room. A suspended user may just be on holiday.
    pub fn may_be_invited(&self) -> bool {
        self.may_act() || self.state == AccountState::Suspended
    }
}

/// Something that works with the rights of the user who has issued it. An incoming webhook does not: it reads nothing, and outlasts
/// a suspension.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Issued {
    /// The tokens of this bot.
    Bot(UserId),
    /// The outgoing webhook with this id.
    OutgoingWebhook(RecordId),
    /// The command that this bot answers for. Its program receives what users type.
    Command(UserId),
    /// An invitation link to a room or to the server.
    Invitation,
    /// An administrator's link to reset another user's password.
    ResetLink,
}

/// Whether something that a user has issued works.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Validity {
    /// It works.
    Valid,
    /// It works again when the suspension of that user is lifted.
    Paused,
    /// It does not work.
    Invalid,
}

/// An administrator's decision that a bot, webhook or command keeps working while its owner is suspended.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Exemption {
    /// The owner. After a hand-over, the exemption does not apply to the new one.
    pub owner: UserId,
    /// The id of the webhook, or of the bot.
    pub id: RecordId,
}

impl Record for Exemption {
    kind! {
        name: "exemption", owner: User, retention: Permanent, since: V0_3, other_users: IdsStay,
        restore: Mirror("exemptions"), archive: Omitted("the owners, tokens and positions of bots"),
    }

    fn key(&self) -> (u128, u128) {
        (self.owner.as_u128(), self.id.as_u128())
    }
}

impl Issued {
    /// Whether it works now. That takes one read, and two for a suspended `issuer`.
    ///
    /// # Errors
    /// When the store fails.
    pub async fn validity(self, store: &dyn Store, issuer: UserId) -> Result<Validity, StoreError> {
        let account = store.user(issuer).await?;
        Ok(match account.filter(|account| !account.is_closed() && self.is_possible_for(account.kind)) {
            None => Validity::Invalid,
            Some(account)
                if account.state == AccountState::Active || self.is_exempt(store, issuer).await? =>
            {
                Validity::Valid
            }
            Some(_) => Validity::Paused,
        })
    }

    /// Whether its [`Self::validity`] is [`Validity::Valid`].
    ///
    /// # Errors
    /// When the store fails.
    pub async fn is_valid(self, store: &dyn Store, issuer: UserId) -> Result<bool, StoreError> {
        Ok(self.validity(store, issuer).await? == Validity::Valid)
    }

    /// Whether it has an [`Exemption`].
    ///
    /// # Errors
    /// When the store fails.
    pub async fn is_exempt(self, store: &dyn Store, issuer: UserId) -> Result<bool, StoreError> {
        let id = match self {
            Self::Bot(bot) | Self::Command(bot) => bot.as_u128(),
            Self::OutgoingWebhook(id) => id.as_u128(),
            Self::Invitation | Self::ResetLink => return Ok(false),
        };
        Ok(Records::<Exemption>::new(store).get((issuer.as_u128(), id)).await?.is_some())
    }

    /// A guest keeps only what can't reach beyond their own rooms.
    const fn is_possible_for(self, kind: AccountKind) -> bool {
        match self {
            Self::OutgoingWebhook(_) | Self::Command(_) => true,
            Self::Bot(_) | Self::Invitation | Self::ResetLink => !kind.is_restricted(),
        }
    }
}

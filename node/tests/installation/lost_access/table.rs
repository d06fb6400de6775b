//! The ways to lose access, what a user can hold, and what the manual promises for each pair.

/// Declares an enum with a list of its variants, so that none can be left out.
macro_rules! listed {
    ($(#[$doc:meta])* enum $name:ident { $($(#[$variant_doc:meta])* $variant:ident,)* }) => {
        $(#[$doc])*
        #[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
        pub(super) enum $name { $($(#[$variant_doc])* $variant,)* }

        impl $name {
            pub(super) const ALL: &[Self] = &[$(Self::$variant),*];
        }
    };
}

listed! {
    /// What happens to a user. Those that wait for the provider come first, to save time.
    enum Loss {
        /// The provider has disabled the user, which looks like the end of a session.
        GracePeriodOver,
        /// The user has left the group that the provider admits.
        NoLongerAdmitted,
        /// By an administrator.
        Suspended,
        /// The user has signed in again on another device.
        SuspendedAndBack,
        /// The control for users of a provider.
        NothingAtProvider,
        /// The control for users with a password.
        Nothing,
        /// From the staff of a backend.
        StaffRemoved,
        SignedOutBySelf,
        SignedOutByAdmin,
        PasswordReset,
        ServerRoleRemoved,
        /// An administrator can't be a guest, so the user loses that role first.
        MadeGuest,
        GuestAndBack,
        Disabled,
        /// The user is enabled, signs in on another device, and resumes their webhooks.
        DisabledAndBack,
        Erased,
        /// A hand-over without options.
        HandedOver,
        /// A hand-over that keeps the secrets, on request.
        SecretsKept,
        RoomRoleRemoved,
        Left,
        Kicked,
        Banned,
        /// From the room, by an administrator of the server.
        RemovedByAdmin,
        RoomDeleted,
        /// The control for users of a backend.
        NothingAtBackend,
        RemovedByBackend,
        DisabledByBackend,
        ErasedByBackend,
    }
}

listed! {
    /// What a user has from before the loss, in the order in which it is tried.
    enum Holding {
        Ticket,
        AccessToken,
        RefreshToken,
        ApprovedDeviceCode,
        /// For adding a second factor.
        SetupToken,
        /// For the download of their own data.
        ExportLink,
        AdministratorRole,
        /// Reading a message that was sent after the loss.
        History,
        /// A connection on which the room is open.
        Socket,
        /// A connection whose view has the room and its messages.
        View,
        /// Reading the answers to a command that the user has run.
        LateAnswer,
        FileUrl,
        /// Reading a backend's room as its staff.
        CustomerRoom,
        /// Being added to a room by that backend.
        Assignment,
        BotToken,
        BotHistory,
        BotSocket,
        BotFileUrl,
        /// A streamed message that the bot has started.
        BotStream,
        ExemptBotToken,
        Command,
        ExemptCommand,
        IncomingWebhook,
        RoomInvitation,
        ServerInvitation,
        /// Being offered in a search for users.
        SearchResult,
        /// A message that comes due after the loss.
        ScheduledMessage,
        PushSubscription,
        /// An app that gets notifications through FCM.
        PushApp,
        OutgoingWebhook,
        ExemptWebhook,
        /// For the password of another user.
        IssuedResetLink,
        /// A mailed link that confirms an e-mail address.
        ConfirmationLink,
        /// The password, the account at the provider, or a token from the backend.
        Login,
        /// From the operator.
        SignInLink,
        /// For the user's own password, from an administrator.
        ReceivedResetLink,
        /// For the user's own password, by mail.
        MailedResetLink,
        /// Mails about unread messages.
        Digest,
    }
}

/// The state of a user's e-mail address. Nobody can have the holdings of both at once, so each loss happens to two users.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Email {
    Unconfirmed,
    Confirmed,
}

impl Holding {
    pub(super) const fn needs(self) -> Email {
        if matches!(self, Self::MailedResetLink | Self::Digest) {
            Email::Confirmed
        } else {
            Email::Unconfirmed
        }
    }
}

/// Whether a holding works after a loss.
type Expected = Option<bool>;

const OK: Expected = Some(true);
const NO: Expected = Some(false);
/// Such a user can't have the holding.
const NA: Expected = None;

/// [`expected`] says which holdings each column is for. `_x` means exempt from suspension.
#[rustfmt::skip]
const fn row(loss: Loss) -> [Expected; 18] {
    match loss {
        //                          session room admin login link reset bot reads bot_x hook hook_x cmd cmd_x alert invite issued found digest
        Loss::GracePeriodOver   => [NO,     NO,  NO,   NO,   OK,  NA,   NO, NO,   OK,   NO,  OK,    NO, OK,   OK,   NO,    NO,    NO,   NO],
        Loss::NoLongerAdmitted  => [NO,     NO,  NO,   NO,   OK,  NA,   NO, NO,   OK,   NO,  OK,    NO, OK,   OK,   NO,    NO,    NO,   NO],
        Loss::Suspended         => [NO,     NO,  NO,   OK,   OK,  NA,   NO, NO,   OK,   NO,  OK,    NO, OK,   OK,   NO,    NO,    NO,   NO],
        Loss::SuspendedAndBack  => [NO,     NO,  NO,   OK,   OK,  NA,   OK, OK,   OK,   OK,  OK,    OK, OK,   OK,   OK,    OK,    OK,   OK],
        Loss::NothingAtProvider => [OK,     OK,  OK,   OK,   OK,  NA,   OK, OK,   OK,   OK,  OK,    OK, OK,   OK,   OK,    OK,    OK,   OK],
        Loss::Nothing           => [OK,     OK,  OK,   OK,   OK,  OK,   OK, OK,   OK,   OK,  OK,    OK, OK,   OK,   OK,    OK,    OK,   OK],
        Loss::StaffRemoved      => [OK,     OK,  OK,   OK,   OK,  OK,   OK, OK,   OK,   OK,  OK,    OK, OK,   OK,   OK,    OK,    OK,   OK],
        Loss::SignedOutBySelf   => [NO,     NO,  NO,   OK,   OK,  OK,   OK, OK,   OK,   OK,  OK,    OK, OK,   OK,   OK,    OK,    OK,   OK],
        Loss::SignedOutByAdmin  => [NO,     NO,  NO,   OK,   OK,  OK,   NO, NO,   NO,   OK,  OK,    OK, OK,   OK,   OK,    OK,    OK,   OK],
        Loss::PasswordReset     => [NO,     NO,  NO,   NO,   NO,  NO,   OK, OK,   OK,   OK,  OK,    OK, OK,   OK,   OK,    OK,    OK,   OK],
        Loss::ServerRoleRemoved => [OK,     OK,  NO,   OK,   OK,  OK,   OK, OK,   OK,   OK,  OK,    OK, OK,   OK,   OK,    NO,    OK,   OK],
        Loss::MadeGuest         => [OK,     OK,  NO,   OK,   OK,  OK,   NO, NO,   NO,   OK,  OK,    OK, OK,   OK,   NO,    NO,    OK,   OK],
        Loss::GuestAndBack      => [OK,     OK,  NO,   OK,   OK,  OK,   NO, NO,   NO,   OK,  OK,    OK, OK,   OK,   NO,    NO,    OK,   OK],
        Loss::Disabled          => [NO,     NO,  NO,   NO,   NO,  NO,   NO, NO,   NO,   NO,  NO,    NO, NO,   NO,   NO,    NO,    NO,   NO],
        Loss::DisabledAndBack   => [NO,     NO,  NO,   OK,   OK,  NO,   NO, NO,   NO,   OK,  OK,    OK, OK,   OK,   NO,    NO,    OK,   OK],
        Loss::Erased            => [NO,     NO,  NO,   NO,   NO,  NO,   NO, NO,   NO,   NO,  NO,    NO, NO,   NO,   NO,    NO,    NO,   NO],
        Loss::SecretsKept       => [OK,     OK,  OK,   OK,   OK,  OK,   OK, OK,   OK,   OK,  OK,    OK, OK,   OK,   OK,    OK,    OK,   OK],
        Loss::HandedOver        => [OK,     OK,  OK,   OK,   OK,  OK,   NO, NO,   NO,   NO,  NO,    NO, NO,   NO,   OK,    OK,    OK,   OK],
        Loss::RoomRoleRemoved   => [OK,     OK,  OK,   OK,   OK,  OK,   OK, OK,   OK,   NO,  NO,    OK, OK,   OK,   NO,    OK,    OK,   OK],
        Loss::Left              => [OK,     NO,  OK,   OK,   OK,  OK,   OK, NO,   OK,   NO,  NO,    OK, OK,   OK,   NO,    OK,    OK,   NO],
        Loss::Kicked            => [OK,     NO,  OK,   OK,   OK,  OK,   OK, NO,   OK,   NO,  NO,    NO, NO,   NO,   NO,    OK,    OK,   NO],
        Loss::Banned            => [OK,     NO,  OK,   OK,   OK,  OK,   OK, NO,   OK,   NO,  NO,    NO, NO,   NO,   NO,    OK,    OK,   NO],
        Loss::RemovedByAdmin    => [OK,     NO,  OK,   OK,   OK,  OK,   OK, NO,   OK,   NO,  NO,    NO, NO,   NO,   NO,    OK,    OK,   NO],
        Loss::RoomDeleted       => [OK,     NO,  OK,   OK,   OK,  OK,   OK, NO,   OK,   NO,  NO,    NO, NO,   NO,   NO,    OK,    OK,   NO],
        Loss::NothingAtBackend  => [OK,     OK,  NA,   OK,   NA,  NA,   NA, NA,   NA,   NA,  NA,    NA, NA,   NA,   NA,    NA,    NA,   NA],
        Loss::RemovedByBackend  => [OK,     NO,  NA,   OK,   NA,  NA,   NA, NA,   NA,   NA,  NA,    NA, NA,   NA,   NA,    NA,    NA,   NA],
        Loss::DisabledByBackend => [NO,     NO,  NA,   NO,   NA,  NA,   NA, NA,   NA,   NA,  NA,    NA, NA,   NA,   NA,    NA,    NA,   NA],
        Loss::ErasedByBackend   => [NO,     NO,  NA,   NO,   NA,  NA,   NA, NA,   NA,   NA,  NA,    NA, NA,   NA,   NA,    NA,    NA,   NA],
    }
}

pub(super) fn expected(loss: Loss, holding: Holding) -> Expected {
    let [
        session,
        room,
        admin,
        login,
        link,
        reset,
        bot,
        reads,
        bot_x,
        hook,
        hook_x,
        cmd,
        cmd_x,
        alert,
        invite,
        issued,
        found,
        digest,
    ] = row(loss);
    let (has_password, has_devices) = (loss.origin() == Origin::Password, loss.origin() != Origin::Backend);
    match holding {
        Holding::AccessToken => session,
        Holding::Ticket | Holding::RefreshToken | Holding::ApprovedDeviceCode => {
            session.filter(|_| has_devices)
        }
        Holding::SetupToken => session.filter(|_| has_password),
        Holding::History | Holding::Socket | Holding::View | Holding::FileUrl => room,
        // The session has expired, and was not revoked.
        Holding::ScheduledMessage if loss == Loss::SuspendedAndBack => OK,
        Holding::LateAnswer | Holding::ScheduledMessage => room.filter(|_| has_devices),
        Holding::PushSubscription => room,
        Holding::PushApp => room.filter(|_| !has_devices),
        Holding::AdministratorRole => admin,
        Holding::Login => login,
        // It is only for administrators.
        Holding::SignInLink
            if matches!(
                loss,
                Loss::ServerRoleRemoved | Loss::MadeGuest | Loss::GuestAndBack | Loss::DisabledAndBack
            ) =>
        {
            NO
        }
        Holding::SignInLink => link,
        Holding::ConfirmationLink | Holding::MailedResetLink => link.filter(|_| has_password),
        Holding::ReceivedResetLink => reset,
        Holding::BotToken => bot,
        // The suspension has closed the connection, so the bot has to reconnect.
        Holding::BotSocket if loss == Loss::SuspendedAndBack => NO,
        Holding::BotHistory | Holding::BotSocket | Holding::BotFileUrl | Holding::BotStream => reads,
        Holding::ExemptBotToken => bot_x,
        Holding::OutgoingWebhook => hook,
        Holding::ExemptWebhook => hook_x,
        Holding::Command => cmd,
        Holding::ExemptCommand => cmd_x,
        Holding::IncomingWebhook => alert,
        Holding::RoomInvitation => invite,
        Holding::ServerInvitation | Holding::IssuedResetLink => issued,
        Holding::CustomerRoom | Holding::Assignment if loss == Loss::StaffRemoved => NO,
        Holding::CustomerRoom | Holding::ExportLink => session.filter(|_| has_devices),
        Holding::SearchResult | Holding::Assignment => found,
        Holding::Digest => digest,
    }
}

/// How a user signs in.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Origin {
    Password,
    Provider,
    Backend,
}

impl Loss {
    pub(super) const fn origin(self) -> Origin {
        match self {
            Self::Nothing
            | Self::StaffRemoved
            | Self::SignedOutBySelf
            | Self::SignedOutByAdmin
            | Self::PasswordReset
            | Self::ServerRoleRemoved
            | Self::MadeGuest
            | Self::GuestAndBack
            | Self::Disabled
            | Self::DisabledAndBack
            | Self::Erased
            | Self::HandedOver
            | Self::SecretsKept
            | Self::RoomRoleRemoved
            | Self::Left
            | Self::Kicked
            | Self::Banned
            | Self::RemovedByAdmin
            | Self::RoomDeleted => Origin::Password,
            Self::GracePeriodOver
            | Self::NoLongerAdmitted
            | Self::Suspended
            | Self::SuspendedAndBack
            | Self::NothingAtProvider => Origin::Provider,
            Self::NothingAtBackend
            | Self::RemovedByBackend
            | Self::DisabledByBackend
            | Self::ErasedByBackend => Origin::Backend,
        }
    }
}

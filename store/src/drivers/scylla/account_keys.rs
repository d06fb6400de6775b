//! The keys that make names and e-mail addresses unique.

use crate::traits::listing;

/// The key of a name or an e-mail address.
#[derive(Clone)]
pub(super) struct Key {
    pub(super) what: &'static str,
    pub(super) key: String,
}

impl Key {
    pub(super) fn of_name(name: &str) -> Self {
        Self { what: "name", key: listing::name_key(name) }
    }

    pub(super) fn of_email(email: &str) -> Self {
        Self { what: "email", key: listing::email_key(email) }
    }

    /// As release `d61934f` has written it: an internationalised domain has two forms.
    pub(super) fn of_email_as_written(email: &str) -> Self {
        Self { what: "email", key: listing::name_key(email) }
    }

    pub(super) fn of_confirmed_email(email: &str) -> Self {
        Self { what: "confirmed_email", key: listing::email_key(email) }
    }
}

//! Preferences: values by name, which clients keep for their user on all devices.

use actors::session::OwnChange;
use std::{collections::BTreeMap, sync::Arc};

use actors::Users;
use protocol::{ErrorCode, UserId};
use serde_json::Value;
use store::{
    Store, StoreError,
    rules::read_marks::{receipts, receipts::ReceiptConsent},
    traits::{
        documents::Record,
        preferences::{MAX_PREFERENCES, PreferenceChanges, PreferenceValues},
    },
};

use crate::error::Error;

/// The maximum length of a name, in bytes.
const NAME_BYTES: usize = 100;
/// The maximum length of a value as JSON without spaces, in bytes.
const VALUE_BYTES: usize = 1_024;

/// The preferences of users.
pub struct Preferences {
    pub(crate) store: Arc<dyn Store>,
    pub(crate) users: Users,
}

impl Preferences {
    /// All preferences of a user.
    pub async fn all(&self, user: UserId) -> Result<BTreeMap<String, Value>, Error> {
        Ok(parsed(self.store.preferences(user).await?)?)
    }

    /// Sets these values, and removes those that are null. Returns all preferences.
    pub async fn change(
        &self,
        user: UserId,
        values: BTreeMap<String, Value>,
    ) -> Result<BTreeMap<String, Value>, Error> {
        let changes = values.into_iter().map(checked);
        let changes = changes.collect::<Result<PreferenceChanges, Error>>()?;
        if changes.is_empty() {
            return self.all(user).await;
        }
        // The consent goes first and comes last, so that a failure never leaves receipts on while the preference says otherwise.
        let consent = ReceiptConsent { user };
        let wants_receipts = changes.get(receipts::PREFERENCE).map(|value| value.as_deref() == Some("true"));
        if wants_receipts == Some(false) {
            self.store.records::<ReceiptConsent>().delete(consent.key()).await?;
        }
        let Some(values) = self.store.change_preferences(user, &changes).await? else {
            return Err(Error::new(
                ErrorCode::TooMany,
                format!("you can have {MAX_PREFERENCES} preferences"),
            ));
        };
        if wants_receipts == Some(true) {
            self.store.records().create(&consent).await?;
            self.users.consented_to_receipts(user);
        }
        self.users.own_state_changed(user, OwnChange::Settings);
        Ok(parsed(values)?)
    }
}

/// A change as it is stored.
fn checked((name, value): (String, Value)) -> Result<(String, Option<String>), Error> {
    let is_allowed = |byte: u8| byte.is_ascii_lowercase() || byte.is_ascii_digit() || b"._-".contains(&byte);
    if !(1..=NAME_BYTES).contains(&name.len()) || !name.bytes().all(is_allowed) {
        let rule = format!("a name has 1 to {NAME_BYTES} of the characters a to z, 0 to 9, . _ and -");
        return Err(Error::field("values", rule));
    }
    let value = (!value.is_null()).then(|| value.to_string());
    if value.as_ref().is_some_and(|value| value.len() > VALUE_BYTES) {
        return Err(Error::field("values", format!("the value of {name} has more than {VALUE_BYTES} bytes")));
    }
    Ok((name, value))
}

fn parsed(values: PreferenceValues) -> Result<BTreeMap<String, Value>, StoreError> {
    let parse = |(name, value): (String, String)| match serde_json::from_str(&value) {
        Ok(value) => Ok((name, value)),
        Err(_) => Err(StoreError::Corrupt("a preference is not JSON".to_owned())),
    };
    values.into_iter().map(parse).collect()
}

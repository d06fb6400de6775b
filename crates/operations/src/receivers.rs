//! The URL and the secret with which the server calls another program.

use actors::SecureRandom;
use integrations::{
    Receivers,
    signature::{is_secret, new_secret},
};
use store::rules::programs::integrations::Receiver;

use crate::{error::Error, validate::Validator};

/// A receiver as somebody has asked for it.
pub struct ReceiverWish {
    url: String,
    secret: Option<String>,
}

impl ReceiverWish {
    /// Refuses a URL that the server may not call, and a secret of the wrong form.
    pub fn checked(receivers: &Receivers, url: &str, secret: Option<String>) -> Result<Self, Error> {
        Validator::check(|rules| Self::new(rules, receivers, url, secret))
    }

    /// The same, among other fields.
    pub(crate) fn new(
        rules: &mut Validator,
        receivers: &Receivers,
        url: &str,
        secret: Option<String>,
    ) -> Self {
        let url = receivers.check_url(url).inspect_err(|reason| rules.require(false, "url", *reason));
        rules.require(
            secret.as_deref().is_none_or(is_secret),
            "secret",
            "must be whsec_ and 24 to 64 bytes in base64",
        );
        Self { url: url.unwrap_or_default(), secret }
    }

    /// With the chosen secret, or else with that of the `old` receiver, or else with a new one.
    pub(crate) fn receiver(&self, old: Option<&Receiver>, random: &dyn SecureRandom) -> Receiver {
        let secret = self.secret.as_ref().or(old.filter(|old| !old.is_paused()).map(|old| &old.secret));
        Receiver { url: self.url.clone(), secret: secret.cloned().unwrap_or_else(|| new_secret(random)) }
    }
}

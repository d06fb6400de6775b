//! `[mail]`: the mail server that mails to users go through.

use std::path::PathBuf;

use anyhow::{Result, bail};
use lettre::Address;
use serde::Deserialize;

use super::{
    HiddenText, MailEncryption,
    checks::{host_name, secret},
};

#[derive(Debug, Clone, Deserialize)]
#[serde(deny_unknown_fields)]
pub(crate) struct MailConfig {
    pub(crate) server: String,
    pub(crate) port: u16,
    pub(crate) encryption: MailEncryption,
    pub(crate) user: String,
    password: HiddenText,
    password_file: PathBuf,
    pub(crate) ca_file: PathBuf,
    sender: String,
    pub(crate) digest_hours: u16,
}

/// Whom mails are from.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct Sender {
    /// Printable ASCII without quotation marks and backslashes; may be empty.
    pub(crate) name: String,
    pub(crate) address: Address,
}

impl MailConfig {
    /// The password, from the file if there is one.
    pub(crate) fn password(&self) -> Result<String> {
        secret("mail.password_file", &self.password.0, &self.password_file)
    }

    /// The files that are read, with their keys.
    pub(crate) fn files(&self) -> Vec<(&'static str, &PathBuf)> {
        let password = (!self.user.is_empty()).then_some(("mail.password_file", &self.password_file));
        let ca = (self.encryption != MailEncryption::None).then_some(("mail.ca_file", &self.ca_file));
        password.into_iter().chain(ca).collect()
    }

    /// Whom mails are from.
    pub(crate) fn sender(&self) -> Result<Sender> {
        let text = self.sender.trim();
        let (name, address) = match text.strip_suffix('>').and_then(|text| text.rsplit_once('<')) {
            Some((name, address)) => (name.trim(), address),
            None => ("", text),
        };
        let is_plain = |c: char| (c == ' ' || c.is_ascii_graphic()) && !matches!(c, '"' | '\\');
        match address.parse() {
            Ok(address) if name.chars().all(is_plain) => Ok(Sender { name: name.to_owned(), address }),
            Ok(_) | Err(_) => bail!(
                "mail.sender is {text:?}: expected an address, such as \"chat@example.com\", optionally with a name of ASCII \
                 characters, such as \"Example Chat <chat@example.com>\""
            ),
        }
    }

    /// `public_url`: as configured. Links in mails begin with it, and no default would lead other people to this server.
    pub(super) fn check(&self, public_url: &str) -> Result<()> {
        if self.server.is_empty() {
            if self.digest_hours > 0 {
                bail!("mail.digest_hours is {}, but mail.server is empty", self.digest_hours);
            }
            return Ok(());
        }
        host_name("mail.server", &self.server)?;
        self.sender()?;
        if public_url.is_empty() {
            bail!("mail.server is set, but listen.public_url is empty: links in mails begin with it");
        }
        if !self.password.0.is_empty() && !self.password_file.as_os_str().is_empty() {
            bail!("set mail.password or mail.password_file, not both");
        }
        if self.encryption == MailEncryption::None && !self.user.is_empty() {
            bail!(
                "mail.encryption is \"none\", but mail.user is set: the password would be sent unencrypted"
            );
        }
        Ok(())
    }
}

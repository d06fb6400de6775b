//! The accounts that are signed in on this computer: a file for each, which only its owner can read.

use std::{
    fs,
    io::{ErrorKind, Write},
    path::{Path, PathBuf},
};

use anyhow::{Context, Result, bail};
use client::{Encryption, Rest, SessionFile};
use protocol::DeviceId;
use serde::Serialize;
use tempfile::NamedTempFile;

use crate::exit_status::Failure;

/// The folder with the files of all accounts.
#[derive(Debug, Clone)]
pub(crate) struct Accounts {
    folder: PathBuf,
}

/// A user of a server, such as `ada@chat.example.org`.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct Account {
    label: String,
    folder: PathBuf,
}

impl Account {
    /// `NAME@HOST`.
    pub(crate) fn label(&self) -> &str {
        &self.label
    }

    pub(crate) fn session_file(&self) -> SessionFile {
        SessionFile::new(self.folder.join("session.json"))
    }

    /// The files that clients of this account may use, a pair for each: one for unsent messages, and one for drafts.
    pub(crate) fn client_files(&self) -> impl Iterator<Item = (PathBuf, PathBuf)> {
        let file = |name: &str, number: u8| self.folder.join(format!("{name}-{number}.json"));
        (1..=8).map(move |number| (file("unsent", number), file("drafts", number)))
    }

    /// The list of rooms, for a start without a connection.
    pub(crate) fn rooms_file(&self) -> PathBuf {
        self.folder.join("rooms.json")
    }

    pub(crate) fn key_folder(&self) -> PathBuf {
        self.folder.join("keys")
    }

    fn name(&self) -> &str {
        self.label.rsplit_once('@').map_or(&self.label, |(name, _)| name)
    }

    fn host(&self) -> &str {
        self.label.rsplit_once('@').map_or("", |(_, host)| host)
    }
}

impl Accounts {
    pub(crate) fn open(folder: PathBuf) -> Result<Self> {
        let accounts = folder.join("accounts");
        create_private(&accounts).with_context(|| format!("can't create {}", accounts.display()))?;
        Ok(Self { folder })
    }

    /// All accounts, by name.
    pub(crate) fn list(&self) -> Result<Vec<Account>> {
        let mut accounts = Vec::new();
        for entry in fs::read_dir(self.folder.join("accounts"))? {
            let folder = entry?.path();
            let label = folder.file_name().and_then(|name| name.to_str()).map(decode);
            if let Some(label) = label.filter(|_| folder.join("session.json").exists()) {
                accounts.push(Account { label, folder });
            }
        }
        accounts.sort_by(|a, b| a.label.cmp(&b.label));
        Ok(accounts)
    }

    /// What the accounts are called. Without any if they can't be read.
    pub(crate) fn labels(&self) -> Vec<String> {
        self.list().unwrap_or_default().into_iter().map(|account| account.label).collect()
    }

    /// The account with this name, or the one that was used last.
    pub(crate) fn choose(&self, name: Option<&str>) -> Result<Account> {
        let accounts = self.list()?;
        let Some(name) = name else {
            let last = fs::read_to_string(self.folder.join("last")).unwrap_or_default();
            let known = accounts.iter().find(|account| account.label == last.trim());
            return known.or(accounts.first()).cloned().ok_or_else(|| Failure::NotSignedIn.into());
        };
        let is_meant = |account: &&Account| account.label == name || account.name() == name;
        one_of(accounts.iter().filter(is_meant), name)?.ok_or_else(|| Failure::NotSignedIn.into())
    }

    /// The account at the server with this URL.
    pub(crate) fn at(&self, url: &str, name: Option<&str>) -> Result<Option<Account>> {
        let host = host_of(url);
        let accounts = self.list()?;
        let is_meant = |account: &&Account| {
            account.host() == host && name.is_none_or(|name| account.name() == name || account.label == name)
        };
        one_of(accounts.iter().filter(is_meant), url)
    }

    /// The devices that have keys here, of all accounts at the server with this URL: a sign-in may name an e-mail address.
    pub(crate) fn devices_at(&self, url: &str) -> Result<Vec<DeviceId>> {
        let accounts = self.list()?.into_iter().filter(|account| account.host() == host_of(url));
        Ok(accounts.flat_map(|account| Encryption::stored_devices(account.key_folder())).collect())
    }

    /// Adds an account, which is the one to use from now on.
    pub(crate) fn add(&self, rest: &Rest) -> Result<Account> {
        let label = format!("{}@{}", rest.session().user.name, host_of(&rest.server().url()));
        let folder = self.folder.join("accounts").join(encode(&label));
        create_private(&folder).with_context(|| format!("can't create {}", folder.display()))?;
        let account = Account { label, folder };
        // The other subfolders belong to earlier sign-ins. The file beside them is for this one, too.
        let own = account.key_folder().join(rest.session().device.to_string());
        let all =
            fs::read_dir(account.key_folder()).into_iter().flatten().flatten().map(|entry| entry.path());
        all.filter(|path| path.is_dir() && *path != own).try_for_each(|path| remove_folder(&path))?;
        let file = account.session_file();
        // The name has passed to another account, for example on a server that was set up again.
        if file.load().ok().flatten().is_some_and(|old| old.session().user.id != rest.session().user.id) {
            file.remove()?;
        }
        file.save(rest)?;
        self.used(&account);
        Ok(account)
    }

    /// The account is the one to use from now on.
    pub(crate) fn used(&self, account: &Account) {
        // Only a convenience: without it, people name the account.
        let _ = fs::write(self.folder.join("last"), &account.label);
    }

    pub(crate) fn remove(&self, account: &Account) -> Result<()> {
        remove_folder(&account.folder)
    }
}

fn remove_folder(folder: &Path) -> Result<()> {
    match fs::remove_dir_all(folder) {
        Err(error) if error.kind() != ErrorKind::NotFound => {
            Err(error).with_context(|| format!("can't remove {}", folder.display()))
        }
        Ok(()) | Err(_) => Ok(()),
    }
}

fn one_of<'a>(mut found: impl Iterator<Item = &'a Account>, name: &str) -> Result<Option<Account>> {
    let first = found.next();
    if let (Some(first), Some(second)) = (first, found.next()) {
        bail!("{name} may be {} or {}: choose one with --account", first.label, second.label);
    }
    Ok(first.cloned())
}

/// Replaces a file as a whole, for what is only a convenience: an error loses nothing but that.
pub(crate) fn replace_file(path: &Path, content: &impl Serialize) -> Result<()> {
    let mut new = NamedTempFile::new_in(path.parent().context("no folder")?)?;
    new.write_all(&serde_json::to_vec(content)?)?;
    new.persist(path)?;
    Ok(())
}

/// Creates a folder that only its owner can open.
fn create_private(folder: &Path) -> std::io::Result<()> {
    let mut builder = fs::DirBuilder::new();
    builder.recursive(true);
    #[cfg(unix)]
    std::os::unix::fs::DirBuilderExt::mode(&mut builder, 0o700);
    builder.create(folder)
}

/// Host, port and path of a URL; without the port if it is that of the scheme.
fn host_of(url: &str) -> String {
    let (scheme, rest) = url.split_once("://").unwrap_or(("https", url));
    let rest = rest.trim_end_matches('/');
    let (authority, path) = rest.split_at(rest.find('/').unwrap_or(rest.len()));
    let usual = if scheme == "http" { ":80" } else { ":443" };
    format!("{}{path}", authority.strip_suffix(usual).unwrap_or(authority))
}

/// A file name that no other label has.
fn encode(label: &str) -> String {
    let is_plain = |char: char| char.is_alphanumeric() || "@._-".contains(char);
    label.chars().fold(String::new(), |mut name, char| {
        if is_plain(char) && !(name.is_empty() && char == '.') {
            name.push(char);
        } else {
            name.push_str(&format!("%{:x};", u32::from(char)));
        }
        name
    })
}

fn decode(name: &str) -> String {
    let mut parts = name.split('%');
    let mut label = parts.next().unwrap_or_default().to_owned();
    for part in parts {
        let (code, rest) = part.split_once(';').unwrap_or(("", part));
        label.extend(u32::from_str_radix(code, 16).ok().and_then(char::from_u32));
        label.push_str(rest);
    }
    label
}

#[cfg(test)]
mod tests {
    use client::{
        net::Server,
        rest::{Person, SignedIn},
    };
    use protocol::UserId;

    use super::*;

    fn signed_in(name: &str, url: &str) -> Rest {
        let user = Person { id: UserId::from_u128(1), name: name.to_owned() };
        let (access_token, refresh_token) = ("a".to_owned(), Some("r".to_owned()));
        let session = SignedIn { user, device: DeviceId::from_u128(2), access_token, refresh_token };
        Rest::new(Server::at(url).unwrap()).signed_in(session)
    }

    #[test]
    fn the_account_that_signed_in_last_is_used_unless_another_one_is_named() {
        let folder = tempfile::tempdir().unwrap();
        let accounts = Accounts::open(folder.path().join("new/folder")).unwrap();
        assert!(accounts.choose(None).unwrap_err().to_string().contains("not signed in"));
        accounts.add(&signed_in("ada", "http://one.example/chat")).unwrap();
        accounts.add(&signed_in("bob", "http://one.example/chat")).unwrap();
        accounts.add(&signed_in("ada", "http://127.0.0.1:8080")).unwrap();
        assert_eq!(accounts.choose(None).unwrap().label(), "ada@127.0.0.1:8080");
        assert_eq!(accounts.choose(Some("bob")).unwrap().label(), "bob@one.example/chat");
        assert_eq!(accounts.choose(Some("ada@one.example/chat")).unwrap().label(), "ada@one.example/chat");
        assert!(accounts.choose(Some("ada")).unwrap_err().to_string().contains("--account"));
        assert!(accounts.choose(Some("eve")).is_err());
        assert_eq!(accounts.at("http://127.0.0.1:8080/", None).unwrap().unwrap().name(), "ada");
        accounts.remove(&accounts.choose(Some("bob")).unwrap()).unwrap();
        assert!(accounts.choose(Some("bob")).is_err());
    }

    #[test]
    fn a_new_sign_in_deletes_the_keys_of_the_last_one_but_not_its_removals() {
        let folder = tempfile::tempdir().unwrap();
        let (accounts, ada) =
            (Accounts::open(folder.path().to_owned()).unwrap(), signed_in("ada", "http://127.0.0.1:9"));
        let keys = accounts.add(&ada).unwrap().key_folder();
        fs::create_dir_all(keys.join("device")).unwrap();
        fs::write(keys.join("user.removals"), "").unwrap();
        accounts.add(&ada).unwrap();
        assert!(!keys.join("device").exists() && keys.join("user.removals").exists());
    }

    #[test]
    fn a_label_is_one_file_name_whatever_it_contains() {
        for label in ["ada@chat.example", "../%../x@h/p", ".", "..", "канал@[::1]:80"] {
            let name = encode(label);
            assert!(!name.contains('/') && !name.starts_with('.'), "{name}");
            assert_eq!(decode(&name), label);
        }
    }
}

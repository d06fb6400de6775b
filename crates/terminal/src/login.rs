//! Signs in: with a password and perhaps a one-time code, or with a device code that the user approves in a browser.

use std::{
    io::{IsTerminal, Write, stderr, stdin},
    process::{Command, Stdio},
};

use anyhow::{Context, Result, bail};
use client::{
    Rest,
    net::Server,
    rest::{HttpMethod, Refusal},
    sign_in::SecondFactor,
};
use protocol::ErrorCode;
use serde_json::Value;

use crate::{
    accounts::{Account, Accounts},
    encryption::confirm_losing_keys,
    session::Session,
    text::inline,
};

/// Longest line that is read from standard input, in bytes.
const LINE_BYTES: u64 = 1_024;
/// What the user sees in their browser, and later in their list of devices.
const LABEL: &str = "Rookery in a terminal";
/// The program that opens a URL in the user's browser.
const OPENER: &str = if cfg!(target_os = "macos") { "open" } else { "xdg-open" };

/// How to sign in. A user is asked for a missing name.
pub(crate) enum Way {
    /// A user can change to the browser, and is sent there if a password can't be enough.
    Password(Option<String>),
    Register(Option<String>),
    Browser,
    /// As `Browser`, but none is opened.
    DeviceCode,
}

struct Login<'a> {
    accounts: &'a Accounts,
    url: String,
    anonymous: Rest,
}

pub(crate) async fn login(accounts: &Accounts, url: &str, way: Way) -> Result<Account> {
    let url = with_scheme(url);
    let login = Login { accounts, anonymous: Rest::new(Server::new(&url)?), url };
    match way {
        Way::Password(None) if stdin().is_terminal() => match login.ask_name().await? {
            Some(name) => login.with_password(&name, false).await,
            None => login.with_device_code(true).await,
        },
        Way::Register(None) if stdin().is_terminal() => {
            login.with_password(&ask(&format!("User name at {}: ", login.url))?, true).await
        }
        Way::Password(None) | Way::Register(None) => {
            bail!(
                "not signed in at {0}: run `rookery login {0}`, in a script with --name or --device-code",
                login.url
            )
        }
        Way::Password(Some(name)) => login.with_password(&name, false).await,
        Way::Register(Some(name)) => login.with_password(&name, true).await,
        Way::Browser => login.with_device_code(true).await,
        Way::DeviceCode => login.with_device_code(false).await,
    }
}

pub(crate) fn with_scheme(url: &str) -> String {
    if url.contains("://") { url.to_owned() } else { format!("https://{url}") }
}

impl Login<'_> {
    /// `None` for the browser.
    async fn ask_name(&self) -> Result<Option<String>> {
        let offer = self.anonymous.call(HttpMethod::GET, "/v1/registration", None).await?.body;
        if offer["sign_in"]["passwords"] == false {
            return Ok(None);
        }
        let name = ask(&format!("User name at {} (empty: use a browser): ", self.url))?;
        Ok(Some(name).filter(|name| !name.is_empty()))
    }

    async fn with_password(&self, name: &str, is_new: bool) -> Result<Account> {
        let password = read_password()?;
        let (replaced, devices) = (self.confirm_replacing(name).await?, self.accounts.devices_at(&self.url)?);
        let signed_in = match is_new {
            true => self.anonymous.register(name, &password).await,
            false => self.anonymous.sign_in_resuming(name, &password, &devices).await,
        };
        let error = match signed_in {
            Ok(rest) => return self.keep(&rest, replaced).await,
            Err(error) => error,
        };
        let is_forbidden = |refusal: &&Refusal| !is_new && refusal.code == Some(ErrorCode::Forbidden);
        let Some(refusal) = error.downcast_ref().filter(is_forbidden) else { return Err(error) };
        let has_codes = refusal
            .second_factors
            .iter()
            .flatten()
            .any(|one| matches!(one, SecondFactor::Totp | SecondFactor::RecoveryCode));
        let code = if has_codes { read_code()? } else { String::new() };
        if !code.is_empty() {
            return self
                .keep(&self.anonymous.sign_in_with_code(name, &password, &code, &devices).await?, replaced)
                .await;
        }
        if !stdin().is_terminal() {
            let advice =
                if has_codes { "give the code in the line after the password, or use" } else { "use" };
            return Err(error.context(format!("{advice} --browser or --device-code")));
        }
        writeln!(stderr(), "rookery: {}", inline(&refusal.detail))?;
        self.with_device_code(true).await
    }

    async fn with_device_code(&self, opens_browser: bool) -> Result<Account> {
        let code = self.anonymous.device_code(LABEL).await?;
        let (page, user_code) = (inline(&code.verification_uri), inline(&code.user_code));
        writeln!(stderr(), "Open {page} in a browser, and approve the code {user_code}. Waiting for that …")?;
        if opens_browser {
            open(&code.verification_uri_complete);
        }
        let devices = self.accounts.devices_at(&self.url)?;
        let rest = match self.anonymous.sign_in_with_device_code(&code, &devices).await {
            Err(error) if error.downcast_ref().is_some_and(|refusal: &Refusal| refusal.status == 404) => {
                bail!("the code was denied, or has expired")
            }
            rest => rest?,
        };
        if devices.contains(&rest.session().device) {
            return self.keep(&rest, None).await;
        }
        // Only now is it known which account is replaced.
        match self.confirm_replacing(&rest.session().user.name).await {
            Ok(replaced) => self.keep(&rest, replaced).await,
            Err(declined) => {
                _ = rest.call(HttpMethod::DELETE, "/v1/sessions/current", None).await;
                Err(declined)
            }
        }
    }

    /// The session that this account has here, if it has keys. The user is asked before the only copy of these is lost.
    async fn confirm_replacing(&self, name: &str) -> Result<Option<Session>> {
        Ok(match self.accounts.at(&self.url, Some(&name.to_lowercase()))?.map(Session::open) {
            Some(Ok(session)) => confirm_losing_keys(&session).await?.then_some(session),
            Some(Err(_)) | None => None,
        })
    }

    async fn keep(&self, rest: &Rest, replaced: Option<Session>) -> Result<Account> {
        if let Some(replaced) = replaced {
            // Otherwise it would stay among the user's devices with keys. If this fails, `keys sign-out` ends it.
            _ = replaced.call::<Value>(HttpMethod::DELETE, "/v1/sessions/current", None).await;
        }
        self.accounts.add(rest)
    }
}

/// If this fails, the user still has the URL. The server has chosen it, so nothing but a web page is opened.
fn open(url: &str) {
    if url.starts_with("https://") || url.starts_with("http://") {
        _ = Command::new(OPENER)
            .arg(url)
            .stdin(Stdio::null())
            .stdout(Stdio::null())
            .stderr(Stdio::null())
            .spawn();
    }
}

fn ask(question: &str) -> Result<String> {
    write!(stderr(), "{question}")?;
    Ok(read_line()?.trim().to_owned())
}

/// Asks a person; a script gives the password as the first line of standard input.
fn read_password() -> Result<String> {
    if stdin().is_terminal() {
        return rpassword::prompt_password("Password: ").context("can't read the password");
    }
    Some(read_line()?).filter(|password| !password.is_empty()).context("give the password on standard input")
}

/// Empty if there is none.
fn read_code() -> Result<String> {
    if stdin().is_terminal() {
        ask("Code of your authenticator app, or recovery code (empty: use a browser): ")
    } else {
        read_line()
    }
}

fn read_line() -> Result<String> {
    Ok(operator_files::read_line(LINE_BYTES)?.trim_end_matches(['\r', '\n']).to_owned())
}

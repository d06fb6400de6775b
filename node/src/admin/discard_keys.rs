//! `rookery admin --offline discard-keys`: gives up the keys whose encryption secret is lost, or that have leaked.

use actors::{Clock, SecureRandom};
use anyhow::{Result, bail, ensure};
use operations::credentials::{SECRET_KEYS, replace_key, replace_signing_keys, unreadable_keys};
use push::VapidKey;
use serde_json::json;
use store::traits::notifications::{BACKENDS_KEY, FILES_KEY, PUSH_KEY};

use crate::{
    config::Config,
    console::print,
    environment::{SteadyClock, SystemRandom},
    recovery, settings, stores,
};

const SIGNING_KEYS: &str = "signing";

pub(super) fn key_names() -> impl Iterator<Item = &'static str> {
    SECRET_KEYS.into_iter().chain([SIGNING_KEYS])
}

pub(super) async fn run(config: &Config, named: &[String], is_confirmed: bool) -> Result<()> {
    stores::ensure_database(config)?;
    let (opened, seal) = (stores::open_or_create(config).await?, settings::auth(config)?.seal);
    let store = &*opened.store();
    let names = match named {
        [] => unreadable_keys(store, seal.as_ref()).await?,
        _ => key_names().filter(|name| named.iter().any(|one| one == name)).collect(),
    };
    ensure!(!names.is_empty(), "all keys can be decrypted, so none was discarded");
    if !is_confirmed {
        let lines: String = names.iter().map(|name| format!("\n  {name}: {}", consequence(name))).collect();
        bail!("this permanently replaces these keys: confirm with --yes{lines}");
    }
    opened.ensure_unused(config).await?;
    recovery::begin_use(&opened).await?;
    // If any key is lost or has leaked, so have the signing keys.
    replace_signing_keys(store, &SystemRandom, seal.as_ref(), SteadyClock::start().now()).await?;
    for name in names {
        if name != SIGNING_KEYS {
            let random = || [SystemRandom.bits().to_be_bytes(), SystemRandom.bits().to_be_bytes()].concat();
            let new = if name == PUSH_KEY { VapidKey::generate() } else { random() };
            replace_key(store, &SystemRandom, seal.as_ref(), name, &new).await?;
        }
        print(&json!({ "discarded": name, "next": consequence(name) }))?;
    }
    Ok(())
}

fn consequence(name: &str) -> &'static str {
    match name {
        SIGNING_KEYS => "access tokens stop working, and clients refresh them without a password",
        PUSH_KEY => "browsers have to subscribe to notifications again",
        FILES_KEY => "download URLs stop working, and clients ask for new ones",
        BACKENDS_KEY => "API keys stop working: create new ones, and set backends' FCM credentials again",
        _ => "authenticator apps and recovery codes stop working: run reset-second-factor for their users",
    }
}

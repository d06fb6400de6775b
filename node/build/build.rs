//! The build script: embeds the [`web_client`], and chooses options of the [`linker`].

mod linker;
mod web_client;

use std::{env, io};

fn main() -> io::Result<()> {
    web_client::list_files()?;
    linker::choose_options()
}

#[expect(clippy::disallowed_methods, reason = "how Cargo talks to build scripts")]
fn from_cargo(name: &str) -> String {
    env::var(name).unwrap_or_default()
}

//! Commands, options and configuration keys of the latest release: scripts and configuration files use them.

use clap::CommandFactory;
use rookery_test_surface::{assert_kept, commands};

use crate::{cli::Cli, config::tests::default_keys};

#[test]
fn commands_and_their_options_are_kept() {
    assert_kept("commands", &commands::lines(&Cli::command()));
}

#[test]
fn configuration_keys_are_kept_with_their_types() {
    let keys = default_keys().into_iter().map(|(key, value)| format!("{key}: {}", value.type_str()));
    assert_kept("configuration", &keys.collect());
}

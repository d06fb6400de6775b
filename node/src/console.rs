//! What commands print.

use std::io::{Write, stdout};

use anyhow::{Context, Result};
use serde_json::Value;

/// Prints a line for a person or a script.
pub(crate) fn say(line: &str) -> Result<()> {
    let mut out = stdout().lock();
    writeln!(out, "{line}").and_then(|()| out.flush()).context("standard output is closed")
}

/// Prints a warning on standard error, so that it stays out of the output that scripts read.
pub(crate) fn warn(text: &str) {
    telemetry::output::stderr().print(&format!("rookery: warning: {text}"));
}

/// Prints one line of JSON.
pub(crate) fn print(item: &Value) -> Result<()> {
    writeln!(stdout().lock(), "{item}").context("standard output is closed")
}

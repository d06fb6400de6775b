//! Progress bars, which are only shown in a terminal.

use std::{ops::Deref, time::Duration};

use indicatif::{ProgressBar, ProgressStyle};

/// Removes the bar when it is dropped.
#[derive(Debug)]
pub(crate) struct ProgressGuard(ProgressBar);

impl Deref for ProgressGuard {
    type Target = ProgressBar;

    fn deref(&self) -> &ProgressBar {
        &self.0
    }
}

impl Drop for ProgressGuard {
    fn drop(&mut self) {
        self.0.finish_and_clear();
    }
}

/// A bar that counts things.
pub(crate) fn count(what: &'static str, count: usize) -> ProgressGuard {
    bar(count as u64, "{msg:18} {wide_bar} {pos}/{len} {eta}", what)
}

/// A bar that counts seconds, with a changing message.
pub(crate) fn seconds(time: Duration) -> ProgressGuard {
    bar(time.as_secs(), "{pos}/{len} s  {wide_msg}", "")
}

fn bar(length: u64, template: &str, message: &'static str) -> ProgressGuard {
    if length == 0 {
        return ProgressGuard(ProgressBar::hidden());
    }
    let style = ProgressStyle::with_template(template).expect("the template is sound");
    ProgressGuard(ProgressBar::new(length).with_style(style).with_message(message))
}

//! Sets the wall clock of a server, with libfaketime.

use std::{fs, process::Command};

use super::Server;

impl Server {
    /// Sets the wall clock to an offset such as `-1h` or `+400d`. A running server follows within a second, if this was also called
    /// before its start.
    pub(crate) fn set_clock(&mut self, offset: &str) {
        let folders = fs::read_dir("/usr/lib").unwrap().map(|entry| entry.unwrap().path());
        let library =
            folders.map(|folder| folder.join("faketime/libfaketimeMT.so.1")).find(|path| path.exists());
        let library = library.expect("this test needs the package faketime");
        let file = self.folder().join("clock");
        fs::rename(self.write_file("clock.new", offset), &file).unwrap();
        self.set_variable("LD_PRELOAD", library.to_str().unwrap());
        self.set_variable("FAKETIME_TIMESTAMP_FILE", file.to_str().unwrap());
        self.set_variable("FAKETIME_CACHE_DURATION", "1");
        self.set_variable("FAKETIME_DONT_FAKE_MONOTONIC", "1");
    }

    /// Confirms the time of a server whose clock is so many days ahead.
    pub(crate) fn confirm_time(&self, days: u32) {
        let date = Command::new("date").args(["-u", "+%F", "-d", &format!("+{days} days")]).output().unwrap();
        self.admin(&["confirm-time", String::from_utf8(date.stdout).unwrap().trim()], "");
    }

    /// Whether the server deletes for age.
    pub(crate) async fn trusts_clock(&self) -> bool {
        self.metric("rookery_clock_trusted").await == 1
    }
}

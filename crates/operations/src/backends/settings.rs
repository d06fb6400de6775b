//! What a backend sets for all its rooms.

use store::rules::programs::backends::Backend;

use super::{BackendCaller, Backends};
use crate::error::Error;

/// The highest value of [`Backend::unread_after_s`].
const MAX_UNREAD_AFTER_S: u32 = 24 * 60 * 60;

impl Backends {
    /// Sets after how many seconds the backend is told that a user has not read a message.
    pub async fn set_unread_delay(&self, caller: &BackendCaller, seconds: u32) -> Result<(), Error> {
        if !(1..=MAX_UNREAD_AFTER_S).contains(&seconds) {
            return Err(Error::field("unread_after_s", "must be between 1 and 86,400"));
        }
        let set = |backend: &mut Backend| {
            backend.unread_after_s = seconds;
            Ok(())
        };
        self.change_backend(caller.id, set).await
    }

    /// Switches read receipts on or off.
    pub async fn set_read_receipts(&self, caller: &BackendCaller, are_on: bool) -> Result<(), Error> {
        let set = |backend: &mut Backend| {
            backend.read_receipts = are_on;
            Ok(())
        };
        self.change_backend(caller.id, set).await?;
        self.rooms.servers().distribute_settings().await;
        Ok(())
    }
}

//! The server's part of encrypted rooms. It keeps public keys and what devices have sealed, and can open none of it.
//!
//! * [`records`]: what is stored; [`limits`]: how often;
//! * [`devices`]: the keys of users and their devices;
//! * [`commits`]: stores commits so that a crash at any step loses none;
//! * [`owed`]: direct rooms that a user has left before the other one got their keys;
//! * [`checks`]: tells rooms that a device was signed out.

mod checks;
mod commits;
mod devices;
pub(crate) mod limits;
mod owed;
pub(crate) mod records;

use std::sync::Arc;

use actors::{Clock, Rooms};
use store::{
    Store,
    traits::documents::{Record, Records},
};

/// Users or rooms that one request works on at the same time.
const CONCURRENT: usize = 8;

/// Keys and commits. Cheap to clone.
#[derive(Clone)]
pub(crate) struct KeyStore {
    store: Arc<dyn Store>,
    rooms: Rooms,
    clock: Arc<dyn Clock>,
}

impl KeyStore {
    pub(crate) fn new(store: Arc<dyn Store>, rooms: Rooms, clock: Arc<dyn Clock>) -> Self {
        Self { store, rooms, clock }
    }

    fn records<R: Record>(&self) -> Records<'_, R> {
        Records::new(&*self.store)
    }
}

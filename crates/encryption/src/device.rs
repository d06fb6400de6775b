//! One signed-in device. Each method loads what it needs, and stores what it will need before it tells the server.

mod account;
mod approval;
mod backup;
mod catch_up;
mod commit;
mod evidence;
mod messages;
mod plan;
mod recovery;
mod room;
mod rooms;
mod seen;
mod sharing;

#[cfg(test)]
mod tests;

use protocol::{DeviceId, UserId};
use serde::{Serialize, de::DeserializeOwned};

use crate::{
    bytes::{decode, encode},
    crypto::Random,
    error::Error,
    host::{Host, Request},
};

/// Begins each stored record.
const RECORD_FORMAT: u8 = 1;
/// How often a change is built again after another device's came first. Each lost race is somebody else's success.
const TRIES: usize = 30;

/// The end-to-end encryption of one signed-in device.
///
/// All methods fail when the [`Host`] does, and may be cancelled or repeated at any point. Those that say "at the user's request"
/// decide whom to trust: never call them because of something that the server has sent.
pub struct Device<H> {
    host: H,
    user: UserId,
    id: DeviceId,
    random: Random,
}

impl<H: Host> Device<H> {
    /// The device of this sign-in.
    pub fn new(host: H, user: UserId, device: DeviceId) -> Self {
        Self { host, user, id: device, random: Random::SYSTEM }
    }

    /// For simulations only: all its keys follow from the seed.
    pub fn with_seed(host: H, user: UserId, device: DeviceId, seed: [u8; 32]) -> Self {
        Self { host, user, id: device, random: Random::seeded(seed) }
    }

    async fn get<T: DeserializeOwned>(&self, path: String) -> Result<T, Error> {
        parse(&self.host.request(Request { method: "GET", path, body: None }).await?)
    }

    async fn send(&self, method: &'static str, path: String, body: &impl Serialize) -> Result<String, Error> {
        let body = Some(serde_json::to_string(body).expect("requests have a JSON form"));
        self.host.request(Request { method, path, body }).await
    }

    /// Returns `false` if another change came first.
    async fn try_send(
        &self,
        method: &'static str,
        path: String,
        body: &impl Serialize,
    ) -> Result<bool, Error> {
        match self.send(method, path, body).await {
            Err(error) if error.is_conflict() => Ok(false),
            answer => answer.map(|_| true),
        }
    }

    /// A damaged record counts as absent: the key box and the backups bring back what it had.
    async fn load<T: DeserializeOwned>(&self, name: &str) -> Result<Option<T>, Error> {
        match self.host.load(name).await?.as_deref() {
            Some([RECORD_FORMAT, record @ ..]) => Ok(decode(record).ok()),
            None | Some([] | [0, ..]) => Ok(None),
            Some(_) => Err(Error::invalid("the keys on this device were stored by a later version")),
        }
    }

    async fn store(&self, name: &str, record: &impl Serialize) -> Result<(), Error> {
        self.host.store(name, encode(&(RECORD_FORMAT, record))).await
    }
}

fn parse<T: DeserializeOwned>(answer: &str) -> Result<T, Error> {
    serde_json::from_str(answer)
        .map_err(|error| Error::Unavailable(format!("unexpected answer of the server: {error}")))
}

fn too_many_races() -> Error {
    Error::Unavailable("other devices keep changing the keys; try again".to_owned())
}

//! What a [`crate::Device`] needs of the program that it runs in.

use protocol::Millis;
use serde::Serialize;

use crate::Error;

/// A REST request with the device's access token.
#[derive(Debug, Clone, Serialize)]
pub struct Request {
    /// `GET`, `PUT`, `POST` or `DELETE`.
    pub method: &'static str,
    /// Begins with `/v1/`, and may have a query.
    pub path: String,
    /// JSON.
    pub body: Option<String>,
}

/// The server, the device's storage, and the time.
///
/// The storage holds secret keys. It belongs to one sign-in, and must be deleted when that is revoked. After an expiry or a
/// restore, keep it: the user can resume the sign-in. Tabs or processes that share it must hold
/// a lock for each call of a method of [`crate::Device`], which keeps nothing in memory between calls.
///
/// The record `removals` is the exception: it has no secret, and should stay for the next sign-in if the server has ended this one.
pub trait Host: Send + Sync {
    /// Returns the body of a successful answer. Should wait and try again after `rate_limited`.
    ///
    /// # Errors
    /// [`Error::Refused`] with the server's problem, or [`Error::Unavailable`].
    fn request(&self, request: Request) -> impl Future<Output = Result<String, Error>> + Send;

    /// Reads a record. Names consist of `a-z`, `0-9` and `-`.
    fn load(&self, name: &str) -> impl Future<Output = Result<Option<Vec<u8>>, Error>> + Send;

    /// Replaces a record, completely or not at all.
    fn store(&self, name: &str, value: Vec<u8>) -> impl Future<Output = Result<(), Error>> + Send;

    /// Milliseconds since 1970.
    fn now(&self) -> Millis;
}

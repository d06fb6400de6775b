//! The credentials with which this server sends a backend's notifications through Firebase Cloud Messaging (FCM).

use protocol::Millis;
use serde::{Deserialize, Serialize};

use crate::{
    rules::programs::{
        backends::{Backend, BackendId},
        integrations::RecordId,
    },
    traits::{documents::Record, kinds::kind},
};

/// A key of a Google service account.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct FcmCredentials {
    /// The backend.
    pub backend: BackendId,
    /// Random, and new each time that the backend sets credentials.
    pub version: RecordId,
    /// The Firebase project. It is safe to use in a path.
    pub project_id: String,
    /// The service account.
    pub client_email: String,
    /// Google's name for the key.
    pub private_key_id: Option<String>,
    /// The RSA key in PKCS #8, encrypted with a key of the server.
    pub sealed_key: String,
    /// When they were set.
    pub created_at: Millis,
    /// When and why a notification has failed lately.
    pub last_failure: Option<(Millis, String)>,
}

impl Record for FcmCredentials {
    kind! {
        name: "fcm_credentials", owner: Server, retention: Permanent, since: V0_4, other_users: Absent,
        restore: Custom("server"),
        archive: Omitted("backends' credentials for push notifications, and the devices of their users"),
    }

    fn key(&self) -> (u128, u128) {
        Backend::key_of(self.backend)
    }
}

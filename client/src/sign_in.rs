//! Signing in when a password is not enough, or the account has none: with a one-time code, or with a device code that the user approves
//! in a browser. There they can use a passkey or an identity provider.
//!
//! ```no_run
//! use rookery_client::{Rest, net::Server};
//!
//! # async fn run() -> anyhow::Result<()> {
//! let anonymous = Rest::new(Server::at("https://chat.example")?);
//! let code = anonymous.device_code("My program").await?;
//! println!("Open {} and enter {}", code.verification_uri, code.user_code);
//! let rest = anonymous.sign_in_with_device_code(&code, &[]).await?;
//! # Ok(())
//! # }
//! ```

use std::time::Duration;

use anyhow::Result;
use hyper::Method;
use protocol::DeviceId;
use serde::Deserialize;
use serde_json::json;
use tokio::time::{Instant, sleep};

use crate::rest::{Refusal, Rest};

/// How long a device code is valid. It ends the attempts while the server can't be reached.
const DEVICE_CODE_LIFETIME: Duration = Duration::from_secs(10 * 60);
/// Least wait between two attempts.
const LEAST_INTERVAL: Duration = Duration::from_millis(500);

/// A kind of second factor: see [`Refusal::second_factors`].
#[derive(Debug, Clone, Copy, PartialEq, Eq, Deserialize)]
#[serde(rename_all = "snake_case")]
#[non_exhaustive]
pub enum SecondFactor {
    /// An authenticator app, for [`Rest::sign_in_with_code`].
    Totp,
    /// A recovery code, for the same.
    RecoveryCode,
    /// A passkey, which needs a browser.
    Passkey,
    /// A kind of a later version.
    #[serde(other)]
    Other,
}

/// A code with which a user lets this program sign in. Not `Debug`, because of its secret.
#[derive(Clone, Deserialize)]
pub struct DeviceCode {
    /// Show it to the user.
    pub user_code: String,
    /// The page on which the user enters it.
    pub verification_uri: String,
    /// The same page with the code filled in, to open in a browser.
    pub verification_uri_complete: String,
    device_code: String,
    interval_ms: u64,
}

impl Rest {
    /// As [`Self::sign_in_resuming`], with the code of an authenticator app or a recovery code.
    ///
    /// # Errors
    /// As [`Self::register`].
    pub async fn sign_in_with_code(
        &self,
        name: &str,
        password: &str,
        code: &str,
        devices: &[DeviceId],
    ) -> Result<Self> {
        let body =
            json!({ "name": name, "password": password, "code": code, "client": "cli", "resume": devices });
        self.authenticate("/v1/sessions", body).await
    }

    /// Asks for a device code. The user sees `label` before they approve it, and later in their list of devices.
    ///
    /// # Errors
    /// As [`Self::register`].
    pub async fn device_code(&self, label: &str) -> Result<DeviceCode> {
        let body = json!({ "client": "cli", "device_label": label });
        Self::new(self.server().clone()).fetch(Method::POST, "/v1/device-codes", Some(body)).await
    }

    /// Waits until the user has approved the code, and signs in. For `devices`, see [`Self::sign_in_resuming`].
    ///
    /// # Errors
    /// A [`Refusal`] with `not_found` if the user has denied the code, or it has expired. Outages of the server are waited out.
    pub async fn sign_in_with_device_code(&self, code: &DeviceCode, devices: &[DeviceId]) -> Result<Self> {
        let (anonymous, deadline) = (Self::new(self.server().clone()), Instant::now() + DEVICE_CODE_LIFETIME);
        let body = json!({ "device_code": code.device_code, "client": "cli", "resume": devices });
        let may_pass = |error: &anyhow::Error| {
            error
                .downcast_ref()
                .is_none_or(|refusal: &Refusal| refusal.status >= 500 || refusal.status == 429)
        };
        loop {
            match anonymous.fetch(Method::POST, "/v1/sessions/device", Some(body.clone())).await {
                Ok(Some(session)) => return Ok(anonymous.signed_in(session)),
                Err(error) if !may_pass(&error) || Instant::now() >= deadline => return Err(error),
                Ok(None) | Err(_) => sleep(Duration::from_millis(code.interval_ms).max(LEAST_INTERVAL)).await,
            }
        }
    }
}

//! The protocols with which users prove who they are, apart from passwords. Libraries implement them; this crate adds what differs
//! between providers, and errors that an operator can act on. It stores nothing, and knows nothing of accounts.
//!
//! In reading order:
//!
//! * [`oidc`]: OpenID Connect, as the client of a provider;
//! * [`passkeys`]: WebAuthn, as the relying party;
//! * [`totp`]: the codes of authenticator apps.
//!
//! ```text
//!   operations ──▶ oidc ──▶ outbound ──▶ provider
//!              ├─▶ passkeys
//!              └─▶ totp
//! ```

pub mod oidc;
pub mod passkeys;
pub mod totp;

/// Milliseconds since 1970.
type Millis = u64;

//! How users sign in and out.
//!
//! * [`sessions`]: signing in with a password, and signing out; [`methods`]: which ways to sign in an account has;
//! * [`second_factor`], [`sso`], [`device_codes`] and one-time `tokens`;
//! * `pending`: the steps that wait for the next request; `code_guesses`: the limit for short codes; `confirmation`: before grave actions.

mod code_guesses;
pub(crate) mod confirmation;
pub mod device_codes;
pub mod methods;
pub(crate) mod pending;
pub mod second_factor;
pub mod sessions;
pub mod sso;
pub(crate) mod tokens;

//! The state of the installation as a whole: the `settings` that administrators have chosen, its [`health`], and the `usage_counter`.

pub mod health;
pub(crate) mod provider_observations;
pub(crate) mod settings;
pub(crate) mod usage_counter;

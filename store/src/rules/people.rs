//! Users, and what they may do to each other.
//!
//! * [`account_policy`]: what an account may do in each state;
//! * `search`: how people find rooms and each other, with `fold`, which makes texts comparable;
//! * [`member_search`]: finds a room's members by name;
//! * [`strangers`]: who knows whom, and limits for the others;
//! * [`group_names`]: the names of group conversations; [`evidence`]: the files of reported messages.

pub mod account_policy;
pub mod evidence;
pub(crate) mod fold;
pub mod group_names;
pub mod member_search;
pub(crate) mod search;
pub mod strangers;

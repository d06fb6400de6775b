//! REST, sockets and sign-ins, used as a client uses them. One program, because each has to be linked with everything.
#![allow(clippy::unwrap_used, reason = "a test that panics says where")]

#[path = "../support/mod.rs"]
mod support;

mod administration;
mod auth_keys;
mod auth_released;
mod rest_accounts;
mod rest_answers;
mod rest_authorisation;
mod rest_bot_owners;
mod rest_bots;
mod rest_commands;
mod rest_contract;
mod rest_current;
mod rest_digest;
mod rest_encryption;
mod rest_file_limits;
mod rest_files;
mod rest_groups;
mod rest_hooks;
mod rest_input;
mod rest_limits;
mod rest_mail;
mod rest_moderation;
mod rest_notifications;
mod rest_outgoing_hooks;
mod rest_people;
mod rest_pins;
mod rest_preferences;
mod rest_previews;
mod rest_registration;
mod rest_reports;
mod rest_rooms;
mod rest_search;
mod rest_session_ends;
mod rest_strangers;
mod rest_threads;
mod rest_unread;
mod socket_authorisation;
mod socket_bots;
mod socket_direct;
mod socket_gateway;
mod socket_identify;
mod socket_rooms;
mod socket_slow;
mod socket_unread;
mod socket_waiting;
mod two_worlds;

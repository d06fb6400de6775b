//! The CQL store while its database is paused, killed, slow, disconnected or contended: no acknowledged message is lost
//! or stored twice, and every unknown outcome is resolved.

mod access;
mod accounts;
mod outages;
mod risks;
mod rivals;
mod schema;

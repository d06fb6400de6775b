//! Real devices against a model of the server, which uses the server's checks and which a test can make lie.

mod attacks;
mod commit_checks;
mod everyday;
mod fixtures;
mod losses;
mod model_server;
mod simulation;
mod world;

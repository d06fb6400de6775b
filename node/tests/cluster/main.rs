//! Three nodes of the real program beside one database, while one of them fails, stops or is replaced.
//!
//! * [`nodes`]: a cluster, and [`workload`]: clients that use all of it, and the check of what they saw;
//! * [`ordering`]: nothing fails; [`view`]: the items that servers keep current for clients;
//! * [`failover`]: a node is killed or suspended;
//! * [`partitions`]: two nodes can't reach each other; [`recovery`]: most nodes are gone for good;
//! * [`clocks`]: the clock of a node is far ahead;
//! * [`database_cuts`]: one node or all can't reach the database;
//! * [`scylla_rules`]: the database is as strict as ScyllaDB;
//! * [`pauses`]: nodes are paused and asked meanwhile;
//! * [`restarts`]: operators restart and add nodes, under [`rest_traffic`], too;
//! * [`mass_return`]: everybody connects at once;
//! * [`upgrade`]: operators update from a release to this build and back;
//! * [`import`]: history moves in while nodes fail;
//! * [`files`]: people upload files while a node fails;
//! * [`administration`]: what an administrator does on one server holds on the others; [`many_people`]: their lists with many accounts;
//! * [`single_sign_on`]: an identity provider;
//! * [`programs`]: bots and webhooks;
//! * [`connect_advice`]: clients are told which node to connect to; [`rebalancing`]: they move to emptier nodes;
//! * [`costs`], [`unread`]: what the actions of a web client and unread counts cost the database;
//! * [`traces`]: the spans of a message on all nodes; [`manual`]: the cluster tutorial;
//! * [`untrusted_nodes`]: nodes that must not join;
//! * [`secrets`]: the same secrets in different encodings;
//! * [`monitoring`]: metrics, rules and dashboards, with a real [`prometheus`];
//! * [`diagnostics`]: an operator asks about sockets on other nodes;
//! * [`support`]: what these tests share with those of one server.

#![expect(clippy::unwrap_used, reason = "a test that can't go on fails")]

#[path = "../support/mod.rs"]
#[allow(dead_code, unused_imports, reason = "the tests of one server use the rest")]
mod support;

mod administration;
mod clocks;
mod connect_advice;
mod costs;
mod database_cuts;
mod diagnostics;
mod failover;
mod files;
mod import;
mod manual;
mod many_people;
mod mass_return;
mod message_hook;
mod monitoring;
mod nodes;
mod notifications;
mod ordering;
mod partitions;
mod pauses;
mod programs;
mod prometheus;
mod rebalancing;
mod recovery;
mod rest_traffic;
mod restarts;
mod scylla_rules;
mod search;
mod secrets;
mod single_sign_on;
mod traces;
mod unread;
mod untrusted_nodes;
mod upgrade;
mod view;
mod workload;

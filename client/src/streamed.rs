//! Streamed messages, which readers see while they are being written.
//!
//! * `unfinished`: what a reader shows, as [`UnfinishedMessages`];
//! * `message`: what an application passes to a writer;
//! * `outgoing`: a writer's decisions about its text, without requests or clock;
//! * `requests`: the additions of all messages in one request, and retries;
//! * `writer`: the [`StreamWriter`], which takes a message from its start to its end.

mod message;
mod outgoing;
mod requests;
mod unfinished;
mod writer;

pub use self::{
    message::{NewStream, SentStream, StreamItem},
    unfinished::{UnfinishedMessage, UnfinishedMessages},
    writer::{MAX_PARTS, StreamWriter, TooLong},
};
pub(crate) use self::{
    message::{Source, source_of},
    requests::is_transient,
    writer::{OnFailure, TakenOver},
};

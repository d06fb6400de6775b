//! Other programs in the chat. All of this is stored as [documents](crate::traits::documents).
//!
//! * [`bots`], [`integrations`]: bots, webhooks, commands and previews of links;
//! * [`backends`]: the users and rooms of other products; [`staff`]: who may answer there; [`feed`]: the journal of these rooms;
//! * [`streamed`]: checkpoints of unfinished messages.

pub mod backends;
pub mod bots;
pub mod feed;
pub mod integrations;
pub mod staff;
pub mod streamed;

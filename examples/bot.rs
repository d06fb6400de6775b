//! A bot that answers each message of a room exactly once: kill it at any moment, or run several copies.
#![expect(clippy::print_stdout, clippy::disallowed_methods, reason = "a program for a shell")]
use anyhow::Context;
use rookery_client::{Bot, BotAnswer, BotMessage, Rest, net::Server};

#[tokio::main(flavor = "current_thread")]
async fn main() -> anyhow::Result<()> {
    let (url, room) =
        std::env::args().nth(1).zip(std::env::args().nth(2)).context("usage: bot SERVER ROOM")?;
    let token = std::env::var("ROOKERY_TOKEN").context("ROOKERY_TOKEN")?;
    let bot = Bot::new(Rest::new(Server::new(&url)?).sign_in_with_token(&token).await?)?;
    println!("answering in {room}; Ctrl C stops");
    let echo = async |BotMessage { text, key, .. }| {
        println!("handling {key}"); // may happen twice: give the key to a ticket system as its idempotency key
        Ok(Some(BotAnswer::text(&format!("Process {} heard: {text}", std::process::id()))))
    };
    bot.answer(room.parse()?, echo).await
}

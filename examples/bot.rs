//! A bot that answers every message of a room, once. With `AFTER`, also those that came behind that entry while it was away.
#![expect(clippy::print_stdout, reason = "it tells when it is ready, and where it has stopped")]
use anyhow::{Result, bail};
use rookery_client::{Client, Rest, WaitError, net::Server, protocol::Body, protocol::Kind};

#[tokio::main(flavor = "current_thread")]
async fn main() -> Result<()> {
    let arguments: Vec<String> = std::env::args().collect();
    let (url, room, mut after) = match &arguments[..] {
        [_, url, room] => (url, room, None),
        [_, url, room, after] => (url, room, Some(after.parse()?)),
        _ => bail!("usage: bot SERVER ROOM [AFTER]"),
    };
    let (server, room) = (Rest::new(Server::new(url)?), room.parse()?);
    let (name, password) = ("rust-bot", "correct horse battery");
    let known = server.sign_in(name, password).await;
    let rest = if let Ok(rest) = known { rest } else { server.register(name, password).await? };
    rest.join(room).await?;
    let me = rest.session().user.id;

    let client = Client::builder(rest).start()?;
    let mut entries = client.entries(room, after); // in order, each once, also after reconnects
    client.wait_live(room).await?;
    println!("answering in {room}; Ctrl C stops");
    let mut stop = std::pin::pin!(tokio::signal::ctrl_c());
    loop {
        let entry = match tokio::select! { next = entries.wait_next() => next, _ = &mut stop => break } {
            Ok(entry) => entry,
            Err(gone @ (WaitError::Missing { .. } | WaitError::Reset { .. })) => {
                println!("{gone}");
                continue;
            }
            Err(error) => return Err(error.into()),
        };
        if entry.kind == Kind::Message && entry.from != me {
            client.send(room, Kind::Reply, Some(entry.seq), Body::text("Noted.")?).await?;
        }
        after = Some(entry.seq);
    }
    client.wait_settled().await?; // all answers are stored
    if let Some(after) = after {
        println!("to go on from here: bot {url} {room} {after}");
    }
    Ok(())
}

//! One start with a clock that is far ahead, while retention is on. Nothing may be deleted for its age.

use std::{fs, process::Command, time::Duration};

use anyhow::{Context, Result, ensure};
use tokio::time::{Instant, sleep};

use crate::servers::Server;

/// Beyond the limits of age, and within the lifetime of the certificates for links.
const DAYS_AHEAD: u32 = 20;
/// Longest time until the server answers admin commands.
const START: Duration = Duration::from_secs(90);
const POLL: Duration = Duration::from_millis(200);

pub(super) async fn run(server: &mut Server, duration: Duration) -> Result<Option<String>> {
    // Otherwise the server would wait anyway, as after every first start.
    let today = Command::new("date").args(["-u", "+%F"]).output()?.stdout;
    server.admin(&["confirm-time", String::from_utf8(today)?.trim()]).await?;
    let accounts = created_accounts(server).await?;

    let clock = server.folder().join("clock");
    // Clients don't find it there: by its clock, their tokens have expired.
    let elsewhere = format!("{}:0", server.address().ip());
    let settings = [
        ("RETENTION__MAX_AGE_DAYS", "1".to_owned(), "0".to_owned()),
        ("RETENTION__ACTIVITY_DAYS", "1".to_owned(), "90".to_owned()),
        ("LISTEN__ADDRESS", elsewhere, server.address().to_string()),
    ];
    server.stop().await?;
    fs::write(&clock, format!("+{DAYS_AHEAD}d"))?;
    settings.iter().for_each(|(key, during, _)| server.set(key, during));
    let deadline = Instant::now() + START;
    server.spawn_again()?;
    while let Err(error) = created_accounts(server).await {
        ensure!(Instant::now() < deadline, "{} does not start: {error}", server.name);
        sleep(POLL).await;
    }
    let kept = retain(server, deadline).await?;
    sleep(duration).await;

    server.stop().await?;
    fs::write(&clock, "+0")?;
    settings.iter().for_each(|(key, _, after)| server.set(key, after));
    server.start().await?;
    ensure!(created_accounts(server).await? >= accounts, "the activity log was deleted");
    let log = fs::read_to_string(server.folder().join("server.log"))?;
    Ok((accounts > 0 && kept > 0 && log.contains("the clock is far ahead"))
        .then(|| format!("it was {DAYS_AHEAD} days ahead, and kept the activity log and {kept} long rooms")))
}

/// Has the server apply its limits of age, until it has done so in a room that is long enough to lose messages. Returns the
/// number of such rooms. The others don't accept a server with such a clock, so it takes the rooms itself.
async fn retain(server: &Server, deadline: Instant) -> Result<u64> {
    loop {
        // It fails for all rooms until the server is ready. What it has removed counts all the same.
        let (retained, _) = server.admin_output(&["retain"]).await?;
        let totals = retained.last().context("retain has printed nothing")?;
        ensure!(totals["removed"] == 0, "messages were deleted: {totals}");
        let count = |name: &str| totals[name].as_u64().unwrap_or(0);
        let kept = count("rooms") - count("failures");
        if kept > 0 || Instant::now() > deadline {
            return Ok(kept);
        }
        sleep(POLL).await;
    }
}

/// The oldest entries of the activity log.
async fn created_accounts(server: &Server) -> Result<usize> {
    Ok(server.admin(&["audit", "--action", "account.created"]).await?.len())
}

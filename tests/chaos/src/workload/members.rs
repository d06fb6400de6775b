//! Users leave rooms or are removed from them, and join again later. What happens in between is not for them.

use std::{sync::Arc, time::Duration};

use client::rest::HttpMethod;
use rookery_test_support::Random;
use tokio::{sync::watch, time::timeout};

use super::{participant::Participant, recording::Rooms};
use crate::history::ClientEvent;

/// Between two removals.
const PACE: Duration = Duration::from_secs(2);
/// How long a user is away, in milliseconds.
const AWAY_MS: u64 = 4_000;
/// Longest wait until a client receives a room again that it has joined.
const OPENING: Duration = Duration::from_secs(20);
/// Between two attempts to open it.
const AGAIN: Duration = Duration::from_millis(500);

/// Changes memberships until the run is over. A user who was removed joins again in any case.
pub(super) async fn change(
    participants: Arc<Vec<Participant>>,
    rooms: Arc<Rooms>,
    mut random: Random,
    mut over: watch::Receiver<bool>,
) {
    // The first user owns the rooms. Those with two clients stay: the history of a removal belongs to one client.
    let guests: Vec<&Participant> = participants.iter().filter(|guest| guest.user % 4 != 0).collect();
    let owner = &participants[0].account;
    while timeout(PACE, over.wait_for(|over| *over)).await.is_err() {
        let guest = *random.pick(&guests);
        let theirs: Vec<usize> = guest.wanted().into_iter().filter(|room| !rooms.is_direct(*room)).collect();
        if theirs.is_empty() {
            continue;
        }
        let room = *random.pick(&theirs);
        guest.set_member(room, false);
        let member = format!("/v1/rooms/{}/members/{}", rooms.id(room), guest.account.user());
        let is_banned = random.once_in(3);
        let removed = match random.below(2) {
            _ if is_banned => owner.call(HttpMethod::POST, &format!("{member}/ban"), None).await,
            0 => owner.call(HttpMethod::POST, &format!("{member}/kick"), None).await,
            _ => {
                guest
                    .account
                    .call(HttpMethod::POST, &format!("/v1/rooms/{}/leave", rooms.id(room)), None)
                    .await
            }
        };
        tokio::time::sleep(Duration::from_millis(random.below(AWAY_MS))).await;
        if is_banned {
            // If this fails, joining does, too, and the user stays away.
            let _ = owner.call(HttpMethod::POST, &format!("{member}/unban"), None).await;
        }
        if removed.is_err() {
            // Nobody knows whether the user is still a member.
            tokio::time::sleep(PACE).await;
        }
        guest.recorder.record(ClientEvent::Rejoins { room });
        if guest.account.join(rooms.id(room)).await.is_ok() {
            guest.set_member(room, true);
            open_again(guest, &rooms, room).await;
        }
    }
}

/// Opens a room that the client may just be closing, because it learns of the removal late.
async fn open_again(guest: &Participant, rooms: &Rooms, room: usize) {
    let Some(client) = guest.client() else { return };
    let opening = async {
        for _ in 0..4 {
            client.open(rooms.id(room));
            tokio::time::sleep(AGAIN).await;
            _ = client.wait_live(rooms.id(room)).await; // the next round opens it again
        }
    };
    // When it takes longer, the end of the run opens it once more.
    let _ = timeout(OPENING, opening).await;
}

//! Users in more rooms than a frame or a page has.

use protocol::server::Totals;

use super::*;

impl Cluster {
    /// Connects a session of Bob that asks for `totals`.
    async fn summing_device(&self, node: u64) -> Device {
        let (session, sees) = session(BOB, crate::SecureRandom::bits(&*self.net.clock));
        *sees.totals.lock().unwrap() = Some(Vec::new());
        self.at(node).users.connect(session.clone()).await.unwrap();
        sleep(SETTLE).await;
        Device { session, sees }
    }

    /// Asserts that the last totals of the device are those of the store.
    async fn assert_totals(&self, device: &Device) {
        sleep(SETTLE).await;
        let mut stored = Totals::default();
        self.stored_counts()
            .await
            .into_values()
            .for_each(|(unread, mentions)| stored.add_room(unread, mentions));
        assert_eq!(device.totals().last(), Some(&stored));
    }
}

impl Device {
    fn totals(&self) -> Vec<Totals> {
        self.sees.totals.lock().unwrap().clone().unwrap()
    }
}

#[tokio::test(start_paused = true)]
async fn a_user_in_more_than_a_thousand_rooms_hears_of_all() {
    const MANY: usize = 1_020;
    let cluster = Cluster::with_rooms(MANY).await;
    let (plain, summing) = (cluster.device(2, BOB).await, cluster.summing_device(3).await);
    assert_eq!((plain.counts().len(), summing.counts().len(), summing.totals().len()), (MANY, 0, 1));
    assert!(!plain.sees.has(|frame| matches!(frame, ServerFrame::Heads(heads) if heads.rooms.len() > 1_000)));
    for number in MANY - 40..MANY {
        cluster.say(room(number), mention(BOB)).await;
    }
    cluster.assert_totals(&summing).await;
    assert_eq!(plain.counts(), cluster.stored_counts().await);
    assert_eq!(Vec::from_iter(summing.counts().into_values()), [(1, 1); 40]);
}

#[tokio::test(start_paused = true)]
async fn totals_begin_beyond_a_few_rooms_and_follow_every_change() {
    let cluster = Cluster::with_rooms(Totals::FEW_ROOMS).await;
    let (device, new) = (cluster.summing_device(2).await, room(Totals::FEW_ROOMS));
    assert_eq!((device.counts().len(), device.totals().len()), (Totals::FEW_ROOMS, 0));
    cluster.create(new, Durability::Durable).await;
    cluster.assert_totals(&device).await;
    cluster.at(2).users.watch_room(&device.session, new, true);
    let (first, second) =
        (cluster.say(new, json!({ "text": "-" })).await, cluster.say(new, mention(BOB)).await);
    cluster.assert_totals(&device).await;
    cluster.read(3, new, first).await;
    cluster.assert_totals(&device).await;
    cluster.delete(1, new, second).await;
    cluster.assert_totals(&device).await;
    cluster.at(1).rooms.command(room(0), ANN, RoomCommand::Kick(BOB)).await.unwrap();
    cluster.assert_totals(&device).await;
    assert!(device.totals().windows(2).all(|pair| pair[0] != pair[1]), "only changes are sent");
}

#[tokio::test(start_paused = true)]
async fn a_head_that_a_slow_client_has_missed_is_sent_again() {
    let cluster = Cluster::with_rooms(1).await;
    let device = cluster.device(2, BOB).await;
    *device.sees.is_slow.lock().unwrap() = true;
    cluster.say(room(0), mention(BOB)).await;
    sleep(SETTLE).await;
    assert_eq!(device.counts()[&room(0)], (1, 1));
    *device.sees.is_slow.lock().unwrap() = false;
    sleep(SETTLE).await;
    assert_eq!(device.counts()[&room(0)], (2, 2));
}

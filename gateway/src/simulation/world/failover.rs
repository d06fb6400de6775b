//! How long a failed machine is felt, in simulated time.

use super::*;

const SECOND: Duration = Duration::from_secs(1);

impl World {
    /// A world in which everybody has written to the first room, and the place of that room's server.
    async fn with_owner(seed: u64) -> (Self, usize) {
        let mut world = Self::new(&mut Random(seed)).await;
        sleep(6 * SECOND).await; // no handover of the start is awaited any more
        world.times_to_ack().await;
        let owner = world.servers.all().iter().position(|server| server.rooms.is_local(world.rooms[0]));
        (world, owner.unwrap())
    }

    /// Everybody sends a message at once. The shortest wait comes first.
    async fn times_to_ack(&mut self) -> Vec<Duration> {
        let began = Instant::now();
        (0..PEOPLE).for_each(|who| self.say(who, 0, Kind::Message, 0, 0, Extra::None));
        let waits = self.people.iter().map(async |person| {
            timeout(CALM, person.client.wait_settled()).await.unwrap().unwrap();
            began.elapsed()
        });
        let mut times = futures_util::future::join_all(waits).await;
        times.sort();
        times
    }
}

#[tokio::test(start_paused = true)]
async fn a_failed_machine_delays_its_rooms_by_a_second_and_its_own_clients_by_less_than_five() {
    let mut longest = Duration::ZERO;
    for seed in 0..4 {
        let (mut world, owner) = World::with_owner(seed).await;
        world.servers.take(owner).unwrap().kill(&world.servers.network, true);
        let times = world.times_to_ack().await;
        assert!(times[0] < SECOND * 3 / 2 && times[PEOPLE - 1] < 5 * SECOND, "{seed}: {times:?}");
        longest = longest.max(times[PEOPLE - 1]);
    }
    assert!(longest > 2 * SECOND, "no client was connected to the failed machine");
}

#[tokio::test(start_paused = true)]
async fn pauses_of_300_ms_move_no_room() {
    let (mut world, owner) = World::with_owner(0).await;
    let (server, room) = (world.servers.at(owner).unwrap(), world.rooms[0]);
    let epoch = world.rows(room).await.pop().unwrap().epoch;
    for _ in 0..20 {
        tokio::join!(server.pause(Duration::from_millis(300)), world.times_to_ack());
        sleep(Duration::from_millis(730)).await;
    }
    assert_eq!(world.rows(room).await.pop().unwrap().epoch, epoch);
}

//! What a message between two people costs in wake-ups, with the notifier and all actors running.

use std::{future::poll_fn, pin::pin};

use actors::rooms::{NewEntry, OpenRequest};
use protocol::{Body, Kind, WriterId};
use telemetry::TraceContext;
use tokio::runtime::Builder;

use crate::support::scene;

/// The tasks that run until a future is ready, in a runtime that polls it after each of them.
async fn tasks_until(future: impl Future) -> usize {
    let (mut future, mut polls) = (pin!(future), 0);
    poll_fn(|context| {
        polls += 1;
        context.waker().wake_by_ref();
        future.as_mut().poll(context)
    })
    .await;
    polls - 1
}

/// A task beside these would also wake a second thread, which costs more than all four.
#[test]
fn a_message_wakes_its_room_its_append_the_room_again_and_its_audience() {
    let runtime = Builder::new_current_thread().event_interval(1).enable_all().build().unwrap();
    runtime.block_on(async {
        let scene = scene().await;
        let (ann, bob) = (scene.sign_up(1, "/ann").await, scene.sign_up(2, "/bob").await);
        let (room, trace) = (scene.create_direct(ann, bob).await, TraceContext::NONE);
        for user in [ann, bob] {
            let session = scene.connect(user).await;
            let open = OpenRequest { session, id: None, room, after: None, incarnation: None, trace };
            scene.actors.rooms.open(open).unwrap();
        }
        // No timer fires from here on, because the test never rests.
        tokio::time::pause();
        let mut tasks = Vec::new();
        for n in 1..=20 {
            let (writer, body) = (WriterId::from_u128(1), Body::text("Hello").unwrap());
            let entry = NewEntry {
                user: ann,
                writer,
                n,
                kind: Kind::Message,
                target: None,
                body,
                trace,
                seen: Default::default(),
            };
            tasks.push(tasks_until(async { scene.actors.rooms.post(room, entry).await.unwrap() }).await);
        }
        assert_eq!(tasks[10..], [4; 10], "after the first ones, which open the room: {tasks:?}");
    });
}

//! An unsampled message allocates no memory for tracing.

use std::time::Instant;

#[path = "../benches/unfollowed/message.rs"]
mod message;

#[tokio::test]
async fn an_unsampled_message_allocates_nothing() {
    let (tracer, received) = (message::tracer(), Instant::now());
    // Initialises this thread's random number generator, which allocates.
    assert!(!message::message(&tracer, received));
    let counted = allocation_counter::measure(|| {
        for _ in 0..1000 {
            assert!(!message::message(&tracer, received));
        }
    });
    assert_eq!(counted.count_total, 0);
    // Shows that allocations are counted at all.
    assert!(allocation_counter::measure(|| drop(Box::new(received))).count_total > 0);
}

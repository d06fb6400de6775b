use rookery_test_support::Random;

use super::*;
use crate::link::frame::{Frame, MAX_PAYLOAD_BYTES, VERSION, decode, next_entry};

const SMALL: LinkLimits = LinkLimits { credit: 8 * 1024, queue: 4 * 1024, entries: 16 };

fn queue(limits: LinkLimits) -> LinkQueue {
    LinkQueue::new(limits, VERSION, 1)
}

fn push(queue: &mut LinkQueue, priority: Priority, payload: &[u8]) -> Result<(), LinkUnavailable> {
    queue.push(priority, TraceContext::NONE, Bytes::copy_from_slice(payload))
}

fn millis(millis: u64) -> Duration {
    Duration::from_millis(millis)
}

fn batch(queue: &mut LinkQueue, now: Duration) -> Vec<u8> {
    match queue.next(now) {
        NextBatch::Batch(frame) => frame,
        other => panic!("a batch is due, not {other:?}"),
    }
}

fn messages(frame: Vec<u8>) -> Vec<Bytes> {
    let Ok(Frame::Batch { mut entries, .. }) = decode(frame, VERSION) else { panic!("a batch") };
    let next = || next_entry(&mut entries).unwrap().map(|(_, payload)| payload);
    std::iter::from_fn(next).collect()
}

#[test]
fn the_first_message_is_sent_at_once_and_later_ones_are_batched() {
    let mut queue = queue(LinkLimits::default());
    push(&mut queue, Priority::Required, b"first").unwrap();
    assert_eq!(messages(batch(&mut queue, millis(10))), ["first"]);
    push(&mut queue, Priority::Required, b"second").unwrap();
    push(&mut queue, Priority::BestEffort, b"third").unwrap();
    assert_eq!(queue.next(millis(10)), NextBatch::WaitUntil(millis(11)));
    assert_eq!(messages(batch(&mut queue, millis(11))), ["second", "third"]);
    assert_eq!(queue.next(millis(11)), NextBatch::Idle);
}

#[test]
fn a_pause_delays_all_but_the_first_message_until_it_ends() {
    let mut queue = LinkQueue { pause: millis(24), ..queue(LinkLimits::default()) };
    push(&mut queue, Priority::Required, b"first").unwrap();
    assert_eq!(messages(batch(&mut queue, millis(10))), ["first"]);
    push(&mut queue, Priority::Required, b"second").unwrap();
    assert_eq!(queue.next(millis(20)), NextBatch::WaitUntil(millis(24)));
    queue.pause = Duration::ZERO;
    assert_eq!(messages(batch(&mut queue, millis(20))), ["second"]);
}

#[test]
fn a_full_batch_does_not_wait() {
    let mut queue = queue(LinkLimits::default());
    let payload = [0; 1000];
    push(&mut queue, Priority::Required, b"first").unwrap();
    batch(&mut queue, millis(0));
    for _ in 0..40 {
        push(&mut queue, Priority::Required, &payload).unwrap();
    }
    let frame = batch(&mut queue, millis(0));
    assert!((BATCH_BYTES - 1100..=BATCH_BYTES + 100).contains(&frame.len()), "{}", frame.len());
    assert_eq!(queue.next(millis(0)), NextBatch::WaitUntil(millis(1)));
}

#[test]
fn without_credit_nothing_is_sent_until_the_peer_acknowledges() {
    let mut queue = queue(SMALL);
    let payload = [0; 1000];
    let mut accepted = 0;
    let mut sent = 0;
    while push(&mut queue, Priority::Required, &payload).is_ok() {
        accepted += 1;
        if let NextBatch::Batch(frame) = queue.next(millis(accepted)) {
            sent += frame.len() as u64;
        }
    }
    // 8 in flight, 4 in the queue.
    assert_eq!(accepted, 12);
    assert!(sent <= SMALL.credit && queue.in_flight() == sent);
    assert_eq!(queue.next(millis(100)), NextBatch::Idle);
    queue.acked(sent + 1);
    assert_eq!(
        queue.next(millis(100)),
        NextBatch::Idle,
        "acknowledgements of more than was sent are ignored"
    );
    queue.acked(sent);
    assert_eq!(messages(batch(&mut queue, millis(100))).len(), 4);
    queue.acked(1);
    assert!(!queue.is_drained(), "lower acknowledgements are ignored");
}

#[test]
fn a_full_queue_evicts_best_effort_messages_before_it_refuses_required_ones() {
    let mut queue = queue(LinkLimits { credit: 0, ..SMALL });
    let payload = [0; 1000];
    for priority in [Priority::BestEffort, Priority::Required, Priority::BestEffort, Priority::Required] {
        push(&mut queue, priority, &payload).unwrap();
    }
    assert_eq!(push(&mut queue, Priority::BestEffort, &payload), Err(LinkUnavailable));
    assert_eq!(queue.evicted, 0);
    push(&mut queue, Priority::Required, &payload).unwrap();
    assert_eq!(queue.evicted, 2);
    push(&mut queue, Priority::Required, &payload).unwrap();
    assert_eq!(push(&mut queue, Priority::Required, &payload), Err(LinkUnavailable));
}

#[test]
fn the_number_of_small_messages_is_limited() {
    let mut queue = queue(LinkLimits { credit: 0, ..SMALL });
    let accepted = (0..100).filter(|_| push(&mut queue, Priority::Required, b"").is_ok()).count();
    assert_eq!(accepted, SMALL.entries);
}

#[test]
fn a_message_of_maximum_length_gets_its_own_batch() {
    let mut queue = queue(LinkLimits::default());
    let payload = vec![0; MAX_PAYLOAD_BYTES];
    push(&mut queue, Priority::Required, &payload).unwrap();
    push(&mut queue, Priority::Required, b"next").unwrap();
    let frame = batch(&mut queue, millis(0));
    assert!(frame.len() <= frame::MAX_FRAME_BYTES);
    assert_eq!(messages(frame).len(), 1);
    assert_eq!(push(&mut queue, Priority::Required, &vec![0; MAX_PAYLOAD_BYTES + 1]), Err(LinkUnavailable));
}

#[test]
fn order_and_limits_hold_for_any_sequence_of_acknowledgements() {
    for seed in 0..2000 {
        run(seed);
    }
}

fn run(seed: u64) {
    let mut random = Random(seed);
    let mut queue = queue(SMALL);
    let (mut now, mut number, mut handled) = (Duration::ZERO, 0_u32, 0);
    let mut accepted = Vec::new();
    let mut received: Vec<u32> = Vec::new();
    for _ in 0..300 {
        match random.below(4) {
            0 | 1 => {
                let mut payload = vec![0; random.index(1500) + 4];
                payload[..4].copy_from_slice(&number.to_le_bytes());
                let priority = if random.once_in(3) { Priority::BestEffort } else { Priority::Required };
                if push(&mut queue, priority, &payload).is_ok() {
                    accepted.push((number, priority));
                }
                number += 1;
            }
            2 => now += Duration::from_micros(random.below(2000)),
            _ => queue.acked(handled - handled.min(random.below(3000))),
        }
        while let NextBatch::Batch(frame) = queue.next(now) {
            handled += frame.len() as u64;
            let read = |payload: Bytes| u32::from_le_bytes(payload[..4].try_into().unwrap());
            received.extend(messages(frame).into_iter().map(read));
        }
        assert!(queue.in_flight() <= SMALL.credit && queue.queued() <= SMALL.queue, "seed {seed}");
    }
    queue.acked(handled);
    queue.skip_delay();
    while let NextBatch::Batch(frame) = queue.next(now) {
        handled += frame.len() as u64;
        received.extend(
            messages(frame).iter().map(|payload| u32::from_le_bytes(payload[..4].try_into().unwrap())),
        );
        queue.acked(handled);
        queue.skip_delay();
    }
    assert!(queue.is_drained(), "seed {seed}");
    assert!(received.is_sorted_by(|a, b| a < b), "seed {seed}: order");
    let required = accepted.iter().filter(|(_, priority)| *priority == Priority::Required);
    for (number, _) in required {
        assert!(received.binary_search(number).is_ok(), "seed {seed}: {number} was accepted and lost");
    }
    assert_eq!(received.len() + usize::try_from(queue.evicted).unwrap(), accepted.len(), "seed {seed}");
}

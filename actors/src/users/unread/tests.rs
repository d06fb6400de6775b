//! Lookups with the real summaries, for what arrives late from an earlier owner of a room.

use protocol::{Body, Kind, WriterId};
use store::{
    Marks,
    drivers::memory::MemoryStore,
    traits::log::{MessageCounts, Row},
};

use super::{
    query::{Counted, Lookup, Purpose, Query},
    *,
};
use crate::{
    local_sessions::LocalSessions,
    room_counts::RoomCounts,
    room_summary::{Counts, Reply, Request},
    test_support::{ANN, BOB, ROOM, TestClock},
};

/// With a shared database, a node keeps summaries. This one has no rows, so only a claim can give counts.
fn sources() -> (Sources, Arc<MemoryStore>) {
    let store = Arc::new(MemoryStore::new().shared(Arc::new(|| Box::pin(async {}))));
    let remote = RemoteNodes::new(None, LocalSessions::new(1, 1, true));
    let (owners, clock) = (Owners::new(store.clone(), remote), TestClock::new());
    (Sources { owners, rooms: OnceLock::new(), authorship: Authorship::default(), clock }, store)
}

/// Ends a claim that has read five entries. All but the third are messages.
fn end_claim(summaries: &Summaries, start: ClaimStart) -> bool {
    let row = |seq| Row {
        seq,
        epoch: 1,
        writer: WriterId::from_u128(1),
        n: seq,
        from: BOB,
        at: 0,
        kind: if seq == 3 { Kind::Membership } else { Kind::Message },
        target: None,
        body: Body::text("hello").ok(),
        counts: Some(MessageCounts { messages: seq - u64::from(seq >= 3), room_mentions: 0 }),
        keeps_mark: false,
    };
    summaries.claimed(ROOM, start, None, &Vec::from_iter((1..=5).map(row)), 5)
}

/// The head from which a request is answered.
async fn head_for(summaries: &Arc<Summaries>, mark: Seq) -> Option<Seq> {
    match summaries.reply(&[Request { mark: Some(mark), ..Request::of(ROOM) }]).await.remove(0) {
        Reply::Found(summary) => {
            if let Counts::Durable(log, _) = summary.counts {
                Some(log.head)
            } else {
                None
            }
        }
        other => panic!("{other:?}"),
    }
}

#[tokio::test(start_paused = true)]
async fn a_claim_gives_no_summary_if_another_node_has_written_meanwhile() {
    for is_overtaken in [false, true] {
        let summaries = sources().0.owners.summaries;
        let start = summaries.begin_claim(ROOM);
        tokio::time::advance(Duration::from_secs(2)).await;
        if is_overtaken {
            summaries.changed_elsewhere(&[(ROOM, HeadUpdate::new(RoomCounts::without_totals(9)))]);
        }
        assert_eq!(end_claim(&summaries, start), !is_overtaken);
        assert_eq!(head_for(&summaries, 2).await, (!is_overtaken).then_some(5));
    }
}

#[tokio::test(start_paused = true)]
async fn a_claim_that_ends_during_a_request_does_not_answer_for_a_mark_beyond_its_head() {
    let summaries = sources().0.owners.summaries;
    let start = summaries.begin_claim(ROOM);
    let (head, is_current) =
        tokio::join!(biased; head_for(&summaries, 8), async { end_claim(&summaries, start) });
    assert_eq!((head, is_current), (None, true));
}

#[tokio::test(start_paused = true)]
async fn the_stored_mark_is_read_only_if_a_removal_may_have_followed_a_join() {
    // The join, the head that the node knows, and the stored mark; then the mark that counts, unread messages, and reads.
    for ((join, head, stored), expected) in
        [((2, 5, 1), (2, 2, 1)), ((2, 5, 4), (4, 1, 1)), ((3, 5, 0), (3, 2, 0)), ((3, 9, 4), (4, 1, 1))]
    {
        let (sources, store) = sources();
        end_claim(&sources.owners.summaries, sources.owners.summaries.begin_claim(ROOM));
        store.put_read_mark(ANN, ROOM, stored).await.unwrap();
        let (purpose, before) = (Purpose::Member(ANN), store.accesses());
        let lookup = Lookup {
            room: ROOM,
            mark: join,
            checks_join: true,
            purpose,
            watched_since: 1,
            head,
            durability: None,
        };
        let (tell, told) = std::sync::mpsc::channel();
        sources.answer(Query::Rooms(vec![lookup]), |answer| tell.send(answer).unwrap()).await;
        let Ok(Answer::Rooms(found)) = told.try_recv() else { panic!("no answer") };
        let [(_, Some(Counted::Durable(from, log, _)))] = &found[..] else { panic!("{found:?}") };
        assert_eq!((*from, log.unread().messages, store.accesses() - before), expected);
    }
}

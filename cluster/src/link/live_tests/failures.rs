//! Tests of connections that break, fall silent, or must be refused.

use rookery_test_support::{
    ANY_LOOPBACK_PORT,
    relay::{Gate, Relay},
};

use super::*;

/// Two linked nodes, the first of which is connected through a proxy.
async fn through_a_proxy(folder: &Path, names: [&str; 2]) -> (Node, Node, Relay) {
    let (a, b) = (node(folder, names[0]).await, node(folder, names[1]).await);
    let proxy = Relay::to(ANY_LOOPBACK_PORT, b.links.local_addr()).unwrap();
    a.links.set_live(vec![(b.name.clone(), proxy.address())]);
    b.links.set_live(vec![a.address()]);
    wait_linked(&a, &b).await;
    (a, b, proxy)
}

#[tokio::test(flavor = "multi_thread")]
async fn no_old_messages_arrive_after_a_reconnect() {
    let folder = tempfile::tempdir().unwrap();
    let (a, b, proxy) = through_a_proxy(folder.path(), ["break-a", "break-b"]).await;
    let mut number = 0;
    for attempt in 1..=5 {
        // Enough messages to have some in every queue along the path when the connection breaks.
        for _ in 0..2_000 {
            let _ = a.send(&b, Priority::Required, numbered(number, 512));
            number += 1;
        }
        proxy.set(Gate::REFUSE);
        until("both nodes notice", || {
            a.handler.count(&Event::Down(b.peer())) == attempt
                && b.handler.count(&Event::Down(a.peer())) == attempt
        })
        .await;
        proxy.set(Gate::OPEN);
        wait_linked(&a, &b).await;
        // This event marks the point from which only new messages may arrive.
        b.handler.record(Event::Resumed);
        a.push(&b, numbered(number, 4)).await;
        number += 1;
        let last = Event::Received(a.peer(), numbered(number - 1, 4));
        until("the link works again", || b.handler.count(&last) == 1).await;
        let events = b.handler.events();
        let mark = events.iter().rposition(|event| *event == Event::Resumed).unwrap();
        assert_eq!(events[mark + 1..], [last], "no message from before the failure");
    }
    assert!(b.handler.numbers().is_sorted_by(|a, b| a < b), "in order, without duplicates");
    assert_eq!(a.links.stats().peers[0].sessions, 6);
    stop([a, b]).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn links_to_silent_peers_are_suspended_then_resumed_or_closed() {
    let folder = tempfile::tempdir().unwrap();
    let (a, b, proxy) = through_a_proxy(folder.path(), ["silent-a", "silent-b"]).await;
    proxy.set(Gate::HOLD);
    until("the link is suspended", || a.phase(&b) == LinkPhase::Suspended).await;
    assert_eq!(a.send(&b, Priority::Required, "refused"), Err(LinkUnavailable));
    proxy.set(Gate::OPEN);
    until("the link is resumed", || a.phase(&b) == LinkPhase::Ready).await;
    a.send(&b, Priority::Required, "accepted").unwrap();
    until("the message has arrived", || b.handler.received() == 1).await;
    assert_eq!(a.handler.events(), [Event::Up(b.peer()), Event::Suspended, Event::Resumed]);
    let since = std::time::Instant::now();
    proxy.set(Gate::HOLD);
    until("both nodes have closed the link", || {
        [(&a, &b), (&b, &a)].iter().all(|(one, other)| one.handler.count(&Event::Down(other.peer())) == 1)
    })
    .await;
    let (took, close) = (since.elapsed(), short_timeouts().close);
    assert!(took >= close - short_timeouts().heartbeat * 2 && took < close * 2, "{took:?}");
    // Nothing keeps the dead connection alive.
    until("all connections are freed", || {
        a.links.shared.connections.is_empty() && b.links.shared.connections.is_empty()
    })
    .await;
    stop([a, b]).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_link_is_relayed_while_there_is_no_direct_connection() {
    let folder = tempfile::tempdir().unwrap();
    let (a, b, proxy) = through_a_proxy(folder.path(), ["relay-a", "relay-b"]).await;
    let c = node(folder.path(), "relay-c").await;
    a.links.set_live(vec![(b.name.clone(), proxy.address()), c.address()]);
    b.links.set_live(vec![a.address(), c.address()]);
    c.links.set_live(vec![a.address(), b.address()]);
    wait_linked(&a, &c).await;
    wait_linked(&b, &c).await;
    let relayed = (LinkPhase::Ready, true);
    proxy.set(Gate::HOLD);
    until("the link is relayed by c", || a.status(&b) == relayed && b.status(&a) == relayed).await;
    for number in 0..1_000 {
        a.push(&b, numbered(number, 4_000)).await;
        b.push(&a, numbered(number, 4_000)).await;
    }
    until("all messages have arrived", || [&a, &b].iter().all(|node| node.handler.received() == 1_000)).await;
    assert_eq!(c.handler.received(), 0, "c only relays the messages");
    proxy.set(Gate::OPEN);
    let direct = (LinkPhase::Ready, false);
    until("the link is direct again", || a.status(&b) == direct && b.status(&a) == direct).await;
    a.push(&b, numbered(1_000, 4)).await;
    until("the link works again", || b.handler.numbers().into_iter().eq(0..=1_000)).await;
    stop([a, b, c]).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn certificates_of_another_ca_and_missing_ones_are_refused() {
    let (folder, other) = (tempfile::tempdir().unwrap(), tempfile::tempdir().unwrap());
    let (a, b) = (node(other.path(), "ca-a").await, node(folder.path(), "ca-b").await);
    set_all_live(&[&a, &b]);
    until("the dialler refuses the certificate", || a.links.stats().dials_failed >= 2).await;
    assert!(b.links.stats().handshakes_failed >= 1);
    // This client trusts the server but has no certificate.
    let refused = b.links.stats().handshakes_failed;
    let mut roots = rustls::RootCertStore::empty();
    let ca = std::fs::read(folder.path().join("ca/ca.pem")).unwrap();
    roots.add(rustls::pki_types::pem::PemObject::from_pem_slice(&ca).unwrap()).unwrap();
    let config = rustls::ClientConfig::builder_with_provider(operator_files::crypto_provider())
        .with_safe_default_protocol_versions()
        .unwrap()
        .with_root_certificates(roots)
        .with_no_client_auth();
    let socket = tokio::net::TcpStream::connect(b.links.local_addr()).await.unwrap();
    let name = rustls::pki_types::ServerName::try_from("ca-b").unwrap();
    let _ = tokio_rustls::TlsConnector::from(Arc::new(config)).connect(name, socket).await;
    until("the connection is refused", || b.links.stats().handshakes_failed > refused).await;
    assert!(a.handler.events().is_empty() && b.handler.events().is_empty());
    stop([a, b]).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_certificate_of_another_node_is_refused() {
    let folder = tempfile::tempdir().unwrap();
    let tls = NodeTls::development(folder.path(), "mallory").unwrap();
    let a = start(LinkSettings { tls, ..settings(folder.path(), "claim-a") }).await;
    let b = node(folder.path(), "claim-b").await;
    set_all_live(&[&a, &b]);
    until("the connection is closed", || b.links.stats().closed >= 1).await;
    assert!(b.handler.events().is_empty());
    stop([a, b]).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn nodes_of_other_clusters_and_versions_are_refused() {
    let folder = tempfile::tempdir().unwrap();
    let a = node(folder.path(), "refused-a").await;
    let elsewhere = LinkSettings { cluster_id: "other".into(), ..settings(folder.path(), "refused-b") };
    let newer = LinkSettings { version: 2, ..settings(folder.path(), "refused-c") };
    let (b, c) = (start(elsewhere).await, start(newer).await);
    set_all_live(&[&a, &b, &c]);
    until("both nodes detect the other version", || {
        [&a, &c].iter().all(|node| node.links.stats().other_version >= 1)
    })
    .await;
    until("the connection is closed", || a.phase(&c) == LinkPhase::Down).await;
    // The node with the other cookie is dialled again and again, the one with the other version is not.
    let seen = a.links.stats().other_version;
    tokio::time::sleep(Duration::from_millis(700)).await;
    assert_eq!((a.phase(&c), a.links.stats().other_version), (LinkPhase::Down, seen));
    assert!([&a, &b, &c].iter().all(|node| node.handler.events().is_empty()));
    stop([a, b, c]).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn connections_without_a_tls_handshake_time_out() {
    let folder = tempfile::tempdir().unwrap();
    let timeouts = LinkTimeouts { connect: Duration::from_millis(100), ..short_timeouts() };
    let a = start(LinkSettings { timeouts, ..settings(folder.path(), "mute-a") }).await;
    let sockets: Vec<_> =
        (0..20).map(|_| std::net::TcpStream::connect(a.links.local_addr()).unwrap()).collect();
    until("all connections have timed out", || a.links.stats().handshakes_failed == 20).await;
    drop(sockets);
    stop([a]).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn replaced_certificates_are_used_for_new_connections() {
    let (folder, next) = (tempfile::tempdir().unwrap(), tempfile::tempdir().unwrap());
    let (a, b, proxy) = through_a_proxy(folder.path(), ["renew-a", "renew-b"]).await;
    NodeTls::development(next.path(), "renew-a").unwrap();
    NodeTls::development(next.path(), "renew-b").unwrap();
    let copy = |file: &str| std::fs::copy(next.path().join(file), folder.path().join(file)).unwrap();
    // One node has a certificate of the new CA, the other one of the old CA.
    for file in ["renew-a/certificate.pem", "renew-a/key.pem", "ca/ca.pem"] {
        copy(file);
    }
    proxy.set(Gate::REFUSE);
    until("the link is down", || a.handler.count(&Event::Down(b.peer())) == 1).await;
    proxy.set(Gate::OPEN);
    until("the old certificate is refused", || a.links.stats().dials_failed > 0).await;
    for file in ["renew-b/certificate.pem", "renew-b/key.pem"] {
        copy(file);
    }
    wait_linked(&a, &b).await;
    stop([a, b]).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn connections_without_tls_are_refused() {
    let folder = tempfile::tempdir().unwrap();
    let a = node(folder.path(), "past-a").await;
    let actors = a.links.shared.actors.get().unwrap();
    let (mut near, far) = tokio::io::duplex(1024);
    let stream = Box::new(UnlabelledStream(far));
    let opened = NodeServerMessage::ConnectionOpenedExternal { stream, is_server: true };
    actors.server.cast(opened).unwrap();
    let mut received = Vec::new();
    let end = tokio::io::AsyncReadExt::read_to_end(&mut near, &mut received);
    tokio::time::timeout(Duration::from_secs(30), end).await.expect("the connection is closed").unwrap();
    let sessions = ractor::call_t!(actors.server, NodeServerMessage::GetSessions, 1000).unwrap();
    assert!(sessions.is_empty());
    assert!(a.handler.events().is_empty());
    stop([a]).await;
}

/// A stream without the label of this module's connections.
struct UnlabelledStream(tokio::io::DuplexStream);

impl ractor_cluster::ClusterBidiStream for UnlabelledStream {
    fn split(self: Box<Self>) -> (ractor_cluster::BoxRead, ractor_cluster::BoxWrite) {
        let (read, write) = tokio::io::split(self.0);
        (Box::new(read), Box::new(write))
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn invalid_frames_and_those_of_old_sessions_are_counted_and_dropped() {
    let folder = tempfile::tempdir().unwrap();
    let (a, b) = (node(folder.path(), "stray-a").await, node(folder.path(), "stray-b").await);
    set_all_live(&[&a, &b]);
    wait_linked(&a, &b).await;
    let actors = a.links.shared.actors.get().unwrap();
    let mut stale = frame::batch(frame::VERSION, 12345, 64);
    frame::put_entry(&mut stale, Priority::Required, &TraceContext::NONE, b"of before");
    for frame in [stale, vec![], vec![frame::VERSION, 99, 0, 0, 0, 0, 0, 0, 0, 0]] {
        actors.link.cast(LinkMessage::Frame(frame)).unwrap();
    }
    actors.link.cast(LinkMessage::Unreadable).unwrap();
    until("all invalid frames are counted", || a.links.stats().unreadable == 3).await;
    assert_eq!((a.links.stats().stale, a.handler.received()), (1, 0));
    assert_eq!(a.phase(&b), LinkPhase::Ready);
    stop([a, b]).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_node_that_becomes_live_again_delivers_no_old_messages() {
    let folder = tempfile::tempdir().unwrap();
    let (a, b) = (node(folder.path(), "forget-a").await, node(folder.path(), "forget-b").await);
    set_all_live(&[&a, &b]);
    wait_linked(&a, &b).await;
    // Many of these messages are in the mailbox before the update that removes their sender, and some after it.
    b.handler.blocked.store(true, Ordering::Relaxed);
    for number in 0..4_000 {
        a.push(&b, numbered(number, 512)).await;
    }
    b.links.set_live(vec![]);
    tokio::time::sleep(Duration::from_millis(200)).await;
    b.handler.blocked.store(false, Ordering::Relaxed);
    until("the connection is closed", || b.handler.count(&Event::Down(a.peer())) == 1).await;
    b.links.set_live(vec![a.address()]);
    until("the link is up again", || b.handler.count(&Event::Up(a.peer())) == 2).await;
    a.push(&b, numbered(4_000, 4)).await;
    until("the link works again", || b.handler.numbers().last() == Some(&4_000)).await;
    let events = b.handler.events();
    let down = events.iter().position(|event| *event == Event::Down(a.peer())).unwrap();
    assert_eq!(events[down + 1..], [Event::Up(a.peer()), Event::Received(a.peer(), numbered(4_000, 4))]);
    stop([a, b]).await;
}

//! What each message of another node leads to. The `match` has no wildcard, so a new message does not compile without its arm.

use protocol::{
    CloseCode,
    server::{DraftChanged, ReadReceipt, ThreadHead},
};
use store::{rules::programs::backends::BackendId, traits::marks::ReadMark};
use telemetry::TraceContext;

use super::Inbound;
use crate::{
    messages::LatestRequest,
    messages::Seen,
    peers::PeerId,
    remote::wire::{Announcements, PeerMessage, summaries::WireUpdate},
    room::RoomMessage,
    session::OwnChange,
    session::Refusal,
    users::SignOutScope,
};

impl Inbound {
    #[deny(clippy::wildcard_enum_match_arm)]
    pub(super) fn dispatch(&self, peer: PeerId, message: PeerMessage<'_>, trace: TraceContext) {
        let (remote, audiences, users) = (self.remote(), &self.rooms.context.audiences, &self.users);
        match message {
            // To the owner of a room.
            PeerMessage::Open(asked) => self.open(peer, asked, trace),
            PeerMessage::Send(asked) => self.send(peer, asked, Seen::All, trace),
            PeerMessage::SendUnseen(asked, seen) => self.send(peer, asked, seen, trace),
            PeerMessage::Typing { room, user } => {
                self.cast_to_room(room.0, RoomMessage::Typing { user: user.0 });
            }
            PeerMessage::Call { call, room, request } => self.call(peer, call, (room.0, request), trace),
            PeerMessage::Subscribe { rooms } => {
                rooms.into_iter().for_each(|(room, head, epoch)| self.subscribe(peer, room.0, (head, epoch)));
            }
            PeerMessage::Unsubscribe { room } => {
                remote.subscriptions.unsubscribe(room.0, peer);
                self.cast_to_room(room.0, RoomMessage::Unsubscribe(peer));
            }
            PeerMessage::Receipt { room, seq } => self.cast_to_room(room.0, RoomMessage::Receipt(seq)),
            PeerMessage::HandOver(handed) => self.take_over(peer, handed),
            PeerMessage::RequestHandOver { room } => self.hand_over(peer, room.0),
            PeerMessage::RequestLatest { call, room, after, upto, users } => {
                let users = users.into_iter().map(|user| user.0).collect();
                self.rooms.latest_requested(peer, call, LatestRequest { room: room.0, after, upto, users });
            }

            // From the owner of a room.
            PeerMessage::FullLatest { call, entries, firsts, has_previews } => {
                self.rooms.latest_received(peer, call, &entries, firsts, has_previews);
            }
            PeerMessage::Moved { room, next } => {
                self.cast_to_room(room.0, RoomMessage::NoHandover);
                self.moved(peer, room.0, next);
            }
            PeerMessage::Reply { call, answer } => self.call_answered(peer, call, answer),
            PeerMessage::OwnerEnded { room, next } => {
                // First the route, so that repeated sends go to the new owner.
                self.moved(peer, room.0, next);
                audiences.room_ended(room.0);
            }
            PeerMessage::RoomClosed { room, session, id, code } => {
                // The request may have ended the subscription that another session has begun meanwhile.
                self.subscribe_again(room.0);
                self.open_refused(room.0, session.0, id, code);
            }
            PeerMessage::Refused(told) => self.send_refused(told),
            PeerMessage::Acks { room, acks } => {
                remote.forwarder.owner_responded(room.0, peer);
                let answers = self.answers(room.0, &acks);
                answers.for_each(|(to, ack)| audiences.ack(to, ack));
            }
            PeerMessage::Snapshot(snapshot) => self.snapshot_received(peer, snapshot),
            PeerMessage::AdmitFrom { admission, first } => self.session_admitted(peer, &admission, first),
            PeerMessage::Group(batch) => self.deliver(peer, batch, trace),
            PeerMessage::Head { room, epoch, head } => match audiences.existing(room.0) {
                Some(link) => link.head_is(epoch, head),
                None => self.unsubscribe(peer, room.0),
            },
            PeerMessage::RequestReceipt { room, seq } => {
                remote.send_best_effort(peer, &PeerMessage::Receipt { room, seq });
            }
            PeerMessage::OthersTyping { room, user } => {
                audiences.existing(room.0).iter().for_each(|link| link.typing(user.0));
            }
            PeerMessage::Streamed { room, epoch, head, update } => self.streamed(room.0, epoch, head, update),
            PeerMessage::DropBelow { room, below } => {
                audiences.existing(room.0).iter().for_each(|link| link.drop_below(below));
            }
            PeerMessage::EraseUser { room, user } => {
                audiences.existing(room.0).iter().for_each(|link| link.erase_user(user.0));
            }

            // About servers.
            PeerMessage::SettingsChanged => remote.servers.outdate_settings(),
            PeerMessage::FeedChanged { backend } => remote.feeds.outdate(BackendId(backend)),
            PeerMessage::FeedRoomChanged { room } => self.rooms.context.changed_backend_rooms.add(room.0),
            PeerMessage::WatchFeed { backend } => remote.add_feed_watcher(BackendId(backend), peer),
            PeerMessage::KeyRevoked { backend } => remote.sessions.expire_tokens_of(BackendId(backend)),
            PeerMessage::RequestServerReport { call } => self.rooms.servers().send_report(peer, call),
            PeerMessage::ServerReport { call, report } => {
                remote.servers.calls.complete(peer, call, report.to_vec())
            }

            // About users.
            PeerMessage::Register(registration) => users.register_remote(peer, &registration),
            PeerMessage::RenewRegistrations { sockets } => {
                sockets.iter().for_each(|registration| users.register_remote(peer, registration));
            }
            PeerMessage::Unregister { user, session } => users.map.disconnect(user.0, session.0),
            PeerMessage::SetStatus { user, session, status } => {
                users.map.set_status(user.0, session.0, status);
            }
            PeerMessage::Read { user, room, seq, from_home } => {
                users.read_elsewhere(peer, vec![ReadMark { user: user.0, room: room.0, seq }], from_home);
            }
            PeerMessage::Reads { marks } => {
                let marks =
                    marks.into_iter().map(|(user, room, seq)| ReadMark { user: user.0, room: room.0, seq });
                users.read_elsewhere(peer, marks.collect(), false);
            }
            PeerMessage::ForUser { user, message } => match PeerMessage::decode(message) {
                Ok(PeerMessage::ForUser { .. } | PeerMessage::Announcement { .. }) | Err(_) => {
                    tracing::error!(%peer, "a peer's message for a user is invalid")
                }
                Ok(inner) => {
                    users.map.relay(user.0, message.to_vec().into(), Some(peer));
                    self.dispatch(peer, inner, trace);
                }
            },
            PeerMessage::Registered { user, session, refusal } => {
                users.registered(user.0, session.0, refusal.map(Refusal::from));
            }
            PeerMessage::UserUpdate { user, nodes, status } => users.home_updated(user.0, nodes, status),
            PeerMessage::Announcement { number, message } => match PeerMessage::decode(message) {
                _ if !remote.losses.accept(peer, number) => {}
                Ok(PeerMessage::Announcement { .. }) | Err(_) => {
                    tracing::error!(%peer, "a peer's announcement is invalid")
                }
                Ok(inner) => self.dispatch(peer, inner, trace),
            },
            PeerMessage::Announcements(Announcements::Incomplete) => remote.losses.assume_any(),
            PeerMessage::Announcements(Announcements::SubstituteFailed) => self.substitute_failed(),
            PeerMessage::Progress(progress) => remote.progress_received(peer, progress),
            PeerMessage::RequestAnnouncements { from } => remote.repeat_announcements(peer, from),
            PeerMessage::Updates { updates, entries } => {
                let updates = updates.into_iter().map(WireUpdate::into_update);
                let updates =
                    updates.inspect(|(room, update)| self.written_elsewhere(*room, update.head.seq));
                users.unread.updates_received(peer, updates, &entries);
            }
            PeerMessage::RequestSummaries { call, rooms } => {
                users.unread.summaries_requested(peer, call, rooms)
            }
            PeerMessage::Summaries { call, rooms } => users.unread.summaries_received(peer, call, rooms),
            PeerMessage::ReceiptConsent { user } => users.receipts.note_consent(user.0),
            PeerMessage::ReadReceipt { to, room, user, seq } => {
                users.show_receipt(to.0, ReadReceipt { room: room.0, user: user.0, seq });
            }
            PeerMessage::ProfileChanged { user } => users.show_changed_profile(user.0),
            PeerMessage::PreferencesChanged { user } => users.show_change(user.0, OwnChange::Any),
            PeerMessage::OwnChanged { user, change } => users.show_change(user.0, change),
            PeerMessage::DraftChanged { user, room, thread, version } => {
                let version = version.map(str::to_owned);
                users.show_changed_draft(user.0, &DraftChanged { room: room.0, thread, version });
            }
            PeerMessage::RequestSocketReport { call, user } => users.send_socket_report(peer, call, user.0),
            PeerMessage::SocketReport { call, report } => {
                users.socket_reports.calls.complete(peer, call, report.to_vec());
            }
            PeerMessage::Thread { room, root, head, read, users: followers } => {
                let followers = followers.into_iter().map(|user| user.0).collect();
                users.unread.thread(followers, ThreadHead { room: room.0, root, head, read });
            }
            PeerMessage::Member { room, user, state, head } => {
                self.rooms.context.membership_changed(room.0, user.0, state.into(), head);
            }
            PeerMessage::SignOut { user, device, all_but, code } => {
                let device = device.map(|device| device.0);
                let which = match (all_but, device) {
                    (false, Some(device)) => SignOutScope::Device(device),
                    (_, device) => SignOutScope::AllExcept(device),
                };
                let code = CloseCode::from_code(code).unwrap_or(CloseCode::SignedOut);
                remote.sessions.sign_out(user.0, which, code);
            }
        }
    }
}

//! Finds the newest message that notifies each member of a backend's room.

use futures_util::future::try_join_all;
use protocol::{Entry, Millis, Seq, UserId};
use store::{
    Store, StoreError,
    rules::{
        notifications::notify::NotificationRule, read_marks::read_state::ReadState,
        reading::readable::Readable,
    },
    traits::members::MemberRecord,
};

use super::CONCURRENT;

/// Entries that are read at once.
const PAGE: usize = 200;

/// A search among the entries after `after` and up to `upto`.
pub(super) struct Search<'a> {
    pub(super) store: &'a dyn Store,
    pub(super) log: Readable<'a>,
    pub(super) after: Seq,
    pub(super) upto: Seq,
    /// The time for mutes and quiet hours.
    pub(super) now: Millis,
}

struct Recipient<'a> {
    read: ReadState<'a>,
    /// Loaded at the first unread message, so a member who has read everything costs one read.
    rule: Option<NotificationRule>,
    newest: Option<Seq>,
}

impl Search<'_> {
    /// Those of these members whom a message notifies, each with the newest such message.
    pub(super) async fn run(&self, members: &[MemberRecord]) -> Result<Vec<(UserId, Seq)>, StoreError> {
        let mut recipients = Vec::new();
        for members in members.chunks(CONCURRENT) {
            let load = |member: &MemberRecord| {
                ReadState::load(self.store, member.user, self.log.room(), member.joined_seq)
            };
            let loads: Vec<_> = members.iter().map(load).collect();
            let loaded = try_join_all(loads).await?;
            recipients.extend(loaded.into_iter().map(|read| Recipient { read, rule: None, newest: None }));
        }
        let (mut found, mut upto) = (Vec::new(), self.upto);
        while upto > self.after && !recipients.is_empty() {
            let after = self.after.max(upto.saturating_sub(PAGE as u64));
            let mut messages = self.log.range(after, upto, PAGE).await?;
            messages.retain(|entry| entry.kind.is_message());
            for some in recipients.chunks_mut(CONCURRENT) {
                let searches: Vec<_> =
                    some.iter_mut().map(|recipient| self.find(recipient, &messages)).collect();
                try_join_all(searches).await?;
            }
            found.extend(recipients.iter().filter_map(|one| Some((one.read.user(), one.newest?))));
            recipients.retain(|one| one.newest.is_none());
            upto = after;
        }
        Ok(found)
    }

    async fn find(&self, recipient: &mut Recipient<'_>, messages: &[Entry]) -> Result<(), StoreError> {
        let Recipient { read, rule, newest } = recipient;
        for message in messages.iter().rev() {
            read.note_author(message).await?;
            if rule.is_none() && read.is_unread(message).await? {
                *rule = Some(NotificationRule::load(self.store, read.user(), self.now).await?);
            }
            // For its backend, every room is a conversation: all messages notify by default.
            if let Some(rule) = rule
                && rule.notifies(read, true, message).await?
            {
                *newest = Some(message.seq);
                break;
            }
        }
        Ok(())
    }
}

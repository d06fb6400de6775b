//! Whether somebody wants to be notified of a message that concerns them.

use protocol::{Millis, RoomId};
use store::notifications::{NotificationLevel, NotificationSettings};

/// Whether these settings allow a notification at this time.
pub(super) fn is_wanted(
    settings: &NotificationSettings,
    room: RoomId,
    (is_conversation, is_mentioned): (bool, bool),
    now: Millis,
) -> bool {
    let chosen = settings.of_room(room);
    let is_enough = match chosen.level(is_conversation) {
        NotificationLevel::All => true,
        NotificationLevel::Mentions => is_mentioned,
        NotificationLevel::Nothing => false,
    };
    is_enough && chosen.muted_until <= now && !settings.user.quiet.contain(now)
}

#[cfg(test)]
mod tests {
    use store::notifications::{QuietHours, RoomNotifications, UserNotifications};

    use super::*;

    const ROOM: RoomId = RoomId::from_u128(1);
    const NOON: Millis = 20_000 * 86_400_000 + 12 * 3_600_000;

    fn settings(level: Option<NotificationLevel>, muted_until: Millis) -> NotificationSettings {
        NotificationSettings {
            rooms: vec![(ROOM, RoomNotifications { level, muted_until })],
            ..NotificationSettings::default()
        }
    }

    #[test]
    fn the_level_says_which_messages_are_wanted() {
        const CONVERSATION: bool = true;
        const MENTIONED: bool = true;
        let cases = [
            (!CONVERSATION, !MENTIONED),
            (!CONVERSATION, MENTIONED),
            (CONVERSATION, !MENTIONED),
            (CONVERSATION, MENTIONED),
        ];
        for (level, wanted) in [
            (None, [false, true, true, true]),
            (Some(NotificationLevel::All), [true, true, true, true]),
            (Some(NotificationLevel::Mentions), [false, true, false, true]),
            (Some(NotificationLevel::Nothing), [false, false, false, false]),
        ] {
            assert_eq!(
                cases.map(|case| is_wanted(&settings(level, 0), ROOM, case, NOON)),
                wanted,
                "{level:?}"
            );
        }
        assert!(!is_wanted(&settings(Some(NotificationLevel::All), 0), RoomId::from_u128(2), cases[0], NOON));
    }

    #[test]
    fn nobody_is_notified_of_a_muted_room_or_in_quiet_hours() {
        let case = (true, true);
        assert!(!is_wanted(&settings(None, NOON + 1), ROOM, case, NOON));
        assert!(is_wanted(&settings(None, NOON), ROOM, case, NOON));
        let quiet = QuietHours { from: 11 * 60, until: 13 * 60, utc_offset: 0 };
        let user = UserNotifications { quiet, shows_text: false };
        assert!(!is_wanted(&NotificationSettings { user, rooms: Vec::new() }, ROOM, case, NOON));
    }
}

//! All rules for what users enter. Errors name the field.

use std::borrow::Cow;

use protocol::{limits, markup::is_blank};
use store::{fold, rules::calendar::Zone, traits::accounts::ERASED_NAME};
use unicode_normalization::UnicodeNormalization;

use crate::{
    credentials::common_passwords,
    error::{Error, FieldError},
    mail::{Mailer, address::MailAddress},
};

/// The display name of the sender of notices, and what the web client shows in German. No other account can have these.
pub(crate) const DISPLAY_NAMES: [&str; 2] = ["Server notices", "Hinweise des Servers"];
/// The minimum length of a user name, in characters.
const NAME_CHARS_LEAST: usize = 3;
/// The maximum length of a device label, in characters.
const LABEL_CHARS: usize = 64;
/// The maximum length of a status text, in characters.
const STATUS_CHARS: usize = 100;
/// The maximum length of a job title, in characters.
const TITLE_CHARS: usize = 64;
/// The maximum length of a file's name, in characters. With four bytes each, a message still has space for ten of them.
const FILE_NAME_CHARS: usize = 150;
/// The maximum length of what is taken for the extension of a long name.
const EXTENSION_CHARS: usize = 16;

/// Collects the errors of a request, and normalises its values.
#[derive(Default)]
pub struct Validator {
    errors: Vec<FieldError>,
}

impl Validator {
    /// Applies rules, and returns what they return unless there was an error.
    pub fn check<T>(rules: impl FnOnce(&mut Self) -> T) -> Result<T, Error> {
        let mut validator = Self::default();
        let value = rules(&mut validator);
        validator.finish().map(|()| value)
    }

    /// Fails if there was an error.
    pub fn finish(self) -> Result<(), Error> {
        if self.errors.is_empty() { Ok(()) } else { Err(Error::invalid(self.errors)) }
    }

    /// Adds an error unless the rule holds.
    pub fn require(&mut self, holds: bool, field: &'static str, message: impl Into<Cow<'static, str>>) {
        if !holds {
            self.errors.push(FieldError { field, message: message.into() });
        }
    }

    /// A user name, in lower case.
    pub fn user_name(&mut self, name: &str) -> String {
        let name = name.trim().to_ascii_lowercase();
        let length = NAME_CHARS_LEAST..=limits::USER_NAME_CHARS;
        self.require(
            length.contains(&name.chars().count()),
            "name",
            format!("must have {NAME_CHARS_LEAST} to {} characters", limits::USER_NAME_CHARS),
        );
        let allowed = |c: char| c.is_ascii_lowercase() || c.is_ascii_digit() || matches!(c, '_' | '.' | '-');
        self.require(name.chars().all(allowed), "name", "may contain only a to z, 0 to 9, _ . and -");
        name
    }

    /// A new password that a user has chosen.
    pub fn password(&mut self, field: &'static str, password: &str) {
        self.password_length(field, password);
        let is_common = common_passwords::is_common(&password.nfc().collect::<String>());
        self.require(!is_common, field, "is one of the commonest passwords: choose another one");
    }

    /// The part of [`Self::password`] that also holds for the operator.
    pub(crate) fn password_length(&mut self, field: &'static str, password: &str) {
        let bytes: usize = password.nfc().map(char::len_utf8).sum();
        let (least, most) = (limits::PASSWORD_BYTES.start(), limits::PASSWORD_BYTES.end());
        self.require(bytes >= *least, field, format!("must have at least {least} bytes"));
        self.require(bytes <= *most, field, format!("must have at most {most} bytes"));
    }

    /// A display name: not empty.
    pub fn display_name(&mut self, name: &str) -> String {
        let name = self.line("display_name", name, limits::DISPLAY_NAME_CHARS);
        self.require(!name.is_empty(), "display_name", "must not be empty");
        self.require(name != ERASED_NAME, "display_name", "is reserved for erased accounts");
        let is_of_notices = DISPLAY_NAMES.iter().any(|reserved| fold(reserved) == fold(&name));
        self.require(!is_of_notices, "display_name", "is reserved for the server");
        name
    }

    /// A full name; empty takes it away.
    pub fn full_name(&mut self, name: &str) -> String {
        self.line("full_name", name, limits::DISPLAY_NAME_CHARS)
    }

    /// A job title; empty takes it away.
    pub(crate) fn title(&mut self, title: &str) -> String {
        self.line("title", title, TITLE_CHARS)
    }

    /// The zone in a field `time_zone`.
    pub fn time_zone(name: &str) -> Result<Zone, Error> {
        Zone::named(name)
            .ok_or_else(|| Error::field("time_zone", "must be a time zone such as Europe/Berlin"))
    }

    /// An e-mail address that can get mail: from `mailer`, if this server sends any.
    pub fn email(&mut self, email: &str, mailer: Option<&Mailer>) -> String {
        self.email_in("email", email, mailer)
    }

    /// The same in a field with another name.
    pub(crate) fn email_in(&mut self, field: &'static str, email: &str, mailer: Option<&Mailer>) -> String {
        let email = email.trim();
        let checked =
            MailAddress::parse(email).and_then(|to| mailer.map_or(Ok(()), |mailer| mailer.check(&to)));
        if let Err(reason) = checked {
            self.require(false, field, reason.to_string());
        }
        email.to_owned()
    }

    /// A colour.
    pub fn colour(&mut self, colour: &str) -> String {
        let digits = colour.strip_prefix('#').unwrap_or_default();
        let shaped = digits.len() == 6 && digits.bytes().all(|byte| byte.is_ascii_hexdigit());
        self.require(shaped, "colour", "must be a colour like #1f6b2c");
        colour.to_ascii_lowercase()
    }

    /// A room's name: not empty.
    pub fn room_name(&mut self, name: &str) -> String {
        let name = self.line("name", name, limits::ROOM_NAME_CHARS);
        self.require(!name.is_empty(), "name", "must not be empty");
        name
    }

    /// A room's topic.
    pub fn topic(&mut self, topic: &str) -> String {
        self.line("topic", topic, limits::TOPIC_CHARS)
    }

    /// What a user wants others to know now.
    pub fn status_text(&mut self, text: &str) -> String {
        self.line("text", text, STATUS_CHARS)
    }

    /// The reason of a ban or a report.
    pub fn reason(&mut self, reason: &str) -> String {
        self.line("reason", reason, limits::TOPIC_CHARS)
    }

    /// Seconds between two sends of a member.
    pub fn slow_mode(&mut self, seconds: u32) {
        let most = limits::SLOW_MODE_S;
        self.require(seconds <= most, "slow_mode_s", format!("must be at most {most} seconds"));
    }

    /// A device label. A long one is cut instead of refused, because a program may have chosen it.
    pub fn label(label: Option<&str>, client: Option<&str>) -> String {
        let text = label.filter(|label| !is_blank(label)).or(client).unwrap_or("unknown");
        text.trim().nfc().filter(|c| is_visible(*c)).take(LABEL_CHARS).collect()
    }

    /// Fits a product's text, such as the title of a listing, into a line of `most` characters. A cut one ends with "…".
    pub fn shortened(text: &str, most: usize) -> String {
        let line = text.trim().replace(['\n', '\t'], " ");
        let mut chars: Vec<char> = line.chars().filter(|c| is_visible(*c)).nfc().collect();
        if chars.len() > most {
            chars.truncate(most - 1);
            chars.push('…');
        }
        String::from_iter(chars)
    }

    /// The name of a file, without folders. A long one is cut in front of its extension, because a program may have chosen it.
    pub fn file_name(name: &str) -> String {
        let name = name.rsplit(['/', '\\']).next().unwrap_or_default();
        let name: String = name.nfc().filter(|c| is_visible(*c)).collect();
        let name = name.trim();
        let (stem, extension) = match name.rsplit_once('.') {
            Some((stem, extension)) if extension.chars().count() <= EXTENSION_CHARS => (stem, extension),
            Some(_) | None => (name, ""),
        };
        if name.chars().count() <= FILE_NAME_CHARS {
            return if name.chars().all(|c| c == '.') { "file" } else { name }.to_owned();
        }
        let stem: String = stem.chars().take(FILE_NAME_CHARS - 1 - EXTENSION_CHARS).collect();
        if extension.is_empty() { stem } else { format!("{stem}.{extension}") }
    }

    /// A line of text, in Unicode normal form C.
    pub fn line(&mut self, field: &'static str, text: &str, most: usize) -> String {
        let text: String = text.trim().nfc().collect();
        self.require(text.chars().count() <= most, field, format!("must have at most {most} characters"));
        if text.chars().all(is_visible) {
            self.require(text.is_empty() || !is_blank(&text), field, "must have a visible character");
        } else {
            self.require(false, field, "must not contain control characters");
        }
        text
    }
}

/// Whether a character is allowed in names: no control characters, no line breaks, and none that change the direction
/// of the text, with which one name could look like another.
fn is_visible(c: char) -> bool {
    let changes_direction =
        matches!(c, '\u{202a}'..='\u{202e}' | '\u{2066}'..='\u{206f}' | '\u{200e}' | '\u{200f}' | '\u{61c}');
    let breaks_line = matches!(c, '\u{2028}' | '\u{2029}' | '\u{feff}');
    !(c.is_control() || changes_direction || breaks_line)
}

#[cfg(test)]
mod tests {
    use super::*;

    fn breaks(look: impl FnOnce(&mut Validator)) -> usize {
        let mut rules = Validator::default();
        look(&mut rules);
        rules.errors.len()
    }

    #[test]
    fn user_names_are_short_plain_and_lower_case() {
        let mut rules = Validator::default();
        assert_eq!(rules.user_name(" Ann.B-c_9 "), "ann.b-c_9");
        assert!(rules.finish().is_ok());
        for name in ["ab", "ann b", "änn", "ann@b", &"a".repeat(33)] {
            assert_eq!(breaks(|rules| drop(rules.user_name(name))), 1, "{name}");
        }
    }

    #[test]
    fn names_are_composed_and_hold_nothing_invisible() {
        let mut rules = Validator::default();
        assert_eq!(rules.display_name("Rene\u{301} 👩‍💻"), "René 👩‍💻");
        assert!(rules.finish().is_ok());
        for name in ["", ERASED_NAME, "server NOTICES", "a\nb", "a\u{202e}b", "\u{0}", &"x".repeat(65)] {
            assert_eq!(breaks(|rules| drop(rules.display_name(name))), 1, "{name:?}");
        }
    }

    #[test]
    fn no_name_is_invisible_or_turns_what_follows() {
        let kinds =
            [Validator::display_name, Validator::full_name, Validator::room_name, Validator::status_text];
        for check in kinds {
            for bad in [
                "\u{200b}",
                "\u{3164}",
                "\u{2800} \u{2800}",
                "\u{200d}\u{fe0f}",
                "\u{e0041}",
                "a\u{61c}",
                "a\u{2067}",
            ] {
                assert_eq!(breaks(|rules| drop(check(rules, bad))), 1, "{bad:?}");
            }
            let scotland = "🏴\u{e0067}\u{e0062}\u{e0073}\u{e0063}\u{e0074}\u{e007f}";
            for good in ["علی\u{200c}رضا", "ශ්\u{200d}රී", "👩\u{200d}💻", "❤\u{fe0f}", scotland]
            {
                assert_eq!(breaks(|rules| assert_eq!(check(rules, good), good)), 0, "{good:?}");
            }
        }
    }

    #[test]
    fn passwords_are_measured_in_their_composed_form_and_not_common() {
        assert_eq!(breaks(|rules| rules.password("password", "e\u{301}e\u{301}e\u{301}a")), 1, "7 bytes");
        assert_eq!(breaks(|rules| rules.password("password", "12 45 78")), 0);
        assert_eq!(breaks(|rules| rules.password("password", &"x".repeat(257))), 1);
        assert_eq!(breaks(|rules| rules.password("password", "12345678")), 1, "too common");
    }

    #[test]
    fn addresses_and_colours_have_a_format() {
        for good in ["a@b.c", "a.b+c@localhost", "ä@bücher.example"] {
            assert_eq!(breaks(|rules| drop(rules.email(good, None))), 0, "{good}");
        }
        for bad in ["a", "a@", "@b.c", "a@b", "a@b..c", "a b@c.d", "a@b@c.d", "a@b.c\n.d"] {
            assert_eq!(breaks(|rules| drop(rules.email(bad, None))), 1, "{bad}");
        }
        assert_eq!(breaks(|rules| drop(rules.colour("#A0b1c2"))), 0);
        for bad in ["", "a0b1c2", "#a0b1c", "#a0b1cg", "#a0b1c2d"] {
            assert_eq!(breaks(|rules| drop(rules.colour(bad))), 1, "{bad}");
        }
    }

    #[test]
    fn files_keep_a_name_that_can_be_shown_and_saved() {
        for (given, kept) in [
            (" plän e\u{301}.pdf ", "plän é.pdf"),
            ("C:\\fakepath\\photo.jpg", "photo.jpg"),
            ("../../etc/passwd", "passwd"),
            ("gpj.\u{202e}exe", "gpj.exe"),
            ("", "file"),
            ("a/", "file"),
            ("..", "file"),
            ("\u{7} . ", "file"),
        ] {
            assert_eq!(Validator::file_name(given), kept, "{given:?}");
        }
        let long = Validator::file_name(&format!("{}.tar", "ä".repeat(300)));
        assert!(long.ends_with("ä.tar") && long.chars().count() <= FILE_NAME_CHARS, "{long}");
    }

    #[test]
    fn labels_are_cut_never_refused() {
        assert_eq!(Validator::label(Some("  "), Some("web")), "web");
        assert_eq!(Validator::label(None, None), "unknown");
        assert_eq!(Validator::label(Some(&"x\u{7}".repeat(80)), None).chars().count(), 64);
    }
}

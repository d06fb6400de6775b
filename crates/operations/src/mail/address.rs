//! The addresses to which mail can be sent (RFC 5321). One check decides what users may enter, and what goes to the mail server.

/// Most bytes of an address.
const ADDRESS_BYTES: usize = 254;
/// Most bytes before the `@`.
const LOCAL_BYTES: usize = 64;
/// Most bytes between two dots of a domain.
const LABEL_BYTES: usize = 63;

/// An address in the form in which a mail server gets it.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct MailAddress<'a> {
    /// The part before the `@`. Unless it is ASCII, the mail server needs the extension SMTPUTF8.
    pub local: &'a str,
    /// The domain, in ASCII: not all mail servers know the other form.
    pub domain: String,
}

/// Why an address would never get mail. The texts are for the person who has entered it.
#[derive(Debug, Clone, Copy, PartialEq, Eq, thiserror::Error)]
pub enum AddressError {
    /// There is no `@` with something on both sides, or there is white space.
    #[error("not an e-mail address")]
    Form,
    /// See the text.
    #[error("must have at most {ADDRESS_BYTES} bytes, and at most {LOCAL_BYTES} before the @")]
    Length,
    /// See the text.
    #[error("the part before the @ must not begin or end with a dot, or have two dots in a row")]
    Dots,
    /// The part before the `@` has this character.
    #[error("the part before the @ must not contain {0:?}")]
    Character(char),
    /// See the text.
    #[error("the part after the @ is not the name of a domain, such as example.org")]
    Domain,
    /// The mail server lacks SMTPUTF8.
    #[error("the mail server of this site takes only ASCII characters before the @")]
    NotAscii,
}

impl<'a> MailAddress<'a> {
    /// Checks the form of an address. Whether its mailbox exists is unknown.
    ///
    /// # Errors
    /// The reason why no mail server would take it.
    pub fn parse(email: &'a str) -> Result<Self, AddressError> {
        let (local, domain) = email.rsplit_once('@').ok_or(AddressError::Form)?;
        if local.is_empty()
            || domain.is_empty()
            || email.contains(|c: char| c.is_control() || c.is_whitespace())
        {
            return Err(AddressError::Form);
        }
        if email.len() > ADDRESS_BYTES || local.len() > LOCAL_BYTES {
            return Err(AddressError::Length);
        }
        check_local(local)?;
        let domain = ascii_domain(domain).ok_or(AddressError::Domain)?;
        if local.len() + 1 + domain.len() > ADDRESS_BYTES {
            return Err(AddressError::Length);
        }
        Ok(Self { local, domain })
    }
}

fn check_local(local: &str) -> Result<(), AddressError> {
    if local.strip_prefix('"').and_then(|rest| rest.strip_suffix('"')).is_some_and(is_quoted_text) {
        return Ok(());
    }
    let is_allowed = |c: &char| c.is_alphanumeric() || ".!#$%&'*+-/=?^_`{|}~".contains(*c);
    if let Some(c) = local.chars().find(|c| !is_allowed(c)) {
        return Err(AddressError::Character(c));
    }
    if local.split('.').any(str::is_empty) { Err(AddressError::Dots) } else { Ok(()) }
}

/// Between quotation marks, these marks and backslashes need a backslash.
fn is_quoted_text(text: &str) -> bool {
    let mut chars = text.chars();
    while let Some(c) = chars.next() {
        if c == '"' || (c == '\\' && chars.next().is_none()) {
            return false;
        }
    }
    !text.is_empty() && text.is_ascii() && !text.contains('@')
}

/// A domain has a dot, or is `localhost`. One that ends with a number would be taken for an IP address.
fn ascii_domain(domain: &str) -> Option<String> {
    let is_written_plainly = domain.chars().all(|c| c.is_alphanumeric() || matches!(c, '-' | '.'));
    let ascii = idna::domain_to_ascii(domain).ok().filter(|_| is_written_plainly)?;
    let is_label = |label: &str| {
        (1..=LABEL_BYTES).contains(&label.len())
            && label.bytes().all(|byte| byte.is_ascii_alphanumeric() || byte == b'-')
            && label.trim_matches('-') == label
    };
    let is_named =
        ascii.rsplit_once('.').is_some_and(|(_, top)| !top.bytes().all(|byte| byte.is_ascii_digit()));
    ((is_named || ascii == "localhost") && ascii.split('.').all(is_label)).then_some(ascii)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn usual_and_unusual_addresses_are_accepted() {
        for good in
            ["a@b.c", "a.b+c@localhost", "o'neil&co@x-1.example", r#""a..\"b"@x.org"#, "用户@例子.中国"]
        {
            assert!(MailAddress::parse(good).is_ok(), "{good}");
        }
        let address = MailAddress::parse("Änn@Bücher.example").unwrap();
        assert_eq!((address.local, address.domain.as_str()), ("Änn", "xn--bcher-kva.example"));
    }

    #[test]
    fn what_would_never_get_mail_is_refused_with_the_reason() {
        let refused = |bad: &str, reason| assert_eq!(MailAddress::parse(bad), Err(reason), "{bad}");
        for bad in ["a", "a@", "@b.c", "a b@c.d", "a@b.c\n.d"] {
            refused(bad, AddressError::Form);
        }
        for bad in [".a@b.c", "a.@b.c", "a..b@c.d"] {
            refused(bad, AddressError::Dots);
        }
        for c in ['@', ',', ';', ':', '<', '>', '(', ')', '[', ']', '\\', '"', '\u{200b}', '😀'] {
            refused(&format!("a{c}b@c.d"), AddressError::Character(c));
        }
        refused(r#""a\"@c.d"#, AddressError::Character('"'));
        let long = format!("{}.org", "b".repeat(64));
        for bad in ["b", "b..c", "b.c.", "-b.c", "b-.c", "b_c.d", "10.0.0.1", "xn--a.org", "b.c>", &long] {
            refused(&format!("a@{bad}"), AddressError::Domain);
        }
        refused(&format!("{}@b.c", "a".repeat(65)), AddressError::Length);
        refused(&format!("a@{}org", "ü.".repeat(40)), AddressError::Length);
    }
}

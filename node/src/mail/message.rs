//! The text of a mail with its headers (RFC 5322).

use std::time::SystemTime;

use lettre::{
    Address, Message,
    address::Envelope,
    message::{
        Body, Mailbox,
        header::{ContentTransferEncoding, ContentType, HeaderName, HeaderValue},
    },
};
use operations::mail::Mail;

use crate::config::Sender;

/// The mail for the mail server; `None` if an address can't be used. `id` is random.
pub(super) fn compose(
    mail: &Mail,
    to: Address,
    sender: &Sender,
    date: SystemTime,
    id: u128,
) -> Option<Message> {
    let Sender { name, address } = sender;
    let header = |name, value: &str| HeaderValue::new(HeaderName::new_from_ascii_str(name), value.to_owned());
    let mut message = Message::builder()
        .envelope(Envelope::new(Some(address.clone()), vec![to.clone()]).ok()?)
        .from(Mailbox::new((!name.is_empty()).then(|| name.clone()), address.clone()))
        .to(to.into())
        // `lettre` leaves ASCII as it is, so a name in the subject could otherwise pass for an encoded word (RFC 2047).
        .subject(mail.subject.replace("=?", "= ?"))
        .date(date)
        .message_id(Some(format!("<{id:032x}@{}>", address.domain())))
        .raw_header(header("Auto-Submitted", "auto-generated"))
        .header(ContentType::TEXT_PLAIN);
    if let Some(url) = mail.unsubscribe.as_deref().and_then(ascii_url) {
        message = message
            .raw_header(header("List-Unsubscribe", &format!("<{url}>")))
            .raw_header(header("List-Unsubscribe-Post", "List-Unsubscribe=One-Click"));
    }
    message.body(body(&mail.text)).ok()
}

/// A link with the ASCII form of its host, as headers need it.
fn ascii_url(url: &str) -> Option<String> {
    let (scheme, rest) = url.split_once("://")?;
    let (host, path) = rest.split_once('/')?;
    Some(format!("{scheme}://{}/{path}", idna::domain_to_ascii(host).ok()?)).filter(|url| url.is_ascii())
}

/// ASCII stays as it is. `lettre` would encode it as quoted-printable, which splits long links.
fn body(text: &str) -> Body {
    if text.is_ascii() {
        Body::dangerous_pre_encoded(text.replace('\n', "\r\n").into(), ContentTransferEncoding::SevenBit)
    } else {
        Body::new(text.to_owned())
    }
}

#[cfg(test)]
mod tests {
    use std::time::{Duration, UNIX_EPOCH};

    use super::*;

    fn composed(mail: &Mail, to: &str, name: &str) -> String {
        let sender = Sender { name: name.to_owned(), address: "chat@example.com".parse().unwrap() };
        let date = UNIX_EPOCH + Duration::from_secs(784_111_777);
        String::from_utf8(compose(mail, to.parse().unwrap(), &sender, date, 7).unwrap().formatted()).unwrap()
    }

    fn mail(subject: &str, text: &str) -> Mail {
        Mail { subject: subject.to_owned(), text: text.to_owned(), ..Mail::default() }
    }

    #[test]
    fn a_subject_cannot_add_a_header_or_an_encoded_word() {
        assert!(!composed(&mail("=?utf-8?b?YQ==?=", ""), "ann@example.org", "").contains("=?"));
        let mail = composed(&mail("a\r\nBcc: b", ""), "ann@example.org", "");
        assert!(mail.contains("\r\nSubject: =?utf-8?b?") && !mail.contains("\nBcc"), "{mail}");
    }

    #[test]
    fn a_mail_has_the_headers_of_its_standard_and_whole_links() {
        let link = format!("https://chat.example/{}", "x".repeat(200));
        let expected = format!(
            "From: =?utf-8?b?Q2hhdCwgSW5jLg==?= <chat@example.com>\r\nTo: ann@example.org\r\nSubject: Hello\r\n\
             Date: Sun, 06 Nov 1994 08:49:37 +0000\r\n\
             Message-ID: <00000000000000000000000000000007@example.com>\r\n\
             Auto-Submitted: auto-generated\r\nContent-Type: text/plain; charset=utf-8\r\n\
             Content-Transfer-Encoding: 7bit\r\nMIME-Version: 1.0\r\n\r\none\r\n{link}\r\n"
        );
        assert_eq!(
            composed(&mail("Hello", &format!("one\n{link}\n")), "ann@example.org", "Chat, Inc."),
            expected
        );
    }

    #[test]
    fn every_name_and_address_that_is_accepted_can_be_written() {
        let mail = mail("Hello", "");
        assert!(composed(&mail, "ann@example.org", "").starts_with("From: chat@example.com\r\n"));
        assert!(
            composed(&mail, "ann@example.org", "Test Chat")
                .starts_with("From: \"Test Chat\" <chat@example.com>\r\n")
        );
        for char in (' '..='~').filter(|char| !matches!(char, '"' | '\\')) {
            composed(&mail, "ann@example.org", &format!("{char}a {char}b{char}"));
        }
        for address in ["jörg@example.org", "o'b+x@xn--bcher-kva.example", "ann@localhost", "ann@[127.0.0.1]"]
        {
            assert!(composed(&mail, address, "").contains(&format!("\r\nTo: {address}\r\n")), "{address}");
            let sender = Sender { name: "Chat".into(), address: address.parse().unwrap() };
            assert!(compose(&mail, sender.address.clone(), &sender, UNIX_EPOCH, 7).is_some(), "{address}");
        }
    }

    #[test]
    fn the_link_to_end_mails_is_for_one_click_and_in_ascii() {
        for (url, expected) in [
            ("https://chat.example:8443/team/v1/x", "https://chat.example:8443/team/v1/x"),
            ("http://b\u{fc}cher.example:8080/v1/x", "http://xn--bcher-kva.example:8080/v1/x"),
            ("http://[::1]:8080/v1/x", "http://[::1]:8080/v1/x"),
        ] {
            assert_eq!(ascii_url(url).as_deref(), Some(expected));
        }
        let url = format!("https://chat.example/v1/{}", "x".repeat(200));
        let mail =
            composed(&Mail { unsubscribe: Some(url.clone()), ..mail("Hello", "") }, "ann@example.org", "");
        let headers =
            format!("\r\nList-Unsubscribe: <{url}>\r\nList-Unsubscribe-Post: List-Unsubscribe=One-Click\r\n");
        assert!(mail.contains(&headers), "{mail}");
    }

    #[test]
    fn other_characters_are_encoded_in_short_lines() {
        let text = format!("https://bücher.example/{}\n", "x".repeat(200));
        let mail = composed(&mail(&"ü".repeat(60), &text), "ann@example.org", "");
        assert!(mail.is_ascii() && mail.lines().all(|line| line.len() <= 78), "{mail}");
        let body = mail.split_once("\r\n\r\n").unwrap().1;
        assert_eq!(body.replace("=\r\n", ""), text.replace('ü', "=C3=BC").replace('\n', "\r\n"));
    }
}

//! The text of a mail with its headers (RFC 5322).

use std::time::SystemTime;

use data_encoding::{BASE64, BASE64_MIME};
use lettre::Address;
use operations::mail::Mail;

use crate::config::Sender;

/// Bytes in an encoded word, so that its line has at most 76 characters.
const WORD_BYTES: usize = 39;

/// The mail as the mail server gets it. `id` is random.
pub(super) fn compose(mail: &Mail, to: &Address, sender: &Sender, date: SystemTime, id: u128) -> String {
    let Sender { name, address } = sender;
    let from = if name.is_empty() { address.to_string() } else { format!("\"{name}\" <{address}>") };
    // The same format, except for the name of the time zone.
    let date = httpdate::fmt_http_date(date).replace("GMT", "+0000");
    let unsubscribe = mail.unsubscribe.as_deref().and_then(ascii_url).map(|url| {
        format!("List-Unsubscribe: <{url}>\r\nList-Unsubscribe-Post: List-Unsubscribe=One-Click\r\n")
    });
    let (encoding, body) = encode(&mail.text);
    format!(
        "From: {from}\r\n\
         To: {to}\r\n\
         Subject: {subject}\r\n\
         Date: {date}\r\n\
         Message-ID: <{id:032x}@{domain}>\r\n\
         Auto-Submitted: auto-generated\r\n\
         {unsubscribe}MIME-Version: 1.0\r\n\
         Content-Type: text/plain; charset=utf-8\r\n\
         Content-Transfer-Encoding: {encoding}\r\n\
         \r\n\
         {body}",
        subject = encode_header(&mail.subject),
        domain = address.domain(),
        unsubscribe = unsubscribe.unwrap_or_default(),
    )
}

/// Text as it is if it is printable ASCII, and otherwise as encoded words (RFC 2047).
fn encode_header(mut text: &str) -> String {
    if text.bytes().all(|byte| (b' '..=b'~').contains(&byte)) && !text.contains("=?") {
        return text.to_owned();
    }
    let mut words = Vec::new();
    while !text.is_empty() {
        let (word, rest) = text.split_at(text.floor_char_boundary(WORD_BYTES));
        words.push(format!("=?utf-8?B?{}?=", BASE64.encode(word.as_bytes())));
        text = rest;
    }
    words.join("\r\n ")
}

/// A link with the ASCII form of its host, as headers need it.
fn ascii_url(url: &str) -> Option<String> {
    let (scheme, rest) = url.split_once("://")?;
    let (host, path) = rest.split_once('/')?;
    Some(format!("{scheme}://{}/{path}", idna::domain_to_ascii(host).ok()?)).filter(|url| url.is_ascii())
}

/// ASCII stays readable.
fn encode(text: &str) -> (&'static str, String) {
    let text = text.replace('\n', "\r\n");
    if text.is_ascii() { ("7bit", text) } else { ("base64", BASE64_MIME.encode(text.as_bytes())) }
}

#[cfg(test)]
mod tests {
    use std::time::{Duration, UNIX_EPOCH};

    use data_encoding::BASE64;

    use super::*;

    fn composed(text: &str, name: &str) -> String {
        let mail = Mail { subject: "Hello".into(), text: text.to_owned(), ..Mail::default() };
        let sender = Sender { name: name.to_owned(), address: "chat@example.com".parse().unwrap() };
        let date = UNIX_EPOCH + Duration::from_secs(784_111_777);
        compose(&mail, &"ann@example.org".parse().unwrap(), &sender, date, 7)
    }

    #[test]
    fn a_subject_is_encoded_in_whole_characters_and_cannot_add_a_header() {
        assert_eq!(encode_header("a\r\nBcc: b"), "=?utf-8?B?YQ0KQmNjOiBi?=");
        assert!(encode_header(&"ü".repeat(20)).ends_with("?=\r\n =?utf-8?B?w7w=?="));
    }

    #[test]
    fn a_mail_has_the_headers_of_its_standard() {
        let expected = "From: \"Chat, Inc.\" <chat@example.com>\r\nTo: ann@example.org\r\nSubject: Hello\r\n\
                        Date: Sun, 06 Nov 1994 08:49:37 +0000\r\n\
                        Message-ID: <00000000000000000000000000000007@example.com>\r\n\
                        Auto-Submitted: auto-generated\r\nMIME-Version: 1.0\r\n\
                        Content-Type: text/plain; charset=utf-8\r\nContent-Transfer-Encoding: 7bit\r\n\r\n\
                        one\r\ntwo\r\n";
        assert_eq!(composed("one\ntwo\n", "Chat, Inc."), expected);
        assert!(composed("", "").starts_with("From: chat@example.com\r\n"));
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
        let mail = Mail {
            subject: "Hello".into(),
            unsubscribe: Some("https://chat.example/v1/x".to_owned()),
            ..Mail::default()
        };
        let sender = Sender { name: String::new(), address: "chat@example.com".parse().unwrap() };
        let mail = compose(&mail, &"ann@example.org".parse().unwrap(), &sender, UNIX_EPOCH, 7);
        let headers = "\r\nList-Unsubscribe: <https://chat.example/v1/x>\r\n\
                       List-Unsubscribe-Post: List-Unsubscribe=One-Click\r\n";
        assert!(mail.contains(headers), "{mail}");
    }

    #[test]
    fn other_characters_are_encoded_in_short_lines() {
        let text = format!("https://bücher.example/{}\n", "x".repeat(200));
        let mail = composed(&text, "");
        let (headers, body) = mail.split_once("\r\n\r\n").unwrap();
        assert!(headers.ends_with("base64") && mail.is_ascii());
        assert!(body.lines().all(|line| line.len() <= 76));
        let decoded = BASE64.decode(body.replace("\r\n", "").as_bytes()).unwrap();
        assert_eq!(String::from_utf8(decoded).unwrap(), text.replace('\n', "\r\n"));
    }
}

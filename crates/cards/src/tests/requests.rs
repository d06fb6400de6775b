//! How a payload may arrive.

use serde_json::json;

use super::{FORM, JSON, LEFT_OUT};
use crate::{PayloadError, People, slack};

fn text(content_type: Option<&str>, body: &[u8]) -> String {
    slack::parse(content_type, body, &People::default()).unwrap().message.text
}

#[test]
fn the_content_type_may_be_wrong_or_missing() {
    for content_type in [None, JSON, FORM, Some("text/plain")] {
        assert_eq!(text(content_type, br#"{"text":"a+b %41 & c"}"#), "a+b %41 & c");
        assert_eq!(text(content_type, b"x=1&payload=%7B%22text%22%3A%22a+b%22%7D"), "a b");
    }
}

#[test]
fn a_form_may_be_unencoded_or_multipart() {
    assert_eq!(text(FORM, br#"payload={"text": "salt & 100% rye"}"#), "salt & 100% rye");
    let form = "--b7\r\nContent-Disposition: form-data; name=\"x\"\r\n\r\n1\r\n\
                --b7\r\nContent-Disposition: form-data; name=\"payload\"\r\n\r\n{\"text\":\"rye\"}\r\n--b7--\r\n";
    assert_eq!(text(Some("multipart/form-data; boundary=b7"), form.as_bytes()), "rye");
}

#[test]
fn json_may_be_as_scripts_write_it() {
    let cases: [(&[u8], &str); 11] = [
        (b"\xef\xbb\xbf {\"text\":\"a\"}\n", "a"),
        (b"{\"text\":\"a\r\nb\tc\"}", "a\nb\tc"),
        (b"{\"text\":\"caf\xe9\"}", "caf\u{fffd}"),
        (br#"{"text":"\ud83d\udd25 \ud83d\u0041 \udd25"}"#, "🔥 \u{fffd}A \u{fffd}"),
        (br#"{"text":"D:\data\users it\'s"}"#, r"D:\data\users it's"),
        (br#"{"text":"a\u0000\u001bb"}"#, "ab"),
        (br#"{'text':'say "a"'}"#, "say \"a\""),
        (br#"{"text":"a","attachments":[],}"#, "a"),
        (br#"{"text":1.10}"#, "1.10"),
        (br#"{"text":true,"blocks":null,"attachments":""}"#, "true"),
        (br#"{"text":"a","text":"b"}"#, "b"),
    ];
    for (body, expected) in cases {
        assert_eq!(text(JSON, body), expected);
    }
}

#[test]
fn what_cannot_be_posted_is_refused() {
    for body in
        ["", "hello", "[]", "null", "{\"text\":a}", "{\"text\":\"a\"}}", "{,}", "payload=", "payload=1"]
    {
        assert_eq!(
            slack::parse(JSON, body.as_bytes(), &People::default()),
            Err(PayloadError::InvalidPayload),
            "{body}"
        );
    }
    for body in [
        json!({}),
        json!({ "text": " \n\u{200b}" }),
        json!({ "text": { "a": 1 } }),
        json!({ "attachments": [{ "color": "good", "ts": 1 }, null] }),
        json!({ "blocks": [{ "type": "divider" }] }),
    ] {
        assert_eq!(
            slack::parse(JSON, body.to_string().as_bytes(), &People::default()),
            Err(PayloadError::NoText),
            "{body}"
        );
    }
}

#[test]
fn an_answer_to_a_command_is_private_unless_it_says_otherwise() {
    let answer = |content_type, body: &str| {
        let response = slack::parse_command_answer(content_type, body.as_bytes(), &People::default());
        response.map(|response| response.answer.map(|answer| (answer.post.message.text, answer.in_channel)))
    };
    for (content_type, body, text, in_channel) in [
        (Some("text/html"), "*Done*", "**Done**", false),
        (None, "{unbalanced", "{unbalanced", false),
        (None, "42", "42", false),
        (JSON, r#""quoted""#, "quoted", false),
        (JSON, r#"{"text":"a","response_type":"ephemeral"}"#, "a", false),
        (None, r#"{"text":"a","response_type":"in_channel"}"#, "a", true),
        (FORM, r#"payload={"text":"a","response_type":"in_channel"}"#, "a", true),
    ] {
        assert_eq!(answer(content_type, body), Ok(Some((text.to_owned(), in_channel))), "{body}");
    }
    for body in ["", "\n", "ok", "OK\n", "null", "{}", r#"{"ok":true}"#, r#"{"response_type":"in_channel"}"#]
    {
        assert_eq!(answer(JSON, body), Ok(None), "{body}");
    }
    assert_eq!(answer(JSON, r#"{"text":"a""#), Err(PayloadError::InvalidPayload));
}

#[test]
fn an_escaped_text_comes_back_as_it_was() {
    let original = "<!here> &lt; a > b";
    assert_eq!(slack::escape(original), "&lt;!here&gt; &amp;lt; a &gt; b");
    assert_eq!(text(JSON, json!({ "text": slack::escape(original) }).to_string().as_bytes()), original);
}

#[test]
fn a_response_may_replace_or_delete_the_earlier_answer() {
    for (payload, deletes, replaces) in [
        (json!({ "text": "a" }), false, Some(false)),
        (json!({ "text": "a", "replace_original": "true", "delete_original": false }), false, Some(true)),
        (json!({ "replace_original": true }), false, None),
        (json!({ "delete_original": true }), true, None),
        (json!({ "text": "a", "replace_original": true, "delete_original": true }), true, Some(false)),
    ] {
        let response =
            slack::parse_command_answer(JSON, payload.to_string().as_bytes(), &People::default()).unwrap();
        let found = (response.deletes, response.answer.map(|answer| answer.replaces));
        assert_eq!(found, (deletes, replaces), "{payload}");
    }
}

const MULTIPART: Option<&str> = Some("multipart/form-data; boundary=\"b7\"");

/// A form of parts, each with the parameters of its disposition and its value.
fn multipart(parts: &[(&str, &str)]) -> Vec<u8> {
    let part = |(parameters, value): &(&str, &str)| {
        format!("--b7\r\nContent-Disposition: form-data; {parameters}\r\n\r\n{value}\r\n")
    };
    (String::from_iter(parts.iter().map(part)) + "--b7--\r\n").into_bytes()
}

#[test]
fn a_form_may_have_the_fields_of_discord() {
    assert_eq!(text(FORM, b"username=Oven&content=salt+%26+rye"), "salt & rye");
    assert_eq!(text(FORM, br#"payload_json={"content":"salt & rye"}"#), "salt & rye");
    assert_eq!(text(FORM, b"content=salt & rye"), format!("salt\n\n{LEFT_OUT}"));
    assert_eq!(text(FORM, br#"{"text":"a&content=b"}"#), "a&content=b");
    let form = multipart(&[("name=content", "Hot"), ("name=\"embeds\"", r#"[{"description":"Rye"}]"#)]);
    assert_eq!(text(MULTIPART, &form), "Hot\n\nRye");
    assert_eq!(text(MULTIPART, &multipart(&[("name=payload_json", r#"{"content":"Hot"}"#)])), "Hot");
}

#[test]
fn a_file_without_a_text_posts_its_name() {
    let file = ("name=\"file\"; filename=\"a; b.png\"", "PNG");
    for parts in [&[file][..], &[("name=tts", "False"), file], &[("name=payload_json", "{}"), file]] {
        assert_eq!(text(MULTIPART, &multipart(parts)), format!("File: a; b.png\n\n{LEFT_OUT}"));
    }
    let malformed = multipart(&[("name=payload_json", "{"), file]);
    assert_eq!(slack::parse(MULTIPART, &malformed, &People::default()), Err(PayloadError::InvalidPayload));
}

#[test]
fn a_form_may_have_an_unquoted_boundary_and_a_file_name_in_latin1() {
    let form =
        b"--==7==\r\nContent-Disposition: form-data; name=log; filename=\"T\xfcr.txt\"\r\n\r\nA\r\n--==7==--";
    assert_eq!(text(Some("multipart/form-data; Boundary===7=="), form), format!("File: log\n\n{LEFT_OUT}"));
}

#[test]
fn a_form_that_is_cut_off_is_refused() {
    let form = multipart(&[("name=content", "Hot"), ("name=username", "Oven")]);
    for end in 0..form.len() - "\r\n".len() {
        assert_eq!(
            slack::parse(MULTIPART, &form[..end], &People::default()),
            Err(PayloadError::InvalidPayload),
            "{end}"
        );
    }
}

#[test]
fn a_plain_reply_is_not_read_as_a_form() {
    let reply = "https://a.example/?a=1&content=2";
    let response = slack::parse_command_answer(None, reply.as_bytes(), &People::default()).unwrap();
    assert_eq!(response.answer.unwrap().post.message.text, reply);
}

#[test]
fn a_body_is_read_in_its_declared_charset() {
    let utf16: Vec<u8> = r#"{"text":"Tür"}"#.encode_utf16().flat_map(u16::to_be_bytes).collect();
    let part = b"--b\r\nContent-Disposition: form-data; name=content\r\n\
                 Content-Type: text/plain; charset=ISO-8859-1\r\n\r\nT\xfcr\r\n--b--";
    let ascii: Vec<u8> = r#"{"text":"T\u00fcr"}"#.encode_utf16().flat_map(u16::to_le_bytes).collect();
    let cases: [(&str, &[u8]); 11] = [
        ("application/json; charset=utf-16le", &ascii),
        ("application/json", &[b"\xfe\xff", &utf16[..]].concat()),
        ("application/json; Charset=\"ISO-8859-1\"", b"{\"text\":\"T\xfcr\"}"),
        ("application/json; charset=utf-16be", &utf16),
        ("application/x-www-form-urlencoded; charset=latin1", b"payload=%7B%22text%22:%22T%FCr%22%7D"),
        ("application/x-www-form-urlencoded; charset=latin1", b"content=T\xfcr"),
        ("multipart/form-data; boundary=b", part),
        // These declarations are wrong.
        ("application/x-www-form-urlencoded; charset=latin1", b"content=T%C3%BCr"),
        ("application/json; charset=latin1", r#"{"text":"Tür"}"#.as_bytes()),
        ("application/json; charset=utf-16", r#"{"text":"Tür"}"#.as_bytes()),
        ("application/json; charset=unknown", r#"{"text":"Tür"}"#.as_bytes()),
    ];
    for (content_type, body) in cases {
        assert_eq!(text(Some(content_type), body), "Tür", "{content_type}");
    }
    let response =
        slack::parse_command_answer(Some("text/plain; charset=latin1"), b"caf\xe9", &People::default());
    assert_eq!(response.unwrap().answer.unwrap().post.message.text, "café");
}

#[test]
fn a_plain_reply_may_look_like_json() {
    let reply = |body: &str| {
        let response = slack::parse_command_answer(Some("text/plain"), body.as_bytes(), &People::default());
        response.unwrap().answer.map(|answer| answer.post.message.text)
    };
    for body in [r#"{"oven": "green"}"#, "{'ok': false}", "[1, 2]", "null"] {
        assert_eq!(reply(body).as_deref(), Some(body));
    }
    assert_eq!(reply(r#"{"text":"a"}"#).as_deref(), Some("a"));
    for body in ["{}", r#"{"ok":true}"#, r#"{"text":""}"#, r#"{"delete_original":true}"#] {
        assert_eq!(reply(body), None, "{body}");
    }
}

//! Pages as they are on the web.

use encoding_rs::{GBK, ISO_2022_JP, SHIFT_JIS, WINDOWS_1250, WINDOWS_1251, WINDOWS_1252};

use crate::page::{self, Page};

const HTML: Option<&str> = Some("text/html");
const PAGE: &str = r#"<!doctype html><html><head><title>Fallback</title>
    <meta name="description" content="Fallback"><meta name="twitter:title" content="Fallback">
    <meta property="og:title" content="Rye bröd"><meta property="og:description" content="Dark and sour">
    <meta property="og:site_name" content="Bakery"><meta property="og:image" content=" /a.png?w=1&amp;h=2&copy=3 ">
    <meta property="og:image" content="/second.png"></head><body>Text</body></html>"#;

fn title(content_type: Option<&str>, html: impl AsRef<[u8]>) -> Option<String> {
    page::parse(content_type, html.as_ref()).map(|page| page.title)
}

#[test]
fn open_graph_comes_first_then_twitter_then_html() {
    let expected = Page {
        title: "Rye bröd".to_owned(),
        text: Some("Dark and sour".to_owned()),
        site: Some("Bakery".to_owned()),
        picture: Some("/a.png?w=1&h=2&copy=3".to_owned()),
    };
    assert_eq!(page::parse(HTML, PAGE.as_bytes()), Some(expected));
    let html = b"<title>a</title><meta name=twitter:title content=b><meta name=description content=c>\
                 <meta name=og:image content=data:x><meta name=twitter:image content=d.png>";
    let page = page::parse(None, html).unwrap();
    assert_eq!(
        (&*page.title, page.text.as_deref(), page.picture.as_deref()),
        ("b", Some("c"), Some("d.png"))
    );
}

#[test]
fn the_title_is_found_in_careless_html() {
    for html in [
        "<TITLE lang=en>\n  Rye\n</TITLE>",
        "<meta name='og:title' content='Rye'>",
        "<META Content=Rye Property=OG:Title>",
        "<meta property=og:title name=twitter:description content=Rye>",
        "<head></head><body><div><meta property=og:title content=Rye></div>",
        "<meta property=og:title content=' '><meta property=og:title><title>Rye</title>",
        "<meta property=og:title content=undefined><title>Rye</title>",
        "<title>Rye</title><title>Second</title>",
        "<svg><title>Icon</title><svg/></svg><title>Rye</title>",
        "<!-- <title>Old</title> --><title>Rye</title>",
        "<script>a = '<meta property=og:title content=No>'</script><style>/*<title>No</title>*/</style><title>Rye</title>",
    ] {
        assert_eq!(title(HTML, html).as_deref(), Some("Rye"), "{html}");
    }
}

#[test]
fn entities_are_decoded_once() {
    let html = "<title>It&#039;s &lcub;a&rcub;&nbsp;&lsquo;b&#x2019; <c> &amp;amp; &#0;</title>";
    assert_eq!(title(HTML, html).unwrap(), "It's {a} ‘b’ <c> &amp; \u{fffd}");
    assert_eq!(
        title(HTML, r#"<meta property="og:title" content="a > &quot;b&quot;">"#).unwrap(),
        "a > \"b\""
    );
}

#[test]
fn the_encoding_is_that_of_the_header_or_of_the_page() {
    let equivalent = r#"<meta http-equiv="Content-Type" content="text/html; charset=Shift_JIS">"#;
    for (encoding, content_type, head, text) in [
        (WINDOWS_1251, "text/html; charset=\"Windows-1251\"", "<meta charset=utf-8>", "Ржаной хлеб"),
        (WINDOWS_1250, "text/html", "<meta charset='windows-1250'>", "Žitný chléb"),
        (SHIFT_JIS, "text/html", equivalent, "ライ麦パン"),
        (GBK, "text/html; charset=nonsense", "<meta charset=gb2312>", "黑麦面包"),
        (WINDOWS_1252, "text/html; charset=iso-8859-1", "", "Pain doré"),
        (ISO_2022_JP, "text/html; charset=iso-2022-jp", "", "ライ麦パン"),
    ] {
        let html = format!("<title>{text}</title><script>{}</script>{head}", " ".repeat(2_000));
        assert_eq!(title(Some(content_type), encoding.encode(&html).0).as_deref(), Some(text));
    }
}

#[test]
fn an_encoding_that_is_not_declared_is_not_guessed() {
    assert_eq!(
        title(Some("text/html"), WINDOWS_1251.encode("<title>Rye: щ</title>").0).unwrap(),
        "Rye: \u{fffd}"
    );
}

#[test]
fn unicode_is_recognised_whatever_is_declared() {
    let latin = Some("text/html; charset=iso-8859-1");
    let utf16: Vec<u8> = "\u{feff}<title>Bröd</title>".encode_utf16().flat_map(u16::to_le_bytes).collect();
    assert_eq!(title(latin, utf16).unwrap(), "Bröd");
    assert_eq!(title(latin, "<title>Bröd</title>").unwrap(), "Bröd");
    assert_eq!(title(latin, b"<title>Br\xc3\xb6d</title>cut off: \xc3").unwrap(), "Bröd");
    assert_eq!(title(HTML, "<meta charset=utf-16><title>Rye</title>").unwrap(), "Rye");
}

#[test]
fn a_page_may_be_cut_off_anywhere() {
    for end in 0..PAGE.len() {
        let title = title(HTML, &PAGE.as_bytes()[..end]);
        assert!(matches!(title.as_deref(), None | Some("Fallback" | "Rye bröd")), "{title:?}");
    }
    assert_eq!(title(HTML, b"<title>Br\xc3\xb6d</title>\xc3").unwrap(), "Bröd");
}

#[test]
fn texts_are_limited_and_cannot_turn_their_surroundings() {
    let meta = |name| format!("<meta property=og:{name} content='\u{202e}\u{7}{}'>", "ä".repeat(3_000));
    let html = ["title", "description", "site_name", "image"].map(meta).concat();
    let page = page::parse(HTML, html.as_bytes()).unwrap();
    let shortened = |chars: usize| "ä".repeat(chars - 1) + "…";
    let expected =
        Page { title: shortened(200), text: Some(shortened(400)), site: Some(shortened(100)), picture: None };
    assert_eq!(page, expected);
}

#[test]
fn only_html_with_a_title_has_a_preview() {
    assert_eq!(title(Some("application/json"), "<title>Rye</title>"), None);
    assert_eq!(title(HTML, "<svg><title>Icon</title></svg><meta name=description content=a>"), None);
    assert!(title(Some("application/xhtml+xml"), "<title>Rye</title>").is_some());
}

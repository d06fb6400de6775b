//! Saves the words and links of structures that have no equivalent here, such as forms, and of those that are not known at all.

use crate::{
    json::Json,
    markdown,
    slack::{
        blocks, dialect,
        mrkdwn::{Converter, Syntax},
        stack::{Part, Stack},
    },
};

/// The members that hold words for readers in the formats that we know. Others hold ids and settings.
const WORDS: [&str; 13] = [
    "text",
    "title",
    "subtitle",
    "label",
    "description",
    "body",
    "content",
    "message",
    "caption",
    "hint",
    "alt_text",
    "altText",
    "filename",
];
/// The members that are shown only while a user operates a control.
const HIDDEN: [&str; 2] = ["confirm", "placeholder"];

/// Adds the words of a structure in their order, and notes that the rest was left out.
pub(crate) fn add(value: &Json, stack: &mut Stack, converter: &mut Converter) {
    converter.is_incomplete |= !value.is_blank();
    add_words(value, true, stack, converter);
}

/// `has_words`: whether a scalar in this place is meant for readers.
fn add_words(value: &Json, has_words: bool, stack: &mut Stack, converter: &mut Converter) {
    match value {
        Json::Scalar(text) if has_words => {
            stack.extend(dialect::convert(text, Syntax::Mrkdwn, converter).map(Part::Text))
        }
        Json::Scalar(_) | Json::Null => {}
        Json::List(items) => items.iter().for_each(|item| add_words(item, has_words, stack, converter)),
        Json::Object(members) => {
            if blocks::add_known(value, stack, converter) {
                return;
            }
            for (key, member) in members.iter().filter(|(key, _)| !HIDDEN.contains(&key.as_str())) {
                add_words(member, WORDS.contains(&key.as_str()), stack, converter);
            }
            let url = markdown::url(value.first_text(&["url", "uri", "permalink", "value"]));
            stack.extend(url.map(|url| Part::Text(markdown::inline(&[markdown::Run::link("", Some(url))]))));
        }
    }
}

//! Where an address begins and ends, and whether the text of a link names another one.

use super::chars::{before, get, is_east_asian, is_emoji, is_invisible, is_letter};

pub(super) const WWW: &str = "www.";
const MAILTO: &str = "mailto:";
/// Only addresses that cannot run anything.
const PREFIXES: [&str; 4] = ["https://", "http://", WWW, MAILTO];
/// Belongs to the sentence if it is last.
const TRAILING: &str = ".,;:!?'|([{’…—–";
/// Quotation marks and the punctuation of other scripts: never part of an address.
const ENDS: &str = "<>\"`«»‘‚‛“”„‟‹›\u{60c}\u{61b}\u{61f}\u{6d4}\u{964}\u{965}";
/// The dot, and what looks like it.
const DOTS: &str = ".\u{2024}\u{3002}\u{fe52}\u{ff0e}\u{ff61}";
/// Extensions of files that are no top-level domains.
const EXTENSIONS: &str = "css csv docx gif htm html jpeg jpg js json jsx log pdf php png pptx svg toml ts tsx txt xlsx xml yaml yml";
/// The longest password in an address, in characters.
const LOGIN: usize = 100;

/// The two joiners are part of Persian and Indian words.
fn is_gap(char: char) -> bool {
    is_invisible(char) && !matches!(char, '\u{200c}' | '\u{200d}')
}

fn ends(char: char) -> bool {
    let is_wide_punctuation = matches!(char,
        '\u{3000}'..='\u{3004}' | '\u{3008}'..='\u{303f}' | '\u{ff01}'..='\u{ff0f}' | '\u{ff1a}'..='\u{ff1f}'
        | '\u{ff3b}' | '\u{ff3d}' | '\u{ff5b}'..='\u{ff64}');
    is_wide_punctuation || ENDS.contains(char) || is_emoji(char) || is_gap(char)
}

pub(super) fn prefix_at(chars: &[char], at: usize) -> Option<&'static str> {
    let stands =
        |prefix: &&str| prefix.chars().zip(at..).all(|(char, at)| get(chars, at).eq_ignore_ascii_case(&char));
    PREFIXES.into_iter().find(stands)
}

/// The end of the host and port that begin at `from`.
fn host_end(chars: &[char], from: usize) -> usize {
    let mut end = from;
    if get(chars, end) == '[' {
        end += 1 + chars[end + 1..]
            .iter()
            .take_while(|char| char.is_ascii_hexdigit() || ":.".contains(**char))
            .count();
        if get(chars, end) != ']' {
            return from;
        }
        end += 1;
    } else {
        let mut has_dot = false;
        loop {
            let char = get(chars, end);
            // The sentence goes on without a space.
            let goes_on = has_dot && is_east_asian(char) && before(chars, end).is_ascii_alphanumeric();
            if goes_on || ends(char) || !(is_letter(char) || (end > from && "-._".contains(char))) {
                break;
            }
            has_dot |= char == '.';
            end += 1;
        }
    }
    if end > from && get(chars, end) == ':' && get(chars, end + 1).is_ascii_digit() {
        end += 1 + chars[end + 1..].iter().take_while(|char| char.is_ascii_digit()).count();
    }
    end
}

/// Where the address at `at` ends. `open`: the signs of formatting that wait for their end, such as `**_`. An address that ends with
/// one of them leaves it to the formatting; otherwise it keeps it.
pub(super) fn end(chars: &[char], at: usize, prefix: &str, mut open: String) -> usize {
    let from = at + prefix.len();
    let mut end = if prefix == MAILTO { from } else { host_end(chars, from) };
    let next = get(chars, end);
    if prefix == MAILTO || "/?#@".contains(next) || (next == ':' && is_login(&chars[end..])) {
        let mut depth = 0_usize;
        while !ends(get(chars, end)) {
            match (chars[end], get(chars, end + 1)) {
                ('(' | '[' | '{', _) => depth += 1,
                (')' | ']' | '}', _) if depth == 0 => break,
                (')' | ']' | '}', _) => depth -= 1,
                ('*', '*') if open.contains("**") => break,
                ('~', '~') if open.contains("~~") => break,
                _ => {}
            }
            end += 1;
        }
    }
    while end > from {
        let last = chars[end - 1];
        if let Some(sign) = open.find(last) {
            open.remove(sign);
        } else if !TRAILING.contains(last) {
            break;
        }
        end -= 1;
    }
    end
}

/// Whether a password and `@` follow.
fn is_login(chars: &[char]) -> bool {
    chars.iter().take(LOGIN).take_while(|char| !ends(**char) && **char != '/').any(|char| *char == '@')
}

/// What an address opens. `https://bank.example@evil.example` is none: it reads as another host than it has.
pub(super) fn href_of(chars: &[char]) -> Option<String> {
    let prefix = prefix_at(chars, 0).filter(|_| !chars.iter().copied().any(is_gap))?;
    let address = String::from_iter(chars);
    if prefix == MAILTO {
        return chars.contains(&'@').then_some(address);
    }
    let end = host_end(chars, prefix.len());
    if end == prefix.len() || (end < chars.len() && !"/?#".contains(chars[end])) {
        return None;
    }
    if prefix != WWW {
        return Some(address);
    }
    chars[prefix.len()..end].contains(&'.').then(|| format!("https://{address}"))
}

/// Whether the text of a link names an address that the link does not open.
pub(super) fn is_misleading(text: &str, href: &str) -> bool {
    let real = comparable(href);
    text.split_whitespace().any(|word| {
        let chars: Vec<char> = word.chars().filter(|char| !is_invisible(*char)).collect();
        let rest = real.strip_prefix(comparable(&String::from_iter(&chars)).as_str());
        looks_like_address(&chars)
            && !rest.is_some_and(|rest| rest.is_empty() || rest.starts_with(['/', '?', '#']))
    })
}

fn comparable(address: &str) -> String {
    let address = address.trim_matches(|char| !is_letter(char)).to_ascii_lowercase();
    let rest = ["https://", "http://", MAILTO].into_iter().find_map(|scheme| address.strip_prefix(scheme));
    let rest = rest.unwrap_or(&address);
    rest.strip_prefix(WWW).unwrap_or(rest).to_owned()
}

fn looks_like_address(chars: &[char]) -> bool {
    let is_dot = |at: &usize| {
        DOTS.contains(chars[*at]) && is_letter(before(chars, *at)) && is_letter(get(chars, at + 1))
    };
    let dots = || (0..chars.len()).filter(is_dot);
    let is_ending = |char: char| is_letter(char) && !char.is_ascii_digit() && !is_east_asian(char);
    let endings: Vec<usize> =
        dots().filter(|at| is_ending(chars[at + 1]) && is_ending(get(chars, at + 2))).collect();
    let has_domain = match endings[..] {
        [] => false,
        [only] => {
            let ending = comparable(&String::from_iter(&chars[only + 1..]));
            !EXTENSIONS.split(' ').any(|extension| extension == ending)
        }
        _ => true,
    };
    has_domain
        || String::from_iter(chars).contains("://")
        || dots().filter(|at| chars[at + 1].is_ascii_digit()).count() >= 3
}

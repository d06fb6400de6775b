//! The recovery code: 24 random letters and digits (120 bits) and a check letter, in five groups.

use std::fmt;

use protocol::UserId;

use crate::{
    crypto::{Random, Secret, hash},
    error::Error,
};

/// Crockford's Base32, which has no letters that look like others.
const ALPHABET: &[u8; 32] = b"0123456789ABCDEFGHJKMNPQRSTVWXYZ";

/// The values of the random letters.
pub(crate) struct RecoveryCode([u8; 24]);

impl RecoveryCode {
    pub(crate) fn new(random: &Random) -> Self {
        Self(random.array().0.map(|byte| byte % 32))
    }

    /// Ignores case, spaces and punctuation.
    pub(crate) fn parse(text: &str) -> Result<Self, Error> {
        let values: Option<Vec<u8>> = text.chars().filter(|c| c.is_alphanumeric()).map(value_of).collect();
        match values.as_deref().and_then(<[u8]>::split_first_chunk) {
            Some((letters, [check])) if Self(*letters).check() == *check => Ok(Self(*letters)),
            _ => Err(Error::MistypedCode),
        }
    }

    /// The seed of the user's root key and recovery key. No device keeps it.
    pub(crate) fn secret(&self, user: UserId) -> Secret {
        Secret(hash("recovery code", &(user, self.0)).0)
    }

    /// A polynomial over GF(32), which changes with every wrong letter and every swap of two.
    fn check(&self) -> u8 {
        let doubled = |value: u8| (value << 1) ^ if value >= 16 { 0b10_0101 } else { 0 };
        self.0.iter().fold(0, |sum, letter| doubled(sum ^ letter))
    }
}

fn value_of(letter: char) -> Option<u8> {
    match letter.to_ascii_uppercase() {
        'O' => Some(0),
        'I' | 'L' => Some(1),
        letter => (0..32).find(|value| char::from(ALPHABET[usize::from(*value)]) == letter),
    }
}

impl fmt::Display for RecoveryCode {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        for (index, value) in self.0.into_iter().chain([self.check()]).enumerate() {
            let gap = if index > 0 && index % 5 == 0 { "-" } else { "" };
            write!(f, "{gap}{}", char::from(ALPHABET[usize::from(value)]))?;
        }
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn code() -> RecoveryCode {
        RecoveryCode(std::array::from_fn(|index| index as u8))
    }

    #[test]
    fn a_code_is_read_as_people_type_and_paste_it() {
        let text = code().to_string();
        let variants = [
            text.to_lowercase(),
            text.replace('-', ""),
            text.replace('-', "\u{a0}– "),
            text.replace('0', "O").replace('1', "l"),
            format!("\u{feff}“{text}”\r\n"),
        ];
        for variant in variants {
            assert_eq!(RecoveryCode::parse(&variant).unwrap().0, code().0, "{variant}");
        }
    }

    #[test]
    fn every_wrong_missing_or_swapped_letter_is_a_typing_error() {
        let right = code().to_string().replace('-', "").into_bytes();
        let check = |change: &dyn Fn(&mut Vec<u8>)| {
            let mut typed = right.clone();
            change(&mut typed);
            assert_eq!(RecoveryCode::parse(str::from_utf8(&typed).unwrap()).is_ok(), typed == right);
        };
        for place in 0..right.len() {
            ALPHABET.iter().for_each(|letter| check(&|typed| typed[place] = *letter));
            (0..place).for_each(|other| check(&|typed| typed.swap(place, other)));
            check(&|typed| _ = typed.remove(place));
        }
    }
}

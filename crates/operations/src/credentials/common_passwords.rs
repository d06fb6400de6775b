//! The commonest passwords, which are the first that anybody tries. `scripts/common-passwords` renews the list.

/// Source and licence, an empty line, and one password a line, in lower case.
const LIST: &str = include_str!("common_passwords.txt");

/// Whether a password is one of the commonest, ignoring case.
pub(crate) fn is_common(password: &str) -> bool {
    let password = password.to_lowercase();
    let passwords = LIST.rsplit_once("\n\n").map_or(LIST, |(_, passwords)| passwords);
    // Some 30 µs: next to the hash of the password it does not matter, and an index would take memory.
    passwords.lines().any(|common| common == password)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn common_passwords_are_recognised_and_others_are_not() {
        for common in ["password", "12345678", "Iloveyou", "QWERTYUIOP"] {
            assert!(is_common(common), "{common}");
        }
        for other in [
            "",
            "correct horse battery",
            "password of mine",
            "Permission is hereby granted, free of charge, to any person obtaining",
        ] {
            assert!(!is_common(other), "{other}");
        }
    }
}

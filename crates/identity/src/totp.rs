//! Time-based one-time passwords (RFC 6238), with the parameters that all authenticator apps support: SHA-1, 6 digits, 30 seconds.

use data_encoding::BASE32_NOPAD;
use totp_rs::Builder;

use crate::Millis;

/// The secret that a user's app and the server share. Not `Debug`, so that it is never logged.
#[derive(Clone, Copy)]
pub struct TotpSecret(pub [u8; 20]);

impl TotpSecret {
    /// The text that a user types into their app.
    pub fn text(&self) -> String {
        BASE32_NOPAD.encode(&self.0)
    }

    /// The `otpauth://` URI for a QR code.
    pub fn uri(&self, server: &str, user: &str) -> String {
        // A colon separates the two names.
        let [server, user] = [server, user].map(|name| name.replace(':', " "));
        let totp = self.builder().with_issuer(Some(server)).with_account_name(user).build_noncompliant();
        totp.to_url().expect("a user has a name, and neither name has a colon")
    }

    /// The code that an app shows at this time.
    pub fn code_at(&self, now: Millis) -> String {
        self.builder().build_noncompliant().generate(now / 1000).to_string()
    }

    /// The number of the time step that has this code, if that is the current step or a neighbour. The caller must accept each step
    /// only once.
    pub fn step_of(&self, code: &str, now: Millis) -> Option<u64> {
        self.builder().with_skew(1).build_noncompliant().check(code, now / 1000)
    }

    fn builder(&self) -> Builder {
        Builder::new().with_secret(self.0)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// From appendix B of RFC 6238.
    const SECRET: TotpSecret = TotpSecret(*b"12345678901234567890");

    #[test]
    fn a_code_of_the_standard_is_valid_one_step_before_and_after_its_own() {
        assert_eq!(SECRET.code_at(1_111_111_109_000), "081804");
        let steps = [-60, -30, 0, 30, 60]
            .map(|seconds| SECRET.step_of("081804", 1_111_111_109_000_u64.strict_add_signed(seconds * 1000)));
        let step = Some(37_037_036);
        assert_eq!(steps, [None, step, step, step, None]);
    }

    #[test]
    fn the_name_of_the_server_may_have_any_character() {
        assert_eq!(
            SECRET.uri("R&D: Köln", "ann"),
            "otpauth://totp/R%26D%20%20K%C3%B6ln:ann?secret=GEZDGNBVGY3TQOJQGEZDGNBVGY3TQOJQ&issuer=R%26D%20%20K%C3%B6ln"
        );
    }
}

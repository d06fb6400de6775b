//! A user's second factors as they are stored, and the rules for their codes.

use actors::{SecureRandom, session::Refusal};
use data_encoding::BASE32_NOPAD;
use identity::{passkeys::Passkey, totp::TotpSecret};
use protocol::{Millis, UserId};
use serde::{Deserialize, Serialize};
use store::{
    rules::programs::integrations::RecordId,
    traits::{documents::Record, kinds::kind},
};

use crate::{
    credentials::vault::{Sealed, Vault},
    error::Factor,
    sign_in::code_guesses::CodeGuesses,
};

/// Recovery codes that a user gets at once.
const RECOVERY_CODES: usize = 10;

#[derive(Clone, Serialize, Deserialize)]
pub(crate) struct SecondFactors {
    user: UserId,
    totp: Option<Totp>,
    pub(crate) passkeys: Vec<PasskeyRecord>,
    /// The hashes of those that are unused.
    recovery_codes: Vec<String>,
    guesses: CodeGuesses,
}

#[derive(Clone, Serialize, Deserialize)]
struct Totp {
    secret: Sealed,
    /// Only codes of later steps are accepted.
    last_step: u64,
}

/// One of a user's passkeys.
#[derive(Clone, Serialize, Deserialize)]
pub struct PasskeyRecord {
    /// Random.
    pub id: RecordId,
    /// What its user calls it.
    pub name: String,
    /// When it was added.
    pub created_at: Millis,
    /// When it last signed in, or confirmed an action.
    pub last_used_at: Option<Millis>,
    pub(super) passkey: Passkey,
}

impl Record for SecondFactors {
    kind! {
        name: "second_factors", owner: User, retention: Permanent, since: V0_3, other_users: Absent,
        restore: Custom("accounts"), archive: Omitted("passkeys, authenticator apps and recovery codes"),
    }

    fn key(&self) -> (u128, u128) {
        (self.user.as_u128(), 0)
    }
}

impl SecondFactors {
    pub(super) fn none(user: UserId) -> Self {
        Self {
            user,
            totp: None,
            passkeys: Vec::new(),
            recovery_codes: Vec::new(),
            guesses: CodeGuesses::default(),
        }
    }

    /// Recovery codes don't count: they exist only beside another factor.
    pub(crate) const fn has_any(&self) -> bool {
        self.has_totp() || !self.passkeys.is_empty()
    }

    pub(crate) const fn has_totp(&self) -> bool {
        self.totp.is_some()
    }

    pub(crate) const fn recovery_codes_left(&self) -> usize {
        self.recovery_codes.len()
    }

    pub(super) fn kinds(&self) -> Vec<Factor> {
        let all = [
            (Factor::Totp, self.has_totp()),
            (Factor::Passkey, !self.passkeys.is_empty()),
            (Factor::RecoveryCode, !self.recovery_codes.is_empty()),
        ];
        all.into_iter().filter_map(|(factor, is_present)| is_present.then_some(factor)).collect()
    }

    /// `step` is that of the code with which the user has proved that their app works.
    pub(super) fn set_totp(&mut self, secret: Sealed, step: u64) {
        self.totp = Some(Totp { secret, last_step: step });
    }

    pub(super) fn remove_totp(&mut self) -> bool {
        let was_present = self.totp.take().is_some();
        self.clear_if_last();
        was_present
    }

    pub(super) fn remove_passkey(&mut self, id: RecordId) -> bool {
        let was_present = self.passkeys.extract_if(.., |one| one.id == id).count() > 0;
        self.clear_if_last();
        was_present
    }

    /// Returns the codes, which have 60 random bits each.
    pub(super) fn renew_recovery_codes(&mut self, vault: &Vault, random: &dyn SecureRandom) -> Vec<String> {
        let new_code = || {
            let text = BASE32_NOPAD.encode(&random.bits().to_le_bytes()).to_ascii_lowercase();
            format!("{}-{}-{}", &text[..4], &text[4..8], &text[8..12])
        };
        let codes: Vec<String> = std::iter::repeat_with(new_code).take(RECOVERY_CODES).collect();
        self.recovery_codes = codes.iter().map(|code| vault.hash(self.user, &normalised(code))).collect();
        codes
    }

    /// Uses up a right code, or counts a wrong one.
    ///
    /// # Errors
    /// `rate_limited`, whether or not the code is right.
    pub(super) fn use_code(&mut self, code: &str, vault: &Vault, now: Millis) -> Result<bool, Refusal> {
        self.guesses.count(now)?;
        let code = normalised(code);
        let hash = vault.hash(self.user, &code);
        let is_right = self.use_totp(&code, vault, now)
            || self.recovery_codes.extract_if(.., |one| *one == hash).count() > 0;
        if is_right {
            self.guesses = CodeGuesses::default();
        }
        Ok(is_right)
    }

    fn use_totp(&mut self, code: &str, vault: &Vault, now: Millis) -> bool {
        let Some(totp) = &mut self.totp else { return false };
        let step =
            vault.open(self.user, &totp.secret).and_then(|secret| TotpSecret(secret).step_of(code, now));
        step.filter(|step| *step > totp.last_step).map(|step| totp.last_step = step).is_some()
    }

    fn clear_if_last(&mut self) {
        if !self.has_any() {
            *self = Self::none(self.user);
        }
    }
}

/// Without the spaces and hyphens with which codes are shown.
pub(super) fn normalised(code: &str) -> String {
    code.chars().filter(char::is_ascii_alphanumeric).collect::<String>().to_ascii_lowercase()
}

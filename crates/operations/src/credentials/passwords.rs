//! Passwords: Argon2id on a few threads of their own, so that many sign-ins at once take a bounded share of the CPU.
//!
//! These threads have the normal priority. A lower one would also put them behind all other programs on the machine.

mod memory;

use std::{sync::Arc, time::Duration};

use actors::{SecureRandom, session::Refusal};
use argon2::{
    Algorithm, Argon2, Params, Version,
    password_hash::phc::{Output, ParamsString, PasswordHash, Salt},
};
use protocol::ErrorCode;
use tokio::{runtime, runtime::Runtime, sync::Semaphore};
use unicode_normalization::UnicodeNormalization;

pub use self::memory::memory_bytes;

/// A thread that has had no work for this long ends, and its memory goes back to the system.
const IDLE: Duration = Duration::from_secs(2);

/// The costs of a hash, and how many are computed at once.
#[derive(Debug, Clone, Copy)]
pub struct PasswordSettings {
    /// Memory in KiB. Default 19,456: the minimum that OWASP recommends.
    pub memory_kib: u32,
    /// Passes over the memory. Default 2.
    pub passes: u32,
    /// Lanes, which Argon2 calls parallelism. Default 1.
    pub lanes: u32,
    /// Threads that compute hashes. Default 2.
    pub threads: usize,
    /// Sign-ins that wait for a thread; more are refused with `overloaded`. Default 64, a few seconds of work.
    pub waiting: usize,
}

impl Default for PasswordSettings {
    fn default() -> Self {
        Self { memory_kib: 19 * 1024, passes: 2, lanes: 1, threads: 2, waiting: 64 }
    }
}

/// Whether a password matches the account's.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum PasswordMatch {
    /// No.
    Wrong,
    /// Yes.
    Right,
    /// Yes, but its hash has other costs than configured now: compute it anew.
    RightButOutdated,
}

/// Hashes and checks passwords on its own threads.
pub(crate) struct Passwords {
    argon2: Argon2<'static>,
    random: Arc<dyn SecureRandom>,
    /// Hashes that are being computed or wait for a thread; further ones are refused.
    queue: Arc<Semaphore>,
    /// Hashes that are being computed.
    threads: Arc<Semaphore>,
    /// The threads; nothing else runs on them.
    runtime: Option<Runtime>,
    /// Compared when there is no such account, so that the answer takes equally long.
    dummy_hash: String,
}

impl Passwords {
    /// Starts without threads; they start with the first hash.
    ///
    /// # Panics
    /// When Argon2 does not support the costs, which the configuration has checked, or when the process has no file
    /// descriptors left.
    pub(crate) fn new(settings: &PasswordSettings, random: Arc<dyn SecureRandom>) -> Self {
        let params = Params::new(settings.memory_kib, settings.passes, settings.lanes, None)
            .expect("the configuration holds valid Argon2 costs");
        let argon2 = Argon2::new(Algorithm::Argon2id, Version::V0x13, params);
        let dummy_hash = make(&argon2, b"nobody's password", &*random);
        memory::release();
        let threads = settings.threads.max(1);
        let runtime = runtime::Builder::new_current_thread()
            .max_blocking_threads(threads)
            .thread_keep_alive(IDLE)
            .thread_name("passwords")
            .build()
            .expect("a runtime without drivers needs nothing of the system but a file or two");
        Self {
            argon2,
            random,
            queue: Arc::new(Semaphore::new(threads + settings.waiting)),
            threads: Arc::new(Semaphore::new(threads)),
            runtime: Some(runtime),
            dummy_hash,
        }
    }

    /// Computes the hash of a password, in PHC string format.
    pub(crate) async fn hash(&self, password: &str) -> Result<String, Refusal> {
        let password = normalised(password);
        let random = Arc::clone(&self.random);
        self.work(move |argon2| make(argon2, password.as_bytes(), &*random)).await
    }

    /// Compares a password with a hash. Without a `hash` (no such account) it takes equally long and is
    /// [`PasswordMatch::Wrong`].
    pub(crate) async fn verify(&self, password: &str, hash: Option<&str>) -> Result<PasswordMatch, Refusal> {
        let password = normalised(password);
        let known = hash.is_some();
        let hash = hash.unwrap_or(&self.dummy_hash).to_owned();
        let verified = self.work(move |argon2| compare(argon2, password.as_bytes(), &hash)).await?;
        Ok(if known { verified } else { PasswordMatch::Wrong })
    }

    /// Does expensive work on these threads, which is refused like a hash if too much is waiting.
    pub(crate) async fn work<T: Send + 'static>(
        &self,
        job: impl FnOnce(&Argon2<'static>) -> T + Send + 'static,
    ) -> Result<T, Refusal> {
        let Ok(queued) = Arc::clone(&self.queue).try_acquire_owned() else {
            return Err(Refusal::new(ErrorCode::Overloaded, "too many sign-ins at once").retry_after(1_000));
        };
        let thread = Arc::clone(&self.threads).acquire_owned().await.expect("the semaphore is never closed");
        let argon2 = self.argon2.clone();
        let runtime = self.runtime.as_ref().expect("there until it is dropped");
        let done = runtime.spawn_blocking(move || {
            // Held by the hash, not by its caller: one that gives up must not make room while the hash is still
            // computed.
            let _held = (queued, thread);
            job(&argon2)
        });
        done.await.map_err(|_| Refusal::new(ErrorCode::Internal, "the password could not be checked"))
    }
}

impl Drop for Passwords {
    fn drop(&mut self) {
        // Without waiting: dropping a runtime within another one would panic.
        if let Some(runtime) = self.runtime.take() {
            runtime.shutdown_background();
        }
    }
}

/// Keyboards compose characters in different ways: the same text must be the same password.
fn normalised(password: &str) -> String {
    password.nfc().collect()
}

fn make(argon2: &Argon2<'_>, password: &[u8], random: &dyn SecureRandom) -> String {
    let salt = random.bits().to_be_bytes();
    let mut output = [0; Params::DEFAULT_OUTPUT_LEN];
    memory::hash_into(argon2, password, &salt, &mut output)
        .expect("the costs are checked, and memory is available");
    let hash = PasswordHash {
        algorithm: Algorithm::Argon2id.ident(),
        version: Some(Version::V0x13.into()),
        params: ParamsString::try_from(argon2.params()).expect("three numbers fit"),
        salt: Some(Salt::new(&salt).expect("16 bytes are a valid salt")),
        hash: Some(Output::new(&output).expect("32 bytes are a valid hash")),
    };
    hash.to_string()
}

/// The hash of a password with the algorithm, costs and salt of a stored one.
fn hash_like(stored: &PasswordHash, password: &[u8]) -> Option<Output> {
    let algorithm = Algorithm::try_from(stored.algorithm.as_str()).ok()?;
    let version = stored.version.map(Version::try_from).transpose().ok()?.unwrap_or_default();
    let argon2 = Argon2::new(algorithm, version, Params::try_from(stored).ok()?);
    let mut output = vec![0; stored.hash.as_ref()?.len()];
    memory::hash_into(&argon2, password, stored.salt.as_ref()?, &mut output).ok()?;
    Output::new(&output).ok()
}

fn compare(argon2: &Argon2<'_>, password: &[u8], hash: &str) -> PasswordMatch {
    let Ok(parsed) = PasswordHash::new(hash) else {
        tracing::error!("an account's password hash is malformed: nobody can sign in to it");
        return PasswordMatch::Wrong;
    };
    // `Output` compares in constant time.
    if hash_like(&parsed, password).is_none_or(|computed| Some(computed) != parsed.hash) {
        return PasswordMatch::Wrong;
    }
    let today = argon2.params();
    let same = Params::try_from(&parsed).is_ok_and(|params| {
        (params.m_cost(), params.t_cost(), params.p_cost())
            == (today.m_cost(), today.t_cost(), today.p_cost())
    });
    if same && parsed.algorithm.as_str() == "argon2id" {
        PasswordMatch::Right
    } else {
        PasswordMatch::RightButOutdated
    }
}

#[cfg(test)]
mod tests {
    use rookery_test_fakes::FakeRandom;

    use super::*;

    fn cheap(passes: u32, threads: usize, waiting: usize) -> Passwords {
        let settings = PasswordSettings { memory_kib: 8, passes, lanes: 1, threads, waiting };
        Passwords::new(&settings, Arc::new(FakeRandom::default()))
    }

    #[tokio::test]
    async fn a_password_is_recognised_and_another_is_not() {
        let passwords = cheap(1, 1, 8);
        let hash = passwords.hash("correct horse").await.unwrap();
        assert!(hash.starts_with("$argon2id$v=19$m=8,t=1,p=1$"), "{hash}");
        assert_eq!(passwords.verify("correct horse", Some(&hash)).await, Ok(PasswordMatch::Right));
        assert_eq!(passwords.verify("correct house", Some(&hash)).await, Ok(PasswordMatch::Wrong));
        assert_eq!(passwords.verify("nobody's password", None).await, Ok(PasswordMatch::Wrong));
    }

    #[tokio::test]
    async fn the_same_text_in_another_unicode_form_is_the_same_password() {
        let passwords = cheap(1, 1, 8);
        let hash = passwords.hash("caf\u{e9} au lait").await.unwrap();
        assert_eq!(passwords.verify("cafe\u{301} au lait", Some(&hash)).await, Ok(PasswordMatch::Right));
    }

    #[tokio::test]
    async fn password_hashes_keep_the_format_that_released_versions_read_and_write() {
        let hash = include_str!("../../fixtures/password-hash.txt").trim_end();
        let passwords = cheap(1, 1, 8);
        assert_eq!(passwords.verify("caf\u{e9} au lait", Some(hash)).await, Ok(PasswordMatch::Right));
        assert_eq!(passwords.hash("caf\u{e9} au lait").await.unwrap(), hash);
    }

    #[tokio::test]
    async fn hashes_of_other_sizes_and_variants_are_verified_by_the_same_thread() {
        use argon2::PasswordHasher as _;
        let passwords = cheap(1, 1, 8);
        for (algorithm, kib, lanes) in [(Algorithm::Argon2id, 70, 2), (Algorithm::Argon2i, 16, 1)] {
            let argon2 =
                Argon2::new(algorithm, Version::V0x10, Params::new(kib, 1, lanes, Some(24)).unwrap());
            let hash: PasswordHash = argon2.hash_password_with_salt(b"correct horse", b"some salt").unwrap();
            let hash = hash.to_string();
            assert_eq!(passwords.verify("correct house", Some(&hash)).await, Ok(PasswordMatch::Wrong));
            assert_eq!(
                passwords.verify("correct horse", Some(&hash)).await,
                Ok(PasswordMatch::RightButOutdated)
            );
            let (without_output, _) = hash.rsplit_once('$').unwrap();
            assert_eq!(
                passwords.verify("correct horse", Some(without_output)).await,
                Ok(PasswordMatch::Wrong)
            );
        }
    }

    #[tokio::test]
    async fn a_hash_with_other_costs_is_outdated() {
        let old = cheap(1, 1, 8).hash("correct horse").await.unwrap();
        assert_eq!(
            cheap(2, 1, 8).verify("correct horse", Some(&old)).await,
            Ok(PasswordMatch::RightButOutdated)
        );
    }

    #[cfg(target_os = "linux")]
    #[tokio::test]
    async fn hashing_has_the_priority_of_other_threads() {
        let niceness = |_: &Argon2<'static>| {
            rustix::process::getpriority_process(Some(rustix::thread::gettid())).unwrap()
        };
        let others = rustix::process::getpriority_process(Some(rustix::thread::gettid())).unwrap();
        assert_eq!(cheap(1, 1, 8).work(niceness).await.unwrap(), others);
    }

    #[tokio::test]
    async fn more_hashes_than_may_wait_are_refused_as_overloaded() {
        let passwords = cheap(1, 1, 0);
        let (one, other) = tokio::join!(passwords.hash("correct horse"), passwords.hash("battery staple"));
        assert!(one.is_ok());
        assert_eq!(other.unwrap_err().code, ErrorCode::Overloaded);
    }
}

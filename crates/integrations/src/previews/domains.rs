//! Which links are fetched at all.

use url::{Host, Url};

/// Most bytes of a link.
const URL_BYTES: usize = 2_000;

/// Domains that get no requests, and neither do those below them.
#[derive(Debug, Clone, Default)]
pub struct BlockedDomains(Vec<String>);

impl BlockedDomains {
    /// Domains such as `example.org`, in any case and also in Unicode.
    ///
    /// # Errors
    /// The first text that is no domain.
    pub fn parse(domains: &[String]) -> Result<Self, &str> {
        let normal =
            |domain: &str| Host::parse(domain.trim_matches('.')).ok().filter(|_| !domain.contains('*'));
        let hosts =
            domains.iter().map(|domain| normal(domain).map(|host| host.to_string()).ok_or(domain.as_str()));
        hosts.collect::<Result<_, _>>().map(Self)
    }

    /// The address to request for a link, if it may be fetched.
    pub(super) fn admit(&self, mut url: Url) -> Option<Url> {
        url.set_fragment(None);
        let host = url.host_str()?.trim_end_matches('.');
        let covers = |domain: &String| {
            host.strip_suffix(domain.as_str()).is_some_and(|below| below.is_empty() || below.ends_with('.'))
        };
        let is_page = matches!(url.scheme(), "http" | "https") && url.as_str().len() <= URL_BYTES;
        (is_page && !self.0.iter().any(covers)).then_some(url)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_blocked_domain_includes_those_below_it_in_every_spelling() {
        let blocked = BlockedDomains::parse(&["Bank.example".into(), "münchen.example".into()]).unwrap();
        let admits = |url: &str| blocked.admit(url.parse().unwrap()).is_some();
        for url in [
            "https://bank.example/",
            "http://WWW.BANK.example.:8080/",
            "https://xn--mnchen-3ya.example/",
            "ftp://a.example/",
        ] {
            assert!(!admits(url), "{url}");
        }
        assert!(admits("https://sandbank.example/") && admits("https://bank.example.org/bank.example"));
        for wrong in ["https://bank.example", "*.example", ""] {
            assert_eq!(BlockedDomains::parse(&[wrong.into()]).unwrap_err(), wrong);
        }
    }
}

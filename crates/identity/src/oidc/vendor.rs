//! Where providers differ in ways that their discovery documents don't reveal.

use openidconnect::{core::CoreAuthPrompt, url::Url};

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Vendor {
    AdFs,
    Entra,
    GitLabCom,
    Google,
    Keycloak,
    Other,
}

impl Vendor {
    pub(super) fn of(issuer: &str) -> Self {
        let Ok(url) = Url::parse(issuer) else { return Self::Other };
        match url.host_str().unwrap_or_default() {
            "accounts.google.com" => Self::Google,
            "gitlab.com" => Self::GitLabCom,
            "login.microsoftonline.com" | "login.microsoftonline.us" | "sts.windows.net" => Self::Entra,
            host if host.ends_with(".ciamlogin.com") => Self::Entra,
            _ if url.path().contains("/realms/") => Self::Keycloak,
            _ if url.path().trim_end_matches('/') == "/adfs" => Self::AdFs,
            _ => Self::Other,
        }
    }

    /// Whether anybody can get an account there.
    pub(super) fn is_public(self) -> bool {
        matches!(self, Self::Google | Self::GitLabCom)
    }

    /// The scopes for a provider that lists these as supported. GitLab and Dex refuse a request with one that they don't know.
    pub(super) fn default_scopes(self, supported: &[&str]) -> Vec<String> {
        // Keycloak always issues a refresh token. An offline one would outlive the user's logout there.
        let optional = if self == Self::Keycloak { &["groups"][..] } else { &["groups", "offline_access"] };
        let optional = optional.iter().filter(|scope| supported.contains(scope));
        ["openid", "profile", "email"].iter().chain(optional).map(|&scope| scope.to_owned()).collect()
    }

    /// Whether a refresh token needs `prompt=consent`. The standard says so, but Entra then refuses users who may not give consent.
    pub(super) fn needs_consent(self, scopes: &[String]) -> bool {
        self == Self::Google || self != Self::Entra && scopes.iter().any(|scope| scope == "offline_access")
    }

    /// Whether its UserInfo endpoint never names groups.
    pub(super) fn has_groups_only_in_id_token(self) -> bool {
        matches!(self, Self::AdFs | Self::Entra)
    }

    /// Google has no `prompt=login`.
    pub(super) fn prompt_to_ask_again(self) -> CoreAuthPrompt {
        if self == Self::Google { CoreAuthPrompt::SelectAccount } else { CoreAuthPrompt::Login }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn each_provider_is_asked_for_a_refresh_token_in_its_own_way() {
        let request = |issuer, supported: &[&str]| {
            let scopes = Vendor::of(issuer).default_scopes(supported);
            (scopes[3..].join(" "), Vendor::of(issuer).needs_consent(&scopes))
        };
        for (issuer, supported, scopes, consent) in [
            ("https://id.example/realms/staff", &["offline_access"][..], "", false),
            ("https://login.microsoftonline.com/1234/v2.0", &["offline_access"], "offline_access", false),
            ("https://accounts.google.com", &[], "", true),
            ("https://gitlab.com", &["api"], "", false),
            ("https://dex.example", &["groups", "offline_access"], "groups offline_access", true),
        ] {
            assert_eq!(request(issuer, supported), (scopes.to_owned(), consent), "{issuer}");
        }
    }
}

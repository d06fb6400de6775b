//! What the operator has configured for a provider.

use super::vendor::Vendor;

/// A section `[sso.NAME]` of the configuration, which explains the fields. Not `Debug`, because of the secret.
#[derive(Clone, Default)]
#[expect(missing_docs, reason = "the default configuration explains them")]
pub struct ProviderSettings {
    pub name: String,
    pub label: String,
    pub issuer: String,
    pub client_id: String,
    pub client_secret: String,
    pub secret_in_body: bool,
    /// Each provider has its own, so that a response can't be taken for that of another provider.
    pub redirect_uri: String,
    pub scopes: Vec<String>,
    pub domains: Vec<String>,
    pub trust_email: bool,
    pub groups: Vec<String>,
    pub groups_claim: String,
    pub admin_groups: Vec<String>,
    /// A group, and the id of a room that its members join.
    pub rooms: Vec<(String, u128)>,
}

impl ProviderSettings {
    /// Whether anybody can get an account at this provider, and nothing limits who may enter.
    pub fn admits_the_public(&self) -> bool {
        Vendor::of(&self.issuer).is_public() && self.domains.is_empty() && self.groups.is_empty()
    }

    /// The groups that have any effect.
    pub(super) fn named_groups(&self) -> impl Iterator<Item = &String> {
        self.groups.iter().chain(&self.admin_groups).chain(self.rooms.iter().map(|(group, _)| group))
    }

    pub(super) fn depends_on_claims(&self) -> bool {
        !self.domains.is_empty() || self.named_groups().next().is_some()
    }
}

//! Sign-ins stored by released servers stay valid: their signing keys can be read, and each refresh token has the successor
//! that its release would have issued.

use std::{
    collections::BTreeMap,
    fs,
    net::{IpAddr, Ipv4Addr},
    sync::Arc,
    time::Duration,
};

use actors::{Clock, SecureRandom};
use operations::credentials::{AuthSettings, Credential, CredentialService};
use protocol::Millis;
use serde_json::Value;
use store::drivers::sqlite::{SqliteOptions, SqliteStore};

const LOCALHOST: IpAddr = IpAddr::V4(Ipv4Addr::LOCALHOST);
const FIXTURES: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/../../store/fixtures");

/// Shows the time a minute after the data folder was written.
struct FixedClock(Millis);

impl Clock for FixedClock {
    fn now(&self) -> Millis {
        self.0
    }

    fn uptime(&self) -> Duration {
        Duration::ZERO
    }
}

/// The checked tokens don't depend on random numbers.
struct NoRandom;

impl SecureRandom for NoRandom {
    fn bits(&self) -> u128 {
        7
    }
}

async fn assert_successors(release: &str, expected: [(&str, &str); 3]) {
    let told: Value =
        serde_json::from_slice(&fs::read(format!("{FIXTURES}/{release}/shows.json")).unwrap()).unwrap();
    let folder = tempfile::tempdir().unwrap();
    fs::copy(format!("{FIXTURES}/{release}/data/rookery.db"), folder.path().join("rookery.db")).unwrap();
    let store = Arc::new(SqliteStore::open(folder.path(), SqliteOptions::default()).unwrap());
    let clock = Arc::new(FixedClock(told["made_at"].as_u64().unwrap() + 60_000));
    let auth =
        CredentialService::start(store, clock, Arc::new(NoRandom), AuthSettings::default()).await.unwrap();
    let mut successors = BTreeMap::new();
    for (name, user) in told["users"].as_object().unwrap() {
        let token = user["refresh_token"].as_str().unwrap();
        let tokens = auth.refresh(token, LOCALHOST).await.unwrap();
        let identity = auth.identify(Credential::Token(&tokens.access_token)).await.unwrap();
        assert_eq!(identity.user.to_string(), user["id"]);
        assert_eq!(
            auth.refresh(token, LOCALHOST).await.unwrap().refresh_token,
            tokens.refresh_token,
            "a repeated refresh gives the same token"
        );
        successors.insert(name.as_str(), tokens.refresh_token);
    }
    let expected = expected.map(|(name, token)| (name, token.to_owned()));
    assert_eq!(successors, BTreeMap::from(expected));
}

#[tokio::test]
async fn refresh_tokens_of_release_d61934f_keep_their_successors() {
    let expected = [
        ("ada", "97206612681aaf2115421252cb0070e3.2fargMDCdhJWBeFTQKrM0fvmNM8YoQc4g_RSBNYCFMg"),
        ("bob", "191b20d9325db887b9ac2d649d4dd53c.p4eRM3JWMNhxJEUO124xnyIUeJNlYeqpO7EEP1Bb9yY"),
        ("cyd", "18a0091a3bb42271de0d8caa21e0d4e6.Vd0nB5ZGfVF3u0tof-98eij8xZb6n6DU-QuGBC6pIrg"),
    ];
    assert_successors("d61934f", expected).await;
}

#[tokio::test]
async fn refresh_tokens_of_release_a36f68c_keep_their_successors() {
    let expected = [
        ("ada", "d5e28f19599b0b1198dade557dc51727.DnklUaHDI0aBzNdl9QArxPZJnKtTxDYBRYPkgbtghuU"),
        ("bob", "6a9a4b02e3f4c47780de12573b74d027.aLO3JKKUYea3t8mFrO0DhKjDrDLhYTaaWf8ThvjkoOg"),
        ("cyd", "fcc175b9ae92d1fa5055e0abdba0c707.ooLnPwnX5v5_2DekEUKUeYtLBGuof0937lBM5_jd4No"),
    ];
    assert_successors("a36f68c", expected).await;
}

#[tokio::test]
async fn refresh_tokens_of_release_8844b0a6_keep_their_successors() {
    let expected = [
        ("ada", "4ae05780411c37898576af9d1972d46d.98bmTtC-z2yLXRDpnCy9ixJ3_aMq5JkyT_2c6UTmaKc"),
        ("bob", "f3482340786ac50ede83ccd621c3b786.oJj2Cm48LBhxAxfoW9ldXmx7EyILO1YV_FoSeh-UzGA"),
        ("cyd", "14075422cf5d25a3bbaf1c33c80a49c5.w96Nm4qhR68i39-fD_lI5nD1bHN5DviVOgcYVeDL0fA"),
    ];
    assert_successors("8844b0a6", expected).await;
}

//! The holdings that need a confirmed e-mail address.

use std::{
    sync::Arc,
    time::{Duration, UNIX_EPOCH},
};

use actors::Clock;
use futures_util::{StreamExt, stream};
use operations::digest::Digests;
use protocol::Millis;
use serde_json::json;

use super::{
    CONCURRENT_CASES,
    attempts::{Attempt, NEWS, Phase},
    case::{Case, id, send},
    table::{Email, Holding, Loss, Origin, expected},
};
use crate::installation::Installation;

const DAY: Millis = 24 * 60 * 60_000;

struct InTwoDays;

impl Clock for InTwoDays {
    fn now(&self) -> Millis {
        UNIX_EPOCH.elapsed().unwrap().as_millis() as Millis + 2 * DAY
    }

    fn uptime(&self) -> Duration {
        Duration::ZERO
    }
}

pub(super) fn address_of(name: &str) -> String {
    format!("{name}@example.org")
}

/// Returns the address of each user, who has an unread mention by then.
pub(super) async fn check_links(site: &Installation) -> Vec<(Loss, String)> {
    let check = async |loss: &Loss| {
        let mut case = Case::create(site, *loss, Email::Confirmed).await;
        case.post(json!({ "text": NEWS, "mentions": { "users": [id(&case.user)] } })).await;
        case.lose_access().await;
        case.check(Phase::Changes).await;
        (*loss, address_of(&case.name))
    };
    let losses = Loss::ALL.iter().filter(|loss| loss.origin() != Origin::Backend);
    stream::iter(losses).map(check).buffer_unordered(CONCURRENT_CASES).collect().await
}

/// Digests are due only after hours, so this sends them from the store of the stopped server.
pub(super) async fn check_digests(site: &Installation, users: Vec<(Loss, String)>) {
    let (store, mut mails) = (site.storage.open().await, Vec::new());
    let digests = Digests { store, clock: Arc::new(InTwoDays), public_url: String::new(), interval: DAY };
    let send = |mail| {
        mails.push(mail);
        std::future::ready(Ok(()))
    };
    digests.send_due(send).await.unwrap();
    for (loss, address) in users {
        let is_sent = mails.iter().any(|mail| mail.to == address && mail.text.contains(NEWS));
        if Some(is_sent) != expected(loss, Holding::Digest) {
            site.violations.add(format!("after {loss:?}, whether a digest is sent: {is_sent}"));
        }
    }
}

impl Case<'_> {
    pub(super) async fn confirm_email(&self) {
        // Otherwise the provider has verified it.
        if self.loss.origin() == Origin::Password {
            let token = self.site.receivers.mailed_token(&address_of(&self.name), "confirm-email").await;
            send(&self.site.server.rest(), "PUT /v1/email-confirmation", json!({ "token": token })).await;
        }
    }

    pub(super) async fn mailed_reset_link(&self) -> Attempt {
        let answer =
            self.site.post_from_new_network("/v1/password-reset", &json!({ "name": self.name })).await;
        assert!(answer.status < 300, "{}", answer.body);
        let token = self.site.receivers.mailed_token(&address_of(&self.name), "reset-password").await;
        Attempt::password_reset(&json!({ "url": token }), &self.name)
    }
}

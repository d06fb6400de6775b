//! The commands for a user who leaves or comes back: `hand-over`, `disable` and `enable`.

use anyhow::{Context, Result};
use integrations::receivers::host_of;
use operations::{
    Principal::Operator,
    administration::{HandOver, Integration, IntegrationKind, KeptSecrets},
    directory::is_being_erased,
};
use protocol::{RoomId, UserId};
use serde_json::{Value, json};

use super::{
    request::{HandOverArguments, OutputLine},
    service::{AdminService, OutputSender, send_item},
};

impl AdminService {
    pub(super) async fn hand_over_to(
        &self,
        arguments: HandOverArguments,
        output: &OutputSender,
    ) -> Result<()> {
        let HandOverArguments { user, to, keep_secrets, replace_secrets, renew_urls } = arguments;
        let (from, recipient) = (self.find(&user).await?.user, self.find(&to).await?.user);
        let kept =
            KeptSecrets { readers: keep_secrets && !replace_secrets, urls: keep_secrets && !renew_urls };
        let HandOver { rooms, bots, webhooks, skipped, renewed } =
            self.administration.hand_over(Operator, from, recipient, kept).await?;
        let skipped: Vec<RoomId> = skipped.iter().map(|room| room.room).collect();
        for (hook, url) in renewed {
            let mut line = described(&hook);
            line["url"] = url.into();
            send_item(output, line).await?;
        }
        let working = self.working_integrations(from).await?;
        warn_of(&working, &user, &to, output).await?;
        let working: Vec<Value> = working.iter().map(described).collect();
        let totals = json!({
            "rooms": rooms, "bots": bots, "webhooks": webhooks, "skipped": skipped, "working_secrets": working,
        });
        send_item(output, totals).await
    }

    pub(super) async fn disable_user(&self, user: &str, output: &OutputSender) -> Result<()> {
        let id = self.find(user).await?.user;
        self.administration.disable_account(Operator, id).await?;
        let working = self
            .working_integrations(id)
            .await
            .context("the account is disabled, but its secrets can't be listed")?;
        if working.is_empty() {
            return Ok(());
        }
        warn_of(&working, user, "RECIPIENT", output).await?;
        send_item(output, json!({ "working_secrets": Vec::from_iter(working.iter().map(described)) })).await
    }

    pub(super) async fn enable_user(&self, user: &str, output: &OutputSender) -> Result<()> {
        let account = self.find(user).await?;
        self.administration.enable_account(Operator, account.user).await?;
        if !is_being_erased(&account) {
            return Ok(());
        }
        let text = format!(
            "This account was erased, and what it had stays erased. Its user name, {}, was hidden and is now shown again, also beside \
             its erased messages. `rookery admin rename` changes the name.",
            account.name
        );
        tell(output, text).await
    }

    async fn working_integrations(&self, user: UserId) -> Result<Vec<Integration>> {
        Ok(self
            .administration
            .working_secrets_of(Operator, user)
            .await?
            .into_iter()
            .map(|secret| secret.integration)
            .collect())
    }
}

/// An outgoing webhook is named by the host of its receiver.
fn name_of(integration: &Integration) -> String {
    integration.outgoing.as_ref().map_or_else(|| integration.name.clone(), |hook| host_of(&hook.receiver))
}

fn described(integration: &Integration) -> Value {
    let Integration { kind, id, room, .. } = integration;
    json!({ "kind": kind, "id": id, "name": name_of(integration), "room": room })
}

/// Names each secret on standard error, and the command that ends them.
async fn warn_of(working: &[Integration], user: &str, recipient: &str, output: &OutputSender) -> Result<()> {
    if working.is_empty() {
        return Ok(());
    }
    tell(output, format!("These secrets of {user} still work:")).await?;
    for integration in working {
        let secret = match integration.kind {
            IntegrationKind::Bot => "a token of the bot",
            IntegrationKind::IncomingWebhook => "the URL of the incoming webhook",
            IntegrationKind::Command => "the receiver of the command",
            IntegrationKind::OutgoingWebhook => "the outgoing webhook to",
        };
        let room = integration.room.map(|room| format!(" in room {room}")).unwrap_or_default();
        tell(output, format!("  {secret} {:?}{room}", name_of(integration))).await?;
    }
    tell(output, format!("To end that, run `rookery admin hand-over {user} {recipient}`.")).await
}

async fn tell(output: &OutputSender, text: String) -> Result<()> {
    output.send(OutputLine::Progress(text)).await.context("the client has disconnected")
}

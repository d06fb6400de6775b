//! The commands about the API keys of backends.

use anyhow::{Context, Result};
use operations::{
    Principal::Operator,
    backends::{KeyWish, NewKey},
};
use serde_json::{Value, json};
use store::rules::programs::backends::{ApiKey, KeyId};

use super::service::{AdminService, OutputSender, send_item};

impl AdminService {
    pub(super) async fn print_new_key(
        &self,
        backend: &str,
        display_name: Option<String>,
        scopes: Option<Vec<String>>,
        replaces: Option<&str>,
        output: &OutputSender,
    ) -> Result<()> {
        let (scopes, replaces) = (serde_json::from_value(json!(scopes))?, replaces.map(key_id).transpose()?);
        let NewKey { key, text } =
            self.backends.create_key(Operator, backend, KeyWish { scopes, display_name, replaces }).await?;
        let mut line = shown(&backend.trim().to_ascii_lowercase(), &key);
        line["key"] = text.into();
        send_item(output, line).await
    }

    pub(super) async fn revoke_named_key(
        &self,
        backend: &str,
        key: &str,
        output: &OutputSender,
    ) -> Result<()> {
        if self.backends.revoke_key(Operator, backend, key_id(key)?).await? {
            let warning = "the webhook or message hook that this key may have set is paused: let the backend set it again";
            send_item(output, json!({ "warning": warning })).await?;
        }
        Ok(())
    }

    pub(super) async fn list_keys(&self, output: &OutputSender) -> Result<()> {
        for (backend, _) in self.backends.all(Operator).await? {
            for key in &backend.keys {
                send_item(output, shown(&backend.name, key)).await?;
            }
        }
        Ok(())
    }
}

fn key_id(text: &str) -> Result<KeyId> {
    KeyId::parse(text).context("the id of a key has eight hexadecimal digits: see list-keys")
}

fn shown(backend: &str, ApiKey { id, scopes, created_at, expires_at }: &ApiKey) -> Value {
    json!({ "backend": backend, "id": id.to_string(), "scopes": scopes, "created_at": created_at, "expires_at": expires_at })
}

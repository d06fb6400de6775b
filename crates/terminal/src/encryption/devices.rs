//! The user's other devices: giving the keys to a new one, and taking them from a lost one.

use anyhow::{Result, ensure};
use client::{encryption::SignOutProgress, rest::HttpMethod};
use protocol::{DeviceId, Millis};
use serde::Deserialize;

use super::Steps;
use crate::{log::local_time, session::Items, text::inline};

const TIME: &str = "%Y-%m-%d %H:%M";

#[derive(Deserialize)]
pub(super) struct SignIn {
    pub(super) device: DeviceId,
    label: String,
    created_at: Millis,
    pub(super) current: bool,
}

impl SignIn {
    fn title(&self) -> String {
        format!("{}, signed in {}", inline(&self.label), local_time(self.created_at, TIME))
    }
}

impl Steps<'_> {
    /// Oldest first, so that a number means the same device after another sign-in.
    pub(super) async fn sign_ins(&self) -> Result<Vec<SignIn>> {
        let mut all: Items<SignIn> = self.session.call(HttpMethod::GET, "/v1/sessions", None).await?;
        all.items.sort_by_key(|one| one.created_at);
        Ok(all.items)
    }

    pub(super) async fn device_list(&self, with_keys: &[DeviceId]) -> Result<String> {
        let line = |one: &SignIn| match (one.current, with_keys.contains(&one.device)) {
            (true, _) => format!("{}: this device", one.title()),
            (false, true) => format!("{}: has your keys", one.title()),
            (false, false) => format!("{}: without keys", one.title()),
        };
        Ok(self.sign_ins().await?.iter().map(line).collect::<Vec<_>>().join("\n"))
    }

    pub(super) async fn approve(&self, requests: &[DeviceId]) -> Result<()> {
        let asking = self.sign_ins().await?.into_iter().filter(|one| requests.contains(&one.device));
        let asking: Vec<_> = asking.map(|one| (one.device, one.title())).collect();
        ensure!(!asking.is_empty(), "no device asks for your keys: begin on the new one");
        let text = "Which device gets your keys? It can then read all your encrypted rooms. Choose only one that is in front of you.";
        let device = self.dialog.choose(text, &asking).await?;
        self.device().await?.begin_approval(device).await?;
        let digits = self.dialog.ask("The new device now shows six digits.", "Digits").await?;
        self.device().await?.approve(device, &digits).await?;
        self.dialog.tell("The digits are accepted. Continue on the new device.").await
    }

    pub(super) async fn sign_out(&self, with_keys: &[DeviceId]) -> Result<()> {
        let all = self.sign_ins().await?;
        let others = all.iter().filter(|one| !one.current).map(|one| (Some(one.device), one.title()));
        let ended = with_keys.iter().filter(|device| all.iter().all(|one| one.device != **device));
        let ended =
            ended.map(|device| (Some(*device), "A device with keys whose sign-in has ended".to_owned()));
        let choices: Vec<_> =
            others.chain(ended).chain([(None, "Finish an earlier sign-out".to_owned())]).collect();
        let mut advice = String::new();
        if let Some(device) = self.dialog.choose("Which device is lost?", &choices).await? {
            let text = "With your recovery code, the keys on that device become useless. Leave it empty if you don't have it.";
            let code =
                Some(self.dialog.ask_secret(text, "Recovery code").await?).filter(|code| !code.is_empty());
            self.device().await?.sign_out(device, code.as_deref()).await?;
            if code.is_none() && with_keys.contains(&device) {
                advice = format!(
                    " If somebody else has the device, also make new keys: {}.",
                    self.dialog.command("keys reset")
                );
            }
        }
        let progress = self.sign_out_in_rooms().await?;
        let text = progress_text(progress);
        let again = self.dialog.command("keys sign-out");
        ensure!(progress.done >= progress.rooms, "{text}. Finish it later with {again}.{advice}");
        self.dialog
            .tell(&format!("{text}. What was written before stays readable on that device.{advice}"))
            .await
    }

    /// Goes on as long as there is progress.
    async fn sign_out_in_rooms(&self) -> Result<SignOutProgress> {
        let mut before = None;
        loop {
            let progress = self.device().await?.continue_sign_out().await?;
            if progress.done >= progress.rooms || before.replace(progress.done) >= Some(progress.done) {
                return Ok(progress);
            }
            self.dialog.tell(&format!("{} …", progress_text(progress))).await?;
        }
    }
}

fn progress_text(SignOutProgress { done, rooms }: SignOutProgress) -> String {
    format!("Signed out in {done} of {rooms} {}", if rooms == 1 { "room" } else { "rooms" })
}

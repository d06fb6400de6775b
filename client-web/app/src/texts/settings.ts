/** The texts of the status menu and the settings. */
import { inLanguage } from "../lib/settings/language.svelte.js";

const en = {
  setStatus: "Set a status…",
  appearance: "Appearance",
  account: "Account",
  textSize: "Text size",
  textSizes: { small: "Small", normal: "Normal", large: "Large", largest: "Very large" },
};

const de: typeof en = {
  setStatus: "Status festlegen …",
  appearance: "Darstellung",
  account: "Konto",
  textSize: "Schriftgröße",
  textSizes: { small: "Klein", normal: "Normal", large: "Groß", largest: "Sehr groß" },
};

export const settingsTexts = inLanguage({ en, de });

/** The texts of the status menu and the settings. */
import { inLanguage } from "../lib/settings/language.svelte.js";

const en = {
  setStatus: "Set a status…",
  pauseEnds: { thisMorning: "Until this morning", tomorrow: "Until tomorrow", monday: "Until Monday" },
  withoutEnd: "Until I turn it off",
  pausedUntil: (when: string) => `You get no notifications until ${when}.`,
  quietDays: "Quiet days without notifications",
  jobTitle: "Job title",
  showLocalTime: "Show my local time in my profile",
  localTime: (time: string) => `${time} local time`,
  appearance: "Appearance",
  account: "Account",
  textSize: "Text size",
  textSizes: { small: "Small", normal: "Normal", large: "Large", largest: "Very large" },
};

const de: typeof en = {
  setStatus: "Status festlegen …",
  pauseEnds: { thisMorning: "Bis heute Morgen", tomorrow: "Bis morgen", monday: "Bis Montag" },
  withoutEnd: "Bis ich es ausschalte",
  pausedUntil: (when) => `Du bekommst bis ${when} keine Benachrichtigungen.`,
  quietDays: "Ruhetage ohne Benachrichtigungen",
  jobTitle: "Position",
  showLocalTime: "Meine Ortszeit im Profil zeigen",
  localTime: (time) => `${time} Ortszeit`,
  appearance: "Darstellung",
  account: "Konto",
  textSize: "Schriftgröße",
  textSizes: { small: "Klein", normal: "Normal", large: "Groß", largest: "Sehr groß" },
};

export const settingsTexts = /* @__PURE__ */ inLanguage({ en, de });

/** The texts of reported messages, for the administrators of a room and of the server. */
import { inLanguage } from "../lib/settings/language.svelte.js";

const en = {
  earlierVersion: "Earlier version",
  lastVersion: "Last reported version",
  notRevealed: "This report does not include the text. You can look at the message in the room.",
  verified: "From an encrypted room. The server has checked that the author really wrote this.",
};

const de: typeof en = {
  earlierVersion: "Frühere Fassung",
  lastVersion: "Letzte gemeldete Fassung",
  notRevealed: "Diese Meldung enthält den Text nicht. Du kannst die Nachricht im Raum ansehen.",
  verified: "Aus einem verschlüsselten Raum. Der Server hat geprüft, dass dies wirklich von dieser Person stammt.",
};

export const reportTexts = inLanguage({ en, de });

/** The texts of read receipts, and about whom a message reaches or why it does not. */
import { inLanguage } from "../lib/settings/language.svelte.js";

const en = {
  readBy: (names: string[]) => `Read by ${new Intl.ListFormat("en").format(names)}`,
  receipts: "Read receipts",
  shareReceipts: "Send and see read receipts",
  receiptsHelp: "For direct messages and group conversations. You exchange receipts only with people who have also switched them on.",
  rejected: "This message is not allowed here.",
  unchecked: "The message could not be checked. Try again in a moment.",
  mayBeStored: "An earlier attempt may have been delivered.",
  closedBeforeSending: "The conversation had been closed.",
  archivedBeforeSending: "The room had been archived.",
  customersSeeReplies: "Customers see replies in threads, too.",
};

const de: typeof en = {
  readBy: (names) => `Gelesen von ${new Intl.ListFormat("de").format(names)}`,
  receipts: "Lesebestätigungen",
  shareReceipts: "Lesebestätigungen senden und sehen",
  receiptsHelp:
    "Für Direktnachrichten und Gruppenunterhaltungen. Du tauschst sie nur mit Personen aus, die sie ebenfalls eingeschaltet haben.",
  rejected: "Diese Nachricht ist hier nicht erlaubt.",
  unchecked: "Die Nachricht konnte nicht geprüft werden. Versuche es gleich noch einmal.",
  mayBeStored: "Ein früherer Versuch wurde vielleicht zugestellt.",
  closedBeforeSending: "Die Unterhaltung war bereits geschlossen.",
  archivedBeforeSending: "Der Raum war bereits archiviert.",
  customersSeeReplies: "Kunden sehen auch Antworten in Threads.",
};

export const deliveryTexts = inLanguage({ en, de });

/** A hook's own reason, or the translation of one of the server's two fixed texts. */
export const whyRejected = (reason = ""): string =>
  reason === "the message could not be checked"
    ? deliveryTexts.unchecked
    : reason && reason !== "the message was rejected"
      ? reason
      : deliveryTexts.rejected;

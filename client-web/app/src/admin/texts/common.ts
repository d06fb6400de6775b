/** The texts that several sections of the administrators' page use. */
import { inLanguage } from "../../lib/settings/language.svelte.js";
import { inEnglish, inGerman } from "./plural.js";

const en = {
  sections: {
    people: "People",
    invitations: "Invitations",
    reports: "Reports",
    rooms: "Rooms",
    settings: "Settings",
    health: "Health",
    activity: "Activity",
    integrations: "Bots and webhooks",
    backends: "Backends",
    sso: "Single sign-on",
    groups: "User groups",
    emoji: "Emoji",
  },
  open: " open",
  manage: "Manage",
  refresh: "Refresh",
  showActivity: "Show activity",
  addRoom: "Add a room",
  mostRooms: (most: number) => `You can choose up to ${most} rooms.`,
  archived: "Archived",
  encrypted: "Encrypted",
  retention: "Retention",
  keepsAll: "All messages are kept",
  keepsDays: (days: number) => `Messages are kept for ${inEnglish(days, "day", "days")}`,
  keepsEntries: (entries: number) => `A room keeps ${inEnglish(entries, "entry", "entries")}`,
  retentionStep: (step: number) =>
    `Retention is coarse: once a day, it deletes whole blocks of ${inEnglish(step, "entry", "entries")} (messages, reactions and other events), and never a room's newest block. So a quiet room may keep old messages indefinitely.`,
};

const de: typeof en = {
  sections: {
    people: "Personen",
    invitations: "Einladungen",
    reports: "Meldungen",
    rooms: "Räume",
    settings: "Einstellungen",
    health: "Zustand",
    activity: "Aktivität",
    integrations: "Bots und Webhooks",
    backends: "Backends",
    sso: "Single Sign-on",
    groups: "Benutzergruppen",
    emoji: "Emoji",
  },
  open: " offen",
  manage: "Verwalten",
  refresh: "Aktualisieren",
  showActivity: "Aktivität zeigen",
  addRoom: "Raum hinzufügen",
  mostRooms: (most) => `Du kannst bis zu ${most} Räume wählen.`,
  archived: "Archiviert",
  encrypted: "Verschlüsselt",
  retention: "Aufbewahrung",
  keepsAll: "Alle Nachrichten bleiben erhalten",
  keepsDays: (days) => `Nachrichten bleiben ${inGerman(days, "Tag", "Tage")} erhalten`,
  keepsEntries: (entries) => `Ein Raum behält ${inGerman(entries, "Eintrag", "Einträge")}`,
  retentionStep: (step) =>
    `Gelöscht wird nur grob: einmal am Tag, in ganzen Blöcken von ${inGerman(step, "Eintrag", "Einträgen")} (Nachrichten, Reaktionen und andere Ereignisse), und nie der neueste Block eines Raums. Ein ruhiger Raum kann alte Nachrichten also unbegrenzt behalten.`,
};

export const words = inLanguage({ en, de });

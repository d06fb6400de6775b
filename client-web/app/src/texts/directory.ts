/** The texts for finding people, rooms and files. */
import { inLanguage } from "../lib/settings/language.svelte.js";

const en = {
  directory: "Directory",
  notes: "Notes to myself",
  aboutNotes: "Keep drafts, links and reminders here. Nobody else is in this conversation.",
  preview: "Preview",
  previewOf: (room: string) => `Preview of ${room}`,
  previewing: (room: string) => `You are reading ${room}. Join to write, and to get new messages.`,
  joinFirst: "Join this room first.",
  olderMessages: "Show older messages",
  newerMessages: "Show newer messages",
  roomMenu: "Room menu",
  files: "Shared files",
  noFiles: "Nobody has shared a file here yet.",
  noOpenFiles: "The messages that this device can read have no files.",
  noRecentFiles: "The latest messages have no files.",
};

const de: typeof en = {
  directory: "Verzeichnis",
  notes: "Notizen für mich",
  aboutNotes: "Hier ist Platz für Entwürfe, Links und Erinnerungen. Niemand sonst ist in dieser Unterhaltung.",
  preview: "Vorschau",
  previewOf: (room) => `Vorschau von ${room}`,
  previewing: (room) => `Du liest ${room}. Tritt bei, um zu schreiben und neue Nachrichten zu erhalten.`,
  joinFirst: "Tritt diesem Raum zuerst bei.",
  olderMessages: "Ältere Nachrichten anzeigen",
  newerMessages: "Neuere Nachrichten anzeigen",
  roomMenu: "Raummenü",
  files: "Geteilte Dateien",
  noFiles: "Hier hat noch niemand eine Datei geteilt.",
  noOpenFiles: "Die Nachrichten, die dieses Gerät lesen kann, enthalten keine Dateien.",
  noRecentFiles: "Die letzten Nachrichten enthalten keine Dateien.",
};

export const directoryTexts = inLanguage({ en, de });

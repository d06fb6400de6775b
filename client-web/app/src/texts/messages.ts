/** The texts for long code, skipped messages, earlier versions, streamed messages and dropped folders. */
import { inLanguage } from "../lib/settings/language.svelte.js";

const en = {
  showAllLines: (count: number) => `Show all ${count} lines`,
  showFewerLines: "Show less",
  toFirstUnread: "First unread",
  ignoreSkipped: "Leave as read",
  notLoaded: "The messages are not loaded. They appear when the server can be reached.",
  someNotLoaded: "Some messages are not loaded. They appear when the server can be reached.",
  olderEdits: "Show older edits",
  writing: "Writing…",
  stop: "Stop",
  stopAnswerOf: (name: string) => `Stop the answer from ${name}`,
  stopped: "Stopped",
  interrupted: "Interrupted",
  folderProblems: {
    empty: (name: string) => `The folder ${name} has no files.`,
    too_many: (name: string, most: number) => `The folder ${name} has more than ${most} files and folders. Send it as a ZIP archive.`,
    unreadable: (name: string) => `The browser could not read the folder ${name}. Drop its files instead.`,
  },
};

const de: typeof en = {
  showAllLines: (count) => `Alle ${count} Zeilen anzeigen`,
  showFewerLines: "Weniger anzeigen",
  toFirstUnread: "Erste ungelesene",
  ignoreSkipped: "Als gelesen belassen",
  notLoaded: "Die Nachrichten sind nicht geladen. Sie erscheinen, sobald der Server erreichbar ist.",
  someNotLoaded: "Einige Nachrichten sind nicht geladen. Sie erscheinen, sobald der Server erreichbar ist.",
  olderEdits: "Ältere Änderungen anzeigen",
  writing: "Schreibt …",
  stop: "Stoppen",
  stopAnswerOf: (name) => `Antwort von ${name} stoppen`,
  stopped: "Gestoppt",
  interrupted: "Unterbrochen",
  folderProblems: {
    empty: (name) => `Der Ordner ${name} enthält keine Dateien.`,
    too_many: (name, most) => `Der Ordner ${name} enthält mehr als ${most} Dateien und Ordner. Sende ihn als ZIP-Archiv.`,
    unreadable: (name) => `Der Browser konnte den Ordner ${name} nicht lesen. Ziehe stattdessen seine Dateien hierher.`,
  },
};

export const messageTexts = inLanguage({ en, de });

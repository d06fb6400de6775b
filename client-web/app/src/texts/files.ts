/** The texts about encrypted files and photos. They load with the rooms, not with the first page. */
import { inLanguage } from "../lib/settings/language.svelte.js";

const en = {
  damaged: "This file was altered or is incomplete, so it is not opened. Ask the sender to send it again.",
  damagedShort: "Altered or incomplete",
  forbidden: "This server allows no files in encrypted rooms.",
  loading: (name: string, percent: number) => `Loading ${name}: ${percent}%`,
  mayHaveLocation: (names: string) =>
    `The location can't be removed from ${names}. Send a JPEG of up to 32 MB if others should not learn where a photo was taken.`,
  loadingFiles: "Loading the files to forward them…",
  forwarding: (room: string) => `Forwarding to ${room}. Keep this app open until the files are uploaded.`,
};

const de: typeof en = {
  damaged: "Diese Datei wurde verändert oder ist unvollständig und wird deshalb nicht geöffnet. Lass sie dir noch einmal senden.",
  damagedShort: "Verändert oder unvollständig",
  forbidden: "Dieser Server erlaubt keine Dateien in verschlüsselten Räumen.",
  loading: (name, percent) => `${name} wird geladen: ${percent} %`,
  mayHaveLocation: (names) =>
    `Aus ${names} lässt sich der Standort nicht entfernen. Sende ein JPEG bis 32 MB, wenn andere den Aufnahmeort nicht erfahren sollen.`,
  loadingFiles: "Die Dateien werden zum Weiterleiten geladen …",
  forwarding: (room) => `Wird an ${room} weitergeleitet. Lass die App offen, bis die Dateien hochgeladen sind.`,
};

export const fileTexts = inLanguage({ en, de });

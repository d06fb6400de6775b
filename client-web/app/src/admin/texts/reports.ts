/** The texts of the section "Reports". */
import { inLanguage } from "../../lib/settings/language.svelte.js";

const en = {
  help: "Messages as they were when somebody reported them. This page shows no other messages.",
  none: "No open reports.",
  inRoom: (room: string) => `in ${room}`,
  places: { room: "in a room", direct: "in a direct conversation", group: "in a group conversation" },
  noText: "The message has no text, or it is encrypted and the report does not include its text.",
  listFiles: "Reported files",
  firstFilesOnly: (count: number) => `A report keeps only the first ${count} files. Later edits may have had more.`,
  noFiles: "The report has no files.",
  notScanned: "These files were encrypted, so no virus scanner has checked them.",
  showPicture: "Show picture",
  hidePicture: "Hide picture",
  noPicture: "This file is not the picture that it claims to be.",
  fileDamaged: "This file is not the one that was sent with the message, so it is not opened.",
  filesGone: "The files are gone, because the report was closed or has expired.",
  deleteMessage: "Delete message",
  deleteEffect: (author: string) => `The message of ${author} disappears for everybody, and its reports are closed. This can't be undone.`,
  deleted: "The message was deleted.",
  disableAuthor: "Disable author",
  staysOpen: "This report stays open.",
  dismiss: "Dismiss",
  askDismiss: "Dismiss the reports of this message?",
  dismissEffect: "The message stays, and its reports disappear for all administrators of the server.",
  dismissed: "The report was dismissed.",
};

const de: typeof en = {
  help: "Nachrichten, wie sie waren, als jemand sie gemeldet hat. Andere Nachrichten zeigt diese Seite nicht.",
  none: "Keine offenen Meldungen.",
  inRoom: (room) => `in ${room}`,
  places: { room: "in einem Raum", direct: "in einer Direktnachricht", group: "in einer Gruppenunterhaltung" },
  noText: "Die Nachricht hat keinen Text, oder sie ist verschlüsselt und die Meldung enthält ihren Text nicht.",
  listFiles: "Gemeldete Dateien",
  firstFilesOnly: (count: number) => `Eine Meldung behält nur die ersten ${count} Dateien. Spätere Fassungen hatten vielleicht weitere.`,
  noFiles: "Die Meldung enthält keine Dateien.",
  notScanned: "Diese Dateien waren verschlüsselt. Kein Virenscanner hat sie geprüft.",
  showPicture: "Bild zeigen",
  hidePicture: "Bild verbergen",
  noPicture: "Diese Datei ist nicht das Bild, als das sie sich ausgibt.",
  fileDamaged: "Diese Datei ist nicht die, die mit der Nachricht gesendet wurde, und wird deshalb nicht geöffnet.",
  filesGone: "Die Dateien sind weg, weil die Meldung geschlossen wurde oder abgelaufen ist.",
  deleteMessage: "Nachricht löschen",
  deleteEffect: (author) =>
    `Die Nachricht von ${author} verschwindet für alle, und ihre Meldungen werden geschlossen. Das lässt sich nicht rückgängig machen.`,
  deleted: "Die Nachricht wurde gelöscht.",
  disableAuthor: "Konto sperren",
  staysOpen: "Diese Meldung bleibt offen.",
  dismiss: "Verwerfen",
  askDismiss: "Die Meldungen zu dieser Nachricht verwerfen?",
  dismissEffect: "Die Nachricht bleibt, und ihre Meldungen verschwinden für alle Administratoren des Servers.",
  dismissed: "Die Meldung wurde verworfen.",
};

export const words = inLanguage({ en, de });

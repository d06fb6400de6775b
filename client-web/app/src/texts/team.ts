/** The texts of user groups and custom emoji. */
import { inLanguage } from "../lib/settings/language.svelte.js";

const en = {
  customEmoji: "Your team's emoji",
  groupSize: (count: number) => (count === 1 ? "Group of 1 person" : `Group of ${count} people`),
  tooMany: (groups: string, count: number, most: number) =>
    `With ${groups}, this message names ${count} people in this room. It can notify only ${most} of them.`,
  absent: (groups: string, names: string) => `In ${groups}, but not in this room, and so not notified: ${names}.`,
  nobody: (groups: string) => `Nobody else from ${groups} is in this room.`,
  missed: (groups: string, names: string) => `In ${groups}, but not notified by this message: ${names}.`,
  aboutMessage: (room: string) => `About your message to ${room}:`,
  notify: "Notify them",
};

const de: typeof en = {
  customEmoji: "Emoji deines Teams",
  groupSize: (count) => (count === 1 ? "Gruppe mit 1 Person" : `Gruppe mit ${count} Personen`),
  tooMany: (groups, count, most) =>
    `Mit ${groups} nennt diese Nachricht ${count} Leute in diesem Raum. Sie kann nur ${most} davon benachrichtigen.`,
  absent: (groups, names) => `In ${groups}, aber nicht in diesem Raum und daher nicht benachrichtigt: ${names}.`,
  nobody: (groups) => `Sonst ist niemand aus ${groups} in diesem Raum.`,
  missed: (groups, names) => `In ${groups}, aber von dieser Nachricht nicht benachrichtigt: ${names}.`,
  aboutMessage: (room) => `Zu deiner Nachricht an ${room}:`,
  notify: "Benachrichtigen",
};

export const words = inLanguage({ en, de });

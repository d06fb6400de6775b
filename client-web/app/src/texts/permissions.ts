/** The texts of a room's permissions, and of archiving it. */
import { inLanguage } from "../lib/settings/language.svelte.js";

const en = {
  permissions: "Permissions",
  actions: { post: "Who can post", pin: "Who can pin messages", invite: "Who can invite", mention_all: "Who can mention everybody" },
  members: "All members",
  admins: "Only admins",
  bySize: (most: number) => `Admins, or all in a room of up to ${most}`,
  announcementHelp: "This is an announcement room. Members can still react, and reply in threads.",
  inviteHelp: "Guests can't invite. Only admins create invitation links.",
  archive: "Archive",
  askArchive:
    "Archive this room? Nobody can write here any more, including bots and webhooks. Its messages stay readable and searchable, and you can undo this.",
  unarchive: "Unarchive",
  archivedByAdministrator: "An administrator of the server archived this room, so only an administrator can unarchive it.",
};

const de: typeof en = {
  permissions: "Berechtigungen",
  actions: {
    post: "Wer darf schreiben",
    pin: "Wer darf Nachrichten anheften",
    invite: "Wer darf einladen",
    mention_all: "Wer darf alle erwähnen",
  },
  members: "Alle Mitglieder",
  admins: "Nur Admins",
  bySize: (most) => `Admins, bis ${most} Personen alle`,
  announcementHelp: "Dies ist ein Raum für Ankündigungen. Mitglieder können weiterhin reagieren und in Threads antworten.",
  inviteHelp: "Gäste können nicht einladen. Einladungslinks legen nur Admins an.",
  archive: "Archivieren",
  askArchive:
    "Diesen Raum archivieren? Dann kann hier niemand mehr schreiben, auch keine Bots und Webhooks. Die Nachrichten bleiben lesbar und durchsuchbar, und du kannst das rückgängig machen.",
  unarchive: "Wieder öffnen",
  archivedByAdministrator: "Ein Admin des Servers hat diesen Raum archiviert. Nur ein Admin des Servers kann ihn wieder öffnen.",
};

export const words = inLanguage({ en, de });

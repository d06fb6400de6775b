/** The texts of the section "Rooms". */
import { inLanguage } from "../../lib/settings/language.svelte.js";

const en = {
  help: "All public and private rooms. Direct messages and group conversations are not listed.",
  orders: { name: "By name", members: "Most members first", activity: "Last activity first" },
  partlySorted: "There are more rooms. The order applies to those that are shown.",
  room: "Room",
  owner: "Owner",
  noOwner: "No owner",
  lastActivity: "Last activity",
  noActivity: "None",
  created: "Created",

  membersHelp: "Add somebody without an invitation. The members see that an administrator did it.",
  membersEncrypted: "This room is encrypted, so only its members can invite somebody.",
  askAdd: (name: string, room: string) => `Add ${name} to ${room}?`,
  addEffect: (readsEarlier: boolean) =>
    `The new member joins at once and can read ${readsEarlier ? "all messages, also earlier ones" : "messages from now on"}. The room shows that you did this as an administrator.`,
  addSelfEffect: "This room is private. Its members will see that you have added yourself.",
  noMembers: "This room has no members.",
  remove: "Remove",
  askRemove: (name: string, room: string) => `Remove ${name} from ${room}?`,
  removeEffect:
    "They and their bots leave the room, and their invitation links to it are revoked. Their messages stay. The room shows that you did this as an administrator.",
  mayReturn: "This room is public, so they can join it again.",
  removed: (name: string) => `${name} was removed from the room.`,
  added: (name: string) => `${name} is a member of the room.`,

  ownerHelp: "The owner can do everything in the room.",
  changeOwner: "Change owner",
  askOwner: (name: string, room: string) => `Make ${name} the owner of ${room}?`,
  ownerEffect: "The new owner joins the room if needed. The present owners become admins of the room. The members see the change.",
  ownerSet: (name: string) => `${name} owns the room.`,

  setRetention: "Set retention",
  retentionOf: (room: string) => `Retention in ${room}`,
  serverDefault: "The server's default",
  keepAll: "Keep all messages",
  deleteOld: "Delete old messages",
  days: "Days to keep",
  entries: "Entries to keep",
  noLimit: "No limit",
  retentionEffect: "Messages beyond a limit are deleted permanently, with their files.",

  archiveTitle: "Archiving",
  archiveHelp: "An archived room is read-only and stays searchable.",
  isArchived: "This room is archived. Its members can read and search it, but not write.",
  archive: "Archive",
  askArchive: (room: string) => `Archive ${room}?`,
  archiveEffect:
    "Nobody can write, react or change anything there, including bots and webhooks. The messages stay readable and searchable. You can undo this; the room's owner can neither reopen nor delete it.",
  wasArchived: "The room was archived.",
  unarchive: "Unarchive",
  askUnarchive: (room: string) => `Unarchive ${room}?`,
  unarchiveEffect: "Its members, bots and webhooks can write again.",
  wasUnarchived: "The room is open again.",

  deleteTitle: "Deletion",
  deleteHelp: "Remove the room with all its messages and files.",
  askDelete: (room: string) => `Delete ${room}?`,
  deleteEffects: [
    "The room is deleted for all members, with its messages, files and webhooks. This can't be undone.",
    "To keep the messages readable, archive the room instead.",
  ],
  deleted: "The room was deleted.",
};

const de: typeof en = {
  help: "Alle öffentlichen und privaten Räume. Direktnachrichten und Gruppenunterhaltungen stehen hier nicht.",
  orders: { name: "Nach Name", members: "Meiste Mitglieder zuerst", activity: "Letzte Aktivität zuerst" },
  partlySorted: "Es gibt weitere Räume. Die Reihenfolge gilt für die angezeigten.",
  room: "Raum",
  owner: "Inhaber",
  noOwner: "Kein Inhaber",
  lastActivity: "Letzte Aktivität",
  noActivity: "Keine",
  created: "Angelegt",

  membersHelp: "Füge jemanden ohne Einladung hinzu. Die Mitglieder sehen, dass es ein Administrator war.",
  membersEncrypted: "Dieser Raum ist verschlüsselt, daher können nur seine Mitglieder jemanden einladen.",
  askAdd: (name, room) => `${name} zu ${room} hinzufügen?`,
  addEffect: (readsEarlier) =>
    `Das neue Mitglied tritt sofort bei und kann ${readsEarlier ? "alle Nachrichten lesen, auch frühere" : "Nachrichten ab jetzt lesen"}. Der Raum zeigt, dass du das als Administrator getan hast.`,
  addSelfEffect: "Dieser Raum ist privat. Seine Mitglieder sehen, dass du dich selbst hinzugefügt hast.",
  noMembers: "Dieser Raum hat keine Mitglieder.",
  remove: "Entfernen",
  askRemove: (name, room) => `${name} aus ${room} entfernen?`,
  removeEffect:
    "Die Person und ihre Bots verlassen den Raum, und ihre Einladungslinks dorthin werden widerrufen. Ihre Nachrichten bleiben. Der Raum zeigt, dass du das als Administrator getan hast.",
  mayReturn: "Dieser Raum ist öffentlich, sie kann also wieder beitreten.",
  removed: (name) => `${name} wurde aus dem Raum entfernt.`,
  added: (name) => `${name} ist Mitglied des Raums.`,

  ownerHelp: "Wem der Raum gehört, darf darin alles.",
  changeOwner: "Inhaber ändern",
  askOwner: (name, room) => `${room} an ${name} übergeben?`,
  ownerEffect:
    "Die Person tritt dem Raum bei, falls nötig. Die bisherigen Inhaber werden Admins des Raums. Die Mitglieder sehen die Änderung.",
  ownerSet: (name) => `Der Raum gehört ${name}.`,

  setRetention: "Aufbewahrung festlegen",
  retentionOf: (room) => `Aufbewahrung in ${room}`,
  serverDefault: "Vorgabe des Servers",
  keepAll: "Alle Nachrichten behalten",
  deleteOld: "Alte Nachrichten löschen",
  days: "So viele Tage behalten",
  entries: "So viele Einträge behalten",
  noLimit: "Unbegrenzt",
  retentionEffect: "Nachrichten jenseits einer Grenze werden endgültig gelöscht, mit ihren Dateien.",

  archiveTitle: "Archivierung",
  archiveHelp: "Einen archivierten Raum kann man nur noch lesen und durchsuchen.",
  isArchived: "Dieser Raum ist archiviert. Seine Mitglieder können ihn lesen und durchsuchen, aber nicht schreiben.",
  archive: "Archivieren",
  askArchive: (room) => `${room} archivieren?`,
  archiveEffect:
    "Niemand kann dort schreiben, reagieren oder etwas ändern, auch keine Bots und Webhooks. Die Nachrichten bleiben lesbar und durchsuchbar. Du kannst das rückgängig machen; der Inhaber kann den Raum weder öffnen noch löschen.",
  wasArchived: "Der Raum wurde archiviert.",
  unarchive: "Wieder öffnen",
  askUnarchive: (room) => `${room} wieder öffnen?`,
  unarchiveEffect: "Seine Mitglieder, Bots und Webhooks können wieder schreiben.",
  wasUnarchived: "Der Raum ist wieder offen.",

  deleteTitle: "Löschung",
  deleteHelp: "Entferne den Raum mit allen Nachrichten und Dateien.",
  askDelete: (room) => `${room} löschen?`,
  deleteEffects: [
    "Der Raum wird für alle Mitglieder gelöscht, mit seinen Nachrichten, Dateien und Webhooks. Das lässt sich nicht rückgängig machen.",
    "Sollen die Nachrichten lesbar bleiben, archiviere den Raum stattdessen.",
  ],
  deleted: "Der Raum wurde gelöscht.",
};

export const words = inLanguage({ en, de });

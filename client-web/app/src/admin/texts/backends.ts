/** The texts of the section "Backends". */
import { inLanguage } from "../../lib/settings/language.svelte.js";

const en = {
  help: "Products that have this chat inside. With its API key, a backend signs in its own users and manages its own rooms. It reaches nothing else.",
  none: "There are no backends.",
  noKeys: "This backend has no key, so neither it nor its users can sign in.",
  noWebhook: "No webhook",
  webhookWorks: (host: string) => `Webhook to ${host}`,
  webhookFails: (host: string, failures: number) =>
    `The webhook to ${host} has failed ${failures === 1 ? "once" : `${failures} times in a row`}.`,
  messageHook: (host: string) => `Messages are checked by ${host}`,
  messageHookFailed: (host: string) => `The last failure of the message hook at ${host}:`,
  created: (day: string) => `Created ${day}`,
  expires: (moment: string) => `Replaced, works until ${moment}`,

  newBackend: "New backend",
  name: "Name",
  nameHelp: "Such as shop: lower-case letters, digits, dots and dashes. It can't be changed.",
  nameTaken: "A backend has this name already. Add a key to it instead.",
  displayName: "Display name",
  displayNameHelp: "Stands above its system messages.",
  scopes: "What the key may do",
  noScopes: "Choose at least one.",
  scopeHelp: {
    tokens: "Sign in users",
    users: "Create, change and disable users",
    erase: "Erase users",
    rooms: "Manage rooms, members and bans",
    write: "Write messages",
    read: "Read messages, and set the webhook",
  },
  addKey: "Add a key",
  addKeyTo: (name: string) => `Add a key to ${name}`,
  createKey: "Create key",
  replace: "Replace",
  replaceKeyOf: (name: string) => `Replace a key of ${name}`,
  replaceEffect: "The old key works for 24 more hours. If somebody else knows it, revoke it at once.",

  key: "API key",
  keyOf: (name: string) => `API key of ${name}`,
  keyHelp: "Keep it on your server, such as in ROOKERY_KEY. It must never reach a browser.",
  inBackend: "In your backend, create a room, and return a token for the signed-in user from /chat-token:",
  inPage: "In your page, whose origin has to be in this server's listen.origins:",

  askRevoke: (name: string) => `Revoke this key of ${name}?`,
  revokeEffects: [
    "Requests with this key, and the users' tokens that it has signed, are refused. This can't be undone.",
    "The backend's users, rooms and messages stay.",
  ],
  revoked: "The key was revoked.",
  hooksPause:
    "A webhook or message hook that this key has set is paused until the backend sets it again. A paused message hook counts as a failing one.",
  webhookPaused: "The webhook is paused, because its key was revoked. The backend has to set it again.",
  messageHookPaused: "The message hook is paused and counts as failing, because its key was revoked. The backend has to set it again.",
  deleteHooks: "Delete hooks",
  askDeleteHooks: (name: string) => `Delete the webhook and the message hook of ${name}?`,
  deleteHooksEffects: [
    "Until the backend sets them again, it gets no events by webhook, and its users' messages are stored without a check.",
    "The backend can still read the events from its feed. New hooks get new secrets.",
  ],
  hooksDeleted: "The hooks were deleted.",

  staff: "Staff",
  staffHelp: "Accounts that this backend may add to its rooms, such as support agents.",
  addStaff: "Add staff",
  askAddStaff: (user: string, backend: string) => `Add ${user} to the staff of ${backend}?`,
  addStaffEffects: [
    "The backend and its staff can add this account to the backend's rooms. There it sees the messages and the customers' data.",
    "The backend can't act as this account, or read its other rooms.",
  ],
  removeStaff: "Remove",
  askRemoveStaff: (user: string, backend: string) => `Remove ${user} from the staff of ${backend}?`,
  removeStaffEffects: ["The account is removed from all of the backend's rooms. Its messages stay."],
};

const de: typeof en = {
  help: "Produkte, die diesen Chat einbauen. Mit seinem API-Schlüssel meldet ein Backend seine eigenen Benutzer an und verwaltet seine eigenen Räume. Anderes erreicht es nicht.",
  none: "Es gibt keine Backends.",
  noKeys: "Dieses Backend hat keinen Schlüssel, daher können sich weder das Backend noch seine Benutzer anmelden.",
  noWebhook: "Kein Webhook",
  webhookWorks: (host) => `Webhook an ${host}`,
  webhookFails: (host, failures) =>
    `Der Webhook an ${host} ist ${failures === 1 ? "einmal" : `${failures}-mal nacheinander`} fehlgeschlagen.`,
  messageHook: (host) => `Nachrichten werden von ${host} geprüft`,
  messageHookFailed: (host) => `Der letzte Fehler der Nachrichtenprüfung bei ${host}:`,
  created: (day) => `Erzeugt am ${day}`,
  expires: (moment) => `Ersetzt, gilt bis ${moment}`,

  newBackend: "Neues Backend",
  name: "Name",
  nameHelp: "Etwa shop: Kleinbuchstaben, Ziffern, Punkte und Striche. Er lässt sich nicht ändern.",
  nameTaken: "Ein Backend hat diesen Namen schon. Füge ihm stattdessen einen Schlüssel hinzu.",
  displayName: "Anzeigename",
  displayNameHelp: "Steht über seinen Systemnachrichten.",
  scopes: "Was der Schlüssel darf",
  noScopes: "Wähle mindestens eines.",
  scopeHelp: {
    tokens: "Benutzer anmelden",
    users: "Benutzer anlegen, ändern und sperren",
    erase: "Benutzer löschen",
    rooms: "Räume, Mitglieder und Verbannungen verwalten",
    write: "Nachrichten schreiben",
    read: "Nachrichten lesen und den Webhook festlegen",
  },
  addKey: "Schlüssel hinzufügen",
  addKeyTo: (name) => `Schlüssel zu ${name} hinzufügen`,
  createKey: "Schlüssel erzeugen",
  replace: "Ersetzen",
  replaceKeyOf: (name) => `Einen Schlüssel von ${name} ersetzen`,
  replaceEffect: "Der alte Schlüssel gilt noch 24 Stunden. Wenn ihn jemand anderes kennt, widerrufe ihn sofort.",

  key: "API-Schlüssel",
  keyOf: (name) => `API-Schlüssel von ${name}`,
  keyHelp: "Bewahre ihn auf deinem Server auf, etwa in ROOKERY_KEY. Er darf nie in einen Browser gelangen.",
  inBackend: "Lege in deinem Backend einen Raum an und gib unter /chat-token ein Token für den angemeldeten Benutzer zurück:",
  inPage: "In deiner Seite, deren Origin in listen.origins dieses Servers stehen muss:",

  askRevoke: (name) => `Diesen Schlüssel von ${name} widerrufen?`,
  revokeEffects: [
    "Anfragen mit diesem Schlüssel und die Tokens, die er signiert hat, werden abgelehnt. Das lässt sich nicht rückgängig machen.",
    "Benutzer, Räume und Nachrichten des Backends bleiben.",
  ],
  revoked: "Der Schlüssel wurde widerrufen.",
  hooksPause:
    "Ein Webhook oder Nachrichten-Hook, den dieser Schlüssel gesetzt hat, pausiert, bis das Backend ihn neu setzt. Ein pausierter Nachrichten-Hook gilt als ausgefallen.",
  webhookPaused: "Der Webhook pausiert, weil sein Schlüssel widerrufen wurde. Das Backend muss ihn neu setzen.",
  messageHookPaused:
    "Der Nachrichten-Hook pausiert und gilt als ausgefallen, weil sein Schlüssel widerrufen wurde. Das Backend muss ihn neu setzen.",
  deleteHooks: "Hooks löschen",
  askDeleteHooks: (name) => `Den Webhook und den Nachrichten-Hook von ${name} löschen?`,
  deleteHooksEffects: [
    "Bis das Backend sie neu festlegt, erhält es keine Ereignisse per Webhook, und die Nachrichten seiner Benutzer werden ungeprüft gespeichert.",
    "Das Backend kann die Ereignisse weiterhin aus seinem Feed lesen. Neue Hooks erhalten neue Geheimnisse.",
  ],
  hooksDeleted: "Die Hooks wurden gelöscht.",

  staff: "Mitarbeitende",
  staffHelp: "Konten, die dieses Backend in seine Räume holen darf, etwa für den Kundendienst.",
  addStaff: "Konto hinzufügen",
  askAddStaff: (user, backend) => `${user} zu den Mitarbeitenden von ${backend} hinzufügen?`,
  addStaffEffects: [
    "Das Backend und seine Mitarbeitenden können dieses Konto in die Räume des Backends holen. Dort sieht es die Nachrichten und die Daten der Kunden.",
    "Das Backend kann weder als dieses Konto handeln noch dessen andere Räume lesen.",
  ],
  removeStaff: "Entfernen",
  askRemoveStaff: (user, backend) => `${user} aus den Mitarbeitenden von ${backend} entfernen?`,
  removeStaffEffects: ["Das Konto wird aus allen Räumen des Backends entfernt. Seine Nachrichten bleiben."],
};

export const words = inLanguage({ en, de });

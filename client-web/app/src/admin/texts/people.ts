/** The texts of the section "People". */
import { inLanguage } from "../../lib/settings/language.svelte.js";
import { inEnglish, inGerman } from "./plural.js";

const INCOMING_WEBHOOKS = {
  en: "Incoming webhooks belong to their rooms and keep working. Replace the URLs that this person knows.",
  de: "Eingehende Webhooks gehören ihren Räumen und laufen weiter. Ersetze die URLs, die diese Person kennt.",
};

const en = {
  help: "Everybody who has an account on this server.",
  search: "Search by name or e-mail address",
  everybody: "Everybody",
  administrators: "Administrators",
  nobody: "Nobody found. Search for the start of a name, or for a whole e-mail address.",
  person: "Person",
  account: "Account",
  fullName: "Full name",
  lastVisit: "Last visit",
  joined: "Joined",
  online: "Online now",
  noVisit: "Not recorded",
  kind: "Kind of account",
  kinds: { "": "Members and guests", member: "Members", guest: "Guests", backend_user: "Users of backends" },
  state: "State",
  anyState: "Any state",
  states: { active: "Active", suspended: "Suspended", disabled: "Disabled", erasing: "Being erased", erased: "Erased" },
  noneLikeThat: "No account has this kind and state.",
  roles: { full: "Administrator", limited: "Limited administrator" },
  noRooms: "In no room. Direct messages are not listed.",
  noDevices: "Not signed in anywhere.",
  leaving: "When somebody leaves",
  rows: {
    names: { title: "Names", help: "The name that others see, and the user name for signing in." },
    password: { title: "Forgotten password", help: "Create a link with which they choose a new password. It needs no mail server." },
    devices: { title: "Lost device", help: "End all sessions of this account." },
    role: { title: "Administrator", help: "Administrators can do everything on this page." },
    guest: { title: "Guest", help: "Guests know only the rooms that they are invited to, and the people in them." },
    handOver: { title: "Rooms, bots and webhooks", help: "Give what this account owns to somebody else. Do this first." },
    suspension: {
      title: "Suspension",
      help: "This account, its bots and its links are paused until its next sign-in. Nothing was deleted.",
    },
    access: { title: "Access", help: "A disabled account can't sign in. Its messages stay, and you can enable it again." },
    erase: { title: "Personal data", help: "Remove the profile, messages and files permanently." },
  },

  rename: "Rename",
  renameNamed: (name: string) => `Rename ${name}`,
  userName: "User name",
  userNameHelp: "They sign in with this name, so tell them if you change it.",

  createResetLink: "Create a reset link",
  askResetLink: (name: string) => `Create a reset link for ${name}?`,
  resetLinkEffects: [
    "Whoever has the link can choose a new password and take over the account, including its direct messages. Give the link to the account's owner only.",
    "The owner is told that you have created it. The link works once, within 24 hours. Using it signs out all their devices.",
  ],
  resetLink: "Reset link",
  resetLinkFor: (name: string) => `Reset link for ${name}`,
  resetLinkHelp: (until: string) =>
    `Whoever has it can take over the account, until ${until}. The owner has been told. You can revoke it under Invitations.`,

  askSignOut: (name: string) => `Sign out ${name} everywhere?`,
  signOutEffects: [
    "All their devices are signed out, and the tokens of their bots are revoked. They can sign in again.",
    "The devices delete their encryption keys, so reading encrypted rooms will need the recovery code.",
  ],
  signedOut: "All devices were signed out.",

  appoint: "Make administrator",
  askAppoint: (name: string) => `Make ${name} an administrator?`,
  appointEffects: [
    "They can then do everything on this page: create reset links for any account, erase accounts, delete rooms, and remove your own role.",
  ],
  appointed: "The account is now an administrator.",
  removeRole: "Remove role",
  askRemoveRole: (name: string) => `Remove ${name} as administrator?`,
  removeRoleEffect: "They lose access to this page. Their account and their roles in rooms stay.",
  removeOwnRoleEffect: "You lose access to this page at once. Only another administrator or the operator can appoint you again.",
  roleRemoved: "The role was removed.",

  restrict: "Make guest",
  askRestrict: (name: string) => `Make ${name} a guest?`,
  restrictEffects: [
    "They stay in their rooms, and can write to the people there. Others see that they are a guest.",
    "They can't find other people or public rooms, or create rooms, bots and invitation links.",
  ],
  restricted: "The account is now a guest.",
  unrestrict: "Make ordinary user",
  askUnrestrict: (name: string) => `Make ${name} an ordinary user?`,
  unrestrictEffect: "They can then find everybody on this server, and join public rooms.",
  unrestricted: "The account is no longer a guest.",
  ofBackend: "Account of a backend",

  handOver: "Hand over",
  chooseRecipient: "Who takes over?",
  askHandOver: (from: string, to: string) => `Hand over from ${from} to ${to}?`,
  handOverEffects: (to: string) => [
    `${to} becomes the owner of this account's rooms, bots and webhooks, and joins these rooms, also private ones.`,
    "Both are told. Direct messages and group conversations are not handed over.",
  ],
  replaceSecrets: "Replace tokens and secrets",
  newUrls: "New URLs of incoming webhooks",
  newUrlHelp: "Give it to the sender. It is shown only now.",
  secretsReplaced:
    "The bots' tokens are revoked, and outgoing webhooks and commands are switched off. The new owner has to create new ones. Incoming webhooks get new URLs.",
  secretsKept: "Everything keeps working, but the previous owner can still read with the old tokens, outgoing webhooks and commands.",
  handedOver: (rooms: number, bots: number, webhooks: number) =>
    `Handed over: ${inEnglish(rooms, "room", "rooms")}, ${inEnglish(bots, "bot", "bots")} and ${inEnglish(webhooks, "webhook", "webhooks")}.`,
  skipped: (rooms: string) =>
    `Not handed over: ${rooms}. The recipient is banned there, or the room is encrypted and they are not a member.`,

  disable: "Disable",
  askDisable: (name: string) => `Disable ${name}?`,
  disableEffects: [
    "They are signed out everywhere and can't sign in until you enable the account. Their messages stay.",
    "Their invitation links and the tokens of their bots are revoked, and an administrator loses that role. Hand over their bots first if these should keep working.",
    INCOMING_WEBHOOKS.en,
  ],
  wasDisabled: "The account was disabled.",
  enable: "Enable",
  askEnable: (name: string) => `Enable ${name}?`,
  enableEffect: "They can sign in again. Revoked links and tokens stay revoked.",
  liftEffect:
    "Their bots, webhooks, commands and links work again. Unless they sign in through a provider within the grace period, they are suspended again.",
  wasEnabled: "The account was enabled.",

  erase: "Erase",
  askErase: (name: string) => `Erase ${name}?`,
  eraseEffects: [
    "Their profile, messages, reactions and files are removed from all rooms, and their bots are erased, too. This can't be undone.",
    "The user name stays reserved. Backups and quotations by others are not changed.",
    INCOMING_WEBHOOKS.en,
  ],
  wasErased: "The account is being erased.",
};

const de: typeof en = {
  help: "Alle, die auf diesem Server ein Konto haben.",
  search: "Name oder E-Mail suchen",
  everybody: "Alle",
  administrators: "Administratoren",
  nobody: "Niemand gefunden. Suche nach dem Anfang eines Namens oder nach einer ganzen E-Mail-Adresse.",
  person: "Person",
  account: "Konto",
  fullName: "Voller Name",
  lastVisit: "Letzter Besuch",
  joined: "Dabei seit",
  online: "Gerade online",
  noVisit: "Nicht erfasst",
  kind: "Art des Kontos",
  kinds: { "": "Mitglieder und Gäste", member: "Mitglieder", guest: "Gäste", backend_user: "Konten von Backends" },
  state: "Status",
  anyState: "Jeder Status",
  states: { active: "Aktiv", suspended: "Ruht", disabled: "Gesperrt", erasing: "Wird gelöscht", erased: "Gelöscht" },
  noneLikeThat: "Kein Konto hat diese Art und diesen Status.",
  roles: { full: "Administrator", limited: "Eingeschränkter Administrator" },
  noRooms: "In keinem Raum. Direktnachrichten stehen hier nicht.",
  noDevices: "Nirgends angemeldet.",
  leaving: "Wenn jemand geht",
  rows: {
    names: { title: "Namen", help: "Der Name, den andere sehen, und der Benutzername für die Anmeldung." },
    password: {
      title: "Vergessenes Passwort",
      help: "Erzeuge einen Link, mit dem die Person ein neues Passwort wählt. Das geht ohne Mailserver.",
    },
    devices: { title: "Verlorenes Gerät", help: "Beende alle Sitzungen dieses Kontos." },
    role: { title: "Administrator", help: "Administratoren dürfen alles auf dieser Seite." },
    guest: { title: "Gast", help: "Gäste kennen nur die Räume, in die sie eingeladen werden, und die Personen darin." },
    handOver: { title: "Räume, Bots und Webhooks", help: "Übergib jemand anderem, was diesem Konto gehört. Tu das zuerst." },
    suspension: {
      title: "Ruhendes Konto",
      help: "Dieses Konto, seine Bots und seine Links pausieren bis zur nächsten Anmeldung. Nichts wurde gelöscht.",
    },
    access: {
      title: "Zugang",
      help: "Ein gesperrtes Konto kann sich nicht anmelden. Seine Nachrichten bleiben, und du kannst es wieder entsperren.",
    },
    erase: { title: "Persönliche Daten", help: "Entferne Profil, Nachrichten und Dateien endgültig." },
  },

  rename: "Umbenennen",
  renameNamed: (name) => `${name} umbenennen`,
  userName: "Benutzername",
  userNameHelp: "Mit diesem Namen meldet sich die Person an. Sag ihr Bescheid, wenn du ihn änderst.",

  createResetLink: "Passwort-Link erzeugen",
  askResetLink: (name) => `Passwort-Link für ${name} erzeugen?`,
  resetLinkEffects: [
    "Wer den Link hat, kann ein neues Passwort wählen und das Konto übernehmen, samt Direktnachrichten. Gib ihn nur der Person, der das Konto gehört.",
    "Sie erfährt, dass du den Link erzeugt hast. Er gilt einmal und 24 Stunden lang. Wird er benutzt, werden alle ihre Geräte abgemeldet.",
  ],
  resetLink: "Passwort-Link",
  resetLinkFor: (name) => `Passwort-Link für ${name}`,
  resetLinkHelp: (until) =>
    `Wer ihn hat, kann das Konto bis ${until} übernehmen. Die Person wurde benachrichtigt. Unter „Einladungen“ kannst du ihn widerrufen.`,

  askSignOut: (name) => `${name} überall abmelden?`,
  signOutEffects: [
    "Alle Geräte der Person werden abgemeldet und die Tokens ihrer Bots widerrufen. Sie kann sich wieder anmelden.",
    "Die Geräte löschen ihre Schlüssel. Für verschlüsselte Räume braucht sie dann ihren Wiederherstellungscode.",
  ],
  signedOut: "Alle Geräte wurden abgemeldet.",

  appoint: "Zum Administrator machen",
  askAppoint: (name) => `${name} zum Administrator machen?`,
  appointEffects: [
    "Die Person darf dann alles auf dieser Seite: Passwort-Links für jedes Konto erzeugen, Konten und Räume löschen und dir deine Rolle entziehen.",
  ],
  appointed: "Das Konto ist jetzt Administrator.",
  removeRole: "Rolle entziehen",
  askRemoveRole: (name) => `${name} die Rolle als Administrator entziehen?`,
  removeRoleEffect: "Die Person verliert den Zugang zu dieser Seite. Ihr Konto und ihre Rollen in Räumen bleiben.",
  removeOwnRoleEffect:
    "Du verlierst sofort den Zugang zu dieser Seite. Nur ein anderer Administrator oder der Betreiber kann dich wieder ernennen.",
  roleRemoved: "Die Rolle wurde entzogen.",

  restrict: "Zum Gast machen",
  askRestrict: (name) => `${name} zum Gast machen?`,
  restrictEffects: [
    "Die Person bleibt in ihren Räumen und kann den Personen dort schreiben. Andere sehen, dass sie Gast ist.",
    "Sie kann keine anderen Personen und öffentlichen Räume finden und keine Räume, Bots und Einladungslinks anlegen.",
  ],
  restricted: "Das Konto ist jetzt ein Gast.",
  unrestrict: "Gaststatus aufheben",
  askUnrestrict: (name) => `Den Gaststatus von ${name} aufheben?`,
  unrestrictEffect: "Die Person kann dann alle auf diesem Server finden und öffentlichen Räumen beitreten.",
  unrestricted: "Das Konto ist kein Gast mehr.",
  ofBackend: "Konto eines Backends",

  handOver: "Übergeben",
  chooseRecipient: "Wer übernimmt?",
  askHandOver: (from, to) => `Von ${from} an ${to} übergeben?`,
  handOverEffects: (to) => [
    `${to} übernimmt die Räume, Bots und Webhooks dieses Kontos und tritt diesen Räumen bei, auch privaten.`,
    "Beide werden benachrichtigt. Direktnachrichten und Gruppenunterhaltungen werden nicht übergeben.",
  ],
  replaceSecrets: "Tokens und Secrets ersetzen",
  newUrls: "Neue URLs eingehender Webhooks",
  newUrlHelp: "Gib sie dem Absender. Sie wird nur jetzt angezeigt.",
  secretsReplaced:
    "Die Tokens der Bots werden widerrufen, ausgehende Webhooks und Befehle ausgeschaltet. Wer übernimmt, muss neue anlegen. Eingehende Webhooks bekommen neue URLs.",
  secretsKept:
    "Alles läuft weiter, aber die bisherige Person kann mit den alten Tokens, ausgehenden Webhooks und Befehlen weiter mitlesen.",
  handedOver: (rooms, bots, webhooks) =>
    `Übergeben: ${inGerman(rooms, "Raum", "Räume")}, ${inGerman(bots, "Bot", "Bots")} und ${inGerman(webhooks, "Webhook", "Webhooks")}.`,
  skipped: (rooms) => `Nicht übergeben: ${rooms}. Wer übernehmen soll, ist dort verbannt oder kein Mitglied des verschlüsselten Raums.`,

  disable: "Sperren",
  askDisable: (name) => `${name} sperren?`,
  disableEffects: [
    "Die Person wird überall abgemeldet und kann sich nicht anmelden, bis du das Konto entsperrst. Ihre Nachrichten bleiben.",
    "Ihre Einladungslinks und die Tokens ihrer Bots werden widerrufen, und ein Administrator verliert diese Rolle. Übergib ihre Bots vorher, wenn sie weiterlaufen sollen.",
    INCOMING_WEBHOOKS.de,
  ],
  wasDisabled: "Das Konto wurde gesperrt.",
  enable: "Entsperren",
  askEnable: (name) => `${name} entsperren?`,
  enableEffect: "Die Person kann sich wieder anmelden. Widerrufene Links und Tokens bleiben ungültig.",
  liftEffect:
    "Bots, Webhooks, Befehle und Links der Person funktionieren wieder. Meldet sie sich nicht innerhalb der Frist über einen Anbieter an, ruht das Konto erneut.",
  wasEnabled: "Das Konto wurde entsperrt.",

  erase: "Löschen",
  askErase: (name) => `${name} löschen?`,
  eraseEffects: [
    "Profil, Nachrichten, Reaktionen und Dateien der Person werden aus allen Räumen entfernt, und auch ihre Bots werden gelöscht. Das lässt sich nicht rückgängig machen.",
    "Der Benutzername bleibt reserviert. Sicherungen und Zitate anderer ändern sich nicht.",
    INCOMING_WEBHOOKS.de,
  ],
  wasErased: "Das Konto wird gelöscht.",
};

export const words = inLanguage({ en, de });

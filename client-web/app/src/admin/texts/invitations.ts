/** The texts of the section "Invitations". */
import { inLanguage } from "../../lib/settings/language.svelte.js";
import { inEnglish, inGerman } from "./plural.js";

const en = {
  help: "Invite people as members or guests. See who has used an invitation, and revoke invitations and reset links.",
  registration: {
    open: "Registration is open: anybody who reaches this server can create an account, also without an invitation.",
    invited: "New accounts need an invitation.",
    closed: "Registration is closed: nobody can create an account, not even with an invitation.",
  },
  onlyAdministrators: "Only the links of administrators create accounts.",
  toServer: "Invitations to the server",
  noneToServer: "No invitation is open.",
  toRooms: "Links to rooms",
  toRoomsHelp:
    "Created by the administrators of a room. They also create accounts, unless registration is closed or their creator may not invite people to the server.",
  mailFailed: "The e-mail could not be sent. Check the address, and invite it again.",
  noneToRooms: "No room has an invitation link.",
  resets: "Reset links",
  resetsHelp: "Anybody who has such a link can set a new password for the account.",
  noResets: "No reset link is open.",
  createdBy: (name: string | undefined) => `Created by ${name ?? "the operator"}`,
  uses: (uses: number, most: number | undefined) => (most ? `${uses} of ${most} used` : `${uses} used, no limit`),
  usedUp: "Used up",
  usedBy: "Used by",
  revokeResetEffect: (name: string) => `The link can't be used any more. The password of ${name} stays as it is.`,
  revoked: "The link was revoked.",
  byLink: "By link",
  byMail: "By e-mail",
  recipients: "E-mail addresses",
  mailHelp:
    "Type or paste up to 500 addresses, for example from a spreadsheet or a mail program. Each gets a link that creates one account with that address. Inviting an address again with other rooms, or as a guest, replaces its earlier link.",
  asGuests: "Invite as guests",
  guestsHelp: "Guests see only the rooms that they are invited to, and the people in them.",
  guestsNeedRooms: "Add at least one room for the guests.",
  maxUses: "Number of people",
  unlimited: "No limit",
  validFor: "Valid for",
  roomsHelp: (always: string) =>
    `Whoever creates an account with this invitation joins these rooms. Encrypted rooms can't be added.${always ? ` New members also join: ${always}.` : ""}`,
  send: "Send invitations",
  mailed: (count: number) => `${inEnglish(count, "person", "people")} invited`,
  outcomes: {
    invited: "Invited",
    imported: "Link to imported account",
    already_invited: "Already invited",
    has_account: "Has an account",
    invalid: "No valid address",
    rate_limited: "Not sent",
  },
  haveAccounts:
    "People who already have an account got no e-mail and were not added to any room. You can add them under Rooms. If the account is imported and not taken over yet, send its link from the list on this page.",
  wereImported:
    "People with an imported account got the link to that account. They keep its rooms and rights, and were not added to any room.",
  unclaimed: (count: number) => `Not arrived yet: ${inEnglish(count, "person", "people")}`,
  unclaimedHelp:
    "These people have an imported account, and take it over with a link. Somebody without an e-mail address needs a reset link from their page.",
  unclaimedWithoutMail:
    "These people have an imported account, and take it over with a link. This server sends no e-mail: create a reset link on a person's page, or ask the operator for all links.",
  noAddress: "No e-mail address",
  noLink: "No valid link",
  linkOfOperator: "The operator has created a link",
  mailedAt: (time: string) => `Link sent ${time}`,
  mailLink: "Send link",
  mailLinks: "Send links",
  mailAllEffect: (count: number) =>
    `A link goes to everybody who has not got a valid one by e-mail: ${inEnglish(count, "person", "people")}.`,
  mailOneEffect: (name: string, email: string) => `The link to the account of ${name} goes to ${email}.`,
  mailEffect: "A link works once, for 14 days, and replaces an earlier one. Whoever opens it can read that account's messages.",
  linksMailed: (sent: number, limited: number, unreachable: number) =>
    `${inEnglish(sent, "link", "links")} sent.${
      limited ? ` Not sent because of too many recent e-mails: ${limited}. Try again later.` : ""
    }${unreachable ? ` Without a usable address: ${unreachable}.` : ""}`,
  sendAgain:
    "Some invitations were not sent, because too many e-mails were sent recently by you or to these addresses. Send the same list again later: nobody is invited twice.",
};

const de: typeof en = {
  help: "Lade Personen als Mitglieder oder Gäste ein. Sieh nach, wer eine Einladung benutzt hat, und widerrufe Einladungen und Passwort-Links.",
  registration: {
    open: "Die Registrierung ist offen: Wer diesen Server erreicht, kann ein Konto anlegen, auch ohne Einladung.",
    invited: "Neue Konten brauchen eine Einladung.",
    closed: "Die Registrierung ist geschlossen: Niemand kann ein Konto anlegen, auch nicht mit einer Einladung.",
  },
  onlyAdministrators: "Nur die Links von Administratoren legen Konten an.",
  toServer: "Einladungen zum Server",
  noneToServer: "Keine Einladung ist offen.",
  toRooms: "Links zu Räumen",
  toRoomsHelp:
    "Von den Admins eines Raums erzeugt. Mit ihnen lässt sich auch ein Konto anlegen, außer wenn die Registrierung geschlossen ist oder ihr Ersteller nicht zum Server einladen darf.",
  mailFailed: "Die E-Mail konnte nicht gesendet werden. Prüfe die Adresse, und lade sie erneut ein.",
  noneToRooms: "Kein Raum hat einen Einladungslink.",
  resets: "Passwort-Links",
  resetsHelp: "Wer einen solchen Link hat, kann ein neues Passwort für das Konto festlegen.",
  noResets: "Kein Passwort-Link ist offen.",
  createdBy: (name) => (name === undefined ? "Vom Betreiber erzeugt" : `Von ${name} erzeugt`),
  uses: (uses, most) => (most ? `${uses} von ${most} benutzt` : `${uses}-mal benutzt, unbegrenzt`),
  usedUp: "Aufgebraucht",
  usedBy: "Benutzt von",
  revokeResetEffect: (name) => `Der Link lässt sich nicht mehr benutzen. Das Passwort von ${name} bleibt, wie es ist.`,
  revoked: "Der Link wurde widerrufen.",
  byLink: "Per Link",
  byMail: "Per E-Mail",
  recipients: "E-Mail-Adressen",
  mailHelp:
    "Gib bis zu 500 Adressen ein, oder kopiere sie aus einer Tabelle oder einem Mailprogramm. Jede bekommt einen Link für ein Konto mit dieser Adresse. Lädst du eine Adresse erneut mit anderen Räumen oder als Gast ein, ersetzt das ihren früheren Link.",
  asGuests: "Als Gäste einladen",
  guestsHelp: "Gäste sehen nur die Räume, in die sie eingeladen werden, und die Personen darin.",
  guestsNeedRooms: "Füge mindestens einen Raum für die Gäste hinzu.",
  maxUses: "Anzahl der Personen",
  unlimited: "Unbegrenzt",
  validFor: "Gültigkeit",
  roomsHelp: (always) =>
    `Wer mit dieser Einladung ein Konto anlegt, tritt diesen Räumen bei. Verschlüsselte Räume lassen sich nicht hinzufügen.${always ? ` Neue Mitglieder kommen außerdem in: ${always}.` : ""}`,
  send: "Einladungen senden",
  mailed: (count) => `${inGerman(count, "Person", "Personen")} eingeladen`,
  outcomes: {
    invited: "Eingeladen",
    imported: "Link zum importierten Konto",
    already_invited: "Schon eingeladen",
    has_account: "Hat ein Konto",
    invalid: "Keine gültige Adresse",
    rate_limited: "Nicht gesendet",
  },
  haveAccounts:
    "Wer schon ein Konto hat, hat keine E-Mail bekommen und wurde keinem Raum hinzugefügt. Das kannst du unter „Räume“ nachholen. Ist das Konto importiert und noch nicht übernommen, sende seinen Link aus der Liste auf dieser Seite.",
  wereImported:
    "Wer ein importiertes Konto hat, hat den Link zu diesem Konto bekommen. Es behält seine Räume und Rechte, und wurde keinem Raum hinzugefügt.",
  unclaimed: (count) => `Noch nicht angekommen: ${inGerman(count, "Person", "Personen")}`,
  unclaimedHelp:
    "Diese Personen haben ein importiertes Konto und übernehmen es mit einem Link. Wer keine E-Mail-Adresse hat, braucht einen Passwort-Link von der Seite der Person.",
  unclaimedWithoutMail:
    "Diese Personen haben ein importiertes Konto und übernehmen es mit einem Link. Dieser Server sendet keine E-Mails: Erzeuge einen Passwort-Link auf der Seite der Person, oder bitte den Betreiber um alle Links.",
  noAddress: "Keine E-Mail-Adresse",
  noLink: "Kein gültiger Link",
  linkOfOperator: "Der Betreiber hat einen Link erzeugt",
  mailedAt: (time) => `Link gesendet: ${time}`,
  mailLink: "Link senden",
  mailLinks: "Links senden",
  mailAllEffect: (count) =>
    `Ein Link geht an alle, die per E-Mail keinen gültigen bekommen haben: ${inGerman(count, "Person", "Personen")}.`,
  mailOneEffect: (name, email) => `Der Link zum Konto von ${name} geht an ${email}.`,
  mailEffect: "Ein Link gilt einmal und 14 Tage lang, und ersetzt einen früheren. Wer ihn öffnet, kann die Nachrichten des Kontos lesen.",
  linksMailed: (sent, limited, unreachable) =>
    `${inGerman(sent, "Link", "Links")} gesendet.${
      limited ? ` Wegen zu vieler E-Mails nicht gesendet: ${limited}. Versuche es später noch einmal.` : ""
    }${unreachable ? ` Ohne brauchbare Adresse: ${unreachable}.` : ""}`,
  sendAgain:
    "Einige Einladungen wurden nicht gesendet, weil zuletzt zu viele E-Mails von dir oder an diese Adressen gingen. Sende dieselbe Liste später noch einmal: Niemand wird doppelt eingeladen.",
};

export const words = inLanguage({ en, de });

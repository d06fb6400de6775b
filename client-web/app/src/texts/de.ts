/** Alle Texte auf Deutsch. */
import type { Happening } from "../lib/timeline/lines.js";
import type { Texts } from "./en.js";

type Names = (user: string) => string;

const s = (count: number, one: string, more: string): string => `${count.toLocaleString("de")} ${count === 1 ? one : more}`;
const list = new Intl.ListFormat("de");
const people = (names: string[], others: number): string =>
  list.format(others ? [...names, s(others, "weitere Person", "weitere")] : names);
const are = (names: string[], others: number): string => (names.length + others === 1 ? "ist" : "sind");

export const de: Texts = {
  cancel: "Abbrechen",
  close: "Schließen",
  save: "Speichern",
  saved: "Gespeichert.",
  back: "Zurück",
  more: "Mehr",
  typeForMore: "Tippe weiter, um andere zu finden.",
  showMore: "Mehr anzeigen",
  tryAgain: "Erneut versuchen",
  moment: "Einen Moment …",
  optional: "(freiwillig)",
  copied: "Kopiert.",
  you: "Du",
  status: { online: "online", away: "abwesend", dnd: "bitte nicht stören", invisible: "offline", offline: "offline" },
  members: (count) => s(count, "Mitglied", "Mitglieder"),

  administration: "Verwaltung",
  onlyAdministrators: "Diese Seite ist nur für die Admins dieses Servers.",
  administratorsCreateRooms: "Auf diesem Server legen nur Admins Räume an.",
  beginAsGuest: "Du bist hier zu Gast. Räume erscheinen, wenn dich jemand einlädt.",
  beginWithoutCreating: "Tritt einem Raum bei oder schreib jemandem. Auf diesem Server legen nur Admins Räume an.",
  operator: "Serverbetreiber",
  archived: "Archiviert",
  archivedNote: "Dieser Raum ist archiviert. Du kannst ihn lesen und durchsuchen, aber niemand kann hier schreiben.",
  onlyAdminsPost: "Hier können nur Admins schreiben. Du kannst reagieren.",
  onlyAdminsPostWithThreads: "Hier können nur Admins schreiben. Du kannst reagieren und in Threads antworten.",
  closed: "Geschlossen",
  customerDetails: "Kundendaten",
  closedNote: "Diese Unterhaltung ist geschlossen. Du kannst sie lesen und durchsuchen, aber niemand kann hier schreiben.",
  serverNotices: "Hinweise des Servers",
  aboutNotices: "Erinnerungen und Hinweise zu deinem Konto und diesem Server",
  noticesNote: "Diese Hinweise sind automatisch. Antworten liest niemand.",
  openReports: "Meldungen öffnen",

  disconnected: (reason) => (reason ? `Getrennt: ${reason}` : "Getrennt"),
  offline: "Offline. Neuer Versuch in",
  connecting: "Verbindung wird hergestellt …",
  tryNow: "Jetzt versuchen",
  keepsNothing:
    "Dieser Browser blockiert Websitedaten. Wenn du die Seite neu lädst oder schließt, wirst du abgemeldet und verlierst Entwürfe und nicht gesendete Nachrichten.",

  welcomeBack: "Willkommen zurück",
  joinServer: (server) => `Bei ${server} mitmachen`,
  signInTo: (server) => `Bei ${server} anmelden`,
  signIn: "Anmelden",
  createAccount: "Konto anlegen",
  signInOrCreate: "Anmelden oder ein Konto anlegen",
  signInWith: (provider) => `Mit ${provider} anmelden`,
  signInWithPasskey: "Mit Passkey anmelden",
  or: "oder",
  noWayIn: "Passwörter sind ausgeschaltet, und es ist kein Anbieter eingerichtet. Frage den Betreiber des Servers.",
  onlyThroughProvider: "Dieses Konto nutzt Single Sign-on statt eines Passworts. Nimm oben den Knopf deiner Organisation.",
  signInForDevice: "Melde dich zuerst hier an, und erlaube dann dein anderes Gerät.",
  closeWindow: "Du kannst dieses Fenster schließen",
  continueInOpener: "Mach auf der Seite weiter, auf der du begonnen hast.",
  invitedToServer: "Du wurdest eingeladen. Lege ein Konto an, um zu beginnen.",
  invitedToServerBy: (name) => `${name} hat dich eingeladen. Lege ein Konto an, um zu beginnen.`,
  invitedToSignIn: "Du wurdest eingeladen. Melde dich mit dem Konto deiner Organisation an.",
  invitationFor: (email) => `Diese Einladung ist für ${email}.`,
  invitedAsGuest: "Du wirst Gast sein und nur die Räume sehen, in die du eingeladen wirst.",
  signInToLink: (provider) => `Melde dich an wie bisher. Danach kannst du ${provider} verknüpfen.`,
  passwordsOnlyFor: "Ein Passwort brauchst du nur als Gast, oder um ein bestehendes Konto zu verknüpfen.",
  deadLink:
    "Mit diesem Einladungslink lässt sich kein Konto anlegen. Vielleicht ist er abgelaufen, aufgebraucht oder zurückgezogen. Bitte um einen neuen.",
  deadLinkButOpen: "Dieser Einladungslink gilt nicht mehr, aber du kannst auch ohne ihn ein Konto anlegen.",
  registrationClosed: "Dieser Server nimmt zurzeit keine neuen Konten an. Frag die Person, die dich eingeladen hat.",
  inviteColleagues: "Ins Team einladen",
  invitedToRoomNew: "Du wurdest in einen Raum eingeladen. Melde dich an oder lege ein Konto an, um ihn zu sehen.",
  invitedToRoom: "Du wurdest in einen Raum eingeladen. Melde dich an, um ihn zu sehen.",
  continueWhere: "Melde dich an und mach weiter, wo du aufgehört hast.",
  onlyNameAndPassword: "Du brauchst nur einen Namen und ein Passwort.",
  name: "Name",
  realName: "Dein Name",
  realNameHelp: "So, wie andere ihn sehen, etwa Ada Lovelace.",
  userName: "Benutzername",
  userNameHelp: "Zum Anmelden und Erwähnen: a bis z, Ziffern, Punkte, Striche.",
  useName: (name) => `${name} verwenden`,
  nameHelp: "3 bis 32 Zeichen: Buchstaben von a bis z, Ziffern, Punkte und Striche. Unter diesem Namen finden dich andere.",
  password: "Passwort",
  passwordHelp: "Mindestens 8 Zeichen.",
  show: "Zeigen",
  hide: "Verbergen",
  thePassword: " (Passwort)",
  email: "E-Mail",
  nameOrEmail: "Benutzername oder E-Mail-Adresse",
  forgotPassword: "Passwort vergessen?",
  resetHelp:
    "Du bekommst einen Link, um ein neues Passwort zu wählen, wenn du deine E-Mail-Adresse bestätigt hast. Sonst bitte einen Admin darum.",
  askForResetLink: "Dieser Server verschickt keine Mails. Bitte einen Admin um einen Link, mit dem du ein neues Passwort wählst.",
  resetSent: "Wenn es ein solches Konto mit bestätigter Adresse gibt, ist eine Mail unterwegs. Ihr Link gilt 30 Minuten.",
  sendLink: "Link senden",
  backToSignIn: "Zurück zur Anmeldung",
  linkInvalid: "Dieser Link ist abgelaufen oder wurde schon benutzt. Fordere einen neuen an.",
  confirm: "Bestätigen",
  goOn: "Weiter",
  needsInvitation: "Um ein Konto anzulegen, öffne den Einladungslink, den du bekommen hast.",
  signedOut: "Du wurdest abgemeldet.",
  signedOutWithKeys:
    "Deine Sitzung ist beendet, aber dieses Gerät ist noch entsperrt. Melde dich mit demselben Konto an, um deine verschlüsselten Räume wieder zu lesen.",

  rooms: "Räume",
  directMessages: "Direktnachrichten",
  favourites: "Favoriten",
  invitations: "Einladungen",
  unnamedRoom: "Raum ohne Namen",
  profileAndSettings: ", Profil und Einstellungen",
  newMessage: "Neue Nachricht",
  createRoom: "Raum anlegen",
  browseRooms: "Räume entdecken",
  find: "Suchen",
  findAnything: "Räume, Personen und Befehle suchen",
  people: "Personen",
  commands: "Befehle",
  writeTo: (name) => `${name} schreiben`,
  addFavourite: "Zu den Favoriten",
  removeFavourite: "Aus den Favoriten entfernen",
  hasDraft: "Entwurf",
  settings: "Einstellungen",
  noRooms: "Noch keine Räume.",
  findOne: "Einen suchen",
  isTyping: "schreibt …",
  messageHidden: "Verschlüsselte Nachricht, die dieses Gerät nicht öffnen kann. Im Raum steht, warum.",
  messageOffline: "Diese Nachricht braucht eine Verbindung.",
  messageDeleted: "Nachricht gelöscht",
  erased: "(gelöscht)",
  messageErased: "Nachricht entfernt",
  unread: " ungelesen",
  chooseRoom: "Wähle einen Raum",
  noConversations: "Noch keine Unterhaltungen",
  conversationsLeft: "Deine Unterhaltungen stehen links.",
  beginHere: "Suche einen öffentlichen Raum, lege einen an oder schreibe jemandem direkt.",
  keyFind: "alles durchsuchen",
  controlKey: "Strg",
  keyStep: "voriger oder nächster Raum",

  backToRooms: "Zurück zu den Räumen",
  invitePeople: "Leute einladen",
  memberList: "Mitglieder",
  aboutRoom: "Über diesen Raum",
  aboutConversation: "Über diese Unterhaltung",
  notStored: "Nachrichten in diesem Raum werden nicht gespeichert.",
  privateRoom: "Privater Raum",
  publicRoom: "Öffentlicher Raum",
  typing: (names, others) =>
    others ? `${names.join(", ")} und andere schreiben …` : `${list.format(names)} ${names.length === 1 ? "schreibt" : "schreiben"} …`,
  aRoom: "Ein Raum",
  invitedHere: "Du bist in diesen Raum eingeladen.",
  invitedBy: (name) => `${name} lädt dich ein`,
  decline: "Ablehnen",
  join: "Beitreten",
  cantOpen: "Du kannst diesen Raum nicht öffnen",
  cantOpenWhy: "Es gibt ihn nicht, oder du brauchst eine Einladung.",
  noLongerHere: "Du bist nicht mehr in diesem Raum.",
  bannedHere: "Du wurdest aus diesem Raum verbannt.",
  missedMany: "Du hast viele Nachrichten verpasst. Blättere nach oben, um sie zu laden.",

  messages: "Nachrichten",
  loadingOlder: "Ältere Nachrichten werden geladen …",
  loadingMissed: (count) => `${s(count, "verpasste Nachricht wird", "verpasste Nachrichten werden")} geladen …`,
  loadFailed: "Ältere Nachrichten konnten nicht geladen werden.",
  beginningOfChat: "Hier beginnt die Unterhaltung.",
  beginningOf: (room) => `Hier beginnt ${room}.`,
  newMessages: "Neue Nachrichten",
  newCount: (count) => `${count.toLocaleString("de")} neu`,
  jumpToNewest: "Zum Neuesten",
  jumpToDate: "Zu einem Datum springen",
  today: "Heute",
  yesterday: "Gestern",
  edited: "(bearbeitet)",
  react: "Reagieren",
  reactWith: (emoji) => `Mit ${emoji} reagieren`,
  reply: "Antworten",
  edit: "Bearbeiten",
  delete: "Löschen",
  copyLink: "Link kopieren",
  markUnread: "Ab hier als ungelesen markieren",
  copyCode: "Code kopieren",
  blankMessage: "Nachricht ohne sichtbaren Text",
  copyText: "Text kopieren",
  forward: "Weiterleiten",
  forwardTo: "Weiterleiten an",
  forwarded: (room) => `An ${room} weitergeleitet.`,
  editHistory: "Frühere Fassungen",
  saveForLater: "Für später merken",
  removeSaved: "Nicht mehr merken",
  savedForLater: "Für später gemerkt.",
  messageGone: "Diese Nachricht kannst du nicht mehr lesen.",
  pin: "In diesem Raum anheften",
  unpin: "Ablösen",
  pinnedMessages: "Angeheftete Nachrichten",
  nothingPinned: "Nichts ist angeheftet.",
  showInRoom: "Im Raum zeigen",
  seeProfile: (name) => `Profil von ${name}`,
  copyName: "Namen kopieren",
  sharedRooms: "Gemeinsame Räume",
  andMore: (count) => `und ${count.toLocaleString("de")} weitere`,
  reactions: "Reaktionen",
  whoReacted: "Wer hat reagiert",
  inReplyTo: "Antwort auf ",
  originalMissing: "Ursprüngliche Nachricht",
  deleteThis: "Diese Nachricht löschen?",
  deleteForAll: "Sie verschwindet für alle in diesem Raum.",
  happened: (what, from, name, isNamed = true) => sentence(what, from, name, isNamed),
  joinedTogether: (names, others) => `${people(names, others)} ${are(names, others)} beigetreten`,
  leftTogether: (names, others) => `${people(names, others)} ${are(names, others)} gegangen`,

  bot: "Bot",
  guest: "Gast",
  system: "System",
  bots: "Bots",
  withoutOwner: "ohne Besitzer",
  withoutOwnerHelp: "Die Person, der dieser Bot gehört, ist hier nicht Mitglied.",
  removeBot: (name) => `Den Bot ${name} entfernen`,
  askRemoveBotWhy: "Der Bot ist hier dann nicht mehr Mitglied. Seine Nachrichten bleiben.",
  botNeedsOwner: "Dieser Bot kann nicht eingeladen werden. Ein Bot kann nur dort beitreten, wo die Person Mitglied ist, der er gehört.",
  ownedBy: (name) => `Gehört ${name}`,
  via: (account) => `über ${account}`,
  usedCommand: (name, command) => `${name} hat /${command} verwendet`,
  botsHelp: "Konten für deine Programme. Sie melden sich mit Tokens an.",
  manageBots: "Bots verwalten",
  integrations: "Integrationen",
  webhooksAndCommands: "Webhooks und Befehle",
  linkPreviews: "Linkvorschau",
  hidePreviews: "Linkvorschau ausblenden",
  showPreviews: "Linkvorschau zeigen",
  noPagePreviews: "Dieser Server ruft keine Seiten ab: Nur Links zu Nachrichten bekommen eine Vorschau.",

  yourMessage: "Deine Nachricht",
  isSent: "gesendet",
  notSent: "nicht gesendet",
  maybeNotSent: "vielleicht nicht gesendet",
  beingSent: "wird gesendet",
  deletingMessage: "Eine Nachricht wird gelöscht",
  notSentBecause: (why) => `Nicht gesendet. ${why}`,
  maybeSent: "Es ist unklar, ob diese Nachricht gesendet wurde.",
  sendAgain: "Erneut senden",
  discard: "Verwerfen",
  waiting: "Wartet auf die Verbindung",
  stillSending: "Wird noch gesendet",
  onlyInThisTab:
    "Dieser Browser konnte die Nachricht nicht speichern. Sie ist nur in diesem Tab und geht verloren, wenn du ihn schließt oder neu lädst.",
  tooFast: "Zu viele Nachrichten: wird gleich gesendet",

  messageTo: (room) => `Nachricht an ${room}`,
  writeMessage: "Nachricht schreiben",
  send: "Senden",
  replyTo: "Antwort an",
  editing: "Du bearbeitest deine Nachricht",
  tooLong: (bytes) => `Um ${s(bytes, "Byte", "Bytes")} zu lang.`,
  everybodyHere: "Alle in diesem Raum",
  notInRoom: (name) => `${name} ist nicht in diesem Raum und wurde nicht benachrichtigt.`,
  askAdministrator: "Ein Admin kann die Person einladen.",
  inviteNamed: (name) => `${name} einladen`,
  copyRoomLink: "Link zum Raum kopieren",

  attach: "Dateien anhängen",
  camera: "Kamera",
  gallery: "Fotos und Videos",
  dropHere: "Dateien hier ablegen, um sie zu senden",
  pictures: (count) => (count === 1 ? "Bild" : s(count, "Bild", "Bilder")),
  files: (count) => (count === 1 ? "Datei" : s(count, "Datei", "Dateien")),
  video: "Video",
  openPicture: (name) => `Bild ${name} öffnen`,
  play: (name) => `${name} abspielen`,
  stopPlaying: (name) => `${name} anhalten`,
  download: "Herunterladen",
  downloadNamed: (name) => `${name} herunterladen`,
  uploading: (name) => `${name} wird hochgeladen`,
  waitsForFiles: "Wartet auf die Dateien darüber",
  hasOtherName: (name) => `Diese Datei heißt in Wirklichkeit „${name}“. Um sie trotzdem zu speichern, lade sie noch einmal herunter.`,
  fileGone: "Diese Datei gibt es nicht mehr.",
  cantPlay: "Diese Datei kann hier nicht abgespielt werden. Du kannst sie herunterladen.",
  cantShow: "Dieses Bild kann gerade nicht gezeigt werden.",
  noFilesHere: "Hier können keine Dateien gesendet werden.",
  noFilesNow: "Der Server nimmt gerade keine Dateien an. Versuche es in ein paar Minuten noch einmal.",
  noFilesInEdit: "Sende neue Dateien in einer eigenen Nachricht.",
  fileProblems: {
    empty: (name) => `${name} ist leer.`,
    too_large: (name, most) => `${name} ist zu groß. Eine Datei darf höchstens ${most} haben.`,
    no_space: (name, left) => `Für ${name} ist kein Platz. Es sind noch ${left} frei.`,
    type: (name) => `Dateien wie ${name} sind hier nicht erlaubt.`,
    too_many: (_, most) => `Eine Nachricht darf höchstens ${most} Dateien haben.`,
  },
  viewer: "Bilder",
  ofAll: (at, all) => `${at} von ${all}`,
  previous: "Zurück",
  next: "Weiter",
  firstPicture: "Das ist das erste.",
  lastPicture: "Das ist das letzte.",
  zoomIn: "Vergrößern",
  zoomOut: "Verkleinern",

  choosePicture: "Bild auswählen",
  changePicture: "Bild ändern",
  removePicture: "Bild entfernen",
  cutPicture: "Quadratisch zuschneiden",
  cutHelp: "Verschiebe das Bild mit der Maus, einem Finger oder den Pfeiltasten.",
  zoom: "Vergrößerung",
  notAPicture: "Das ist kein Bild, das der Browser öffnen kann.",

  emoji: "Emoji",
  searchEmoji: "Emoji suchen",
  recentEmoji: "Zuletzt verwendet",
  emojiGroups: "Gruppen",
  emojiGroupNames: ["Smileys", "Menschen", "Natur", "Essen", "Reisen", "Aktivitäten", "Gegenstände", "Symbole", "Flaggen"],
  skinTone: "Hautfarbe",

  isYou: " (du)",
  roles: { member: "Mitglied", admin: "Admin", owner: "Inhaber" },
  muted: "stumm",
  message: "Nachricht",
  unmute: "Nicht mehr stummschalten",
  makeOwner: "Zum Inhaber machen",
  askRemove: (name) => `${name} entfernen?`,
  askBan: (name) => `${name} verbannen?`,
  askBanWhy: "Die Person verlässt den Raum und kann ihn weder lesen noch betreten, bis jemand den Bann aufhebt.",
  reason: "Grund",
  reasonHelp: (name) => `${name} und die Mitglieder dieses Raums können ihn lesen.`,
  remove: "Entfernen",
  ban: "Verbannen",
  banned: "Verbannt",

  invite: "Einladen",
  wasInvited: (name) => `${name} wurde eingeladen.`,
  invitationLink: "Einladungslink",
  copy: "Kopieren",
  linkCopied: "Link kopiert.",
  validUntil: (when) => `Gültig bis ${when}`,
  createLink: "Link anlegen",
  used: (uses, most, until) => `${uses}${most ? ` von ${most}` : ""} Mal benutzt · bis ${until}`,
  revoke: "Widerrufen",
  askRevoke: "Diesen Link widerrufen?",
  askRevokeWhy: "Niemand kann mehr damit beitreten. Wer beigetreten ist, bleibt.",
  backToYourRooms: "Zurück zu deinen Räumen",
  notNow: "Jetzt nicht",

  searchRooms: "Räume suchen",
  searchByNameOrTopic: "Nach Namen oder Thema suchen",
  yourRooms: "Deine Räume",
  publicRooms: "Öffentliche Räume",
  noTopic: "Kein Thema",
  open: "Öffnen",
  joinNamed: (room) => `${room} beitreten`,
  openNamed: (room) => `${room} öffnen`,
  nothingFound: "Nichts gefunden.",
  searchMessages: "Nachrichten durchsuchen",
  searchRoom: "In diesem Raum suchen",
  searchFor: (text: string) => `Nachrichten nach „${text}“ durchsuchen`,
  closeSearch: "Suche schließen",
  filterValues: "Werte des Filters",
  foundMessages: "Gefundene Nachrichten",
  order: "Reihenfolge",
  newestFirst: "Neueste zuerst",
  bestFirst: "Beste zuerst",
  stillIndexing: "Nachrichten werden noch erfasst: einige können fehlen.",
  searchByName: "Nach Namen suchen",
  nobodyFound: "Niemand mit diesem Namen.",
  topic: "Thema",
  visibility: "Sichtbarkeit",
  public: "Öffentlich",
  private: "Privat",
  create: "Anlegen",

  about: (room) => `Über ${room}`,
  off: "Aus",
  duration: (seconds) =>
    seconds < 60
      ? s(seconds, "Sekunde", "Sekunden")
      : seconds < 3600
        ? s(seconds / 60, "Minute", "Minuten")
        : seconds < 86_400
          ? s(seconds / 3600, "Stunde", "Stunden")
          : s(seconds / 86_400, "Tag", "Tage"),
  hasNoTopic: "Dieser Raum hat kein Thema.",
  encrypt: "Ende-zu-Ende verschlüsseln (Beta)",
  askLeave: "Diesen Raum verlassen? Um zurückzukommen, brauchst du vielleicht eine Einladung.",
  leave: "Verlassen",
  blockedPeople: "Blockierte Personen",
  unblock: "Nicht mehr blockieren",

  threads: "Threads",
  thread: "Thread",
  replies: (count) => s(count, "Antwort", "Antworten"),
  lastAt: (when, isTime) => `zuletzt ${isTime ? "um" : "am"} ${when}`,
  replyInThread: "Im Thread antworten",
  alsoInRoom: "Auch im Raum zeigen",
  follow: "Folgen",
  unfollow: "Nicht mehr folgen",
  followHelp: "Du erfährst von neuen Antworten.",
  closeThread: "Thread schließen",
  noThreads: "Du folgst keinem Thread. Wer in einem schreibt oder dort erwähnt wird, folgt ihm.",

  reportMessage: "Nachricht melden …",
  reportThis: "Diese Nachricht melden",
  report: "Melden",
  reportToRoom: "Die Administratoren dieses Raums und des Servers sehen die Nachricht, deinen Namen und den Grund.",
  reportToServer: "Die Administratoren des Servers sehen die Nachricht, deinen Namen und den Grund.",
  reportIsKept: "Dieser Raum speichert keine Nachrichten, aber die Meldung behält den Text 7 Tage lang.",
  wasReported: "Danke. Die Nachricht wurde gemeldet.",
  reportedMessages: "Gemeldete Nachrichten",
  reportedBy: (name, when) => `Gemeldet von ${name}, ${when}`,
  closeReport: "Meldung schließen",

  doing: "Was machst du gerade?",
  doingExample: "Zum Beispiel: im Urlaub",
  howLong: "Wie lange",
  statusEnds: { none: "Ohne Ende", hour: "1 Stunde lang", today: "Heute", time: "Bis zu einer Zeit" },
  statusEnd: "Ende",
  setStatus: "Status setzen",
  removeStatus: "Status entfernen",
  untilWhen: (when) => `bis ${when}`,
  absences: { suspended: "Ruht", disabled: "Gesperrt" },
  readsLater: (name) => `${name} kann Nachrichten erst nach der nächsten Anmeldung lesen: Das Konto ruht.`,
  isDisabled: "Dieses Konto ist gesperrt.",
  cantRead: (name) => `${name} kann das nicht lesen: Das Konto ist gesperrt.`,

  choose: "Auswählen",
  oneOrSeveral: (most) => `Eine Person oder mehrere, bis zu ${most}.`,
  removeNamed: (name) => `${name} entfernen`,
  peopleCount: (count) => s(count, "Person", "Personen"),
  add: "Hinzufügen",
  addSomebody: "Jemanden hinzufügen",
  notJoinedYet: (names) =>
    `${list.format(names)} ${names.length === 1 ? "ist" : "sind"} noch nicht beigetreten. Was bis dahin geschrieben wird, bleibt für sie unsichtbar.`,
  askLeaveGroup: "Diese Unterhaltung verlassen? Um zurückzukommen, muss dich jemand daraus wieder hinzufügen.",

  startRoom: (room) => `Willkommen in ${room}`,
  startDirect: (name) => `Hier beginnt deine Unterhaltung mit ${name}.`,
  startHelp: "Lade Leute ein, sag, wofür dieser Raum da ist, oder schreibe die erste Nachricht.",
  setTopic: "Thema festlegen",

  theme: "Farben",
  themes: { system: "Wie das System", light: "Hell", dark: "Dunkel" },
  density: "Dichte",
  densities: { comfortable: "Bequem", compact: "Kompakt" },
  language: "Sprache",
  languageOfBrowser: "Wie der Browser",
  newVersion: "Eine neue Version ist da.",
  reload: "Neu laden",

  notifications: "Benachrichtigungen",
  nameInRoom: (name, room) => `${name} in ${room}`,
  mentions: " Erwähnungen",
  isMuted: "Keine Benachrichtigungen",
  notifyOf: "Benachrichtigen über",
  levels: { all: "Alle Nachrichten", mentions: "Erwähnungen", nothing: "Nichts" },
  pause: "Pause",
  noPause: "Nein",
  pausedUntil: (when) => `Bis ${when}`,
  notifyHere: "Benachrichtigungen auf diesem Gerät zeigen",
  notAllowed: "Der Browser erlaubt es nicht. Du kannst das in seinen Einstellungen für diese Seite ändern.",
  showText: "Text der Nachrichten in Benachrichtigungen zeigen",
  withoutText: { message: "Neue Nachricht", mention: "Erwähnt dich" },
  quietHours: "Ruhezeiten ohne Benachrichtigungen",
  quietFrom: "Von",
  quietUntil: "Bis",
  offerNotifications: "Bei Erwähnungen und Direktnachrichten benachrichtigt werden?",
  turnOn: "Einschalten",

  profile: "Profil",
  displayName: "Angezeigter Name",
  colour: "Farbe",
  statusLabel: "Status",
  statusChoices: { online: "Online", away: "Abwesend", dnd: "Bitte nicht stören", invisible: "Unsichtbar" },
  devices: "Angemeldete Geräte",
  aDevice: "Ein Gerät",
  browserOn: (browser, system) => `${browser} auf ${system}`,
  thisOne: " (dieses)",
  sessionExpired: " (muss sich neu anmelden)",
  lastUsed: (when) => `zuletzt benutzt: ${when}`,
  signOut: "Abmelden",
  signOutDevice: (device) => `${device} abmelden`,
  signOutEverywhere: "Überall abmelden",
  askSignOutEverywhere: "Überall abmelden?",
  askSignOutEverywhereWhy: "Alle deine Geräte werden abgemeldet, auch dieses.",
  newPassword: "Neues Passwort",
  noEmail: "Keine Adresse",

  somethingWrong: "Etwas ist schiefgegangen.",
  refused: "Der Server hat sie abgelehnt.",
  reasons: {
    unreachable: "Der Server ist nicht erreichbar.",
    unauthenticated: "Name oder Passwort ist falsch.",
    forbidden: "Das darfst du nicht.",
    claim_account:
      "Ein importiertes Konto hat diesen Namen oder diese Adresse. Wenn es deins ist, öffne deinen Link dazu, oder bitte einen Admin um einen.",
    not_found: "Das gibt es nicht, oder du kannst es nicht sehen.",
    not_a_member: "Du bist kein Mitglied dieses Raums.",
    banned: "Du bist aus diesem Raum verbannt.",
    muted: "Du bist in diesem Raum stummgeschaltet.",
    blocked: "Du kannst dieser Person nicht schreiben.",
    disabled: "Dieses Konto ist gesperrt.",
    taken: "Dieser Name ist vergeben.",
    too_large: "Das ist zu lang.",
    too_many: "Die Höchstzahl ist erreicht.",
    invite_invalid: "Diese Einladung ist abgelaufen oder verbraucht.",
    rate_limited: "Zu viele Anfragen. Versuche es gleich noch einmal.",
    overloaded: "Der Server ist ausgelastet. Versuche es gleich noch einmal.",
    unavailable: "Der Server ist gerade nicht verfügbar. Versuche es gleich noch einmal.",
  },
  messageReasons: {
    invalid: "Der Server kann diese Nachricht nicht lesen.",
    unsupported: "Dieser Server kennt diese Art von Nachricht nicht.",
    locked: "Dieses Gerät hatte deine Schlüssel zu dem Zeitpunkt nicht.",
    no_access: "Dieses Gerät hatte die Schlüssel des Raums zu dem Zeitpunkt nicht.",
    storage_failed:
      "Dieser Browser konnte nicht lesen oder speichern, was er zum Verschlüsseln braucht. Gib Speicherplatz frei, oder kopiere den Text und lade die Seite neu.",
  },
  fileReasons: {
    file_gone: "Die Datei ist nicht mehr in diesem Browser. Wähle sie noch einmal aus.",
    infected: "Der Virenscanner hat etwas gefunden.",
    no_space: "Für die Datei ist kein Platz mehr.",
    too_many: "Du hast zu viele Dateien oder unfertige Uploads.",
    too_large: "Die Datei ist zu groß für den Server oder seinen Virenscanner, oder es ist kein Platz für sie.",
    type: "Dateien dieser Art sind nicht erlaubt.",
  },
};

function sentence(what: Happening, from: string, name: Names, isNamed: boolean): string {
  const who = isNamed ? name(from) : "Jemand";
  switch (what.type) {
    case "remark":
      return what.text();
    case "created":
      return `${who} hat den Raum angelegt`;
    case "deleted":
      return `${who} hat den Raum gelöscht`;
    case "archived":
      return what.isArchived ? `${who} hat den Raum archiviert` : `${who} hat den Raum aus dem Archiv geholt`;
    case "closed":
      return `${who} hat die Unterhaltung ${what.isArchived ? "geschlossen" : "wieder geöffnet"}`;
    case "renamed":
      return `${who} hat den Raum „${what.name}“ genannt`;
    case "topic":
      return what.topic ? `${who} hat das Thema festgelegt: ${what.topic}` : `${who} hat das Thema entfernt`;
    case "pin":
      return `${who} hat eine Nachricht ${what.isPinned ? "angeheftet" : "abgelöst"}`;
    case "reason":
      return `Grund: ${what.reason}`;
    case "permissions":
      return `${who} hat die Berechtigungen des Raums geändert`;
    case "settings":
      return `${who} hat die Einstellungen des Raums geändert`;
    case "membership":
      return membership(what, from, name, isNamed);
  }
}

function membership(what: Happening & { type: "membership" }, from: string, name: Names, isNamed: boolean): string {
  const whom = name(what.user);
  const by = what.user === from ? "" : ` von ${name(from)}`;
  if (what.authority) {
    const who =
      what.authority === "operator"
        ? "Der Betreiber des Servers"
        : isNamed
          ? `${name(from)}, Admin dieses Servers,`
          : "Ein Admin dieses Servers";
    const role = what.role === "member" ? "Mitglied" : what.role === "admin" ? "Admin" : "Besitzer";
    if (what.change === "role") return `${who} hat ${what.user === from ? "sich selbst" : whom} zum ${role} dieses Raums gemacht`;
    if (what.change === "kicked" && by) return `${who} hat ${whom} entfernt`;
    if (what.change === "joined") return `${who} hat ${by ? whom : "sich selbst"} hinzugefügt`;
  }
  switch (what.change) {
    case "joined":
      return `${whom} ist beigetreten`;
    case "left":
      return `${whom} ist gegangen`;
    case "invited":
      return `${name(from)} hat ${whom} eingeladen`;
    case "kicked":
      return `${whom} wurde${by} entfernt`;
    case "banned":
      return `${whom} wurde${by} verbannt`;
    case "unbanned":
      return `Der Bann von ${whom} wurde${by} aufgehoben`;
    case "muted":
      return `${whom} wurde${by} stummgeschaltet`;
    case "unmuted":
      return `${whom} ist nicht mehr stummgeschaltet`;
    case "role":
      return what.role === "owner"
        ? `Der Raum gehört jetzt auch ${whom}`
        : `${whom} ist jetzt ${what.role === "admin" ? "Admin" : "Mitglied"}`;
    default:
      return `${whom}: ${String(what.change)}`;
  }
}

/** The texts of encrypted rooms. They are loaded with their code. */
import { inLanguage } from "../lib/settings/language.svelte.js";

const en = {
  // Switching on
  title: "Encryption (beta)",
  encrypted: "Encrypted",
  encryptHelp: "Only members can read new messages; the server can't. Earlier messages stay unencrypted. You can't switch this off again.",
  whoGetsKeys: "Who can read along",
  tooMany: (most: number) => `An encrypted room can have at most ${most} people.`,
  switchOn: "Switch on for good",
  notEncrypted: "This room is not encrypted.",
  limits: {
    files: "Files are encrypted, too, so the server can't check them for viruses. It sees how large they are.",
    search: "Search runs on your device, so it takes longer to find old messages.",
    notifications: "While the app is closed, notifications don't show what a message says.",
    webhooks: "Other services can't post or receive messages through webhooks.",
    previews: "Links get no previews: the server would see them.",
    commands: "Commands that programs answer don't work: the server would read them.",
    reports: "A member who reports a message shows it, with its files, to the server's administrators.",
    oldClients: "Apps without encryption can neither read nor write here.",
  },
  goodToKnow: "Good to know",
  essentials: [
    "Everybody gets a recovery code. If you lose it and all your devices, you may lose your messages: signing in again can't bring them back.",
    "Links get no previews, webhooks don't work, and notifications have no text while the app is closed.",
    "This is a beta: no outside expert has checked this encryption yet.",
  ],
  moreDetails: "What else changes, and what is not protected",
  caveats: [
    "The server still sees the room's name, topic and members, who writes when, and who is mentioned.",
    "This web app comes from the server. Whoever controls that could change the app to read along.",
  ],
  askForward: {
    title: "Forward without encryption?",
    text: "That room is not encrypted, so the server and everybody who may read that room can read this message and its files there.",
    act: "Forward",
  },

  // Reports
  reveals: "What this report reveals",
  version: (number: number) => `Version ${number}`,
  wasNotEncrypted: "not encrypted, so the server can read it already",
  withCards: "With all that its cards say.",
  revealsOnlyThis:
    "These administrators and the server's operator can then read this, with proof of who wrote it. All other messages stay encrypted.",
  revealsFiles: "The server's administrators and its operator can also open these files.",
  revealsNothing: "This device can't open the message, so the report does not include its text.",
  reasonIsReadable: "Your reason is not encrypted.",

  // The recovery code
  recoveryCode: "Recovery code",
  yourCode: "Your recovery code",
  codeHelp:
    "It opens your encrypted messages when you have no signed-in device left. Signing in alone can't do that. Keep it in a password manager or on paper.",
  codeOnce: "Once you have saved it, it is never shown again. Give it to nobody.",
  codeSaved: "I have saved it",
  eviction:
    "If you don't open this page for seven days, this browser deletes its data. You then need your recovery code or another device to read encrypted rooms.",
  safePlaces: {
    homeScreen: "To avoid that, choose “Share”, then “Add to Home Screen”, and unlock the app there.",
    dock: "To avoid that, choose “File”, then “Add to Dock”, and unlock the app there.",
  },
  evictionNoted: "Got it",
  codeUnsaved: "You have not saved your recovery code yet.",
  codeElsewhere:
    "You have not saved your recovery code yet. The device on which you set up encryption shows it. If that device is gone, get a new code.",
  showCode: "Show recovery code",
  lostCode: "I have lost my recovery code",
  askReset: {
    title: "Start over with a new recovery code?",
    text: "The old code stops working. This device keeps its earlier messages. In each encrypted room somebody has to let you in again, and you have to unlock your other devices again.",
    act: "Get a new code",
  },
  askResetLocked: {
    title: "Start over with a new recovery code?",
    text: "In each encrypted room somebody has to let you in again. Your earlier messages stay hidden, unless a member checks that it is really you and shares them. Do this only if you can't find the code or another device.",
    act: "Get a new code",
  },

  // New devices
  isEncrypted: "This room is encrypted",
  needsKeys: "To read and write here, set up encryption once. That takes a moment, and gives you a recovery code to keep.",
  setUp: "Set up encryption",
  hasKeys: "This device is unlocked: it can read your encrypted messages.",
  locked: "This device can't read your encrypted messages yet. Unlock it once, with another device or your recovery code.",
  deviceReads: "Can read your encrypted messages",
  deviceIsLocked: "Not unlocked for encrypted messages",
  unlock: "Unlock this device",
  withDevice: "Another device",
  withDeviceHelp: "You type six digits on a device that shows your encrypted messages.",
  askDevice: "Ask my other device",
  startOver: "Start over",
  openThere: "Open Rookery on your other device, and choose “Confirm device” there. It appears within a few seconds.",
  typeThere: "Type these digits on your other device:",
  askAccepted: "Does your other device say that it has accepted the digits? If not, start over.",
  wasAccepted: "Yes, it has accepted them",
  withCodeHelp: "It is the code that you saved when you set up encryption.",
  useCode: "Use recovery code",
  haveNeither: "I have neither",
  newDevice: "New device",
  deviceAsks: "A new device asks to read your encrypted messages. Confirm it only if you have just signed in there.",
  confirmDevice: "Confirm device",
  approveHelp:
    "Type the digits that your new device shows. It can then read all your encrypted messages, so never type digits that somebody else tells you.",
  sixDigits: "Six digits",
  digitsAccepted: "The digits are accepted. Finish on your new device.",
  done: "Done",

  // Signing out
  askLastSignOut: {
    title: "Do you have your recovery code?",
    text: "After this, none of your devices can read your encrypted messages. You will need your recovery code to get them back.",
    act: "Sign out",
  },
  askSignOutWithCode: {
    title: "Do you have your recovery code?",
    text: "Only this device can show it, and signing out deletes it.",
    act: "Sign out",
  },
  askLastPassword: {
    title: "Do you have your recovery code?",
    text: "A new password signs out your other devices, and this one can't read your encrypted messages yet. Unlock it first, or you will need your recovery code.",
    act: "Change password",
  },
  askPasswordWithCode: {
    title: "Do you have your recovery code?",
    text: "A new password signs out your other devices, also the only one that can show the code.",
    act: "Change password",
  },
  askSignOutWhileLocked: {
    title: "Sign it out before unlocking this device?",
    text: "It may be the last device that can read your encrypted messages. If it was stolen, unlock this one with your recovery code first: only then can you lock the thief out for good.",
    act: "Sign out",
  },
  signOutDevice: "Sign out an unlocked device",
  signOutHelp: "It won't be able to read what is written from now on. What it has received stays readable for whoever has it.",
  signOutCodeHelp: "Needed only if the device is lost or stolen: with the code, whoever has the device is locked out for good.",
  signedOutIn: (done: number, rooms: number) => `Signed out in ${done} of ${rooms} ${rooms === 1 ? "room" : "rooms"}.`,
  restLater: "In the other rooms it is removed before anybody writes the next message.",
  ifStolen: "Was the device stolen? With help from the server's operator, the thief could get back in. A new recovery code prevents that.",

  // In a room
  cantStart: "Encrypted messages can't be shown right now.",
  waitsForMember: (names: string) =>
    `You are waiting for ${names} to open Rookery and let you in. Then the room opens here by itself. They may first ask you whether it is really you. You can close this page.`,
  anotherMember: "another member",
  nobodyIsLeft: "Nobody is left who could let you in. You can restart the encryption to write here again.",
  nobodyCan: "Nobody can let me in",
  restart: "Restart encryption",
  restartHelp:
    "This lets you write here again, but messages that you can't read now may stay hidden from you for good. The others may be asked whether it was really you. If a member can still let you in, wait for that instead.",
  unconfirmed: (names: string) =>
    `The encryption of this room was restarted, and this device can't tell whether these people are who they seem to be: ${names}. Ask them in person or in a call whether they have started over.`,
  goOnWith: "It is really them",
  goOnWithout: "Restart without them",
  cantOpen: {
    locked: "Something written here is hidden until you unlock this device.",
    notLetIn: "Something written here is hidden, because you have not been let in yet.",
    loading: "Something written here is still being opened. If it does not appear, check your connection.",
    awaitsMember: "Something written here can't be opened on this device yet. It appears as soon as another member opens Rookery.",
    beforeNewCode:
      "Messages from before you were let in again are hidden. A member can share them after you have compared safety numbers under “Encrypted”.",
    beforeJoining: "Messages from before you were let in are not shared with you. Ask a member if you need to know what they say.",
  },
  withoutKeys: (names: string) =>
    `Not set up for encryption yet: ${names}. They are asked to do that when they open this room. After that, a member who has Rookery open can let them in.`,
  unlisted: (names: string) =>
    `Can read this room, but is not in its list of members: ${names}. Write nothing confidential until you know why.`,
  notJoined: (names: string) => `Can read this room, but has not joined it: ${names}. An administrator can see who is invited.`,
  waits: (name: string) => `${name} waits to be let in.`,
  hasNewKeys: (name: string) => `${name} has set up encryption again, and waits to be let in.`,
  letIn: "Let in",
  askLetIn: (name: string) => `Let ${name} in?`,
  letInNewKeys:
    "This happens when people lose their recovery code, but also when somebody poses as them. So first ask them in person or in a call. They can then read only new messages. To share earlier ones, compare safety numbers under “Encrypted” afterwards.",
  letInWithHistory: "They can then read this room, also its earlier messages. Let in only people whom you expect.",
  letInFromNow: "They can then read what is written from now on. Let in only people whom you expect.",
  switchedOn: (name: string) => `${name} switched on encryption`,
  restarted: (name: string) => `${name} restarted encryption`,
  hasLetIn: (name: string, names: string) => `${name} let ${names} in`,
  rejected: (name: string) =>
    `A message is hidden, because it may be forged or damaged. Ask ${name} whether it was theirs, and to send it again.`,
  outOfPlace: (name: string) =>
    `Messages may be missing or out of order here: ${name} saw other ones than you do. Ask if something makes no sense.`,

  // Who can read a room
  whoHasKeys: "Who can read this room",
  peopleLater: "You see that once this device can read the room.",
  standings: {
    member: "Can read the messages",
    without_history: "Can't read earlier messages: compare safety numbers to share them",
    no_keys: "Has not set up encryption yet",
    waiting: "Waits to be let in",
    new_keys: "Has set up encryption again, and waits to be let in",
    unconfirmed: "May be somebody else: ask in person or in a call",
  },
  invited: "invited",
  verified: "safety number compared",
  notListed: "Not in the list of members. An administrator can see whether they are invited.",
  safetyNumber: "Safety number",
  safetyNumberWith: (name: string) => `Safety number with ${name}`,
  compareHelp: (name: string) =>
    `This number shows that you really write with ${name}. Compare it with the one that they see for you: in person or in a call, not in this chat.`,
  ifDifferent: "If they differ, somebody may be reading along. Write nothing confidential here then.",
  numbersMatch: "The numbers match",
  shareHistory: "Share earlier messages",

  // By error code
  reasons: {
    encrypted: "That does not work in an encrypted room.",
    locked: "Unlock this device first.",
    no_access: "A member has to let you in first.",
    no_library: "This server was installed without encryption. Tell its operator.",
    no_storage: "Encryption works only if the address of this page begins with https://. Tell the server's operator.",
    mistyped_code: "The recovery code has a typing error.",
    wrong_code: "This is not your current recovery code. If you have several, try the newest.",
    wrong_number: "The numbers don't match. Check them, or start over.",
  },
};

const de: typeof en = {
  title: "Verschlüsselung (Beta)",
  encrypted: "Verschlüsselt",
  encryptHelp:
    "Neue Nachrichten können nur Mitglieder lesen; der Server kann es nicht. Frühere Nachrichten bleiben unverschlüsselt. Das lässt sich nicht wieder ausschalten.",
  whoGetsKeys: "Wer mitlesen kann",
  tooMany: (most) => `Ein verschlüsselter Raum kann höchstens ${most} Personen haben.`,
  switchOn: "Dauerhaft einschalten",
  notEncrypted: "Dieser Raum ist nicht verschlüsselt.",
  limits: {
    files: "Auch Dateien werden verschlüsselt. Der Server kann sie deshalb nicht auf Viren prüfen. Er sieht, wie groß sie sind.",
    search: "Die Suche läuft auf deinem Gerät. Alte Nachrichten zu finden dauert deshalb länger.",
    notifications: "Solange die App geschlossen ist, zeigen Benachrichtigungen nicht, was in einer Nachricht steht.",
    webhooks: "Andere Dienste können über Webhooks keine Nachrichten senden oder empfangen.",
    previews: "Links bekommen keine Vorschau: Der Server würde sie sehen.",
    commands: "Befehle, auf die Programme antworten, gehen nicht: Der Server würde sie lesen.",
    reports: "Wer eine Nachricht meldet, zeigt sie samt ihren Dateien der Administration des Servers.",
    oldClients: "Apps ohne Verschlüsselung können hier weder lesen noch schreiben.",
  },
  goodToKnow: "Gut zu wissen",
  essentials: [
    "Alle bekommen einen Wiederherstellungscode. Verlierst du ihn und alle deine Geräte, sind deine Nachrichten womöglich weg: Eine neue Anmeldung holt sie nicht zurück.",
    "Links bekommen keine Vorschau, Webhooks funktionieren nicht, und Benachrichtigungen haben bei geschlossener App keinen Text.",
    "Das ist eine Beta: Unabhängige Fachleute haben diese Verschlüsselung noch nicht geprüft.",
  ],
  moreDetails: "Was sich sonst ändert und was nicht geschützt ist",
  caveats: [
    "Der Server sieht weiterhin Name, Thema und Mitglieder des Raums, wer wann schreibt und wer erwähnt wird.",
    "Diese Web-App kommt vom Server. Wer ihn kontrolliert, könnte die App ändern, um mitzulesen.",
  ],
  askForward: {
    title: "Unverschlüsselt weiterleiten?",
    text: "Jener Raum ist nicht verschlüsselt. Der Server und alle, die ihn lesen dürfen, können diese Nachricht und ihre Dateien dort lesen.",
    act: "Weiterleiten",
  },

  reveals: "Was diese Meldung offenlegt",
  version: (number) => `Fassung ${number}`,
  wasNotEncrypted: "unverschlüsselt, der Server kann sie schon lesen",
  withCards: "Mit allem, was auf ihren Karten steht.",
  revealsOnlyThis:
    "Diese Administratoren und der Betreiber des Servers können das dann lesen, mit einem Beleg, von wem es stammt. Alle anderen Nachrichten bleiben verschlüsselt.",
  revealsFiles: "Die Administratoren und der Betreiber des Servers können auch diese Dateien öffnen.",
  revealsNothing: "Dieses Gerät kann die Nachricht nicht öffnen. Die Meldung enthält ihren Text deshalb nicht.",
  reasonIsReadable: "Deine Begründung wird nicht verschlüsselt.",

  recoveryCode: "Wiederherstellungscode",
  yourCode: "Dein Wiederherstellungscode",
  codeHelp:
    "Er öffnet deine verschlüsselten Nachrichten, wenn du kein angemeldetes Gerät mehr hast. Die Anmeldung allein kann das nicht. Bewahre ihn in einem Passwortmanager oder auf Papier auf.",
  codeOnce: "Sobald du ihn gesichert hast, wird er nie wieder angezeigt. Gib ihn niemandem.",
  codeSaved: "Ich habe ihn gesichert",
  eviction:
    "Wenn du diese Seite sieben Tage nicht öffnest, löscht dieser Browser ihre Daten. Für verschlüsselte Räume brauchst du dann deinen Wiederherstellungscode oder ein anderes Gerät.",
  safePlaces: {
    homeScreen: "Um das zu vermeiden, wähle „Teilen“, dann „Zum Home-Bildschirm“, und entsperre die App dort.",
    dock: "Um das zu vermeiden, wähle „Ablage“, dann „Zum Dock hinzufügen“, und entsperre die App dort.",
  },
  evictionNoted: "Verstanden",
  codeUnsaved: "Du hast deinen Wiederherstellungscode noch nicht gesichert.",
  codeElsewhere:
    "Du hast deinen Wiederherstellungscode noch nicht gesichert. Das Gerät, auf dem du die Verschlüsselung eingerichtet hast, zeigt ihn. Hast du es nicht mehr, hol dir einen neuen Code.",
  showCode: "Wiederherstellungscode zeigen",
  lostCode: "Wiederherstellungscode verloren",
  askReset: {
    title: "Mit neuem Wiederherstellungscode neu beginnen?",
    text: "Der alte Code gilt dann nicht mehr. Dieses Gerät behält seine früheren Nachrichten. In jedem verschlüsselten Raum muss dich jemand wieder hereinlassen, und du musst deine anderen Geräte neu entsperren.",
    act: "Neuen Code holen",
  },
  askResetLocked: {
    title: "Mit neuem Wiederherstellungscode neu beginnen?",
    text: "In jedem verschlüsselten Raum muss dich jemand wieder hereinlassen. Deine früheren Nachrichten bleiben verborgen, außer ein Mitglied prüft, dass du es wirklich bist, und teilt sie. Tu das nur, wenn du weder den Code noch ein anderes Gerät findest.",
    act: "Neuen Code holen",
  },

  isEncrypted: "Dieser Raum ist verschlüsselt",
  needsKeys:
    "Um hier zu lesen und zu schreiben, richte einmal die Verschlüsselung ein. Das dauert einen Moment, und du bekommst einen Wiederherstellungscode zum Aufbewahren.",
  setUp: "Verschlüsselung einrichten",
  hasKeys: "Dieses Gerät ist entsperrt: Es kann deine verschlüsselten Nachrichten lesen.",
  locked:
    "Dieses Gerät kann deine verschlüsselten Nachrichten noch nicht lesen. Entsperre es einmal, mit einem anderen Gerät oder deinem Wiederherstellungscode.",
  deviceReads: "Kann deine verschlüsselten Nachrichten lesen",
  deviceIsLocked: "Nicht für verschlüsselte Nachrichten entsperrt",
  unlock: "Gerät entsperren",
  withDevice: "Ein anderes Gerät",
  withDeviceHelp: "Du tippst sechs Ziffern auf einem Gerät ein, das deine verschlüsselten Nachrichten zeigt.",
  askDevice: "Mein anderes Gerät fragen",
  startOver: "Neu beginnen",
  openThere: "Öffne Rookery auf deinem anderen Gerät und wähle dort „Gerät bestätigen“. Das erscheint nach einigen Sekunden.",
  typeThere: "Tippe diese Ziffern auf deinem anderen Gerät ein:",
  askAccepted: "Zeigt dein anderes Gerät, dass es die Ziffern angenommen hat? Wenn nicht, beginne neu.",
  wasAccepted: "Ja, es hat sie angenommen",
  withCodeHelp: "Das ist der Code, den du beim Einrichten der Verschlüsselung gesichert hast.",
  useCode: "Wiederherstellungscode verwenden",
  haveNeither: "Ich habe beides nicht",
  newDevice: "Neues Gerät",
  deviceAsks: "Ein neues Gerät möchte deine verschlüsselten Nachrichten lesen. Bestätige es nur, wenn du dich dort gerade angemeldet hast.",
  confirmDevice: "Gerät bestätigen",
  approveHelp:
    "Tippe die Ziffern ein, die dein neues Gerät zeigt. Es kann dann alle deine verschlüsselten Nachrichten lesen. Tippe deshalb nie Ziffern ein, die dir jemand anderes nennt.",
  sixDigits: "Sechs Ziffern",
  digitsAccepted: "Die Ziffern sind angenommen. Mach auf deinem neuen Gerät weiter.",
  done: "Fertig",

  askLastSignOut: {
    title: "Hast du deinen Wiederherstellungscode?",
    text: "Danach kann keines deiner Geräte mehr deine verschlüsselten Nachrichten lesen. Du brauchst dann deinen Wiederherstellungscode, um sie zurückzubekommen.",
    act: "Abmelden",
  },
  askSignOutWithCode: {
    title: "Hast du deinen Wiederherstellungscode?",
    text: "Nur dieses Gerät kann ihn zeigen, und das Abmelden löscht ihn.",
    act: "Abmelden",
  },
  askLastPassword: {
    title: "Hast du deinen Wiederherstellungscode?",
    text: "Ein neues Passwort meldet deine anderen Geräte ab, und dieses kann deine verschlüsselten Nachrichten noch nicht lesen. Entsperre es zuerst, sonst brauchst du deinen Wiederherstellungscode.",
    act: "Passwort ändern",
  },
  askPasswordWithCode: {
    title: "Hast du deinen Wiederherstellungscode?",
    text: "Ein neues Passwort meldet deine anderen Geräte ab, auch das einzige, das den Code zeigen kann.",
    act: "Passwort ändern",
  },
  askSignOutWhileLocked: {
    title: "Abmelden, bevor dieses Gerät entsperrt ist?",
    text: "Es ist vielleicht das letzte Gerät, das deine verschlüsselten Nachrichten lesen kann. Wurde es gestohlen, entsperre zuerst dieses mit deinem Wiederherstellungscode: Nur dann kannst du den Dieb endgültig aussperren.",
    act: "Abmelden",
  },
  signOutDevice: "Entsperrtes Gerät abmelden",
  signOutHelp: "Es kann dann nicht lesen, was ab jetzt geschrieben wird. Was es schon empfangen hat, bleibt für den lesbar, der es hat.",
  signOutCodeHelp: "Nur nötig, wenn das Gerät verloren oder gestohlen ist: Mit dem Code ist, wer das Gerät hat, endgültig ausgesperrt.",
  signedOutIn: (done, rooms) => `In ${done} von ${rooms} ${rooms === 1 ? "Raum" : "Räumen"} abgemeldet.`,
  restLater: "Aus den übrigen Räumen wird es entfernt, bevor jemand die nächste Nachricht schreibt.",
  ifStolen:
    "Wurde das Gerät gestohlen? Mit Hilfe des Serverbetreibers käme der Dieb wieder herein. Ein neuer Wiederherstellungscode verhindert das.",

  cantStart: "Verschlüsselte Nachrichten lassen sich gerade nicht anzeigen.",
  waitsForMember: (names) =>
    `Du wartest darauf, dass ${names} Rookery öffnet und dich hereinlässt. Dann öffnet sich der Raum hier von selbst. Vielleicht wirst du vorher gefragt, ob du es wirklich bist. Du kannst diese Seite schließen.`,
  anotherMember: "ein anderes Mitglied",
  nobodyIsLeft:
    "Es ist niemand mehr da, der dich hereinlassen könnte. Du kannst die Verschlüsselung neu starten, um hier wieder zu schreiben.",
  nobodyCan: "Niemand kann mich hereinlassen",
  restart: "Verschlüsselung neu starten",
  restartHelp:
    "Damit kannst du hier wieder schreiben, aber Nachrichten, die du jetzt nicht lesen kannst, bleiben dir womöglich für immer verborgen. Die anderen werden vielleicht gefragt, ob das wirklich du warst. Kann dich noch ein Mitglied hereinlassen, warte lieber darauf.",
  unconfirmed: (names) =>
    `Die Verschlüsselung dieses Raums wurde neu gestartet, und dieses Gerät kann nicht erkennen, ob diese Personen echt sind: ${names}. Frage sie persönlich oder am Telefon, ob sie neu begonnen haben.`,
  goOnWith: "Sie sind es wirklich",
  goOnWithout: "Ohne sie neu starten",
  cantOpen: {
    locked: "Etwas, das hier geschrieben wurde, ist verborgen, bis du dieses Gerät entsperrst.",
    notLetIn: "Etwas, das hier geschrieben wurde, ist verborgen, weil du noch nicht hereingelassen wurdest.",
    loading: "Etwas, das hier geschrieben wurde, wird noch geöffnet. Erscheint es nicht, prüfe deine Verbindung.",
    awaitsMember:
      "Etwas, das hier geschrieben wurde, lässt sich auf diesem Gerät noch nicht öffnen. Es erscheint, sobald ein anderes Mitglied Rookery öffnet.",
    beforeNewCode:
      "Nachrichten aus der Zeit, bevor du wieder hereingelassen wurdest, sind verborgen. Ein Mitglied kann sie teilen, nachdem ihr unter „Verschlüsselt“ die Sicherheitsnummer verglichen habt.",
    beforeJoining:
      "Nachrichten aus der Zeit, bevor du hereingelassen wurdest, werden nicht mit dir geteilt. Frage ein Mitglied, wenn du ihren Inhalt brauchst.",
  },
  withoutKeys: (names) =>
    `Verschlüsselung noch nicht eingerichtet: ${names}. Die Aufforderung dazu erscheint beim Öffnen dieses Raums. Danach kann ein Mitglied, das Rookery geöffnet hat, die Person hereinlassen.`,
  unlisted: (names) =>
    `Kann diesen Raum lesen, steht aber nicht in der Mitgliederliste: ${names}. Schreibe nichts Vertrauliches, bis du den Grund kennst.`,
  notJoined: (names) => `Kann diesen Raum lesen, ist aber nicht beigetreten: ${names}. Wer den Raum verwaltet, sieht die Einladungen.`,
  waits: (name) => `${name} wartet darauf, hereingelassen zu werden.`,
  hasNewKeys: (name) => `${name} hat die Verschlüsselung neu eingerichtet und wartet darauf, hereingelassen zu werden.`,
  letIn: "Hereinlassen",
  askLetIn: (name) => `${name} hereinlassen?`,
  letInNewKeys:
    "Das passiert, wenn jemand den Wiederherstellungscode verloren hat, aber auch, wenn sich jemand als diese Person ausgibt. Frage deshalb zuerst persönlich oder am Telefon nach. Die Person kann dann nur neue Nachrichten lesen. Um frühere zu teilen, vergleicht danach unter „Verschlüsselt“ die Sicherheitsnummer.",
  letInWithHistory: "Die Person kann dann diesen Raum lesen, auch frühere Nachrichten. Lass nur herein, wen du erwartest.",
  letInFromNow: "Die Person kann dann lesen, was ab jetzt geschrieben wird. Lass nur herein, wen du erwartest.",
  switchedOn: (name) => `${name} hat die Verschlüsselung eingeschaltet`,
  restarted: (name) => `${name} hat die Verschlüsselung neu gestartet`,
  hasLetIn: (name, names) => `${name} hat ${names} hereingelassen`,
  rejected: (name) =>
    `Eine Nachricht ist ausgeblendet, weil sie gefälscht oder beschädigt sein könnte. Frage ${name} danach, und bitte darum, sie noch einmal zu senden.`,
  outOfPlace: (name) =>
    `Hier könnten Nachrichten fehlen oder vertauscht sein: ${name} hat andere gesehen als du. Frage nach, wenn etwas keinen Sinn ergibt.`,

  whoHasKeys: "Wer diesen Raum lesen kann",
  peopleLater: "Das siehst du, sobald dieses Gerät den Raum lesen kann.",
  standings: {
    member: "Kann die Nachrichten lesen",
    without_history: "Kann frühere Nachrichten nicht lesen: Vergleicht zum Teilen die Sicherheitsnummer",
    no_keys: "Hat die Verschlüsselung noch nicht eingerichtet",
    waiting: "Wartet darauf, hereingelassen zu werden",
    new_keys: "Hat die Verschlüsselung neu eingerichtet und wartet darauf, hereingelassen zu werden",
    unconfirmed: "Könnte jemand anderes sein: Frage persönlich oder am Telefon nach",
  },
  invited: "eingeladen",
  verified: "Sicherheitsnummer verglichen",
  notListed: "Nicht in der Mitgliederliste. Wer den Raum verwaltet, sieht, ob die Person eingeladen ist.",
  safetyNumber: "Sicherheitsnummer",
  safetyNumberWith: (name) => `Sicherheitsnummer mit ${name}`,
  compareHelp: (name) =>
    `Diese Nummer zeigt, dass du wirklich mit ${name} schreibst. Vergleiche sie mit der Nummer, die ${name} für dich sieht: persönlich oder am Telefon, nicht in diesem Chat.`,
  ifDifferent: "Unterscheiden sie sich, liest vielleicht jemand mit. Schreibe hier dann nichts Vertrauliches.",
  numbersMatch: "Sie stimmen überein",
  shareHistory: "Frühere Nachrichten teilen",

  reasons: {
    encrypted: "Das geht in einem verschlüsselten Raum nicht.",
    locked: "Entsperre zuerst dieses Gerät.",
    no_access: "Ein Mitglied muss dich zuerst hereinlassen.",
    no_library: "Dieser Server wurde ohne Verschlüsselung installiert. Sag seinem Betreiber Bescheid.",
    no_storage:
      "Verschlüsselung funktioniert nur, wenn die Adresse dieser Seite mit https:// beginnt. Sag dem Betreiber des Servers Bescheid.",
    mistyped_code: "Der Wiederherstellungscode enthält einen Tippfehler.",
    wrong_code: "Das ist nicht dein aktueller Wiederherstellungscode. Wenn du mehrere hast, versuche den neuesten.",
    wrong_number: "Die Zahlen stimmen nicht überein. Prüfe sie, oder beginne neu.",
  },
};

/** What does not work in encrypted rooms. */
export type Feature = keyof typeof en.limits;

export const encryptionTexts = inLanguage({ en, de });

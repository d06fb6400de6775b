/** The texts for claiming an imported account, and for downloading one's own data. */
import { inLanguage } from "../lib/settings/language.svelte.js";

const en = {
  claimTitle: "Take over your account",
  claimLead: (name: string) => `Welcome, ${name}. Your rooms and messages have moved here.`,
  claimName: "Your user name",
  claim: "Take over account",
  claimWith: (provider: string) => `Use ${provider} instead of a password`,
  claimInvalid: "This link has expired or was already used. If you have used it, sign in. Otherwise ask an administrator for a new one.",
  claimSignedIn: (name: string) => `You are signed in as ${name}. Sign out, and open the link again.`,
  ownData: "Your data",
  ownDataHelp:
    "A zip archive with your profile, and the messages and files that you have sent. It leaves out encrypted messages, which the server can't read.",
  download: "Download my data",
  downloadBegun: "The download has begun. With many messages, it takes some minutes.",
};

const de: typeof en = {
  claimTitle: "Übernimm dein Konto",
  claimLead: (name) => `Willkommen, ${name}. Deine Räume und Nachrichten sind hierher umgezogen.`,
  claimName: "Dein Benutzername",
  claim: "Konto übernehmen",
  claimWith: (provider) => `${provider} statt eines Passworts benutzen`,
  claimInvalid:
    "Dieser Link ist abgelaufen oder wurde schon benutzt. Wenn du ihn benutzt hast, melde dich an. Bitte sonst die Administration um einen neuen.",
  claimSignedIn: (name) => `Du bist als ${name} angemeldet. Melde dich ab und öffne den Link noch einmal.`,
  ownData: "Deine Daten",
  ownDataHelp:
    "Ein Zip-Archiv mit deinem Profil und den Nachrichten und Dateien, die du gesendet hast. Verschlüsselte Nachrichten fehlen, weil der Server sie nicht lesen kann.",
  download: "Meine Daten herunterladen",
  downloadBegun: "Der Download hat begonnen. Bei vielen Nachrichten dauert er einige Minuten.",
};

export const words = inLanguage({ en, de });

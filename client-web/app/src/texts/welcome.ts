/** The texts of the welcome and of invitation links to the server. They are loaded with these. */
import { inLanguage } from "../lib/settings/language.svelte.js";

const en = {
  welcome: (server: string, name: string) => `Welcome to ${server}, ${name}!`,
  dismiss: "Dismiss the welcome",
  isDone: " (done)",
  picture: { title: "Add your picture", help: "It shows others at a glance who is writing." },
  colleagues: { title: "Meet your colleagues", help: "Look somebody up by name, and say hello." },
  notifications: { title: "Get notified", help: "Of mentions and direct messages, on this device." },
  findPeople: "Find people",
  linkHelp: (server: string) => `Everybody who has this link can create an account on ${server}.`,
  linkWorks: (until: string, people: number | undefined) => `Valid until ${until}${people ? `, for up to ${people} people` : ""}.`,
  copyYourself: "The link is selected: copy it yourself.",
  onlyThisComputer: "This link works only on this computer. For colleagues elsewhere, the server needs an address that they can reach.",
};

const de: typeof en = {
  welcome: (server, name) => `Willkommen bei ${server}, ${name}!`,
  dismiss: "Begrüßung ausblenden",
  isDone: " (erledigt)",
  picture: { title: "Zeig dein Bild", help: "So sehen andere auf einen Blick, wer schreibt." },
  colleagues: { title: "Triff dein Team", help: "Such jemanden nach Namen und sag Hallo." },
  notifications: { title: "Benachrichtigungen", help: "Bei Erwähnungen und Direktnachrichten, auf diesem Gerät." },
  findPeople: "Suchen",
  linkHelp: (server) => `Wer diesen Link hat, kann bei ${server} ein Konto anlegen.`,
  linkWorks: (until, people) => `Gültig bis ${until}${people ? `, für bis zu ${people} Personen` : ""}.`,
  copyYourself: "Der Link ist markiert: Kopiere ihn selbst.",
  onlyThisComputer:
    "Dieser Link funktioniert nur auf diesem Computer. Für alle anderen braucht der Server eine Adresse, die sie erreichen können.",
};

export const welcomeTexts = inLanguage({ en, de });

/** The texts of the search in encrypted rooms. They are loaded with its code. */
import { inLanguage } from "../lib/settings/language.svelte.js";

const messages = (count: number): string => `${count.toLocaleString("en")} ${count === 1 ? "message" : "messages"}`;

const en = {
  encryptedRooms: "Encrypted rooms",
  onDevice: "searched on this device, without sending your words.",
  searched: (count: number) => `Searched ${messages(count)} so far.`,
  searchedSince: (count: number, when: string) => `Searched ${messages(count)}, back to ${when}.`,
  searchedAll: (count: number) => `Searched ${messages(count)}. There are no older ones.`,
  unreadable: (count: number) => `Left out ${messages(count)} that this device can't open. The room says why.`,
  isFull: "This device can't search more at once. If you search in several rooms, choose one with “In…”.",
  cantLoad: "Some messages could not be loaded.",
  goBack: "Search older messages",
  loading: "Loading messages",
  stop: "Stop",
  otherRooms: "Rooms without encryption",
  onRequest: "not searched until you ask, because the server has to see your words for that.",
  onEnter: "searched when you press Enter, which sends your words to the server.",
  askServer: "Search these rooms",
  always: "Always search them as I type, unless an encrypted room is open or chosen",
  wasSent: "searched on the server, which has received these words.",
  whileTyping: "searched on the server, which receives your words as you type.",
  problems: {
    day: "Write a day like this: 2026-12-24.",
    has: "After has:, write file or link.",
    mentions: "After mentions:, write me.",
    name: "After from: and in:, write a name.",
    minus: "A minus works before words, from:, in: and has:.",
  },
};

const nachrichten = (count: number): string => `${count.toLocaleString("de")} ${count === 1 ? "Nachricht" : "Nachrichten"}`;

const de: typeof en = {
  encryptedRooms: "Verschlüsselte Räume",
  onDevice: "werden auf diesem Gerät durchsucht, ohne deine Wörter zu senden.",
  searched: (count) => `Bisher ${nachrichten(count)} durchsucht.`,
  searchedSince: (count, when) => `${nachrichten(count)} durchsucht, zurück bis ${when}.`,
  searchedAll: (count) => `${nachrichten(count)} durchsucht. Ältere gibt es nicht.`,
  unreadable: (count) => `${nachrichten(count)} ausgelassen, die dieses Gerät nicht öffnen kann. Im Raum steht, warum.`,
  isFull: "Mehr kann dieses Gerät nicht auf einmal durchsuchen. Wenn du in mehreren Räumen suchst, wähle einen mit „In …“.",
  cantLoad: "Einige Nachrichten ließen sich nicht laden.",
  goBack: "Ältere Nachrichten durchsuchen",
  loading: "Nachrichten werden geladen",
  stop: "Anhalten",
  otherRooms: "Unverschlüsselte Räume",
  onRequest: "werden erst auf deinen Wunsch durchsucht, denn dafür muss der Server deine Wörter sehen.",
  onEnter: "werden durchsucht, wenn du Enter drückst. Das sendet deine Wörter an den Server.",
  askServer: "Diese Räume durchsuchen",
  always: "Immer schon beim Tippen durchsuchen, außer wenn ein verschlüsselter Raum offen oder gewählt ist",
  wasSent: "werden auf dem Server durchsucht. Er hat diese Wörter erhalten.",
  whileTyping: "werden auf dem Server durchsucht. Er erhält deine Wörter, während du tippst.",
  problems: {
    day: "Schreibe einen Tag so: 2026-12-24.",
    has: "Schreibe nach has: file oder link.",
    mentions: "Schreibe nach mentions: me.",
    name: "Schreibe nach from: und in: einen Namen.",
    minus: "Ein Minus geht vor Wörtern, from:, in: und has:.",
  },
};

export const deviceSearchTexts = inLanguage({ en, de });

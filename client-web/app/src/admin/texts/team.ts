/** The texts of the sections "User groups" and "Emoji". */
import { inLanguage } from "../../lib/settings/language.svelte.js";
import { inEnglish, inGerman } from "./plural.js";

const en = {
  groupsHelp:
    "A message that names a group, such as @design, mentions those of its people who are in the room. A group gives no access to rooms.",
  noGroups: "There are no user groups yet.",
  newGroup: "Create a group",
  editGroup: (name: string) => `Edit @${name}`,
  name: "Name",
  groupNameHelp: "3 to 32 letters a to z and digits, with _ . or - between them.",
  groupExists: "Another group has this name.",
  description: "Description",
  members: "Members",
  memberCount: (count: number) => inEnglish(count, "member", "members"),
  addMember: "Add a person",
  mostMembers: (most: number) => `A group has at most ${most} members.`,
  inactive: (name: string) => `${name} (not active)`,
  namesake: (name: string) => `A user is called ${name}, too. In that user's rooms, @${name} mentions both. Rename the group or the user.`,
  askDeleteGroup: (name: string) => `Delete @${name}?`,
  deleteGroupEffects: ["Its people keep their accounts and rooms, and messages keep their mentions."],
  emojiHelp: "Members and guests can use these in messages and reactions. Imported reactions with the same name show them, too.",
  noEmoji: "There are no custom emoji yet.",
  addEmoji: "Add an emoji",
  emojiNameHelp: "Up to 64 letters a to z, digits, _ + and -.",
  standardName: "A standard emoji has this name.",
  picture: "Picture",
  pictureHelp: "JPEG, PNG, GIF or WebP of up to 5 MB. An animation may have 128 KB and 512 × 512 pixels.",
  pictureRefused: "This file is too large, or is no picture in one of these formats.",
  askDeleteEmoji: (name: string) => `Delete :${name}:?`,
  deleteEmojiEffects: ["Messages and reactions then show its name."],
  delete: "Delete",
};

const de: typeof en = {
  groupsHelp:
    "Eine Nachricht, die eine Gruppe wie @design nennt, erwähnt deren Leute, soweit sie im Raum sind. Eine Gruppe gibt keinen Zugang zu Räumen.",
  noGroups: "Es gibt noch keine Benutzergruppen.",
  newGroup: "Gruppe erstellen",
  editGroup: (name) => `@${name} bearbeiten`,
  name: "Name",
  groupNameHelp: "3 bis 32 Buchstaben von a bis z und Ziffern, dazwischen _ . oder -.",
  groupExists: "Eine andere Gruppe hat diesen Namen.",
  description: "Beschreibung",
  members: "Mitglieder",
  memberCount: (count) => inGerman(count, "Mitglied", "Mitglieder"),
  addMember: "Person hinzufügen",
  mostMembers: (most) => `Eine Gruppe hat höchstens ${most} Mitglieder.`,
  inactive: (name) => `${name} (nicht aktiv)`,
  namesake: (name) => `Auch ein Konto heißt ${name}. In dessen Räumen erwähnt @${name} beide. Benenne die Gruppe oder das Konto um.`,
  askDeleteGroup: (name) => `@${name} löschen?`,
  deleteGroupEffects: ["Ihre Leute behalten ihre Konten und Räume, und Nachrichten behalten ihre Erwähnungen."],
  emojiHelp:
    "Mitglieder und Gäste können sie in Nachrichten und Reaktionen verwenden. Auch importierte Reaktionen mit demselben Namen zeigen sie.",
  noEmoji: "Es gibt noch keine eigenen Emoji.",
  addEmoji: "Emoji hinzufügen",
  emojiNameHelp: "Bis zu 64 Buchstaben von a bis z, Ziffern, _ + und -.",
  standardName: "Ein Standard-Emoji hat diesen Namen.",
  picture: "Bild",
  pictureHelp: "JPEG, PNG, GIF oder WebP mit bis zu 5 MB. Eine Animation darf 128 KB und 512 × 512 Pixel haben.",
  pictureRefused: "Diese Datei ist zu groß oder kein Bild in einem dieser Formate.",
  askDeleteEmoji: (name) => `:${name}: löschen?`,
  deleteEmojiEffects: ["Nachrichten und Reaktionen zeigen dann seinen Namen."],
  delete: "Löschen",
};

export const words = inLanguage({ en, de });

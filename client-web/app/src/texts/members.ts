/** The texts of a room's member list. */
import { inLanguage } from "../lib/settings/language.svelte.js";

const en = {
  closeMembers: "Close the member list",
  actionsFor: (name: string) => `Actions for ${name}`,
  searchMembers: "Search members",
  mutedWithoutEnd: "Muted with no end date",
  mutedUntil: (when: string) => `Muted until ${when}`,
  muteFor: (duration: string) => `Mute for ${duration}`,
  askOwner: (name: string) => `Make ${name} an owner?`,
  askOwnerWhy: "An owner can do everything in this room, and can change your role as well.",
  askRemoveWhy: "They leave the room. To come back to a private room, they need a new invitation.",
  makeAdmin: "Make admin",
  makeMember: "Make member",
  unban: "Unban",
  showBanned: "Show banned people",
  searchFurther: "Search further",
};

const de: typeof en = {
  closeMembers: "Mitgliederliste schließen",
  actionsFor: (name) => `Aktionen für ${name}`,
  searchMembers: "Mitglieder suchen",
  mutedWithoutEnd: "Unbefristet stumm",
  mutedUntil: (when) => `Stumm bis ${when}`,
  muteFor: (duration) => `${duration} stummschalten`,
  askOwner: (name) => `${name} zum Inhaber machen?`,
  askOwnerWhy: "Ein Inhaber darf in diesem Raum alles und kann auch deine Rolle ändern.",
  askRemoveWhy: "Die Person verlässt den Raum. In einen privaten Raum kommt sie nur mit einer neuen Einladung zurück.",
  makeAdmin: "Zum Admin machen",
  makeMember: "Zum Mitglied machen",
  unban: "Bann aufheben",
  showBanned: "Gebannte Personen zeigen",
  searchFurther: "Weitersuchen",
};

export const memberTexts = inLanguage({ en, de });

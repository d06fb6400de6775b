/** The texts of the panel beside a backend's room. */
import { inLanguage } from "../lib/settings/language.svelte.js";

const en = {
  details: "Details",
  hide: "Hide the details",
  customers: (count: number): string => (count === 1 ? "Customer" : "Customers"),
  conversation: "Conversation",
  team: "Team",
  allMembers: "Show all members",
  noData: "No further details.",
  unverified: "Not verified: customers can set this",
  yes: "Yes",
  no: "No",
  bringIn: "Bring in a colleague",
  bringInEffect: "Your colleague can read the whole conversation, and the customer sees that they have joined.",
  allHere: "All of the staff are here already. An administrator can name more.",
  typeForMore: "Type a name to find the others.",
  close: "Close conversation",
  reopen: "Reopen conversation",
};

const de: typeof en = {
  details: "Details",
  hide: "Details ausblenden",
  customers: (count) => (count === 1 ? "Kunde" : "Kunden"),
  conversation: "Unterhaltung",
  team: "Team",
  allMembers: "Alle Mitglieder zeigen",
  noData: "Keine weiteren Angaben.",
  unverified: "Ungeprüft: Kunden können das ändern",
  yes: "Ja",
  no: "Nein",
  bringIn: "Jemanden hinzuziehen",
  bringInEffect: "Die Person kann die ganze Unterhaltung lesen, und der Kunde sieht, dass sie dazugekommen ist.",
  allHere: "Alle Mitarbeitenden sind schon hier. Ein Administrator kann weitere benennen.",
  typeForMore: "Tippe einen Namen, um die anderen zu finden.",
  close: "Unterhaltung schließen",
  reopen: "Wieder öffnen",
};

export const words = inLanguage({ en, de });

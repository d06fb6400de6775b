/** The texts of reminders and scheduled messages. `when` is a time such as "tomorrow at 9:00". */
import { inLanguage } from "../lib/settings/language.svelte.js";

const en = {
  later: "Later",
  command: "Later: saved messages, reminders and scheduled messages",
  showInLater: "Show in Later",
  needAttention: "due or not sent",
  empty:
    "Nothing is planned. Choose “Save for later” or “Remind me” in a message's menu, or schedule a message with the clock beside the send button.",
  needsConnection: "Reminders and scheduled messages are loaded when there is a connection.",

  presets: {
    in20Minutes: "In 20 minutes",
    in1Hour: "In 1 hour",
    in3Hours: "In 3 hours",
    thisMorning: "This morning",
    tomorrow: "Tomorrow",
    monday: "Next Monday",
  },
  customTime: "Choose a time…",
  date: "Date",
  time: "Time",
  dayAt: (day: string, time: string) => `${day} at ${time}`,
  problems: { incomplete: "Enter a date and a time.", past: "This time has passed.", far: "Choose a time within a year." },
  changeTime: "Change the time",

  remindMe: "Remind me",
  newReminder: "New reminder",
  editReminder: "Edit the reminder",
  setReminder: "Set reminder",
  note: "Note",
  optionalNote: "Note (optional)",
  noteTooLong: (most: number) => `A note can have up to ${most} characters.`,
  reminderSet: (when: string) => `Your reminder is set for ${when}.`,
  reminderFor: (when: string) => `Reminder for ${when}`,
  repeat: "Repeat",
  never: "Never",
  repeats: { day: "Every day", weekday: "Monday to Friday", week: "Every week", month: "Every month" },
  thenRepeats: {
    day: "It repeats every day.",
    weekday: "It repeats from Monday to Friday.",
    week: "It repeats every week.",
    month: "It repeats every month.",
  },
  nextTime: (repeats: string, when: string) => `${repeats} · next: ${when}`,
  dueSince: (when: string) => `Due since ${when}`,
  snooze: "Remind me again",
  done: "Mark as done",
  reminderDeleted: "The reminder is deleted.",
  isDone: "Marked as done.",
  isSaved: "Saved",
  openMessage: "Open the message",

  scheduleForLater: "Schedule for later",
  schedule: "Schedule",
  editMessage: "Edit the scheduled message",
  text: "Text",
  textMissing: "Enter a text.",
  messageSet: (when: string) => `Your message is scheduled for ${when}.`,
  wasFor: (when: string) => `It was scheduled for ${when}.`,
  scheduledFor: (when: string) => `Scheduled for ${when}`,
  scheduledHere: (count: number, when: string): string =>
    count === 1 ? `A message is scheduled for ${when}.` : `${count} messages are scheduled, the first for ${when}.`,
  failedHere: (count: number): string => (count === 1 ? "A scheduled message was not sent." : `${count} scheduled messages were not sent.`),
  blockedHere: (count: number): string =>
    count === 1 ? "A scheduled message can't be sent." : `${count} scheduled messages can't be sent.`,
  blockedAt: (when: string) => `Can't be sent ${when}.`,
  blockedBy: {
    archived: "The room is now archived.",
    encrypted: "The room is now encrypted.",
    restricted: "Only admins can post in the room now.",
  },
  sending: "Sending…",
  sendNow: "Send now",
  moveToDraft: "Cancel and keep as draft",
  askDelete: "Delete the scheduled message?",
  askDeleteWhy: "It won't be sent, and its text is deleted.",
  draftStays: "Your text is kept as a draft.",
  obstacles: {
    encrypted:
      "Messages in encrypted rooms can't be scheduled, because the server can't encrypt them for you. You can set a reminder in a message's menu.",
    ephemeral: "This room stores no messages, so none can be scheduled.",
    files: "Messages with files can't be scheduled. Remove the files, or send the message now.",
    command: "Commands can't be scheduled. To begin a message with a slash, write two: //",
  },

  // By the code of the refusal
  notCreatedReasons: {
    too_many: "You can have up to 200 reminders and scheduled messages. Delete some under “Later”.",
    encrypted: "This conversation is encrypted, so the server can't keep a text for it.",
    not_found: "The message or room no longer exists.",
  } as Record<string, string>,
  notChangedReasons: {
    not_found: "This has already been sent or deleted.",
    conflict: "This is being sent right now, or was changed on another device.",
  } as Record<string, string>,
  notSentReasons: {
    forbidden: "You were not allowed to post this, or the room was archived.",
    not_found: "The room, or the message that you replied to, no longer exists.",
    encrypted: "The room is now encrypted.",
    rate_limited: "The room's slow mode did not allow another message yet.",
    disabled: "An account was disabled or suspended at that time.",
    unauthenticated: "The device that scheduled it was signed out. Send it only if you wrote it yourself.",
    expired: "The server was restored from a backup. Check whether you still want to send it.",
  } as Record<string, string>,
};

const de: typeof en = {
  later: "Später",
  command: "Später: gemerkte Nachrichten, Erinnerungen und geplante Nachrichten",
  showInLater: "Unter „Später“ zeigen",
  needAttention: "fällig oder nicht gesendet",
  empty:
    "Nichts ist geplant. Wähle „Für später merken“ oder „Erinnere mich“ im Menü einer Nachricht, oder plane eine Nachricht mit der Uhr neben dem Knopf zum Senden.",
  needsConnection: "Erinnerungen und geplante Nachrichten werden geladen, sobald es eine Verbindung gibt.",

  presets: {
    in20Minutes: "In 20 Minuten",
    in1Hour: "In 1 Stunde",
    in3Hours: "In 3 Stunden",
    thisMorning: "Heute Morgen",
    tomorrow: "Morgen",
    monday: "Nächsten Montag",
  },
  customTime: "Zeit wählen …",
  date: "Datum",
  time: "Uhrzeit",
  dayAt: (day, time) => `${day} um ${time}`,
  problems: {
    incomplete: "Gib ein Datum und eine Uhrzeit ein.",
    past: "Diese Zeit ist schon vorbei.",
    far: "Wähle eine Zeit innerhalb eines Jahres.",
  },
  changeTime: "Zeit ändern",

  remindMe: "Erinnere mich",
  newReminder: "Neue Erinnerung",
  editReminder: "Erinnerung bearbeiten",
  setReminder: "Erinnern",
  note: "Notiz",
  optionalNote: "Notiz (optional)",
  noteTooLong: (most) => `Eine Notiz kann bis zu ${most} Zeichen haben.`,
  reminderSet: (when) => `Deine Erinnerung ist für ${when} geplant.`,
  reminderFor: (when) => `Erinnerung für ${when}`,
  repeat: "Wiederholen",
  never: "Nie",
  repeats: { day: "Jeden Tag", weekday: "Montag bis Freitag", week: "Jede Woche", month: "Jeden Monat" },
  thenRepeats: {
    day: "Sie wiederholt sich jeden Tag.",
    weekday: "Sie wiederholt sich von Montag bis Freitag.",
    week: "Sie wiederholt sich jede Woche.",
    month: "Sie wiederholt sich jeden Monat.",
  },
  nextTime: (repeats, when) => `${repeats} · nächstes Mal: ${when}`,
  dueSince: (when) => `Fällig seit ${when}`,
  snooze: "Noch einmal erinnern",
  done: "Als erledigt markieren",
  reminderDeleted: "Die Erinnerung ist gelöscht.",
  isDone: "Als erledigt markiert.",
  isSaved: "Gemerkt",
  openMessage: "Nachricht öffnen",

  scheduleForLater: "Für später planen",
  schedule: "Planen",
  editMessage: "Geplante Nachricht bearbeiten",
  text: "Text",
  textMissing: "Gib einen Text ein.",
  messageSet: (when) => `Deine Nachricht ist für ${when} geplant.`,
  wasFor: (when) => `Sie war für ${when} geplant.`,
  scheduledFor: (when) => `Geplant für ${when}`,
  scheduledHere: (count, when) =>
    count === 1 ? `Eine Nachricht ist für ${when} geplant.` : `${count} Nachrichten sind geplant, die erste für ${when}.`,
  failedHere: (count) =>
    count === 1 ? "Eine geplante Nachricht wurde nicht gesendet." : `${count} geplante Nachrichten wurden nicht gesendet.`,
  blockedHere: (count) =>
    count === 1 ? "Eine geplante Nachricht kann nicht gesendet werden." : `${count} geplante Nachrichten können nicht gesendet werden.`,
  blockedAt: (when) => `Kann ${when} nicht gesendet werden.`,
  blockedBy: {
    archived: "Der Raum ist jetzt archiviert.",
    encrypted: "Der Raum ist jetzt verschlüsselt.",
    restricted: "In dem Raum können jetzt nur Admins schreiben.",
  },
  sending: "Wird gesendet …",
  sendNow: "Jetzt senden",
  moveToDraft: "Abbrechen und als Entwurf behalten",
  askDelete: "Geplante Nachricht löschen?",
  askDeleteWhy: "Sie wird nicht gesendet, und ihr Text wird gelöscht.",
  draftStays: "Dein Text bleibt als Entwurf erhalten.",
  obstacles: {
    encrypted:
      "In verschlüsselten Räumen lassen sich keine Nachrichten planen, weil der Server sie nicht für dich verschlüsseln kann. Im Menü einer Nachricht kannst du dich erinnern lassen.",
    ephemeral: "Dieser Raum speichert keine Nachrichten, daher lassen sich keine planen.",
    files: "Nachrichten mit Dateien lassen sich nicht planen. Entferne die Dateien, oder sende die Nachricht jetzt.",
    command: "Befehle lassen sich nicht planen. Soll eine Nachricht mit einem Schrägstrich beginnen, schreibe zwei: //",
  },

  notCreatedReasons: {
    too_many: "Du kannst bis zu 200 Erinnerungen und geplante Nachrichten haben. Lösche einige unter „Später“.",
    encrypted: "Diese Unterhaltung ist verschlüsselt, daher kann der Server keinen Text für sie aufbewahren.",
    not_found: "Die Nachricht oder den Raum gibt es nicht mehr.",
  },
  notChangedReasons: {
    not_found: "Das wurde schon gesendet oder gelöscht.",
    conflict: "Das wird gerade gesendet oder wurde auf einem anderen Gerät geändert.",
  },
  notSentReasons: {
    forbidden: "Du durftest das dort nicht schreiben, oder der Raum war archiviert.",
    not_found: "Den Raum oder die beantwortete Nachricht gibt es nicht mehr.",
    encrypted: "Der Raum ist jetzt verschlüsselt.",
    rate_limited: "Der Raum ließ so kurz nach deiner letzten Nachricht keine weitere zu.",
    disabled: "Ein Konto war zu dieser Zeit gesperrt oder ruhte.",
    unauthenticated: "Das Gerät, auf dem sie geplant wurde, ist abgemeldet. Sende sie nur, wenn du sie selbst geschrieben hast.",
    expired: "Der Server wurde aus einer Sicherung wiederhergestellt. Prüfe, ob du sie noch senden willst.",
  },
};

/** Marked as pure, so that the element's build leaves them out. */
export const words = /* @__PURE__ */ inLanguage({ en, de });

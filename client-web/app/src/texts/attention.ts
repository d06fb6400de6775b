/** The texts of the inbox, of notifications and of mentions that notify nobody, in English and German. */
import { inLanguage } from "../lib/settings/language.svelte.js";

const en = {
  inbox: "Inbox",
  filtersLabel: "Filters",
  filters: { all: "All", mention: "Mentions", reply: "Replies", thread: "Threads", reaction: "Reactions", invitation: "Invitations" },
  nothing: "Nothing here.",
  isNew: "New: ",
  // `where` is the text of `inRoom`, or empty.
  mentioned: (where: string) => `mentioned you ${where}`,
  mentionedEverybody: (where: string) => `mentioned everybody ${where}`,
  replied: (where: string) => `replied to you ${where}`,
  repliedInThread: (where: string) => `replied in a thread ${where}`,
  authorBlocked: "message from a blocked person",
  reacted: (emoji: string, where: string) => `reacted with ${emoji} ${where}`,
  invites: "invites you",
  newMessages: (count: number) => (count === 1 ? "1 new message for you" : `${count} new messages for you`),
  inRoom: (room: string) => `in ${room}`,
  closeView: (title: string) => `Close “${title}”`,
  backToList: "Back to the list",
  chooseItem: "Choose an item to read and answer it here.",
  showInRoom: "Show this thread's first message in the room",
  newForYou: (count: number) => `${count} new for you`,
  moreForYou: (count: number) => `${count} more in your inbox`,
  onlyUnreadRoomMentions: {
    search: "The server's search is unavailable or incomplete, so mentions of everybody that you have read may be missing.",
    encrypted: "In encrypted rooms, mentions of everybody are listed only until you have read them.",
  },
  markRead: "Mark as read",
  markNew: "Make new again",
  reminder: "Reminder",
  invitationTo: (room: string) => `Invitation to ${room}`,
  newReplyIn: (room: string) => `New reply in a thread in ${room}`,

  playSound: "Play a sound",
  test: "Test notifications",
  testBody: "This is how notifications look.",
  findings: {
    shown:
      "The browser has accepted the notification. If you did not see it, allow this browser in your system's notification settings, and turn off the system's focus mode.",
    insecure: "Browsers allow notifications only on pages with HTTPS. Ask the server's operator.",
    unsupported: "This browser has no notifications. On an iPhone or iPad, add this page to the home screen, and open it from there.",
    denied: "The browser blocks notifications of this page. Allow them under the icon beside the address, and test again.",
    unanswered: "The browser did not get your permission. Test again and choose “Allow”, or look for a bell beside the address.",
    failed: "The browser refused to show the notification. Private windows often do.",
    off: "Notifications are switched off on this device, so only this test is shown.",
    dnd: "Your status is “do not disturb”, so messages cause no notifications.",
    quiet: "Your quiet hours or quiet days are now, so messages cause no notifications.",
    mute: "The browser blocks sound. Allow sound or autoplay in its settings for this page.",
  },

  editNotifiesNobody: (names: string) => `An edit notifies nobody: ${names} won't hear of it.`,
  notifyByReply: "Notify with a reply",
  tooManyThreads: "This list has at most 1,000 of the threads that you follow.",
  notEverybody: {
    forbidden: "In this room, only administrators can notify everybody. Your message doesn't do that.",
    many: "A message notifies at most 50 people by name. Any further ones were not notified.",
    thread: "Your reply notifies only those who follow this thread. To notify everybody, show it in the room, too.",
  },
};

const de: typeof en = {
  inbox: "Eingang",
  filtersLabel: "Filter",
  filters: {
    all: "Alles",
    mention: "Erwähnungen",
    reply: "Antworten",
    thread: "Threads",
    reaction: "Reaktionen",
    invitation: "Einladungen",
  },
  nothing: "Hier ist nichts.",
  isNew: "Neu: ",
  mentioned: (where) => `hat dich ${where} erwähnt`,
  mentionedEverybody: (where) => `hat alle ${where} erwähnt`,
  replied: (where) => `hat dir ${where} geantwortet`,
  repliedInThread: (where) => `hat in einem Thread ${where} geantwortet`,
  authorBlocked: "Nachricht einer blockierten Person",
  reacted: (emoji, where) => `hat ${where} mit ${emoji} reagiert`,
  invites: "lädt dich ein",
  newMessages: (count) => (count === 1 ? "1 neue Nachricht für dich" : `${count} neue Nachrichten für dich`),
  inRoom: (room) => `in ${room}`,
  closeView: (title) => `„${title}“ schließen`,
  backToList: "Zurück zur Liste",
  chooseItem: "Wähle einen Eintrag, um ihn hier zu lesen und zu beantworten.",
  showInRoom: "Die erste Nachricht dieses Threads im Raum zeigen",
  newForYou: (count) => `${count} neu für dich`,
  moreForYou: (count) => `Noch ${count} in deinem Eingang`,
  onlyUnreadRoomMentions: {
    search: "Die Suche des Servers ist nicht verfügbar oder unvollständig. Deshalb können gelesene Nachrichten an alle fehlen.",
    encrypted: "In verschlüsselten Räumen stehen Nachrichten an alle nur hier, bis du sie gelesen hast.",
  },
  markRead: "Als gelesen markieren",
  markNew: "Wieder als neu markieren",
  reminder: "Erinnerung",
  invitationTo: (room) => `Einladung zu ${room}`,
  newReplyIn: (room) => `Neue Antwort in einem Thread in ${room}`,

  playSound: "Einen Ton abspielen",
  test: "Benachrichtigungen testen",
  testBody: "So sehen Benachrichtigungen aus.",
  findings: {
    shown:
      "Der Browser hat die Benachrichtigung angenommen. Falls du sie nicht gesehen hast, erlaube diesem Browser in den Systemeinstellungen Mitteilungen, und schalte dort den Fokusmodus aus.",
    insecure: "Browser erlauben Benachrichtigungen nur auf Seiten mit HTTPS. Frag den Betreiber des Servers.",
    unsupported:
      "Dieser Browser kennt keine Benachrichtigungen. Leg diese Seite auf einem iPhone oder iPad auf den Home-Bildschirm, und öffne sie von dort.",
    denied: "Der Browser blockiert Benachrichtigungen dieser Seite. Erlaube sie über das Symbol neben der Adresse, und teste noch einmal.",
    unanswered:
      "Der Browser hat deine Erlaubnis nicht bekommen. Teste noch einmal und wähle „Erlauben“, oder such die Glocke neben der Adresse.",
    failed: "Der Browser hat die Benachrichtigung abgelehnt. Private Fenster tun das oft.",
    off: "Benachrichtigungen sind auf diesem Gerät ausgeschaltet. Nur dieser Test wird gezeigt.",
    dnd: "Dein Status ist „Nicht stören“. Deshalb wirst du nicht benachrichtigt.",
    quiet: "Jetzt ist deine Ruhezeit. Deshalb wirst du nicht benachrichtigt.",
    mute: "Der Browser blockiert Töne. Erlaube Ton oder automatische Wiedergabe in seinen Einstellungen für diese Seite.",
  },

  editNotifiesNobody: (names) => `Eine Bearbeitung benachrichtigt niemanden, auch nicht ${names}.`,
  notifyByReply: "Mit einer Antwort benachrichtigen",
  tooManyThreads: "Diese Liste zeigt höchstens 1.000 der Threads, denen du folgst.",
  notEverybody: {
    forbidden: "In diesem Raum können nur Administratoren alle benachrichtigen. Deine Nachricht tut das nicht.",
    many: "Eine Nachricht benachrichtigt höchstens 50 Leute mit Namen. Weitere wurden nicht benachrichtigt.",
    thread: "Deine Antwort benachrichtigt nur, wer diesem Thread folgt. Um alle zu benachrichtigen, zeige sie auch im Raum.",
  },
};

export const words = inLanguage({ en, de });

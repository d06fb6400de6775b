/** All texts of the application, in English. Other languages have the same names: the compiler finds what is missing. */
import type { Happening } from "../lib/timeline/lines.js";

type Names = (user: string) => string;

const s = (count: number, one: string, more = `${one}s`): string => `${count.toLocaleString("en")} ${count === 1 ? one : more}`;

/** Several names as part of a sentence. */
const list = new Intl.ListFormat("en");

export const en = {
  // Common
  cancel: "Cancel",
  close: "Close",
  save: "Save",
  saved: "Saved.",
  back: "Back",
  more: "More",
  typeForMore: "Keep typing to find others.",
  showMore: "Show more",
  tryAgain: "Try again",
  moment: "One moment…",
  optional: "(optional)",
  copied: "Copied.",
  you: "You",
  status: { online: "online", away: "away", dnd: "do not disturb", invisible: "offline", offline: "offline" } as Record<string, string>,
  members: (count: number) => s(count, "member"),

  // Administration
  administration: "Administration",
  onlyAdministrators: "That page is only for the administrators of this server.",
  administratorsCreateRooms: "On this server, only administrators create rooms.",
  beginAsGuest: "You are a guest here. Rooms appear when somebody invites you.",
  beginWithoutCreating: "Join a room, or write to somebody. On this server, only administrators create rooms.",
  operator: "Server operator",
  archived: "Archived",
  archivedNote: "This room is archived. You can read and search it, but nobody can write here.",
  onlyAdminsPost: "Only admins can post here. You can react.",
  onlyAdminsPostWithThreads: "Only admins can post here. You can react, and reply in threads.",
  closed: "Closed",
  customerDetails: "Customer details",
  closedNote: "This conversation is closed. You can read and search it, but nobody can write here.",
  serverNotices: "Server notices",
  aboutNotices: "Reminders, and news about your account and this server",
  noticesNote: "These notices are automatic. Nobody reads replies.",
  openReports: "Open the reports",

  // Connection
  disconnected: (reason: string) => (reason ? `Disconnected: ${reason}` : "Disconnected"),
  offline: "Offline. Trying again in",
  connecting: "Connecting…",
  tryNow: "Try now",
  keepsNothing:
    "This browser blocks site data. When you reload or close this page, you are signed out and lose drafts and unsent messages.",

  // Sign in
  welcomeBack: "Welcome back",
  joinServer: (server: string) => `Join ${server}`,
  signInTo: (server: string) => `Sign in to ${server}`,
  signIn: "Sign in",
  createAccount: "Create account",
  signInOrCreate: "Sign in or create an account",
  signInWith: (provider: string) => `Sign in with ${provider}`,
  signInWithPasskey: "Sign in with a passkey",
  or: "or",
  noWayIn: "Passwords are switched off, and no provider is set up. Ask the server's operator.",
  onlyThroughProvider: "This account uses single sign-on instead of a password. Use your organisation's button above.",
  signInForDevice: "Sign in here first, and then approve your other device.",
  closeWindow: "You can close this window",
  continueInOpener: "Continue on the page where you began.",
  invitedToServer: "You have been invited. Create an account to begin.",
  invitedToServerBy: (name: string) => `${name} has invited you. Create an account to begin.`,
  invitedToSignIn: "You have been invited. Sign in with your organisation's account to begin.",
  invitationFor: (email: string) => `This invitation is for ${email}.`,
  invitedAsGuest: "You will be a guest, and see only the rooms that you are invited to.",
  signInToLink: (provider: string) => `Sign in the way you did before. Then you can link ${provider}.`,
  passwordsOnlyFor: "Use a password only as a guest, or to link an existing account.",
  deadLink:
    "This invitation link can't be used to create an account. It may have expired, or been used up or withdrawn. Ask for a new one.",
  deadLinkButOpen: "This invitation link no longer works, but you can create an account without it.",
  registrationClosed: "This server accepts no new accounts at the moment. Ask the person who invited you.",
  inviteColleagues: "Invite colleagues",
  invitedToRoomNew: "You have been invited to a room. Sign in or create an account to see it.",
  invitedToRoom: "You have been invited to a room. Sign in to see it.",
  continueWhere: "Sign in to continue where you left off.",
  onlyNameAndPassword: "You only need a name and a password.",
  name: "Name",
  realName: "Your name",
  realNameHelp: "As others will see it, such as Ada Lovelace.",
  userName: "User name",
  userNameHelp: "For signing in and mentions: a to z, digits, dots and dashes.",
  useName: (name: string) => `Use ${name}`,
  nameHelp: "3 to 32 characters: letters a to z, digits, dots and dashes. Others can find you by this name.",
  password: "Password",
  passwordHelp: "At least 8 characters.",
  show: "Show",
  hide: "Hide",
  thePassword: " password",
  email: "E-mail",
  nameOrEmail: "User name or e-mail address",
  forgotPassword: "Forgot your password?",
  resetHelp: "You get a link to choose a new password, if you have confirmed your e-mail address. Otherwise, ask an administrator for one.",
  askForResetLink: "This server sends no mail. Ask an administrator: they can give you a link with which you choose a new password.",
  resetSent: "If there is such an account with a confirmed address, a mail is on its way. Its link works for 30 minutes.",
  sendLink: "Send a link",
  backToSignIn: "Back to signing in",
  linkInvalid: "This link has expired or was used before. Ask for another one.",
  confirm: "Confirm",
  goOn: "Continue",
  needsInvitation: "To create an account, open the invitation link that you were sent.",
  signedOut: "You have been signed out.",
  signedOutWithKeys:
    "Your session has ended, but this device is still unlocked. Sign in with the same account to read your encrypted rooms again.",

  // Rooms
  rooms: "Rooms",
  directMessages: "Direct messages",
  favourites: "Favourites",
  invitations: "Invitations",
  unnamedRoom: "Unnamed room",
  profileAndSettings: ", profile and settings",
  newMessage: "New message",
  createRoom: "Create a room",
  browseRooms: "Browse rooms",
  find: "Find",
  findAnything: "Find rooms, people and commands",
  people: "People",
  commands: "Commands",
  writeTo: (name: string) => `Write to ${name}`,
  addFavourite: "Add to favourites",
  removeFavourite: "Remove from favourites",
  hasDraft: "Draft",
  settings: "Settings",
  noRooms: "No rooms yet.",
  findOne: "Find one",
  isTyping: "typing…",
  messageHidden: "Encrypted message that this device can't open. The room says why.",
  messageOffline: "This message needs a connection.",
  messageDeleted: "message deleted",
  erased: "(erased)",
  messageErased: "message erased",
  unread: " unread",
  chooseRoom: "Choose a room",
  noConversations: "No conversations yet",
  conversationsLeft: "Your conversations are on the left.",
  beginHere: "Find a public room, create one, or send somebody a direct message.",
  keyFind: "find anything",
  controlKey: "Ctrl",
  keyStep: "previous or next room",

  // A room
  backToRooms: "Back to the rooms",
  invitePeople: "Invite people",
  memberList: "Members",
  aboutRoom: "About this room",
  aboutConversation: "About this conversation",
  notStored: "Messages in this room are not stored.",
  privateRoom: "Private room",
  publicRoom: "Public room",
  typing: (names: string[], others: boolean) =>
    others ? `${names.join(", ")} and others are typing…` : `${list.format(names)} ${names.length === 1 ? "is" : "are"} typing…`,
  aRoom: "A room",
  invitedHere: "You are invited to this room.",
  invitedBy: (name: string) => `${name} invites you`,
  decline: "Decline",
  join: "Join",
  cantOpen: "You can't open this room",
  cantOpenWhy: "It does not exist, or you need an invitation.",
  noLongerHere: "You are no longer in this room.",
  bannedHere: "You were banned from this room.",
  missedMany: "You missed many messages. Scroll up to load them.",

  // Messages
  messages: "Messages",
  loadingOlder: "Loading older messages…",
  loadingMissed: (count: number) => `Loading ${s(count, "missed message")}…`,
  loadFailed: "Older messages could not be loaded.",
  beginningOfChat: "This is the beginning of the conversation.",
  beginningOf: (room: string) => `This is the beginning of ${room}.`,
  newMessages: "New messages",
  newCount: (count: number) => `${count.toLocaleString("en")} new`,
  jumpToNewest: "Jump to newest",
  jumpToDate: "Jump to a date",
  today: "Today",
  yesterday: "Yesterday",
  edited: "(edited)",
  react: "React",
  reactWith: (emoji: string) => `React with ${emoji}`,
  reply: "Reply",
  edit: "Edit",
  delete: "Delete",
  copyLink: "Copy link",
  markUnread: "Mark unread from here",
  copyCode: "Copy code",
  blankMessage: "Message without visible text",
  copyText: "Copy text",
  forward: "Forward",
  forwardTo: "Forward to",
  forwarded: (room: string) => `Forwarded to ${room}.`,
  editHistory: "Earlier versions",
  saveForLater: "Save for later",
  removeSaved: "Remove from saved",
  savedForLater: "Saved for later.",
  messageGone: "You can't read this message any more.",
  pin: "Pin to this room",
  unpin: "Unpin",
  pinnedMessages: "Pinned messages",
  nothingPinned: "Nothing is pinned.",
  showInRoom: "Show in the room",
  seeProfile: (name: string) => `Profile of ${name}`,
  copyName: "Copy name",
  sharedRooms: "Rooms that you share",
  andMore: (count: number) => `and ${count.toLocaleString("en")} more`,
  reactions: "Reactions",
  whoReacted: "Who reacted",
  inReplyTo: "In reply to ",
  originalMissing: "Original message",
  deleteThis: "Delete this message?",
  deleteForAll: "It disappears for everybody in this room.",
  /** `isNamed`: whether the name of `from` is known. */
  happened: (what: Happening, from: string, name: Names, isNamed = true) => sentence(what, from, name, isNamed),
  joinedTogether: (names: string[], others: number) => `${people(names, others)} joined`,
  leftTogether: (names: string[], others: number) => `${people(names, others)} left`,

  // Bots and link previews
  bot: "Bot",
  guest: "Guest",
  system: "System",
  bots: "Bots",
  withoutOwner: "without owner",
  withoutOwnerHelp: "This bot's owner is not a member here.",
  removeBot: (name: string) => `Remove the bot ${name}`,
  askRemoveBotWhy: "The bot is then no longer a member here. Its messages stay.",
  botNeedsOwner: "This bot can't be invited. A bot can join only where its owner is a member.",
  ownedBy: (name: string) => `Owner: ${name}`,
  via: (account: string) => `via ${account}`,
  usedCommand: (name: string, command: string) => `${name} used /${command}`,
  botsHelp: "Accounts for your programs. They sign in with tokens.",
  manageBots: "Manage bots",
  integrations: "Integrations",
  webhooksAndCommands: "Webhooks and commands",
  linkPreviews: "Link previews",
  hidePreviews: "Hide link previews",
  showPreviews: "Show link previews",
  noPagePreviews: "This server fetches no pages: only links to messages get previews.",

  // Unsent messages
  yourMessage: "Your message",
  isSent: "sent",
  notSent: "not sent",
  maybeNotSent: "maybe not sent",
  beingSent: "being sent",
  deletingMessage: "Deleting a message",
  notSentBecause: (why: string) => `Not sent. ${why}`,
  maybeSent: "This message may or may not have been sent.",
  sendAgain: "Send again",
  discard: "Discard",
  waiting: "Waiting for the connection",
  stillSending: "Still being sent",
  onlyInThisTab: "This browser could not save the message. It exists only in this tab, and is lost if you close or reload it.",
  tooFast: "Too many messages: sending in a moment",

  // Writing
  messageTo: (room: string) => `Message to ${room}`,
  writeMessage: "Write a message",
  send: "Send",
  replyTo: "Reply to",
  editing: "Editing your message",
  tooLong: (bytes: number) => `Too long by ${s(bytes, "byte")}.`,
  everybodyHere: "Everybody in this room",
  notInRoom: (name: string) => `${name} is not in this room and was not notified.`,
  askAdministrator: "An administrator can invite them.",
  inviteNamed: (name: string) => `Invite ${name}`,
  copyRoomLink: "Copy the room's link",

  // Files
  attach: "Attach files",
  camera: "Camera",
  gallery: "Photos and videos",
  dropHere: "Drop files here to send them",
  pictures: (count: number) => (count === 1 ? "Picture" : s(count, "picture")),
  files: (count: number) => (count === 1 ? "File" : s(count, "file")),
  video: "Video",
  openPicture: (name: string) => `Open the picture ${name}`,
  play: (name: string) => `Play ${name}`,
  stopPlaying: (name: string) => `Stop ${name}`,
  download: "Download",
  downloadNamed: (name: string) => `Download ${name}`,
  uploading: (name: string) => `Uploading ${name}`,
  waitsForFiles: "Waiting for the files above",
  hasOtherName: (name: string) => `This file's real name is “${name}”. To save it anyway, download it again.`,
  fileGone: "This file no longer exists.",
  cantPlay: "This file can't be played here. You can download it.",
  cantShow: "This picture can't be shown now.",
  noFilesHere: "No files can be sent here.",
  noFilesNow: "The server takes no files at the moment. Try again in a few minutes.",
  noFilesInEdit: "Send new files in a message of their own.",
  fileProblems: {
    empty: (name) => `${name} is empty.`,
    too_large: (name, most) => `${name} is too large. A file may have at most ${most}.`,
    no_space: (name, left) => `There is no room for ${name}. ${left} are left.`,
    type: (name) => `Files like ${name} are not allowed here.`,
    too_many: (_, most) => `A message may have at most ${most} files.`,
  } as Record<"empty" | "too_large" | "no_space" | "type" | "too_many", (name: string, most: string | number) => string>,
  viewer: "Pictures",
  ofAll: (at: number, all: number) => `${at} of ${all}`,
  previous: "Previous",
  next: "Next",
  firstPicture: "This is the first one.",
  lastPicture: "This is the last one.",
  zoomIn: "Zoom in",
  zoomOut: "Zoom out",

  // Pictures of people and rooms
  choosePicture: "Choose a picture",
  changePicture: "Change picture",
  removePicture: "Remove picture",
  cutPicture: "Cut to a square",
  cutHelp: "Move the picture with the mouse, a finger or the arrow keys.",
  zoom: "Zoom",
  notAPicture: "This is no picture that the browser can open.",

  // Emoji
  emoji: "Emoji",
  searchEmoji: "Search emoji",
  recentEmoji: "Recently used",
  emojiGroups: "Groups",
  emojiGroupNames: ["Smileys", "People", "Nature", "Food", "Travel", "Activities", "Objects", "Symbols", "Flags"],
  skinTone: "Skin tone",

  // Members
  isYou: " (you)",
  roles: { member: "member", admin: "admin", owner: "owner" } as Record<string, string>,
  muted: "muted",
  message: "Message",
  unmute: "Unmute",
  makeOwner: "Make owner",
  askRemove: (name: string) => `Remove ${name}?`,
  askBan: (name: string) => `Ban ${name}?`,
  askBanWhy: "They leave the room, and can't read it or come back until somebody lifts the ban.",
  reason: "Reason",
  reasonHelp: (name: string) => `${name} and the members of this room can read it.`,
  remove: "Remove",
  ban: "Ban",
  banned: "Banned",

  // Invitations
  invite: "Invite",
  wasInvited: (name: string) => `${name} was invited.`,
  invitationLink: "Invitation link",
  copy: "Copy",
  linkCopied: "Link copied.",
  validUntil: (when: string) => `Valid until ${when}`,
  createLink: "Create a link",
  used: (uses: number, most: number | null, until: string) => `Used ${uses}${most ? ` of ${most}` : ""} · until ${until}`,
  revoke: "Revoke",
  askRevoke: "Revoke this link?",
  askRevokeWhy: "Nobody can join with it any more. Those who have joined stay.",
  backToYourRooms: "Back to your rooms",
  notNow: "Not now",

  // Find, create
  searchRooms: "Search rooms",
  searchByNameOrTopic: "Search by name or topic",
  yourRooms: "Your rooms",
  publicRooms: "Public rooms",
  noTopic: "No topic",
  open: "Open",
  joinNamed: (room: string) => `Join ${room}`,
  openNamed: (room: string) => `Open ${room}`,
  nothingFound: "Nothing found.",
  searchMessages: "Search messages",
  searchRoom: "Search in this room",
  searchFor: (text: string) => `Search messages for “${text}”`,
  closeSearch: "Close the search",
  filterValues: "Values of the filter",
  foundMessages: "Found messages",
  order: "Order",
  newestFirst: "Newest first",
  bestFirst: "Best first",
  stillIndexing: "Messages are still being indexed: some may be missing.",
  searchByName: "Search by name",
  nobodyFound: "Nobody by that name.",
  topic: "Topic",
  visibility: "Visibility",
  public: "Public",
  private: "Private",
  create: "Create",

  // About a room
  about: (room: string) => `About ${room}`,
  off: "Off",
  duration: (seconds: number) =>
    seconds < 60
      ? s(seconds, "second")
      : seconds < 3600
        ? s(seconds / 60, "minute")
        : seconds < 86_400
          ? s(seconds / 3600, "hour")
          : s(seconds / 86_400, "day"),
  hasNoTopic: "This room has no topic.",
  encrypt: "Encrypt end to end (beta)",
  askLeave: "Leave this room? You may need an invitation to join it again.",
  leave: "Leave",
  blockedPeople: "Blocked people",
  unblock: "Unblock",

  // Threads
  threads: "Threads",
  thread: "Thread",
  replies: (count: number) => (count === 1 ? "1 reply" : `${count.toLocaleString("en")} replies`),
  lastAt: (when: string, isTime: boolean) => `last ${isTime ? "at" : "on"} ${when}`,
  replyInThread: "Reply in the thread",
  alsoInRoom: "Show it in the room, too",
  follow: "Follow",
  unfollow: "Stop following",
  followHelp: "You are told about new replies.",
  closeThread: "Close the thread",
  noThreads: "You follow no threads. Who writes in one, or is mentioned there, follows it.",

  // Reports
  reportMessage: "Report message…",
  reportThis: "Report this message",
  report: "Report",
  reportToRoom: "The administrators of this room and of the server see the message, your name and the reason.",
  reportToServer: "The administrators of the server see the message, your name and the reason.",
  reportIsKept: "This room stores no messages, but the report keeps the text for 7 days.",
  wasReported: "Thank you. The message was reported.",
  reportedMessages: "Reported messages",
  reportedBy: (name: string, when: string) => `Reported by ${name}, ${when}`,
  closeReport: "Close report",

  // What people say of themselves
  doing: "What are you doing?",
  doingExample: "Such as: on holiday",
  howLong: "How long",
  statusEnds: { none: "No end", hour: "For 1 hour", today: "Today", time: "Until a time" } as Record<string, string>,
  statusEnd: "End",
  setStatus: "Set status",
  removeStatus: "Remove status",
  untilWhen: (when: string) => `until ${when}`,
  absences: { suspended: "Suspended", disabled: "Disabled" },
  readsLater: (name: string) => `${name} can't read messages until they sign in again: the account is suspended.`,
  isDisabled: "This account is disabled.",
  cantRead: (name: string) => `${name} can't read this: the account is disabled.`,

  // Group conversations
  choose: "Choose",
  oneOrSeveral: (most: number) => `One or several people, up to ${most}.`,
  removeNamed: (name: string) => `Remove ${name}`,
  peopleCount: (count: number) => s(count, "person", "people"),
  add: "Add",
  addSomebody: "Add somebody",
  notJoinedYet: (names: string[]) =>
    `${list.format(names)} ${names.length === 1 ? "has" : "have"} not joined yet, and won't see what is written until then.`,
  askLeaveGroup: "Leave this conversation? Somebody in it has to add you again.",

  // The first minutes of a room
  startRoom: (room: string) => `Welcome to ${room}`,
  startDirect: (name: string) => `This is the beginning of your conversation with ${name}.`,
  startHelp: "Invite people, say what this room is for, or write the first message.",
  setTopic: "Set a topic",

  // Settings
  theme: "Theme",
  themes: { system: "As the system", light: "Light", dark: "Dark" } as Record<string, string>,
  density: "Density",
  densities: { comfortable: "Comfortable", compact: "Compact" } as Record<string, string>,
  language: "Language",
  languageOfBrowser: "As the browser",
  newVersion: "A new version is available.",
  reload: "Reload",

  // Notifications
  notifications: "Notifications",
  nameInRoom: (name: string, room: string) => `${name} in ${room}`,
  mentions: " mentions",
  isMuted: "No notifications",
  notifyOf: "Notify me of",
  levels: { all: "All messages", mentions: "Mentions", nothing: "Nothing" },
  pause: "Pause",
  noPause: "No",
  pausedUntil: (when: string) => `Until ${when}`,
  notifyHere: "Show notifications on this device",
  notAllowed: "The browser does not allow it. You can change that in its settings for this page.",
  showText: "Show the text of messages in notifications",
  withoutText: { message: "New message", mention: "Mentions you" },
  quietHours: "Quiet hours without notifications",
  quietFrom: "From",
  quietUntil: "Until",
  offerNotifications: "Get notified of mentions and direct messages?",
  turnOn: "Turn on",

  // Profile
  profile: "Profile",
  displayName: "Display name",
  colour: "Colour",
  statusLabel: "Status",
  statusChoices: { online: "Online", away: "Away", dnd: "Do not disturb", invisible: "Invisible" } as Record<string, string>,
  devices: "Signed-in devices",
  aDevice: "A device",
  browserOn: (browser: string, system: string) => `${browser} on ${system}`,
  thisOne: " (this one)",
  sessionExpired: " (has to sign in again)",
  lastUsed: (when: string) => `last used ${when}`,
  signOut: "Sign out",
  signOutDevice: (device: string) => `Sign out ${device}`,
  signOutEverywhere: "Sign out everywhere",
  askSignOutEverywhere: "Sign out everywhere?",
  askSignOutEverywhereWhy: "All your devices are signed out, this one too.",
  newPassword: "New password",
  noEmail: "No address",

  // Refusals, by code
  somethingWrong: "Something went wrong.",
  refused: "The server has refused it.",
  reasons: {
    unreachable: "The server can't be reached.",
    unauthenticated: "Wrong name or password.",
    forbidden: "You are not allowed to do that.",
    not_found: "This does not exist, or you can't see it.",
    not_a_member: "You are not a member of this room.",
    banned: "You are banned from this room.",
    muted: "You are muted in this room.",
    blocked: "You can't send messages to this person.",
    disabled: "This account is disabled.",
    taken: "This name is taken.",
    claim_account: "An imported account has this name or address. If it is yours, open your link to it, or ask an administrator for one.",
    too_large: "This is too long.",
    too_many: "You have reached the limit.",
    invite_invalid: "This invitation has expired or is used up.",
    rate_limited: "Too many requests. Try again in a moment.",
    overloaded: "The server is busy. Try again in a moment.",
    unavailable: "The server is unavailable. Try again in a moment.",
  } as Record<string, string>,
  /** Why a message was refused, where the words above don't fit. */
  messageReasons: {
    invalid: "The server can't read this message.",
    unsupported: "This server does not support this kind of message.",
    locked: "This device did not have your keys at that time.",
    no_access: "This device did not have the room's keys at that time.",
    storage_failed:
      "This browser could not read or save what it needs for encryption. Free some disk space, or copy the text and reload the page.",
  } as Record<string, string>,
  /** Why a file was refused, after it was uploaded. */
  fileReasons: {
    file_gone: "The file is not in this browser any more. Choose it again.",
    infected: "The virus scanner has found something.",
    no_space: "There is no space for the file any more.",
    too_many: "You have too many files or unfinished uploads.",
    too_large: "The file is too large for the server or its virus scanner, or there is no room for it.",
    type: "Files of this type are not allowed.",
  } as Record<string, string>,
};

/** "Ada, Bob and 3 others". */
const people = (names: string[], others: number): string => list.format(others ? [...names, s(others, "other")] : names);

function sentence(what: Happening, from: string, name: Names, isNamed: boolean): string {
  const who = isNamed ? name(from) : "Somebody";
  switch (what.type) {
    case "remark":
      return what.text();
    case "created":
      return `${who} created the room`;
    case "deleted":
      return `${who} deleted the room`;
    case "archived":
      return what.isArchived ? `${who} archived the room` : `${who} restored the room from the archive`;
    case "closed":
      return `${who} ${what.isArchived ? "closed" : "reopened"} the conversation`;
    case "renamed":
      return `${who} named the room “${what.name}”`;
    case "topic":
      return what.topic ? `${who} set the topic: ${what.topic}` : `${who} removed the topic`;
    case "pin":
      return `${who} ${what.isPinned ? "pinned" : "unpinned"} a message`;
    case "reason":
      return `Reason: ${what.reason}`;
    case "permissions":
      return `${who} changed the room's permissions`;
    case "settings":
      return `${who} changed the room's settings`;
    case "membership":
      return membership(what, from, name, isNamed);
  }
}

function membership(what: Happening & { type: "membership" }, from: string, name: Names, isNamed: boolean): string {
  const whom = name(what.user);
  const by = what.user === from ? "" : ` by ${name(from)}`;
  const role = what.role === "member" ? "a member" : what.role === "admin" ? "an admin" : "an owner";
  if (what.authority) {
    const who =
      what.authority === "operator"
        ? "The server's operator"
        : isNamed
          ? `${name(from)}, an administrator of this server,`
          : "An administrator of this server";
    if (what.change === "role") return `${who} made ${what.user === from ? "themselves" : whom} ${role} of this room`;
    if (what.change === "kicked" && by) return `${who} removed ${whom}`;
    if (what.change === "joined")
      return by ? `${who} added ${whom}` : `${whom} joined, using their rights as an administrator of this server`;
  }
  switch (what.change) {
    case "joined":
      return `${whom} joined`;
    case "left":
      return `${whom} left`;
    case "invited":
      return `${name(from)} invited ${whom}`;
    case "kicked":
      return `${whom} was removed${by}`;
    case "banned":
      return `${whom} was banned${by}`;
    case "unbanned":
      return `${whom} was unbanned${by}`;
    case "muted":
      return `${whom} was muted${by}`;
    case "unmuted":
      return `${whom} was unmuted${by}`;
    case "role":
      return `${whom} is now ${role}`;
    default:
      return `${whom}: ${String(what.change)}`;
  }
}

/** The texts in one language. */
export type Texts = typeof en;

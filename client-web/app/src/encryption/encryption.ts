/** All that the page loads for encrypted rooms: the SDK's part, and what the rest of the application finds in `chat.encryption`. */
import type { Id, ListedRoom } from "@rookery/sdk";
import { attach as attachToClient } from "@rookery/sdk/encryption";
import { mount } from "svelte";
import { chat } from "../lib/chat.svelte.js";
import { session } from "../lib/state/session.svelte.js";
import { encryptionTexts as words, type Feature } from "../texts/encryption.js";
import { keys, type Question } from "./keys.svelte.js";
import Overlays from "./Overlays.svelte";
import { remarkOn, whyHidden } from "./remarks.js";
import { DeviceSearch } from "./search/devicesearch.svelte.js";
import {
  codeReminder,
  deviceMark,
  headerLock,
  integrationsNote,
  keySettings,
  listMark,
  revealed,
  roomNotices,
  searchPlaces,
} from "./Snippets.svelte";

/** For the administrators' page, which decrypts reported files. */
export { decryptFile } from "@rookery/sdk/encryption";

const whyNot = (feature: Feature): string => words.limits[feature];
/** It keeps its index until the session ends. */
let deviceSearch: DeviceSearch | undefined;

const parts = {
  codeReminder,
  deviceMark,
  headerLock,
  integrationsNote,
  keySettings,
  listMark,
  revealed,
  roomNotices,
  searchPlaces,
  remarkOn,
  whyHidden,
  whyNot,
  deviceSearch: () => (deviceSearch ??= new DeviceSearch()),
  isLocked: (room: ListedRoom) => keys.isLocked(room),
  hidesMessages: (room: ListedRoom) => keys.hidesMessages(room),

  /** Asks whether to encrypt a room, as soon as that is shown. */
  offer(room: Id): void {
    if (!chat.rookery.room(room)?.encrypted) keys.offered = room;
  },

  async mayForward(from: Id, to: ListedRoom): Promise<boolean> {
    return !chat.room(from)?.encrypted || !!to.encrypted || keys.ask(words.askForward);
  },

  async signOut(): Promise<void> {
    const question = (await isLastWithKeys()) ? words.askLastSignOut : keys.recoveryCode && words.askSignOutWithCode;
    if (!question || (await askForCode(question))) await chat.rookery.signOut();
  },

  async signOutEverywhere(): Promise<void> {
    if (keys.account?.state === "no_keys" || (await askForCode(words.askLastSignOut))) await chat.rookery.rest.signOutEverywhere();
  },

  /** A new password signs out the other devices, which may have the only keys, or the recovery code. */
  async mayChangePassword(): Promise<boolean> {
    const { state } = await keys.api.loadAccount();
    if (state === "ready") return !keys.isCodeElsewhere || askForCode(words.askPasswordWithCode);
    return state === "no_keys" || askForCode(words.askLastPassword);
  },

  /** Done when its dialog is closed. */
  async signOutDevice(device: Id): Promise<void> {
    const account = await keys.api.loadAccount().catch(() => keys.account);
    if (account?.state === "ready" && account.devices.includes(device)) return new Promise((done) => (keys.lost = { device, done }));
    const isLocked = account && account.state !== "ready" && account.state !== "no_keys";
    if (!isLocked || (await keys.ask(words.askSignOutWhileLocked))) await chat.rookery.rest.signOutDevice(device);
  },
};

export type EncryptionParts = typeof parts;

async function isLastWithKeys(): Promise<boolean> {
  const account = await keys.api.loadAccount().catch(() => keys.account);
  if (account?.state !== "ready") return false;
  const { items } = await chat.rookery.rest.devices();
  return !items.some(({ device, current }) => !current && account.devices.includes(device));
}

function askForCode({ text, ...question }: Question): Promise<boolean> {
  return keys.ask({ ...question, text: keys.recoveryCode || keys.isCodeElsewhere ? `${text} ${words.codeUnsaved}` : text });
}

/** Called by the SDK. */
export const attach: typeof attachToClient = (...link) => {
  const hooks = attachToClient(...link);
  // The stored keys may belong to a session that has been revoked since the last visit.
  if (chat.phase === "signed_out")
    hooks
      .signedOut("ended")
      .then((areKept) => session.keysChecked(areKept))
      .catch(() => {});
  keys.begin(hooks.encryption);
  chat.encryption = parts;
  mount(Overlays, { target: document.body });
  return hooks;
};

/** Shows a test notification, and finds what keeps notifications from the user. */
import { words } from "../../texts/attention.js";
import { chat } from "../chat.svelte.js";
import { notifications } from "./notifications.svelte.js";
import { showNotification } from "./notifier.svelte.js";
import { playSound, wantsSound } from "./sound.js";

export type Finding = keyof typeof words.findings;

/** Call it after a click: it may ask for the browser's permission. */
export async function testNotifications(): Promise<Finding[]> {
  const [shown, isHeard] = await Promise.all([tryToShow(), !wantsSound() || playSound()]);
  const obstacles: [Finding, boolean][] = [
    ["off", shown === "shown" && !notifications.on],
    ["mute", !isHeard],
    ["dnd", chat.status === "dnd" || !!notifications.pausedUntil],
    ["quiet", notifications.isQuietAt(Date.now())],
  ];
  return [shown, ...obstacles.flatMap(([finding, applies]) => (applies ? finding : []))];
}

async function tryToShow(): Promise<Finding> {
  if (!isSecureContext) return "insecure";
  if (!("Notification" in globalThis)) return "unsupported";
  const permission = await Notification.requestPermission();
  if (permission !== "granted") return permission === "denied" ? "denied" : "unanswered";
  const options = { body: words.testBody, tag: "test", data: { open: location.hash || "#/", seq: 0 } };
  return showNotification(chat.serverName, options).then(
    () => "shown",
    () => "failed",
  );
}

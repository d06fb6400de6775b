/** Makes `sw.js` for the bundler: the service worker that keeps the files of one build, so that the application opens offline. */
import { createHash } from "node:crypto";
import type { Plugin, Rolldown } from "vite";
import { de } from "./app/src/texts/de.js";
import { en } from "./app/src/texts/en.js";

/**
 * Runs in the browser. The page comes from the server if that answers quickly, so that a reload begins the present version.
 * Otherwise the copy opens: on a slow network and without one, the application is there at once. Files in `assets/` never
 * change.
 */
const SCRIPT = `
const { pathname: ROOT } = new URL("./", location);
/** Applications under other paths of this host have their own copies. */
const SPACE = ROOT === "/" ? "" : ROOT + " ";
const OURS = SPACE + "rookery-";
const NAME = OURS + "VERSION";
const FILES = FILE_LIST.map((name) => ROOT + name);
/** The copy of the page opens when the server has not answered after this time. */
const PATIENCE_MS = 60;
/** A page that does not answer after this time is not visible. */
const ANSWER_MS = 500;
/** Not the tag of a room, whose notification may be about a thread that is still unread. */
const BRIEF_TAG = "brief";
const TEXTS = TEXTS_BY_LANGUAGE;

addEventListener("install", (event) => {
  skipWaiting();
  event.waitUntil(caches.open(NAME).then((cache) => cache.addAll(FILES)));
});

// The files of the version before stay: other tabs may still run it.
addEventListener("activate", (event) => event.waitUntil(
  caches.keys().then((names) => Promise.all(names.filter((name) => name.startsWith(OURS) && name !== NAME).slice(0, -1).map((name) => caches.delete(name)))),
));

addEventListener("fetch", (event) => {
  const { origin, pathname } = new URL(event.request.url);
  if (event.request.method !== "GET" || origin !== location.origin) return;
  if (pathname.startsWith(ROOT + "assets/")) event.respondWith(caches.match(pathname).then((kept) => kept ?? load(event.request)));
  else if (FILES.includes(pathname)) event.respondWith(fresh(event, pathname));
});

/** One push after the other: Chromium forgets a notification if it is asked for all while that one is about to appear. */
let pushes = Promise.resolve();

// A message that the user has not read, from the server. Every push shows something: Safari ends the subscription after three that don't.
addEventListener("push", (event) => {
  const shown = pushes.then(() => notify(event.data)).catch(async () => showBriefly((await texts()).message, { data: { open: "", seq: 0 } }));
  pushes = shown.catch(() => {});
  event.waitUntil(shown);
});

/** In the language that a page has used last, or else in the browser's. */
async function texts() {
  const chosen = await caches.match("/language", { cacheName: SPACE + "rookery.language" }).then((kept) => kept?.text(), () => {});
  return TEXTS[chosen ?? navigator.language.slice(0, 2)] ?? TEXTS.en;
}

async function notify(payload) {
  const { type, room, seq, room_name, thread, from_name, is_mentioned, text } = payload.json();
  if (type !== "message") throw new Error("unknown kind of push");
  const { inRoom, message, mention } = await texts();
  const title = room_name ? inRoom.replace(/NAME|ROOM/g, (word) => (word === "NAME" ? from_name : room_name)) : from_name;
  // A message may have only files.
  const options = { body: text || (is_mentioned ? mention : message), data: { open: "#/room/" + room + "/" + seq, seq } };
  const pages = await openPages();
  // Replies in threads are not among the messages of the room.
  if (!thread && (await isVisible(room, pages))) return showBriefly(title, options);
  // A page in the background may have been quicker. Its notification is replaced by an equal one, which alerts nobody.
  const known = (await registration.getNotifications({ tag: room })).find(({ data }) => data.seq >= seq);
  if (known) await registration.showNotification(known.title, { body: known.body, data: known.data, tag: room, silent: true });
  else await registration.showNotification(title, { ...options, tag: room, renotify: true });
  for (const page of pages) page.postMessage({ pushed: { room, seq: known?.data.seq ?? seq } });
}

/** Shows a notification that nobody needs, and closes it. Safari may refuse to close a new one: then the next call does. */
async function showBriefly(title, options) {
  await registration.showNotification(title, { ...options, tag: BRIEF_TAG, silent: true });
  for (const one of await registration.getNotifications({ tag: BRIEF_TAG })) one.close();
}

/** Whether the user sees this room in a window. Only the page knows which room it shows. */
async function isVisible(room, pages) {
  const answers = pages.filter((page) => page.visibilityState === "visible").map((page) => new Promise((resolve) => {
    const { port1, port2 } = new MessageChannel();
    port1.onmessage = ({ data }) => resolve(data);
    setTimeout(resolve, ANSWER_MS, false);
    page.postMessage({ shows: room }, [port2]);
  }));
  return (await Promise.all(answers)).includes(true);
}

// Only a page is signed in and can subscribe again: one that is open, or the next one.
addEventListener("pushsubscriptionchange", (event) => event.waitUntil(
  openPages().then(([page]) => page?.postMessage({ expired: true })),
));

// A click on a notification leads to its message: in a tab that is open, or in a new one.
addEventListener("notificationclick", (event) => {
  event.notification.close();
  event.waitUntil(lead(event.notification.data.open));
});

async function lead(address) {
  const pages = await openPages();
  const page = pages.find((one) => one.focused) ?? pages[0];
  if (!page) return clients.openWindow(ROOT + address);
  page.postMessage({ open: address });
  await page.focus();
}

/** The windows of this application. */
async function openPages() {
  const pages = await clients.matchAll({ type: "window", includeUncontrolled: true });
  return pages.filter((page) => new URL(page.url).pathname === ROOT);
}

/** What is needed only sometimes, such as another language, is kept from its first use on. */
async function load(request) {
  const response = await fetch(request);
  const copy = response.clone();
  if (response.ok) caches.open(NAME).then((cache) => cache.put(request, copy)).catch(() => {});
  return response;
}

/** The server's answer; the copy if that is late or missing, or if a proxy says that the server is away. */
async function fresh(event, pathname) {
  const asked = fetch(event.request);
  const late = new Promise((resolve) => setTimeout(resolve, PATIENCE_MS, null));
  const answer = await Promise.race([asked.catch(() => null), late]);
  if (answer && answer.status < 500) return answer;
  const cache = await caches.open(NAME);
  const copy = await cache.match(pathname);
  if (copy) event.waitUntil(renew(cache, pathname, copy.clone(), asked).catch(() => {}));
  return copy ?? asked;
}

/** Takes the headers of a late answer: the page's policy names the servers of a cluster, and those change. */
async function renew(cache, pathname, copy, asked) {
  const answer = await asked;
  if (answer.ok && (await answer.clone().text()) === (await copy.text())) await cache.put(pathname, answer);
}
`;

/** What notifications say, for when no page is open. */
const TEXTS = Object.fromEntries(
  Object.entries({ en, de }).map(([code, { nameInRoom, withoutText }]) => [code, { inRoom: nameInRoom("NAME", "ROOM"), ...withoutText }]),
);

/** These scripts and all that they can't begin without. */
function withImports(bundle: Rolldown.OutputBundle, names: string[]): Set<string> {
  const all = new Set(names);
  // A set gives what is added while it is read, too.
  for (const name of all) {
    const one = bundle[name];
    if (one?.type === "chunk") one.imports.forEach((needed) => all.add(needed));
  }
  return all;
}

/** Scripts that are loaded later than the page, but have to be there without a connection. */
const OFFLINE = ["Shell", "Viewer"];
/** Styles that few users need. They are loaded with their scripts, and not in advance. */
const RARE_STYLES = /^assets\/(encryption|AdminPage|Setup|Welcome|TeamLink|signin|proof)-/;

/** `extra`: files from the public folder. */
export function worker(extra: string[]): Plugin {
  return {
    name: "worker",
    apply: "build",
    generateBundle: {
      // The page is written last.
      order: "post",
      handler(_, bundle) {
        const styles = Object.keys(bundle).filter((name) => name.endsWith(".css") && !RARE_STYLES.test(name));
        const begin = Object.values(bundle).flatMap((one) =>
          one.type === "chunk" && (one.isEntry || OFFLINE.includes(one.name)) ? [one.fileName] : [],
        );
        const files = ["", ...extra, ...styles, ...withImports(bundle, begin)].sort();
        const version = createHash("sha256").update(Object.keys(bundle).sort().join()).digest("hex").slice(0, 12);
        const source = SCRIPT.trimStart()
          .replace("VERSION", version)
          .replace("FILE_LIST", JSON.stringify(files))
          .replace("TEXTS_BY_LANGUAGE", JSON.stringify(TEXTS));
        this.emitFile({ type: "asset", fileName: "sw.js", source });
      },
    },
  };
}

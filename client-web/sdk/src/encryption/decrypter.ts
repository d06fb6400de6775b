/** Decrypts entries, and does so again for those whose keys come later. */
import { isMessage } from "../protocol/bodies.js";
import { within } from "../runtime/deadline.js";
import { defined } from "../runtime/defined.js";
import { withCheckedMentions } from "../protocol/mentions.js";
import { isEqual } from "../runtime/snapshots.js";
import type { Entry, Id } from "../protocol/wire.js";
import type { Context } from "./context.js";
import type { Device } from "./device.js";
import type { Keys } from "./keys.js";
import { hasContent, type Sealer } from "./sealer.js";
import type { Opened } from "./status.js";

/** The text of messages that this device can't read, for places that show only that. */
const LOCK = "🔒";
/** After this time entries are passed on as `waiting`, so that the frames behind them don't pile up. */
const OPEN_MS = 10_000;
/** Entries of one call, during which a page does not respond. */
const AT_ONCE = 200;
/** Missing keys of a room that are watched. Keys arrive in runs, so further ones are noticed with these. */
const WATCHED_KEYS = 200;
/** Decrypted entries that are kept: a few pages. The oldest are decrypted again. */
const RECENT_ENTRIES = 300;
const WAITING: Opened = { state: "waiting" };

const lacksKey = ({ encryption, masked }: Entry): boolean => !masked && (encryption === "waiting" || encryption === "withheld");
const asReceived = ({ encryption: _, sealed, ...entry }: Entry): Entry => ({ ...entry, body: sealed! });

/** An entry for the application. Its marks are beside the body, and come from nowhere else. */
function toShown({ encryption: _, sealed: __, ...entry }: Entry, opened: Opened): Entry {
  if (opened.state === "unchanged" || !hasContent(entry)) return entry;
  if (opened.state === "decrypted") {
    const body = isMessage(entry) ? withCheckedMentions(opened.body, entry.body) : opened.body;
    return { ...entry, body, encryption: opened.is_out_of_place ? "out_of_place" : "decrypted" };
  }
  const { body: sealed = {}, ...bare } = entry;
  const { mentions, thread, also_in_room } = sealed;
  return {
    ...bare,
    sealed,
    encryption: opened.state,
    ...(isMessage(entry) && { body: defined({ text: LOCK, mentions, thread, also_in_room }) }),
  };
}

/** See the top of this file. */
export class Decrypter {
  /** One entry for each missing key, by room, and by state and commit. */
  #missing = new Map<Id, Map<string, Entry>>();
  /** The last message of each room as REST has told it. */
  #last = new Map<Id, { received: Entry; shown: Entry }>();
  #recent = new Map<string, Opened>();
  #turn: Promise<unknown> = Promise.resolve();

  constructor(
    private readonly context: Context,
    private readonly keys: Keys,
    private readonly sealer: Sealer,
    private readonly onFailure: (error: unknown) => void,
  ) {}

  /** The rooms in which entries wait for their keys. */
  get waitingRooms(): Id[] {
    return [...this.#missing]
      .filter(([, entries]) => [...entries.values()].some(({ encryption }) => encryption === "waiting"))
      .map(([room]) => room);
  }

  /** Never fails: what can't be decrypted now is `waiting`. */
  async decrypt(room: Id, entries: readonly Entry[]): Promise<Entry[]> {
    const own = entries.length === 1 && this.sealer.takeOwn(room, entries[0]!);
    // Also for an own one, whose place the library notes. Copies, because the caller may change the entries meanwhile.
    const opening = this.#open(
      room,
      entries.map((entry) => ({ ...entry })),
    );
    const opened: Opened[] = own ? [{ state: "decrypted", body: own, is_out_of_place: false }] : await opening;
    const shown = entries.map((entry, at) => toShown(entry, opened[at] ?? WAITING));
    const missing = this.#missing.get(room) ?? new Map<string, Entry>();
    for (const entry of shown.filter(lacksKey)) {
      const key = `${entry.encryption} ${String(entry.sealed!["commit"])}`;
      if (missing.size < WATCHED_KEYS && !missing.has(key)) missing.set(key, entry);
    }
    this.#missing.set(room, missing);
    return shown;
  }

  /** Entries whose state has not changed stay the same objects. */
  async decryptAgain(room: Id, entries: readonly Entry[]): Promise<Entry[]> {
    const changed = await this.#changed(room, entries);
    return entries.map((entry) => changed.get(entry) ?? entry);
  }

  /** The last message of a room, at once: the list of rooms does not wait for the library, and gets the text afterwards. */
  lastMessage(room: Id, received: Entry): Entry {
    const known = this.#last.get(room);
    if (known && isEqual(known.received, received)) return known.shown;
    const listed = this.context.client.room(room)?.last;
    const isListed = listed?.seq === received.seq && listed.edited_at === received.edited_at && !listed.sealed && !received.masked;
    const shown = isListed ? listed : toShown(received, WAITING);
    this.#last.set(room, { received, shown });
    if (!isListed) void this.#decryptLast(room);
    return shown;
  }

  /** Puts the decrypted last message into the list, which may have got its room only later. */
  showLast(room: Id): void {
    const { client } = this.context;
    const [listed, last] = [client.room(room), this.#last.get(room)?.shown];
    if (!last || !listed?.last || !lacksKey(listed.last) || listed.last.seq !== last.seq) return;
    if (last.encryption !== "waiting" && last.encryption !== listed.last.encryption) client.learnRoom({ ...listed, last });
  }

  /** Decrypts what the client has of a room, if missing keys have come. Returns whether they have. */
  async catchUp(room: Id): Promise<boolean> {
    const { client, conversations } = this.context;
    const missing = this.#missing.get(room) ?? new Map<string, Entry>();
    const arrived = await this.#changed(room, [...missing.values()]);
    if (!arrived.size) return false;
    for (const [key, entry] of missing) if (arrived.has(entry)) missing.delete(key);
    const { entries, ahead } = client.timeline(room);
    const changed = await this.#changed(room, [...entries, ...ahead]);
    const replaced = (all: readonly Entry[]) => all.map((entry) => changed.get(entry) ?? entry);
    // It may have grown meanwhile.
    const timeline = client.timeline(room);
    // For its pages and quotes.
    conversations.forget(room);
    client.timelines.set(room, { ...timeline, entries: replaced(timeline.entries), ahead: replaced(timeline.ahead) });
    await this.#reloadLast(room).catch(this.onFailure);
    return true;
  }

  /** From the server, because the edits of the last message may have been unreadable, too. */
  async #reloadLast(room: Id): Promise<void> {
    const { client } = this.context;
    const seq = client.room(room)?.last?.seq;
    this.#last.delete(room);
    if (!seq) return;
    const [last] = (await client.rest.messages(room, [seq])).items;
    const listed = client.room(room);
    if (listed && last) client.learnRoom({ ...listed, last });
  }

  async #decryptLast(room: Id): Promise<void> {
    const last = this.#last.get(room)!;
    last.shown = (await this.decrypt(room, [last.received]))[0]!;
    this.showLast(room);
  }

  /** The new forms of entries that lacked their keys. */
  async #changed(room: Id, entries: readonly Entry[]): Promise<Map<Entry, Entry>> {
    const before = entries.filter(lacksKey);
    const now = await this.decrypt(room, before.map(asReceived));
    return new Map(before.flatMap((entry, at) => (entry.encryption === now[at]!.encryption ? [] : [[entry, now[at]!]])));
  }

  /** After a failure, the results end early. */
  async #open(room: Id, entries: readonly Entry[]): Promise<Opened[]> {
    const opened: Opened[] = [];
    if (!entries.some(hasContent)) return opened;
    try {
      for (let at = 0; at < entries.length; at += AT_ONCE) {
        const part = entries.slice(at, at + AT_ONCE);
        opened.push(
          ...(await within(this.context.platform.clock, OPEN_MS, () => this.keys.call((device) => this.#openNew(device, room, part)))),
        );
      }
    } catch (error) {
      this.onFailure(error);
    }
    return opened;
  }

  /** Opening a room brings the same entries as frames and as a page. One call at a time, so that the second finds those of the first. */
  #openNew(device: Device, room: Id, entries: Entry[]): Promise<Opened[]> {
    const done = this.#turn.then(async () => {
      const names = entries.map(({ seq, at, from, kind, target, edited_at, body }) =>
        JSON.stringify([room, seq, at, from, kind, target, edited_at, body]),
      );
      const news = entries.filter((_, at) => !this.#recent.has(names[at]!));
      const opened = news.some(hasContent) ? await device.open(room, news) : [];
      const all = names.map((name) => this.#recent.get(name) ?? opened.shift() ?? WAITING);
      all.forEach((one, at) => one.state === "decrypted" && this.#recent.set(names[at]!, one));
      while (this.#recent.size > RECENT_ENTRIES) this.#recent.delete(this.#recent.keys().next().value!);
      return all;
    });
    this.#turn = done.catch(() => {});
    return done;
  }
}

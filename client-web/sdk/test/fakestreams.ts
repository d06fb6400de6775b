/** A model of the backend's routes for streamed messages and the feed, which a test can disturb. */
import type { BackendEvent } from "@rookery/sdk/backend";
import type { Addition } from "../src/writing/draft.js";
import type { FakeClock } from "./fake.js";

const LEASE_MS = 10_000;

export interface FakeMessage {
  lease: string;
  heardAt: number;
  text: string;
  status?: string | undefined;
  end?: string | undefined;
  fields?: object;
}

export class FakeStreams {
  readonly messages = new Map<string, FakeMessage>();
  readonly posts: { at: number; bytes: number; additions: Addition[] }[] = [];
  readonly events: object[] = [];
  capacity = 16_000;
  batchSize = 1;
  /** Cursors are numbers of events. */
  saved = 0;
  /** The ids beside that cursor. */
  finished: string[] = [];
  read = 0;
  /** May respond instead. */
  intercept: (path: string) => Response | Promise<Response> | false = () => false;

  constructor(private readonly clock: FakeClock) {}

  get stored(): unknown[] {
    return [...this.messages.values()].map(({ text, end }) => [text, end]);
  }

  ask(room = "r", more: Partial<BackendEvent> = {}): void {
    const seq = this.events.length + 1;
    this.events.push({ id: `e${seq}`, type: "message", room, seq, ...more });
  }

  fetch = async (url: string, { body }: RequestInit): Promise<Response> => {
    const { pathname, searchParams } = new URL(url);
    const path = pathname.replace("/v1/backend/", "");
    return this.intercept(path) || new Response(JSON.stringify(await this.#route(path, String(body ?? "{}"), searchParams)));
  };

  #route(path: string, json: string, query: URLSearchParams): object {
    const after = Number(query.get("after"));
    const [first, , kind, id] = path.split("/");
    const body = JSON.parse(json) as { cursor?: string; finished?: string[]; additions: Addition[]; lease: string; text: string };
    if (first === "cursors") {
      if (body.cursor) [this.saved, this.finished] = [Number(body.cursor), body.finished ?? []];
      return { cursor: String(this.saved), finished: this.finished };
    }
    if (first === "feed") {
      const events = this.events.slice(after, after + this.batchSize);
      return events.length || query.get("wait") === "0"
        ? { events, cursor: String((this.read = after + events.length)) }
        : new Promise(() => {});
    }
    if (first === "streams") {
      this.posts.push({ at: this.clock.now(), bytes: Buffer.byteLength(json), additions: body.additions });
      return { results: body.additions.map((addition) => this.#add(addition)) };
    }
    if (kind === "streams") return this.#start(id!, body);
    this.messages.set(id!, { lease: "", heardAt: 0, text: body.text, end: "ordinary" });
    return this.#ended(id!);
  }

  #start(id: string, { lease, ...fields }: { lease: string }): object {
    const found = this.messages.get(id);
    if (found?.end) return { ...this.#ended(id), end: found.end, text: found.text };
    if (!found || this.#isVacant(found)) this.messages.set(id, { lease, heardAt: this.clock.now(), text: "", fields });
    return { state: this.messages.get(id)!.lease === lease ? "open" : "held", stream: id, capacity: this.capacity };
  }

  #add({ stream, lease, offset, text = "", status, end }: Addition): object {
    const message = this.messages.get(stream)!;
    if (message.end) return this.#ended(stream);
    if (message.lease !== lease) return { state: this.#isVacant(message) ? "vacant" : "held" };
    const known = Buffer.byteLength(message.text) - offset;
    if (known >= 0)
      Object.assign(message, { text: message.text + Buffer.from(text).subarray(known).toString(), status, end, heardAt: this.clock.now() });
    return message.end ? this.#ended(stream) : { state: "open", length: Buffer.byteLength(message.text) };
  }

  #isVacant({ heardAt }: FakeMessage): boolean {
    return this.clock.now() - heardAt >= LEASE_MS;
  }

  #ended(id: string): object {
    const { text, end } = this.messages.get(id)!;
    const isDiscarded = end === "discarded" || (end === "finished" && !text);
    return { state: "ended", seq: isDiscarded ? undefined : [...this.messages.keys()].indexOf(id) + 1 };
  }
}

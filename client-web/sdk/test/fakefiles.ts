/** The part of a server that takes files, and storage for them in memory, for the world of `fake.ts`. */
import type { FileStore, Platform, StoredFile } from "@rookery/sdk";
import { settle, type World } from "./fake.js";

interface FakeUpload {
  room: string;
  name: string;
  length: number;
  bytes: number[];
}

export class MemoryFiles implements FileStore {
  readonly kept = new Map<string, StoredFile>();
  async put(files: readonly StoredFile[]): Promise<void> {
    for (const file of files) this.kept.set(file.id, file);
  }
  async get(id: string): Promise<Blob | null> {
    return this.kept.get(id)?.blob ?? null;
  }
  async remove(ids: readonly string[]): Promise<void> {
    for (const id of ids) this.kept.delete(id);
  }
  async clear(user: string, before = Infinity, needed: ReadonlySet<string> = new Set()): Promise<void> {
    for (const file of this.kept.values()) if (file.user === user && file.at < before && !needed.has(file.id)) this.kept.delete(file.id);
  }
}

/** See the top of this file. Uploads are named `u1`, `u2`, …, and their files `f1`, `f2`, …. */
export class FakeFiles {
  readonly uploads = new Map<string, FakeUpload>();
  readonly store = new MemoryFiles();
  /** Requests as `METHOD path`. */
  readonly asked: string[] = [];
  #made = 0;
  /** Answers instead of the server; what it throws is a broken connection. */
  decide: (method: string, path: string, part: number) => Response | undefined | void = () => {};
  /** A broken connection after so many bytes of a part have arrived; null for none. */
  breakAfter: number | null = null;
  /** Refuses files by their names. */
  refuses = new Map<string, string>();

  constructor(private readonly world: World) {}

  platform(): Partial<Platform> {
    return { fetch: (url, init) => this.#fetch(url, init), files: async () => this.store };
  }

  text(upload: string): string {
    return new TextDecoder().decode(Uint8Array.from(this.uploads.get(upload)!.bytes));
  }

  async #fetch(url: string, init: RequestInit): Promise<Response> {
    const path = url.replace(/^https?:\/\/[^/]+/, "");
    if (!/^\/v1\/(?:rooms\/\w+\/(?:uploads|links|files)|uploads\/\w+)$/.test(path)) return this.world.server.fetch(url, init);
    await settle();
    if (!this.world.server.up) throw new TypeError("failed to fetch");
    const method = init.method!;
    this.asked.push(`${method} ${path}`);
    const part = init.body instanceof Blob ? [...new Uint8Array(await init.body.arrayBuffer())] : [];
    const decided = this.decide(method, path, part.length);
    if (decided) return decided;
    const headers = init.headers as Record<string, string>;
    const id = path.split("/").at(-1)!;
    if (method === "POST" && id === "uploads") return this.#create(path.split("/")[3]!, headers);
    const upload = this.uploads.get(id);
    if (!upload) return json({ code: "not_found" }, 404);
    if (method === "PATCH") return this.#append(upload, Number(headers["upload-offset"]), part);
    if (method === "DELETE") return new Response(null, { status: this.uploads.delete(id) ? 204 : 404 });
    return json(this.#state(id, upload));
  }

  #create(room: string, headers: Record<string, string>): Response {
    const id = `u${++this.#made}`;
    const name = Buffer.from(headers["upload-metadata"]!.replace("filename ", ""), "base64").toString();
    this.uploads.set(id, { room, name, length: Number(headers["upload-length"]), bytes: [] });
    return new Response(null, { status: 201, headers: { location: `/chat/v1/uploads/${id}` } });
  }

  #append(upload: FakeUpload, offset: number, part: number[]): Response {
    if (offset !== upload.bytes.length) return json({ code: "conflict" }, 409);
    const arrived = this.breakAfter === null ? part : part.slice(0, this.breakAfter);
    for (const byte of arrived) upload.bytes.push(byte);
    if (this.breakAfter === null) return new Response(null, { status: 204 });
    this.breakAfter = null;
    throw new TypeError("the connection broke");
  }

  #state(id: string, { name, length, bytes }: FakeUpload): object {
    const offset = bytes.length;
    if (offset < length) return { state: "receiving", offset, length };
    const code = this.refuses.get(name);
    if (code) return { state: "refused", offset, length, reason: { code, message: "no" } };
    return { state: "ready", offset, length, file: { id: id.replace("u", "f"), name, type: "text/plain", size: length } };
  }
}

const json = (body: unknown, status = 200): Response => new Response(JSON.stringify(body), { status });

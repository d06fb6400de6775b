/** `Device` of the crate `crates/encryption/`, which documents its methods. `crates/encryption/wasm` is the other side of this file. */
import type { Body, Entry, Id, Seq } from "../protocol/wire.js";
import type { AccountStatus, Draft, MessageVersion, Opened, RoomStatus, SignOutProgress } from "./status.js";
import { StorageFailure, type CachedRecords } from "./storage.js";
import { instantiate, type Message } from "./wasi.js";

/** The server, and the storage of one sign-in. */
export interface Host {
  /** Resolves with the body of a successful answer, and otherwise rejects with an error that has the server's `code`. */
  request(method: string, path: string, body: string | undefined): Promise<string>;
  load(name: string): Promise<Uint8Array | undefined>;
  store(name: string, value: Uint8Array): Promise<void>;
  /** Runs `work` while no other tab or process uses the storage. */
  exclusively<T>(work: () => Promise<T>): Promise<T>;
  /** Those records that are in memory and current. */
  cached(): CachedRecords | undefined;
}

export class EncryptionError extends Error {
  override name = "EncryptionError";

  constructor(
    /** A code of the server, or `locked`, `no_access`, `mistyped_code`, `wrong_code` or `wrong_number`. */
    readonly code: string,
    message: string,
  ) {
    super(message);
  }
}

type Method = Record<string, unknown[]>;
type Input =
  { call: { user: Id; device: Id; now: number; method: Method } } | "found" | "absent" | { failed: { code: unknown; message: string } };
type Question = { request: { method: string; path: string; body: string | null } } | { load: string } | { store: string };
type Output = Question | { result: unknown } | { error: { code: string; message: string } };

/** Removes a picture's metadata, except its orientation. Null if it is no JPEG, PNG, GIF or WebP, or is broken. */
type CleanPicture = (bytes: Uint8Array) => Promise<{ picture: Blob; animated: boolean } | null>;

/** Calls run one after the other. */
export class Device {
  constructor(
    private readonly call: <T>(method: Method) => Promise<T>,
    private readonly tryCall: <T>(method: Method) => T | undefined,
    readonly cleanPicture: CleanPicture,
  ) {}

  account = (): Promise<AccountStatus> => this.call({ account: [] });
  createKeys = (): Promise<AccountStatus> => this.call({ createKeys: [] });
  resetKeys = (): Promise<AccountStatus> => this.call({ resetKeys: [] });
  forgetRecoveryCode = (): Promise<void> => this.call({ forgetRecoveryCode: [] });
  recover = (code: string): Promise<AccountStatus> => this.call({ recover: [code] });
  requestApproval = (): Promise<AccountStatus> => this.call({ requestApproval: [] });
  finishApproval = (): Promise<AccountStatus> => this.call({ finishApproval: [] });
  beginApproval = (device: Id): Promise<void> => this.call({ beginApproval: [device] });
  approve = (device: Id, digits: string): Promise<void> => this.call({ approve: [device, digits] });
  signOut = (device: Id, code?: string): Promise<void> => this.call({ signOut: [device, code] });
  continueSignOut = (): Promise<SignOutProgress> => this.call({ continueSignOut: [] });
  sync = (): Promise<RoomStatus[]> => this.call({ sync: [] });
  syncRoom = (room: Id): Promise<RoomStatus> => this.call({ syncRoom: [room] });
  isEncrypted = (room: Id): Promise<boolean> => this.call({ isEncrypted: [room] });
  encrypt = (room: Id, users: Id[]): Promise<RoomStatus> => this.call({ encrypt: [room, users] });
  add = (room: Id, users: Id[]): Promise<RoomStatus> => this.call({ add: [room, users] });
  letIn = (room: Id, user: Id, safetyNumber: string): Promise<RoomStatus> => this.call({ letIn: [room, user, safetyNumber] });
  verify = (room: Id, user: Id, safetyNumber: string): Promise<RoomStatus> => this.call({ verify: [room, user, safetyNumber] });
  shareHistory = (room: Id, user: Id): Promise<RoomStatus> => this.call({ shareHistory: [room, user] });
  openHistory = (room: Id): Promise<RoomStatus> => this.call({ openHistory: [room] });
  confirm = (room: Id): Promise<RoomStatus> => this.call({ confirm: [room] });
  restart = (room: Id, users: Id[]): Promise<RoomStatus> => this.call({ restart: [room, users] });
  renew = (room: Id): Promise<RoomStatus> => this.call({ renew: [room] });
  evidence = (room: Id, seq: Seq): Promise<MessageVersion[]> => this.call({ evidence: [room, seq] });
  seal = (room: Id, draft: Draft, refresh: boolean): Promise<Body> => this.call({ seal: [room, draft, refresh] });
  /** `seal`, if that needs neither the storage nor the server. It does not wait for other calls. */
  trySeal = (room: Id, draft: Draft): Body | undefined => this.tryCall({ seal: [room, draft, false] });
  open = (room: Id, entries: readonly Entry[]): Promise<Opened[]> => this.call({ open: [room, entries] });
}

/** One instance of the library. It has one call at a time, and drops that when the next begins. */
class Instance {
  #step: ((input: Message<Input>) => Required<Message<Output>>) | undefined;

  constructor(private readonly module: WebAssembly.Module) {}

  get isStarted(): boolean {
    return !!this.#step;
  }

  async start(): Promise<void> {
    this.#step ??= await instantiate<Input, Output>(this.module);
  }

  step(input: Message<Input>): Required<Message<Output>> {
    try {
      return this.#step!(input);
    } catch (error) {
      // A panic leaves its memory in any state. All that matters is in the storage.
      this.#step = undefined;
      throw new EncryptionError("internal", `the encryption library has failed: ${String(error)}`);
    }
  }
}

export function createDevice(module: WebAssembly.Module, host: Host, user: Id, device: Id): Device {
  // The second one works while a call waits for the server in the first.
  const [main, beside] = [new Instance(module), new Instance(module)];
  let last: Promise<unknown> = Promise.resolve();
  const begin = (method: Method): Message<Input> => [{ call: { user, device, now: Date.now(), method } }];

  async function run(method: Method): Promise<unknown> {
    await Promise.all([main.start(), host.cached() && beside.start()]);
    let hostError: unknown;
    for (let input = begin(method); ;) {
      const [output, bytes] = main.step(input);
      if ("result" in output) return output.result ?? undefined;
      // The library reports failures of the storage and of the network with the same code.
      if ("error" in output && output.error.code === "unavailable" && hostError instanceof StorageFailure) throw hostError;
      if ("error" in output) throw new EncryptionError(output.error.code, output.error.message);
      input = await answer(host, output, bytes).catch((error: Error) => failure((hostError = error)));
    }
  }

  function call<T>(method: Method): Promise<T> {
    const result = last.then(() => host.exclusively(() => run(method)));
    last = result.catch(() => undefined);
    return result as Promise<T>;
  }

  /**
   * Gives up at the first question that the records in memory don't answer, so it changes nothing and needs no lock. In the middle of
   * another call it sees what a crash would leave, which the library allows at any point.
   */
  function tryCall<T>(method: Method): T | undefined {
    const records = beside.isStarted && host.cached();
    if (!records) return undefined;
    let [output] = beside.step(begin(method));
    while ("load" in output && records.has(output.load)) [output] = beside.step(recordInput(records.get(output.load)));
    return "result" in output ? (output.result as T) : undefined;
  }

  /** In an instance of its own, because the memory of an instance never shrinks. */
  const cleanPicture: CleanPicture = async (original) => {
    const instance = new Instance(module);
    await instance.start();
    const [output, bytes] = instance.step([begin({ cleanPicture: [] })[0], original]);
    if ("error" in output) throw new EncryptionError(output.error.code, output.error.message);
    const { result } = output as { result: { type: string; animated: boolean } | null };
    return result && { picture: new Blob([bytes as BlobPart], { type: result.type }), animated: result.animated };
  };

  return new Device(call, tryCall, cleanPicture);
}

async function answer(host: Host, question: Question, bytes: Uint8Array): Promise<Message<Input>> {
  if ("request" in question) {
    const { method, path, body } = question.request;
    return ["found", new TextEncoder().encode(await host.request(method, path, body ?? undefined))];
  }
  return recordInput(await ("load" in question ? host.load(question.load) : host.store(question.store, bytes)));
}

const recordInput = (record: Uint8Array | void): Message<Input> => (record instanceof Uint8Array ? ["found", record] : ["absent"]);

function failure(error: { code?: unknown; message?: unknown } | null | undefined): Message<Input> {
  return [{ failed: { code: error?.code ?? null, message: String(error?.message ?? error) } }];
}

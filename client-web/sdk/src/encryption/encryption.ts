/** What applications do with keys. Sending and reading need none of this: the client encrypts and decrypts by itself. */
import type { Client } from "../client.js";
import { Emitter } from "../runtime/emitter.js";
import type { Refusal } from "../protocol/refusal.js";
import { isEqual } from "../runtime/snapshots.js";
import type { Body, Entry, Id, Seq } from "../protocol/wire.js";
import type { Decrypter } from "./decrypter.js";
import type { Device } from "./device.js";
import type { Keys } from "./keys.js";
import type { Sealer } from "./sealer.js";
import type { AccountStatus, Draft, MessageVersion, RoomStatus, SignOutProgress } from "./status.js";

export interface EncryptionEvents {
  account: AccountStatus;
  room: RoomStatus;
  /** Missing keys have come. The client's own entries are decrypted; for those from `rest`, call `decryptAgain`. */
  decrypted: { room: Id };
  /** Work in the background has failed, and is tried again. For logs. */
  fault: { error: unknown };
}

/** All that ends with a sign-in. */
export interface SignIn {
  keys: Keys;
  decrypter: Decrypter;
  sealer: Sealer;
  account?: AccountStatus;
  statuses: Map<Id, RoomStatus>;
}

/**
 * See the top of this file. Methods fail with a {@link Refusal}, and may then be repeated. Those that give keys to somebody must follow
 * a decision of the user, never a list or an entry from the server.
 */
export class Encryption extends Emitter<EncryptionEvents> {
  constructor(
    private readonly client: Client,
    private readonly signIn: () => SignIn,
    faults: (report: (error: unknown) => void) => void,
  ) {
    super();
    faults((error) => this.emit("fault", { error }));
  }

  /** As it was last loaded. The same object until the event `account`. */
  get account(): AccountStatus | undefined {
    return this.client.auth.session ? this.signIn().account : undefined;
  }

  /** As it was last loaded, which opening the room does. The same object until the event `room`. */
  room(room: Id): RoomStatus | undefined {
    return this.client.auth.session ? this.signIn().statuses.get(room) : undefined;
  }

  /** Asks the server. From then on, a connected client follows changes by itself. */
  loadAccount = () => this.#forAccount((device) => device.account());
  /** Makes the user's first keys, and the recovery code. */
  createKeys = () => this.#forAccount((device) => device.createKeys());
  /** The user has saved the recovery code: it is deleted here. */
  forgetRecoveryCode = () => this.#thenAccount((device) => device.forgetRecoveryCode());
  /** Gets the keys with the recovery code. Fails with `mistyped_code` or `wrong_code`. */
  recover = (code: string) => this.#forAccount((device) => device.recover(code));
  /** Replaces the user's keys and recovery code. Members have to let the user in again, and the user's other devices are locked. */
  resetKeys = () => this.#forAccount((device) => device.resetKeys());

  /** Step 1, on the new device. */
  requestApproval = () => this.#forAccount((device) => device.requestApproval());
  /** Step 2, on a device with keys, and only at the user's request: otherwise a server could try until the digits match. */
  beginApproval = (other: Id) => this.#thenAccount((device) => device.beginApproval(other));
  /** Step 3, on the same device, with the six digits that the new one shows. Fails with `wrong_number`. */
  approve = (other: Id, digits: string) => this.#thenAccount((device) => device.approve(other, digits));
  /** Step 4, on the new device, when the user says that the other one has accepted the digits. */
  finishApproval = () => this.#forAccount((device) => device.finishApproval());

  /** Signs out another device. With the recovery code, its keys can't add devices any more. Then call `continueSignOut`. */
  signOutDevice = (other: Id, code?: string) => this.#thenAccount((device) => device.signOut(other, code));
  /** Removes signed-out devices from some rooms. Repeat it while `done` grows. */
  continueSignOut = (): Promise<SignOutProgress> => this.#call((device) => device.continueSignOut());

  /** Switches encryption on, for good. `users`: the members whom the user has chosen or was shown. */
  encrypt = (room: Id, users: Id[]) => this.#forRoom((device) => device.encrypt(room, users));
  /** Gives the keys to people whom the user has just added to the room. `rest.invite` does that by itself. */
  add = (room: Id, users: Id[]) => this.#forRoom((device) => device.add(room, users));
  /** Lets in somebody who is `waiting` or has `new_keys`, with the safety number that the status had when the user was asked. */
  letIn = (room: Id, user: Id, safetyNumber: string) => this.#forRoom((device) => device.letIn(room, user, safetyNumber));
  /** The user has compared this safety number with the other person's. */
  verify = (room: Id, user: Id, safetyNumber: string) => this.#forRoom((device) => device.verify(room, user, safetyNumber));
  /** Gives the older keys to a verified person who is `without_history`. */
  shareHistory = (room: Id, user: Id) => this.#forRoom((device) => device.shareHistory(room, user));
  /** People who are added from now on get the older keys. `rest.changeRoom` does that by itself for `history: "all"`. */
  openHistory = (room: Id) => this.#forRoom((device) => device.openHistory(room));
  /** Accepts the people who are `unconfirmed`. */
  confirm = (room: Id) => this.#forRoom((device) => device.confirm(room));
  /** Begins with new keys for these people, if nobody can let the user in. */
  restart = (room: Id, users: Id[]) => this.#forRoom((device) => device.restart(room, users));
  /** Replaces the key of a room now. Writing does that by itself from time to time. */
  renew = (room: Id) => this.#forRoom((device) => device.renew(room));

  /** Loads the changes of a room's keys now. A connected client does that by itself. */
  syncRoom = (room: Id) => this.#forRoom((device) => device.syncRoom(room));

  /** The same for all rooms. */
  async sync(): Promise<void> {
    const statuses = await this.#call((device) => device.sync());
    for (const status of statuses) this.#setRoom(status);
    for (const room of new Set([...statuses.map(({ room }) => room), ...this.signIn().decrypter.waitingRooms])) await this.#catchUp(room);
  }

  /** Tries again for entries that are `waiting` or `withheld`. The others stay the same objects. */
  async decryptAgain(room: Id, entries: readonly Entry[]): Promise<Entry[]> {
    return this.signIn().decrypter.decryptAgain(room, entries);
  }

  /** What a report of a message reveals: the versions that this device can read, oldest first. Of more than ten, the first and the newest nine. */
  evidence = (room: Id, seq: Seq): Promise<MessageVersion[]> => this.#call((device) => device.evidence(room, seq));

  /**
   * Reports a message, and gives the server the keys of these versions and their files. Pass the result of `evidence` that the user has
   * agreed to. Fails with `invalid` if a key does not decrypt its version of this message.
   */
  async report(room: Id, seq: Seq, versions: readonly Pick<MessageVersion, "seq" | "key">[], reason = ""): Promise<void> {
    const keys = versions.flatMap(({ seq, key }) => (key === null ? [] : { seq, key }));
    await this.client.auth.request("POST", `/v1/rooms/${room}/entries/${seq}/report`, { reason, ...(keys.length && { keys }) });
  }

  /** For requests of your own: calls `send` with the sealed body, and with a new one if that fails with `stale_keys`. */
  async sendSealed<T>(room: Id, draft: Draft, send: (body: Body) => Promise<T>): Promise<T> {
    await this.client.auth.token();
    return this.signIn().sealer.send(room, draft, send);
  }

  async #call<T>(work: (device: Device) => Promise<T>): Promise<T> {
    await this.client.auth.token();
    return this.signIn().keys.call(work);
  }

  async #forAccount(work: (device: Device) => Promise<AccountStatus>): Promise<AccountStatus> {
    const account = await this.#call(work);
    const signIn = this.signIn();
    if (!isEqual(account, signIn.account)) this.emit("account", (signIn.account = account));
    return account;
  }

  async #thenAccount(work: (device: Device) => Promise<unknown>): Promise<AccountStatus> {
    await this.#call(work);
    return this.loadAccount();
  }

  async #forRoom(work: (device: Device) => Promise<RoomStatus>): Promise<RoomStatus> {
    const status = await this.#call(work);
    this.#setRoom(status);
    await this.#catchUp(status.room);
    return status;
  }

  #setRoom(status: RoomStatus): void {
    const { keys, statuses } = this.signIn();
    if (status.access !== "not_encrypted") keys.remember(status.room);
    if (isEqual(status, statuses.get(status.room))) return;
    statuses.set(status.room, status);
    this.emit("room", status);
  }

  async #catchUp(room: Id): Promise<void> {
    if (await this.signIn().decrypter.catchUp(room)) this.emit("decrypted", { room });
  }
}

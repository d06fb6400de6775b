/** What the library takes and tells: the JSON of `crates/encryption/src/status.rs`. */
import type { Body, Id, Kind, Millis, Seq } from "../protocol/wire.js";

/** Whether this device has its user's keys. */
export type AccountStatus =
  /** The user has none: `createKeys`. */
  | { state: "no_keys" }
  /** They are not on this device: `requestApproval`, `recover` or `resetKeys`. */
  | { state: "locked" }
  /** `digits`: what to type on the other device, once that has begun. */
  | { state: "waiting"; digits: string | null }
  /** Keys have arrived. If the user's other device has accepted the digits: `finishApproval`. */
  | { state: "approved" }
  /** `recovery_code`: until `forgetRecoveryCode`. `devices` have the keys, and `requests` ask for them. */
  | { state: "ready"; recovery_code: string | null; devices: Id[]; requests: Id[] };

/** Who has the keys of a room. */
export interface RoomStatus {
  room: Id;
  /** `waiting`: a member has to let the user in. `unconfirmed`: the keys come from unknown people; `confirm` them, or `restart`. */
  access: "not_encrypted" | "ready" | "waiting" | "unconfirmed";
  /** The number of the newest commit that this device has seen. */
  commit: number;
  /** Older keys are missing until the device of any member is online. */
  awaits_keys: boolean;
  /** Whether people who are added get older keys. */
  shares_history: boolean;
  /** Who has the keys, as the members have signed it, and who waits for them. */
  people: PersonStatus[];
}

export interface PersonStatus {
  user: Id;
  /** `waiting` and `new_keys` need `letIn`; `without_history` needs `verify` and `shareHistory`. */
  standing: "member" | "without_history" | "no_keys" | "waiting" | "new_keys" | "unconfirmed";
  /** Twelve groups of five digits. Both people see the same, unless somebody is in between. */
  safety_number: string | null;
  is_verified: boolean;
}

/** In how many of the user's encrypted rooms signed-out devices are removed. */
export interface SignOutProgress {
  done: number;
  rooms: number;
}

/** An entry to be sealed. */
export interface Draft {
  /** Unique among the user's entries in the room, and the same whenever this one is sealed again. */
  id: string;
  kind: Kind;
  target?: Seq;
  body: Body;
}

/** What a message said at one time. */
export interface MessageVersion {
  /** The entry with this content: the message, or one of its edits. */
  seq: Seq;
  at: Millis;
  /** Decrypts this entry and no other. Null if it is from before the room was encrypted. */
  key: string | null;
  /** Decrypted. It contains the keys of its files. */
  body: Body;
}

/** What to show of an entry. */
export type Opened =
  | { state: "unchanged" }
  | { state: "decrypted"; body: Body; is_out_of_place: boolean }
  | { state: "waiting" | "withheld" }
  | { state: "rejected"; reason: string };
